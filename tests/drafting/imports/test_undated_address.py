"""Without a date, a letter's only address is the recipient's unless it looks like the sender's."""

import pytest

from portal.drafting.imports.letterhead import Letterhead
from portal.drafting.imports.reader import import_text

OURS = Letterhead(["Canal Carriers Association"], ["1 Wharf Road", "Eastwick"])
REST = "\n\nRe: Charts\n\nDear Sir or Madam,\n\nWe ask you to stop using our charts."


@pytest.mark.parametrize("sender", ["", "Canal Carriers Association\n1 Wharf Road\n\n"])
@pytest.mark.parametrize("address", [(), ("4 Quay Road", "Exampleton 10001")])
def test_organization_above_salutation_is_recipient(sender, address):
    lines = ("Lumen AI, Inc.", *address)
    assert import_text(sender + "\n".join(lines) + REST, letterhead=OURS).recipient_lines == lines


@pytest.mark.parametrize(
    "head",
    [
        "Canal Carriers Association\n1 Wharf Road",
        "Canal Carriers Association Secretariat",
        "Towpath Coalition\n1 Wharf Road",
        "Towpath Coalition\nwww.towpath.example",
        "From: Towpath Coalition",
        "Towpath Coalition\n\n4 May 2026",
    ],
)
def test_sender_is_not_recipient(head):
    assert not import_text(head + REST, letterhead=OURS).recipient_lines


def test_organization_that_signs_is_not_recipient():
    text = f"Towpath Coalition{REST}\n\nSincerely,\n\nUna Pike\nChair, Towpath Coalition"
    assert not import_text(text, letterhead=OURS).recipient_lines
