"""Observe the order in which rows are locked."""

from contextlib import contextmanager
from unittest import mock

from portal import db


@contextmanager
def record_locks():
    """Yield a list that, after the block, names the table of each row that it locked."""
    tables = []
    with mock.patch.object(db, "lock_row", wraps=db.lock_row) as lock_row:
        yield tables
    tables.extend(call.args[1].__tablename__ for call in lock_row.call_args_list)
