"""Regular expressions that are compiled on first use."""

import re

import pytest

from portal.core.patterns import compile_lazily
from portal.drafting.imports import conventions


def test_lazy_pattern_matches_with_its_flags():
    pattern = compile_lazily(r"dear (\w+)", re.IGNORECASE)
    assert [pattern.match(line)[1] for line in ("Dear Aoi", "DEAR Ren")] == ["Aoi", "Ren"]
    assert pattern.sub(r"\1", "Dear Aoi,") == "Aoi,"


def test_pattern_is_not_compiled_until_it_is_used():
    pattern = compile_lazily("(")
    assert pattern.pattern == "("
    with pytest.raises(re.error):
        pattern.search("")


def test_public_patterns_work_with_the_functions_of_re():
    assert re.fullmatch(conventions.DATE, "4 March 2026")
