"""The fields of a work: columns, cell parsers, identifiers and validation. No database access."""
