"""Unanswered invitations: reminders, referrals to colleagues, address corrections and the resulting tasks."""

import threading
from datetime import timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound
from portal.core.permissions import Role
from portal.members.invitations.answers import decline_invitation
from portal.members.invitations.referrals import (
    dismiss_invitation_answer,
    invite_referred_colleague,
    list_invitations_needing_action,
    redirect_invitation,
)
from portal.members.invitations.reminders import (
    correct_invitation_email,
    get_invitation,
    send_due_invitation_reminders,
    send_reminder,
    set_reminders,
)
from portal.members.invitations.schedule import (
    LAST_DAY,
    get_invitation_reminder_days,
    next_reminder,
    parse_reminder_days,
)
from portal.members.invitations.service import (
    invite_person,
    list_invitations,
    resend_invitation,
    revoke_invitation,
)
from portal.members.seats.service import load_seat
from portal.notifications.delivery import deliver_due
from tests.support.actors import make_actor, make_anonymous_actor
from tests.support.factories import AT, create_association, give_seat, make_member, make_person
from tests.support.members.invitations import accept, invite, read_invitation, read_invitation_tokens, staff

DAY = timedelta(days=1)


def load_invitation(mizuki):
    return db.read(list_invitations, system_actor(AT), member_id=mizuki.id)[0]


def remind_at(at):
    sent = send_due_invitation_reminders(system_actor(at))
    deliver_due(at)
    return sent


@pytest.mark.variation
def test_invitation_gets_three_reminders_each_with_new_link(mizuki, inbox):
    invitation = invite(mizuki)
    deliver_due(AT)
    first_links = set(read_invitation_tokens(inbox))
    for day, count in ((2, 0), (3, 1), (4, 0), (7, 1), (11, 1), (13, 0), (15, 0)):
        assert remind_at(AT + day * DAY) == count, day
        assert remind_at(AT + day * DAY) == 0
    links = read_invitation_tokens(inbox)
    assert len(links) == 4
    newest = (set(links) - first_links) & {link for link in links if _is_valid(link)}
    assert len(newest) == 1  # only the newest link works
    view = load_invitation(mizuki)
    assert (view.reminders, view.next_reminder, view.expires_at) == (3, None, invitation.expires_at)
    assert "リマインド" in _subjects(inbox) or "再送" in _subjects(inbox) or "Reminder" in _subjects(inbox)


def _subjects(inbox):
    import email
    from email import policy

    return " ".join(
        str(email.message_from_bytes(path.read_bytes(), policy=policy.default)["Subject"])
        for path in inbox.glob("*.eml")
    )


def _is_valid(token):
    try:
        read_invitation(token)
    except NotFound:
        return False
    return True


def test_invitation_reminders_stop_when_answered_revoked_or_turned_off(mizuki, inbox):
    for stop in ("accept", "decline", "revoke", "switch"):
        address = f"{stop}@mizuki.example"
        invitation = invite(mizuki, email=address)
        token = read_invitation_tokens(inbox)[-1]
        if stop == "accept":
            accept(token)
        elif stop == "decline":
            db.run(decline_invitation, make_anonymous_actor(AT), token=token, reason="")
        elif stop == "revoke":
            db.run(revoke_invitation, staff(), invitation_id=invitation.id)
        else:
            db.run(set_reminders, staff(), invitation_id=invitation.id, remind=False)
    assert remind_at(AT + 3 * DAY) == 0
    db.run(set_reminders, staff(), invitation_id=invitation.id, remind=True)
    assert remind_at(AT + 3 * DAY) == 1


def test_undelivered_invitation_gets_no_reminder(mizuki, inbox):
    invite(mizuki)  # still queued
    assert send_due_invitation_reminders(system_actor(AT + 3 * DAY)) == 0


@pytest.mark.both_databases
def test_concurrent_workers_send_one_invitation_reminder(mizuki, inbox):
    invitation = invite(mizuki)
    deliver_due(AT)
    barrier = threading.Barrier(3)
    sent = []

    def work():
        barrier.wait()
        sent.append(db.run(send_reminder, system_actor(AT + 3 * DAY), invitation_id=invitation.id))

    threads = [threading.Thread(target=work) for _ in range(3)]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert sorted(sent) == [False, False, True]
    assert (load_invitation(mizuki).reminders, load_invitation(mizuki).sendings) == (1, 2)


def test_resending_invitation_restarts_reminder_schedule(mizuki, inbox):
    invitation = invite(mizuki)
    deliver_due(AT)
    assert remind_at(AT + 5 * DAY) == 1
    db.run(resend_invitation, staff_at(AT + 6 * DAY), invitation_id=invitation.id)
    deliver_due(AT + 6 * DAY)
    assert load_invitation(mizuki).reminders == 0
    assert load_invitation(mizuki).next_reminder == AT + 9 * DAY


def staff_at(at):
    return make_actor(Role.case_manager, Role.administrator, at=at)


def test_invitation_reminder_days_are_configurable_and_validated(mizuki, inbox):

    create_association(choices={"invitation_reminders": []})
    invite(mizuki)
    deliver_due(AT)
    assert remind_at(AT + 11 * DAY) == 0
    assert get_invitation_reminder_days({}) == (3, 7, 11)
    assert parse_reminder_days("３、 7,11 ")[0] == (3, 7, 11)
    for invalid in ("0", "14", "x", "1 2 3 4 5 6", "-1"):
        assert parse_reminder_days(invalid)[1] is not None
    assert parse_reminder_days("") == ((), None)


