"""Each further recipient keeps its lines from the import to the signing page."""

from string import ascii_letters

import pytest

from portal import db
from portal.campaigns.recipients import list_recipient_errors, normalize_addressee, parse_recipients
from portal.drafting import service as drafting
from portal.drafting.address_edits import parse_block
from portal.drafting.imports.addressees import detect_addressee
from portal.drafting.imports.reader import import_text
from tests.support.client import Page, get_text
from tests.support.queued_mail import read_mail
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.staff_pages import LetterAuthor, Unticking, open_review

TEXT = "Re: Towpaths\n\nDear Ministers,\n\nPlease keep the towpaths open.\n\nYours sincerely,"
HEAD = "Hon Ann Reed\n7 Lock Street\n\nHon Tom Weir\n2 Weir Road, Eastwick"
LINES = ["Hon Tom Weir", "2 Weir Road, Eastwick"]
LIMIT = "A letter can have up to 21 recipients."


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


@pytest.mark.variation
def test_comment_page_and_its_email_name_every_recipient(app, office, office_site):
    LetterAuthor(office_site).start(303, f"/drafts/{office.letter.id}/edit", block_en=HEAD)
    Unticking(app, office).circulate()
    visitor, names = LinkVisitor(app), "Hon Ann Reed and Hon Tom Weir"
    assert names in visitor.client.get(visitor.link).text
    assert names in read_mail(visitor.address)[0]


def build_addresses(count, details="\nMs Al Ash\nGeneral Counsel\n1 Quay Street\nBristol BS1 4DB\nEngland"):
    return "\n\n".join(f"Canal {letter} Holdings Ltd{details}" for letter in ascii_letters[:count])


def list_errors(user):
    return list(map(get_text, Page(user.page).html.xpath("//*[@role='alert']//li")))


@pytest.mark.variation
@pytest.mark.parametrize("count", [22, 50])
def test_too_many_recipients_get_one_sentence_on_every_page(office, office_site, count):
    user, addresses = LetterAuthor(office_site), build_addresses(count)
    assert list_errors(user.start(422, start="template", addressee=addresses)) == [LIMIT]
    assert list_errors(user.start(422, f"/drafts/{office.letter.id}/edit", block_en=addresses)) == [LIMIT]
    for head in (addresses, build_addresses(50, "")):
        assert list_errors(user.start(text=f"{head}\n\n{TEXT}").submit(422)) == [LIMIT]


@pytest.mark.variation
def test_pasted_letter_may_have_the_most_recipients(office_site):
    user = LetterAuthor(office_site).start(text=f"{build_addresses(21)}\n\n{TEXT}").submit()
    assert len(user.read_letter()[0]["recipients"]) == 20


@pytest.mark.parametrize(
    "given", [{"recipients": ["Rivers"] * 21}, {"blocks": {"en": parse_block(build_addresses(22), None)}}]
)
def test_fields_and_blocks_have_the_same_limit(given):
    errors = list_recipient_errors({"names": {"en": "Ports"}} | given)
    assert [error.message.render("en") for error in errors] == [LIMIT]
