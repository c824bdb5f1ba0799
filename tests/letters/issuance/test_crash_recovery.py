"""The process that issues a letter is killed (SIGKILL) at every step from *reserve* to *registered*.

After the next start there is one registered letter for each edition, whole and checkable, whatever was half-done.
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
from portal.letters.verification.verifier import verify_bytes
from portal.notifications import delivery, mailer
from tests.letters.crash_script import run_until_crash
from tests.letters.seal_examples import render_stub_pdf
from tests.letters.world import open_test_installation
from tests.support.tiers import SOAK


@pytest.fixture
def carried(database, stage_of):
    """A letter that only has to be issued."""
    stage = stage_of(3, officers=1)
    stage.open("2/3")
    stage.carry(0, 1)
    stage.countersign()
    return stage


@pytest.fixture
def copy_of(database, request, tmp_path):
    """Copies of the database as it is now, one for each kill; none is in use when a process is forked."""
    url = database.url
    database.dispose()  # SQLite writes all of it into the one file
    copies = []

    def make():
        if database.is_sqlite:
            path = tmp_path / f"{new_id()}.db"
            shutil.copyfile(sa.make_url(url).database, path)
            return f"sqlite:///{path}"
        copies.append("t" + new_id())
        admin, own = request.getfixturevalue("postgres_admin"), sa.make_url(url).database
        admin.exec_driver_sql(f"CREATE DATABASE {copies[-1]} TEMPLATE {own} STRATEGY FILE_COPY")
        return request.getfixturevalue("postgres_cluster") % copies[-1]

    yield make
    for name in copies:
        request.getfixturevalue("postgres_admin").exec_driver_sql(f"DROP DATABASE {name} WITH (FORCE)")


def sealing_worker(house):
    """The portal's worker without its periodic work, which another process may do as well."""
    worker = app.make_worker(house)
    worker._schedule = ()
    return worker


def issue(url, house, stage):
    """From *reserve* to a letter with its proof."""
    database = db.Database(url)
    db.set_database(database)
    db.run(issuance.reserve_issue, stage.staff, letter_id=stage.letter_id, house=house)
    while sealing_worker(house).run_once(stage.staff.at):
        pass
    db.run(log.sign_checkpoint, stage.staff, key=house.log_key)
    database.dispose()


def after_the_next_start(url, house, stage):
    """What is wrong once the portal runs again, and staff press "issue" again where the first press was lost."""
    at = stage.staff.at + queue.LEASE + timedelta(seconds=1)
    database = db.Database(url)
    db.set_database(database)
    try:
        log_problems = db.read(
            lambda session, _act: integrity.verify_log(session, house.log_key), system_actor(at)
        ).problems
        db.run(issuance.reserve_issue, stage.staff, letter_id=stage.letter_id, house=house)
        while sealing_worker(house).run_once(at):
            pass
        db.run(log.sign_checkpoint, system_actor(at), key=house.log_key)
        return [
            *map(str, log_problems),
            *db.read(lambda session, _act: list(wrong_in(session, house)), system_actor(at)),
        ]
    finally:
        database.dispose()


def wrong_in(session, house):
    issues = session.scalars(sa.select(Issue)).all()
    kinds = session.scalars(sa.select(LogEntry.kind).where(LogEntry.kind.startswith("letters:letter:"))).all()
    if [(one.state, one.reference) for one in issues] != [(IssueState.sealed, "FCA-2026-0001")]:
        yield f"the letters are {[(one.state.value, one.reference) for one in issues]}"
    if sorted(kinds) != ["letters:letter:issued", "letters:letter:reserved"]:
        yield f"the log has {kinds}"
    editions = session.scalars(sa.select(Edition)).all()
    if sorted(one.edition for one in editions) != ["addressee", "public"]:
        yield f"the editions are {[one.edition for one in editions]}"
    proof = log.find_inclusion_proof(session, issuance.ISSUED_ENTRY_KIND, issues[0].id) if issues else None
    for one in editions:
        verdict = verify_bytes(
            house.files.get(one.file_digest), certificate_pem=house.sealer.pem(),
            log_vkey=house.log_key.vkey, proof_text=proof.text() if proof else None, render=render_stub_pdf,
        )  # fmt: skip
        if not verdict.genuine:
            yield f"{one.edition}: {[str(step.sentence) for step in verdict.steps if step.name in verdict.failed]}"
    yield from map(str, integrity.verify_log(session, house.log_key).problems)


@pytest.fixture
def killed_at(carried, copy_of, tmp_path, monkeypatch):
    """Issues the letter in a process that is killed at a moment; gives what is wrong after the next start."""
    monkeypatch.setattr(
        issuance, "render_letter_pdf", render_stub_pdf
    )  # what is on the pages is not the question here
    # A seal that is valid at the time of the stage.
    p12 = make_self_made_ca(tmp_path, "Fictional Content Association", passphrase="open", at=carried.staff.at)
    sealer = load_sealer(p12, "open")

    def kill(moment):
        house = replace(open_test_installation(tmp_path / new_id()), sealer=sealer)
        mailer.configure_mailer(delivery.create_mailer(house.settings))
        url = copy_of()
        killed, told = run_until_crash(lambda: issue(url, house, carried), moment)
        return killed, told, after_the_next_start(url, house, carried)

    return kill


@pytest.mark.slow
def test_one_letter_whenever_the_process_is_killed(killed_at):
    killed, number, wrong = killed_at(None)
    assert (killed, wrong) == (False, [])
    last = int(number)
    assert last > 30
    kills = []
    # To the end, wherever that is: a folder that is there already is not made, so the number varies by a few.
    for moment in count(1) if SOAK else range(last // 8, last - 4, last // 4):
        killed, told, wrong = killed_at(moment)
        if not killed:
            break
        kills.append(told)
        assert wrong == [], f"killed at moment {moment} of about {last}: {told}"
    print(len(kills), *kills, sep="\n")
    assert len(kills) >= (last - 4 if SOAK else 4)


def test_without_one_transaction_a_letter_would_be_half_registered(killed_at, monkeypatch):
    """The guard taken out: the editions are committed before the log has its entry, and there the process dies."""
    append, parent = log.append, os.getpid()

    def later(session, act, kind, *arguments):
        if kind == issuance.ISSUED_ENTRY_KIND and os.getpid() != parent:
            session.commit()
            os.kill(os.getpid(), signal.SIGKILL)
        return append(session, act, kind, *arguments)

    monkeypatch.setattr(log, "append", later)
    killed, _, wrong = killed_at(None)
    assert killed
    assert "the log has ['letters:letter:reserved']" in wrong
