"""Scheduled and manual reminders for members that have not answered, with their limits and history."""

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
from portal.identity.people.service import create_person
from portal.members.registry.service import find_association, set_association
from portal.members.seats.service import add_seat, end_seat, list_active_seats
from portal.notifications.content.rendering import render_email
from portal.signoffs.rounds import reminders
from tests.support.drafting.discussion import store_read_confirmation
from tests.support.notifications.queue import MAIL
from tests.support.queued_mail import list_mail
from tests.support.races import run_concurrently
from tests.support.scenario import AT, DEADLINE
from tests.support.signoffs.rounds import extend, publish_new_revision
from tests.support.tiers import PATIENCE

DAY = timedelta(days=1)
WEEK, THREE, ONE = (DEADLINE - days * DAY for days in (7, 3, 1))
NOON = datetime(2026, 12, 1, 12, tzinfo=UTC)


# --- Schedule computation ---


@pytest.mark.parametrize(
    ("last", "due"),
    [
        (NOON - 14 * DAY, NOON - 7 * DAY),  # since the round opened
        (NOON - 7 * DAY, NOON - 3 * DAY),  # the first was sent
        (NOON - 2 * DAY, NOON - 1 * DAY),  # one late reminder replaced two missed ones
        (NOON - 1 * DAY - timedelta(hours=5), None),  # too soon after the late one
        (NOON - timedelta(hours=3), None),
    ],
)
def test_next_reminder_is_computed_from_schedule_and_last_reminder(last, due):
    assert reminders.compute_next_reminder((7, 3, 1), deadline=NOON, last=last) == due


@given(
    st.sets(st.integers(1, 60), max_size=5),
    st.integers(1, 90 * 24),
    st.lists(st.integers(1, 200), min_size=1, max_size=60),
)
def test_reminder_schedule_respects_limits_after_any_downtime(days, open_hours, gaps):
    """At most one reminder is sent per scheduled day, all during the vote and none too close together."""
    opened, sent = NOON - timedelta(hours=open_hours), []
    at = opened
    for gap in gaps:
        at += timedelta(hours=gap)
        if reminders.is_reminder_due(days, deadline=NOON, last=(sent or [opened])[-1], at=at):
            sent.append(at)
    assert len(sent) <= len(days)
    assert all(opened < sent_at < NOON for sent_at in sent)
    assert all(b - a >= reminders.MIN_SCHEDULED_INTERVAL for a, b in zip([opened, *sent], sent, strict=False))


# --- Scheduled reminders ---


def send_due(at):
    """Run the worker's reminder job at this time and return the number of members reminded."""
    return reminders.send_due_reminders(system_actor(at))


def get_history(scenario):
    result = db.read(
        lambda session, _actor: reminders.get_reminder_history(session, scenario.round.id), scenario.staff
    )
    return {scenario.member_ids.index(member_id): entries for member_id, entries in result.items()}


def list_reminder_emails():
    """Return the recipient and context of each signature request that was sent as a reminder."""
    return [(to, context) for to, context in list_mail("signoffs/request") if context["reminder"]]


def set_choices(scenario, **choices):
    def change(session, actor):
        view = find_association(session, actor)
        set_association(
            session,
            actor,
            names=view.names,
            code=view.code,
            address=view.address,
            contact=view.contact,
            choices=choices,
        )

    db.run(change, system_actor(AT))


@pytest.mark.variation
def test_unanswered_members_are_reminded_7_3_and_1_days_before_deadline(scenario):
    scenario.open()
    scenario.sign(0)
    assert [send_due(at) for at in (AT, WEEK - timedelta(minutes=1), WEEK, WEEK + DAY)] == [0, 0, 2, 0]
    scenario.sign(1, "decline", reason="No.")
    assert [send_due(at) for at in (THREE, THREE + timedelta(minutes=10), ONE, DEADLINE)] == [1, 0, 1, 0]
    assert {n: [reminder.at for reminder in entries] for n, entries in get_history(scenario).items()} == {
        1: [WEEK],
        2: [WEEK, THREE, ONE],
    }
    assert all(
        reminder.by is None and reminder.people == 1
        for entries in get_history(scenario).values()
        for reminder in entries
    )
    assert len(list_reminder_emails()) == 4


