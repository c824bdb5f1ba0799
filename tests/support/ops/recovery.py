"""Back up an installation, and recover it into an empty one."""

import shutil
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from portal import app, db
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.evidence import service as evidence
from portal.letters.installation import Installation, open_installation
from portal.letters.issuance import service as issuance
from portal.ops.backup import create
from portal.ops.backup import recovery as backup_recovery
from tests.support.databases import copy_postgres_template, stamp_revision
from tests.support.installations import _build_settings

PASSPHRASE = "three words and some more"


def system(**later):
    """Return the system actor at now plus *later*."""
    return system_actor(datetime.now(UTC) + timedelta(**later))


def back_up(database, installation: Installation, path: Path) -> Path:
    stamp_revision(database)
    create.create_backup(path, system(), installation=installation, passphrase=PASSPHRASE)
    return path


def recover(path: Path, installation: Installation, actor=None, **arguments):
    return backup_recovery.recover_from_backup(
        path, actor or system(), installation=installation, passphrase=PASSPHRASE, **arguments
    )


@pytest.fixture
def create_migrated_installation(request, tmp_path):
    """Yield a factory for empty installations. They start from the template, which saves the migrations."""
    databases: list[db.Database] = []

    def make(kind: str) -> Installation:
        folder = tmp_path / new_id()
        folder.mkdir()
        if kind == "sqlite":
            path = shutil.copyfile(request.getfixturevalue("sqlite_template"), folder / "rensho.db")
            databases.append(db.Database(f"sqlite:///{path}"))
        else:
            databases.append(copy_postgres_template(request))
        db.set_database(databases[-1])
        stamp_revision(databases[-1])
        return open_installation(_build_settings(folder))

    yield make
    for database in databases:
        database.dispose()


def carry_and_issue(scenario, installation: Installation) -> None:
    """Approve, countersign, issue and seal the letter of the scenario's open round."""
    for exhibit in db.read(evidence.list_exhibits, scenario.staff, campaign_id=scenario.campaign_id):
        installation.files.put(str(exhibit.number).encode())  # The scenario stores only the digest.
    scenario.carry(answers_checked=True)  # After a recovery, staff must confirm this.
    scenario.countersign()
    db.run(
        issuance.reserve_issue,
        scenario.staff,
        letter_id=scenario.letter_id,
        installation=installation,
        accept_empty_annex=True,
        accept_restored=True,
    )
    worker = app.make_worker(installation)
    worker._schedule = ()
    while worker.run_once(scenario.staff.at):
        pass
