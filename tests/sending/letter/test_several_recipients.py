"""Each further recipient keeps its lines from the import to the signing page."""

import pytest

from portal import db
from portal.campaigns.recipients import normalize_addressee, parse_recipients
from portal.drafting import service as drafting
from portal.drafting.address_edits import parse_block
from portal.drafting.address_fields import derive_addressee
from portal.drafting.imports.addressees import detect_addressee
from portal.drafting.imports.reader import import_text
from portal.signoffs.emails import list_recipients
from tests.support.queued_mail import read_mail
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.staff_pages import LetterAuthor, open_review

TEXT = "Re: Towpaths\n\nDear Ministers,\n\nPlease keep the towpaths open.\n\nYours sincerely,"
HEAD = "Hon Ann Reed\n7 Lock Street\n\nHon Tom Weir\n2 Weir Road, Eastwick"
LINES = ["Hon Tom Weir", "2 Weir Road, Eastwick"]


@pytest.mark.parametrize(
    ("head", "lines"),
    [
        (HEAD, LINES),
        (HEAD.replace("\n\n", "\n"), LINES),
        (HEAD.replace("\n", "\n\n"), LINES),
        ("運河庁長官\n見本 太郎 殿\n河川庁長官\n架空 花子 殿", ["河川庁長官", "架空 花子 殿"]),
    ],
)
def test_import_keeps_the_lines_of_each_recipient(head, lines):
    addressee = detect_addressee(import_text(f"{head}\n\n{TEXT}"))
    assert (addressee["recipients"], addressee["recipient_lines"]) == ([", ".join(lines)], [lines])


@pytest.mark.variation
@pytest.mark.parametrize(
    ("company", "names"),
    [
        ("Minato Europe Ltd", ["Minato Digital Inc.", "Minato Europe Ltd"]),
        ("Minato Digital Inc.", ["Ms Rei Ono", "Mr Tom Reed"]),
    ],
)
def test_each_recipient_is_named_by_its_organization_unless_they_share_it(company, names):
    text = (
        f"Ms Rei Ono/CEO/Minato Digital Inc./Yokohama, Japan//Mr Tom Reed/General Counsel/{company}/Dublin 4"
    )
    addressee = derive_addressee({"en": parse_block(text.replace("/", "\n"), None)})
    assert list_recipients(addressee) == [{"en": name} for name in names]
    assert list_recipients({**addressee, "blocks": {}}) == [{"en": names[0]}, names[1]]


def test_addresses_that_share_a_line_are_not_doubted():
    head = "Hon Ann Reed\n\nThe Senate\n\n7 Lock Street\n\nHon Tom Weir\n\nThe Senate\n\n2 Weir Road"
    assert not [block for block in import_text(f"{head}\n\n{TEXT}").assignments if block.is_doubtful]


def test_update_without_lines_keeps_those_that_still_match():
    stored = normalize_addressee(parse_recipients(" A \r\n1  Quay\r\n \r\nB\r\n2 Quay"), {})
    assert normalize_addressee({}, stored) == stored
    assert normalize_addressee({"recipients": ["C", "A, 1 Quay"]}, stored)["recipient_lines"] == [
        ["A", "1 Quay"]
    ]
    assert normalize_addressee({"recipients": ["C"]}, stored) == {"recipients": ["C"]}


def test_lines_survive_an_edit_and_are_shown_to_staff_and_signers(app, office, office_site):
    user = LetterAuthor(office_site).start(text=f"{HEAD}\n\n{TEXT}").submit()
    office.letter = db.read(drafting.get_letter, office.staff, letter_id=user.response.location.split("/")[2])
    user.start(303, f"/drafts/{office.letter.id}/edit", cc_en="Clerk")
    assert HEAD.replace("\n", "<br>") in open_review(office_site)
    office.send()
    signer = LinkVisitor(app)
    assert HEAD.replace("\n", "<br>") in signer.client.get(signer.link).text
    assert [line in read_mail(signer.address)[0] for line in LINES] == [True, False]
