"""Database templates with only the audit log's tables, since the log depends on no others."""

from pathlib import Path

import pytest

from portal import db
from tests.audit.tables import TABLES
from tests.support.databases import create_postgres_template


@pytest.fixture(scope="session")
def sqlite_template(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("template") / "log.db"
    database = db.Database(f"sqlite:///{path}")
    with database.write.begin() as connection:
        db.Base.metadata.create_all(connection, tables=TABLES)
    database.dispose()
    return path


@pytest.fixture(scope="session")
def postgres_template(postgres_cluster: str) -> str:
    return create_postgres_template(postgres_cluster, "log_tables", TABLES)
