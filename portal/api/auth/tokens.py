"""Secrets with which a program acts from one seat: tokens, OAuth clients, addresses of calendars.

Each is 256 random bits, shown once; only its hash is kept, so a copy of the database lets nobody in.
It has the roles that its seat has at the moment of use, and never a proof of identity: so it can do
nothing that binds (`portal.core.permissions.POLICY`).
"""

from __future__ import annotations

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
from portal.core.actor import Actor, about_typed, require_permission, step_up_binding
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, FieldError, Forbidden, NotFound, PortalError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission, Role
from portal.identity import service as identity
from portal.members import service as members

PREFIX: Final = "rensho_"
"""So that a leaked token is recognised by scanners of source code."""
LONGEST: Final = timedelta(days=366)
ACCESS: Final = timedelta(hours=1)
"""How long an access token of OAuth is good."""
NOTED_EVERY: Final = timedelta(minutes=1)
"""How exact the time of the last use is: a program that reads does not write with each request."""
_TAKEN_BACK: Final = identity.taken_back_since(ApiToken.created_by, ApiToken.created_at)
"""Whoever was in the account until then may have made the token."""


class TokenNeeded(PortalError):
    """The request carries no token, or one that is unknown, revoked or past its time."""

    status: ClassVar[int] = 401
    code: ClassVar[str] = "token-needed"

    def __init__(self) -> None:
        super().__init__(
            msg("Send a valid token in the header Authorization: Bearer …; staff make their own.")
        )


@dataclass(frozen=True)
class Made:
    """A new secret, which cannot be read again; ``id`` is an OAuth client's ``client_id``."""

    id: str
    kind: TokenKind
    secret: str


@dataclass(frozen=True)
class TokenView:
    """A token as people see it: never the secret. ``works``: whether it would be taken now."""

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
class Caller:
    """A program that has shown its secret. ``is_noted``: whether its last use is written down already."""

    token_id: str
    act: Actor
    scopes: frozenset[str]
    is_noted: bool


# --- people ---------------------------------------------------------------------------------------


def create(
    session: Session,
    act: Actor,
    *,
    name: str,
    valid_for: timedelta,
    scopes: Collection[Scope],
    client: bool = False,
) -> Made:
    """A token, or an OAuth *client*, of the seat acted from, for at most 366 days. Raises `ValidationError`."""
    require_permission(act, Permission.token_manage, about=about_typed(step_up_binding("new"), scopes))
    if not name.strip() or len(name) > 200:
        raise ValidationError(
            [FieldError("name", msg("Say in at most 200 characters what the token is for."))]
        )
    if not timedelta(0) < valid_for <= LONGEST:
        raise ValidationError([FieldError("days", msg("A token is valid for at most a year."))])
    if not scopes:
        raise ValidationError(
            [FieldError("scopes", msg("Choose at least one thing that the program may do."))]
        )
    return _add(
        session, act, TokenKind.client if client else TokenKind.bearer, name.strip(), valid_for, scopes
    )


def revoke(session: Session, act: Actor, *, token_id: str) -> None:
    """Make one's own token useless; an administrator anybody's. Raises `NotFound`, `Conflict` if it is."""
    require_permission(act, Permission.token_manage, about=step_up_binding(token_id))
    row = db.lock(session, ApiToken, token_id)
    if row.created_by != act.person_id and not _oversees(act):
        raise NotFound
    if row.revoked_at is not None:
        raise Conflict(msg("This token was revoked before."))
    _revoke(session, act, row)


def tokens(session: Session, act: Actor) -> tuple[TokenView, ...]:
    """One's own tokens and clients, for an administrator everybody's; the newest first."""
    require_permission(act, Permission.token_manage, to_look=True)
    query = sa.select(ApiToken).where(ApiToken.kind != TokenKind.calendar).order_by(ApiToken.id.desc())
    if not _oversees(act):
        query = query.where(ApiToken.created_by == act.person_id)
    return tuple(_view(session, act, row) for row in session.scalars(query).all())


def subscribe(session: Session, act: Actor) -> Made:
    """The secret for the address of this seat's calendar, good for a year; the one before ends."""
    unsubscribe(session, act)
    return _add(session, act, TokenKind.calendar, "", LONGEST, ())


def unsubscribe(session: Session, act: Actor) -> None:
    """End the address of this seat's calendar, if there is one."""
    for row in session.scalars(_calendars(session, act)).all():
        _revoke(session, act, row)


def subscription(session: Session, act: Actor) -> TokenView | None:
    """The address of this seat's calendar, while it works."""
    row = session.scalars(_calendars(session, act)).first()
    return _view(session, act, row) if row else None


# --- programs -------------------------------------------------------------------------------------


