"""Exactly one letter (invariant 4), with everybody pressing everything at once.

Each thread waits between its reading and its first writing until the others are there too (or until
it is clear that a lock keeps them out), so that the race is certain and not lucky. Then each guard is
taken out in turn, at its own layer, and the invariant that it guards is seen to break.
"""

import random
import threading
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from unittest.mock import patch

import pytest
import sqlalchemy as sa
from sqlalchemy import event
from sqlalchemy.orm import Session

from portal import db
from portal.audit.models import LogEntry
from portal.core.digest import digest_of
from portal.core.errors import NotFound, PortalError
from portal.core.ids import new_id
from portal.letters import service
from portal.letters.issuance import service as issuance
from portal.letters.models import Edition, Issue, IssueState, LetterNumber
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.signoffs.models import Countersignature, Round, RoundState, Signoff
from tests.letters.world import open_test_installation
from tests.support.tiers import SOAK

THREADS = 40
# Seconds that a thread waits for the others where no lock can keep them out: they come, however busy the machine.
UNLOCKED = 60


@pytest.fixture
def house(tmp_path):
    return open_test_installation(tmp_path / "house")


@pytest.fixture
def carried(database, stage_of):
    """Six members; four of six needed and given, one officer has countersigned: one press from the issue."""
    stage = stage_of(6, officers=1)
    stage.open("2/3")
    stage.carry(0, 1, 2, 3)
    stage.countersign()
    return stage


# --- meeting --------------------------------------------------------------------------------------


@dataclass
class Meeting:
    """Holds each thread before its first write of a transaction until *parties* are there or *patience* is over.

    With *before*, the write that counts is that of a row of this model. A thread with `mine.after` set
    to an event writes only once that has happened: who writes first is no luck.
    """

    parties: int
    patience: float = 0.4
    before: type | None = None
    met: int = 0
    lock: threading.Lock = field(default_factory=threading.Lock)

    def __post_init__(self):
        self.barrier = threading.Barrier(self.parties)
        self.mine = threading.local()

    def wait(self, session, _context=None, past_the_orm=None):
        writing = [*session.new, *session.dirty, *(past_the_orm or ())]
        if session.info.get("met") or not writing:
            return
        if self.before is not None and not any(isinstance(row, self.before) for row in writing):
            return
        session.info["met"] = True
        try:
            self.barrier.wait(self.patience)
        except threading.BrokenBarrierError:
            return
        with self.lock:
            self.met += 1
        after = getattr(self.mine, "after", None)
        if after is not None:
            after.wait(UNLOCKED)

    @contextmanager
    def held(self):
        def bulk_insert(session, table, rows, real=db.bulk_insert):
            self.wait(session, past_the_orm=[table])
            return real(session, table, rows)

        event.listen(Session, "before_flush", self.wait)
        try:
            with patch.object(db, "bulk_insert", bulk_insert):
                yield self
        finally:
            event.remove(Session, "before_flush", self.wait)


