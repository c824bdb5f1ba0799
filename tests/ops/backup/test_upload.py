"""Restore a backup on the setup page: what is refused, and what is left after a failure."""

import io
import json
import zipfile
from dataclasses import replace
from datetime import UTC, datetime
from unittest.mock import Mock

import pytest

from portal import db
from portal.audit import log
from portal.core.actor import system_actor
from portal.core.digest import digest_bytes
from portal.core.errors import PortalError
from portal.letters.installation import open_installation
from portal.members.registry.service import find_association
from portal.members.setup.first_run import check_setup_link, create_setup_link
from portal.ops.backup import dump, handover, key_encryption, restore, rollback, upload
from portal.ops.backup.archive import BACKUP_FORMAT
from portal.ops.backup.create import create_backup
from portal.web.installation import INSTALLATION_KEY
from tests.support.app import create_test_app
from tests.support.databases import stamp_revision
from tests.support.factories import create_association
from tests.support.sessions import AccountBrowser

SYSTEM = system_actor(datetime.now(UTC))
PASSPHRASE = "three words and 合言葉"


class Site:
    """A portal that nobody has set up."""

    def __init__(self, folder):
        app = create_test_app(folder)
        self.browser, self.installation = AccountBrowser(app), app.extensions[INSTALLATION_KEY]
        self.settings = self.installation.settings
        self.token = db.run(create_setup_link, SYSTEM)
        self.path = f"/setup/{self.token}/restore"

    def send(self, data: bytes, status: int, passphrase: str = PASSPHRASE) -> str:
        file = (io.BytesIO(data), "mine.rensho")
        return self.browser.post(self.path, status, file=file, key_password=passphrase)

    def build_backup(self, parts=None, secret=None, **manifest) -> bytes:
        """Return an archive that passes the checks before a restore, unless the arguments spoil it."""
        keys = key_encryption.encrypt_key_files({"secret": b"unused"}, PASSPHRASE)
        parts = {"keys": keys, **(parts or {})}
        fingerprint = key_encryption.fingerprint_secret(secret or self.settings.secret_key, b"\0")
        manifest = {
            "format": BACKUP_FORMAT,
            "revision": db.migrations._get_head_revision(),
            "log": {"key": "another log’s key"},
            "secret": {"salt": "00", "fingerprint": fingerprint},
            "parts": {name: digest_bytes(data) for name, data in parts.items()},
        } | manifest
        file = io.BytesIO()
        with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as archive:
            for name, data in {**parts, "manifest.json": json.dumps(manifest)}.items():
                archive.writestr(name, data)
        return file.getvalue()


@pytest.fixture
def site(sqlite_database, tmp_path):
    stamp_revision(sqlite_database)
    return Site(tmp_path / "data")


@pytest.fixture
def pipe():
    with handover.accept_uploads() as reader:
        yield reader


def read_keys(settings):
    return {path.name: path.read_bytes() for path in settings.keys_dir.iterdir()}


@pytest.mark.usefixtures("pipe")
@pytest.mark.parametrize("is_set_up", [False, True])
def test_body_is_not_read_without_a_valid_setup_link(site, is_set_up):
    if is_set_up:
        create_association(language="en")
    body = io.BytesIO(b'--x\r\nContent-Disposition: form-data; name="file"; filename="a"\r\n\r\na\r\n--x--')
    response = site.browser.client.post(
        site.path if is_set_up else "/setup/wrong/restore",
        input_stream=body,
        content_type="multipart/form-data; boundary=x",
        headers={"Origin": "http://localhost"},
    )
    assert (response.status_code, body.tell()) == (404, 0)
    assert "This setup link has expired" in response.text


def test_bad_backups_are_explained_and_the_page_still_works(site, pipe, monkeypatch):
    monkeypatch.setattr(upload, "_get_free_bytes", lambda _settings: 3 << 20)
    good, keys = site.build_backup(), read_keys(site.settings)
    assert site.path in site.browser.get(f"/setup/{site.token}")
    assert "up to 1 MB" in site.browser.get(site.path)
    assert "form has expired" in site.browser.client.post(site.path, data={"key_password": PASSPHRASE}).text
    assert "passphrase is incorrect" in site.send(good, 422, "some other words")
    for data, message in (
        (good[:-30], "mine.rensho is not a Rensho backup, or is incomplete"),
        (site.build_backup(revision="9999"), "requires a newer version"),
        (site.build_backup(format="rensho/backup/2"), "requires a newer version"),
        (site.build_backup(secret="another secret"), "needs the secret key"),
        (site.build_backup(log=None), "could not be read"),
        (site.build_backup({"files/zeros": bytes(4 << 20)}), "needs 5 MB of disk space"),
    ):
        assert message in site.send(data, 422)
    assert "The backup is too large" in site.send(bytes(1 << 20), 413)
    assert (handover.receive_upload(pipe), read_keys(site.settings)) == (None, keys)

    assert "Restoring the backup" in site.browser.get(site.send(good, 303))
    assert "already being restored" in site.send(good, 422)
    assert handover.receive_upload(pipe).passphrase == PASSPHRASE
    files = [path for path in site.settings.data_dir.rglob("*") if path.is_file()]
    assert not any(b"three words" in path.read_bytes() for path in files)


