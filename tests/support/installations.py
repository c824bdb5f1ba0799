"""Test installations with their own directory, and a file store in memory."""

import shutil
import tempfile
from collections.abc import Callable
from functools import lru_cache, partial
from pathlib import Path
from typing import Any

import pytest

from portal import db
from portal.config.settings import Settings
from portal.core.digest import digest_bytes
from portal.core.ids import new_id
from portal.letters.installation import Installation, open_installation
from portal.notifications import delivery, mailer
from tests.support.databases import copy_postgres_template, empty_postgres, stamp_revision

SECRET = "s" * 40


@lru_cache(maxsize=1)
def get_shared_keys() -> Path:
    """Return a directory with a log key and a seal, generated once per test run."""
    folder = Path(tempfile.mkdtemp(prefix="rensho-keys-"))
    open_installation(_build_settings(folder))
    return folder / "keys"


def _build_settings(folder: Path, **changes: Any) -> Settings:
    return Settings(
        data_dir=folder,
        database_url="sqlite://",
        secret_key=SECRET,
        base_url="https://portal.association.example",
        **changes,
    )


def open_test_installation(folder: Path, **changes: Any) -> Installation:
    """Open an installation with a copy of the shared keys and no files. *changes* override settings."""
    shutil.copytree(get_shared_keys(), folder / "keys")
    return open_installation(_build_settings(folder, **changes))


@pytest.fixture
def installation(tmp_path) -> Installation:
    """Return an installation without an application, and send email to its outbox."""
    opened = open_test_installation(tmp_path / "installation")
    mailer.configure_mailer(delivery.create_mailer(opened.settings))
    return opened


class MemoryFileStore(dict):
    """An in-memory file store."""

    def put(self, data):
        self[digest_bytes(data)] = data
        return digest_bytes(data)

    def get(self, digest):
        return self[digest]


@pytest.fixture
def create_empty_installation(request, tmp_path) -> Callable[..., Installation]:
    """Return a factory for installations with new keys, on ``sqlite`` or ``postgres``. Each becomes current.

    The database has no tables. If *migrated*, it starts from the template, which saves running the migrations.
    """

    def create(kind: str, *, migrated: bool = False) -> Installation:
        (folder := tmp_path / new_id()).mkdir()
        if kind == "sqlite":
            if migrated:
                shutil.copyfile(request.getfixturevalue("sqlite_template"), folder / "rensho.db")
            database = db.Database(f"sqlite:///{folder / 'rensho.db'}")
        elif migrated:
            database = copy_postgres_template(request)
        else:
            database = db.Database(empty_postgres(request, "r" + new_id()))
        request.addfinalizer(database.dispose)
        db.set_database(database)
        if migrated:
            stamp_revision(database)
        return open_installation(_build_settings(folder))

    return create


@pytest.fixture
def create_migrated_installation(create_empty_installation) -> Callable[[str], Installation]:
    return partial(create_empty_installation, migrated=True)
