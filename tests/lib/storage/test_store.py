"""The content-addressed file store, in a folder and a bucket: atomic writes, verified reads and cleanup."""

import os
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta

import pytest
from flask import Flask
from flask_babel import Babel

from portal.core.actor import system_actor
from portal.core.digest import digest_bytes
from portal.core.errors import NotFound
from portal.core.permissions import Role
from portal.lib.storage.backend import FolderBackend, StorageUnavailableError
from portal.lib.storage.pending_uploads import PendingUploadStore
from portal.lib.storage.store import ORPHAN_MIN_AGE, QUARANTINE_PERIOD, FileStore
from portal.web import responses
from tests.lib.storage import s3
from tests.support.actors import make_actor
from tests.support.installations import open_test_installation

NOW = datetime.now(UTC)  # Set at import, which may be hours before a test starts.
AFTER_QUARANTINE = NOW + ORPHAN_MIN_AGE + QUARANTINE_PERIOD + timedelta(days=1)


@pytest.fixture(scope="module")
def bucket() -> Iterator[str]:
    with s3.run_minio() as url:
        yield url


@pytest.fixture(params=["folder", pytest.param("bucket", marks=pytest.mark.integration)])
def store(request, tmp_path) -> FileStore:
    if request.param == "folder":
        return FileStore(FolderBackend(tmp_path / "a" / "files"))
    backend = s3.open_test_bucket(request.getfixturevalue("bucket"))
    return FileStore(backend.below(request.node.name.partition("[")[0]).below("files"))


def object_name(digest: str) -> str:
    return f"{digest[7:9]}/{digest[9:]}"


@pytest.mark.variation
def test_stored_file_is_retrieved_by_digest_and_stored_once(store: FileStore):
    data = os.urandom(6 << 20)  # more than one part of an upload
    assert store.put(data) == store.put(data) == digest_bytes(data)
    assert store.get(digest_bytes(data)) == data
    assert store.is_intact(store.put(b""))
    assert [entry.name for entry in store.backend.names()].count(object_name(digest_bytes(data))) == 1
    for unknown in (digest_bytes(b"?"), "sha256:../../../etc/passwd", "sha256:" + "A" * 64, ""):
        with pytest.raises(NotFound):
            store.get(unknown)


def test_damaged_file_is_distinguished_from_missing_file(store: FileStore):
    digest = store.put(b"the letter")
    store.backend.remove(object_name(digest))
    with pytest.raises(NotFound, match="missing"):
        store.get(digest)
    store.backend.write(object_name(digest), b"another")
    with pytest.raises(NotFound, match="damaged"):
        store.get(digest)
    assert not store.is_intact(digest)
    store.put(b"the letter")  # Storing it again repairs a truncated file.
    assert store.get(digest) == b"the letter"


def test_file_in_one_namespace_is_not_found_in_another(store: FileStore):
    digest = store.below("one").put(b"secret")
    assert store.below("one").is_intact(digest)
    assert not store.below("other").is_intact(digest)
    assert not store.is_intact(digest)


def test_old_unreferenced_file_is_quarantined_then_deleted(store: FileStore):
    referenced, orphan = store.put(b"kept"), store.put(b"orphan")
    assert store.sweep(lambda: {referenced}, NOW + ORPHAN_MIN_AGE - timedelta(minutes=5)) == 0
    assert not store.may_have_orphans(system_actor(NOW))
    assert store.may_have_orphans(system_actor(AFTER_QUARANTINE))
    assert store.sweep(lambda: {referenced}, NOW + ORPHAN_MIN_AGE + timedelta(hours=5)) == 1
    assert object_name(orphan) not in {entry.name for entry in store.backend.names()}
    assert store.get(orphan) == b"orphan"  # Restored from quarantine.
    assert store.sweep(lambda: {referenced}, AFTER_QUARANTINE) == 1
    store.sweep(lambda: {referenced}, AFTER_QUARANTINE)
    assert not store.is_intact(orphan)
    assert store.is_intact(referenced)


def test_only_first_installation_may_clean_up_shared_storage(store: FileStore):
    assert [store.claim_cleanup(installation) for installation in ("first", "other", "first")] == [
        True,
        False,
        True,
    ]
    assert store.sweep(set, AFTER_QUARANTINE) == 0  # The ownership marker is not deleted.
    assert not store.claim_cleanup("other")


