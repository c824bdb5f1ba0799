"""One work: columns, cells, identifiers; no I/O."""
