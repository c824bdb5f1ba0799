"""Members that have not answered are reminded: by the schedule, by hand, never too often, each on record."""

import threading
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.identity import service as identity
from portal.members import service as members
from portal.notifications import delivery
from portal.signoffs import service as signoffs
from portal.signoffs.rounds import reminder_schedule, reminders
from tests.signoffs.rounds.test_extension import extend, publish_anew
from tests.signoffs.stage import AT, DEADLINE
from tests.signoffs.test_emails import MAIL
from tests.signoffs.test_races import at_once

DAY = timedelta(days=1)
WEEK, THREE, ONE = (DEADLINE - days * DAY for days in (7, 3, 1))
NOON = datetime(2026, 12, 1, 12, tzinfo=UTC)


# --- when: pure -----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("last", "due"),
    [
        (NOON - 14 * DAY, NOON - 7 * DAY),  # from the opening on
        (NOON - 7 * DAY, NOON - 3 * DAY),  # the first is out
        (NOON - 2 * DAY, NOON - 1 * DAY),  # stood still over two of them: one late reminder made up for both
        (NOON - 1 * DAY - timedelta(hours=5), None),  # too soon after the late one
        (NOON - timedelta(hours=3), None),
    ],
)
def test_the_next_reminder(last, due):
    assert reminder_schedule.compute_next_reminder((7, 3, 1), deadline=NOON, last=last) == due


@given(
    st.sets(st.integers(1, 60), max_size=5),
    st.integers(1, 90 * 24),
    st.lists(st.integers(1, 200), min_size=1, max_size=60),
)
def test_whatever_the_portal_was_down_for(days, open_hours, naps):
    """One reminder at most for each day chosen, all within the vote, none close after another."""
    opened, sent = NOON - timedelta(hours=open_hours), []
    at = opened
    for nap in naps:
        at += timedelta(hours=nap)
        if reminder_schedule.is_reminder_due(days, deadline=NOON, last=(sent or [opened])[-1], at=at):
            sent.append(at)
    assert len(sent) <= len(days)
    assert all(opened < one < NOON for one in sent)
    assert all(
        b - a >= reminder_schedule.MIN_SCHEDULED_INTERVAL for a, b in zip([opened, *sent], sent, strict=False)
    )


# --- by the schedule ------------------------------------------------------------------------------


def work(at):
    """What the worker does at this time: how many members were reminded."""
    return reminders.send_due_reminders(system_actor(at))


def record(stage):
    found = db.read(lambda session, _act: signoffs.get_reminder_history(session, stage.round.id), stage.staff)
    return {stage.member_ids.index(member_id): ones for member_id, ones in found.items()}


def mails():
    with db.get_database().readers() as session:
        table = db.Base.metadata.tables["message"]
        query = sa.select(table.c.recipient, table.c.context).where(table.c.template == "signoffs/reminder")
        return session.execute(query.order_by(table.c.id)).all()


def choose(stage, **choices):
    def change(session, act):
        view = members.find_association(session, act)
        members.set_association(
            session, act, names=view.names, code=view.code, address=view.address, contact=view.contact,
            choices=choices,
        )  # fmt: skip

    db.run(change, system_actor(AT))


def test_who_has_not_answered_is_reminded_on_three_days(stage):
    stage.open()
    stage.sign(0)
    assert [work(at) for at in (AT, WEEK - timedelta(minutes=1), WEEK, WEEK + DAY)] == [0, 0, 2, 0]
    stage.sign(1, "decline", reason="No.")
    assert [work(at) for at in (THREE, THREE + timedelta(minutes=10), ONE, DEADLINE)] == [1, 0, 1, 0]
    assert {n: [one.at for one in ones] for n, ones in record(stage).items()} == {
        1: [WEEK], 2: [WEEK, THREE, ONE],
    }  # fmt: skip
    assert all(one.by is None and one.people == 1 for ones in record(stage).values() for one in ones)
    assert len(mails()) == 4


def test_days_that_passed_while_the_portal_stood_still_are_made_up_for_once(lite):
    lite.open()
    assert [work(THREE + timedelta(hours=n)) for n in (5, 6, 30)] == [3, 0, 0]
    assert work(ONE) == 3


def test_a_later_deadline_moves_the_schedule(lite):
    lite.open()
    assert work(WEEK) == 3
    extend(lite, DEADLINE + 7 * DAY, at=THREE - DAY)
    assert [work(at) for at in (THREE, ONE, DEADLINE - timedelta(minutes=1))] == [0, 0, 0]
    assert [work(at + 7 * DAY) for at in (WEEK, THREE, ONE)] == [3, 3, 3]


def test_the_association_chooses_the_days_and_how_many(lite):
    choose(lite, vote_reminders=[5], vote_reminders_most=5)
    lite.open()
    assert [work(DEADLINE - days * DAY) for days in (7, 5, 3, 1)] == [0, 3, 0, 0]
    choose(lite, vote_reminders=[5, 4, 3, 2, 1], vote_reminders_most=2)
    assert [work(DEADLINE - days * DAY) for days in (4, 3, 2, 1)] == [3, 0, 0, 0]
    choose(lite, vote_reminders=[], vote_reminders_most=9)
    assert work(ONE) == 0


def test_two_workers_at_once_remind_once(stage):
    stage.open()
    results = at_once(*[lambda: work(WEEK)] * 4)
    assert sum(results) == 3
    assert len(mails()) == 3
    assert {n: len(ones) for n, ones in record(stage).items()} == {0: 1, 1: 1, 2: 1}


def test_nobody_is_reminded_of_what_is_over(lite):
    lite.open()
    publish_anew(lite)
    assert work(WEEK) == 0


