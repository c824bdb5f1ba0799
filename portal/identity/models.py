"""Database models for people, sessions, credentials and rate limits. Private to this package."""

from __future__ import annotations

from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Mapped, mapped_column

from portal.db import Base, Id, Instant, Json


class Person(Base):
    """A user account. Permissions come from the person's seats."""

    __tablename__ = "person"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    email: Mapped[str] = mapped_column(sa.String(320), comment="as typed")
    email_key: Mapped[str] = mapped_column(sa.String(320), unique=True, comment="NFKC, casefolded")
    name: Mapped[str] = mapped_column(sa.String(200), comment="as the person writes it")
    language: Mapped[str] = mapped_column(sa.String(8), comment="BCP 47 tag for pages and mail")
    password_hash: Mapped[str | None] = mapped_column(sa.String(200), comment="argon2id, PHC string")
    password_short: Mapped[bool] = mapped_column(
        sa.Boolean, server_default=sa.false(), comment="it is good enough beside a second factor only"
    )
    calendar: Mapped[str | None] = mapped_column(
        sa.String(8), comment="western or era, for Japanese dates; null: as the association"
    )
    timezone: Mapped[str | None] = mapped_column(sa.String(64), comment="IANA name; null: as the association")
    appearance: Mapped[str | None] = mapped_column(sa.String(8), comment="light or dark; null: as the device")
    search_key: Mapped[str] = mapped_column(
        sa.Text, server_default=sa.text("''"), comment="name and address: kernel.folding.stored"
    )
    created_at: Mapped[datetime] = mapped_column(Instant, comment="when the account was made")
    disabled_at: Mapped[datetime | None] = mapped_column(
        Instant, comment="since when nobody signs in as this person"
    )


class SignInSession(Base):
    """A signed-in browser. The token is in its cookie; only the hash is stored."""

    __tablename__ = "session"

    id: Mapped[str] = mapped_column(
        sa.String(64), primary_key=True, comment="UUIDv7; stays while the token changes"
    )
    token_hash: Mapped[str] = mapped_column(
        sa.String(64), unique=True, comment="SHA-256 of the token, hexadecimal"
    )
    person_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("person.id"), index=True, comment="who")
    seat_id: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("seat.id"), comment="the seat acted from, once chosen"
    )
    created_at: Mapped[datetime] = mapped_column(Instant, comment="signed in at")
    last_seen_at: Mapped[datetime] = mapped_column(Instant, comment="last request, exact to a minute")
    factors: Mapped[Any] = mapped_column(Json, comment="list of kind, at, detail: with what it was begun")
    former_hash: Mapped[str | None] = mapped_column(
        sa.String(64), index=True, comment="hash of the token before this one, which lets nobody in"
    )
    renewed_at: Mapped[datetime | None] = mapped_column(Instant, comment="when the token was changed")
    address: Mapped[str | None] = mapped_column(sa.String(64), comment="network address at sign-in")
    user_agent: Mapped[str | None] = mapped_column(sa.String(300), comment="browser at sign-in")
    revoked_at: Mapped[datetime | None] = mapped_column(Instant, comment="since when it is worth nothing")


class StepUp(Base):
    """A step-up authentication for one permission on one target."""

    __tablename__ = "proof"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    session_id: Mapped[str] = mapped_column(
        sa.String(64), sa.ForeignKey("session.id", ondelete="CASCADE"), index=True, comment="who gave it"
    )
    permission: Mapped[str] = mapped_column(sa.String(64), comment="for what: kernel.act.Permission")
    about: Mapped[str] = mapped_column(sa.String(80), comment="to what: a digest")
    at: Mapped[datetime] = mapped_column(Instant, index=True, comment="when; worth nothing after 5 minutes")
    factors: Mapped[Any] = mapped_column(Json, comment="list of kind, at, detail: with what")


class Challenge(Base):
    """A short-lived, single-use token. Only the hash is stored."""

    __tablename__ = "challenge"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    token_hash: Mapped[str] = mapped_column(
        sa.String(64), unique=True, comment="SHA-256 of the token, hexadecimal"
    )
    kind: Mapped[str] = mapped_column(sa.String(32), comment="what it is for")
    person_id: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("person.id"), index=True, comment="for whom; null: nobody known yet"
    )
    session_id: Mapped[str | None] = mapped_column(
        sa.String(64), sa.ForeignKey("session.id", ondelete="CASCADE"), comment="asked in which session"
    )
    data: Mapped[Any] = mapped_column(Json, comment="what its kind needs to find again")
    created_at: Mapped[datetime] = mapped_column(Instant, comment="issued at")
    expires_at: Mapped[datetime] = mapped_column(Instant, index=True, comment="worth nothing from then on")
    used_at: Mapped[datetime | None] = mapped_column(Instant, comment="used, or replaced, at")


