"""The PDF that a signer circulates for internal approval."""

import io
import re
from dataclasses import replace

import pytest
import sqlalchemy as sa
from PIL import Image

from portal import db
from portal.core.i18n.dates import DateStyle
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from portal.evidence import service as evidence
from portal.letters.issuance import approval
from portal.letters.pdf.approval import ApprovalDetails
from portal.letters.pdf.letter import render_text_pdf
from portal.signoffs.answers import exhibits
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.factories import configure
from tests.support.letters.form_records import RECORD
from tests.support.pdf.poppler import extract_pdf_pages, extract_pdf_text, strip_whitespace
from tests.support.pdf_files import make_pdf
from tests.support.rows import execute
from tests.support.scenarios.office import YAMADA, circulate
from tests.support.sending.link_visitor import LinkVisitor

pytestmark = pytest.mark.integration


@pytest.fixture
def case(app, letter):
    """Return the `Office`, with a public exhibit and one for the recipient only."""
    for colour in ("teal", "maroon"):
        Image.new("RGB", (320, 120), colour).save(image := io.BytesIO(), "PNG")
        db.run(
            evidence.add_exhibit,
            letter.staff,
            campaign_id=letter.letter.campaign_id,
            title={"en": f"A {colour} lighthouse"},
            captured_at=letter.staff.at,
            data=image.getvalue(),
            file_name="capture.png",
            files=app.extensions["rensho-installation"].files,
            addressee_only=colour == "maroon",
        )
    return letter


def download(visitor, path=None):
    """Return the text and the number of images of the PDF that the visitor's link offers."""
    path = path or visitor.open(visitor.link).html.xpath("//main//a[contains(@href, '.pdf')]/@href")[0]
    pdf = visitor.client.get(path).data
    return " ".join(extract_pdf_text(pdf).split()), pdf.replace(b" ", b"").count(b"/Subtype/Image")


def test_signing_page_describes_a_confidential_exhibit_only_after_the_code(app, case):
    case.send()
    anonymous, jane = LinkVisitor(app), LinkVisitor(app).start_session()
    texts = [visitor.open(visitor.link).html.text_content() for visitor in (anonymous, jane)]
    assert [("teal" in text, "maroon" in text) for text in texts] == [(True, False), (True, True)]
    assert [text.count("Time captured") for text in texts] == [1, 2]


def test_exhibits_are_not_folded_away(app, case):
    case.send()
    for visitor in (LinkVisitor(app), LinkVisitor(app).start_session()):
        (exhibit,) = visitor.open(visitor.link).html.xpath("//main//li[contains(., 'teal')]")
        assert not exhibit.xpath("ancestor::details")


def test_works_page_says_when_the_signature_is_still_missing(app, case):
    case.send()
    jane, path = (
        LinkVisitor(app).press("Upload your works list").enter_code(),
        f"/campaigns/{case.letter.campaign_id}/works",
    )
    assert "has not signed yet" in jane.upload().open(path).html.text_content()
    jane.open(jane.link).press("Approve and sign", title="Counsel")
    assert "has not signed yet" not in jane.open(path).html.text_content()


@pytest.mark.parametrize("stage", ["comments", "signing"])
def test_own_works_and_confidential_exhibits_need_the_code(app, case, stage):
    circulate(case)
    jane = LinkVisitor(app).press("Upload your works list").enter_code().upload()
    if stage == "signing":
        case.send()
    text, images = download(LinkVisitor(app))
    assert all(part in text for part in (f"Deadline for {stage}", "Authorisation to send", "teal", "Annex B"))
    assert ("Paper Moon" in text, "maroon" in text, images) == (False, False, 1)
    assert download(jane, f"{jane.link}/preview.pdf") == (text, images)
    text, images = download(jane)
    assert ("Paper Moon" in text, "maroon" in text, images) == (True, True, 2)
    other = LinkVisitor(app, YAMADA)
    with other.client.session_transaction() as cookie:
        cookie["language"] = "en"
    assert "Paper Moon" not in download(other.start_session())[0]


@pytest.mark.parametrize("module", [evidence, exhibits], ids=["current", "frozen"])
def test_exhibit_with_a_withheld_description_has_only_its_number(app, case, monkeypatch, module):
    case.send()
    monkeypatch.setattr(module, "is_withheld", lambda *args: "teal" in str(args[-1]))
    text, images = download(LinkVisitor(app).start_session())
    assert ("teal" in text, "maroon" in text, images) == (False, True, 1)
    assert "Exhibit 1 is not reproduced." in text
    assert text.count("Captured") == 1
    assert "Annex B: Exhibits" in download(LinkVisitor(app))[0]


def test_link_shows_no_exhibit_at_strict_assurance(app, case):
    case.send()
    configure(assurance="strict")
    text, images = download(LinkVisitor(app))
    assert ("lighthouse" in text, "Captured" in text, images) == (False, False, 0)


def test_company_that_has_left_gets_no_confidential_exhibit(app, case):
    view, member_id = case.send(), case.members["Acme, Inc."]
    execute(sa.text("UPDATE participation SET state = 'left'"))
    reader = replace(case.staff, member_id=member_id, roles=frozenset({Role.signatory}))
    details = db.read(approval.build_approval_details, reader, view, DateStyle())
    assert ["picture" in exhibit for exhibit in details.exhibits] == [True, False]


@pytest.mark.parametrize("language", ["en", "ja"])
def test_pdf_opens_with_the_approval_sheet_and_the_text_in_the_readers_language(language):
    details = ApprovalDetails(language, [(msg("Letter"), "Harbour fees")], [], msg("Title"), [])
    sheet, text, *_ = map(strip_whitespace, extract_pdf_pages(render_text_pdf(RECORD, (), details), "-raw"))
    assert "Harbourfees" in sheet
    assert strip_whitespace(RECORD["subject"][language]) in text


def test_link_is_told_about_featuring_only_if_a_company_is_featured(app, case):
    view, reader = case.send(), replace(case.staff, roles=frozenset())
    for flagships in ([], [{"member": case.members["Acme, Inc."], "works": []}]):
        view = replace(view, frame={**view.frame, "coalition": {"flagships": flagships}})
        details = db.read(approval.build_approval_details, reader, view, DateStyle())
        assert any("as an example" in text for _label, text in details.terms) == bool(flagships)


def test_enclosure_needs_only_a_title_and_a_file_and_states_no_capture_time(app, letter):
    staff = client_of(app, letter.staff)
    path = f"/campaigns/{letter.letter.campaign_id}/exhibits"
    for _ in range(2):
        submit(staff, f"{path}/new", title_en="Survey", file=(io.BytesIO(make_pdf("Results")), "survey.pdf"))
    (exhibit,) = db.read(evidence.list_exhibits, letter.staff, campaign_id=letter.letter.campaign_id)
    assert (exhibit.has_capture_time, exhibit.captured_at) == (False, exhibit.added_at)
    letter.send()
    jane = LinkVisitor(app).start_session()
    for text in (jane.open(jane.link).html.text_content(), download(jane)[0]):
        assert "Survey" in text
        assert not re.search("Time captured|Captured", text)
