"""A follow-up offers the supporters of the issued letter, and asks only those that staff tick."""

from datetime import timedelta

import pytest

from portal import db
from portal.correspondence.escalation.service import start_follow_up_letter
from portal.letters.models import Issue
from portal.letters.register.queries import find_live_issue
from portal.letters.register.signatures import list_signatures
from portal.rehearsal import scenario
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.rounds.closing import cancel_round, close_round
from portal.signoffs.rounds.earlier_supporters import list_earlier_supporters
from portal.signoffs.rounds.reminders import list_supporters_to_remind
from tests.support.factories import configure
from tests.support.queued_mail import read_mail
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.sign_on import Desk
from tests.support.sending.staff_pages import Unticking, read_review_form

NOVA, TIDE = "pat@nova.example", "pat@tide.example"


@pytest.fixture
def letter(app, office):
    """Return the unsent follow-up to a letter that Nova and Tide supported."""
    letter = Unticking(app, office)
    desk = Desk(letter.office)
    for name, address in (("Nova", NOVA), ("Tide", TIDE)):
        desk.accept(desk.ask(name, email=address, email_key=address))
    desk.issue(letter.app)
    issue_id = db.fetch(lambda session: find_live_issue(session, letter.letter_id).id)
    today = letter.staff.at.date()
    letter.office.letter = db.run(
        start_follow_up_letter,
        letter.staff,
        issue_id=issue_id,
        deadline=today + timedelta(days=60),
        today=today,
    )
    letter.letter_id = letter.office.letter.id
    return letter


def count_requests(letter, address):
    return letter.list_emails(address).count("signoffs/request")


def sign(letter, address):
    visitor = LinkVisitor(letter.app, address).press("Approve and sign", title="Director", naming="public")
    visitor.enter_code("Confirm and sign")


def test_only_a_ticked_supporter_is_asked(letter):
    _, boxes = letter.open_signers()
    assert (boxes["Nova"].checked, boxes["Tide"].checked) == (False, False)
    review = letter.save_signers({"Nova": True})
    assert ("Nova" in review, "Tide" in review) == (True, False)
    assert letter.open_signers()[1]["Nova"].checked
    letter.send(review)
    assert (count_requests(letter, NOVA), count_requests(letter, TIDE)) == (1, 0)
    assert "Please review and sign: Follow-up" in read_mail(NOVA)[-1]
    assert len(db.fetch(list_supporters_to_remind, letter.round, letter.staff.at)) == 1
    assert "Supporters that have not answered: Nova" in letter.client.get(f"/rounds/{letter.round.id}").text
    sign(letter, NOVA)
    status = letter.client.get(f"/rounds/{letter.round.id}").text
    assert ("Supporters (1)" in status, "Supporters that have not answered" in status) == (True, False)


@pytest.mark.variation
def test_ticked_supporter_is_printed_on_the_follow_up(letter):
    letter.save_signers({"Nova": True, "Tide": True})
    view = letter.office.send(rule="1")
    for address in (NOVA, "jane@acme.example"):
        sign(letter, address)
    db.run(close_round, letter.staff, round_id=view.id)
    digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
    db.run(countersign_letter, letter.staff, round_id=view.id, **digests)
    scenario.seal_letter(letter.staff, view.letter_id, letter.app.extensions["rensho-installation"])

    def list_supporters(session):
        signatures = list_signatures(session, find_live_issue(session, letter.letter_id))
        return [one.entry["names"]["en"] for one in signatures if one.is_supporter]

    assert db.fetch(list_supporters) == ["Nova"]


@pytest.mark.variation
@pytest.mark.parametrize("has_signed", [False, True])
def test_new_round_asks_the_supporter_once_more(letter, has_signed):
    letter.send(letter.save_signers({"Nova": True}))
    if has_signed:
        sign(letter, NOVA)
    db.run(cancel_round, letter.staff, round_id=letter.round.id, reason="Too early.")
    letter.send(letter.save_signers({}))
    assert (count_requests(letter, NOVA), count_requests(letter, TIDE)) == (2, 0)


@pytest.mark.variation
def test_review_is_shown_again_if_the_ticks_changed(letter):
    review = letter.save_signers({})
    letter.save_signers({"Nova": True})
    data = {**read_review_form(review), "send": "1"}
    assert letter.client.post(f"/drafts/{letter.letter_id}/review", data=data).status_code != 303
    assert count_requests(letter, NOVA) == 0


def test_supporter_that_withdrew_is_not_asked_and_none_is_offered_at_strict(letter):
    review = letter.save_signers({"Nova": True})
    nova = LinkVisitor(letter.app, NOVA).start_session()
    round_id = db.fetch(lambda session: session.query(Issue).one().round_id)
    nova.open(f"/rounds/{round_id}/withdraw").press("Withdraw")
    assert "Nova" not in letter.open_signers()[1]
    configure(assurance="strict")
    assert db.fetch(list_earlier_supporters, letter.office.letter) == []
    configure(assurance="standard")
    letter.send(review)
    assert count_requests(letter, NOVA) == 0
