"""Callbacks that combine several features for lower layers: `Hooks`, the user loader and the mailer."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from typing import Any

from flask import g
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, FactorKind, StepUpProof, system_actor
from portal.core.errors import Forbidden, NotFound
from portal.core.permissions import STRONG_ROLES, Permission
from portal.dashboard import visibility
from portal.drafting.composition.missing_exhibits import described
from portal.identity import service as identity
from portal.letters.installation import Installation
from portal.members import service as members
from portal.members.invitations.sso_adapter import Doors
from portal.notifications import delivery, mailer
from portal.privacy.purge import read_retention_period
from portal.signoffs.receipts.checkpoint import checkpoint_for
from portal.signoffs.rounds.readiness import SealFacts
from portal.web.context import SignedIn, is_by_itself
from portal.web.hooks import Hooks


def create_hooks(installation: Installation) -> Hooks:
    return Hooks(
        get_token_state=get_token_state,
        verify_step_up=verify_step_up,
        find_recent_step_up=find_recent_step_up,
        list_step_up_factors=list_step_up_factors,
        needs_second_factor=needs_second_factor,
        sso_registry=Doors(),
        find_seat_names=find_seat_names,
        resume_seat=resume_seat,
        can_see=can_see,
        save_language=save_language,
        get_default_calendar=get_default_calendar,
        read_retention_period=read_retention_period,
        list_missing_exhibits=described,
        describe_seal=partial(describe_seal, installation),
    )


def load_user(token: str) -> SignedIn | None:
    """The person behind a session's token, with the seat acted from; None sends to sign-in."""

    def load(session: Any, act: Any) -> SignedIn | None:
        view = identity.load_session(session, token, act.at, touch=not is_by_itself())
        if view is None:
            return None
        seat, seats = members.seat_for_session(session, view.person_id, view.seat_id)
        association = None if view.is_strong else members.find_association(session, act)
        return SignedIn(
            token=token,
            session_id=view.id,
            person_id=view.person_id,
            person_name=view.person_name,
            email=view.email,
            language=view.language,
            seat_id=seat.id if seat else None,
            member_id=seat.member_id if seat else None,
            member_names=seat.member_names if seat else None,
            roles=seat.roles if seat else frozenset(),
            factors=view.factors,
            authority=seat.authority if seat else "",
            seats=seats,
            two_factors_for_all=association is not None and association.second_factor_for_all,
            calendar=view.calendar,
            timezone=view.timezone,
            appearance=view.appearance,
        )

    return db.read(load, system_actor(datetime.now(UTC)))


def _read_association() -> None:
    """What every page needs of the association, asked for once a request."""
    if "association_names" not in g:
        found = db.read(members.find_association, system_actor(datetime.now(UTC)))
        g.association_names = dict(found.names) if found else {}
        g.association_contact = found.contact if found else ""
        g.association_calendar = found.calendar if found else "western"


def get_association_context() -> dict[str, Any]:
    """The association's names for the head of every page, and where it is written to."""
    _read_association()
    return {"association_names": g.association_names, "association_contact": g.association_contact}


def get_default_calendar() -> str:
    """How Japanese dates are counted for whoever did not choose."""
    _read_association()
    return str(g.association_calendar)


def save_language(act: Actor, language: str) -> None:
    """The language that a signed-in person has just chosen, from now on for mail too."""
    db.run(identity.choose_language, act, language=language)


def verify_step_up(
    token: str, permission: Permission, about: str, given: Mapping[str, str], act: Actor
) -> tuple[StepUpProof, str]:
    """Check what was given for one act: the proof, and the session's new token."""
    proof, entered = identity.prove(token, permission, about, identity.Answer(**given), act)
    return proof, entered.token


def find_recent_step_up(token: str, permission: Permission, about: str, act: Actor) -> StepUpProof | None:
    """The proof that was given for just this act before, while it is fresh."""
    return db.read(identity.standing_proof, act, token=token, permission=permission, about=about)


def list_step_up_factors(token: str, permission: Permission, act: Actor) -> frozenset[FactorKind]:
    """With which factors the person of this session can prove an act."""
    return db.read(identity.ways, act, token=token, permission=permission)


def needs_second_factor(person_id: str) -> bool:
    """Whether a person has to keep a second factor, for any seat's role or because everybody has to."""

    def find(session: Session, act: Actor) -> bool:
        seats = members.seats_of(session, person_id)
        association = members.find_association(session, act)
        if association is not None and association.second_factor_for_all and seats:
            return True
        return any(STRONG_ROLES & (seat.roles | seat.granted) for seat in seats)

    return db.read(find, system_actor(datetime.now(UTC)))


def find_seat_names(seat_id: str, person_id: str) -> tuple[bool, Mapping[str, str] | None]:
    """Whether the seat, live or ended, is this person's, and the names of its member (None: association)."""
    try:
        found = db.read(lambda session, _act: members.seat(session, seat_id), system_actor(datetime.now(UTC)))
    except NotFound:
        return False, None
    return (True, found.member_names) if found.person_id == person_id else (False, None)


def resume_seat(act: Actor, session_id: str, seat_id: str) -> str | None:
    """Let a new session act from the seat that the person acted from before, if it is still theirs.

    The session's new token; None where the seat is not theirs (any more).
    """
    with suppress(NotFound, Forbidden):
        return db.run(members.choose_seat, act, session_id=session_id, seat_id=seat_id).token
    return None


def get_token_state(token: str) -> str:
    """What a token in a cookie is worth: `live`, `superseded` by a newer one, or `dead`."""
    db.look_again()  # another tab may have replaced it while this page was made
    return db.read(identity.token_state, system_actor(datetime.now(UTC)), token=token).value


def can_see(act: Actor, parts: Mapping[str, Any]) -> bool:
    """Whether the act could look at everything that an address names."""
    return db.read(visibility.sees, act, parts=parts)


def describe_seal(house: Installation, at: datetime) -> SealFacts:
    """What a vote has to know of the key that will seal its letter."""
    return SealFacts(house.sealer.not_after, house.sealer.problem(at))


def create_mailer(house: Installation) -> mailer.Mailer:
    later = {"signoffs/receipt": partial(checkpoint_for, house.log_key)}
    return replace(delivery.mailer_for(house.settings, _get_recipient_preferences), later=later)


def _get_recipient_preferences(email: str) -> mailer.Reader:
    """How whoever has this address reads dates: by their own choice, else by the association's."""

    def find(session: Session, act: Actor) -> mailer.Reader:
        person = identity.find_person(session, email)
        association = members.find_association(session, act)
        calendar = (person and person.calendar) or (association and association.calendar)
        return mailer.Reader(zone=person.timezone if person else None, era=calendar == "era")

    return db.read(find, system_actor(datetime.now(UTC)))
