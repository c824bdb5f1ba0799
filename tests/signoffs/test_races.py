"""Concurrent sign-offs, closing and countersigning. Barriers force the races, and the counts must stay exact."""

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
from portal.signoffs import tally
from portal.signoffs.answers import service as answers
from portal.signoffs.dto import IssuanceSnapshot, ReceiptView, RoundView
from portal.signoffs.models import Round, Signoff
from portal.signoffs.rounds import freezing
from portal.signoffs.rounds.closing import cancel_round, close_round, close_round_if_due
from portal.signoffs.rounds.queries import build_round_view
from tests.support.databases import ON_POSTGRES, copy_postgres_template, use_database
from tests.support.races import run_concurrently
from tests.support.scenario import DEADLINE
from tests.support.tiers import PATIENCE, SOAK

pytestmark = [pytest.mark.both_databases, pytest.mark.scenario(count=9)]


@pytest.mark.variation
def test_concurrent_answers_from_one_company_are_sequenced_and_one_counts(scenario):
    scenario.open()
    results = run_concurrently(
        *(lambda d=d: scenario.sign(0, d, reason="x") for d in ["approve", "decline", "abstain"] * 4)
    )
    assert not any(isinstance(result, Exception) for result in results)
    history = db.read(
        lambda session, _actor: tally.list_signoff_history(session, scenario.round.id), scenario.staff
    )
    assert [signoff.sequence for signoff in history] == list(range(1, 13))
    assert (
        len(
            db.read(
                lambda session, actor: tally.current_signoffs(session, scenario.round.id, actor.at),
                scenario.staff,
            )
        )
        == 1
    )


@pytest.mark.variation
def test_concurrent_submissions_of_same_form_create_one_signoff(scenario):
    scenario.open()
    results = run_concurrently(*(lambda: scenario.sign(0, key="one-and-the-same") for _ in range(12)))
    assert len({result.digest for result in results}) == 1
    with db.get_database().readers() as session:
        assert session.scalar(sa.select(sa.func.count()).select_from(Signoff)) == 1
        assert (
            session.scalar(sa.text("SELECT count(*) FROM log_entry WHERE kind = 'signoffs:signoff:placed'"))
            == 1
        )


@pytest.mark.integration
def test_closing_during_concurrent_answers_keeps_every_acknowledged_signoff(scenario):
    scenario.open("2/3")
    jobs = [lambda n=n: scenario.sign(n) for n in range(9)]
    jobs += [lambda: db.run(close_round, scenario.staff, round_id=scenario.round.id)] * 4
    jobs += [lambda n=n: scenario.withdraw(n) for n in range(4)]
    results = run_concurrently(*jobs)
    view = scenario.now()
    verdict = db.read(
        lambda session, actor: tally.get_verdict(session, scenario.round.id, actor.at), scenario.staff
    )
    acknowledged = {result.signoff.id for result in results if isinstance(result, ReceiptView)}
    stored = {
        result.id
        for result in db.read(lambda s, _a: tally.list_signoff_history(s, scenario.round.id), scenario.staff)
    }
    assert acknowledged == stored
    if view.state == "carried":
        countersigning = view.countersigning
        assert verdict.reached or (countersigning.state == "refused" and countersigning.quorum_lost)
    else:
        assert view.state == "open"


@pytest.mark.variation
def test_concurrent_freeze_and_withdrawal_are_serialized(scenario):
    scenario.open({"kind": "count", "at_least": 9})
    scenario.carry()
    scenario.countersign()
    results = run_concurrently(
        scenario.freeze, *(lambda n=n: scenario.withdraw(n) for n in range(3)), scenario.freeze
    )
    frozen = [result for result in results if isinstance(result, IssuanceSnapshot)]
    withdrawn = [result.signoff for result in results if isinstance(result, ReceiptView)]
    in_time = [result for result in withdrawn if not result.is_after_numbering]
    assert bool(frozen) != bool(in_time)  # either the letter was reserved, or somebody withdrew before
    if frozen:
        assert frozen[0] == frozen[-1]
        assert frozen[0].tally.approved == 9