@pytest.mark.variation
def test_page_names_the_command_if_another_server_runs_the_site(site):
    page = site.browser.get(site.path)
    assert "restore FILE --recover" in page
    assert 'type="file"' not in page


def test_restore_leaves_an_installation_that_was_set_up_meanwhile(site, pipe):
    site.send(site.build_backup(), 303)
    create_association(language="en")
    upload.restore_upload(site.installation, SYSTEM, handover.receive_upload(pipe).passphrase, Mock())
    assert db.read(find_association, SYSTEM) is not None
    assert "already contains data" in str(rollback.read_failure(site.settings))


@pytest.mark.variation
def test_failed_restore_puts_the_keys_back_and_the_page_says_why(site, pipe, monkeypatch):
    def recover(*_args, installation, passphrase):
        (installation.settings.keys_dir / "log.seed").write_text(passphrase)
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(upload, "recover_from_backup", recover)
    monkeypatch.setattr(db, "run_migrations", Mock())  # They are slow. The last test runs them.
    monkeypatch.setattr(dump, "load_table", Mock())
    keys, progress_path = read_keys(site.settings), site.send(site.build_backup(), 303)
    upload.restore_upload(site.installation, SYSTEM, handover.receive_upload(pipe).passphrase, Mock())
    assert read_keys(site.settings) == keys
    assert "No space left on device" in site.browser.get(site.browser.where(progress_path))
    site.send(site.build_backup(), 303)


def test_running_restore_and_another_database_are_not_undone(site, monkeypatch):
    monkeypatch.setattr(db, "run_migrations", lambda *_, **__: pytest.fail("the database was emptied"))
    rollback.begin_restore(site.settings)
    with rollback.lock_upload(site.settings, wait=True):
        assert not rollback.undo_interrupted_restore(site.settings)
    other = replace(site.settings, database_url=f"sqlite:///{site.settings.data_dir}/other.db")
    assert rollback.undo_interrupted_restore(other)


def test_column_name_cannot_change_the_statement(sqlite_database):
    with dump.begin_bulk_load(sqlite_database) as connection, pytest.raises(PortalError, match="damaged"):
        dump.load_table(connection, "job", [json.dumps(['id") --'])])


@pytest.mark.variation
@pytest.mark.integration
@pytest.mark.parametrize("kind", ["sqlite", "postgres"])
def test_late_failure_and_kill_are_undone_and_the_next_attempt_succeeds(
    sqlite_database, installation, create_empty_installation, tmp_path, monkeypatch, kind
):
    stamp_revision(sqlite_database)
    create_association(language="en")
    encrypt = key_encryption.encrypt_key_files
    monkeypatch.setattr(  # A name in the archive must not lead out of the keys folder.
        key_encryption, "encrypt_key_files", lambda files, words: encrypt(files | {"../out": b""}, words)
    )
    create_backup(tmp_path / "backup", SYSTEM, installation=installation, passphrase=PASSPHRASE)
    settings = replace(create_empty_installation(kind).settings, database_url=db.get_database().url)
    db.run_migrations(db.get_database())
    token, keys = db.run(create_setup_link, SYSTEM), read_keys(settings)

    def attempt():
        rollback.get_upload_path(settings).write_bytes((tmp_path / "backup").read_bytes())
        upload.restore_upload(open_installation(settings), SYSTEM, PASSPHRASE, Mock())

    def fail_with(error):
        def finish(*_args, installation):
            installation.files.put(b"a restored file")
            raise error

        return finish

    with monkeypatch.context() as patch:
        patch.setattr(restore, "finish_restore", fail_with(OSError(28, "No space left on device")))
        attempt()
        assert "No space left" in str(rollback.read_failure(settings))
        patch.setattr(restore, "finish_restore", fail_with(KeyboardInterrupt()))
        with pytest.raises(KeyboardInterrupt):
            attempt()
    assert rollback.undo_interrupted_restore(settings)
    assert "The server stopped" in str(rollback.read_failure(settings))
    db.read(check_setup_link, SYSTEM, token=token)
    assert (read_keys(settings), list(open_installation(settings).files.digests())) == (keys, [])

    attempt()
    assert not rollback.undo_interrupted_restore(settings)
    assert db.read(find_association, SYSTEM) is not None
    db.fetch(log.require_consistent, open_installation(settings).log_key)
    assert not (settings.data_dir / "out").exists()
