"""Download a backup in the browser, and restore it on an empty installation."""

import errno
import tempfile
from datetime import UTC, datetime, timedelta
from unittest.mock import Mock

import pytest

from portal import db
from portal.audit import log
from portal.core.actor import system_actor
from portal.core.errors import PortalError
from portal.core.permissions import Role
from portal.ops.backup import download, key_encryption
from portal.ops.backup.archive import open_backup_archive
from portal.ops.backup.recovery import recover_from_backup
from portal.ops.backup.restore import restore_backup
from portal.ops.system.records import Operation, get_records
from tests.support.app import client_of, create_test_app
from tests.support.client import submit
from tests.support.databases import stamp_revision
from tests.support.factories import PASSWORD, add_staff, create_association
from tests.support.issuing import carry_and_issue
from tests.support.ops.settings_pages import sign_in_as_administrator
from tests.support.sessions import restore_step_up

SYSTEM = system_actor(datetime.now(UTC))
PATH = "/settings/backup"
PASSPHRASE = "three words and 合言葉"
FIELDS = {"key_password": PASSPHRASE, "repeat_password": PASSPHRASE}


@pytest.fixture
def open_portal(sqlite_database, tmp_path):
    stamp_revision(sqlite_database)
    create_association(language="en", settings={"assurance": "standard"})
    add_staff("hana@alliance.example", Role.administrator, password=PASSWORD)
    return lambda **settings: sign_in_as_administrator(create_test_app(tmp_path / "data", **settings))


def list_requests():
    return db.read(log.list_log_entries, SYSTEM, kind="ops:backup:requested")


@pytest.mark.variation
@pytest.mark.both_databases
def test_downloaded_backup_restores_an_issued_letter(
    database, make_scenario, create_empty_installation, tmp_path
):
    stamp_revision(database)
    app = create_test_app(tmp_path / "data")
    now = datetime.now(UTC)
    scenario = make_scenario(3, officers=1, at=now)
    scenario.open("2/3", deadline=now + timedelta(days=14))
    carry_and_issue(scenario, app.extensions["rensho-installation"])
    response = submit(client_of(app, scenario.staff), PATH, **FIELDS)
    assert response.status_code == 200
    assert "no-store" in response.headers["Cache-Control"]
    path = tmp_path / "download.rensho"
    assert path.write_bytes(response.data) == response.content_length
    checkpoint = db.run(log.sign_checkpoint, SYSTEM, key=app.extensions["rensho-installation"].log_key).text

    target = create_empty_installation("sqlite" if database.is_sqlite else "postgres")
    with pytest.raises(PortalError, match="passphrase is incorrect"):
        restore_backup(path, SYSTEM, installation=target, passphrase="some other words")
    result = restore_backup(path, SYSTEM, installation=target, passphrase=PASSPHRASE, newest=checkpoint)
    assert (result.letters, result.missing, len(list_requests())) == (1, (), 1)


@pytest.mark.integration
def test_downloaded_backup_recovers_in_a_new_log(open_portal, create_empty_installation, tmp_path):
    path = tmp_path / "download.rensho"
    path.write_bytes(submit(open_portal().client, PATH, **FIELDS).data)
    target = create_empty_installation("sqlite")
    recover_from_backup(path, system_actor(datetime.now(UTC)), installation=target, passphrase=PASSPHRASE)
    assert len(list_requests()) == 1


@pytest.mark.variation
def test_download_requires_step_up_and_a_repeated_passphrase(open_portal):
    browser = open_portal()
    assert "12" in browser.post(PATH, 422, key_password="short", repeat_password="short")
    assert "do not match" in browser.post(PATH, 422, key_password=PASSPHRASE, repeat_password="a typo")
    restore_step_up(browser.client.application)
    html = browser.post(PATH, 422, **FIELDS)
    assert "Confirm your identity to continue" in html
    assert PASSPHRASE not in html
    assert not list_requests()
    assert submit(browser.client, PATH, **FIELDS, password=PASSWORD, form_id="1" * 32).data.startswith(b"PK")
    assert ".rensho" in browser.get("/settings/status")


@pytest.mark.variation
def test_administrator_cannot_override_the_configured_passphrase(open_portal, tmp_path):
    browser = open_portal(backup_passphrase="known to the operator")
    assert "key_password" not in browser.get(PATH)
    path = tmp_path / "download.rensho"
    path.write_bytes(submit(browser.client, PATH, **FIELDS).data)
    with open_backup_archive(path) as backup:
        assert "log.seed" in key_encryption.decrypt_key_files(backup.data("keys"), "known to the operator")


def test_interrupted_or_failed_download_leaves_no_file_or_record(open_portal, tmp_path, monkeypatch):
    browser = open_portal()
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    (tmp_path / ".rensho-backup-killed.abcd1234.part").write_bytes(b"PK")
    submit(browser.client, PATH, **FIELDS).close()
    monkeypatch.setattr(download, "create_backup", Mock(side_effect=OSError(errno.ENOSPC, "No space left")))
    assert "No space left" in browser.post(PATH, 422, **FIELDS)
    assert Operation.manual_backup not in db.read(get_records, SYSTEM)
    assert not list(tmp_path.glob("*rensho-backup-*"))