@pytest.mark.integration
def test_concurrent_opens_create_one_round(scenario):
    results = run_concurrently(*([scenario.open] * 8))
    assert Counter(type(result).__name__ for result in results)["RoundView"] == 1
    assert all(isinstance(result, Conflict | RoundView) for result in results)
    with db.get_database().readers() as session:
        assert session.scalar(sa.select(sa.func.count()).select_from(Round)) == 1


# --- Parallel sign-offs on PostgreSQL ---


class Paused:
    """Holds the first member's sign-off in the middle of its transaction."""

    def __init__(self, scenario, pool):
        self.scenario, self.pool = scenario, pool
        self.inside, self.resume = threading.Event(), threading.Event()

    def start_blocking_job(self, job):
        """Start *job*. Return its future if it blocks on a lock, or None if it finishes."""
        before, future = self._waiting(), self.pool.submit(job)
        wait_until("the job to finish or block", lambda: future.done() or self._waiting() > before)
        if not future.done():
            return future
        future.result()
        return None

    def _waiting(self):
        query = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"
        return db.read(lambda session, _actor: session.scalar(sa.text(query)), self.scenario.staff)


@pytest.fixture
def paused(scenario, monkeypatch):
    scenario.open()
    record_signoff = answers.record_signoff

    def place(*args, **kw):
        if not pause.inside.is_set():
            pause.inside.set()
            pause.resume.wait(60)
        return record_signoff(*args, **kw)

    monkeypatch.setattr(answers, "record_signoff", place)
    with ThreadPoolExecutor(3) as pool:
        pause = Paused(scenario, pool)
        first = pool.submit(scenario.sign, 0)
        assert pause.inside.wait(PATIENCE)
        yield pause
        pause.resume.set()
        first.result()


@ON_POSTGRES
def test_signoffs_run_in_parallel_across_members_and_serially_within_one(scenario, paused, monkeypatch):
    # Simulate colleagues, who lock different seats.
    monkeypatch.setattr(answers, "require_live_seat", lambda *_, **__: None)
    assert not paused.start_blocking_job(lambda: scenario.sign(1))
    colleague = paused.start_blocking_job(lambda: scenario.sign(0, "abstain"))
    paused.resume.set()
    assert colleague.result().signoff.sequence == 2


@ON_POSTGRES
def test_later_signoff_does_not_overtake_waiting_cancellation(scenario, paused):
    assert paused.start_blocking_job(
        lambda: db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="No.")
    )
    late = paused.start_blocking_job(lambda: scenario.sign(1))
    paused.resume.set()
    with pytest.raises(Conflict, match="answers are no longer accepted"):
        late.result()


@ON_POSTGRES
def test_previous_versions_round_row_lock_waits_for_signoff(scenario, paused):
    def lock_round_row(session, _actor):
        session.get(Round, scenario.round.id, with_for_update=True)

    assert paused.start_blocking_job(lambda: db.run(lock_round_row, scenario.staff))


@pytest.mark.variation
def test_concurrent_countersignatures_stop_at_required_number(make_scenario, database):
    scenario = make_scenario(3, officers=4)
    scenario.open(officers_needed=2)
    scenario.carry()
    run_concurrently(*(lambda n=n: scenario.countersign(n) for n in (0, 1, 2, 3, 0, 1, 2, 3)))
    countersigning = scenario.now().countersigning
    assert countersigning.state == "complete"
    assert len(countersigning.signatures) == 2
    assert len({signature.person_id for signature in countersigning.signatures}) == 2


# --- The last second ---

SECOND = timedelta(seconds=1)
NEEDED = Fraction(3, 5)
MAX_CONCURRENT_REQUESTS = 40
"""The number of requests served concurrently. The others queue, as they would at a web server."""


