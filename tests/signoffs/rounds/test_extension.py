"""A vote that runs: its deadline moves forward only, and members see less of each other, never more."""

import itertools
import threading
from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, PortalError, StaleDataError, ValidationError
from portal.core.permissions import Role
from portal.signoffs import service as signoffs
from portal.signoffs.models import DeadlineChange
from portal.signoffs.rounds import closing, extension
from tests.signoffs.stage import AT, DEADLINE, DUE
from tests.signoffs.stage import LATER as DUE_LATER
from tests.signoffs.test_races import _postgres_database, at_once

LATER = DEADLINE + timedelta(days=7)


def extend(stage, deadline=LATER, *, at=AT, reason="Two boards meet next week.", shown=None):
    act = replace(stage.staff, at=at)
    return db.run(
        signoffs.extend_round, act, round_id=stage.round.id, deadline=deadline, reason=reason,
        shown=shown or stage.now().deadline,
    )  # fmt: skip


def publish_anew(stage):
    """A new revision, which ends the vote on the one before."""
    stage.publish(change=lambda _code, text: text.replace(DUE, DUE_LATER))


def changes(stage):
    found = db.read(
        lambda session, _act: signoffs.get_deadline_extensions(session, [stage.round.id]), stage.staff
    )
    return found.get(stage.round.id, ())


def column(sql):
    with db.get_database().readers() as session:
        return list(session.scalars(sa.text(sql)))


def test_the_deadline_moves_on_and_everybody_on_the_roll_is_told(stage):
    stage.open()
    stage.sign(0)
    assert extend(stage).deadline == LATER
    assert extend(stage, LATER + timedelta(days=1), reason="Once more.").deadline == LATER + timedelta(days=1)
    first, second = changes(stage)
    assert (first.earlier, first.later, first.reason) == (DEADLINE, LATER, "Two boards meet next week.")
    assert (second.earlier, second.later) == (LATER, stage.now().deadline)
    told = column("SELECT recipient FROM message WHERE template = 'signoffs/extended' ORDER BY id")
    assert len(told) == 6  # who has answered already is told too, of each change
    assert len(set(told)) == 3
    assert len(column("SELECT kind FROM log_entry WHERE kind = 'signoffs:round:extended'")) == 2
    stage.sign(1, at=DEADLINE + timedelta(days=1))  # too late before, in time now


@pytest.mark.parametrize("back", [timedelta(), timedelta(minutes=1), timedelta(days=3)])
def test_it_never_moves_back(lite, back):
    lite.open()
    with pytest.raises(ValidationError):
        extend(lite, DEADLINE - back)
    assert lite.now().deadline == DEADLINE
    assert changes(lite) == ()


def test_the_database_knows_no_way_back_either(stage):
    stage.open()
    row = DeadlineChange(
        round_id=stage.round.id, number=1, earlier=DEADLINE, later=DEADLINE - timedelta(days=1), reason="x",
        at=AT,
    )  # fmt: skip
    with pytest.raises(sa.exc.IntegrityError):
        db.run(lambda session, _act: (session.add(row), session.flush()), stage.staff)


def test_a_reason_is_needed_and_only_case_managers_may(lite):
    lite.open()
    for reason in ("", "  \n", "x" * 2_001):
        with pytest.raises(ValidationError):
            extend(lite, reason=reason)
    lite.staff = replace(lite.staff, roles=frozenset({Role.auditor}))
    with pytest.raises(Forbidden):
        extend(lite)


def test_who_saw_another_deadline_looks_again(lite):
    lite.open()
    extend(lite)
    with pytest.raises(StaleDataError):
        extend(lite, LATER + timedelta(days=9), shown=DEADLINE)
    assert len(changes(lite)) == 1


def test_what_is_over_is_not_extended(lite):
    lite.open()
    with pytest.raises(Conflict):
        extend(lite, at=DEADLINE)  # nobody has closed it yet; it has passed all the same
    signoffs.close_due_rounds(lite.at(lite.staff, DEADLINE))
    assert lite.now().state == "lapsed"
    with pytest.raises(Conflict):
        extend(lite)


