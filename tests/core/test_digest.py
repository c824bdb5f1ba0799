"""The fast path of ``canonical_json`` produces the same bytes as the ``rfc8785`` library."""

import pytest
import rfc8785
from hypothesis import example, given
from hypothesis import strategies as st

from portal.core.digest import canonical_json

VALUES = st.recursive(
    st.none() | st.booleans() | st.integers(1 - 2**53, 2**53 - 1) | st.floats(-1e30, 1e30) | st.text(),
    lambda inner: st.lists(inner) | st.dictionaries(st.text(st.characters(codec="ascii")) | st.text(), inner),
    max_leaves=8,
)


@pytest.mark.variation
@given(VALUES)
@example({"\U0001f600": 1, "\ufb33": 2})  # the other way round in UTF-16
@example([{"a": 1.0}, 1e-7])
def test_canonical_json_matches_reference_library(value):
    assert canonical_json(value) == rfc8785.dumps(value)


@pytest.mark.variation
def test_every_character_is_encoded_as_in_reference_library():
    text = "".join(map(chr, (*range(0xD800), *range(0xE000, 0x110000))))
    assert canonical_json(text) == rfc8785.dumps(text)


@pytest.mark.parametrize("value", [[2**53], -(2**53), {1: 2}, "\ud800", float("nan"), b"a"], ids=ascii)
def test_canonical_json_rejects_unrepresentable_value(value):
    with pytest.raises(rfc8785.CanonicalizationError):
        canonical_json(value)
