"""Files under their digest: whole or not there, checked when read, swept away late, in a folder and in a bucket."""

import os
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from flask import Flask
from flask_babel import Babel

from portal.core.actor import system_actor
from portal.core.digest import digest_bytes
from portal.core.errors import NotFound
from portal.core.permissions import Role
from portal.drafting.docx.staging import WordUploadStore
from portal.lib.storage.backend import FolderBackend, StorageUnavailableError
from portal.lib.storage.store import ORPHAN_MIN_AGE, QUARANTINE_PERIOD, FileStore
from portal.web import responses
from tests.conftest import make_act
from tests.letters.world import open_test_installation
from tests.lib.storage import s3

NOW = datetime.now(UTC)  # of the start of the run, which may be hours ago when a test begins
WEEKS = NOW + ORPHAN_MIN_AGE + QUARANTINE_PERIOD + timedelta(days=1)


@pytest.fixture(scope="module")
def bucket() -> Iterator[str]:
    with s3.run_minio() as address:
        yield address


@pytest.fixture(params=["folder", pytest.param("bucket", marks=pytest.mark.integration)])
def store(request, tmp_path) -> FileStore:
    if request.param == "folder":
        return FileStore(FolderBackend(tmp_path / "a" / "files"))
    place = s3.open_test_bucket(request.getfixturevalue("bucket"))
    return FileStore(place.below(request.node.name.partition("[")[0]).below("files"))


def name(digest: str) -> str:
    return f"{digest[7:9]}/{digest[9:]}"


def test_what_is_kept_is_there_under_its_digest(store: FileStore):
    data = os.urandom(6 << 20)  # more than one part of an upload
    assert store.put(data) == store.put(data) == digest_bytes(data)
    assert store.get(digest_bytes(data)) == data
    assert store.sound(store.put(b""))
    assert [one.name for one in store.place.names()].count(name(digest_bytes(data))) == 1
    for unknown in (digest_bytes(b"?"), "sha256:../../../etc/passwd", "sha256:" + "A" * 64, ""):
        with pytest.raises(NotFound):
            store.get(unknown)


def test_a_damaged_file_is_told_from_a_missing_one(store: FileStore):
    digest = store.put(b"the letter")
    store.place.remove(name(digest))
    with pytest.raises(NotFound, match="missing"):
        store.get(digest)
    store.place.write(name(digest), b"another")
    with pytest.raises(NotFound, match="damaged"):
        store.get(digest)
    assert not store.sound(digest)
    store.put(b"the letter")  # given once more, a file that was cut short is whole again
    assert store.get(digest) == b"the letter"


def test_who_knows_a_digest_elsewhere_cannot_open_it_here(store: FileStore):
    digest = store.below("one").put(b"secret")
    assert store.below("one").sound(digest)
    assert not store.below("other").sound(digest)
    assert not store.sound(digest)


def test_only_old_files_that_no_row_names_are_swept_away_and_only_in_the_end(store: FileStore):
    kept, orphan = store.put(b"kept"), store.put(b"orphan")
    assert store.sweep(lambda: {kept}, NOW + ORPHAN_MIN_AGE - timedelta(minutes=5)) == 0
    assert not store.may_have_orphans(system_actor(NOW))
    assert store.may_have_orphans(system_actor(WEEKS))
    assert store.sweep(lambda: {kept}, NOW + ORPHAN_MIN_AGE + timedelta(hours=5)) == 1
    assert name(orphan) not in {one.name for one in store.place.names()}
    assert store.get(orphan) == b"orphan"  # brought back
    assert store.sweep(lambda: {kept}, WEEKS) == 1
    store.sweep(lambda: {kept}, WEEKS)
    assert not store.sound(orphan)
    assert store.sound(kept)


def test_only_the_first_installation_at_a_place_sweeps_there(store: FileStore):
    assert [store.is_swept_by(one) for one in ("first", "other", "first")] == [True, False, True]
    assert store.sweep(set, WEEKS) == 0  # the mark stays
    assert not store.is_swept_by("other")


