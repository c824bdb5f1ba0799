"""What somebody takes of a Word file that came back: proposals and comments, all or none. Use case."""

from __future__ import annotations

from collections.abc import Sequence

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.permissions import Permission
from portal.drafting.discussion import comments as discussion_comments
from portal.drafting.discussion import proposals
from portal.drafting.docx.accepted_text import Found
from portal.drafting.docx.reader import Comment
from portal.drafting.visibility import Audience


def take(
    session: Session,
    act: Actor,
    *,
    revision_id: str,
    changes: Sequence[Found],
    comments: Sequence[Comment],
    audience: Audience,
    file_name: str,
) -> None:
    """Make each of *changes* a proposal and each of *comments* a comment, on the revision they speak of.

    Whoever brings the file proposes and comments: the names in it are what somebody typed into Word.
    """
    require_permission(act, Permission.comment_write)
    for language in dict.fromkeys(one.language for one in changes):
        proposals.propose(
            session,
            act,
            revision_id=revision_id,
            language=language,
            changes=[one.change for one in changes if one.language == language],
            reason="",
            audience=audience,
            source=file_name,
        )
    for one in comments:
        discussion_comments.comment(
            session,
            act,
            revision_id=revision_id,
            language=one.language,
            place=one.place,
            quote=one.quoted,
            text=one.text,
            audience=audience,
        )
