"""Scheduled backups: timing, retention, failures, and the copy of the checkpoint."""

import errno
import stat
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.audit import log
from portal.audit.keys import load_or_make_signer
from portal.config.environment import from_environment
from portal.config.variables import InvalidSettingError
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.jobs import queue
from portal.jobs.registry import JobRegistry, Lane
from portal.letters.installation import open_installation as reopen_installation
from portal.members.registry.service import set_association
from portal.ops import jobs
from portal.ops.backup import checkpoint_copy, ownership, recovery, restored_disk, schedule
from portal.ops.backup.archive import open_backup_archive
from portal.ops.monitoring.checks import Level, check_backups
from portal.worker import make_workers
from tests.support.databases import stamp_revision
from tests.support.installations import open_test_installation

pytestmark = pytest.mark.both_databases

NOON = datetime(2027, 3, 1, 3, tzinfo=UTC)  # In Tokyo.
DAY, HOUR = timedelta(days=1), timedelta(hours=1)
PASSPHRASE = "three words and some more"


@pytest.fixture
def folder(tmp_path):
    return tmp_path / "backups"


@pytest.fixture
def installation(sqlite_database, tmp_path, folder):
    stamp_revision(sqlite_database)
    return open_installation(tmp_path, folder)


def open_installation(tmp_path, folder, *, is_set_up=True):
    if is_set_up:
        details = {"names": {"en": "Association"}, "address": {}, "contact": "office@fca.example"}
        db.run(set_association, system_actor(NOON), code="FCA", **details)
    return open_test_installation(
        tmp_path / "data", backup_dir=folder, backup_keep=2, backup_passphrase=PASSPHRASE
    )


def with_settings(installation, **changes):
    return replace(installation, settings=replace(installation.settings, **changes))


def run_worker(installation, at, lane=Lane.backup):
    """Poll once with a new worker."""
    registry = JobRegistry()
    jobs.register_jobs(registry, installation)
    registry.create_worker(lane).run_once(at)


def list_backups(folder):
    return sorted(folder.glob("*.rensho"))


def report(installation, at, level):
    """Return the messages of the backup checks at *level*, joined into one string."""
    findings = check_backups(installation.settings, system_actor(at))
    return " ".join(str(finding.message) for finding in findings if finding.level is level)


def extend_log(installation):
    """Append a log entry, and return the text of the new signed checkpoint."""
    actor = system_actor(NOON)
    db.run(log.append, actor, "backup:test:happened", new_id(), {})
    return db.run(log.sign_checkpoint, actor, key=installation.log_key).text


@pytest.mark.variation
def test_worker_backs_up_once_a_night_and_catches_up_after_downtime(database, tmp_path, folder):
    stamp_revision(database)
    installation = open_installation(tmp_path, folder)
    for hours in (0, 0, 1, 14.9, 15, 16, 24 * 5):
        run_worker(with_settings(installation, backup_keep=14), NOON + hours * HOUR)
    times = [path.stem.rpartition("-")[2] for path in list_backups(folder)]
    assert times == ["20270301T030000Z", "20270301T180000Z", "20270306T030000Z"]
    assert not report(installation, NOON + 5 * DAY, Level.error)


def test_restart_on_an_empty_disk_writes_no_backup(sqlite_database, tmp_path, folder):
    stamp_revision(sqlite_database)
    installation = open_installation(tmp_path, folder, is_set_up=False)
    run_worker(installation, NOON)
    assert not list_backups(folder)
    assert not report(installation, NOON + DAY, Level.error)


@pytest.mark.variation
def test_nightly_backup_time_follows_the_time_zone(installation):
    settings = replace(installation.settings, timezone="Europe/Berlin")
    summer = system_actor(datetime(2027, 3, 28, 12, tzinfo=UTC))  # The clocks changed that night.
    assert db.read(schedule.get_last_backup_time, summer, settings=settings) == summer.at.replace(hour=1)


@pytest.mark.variation
def test_backup_is_private_and_includes_the_keys(installation, folder):
    run_worker(installation, NOON)
    (path,) = list_backups(folder)
    assert [stat.S_IMODE(entry.stat().st_mode) for entry in (folder, path)] == [0o700, 0o600]
    with open_backup_archive(path) as backup:
        assert "keys" in backup.manifest["parts"]
    without_keys = with_settings(installation, backup_passphrase="")
    assert not report(without_keys, NOON, Level.warning)  # On the same disk, keys would not help.


