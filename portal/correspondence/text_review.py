"""Let staff share or hide the stored texts that may mention a secret."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns import sharing
from portal.campaigns.secrets import PUBLIC_PAGES, Reader
from portal.campaigns.short_names import remove_short_name
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import PassageError, StaleDataError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import emails
from portal.correspondence.case_texts import CaseText, list_case_texts
from portal.members.registry.service import load_member


@dataclass(frozen=True)
class _Item:
    text: CaseText
    problems: list[PassageError]
    is_hidden: bool
    exempt_names: Mapping[str, str] | None


def list_texts_to_check(session: Session, actor: Actor, *, campaign_id: str) -> list[_Item]:
    """Return the texts that are hidden, or have a passage that staff have not kept."""
    require_permission(actor, Permission.response_record)
    campaigns.get_campaign(session, actor, campaign_id)
    items = []
    for text in list_case_texts(session, campaign_id):
        is_hidden = sharing.is_hidden(session, campaign_id, text.key, text.reader_id)
        problems = sharing.list_stored_problems(
            session,
            campaign_id,
            _get_reader(text),
            text.content,
            is_title=text.is_title,
            include_kept=is_hidden,
        )
        if problems or is_hidden:
            exempt_id = None if text.reader_id else sharing.find_exempt_id(session, campaign_id, text.key)
            names = load_member(session, exempt_id).names if exempt_id else None
            is_searched = text.is_public and not text.is_short_name
            is_dropped = is_searched and not sharing.is_publishable(session, campaign_id, text.content)
            items.append(_Item(text, problems, is_hidden or is_dropped, names))
    return items


def _get_reader(text: CaseText) -> Reader:
    return PUBLIC_PAGES if text.is_public else Reader.member(text.reader_id)


def set_text_shared(
    session: Session, actor: Actor, *, campaign_id: str, digest: str, is_shared: bool
) -> None:
    """Share or hide the text with this `CaseText.digest`. To share it, the actor must keep its passages."""
    require_permission(actor, Permission.response_record)
    campaigns.lock_campaign(session, campaign_id)
    text = next((text for text in list_case_texts(session, campaign_id) if text.digest == digest), None)
    if text is None:
        raise StaleDataError(msg("Reload the page."))
    if is_shared:
        sharing.keep_stored_text(
            session, actor, campaign_id, _get_reader(text), text.content, is_title=text.is_title
        )
        sharing.unhide(session, campaign_id, text.key)
        if text.is_exhibit:
            sharing.keep_exhibit_text(session, actor, campaign_id, text.content, is_title=text.is_title)
    elif text.is_short_name:
        remove_short_name(session, campaign_id, text.content)
    else:
        sharing.hide(session, campaign_id, text.key)
    kind = "campaigns:text:shared" if is_shared else "campaigns:text:hidden"
    log.append(session, actor, kind, campaign_id, {"text": digest})


def report_mentions(actor: Actor, payload: Mapping[str, Any]) -> None:
    """Email staff if a shared text mentions what a company has just withheld. Runs as a job."""
    campaign_id, member_id = payload["campaign_id"], payload["member_id"]
    names = dict(db.fetch(load_member, member_id).names)
    digests = [
        problem.digest
        for item in db.read(list_texts_to_check, actor, campaign_id=campaign_id)
        for problem in item.problems
        if names in problem.owners and (item.text.is_public or not item.is_hidden)
    ]
    if digests:
        db.run(emails.notify_mentions, actor, campaign_id, names, event_key=digest_of(sorted(digests))[-16:])
