"""Callbacks that combine several features for lower layers: `Hooks`, the user loader and the mailer."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from typing import Any, cast

from flask import g, has_request_context, request
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.member_emails import configure_link_holders
from portal.config.settings import Settings
from portal.core.actor import (
    Actor,
    FactorKind,
    StepUpProof,
    get_code_request_id,
    is_mailbox_session,
    system_actor,
)
from portal.core.assurance import Assurance
from portal.core.errors import FieldError, Forbidden, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import TWO_FACTOR_ROLES, Permission, Role
from portal.correspondence import letter_email
from portal.correspondence.escalation.mandates import list_mandating_members
from portal.correspondence.visibility import is_delivered
from portal.drafting.readiness.context import CheckResult
from portal.drafting.wizard.service import list_missing_exhibits
from portal.home import visibility
from portal.identity.login.step_up import (
    can_confirm_by_sso,
    get_current_proof,
    get_sign_in_proof,
    get_step_up_factors,
    perform_step_up,
)
from portal.identity.mfa.service import enrolled_factors
from portal.identity.mfa.verification import SubmittedCredentials
from portal.identity.people.service import choose_language, find_person
from portal.identity.sessions import SessionView, load_session, token_state
from portal.identity.sso.presets import supports_reauthentication
from portal.letters.installation import Installation
from portal.letters.issuance.download_links import build_download_context
from portal.letters.preflight import service as preflight
from portal.letters.preflight.mandates import configure_mandate_query
from portal.letters.register.readers import configure_delivery_check
from portal.members.dto import AssociationView, SeatView
from portal.members.invitations.answers import SsoRegistryAdapter
from portal.members.invitations.reminders import reissue_invitation_email
from portal.members.registry.branding import load_branding
from portal.members.registry.service import find_association
from portal.members.seats.service import (
    choose_seat,
    configure_request_revocation,
    list_person_seats,
    load_seat,
    seat_for_session,
)
from portal.members.setup.settings import resolve_time_zone
from portal.notifications import delivery, mailer, outbox
from portal.notifications.failures.resend import FailedEmail, ResendPolicy
from portal.notifications.queue_status import get_pause
from portal.ops.settings import mail_check
from portal.ops.settings import service as stored_settings
from portal.privacy.purge import read_retention_period
from portal.signoffs.receipts.checkpoint import build_checkpoint_context
from portal.signoffs.requests import codes, companies, failed_emails, scope
from portal.signoffs.requests.former_signers import get_case_roles
from portal.signoffs.requests.grants import GrantedRole
from portal.signoffs.requests.link_holders import find_link_holders, find_signer_to_ask
from portal.signoffs.requests.officer_companies import find_own_member_ids
from portal.signoffs.requests.removed_users import revoke_user_requests
from portal.signoffs.rounds.preflight import PlannedLetter, configure_preflight
from portal.signoffs.rounds.readiness import SealFacts
from portal.signoffs.signed_works.list_summary import list_receipt_titles
from portal.signoffs.views import link_auth
from portal.web import code_sessions
from portal.web.context import SignedInUser, is_polling_request
from portal.web.csrf import has_stale_token
from portal.web.hooks import Hooks


def create_hooks(installation: Installation) -> Hooks:
    return Hooks(
        get_token_state=get_token_state,
        verify_step_up=verify_step_up,
        find_recent_step_up=find_recent_step_up,
        list_step_up_factors=list_step_up_factors,
        find_former_passkey_host=_find_former_passkey_host,
        needs_second_factor=needs_second_factor,
        sso_registry=SsoRegistryAdapter(),
        supports_reauthentication=supports_reauthentication,
        has_handed_over=has_handed_over,
        find_seat_names=find_seat_names,
        resume_seat=resume_seat,
        can_see=can_see,
        save_language=save_language,
        get_default_calendar=get_default_calendar,
        uses_japanese=_uses_japanese,
        get_default_time_zone=partial(get_default_time_zone, installation.settings),
        read_retention_period=read_retention_period,
        list_missing_exhibits=list_missing_exhibits,
        resend_policy=ResendPolicy(is_email_relevant, reissue_email),
        describe_seal=partial(describe_seal, installation),
        check_draft=partial(check_draft, installation),
        has_stored_mail_server=stored_settings.has_stored_mail_server,
        has_mail_worked=mail_check.has_worked,
    )


def load_user(token: str) -> SignedInUser | None:
    """Return the user and active seat for a session token, or None if the user must sign in."""
    if has_request_context() and has_stale_token():
        return None
    return db.read(_find_user, system_actor(datetime.now(UTC)), token)


def _find_user(session: Session, act: Actor, token: str) -> SignedInUser | None:
    view = load_session(session, token, act.at, touch=not is_polling_request())
    if view is None:
        return None
    granted = link_auth.find_role_for_url(session, act, view) if has_request_context() else None
    if granted is not None:
        return _build_requested_user(token, view, granted)
    if get_code_request_id(view.factors) is None:
        seat, seats = seat_for_session(session, view.person_id, view.seat_id)
    elif (
        is_mailbox_session(view.factors)
        and has_request_context()
        and request.endpoint in scope.MAILBOX_ENDPOINTS
    ):
        seat, seats = None, 0
    else:
        return None  # Outside its requests, a code session is anonymous.
    roles = _get_roles_at_url(session, seat, view) if seat else frozenset()
    association = None if view.is_strong else find_association(session, act)
    return SignedInUser(
        token=token,
        session_id=view.id,
        person_id=view.person_id,
        person_name=view.person_name,
        email=view.email,
        language=view.language,
        seat_id=seat.id if seat else None,
        member_id=seat.member_id if seat else None,
        member_names=seat.member_names if seat else None,
        roles=roles,
        own_member_ids=find_own_member_ids(session, seat),
        has_former_seat=seat is not None and seat.has_left,
        is_replaced=seat is not None and not seat.has_left and roles != seat.roles,
        factors=view.factors,
        authority=seat.authority if seat else "",
        seats=seats,
        two_factors_for_all=association is not None and association.second_factor_for_all,
        calendar=view.calendar,
        timezone=view.timezone,
        appearance=view.appearance,
    )


def _get_roles_at_url(session: Session, seat: SeatView, view: SessionView) -> frozenset[Role]:
    """Return the seat's roles, without those that a former member or a replaced signer has lost here."""
    endpoint, arguments = (request.endpoint, request.view_args) if has_request_context() else (None, None)
    if seat.has_left and not scope.is_open_after_leaving(endpoint or ""):
        return frozenset()
    if seat.awaits_removal and endpoint in {"home.search", "home.suggest"}:  # These read every case.
        return frozenset()
    # A session that lacks its second factor keeps the Signer role, which is what makes pages ask for one.
    can_differ = seat.awaits_removal or (Role.signatory in seat.roles and view.is_strong)
    campaign_id = scope.find_campaign_id(session, arguments or {}) if can_differ else None
    return get_case_roles(session, seat, campaign_id) if campaign_id else seat.roles


