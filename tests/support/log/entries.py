"""Add, sign, prove and forge the log's entries."""

from datetime import UTC, datetime

import sqlalchemy as sa

from portal import db
from portal.audit import integrity, log
from portal.core.actor import system_actor

AT = datetime(2026, 11, 21, 3, 4, 5, 678901, UTC)
ACT = system_actor(AT)


def add(session, act, *, count=1, kind="letters:letter:issued", subject="s", start=0):
    """Append *count* log entries, with subjects numbered from *start*."""
    for n in range(start, start + count):
        log.append(session, act, kind, f"{subject}{n}", {"n": n})


def sign(session, act, key):
    return log.sign_checkpoint(session, act, key)


def check(key=None):
    """Run the log's integrity check and return its result."""
    return db.read(lambda session, _act: integrity.verify_log(session, key), ACT)


def proof(kind, subject):
    """Return the inclusion proof of the latest matching entry, or None."""
    return db.read(lambda session, _act: log.find_inclusion_proof(session, kind, subject), ACT)


def forge(database, *statements):
    """Drop the append-only triggers and run *statements*, as someone with the database password could."""
    with database.write.begin() as connection:
        for name in ("log_entry", "log_node", "log_checkpoint"):
            for verb in ("update", "delete"):
                on = "" if database.is_sqlite else f" ON {name}"
                connection.exec_driver_sql(f"DROP TRIGGER {name}_no_{verb}{on}")
        for statement in statements:
            connection.execute(sa.text(statement))
