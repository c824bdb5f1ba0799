"""Exactly one letter is issued (invariant 4), whatever runs concurrently.

Each thread waits between its reads and its first write until the others arrive, or until it is clear that a
lock blocks them, so the race is deterministic. Each guard is then removed in turn, at its own layer, to show
that the invariant it protects breaks.
"""

import random
import threading
from contextlib import suppress

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit.models import LogEntry
from portal.core.digest import digest_of
from portal.core.errors import NotFound, PortalError
from portal.core.ids import new_id
from portal.letters import service
from portal.letters.issuance import service as issuance
from portal.letters.models import Edition, Issue, IssueState, LetterNumber
from portal.signoffs import tally
from portal.signoffs.models import Countersignature, Round, RoundState, Signoff
from portal.signoffs.rounds.closing import close_round
from tests.support.races import UNLOCKED_TIMEOUT, Meeting, run_concurrently
from tests.support.tiers import SOAK

pytestmark = [pytest.mark.variation, pytest.mark.both_databases]

THREADS = 40


@pytest.fixture
def carried(database, make_scenario):
    """Return a scenario ready to issue: the required four of six members approved, and an officer countersigned."""
    scenario = make_scenario(6, officers=1)
    scenario.open("2/3")
    scenario.carry(0, 1, 2, 3)
    scenario.countersign()
    return scenario


# --- forcing a race -------------------------------------------------------------------------------


def read_issue_state(database):
    """Return the issues, the counts of log entries and editions, and whether every issue has its quorum."""
    with database.sessions() as session:
        issues = session.scalars(sa.select(Issue)).all()
        issued = session.scalar(sa.select(sa.func.count()).where(LogEntry.kind == issuance.ISSUED_ENTRY_KIND))
        reserved = session.scalar(
            sa.select(sa.func.count()).where(LogEntry.kind == "letters:letter:reserved")
        )
        editions = session.scalar(sa.select(sa.func.count()).select_from(Edition))
        positions = session.scalars(sa.select(LogEntry.position).order_by(LogEntry.position)).all()
        has_quorum = all(
            tally.get_verdict(session, issue.round_id, issue.reserved_at).reached for issue in issues
        )
        assert positions == list(range(len(positions)))
        return issues, reserved, issued, editions, has_quorum


def disable_locking(monkeypatch):
    """Disable locking: the row lock on PostgreSQL and the write transaction on SQLite."""
    real = db.lock_row

    def unlocked(session, model, key):
        if session.get_bind().dialect.name == "sqlite":
            return real(session, model, key)
        row = session.get(model, key, populate_existing=True)
        if row is None:
            raise NotFound
        return row

    monkeypatch.setattr(db, "lock_row", unlocked)
    # No transaction at all: each statement commits separately, as with the driver's own autocommit.
    monkeypatch.setattr(db.Database, "begin_write", "SELECT 1")


def drop_constraints(database):
    with database.write.begin() as connection:
        for name in ("uq_letter_issue_letter", "uq_letter_issue_round", "uq_letter_issue_reference"):
            connection.exec_driver_sql(f"DROP INDEX {name}")


# --- the end of a vote ----------------------------------------------------------------------------


def make_final_actions(scenario, installation, rng):
    """Return forty shuffled calls, covering every action possible at the end of a vote."""
    round_id, staff, officer = scenario.round.id, scenario.staff, scenario.officers[0]

    def sign():
        return scenario.sign(rng.randrange(6))

    def withdraw():
        return scenario.withdraw(rng.randrange(6))

    def close():
        return db.run(close_round, staff, round_id=round_id)

    def countersign():
        return scenario.countersign()

    def issue():
        return scenario.reserve(installation, staff)

    def seal():
        with db.get_database().sessions() as session:
            waiting = session.scalars(sa.select(Issue.id)).all()
        for issue_id in waiting:
            issuance.seal_issue(officer, issue_id=issue_id, installation=installation)

    actions = [sign] * 10 + [withdraw] * 4 + [close] * 8 + [countersign] * 8 + [issue] * 8 + [seal] * 2
    rng.shuffle(actions)
    return actions[:THREADS]


