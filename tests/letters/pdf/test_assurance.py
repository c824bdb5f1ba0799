"""How the certificate describes the assurance level."""

from types import SimpleNamespace

import pytest

from portal.letters.pdf.certificate import _describe_procedure


@pytest.mark.parametrize(
    ("layout", "level", "start"),
    [
        (7, "standard", "Standard: a personal link and an emailed code are enough"),
        (8, "standard", "Standard: a code emailed to the signer is enough"),
        (8, "strict", "Strict: signers need a second factor"),
        (9, "strict", "Strict: signers need a second factor or single sign-on. Staff verify"),
        (10, "strict", "Strict: signers need a second factor or single sign-on. Staff declare or verify"),
    ],
)
def test_each_layout_keeps_its_description(layout, level, start):
    letter = SimpleNamespace(layout=layout, languages=("en",), record={"counted": {"assurance": level}})
    _label, description = next(_describe_procedure(letter))
    assert description.startswith(start)
