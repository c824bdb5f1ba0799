"""A list that waits in a preview, or has invalid rows, is not left out of a letter unnoticed."""

import io
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.drafting.models import Comment
from portal.signoffs import service
from portal.signoffs.rounds import reminders
from portal.signoffs.signed_works.confirmation import find_unsigned_lists, find_waiting_signers
from portal.works.formats import spreadsheet
from portal.works.submissions.service import load_submission_rows
from tests.signoffs.views.browsing import Tab, open_link, sign
from tests.support.queued_mail import read_mail
from tests.support.scenarios import voting_site
from tests.support.scenarios.link_signer import get_answer, request_signer

VALID = b"Title,Year\nSun,2001\nMoon,2002\nStar,2003"
WITH_ERRORS = b"Title,Year\n,2001\nMoon,2002\n,2003\n,2004\nSnow,2005"
MISSING_TITLES = ["Sun", "Star", "Rain"]


@pytest.fixture
def upload(site, round_id):
    """Return a function that takes a file as far as its preview."""

    def upload(data):
        site.scenario.submissions.clear()
        request_signer(site, round_id)
        page = open_link(site).press("Upload your works list")
        page = page.enter_code(page.html.xpath("normalize-space(//form[.//*[@name='email_code']]//button)"))
        return page.press("Upload", file=(io.BytesIO(data), "works.csv"))

    return upload


def approve(page, round_id, **typed):
    page = page.open(f"/rounds/{round_id}/sign")
    return page.press("Approve and sign", title="General Counsel", naming="public", **typed)


def skip_list(page, round_id):
    (key,) = page.open(f"/rounds/{round_id}/sign").html.xpath("//input[@name='without_list']/@value")
    return approve(page, round_id, without_list=key)


def fix_first_row(page, campaign_id, title):
    page = page.open(f"/campaigns/{campaign_id}/works/mend")
    page = page.open(page.html.xpath("//a[.='Fix']/@href")[0])
    assert page.html.xpath("string(//h1)").startswith("Fix line ")
    return page.press("Save", title=title)


def test_approval_leads_to_the_waiting_preview(site, round_id, upload):
    preview = upload(VALID)
    assert "“works.csv” is awaiting your confirmation" in preview.open(f"/rounds/{round_id}/sign").text
    page = approve(preview, round_id)
    assert (page.path, get_answer(site, round_id)) == (preview.path, None)
    page.press("Approve and sign with this list")
    assert get_answer(site, round_id).works == 3


@pytest.mark.variation
def test_link_reveals_the_preview_only_after_the_code(site, round_id, upload):
    preview, page = upload(VALID), open_link(site)
    assert "works.csv" not in page.text
    page = sign(page, naming="public")
    assert (page.path, get_answer(site, round_id)) == (preview.path, None)
    page.press("Approve and sign with this list")
    assert get_answer(site, round_id).works == 3


@pytest.mark.variation
def test_invalid_rows_are_shown_before_signing(site, round_id, upload):
    page = approve(upload(WITH_ERRORS).press("Submit this list"), round_id, without_list="outdated")
    assert (page.html.xpath("string(//h1)"), get_answer(site, round_id)) == ("Rows with errors", None)


@pytest.mark.parametrize("is_imported", [pytest.param(False, marks=pytest.mark.variation), True])
def test_staff_see_a_list_that_was_signed_without(site, round_id, upload, is_imported):
    page, campaign_id = upload(WITH_ERRORS), site.scenario.campaign_id
    skip_list(page.press("Submit this list") if is_imported else page, round_id)
    answer = get_answer(site, round_id)
    assert answer.works == 0
    if is_imported:
        for title in MISSING_TITLES:
            fix_first_row(page, campaign_id, title)
    view = db.fetch(service.get_round_unchecked, round_id)
    assert db.fetch(find_unsigned_lists, view, [answer]) == {answer.member_id: None}
    staff = site.client(site.scenario.staff)
    status = Tab(staff, staff.get(f"/campaigns/{campaign_id}/status", follow_redirects=True))
    assert "List not submitted yet" in status.text


def test_fixed_rows_keep_their_positions(site, round_id, upload):
    page, campaign_id = upload(WITH_ERRORS).press("Submit this list"), site.scenario.campaign_id
    page = fix_first_row(page, campaign_id, "Sum").press("Undo")
    for title in MISSING_TITLES:
        page = fix_first_row(page, campaign_id, title)
    approve(page, round_id)
    rows = db.fetch(load_submission_rows, get_answer(site, round_id).submission_id)
    assert [row.title for row in rows] == ["Sun", "Moon", "Star", "Rain", "Snow"]


@pytest.mark.parametrize("removes_last", [False, pytest.param(True, marks=pytest.mark.variation)])
def test_last_invalid_row_leads_back_to_the_signing_form(site, round_id, upload, removes_last):
    page, campaign_id = upload(WITH_ERRORS).press("Submit this list"), site.scenario.campaign_id
    for title in MISSING_TITLES[:2]:
        page = fix_first_row(page, campaign_id, title)
        assert page.html.xpath("string(//h1)") == "Rows with errors"
    page = page.press("Remove") if removes_last else fix_first_row(page, campaign_id, "Rain")
    page.press("Approve and sign", title="General Counsel", naming="public")
    assert get_answer(site, round_id).works == 5 - removes_last


