"""Send one company a fresh link, as a reminder if its answer is outstanding."""

from __future__ import annotations

from dataclasses import dataclass

from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.identity import service as identity
from portal.members.invitations.signers import is_current_member
from portal.signoffs.requests import accounts, dispatch
from portal.signoffs.requests.codes import MAX_WRONG_CODES
from portal.signoffs.requests.links import Purpose
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.stage import Stage, lock_stage
from portal.signoffs.rounds.reminders import ReminderResult, remind_company


@dataclass(frozen=True)
class FollowUp:
    """What `send_link` queued. ``email`` is None if users with accounts were reminded."""

    email: str | None
    reminder: ReminderResult
    was_locked: bool


def send_link(session: Session, act: Actor, *, letter_id: str, member_id: str) -> FollowUp:
    """Email the member's signer a new link to the letter's current stage.

    It is worded and recorded as a reminder if the member has not answered an open round, up to the
    association's limit. Earlier links and code sessions keep working, unless the link was locked. A member
    without a personal link can only be reminded. Raises `Conflict`, with the reason, if nothing can be sent.
    """
    require_permission(act, Permission.round_remind)
    stage = lock_stage(session, letter_id, member_id)
    row = _lock_signer(session, stage, member_id)
    was_locked = row is not None and row.wrong_codes >= MAX_WRONG_CODES
    if row is not None and was_locked:
        row = dispatch.reissue_request(session, act, row, stage)
    result = ReminderResult()
    if stage.round:
        result = remind_company(session, act, round_id=stage.round.id, member_id=member_id)
    if not result.sent:
        if row is None:
            raise Conflict(_explain_missing_link(result))
        is_asking = result.spent or (stage.round is None and stage.takes_comments)
        accounts.invite_if_stranded(session, act, row, stage)
        dispatch.email_requests(session, act, [row], stage, Purpose.ask if is_asking else Purpose.link)
        log.append(session, act, "signoffs:request:resent", row.id, {"round": stage.round_id})
    return FollowUp(row.email if row else None, result, was_locked)


def _lock_signer(session: Session, stage: Stage, member_id: str) -> SignatureRequest | None:
    """Return the signer's request, if any. Raises `Conflict` if a link would not work."""
    if not is_current_member(session, member_id):
        raise Conflict(msg("Nothing was sent, because this company has left the association."))
    current = dispatch.lock_current(session, stage.letter_id, [member_id])
    row = next((row for row in reversed(current) if not row.for_works), None)
    if row and (person := identity.find_person(session, row.email)) and person.disabled:
        raise Conflict(msg("Nothing was sent, because the signer’s account is disabled. Change the signer."))
    return row


def _explain_missing_link(result: ReminderResult) -> LazyMessage:
    if result.spent:
        return msg("Nothing was sent, because this company has reached the reminder limit.")
    if result.alone:
        return msg("Nothing was sent, because this company has no signer. Use “Change signer” to name one.")
    return msg("Nothing was sent, because no answer is outstanding and this company has no personal link.")
