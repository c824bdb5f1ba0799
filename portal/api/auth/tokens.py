"""API credentials that act for one seat: bearer tokens, OAuth clients and calendar feed URLs.

A secret is 256 random bits and is shown once. Only its hash is stored, so a copy of the database grants no
access. A token has the roles of its seat at the time of use. It never carries a step-up proof, so it cannot
perform binding actions (`portal.core.permissions.POLICY`).

Even a GET records a token's last use, at most once a minute.
"""

import secrets
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import ClassVar, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.api.models import AccessToken, ApiToken, TokenKind
from portal.api.rest.scopes import Scope
from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding, step_up_binding_with_input
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, FieldError, Forbidden, NotFound, PortalError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission, Role
from portal.identity import rate_limits
from portal.identity.people.activity import account_secured_since
from portal.identity.people.service import get_people
from portal.members.dto import SeatView
from portal.members.seats.service import list_person_seats, load_seat
from portal.signoffs.requests.officer_companies import find_own_member_ids

TOKEN_PREFIX: Final = "rensho_"  # noqa: S105 - a prefix, not a secret
"""Lets secret scanners recognize a leaked token."""
MAX_TOKEN_LIFETIME: Final = timedelta(days=366)
ACCESS_TOKEN_LIFETIME: Final = timedelta(hours=1)
"""The lifetime of an OAuth access token."""
LAST_USED_RESOLUTION: Final = timedelta(minutes=1)
"""The resolution of the last-used time, which avoids a database write on every read request."""
_PREDATES_ACCOUNT_RESET: Final = account_secured_since(ApiToken.created_by, ApiToken.created_at)
"""Matches tokens that predate a credential reset, a disabling of their account or a recovery.

An intruder may have created them, or their revocation may have been lost.
"""


class InvalidTokenError(PortalError):
    """The token is missing, unknown, revoked or expired."""

    status: ClassVar[int] = 401
    code: ClassVar[str] = "token-needed"

    def __init__(self) -> None:
        super().__init__(msg("Send a valid staff API token in the header “Authorization: Bearer …”."))


@dataclass(frozen=True)
class CreatedToken:
    """A new token with its secret, which cannot be retrieved later. ``id`` is the OAuth ``client_id``."""

    id: str
    kind: TokenKind
    secret: str


@dataclass(frozen=True, kw_only=True)
class TokenView:
    """A token without its secret. ``works`` is True if it would be accepted now."""

    id: str
    kind: TokenKind
    name: str
    owner: str
    scopes: tuple[str, ...]
    expires_at: datetime
    revoked_at: datetime | None
    last_used_at: datetime | None
    works: bool


@dataclass(frozen=True)
class ApiCaller:
    """An authenticated API client. ``is_noted`` is True if its last-used time is up to date."""

    token_id: str
    actor: Actor
    scopes: frozenset[str]
    is_noted: bool


# --- Token management ---


def create_token(
    session: Session,
    actor: Actor,
    *,
    name: str,
    valid_for: timedelta,
    scopes: Collection[Scope],
    client: bool = False,
) -> CreatedToken:
    """Create a bearer token, or an OAuth *client*, for the actor's seat.

    Raises `ValidationError` for an invalid name, no scopes or a lifetime of more than 366 days.
    """
    require_permission(
        actor, Permission.token_manage, binding=step_up_binding_with_input(step_up_binding("new"), scopes)
    )
    if not name.strip() or len(name) > 200:
        raise ValidationError(
            [FieldError("name", msg("Describe the token’s purpose in 200 characters or fewer."))]
        )
    if not timedelta(0) < valid_for <= MAX_TOKEN_LIFETIME:
        raise ValidationError([FieldError("days", msg("A token can be valid for up to one year."))])
    if not scopes:
        raise ValidationError([FieldError("scopes", msg("Select at least one scope."))])
    return _insert_token(
        session, actor, TokenKind.client if client else TokenKind.bearer, name.strip(), valid_for, scopes
    )


def revoke_token(session: Session, actor: Actor, *, token_id: str) -> None:
    """Revoke one of the actor's tokens. An administrator may revoke anyone's.

    Raises `NotFound`, or `Conflict` if the token is already revoked.
    """
    require_permission(actor, Permission.token_manage, binding=step_up_binding(token_id))
    row = db.lock_row(session, ApiToken, token_id)
    if row.created_by != actor.person_id and not _can_manage_all_tokens(actor):
        raise NotFound
    if row.revoked_at is not None:
        raise Conflict(msg("This token has already been revoked."))
    _mark_revoked(session, actor, row)


