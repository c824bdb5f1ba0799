"""Resending all failed emails: what is sent again, what gets a new link, and what is skipped."""

from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit.models import LogEntry
from portal.core.actor import system_actor
from portal.core.errors import Forbidden
from portal.core.permissions import Role
from portal.members.invitations import service as invitations
from portal.members.models import Member, Seat
from portal.notifications import outbox
from portal.notifications.failures import resend
from portal.notifications.models import MessageState
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.links import open_link
from portal.wiring.mail import is_email_relevant, reissue_email
from tests.support.actors import anonymous_actor, make_actor
from tests.support.notifications.queue import enqueue_mail, fail
from tests.support.queued_mail import list_message_rows
from tests.support.rows import execute
from tests.support.signoffs.requests import dismiss_requests, get_code, latest_token, manage, send_request

POLICY = resend.ResendPolicy(is_email_relevant, reissue_email)


def list_queued():
    return [row for row in list_message_rows() if row.state is MessageState.queued]


def resend_all(role=Role.administrator, **later):
    """Resend all failed emails at now plus *later*, and return the numbers queued and skipped."""
    return resend.resend_failed_messages(make_actor(role, at=datetime.now(UTC) + timedelta(**later)), POLICY)


def invite(member_id, email="new@company.example"):
    return db.run(
        invitations.create_invitation,
        system_actor(datetime.now(UTC)),
        email=email,
        name="Aya",
        roles=[Role.viewer if member_id else Role.auditor],
        member_id=member_id,
        by_staff=True,
    )


def test_resend_all_requeues_failed_emails_once_with_new_links(site, vote, monkeypatch):
    monkeypatch.setattr(resend, "BATCH_SIZE", 2)
    invite(vote.member_ids[0])
    old_token = send_request(vote)
    get_code(old_token)
    fail("signoffs/opened", "invitation", "signoffs/request", "signoffs/code")
    site.app.config["WTF_CSRF_ENABLED"] = False
    staff = site.client(vote.staff)
    form = {"form_id": "a" * 32}
    page = staff.post("/messages/resend-failed", data=form, follow_redirects=True).text
    assert "Emails queued again: 5. Skipped: 1." in page
    assert "Resend all failed" not in page
    assert staff.post("/messages/resend-failed", data=form).status_code == 303
    assert "no failed emails" in staff.post("/messages/resend-failed", follow_redirects=True).text
    assert sorted((row.template, row.secret is not None) for row in list_queued()) == [
        ("invitation", True),
        *[("signoffs/opened", False)] * 3,
        ("signoffs/request", True),
    ]
    assert latest_token() != old_token
    assert db.read(open_link, anonymous_actor(), token=latest_token()).member_id == vote.member_ids[0]
    logged = sa.select(LogEntry.content).where(LogEntry.kind == "notifications:message:resent")
    assert len(db.read(lambda session, _actor: session.scalars(logged).all(), anonymous_actor())) == 3


@pytest.mark.variation
def test_resend_batch_skips_messages_that_were_already_resent(vote):
    send_request(vote)
    fail("signoffs/opened", "signoffs/request")
    ids = [row.id for row in list_message_rows()]
    totals = [db.run(resend.resend_batch, vote.staff, message_ids=ids, policy=POLICY).total() for _ in "12"]
    assert totals == [4, 0]


@pytest.mark.variation
def test_resend_skips_vote_emails_after_vote_has_closed(vote):
    send_request(vote)
    fail("signoffs/opened", "signoffs/request")
    assert resend_all(days=4) == (0, 4)
    assert resend_all() == (0, 0)


@pytest.mark.integration
@pytest.mark.parametrize("reason", ["revoked", "answered", "reminded"])
def test_resend_skips_revoked_answered_or_reminded_signature_request(vote, reason):
    send_request(vote)
    fail("signoffs/request")
    if reason == "answered":
        vote.sign(0, at=datetime.now(UTC))
    else:
        manage(vote, dismiss_requests if reason == "revoked" else requests.remind_request)
    assert resend_all() == (0, 0 if reason == "revoked" else 1)


