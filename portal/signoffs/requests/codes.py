"""Email and verify the six-digit codes that show who holds a link.

A plain hash of six digits is easily reversed, so codes are stored as an HMAC under the installation's secret.
"""

import hmac
import secrets
import unicodedata
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime
from typing import Any, Final, NamedTuple

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import SIGN_IN_PAGE, Actor, Factor, FactorKind, get_code_request_id, is_mailbox_session
from portal.core.encryption import get_current_secret
from portal.core.errors import FieldError, Forbidden, ValidationError
from portal.core.i18n.messages import msg
from portal.identity import rate_limits, sessions
from portal.identity.login.emailed_codes import (
    CODE_LIFETIME,
    MAX_LIVE_CODES,
    MAX_WRONG_CODES,
    WRONG_CODE_MESSAGE,
    is_repeated_code,
    queue_code_email,
    record_accepted_code,
)
from portal.identity.login.step_up import SIGN_IN_GRACE
from portal.identity.people.service import find_or_create_person
from portal.identity.sessions import SessionGrant, SessionView, load_session, rotate_session
from portal.members.invitations.joining import join_by_code
from portal.notifications import mailer
from portal.signoffs.requests import case, links
from portal.signoffs.requests.corrected_names import map_reader_names
from portal.signoffs.requests.dto import LinkView
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.stage import Stage
from portal.signoffs.sign_on.models import SignOnRequest

NO_CODE_MESSAGE: Final = msg("You cannot use an emailed code here. Sign in to continue.")
_ENTERED_FOR: Final = "entered_for"
"""In the factor of a reused code, the id of the request for which it was entered, or `SIGN_IN_PAGE`."""

_CodeHolder = SignatureRequest | SignOnRequest


class _LiveCode(NamedTuple):
    row: _CodeHolder
    hash: str
    sent_at: datetime


def send_code(session: Session, actor: Actor, *, token: str, names_letter: bool = True) -> None:
    """Email a code to the address that the link was sent to. The two codes before it stay valid.

    Turn off *names_letter* if the code opens a page that may not concern the letter that the link leads to.
    Raises `NotFound` for an invalid link, `Forbidden` if the signer must sign in instead, and
    `RateLimitExceeded`.
    """
    request_id = links.find_unexpired_request_id(session, actor, token)
    send_request_code(session, actor, request_id=request_id, names_letter=names_letter)


def send_request_code(
    session: Session, actor: Actor, *, request_id: str | None, names_letter: bool = True
) -> None:
    """Like `send_code`, for a request that the caller has already identified."""
    row, stage = _lock_for_code(session, actor, request_id)
    limits = rate_limits.get_rate_limits("code-email", actor, request=row.id)
    rate_limits.count_attempt(session, actor, limits=limits)
    log.append(session, actor, "signoffs:code:sent", row.id, {})
    context = {
        "reader": map_reader_names(session, [row.id])[row.id],
        "member": links.get_stage_names(session, stage, row.member_id),
        **({"subject": dict(stage.subject)} if names_letter else {}),
    }
    email_code(session, actor, row, context)


def email_code(session: Session, actor: Actor, row: _CodeHolder, context: Mapping[str, Any]) -> None:
    """Add a code to the row and queue the email, with *context*. The caller limits the rate."""
    code = f"{secrets.randbelow(10**6):06}"
    earlier = _list_live_codes(actor, [row])[: MAX_LIVE_CODES - 1]
    row.earlier_codes = [[live.hash, live.sent_at.isoformat()] for live in earlier] or None
    row.code_hash, row.code_sent_at = _hash_code(row, code), actor.at
    queue_code_email(session, actor, row.email, code, context)


