"""Letter options: their validation, the Review page, the frame and the numbered text."""

import io
import zipfile
from dataclasses import replace

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions, parse_letter_options
from portal.campaigns.privacy import erase_reply_contacts, list_reply_contacts
from portal.core.errors import Forbidden, ValidationError
from portal.core.letter import layouts
from portal.core.permissions import Role
from portal.letters.record.presentation import describe_presentation
from portal.rehearsal.inputs import _read_options
from portal.signoffs import service as signoffs
from portal.signoffs.rounds.frame import build_option_keys
from tests.support.pdf.poppler import extract_pdf_pages
from tests.support.sending.staff_pages import open_review, press

OPTIONS = {
    "numbered": "y",
    "signatory_style": "signers",
    "order_rule": "category",
    "contact_name": " Ann  Lee ",
}
NUMBER = '<span class="text-number">1.</span>'


@pytest.mark.parametrize(
    ("value", "where"),
    [
        ({"numbers": True}, "numbers"),
        ({"numbered": "yes"}, "numbered"),
        ({"locations": "yes"}, "locations"),
        ({"signatories": ["logos"]}, "signatories"),
        ({"contact": "Ann"}, "contact"),
        ({"contact": {"fax": "1"}}, "contact_fax"),
        ({"contact": {"name": 1}}, "contact_name"),
        ({"contact": {"phone": "1"}}, "contact_name"),
        ({"contact": {"name": "x" * 121}}, "contact_name"),
        ({"contact": {"name": "a\u202eb"}}, "contact_name"),
        ({"contact": {"name": "𠀀"}}, "contact_name"),
        ({"contact": {"name": "Ann", "email": "ann@"}}, "contact_email"),
    ],
)
def test_invalid_letter_options_are_rejected(value, where):
    with pytest.raises(ValidationError) as caught:
        parse_letter_options(value)
    assert [problem.where for problem in caught.value.problems] == [where]


@pytest.mark.parametrize(
    ("brief", "spelling"),
    [
        ({}, "uk"),
        ({"paper": "letter"}, "us"),
        ({"jurisdiction": "us"}, "us"),
        ({"jurisdictions": ["jp", "us"]}, "uk"),
    ],
)
def test_spelling_follows_governing_law_and_paper_size(brief, spelling):
    keys = build_option_keys(LetterOptions(), brief)
    assert bool(keys) == ("jurisdiction" in brief), "defaults are not frozen"
    assert describe_presentation({**keys, "paper": brief.get("paper")}, "Asia/Tokyo") == {
        "layout": 5,
        "presentation": {"numbered": False, "signatories": "names", "spelling": spelling},
        "time_zone": "Asia/Tokyo",
    }


@pytest.mark.integration
def test_saving_letter_options_on_review_page_keeps_other_input(office_site, office):
    page = open_review(office_site)
    assert NUMBER not in page
    assert "not a valid email address" in press(
        office_site, page, 422, save_options="1", **OPTIONS, contact_email="ann@"
    )
    saved = press(office_site, page, 200, save_options="1", message="Thank you.", **OPTIONS)
    assert all(text in saved for text in ("Letter options saved", "Thank you.", NUMBER))
    press(office_site, page, 409, send="1")
    press(office_site, saved, 303, send="1", **OPTIONS)


@pytest.mark.integration
def test_sending_freezes_letter_options(office_site, office):
    staff, campaign_id = office.staff, office.letter.campaign_id
    round_id = press(office_site, open_review(office_site), 303, send="1", **OPTIONS).rpartition("/")[2]
    office_site.post(
        staff, f"/campaigns/{campaign_id}/edit", title_en="T", addressee_en="Ministry", order_rule="gojuon"
    )
    assert db.read(campaigns.get_campaign, staff, campaign_id).letter_options.numbered, (
        "an old form keeps them"
    )
    reset = {"campaign_id": campaign_id, "options": LetterOptions()}
    with pytest.raises(Forbidden):
        db.run(campaigns.set_letter_options, replace(staff, roles=frozenset({Role.auditor})), **reset)
    with pytest.raises(ValidationError):
        db.run(campaigns.set_letter_options, staff, **reset, order_rule="by size")
    db.run(campaigns.set_letter_options, staff, **reset)

    view = db.read(signoffs.get_round, staff, round_id=round_id)
    assert view.frame["presentation"] == {"numbered": True, "signatories": "signers"}
    assert (view.frame["contact"], view.frame["order"]) == ({"name": "Ann Lee"}, "category")
    assert view.frame["layout"] == layouts.CURRENT
    preview = " ".join(
        extract_pdf_pages(office_site.client(staff).get(f"/rounds/{round_id}/preview.pdf").data)
    )
    assert all(text in preview for text in ("Ann Lee", "will be listed here"))
    assert NUMBER in office_site.get(staff, f"/revisions/{view.revision_id}")
    docx = office_site.client(staff).get(f"/revisions/{view.revision_id}.docx").data
    assert b"NumberedParagraph" in zipfile.ZipFile(io.BytesIO(docx)).read("word/document.xml")


def test_reply_contact_is_exported_and_erased_by_email_address(office):
    staff, campaign_id = office.staff, office.letter.campaign_id
    options = LetterOptions(numbered=True, contact={"name": "Ann", "email": "Ann@ha.example"})
    db.run(campaigns.set_letter_options, staff, campaign_id=campaign_id, options=options)
    db.run(lambda session, _actor: erase_reply_contacts(session, ["bo@ha.example"]), staff)
    assert db.read(lambda session, _actor: list_reply_contacts(session, ["ann@ha.example"]), staff)
    db.run(lambda session, _actor: erase_reply_contacts(session, ["ann@ha.example"]), staff)
    assert db.read(campaigns.get_campaign, staff, campaign_id).letter_options.as_json() == {"numbered": True}


def test_rehearsal_reads_letter_options_from_file(tmp_path):
    path = tmp_path / "options.toml"
    path.write_text('numbered = true\n[contact]\nname_ja = "事務局"\n', "utf-8")
    assert _read_options(path) == LetterOptions(
        numbered=True, contact={"name": "事務局", "name_ja": "事務局"}
    )
    path.write_text('[contact]\nphone = "1"\n', "utf-8")
    with pytest.raises(ValidationError) as caught:
        _read_options(path)
    assert caught.value.problems[0].where == f"{path}, contact.name"
