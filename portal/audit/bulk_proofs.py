"""Prove many log entries at once, in a number of statements that does not depend on how many there are."""

from collections.abc import Collection

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log, merkle, signed_note
from portal.audit.models import LogEntry, LogNode


def find_opened_proofs(
    session: Session, kind: str, subjects: Collection[str], *, vkey: str
) -> dict[str, tuple[signed_note.TlogProof, dict[str, object]]]:
    """Return `log.find_inclusion_proof` and `log.find_opening` by subject, for those that have both."""
    query = sa.select(LogEntry).where(LogEntry.kind == kind, LogEntry.subject.in_(subjects))
    entries = {row.subject: row for row in session.scalars(query.order_by(LogEntry.position))}
    oldest = min(entries, key=lambda subject: entries[subject].position, default="")
    if (first := log.find_inclusion_proof(session, kind, oldest, vkey=vkey)) is None:
        return {}
    size = signed_note.Checkpoint.parse(signed_note.split_note(first.checkpoint)[0]).size
    nodes = _load_path_nodes(session, first.index, max(row.position for row in entries.values()), size)
    return {
        subject: (
            signed_note.TlogProof(
                row.position,
                tuple(merkle.prove_inclusion(row.position, size, lambda *key: nodes[key])),
                first.checkpoint,
                row.entry,
            ),
            {"salt": row.salt.hex(), "content": row.content},
        )
        for subject, row in entries.items()
        if row.position < size and row.salt is not None and row.content is not None
    }


def _load_path_nodes(session: Session, first: int, last: int, size: int) -> dict[tuple[int, int], bytes]:
    """Load the siblings of every ancestor of the leaves *first* to *last*, and the tree's right edge."""
    ranges = (
        (LogNode.level == level) & LogNode.place.between((low >> level) - 1, (high >> level) + 1)
        for level in range(size.bit_length())
        for low, high in ((first, last), (size, size))
    )
    return {
        (row.level, row.place): row.hash for row in session.scalars(sa.select(LogNode).where(sa.or_(*ranges)))
    }