@pytest.mark.variation
def test_retention_deletes_only_this_installations_scheduled_backups(installation, folder):
    run_worker(installation, NOON)
    (first,) = list_backups(folder)
    others = [
        folder / "manual.rensho",
        folder / "rensho-000000000000-20200101T000000Z.rensho",
        first.with_name(f"{first.stem} copy.rensho"),
    ]
    for path in others:
        path.touch()
    run_worker(installation, NOON + DAY)
    assert first.exists()
    run_worker(installation, NOON + 2 * DAY)
    assert not first.exists()
    assert all(path.exists() for path in others)
    assert len(list_backups(folder)) == len(others) + 2


@pytest.mark.integration
@pytest.mark.parametrize("fault", ["full disk", "damaged"])
def test_failed_scheduled_backup_deletes_nothing_and_is_reported_and_retried(
    installation, folder, monkeypatch, fault
):
    installation = with_settings(installation, backup_keep=1)
    run_worker(installation, NOON)
    before, create = list_backups(folder), schedule.create_backup

    def create_with_fault(path, *args, **kwargs):
        summary = create(path, *args, **kwargs)
        if fault == "full disk":
            raise OSError(errno.ENOSPC, "No space left on device")
        path.write_bytes(path.read_bytes()[:-100])
        return summary

    with monkeypatch.context() as patch:
        patch.setattr(schedule, "create_backup", create_with_fault)
        run_worker(installation, NOON + DAY)
    run_worker(installation, NOON + DAY + HOUR / 4)
    assert list_backups(folder) == before
    assert not list(folder.glob(".*unverified*"))
    assert "backup failed" in report(installation, NOON + DAY, Level.error)
    run_worker(installation, NOON + DAY + HOUR)
    assert len(list_backups(folder)) == 1
    assert list_backups(folder) != before
    assert not report(installation, NOON + DAY + HOUR, Level.error)


@pytest.mark.variation
def test_incomplete_backup_does_not_replace_older_ones(installation, folder, monkeypatch):
    installation = with_settings(installation, backup_keep=1)
    run_worker(installation, NOON)
    missing = frozenset({"sha256:" + "0" * 64})
    monkeypatch.setattr("portal.ops.backup.create.list_required_digests", lambda _session: missing)
    run_worker(installation, NOON + DAY)
    assert len(list_backups(folder)) == 2
    assert "1 missing or damaged file" in report(installation, NOON + DAY, Level.error)


def test_second_worker_does_not_start_while_a_backup_runs(installation, folder, monkeypatch):
    create, calls = schedule.create_backup, []

    def start_second_backup(*args, **kwargs):
        calls.append(args)
        if len(calls) == 1:
            schedule.run_scheduled_backup(installation, folder, system_actor(NOON + HOUR))
        return create(*args, **kwargs)

    monkeypatch.setattr(schedule, "create_backup", start_second_backup)
    run_worker(installation, NOON)
    assert len(calls) == len(list_backups(folder)) == 1


def test_backup_is_overdue_six_hours_after_its_time(installation):
    assert not report(installation, NOON, Level.warning)
    assert not report(installation, NOON, Level.error)
    run_worker(installation, NOON)
    assert not report(installation, NOON + 20 * HOUR, Level.error)
    assert "overdue" in report(installation, NOON + 21 * HOUR, Level.error)
    assert not report(with_settings(installation, backup_dir=None), NOON + 21 * HOUR, Level.error)


def test_unfinished_backup_is_reported_unless_the_portal_was_stopped(installation):
    def start_backup(at):
        db.run(schedule._claim_attempt, system_actor(at), settings=installation.settings)

    run_worker(installation, NOON)
    start_backup(NOON + DAY)
    start_backup(NOON + 5 * DAY)
    assert not report(installation, NOON + 5 * DAY, Level.error)
    start_backup(NOON + 5 * DAY + 4 * HOUR)  # It keeps killing its worker.
    assert "has not finished" in report(installation, NOON + 5 * DAY + 7 * HOUR, Level.error)
    later = system_actor(NOON + 6 * DAY)
    assert "worker is running" in report(installation, later.at, Level.error)
    db.run(queue.claim_periodic_slot, later, kind=schedule.BACKUP_JOB, slot=later.at, owner="hanging")
    assert "has not finished" in report(installation, later.at, Level.error)


