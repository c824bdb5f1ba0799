"""Benchmark a sign-off against a bare INSERT, a verdict on 2,000 members, and a proof in a large log."""

import random
import tempfile
from collections.abc import Iterator
from contextlib import closing
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from flask import Flask

from deploy.loopback import Topology
from portal import db
from portal.audit import log, merkle
from portal.audit.models import LogEntry, LogNode
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.rehearsal import scenario
from portal.signoffs import service as signoffs
from portal.signoffs.quorum.evaluation import VoteChoice, Voter, evaluate_quorum, parse_rule
from tests.bench.measurement import Attempts, Row, time_interleaved
from tests.bench.query_counter import count_queries
from tests.faults.coalition import acting, build_coalition, open_node_app, open_portal

CONSENTS = {"text": True, "mandate": True, "naming": "public", "listing": "public", "corrections": True}
CATEGORIES = ("anime", "manga", "games")
CONDITIONS = (
    {"kind": "count", "at_least": 1_200},
    {"kind": "share", "at_least": "2/3", "of": "roll", "by": "members"},
    {"kind": "share", "at_least": "3/4", "of": "answered", "by": "members"},
    {"kind": "share", "at_least": "1/2", "of": "roll", "by": "weight"},
    *({"kind": "category_at_least", "category": category, "at_least": 300} for category in CATEGORIES),
    {"kind": "must_include", "members": ["m1", "m2", "m3"]},
    {"kind": "declines_at_most", "at_most": 100},
    {"kind": "works_at_least", "at_least": 500_000},
)


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Measure with both databases syncing to disk on every commit, as in production."""
    times, each = (1, 2) if trial else (7, 100)
    with tempfile.TemporaryDirectory(dir=folder) as name:
        with open_portal({"RENSHO_DATA": name, "RENSHO_SECRET_KEY": "x" * 40}) as app:
            db.run_migrations(db.get_database())
            yield _measure_signoff(app, "SQLite", times, each)
        yield from _measure_proof(Path(name), 1_000 if trial else 1_000_000)
    if not trial:
        with (
            tempfile.TemporaryDirectory(prefix="rensho-") as name,
            Topology(Path(name), ("web1", "web2"), "postgres", apart=False) as topology,
            open_node_app(topology) as app,
        ):
            yield _measure_signoff(app, "PostgreSQL", times, each)
    yield _measure_verdict(3 * times)


def _measure_signoff(app: Flask, name: str, times: int, each: int) -> Row:
    coalition = build_coalition(app.extensions["rensho-house"], companies=3)
    act = acting(coalition.signatories[0])
    shown = scenario.get_displayed_digests(db.read(signoffs.get_ballot, act, round_id=coalition.vote), act)
    sign = partial(
        db.run, signoffs.submit_signoff, act, round_id=coalition.vote, decision="approve", shown=shown
    )
    with closing(db.get_database().write.raw_connection()) as driver:

        def bare(statement: str) -> None:
            driver.execute(statement)
            driver.commit()

        bare("CREATE TABLE bare (said TEXT)")
        taken = time_interleaved(
            lambda: [sign(key=new_id(), consents=CONSENTS) for _ in range(each)],
            lambda: [bare("INSERT INTO bare VALUES ('approve')") for _ in range(each)],
            times=times,
        )
    ours, theirs = (Attempts([each / seconds for seconds in some.values], "/s") for some in taken)
    return Row(
        f"answers on {name}",
        ours,
        0.4,
        "one INSERT and COMMIT",
        theirs,
        at_least=True,
        limit="Recording an answer",
    )


def _measure_verdict(times: int) -> Row:
    chance = random.Random(1)
    roll = [
        Voter(f"m{number}", CATEGORIES[number % 3], 1 + number % 5, 500, {"en": f"Company {number}"})
        for number in range(2_000)
    ]
    votes = {
        voter.member_id: chance.choice([*VoteChoice, *[VoteChoice.approve] * 4]) for voter in roll[:1_700]
    }
    rule = parse_rule({"kind": "all", "of": list(CONDITIONS)})
    assert len(evaluate_quorum(rule, roll, votes).conditions) == 10
    (ours,) = time_interleaved(partial(evaluate_quorum, rule, roll, votes), times=times)
    return Row("quorum evaluation, 2,000 members, 10 conditions", ours, 0.005)


def _measure_proof(folder: Path, size: int) -> Iterator[Row]:
    database, act = db.Database(f"sqlite:///{folder / 'log.db'}"), system_actor(datetime.now(UTC))
    db.set_database(database)
    db.Base.metadata.create_all(database.write, [LogEntry.__table__, LogNode.__table__])
    root, signed = _fill_log(size), log.SignedCheckpoint(size, "", act.at)
    places, read = [0, *random.Random(1).sample(range(size), 20)], []

    def prove(place: int) -> log.TlogProof:
        return db.read(lambda session, _act: log.build_inclusion_proof(session, place, signed), act)

    for place in places:
        with count_queries() as counted:
            proof = prove(place)
        assert merkle.verify_inclusion(place, size, merkle.leaf_hash(b"%d" % place), proof.hashes, root)
        read.append(counted.rows - 1)  # Do not count the entry itself.
    taken = time_interleaved(*(partial(prove, place) for place in places), times=1, warm=False)
    db.set_database(None)
    database.dispose()
    work = f"inclusion proof in a log of {size:,}"
    yield Row(work, Attempts([attempts.middle for attempts in taken]), 0.005)
    yield Row(work, Attempts(read, "hashes read"), 20, limit="Log proofs")


def _fill_log(size: int) -> bytes:
    """Insert *size* numbered entries and their Merkle tree, and return its root."""
    entries = [b"%d" % place for place in range(size)]
    levels = [[merkle.leaf_hash(entry) for entry in entries]]
    while len(levels[-1]) > 1:
        levels.append(list(map(merkle.node_hash, levels[-1][::2], levels[-1][1::2])))
    same = {"kind": "bench:entry:made", "subject": "none", "at": "2026-01-01T00:00:00.000000Z"}
    with db.transaction() as session:
        columns = {"position": range(size), "entry": entries, "leaf": levels[0]}
        db.bulk_copy(
            session, LogEntry.__table__, columns | {name: [value] * size for name, value in same.items()}
        )
        for level, hashes in enumerate(levels):
            nodes = {"level": [level] * len(hashes), "place": range(len(hashes)), "hash": hashes}
            db.bulk_copy(session, LogNode.__table__, nodes)
    return merkle.compute_root(size, lambda level, place: levels[level][place])