class Passkey(Base):
    """A passkey (WebAuthn credential). The private key stays with the user's authenticator."""

    __tablename__ = "passkey"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    person_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("person.id"), index=True, comment="whose")
    user_handle: Mapped[str] = mapped_column(
        sa.String(64), comment="random, base64url; one for all passkeys of a person"
    )
    credential_id: Mapped[str] = mapped_column(sa.String(1400), unique=True, comment="base64url")
    public_key: Mapped[bytes] = mapped_column(sa.LargeBinary, comment="COSE key")
    sign_count: Mapped[int] = mapped_column(sa.BigInteger, comment="as last seen; 0: it does not count")
    name: Mapped[str] = mapped_column(sa.String(100), comment="by which the person knows it")
    transports: Mapped[Any] = mapped_column(Json, comment="list: internal, usb, hybrid …")
    backed_up: Mapped[bool] = mapped_column(sa.Boolean, comment="kept beyond the one device")
    created_at: Mapped[datetime] = mapped_column(Instant, comment="added at")
    last_used_at: Mapped[datetime | None] = mapped_column(Instant, comment="last accepted at")
    revoked_at: Mapped[datetime | None] = mapped_column(Instant, comment="since when it is not accepted")


class Totp(Base):
    """A person's authenticator app (TOTP, RFC 6238)."""

    __tablename__ = "totp"

    person_id: Mapped[str] = mapped_column(
        Id, sa.ForeignKey("person.id"), primary_key=True, comment="whose; one each"
    )
    secret: Mapped[bytes] = mapped_column(sa.LargeBinary, comment="encrypted (Fernet)")
    last_step: Mapped[int] = mapped_column(sa.BigInteger, comment="of the last code accepted; none twice")
    created_at: Mapped[datetime] = mapped_column(Instant, comment="set up at")
    last_used_at: Mapped[datetime | None] = mapped_column(Instant, comment="last accepted at")


class RecoveryCode(Base):
    """A single-use code for a user who has lost all other factors. Only the hash is stored."""

    __tablename__ = "recovery_code"

    code_hash: Mapped[str] = mapped_column(
        sa.String(64), primary_key=True, comment="SHA-256 of 120 random bits, hexadecimal"
    )
    person_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("person.id"), index=True, comment="whose")
    created_at: Mapped[datetime] = mapped_column(Instant, comment="made at")
    used_at: Mapped[datetime | None] = mapped_column(Instant, comment="used at; works once")


class OidcProvider(Base):
    """A company's OpenID Connect provider and the portal's client credentials for it."""

    __tablename__ = "oidc_provider"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7; part of the redirect address")
    member_id: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("member.id"), index=True, comment="whose people it lets in; null: the association's"
    )
    name: Mapped[str] = mapped_column(sa.String(200), comment="how its people know it")
    issuer: Mapped[str] = mapped_column(sa.String(500), comment="as its ID tokens say it; never changed")
    client_id: Mapped[str] = mapped_column(sa.String(300), comment="what it calls the portal")
    secret: Mapped[bytes] = mapped_column(sa.LargeBinary, comment="client secret, encrypted (Fernet)")
    domains: Mapped[Any] = mapped_column(Json, comment="list of mail domains that it speaks for, as A-labels")
    max_age: Mapped[int | None] = mapped_column(
        sa.Integer, comment="seconds since its person signed in there; null: not asked"
    )
    created_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"), comment="who entered it")
    created_at: Mapped[datetime] = mapped_column(Instant, comment="entered at")
    disabled_at: Mapped[datetime | None] = mapped_column(Instant, comment="since when it lets nobody in")


class OidcIdentity(Base):
    """A link between a person and a subject at an identity provider. Never looked up by email address."""

    __tablename__ = "oidc_identity"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    provider_id: Mapped[str] = mapped_column(
        Id, sa.ForeignKey("oidc_provider.id"), comment="through which it was linked, and signs in"
    )
    issuer: Mapped[str] = mapped_column(sa.String(500), comment="iss of its ID tokens")
    subject: Mapped[str] = mapped_column(sa.String(255), comment="sub of its ID tokens")
    person_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("person.id"), index=True, comment="who it is")
    created_at: Mapped[datetime] = mapped_column(Instant, comment="linked at")
    last_used_at: Mapped[datetime] = mapped_column(Instant, comment="last signed in with")

    __table_args__ = (
        sa.UniqueConstraint("issuer", "subject"),
        sa.UniqueConstraint("provider_id", "person_id"),
    )


class Throttle(Base):
    """A rate-limit counter. Keys are hashed, so the table does not reveal who made the attempts."""

    __tablename__ = "throttle"

    key: Mapped[str] = mapped_column(
        sa.String(100), primary_key=True, comment="kind and hash of what is counted"
    )
    window_start: Mapped[datetime] = mapped_column(Instant, index=True, comment="first attempt counted")
    count: Mapped[int] = mapped_column(sa.Integer, comment="attempts since")
    until: Mapped[datetime | None] = mapped_column(Instant, comment="no attempt is looked at before this")


class AccountEvent(Base):
    """An entry in an account's activity history, shown to its owner."""

    __tablename__ = "account_event"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    person_id: Mapped[str | None] = mapped_column(
        Id, sa.ForeignKey("person.id"), index=True, comment="whose account; null: tried, and not known whose"
    )
    subject: Mapped[str | None] = mapped_column(
        sa.String(64), index=True, comment="SHA-256 of the address that was tried, of whomever it is"
    )
    kind: Mapped[str] = mapped_column(sa.String(32), comment="identity.events.EventKind")
    at: Mapped[datetime] = mapped_column(Instant, index=True, comment="when")
    by_other: Mapped[bool] = mapped_column(sa.Boolean, comment="somebody else did it (staff, a manager)")
    address: Mapped[str | None] = mapped_column(sa.String(64), comment="network address, of one's own acts")
    user_agent: Mapped[str | None] = mapped_column(sa.String(300), comment="browser, of one's own acts")
