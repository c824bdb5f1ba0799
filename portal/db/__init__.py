"""The database: engines, column types, and the one way in and out of a transaction.

`run` carries out one use case in one write transaction and commits it; `read` answers one question
in a read-only transaction. Nothing else in the portal begins or commits.

On SQLite every write transaction is ``BEGIN IMMEDIATE``: there ``FOR UPDATE`` does nothing, and two
transactions that both read before they write would otherwise decide on the same count. On
PostgreSQL a use case locks the row that decides (`lock`).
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