@pytest.mark.variation
def test_reminders_missed_during_downtime_are_sent_once(scenario):
    scenario.open()
    assert [send_due(THREE + timedelta(hours=n)) for n in (5, 6, 30)] == [3, 0, 0]
    assert send_due(ONE) == 3


@pytest.mark.variation
def test_extending_deadline_shifts_reminder_schedule(scenario):
    scenario.open()
    assert send_due(WEEK) == 3
    extend(scenario, DEADLINE + 7 * DAY, at=THREE - DAY)
    assert [send_due(at) for at in (THREE, ONE, DEADLINE - timedelta(minutes=1))] == [0, 0, 0]
    assert [send_due(at + 7 * DAY) for at in (WEEK, THREE, ONE)] == [3, 3, 3]


@pytest.mark.variation
def test_association_settings_control_reminder_days_and_maximum(scenario):
    set_choices(scenario, vote_reminders=[5], vote_reminders_most=5)
    scenario.open()
    assert [send_due(DEADLINE - days * DAY) for days in (7, 5, 3, 1)] == [0, 3, 0, 0]
    set_choices(scenario, vote_reminders=[5, 4, 3, 2, 1], vote_reminders_most=2)
    assert [send_due(DEADLINE - days * DAY) for days in (4, 3, 2, 1)] == [3, 0, 0, 0]
    set_choices(scenario, vote_reminders=[], vote_reminders_most=9)
    assert send_due(ONE) == 0


@pytest.mark.variation
def test_concurrent_workers_send_each_reminder_once(scenario):
    scenario.open()
    results = run_concurrently(*[lambda: send_due(WEEK)] * 4)
    assert sum(results) == 3
    assert len(list_reminder_emails()) == 3
    assert {n: len(entries) for n, entries in get_history(scenario).items()} == {0: 1, 1: 1, 2: 1}


@pytest.mark.variation
def test_no_reminders_are_sent_for_superseded_vote(scenario):
    scenario.open()
    publish_new_revision(scenario)
    assert send_due(WEEK) == 0


# --- Locking ---


def unlock(database, monkeypatch):
    """Disable locking for the “reminding” thread. On SQLite, the write transaction is the lock."""
    if database.is_sqlite:
        monkeypatch.setattr(database, "begin_write", "SELECT 1")
        return
    lock = db.lock_row

    def unlocked(session, model, key):
        if threading.current_thread().name == "reminding":
            return session.get(model, key)
        return lock(session, model, key)

    monkeypatch.setattr(db, "lock_row", unlocked)


@pytest.mark.integration
@pytest.mark.both_databases
@pytest.mark.parametrize("is_manual", [True, False])
@pytest.mark.parametrize("locked", [True, False])
def test_round_lock_prevents_reminder_after_concurrent_answer(
    database, scenario, monkeypatch, locked, is_manual
):
    """The reminder job pauses after reading who is missing, and a member answers. Only the lock orders them."""
    scenario.open()
    has_read, answered, find_recipients = threading.Event(), threading.Event(), reminders._find_recipients

    def pausing(*arguments):
        has_read.set()
        answered.wait(1 if locked else 30)
        return find_recipients(*arguments)

    monkeypatch.setattr(reminders, "_find_recipients", pausing)
    if not locked:
        unlock(database, monkeypatch)
    job = (lambda: remind(scenario, at=WEEK)) if is_manual else (lambda: send_due(WEEK))
    thread = threading.Thread(target=job, name="reminding")
    thread.start()
    assert has_read.wait(PATIENCE)
    scenario.sign(0)
    answered.set()
    thread.join(60)
    with db.get_database().readers() as session:
        kinds = list(session.scalars(sa.text("SELECT kind FROM log_entry ORDER BY position")))
    assert len(list_reminder_emails()) == 3
    position = kinds.index("signoffs:round:reminded")
    assert (position < kinds.index("signoffs:signoff:placed")) is locked


# --- Manual reminders ---