@given(
    st.lists(st.integers(1, LAST_DAY), max_size=5),
    st.integers(0, 20 * 24),
)
def test_next_reminder_is_after_previous_one_and_before_expiry(days, hours):
    reminded_at = AT + timedelta(hours=hours)
    due = next_reminder(days, sent_at=AT, reminded_at=reminded_at, expires_at=AT + 14 * DAY)
    assert due is None or reminded_at < due < AT + 14 * DAY


# --- referrals -----------------------------------------------------------------------------------


def redirect(token, email="kei@mizuki.example", name="水城 圭", **more):
    db.run(redirect_invitation, make_anonymous_actor(AT), token=token, name=name, email=email, **more)


def test_referred_colleague_gets_same_roles_but_unverified_authority(mizuki, inbox):
    invitation = invite(mizuki, staff())
    redirect(read_invitation_tokens(inbox)[-1], reason="I moved")
    assert len(read_invitation_tokens(inbox)) == 1
    actor = staff()
    (task,) = db.read(list_invitations_needing_action, actor)
    assert (task.named_email, task.reason, task.state) == ("kei@mizuki.example", "I moved", "redirected")
    view = db.run(invite_referred_colleague, actor, invitation_id=invitation.id)
    assert (view.roles, view.authority, view.follows_id) == (invitation.roles, "", invitation.id)
    assert db.read(list_invitations_needing_action, actor) == ()
    with pytest.raises(Conflict):
        db.run(invite_referred_colleague, actor, invitation_id=invitation.id)
    accepted = accept(read_invitation_tokens(inbox)[-1], name="水城 圭")
    seat = db.read(lambda s, a: load_seat(s, accepted.seat_id), actor)
    assert Role.signatory in seat.granted
    assert Role.signatory not in seat.roles  # The name came from the link's holder and is unverified.


def test_referral_and_declined_invitation_tasks_can_be_dismissed(mizuki, inbox):
    first, second = invite(mizuki), invite(mizuki, email="b@mizuki.example")
    links = read_invitation_tokens(inbox)
    redirect(links[0])
    db.run(decline_invitation, make_anonymous_actor(AT), token=links[1], reason="no")
    actor = staff()
    assert {task.id for task in db.read(list_invitations_needing_action, actor)} == {
        first.id,
        second.id,
    }
    for invitation in (first, second):
        db.run(dismiss_invitation_answer, actor, invitation_id=invitation.id)
    assert db.read(list_invitations_needing_action, actor) == ()


def test_referral_tasks_are_hidden_from_other_members_and_auditors(mizuki, inbox):
    other = make_member("b", "B", "", "")
    manager, other_manager = (make_actor(Role.manager, member_id=m.id, at=AT) for m in (mizuki, other))
    invitation = invite(mizuki)
    redirect(read_invitation_tokens(inbox)[-1])
    assert [task.id for task in db.read(list_invitations_needing_action, manager)] == [invitation.id]
    assert db.read(list_invitations_needing_action, other_manager) == ()
    assert db.read(list_invitations_needing_action, make_actor(Role.auditor, at=AT)) == ()
    for use_case in (
        invite_referred_colleague,
        dismiss_invitation_answer,
        get_invitation,
    ):
        with pytest.raises(NotFound):
            db.run(use_case, other_manager, invitation_id=invitation.id)
    with pytest.raises(NotFound):
        db.run(correct_invitation_email, other_manager, invitation_id=invitation.id, email="x@b.example")
    with pytest.raises(NotFound):
        db.run(send_reminder, manager, invitation_id=invitation.id)
    with pytest.raises(Forbidden):
        db.run(dismiss_invitation_answer, make_actor(Role.auditor, at=AT), invitation_id=invitation.id)


def test_staff_invitation_tasks_are_shown_only_to_administrators(mizuki, inbox):
    db.run(
        invite_person,
        system_actor(AT),
        email="a@alliance.example",
        name="",
        roles=[Role.auditor],
        member_id=None,
    )
    redirect(read_invitation_tokens(inbox)[-1])
    assert len(db.read(list_invitations_needing_action, make_actor(Role.administrator, at=AT))) == 1
    assert db.read(list_invitations_needing_action, make_actor(Role.case_manager, at=AT)) == ()


def test_manager_changing_invitation_address_drops_staff_verification(mizuki, inbox):
    """Otherwise a manager could send a verified signatory's invitation to a mailbox that they control."""
    invitation = invite(mizuki, staff())
    manager = make_person("manager@mizuki.example", "管理 者")
    give_seat(manager, mizuki, Role.manager)
    actor = make_actor(Role.manager, member_id=mizuki.id, person_id=manager.id, at=AT)
    with pytest.raises(Forbidden):
        db.run(correct_invitation_email, actor, invitation_id=invitation.id, email="manager@mizuki.example")
    db.run(correct_invitation_email, actor, invitation_id=invitation.id, email="hidden@mizuki.example")
    accepted = accept(read_invitation_tokens(inbox)[-1])
    seat = db.read(lambda s, a: load_seat(s, accepted.seat_id), actor)
    assert Role.signatory not in seat.roles


def test_staff_correcting_invitation_address_keeps_history_and_verification(mizuki, inbox):
    invitation = invite(mizuki, staff())
    view = db.run(
        correct_invitation_email, staff(), invitation_id=invitation.id, email="right@mizuki.example"
    )
    history = db.read(get_invitation, staff(), invitation_id=view.id)
    assert [(row.email, row.state) for row in history] == [
        ("right@mizuki.example", "pending"),
        ("aya@mizuki.example", "revoked"),
    ]
    assert len(read_invitation_tokens(inbox)) == 1  # The revoked link was never sent.
    accepted = accept(read_invitation_tokens(inbox)[-1])
    seat = db.read(lambda s, a: load_seat(s, accepted.seat_id), staff())
    assert Role.signatory in seat.roles  # A correction by staff keeps their verification.
