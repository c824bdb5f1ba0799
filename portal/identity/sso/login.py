"""The single sign-on flow, from the redirect to the provider to the new session.

Users are identified by issuer and subject, never by email address, which can be reassigned (OpenID Connect
Core §5.7). An account or link is created only through an invitation that is open in this browser, or by a
signed-in user after step-up authentication.

These functions run their own transactions, so that the provider is never called inside one.
"""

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
from portal.core.permissions import STEP_UP_MAX_AGE, Permission
from portal.identity import challenges, rate_limits
from portal.identity.models import OidcIdentity, OidcProvider, Person
from portal.identity.people import service as people
from portal.identity.people.email_addresses import get_email_domain, is_same_mailbox
from portal.identity.sessions import SessionGrant, open_session, rotate_session
from portal.identity.sso import discovery, presets, providers
from portal.identity.sso.errors import OidcError, UnprovenAddressError
from portal.identity.sso.providers import SsoConfig

# The client loads the JOSE libraries, which only single sign-on needs.
lazy from portal.identity.sso import client as sso_client
lazy from portal.identity.sso.client import IdentityClaims

STATE_CHALLENGE: Final = "oidc"
"""Challenge kind that stores the OIDC ``state``."""
STATE_LIFETIME: Final = timedelta(minutes=10)
LINK_MAX_AGE: Final = timedelta(minutes=10)
"""Maximum age of the sign-in at the provider when linking, if the provider has a ``max_age``."""


@dataclass(frozen=True)
class SsoInvitation:
    """The details of an invitation that can currently be accepted."""

    member_id: str | None
    email: str
    name: str
    has_account: bool = True
    """False if the address has no account, or one that has only ever used emailed codes."""


class SsoRegistry(Protocol):
    """The seat and invitation operations that single sign-on needs from `portal.members`."""

    def seats(self, session: Session, person_id: str) -> Mapping[str | None, str]:
        """Return the person's active seat IDs by member ID (None for the association)."""

    def invited(self, session: Session, actor: Actor, token_hash: str) -> SsoInvitation | None:
        """Return the invitation with this token hash, if it can currently be accepted."""

    def accept(self, session: Session, actor: Actor, token_hash: str) -> str:
        """Accept the invitation for the actor and return the seat ID."""


@dataclass(frozen=True)
class SsoResult:
    """The result of an OIDC callback. ``entered`` is the session, or None if an account was only linked.

    ``again`` is True if the user reauthenticated an existing session, and ``accepted`` if they accepted an
    invitation.
    """

    entered: SessionGrant | None
    next: str
    accepted: bool = False
    again: bool = False


def browser_hash(browser: str) -> str:
    """Hash the cookie secret that binds a sign-in's state to one browser."""
    return sha256(browser.encode()).hexdigest()


def count_sso_attempt(actor: Actor) -> None:
    """Rate-limit provider lookups and sign-in starts by network. Raises `RateLimitExceeded`."""
    db.run(rate_limits.count_attempt, actor, limits=rate_limits.get_rate_limits("oidc", actor))


# --- Authorization request ---


def start_sso_sign_in(
    actor: Actor,
    *,
    provider_id: str,
    browser: str,
    setup: SsoConfig,
    invitation: str = "",
    next_page: str = "",
) -> str:
    """Start a sign-in and return the authorization URL. The state is valid for ten minutes.

    *browser* is a secret from this browser's cookie and *invitation* is the hash of an invitation token.
    Raises `NotFound`, `RateLimitExceeded`, or `OidcError` if the provider is disabled or unreachable.
    """
    count_sso_attempt(actor)
    purpose = "invitation" if invitation else "sign-in"
    return _start_flow(
        actor, purpose, provider_id, browser, setup, {"invitation": invitation, "next": next_page}
    )


def get_authorization_endpoint(
    actor: Actor, *, provider_id: str, setup: SsoConfig, again: bool = False
) -> str:
    """Return the provider's authorization endpoint without starting a sign-in or storing state.

    Raises the same errors as `start_sso_sign_in` or, with *again*, `start_sso_reauthentication`.
    """
    count_sso_attempt(actor)
    if again:
        _require_session_provider(actor, provider_id)
    client = db.read(providers.get_oidc_client, actor, provider_id=provider_id, setup=setup)
    if again:
        _require_reauthentication_support(client.issuer)
    return discovery.get_provider_metadata(client.issuer, setup.egress_policy).authorization_endpoint


