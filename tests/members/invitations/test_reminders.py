"""Invitations that nobody answers: reminders, colleagues named, other addresses, what waits for whom."""

import threading
from datetime import timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound
from portal.core.permissions import Role
from portal.members import service as members
from portal.members.invitations.schedule import (
    LAST_DAY,
    get_invitation_reminder_days,
    next_reminder,
    parse_reminder_days,
)
from portal.notifications.delivery import deliver_due
from tests.conftest import make_act
from tests.members.conftest import AT, give_seat, make_member, make_person, read_invitation_tokens
from tests.members.invitations.test_service import accept, house, invite, read, staff, stranger

__all__ = ["house"]
DAY = timedelta(days=1)


def one(house):
    return db.read(members.list_invitations, system_actor(AT), member_id=house.id)[0]


def remind_at(at):
    sent = members.send_due_invitation_reminders(system_actor(at))
    deliver_due(at)
    return sent


def test_three_reminders_each_with_a_new_link(house, inbox):
    offered = invite(house)
    deliver_due(AT)
    known = set(read_invitation_tokens(inbox))
    for day, count in ((2, 0), (3, 1), (4, 0), (7, 1), (11, 1), (13, 0), (15, 0)):
        assert remind_at(AT + day * DAY) == count, day
        assert remind_at(AT + day * DAY) == 0
    links = read_invitation_tokens(inbox)
    assert len(links) == 4
    newest = (set(links) - known) & {link for link in links if _works(link)}
    assert len(newest) == 1  # only the newest link works
    view = one(house)
    assert (view.reminders, view.next_reminder, view.expires_at) == (3, None, offered.expires_at)
    assert "リマインド" in _texts(inbox) or "再送" in _texts(inbox) or "Reminder" in _texts(inbox)


def _texts(inbox):
    import email
    from email import policy

    return " ".join(
        str(email.message_from_bytes(path.read_bytes(), policy=policy.default)["Subject"])
        for path in inbox.glob("*.eml")
    )


def _works(token):
    try:
        read(token)
    except NotFound:
        return False
    return True


def test_an_answer_a_withdrawal_or_the_switch_stops_them(house, inbox):
    for stop in ("accept", "decline", "revoke", "switch"):
        address = f"{stop}@mizuki.example"
        offered = invite(house, email=address)
        token = read_invitation_tokens(inbox)[-1]
        if stop == "accept":
            accept(token)
        elif stop == "decline":
            db.run(members.decline_invitation, stranger(), token=token, reason="")
        elif stop == "revoke":
            db.run(members.revoke_invitation, staff(), invitation_id=offered.id)
        else:
            db.run(members.set_reminders, staff(), invitation_id=offered.id, remind=False)
    assert remind_at(AT + 3 * DAY) == 0
    db.run(members.set_reminders, staff(), invitation_id=offered.id, remind=True)
    assert remind_at(AT + 3 * DAY) == 1


def test_what_was_not_delivered_is_not_reminded_of(house, inbox):
    invite(house)  # still queued
    assert members.send_due_invitation_reminders(system_actor(AT + 3 * DAY)) == 0


def test_two_workers_send_one_reminder(house, inbox):
    offered = invite(house)
    deliver_due(AT)
    barrier = threading.Barrier(3)
    sent = []

    def work():
        barrier.wait()
        sent.append(db.run(members.send_reminder, system_actor(AT + 3 * DAY), invitation_id=offered.id))

    threads = [threading.Thread(target=work) for _ in range(3)]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert sorted(sent) == [False, False, True]
    assert (one(house).reminders, one(house).sendings) == (1, 2)


def test_a_resent_invitation_begins_anew(house, inbox):
    offered = invite(house)
    deliver_due(AT)
    assert remind_at(AT + 5 * DAY) == 1
    db.run(members.resend_invitation, staff_at(AT + 6 * DAY), invitation_id=offered.id)
    deliver_due(AT + 6 * DAY)
    assert one(house).reminders == 0
    assert one(house).next_reminder == AT + 9 * DAY


def staff_at(at):
    return make_act(Role.case_manager, Role.administrator, at=at)


def test_the_association_chooses_the_days(house, inbox):
    from tests.members.conftest import ASSOCIATION

    db.run(
        members.set_association, system_actor(AT), **ASSOCIATION, choices={"invitation_reminders": []}
    )  # fmt: skip
    invite(house)
    deliver_due(AT)
    assert remind_at(AT + 11 * DAY) == 0
    assert get_invitation_reminder_days({}) == (3, 7, 11)
    assert parse_reminder_days("３、 7,11 ")[0] == (3, 7, 11)
    for wrong in ("0", "14", "x", "1 2 3 4 5 6", "-1"):
        assert parse_reminder_days(wrong)[1] is not None
    assert parse_reminder_days("") == ((), None)


@given(
    st.lists(st.integers(1, LAST_DAY), max_size=5),
    st.integers(0, 20 * 24),
)
def test_the_next_reminder_is_later_and_before_the_end(days, hours):
    reminded = AT + timedelta(hours=hours)
    found = next_reminder(days, sent_at=AT, reminded_at=reminded, expires_at=AT + 14 * DAY)
    assert found is None or reminded < found < AT + 14 * DAY


# --- colleagues named -----------------------------------------------------------------------------


