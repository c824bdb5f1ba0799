"""Every text column is classified in ``columns.toml``, and erasure clears a signer's personal columns."""

import tomllib
from pathlib import Path

import pytest
import sqlalchemy as sa

from portal import db
from portal.models import load_models
from portal.privacy import erasure, inventory
from portal.signoffs.requests.signer_fields import SIGNER_DETAILS
from tests.support.rows import insert

CLASSES = {
    kind: {(table, column) for table, columns in tables.items() for column in columns.split()}
    for kind, tables in tomllib.loads(Path(__file__).with_name("columns.toml").read_text("utf-8")).items()
}
CLASSES["erased"] |= {
    *((table, key) for table in ("planned_signer", "signature_request") for key in SIGNER_DETAILS),
    *((table, name) for table, _person, name in inventory.NAME_COLUMNS),
    *inventory.UNLINKED_NAME_COLUMNS,
}


def list_text_columns():
    """Return the text and JSON columns as (table, column), except for ids and enumerations."""
    load_models()
    return {
        (table.name, column.name)
        for table in db.Base.metadata.tables.values()
        for column in table.columns
        if isinstance(getattr(column.type, "impl", column.type), sa.String | sa.JSON)
        and not (column.foreign_keys or column.type is db.Id or isinstance(column.type, sa.Enum))
    }


def test_every_text_column_is_classified_once():
    columns, classified = list_text_columns(), set().union(*CLASSES.values())
    assert not columns - classified, "Classify these columns in tests/privacy/columns.toml."
    assert not classified - columns, "No model has these columns."
    assert sum(map(len, CLASSES.values())) == len(classified), "A column is in two classes."


@pytest.mark.both_databases
def test_erasure_clears_each_erased_column_of_the_rows_with_the_address(database, make_scenario):
    scenario, marker = make_scenario(2), "kana@mori.example"
    names = ("planned_signer", "signature_request", "sign_on_request", "invitation")

    def insert_rows(session, _actor):
        return {
            name: insert(session, name, **{key: marker for table, key in CLASSES["erased"] if table == name})
            for name in names
        }

    def list_marked_columns(session):
        return [
            (name, column)
            for name in names
            for row in session.execute(db.Base.metadata.tables[name].select()).mappings()
            for column, value in row.items()
            if value == marker
        ]

    person_id = db.run(insert_rows, scenario.staff)["signature_request"]["id"]
    assert {name for name, _column in db.fetch(list_marked_columns)} == set(names)
    preview = db.read(erasure.preview_erasure, scenario.staff, person_id=person_id)
    db.run(erasure.erase_account, scenario.staff, person_id=person_id, expected_digest=preview.digest)
    assert db.fetch(list_marked_columns) == []