def start_sso_link(
    actor: Actor, *, provider_id: str, browser: str, setup: SsoConfig, registry: SsoRegistry
) -> str:
    """Start linking the actor's company account and return the authorization URL. Requires a step-up."""

    def check(session: Session, actor: Actor) -> None:
        require_permission(actor, Permission.link_change, binding=step_up_binding("link", provider_id))
        row = providers.get_enabled_provider(session, provider_id)
        if row.member_id not in registry.seats(session, people.current_person(actor)):
            raise NotFound

    db.read(check, actor)
    return _start_flow(actor, "link", provider_id, browser, setup, {"next": ""})


def start_sso_reauthentication(actor: Actor, *, provider_id: str, browser: str, setup: SsoConfig) -> str:
    """Start reauthentication at the session's provider and return the authorization URL.

    See docs/decisions.md#bind-step-up-authentication-to-one-action for what this may authorise.

    Raises `NotFound` if the session was not started with this provider, or `OidcError` if the provider does
    not support reauthentication.
    """
    count_sso_attempt(actor)
    _require_session_provider(actor, provider_id)
    return _start_flow(actor, "again", provider_id, browser, setup, {"next": ""})


def start_sso_confirmation(
    actor: Actor, *, provider_id: str, browser: str, setup: SsoConfig, next_page: str
) -> str:
    """Like `start_sso_reauthentication`, for any provider.

    One that cannot report a new authentication, such as Google, signs the same person in afresh instead.
    """
    count_sso_attempt(actor)
    _require_session_provider(actor, provider_id)
    client = db.read(providers.get_oidc_client, actor, provider_id=provider_id, setup=setup)
    can_report = client.max_age is not None and presets.supports_reauthentication(client.issuer)
    purpose = "again" if can_report else "new-session"
    return _start_flow(actor, purpose, provider_id, browser, setup, {"next": next_page})


def _require_session_provider(actor: Actor, provider_id: str) -> None:
    """Raise `NotFound` unless the actor's session was started with this provider."""
    provider_ids = [
        factor.detail.get("provider") for factor in actor.factors if factor.kind is FactorKind.oidc
    ]
    if actor.person_id is None or provider_id not in provider_ids:
        raise NotFound


def _require_reauthentication_support(issuer: str) -> None:
    if not presets.supports_reauthentication(issuer):
        raise OidcError("no-reauthentication")


