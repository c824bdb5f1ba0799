"""Staff open a sign-on link on Review, and change it on Status."""

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.signoffs import service as signoffs
from portal.signoffs.rounds.closing import abandon_letter, cancel_round
from portal.signoffs.rounds.progress import list_rounds_to_report
from portal.signoffs.sign_on import links
from tests.support.factories import configure
from tests.support.queued_mail import read_emails
from tests.support.scenario import STRICT
from tests.support.sending.sign_on import SignOnVisitor
from tests.support.sending.staff_pages import open_review, press, read_review_form


def get_link(office):
    return db.read(links.get_link, office.staff, letter_id=office.letter.id)


def send_with_link_only(site, office):
    review = site.post(office.staff, f"/drafts/{office.letter.id}/signers", sign_on="y").location
    return press(site, site.get(office.staff, review), 303, send="1")


def test_letter_with_only_a_link_is_not_said_to_be_sent(office_site, office):
    status = office_site.get(office.staff, send_with_link_only(office_site, office))
    assert "Letter opened for signature." in status
    assert "Letter sent for signature." not in status


@pytest.mark.variation
def test_link_is_off_by_default(office_site, office):
    status = press(office_site, open_review(office_site), 303, send="1")
    assert get_link(office) is None
    assert "Sign-on link (off)" in office_site.get(office.staff, status)


@pytest.mark.integration
def test_review_opens_link_and_offers_the_same_choice_for_a_revision(office_site, office):
    status = press(
        office_site, open_review(office_site), 303, send="1", sign_on="y", eligibility="Open to ports."
    )
    path = get_link(office).path
    assert f'value="http://localhost:8000{path}"' in office_site.get(office.staff, status)
    assert "Open to ports." in SignOnVisitor(office_site.app, path).response.text
    office.edit("keep", "never raise")
    page = office_site.get(office.staff, f"/drafts/{office.letter.id}/review")
    fields = read_review_form(page)
    assert (fields["sign_on"], fields["eligibility"]) == (["y"], ["Open to ports."])
    press(office_site, page, 303, send="1", note="Stronger.", sign_on=[])
    assert not get_link(office).is_open


@pytest.mark.integration
def test_lapsed_request_is_not_offered_a_link_that_the_revision_closes(office_site, office):
    press(office_site, open_review(office_site), 303, send="1", sign_on="y")
    visitor = SignOnVisitor(office_site.app, get_link(office).path)
    visitor.ask()
    visitor.confirm()
    office.edit("keep", "never raise")
    page = office_site.get(office.staff, f"/drafts/{office.letter.id}/review")
    press(office_site, page, 303, send="1", note="Stronger.", sign_on=[])
    (email,) = read_emails("signoffs/sign_on_lapsed")
    assert "/sign-on/" not in email


@pytest.mark.integration
def test_review_warns_of_lapsing_request_and_replaced_link_is_not_given_out(office_site, office):
    page = open_review(office_site)
    assert "will lapse" not in page
    press(office_site, page, 303, send="1", sign_on="y")
    visitor = SignOnVisitor(office_site.app, get_link(office).path)
    visitor.ask()
    visitor.confirm()
    path = db.run(links.replace_link, office.staff, letter_id=office.letter.id).path
    office.edit("keep", "never raise")
    page = office_site.get(office.staff, f"/drafts/{office.letter.id}/review")
    assert "1 unreviewed request to sign will lapse" in page
    press(office_site, page, 303, send="1", note="Stronger.")
    (email,) = read_emails("signoffs/sign_on_lapsed")
    status = visitor.client.get(visitor.response.request.path).text
    assert "The letter has been revised" in status
    assert path not in email + status
    assert all("If you still wish to sign" in text for text in (email, status))