def consume_code(
    session: Session,
    actor: Actor,
    row: _CodeHolder,
    code: str,
    *,
    counter: str,
    others: Sequence[_CodeHolder] = (),
    browser_token: str = "",
) -> bool:
    """Use up all the locked row's codes, or count a wrong guess against *counter* and return False.

    *others* are locked rows for the same address, whose codes count as this row's. The browser with
    *browser_token* can repeat a code that was accepted from it, which uses up nothing.
    The caller must commit in either case. Raises `RateLimitExceeded`.
    """
    limits = rate_limits.get_rate_limits("code-guess", actor, request=counter)
    rate_limits.count_attempt(session, actor, limits=limits)
    holders, subject = [row, *others], f"{row.id}:{row.email}"
    if not _is_correct(actor, holders, code):
        if is_repeated_code(session, actor, browser_token, subject, code):
            rate_limits.refund_attempt(session, actor, limits=limits)
            return True
        for holder in holders:
            holder.wrong_codes += 1
        return False
    for holder in holders:
        holder.code_hash, holder.earlier_codes, holder.wrong_codes = None, None, 0
    rate_limits.refund_attempt(session, actor, limits=limits)
    record_accepted_code(session, actor, browser_token, subject, code)
    join_by_code(session, actor, row.email)
    return True


def open_code_session(
    actor: Actor, *, token: str, code: str, browser_token: str = "", link: LinkView | None = None
) -> SessionGrant:
    """Verify a code and open a session that is limited to the request. Runs its own transactions.

    An account without a password is created if the address has none. Raises `ValidationError` for a wrong,
    used or expired code, and the errors of `send_code`. For *browser_token*, see `consume_code`.
    Pass the *link* if the token has just been resolved.
    """

    def open_session(session: Session, actor: Actor, row: SignatureRequest) -> SessionGrant:
        return _open_session(session, actor, row, _build_factor(actor, row))

    request_id = link.id if link else db.read(links.find_unexpired_request_id, actor, token)
    return _use_code(actor, request_id, code, open_session, browser_token)


def _open_session(session: Session, actor: Actor, row: SignatureRequest, factor: Factor) -> SessionGrant:
    person = find_or_create_person(
        session, actor, email=row.email, name=row.name or row.email.partition("@")[0], language=actor.language
    )
    return sessions.open_session(session, actor, person_id=person.id, factors=[factor])


def reuse_code(session: Session, actor: Actor, *, token: str, session_tokens: Sequence[str]) -> SessionGrant:
    """Open a session for the link on the strength of the code that `find_recent_code` finds.

    Its factor keeps that code's time, so reuse extends nothing, and names the request through which the code
    was entered. Raises `NotFound` for an invalid link, and `Forbidden` if there is no such code or the
    request would not accept one of its own.
    """
    row, _stage = _lock_for_code(session, actor, links.find_unexpired_request_id(session, actor, token))
    code = find_recent_code(session, actor, request_id=row.id, session_tokens=session_tokens)
    if code is None:
        raise Forbidden(WRONG_CODE_MESSAGE)
    detail = {"request": row.id, _ENTERED_FOR: _get_origin(code)}
    return _open_session(session, actor, row, Factor(FactorKind.email_code, code.at, detail))


def find_recent_code(
    session: Session, actor: Actor, *, request_id: str, session_tokens: Sequence[str]
) -> Factor | None:
    """Return the newest code of the last 15 minutes that proves the address of the request, if any.

    *session_tokens* are one browser's. Only a live code session for another request counts.
    """
    row = db.get_row(session, SignatureRequest, request_id)
    users = (load_session(session, token, actor.at, touch=False) for token in session_tokens)
    found = [
        user.factors[-1] for user in users if row and user and _proves_address(session, actor, user, row)
    ]
    return max(found, key=lambda factor: factor.at, default=None)


def _proves_address(session: Session, actor: Actor, user: SessionView, row: SignatureRequest) -> bool:
    own_id = get_code_request_id(user.factors)
    if own_id is None or own_id == row.id:
        return False
    code = user.factors[-1]
    if code.kind is not FactorKind.email_code or actor.at - code.at > SIGN_IN_GRACE:
        return False
    for source_id in {own_id, _get_origin(code)}:
        if source_id == SIGN_IN_PAGE:
            address = user.email
        elif (
            source := db.get_row(session, SignatureRequest, links.follow_links(session, source_id))
        ) and links.is_current(session, source):
            address = source.email
        else:
            return False
        if address.lower() != row.email.lower():  # `address_key` also equates different domains.
            return False
    return not _was_replaced_since(session, row, code.at)