def remind(scenario, *who, at=AT):
    ids = [scenario.member_ids[n] for n in who] or None
    return reminders.send_manual_reminders(
        replace(scenario.staff, at=at), round_id=scenario.round.id, member_ids=ids
    )


def test_manual_reminders_skip_answered_and_recently_reminded_members(scenario):
    scenario.open()
    scenario.sign(0)
    reader = scenario.signatories[scenario.member_ids[1]]
    store_read_confirmation(reader, scenario.round.revision_id)
    assert remind(scenario, 1).sent == 1
    result = remind(scenario, 0, 1, at=AT + timedelta(hours=23))
    assert (result.sent, result.answered, result.recent) == (0, 1, 1)  # never twice within a day
    assert remind(scenario, at=AT + timedelta(hours=23)).sent == 1  # all: only member 2 is left
    assert remind(scenario, at=AT + 2 * DAY).sent == 2
    history = get_history(scenario)
    assert {n: [reminder.stage for reminder in entries] for n, entries in history.items()} == {
        1: ["read", "read"],
        2: ["unread", "unread"],
    }
    name = db.read(lambda s, _a: list_active_seats(s, None), scenario.staff)[0].person_name
    assert {reminder.by for entries in history.values() for reminder in entries} == {name}


@pytest.mark.variation
def test_concurrent_manual_reminders_are_sent_once(scenario):
    scenario.open()
    assert sum(result.sent for result in run_concurrently(*[lambda: remind(scenario)] * 4)) == 3
    assert len(list_reminder_emails()) == 3


def test_manual_and_scheduled_reminders_share_maximum(scenario):
    set_choices(scenario, vote_reminders=[7, 3, 1], vote_reminders_most=2)
    scenario.open()
    assert remind(scenario, at=AT + DAY).sent == 3
    assert send_due(WEEK) == 3
    assert remind(scenario, at=THREE).spent == 3
    assert send_due(THREE) == 0


@pytest.mark.variation
def test_manual_reminder_suppresses_scheduled_one_on_same_day(scenario):
    scenario.open()
    assert remind(scenario, at=WEEK - timedelta(hours=2)).sent == 3
    assert [send_due(at) for at in (WEEK, WEEK + DAY, THREE)] == [0, 0, 3]


def test_manual_reminder_is_rejected_for_unknown_member_expired_vote_or_officer(scenario):
    scenario.open()
    with pytest.raises(NotFound):
        reminders.send_manual_reminders(scenario.staff, round_id=scenario.round.id, member_ids=["0" * 32])
    with pytest.raises(Conflict):
        remind(scenario, at=DEADLINE)
    scenario.staff = replace(scenario.staff, roles=frozenset({Role.officer}))
    with pytest.raises(Forbidden):
        remind(scenario)


def test_reminder_goes_to_managers_if_company_has_no_signer(scenario):
    def change_seats(session, actor):
        for n, role in ((0, Role.manager), (1, Role.manager), (1, Role.viewer)):
            person = create_person(
                session, actor, email=f"{role}{n}@example.example", name="X", language="ja"
            )
            add_seat(session, actor, person_id=person.id, member_id=scenario.member_ids[n], roles=[role])
        for n in (1, 2):
            seat = next(item for item in list_active_seats(session, scenario.member_ids[n], Role.signatory))
            end_seat(session, actor, seat_id=seat.id)

    db.run(change_seats, system_actor(AT))
    scenario.open(requests=False)
    result = remind(scenario)
    assert (result.sent, result.alone) == (2, 1)
    (first, first_context), (second, second_context) = list_mail("signoffs/reminder")
    assert {first, second} >= {"manager1@example.example"}
    for context in (first_context, second_context):
        for language, due_label in (("en", "Answer due: Sat"), ("ja", "ご回答期限：")):
            _subject, text = render_email("signoffs/reminder", language, context, MAIL)
            assert due_label in text
            assert f"/rounds/{scenario.round.id}/sign" in text
    texts = [
        render_email("signoffs/reminder", "en", item, MAIL)[1] for item in (first_context, second_context)
    ]
    assert sum("Your company has no signer" in text for text in texts) == 1