def caller(session: Session, act: Actor, *, secret: str, kind: TokenKind = TokenKind.bearer) -> Caller:
    """Who shows this *secret* of this *kind*; *act* says when and from where. Raises `TokenNeeded`.

    An access token of OAuth is a bearer token, for as long as its client is good.
    """
    digest = digest_bytes(secret.encode())
    row = session.scalar(sa.select(ApiToken).where(ApiToken.token_hash == digest, ApiToken.kind == kind))
    access = session.get(AccessToken, digest) if row is None and kind is TokenKind.bearer else None
    if access is not None and act.at < access.expires_at:
        row = session.get_one(ApiToken, access.token_id)
    if row is None or (seat := _seat_in_force(session, row, act.at)) is None:
        raise TokenNeeded
    acting = replace(
        act,
        person_id=seat.person_id,
        person_name=seat.person_name,
        member_id=seat.member_id,
        roles=seat.roles,
        authority="",
        factors=(),
        proof=None,
        language=seat.language if kind is TokenKind.calendar else act.language,
    )
    is_noted = row.last_used_at is not None and act.at - row.last_used_at < NOTED_EVERY
    return Caller(row.id, acting, frozenset(access.scopes if access else row.scopes), is_noted)


def note_use(session: Session, act: Actor, *, token_id: str) -> None:
    """Write down that it is used now."""
    session.execute(sa.update(ApiToken).where(ApiToken.id == token_id).values(last_used_at=act.at))


def keep_access(session: Session, act: Actor, *, token_id: str, secret: str, scopes: Collection[str]) -> None:
    """Let *secret* stand for the client *token_id* during `ACCESS`; those of it that are over go."""
    session.execute(
        sa.delete(AccessToken).where(AccessToken.token_id == token_id, AccessToken.expires_at <= act.at)
    )
    digest = digest_bytes(secret.encode())
    session.add(
        AccessToken(token_hash=digest, token_id=token_id, scopes=sorted(scopes), expires_at=act.at + ACCESS)
    )


def new_secret() -> str:
    """256 random bits, fit for a header and an address."""
    return PREFIX + secrets.token_urlsafe(32)


# --- the worker -------------------------------------------------------------------------------------


def has_forfeited(session: Session, act: Actor) -> bool:
    """Whether `revoke_forfeited` would find something."""
    return bool(_forfeited(session, act))


def revoke_forfeited(session: Session, act: Actor) -> None:
    """Revoke what is refused already because its account was taken back: a token outlasts that memory."""
    for row in _forfeited(session, act):
        _revoke(session, act, row)


def _forfeited(session: Session, act: Actor) -> Sequence[ApiToken]:
    query = sa.select(ApiToken).where(
        ApiToken.revoked_at.is_(None), ApiToken.expires_at > act.at, _TAKEN_BACK
    )
    return session.scalars(query).all()


# --- inside ---------------------------------------------------------------------------------------


def _add(
    session: Session, act: Actor, kind: TokenKind, name: str, valid_for: timedelta, scopes: Collection[Scope]
) -> Made:
    secret = new_secret()
    row = ApiToken(
        id=new_id(),
        kind=kind,
        token_hash=digest_bytes(secret.encode()),
        name=name,
        scopes=sorted({one.value for one in scopes}),
        seat_id=_own_seat(session, act),
        created_by=act.person_id,
        created_at=act.at,
        expires_at=act.at + valid_for,
    )
    session.add(row)
    session.flush()
    told = {"days": valid_for.days, "kind": kind.value, "scopes": row.scopes}
    log.append(session, act, "api:token:created", row.id, told)
    return Made(row.id, kind, secret)


def _revoke(session: Session, act: Actor, row: ApiToken) -> None:
    row.revoked_at = act.at
    log.append(session, act, "api:token:revoked", row.id, {})


def _oversees(act: Actor) -> bool:
    return bool(act.roles & {Role.administrator, Role.system})


def _own_seat(session: Session, act: Actor) -> str:
    for seat in members.seats_of(session, act.person_id or ""):
        if seat.member_id == act.member_id:
            return seat.id
    raise Forbidden


def _calendars(session: Session, act: Actor) -> sa.Select[ApiToken]:
    require_permission(act, Permission.calendar_subscribe)
    return sa.select(ApiToken).where(
        ApiToken.seat_id == _own_seat(session, act),
        ApiToken.kind == TokenKind.calendar,
        ApiToken.revoked_at.is_(None),
        ApiToken.expires_at > act.at,
    )


def _seat_in_force(session: Session, row: ApiToken, at: datetime) -> members.SeatView | None:
    """The token's seat, unless the token, the seat or the account has ended, or that was taken back."""
    if row.seat_id is None or row.revoked_at is not None or row.expires_at <= at:
        return None
    seat = members.seat(session, row.seat_id)
    if session.scalar(sa.select(ApiToken.id).where(ApiToken.id == row.id, _TAKEN_BACK)):
        return None
    return seat if seat.ended_at is None and not seat.rests else None


def _view(session: Session, act: Actor, row: ApiToken) -> TokenView:
    owner = identity.people(session, [row.created_by])[row.created_by].name if row.created_by else ""
    return TokenView(
        row.id,
        TokenKind(row.kind),
        row.name,
        owner,
        tuple(row.scopes),
        row.expires_at,
        row.revoked_at,
        row.last_used_at,
        _seat_in_force(session, row, act.at) is not None,
    )