@pytest.mark.parametrize(
    ("shares_disk", "was_restored", "kept"), [(True, False, [1]), (True, True, [1]), (False, False, [0, 1])]
)
def test_recovery_deletes_only_its_own_older_backups_on_the_data_disk(
    installation, folder, monkeypatch, shares_disk, was_restored, kept
):
    monkeypatch.setattr(schedule, "is_on_data_disk", lambda *_args: shares_disk)
    if was_restored:
        db.run(log.append, system_actor(NOON), ownership.RESTORED_LOG_KIND, new_id(), {})
    run_worker(installation, NOON)
    run_worker(installation, NOON + DAY)
    former, foreign = list_backups(folder), folder / "rensho-000000000000-20200101T000000Z.rensho"
    foreign.touch()
    actor = system_actor(NOON + DAY + HOUR)
    db.run(restored_disk.confirm_rollback, actor, data_at=NOON + HOUR)
    recovery.recover_in_place(actor, installation=installation)
    installation = reopen_installation(installation.settings)
    for day in (2, 3, 4):
        run_worker(installation, NOON + day * DAY)
    assert [index for index, path in enumerate(former) if path.exists()] == kept
    assert foreign.exists()
    assert len(list_backups(folder)) == len(kept) + 3


def test_backup_and_checkpoint_copy_jobs_get_their_own_workers(installation):
    base_workers = make_workers(with_settings(installation, backup_dir=None))
    added = make_workers(installation)[len(base_workers) :]
    assert [list(worker._handlers) for worker in added] == [["backup.create"], ["backup.copy_checkpoint"]]


def test_checkpoint_copy_in_the_backup_folder_is_updated_as_the_log_grows(installation, folder):
    for minute in range(2):
        checkpoint = extend_log(installation)
        run_worker(installation, NOON + timedelta(minutes=minute), Lane.checkpoint_copy)
        assert (folder / "checkpoint.last").read_text() == checkpoint
    assert not checkpoint_copy.is_copy_due(folder, system_actor(NOON))
    assert [path.name for path in folder.iterdir()] == ["checkpoint.last"]


def test_checkpoint_of_another_log_is_preserved_in_the_backup_folder(installation, folder, tmp_path):
    foreign = load_or_make_signer(tmp_path / "lost/log.seed", installation.log_key.origin).sign(9, bytes(32))
    folder.mkdir()
    (folder / "checkpoint.last").write_text(foreign)
    checkpoint = extend_log(installation)
    run_worker(installation, NOON, Lane.checkpoint_copy)
    assert (folder / "checkpoint.last").read_text() == checkpoint
    assert [path.read_text() for path in folder.glob("checkpoint.*.old")] == [foreign]


@pytest.mark.parametrize("size", [1, 9])
def test_checkpoint_that_the_log_does_not_extend_is_not_overwritten(installation, folder, size):
    path, signed = folder / "checkpoint.last", installation.log_key.sign(size, bytes(32))
    folder.mkdir()
    path.write_text(signed)
    extend_log(installation)
    extend_log(installation)
    run_worker(installation, NOON, Lane.checkpoint_copy)
    assert path.read_text() == signed
    assert "could not be copied" in report(installation, NOON, Level.error)
    path.unlink()
    run_worker(installation, NOON + HOUR, Lane.checkpoint_copy)
    assert not report(installation, NOON + HOUR, Level.error)


@pytest.mark.parametrize(("name", "value"), [("KEEP", "0"), ("KEEP", "all"), ("PASSPHRASE", "tiny-one")])
def test_invalid_backup_settings_are_rejected(tmp_path, name, value):
    env = {"RENSHO_DATA": str(tmp_path), "RENSHO_BACKUP_DIR": str(tmp_path), f"RENSHO_BACKUP_{name}": value}
    with pytest.raises(InvalidSettingError, match=f"RENSHO_BACKUP_{name}") as error:
        from_environment(env)
    assert "tiny-one" not in str(error.value)
