"""Files and backups: what is missing is said, what is damaged is mended, and a copy leaves the original's alone."""

import io
from datetime import UTC, datetime, timedelta

import pytest
from PIL import Image

from portal import db
from portal.core.actor import system_actor
from portal.evidence import service as evidence
from portal.lib.storage.store import OWNER_OBJECT_NAME
from portal.ops.backup import create, ownership, restore
from portal.worker import make_worker
from tests.ops.backup.conftest import stamp

PASSPHRASE = "three words and some more"


def now(**later: int):
    return system_actor(datetime.now(UTC) + timedelta(**later))


def picture() -> bytes:
    out = io.BytesIO()
    Image.new("RGB", (300, 200), "teal").save(out, "PNG")
    return out.getvalue()


@pytest.fixture
def exhibit(sqlite_database, stage_of, house):
    """One with a picture, whose digest stands in JSON only."""
    stage = stage_of()
    stamp(sqlite_database)
    for one in db.read(evidence.list_exhibits, stage.staff, campaign_id=stage.campaign_id):
        house.files.put(str(one.number).encode())  # as the stage has described it
    return db.run(
        evidence.add_exhibit, stage.staff, campaign_id=stage.campaign_id, title={"en": "A still"}, data=b"a film",
        captured_at=stage.staff.at, file_name="a.mp4", still=picture(), files=house.files,
    )  # fmt: skip


def put_back(path, house):
    return restore.restore_backup(path, now(), house=house, passphrase=PASSPHRASE)


def sweep(house, **later: int) -> None:
    (found,) = [one for one in make_worker(house)._schedule if one.kind == "files.sweep"]
    found.handler(now(**later), {})


def test_a_missing_picture_is_said_when_the_backup_is_made_and_when_it_is_put_back(
    exhibit, house, empty, tmp_path
):
    path = tmp_path / "a.backup"
    assert create.create_backup(path, now(), house=house, passphrase=PASSPHRASE).missing == ()
    house.files.remove(exhibit.picture["file"])
    done = create.create_backup(path, now(), house=house, passphrase=PASSPHRASE)
    assert done.missing == (exhibit.picture["file"],)
    found = put_back(path, empty("sqlite"))
    assert found.missing == done.missing
    assert found.may_sweep  # nobody else has files there


def test_a_damaged_file_that_survived_is_mended(exhibit, house, empty, tmp_path):
    path = tmp_path / "a.backup"
    create.create_backup(path, now(), house=house, passphrase=PASSPHRASE)
    there = empty("sqlite")
    name = f"{exhibit.sha256[7:9]}/{exhibit.sha256[9:]}"
    there.files.place.write(name, b"A FILM")  # of the same size
    assert put_back(path, there).missing == ()
    assert there.files.get(exhibit.sha256) == b"a film"


def test_a_copy_with_the_same_files_removes_none_of_them(exhibit, house, empty, tmp_path):
    path, original = tmp_path / "a.backup", db.get_database()
    create.create_backup(path, now(), house=house, passphrase=PASSPHRASE)
    later = house.files.put(b"of a row that came after the backup")
    copy = empty("sqlite")
    for name in ("files", "passing"):
        (house.settings.data_dir / name).mkdir(exist_ok=True)
        (copy.settings.data_dir / name).symlink_to(house.settings.data_dir / name)
    assert not put_back(path, copy).may_sweep
    sweep(copy, days=3)
    assert f"{later[7:9]}/{later[9:]}" in {one.name for one in house.files.place.names()}

    for store in (house.files, house.passing):  # as is done when the original is gone for good
        store.place.remove(OWNER_OBJECT_NAME)
    copied = db.get_database()
    sweep(copy, days=3)
    assert f"{later[7:9]}/{later[9:]}" not in {one.name for one in house.files.place.names()}
    db.set_database(original)
    assert not ownership.owns_file_stores(now(), house=house)
    db.set_database(copied)
