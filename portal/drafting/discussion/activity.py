"""Count each member's comments and proposals on a letter. The caller checks access."""

from __future__ import annotations

import sqlalchemy as sa

from portal import db
from portal.drafting.models import Comment, Proposal


@db.prepared_query
def query_contributions(letter_id: str) -> sa.Executable:
    """Select ``member_id``, the ``number`` of its comments and proposals, and the time of the ``last``."""
    written = sa.union_all(
        *(
            sa.select(model.member_id, model.written_at).where(model.letter_id == letter_id)
            for model in (Comment, Proposal)
        )
    ).subquery()
    totals = sa.func.count().label("number"), sa.func.max(written.c.written_at).label("last")
    return sa.select(written.c.member_id, *totals).group_by(written.c.member_id)
