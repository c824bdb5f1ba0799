"""Database access: engines, column types, locks and transactions.

`run` executes one use case in a write transaction and commits it. `read` executes one query in a read-only
transaction. Code outside this package does not start or commit transactions itself.

On SQLite, every write transaction uses ``BEGIN IMMEDIATE``. ``FOR UPDATE`` has no effect there, so two
transactions that read before writing could otherwise act on the same count. On PostgreSQL, a use case locks
the row that its decision depends on (`lock_row`).
"""

from portal.db.columns import KEPT, PASSING, Base, Digest, Id, Instant, Json, append_only, choice
from portal.db.engines import Database, Limits, current, use
from portal.db.locks import hold, in_turn, lock, share
from portal.db.migrations import is_at_head, is_behind, is_known, migrate, revision_of, take_your_time
from portal.db.sessions import Reading, cached_query, time_of
from portal.db.statements import (
    bulk_copy,
    bulk_insert,
    clock,
    first,
    holds,
    insert,
    insert_new,
    json_field,
    prepared,
    row,
    rows,
)
from portal.db.transactions import (
    before_commit,
    has_committed,
    look_again,
    one_page,
    read,
    run,
    transaction,
    watch,
)

__all__ = [
    "KEPT",
    "PASSING",
    "Base",
    "Database",
    "Digest",
    "Id",
    "Instant",
    "Json",
    "Limits",
    "Reading",
    "append_only",
    "before_commit",
    "bulk_copy",
    "bulk_insert",
    "cached_query",
    "choice",
    "clock",
    "current",
    "first",
    "has_committed",
    "hold",
    "holds",
    "in_turn",
    "insert",
    "insert_new",
    "is_at_head",
    "is_behind",
    "is_known",
    "json_field",
    "lock",
    "look_again",
    "migrate",
    "one_page",
    "prepared",
    "read",
    "revision_of",
    "row",
    "rows",
    "run",
    "share",
    "take_your_time",
    "time_of",
    "transaction",
    "use",
    "watch",
]
