"""Back up an installation, and recover it into an empty one."""

import shutil
from pathlib import Path

import pytest

from portal import db
from portal.core.ids import new_id
from portal.letters.installation import Installation, open_installation
from portal.ops.backup import create
from portal.ops.backup import recovery as backup_recovery
from tests.support.actors import system_now
from tests.support.databases import copy_postgres_template, stamp_revision
from tests.support.installations import _build_settings

PASSPHRASE = "three words and some more"


def back_up(database, installation: Installation, path: Path) -> Path:
    stamp_revision(database)
    create.create_backup(path, system_now(), installation=installation, passphrase=PASSPHRASE)
    return path


def recover(path: Path, installation: Installation, actor=None, **arguments):
    return backup_recovery.recover_from_backup(
        path, actor or system_now(), installation=installation, passphrase=PASSPHRASE, **arguments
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
