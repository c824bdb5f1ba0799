"""Changing an open vote: extending its deadline, and restricting its visibility."""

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
from portal.signoffs.models import DeadlineChange, Visibility
from portal.signoffs.rounds import closing, extension
from tests.support.databases import copy_postgres_template, use_database
from tests.support.races import run_concurrently
from tests.support.scenario import AT, DEADLINE
from tests.support.signoffs.rounds import EXTENDED, extend, publish_new_revision
from tests.support.tiers import PATIENCE


def list_extensions(scenario):
    extensions = db.read(
        lambda session, _actor: extension.get_deadline_extensions(session, [scenario.round.id]),
        scenario.staff,
    )
    return extensions.get(scenario.round.id, ())


def column(sql):
    """Return the first column of the query's rows."""
    with db.get_database().readers() as session:
        return list(session.scalars(sa.text(sql)))


@pytest.mark.variation
def test_extending_deadline_is_logged_and_emailed_to_those_yet_to_answer(scenario):
    scenario.open()
    scenario.sign(0)
    assert extend(scenario).deadline == EXTENDED
    assert extend(
        scenario, EXTENDED + timedelta(days=1), reason="Once more."
    ).deadline == EXTENDED + timedelta(days=1)
    first, second = list_extensions(scenario)
    assert (first.earlier, first.later, first.reason) == (DEADLINE, EXTENDED, "Two boards meet next week.")
    assert (second.earlier, second.later) == (EXTENDED, scenario.now().deadline)
    recipients = column("SELECT recipient FROM message WHERE template = 'signoffs/extended' ORDER BY id")
    assert len(recipients) == 4  # One per change for each member that has not answered.
    assert len(set(recipients)) == 2
    assert len(column("SELECT kind FROM log_entry WHERE kind = 'signoffs:round:extended'")) == 2
    scenario.sign(1, at=DEADLINE + timedelta(days=1))  # After the original deadline.


@pytest.mark.variation
@pytest.mark.parametrize("offset", [timedelta(), timedelta(minutes=1), timedelta(days=3)])
def test_deadline_cannot_be_moved_earlier_or_left_unchanged(scenario, offset):
    scenario.open()
    with pytest.raises(ValidationError):
        extend(scenario, DEADLINE - offset)
    assert scenario.now().deadline == DEADLINE
    assert list_extensions(scenario) == ()


@pytest.mark.variation
def test_database_constraint_rejects_unchanged_deadline(scenario):
    scenario.open()
    row = DeadlineChange(
        round_id=scenario.round.id,
        number=1,
        earlier=DEADLINE,
        later=DEADLINE,
        reason="x",
        at=AT,
    )
    with pytest.raises(sa.exc.IntegrityError, match="changed"):
        db.run(lambda session, _actor: (session.add(row), session.flush()), scenario.staff)


def test_extending_deadline_needs_reason_and_case_manager_role(scenario):
    scenario.open()
    for reason in ("", "  \n", "x" * 2_001):
        with pytest.raises(ValidationError):
            extend(scenario, reason=reason)
    scenario.staff = replace(scenario.staff, roles=frozenset({Role.auditor}))
    with pytest.raises(Forbidden):
        extend(scenario)


@pytest.mark.variation
def test_extending_from_stale_deadline_is_rejected(scenario):
    scenario.open()
    extend(scenario)
    with pytest.raises(StaleDataError):
        extend(scenario, EXTENDED + timedelta(days=9), shown=DEADLINE)
    assert len(list_extensions(scenario)) == 1


def test_expired_vote_cannot_be_extended(scenario):
    scenario.open()
    with pytest.raises(Conflict):
        extend(scenario, at=DEADLINE)  # Overdue, but not closed yet.
    closing.close_due_rounds(scenario.at(scenario.staff, DEADLINE))
    assert scenario.now().state == "lapsed"
    with pytest.raises(Conflict):
        extend(scenario)


def test_vote_on_superseded_revision_cannot_be_extended(scenario):
    scenario.open()
    publish_new_revision(scenario)
    with pytest.raises(Conflict):
        extend(scenario)