# --- the round's row is held ----------------------------------------------------------------------


def unlock(database, monkeypatch):
    """Takes the lock out of what the thread “reminding” does; on SQLite the write transaction is the lock."""
    if database.is_sqlite:
        monkeypatch.setattr(database, "begin_write", "SELECT 1")
        return
    lock = db.lock_row

    def unlocked(session, model, key):
        if threading.current_thread().name == "reminding":
            return session.get(model, key)
        return lock(session, model, key)

    monkeypatch.setattr(db, "lock_row", unlocked)


@pytest.mark.parametrize("by_hand", [True, False])
@pytest.mark.parametrize("locked", [True, False])
def test_who_answers_at_that_moment_is_not_reminded_after_it(database, stage, monkeypatch, locked, by_hand):
    """The reminding reads who is missing and pauses; a member answers. Without the lock it is reminded still."""
    stage.open()
    read, answered, people = threading.Event(), threading.Event(), reminders._find_recipients

    def pausing(*arguments):
        read.set()
        answered.wait(1 if locked else 30)
        return people(*arguments)

    monkeypatch.setattr(reminders, "_find_recipients", pausing)
    if not locked:
        unlock(database, monkeypatch)
    job = (lambda: remind(stage, at=WEEK)) if by_hand else (lambda: work(WEEK))
    thread = threading.Thread(target=job, name="reminding")
    thread.start()
    assert read.wait(20)
    stage.sign(0)
    answered.set()
    thread.join(60)
    with db.get_database().readers() as session:
        kinds = list(session.scalars(sa.text("SELECT kind FROM log_entry ORDER BY position")))
    assert len(mails()) == 3
    reminded = kinds.index("signoffs:round:reminded")
    assert (reminded < kinds.index("signoffs:signoff:placed")) is locked


# --- by hand --------------------------------------------------------------------------------------


def remind(stage, *who, at=AT):
    ids = [stage.member_ids[n] for n in who] or None
    return reminders.send_manual_reminders(
        replace(stage.staff, at=at), round_id=stage.round.id, member_ids=ids
    )


def test_by_hand_one_some_or_all_who_are_missing(stage):
    stage.open()
    stage.sign(0)
    reader = stage.signatories[stage.member_ids[1]]
    db.run(drafting.confirm_read, reader, revision_id=stage.round.revision_id)
    assert remind(stage, 1).sent == 1
    found = remind(stage, 0, 1, at=AT + timedelta(hours=23))
    assert (found.sent, found.answered, found.recent) == (0, 1, 1)  # never twice within a day
    assert remind(stage, at=AT + timedelta(hours=23)).sent == 1  # all: only member 2 is left
    assert remind(stage, at=AT + 2 * DAY).sent == 2
    kept = record(stage)
    assert {n: [one.stage for one in ones] for n, ones in kept.items()} == {
        1: ["read", "read"], 2: ["unread", "unread"],
    }  # fmt: skip
    name = db.read(lambda s, _a: members.list_active_seats(s, None), stage.staff)[0].person_name
    assert {one.by for ones in kept.values() for one in ones} == {name}


def test_many_press_the_button_at_once(stage):
    stage.open()
    assert sum(one.sent for one in at_once(*[lambda: remind(stage)] * 4)) == 3
    assert len(mails()) == 3


def test_by_hand_and_by_the_schedule_share_the_limit(lite):
    choose(lite, vote_reminders=[7, 3, 1], vote_reminders_most=2)
    lite.open()
    assert remind(lite, at=AT + DAY).sent == 3
    assert work(WEEK) == 3
    assert remind(lite, at=THREE).spent == 3
    assert work(THREE) == 0


def test_a_reminder_by_hand_keeps_the_schedule_quiet_that_day(lite):
    lite.open()
    assert remind(lite, at=WEEK - timedelta(hours=2)).sent == 3
    assert [work(at) for at in (WEEK, WEEK + DAY, THREE)] == [0, 0, 3]


def test_what_cannot_be_reminded_of(lite):
    lite.open()
    with pytest.raises(NotFound):
        reminders.send_manual_reminders(lite.staff, round_id=lite.round.id, member_ids=["0" * 32])
    with pytest.raises(Conflict):
        remind(lite, at=DEADLINE)
    lite.staff = replace(lite.staff, roles=frozenset({Role.officer}))
    with pytest.raises(Forbidden):
        remind(lite)


def test_where_nobody_can_sign_managers_are_written_to(lite):
    def others(session, act):
        for n, role in ((0, Role.manager), (1, Role.manager), (1, Role.viewer)):
            person = identity.create_person(
                session, act, email=f"{role}{n}@example.example", name="X", language="ja"
            )
            members.add_seat(session, act, person_id=person.id, member_id=lite.member_ids[n], roles=[role])
        for n in (1, 2):
            seat = next(one for one in members.list_active_seats(session, lite.member_ids[n], Role.signatory))
            members.end_seat(session, act, seat_id=seat.id)

    db.run(others, system_actor(AT))
    lite.open()
    found = remind(lite)
    assert (found.sent, found.alone) == (2, 1)
    (first, of_first), (second, of_second) = mails()
    assert {first, second} >= {"manager1@example.example"}
    for context in (of_first, of_second):
        for language, until in (("en", "Answer due: Sat"), ("ja", "ご回答期限：")):
            _subject, text = delivery.render_email("signoffs/reminder", language, context, MAIL)
            assert until in text
            assert f"/rounds/{lite.round.id}/sign" in text
    texts = [delivery.render_email("signoffs/reminder", "en", one, MAIL)[1] for one in (of_first, of_second)]
    assert sum("Your company has no signer" in text for text in texts) == 1
