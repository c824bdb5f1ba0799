"""Database URLs are accepted as hosting platforms write them, and unusable ones get a clear error."""

import sqlite3

import pytest

from tests.support.cli import run_command
from tests.support.servers import free_port


def test_the_postgres_scheme_selects_postgresql(tmp_path):
    result = run_command(tmp_path, "init", DATABASE_URL=f"postgres://rensho@127.0.0.1:{free_port()}/rensho")
    assert result.returncode == 3
    assert "Cannot connect to the database" in result.stderr


@pytest.mark.parametrize(
    "url", ["mysql://u:hunter2@db.example/rensho", "hunter2", "postgres://u:x@db:hunter2/rensho"]
)
def test_unusable_database_url_is_rejected_without_being_printed(tmp_path, url):
    result = run_command(tmp_path, "init", DATABASE_URL=url)
    assert result.returncode == 3
    assert "DATABASE_URL must be a URL such as" in result.stderr
    assert "hunter2" not in result.stdout + result.stderr


def test_an_old_sqlite_is_rejected_before_anything_is_migrated(tmp_path, monkeypatch):
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 34, 1))
    result = run_command(tmp_path, "init")
    assert result.returncode == 3
    assert "needs SQLite 3.37 or newer, but this Python has 3.34.1" in result.stderr
    assert not (tmp_path / "rensho.db").exists()