def list_tokens(session: Session, actor: Actor) -> tuple[TokenView, ...]:
    """Return the actor's tokens and OAuth clients, newest first. An administrator sees everyone's."""
    require_permission(actor, Permission.token_manage, to_look=True)
    query = sa.select(ApiToken).where(ApiToken.kind != TokenKind.calendar).order_by(ApiToken.id.desc())
    if not _can_manage_all_tokens(actor):
        query = query.where(ApiToken.created_by == actor.person_id)
    return tuple(_build_token_view(session, actor, row) for row in session.scalars(query).all())


def create_calendar_token(session: Session, actor: Actor) -> CreatedToken:
    """Create the seat's calendar feed token, valid for a year, and revoke the previous one."""
    revoke_calendar_token(session, actor)
    return _insert_token(session, actor, TokenKind.calendar, "", MAX_TOKEN_LIFETIME, ())


def revoke_calendar_token(session: Session, actor: Actor) -> None:
    """Revoke the seat's calendar feed token, if it has one."""
    for row in session.scalars(_select_calendar_tokens(session, actor)).all():
        _mark_revoked(session, actor, row)


def get_calendar_token(session: Session, actor: Actor) -> TokenView | None:
    """Return the seat's calendar feed token, or None if it has no unexpired, unrevoked one."""
    row = session.scalars(_select_calendar_tokens(session, actor)).first()
    return _build_token_view(session, actor, row) if row else None


# --- Authentication ---


def authenticate_token(actor: Actor, secret: str, kind: TokenKind) -> ApiCaller:
    """Return the caller that *secret* belongs to.

    Raises `InvalidTokenError`, or `RateLimitExceeded` after many failures from one IP address. A valid token
    is never rate limited: it cannot be guessed, and calendar services fetch many feeds from one IP address.
    """
    if not secret:
        raise InvalidTokenError
    try:
        caller = db.read(resolve_caller, actor, secret=secret, kind=kind)
    except InvalidTokenError:
        limits = rate_limits.get_rate_limits("api-token", actor)
        # Check read-only first, so that a blocked client never takes the write lock.
        db.read(rate_limits.check_rate_limits, actor, limits=limits)
        db.run(rate_limits.count_attempt, actor, limits=limits)
        raise
    if not caller.is_noted:
        db.run(record_token_use, actor, token_id=caller.token_id)
    return caller


def resolve_caller(
    session: Session, actor: Actor, *, secret: str, kind: TokenKind = TokenKind.bearer
) -> ApiCaller:
    """Resolve *secret* to its caller. *actor* supplies the request's time and origin.

    An OAuth access token counts as a bearer token while its client is valid. Raises `InvalidTokenError`.
    """
    digest = digest_bytes(secret.encode())
    row = session.scalar(sa.select(ApiToken).where(ApiToken.token_hash == digest, ApiToken.kind == kind))
    access = session.get(AccessToken, digest) if row is None and kind is TokenKind.bearer else None
    if access is not None and actor.at < access.expires_at:
        row = session.get_one(ApiToken, access.token_id)
    if row is None or (seat := _find_active_seat(session, row, actor.at)) is None:
        raise InvalidTokenError
    seat_actor = replace(
        actor,
        person_id=seat.person_id,
        person_name=seat.person_name,
        member_id=seat.member_id,
        roles=seat.roles,
        own_member_ids=find_own_member_ids(session, seat),
        authority="",
        factors=(),
        proof=None,
        language=seat.language if kind is TokenKind.calendar else actor.language,
    )
    is_use_recorded = row.last_used_at is not None and actor.at - row.last_used_at < LAST_USED_RESOLUTION
    return ApiCaller(row.id, seat_actor, frozenset(access.scopes if access else row.scopes), is_use_recorded)


def record_token_use(session: Session, actor: Actor, *, token_id: str) -> None:
    """Update the token's last-used time."""
    session.execute(sa.update(ApiToken).where(ApiToken.id == token_id).values(last_used_at=actor.at))


