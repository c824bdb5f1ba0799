"""Let the holder of a link that no longer works have a new one emailed to the address on record."""

from __future__ import annotations

from dataclasses import dataclass

from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor, system_actor
from portal.core.errors import NotFound
from portal.identity import rate_limits
from portal.members.invitations import signers
from portal.signoffs.requests import accounts, dispatch, links
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.stage import get_letter_id, lock_stage


@dataclass(frozen=True)
class Renewal:
    """Where a new link would be sent, and in which language."""

    masked_email: str
    language: str


def get_renewal(session: Session, _act: Actor, *, token: str) -> Renewal:
    """Return the offer of a new link. Raises `NotFound` if it is unknown or its holder has been replaced."""
    row = _get_current_request(session, token)
    return Renewal(links.mask_email(row.email), row.language)


def renew_link(session: Session, act: Actor, *, token: str) -> None:
    """Email a new link to the person that *token* was sent to. The old link does not come back to life.

    A signer whom staff chose, and who has come to need an account, is invited. Needs no permission. Raises
    `NotFound` if there is no offer, and `RateLimitExceeded`.
    """
    row = _get_current_request(session, token)
    stage = lock_stage(session, get_letter_id(session, row), row.member_id)
    if row not in dispatch.lock_current(session, stage.letter_id, [row.member_id]):
        raise NotFound
    limits = rate_limits.get_rate_limits("link-email", act, request=row.id)
    rate_limits.count_attempt(session, act, limits=limits)
    if row.sent_by_staff:
        accounts.invite_if_stranded(session, system_actor(act.at, act.language), row, stage)
    dispatch.email_requests(session, act, [row], stage, dispatch.choose_purpose(session, act, row, stage))
    log.append(session, act, "signoffs:request:resent", row.id, {"round": stage.round_id})


def _get_current_request(session: Session, token: str) -> SignatureRequest:
    """Return the current request of the person that the token was sent to, in the same role and letter."""
    request_id = links.find_request_id(session, token)
    old = session.get(SignatureRequest, request_id) if request_id else None
    if old is not None and signers.is_current_member(session, old.member_id):
        current = session.scalars(dispatch.select_current(get_letter_id(session, old), [old.member_id]))
        for row in reversed(current.all()):
            if row.for_works == old.for_works and dispatch.is_same_person(row, old):
                return row
    raise NotFound
