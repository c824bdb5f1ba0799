"""Many at once: barriers make the race certain, and the counts stay exact."""

import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta
from fractions import Fraction

import pytest
import sqlalchemy as sa

from deploy.loopback import wait_until
from portal import db
from portal.audit.models import LogEntry
from portal.core.actor import StepUpProof
from portal.core.errors import Conflict, PortalError
from portal.core.ids import new_id
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.signoffs.answers import service as answers
from portal.signoffs.models import Round, Signoff
from portal.signoffs.rounds import closing
from tests.conftest import ON_POSTGRES
from tests.signoffs.stage import DEADLINE
from tests.support.tiers import SOAK


def at_once(*jobs):
    """Run the jobs in threads that start together; what each gave or raised."""
    barrier, results = threading.Barrier(len(jobs)), [None] * len(jobs)

    def work(place, job):
        barrier.wait(20)
        try:
            results[place] = job()
        except PortalError as error:
            results[place] = error

    threads = [threading.Thread(target=work, args=pair) for pair in enumerate(jobs)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(60)
    assert None not in results
    return results


@pytest.fixture
def stage(database, stage_of):
    return stage_of(9)


def test_two_people_of_one_company_act_at_once(stage):
    stage.open()
    results = at_once(
        *(lambda d=d: stage.sign(0, d, reason="x") for d in ["approve", "decline", "abstain"] * 4)
    )
    assert not any(isinstance(one, Exception) for one in results)
    history = db.read(
        lambda session, _act: signoffs.list_signoff_history(session, stage.round.id), stage.staff
    )
    assert [one.sequence for one in history] == list(range(1, 13))
    assert (
        len(
            db.read(
                lambda session, act: signoffs.current_signoffs(session, stage.round.id, act.at), stage.staff
            )
        )
        == 1
    )


def test_the_same_form_sent_many_times_at_once_is_one_act(stage):
    stage.open()
    results = at_once(*(lambda: stage.sign(0, key="one-and-the-same") for _ in range(12)))
    assert len({one.digest for one in results}) == 1
    with db.get_database().readers() as session:
        assert session.scalar(sa.select(sa.func.count()).select_from(Signoff)) == 1
        assert (
            session.scalar(sa.text("SELECT count(*) FROM log_entry WHERE kind = 'signoffs:signoff:placed'"))
            == 1
        )


def test_many_sign_while_staff_closes(stage):
    stage.open("2/3")
    jobs = [lambda n=n: stage.sign(n) for n in range(9)]
    jobs += [lambda: db.run(signoffs.close_round, stage.staff, round_id=stage.round.id)] * 4
    jobs += [lambda n=n: stage.withdraw(n) for n in range(4)]
    results = at_once(*jobs)
    view = stage.now()
    verdict = db.read(lambda session, act: signoffs.get_verdict(session, stage.round.id, act.at), stage.staff)
    acknowledged = {one.signoff.id for one in results if isinstance(one, signoffs.ReceiptView)}
    kept = {
        one.id for one in db.read(lambda s, _a: signoffs.list_signoff_history(s, stage.round.id), stage.staff)
    }
    assert acknowledged == kept
    if view.state == "carried":
        part = view.countersigning
        assert verdict.reached or (part.state == "refused" and part.quorum_lost)
    else:
        assert view.state == "open"


def test_freeze_and_withdraw_at_once(stage):
    stage.open({"kind": "count", "at_least": 9})
    stage.carry()
    stage.countersign()
    results = at_once(stage.freeze, *(lambda n=n: stage.withdraw(n) for n in range(3)), stage.freeze)
    frozen = [one for one in results if isinstance(one, signoffs.IssuanceSnapshot)]
    withdrawn = [one.signoff for one in results if isinstance(one, signoffs.ReceiptView)]
    in_time = [one for one in withdrawn if not one.after_number]
    assert bool(frozen) != bool(in_time)  # either the letter was reserved, or somebody withdrew before
    if frozen:
        assert frozen[0] == frozen[-1]
        assert frozen[0].tally.approved == 9


def test_only_one_round_is_opened(stage):
    results = at_once(*([stage.open] * 8))
    assert Counter(type(one).__name__ for one in results)["RoundView"] == 1
    assert all(isinstance(one, Conflict | signoffs.RoundView) for one in results)
    with db.get_database().readers() as session:
        assert session.scalar(sa.select(sa.func.count()).select_from(Round)) == 1


# --- side by side, on PostgreSQL --------------------------------------------------------------------


class Paused:
    """The first member is in the middle of its sign-off, and stays there."""

    def __init__(self, stage, pool):
        self.stage, self.pool = stage, pool
        self.inside, self.go_on = threading.Event(), threading.Event()

    def held_up(self, job):
        """Begin *job*: what comes of it if it waits for a lock, None if it ends without."""
        before, begun = self._waiting(), self.pool.submit(job)
        wait_until("its end or its waiting", lambda: begun.done() or self._waiting() > before)
        if not begun.done():
            return begun
        begun.result()
        return None

    def _waiting(self):
        ask = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"
        return db.read(lambda session, _act: session.scalar(sa.text(ask)), self.stage.staff)


@pytest.fixture
def paused(stage, monkeypatch):
    stage.open()
    real = answers.insert_signoff

    def place(*args, **kw):
        if not made.inside.is_set():
            made.inside.set()
            made.go_on.wait(60)
        return real(*args, **kw)

    monkeypatch.setattr(answers, "insert_signoff", place)
    with ThreadPoolExecutor(3) as pool:
        made = Paused(stage, pool)
        first = pool.submit(stage.sign, 0)
        assert made.inside.wait(20)
        yield made
        made.go_on.set()
        first.result()


@ON_POSTGRES
def test_members_sign_side_by_side_and_each_one_thing_at_a_time(stage, paused, monkeypatch):
    monkeypatch.setattr(
        answers, "require_live_seat", lambda *_: None
    )  # as colleagues, whose seats are others
    assert not paused.held_up(lambda: stage.sign(1))
    colleague = paused.held_up(lambda: stage.sign(0, "abstain"))
    paused.go_on.set()
    assert colleague.result().signoff.sequence == 2


@ON_POSTGRES
def test_later_sign_offs_do_not_pass_whoever_waits_to_end_the_vote(stage, paused):
    assert paused.held_up(
        lambda: db.run(signoffs.cancel_round, stage.staff, round_id=stage.round.id, reason="No.")
    )
    late = paused.held_up(lambda: stage.sign(1))
    paused.go_on.set()
    with pytest.raises(Conflict, match="no longer accepting answers"):
        late.result()


@ON_POSTGRES
def test_a_node_of_the_version_before_waits_too(stage, paused):
    def only_the_row(session, _act):
        session.get(Round, stage.round.id, with_for_update=True)

    assert paused.held_up(lambda: db.run(only_the_row, stage.staff))


def test_officers_at_once(stage_of, database):
    stage = stage_of(3, officers=4)
    stage.open(officers_needed=2)
    stage.carry()
    at_once(*(lambda n=n: stage.countersign(n) for n in (0, 1, 2, 3, 0, 1, 2, 3)))
    part = stage.now().countersigning
    assert part.state == "complete"
    assert len(part.signatures) == 2
    assert len({one.person_id for one in part.signatures}) == 2


# --- the last second ------------------------------------------------------------------------------

SECOND = timedelta(seconds=1)
NEEDED = Fraction(3, 5)
AT_THE_DOOR = 40
"""Requests that a portal carries out at once; the others wait at its door, as they do at a web server's."""


class LastSecond:
    """Every member answers in the second before the deadline, while staff closes and officers countersign.

    Of ten members one sends its form twice, in one two people answer at once, and one withdraws again.
    """

    def __init__(self, stage):
        self.stage, self.members = stage, len(stage.member_ids)
        self.door, self.over, self.lock = (
            threading.Semaphore(AT_THE_DOOR),
            threading.Event(),
            threading.Lock(),
        )
        self.receipts, self.refused, self.broken, self.closed, self.signed = [], [], [], [], []
        self.mine, self.has_read, self.carried = threading.local(), threading.Event(), threading.Event()
        self.has_read.set()

    def dawdle(self, monkeypatch, patience):
        """One member of ten reads that the vote is open, and acts on it when it is carried, if that can be."""
        real = tally.build_round_view
        self.has_read.clear()

        def round_view(session, row, **kw):
            view = real(session, row, **kw)
            if getattr(self.mine, "member", 0) % 10 == 9:
                self.has_read.set()
                self.carried.wait(patience)
            return view

        monkeypatch.setattr(tally, "build_round_view", round_view)
        return self

    def answer(self, member, what, **kw):
        """One request of a member; whether it was acknowledged."""
        at, self.mine.member = DEADLINE - SECOND + SECOND * member / self.members, member
        with self.door:
            try:
                receipt = what(member, at=at, **kw)
            except PortalError as refused:
                found, given = self.refused, refused
            except Exception as error:  # looked at when all is over
                found, given = self.broken, error
            else:
                found, given = self.receipts, receipt
        with self.lock:
            found.append(given)
        return found is self.receipts

    def withdraws_again(self, member):
        if self.answer(member, self.stage.sign):
            self.answer(member, self.stage.withdraw)

    def presses(self, button, done, until):
        """Staff or an officer, who presses until it is done, or until there is nothing to press for."""
        while not until.is_set():
            try:
                with self.door:
                    done.append(button())
            except PortalError:
                time.sleep(0.002)
            except Exception as error:
                self.broken.append(error)
                return
            else:
                return

    def jobs(self):
        stage, early = self.stage, at_last(self.stage.staff)
        for member in range(self.members):
            kind = member % 10
            if kind == 0:
                yield from [lambda m=member: self.answer(m, stage.sign, key=f"the-form-of-{m}")] * 2
            elif kind == 1:
                yield lambda m=member: self.answer(m, stage.sign)
                yield lambda m=member: self.answer(m, stage.sign, decision="decline", reason="No.")
            elif kind == 2:
                yield lambda m=member: self.withdraws_again(m)
            else:
                yield lambda m=member: self.answer(m, stage.sign)

        def close():
            self.has_read.wait(60)
            view = db.run(signoffs.close_round, early, round_id=stage.round.id)
            self.carried.set()
            return view

        yield from [lambda: self.presses(close, self.closed, self.over)] * 3
        for officer in range(2):
            yield lambda n=officer: self.presses(lambda: stage.countersign(n), self.signed, self.over)

    def happens(self):
        """All of it at once; afterwards the deadline does what is left to do."""
        jobs = list(self.jobs())
        start = threading.Barrier(len(jobs))

        def work(job):
            start.wait(60)
            job()

        threads = [threading.Thread(target=work, args=(job,)) for job in jobs]
        for thread in threads:
            thread.start()
        for thread in threads[:-5]:
            thread.join(600)
        time.sleep(0.1)  # staff and officers press once more
        self.over.set()
        for thread in threads[-5:]:
            thread.join(600)
        assert not any(thread.is_alive() for thread in threads)
        try:
            db.run(signoffs.close_round_if_due, at_last(self.stage.staff, DEADLINE), self.stage.round.id)
        except Exception as error:
            self.broken.append(error)
        return self

    def holds(self):
        """What must be true afterwards, told from the log: its entries stand in the order of the commits."""
        assert not self.broken, self.broken[:3]
        round_id = self.stage.round.id
        kept = {
            one.id: one
            for one in db.read(lambda s, _a: signoffs.list_signoff_history(s, round_id), self.stage.staff)
        }
        assert {one.signoff.id for one in self.receipts} == set(kept)  # what was acknowledged, and only that
        for one in self.refused:  # nobody is turned away but because the vote is over
            assert "no longer accepting answers" in str(one), one
        with db.get_database().readers() as session:
            entries = session.execute(
                sa.select(LogEntry.kind, LogEntry.subject).order_by(LogEntry.position)
            ).all()
        voices, carried, verdicts = {}, None, 0
        for kind, subject in entries:
            enough = Counter(voices.values())["approve"] >= NEEDED * self.members
            if kind == "signoffs:signoff:placed":
                act = kept[subject]
                assert carried is None or act.decision == "withdraw"  # nobody answers after the vote
                voices[act.member_id] = act.decision
            elif kind in {"signoffs:round:carried", "signoffs:round:lapsed"}:
                verdicts, carried = verdicts + 1, dict(voices)
                assert enough == (kind == "signoffs:round:carried")
            elif kind == "signoffs:countersignature:placed":
                assert carried is not None
                assert enough
            elif kind == "signoffs:round:quorum_lost":
                assert not enough
        assert verdicts == 1
        counted = db.read(lambda s, a: signoffs.get_tally(s, round_id, a.at), self.stage.staff)
        stand = Counter(voices.values())
        assert (counted.approved, counted.declined) == (stand["approve"], stand["decline"])
        return Counter(one.decision.value for one in kept.values())


def at_last(act, at=DEADLINE - SECOND / 1000):
    return replace(act, at=at, proof=StepUpProof(None, "", at))


def the_last_second(stage):
    stage.officers = [at_last(one) for one in stage.officers]
    stage.open({"kind": "count", "at_least": int(NEEDED * len(stage.member_ids))}, officers_needed=2)
    return LastSecond(stage)


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_everybody_signs_in_the_last_second(database, stage_of):
    """30 members; 200 in the soak."""
    members = 200 if SOAK else 30
    began = time.monotonic()
    stage = stage_of(members)
    ready = time.monotonic()
    race = the_last_second(stage).happens()
    took = time.monotonic() - ready
    acts = race.holds()
    print(
        f"{members} members on {'SQLite' if database.is_sqlite else 'PostgreSQL'}: {dict(acts)} kept, "
        f"{len(race.receipts)} acknowledged, {len(race.refused)} too late, {len(race.signed)} countersigned; "
        f"{took:.1f} s after {ready - began:.1f} s of preparation"
    )


@pytest.mark.parametrize("locked", [True, False])
def test_the_last_second_needs_the_lock(database, stage_of, monkeypatch, locked):
    """A member dawdles between reading and deciding. With the lock that harms nothing, without it always."""
    race = the_last_second(stage_of(10)).dawdle(monkeypatch, 0.2 if locked else 60)
    if locked:
        race.happens().holds()
        return
    if database.is_sqlite:  # there it is the write transaction that keeps others out
        monkeypatch.setattr(database, "begin_write", "SELECT 1")
    else:
        monkeypatch.setattr(db, "lock_row_shared", db.get_row)
    race.happens()
    with pytest.raises(AssertionError):
        race.holds()


# --- each guard, taken out, is missed ---------------------------------------------------------------


@pytest.mark.integration
def test_without_the_lock_a_withdrawal_slips_past_the_freeze(stage_of, request, monkeypatch):
    """On PostgreSQL the row's lock keeps the count true until the commit; without it both go through."""
    request.getfixturevalue("postgres_cluster")
    database = _postgres_database(request)
    try:
        stage = stage_of(3)
        stage.open("unanimity")
        stage.carry()
        stage.countersign()
        met = threading.Barrier(2)
        counted = tally.get_verdict

        def verdict(session, round_id, at):
            found = counted(session, round_id, at)
            met.wait(10)  # both have counted (and read) before either writes
            return found

        def unlocked(session, model, key):
            return session.get(model, key, populate_existing=True)

        monkeypatch.setattr(tally, "get_verdict", verdict)
        for module in (closing, answers):
            monkeypatch.setattr(module.db, "lock_row", unlocked)
        results = at_once(stage.freeze, lambda: stage.withdraw(0, key=new_id()))
        assert not any(isinstance(one, Exception) for one in results), results
    finally:
        db.set_database(None)
        database.dispose()


def _postgres_database(request):
    from tests.conftest import _postgres

    database = _postgres(request)
    db.set_database(database)
    return database


def test_without_the_sequence_one_company_would_have_two_voices(database):
    """The unique constraint is what stops two acts of the same sequence, whatever the code above does."""
    constraints = {tuple(column.name for column in one.columns) for one in Signoff.__table__.constraints}
    assert ("round_id", "member_id", "sequence") in constraints
    assert ("round_id", "member_id", "key") in constraints
