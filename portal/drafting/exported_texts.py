"""Store the text that a Word file was exported from, so that the edited file can be merged."""

from __future__ import annotations

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.permissions import Permission
from portal.document.document import Document, document_from_json
from portal.drafting.models import ExportedText, Revision
from portal.drafting.working_copy import parse_working_copy


def export_working_copy(session: Session, act: Actor, *, letter_id: str) -> Document:
    """Return the working copy, and store it under its digest. Raises `ValidationError` if it has errors."""
    require_permission(act, Permission.text_edit)
    document = parse_working_copy(session, act, letter_id=letter_id)
    insert = db.dialect_insert(session, ExportedText).values(
        letter_id=letter_id, digest=document.digest, document=document.as_json()
    )
    session.execute(insert.on_conflict_do_nothing())
    return document


def find_exported_text(session: Session, letter_id: str, digest: str) -> Document | None:
    """Return the letter's revision or exported working copy with *digest*, if any. No access check."""
    for model in (ExportedText, Revision):
        if stored := session.scalar(sa.select(model.document).filter_by(letter_id=letter_id, digest=digest)):
            return document_from_json(stored)
    return None