def test_a_row_may_name_a_file_at_the_moment_that_it_is_swept_away(store: FileStore):
    """The old file is found to be there, then set aside, then the row is committed."""
    digest = store.put(b"left by an act that was refused")

    def needed() -> set[str]:
        store.put(b"left by an act that was refused")
        return set()

    assert store.sweep(needed, NOW + ORPHAN_MIN_AGE + timedelta(hours=5)) == 1
    store.sweep(lambda: {digest}, WEEKS)  # now the row is there
    assert store.get(digest) == b"left by an act that was refused"


def test_a_write_that_was_cut_off_leaves_nothing_under_the_name(tmp_path, monkeypatch):
    store = FileStore(FolderBackend(tmp_path))

    def full(_handle) -> None:
        raise OSError(28, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr("portal.lib.storage.backend.os.fsync", full)
        with pytest.raises(StorageUnavailableError):
            store.put(b"a file")
    assert not store.sound(digest_bytes(b"a file"))
    assert not [one for one in tmp_path.rglob("*") if one.is_file()]
    (tmp_path / "ab").mkdir(exist_ok=True)
    (tmp_path / "ab" / ".killed").write_bytes(b"half")
    store.sweep(set, NOW + ORPHAN_MIN_AGE + timedelta(hours=5))
    assert not (tmp_path / "ab" / ".killed").exists()


def test_file_and_folders_are_on_disk_before_the_digest_is_given(tmp_path, monkeypatch):
    synced: list[str] = []
    real = os.fsync

    def note(handle: int) -> None:
        synced.append(str(Path(f"/proc/self/fd/{handle}").readlink()))
        real(handle)

    monkeypatch.setattr("portal.lib.storage.backend.os.fsync", note)
    store = FileStore(FolderBackend(tmp_path / "files"))
    digest = store.put(b"a file")
    folder = tmp_path / "files" / digest[7:9]
    assert synced[-2:] == [str(folder), str(folder.parent)]
    assert any(one.startswith(f"{folder}/.") for one in synced)
    synced.clear()
    store.put(b"a file")  # somebody else may have written it, and not have come so far
    assert synced == [str(folder), str(folder.parent)]


def test_a_store_that_does_not_answer_is_no_missing_file():
    place = s3.open_test_bucket(f"http://127.0.0.1:{s3.free_port()}/none")
    for act in (lambda: FileStore(place).get(digest_bytes(b"x")), lambda: FileStore(place).put(b"x")):
        with pytest.raises(StorageUnavailableError) as caught:
            act()
        assert "Try again" in str(caught.value.sentence)


@pytest.mark.integration
def test_another_key_is_refused(bucket: str):
    place = s3.open_test_bucket(bucket, secret="not the secret")
    with pytest.raises(StorageUnavailableError) as caught:
        place.write("ab/c", b"x")
    assert "not the secret" not in str(caught.value)


@pytest.mark.integration
def test_the_portal_has_its_files_where_the_settings_say(bucket: str, tmp_path):
    """The same names as in the folder, so that files can be copied from one to the other."""
    house = open_test_installation(tmp_path, **s3.bucket_settings(bucket))
    kept, passing = house.files.put(b"an exhibit"), house.passing.put(b"a list to be read")
    there = {one.name for one in s3.open_test_bucket(bucket).names()}
    assert {f"files/{name(kept)}", f"passing/{name(passing)}"} <= there
    assert not (tmp_path / "files").exists()
    word = WordUploadStore(house.passing).of(make_act(Role.manager, member_id="a" * 32)).put(b"a Word file")
    assert not house.passing.sound(word)
    WordUploadStore(house.passing).sweep(system_actor(NOW + timedelta(hours=30)))
    assert not any("word/" in one.name for one in house.passing.place.names())


def test_a_page_says_that_files_cannot_be_reached():
    """A program is told so too; neither takes it for a file that is missing."""
    app = Flask("test")
    app.testing = True
    Babel(app)
    responses.init(app)

    @app.get("/api/file")
    def file() -> bytes:
        return FileStore(s3.open_test_bucket(f"http://127.0.0.1:{s3.free_port()}/none")).get(
            digest_bytes(b"x")
        )

    answer = app.test_client().get("/api/file")
    assert answer.status_code == 503
    assert answer.json["type"] == "about:blank#files-out-of-reach"
