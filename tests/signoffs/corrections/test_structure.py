"""A correction may fix a typo in any kind of block, but not a link address or the structure."""

import pytest

from portal.signoffs.corrections.classifier import find_flagged_changes
from tests.support.drafting.letters import ENGLISH, import_document


@pytest.mark.parametrize(
    ("old", "new", "is_rejected"),
    [
        ("ports.example/s", "ports.example/t", True),
        ("    b. fishing", "3. fishing", True),
        ("> Fees", "Fees", True),
        ("ferries; and", "ferries, and", False),
    ],
)
def test_correction_may_fix_punctuation_but_not_link_or_structure(old, new, is_rejected):
    changes = find_flagged_changes(import_document(ENGLISH), import_document(ENGLISH.replace(old, new)))
    assert any(change.refused for change in changes) is is_rejected