def together(*presses, sabotaged=False):
    """Run all presses at once; what each gave, or the refusal it got. Anything else is an error of ours,
    except where the database was sabotaged and may answer with nonsense."""
    results = [None] * len(presses)
    start = threading.Barrier(len(presses))

    def press(place, what):
        start.wait()
        try:
            results[place] = what()
        except PortalError as refused:
            results[place] = refused
        except Exception as error:  # kept for the assertion below
            results[place] = error

    threads = [threading.Thread(target=press, args=(place, what)) for place, what in enumerate(presses)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(120)
        assert not thread.is_alive()
    broken = [one for one in results if isinstance(one, Exception) and not isinstance(one, PortalError)]
    assert sabotaged or not broken, broken
    return results


def everything(database):
    """What must be one: letters, numbers, log entries; and whether the count they rest on holds."""
    with database.sessions() as session:
        issues = session.scalars(sa.select(Issue)).all()
        issued = session.scalar(sa.select(sa.func.count()).where(LogEntry.kind == issuance.ISSUED_ENTRY_KIND))
        reserved = session.scalar(
            sa.select(sa.func.count()).where(LogEntry.kind == "letters:letter:reserved")
        )
        editions = session.scalar(sa.select(sa.func.count()).select_from(Edition))
        positions = session.scalars(sa.select(LogEntry.position).order_by(LogEntry.position)).all()
        holds = all(tally.get_verdict(session, issue.round_id, issue.reserved_at).reached for issue in issues)
        assert positions == list(range(len(positions)))
        return issues, reserved, issued, editions, holds


def no_lock(monkeypatch):
    """Take the lock out, at its layer: the row lock of PostgreSQL, the write transaction of SQLite."""
    real = db.lock_row

    def unlocked(session, model, key):
        if session.get_bind().dialect.name == "sqlite":
            return real(session, model, key)
        row = session.get(model, key, populate_existing=True)
        if row is None:
            raise NotFound
        return row

    monkeypatch.setattr(db, "lock_row", unlocked)
    # No transaction at all: each statement for itself, as with the driver's own autocommit.
    monkeypatch.setattr(db.Database, "begin_write", "SELECT 1")


def no_constraints(database):
    with database.write.begin() as connection:
        for name in ("uq_letter_issue_letter", "uq_letter_issue_round", "uq_letter_issue_reference"):
            connection.exec_driver_sql(f"DROP INDEX {name}")


# --- the last hour --------------------------------------------------------------------------------


def presses_of(stage, house, chance):
    """Forty presses of all the buttons there are in the last hour of a campaign."""
    round_id, staff, officer = stage.round.id, stage.staff, stage.officers[0]

    def sign():
        return stage.sign(chance.randrange(6))

    def withdraw():
        return stage.withdraw(chance.randrange(6))

    def close():
        return db.run(signoffs.close_round, staff, round_id=round_id)

    def countersign():
        return stage.countersign()

    def issue():
        return db.run(issuance.reserve_issue, staff, letter_id=stage.letter_id, house=house)

    def seal():
        with db.get_database().sessions() as session:
            waiting = session.scalars(sa.select(Issue.id)).all()
        for issue_id in waiting:
            issuance.seal_issue(officer, issue_id=issue_id, house=house)

    kinds = [sign] * 10 + [withdraw] * 4 + [close] * 8 + [countersign] * 8 + [issue] * 8 + [seal] * 2
    chance.shuffle(kinds)
    return kinds[:THREADS]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(40 if SOAK else 2))
def test_forty_threads_press_every_button_of_the_last_hour(database, stage_of, house, seed):
    stage = stage_of(6, officers=1)
    stage.open("2/3")
    for member in range(5):
        stage.sign(member)
    chance = random.Random(seed)
    with Meeting(THREADS, patience=0.05).held():
        together(*presses_of(stage, house, chance))
    # Whatever the hour left over is finished in order.
    for member in range(6):
        _try(lambda member=member: stage.sign(member))
    _try(lambda: db.run(signoffs.close_round, stage.staff, round_id=stage.round.id))
    _try(stage.countersign)
    _try(lambda: db.run(issuance.reserve_issue, stage.staff, letter_id=stage.letter_id, house=house))
    issues, reserved, issued, editions, holds = everything(database)
    with database.sessions() as session:
        state = session.get_one(Round, stage.round.id).state
        acts = session.scalar(sa.select(sa.func.count()).select_from(Signoff))
        placed = session.scalar(
            sa.select(sa.func.count()).where(
                LogEntry.kind.in_(["signoffs:signoff:placed", "signoffs:signoff:withdrawn"])
            )
        )
    assert acts == placed  # every act has its entry, and only committed acts have one
    if state is RoundState.carried and issues:
        for issue in issues:
            issuance.seal_issue(stage.staff, issue_id=issue.id, house=house)
        issues, reserved, issued, editions, holds = everything(database)
        assert (len(issues), reserved, issued, editions) == (1, 1, 1, 2)
        assert holds
    else:  # a withdrawal broke the quorum after it was carried: the letter went back, and none went out
        assert (len(issues), issued, editions) == (0, 0, 0)


def _try(press):
    with suppress(PortalError):
        press()


@pytest.mark.asvs("2.3.4")
def test_forty_presses_of_issue_give_one_letter_one_number_one_entry(database, carried, house):
    def issue():
        return db.run(issuance.reserve_issue, carried.staff, letter_id=carried.letter_id, house=house)

    with Meeting(THREADS, patience=0.05).held():
        results = together(*[issue] * THREADS)
    assert len({one.id for one in results}) == 1
    assert {one.reference for one in results} == {"FCA-2026-0001"}
    with Meeting(8, patience=0.05).held():
        together(*[lambda: issuance.seal_issue(carried.staff, issue_id=results[0].id, house=house)] * 8)
    issues, reserved, issued, editions, holds = everything(database)
    assert (len(issues), reserved, issued, editions, holds) == (1, 1, 1, 2, True)
    assert issues[0].state is IssueState.sealed


# --- each guard, taken out ------------------------------------------------------------------------


