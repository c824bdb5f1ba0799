"""Open and map a table in one call."""

from portal.table_imports.tables.reader import map_table, open_source


def read_table(source, schema, choices=None):
    return map_table(open_source(source, schema, choices), schema, choices)
