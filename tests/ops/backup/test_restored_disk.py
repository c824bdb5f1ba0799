"""``rensho up`` is killed, and started a day later on an earlier copy of its folder."""

import os
import shutil
import signal
import sqlite3
import sys
import time
from contextlib import closing
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit import integrity, log, recovery
from portal.audit.hold import find_hold, is_recovery_due
from portal.config.environment import from_environment
from portal.letters import service as letters
from portal.letters.installation import open_installation
from portal.letters.verification import service as verification
from portal.letters.verification.verdict import VerificationStatus
from portal.ops.backup import restored_disk
from portal.signoffs.rounds.closing import close_round
from tests.support.actors import system_now
from tests.support.cli import build_environment, restoring_globals, run_command
from tests.support.queued_mail import list_mail
from tests.support.server_clock import shared_clock
from tests.support.servers import free_port, running_server
from tests.support.tiers import PATIENCE

pytestmark = pytest.mark.integration

PUBLIC = {"RENSHO_BASE_URL": "https://letters.association.example"}


def wait_until(condition):
    until = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < until
        time.sleep(0.1)


def list_checkpoints(origin):
    texts = db.fetch(lambda session: session.scalars(sa.text("SELECT text FROM log_checkpoint")).all())
    return {text for text in texts if text.startswith(origin + "\n")}


def is_log_signed():
    checkpoint = db.fetch(log.get_latest_checkpoint)
    return checkpoint is not None and checkpoint.size == db.fetch(log.get_log_size)


class Host:
    """A data folder, the portal that runs on it, and this process's connection to its database."""

    def __init__(self, folder):
        self.folder, self.data = folder, folder / "data"
        run_command(self.data, "init", **PUBLIC)
        self.settings = from_environment({"RENSHO_DATA": str(self.data), **PUBLIC})
        db.set_database(db.Database(self.settings.database_url))

    def run(self):
        command = [sys.executable, "-m", "tests.support.server_clock", str(self.folder / "clock"), "portal"]
        environment = build_environment(RENSHO_DATA=str(self.data), PORT=str(free_port()), **PUBLIC)
        arguments = ["up", "--workers", "1", "--host", "127.0.0.1"]
        return running_server([*command, *arguments], self.folder / "output", environment)

    def count_starts(self):
        return (self.folder / "output").read_text().count("Rensho is running")

    def copy_disk(self):
        copy = self.folder / "copy"
        shutil.copytree(self.data, copy, ignore=shutil.ignore_patterns("rensho.db*", "*.tmp", ".*"))
        with (
            closing(sqlite3.connect(self.data / "rensho.db")) as source,
            closing(sqlite3.connect(copy / "rensho.db")) as target,
        ):
            source.backup(target)

    def put_back_disk(self):
        db.get_database().dispose()
        shutil.rmtree(self.data)
        (self.folder / "copy").rename(self.data)

    def issue(self, scenario):
        """Close, countersign and number the letter, let the portal seal it, and return its reference."""
        staff = scenario.staff
        scenario.round = db.run(close_round, staff, round_id=scenario.round.id, answers_checked=True)
        scenario.countersign()
        installation = open_installation(self.settings)
        issue = scenario.reserve(installation, staff, accept_restored=True)
        wait_until(lambda: db.read(letters.get_issue, staff, issue.id).state == "sealed")
        wait_until(is_log_signed)
        edition = db.read(letters.get_issue, staff, issue.id).editions[0]
        self.last_pdf = installation.files.get(edition.file_digest)
        return issue.reference


def kill(process):
    children = Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()
    process.kill()
    process.wait()
    for child in children:  # The web server has a process group of its own.
        os.killpg(int(child), signal.SIGKILL)


def test_restored_disk_is_noticed_and_recovered(tmp_path, make_scenario):
    with restoring_globals(), shared_clock(tmp_path / "clock") as advance:
        host = Host(tmp_path)
        scenario = make_scenario(3, officers=1, at=system_now().at)
        scenario.open("1", deadline=system_now().at + timedelta(hours=20))
        scenario.sign(0)
        scenario.sign(1)
        origin = open_installation(host.settings).log_key.origin
        with host.run() as process:
            wait_until(is_log_signed)
            host.copy_disk()
            scenario.withdraw(1)
            lost_reference = host.issue(scenario)
            lost_history = list_checkpoints(origin)
            kill(process)
        host.put_back_disk()
        advance(timedelta(days=1))

        with host.run():
            size = db.fetch(find_hold).size
            wait_until(lambda: any("restored" in context["path"] for _to, context in list_mail("alert")))
            assert scenario.now().state == "open"  # Its deadline has passed.
            checked = verification.check_upload(host.last_pdf, installation=open_installation(host.settings))
            assert checked.verdict.finding is VerificationStatus.record_lost
            scenario.withdraw(1, at=system_now().at)
            db.run(restored_disk.confirm_rollback, system_now())
            wait_until(lambda: host.count_starts() == 2)
            assert not db.fetch(is_recovery_due)
            assert host.issue(scenario) != lost_reference
        assert all(
            text in lost_history or int(text.split("\n")[1]) <= size for text in list_checkpoints(origin)
        )

        advance(timedelta(days=1))
        with host.run():
            assert db.fetch(find_hold) is None
        assert len(db.fetch(recovery.list_recoveries)) == 1
        assert db.fetch(integrity.verify_log, open_installation(host.settings).log_key).is_intact


def test_start_resumes_a_recovery_that_was_killed_after_replacing_the_key(tmp_path, make_scenario):
    with restoring_globals(), shared_clock(tmp_path / "clock"):
        host = Host(tmp_path)
        make_scenario(1, officers=1, at=system_now().at)
        key = open_installation(host.settings).log_key
        db.run(log.sign_checkpoint, system_now(), key=key)
        db.run(restored_disk.confirm_rollback, system_now(), data_at=system_now().at - timedelta(days=1))
        recovery.replace_log_key(key, recovery.describe_logs(key, []))
        with host.run():
            assert [one.former[0].origin for one in db.fetch(recovery.list_recoveries)] == [key.origin]


def test_command_recovers_an_installation_with_separate_workers(tmp_path, make_scenario):
    with restoring_globals():
        host = Host(tmp_path)
        make_scenario(1, officers=1, at=system_now().at)
        assert run_command(host.data, "recover", **PUBLIC).returncode == 2
        assert run_command(host.data, "recover", "--to", "2020-01-02 03:04:05", **PUBLIC).returncode == 0
        (result,) = db.fetch(recovery.list_recoveries)
        assert result.backup_at == datetime(2020, 1, 2, 3, 4, 5, tzinfo=UTC)
