"""An open call announces its requests, and neither loses nor doubles a supporter."""

import re
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.api.v1 import sign_on as api
from portal.core.actor import system_actor
from portal.core.errors import Conflict
from portal.letters.issuance.service import countersign_and_issue
from portal.sending.sign_on import review
from portal.signoffs.answers.company_names import store_signed_name
from portal.signoffs.models import Signoff
from portal.signoffs.rounds import reminders
from portal.signoffs.sign_on.announcements import announce_requests
from tests.support.arguments import countersigning_arguments
from tests.support.sending.sign_on import Desk
from tests.support.sessions import client_for

PAT = {"email": "pat@tern.example", "email_key": "pat@tern.example"}


@pytest.fixture
def desk(office):
    return Desk(office)


def test_new_requests_are_announced_once_and_at_most_daily(desk):
    def count_emails(hours):
        announce_requests(system_actor(desk.staff.at + timedelta(hours=hours)))
        return desk.list_templates("").count("signoffs/sign_on_waiting")

    desk.ask("Nova", "Tidewater")
    assert count_emails(1) == 1
    desk.ask("Latecomer", confirmed_at=desk.staff.at + timedelta(hours=2))
    assert [count_emails(hours) for hours in (3, 24, 25, 99)] == [1, 1, 2, 2]


def test_shared_domain_is_flagged_with_the_name_that_was_withheld(app, desk):
    desk.accept(desk.ask("Tern Island Chamber", naming="unnamed", **PAT))
    desk.resend()
    desk.ask("TICC", email="kim@tern.example")
    desk.ask("Harbour Office", email="lee@tern.example")
    desk.ask("Nova", email="kim@gmail.example")
    desk.ask("Tidewater", email="lee@gmail.example")
    found = [(request.flags, request.withheld_by) for request in desk.queue.requests]
    assert found == [(["duplicate"], "Tern Island Chamber")] * 2 + [(["free_mail"], "")] * 2
    assert "Tern Island Chamber chose more private naming" in desk.status(app)


@pytest.mark.parametrize(("state", "naming"), [("pending", "public"), ("lapsed", "addressee")])
def test_request_that_could_reveal_a_withheld_name_needs_a_decision(desk, state, naming):
    ids = desk.ask("Ibis Union", naming=naming, email="kim@tern.example")
    desk.ask("The Ibis Union", naming="unnamed", state=state, **PAT)
    assert desk.accept(ids).skipped == ids
    assert desk.queue.requests[0].can_be_distinct
    body = api.SignOnAcceptance(request_ids=ids, are_distinct=True)
    assert desk.run(api.accept_sign_on_requests, body=body).decided == ids


def test_supporter_with_a_members_name_leaves_the_members_answer_alone(desk):
    desk.answer_for_acme(*desk.ask("Acme, Inc."))
    ids = desk.ask("Acme, Inc.", naming="unnamed", **PAT)
    assert desk.run(review.accept_requests, request_ids=ids, are_distinct=True).decided == ids
    query = sa.select(Signoff.member_id, Signoff.consents)
    answers = db.fetch(lambda session: session.execute(query).all())
    naming = [(member_id == desk.office.members["Acme, Inc."], one["naming"]) for member_id, one in answers]
    assert sorted(naming) == [(False, "unnamed"), (True, "public")]


def test_members_answer_needs_a_decision_on_the_withheld_request(desk):
    (public,), withheld = desk.ask("Acme"), desk.ask("Acme", naming="unnamed")
    with pytest.raises(Conflict):
        desk.answer_for_acme(public)
    desk.run(review.reject_requests, request_ids=withheld)
    assert desk.answer_for_acme(public).decided


def test_withheld_request_after_a_named_one_needs_a_decision(app, desk):
    desk.accept(desk.ask("The Owl Group", email="kim@tern.example"))
    page = desk.post(app, request=desk.ask("Owl Group", naming="unnamed", **PAT))
    assert desk.supporters == ["The Owl Group"]
    assert "The Owl Group has already been accepted by name" in page


