"""Signing in with a company's account: from the link that leads away to the session. Use cases.

Who somebody is hangs on issuer and subject and never on an e-mail address: an address can be given to
somebody else, a subject cannot (OpenID Connect Core §5.7). A new account or link comes about in two ways
only: by an invitation whose link is open in this browser, or by somebody signed in who proves it anew.

A provider is called outside of transactions, so these run their own.
"""

from __future__ import annotations

import secrets
from collections.abc import Mapping
from dataclasses import dataclass, replace
from datetime import timedelta
from hashlib import sha256
from typing import Final, Protocol

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, Factor, FactorKind, require_permission, step_up_binding
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import FRESH, Permission
from portal.identity import challenges, rate_limits
from portal.identity.models import OidcIdentity, OidcProvider, Person
from portal.identity.people import service as people
from portal.identity.people.email_addresses import domain_of, same_mailbox
from portal.identity.sessions import SessionGrant, open_session, renew
from portal.identity.sso import client as sso_client
from portal.identity.sso import discovery, providers
from portal.identity.sso.client import Claims
from portal.identity.sso.errors import OidcError
from portal.identity.sso.providers import Setup

STATE: Final = "oidc"
"""The kind of the challenge that is the state of a sign-in."""
VALID_FOR: Final = timedelta(minutes=10)
RECENTLY: Final = timedelta(minutes=10)
"""How long ago somebody may have signed in at the provider to be linked, where that is asked at all."""


@dataclass(frozen=True)
class Invited:
    """What an invitation that can be accepted now says."""

    member_id: str | None
    email: str
    name: str


class Registry(Protocol):
    """What this room has to ask of the one above it, where seats and invitations are."""

    def seats(self, session: Session, person_id: str) -> Mapping[str | None, str]:
        """The person's live seats: their ids by member (None: the association)."""

    def invited(self, session: Session, act: Actor, token_hash: str) -> Invited | None:
        """The invitation of this link, if it can be accepted now."""

    def accept(self, session: Session, act: Actor, token_hash: str) -> str:
        """Accept it for the act's person; the id of the seat."""


@dataclass(frozen=True)
class Came:
    """What came of a sign-in: a session, or (None) a link for somebody who was signed in already.

    ``again``: it is the session that there was, of somebody who has signed in anew.
    """

    entered: SessionGrant | None
    next: str
    accepted: bool = False
    again: bool = False


def browser_hash(browser: str) -> str:
    """How the browser that began a sign-in is kept with its state; *browser* is in its cookie."""
    return sha256(browser.encode()).hexdigest()


def count(act: Actor) -> None:
    """Count one look-up or beginning from this corner. Raises `TooMany`."""
    db.run(rate_limits.enter, act, limits=rate_limits.limits("oidc", act))


# --- the way there --------------------------------------------------------------------------------


def begin(
    act: Actor, *, provider_id: str, browser: str, setup: Setup, invitation: str = "", next_page: str = ""
) -> str:
    """The address to send the browser to; the state of the sign-in is kept for ten minutes.

    *browser* is a secret in this browser's cookie, *invitation* the hash of an invitation's token. Raises
    `NotFound`, `OidcError` where the provider is out of use or cannot be reached, `TooMany`.
    """
    count(act)
    purpose = "invitation" if invitation else "sign-in"
    return _begin(act, purpose, provider_id, browser, setup, {"invitation": invitation, "next": next_page})


def would_lead_to(act: Actor, *, provider_id: str, setup: Setup, again: bool = False) -> str:
    """Where `begin` (or `begin_again`) would send the browser, without what makes it a sign-in.

    Begins none, keeps nothing. Raises as they do.
    """
    count(act)
    if again:
        _began_with(act, provider_id)
    client = db.read(providers.client_of, act, provider_id=provider_id, setup=setup)
    return discovery.metadata_of(client.issuer, setup.reach).authorization_endpoint


def begin_link(act: Actor, *, provider_id: str, browser: str, setup: Setup, registry: Registry) -> str:
    """The same for somebody who is signed in, to be linked; needs a proof for just this."""

    def check(session: Session, act: Actor) -> None:
        require_permission(act, Permission.link_change, about=step_up_binding("link", provider_id))
        row = providers.usable(session, provider_id)
        if row.member_id not in registry.seats(session, people.current_person(act)):
            raise NotFound

    db.read(check, act)
    return _begin(act, "link", provider_id, browser, setup, {"next": ""})


def begin_again(act: Actor, *, provider_id: str, browser: str, setup: Setup) -> str:
    """The same for somebody who signed in with this provider, to sign in there anew (decision 0014).

    Raises `NotFound` for another provider than that of the session.
    """
    count(act)
    _began_with(act, provider_id)
    return _begin(act, "again", provider_id, browser, setup, {"next": ""})


def _began_with(act: Actor, provider_id: str) -> None:
    """Stop unless the act's session was begun with this provider. Raises `NotFound`."""
    with_it = [one.detail.get("provider") for one in act.factors if one.kind is FactorKind.oidc]
    if act.person_id is None or provider_id not in with_it:
        raise NotFound