class LastSecond:
    """Every member answers in the second before the deadline, while staff close and officers countersign.

    Of every ten members, one submits its form twice, one has two users answer concurrently, and one withdraws.
    """

    def __init__(self, scenario):
        self.scenario, self.members = scenario, len(scenario.member_ids)
        self.slots, self.over, self.lock = (
            threading.Semaphore(MAX_CONCURRENT_REQUESTS),
            threading.Event(),
            threading.Lock(),
        )
        self.receipts, self.rejections, self.errors, self.closed, self.signed = [], [], [], [], []
        self.local, self.has_read, self.carried = threading.local(), threading.Event(), threading.Event()
        self.has_read.set()

    def add_slow_members(self, monkeypatch, patience):
        """Make one member in ten pause after reading that the vote is open, until it is carried or time runs out."""
        real = build_round_view
        self.has_read.clear()

        def round_view(session, row, **kw):
            view = real(session, row, **kw)
            if getattr(self.local, "member", 0) % 10 == 9:
                self.has_read.set()
                self.carried.wait(patience)
            return view

        monkeypatch.setattr(answers, "build_round_view", round_view)
        return self

    def answer(self, member, what, **kw):
        """Make one request for a member. Return True if it was acknowledged."""
        at, self.local.member = DEADLINE - SECOND + SECOND * member / self.members, member
        with self.slots:
            try:
                receipt = what(member, at=at, **kw)
            except PortalError as rejection:
                outcomes, outcome = self.rejections, rejection
            except Exception as error:  # Checked at the end.
                outcomes, outcome = self.errors, error
            else:
                outcomes, outcome = self.receipts, receipt
        with self.lock:
            outcomes.append(outcome)
        return outcomes is self.receipts

    def sign_and_withdraw(self, member):
        if self.answer(member, self.scenario.sign):
            self.answer(member, self.scenario.withdraw)

    def retry(self, button, done, until):
        """Retry a staff or officer action until it succeeds or *until* is set."""
        while not until.is_set():
            try:
                with self.slots:
                    done.append(button())
            except PortalError:
                time.sleep(0.002)
            except Exception as error:
                self.errors.append(error)
                return
            else:
                return

    def jobs(self):
        scenario, staff = self.scenario, actor_at_last_moment(self.scenario.staff)
        for member in range(self.members):
            kind = member % 10
            if kind == 0:
                yield from [lambda m=member: self.answer(m, scenario.sign, key=f"the-form-of-{m}")] * 2
            elif kind == 1:
                yield lambda m=member: self.answer(m, scenario.sign)
                yield lambda m=member: self.answer(m, scenario.sign, decision="decline", reason="No.")
            elif kind == 2:
                yield lambda m=member: self.sign_and_withdraw(m)
            else:
                yield lambda m=member: self.answer(m, scenario.sign)

        def close():
            self.has_read.wait(60)
            return db.run(close_round, staff, round_id=scenario.round.id)

        # Without the lock, one close can return before another has written the log entry.
        all_closed = threading.Barrier(3, action=self.carried.set)

        def close_and_wait():
            self.retry(close, self.closed, self.over)
            all_closed.wait(600)

        yield from [close_and_wait] * 3
        for officer in range(2):
            yield lambda n=officer: self.retry(lambda: scenario.countersign(n), self.signed, self.over)

    def run(self):
        """Run all jobs concurrently, then close the round at its deadline if it is still open."""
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
        time.sleep(0.1)  # Let staff and officers retry once more.
        self.over.set()
        for thread in threads[-5:]:
            thread.join(600)
        assert not any(thread.is_alive() for thread in threads)
        try:
            db.run(
                close_round_if_due,
                actor_at_last_moment(self.scenario.staff, DEADLINE),
                self.scenario.round.id,
            )
        except Exception as error:
            self.errors.append(error)
        return self

    def check_outcome(self):
        """Check the outcome against the audit log, whose entries are in commit order."""
        assert not self.errors, self.errors[:3]
        round_id = self.scenario.round.id
        stored = {
            item.id: item
            for item in db.read(lambda s, _a: tally.list_signoff_history(s, round_id), self.scenario.staff)
        }
        assert {item.signoff.id for item in self.receipts} == set(
            stored
        )  # Exactly the acknowledged sign-offs are stored.
        for item in self.rejections:  # The only valid reason is that the vote has ended.
            assert "answers are no longer accepted" in str(item), item
        with db.get_database().readers() as session:
            entries = session.execute(
                sa.select(LogEntry.kind, LogEntry.subject).order_by(LogEntry.position)
            ).all()
        decisions, carried, verdicts = {}, None, 0
        for kind, subject in entries:
            enough = Counter(decisions.values())["approve"] >= NEEDED * self.members
            if kind == "signoffs:signoff:placed":
                signoff = stored[subject]
                assert carried is None or signoff.decision == "withdraw"  # nobody answers after the vote
                decisions[signoff.member_id] = signoff.decision
            elif kind in {"signoffs:round:carried", "signoffs:round:lapsed"}:
                verdicts, carried = verdicts + 1, dict(decisions)
                assert enough == (kind == "signoffs:round:carried")
            elif kind == "signoffs:countersignature:placed":
                assert carried is not None
                assert enough
            elif kind == "signoffs:round:quorum_lost":
                assert not enough
        assert verdicts == 1
        vote_tally = db.read(lambda s, a: tally.get_tally(s, round_id, a.at), self.scenario.staff)
        totals = Counter(decisions.values())
        assert (vote_tally.approved, vote_tally.declined) == (totals["approve"], totals["decline"])
        return Counter(item.decision.value for item in stored.values())