def save_access_token(
    session: Session, actor: Actor, *, token_id: str, secret: str, scopes: Collection[str]
) -> None:
    """Store *secret* as an access token of the OAuth client *token_id*, and delete its expired ones.

    The access token is valid for `ACCESS_TOKEN_LIFETIME`.
    """
    session.execute(
        sa.delete(AccessToken).where(AccessToken.token_id == token_id, AccessToken.expires_at <= actor.at)
    )
    digest = digest_bytes(secret.encode())
    session.add(
        AccessToken(
            token_hash=digest,
            token_id=token_id,
            scopes=sorted(scopes),
            expires_at=actor.at + ACCESS_TOKEN_LIFETIME,
        )
    )


def generate_token_secret() -> str:
    """Generate a secret of 256 random bits that is safe in headers and URLs."""
    return TOKEN_PREFIX + secrets.token_urlsafe(32)


# --- Background jobs ---


def has_compromised_tokens(session: Session, actor: Actor) -> bool:
    """Return True if `revoke_compromised_tokens` has anything to revoke."""
    return bool(_list_compromised_tokens(session, actor))


def revoke_compromised_tokens(session: Session, actor: Actor) -> None:
    """Revoke the tokens that predate a credential reset or a disabling of their account.

    They are already rejected, but a token can outlive the record of that event.
    """
    for row in _list_compromised_tokens(session, actor):
        _mark_revoked(session, actor, row)


def _list_compromised_tokens(session: Session, actor: Actor) -> Sequence[ApiToken]:
    query = sa.select(ApiToken).where(
        ApiToken.revoked_at.is_(None), ApiToken.expires_at > actor.at, _PREDATES_ACCOUNT_RESET
    )
    return session.scalars(query).all()


# --- Helpers ---


def _insert_token(
    session: Session,
    actor: Actor,
    kind: TokenKind,
    name: str,
    valid_for: timedelta,
    scopes: Collection[Scope],
) -> CreatedToken:
    secret = generate_token_secret()
    row = ApiToken(
        id=new_id(),
        kind=kind,
        token_hash=digest_bytes(secret.encode()),
        name=name,
        scopes=sorted({scope.value for scope in scopes}),
        seat_id=_get_actor_seat_id(session, actor),
        created_by=actor.person_id,
        created_at=actor.at,
        expires_at=actor.at + valid_for,
    )
    session.add(row)
    session.flush()
    details = {"days": valid_for.days, "kind": kind.value, "scopes": row.scopes}
    log.append(session, actor, "api:token:created", row.id, details)
    return CreatedToken(row.id, kind, secret)


def _mark_revoked(session: Session, actor: Actor, row: ApiToken) -> None:
    row.revoked_at = actor.at
    log.append(session, actor, "api:token:revoked", row.id, {})


def _can_manage_all_tokens(actor: Actor) -> bool:
    return bool(actor.roles & {Role.administrator, Role.system})


def _get_actor_seat_id(session: Session, actor: Actor) -> str:
    for seat in list_person_seats(session, actor.person_id or ""):
        if seat.member_id == actor.member_id:
            return seat.id
    raise Forbidden


def _select_calendar_tokens(session: Session, actor: Actor) -> sa.Select[ApiToken]:
    require_permission(actor, Permission.calendar_subscribe)
    return sa.select(ApiToken).where(
        ApiToken.seat_id == _get_actor_seat_id(session, actor),
        ApiToken.kind == TokenKind.calendar,
        ApiToken.revoked_at.is_(None),
        ApiToken.expires_at > actor.at,
    )


def _find_active_seat(session: Session, row: ApiToken, at: datetime) -> SeatView | None:
    """Return the token's seat, or None if the token is no longer valid.

    That is the case if the token is revoked or expired, the seat has ended, its company has left, the
    account is disabled, or the token predates a credential reset or a disabling of the account.
    """
    if row.seat_id is None or row.revoked_at is not None or row.expires_at <= at:
        return None
    seat = load_seat(session, row.seat_id)
    if session.scalar(sa.select(ApiToken.id).where(ApiToken.id == row.id, _PREDATES_ACCOUNT_RESET)):
        return None
    return seat if seat.ended_at is None and not (seat.rests or seat.has_left) else None


def _build_token_view(session: Session, actor: Actor, row: ApiToken) -> TokenView:
    owner = get_people(session, [row.created_by])[row.created_by].name if row.created_by else ""
    return TokenView(
        id=row.id,
        kind=TokenKind(row.kind),
        name=row.name,
        owner=owner,
        scopes=tuple(row.scopes),
        expires_at=row.expires_at,
        revoked_at=row.revoked_at,
        last_used_at=row.last_used_at,
        works=_find_active_seat(session, row, actor.at) is not None,
    )
