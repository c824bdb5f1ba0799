"""A signer corrects a typed list on the signing page, and loses nothing by leaving or failing."""

from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.signoffs.views import signing_list
from portal.works.submissions.latest import (
    get_latest_submission,
    get_latest_submissions,
    get_latest_submissions_for,
)
from portal.works.submissions.service import load_submission_rows
from tests.signoffs.views.browsing import open_link, sign
from tests.support.queued_mail import list_message_rows
from tests.support.scenarios.link_signer import get_answer, request_signer
from tests.support.signoffs.rounds import rename_company
from tests.support.stubs import replace_function

SIGNED = ["Bluff Oyters", "Night Ferry"]


@pytest.fixture
def thanks(site, round_id):
    site.scenario.submissions.clear()
    request_signer(site, round_id)
    return sign(open_link(site), naming="public", works_titles="\r\n".join(SIGNED))


@pytest.fixture
def printed(site, round_id):
    """Return a function for the signed titles, which checks that they are also the submitted list."""

    def read():
        answer = get_answer(site, round_id)
        latest = db.fetch(get_latest_submission, site.scenario.campaign_id, answer.member_id)
        assert (latest.id, latest.state) == (answer.submission_id, "submitted")
        return [row.title for row in db.fetch(load_submission_rows, latest.id)]

    return read


def follow(page, label):
    return page.open(page.html.xpath("//main//a[normalize-space()=$label]/@href", label=label)[0])


def open_editor(page):
    return follow(page, "Change list").press("View list").press("Add details or restrict a work")


def test_page_after_signing_has_two_list_controls_and_no_counts(thanks, round_id):
    page = thanks.open(f"/rounds/{round_id}/sign")
    assert page.html.xpath("string(//h1)") == "Letter and your answer"
    labels = ["Add more works", "Change list", "View list", "Upload a new list", "listed publicly."]
    assert [label for label in labels if label in page.text] == labels[:2]
    assert page.html.xpath("//button[.='Comment on the letter'][not(ancestor::details)]")


def test_replacement_is_stored_only_with_its_signature(thanks, printed):
    assert thanks.html.xpath("//*[@id='signed-titles']//bdi/text()") == SIGNED
    page = follow(thanks, "Change list")
    assert page.value("works_titles").strip().splitlines() == SIGNED
    page = page.press("Approve and sign", works_titles="Bluff Oysters", naming=None)
    assert (page.status, printed()) == (422, SIGNED)
    assert "has changed" not in page.text
    page.press("Approve and sign", naming="public")
    assert printed() == ["Bluff Oysters"]


@pytest.mark.variation
def test_titles_alone_still_add(thanks, printed):
    follow(thanks, "Change list").press("Approve and sign", works_titles="Sun", replaces_list=None)
    assert printed() == [*SIGNED, "Sun"]


def test_stale_or_empty_replacement_changes_nothing(thanks, printed):
    stale = follow(thanks, "Change list")
    assert "Enter at least one title" in stale.press("Approve and sign", works_titles="").text
    follow(thanks, "Change list").press("Approve and sign", works_titles="Sun")
    page = stale.press("Approve and sign", works_titles="Moon")
    assert (page.status, page.value("works_titles").strip(), printed()) == (422, "Moon", ["Sun"])


@pytest.mark.variation
def test_replacement_that_needs_confirming_is_not_stored_before_it(thanks, printed, monkeypatch):
    monkeypatch.setattr(signing_list, "_has_unseen_effect", lambda *_: True)
    page = follow(thanks, "Change list").press("Approve and sign", works_titles="Sun")
    assert ("Your new list: Sun" in page.text, printed()) == (
        True,
        SIGNED,
    )
    assert page.press("Change answer").status == 200
    page.press("Sign with these details")
    assert printed() == ["Sun"]


@pytest.mark.variation
def test_changing_the_list_keeps_a_reservation(site, round_id, thanks):
    reserved = follow(thanks, "Change list").press(
        "Approve and sign", decision="approve_with_reservation", reservation="Too soon."
    )
    follow(reserved, "Change list").press("Approve and sign", works_titles="Sun")
    answer = get_answer(site, round_id)
    assert (answer.works, answer.reservation.text) == (1, "Too soon.")


def test_opened_list_stays_submitted_until_it_is_changed(thanks, printed):
    editor = open_editor(thanks)
    assert ("Sign again" in editor.text, printed()) == (False, SIGNED)
    editor = follow(editor, "Bluff Oyters").press("Save", title="Bluff Oysters")
    assert editor.text.index("Sign again") < editor.text.index("Your works")
    follow(editor, "Sign again").press("Approve and sign")
    assert printed() == ["Bluff Oysters", "Night Ferry"]


@pytest.mark.variation
@pytest.mark.parametrize("change", [{"consent": "withheld"}, {"published": "2020"}, {"title": "1. Sun"}])
def test_list_that_text_cannot_hold_opens_in_the_editor(thanks, change):
    editor = follow(open_editor(thanks), "Bluff Oyters").press("Save", **change)
    page = follow(follow(editor, "Sign again").press("Approve and sign"), "Change list")
    assert "Edit list" in page.text
    assert "Change list" not in page.text


@pytest.mark.variation
def test_signer_who_leaves_an_edit_unsigned_is_emailed(site, thanks, monkeypatch):
    for real in (get_latest_submissions, get_latest_submissions_for):  # Undo the scenario's stubs.
        replace_function(monkeypatch, real, real)
    worker = site.app.extensions["rensho-worker"]()
    worker.drain()
    follow(open_editor(thanks), "Bluff Oyters").press("Save", title="Bluff Oysters")
    for minutes, is_sent in ((0, False), (31, True)):
        worker.drain(at=datetime.now(UTC) + timedelta(minutes=minutes))
        assert any(row.template == "signoffs/works_replaced" for row in list_message_rows()) is is_sent


@pytest.mark.variation
def test_changing_the_list_does_not_confirm_a_new_company_name(site, round_id, thanks, printed):
    signed_as = get_answer(site, round_id).act["member"]["names"]
    rename_company(site.scenario, 0, "Dune Magazines")
    follow(thanks, "Change list").press("Approve and sign", works_titles="Sun")
    assert (printed(), get_answer(site, round_id).act["member"]["names"]) == (["Sun"], signed_as)
