"""The issuing process is killed (SIGKILL) at every step from reserving to registering.

After a restart, each edition is registered exactly once and is complete and verifiable.
"""

import os
import shutil
import signal
from dataclasses import replace
from datetime import timedelta
from itertools import count

import pytest
import sqlalchemy as sa

from portal import app, db
from portal.audit import integrity, log
from portal.audit.models import LogEntry
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.jobs import queue
from portal.letters.issuance import service as issuance
from portal.letters.models import Edition, Issue, IssueState
from portal.letters.seal.signer import load_sealer, make_self_made_ca
from portal.notifications import delivery, mailer
from tests.letters.crash_script import run_until_crash
from tests.support.installations import open_test_installation
from tests.support.letters.seal_examples import render_stub_pdf
from tests.support.tiers import SOAK
from tests.support.verification import verify_bytes


@pytest.fixture
def carried(database, make_scenario):
    """Return a scenario whose letter is ready to issue."""
    scenario = make_scenario(3, officers=1)
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    return scenario


@pytest.fixture
def copy_database(database, request, tmp_path):
    """Return a function that copies the database for each kill. No copy is open when a process forks."""
    url = database.url
    database.dispose()  # SQLite then moves its write-ahead log into the database file.
    copies = []

    def make():
        if database.is_sqlite:
            path = tmp_path / f"{new_id()}.db"
            shutil.copyfile(sa.make_url(url).database, path)
            return f"sqlite:///{path}"
        copies.append("t" + new_id())
        admin, template = request.getfixturevalue("postgres_admin"), sa.make_url(url).database
        admin.exec_driver_sql(f"CREATE DATABASE {copies[-1]} TEMPLATE {template} STRATEGY FILE_COPY")
        return request.getfixturevalue("postgres_cluster") % copies[-1]

    yield make
    for name in copies:
        request.getfixturevalue("postgres_admin").exec_driver_sql(f"DROP DATABASE {name} WITH (FORCE)")


def sealing_worker(installation):
    """Return the portal's worker without its periodic jobs, which another process may also run."""
    worker = app.make_worker(installation)
    worker._schedule = ()
    return worker


def issue(url, installation, scenario):
    """Reserve and seal the letter, then sign a checkpoint."""
    database = db.Database(url)
    db.set_database(database)
    scenario.reserve(installation)
    while sealing_worker(installation).run_once(scenario.staff.at):
        pass
    db.run(log.sign_checkpoint, scenario.staff, key=installation.log_key)
    database.dispose()


def restart_and_check(url, installation, scenario):
    """Restart, issue again in case the first request was lost, and return the problems found."""
    at = scenario.staff.at + queue.LEASE + timedelta(seconds=1)
    database = db.Database(url)
    db.set_database(database)
    try:
        log_problems = db.read(
            lambda session, _actor: integrity.verify_log(session, installation.log_key), system_actor(at)
        ).problems
        scenario.reserve(installation)
        while sealing_worker(installation).run_once(at):
            pass
        db.run(log.sign_checkpoint, system_actor(at), key=installation.log_key)
        return [
            *map(str, log_problems),
            *db.read(lambda session, _actor: list(find_problems(session, installation)), system_actor(at)),
        ]
    finally:
        database.dispose()


def find_problems(session, installation):
    issues = session.scalars(sa.select(Issue)).all()
    kinds = session.scalars(sa.select(LogEntry.kind).where(LogEntry.kind.startswith("letters:letter:"))).all()
    if [(row.state, row.reference) for row in issues] != [(IssueState.sealed, "FCA-2026-0001")]:
        yield f"the letters are {[(row.state.value, row.reference) for row in issues]}"
    if sorted(kinds) != ["letters:letter:issued", "letters:letter:reserved"]:
        yield f"the log has {kinds}"
    editions = session.scalars(sa.select(Edition)).all()
    if sorted(row.edition for row in editions) != ["addressee", "public"]:
        yield f"the editions are {[row.edition for row in editions]}"
    proof = log.find_inclusion_proof(session, issuance.ISSUED_ENTRY_KIND, issues[0].id) if issues else None
    for row in editions:
        verdict = verify_bytes(
            installation.files.get(row.file_digest),
            certificate_pem=installation.sealer.pem(),
            log_vkey=installation.log_key.vkey,
            proof_text=proof.text() if proof else None,
            render=render_stub_pdf,
        )
        if not verdict.genuine:
            yield f"{row.edition}: {[str(step.message) for step in verdict.steps if step.name in verdict.failed]}"
    yield from map(str, integrity.verify_log(session, installation.log_key).problems)


@pytest.fixture
def killed_at(carried, copy_database, tmp_path, monkeypatch):
    """Return a function that kills an issuing process at a given step and reports problems after a restart."""
    monkeypatch.setattr(issuance, "render_letter_pdf", render_stub_pdf)  # page content is irrelevant here
    # A seal that is valid at the scenario's time.
    p12 = make_self_made_ca(tmp_path, "Fictional Content Association", passphrase="open", at=carried.staff.at)
    sealer = load_sealer(p12, "open")

    def kill(point):
        installation = replace(open_test_installation(tmp_path / new_id()), sealer=sealer)
        mailer.configure_mailer(delivery.create_mailer(installation.settings))
        url = copy_database()
        killed, report = run_until_crash(lambda: issue(url, installation, carried), point)
        return killed, report, restart_and_check(url, installation, carried)

    return kill


@pytest.mark.integration
@pytest.mark.slow
def test_exactly_one_letter_is_issued_after_a_crash_at_any_step(killed_at):
    killed, number, problems = killed_at(None)
    assert (killed, problems) == (False, [])
    last = int(number)
    assert last > 30
    kills = []
    # Run until the process survives. Existing folders are not created again, so the step count varies slightly.
    for point in count(1) if SOAK else range(last // 8, last - 4, last // 4):
        killed, report, problems = killed_at(point)
        if not killed:
            break
        kills.append(report)
        assert problems == [], f"killed at moment {point} of about {last}: {report}"
    print(len(kills), *kills, sep="\n")
    assert len(kills) >= (last - 4 if SOAK else 4)


@pytest.mark.integration
def test_crash_check_detects_editions_committed_without_their_log_entry(killed_at, monkeypatch):
    """Control: commit the editions before the log entry, then kill the process."""
    append, parent = log.append, os.getpid()

    def commit_and_die(session, actor, kind, *arguments):
        if kind == issuance.ISSUED_ENTRY_KIND and os.getpid() != parent:
            session.commit()
            os.kill(os.getpid(), signal.SIGKILL)
        return append(session, actor, kind, *arguments)

    monkeypatch.setattr(log, "append", commit_and_die)
    killed, _, problems = killed_at(None)
    assert killed
    assert "the log has ['letters:letter:reserved']" in problems