def _begin(
    act: Actor, purpose: str, provider_id: str, browser: str, setup: Setup, data: Mapping[str, str]
) -> str:
    client = db.read(providers.client_of, act, provider_id=provider_id, setup=setup)
    if purpose == "again":
        client = replace(client, max_age=FRESH)
    elif purpose != "sign-in" and client.max_age is not None:
        client = replace(client, max_age=min(client.max_age, RECENTLY))
    metadata = discovery.metadata_of(client.issuer, setup.reach)
    nonce, verifier = secrets.token_urlsafe(32), secrets.token_urlsafe(48)
    max_age = None if client.max_age is None else int(client.max_age.total_seconds())
    state = db.run(
        challenges.issue,
        act,
        kind=STATE,
        valid_for=VALID_FOR,
        person_id=act.person_id,
        data={
            **data,
            "purpose": purpose,
            "provider": provider_id,
            "browser": browser_hash(browser),
            "nonce": nonce,
            "verifier": verifier,
            "max_age": max_age,
        },
    )
    return sso_client.authorization_address(
        metadata, client, state=state, nonce=nonce, verifier=verifier, anew=purpose == "again"
    )


# --- the way back ---------------------------------------------------------------------------------


@dataclass(frozen=True)
class Response:
    """The parameters with which the provider sent the browser back; each at most once."""

    state: str
    code: str | None = None
    iss: str | None = None
    error: str | None = None
    error_description: str = ""


def finish(
    act: Actor,
    *,
    provider_id: str,
    response: Response,
    browser: str,
    setup: Setup,
    registry: Registry,
    token: str = "",
) -> Came:
    """Who came back, and what comes of it. Raises `OidcError`, `NotFound`, `Conflict`.

    *token*: that of the session of whoever is signed in in this browser.
    """
    asked = db.run(
        challenges.take, act, kind=STATE, token=response.state, refusal=OidcError("state")
    )  # used up, whatever comes of it
    began = asked.data
    if began["browser"] != browser_hash(browser) or began["provider"] != provider_id:
        raise OidcError("state")
    client = db.read(providers.client_of, act, provider_id=provider_id, setup=setup)
    client = replace(client, max_age=_oldest(act, asked))
    metadata = discovery.metadata_of(client.issuer, setup.reach)
    sso_client.check_response(metadata, response.iss)
    if response.error is not None:
        reason = "cancelled" if response.error == "access_denied" else "provider-error"
        raise OidcError(reason, told=discovery.printable(response.error_description or response.error))
    if not response.code:
        raise OidcError("parameters")
    id_token, access_token = sso_client.redeem(
        metadata, client, setup.reach, code=response.code, verifier=began["verifier"]
    )
    keys = discovery.keys_of(metadata, setup.reach)
    found = sso_client.verified(
        id_token, access_token, metadata, client, keys, nonce=began["nonce"], at=act.at
    )
    claims = sso_client.about_person(
        found, access_token, metadata, setup.reach, needs_email=began["purpose"] == "invitation"
    )
    return db.run(
        _decide,
        act,
        provider_id=provider_id,
        began={**began, "person": asked.person_id, "token": token},
        claims=claims,
        registry=registry,
    )


def _oldest(act: Actor, asked: challenges.Asked) -> timedelta | None:
    """How long ago the person may have signed in there; None where it is not asked.

    Who is to sign in anew does so after being sent there: an address from which somebody took the wish to be
    asked, in their own browser, brings back a sign-in that is older.
    """
    if asked.data["purpose"] == "again":
        return act.at - asked.created_at
    seconds = asked.data["max_age"]
    return None if seconds is None else timedelta(seconds=seconds)


@dataclass(frozen=True)
class _Arrival:
    """Somebody who came back from a provider: the rows as far as they are known, and what was said."""

    row: OidcProvider
    known: OidcIdentity | None
    claims: Claims
    registry: Registry


def _decide(
    session: Session,
    act: Actor,
    *,
    provider_id: str,
    began: Mapping[str, str | None],
    claims: Claims,
    registry: Registry,
) -> Came:
    # Locked: a provider that is put out of use meanwhile lets nobody in after its sessions have ended.
    row = providers.usable(session, provider_id, lock=True)
    known = session.scalars(
        sa.select(OidcIdentity)
        .where(OidcIdentity.issuer == claims.issuer, OidcIdentity.subject == claims.subject)
        .with_for_update()
    ).first()
    if known is not None and known.provider_id != provider_id:
        raise OidcError("other-provider")
    arrival = _Arrival(row, known, claims, registry)
    next_page = began.get("next") or ""
    if began["purpose"] == "link":
        _link_signed_in(session, act, arrival, began["person"])
        return Came(None, next_page)
    if began["purpose"] == "again":
        return Came(_again(session, act, arrival, began), next_page, again=True)
    if act.person_id is not None:
        raise OidcError("signed-in-as-other")
    if began["purpose"] == "invitation":
        return _accept(session, act, arrival, began["invitation"] or "")
    if known is None:
        raise OidcError("unknown")
    return Came(_enter(session, act, arrival, known), next_page)