def _was_replaced_since(session: Session, row: SignatureRequest, at: datetime) -> bool:
    """Return True if staff have since ended one of the address's requests for the company."""
    revoked = sa.select(SignatureRequest.id).where(
        SignatureRequest.email_key == row.email_key,
        SignatureRequest.member_id == row.member_id,
        SignatureRequest.revoked_at >= at,
    )
    return session.scalar(revoked.limit(1)) is not None


def _get_origin(code: Factor) -> str:
    return code.detail.get(_ENTERED_FOR, code.detail["request"])


def renew_code_session(
    actor: Actor, *, request_id: str, session_token: str, code: str
) -> tuple[Factor, SessionGrant]:
    """Verify a new code in an existing code session and rotate its token. Runs its own transactions."""

    def renew(session: Session, actor: Actor, row: SignatureRequest) -> tuple[Factor, SessionGrant]:
        factor = _build_factor(actor, row)
        # The first factor decides what a session reaches, so a mailbox session keeps it.
        factors = [actor.factors[0], factor] if is_mailbox_session(actor.factors) else [factor]
        return factor, rotate_session(session, actor, token=session_token, factors=factors)

    return _use_code(actor, request_id, code, renew)


def _use_code[Result](
    actor: Actor,
    request_id: str | None,
    code: str,
    on_success: Callable[[Session, Actor, SignatureRequest], Result],
    browser_token: str = "",
) -> Result:
    """Consume the code and call *on_success* in the same transaction.

    The error for a wrong code is raised only after the commit. Otherwise the guess would not be counted.
    """

    def attempt(session: Session, actor: Actor) -> Result | None:
        row, _stage = _lock_for_code(session, actor, request_id)
        is_accepted = consume_code(session, actor, row, code, counter=row.id, browser_token=browser_token)
        return on_success(session, actor, row) if is_accepted else None

    result = db.run(attempt, actor)
    if result is None:
        raise ValidationError([FieldError("code", WRONG_CODE_MESSAGE)])
    return result


def _lock_for_code(session: Session, actor: Actor, request_id: str | None) -> tuple[SignatureRequest, Stage]:
    row, own = links.load_request(session, actor, request_id, lock=True)
    stage = case.choose_stage(session, actor.at, row, actor.grant.letter_id if actor.grant else None, own=own)
    if links.list_needing_sign_in(session, [row], stage):
        raise Forbidden(NO_CODE_MESSAGE)
    if row.wrong_codes >= MAX_WRONG_CODES:
        raise Forbidden(msg("Too many incorrect codes. Ask the association for a new link."))
    return row, stage


def _list_live_codes(actor: Actor, rows: Sequence[_CodeHolder]) -> list[_LiveCode]:
    """Return the codes that are accepted, newest first. Clearing ``code_hash`` ends all of a row's codes."""
    sent = []
    for row in rows:
        if row.code_hash and row.code_sent_at:
            sent.append(_LiveCode(row, row.code_hash, row.code_sent_at))
            sent += [_LiveCode(row, key, datetime.fromisoformat(at)) for key, at in row.earlier_codes or ()]
    sent.sort(key=lambda code: code.sent_at, reverse=True)
    return [code for code in sent[:MAX_LIVE_CODES] if actor.at < code.sent_at + CODE_LIFETIME]


def _is_correct(actor: Actor, rows: Sequence[_CodeHolder], code: str) -> bool:
    digits = "".join(unicodedata.normalize("NFKC", code).split())  # Accept full-width digits and spaces.
    return digits.isascii() and any(
        hmac.compare_digest(live.hash, _hash_code(live.row, digits)) for live in _list_live_codes(actor, rows)
    )


def _hash_code(row: _CodeHolder, code: str) -> str:
    key = get_current_secret(mailer.get_mailer().secret_key).encode()
    return hmac.new(key, f"rensho/email-code/1\n{row.id}\n{code}".encode(), "sha256").hexdigest()


def _build_factor(actor: Actor, row: SignatureRequest) -> Factor:
    return Factor(FactorKind.email_code, actor.at, {"request": row.id})
