"""The migration scripts, and a database on which none has run."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.ids import new_id
from portal.models import load_models
from tests.conftest import ROOT

VERSIONS = sorted((ROOT / "migrations" / "versions").glob("*.py"))


@pytest.fixture(params=["sqlite", pytest.param("postgres", marks=pytest.mark.postgres)])
def empty_database(request, tmp_path):
    """Yield a database without tables."""
    if request.param == "sqlite":
        database = db.Database(f"sqlite:///{tmp_path / 'empty.db'}")
    else:
        cluster = request.getfixturevalue("postgres_cluster")
        name = "m" + new_id()
        admin = sa.create_engine(cluster % "postgres", isolation_level="AUTOCOMMIT")
        with admin.connect() as connection:
            connection.exec_driver_sql(f"CREATE DATABASE {name}")
        admin.dispose()
        database = db.Database(cluster % name)
    previous = db.engines._current
    db.set_database(database)
    load_models()
    yield database
    db.set_database(previous)
    database.dispose()