def _again(session: Session, act: Actor, arrival: _Arrival, began: Mapping[str, str | None]) -> SessionGrant:
    """The session goes on with a sign-in of now, under another token, if the same person came back."""
    known = arrival.known
    if act.person_id is None or act.person_id != began["person"]:
        raise OidcError("signed-in-as-other")
    if known is None or known.person_id != act.person_id:
        raise OidcError("other-person")
    _began_with(act, arrival.row.id)
    known.last_used_at = act.at
    entered = renew(session, act, token=began["token"] or "", factors=[_factor(act, arrival.row, known)])
    log.append(session, act, "identity:session:renewed", entered.session_id, {"provider": arrival.row.id})
    return entered


def _factor(act: Actor, row: OidcProvider, known: OidcIdentity) -> Factor:
    detail = {"issuer": known.issuer, "subject": known.subject, "provider": row.id}
    return Factor(FactorKind.oidc, act.at, detail)


def _enter(session: Session, act: Actor, arrival: _Arrival, known: OidcIdentity) -> SessionGrant:
    """A session for a linked person with a seat at the provider's member, acting from that seat."""
    person = session.get_one(Person, known.person_id)
    if person.disabled_at is not None:
        raise OidcError("person-disabled")
    row = arrival.row
    seat_id = arrival.registry.seats(session, person.id).get(row.member_id)
    if seat_id is None:
        raise OidcError("no-seat")
    known.last_used_at = act.at
    factors = [_factor(act, row, known)]
    return open_session(session, act, person_id=person.id, factors=factors, seat_id=seat_id)


def _link(session: Session, act: Actor, row: OidcProvider, person: Person, claims: Claims) -> OidcIdentity:
    """Note who somebody is at a provider, and tell them by mail."""
    found = OidcIdentity(
        id=new_id(),
        provider_id=row.id,
        issuer=claims.issuer,
        subject=claims.subject,
        person_id=person.id,
        created_at=act.at,
        last_used_at=act.at,
    )
    session.add(found)
    session.flush()
    log.append(
        session, replace(act, person_id=person.id), "identity:link:made", found.id, {"provider": row.id}
    )
    providers.tell(session, act, person, "linked", row, found.id)
    return found


def _link_signed_in(session: Session, act: Actor, arrival: _Arrival, person_id: str | None) -> None:
    row, known, claims = arrival.row, arrival.known, arrival.claims
    if act.person_id is None or act.person_id != person_id:
        raise OidcError("signed-in-as-other")
    if known is not None:
        if known.person_id != act.person_id:
            raise OidcError("other-person")
        return
    if row.member_id not in arrival.registry.seats(session, act.person_id):
        raise OidcError("no-seat")
    # An address is not needed, but one of elsewhere is a guest's account, which is not the company's.
    if claims.email is not None and domain_of(claims.email) not in row.domains:
        raise OidcError("email-domain")
    mine = sa.select(OidcIdentity.id).where(
        OidcIdentity.provider_id == row.id, OidcIdentity.person_id == act.person_id
    )
    if session.scalar(mine) is not None:
        raise Conflict(msg("Another account of this company is linked to yours. Unlink it first."))
    _link(session, act, row, session.get_one(Person, act.person_id), claims)


def _accept(session: Session, act: Actor, arrival: _Arrival, token_hash: str) -> Came:
    """The holder of an invitation's link accepts with the provider instead of choosing a password.

    The provider vouches for the invited address: verified, of a domain that is its own, letter by letter.
    """
    row, known, claims = arrival.row, arrival.known, arrival.claims
    invited = arrival.registry.invited(session, act, token_hash)
    if invited is None or invited.member_id != row.member_id:
        raise OidcError("invitation")
    if claims.email is None or not claims.email_verified:
        raise OidcError("email-unverified")
    if domain_of(claims.email) not in row.domains:
        raise OidcError("email-domain")
    if not same_mailbox(claims.email, invited.email):
        raise OidcError("email-other")
    if known is None:
        known = _new_person(session, act, row, invited, claims)
    elif not same_mailbox(session.get_one(Person, known.person_id).email, invited.email):
        raise OidcError("other-person")
    if session.get_one(Person, known.person_id).disabled_at is not None:
        raise OidcError("person-disabled")
    arrival.registry.accept(session, replace(act, person_id=known.person_id), token_hash)
    return Came(_enter(session, act, arrival, known), "", accepted=True)


def _new_person(
    session: Session, act: Actor, row: OidcProvider, invited: Invited, claims: Claims
) -> OidcIdentity:
    # Whoever has this address by now may be somebody else than whom it belonged to when its account was made.
    if people.find_person(session, invited.email) is not None:
        raise OidcError("known-address")
    name = invited.name or claims.name or invited.email.partition("@")[0]
    made = people.create_person(session, act, email=invited.email, name=name, language=act.language)
    return _link(session, act, row, session.get_one(Person, made.id), claims)
