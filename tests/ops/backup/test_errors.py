"""A failed backup or restore gives a clear error and leaves nothing behind."""

import json
import shutil
import zipfile
from dataclasses import replace
from unittest.mock import Mock

import pytest

from portal import db
from portal.audit import log
from portal.audit.log import LogInconsistentError
from portal.core.digest import digest_bytes
from portal.core.errors import PortalError
from portal.letters.installation import open_installation
from portal.ops.backup import create, dump, key_encryption, restore
from portal.ops.backup.archive import InvalidBackupError, create_backup_archive, open_backup_archive
from portal.ops.backup.restore import InconsistentBackupError
from tests.support.actors import system_now
from tests.support.databases import stamp_revision

PASSPHRASE = "three words and some more"


def append_log_entries(count: int) -> None:
    for number in range(count):
        db.run(
            lambda session, actor, n=number: log.append(session, actor, "a:thing:done", "x", {"n": n}),
            system_now(),
        )


@pytest.fixture
def backup(sqlite_database, installation, tmp_path):
    """Return the path of a backup that has five log entries and the keys."""
    stamp_revision(sqlite_database)
    append_log_entries(5)
    path = tmp_path / "a.backup"
    create.create_backup(path, system_now(), installation=installation, passphrase=PASSPHRASE)
    return path


def restore_from(path, installation, **kw):
    return restore.restore_backup(
        path, system_now(), installation=installation, **{"passphrase": PASSPHRASE, **kw}
    )


def tamper_with_backup(path, name: str, change):
    """Change one part of the backup, and update the manifest to match, as a forger would."""
    with zipfile.ZipFile(path) as archive:
        parts = {part_name: archive.read(part_name) for part_name in archive.namelist()}
    manifest = json.loads(parts.pop("manifest.json"))
    parts[name] = change(parts[name])
    manifest["parts"][name] = digest_bytes(parts[name])
    with zipfile.ZipFile(path, "w") as archive:
        for part_name, data in {**parts, "manifest.json": json.dumps(manifest).encode()}.items():
            archive.writestr(part_name, data)


@pytest.mark.integration
def test_backup_without_keys_restores_only_with_the_original_keys_and_secret(
    backup, installation, create_empty_installation
):
    summary = create.create_backup(backup, system_now(), installation=installation)
    target = create_empty_installation("sqlite")
    with pytest.raises(PortalError, match="does not include the log’s keys"):
        restore_from(backup, target)
    shutil.rmtree(target.settings.keys_dir)
    shutil.copytree(installation.settings.keys_dir, target.settings.keys_dir)
    with pytest.raises(PortalError, match="needs the secret key that was in use"):
        restore_from(backup, replace(installation, settings=replace(target.settings, secret_key="x" * 40)))
    assert restore_from(backup, open_installation(target.settings)).entries == summary.entries


def test_data_written_just_before_the_server_stops_is_not_cleared(sqlite_database, installation, monkeypatch):
    db.run(log.sign_checkpoint, system_now(), key=installation.log_key)
    monkeypatch.setattr(restore.handover, "stop_server", lambda _settings: append_log_entries(1))
    with pytest.raises(PortalError, match="already contains data"):
        restore.clear_unused_installation(installation)
    assert db.fetch(log.get_log_size) == 1


def test_checkpoint_of_a_used_log_is_not_cleared(sqlite_database, installation):
    key = installation.log_key
    db.run(log.sign_checkpoint, system_now(), key=key)
    key.save_checkpoint(key.sign(5, bytes(32)))
    restore.clear_unused_installation(installation)
    assert key.read_last_checkpoint().size == 5


@pytest.mark.variation
def test_restore_into_an_installation_with_data_is_rejected(backup, installation):
    with pytest.raises(PortalError, match="already contains data"):
        restore_from(backup, installation)
    assert db.read(lambda session, _actor: log.get_log_size(session), system_now()) == 5


@pytest.mark.integration
def test_keys_in_a_backup_are_encrypted_and_need_the_passphrase_to_restore(
    backup, installation, create_empty_installation
):
    target = create_empty_installation("sqlite")
    with pytest.raises(PortalError, match="--keys"):
        restore_from(backup, target, passphrase=None)
    with pytest.raises(PortalError, match="passphrase is incorrect"):
        restore_from(backup, target, passphrase="another passphrase")
    with pytest.raises(PortalError, match="12 characters"):
        key_encryption.encrypt_key_files({}, "short")
    with zipfile.ZipFile(backup) as archive:
        seed = (installation.settings.keys_dir / "log.seed").read_bytes().strip()
        assert not any(seed in archive.read(name) for name in archive.namelist())
    assert backup.stat().st_mode & 0o077 == 0
    assert restore_from(backup, target).entries == 5


