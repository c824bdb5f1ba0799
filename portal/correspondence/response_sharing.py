"""Share a response with members. Until then, only staff know that it exists."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns import sharing
from portal.campaigns.secrets import MEMBERS
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, NotFound, PassageError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import announcements, emails, file_sharing, service
from portal.correspondence.case_texts import join_response_texts
from portal.correspondence.dto import ResponseView
from portal.correspondence.models import MemberAccess, Response, SharedEntryFile, SharedResponse
from portal.correspondence.visibility import get_member_access
from portal.letters.dto import IssueView
from portal.members.registry.service import roll_members


@dataclass(frozen=True, kw_only=True)
class _Preview:
    """What sharing a response would do: the companies that are ``emailed``, and the ``problems`` to keep."""

    response: ResponseView
    issue: IssueView
    shows_summary: bool
    emailed: Sequence[Mapping[str, str]]
    problems: Sequence[PassageError]


def preview_sharing(session: Session, actor: Actor, *, response_id: str) -> _Preview:
    """Return what `share_response` would do. May raise `NotFound`."""
    require_permission(actor, Permission.response_record)
    response = service.get_response(session, actor, response_id=response_id)
    issue = service.get_correspondence_issue(session, actor, issue_id=response.issue_id)
    shows_summary = get_member_access(session, issue.campaign_id) is MemberAccess.summaries
    member_ids = announcements.list_members_to_notify(session, actor, issue, response_id)
    text = join_response_texts(session.get_one(Response, response_id))
    return _Preview(
        response=response,
        issue=issue,
        shows_summary=shows_summary,
        emailed=[member.names for member in roll_members(session, member_ids)],
        problems=sharing.list_stored_problems(
            session, issue.campaign_id, MEMBERS, text, is_title=False, include_kept=True
        ),
    )


def share_response(session: Session, actor: Actor, *, response_id: str, file_text: str | None = None) -> None:
    """Let members read a response, and email the signatories that have not been told of it.

    To share its file too, pass the result of `file_sharing.extract_text` as *file_text*. Raise `NotFound`
    if it has none, `Conflict` if the response is void, and the errors of `sharing.require_shareable`.
    """
    row, campaign_id = _lock_response(session, actor, response_id)
    was_shared = row.is_shared_with_members
    session.merge(SharedResponse(response_id=response_id))
    session.flush()
    session.expire(row)  # It caches whether it is shared.
    if file_text is not None:
        file_sharing.set_file_shared(
            session, actor, entry_id=response_id, digest=row.file_digest or "", is_shared=True, text=file_text
        )
    if not was_shared:
        sharing.require_shareable(
            session, actor, campaign_id, MEMBERS, {"is_shared": join_response_texts(row)}
        )
        sharing.unhide(session, campaign_id, response_id)
        log.append(session, actor, "correspondence:response:shared", response_id, {"campaign": campaign_id})
        emails.announce_response(session, actor, campaign_id, response_id)


def unshare_response(session: Session, actor: Actor, *, response_id: str) -> None:
    """Make a response and its file staff-only again. Raise `Conflict` if it is void."""
    row, campaign_id = _lock_response(session, actor, response_id)
    if row.is_shared_with_members:
        session.execute(sa.delete(SharedResponse).filter_by(response_id=response_id))
        session.execute(sa.delete(SharedEntryFile).filter_by(entry_id=response_id))
        log.append(session, actor, "correspondence:response:unshared", response_id, {"campaign": campaign_id})
        session.expire(row)


def _lock_response(session: Session, actor: Actor, response_id: str) -> tuple[Response, str]:
    """Lock the response's campaign, and return the current row with that campaign's ID."""
    require_permission(actor, Permission.response_record)
    row = session.get(Response, response_id)
    if row is None:
        raise NotFound
    campaign_id = service.get_correspondence_issue(session, actor, issue_id=row.issue_id).campaign_id
    campaigns.lock_campaign(session, campaign_id)
    session.refresh(row)
    if row.void_reason:
        raise Conflict(msg("This entry has been voided."))
    return row, campaign_id