@pytest.mark.integration
@pytest.mark.slow
@pytest.mark.parametrize("seed", range(40 if SOAK else 2))
def test_forty_concurrent_vote_and_issue_actions_yield_at_most_one_valid_letter(
    database, make_scenario, installation, seed
):
    scenario = make_scenario(6, officers=1)
    scenario.open("2/3")
    for member in range(5):
        scenario.sign(member)
    rng = random.Random(seed)
    with Meeting(THREADS, patience=0.05).held():
        run_concurrently(*make_final_actions(scenario, installation, rng))
    # Finish the remaining steps sequentially.
    for member in range(6):
        _run_ignoring_rejection(lambda member=member: scenario.sign(member))
    _run_ignoring_rejection(lambda: db.run(close_round, scenario.staff, round_id=scenario.round.id))
    _run_ignoring_rejection(scenario.countersign)
    _run_ignoring_rejection(lambda: scenario.reserve(installation))
    issues, reserved, issued, editions, has_quorum = read_issue_state(database)
    with database.sessions() as session:
        state = session.get_one(Round, scenario.round.id).state
        signoff_count = session.scalar(sa.select(sa.func.count()).select_from(Signoff))
        entry_count = session.scalar(
            sa.select(sa.func.count()).where(
                LogEntry.kind.in_(["signoffs:signoff:placed", "signoffs:signoff:withdrawn"])
            )
        )
    assert signoff_count == entry_count  # exactly the committed sign-offs are logged
    if state is RoundState.carried and issues:
        for issue in issues:
            issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
        issues, reserved, issued, editions, has_quorum = read_issue_state(database)
        assert (len(issues), reserved, issued, editions) == (1, 1, 1, 2)
        assert has_quorum
    else:  # a withdrawal broke the quorum after it was carried: the letter returned to drafting
        assert (len(issues), issued, editions) == (0, 0, 0)


def _run_ignoring_rejection(run):
    with suppress(PortalError):
        run()


@pytest.mark.integration
@pytest.mark.asvs("2.3.4")
def test_forty_concurrent_issue_requests_yield_one_letter_number_and_log_entry(
    database, carried, installation
):
    def issue():
        return carried.reserve(installation)

    with Meeting(THREADS, patience=0.05).held():
        results = run_concurrently(*[issue] * THREADS)
    assert len({result.id for result in results}) == 1
    assert {result.reference for result in results} == {"FCA-2026-0001"}
    with Meeting(8, patience=0.05).held():
        run_concurrently(
            *[lambda: issuance.seal_issue(carried.staff, issue_id=results[0].id, installation=installation)]
            * 8
        )
    issues, reserved, issued, editions, has_quorum = read_issue_state(database)
    assert (len(issues), reserved, issued, editions, has_quorum) == (1, 1, 1, 2, True)
    assert issues[0].state is IssueState.sealed


# --- each guard removed ----------------------------------------------------------------------------


def withdrawal_against_issue(scenario, installation, *, patience=0.4):
    """Race a withdrawal that breaks the quorum against issuing. Return the `Meeting` and both results."""
    meeting, reserved = Meeting(2, patience), threading.Event()

    def issue():
        try:
            return scenario.reserve(installation)
        finally:
            reserved.set()

    def withdraw():
        meeting.mine.after = reserved
        return scenario.withdraw(0)

    with meeting.held():
        results = run_concurrently(withdraw, issue)
    return meeting, results


@pytest.mark.integration
def test_withdrawal_racing_with_issue_either_blocks_it_or_is_marked_late(database, carried, installation):
    _, (withdrawn, issued) = withdrawal_against_issue(carried, installation)
    assert withdrawn.signoff.is_after_numbering == (not isinstance(issued, PortalError))
    *_, has_quorum = read_issue_state(database)
    assert has_quorum


def test_without_the_lock_a_racing_withdrawal_yields_a_letter_without_quorum(
    database, carried, installation, monkeypatch
):
    disable_locking(monkeypatch)
    meeting, results = withdrawal_against_issue(carried, installation, patience=UNLOCKED_TIMEOUT)
    assert meeting.met == 2
    assert not any(isinstance(result, PortalError) for result in results)
    issues, *_, has_quorum = read_issue_state(database)
    assert issues
    assert not has_quorum  # a letter that names a member who had withdrawn


