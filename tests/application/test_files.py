"""File clean-up and integrity checks. Every column that refers to a stored file must be marked as such."""

import re
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from portal.ops.backup.file_refs import list_referenced_digests, list_required_digests, verify_stored_files

pytestmark = pytest.mark.integration

AT = datetime.now(UTC)


def _find_digests_in_database() -> set[str]:
    """Return every digest in any column of any table."""
    digests: set[str] = set()
    with db.get_database().read.connect() as connection:
        for table in db.Base.metadata.tables:
            for row in connection.exec_driver_sql(f'SELECT * FROM "{table}"'):
                digests.update(re.findall(r"sha256:[0-9a-f]{64}", " ".join(str(value) for value in row)))
    return digests


@pytest.mark.parametrize("which", ["files", "passing"])
def test_every_stored_file_named_in_database_is_protected_from_cleanup(demo_app, which):
    installation = demo_app.extensions["rensho-installation"]
    store, where = (
        (installation.files, db.PERMANENT_FILES)
        if which == "files"
        else (installation.passing, db.TEMPORARY_FILES)
    )
    stored = {"sha256:" + file.name.replace("/", "") for file in store.backend.names()}
    referenced = db.read(list_referenced_digests, system_actor(AT), where=where)
    assert stored & _find_digests_in_database() <= referenced
    assert which == "passing" or stored & referenced  # The demo has at least the exhibits' files.


def test_file_cleanup_deletes_orphans_and_keeps_referenced_files(demo_app):
    installation = demo_app.extensions["rensho-installation"]
    orphan = installation.files.put(b"left by a request that was rejected")
    required = db.read(lambda session, _actor: list_required_digests(session), system_actor(AT))
    # Run only this job, because other tests share the installation.
    (cleanup,) = [
        job for job in demo_app.extensions["rensho-worker"]()._schedule if job.kind == "files.sweep"
    ]
    cleanup.handler(system_actor(AT + timedelta(days=3)), {})
    stored = {file.name for file in installation.files.backend.names()}
    assert f"{orphan[7:9]}/{orphan[9:]}" not in stored
    assert {f"{digest[7:9]}/{digest[9:]}" for digest in required} <= stored


def test_stored_file_check_reports_digest_of_corrupted_file(demo_app):
    installation = demo_app.extensions["rensho-installation"]
    actor = system_actor(AT)
    required = db.read(lambda session, _actor: list_required_digests(session), actor)
    (intact,) = verify_stored_files(required, installation.files)
    assert intact[0]
    assert isinstance(installation.files.backend, FolderBackend)
    digest = min(required)
    path = installation.files.backend.path / digest[7:9] / digest[9:]
    data = path.read_bytes()
    try:
        path.write_bytes(b"x" + data[1:])
        (finding,) = verify_stored_files(required, installation.files)
    finally:
        path.write_bytes(data)
    assert not finding[0]
    assert digest in str(finding[1])
    assert "damaged" in str(finding[1])


def test_doctor_command_reads_stored_files_outside_a_transaction(demo_app, monkeypatch):
    """Reading may take hours, and PostgreSQL ends a transaction that is idle for a minute."""
    get, open_connections = FileStore.get, []

    def recording_get(store, digest):
        open_connections.append(db.get_database().read.pool.checkedout())
        return get(store, digest)

    monkeypatch.setattr(FileStore, "get", recording_get)
    output = demo_app.test_cli_runner().invoke(args=["portal", "doctor"]).output
    assert "All stored files are present" in output
    assert set(open_connections) == {0}
