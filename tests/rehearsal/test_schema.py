"""The rehearsal's database is migrated in the background."""

import pytest

from portal import db
from portal.rehearsal import schema

pytestmark = pytest.mark.integration


def test_rehearsal_database_is_migrated_in_the_background_and_then_deleted(monkeypatch):
    monkeypatch.setattr(schema, "has_spare_core", lambda: True)
    with schema.open_workspace() as workspace:
        workspace.wait_for_migration()
        database = schema.open_database(schema.get_database_url(workspace.folder))
        try:
            assert db.is_schema_at_head(database)
        finally:
            database.dispose()
    assert not workspace.folder.exists()