@pytest.mark.variation
@pytest.mark.parametrize("was_delivered", [True, False])
def test_resent_signature_request_is_reminder_only_if_earlier_one_was_delivered(vote, was_delivered):
    send_request(vote)
    fail("" if was_delivered else "signoffs/request")
    manage(vote, requests.remind_request)
    fail("signoffs/request")
    resend_all()
    assert [row.context["reminder"] for row in list_queued()] == [was_delivered]


@pytest.mark.parametrize("reason", ["revoked", pytest.param("resent", marks=pytest.mark.variation), "left"])
def test_resend_skips_obsolete_invitation(site, reason):
    invitation = invite(site.scenario.member_ids[0])
    fail("invitation")
    if reason == "left":
        execute(sa.update(Member).values(left_at=datetime.now(UTC)))
    else:
        use_case = invitations.revoke_invitation if reason == "revoked" else invitations.resend_invitation
        db.run(use_case, site.scenario.staff, invitation_id=invitation.id)
    assert resend_all() == (0, 1 if reason == "left" else 0)


def test_only_administrator_resends_failed_staff_invitation(site):
    invite(None)
    fail("invitation")
    with pytest.raises(Forbidden):
        resend_all(Role.auditor)
    assert resend_all(Role.case_manager) == (0, 1)
    assert resend_all() == (1, 0)


def test_resend_skips_recipients_who_lost_access(vote):
    fail()
    send_request(vote, member=1)
    vote.sign(1, at=datetime.now(UTC))
    fail("signoffs/receipt")
    db.run(dismiss_requests, vote.staff, round_id=vote.round.id, member_id=vote.member_ids[1])
    execute(sa.update(Seat).where(Seat.member_id == vote.member_ids[1]).values(ended_at=datetime.now(UTC)))
    assert resend_all() == (0, 1)  # Revoking the request has already dismissed its email.


@pytest.mark.parametrize(
    ("failure", "counts"),
    [
        ({"error": "550 5.1.1 No such user"}, (0, 1)),
        ({"error": "550 5.1.10 Recipient not found"}, (0, 1)),
        ({"error": "550 5.1.8 Access denied, bad outbound sender"}, (1, 0)),
        ({"error": "TimeoutError: timed out"}, (1, 0)),
        ({"error": None}, (1, 0)),
        ({"bounce_report": "0" * 64}, (0, 1)),
        ({"state": MessageState.bounced}, (0, 0)),
        ({"error": outbox.WITHDRAWN}, (0, 0)),
        ({"next_at": datetime.now(UTC) - timedelta(days=31)}, (0, 0)),
    ],
)
def test_only_recent_failures_that_are_not_hard_bounces_are_resent(database, failure, counts):
    enqueue_mail(template="identity/factor")
    fail("identity/factor", **failure)
    assert resend_all() == counts


def test_letter_to_its_recipient_is_not_resent_in_bulk(database):
    enqueue_mail(template=outbox.COVER_NOTE)
    fail(outbox.COVER_NOTE)
    assert resend_all() == (0, 0)


@pytest.mark.parametrize(
    "key", ["k", pytest.param("a-key-that-is-longer-than-the-id-of-a-seat", marks=pytest.mark.variation)]
)
def test_resend_all_ignores_individually_resent_email(database, key):
    enqueue_mail(key, template="identity/factor")
    fail("identity/factor")
    db.run(outbox.resend_message, make_actor(Role.administrator), message_id=list_message_rows()[0].id)
    assert resend_all() == (0, 0)


def test_nothing_is_resent_to_a_former_email_address(database):
    enqueue_mail(template="identity/factor")
    enqueue_mail("changed", template=outbox.ADDRESS_CHANGED)
    fail("identity/factor")
    assert resend_all() == (0, 1)


def test_email_to_the_holder_of_a_link_is_not_resent_once_they_are_replaced(vote):
    request_id = db.read(open_link, anonymous_actor(), token=send_request(vote)).id
    email = resend.FailedEmail(f"notice:{request_id}", "letters/issued", {"by_link": True})
    assert db.read(is_email_relevant, vote.staff, email)
    send_request(vote, "successor@company.example")
    assert not db.read(is_email_relevant, vote.staff, email)
