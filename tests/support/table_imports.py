"""Read a table or import a member list in one step."""

import csv
import io

from portal.members.registry.importer import apply_import, plan_import
from portal.table_imports.tables.reader import map_table, open_source


def read_table(source, schema, choices=None):
    return map_table(open_source(source, schema, choices), schema, choices)


def import_members(session, actor, *, data, shown=None, choices=None):
    return apply_import(
        session, actor, plan=plan_import(session, actor, data=data, choices=choices), expected_digest=shown
    )


def read_csv(data):
    return list(csv.DictReader(io.StringIO(data.decode("utf-8-sig"))))
