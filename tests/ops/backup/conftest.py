"""Fixtures for backup tests: a small installation with an issued letter, and empty ones to restore to."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from portal import db
from portal.core.ids import new_id
from portal.letters.installation import Installation, open_installation
from tests.support.installations import _build_settings


@pytest.fixture(autouse=True)
def cheap_key_derivation(monkeypatch) -> None:
    monkeypatch.setattr("portal.ops.backup.key_encryption.SCRYPT_COST", 1 << 4)


@pytest.fixture
def create_empty_installation(request, tmp_path) -> Iterator[Callable[[str], Installation]]:
    """Yield a factory for empty installations on ``sqlite`` or ``postgres``. Each becomes current."""
    databases: list[db.Database] = []

    def make(kind: str) -> Installation:
        folder: Path = tmp_path / new_id()
        url = f"sqlite:///{folder / 'rensho.db'}"
        if kind == "postgres":
            name = "r" + new_id()
            request.getfixturevalue("postgres_admin").exec_driver_sql(f"CREATE DATABASE {name}")
            url = request.getfixturevalue("postgres_cluster") % name
        folder.mkdir()
        databases.append(db.Database(url))
        db.set_database(databases[-1])
        return open_installation(_build_settings(folder))

    yield make
    for database in databases:
        database.dispose()