def _build_requested_user(token: str, view: SessionView, granted: GrantedRole) -> SignedInUser:
    """Return the user with the role of a signature request and none of their seats."""
    return SignedInUser(
        token=token,
        session_id=view.id,
        person_id=view.person_id,
        person_name=granted.name,
        email=view.email,
        language=view.language,
        seat_id=granted.grant.request_id,
        member_id=granted.member_id,
        member_names=granted.member_names,
        roles=frozenset({granted.role}),
        factors=view.factors,
        authority=granted.title,
        seats=0,
        calendar=view.calendar,
        timezone=view.timezone,
        appearance=view.appearance,
        grant=granted.grant,
    )


def _get_association() -> AssociationView | None:
    """Return the association's details, which are read once per request."""
    if "association" not in g:
        g.association = db.read(find_association, system_actor(datetime.now(UTC)))
    return cast("AssociationView | None", g.association)


def get_association_context() -> dict[str, Any]:
    """Return the template context with the association's names, contact details, assurance level and logo."""
    association = _get_association()
    return {
        "association_names": dict(association.names) if association else {},
        "association_contact": association.contact if association else "",
        "association_is_strict": association is None or association.assurance is Assurance.strict,
        "association_logo": association.images.get("logo") if association else None,
    }


def _uses_japanese() -> bool:
    association = _get_association()
    return association is None or association.uses_japanese


def get_default_calendar() -> str:
    """Return the calendar used for Japanese dates when the user has not chosen one."""
    association = _get_association()
    return association.calendar if association else "western"