def test_file_referenced_during_cleanup_is_not_lost(store: FileStore):
    """The writer finds the old file, cleanup quarantines it, and then the writer's row is committed."""
    digest = store.put(b"left by a failed request")

    def list_referenced() -> set[str]:
        store.put(b"left by a failed request")
        return set()

    assert store.sweep(list_referenced, NOW + ORPHAN_MIN_AGE + timedelta(hours=5)) == 1
    store.sweep(lambda: {digest}, AFTER_QUARANTINE)  # The row is now committed.
    assert store.get(digest) == b"left by a failed request"


def test_interrupted_write_leaves_no_partial_file(tmp_path, monkeypatch):
    store = FileStore(FolderBackend(tmp_path))

    def raise_disk_full(_handle) -> None:
        raise OSError(28, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr("portal.lib.storage.backend.os.fsync", raise_disk_full)
        with pytest.raises(StorageUnavailableError):
            store.put(b"a file")
    assert not store.is_intact(digest_bytes(b"a file"))
    assert not [path for path in tmp_path.rglob("*") if path.is_file()]
    (tmp_path / "ab").mkdir(exist_ok=True)
    (tmp_path / "ab" / ".killed").write_bytes(b"half")
    store.sweep(set, NOW + ORPHAN_MIN_AGE + timedelta(hours=5))
    assert not (tmp_path / "ab" / ".killed").exists()


def test_file_and_directories_are_synced_before_put_returns(tmp_path, monkeypatch):
    synced: list[int] = []
    real = os.fsync

    def record_fsync(handle: int) -> None:
        synced.append(os.fstat(handle).st_ino)
        real(handle)

    monkeypatch.setattr("portal.lib.storage.backend.os.fsync", record_fsync)
    store = FileStore(FolderBackend(tmp_path / "files"))
    digest = store.put(b"a file")
    folder = tmp_path / "files" / digest[7:9]
    assert synced[-2:] == [folder.stat().st_ino, folder.parent.stat().st_ino]
    assert next(folder.iterdir()).stat().st_ino in synced
    synced.clear()
    store.put(b"a file")  # Another writer may have stored it without syncing yet.
    assert synced == [folder.stat().st_ino, folder.parent.stat().st_ino]


@pytest.mark.integration
def test_unreachable_bucket_raises_unavailable_instead_of_not_found():
    backend = s3.open_test_bucket(f"http://127.0.0.1:{s3.free_port()}/none")
    for operation in (
        lambda: FileStore(backend).get(digest_bytes(b"x")),
        lambda: FileStore(backend).put(b"x"),
    ):
        with pytest.raises(StorageUnavailableError) as caught:
            operation()
        assert "Try again" in str(caught.value.message)


@pytest.mark.integration
def test_wrong_bucket_secret_raises_error_without_leaking_it(bucket: str):
    backend = s3.open_test_bucket(bucket, secret="not the secret")
    with pytest.raises(StorageUnavailableError) as caught:
        backend.write("ab/c", b"x")
    assert "not the secret" not in str(caught.value)


@pytest.mark.integration
def test_installation_stores_files_in_configured_bucket(bucket: str, tmp_path):
    """The names are the same as in a folder, so that files can be copied between the two."""
    installation = open_test_installation(tmp_path, **s3.bucket_settings(bucket))
    exhibit, temporary = installation.files.put(b"an exhibit"), installation.passing.put(b"a list to be read")
    names = {entry.name for entry in s3.open_test_bucket(bucket).names()}
    assert {f"files/{object_name(exhibit)}", f"passing/{object_name(temporary)}"} <= names
    assert not (tmp_path / "files").exists()
    word_digest = (
        PendingUploadStore(installation.passing)
        .get_member_store(make_actor(Role.manager, member_id="a" * 32))
        .put(b"a Word file")
    )
    assert not installation.passing.is_intact(word_digest)
    PendingUploadStore(installation.passing).sweep(system_actor(NOW + timedelta(hours=30)))
    assert not any("word/" in entry.name for entry in installation.passing.backend.names())


def test_api_returns_503_when_file_storage_is_unreachable():
    app = Flask("test")
    app.testing = True
    Babel(app)
    responses.init(app)

    @app.get("/api/file")
    def file() -> bytes:
        return FileStore(s3.open_test_bucket(f"http://127.0.0.1:{s3.free_port()}/none")).get(
            digest_bytes(b"x")
        )

    response = app.test_client().get("/api/file")
    assert response.status_code == 503
    assert response.json["type"] == "about:blank#files-out-of-reach"
