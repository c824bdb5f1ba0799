"""Stored files in backups: missing ones are reported, damaged ones are repaired, and shared ones are kept."""

import io

import pytest
from PIL import Image

from portal import db
from portal.evidence import service as evidence
from portal.lib.storage.store import OWNER_OBJECT_NAME
from portal.ops.backup import create, ownership, restore
from portal.worker import make_worker
from tests.support.actors import system_now
from tests.support.databases import stamp_revision

PASSPHRASE = "three words and some more"


def build_png() -> bytes:
    out = io.BytesIO()
    Image.new("RGB", (300, 200), "teal").save(out, "PNG")
    return out.getvalue()


@pytest.fixture
def exhibit(sqlite_database, make_scenario, installation):
    """Return an exhibit with an image, whose digest is stored only in a JSON column."""
    scenario = make_scenario()
    stamp_revision(sqlite_database)
    for existing in db.read(evidence.list_exhibits, scenario.staff, campaign_id=scenario.campaign_id):
        installation.files.put(str(existing.number).encode())  # The scenario stores only the digest.
    return db.run(
        evidence.add_exhibit,
        scenario.staff,
        campaign_id=scenario.campaign_id,
        title={"en": "A still"},
        data=b"a film",
        captured_at=scenario.staff.at,
        file_name="a.mp4",
        still=build_png(),
        files=installation.files,
    )


def restore_from(path, installation):
    return restore.restore_backup(path, system_now(), installation=installation, passphrase=PASSPHRASE)


def clean_up_files(installation, **later: int) -> None:
    (cleanup,) = [job for job in make_worker(installation)._schedule if job.kind == "files.sweep"]
    cleanup.handler(system_now(**later), {})


@pytest.mark.integration
def test_missing_exhibit_image_is_reported_by_backup_and_restore(
    exhibit, installation, create_empty_installation, tmp_path
):
    path = tmp_path / "a.backup"
    assert (
        create.create_backup(path, system_now(), installation=installation, passphrase=PASSPHRASE).missing
        == ()
    )
    installation.files.remove(exhibit.picture["file"])
    summary = create.create_backup(path, system_now(), installation=installation, passphrase=PASSPHRASE)
    assert summary.missing == (exhibit.picture["file"],)
    restored = restore_from(path, create_empty_installation("sqlite"))
    assert restored.missing == summary.missing
    assert restored.may_sweep  # No other installation uses the file store.


@pytest.mark.integration
def test_restore_repairs_a_damaged_file_in_the_target_store(
    exhibit, installation, create_empty_installation, tmp_path
):
    path = tmp_path / "a.backup"
    create.create_backup(path, system_now(), installation=installation, passphrase=PASSPHRASE)
    target = create_empty_installation("sqlite")
    name = f"{exhibit.sha256[7:9]}/{exhibit.sha256[9:]}"
    target.files.backend.write(name, b"A FILM")  # of the same size
    assert restore_from(path, target).missing == ()
    assert target.files.get(exhibit.sha256) == b"a film"


@pytest.mark.integration
def test_restored_copy_deletes_no_files_while_the_original_owns_the_store(
    exhibit, installation, create_empty_installation, tmp_path
):
    path, original = tmp_path / "a.backup", db.get_database()
    create.create_backup(path, system_now(), installation=installation, passphrase=PASSPHRASE)
    digest = installation.files.put(b"of a row that came after the backup")
    copy = create_empty_installation("sqlite")
    for name in ("files", "passing"):
        (installation.settings.data_dir / name).mkdir(exist_ok=True)
        (copy.settings.data_dir / name).symlink_to(installation.settings.data_dir / name)
    assert not restore_from(path, copy).may_sweep
    clean_up_files(copy, days=3)
    assert f"{digest[7:9]}/{digest[9:]}" in {stored.name for stored in installation.files.backend.names()}

    for store in (
        installation.files,
        installation.passing,
    ):  # The operator does this once the original is retired.
        store.backend.remove(OWNER_OBJECT_NAME)
    copy_database = db.get_database()
    clean_up_files(copy, days=3)
    assert f"{digest[7:9]}/{digest[9:]}" not in {stored.name for stored in installation.files.backend.names()}
    db.set_database(original)
    assert not ownership.owns_file_stores(system_now(), installation=installation)
    db.set_database(copy_database)