@pytest.mark.variation
def test_unchanged_letter_is_sent_again_without_lapsing_or_warning(office_site, office):
    round_id = press(office_site, open_review(office_site), 303, send="1", sign_on="y").rpartition("/")[2]
    visitor = SignOnVisitor(office_site.app, get_link(office).path)
    visitor.ask()
    visitor.confirm()
    db.run(cancel_round, office.staff, round_id=round_id, reason="The deadline is wrong.")
    page = office_site.get(office.staff, f"/drafts/{office.letter.id}/review")
    assert "will lapse" not in page
    press(office_site, page, 303, send="1")
    assert office.column("SELECT state FROM sign_on_request") == ["pending"]


def test_sign_on_page_hides_letter_and_reason_after_round_is_cancelled(office_site, office):
    round_id = send_with_link_only(office_site, office).rpartition("/")[2]
    db.run(cancel_round, office.staff, round_id=round_id, reason="Second thoughts.")
    page = SignOnVisitor(office_site.app, get_link(office).path).response.text
    assert "not open for signature at the moment" in page
    assert not any(text in page for text in ("Second thoughts.", "keep the fees"))


def test_sign_on_link_is_rejected_at_strict_assurance(office_site, office):
    page = press(
        office_site,
        open_review(office_site),
        409,
        send="1",
        sign_on="y",
        strict="y",
        eligibility="Ports only.",
    )
    assert all(text in page for text in ("not available at the “Strict”", "Ports only."))
    assert not office.column("SELECT id FROM round")


@STRICT
def test_link_cannot_be_opened_for_a_strict_draft_or_a_letter_that_was_sent_at_strict(scenario):
    with pytest.raises(Conflict, match="“Strict”"):
        db.run(links.open_link, scenario.staff, letter_id=scenario.letter_id)
    scenario.open()
    configure(assurance="standard")
    with pytest.raises(Conflict, match="“Strict”"):
        db.run(links.open_link, scenario.staff, letter_id=scenario.letter_id)


def test_link_cannot_be_opened_for_a_supplement(app_and_letter):
    _app, issued = app_and_letter
    letter_id = issued.start_supplement()
    with pytest.raises(Conflict, match="cannot have a sign-on link"):
        db.run(links.open_link, issued.scenario.staff, letter_id=letter_id)


def test_link_closes_when_its_letter_is_discarded(office):
    db.run(links.open_link, office.staff, letter_id=office.letter.id)
    assert db.fetch(links.is_link_open, office.letter.id)
    db.run(abandon_letter, office.staff, letter_id=office.letter.id)
    assert not db.fetch(links.is_link_open, office.letter.id)


@pytest.mark.variation
def test_letter_without_invited_signers_has_no_minimum(office_site, office):
    status = send_with_link_only(office_site, office)
    view = db.read(signoffs.get_round, office.staff, round_id=status.rpartition("/")[2])
    assert view.rule["condition"] == {"kind": "count", "at_least": 0}
    page = office_site.get(office.staff, status)
    assert get_link(office).path in page
    assert "Collecting signatures" in page
    assert not any(
        text in page + office_site.get(office.staff, "/") for text in ("Enough companies", "Quorum met")
    )
    assert not db.read(list_rounds_to_report, office.staff)
    assert SignOnVisitor(office_site.app, get_link(office).path).response.status_code == 200


@pytest.mark.integration
def test_letter_without_invited_signers_has_a_preview(office_site, office):
    assert (
        office_site.client(office.staff)
        .get(f"/drafts/{office.letter.id}/preview.pdf")
        .data.startswith(b"%PDF")
    )


@pytest.mark.integration
def test_status_page_edits_replaces_and_closes_sign_on_link(office_site, office):
    status = f"/rounds/{office.send().id}"

    def post(expected=303, **fields):
        return office_site.post(office.staff, f"{status}/sign-on-link", expected, page=status, **fields)

    assert "x" * 301 in post(422, do="", eligibility="x" * 301).text
    post(do="", eligibility="Open to ports.", is_public="y")
    first = get_link(office)
    assert (first.is_open, first.is_public, first.eligibility) == (True, True, "Open to ports.")
    post(do="replace")
    assert get_link(office).path != first.path
    post(do="close")
    assert not get_link(office).is_open