@pytest.fixture
def read_in_background(monkeypatch):
    monkeypatch.setattr(spreadsheet, "is_small_file", lambda _data: False)


@pytest.mark.usefixtures("read_in_background")
@pytest.mark.parametrize("is_from_link", [False, pytest.param(True, marks=pytest.mark.variation)])
def test_approval_waits_while_a_file_is_read(site, round_id, upload, is_from_link):
    progress = upload(VALID)
    page = sign(open_link(site), naming="public") if is_from_link else approve(progress, round_id)
    assert (page.path, get_answer(site, round_id)) == (progress.path, None)
    approve(page.press("Cancel task"), round_id)
    assert get_answer(site, round_id).approves


@pytest.mark.variation
@pytest.mark.usefixtures("read_in_background")
def test_approval_waits_while_a_colleagues_file_is_read(site, round_id, upload):
    page = upload(VALID).open(f"/rounds/{round_id}/delegate")
    page.press("Send request", name="Pat Lark", email="pat@lark.example")
    page = sign(open_link(site, "pat@lark.example"), "pat@lark.example", naming="public")
    assert "is still being imported" in page.text
    assert (get_answer(site, round_id), page.value("naming")) == (None, "public")


@pytest.mark.variation
@pytest.mark.usefixtures("read_in_background")
def test_staff_see_a_file_that_was_signed_without_while_it_is_read(site, round_id, upload):
    skip_list(upload(VALID), round_id)
    answer, view = get_answer(site, round_id), db.fetch(service.get_round_unchecked, round_id)
    assert db.fetch(find_waiting_signers, view, [answer]) == [answer.member_id]


@pytest.mark.variation
def test_signer_is_told_that_repeated_lines_are_one_work(site, round_id):
    site.scenario.submissions.clear()
    request_signer(site, round_id)
    page = sign(open_link(site), naming="public", works_titles="Sun\nMoon\nsun")
    assert "Lines with the same title are listed as one work." in page.html.text_content()
    assert get_answer(site, round_id).works == 2


@pytest.mark.variation
@pytest.mark.parametrize(("other", "is_sent"), [("Films:", True), ("Moon (confidential)", False)])
def test_left_out_remark_reaches_staff_once(site, round_id, other, is_sent):
    request_signer(site, round_id)
    remark = "We will send the rest next week"
    typed = {"title": "General Counsel", "naming": "public", "works_titles": f"{other}\n{remark}"}
    page = open_link(site).press("Approve and sign", **typed).enter_code()
    assert ("sent to the association as a comment" in page.text) is is_sent
    page.press("Leave them out").press("Approve and sign")
    approve(page, round_id, works_titles=typed["works_titles"]).press("Sign with these details")
    assert get_answer(site, round_id).approves
    comments = db.fetch(lambda session: session.execute(sa.select(Comment.text, Comment.audience)).all())
    assert comments == [(remark, "staff")] * is_sent


@pytest.mark.variation
def test_closing_warns_of_a_waiting_list(site, round_id, upload):
    skip_list(upload(VALID), round_id)
    site.post(site.member(1), f"/rounds/{round_id}/sign", **voting_site.SIGN, title="Counsel")
    status = site.get(site.scenario.staff, f"/rounds/{round_id}")
    assert "1 company has not signed its updated works list." in status
    assert "has a works list that it has not submitted" in status


@pytest.mark.parametrize("is_manual", [True, False])
def test_company_is_reminded_to_sign_its_changed_list(site, round_id, upload, is_manual):
    page = approve(upload(VALID), round_id).press("Approve and sign with this list")
    answer, staff = get_answer(site, round_id), site.scenario.staff
    only = {"round_id": round_id, "member_ids": [answer.member_id]}
    assert reminders.send_manual_reminders(staff, **only).answered == 1
    page = page.open(f"/campaigns/{site.scenario.campaign_id}/works")
    page = page.open(page.html.xpath("//a[normalize-space()='Replace list']/@href")[0])
    page = page.press("Upload", file=(io.BytesIO(VALID + b"\nRain,2004"), "works.csv"))
    page.press("Submit this list")
    site.scenario.submissions[answer.member_id] = None  # The stub looks up only these members' lists.
    if is_manual:
        assert reminders.send_manual_reminders(staff, **only).sent == 1
    else:
        deadline = db.fetch(service.get_round_unchecked, round_id).deadline
        reminders.send_due_reminders(system_actor(at=deadline - timedelta(hours=1)))
    address = answer.act["evidence"]["signature_request"]["sent_to"]
    (text,) = (text for text in read_mail(address) if text.startswith("Reminder"))
    assert "does not cover the latest changes to its works list" in text
    assert "not yet received" not in text


def test_list_is_given_by_the_signer_under_their_corrected_name(site, round_id, upload):
    page = approve(upload(VALID).press("Submit this list"), round_id, signer_name="John Smith")
    assert "Given by John Smith" in page.open(f"/rounds/{round_id}/sign").text