def get_default_time_zone(settings: Settings) -> str:
    """Return the association's time zone, which applies when the user has not chosen one."""
    return resolve_time_zone(_get_association(), settings)


def save_language(act: Actor, language: str) -> None:
    """Save the signed-in user's language, which also applies to their email."""
    db.run(choose_language, act, language=language)


def verify_step_up(
    token: str, permission: Permission, about: str, given: Mapping[str, str], act: Actor
) -> tuple[StepUpProof, str]:
    """Verify the step-up credentials *given* for one action. Return the proof and the session's new token."""
    if request_id := get_code_request_id(act.factors):
        request_id = act.grant.request_id if act.grant else request_id  # A mailbox session has several.
        if not given["code"]:
            db.run(codes.send_request_code, act, request_id=request_id)
            prompt = (
                msg(
                    "Email is delayed at the moment. "
                    "If no code arrives in a few minutes, request a new one later."
                )
                if db.fetch(get_pause)
                else msg("We have emailed you a code. Enter it to continue.")
            )
            raise ValidationError([FieldError("code", prompt)])
        factor, renewed = codes.renew_code_session(
            act, request_id=request_id, session_token=token, code=given["code"]
        )
        code_sessions.replace_token(token, renewed.token)
        return StepUpProof(permission, about, factor.at, (factor,)), renewed.token
    proof, renewed = perform_step_up(token, permission, about, SubmittedCredentials(**given), act)
    return proof, renewed.token


def find_recent_step_up(token: str, permission: Permission, about: str, act: Actor) -> StepUpProof | None:
    """Return the unexpired step-up proof for exactly this action or, at Standard, of a recent sign-in."""

    def find(session: Session, act: Actor) -> StepUpProof | None:
        proof = get_current_proof(session, act, token=token, permission=permission, about=about)
        if proof is None and _is_standard_page(session):
            return get_sign_in_proof(session, act, token=token, permission=permission, about=about)
        return proof

    return db.read(find, act)


def list_step_up_factors(token: str, permission: Permission, act: Actor) -> frozenset[FactorKind]:
    """Return the factors that the session's user can use for step-up authentication."""
    kinds = db.read(get_step_up_factors, act, token=token, permission=permission)
    if can_confirm_by_sso(act, permission) and db.fetch(_is_standard_page):
        return kinds | {FactorKind.oidc}
    return kinds


def _find_former_passkey_host(person_id: str) -> str | None:
    return db.fetch(enrolled_factors, person_id).former_host


def _is_standard_page(session: Session) -> bool:
    return scope.get_url_assurance(session, request.view_args or {}) is Assurance.standard


def needs_second_factor(person_id: str) -> bool:
    """Return True if a role of any of the user's seats, or the association, requires a second factor."""

    def find(session: Session, act: Actor) -> bool:
        seats = list_person_seats(session, person_id)
        association = find_association(session, act)
        if association is not None and association.second_factor_for_all and seats:
            return True
        return any(TWO_FACTOR_ROLES & (seat.roles | seat.granted) for seat in seats)

    return db.read(find, system_actor(datetime.now(UTC)))


def find_seat_names(seat_id: str, person_id: str) -> tuple[bool, Mapping[str, str] | None]:
    """Return whether the seat (active or ended) belongs to the user, and its member's names.

    The names are None for one of the association's own seats, and for a seat that is not the user's.
    """
    try:
        seat = db.fetch(load_seat, seat_id)
    except NotFound:
        return False, None
    return (True, seat.member_names) if seat.person_id == person_id else (False, None)


def has_handed_over(form_seat_id: str, seat_id: str) -> bool:
    """Return True if a form was opened by a signer who has since handed over, and is copied as *seat_id*."""
    return db.fetch(companies.has_handed_over, form_seat_id, seat_id)


def resume_seat(act: Actor, session_id: str, seat_id: str) -> str | None:
    """Select the user's previous seat in a new session.

    Return the session's new token, or None if the seat does not belong to the user (any longer).
    """
    with suppress(NotFound, Forbidden):
        return db.run(choose_seat, act, session_id=session_id, seat_id=seat_id).token
    return None


def get_token_state(token: str) -> str:
    """Return the state of a session token: ``live``, ``superseded`` by a newer one, or ``dead``."""
    db.refresh_snapshot()  # Another tab may have replaced the token while this page was being rendered.
    return db.read(token_state, system_actor(datetime.now(UTC)), token=token).value