def test_second_spelling_from_one_address_needs_a_decision(desk):
    first, second = desk.ask("Hreon Guild", "Heron Guild", **PAT)
    assert desk.accept([first, second]) == review.Outcome([first], [second])
    assert desk.accept([second]).skipped == [second]
    assert desk.run(review.accept_requests, request_ids=[second], are_distinct=True).decided


def test_supporter_signs_again_through_the_public_link_once_and_stays_unnamed(desk):
    desk.accept(desk.ask("Nova", naming="unnamed", **PAT))
    desk.resend()
    stranger, (first, second) = desk.ask("Nova"), desk.ask("Nova Ltd", "Nova", **PAT)
    assert desk.accept([*stranger, first, second]) == review.Outcome([first], [*stranger, second])
    assert [row.as_json()["naming"] for row in desk.queue.rows] == ["unnamed"]
    assert desk.supporters == ["Nova Ltd"]


def test_only_awaited_supporter_is_reminded_without_the_members_message(app, desk):
    desk.accept(desk.ask("Nova", **PAT) + desk.ask("Tidewater", email="kim@tide.example"))
    desk.resend()
    desk.accept(desk.ask("Tidewater", email="kim@tide.example"))
    for expected in (3, 0):
        result = reminders.send_manual_reminders(desk.staff, round_id=desk.round.id, message="Internal")
        assert result.sent == expected
    assert "Internal" not in str(
        desk.office.column("SELECT context FROM message WHERE recipient = 'pat@tern.example'")
    )
    assert "Reminders sent to 2 members" in desk.status(app, "?details")
    due = db.read(reminders.get_next_reminder_time, desk.staff, round_id=desk.round.id)
    assert reminders.send_due_reminders(system_actor(due)) == 3


def test_name_that_contains_a_withheld_one_is_flagged(desk):
    desk.accept(desk.ask("銀河声優組合", "The Art Guild Ltd", "Owl Group Office", naming="unnamed"))
    desk.ask("銀河声優組合 事務局", "Friends of Art Guild", "Owl Group", "Stuttgart Guild")
    found = [request.withheld_by for request in desk.queue.requests]
    assert found == ["銀河声優組合", "The Art Guild Ltd", "Owl Group Office", ""]


def countersign_by_keeping_name(app, desk, message):
    desk.close()
    with pytest.raises(Conflict, match=message):
        desk.seal(app, desk.round)
    (key,) = re.findall('name="keep" value="(.*?)"', desk.status(app))
    digests = {"revision_digest": desk.round.revision_digest, "frame_digest": desk.round.frame_digest}
    installation = app.extensions["rensho-installation"]
    assert db.run(
        countersign_and_issue,
        desk.staff,
        round_id=desk.round.id,
        installation=installation,
        **digests,
        **countersigning_arguments(keep=[key], accept_empty_annex=True),
    )


@pytest.mark.parametrize("state", ["pending", "lapsed"])
def test_officer_decides_on_a_name_that_a_colleague_withheld(app, desk, state):
    desk.accept(desk.ask("Owl Group", email="kim@tern.example") + desk.ask("Nova"))
    desk.ask("OG", naming="unnamed", state=state, **PAT)
    desk.ask("Nova", naming="unnamed", state="rejected")
    countersign_by_keeping_name(app, desk, "Owl Group.*OG")


def test_corrected_name_reaches_staff_and_needs_a_decision(app, desk):
    desk.accept(desk.ask("Hreon Guild"))
    line = desk.queue.supporters[0].line
    db.run(store_signed_name, desk.staff, desk.round.id, line, {"proposed": "Heron Guild"})
    assert "Heron Guild" in client_for(app, desk.staff.person_id).get("/", follow_redirects=True).text
    for hours in (1, 30):
        announce_requests(system_actor(desk.staff.at + timedelta(hours=hours)))
        assert desk.list_templates("").count("signoffs/sign_on_waiting") == 1
    countersign_by_keeping_name(app, desk, "Hreon Guild.*Heron Guild")
