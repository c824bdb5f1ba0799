"""Every file that anything in the database tells of is known to be needed, by how its column is marked."""

import re
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from portal.ops.backup.file_refs import list_referenced_digests, list_required_digests, verify_stored_files

AT = datetime.now(UTC)


def _told() -> set[str]:
    """All digests in all columns of all tables."""
    found: set[str] = set()
    with db.get_database().read.connect() as connection:
        for table in db.Base.metadata.tables:
            for row in connection.exec_driver_sql(f'SELECT * FROM "{table}"'):
                found.update(re.findall(r"sha256:[0-9a-f]{64}", " ".join(str(one) for one in row)))
    return found


@pytest.mark.parametrize("which", ["files", "passing"])
def test_no_file_that_a_row_tells_of_would_be_swept_away(app, which):
    house = app.extensions["rensho-house"]
    store, where = (
        (house.files, db.PERMANENT_FILES) if which == "files" else (house.passing, db.TEMPORARY_FILES)
    )
    there = {"sha256:" + one.name.replace("/", "") for one in store.place.names()}
    needed = db.read(list_referenced_digests, system_actor(AT), where=where)
    assert there & _told() <= needed
    assert which == "passing" or there & needed  # the exhibits' files, at least


def test_the_worker_sweeps_what_no_row_names(app):
    house = app.extensions["rensho-house"]
    orphan = house.files.put(b"of an act that was refused at the last moment")
    before = db.read(lambda session, _act: list_required_digests(session), system_actor(AT))
    # Nothing else that is due by then: others look at the same installation.
    (sweep,) = [one for one in app.extensions["rensho-worker"]()._schedule if one.kind == "files.sweep"]
    sweep.handler(system_actor(AT + timedelta(days=3)), {})
    there = {one.name for one in house.files.place.names()}
    assert f"{orphan[7:9]}/{orphan[9:]}" not in there
    assert {f"{one[7:9]}/{one[9:]}" for one in before} <= there


def test_the_doctor_names_a_file_that_is_damaged(app):
    house = app.extensions["rensho-house"]
    look = system_actor(AT)
    needed = db.read(lambda session, _act: list_required_digests(session), look)
    (fine,) = verify_stored_files(needed, house.files)
    assert fine[0]
    assert isinstance(house.files.place, FolderBackend)
    digest = min(needed)
    path = house.files.place.path / digest[7:9] / digest[9:]
    data = path.read_bytes()
    try:
        path.write_bytes(b"x" + data[1:])
        (finding,) = verify_stored_files(needed, house.files)
    finally:
        path.write_bytes(data)
    assert not finding[0]
    assert digest in str(finding[1])
    assert "damaged" in str(finding[1])


def test_the_doctor_reads_files_outside_of_any_transaction(app, monkeypatch):
    """They may take hours, and PostgreSQL ends a transaction that asks nothing for a minute."""
    get, open_ones = FileStore.get, []

    def watched(store, digest):
        open_ones.append(db.get_database().read.pool.checkedout())
        return get(store, digest)

    monkeypatch.setattr(FileStore, "get", watched)
    said = app.test_cli_runner().invoke(args=["portal", "doctor"]).output
    assert "All stored files are present" in said
    assert set(open_ones) == {0}