def actor_at_last_moment(actor, at=DEADLINE - SECOND / 1000):
    return replace(actor, at=at, proof=StepUpProof(None, "", at))


def prepare_last_second(scenario):
    scenario.officers = [actor_at_last_moment(officer) for officer in scenario.officers]
    scenario.open({"kind": "count", "at_least": int(NEEDED * len(scenario.member_ids))}, officers_needed=2)
    return LastSecond(scenario)


@pytest.mark.integration
@pytest.mark.slow
@pytest.mark.timeout(900)
def test_tally_matches_log_when_all_members_sign_in_last_second(database, make_scenario):
    """30 members; 200 in the soak."""
    members = 200 if SOAK else 30
    started = time.monotonic()
    scenario = make_scenario(members)
    ready = time.monotonic()
    race = prepare_last_second(scenario).run()
    seconds = time.monotonic() - ready
    decisions = race.check_outcome()
    print(
        f"{members} members on {'SQLite' if database.is_sqlite else 'PostgreSQL'}: {dict(decisions)} kept, "
        f"{len(race.receipts)} acknowledged, {len(race.rejections)} too late, {len(race.signed)} countersigned; "
        f"{seconds:.1f} s after {ready - started:.1f} s of preparation"
    )


@pytest.mark.integration
@pytest.mark.parametrize("locked", [True, False])
def test_last_second_race_is_consistent_only_with_round_lock(database, make_scenario, monkeypatch, locked):
    """A member pauses between reading the round and answering. This is safe only with the lock."""
    race = prepare_last_second(make_scenario(10)).add_slow_members(monkeypatch, 0.2 if locked else 60)
    if locked:
        race.run().check_outcome()
        return
    if database.is_sqlite:  # The write transaction is the lock.
        monkeypatch.setattr(database, "begin_write", "SELECT 1")
    else:
        monkeypatch.setattr(db, "lock_row_shared", db.get_row)
    race.run()
    with pytest.raises(AssertionError):
        race.check_outcome()


# --- Each guard is necessary ---


@pytest.mark.integration
def test_withdrawal_and_freeze_both_succeed_if_lock_is_removed(make_scenario, request, monkeypatch):
    """Show that the lock is needed: on PostgreSQL, it keeps the tally valid until the commit."""
    with use_database(copy_postgres_template(request)):
        scenario = make_scenario(3)
        scenario.open("unanimity")
        scenario.carry()
        scenario.countersign()
        barrier = threading.Barrier(2)
        get_verdict = tally.get_verdict

        def verdict(session, round_id, at):
            outcome = get_verdict(session, round_id, at)
            barrier.wait(10)  # both have counted (and read) before either writes
            return outcome

        def unlocked(session, model, key):
            return session.get(model, key, populate_existing=True)

        monkeypatch.setattr(tally, "get_verdict", verdict)
        for module in (freezing, answers):
            monkeypatch.setattr(module.db, "lock_row", unlocked)
        results = run_concurrently(scenario.freeze, lambda: scenario.withdraw(0, key=new_id()))
        assert not any(isinstance(result, Exception) for result in results), results


def test_signoff_sequence_and_key_are_unique_per_round_and_member(database):
    """The constraint prevents two sign-offs with the same sequence number, whatever the service code does."""
    constraints = {
        tuple(column.name for column in constraint.columns) for constraint in Signoff.__table__.constraints
    }
    assert ("round_id", "member_id", "sequence") in constraints
    assert ("round_id", "member_id", "key") in constraints
