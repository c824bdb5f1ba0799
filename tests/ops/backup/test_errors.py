"""What is refused when a backup is put back, each with a sentence, and that nothing is left of it then."""

import json
import shutil
import zipfile
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from portal import db
from portal.audit import log
from portal.audit.log import LogInconsistentError
from portal.core.actor import system_actor
from portal.core.digest import digest_bytes
from portal.core.errors import PortalError
from portal.letters.installation import open_installation
from portal.ops.backup import create, dump, key_encryption, restore
from portal.ops.backup.archive import InvalidBackupError, create_backup_archive, open_backup_archive
from portal.ops.backup.restore import InconsistentBackupError
from tests.ops.backup.conftest import stamp

PASSPHRASE = "three words and some more"


def now():
    return system_actor(datetime.now(UTC))


def add(count: int) -> None:
    for number in range(count):
        db.run(lambda session, act, n=number: log.append(session, act, "a:thing:done", "x", {"n": n}), now())


@pytest.fixture
def backup(sqlite_database, house, tmp_path):
    """A log of five entries, keys and all."""
    stamp(sqlite_database)
    add(5)
    path = tmp_path / "a.backup"
    create.create_backup(path, now(), house=house, passphrase=PASSPHRASE)
    return path


def put_back(path, house, **kw):
    return restore.restore_backup(path, now(), house=house, **{"passphrase": PASSPHRASE, **kw})


def changed(path, name: str, change):
    """The backup with one part changed, and its manifest too, as somebody would who wants it to be believed."""
    with zipfile.ZipFile(path) as archive:
        parts = {one: archive.read(one) for one in archive.namelist()}
    manifest = json.loads(parts.pop("manifest.json"))
    parts[name] = change(parts[name])
    manifest["parts"][name] = digest_bytes(parts[name])
    with zipfile.ZipFile(path, "w") as archive:
        for one, data in {**parts, "manifest.json": json.dumps(manifest).encode()}.items():
            archive.writestr(one, data)


def test_without_the_keys_a_log_cannot_go_on(backup, house, empty):
    done = create.create_backup(backup, now(), house=house)
    there = empty("sqlite")
    with pytest.raises(PortalError, match="does not include the log’s keys"):
        put_back(backup, there)
    shutil.rmtree(there.settings.keys_dir)
    shutil.copytree(house.settings.keys_dir, there.settings.keys_dir)
    with pytest.raises(PortalError, match="needs the secret key that was in use"):
        put_back(backup, replace(house, settings=replace(there.settings, secret_key="s" * 40)))
    assert put_back(backup, open_installation(there.settings)).entries == done.entries


def test_an_installation_in_use_is_left_alone(backup, house):
    with pytest.raises(PortalError, match="already contains data"):
        put_back(backup, house)
    assert db.read(lambda session, _act: log.get_log_size(session), now()) == 5


def test_keys_need_their_passphrase_and_are_needed(backup, house, empty):
    there = empty("sqlite")
    with pytest.raises(PortalError, match="--keys"):
        put_back(backup, there, passphrase=None)
    with pytest.raises(PortalError, match="passphrase is incorrect"):
        put_back(backup, there, passphrase="another passphrase")
    with pytest.raises(PortalError, match="12 characters"):
        key_encryption.encrypt_key_files({}, "short")
    with zipfile.ZipFile(backup) as archive:
        seed = (house.settings.keys_dir / "log.seed").read_bytes().strip()
        assert not any(seed in archive.read(name) for name in archive.namelist())
    assert backup.stat().st_mode & 0o077 == 0
    assert put_back(backup, there).entries == 5


@pytest.mark.parametrize("damage", ["cut", "flipped", "no backup"])
def test_a_damaged_file_is_refused(backup, empty, damage):
    data = bytearray(backup.read_bytes())
    if damage == "flipped":
        with zipfile.ZipFile(backup) as archive:
            data[archive.getinfo("tables/log_entry.jsonl").header_offset + 200] ^= 1
    backup.write_bytes({"cut": data[:-100], "flipped": data, "no backup": b"a letter"}[damage])
    with pytest.raises(InvalidBackupError, match="damaged" if damage == "flipped" else "is incomplete"):
        put_back(backup, empty("sqlite"))
    assert dump.list_nonempty_tables(db.get_database()) == []


def test_a_database_behind_what_was_signed_is_refused(backup, house, empty):
    add(1)
    newest = db.run(log.sign_checkpoint, now(), key=house.log_key).text  # published, and in no backup
    there = empty("sqlite")
    with pytest.raises(LogInconsistentError, match="5 log entries, but a signed checkpoint covers 6"):
        put_back(backup, there, newest=newest)
    secret = (there.settings.keys_dir / "secret").read_text()
    with pytest.raises(LogInconsistentError):  # it is remembered by the keys
        put_back(backup, open_installation(replace(there.settings, secret_key=secret)))
    assert dump.list_nonempty_tables(db.get_database()) == []
    (there.settings.keys_dir / "checkpoint.last").unlink()  # for reading only, as docs/operations.md says
    assert put_back(backup, open_installation(replace(there.settings, secret_key=secret))).entries == 5


def test_a_changed_history_is_refused_and_taken_away_again(backup, empty):
    changed(backup, "tables/log_entry.jsonl", lambda data: data.replace(b'"x"', b'"y"', 1))
    with pytest.raises(InconsistentBackupError) as caught:
        put_back(backup, empty("sqlite"))
    assert "does not match its database row" in " ".join(map(str, caught.value.problems))
    assert dump.list_nonempty_tables(db.get_database()) == []


def test_two_backups_to_one_name_do_not_spoil_each_other(backup, house, empty):
    with create_backup_archive(backup) as (first, manifest):
        first.data("a", b"of the first")
        done = create.create_backup(backup, now(), house=house, passphrase=PASSPHRASE)
        assert put_back(backup, empty("sqlite")).entries == done.entries
        first.data("b", b"of the first")
        manifest["of"] = "the first"
    with open_backup_archive(backup) as last:
        assert last.manifest["of"] == "the first"
        assert last.data("b") == b"of the first"


def test_a_draft_is_not_written_through_a_link(backup, house, tmp_path):
    (tmp_path / "other").write_bytes(b"somebody's")
    backup.with_name(f".{backup.name}.part").symlink_to(tmp_path / "other")
    create.create_backup(backup, now(), house=house)
    assert (tmp_path / "other").read_bytes() == b"somebody's"


def test_nothing_is_at_the_place_of_a_backup_that_failed(backup, house, monkeypatch):
    before = backup.read_bytes()

    def full(*_: object):
        raise OSError(28, "No space left on device")

    monkeypatch.setattr("portal.ops.backup.dump.dump_table", full)
    with pytest.raises(OSError, match="No space"):
        create.create_backup(backup, now(), house=house)
    assert backup.read_bytes() == before
    assert not list(backup.parent.glob(".*.part"))