def redirect(token, email="kei@mizuki.example", name="水城 圭", **more):
    db.run(members.redirect_invitation, stranger(), token=token, name=name, email=email, **more)


def test_the_colleague_named_gets_the_roles_but_nobodys_word_for_them(house, inbox):
    offered = invite(house, staff())
    redirect(read_invitation_tokens(inbox)[-1], reason="I moved")
    assert len(read_invitation_tokens(inbox)) == 1
    act = staff()
    (task,) = db.read(members.list_invitations_needing_action, act)
    assert (task.named_email, task.reason, task.state) == ("kei@mizuki.example", "I moved", "redirected")
    view = db.run(members.invite_referred_colleague, act, invitation_id=offered.id)
    assert (view.roles, view.authority, view.follows_id) == (offered.roles, "", offered.id)
    assert db.read(members.list_invitations_needing_action, act) == ()
    with pytest.raises(Conflict):
        db.run(members.invite_referred_colleague, act, invitation_id=offered.id)
    accepted = accept(read_invitation_tokens(inbox)[-1], name="水城 圭")
    seat = db.read(lambda s, a: members.load_seat(s, accepted.seat_id), act)
    assert Role.signatory in seat.granted
    assert Role.signatory not in seat.roles  # nobody verified a name that came from a link's holder


def test_it_can_be_set_aside_and_so_can_a_refusal(house, inbox):
    first, second = invite(house), invite(house, email="b@mizuki.example")
    links = read_invitation_tokens(inbox)
    redirect(links[0])
    db.run(members.decline_invitation, stranger(), token=links[1], reason="no")
    act = staff()
    assert {task.id for task in db.read(members.list_invitations_needing_action, act)} == {
        first.id,
        second.id,
    }
    for offered in (first, second):
        db.run(members.dismiss_invitation_answer, act, invitation_id=offered.id)
    assert db.read(members.list_invitations_needing_action, act) == ()


def test_whose_tasks_they_are(house, inbox):
    other = make_member("b", "B", "", "")
    manager, elsewhere = (make_act(Role.manager, member_id=m.id, at=AT) for m in (house, other))
    offered = invite(house)
    redirect(read_invitation_tokens(inbox)[-1])
    assert [task.id for task in db.read(members.list_invitations_needing_action, manager)] == [offered.id]
    assert db.read(members.list_invitations_needing_action, elsewhere) == ()
    assert db.read(members.list_invitations_needing_action, make_act(Role.auditor, at=AT)) == ()
    for use_case in (
        members.invite_referred_colleague,
        members.dismiss_invitation_answer,
        members.get_invitation,
    ):
        with pytest.raises(NotFound):
            db.run(use_case, elsewhere, invitation_id=offered.id)
    with pytest.raises(NotFound):
        db.run(members.correct_invitation_email, elsewhere, invitation_id=offered.id, email="x@b.example")
    with pytest.raises(NotFound):
        db.run(members.send_reminder, manager, invitation_id=offered.id)
    with pytest.raises(Forbidden):
        db.run(members.dismiss_invitation_answer, make_act(Role.auditor, at=AT), invitation_id=offered.id)


def test_the_associations_own_are_its_administrators(house, inbox):
    db.run(
        members.invite_person,
        system_actor(AT),
        email="a@alliance.example",
        name="",
        roles=[Role.auditor],
        member_id=None,
    )
    redirect(read_invitation_tokens(inbox)[-1])
    assert len(db.read(members.list_invitations_needing_action, make_act(Role.administrator, at=AT))) == 1
    assert db.read(members.list_invitations_needing_action, make_act(Role.case_manager, at=AT)) == ()


def test_a_manager_cannot_take_an_authority_that_staff_vouched_for(house, inbox):
    """Else: have the invitation of the verified signatory sent to a mailbox of one's own."""
    offered = invite(house, staff())
    manager = make_person("manager@mizuki.example", "管理 者")
    give_seat(manager, house, Role.manager)
    act = make_act(Role.manager, member_id=house.id, person_id=manager.id, at=AT)
    with pytest.raises(Forbidden):
        db.run(
            members.correct_invitation_email, act, invitation_id=offered.id, email="manager@mizuki.example"
        )
    db.run(members.correct_invitation_email, act, invitation_id=offered.id, email="hidden@mizuki.example")
    accepted = accept(read_invitation_tokens(inbox)[-1])
    seat = db.read(lambda s, a: members.load_seat(s, accepted.seat_id), act)
    assert Role.signatory not in seat.roles


def test_a_corrected_address_keeps_the_history(house, inbox):
    offered = invite(house, staff())
    view = db.run(
        members.correct_invitation_email, staff(), invitation_id=offered.id, email="right@mizuki.example"
    )
    found = db.read(members.get_invitation, staff(), invitation_id=view.id)
    assert [(x.email, x.state) for x in found] == [
        ("right@mizuki.example", "pending"), ("aya@mizuki.example", "revoked")
    ]  # fmt: skip
    assert len(read_invitation_tokens(inbox)) == 1  # the dead link was not even sent
    accepted = accept(read_invitation_tokens(inbox)[-1])
    seat = db.read(lambda s, a: members.load_seat(s, accepted.seat_id), staff())
    assert Role.signatory in seat.roles  # staff corrected what staff vouched for