@pytest.mark.variation
def test_concurrent_close_and_extension_have_one_consistent_outcome(scenario):
    for _ in range(4):
        scenario.open()
        results = run_concurrently(
            *[lambda: db.run(closing.close_round_if_due, system_actor(DEADLINE), scenario.round.id)] * 2,
            *[lambda: extend(scenario, at=DEADLINE - timedelta(seconds=1), shown=DEADLINE)] * 2,
        )
        view, extensions = scenario.now(), list_extensions(scenario)
        extended = [result for result in results[2:] if not isinstance(result, PortalError)]
        if view.state == "open":
            assert (view.deadline, len(extensions), len(extended)) == (EXTENDED, 1, 1)
            db.run(closing.cancel_round, scenario.staff, round_id=scenario.round.id, reason="Again.")
        else:
            assert (view.state, view.deadline, extensions, extended) == ("lapsed", DEADLINE, (), [])


@pytest.mark.postgres
def test_round_both_lapses_and_is_extended_if_lock_is_removed(make_scenario, request, monkeypatch):
    """Show that the lock is needed: without it, members are emailed an extension of a lapsed vote."""
    with use_database(copy_postgres_template(request)):
        scenario = make_scenario(3)
        scenario.open()
        barrier = threading.Barrier(2)

        def unlocked(session, model, key):
            row = session.get(model, key, populate_existing=True)
            barrier.wait(PATIENCE)  # both have read before either writes
            return row

        monkeypatch.setattr(closing.db, "lock_row", unlocked)
        monkeypatch.setattr(closing.drafting, "lock_letter", lambda *_a: None)
        run_concurrently(
            lambda: db.run(closing.close_round_if_due, system_actor(DEADLINE), scenario.round.id),
            lambda: extend(scenario, at=DEADLINE - timedelta(seconds=1), shown=DEADLINE),
        )
        assert scenario.now().state == "lapsed"
        assert len(list_extensions(scenario)) == 1


# --- Visibility ---

VISIBILITY_LEVELS = ("names", "counts", "nothing")


@pytest.mark.integration
@pytest.mark.parametrize(("current", "requested"), itertools.product(VISIBILITY_LEVELS, VISIBILITY_LEVELS))
def test_vote_visibility_can_be_restricted_but_not_widened(scenario, current, requested):
    scenario.open(visibility=Visibility(current))
    scenario.sign(0)
    change = {"round_id": scenario.round.id, "visibility": Visibility(requested)}
    if VISIBILITY_LEVELS.index(requested) < VISIBILITY_LEVELS.index(current):
        with pytest.raises(Conflict):
            db.run(extension.restrict_visibility, scenario.staff, **change)
        requested = current
    else:
        assert db.run(extension.restrict_visibility, scenario.staff, **change).visibility == requested
    logged = column("SELECT kind FROM log_entry WHERE kind = 'signoffs:round:tightened'")
    assert len(logged) == (requested != current)
    member_round = db.read(
        signoffs.get_member_round, scenario.signatories[scenario.member_ids[1]], round_id=scenario.round.id
    )
    assert (member_round.tally is not None, len(member_round.names)) == (
        requested != "nothing",
        int(requested == "names"),
    )


def test_concurrent_visibility_changes_end_at_most_restrictive(scenario):
    scenario.open(visibility=Visibility.names)
    run_concurrently(
        *(
            lambda level=level: db.run(
                extension.restrict_visibility,
                scenario.staff,
                round_id=scenario.round.id,
                visibility=Visibility(level),
            )
            for level in ("counts", "nothing") * 3
        )
    )
    assert scenario.now().visibility == "nothing"


def test_demands_due_by_date_are_found_inclusively(scenario):
    scenario.open()
    due = db.read(
        extension.find_demands_due_by, scenario.staff, round_id=scenario.round.id, until=DEADLINE.date()
    )
    assert due == {}
    later = DEADLINE.date() + timedelta(days=900)
    demands = db.read(extension.find_demands_due_by, scenario.staff, round_id=scenario.round.id, until=later)
    assert demands
    earliest = min(demands.values())
    on_the_day = db.read(
        extension.find_demands_due_by, scenario.staff, round_id=scenario.round.id, until=earliest
    )
    assert earliest in on_the_day.values()