def race_two_issues(scenario, installation, database, *, sabotaged=False):
    """Run two issue requests that both see no existing letter before either writes.

    The round is already frozen and the year's counter exists. Otherwise PostgreSQL would serialize the writers
    of those rows, and the race would depend on timing.
    """
    with database.write.begin() as connection:
        connection.execute(sa.insert(LetterNumber).values(year=2026, last=7))
        connection.execute(sa.update(Round).values(frozen_at=scenario.staff.at))

    def issue():
        return scenario.reserve(installation)

    with Meeting(2, UNLOCKED_TIMEOUT, before=LetterNumber).held() as meeting:
        results = run_concurrently(issue, issue, sabotaged=sabotaged)
    return meeting, results


def test_unique_constraints_prevent_a_second_letter_without_the_lock(
    carried, database, installation, monkeypatch
):
    disable_locking(monkeypatch)
    meeting, results = race_two_issues(carried, installation, database)
    assert meeting.met == 2
    assert len(list_issues(database)) == 1
    assert len({result.id for result in results if not isinstance(result, PortalError)}) == 1


def test_without_lock_and_constraints_a_race_yields_two_letters(carried, database, installation, monkeypatch):
    disable_locking(monkeypatch)
    drop_constraints(database)
    meeting, _ = race_two_issues(carried, installation, database, sabotaged=True)
    assert meeting.met == 2
    assert len(list_issues(database)) > 1


def list_issues(database):
    with database.sessions() as session:
        return session.scalars(sa.select(Issue)).all()


def insert_withdrawal(scenario):
    """Insert a withdrawal directly, as a bug or a restored database might."""
    with db.transaction() as session:
        last = session.scalars(
            sa.select(Signoff)
            .where(Signoff.member_id == scenario.member_ids[0])
            .order_by(Signoff.sequence.desc())
        ).first()
        values = {column.name: getattr(last, column.name) for column in Signoff.__table__.columns}
        values |= {
            "id": new_id(),
            "sequence": last.sequence + 1,
            "decision": "withdraw",
            "consents": None,
            "key": new_id(),
            "digest": digest_of(new_id()),
        }
        session.execute(sa.insert(Signoff).values(**values))


@pytest.mark.asvs("2.3.1")
def test_quorum_is_recounted_when_the_letter_is_reserved(carried, database, installation):
    insert_withdrawal(carried)
    with pytest.raises(PortalError, match="quorum is no longer met"):
        carried.reserve(installation)
    assert not read_issue_state(database)[0]


def test_without_the_recount_a_letter_would_go_out_without_its_quorum(
    carried, database, installation, monkeypatch
):
    insert_withdrawal(carried)
    real = tally.get_verdict

    def always_reached(session, round_id, at):
        from dataclasses import replace

        return replace(real(session, round_id, at), reached=True)

    monkeypatch.setattr(tally, "get_verdict", always_reached)
    carried.reserve(installation)
    monkeypatch.undo()
    issues, *_, has_quorum = read_issue_state(database)
    assert len(issues) == 1
    assert not has_quorum


def test_concurrent_countersign_requests_by_one_officer_sign_once(database, make_scenario):
    scenario = make_scenario(3, officers=1)
    scenario.open("2/3", officers_needed=1)
    scenario.carry(0, 1)
    with Meeting(8, patience=0.05).held():
        run_concurrently(*[scenario.countersign] * 8)
    with database.sessions() as session:
        assert session.scalar(sa.select(sa.func.count()).select_from(Countersignature)) == 1


@pytest.mark.integration
def test_sealing_a_sealed_letter_again_changes_nothing(carried, database, installation):
    issue = carried.reserve(installation)
    issuance.seal_issue(carried.staff, issue_id=issue.id, installation=installation)
    first = db.read(service.get_issue, carried.staff, issue.id)
    issuance.seal_issue(carried.staff, issue_id=issue.id, installation=installation)
    assert db.read(service.get_issue, carried.staff, issue.id) == first