def withdrawal_against_issue(stage, house, *, patience=0.4):
    """A member withdraws, which breaks the quorum, while staff issues."""
    meeting, reserved = Meeting(2, patience), threading.Event()

    def issue():
        try:
            return db.run(issuance.reserve_issue, stage.staff, letter_id=stage.letter_id, house=house)
        finally:
            reserved.set()

    def withdraw():
        meeting.mine.after = reserved
        return stage.withdraw(0)

    with meeting.held():
        results = together(withdraw, issue)
    return meeting, results


def test_a_withdrawal_is_in_time_or_after_the_issue(database, carried, house):
    _, (withdrawn, issued) = withdrawal_against_issue(carried, house)
    assert withdrawn.signoff.after_number == (not isinstance(issued, PortalError))
    *_, holds = everything(database)
    assert holds


def test_without_the_lock_they_would(database, carried, house, monkeypatch):
    no_lock(monkeypatch)
    meeting, results = withdrawal_against_issue(carried, house, patience=UNLOCKED)
    assert meeting.met == 2
    assert not any(isinstance(one, PortalError) for one in results)
    issues, *_, holds = everything(database)
    assert issues
    assert not holds  # a letter that names a member who had withdrawn


def two_issues(stage, house, database, *, sabotaged=False):
    """Two presses of issue that have both seen that there is none yet, when the first of them writes.

    The round is frozen and the year has its counter already: else PostgreSQL would let the two writers
    of these rows through one after the other, and the race would hang on luck.
    """
    with database.write.begin() as connection:
        connection.execute(sa.insert(LetterNumber).values(year=2026, last=7))
        connection.execute(sa.update(Round).values(frozen_at=stage.staff.at))

    def issue():
        return db.run(issuance.reserve_issue, stage.staff, letter_id=stage.letter_id, house=house)

    with Meeting(2, UNLOCKED, before=LetterNumber).held() as meeting:
        results = together(issue, issue, sabotaged=sabotaged)
    return meeting, results


def test_the_constraints_alone_keep_one_letter(carried, database, house, monkeypatch):
    no_lock(monkeypatch)
    meeting, results = two_issues(carried, house, database)
    assert meeting.met == 2
    assert len(issues_in(database)) == 1
    assert len({one.id for one in results if not isinstance(one, PortalError)}) == 1


def test_without_the_constraints_there_would_be_two(carried, database, house, monkeypatch):
    no_lock(monkeypatch)
    no_constraints(database)
    meeting, _ = two_issues(carried, house, database, sabotaged=True)
    assert meeting.met == 2
    assert len(issues_in(database)) > 1


def issues_in(database):
    with database.sessions() as session:
        return session.scalars(sa.select(Issue)).all()


def unseen_withdrawal(stage):
    """A withdrawal that no use case saw: as a defect elsewhere, or a restored database, might leave one."""
    with db.transaction() as session:
        last = session.scalars(
            sa.select(Signoff)
            .where(Signoff.member_id == stage.member_ids[0])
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
def test_the_count_is_made_again_when_the_letter_is_reserved(carried, database, house):
    unseen_withdrawal(carried)
    with pytest.raises(PortalError, match="quorum is no longer met"):
        db.run(issuance.reserve_issue, carried.staff, letter_id=carried.letter_id, house=house)
    assert not everything(database)[0]


def test_without_the_recount_a_letter_would_go_out_without_its_quorum(carried, database, house, monkeypatch):
    unseen_withdrawal(carried)
    real = tally.get_verdict

    def believed(session, round_id, at):
        from dataclasses import replace

        return replace(real(session, round_id, at), reached=True)

    monkeypatch.setattr(tally, "get_verdict", believed)
    db.run(issuance.reserve_issue, carried.staff, letter_id=carried.letter_id, house=house)
    monkeypatch.undo()
    issues, *_, holds = everything(database)
    assert len(issues) == 1
    assert not holds


def test_an_officer_who_presses_twice_signs_once(database, stage_of):
    stage = stage_of(3, officers=1)
    stage.open("2/3", officers_needed=1)
    stage.carry(0, 1)
    with Meeting(8, patience=0.05).held():
        together(*[stage.countersign] * 8)
    with database.sessions() as session:
        assert session.scalar(sa.select(sa.func.count()).select_from(Countersignature)) == 1


def test_a_second_result_of_sealing_is_not_registered(carried, database, house):
    view = db.run(issuance.reserve_issue, carried.staff, letter_id=carried.letter_id, house=house)
    issuance.seal_issue(carried.staff, issue_id=view.id, house=house)
    first = db.read(service.get_issue, carried.staff, view.id)
    issuance.seal_issue(carried.staff, issue_id=view.id, house=house)
    assert db.read(service.get_issue, carried.staff, view.id) == first