def test_a_vote_on_an_old_text_is_not_extended(lite):
    lite.open()
    publish_anew(lite)
    with pytest.raises(Conflict):
        extend(lite)


def test_the_worker_closes_while_staff_extends(stage):
    for _ in range(4):
        stage.open()
        results = at_once(
            *[lambda: db.run(signoffs.close_round_if_due, system_actor(DEADLINE), stage.round.id)] * 2,
            *[lambda: extend(stage, at=DEADLINE - timedelta(seconds=1), shown=DEADLINE)] * 2,
        )
        view, moved = stage.now(), changes(stage)
        extended = [one for one in results[2:] if not isinstance(one, PortalError)]
        if view.state == "open":
            assert (view.deadline, len(moved), len(extended)) == (LATER, 1, 1)
            db.run(signoffs.cancel_round, stage.staff, round_id=stage.round.id, reason="Again.")
        else:
            assert (view.state, view.deadline, moved, extended) == ("lapsed", DEADLINE, (), [])


@pytest.mark.postgres
def test_without_the_lock_a_round_lapses_with_time_left(stage_of, request, monkeypatch):
    """Taken out, the lock is missed: the vote is over, and everybody was told that there is a week more."""
    request.getfixturevalue("postgres_cluster")
    database = _postgres_database(request)
    try:
        stage = stage_of(3)
        stage.open()
        met = threading.Barrier(2)

        def unlocked(session, model, key):
            found = session.get(model, key, populate_existing=True)
            met.wait(10)  # both have read before either writes
            return found

        monkeypatch.setattr(closing.db, "lock_row", unlocked)
        monkeypatch.setattr(closing.drafting, "lock_letter", lambda *_a: None)
        at_once(
            lambda: db.run(signoffs.close_round_if_due, system_actor(DEADLINE), stage.round.id),
            lambda: extend(stage, at=DEADLINE - timedelta(seconds=1), shown=DEADLINE),
        )
        assert stage.now().state == "lapsed"
        assert len(changes(stage)) == 1
    finally:
        db.set_database(None)
        database.dispose()


# --- what members see of each other ---------------------------------------------------------------

SEEN = ("names", "counts", "nothing")


@pytest.mark.parametrize(("now", "wanted"), itertools.product(SEEN, SEEN))
def test_members_see_less_and_never_more(lite, now, wanted):
    lite.open(visibility=signoffs.Visibility(now))
    lite.sign(0)
    change = {"round_id": lite.round.id, "visibility": signoffs.Visibility(wanted)}
    if SEEN.index(wanted) < SEEN.index(now):
        with pytest.raises(Conflict):
            db.run(signoffs.restrict_visibility, lite.staff, **change)
        wanted = now
    else:
        assert db.run(signoffs.restrict_visibility, lite.staff, **change).visibility == wanted
    logged = column("SELECT kind FROM log_entry WHERE kind = 'signoffs:round:tightened'")
    assert len(logged) == (wanted != now)
    seen = db.read(signoffs.get_ballot, lite.signatories[lite.member_ids[1]], round_id=lite.round.id)
    assert (seen.tally is not None, len(seen.names)) == (wanted != "nothing", int(wanted == "names"))


def test_two_change_what_is_seen_at_once(stage):
    stage.open(visibility=signoffs.Visibility.names)
    at_once(
        *(
            lambda one=one: db.run(
                signoffs.restrict_visibility,
                stage.staff,
                round_id=stage.round.id,
                visibility=signoffs.Visibility(one),
            )
            for one in ("counts", "nothing") * 3
        )
    )
    assert stage.now().visibility == "nothing"


def test_demands_that_are_due_before_the_vote_ends(lite):
    lite.open()
    due = db.read(extension.find_demands_due_by, lite.staff, round_id=lite.round.id, until=DEADLINE.date())
    assert due == {}
    far = DEADLINE.date() + timedelta(days=900)
    found = db.read(extension.find_demands_due_by, lite.staff, round_id=lite.round.id, until=far)
    assert found
    first = min(found.values())
    on_the_day = db.read(extension.find_demands_due_by, lite.staff, round_id=lite.round.id, until=first)
    assert first in on_the_day.values()