def can_see(act: Actor, parts: Mapping[str, Any]) -> bool:
    """Return True if the actor may view every object that the URL arguments *parts* refer to."""
    return db.read(visibility.can_see_objects, act, parts=parts)


def is_email_relevant(session: Session, act: Actor, email: FailedEmail) -> bool:
    """Return False if a failed email is for a user who has lost access since, or its round has closed."""
    with suppress(NotFound):
        seat = load_seat(session, email.key[-32:])  # The key of an email to a seat ends with its id.
        if seat.ended_at is not None or seat.rests:
            return False
    return failed_emails.is_round_email_relevant(session, act, email)


def reissue_email(session: Session, act: Actor, email: FailedEmail) -> bool:
    """Send a new link in place of a failed email's. Short-lived links and codes are never replaced."""
    if email.template in {"invitation", "invitation_reminder"}:
        return reissue_invitation_email(session, act, key=email.key)
    return email.template == "signoffs/request" and failed_emails.reissue_request_email(session, act, email)


def describe_seal(house: Installation, at: datetime) -> SealFacts:
    """Return the seal key's expiry and any problem with it at *at*, for a round's readiness checks."""
    sealer = house.current().sealer
    return SealFacts(sealer.not_after, sealer.problem(at), sealer.limitation)


def check_draft(house: Installation, session: Session, act: Actor, letter_id: str) -> tuple[CheckResult, ...]:
    """Return the preflight's findings for a working copy, for its readiness page."""
    return preflight.to_check_results(preflight.check_draft(session, act, letter_id=letter_id, house=house))


def install_preflight(house: Installation) -> None:
    """Make every round that this process previews or opens run the preflight."""

    def check(session: Session, act: Actor, planned: PlannedLetter) -> tuple[CheckResult, ...]:
        return preflight.to_check_results(preflight.check_planned_letter(session, act, planned, house=house))

    configure_preflight(check)
    configure_mandate_query(list_mandating_members)


def install_link_holders() -> None:
    """Let the lower layers find signers and the holders of personal links, and end a removed user's links."""
    configure_link_holders(find_link_holders, find_signer_to_ask)
    configure_request_revocation(revoke_user_requests)


def install_withheld_search() -> None:
    """Let the lower layers find delivered letters."""
    configure_delivery_check(is_delivered)


def _build_receipt_context(house: Installation, receipt: Mapping[str, Any]) -> dict[str, Any]:
    titles = db.fetch(list_receipt_titles, receipt.get("submission_id"))
    works_list = {"titles": titles, "count": receipt["works"]} if titles else None
    return {**build_checkpoint_context(house.log_key, receipt), "works_list": works_list}


def create_mailer(house: Installation) -> mailer.Mailer:
    configured = delivery.create_mailer(house.settings, partial(_get_recipient_preferences, house.settings))
    deferred_contexts: dict[str, Callable[[Mapping[str, Any]], Mapping[str, Any]]] = {
        "signoffs/receipt": partial(_build_receipt_context, house),
        "letters/issued": partial(build_download_context, house),
        outbox.COVER_NOTE: letter_email.check_before_sending,
    }
    return replace(
        configured,
        later=deferred_contexts,
        has_expired=_has_email_expired,
        branding=load_branding,
        files=house.files,
        apply_stored_settings=partial(stored_settings.get_effective_mailer, house),
    )


def _has_email_expired(email: FailedEmail, at: datetime) -> bool:
    """Return True if a delayed email's link no longer works, or it asks for an answer too late."""
    if email.template in {"invitation", "invitation_reminder"}:
        return datetime.fromisoformat(email.context["expires_at"]) <= at
    return db.read(failed_emails.has_round_email_expired, system_actor(at), email=email)


def _get_recipient_preferences(settings: Settings, email: str) -> mailer.RecipientPreferences:
    """Return the recipient's time zone and calendar. Both default to the association's."""

    def find(session: Session, act: Actor) -> mailer.RecipientPreferences:
        person = find_person(session, email)
        association = find_association(session, act)
        calendar = (person and person.calendar) or (association and association.calendar)
        zone = (person and person.timezone) or resolve_time_zone(association, settings)
        return mailer.RecipientPreferences(zone=zone, era=calendar == "era")

    return db.read(find, system_actor(datetime.now(UTC)))