@pytest.mark.variation
@pytest.mark.parametrize("damage", ["cut", "flipped", "no backup"])
def test_damaged_backup_file_is_rejected(backup, create_empty_installation, damage):
    data = bytearray(backup.read_bytes())
    if damage == "flipped":
        with zipfile.ZipFile(backup) as archive:
            data[archive.getinfo("tables/log_entry.jsonl").header_offset + 200] ^= 1
    backup.write_bytes({"cut": data[:-100], "flipped": data, "no backup": b"a letter"}[damage])
    with pytest.raises(InvalidBackupError, match="damaged" if damage == "flipped" else "is incomplete"):
        restore_from(backup, create_empty_installation("sqlite"))
    assert dump.list_nonempty_tables(db.get_database()) == []


@pytest.mark.integration
def test_backup_older_than_a_signed_checkpoint_is_rejected(backup, installation, create_empty_installation):
    append_log_entries(1)
    newest = db.run(
        log.sign_checkpoint, system_now(), key=installation.log_key
    ).text  # Published, but in no backup.
    target = create_empty_installation("sqlite")
    with pytest.raises(LogInconsistentError, match="5 log entries, but a signed checkpoint covers 6"):
        restore_from(backup, target, newest=newest)
    secret = (target.settings.keys_dir / "secret").read_text()
    with pytest.raises(LogInconsistentError):  # The checkpoint is now stored with the keys.
        restore_from(backup, open_installation(replace(target.settings, secret_key=secret)))
    assert dump.list_nonempty_tables(db.get_database()) == []
    (target.settings.keys_dir / "checkpoint.last").unlink()  # For read-only use; see docs/operations.md.
    assert restore_from(backup, open_installation(replace(target.settings, secret_key=secret))).entries == 5


@pytest.mark.integration
def test_backup_with_an_altered_log_is_rejected_and_rolled_back(backup, create_empty_installation):
    tamper_with_backup(backup, "tables/log_entry.jsonl", lambda data: data.replace(b'"x"', b'"y"', 1))
    with pytest.raises(InconsistentBackupError) as caught:
        restore_from(backup, create_empty_installation("sqlite"))
    assert "does not match its database row" in " ".join(map(str, caught.value.problems))
    assert dump.list_nonempty_tables(db.get_database()) == []


@pytest.mark.integration
def test_concurrent_backups_to_one_path_do_not_corrupt_each_other(
    backup, installation, create_empty_installation
):
    with create_backup_archive(backup) as (first, manifest):
        first.data("a", b"of the first")
        summary = create.create_backup(backup, system_now(), installation=installation, passphrase=PASSPHRASE)
        assert restore_from(backup, create_empty_installation("sqlite")).entries == summary.entries
        first.data("b", b"of the first")
        manifest["of"] = "the first"
    with open_backup_archive(backup) as last:
        assert last.manifest["of"] == "the first"
        assert last.data("b") == b"of the first"


@pytest.mark.variation
def test_temporary_backup_file_is_not_written_through_a_symlink(backup, installation, tmp_path):
    (tmp_path / "other").write_bytes(b"somebody's")
    backup.with_name(f".{backup.name}.part").symlink_to(tmp_path / "other")
    create.create_backup(backup, system_now(), installation=installation)
    assert (tmp_path / "other").read_bytes() == b"somebody's"


def test_failed_backup_keeps_the_previous_file_and_leaves_no_partial_file(backup, installation, monkeypatch):
    before = backup.read_bytes()

    def raise_disk_full(*_: object):
        raise OSError(28, "No space left on device")

    monkeypatch.setattr("portal.ops.backup.dump.dump_table", raise_disk_full)
    with pytest.raises(OSError, match="No space"):
        create.create_backup(backup, system_now(), installation=installation)
    assert backup.read_bytes() == before
    assert not list(backup.parent.glob(".*.part"))


def test_backup_deletes_only_abandoned_partial_backups(tmp_path):
    abandoned, unrelated = tmp_path / ".rensho-monday.zip.abcd1234.part", tmp_path / ".film.abcd1234.part"
    for path in (abandoned, unrelated):
        path.write_bytes(b"PK")
    with create_backup_archive(tmp_path / "running.zip") as (writer, _):
        writer.data("keys", bytes(1 << 20))
        with create_backup_archive(tmp_path / "tuesday.zip"):
            pass
    assert not abandoned.exists()
    assert all(path.exists() for path in (unrelated, tmp_path / "running.zip", tmp_path / "tuesday.zip"))


@pytest.mark.variation
def test_backup_names_a_full_data_folder(backup, installation, monkeypatch):
    append_log_entries(1)
    monkeypatch.setattr("portal.audit.keys.write_file_atomically", Mock(side_effect=OSError(28, "No space")))
    with pytest.raises(PortalError, match=r"data folder.*No space") as raised:
        create.create_backup(backup, system_now(), installation=installation)
    assert str(installation.settings.data_dir) in str(raised.value)