def _start_flow(
    actor: Actor, purpose: str, provider_id: str, browser: str, setup: SsoConfig, data: Mapping[str, str]
) -> str:

    client = db.read(providers.get_oidc_client, actor, provider_id=provider_id, setup=setup)
    if purpose == "again":
        _require_reauthentication_support(client.issuer)
        client = replace(client, max_age=STEP_UP_MAX_AGE)
    elif purpose in {"link", "invitation"} and client.max_age is not None:
        client = replace(client, max_age=min(client.max_age, LINK_MAX_AGE))
    metadata = discovery.get_provider_metadata(client.issuer, setup.egress_policy)
    nonce, verifier = secrets.token_urlsafe(32), secrets.token_urlsafe(48)
    max_age = None if client.max_age is None else int(client.max_age.total_seconds())
    state = db.run(
        challenges.issue_challenge,
        actor,
        kind=STATE_CHALLENGE,
        valid_for=STATE_LIFETIME,
        person_id=actor.person_id,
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
    prompts = purpose in {"again", "new-session"} and presets.supports_reauthentication(client.issuer)
    return sso_client.build_authorization_url(
        metadata, client, state=state, nonce=nonce, verifier=verifier, anew=prompts
    )


# --- Callback ---


@dataclass(frozen=True)
class AuthorizationResponse:
    """The query parameters of the provider's callback. Each may occur only once."""

    state: str
    code: str | None = None
    iss: str | None = None
    error: str | None = None
    error_description: str = ""


def complete_sso_flow(
    actor: Actor,
    *,
    provider_id: str,
    response: AuthorizationResponse,
    browser: str,
    setup: SsoConfig,
    registry: SsoRegistry,
    token: str = "",
) -> SsoResult:
    """Validate the provider's callback, then sign in, link, reauthenticate or accept an invitation.

    *token* is the browser's current session token, if any. Raises `OidcError`, `NotFound` or `Conflict`.
    """
    challenge = db.run(
        challenges.consume_challenge,
        actor,
        kind=STATE_CHALLENGE,
        token=response.state,
        refusal=OidcError("state"),
    )  # The state is consumed even if a later check fails.
    flow = challenge.data
    if flow["browser"] != browser_hash(browser) or flow["provider"] != provider_id:
        raise OidcError("state")
    client = db.read(providers.get_oidc_client, actor, provider_id=provider_id, setup=setup)
    client = replace(client, max_age=_get_max_auth_age(actor, challenge))
    metadata = discovery.get_provider_metadata(client.issuer, setup.egress_policy)
    sso_client.check_response_issuer(metadata, response.iss)
    if response.error is not None:
        reason = "cancelled" if response.error == "access_denied" else "provider-error"
        raise OidcError(
            reason,
            provider_message=discovery.sanitize_provider_text(response.error_description or response.error),
        )
    if not response.code:
        raise OidcError("parameters")
    id_token, access_token = sso_client.exchange_code(
        metadata, client, setup.egress_policy, code=response.code, verifier=flow["verifier"]
    )
    load_keys = discovery.make_key_loader(metadata, setup.egress_policy)
    token_claims = sso_client.verify_id_token(
        id_token, access_token, metadata, client, load_keys, nonce=flow["nonce"], at=actor.at
    )
    claims = sso_client.get_identity_claims(
        token_claims, access_token, metadata, setup.egress_policy, needs_email=flow["purpose"] == "invitation"
    )
    return db.run(
        _dispatch_callback,
        actor,
        provider_id=provider_id,
        flow={**flow, "person": challenge.person_id, "token": token},
        claims=claims,
        registry=registry,
    )


def _get_max_auth_age(actor: Actor, challenge: challenges.IssuedChallenge) -> timedelta | None:
    """Return the maximum age of the user's sign-in at the provider, or None if there is no limit.

    A reauthentication must be later than the redirect. This rejects the older sign-in that comes back if the
    user removes ``prompt=login`` from the URL.
    """
    if challenge.data["purpose"] == "again":
        return actor.at - challenge.created_at
    seconds = challenge.data["max_age"]
    return None if seconds is None else timedelta(seconds=seconds)


# An alias, so that the dataclass does not load the lazy import.
type _Claims = IdentityClaims


@dataclass(frozen=True)
class _CallbackContext:
    """The context of a validated callback: the provider, any existing link, and the claims."""

    provider: OidcProvider
    link: OidcIdentity | None
    claims: _Claims
    registry: SsoRegistry


def _dispatch_callback(
    session: Session,
    actor: Actor,
    *,
    provider_id: str,
    flow: Mapping[str, str | None],
    claims: IdentityClaims,
    registry: SsoRegistry,
) -> SsoResult:
    # Lock the provider, so that disabling it concurrently cannot leave a new session behind.
    provider = providers.get_enabled_provider(session, provider_id, lock=True)
    link = session.scalars(
        sa.select(OidcIdentity)
        .where(OidcIdentity.issuer == claims.issuer, OidcIdentity.subject == claims.subject)
        .with_for_update()
    ).first()
    if link is not None and link.provider_id != provider_id:
        raise OidcError("other-provider")
    context = _CallbackContext(provider, link, claims, registry)
    next_page = flow.get("next") or ""
    if flow["purpose"] == "link":
        _link_signed_in(session, actor, context, flow["person"])
        return SsoResult(None, next_page)
    if flow["purpose"] == "again":
        return SsoResult(_reauthenticate(session, actor, context, flow), next_page, again=True)
    if flow["purpose"] == "new-session":
        link = _require_same_person(actor, context, flow)
    elif actor.person_id is not None:
        raise OidcError("signed-in-as-other")
    if flow["purpose"] == "invitation":
        grant = _accept_invitation(session, actor, context, flow["invitation"] or "")
        return SsoResult(grant, next_page, accepted=True)
    if link is None:
        raise OidcError("unknown")
    return SsoResult(_open_sso_session(session, actor, context, link), next_page)


def _require_same_person(
    actor: Actor, context: _CallbackContext, flow: Mapping[str, str | None]
) -> OidcIdentity:
    """Return the link of the user who started the flow, or raise `OidcError` if someone else finished it."""
    link = context.link
    if actor.person_id is None or actor.person_id != flow["person"]:
        raise OidcError("signed-in-as-other")
    if link is None or link.person_id != actor.person_id:
        raise OidcError("other-person")
    _require_session_provider(actor, context.provider.id)
    return link


def _reauthenticate(
    session: Session, actor: Actor, context: _CallbackContext, flow: Mapping[str, str | None]
) -> SessionGrant:
    """Renew the session with a fresh factor and token, provided that the same person signed in."""
    link = _require_same_person(actor, context, flow)
    link.last_used_at = actor.at
    grant = rotate_session(
        session, actor, token=flow["token"] or "", factors=[_build_oidc_factor(actor, context.provider, link)]
    )
    log.append(
        session, actor, "identity:session:renewed", grant.session_id, {"provider": context.provider.id}
    )
    return grant


def _build_oidc_factor(actor: Actor, provider: OidcProvider, link: OidcIdentity) -> Factor:
    detail = {"issuer": link.issuer, "subject": link.subject, "provider": provider.id}
    return Factor(FactorKind.oidc, actor.at, detail)


def _open_sso_session(
    session: Session, actor: Actor, context: _CallbackContext, link: OidcIdentity
) -> SessionGrant:
    """Open a session for a linked person, using their seat at the provider's member."""
    person = session.get_one(Person, link.person_id)
    if person.disabled_at is not None:
        raise OidcError("person-disabled")
    provider = context.provider
    seat_id = context.registry.seats(session, person.id).get(provider.member_id)
    if seat_id is None:
        raise OidcError("no-seat")
    link.last_used_at = actor.at
    factors = [_build_oidc_factor(actor, provider, link)]
    return open_session(session, actor, person_id=person.id, factors=factors, seat_id=seat_id)


def _create_link(
    session: Session, actor: Actor, provider: OidcProvider, person: Person, claims: IdentityClaims
) -> OidcIdentity:
    """Link the provider's subject to *person* and notify them by email."""
    link = OidcIdentity(
        id=new_id(),
        provider_id=provider.id,
        issuer=claims.issuer,
        subject=claims.subject,
        person_id=person.id,
        created_at=actor.at,
        last_used_at=actor.at,
    )
    session.add(link)
    session.flush()
    log.append(
        session, replace(actor, person_id=person.id), "identity:link:made", link.id, {"provider": provider.id}
    )
    providers.notify_link_event(session, actor, person, "identity/company_linked", provider, link.id)
    return link


def _link_signed_in(session: Session, actor: Actor, context: _CallbackContext, person_id: str | None) -> None:
    provider, link, claims = context.provider, context.link, context.claims
    if actor.person_id is None or actor.person_id != person_id:
        raise OidcError("signed-in-as-other")
    if link is not None:
        if link.person_id != actor.person_id:
            raise OidcError("other-person")
        return
    if provider.member_id not in context.registry.seats(session, actor.person_id):
        raise OidcError("no-seat")
    # An email address is optional, but one from another domain indicates a guest account.
    if claims.email is not None and get_email_domain(claims.email) not in provider.domains:
        raise OidcError("email-domain")
    existing_link = sa.select(OidcIdentity.id).where(
        OidcIdentity.provider_id == provider.id, OidcIdentity.person_id == actor.person_id
    )
    if session.scalar(existing_link) is not None:
        raise Conflict(
            msg("You have already linked another account from this company. Unlink that account first.")
        )
    _create_link(session, actor, provider, session.get_one(Person, actor.person_id), claims)


def _accept_invitation(
    session: Session, actor: Actor, context: _CallbackContext, token_hash: str
) -> SessionGrant:
    """Accept an invitation with single sign-on instead of a new password.

    The provider must return exactly the invited address, in one of its own domains. Unless it marks the
    address as verified, the actor must have proved it with an emailed code.
    """
    provider, link, claims = context.provider, context.link, context.claims
    invitation = context.registry.invited(session, actor, token_hash)
    if invitation is None or invitation.member_id != provider.member_id:
        raise OidcError("invitation")
    if claims.email is None:
        raise OidcError("email-unverified")
    if get_email_domain(claims.email) not in provider.domains:
        raise OidcError("email-domain")
    if not is_same_mailbox(claims.email, invitation.email):
        raise OidcError("email-other")
    if not claims.email_verified and actor.proven_invitation != token_hash:
        raise UnprovenAddressError
    if link is None:
        link = _create_linked_person(session, actor, provider, invitation, claims)
    elif not is_same_mailbox(session.get_one(Person, link.person_id).email, invitation.email):
        raise OidcError("other-person")
    if session.get_one(Person, link.person_id).disabled_at is not None:
        raise OidcError("person-disabled")
    context.registry.accept(session, replace(actor, person_id=link.person_id), token_hash)
    return _open_sso_session(session, actor, context, link)


def _create_linked_person(
    session: Session, actor: Actor, provider: OidcProvider, invitation: SsoInvitation, claims: IdentityClaims
) -> OidcIdentity:
    # Never link by email address: it may have been reassigned since the account was created.
    person = people.find_person(session, invitation.email)
    if person is not None and invitation.has_account:
        raise OidcError("known-address")
    name = invitation.name or claims.name or invitation.email.partition("@")[0]
    person = person or people.create_person(
        session, actor, email=invitation.email, name=name, language=actor.language
    )
    return _create_link(session, actor, provider, session.get_one(Person, person.id), claims)
