"""Import the selected changes and comments from a Word file, in one transaction."""

from __future__ import annotations

from collections.abc import Sequence

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.permissions import Permission
from portal.drafting.discussion import comments as discussion_comments
from portal.drafting.discussion import proposals
from portal.drafting.docx.accepted_text import ImportedChange
from portal.drafting.docx.reader import ImportedComment
from portal.drafting.visibility import Audience


def import_word_edits(
    session: Session,
    act: Actor,
    *,
    revision_id: str,
    changes: Sequence[ImportedChange],
    comments: Sequence[ImportedComment],
    audience: Audience,
    file_name: str,
) -> None:
    """Create a proposal for each of *changes* and a comment for each of *comments*.

    The uploader is recorded as their author, because author names in a Word file are not verified.
    """
    require_permission(act, Permission.comment_write)
    for language in dict.fromkeys(item.language for item in changes):
        proposals.create_proposals(
            session,
            act,
            revision_id=revision_id,
            language=language,
            changes=[item.change for item in changes if item.language == language],
            reason="",
            audience=audience,
            source=file_name,
        )
    for item in comments:
        discussion_comments.add_comment(
            session,
            act,
            revision_id=revision_id,
            language=item.language,
            place=item.place,
            quote=item.quoted,
            text=item.text,
            audience=audience,
        )
