"""Accounts that are shut, opened again, and reached at another address.

Disabling takes effect at once: every session ends, no link that is under way is worth anything, and the
person's seats rest until the account is enabled. Who may do that, `portal.members` decides, because it
knows the seats.
"""

from __future__ import annotations

from datetime import timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.errors import Conflict, FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.identity import challenges, rate_limits
from portal.identity.login.service import RESET
from portal.identity.mfa import service as mfa
from portal.identity.models import Person, RecoveryCode, SignInSession, Totp
from portal.identity.people import activity, emails
from portal.identity.people.activity import EventKind
from portal.identity.people.email_addresses import address_key, address_problem
from portal.identity.people.service import current_person, search_key
from portal.identity.sessions import SessionGrant, renew, revoke
from portal.notifications import outbox

VALID_FOR: Final = timedelta(hours=1)
"""How long the link to the new address is good."""
EMAIL: Final = "email"


def disable(session: Session, act: Actor, *, person_id: str) -> None:
    """Shut an account; silently if it is. For other rooms, which have checked that the act may."""
    person = db.lock(session, Person, person_id)
    if person.disabled_at is not None:
        return
    person.disabled_at = act.at
    revoke(session, act, SignInSession.person_id == person_id)
    challenges.drop_all(session, act, person_id=person_id)
    activity.note(session, act, person_id, EventKind.disabled)
    log.append(session, act, "identity:account:disabled", "account", {})


def enable(session: Session, act: Actor, *, person_id: str) -> None:
    """Open an account again; silently if it is open. For other rooms, as `disable`."""
    person = db.lock(session, Person, person_id)
    if person.disabled_at is None:
        return
    person.disabled_at = None
    session.flush()
    activity.note(session, act, person_id, EventKind.enabled)
    log.append(session, act, "identity:account:enabled", "account", {})


def empty_account(session: Session, *, person_id: str, name: str, instead: str) -> None:
    """Leave nothing of a person in the account's row; *name* and *instead* (an address) stand in.

    For other rooms, as `disable`, which comes first.
    """
    person = db.lock(session, Person, person_id)
    person.name, person.email, person.email_key = name, instead, address_key(instead)
    person.search_key, person.password_hash = "", None
    person.calendar = person.timezone = person.appearance = None
    session.flush()


# --- factors that are lost -------------------------------------------------------------------------


def has_second_factor(session: Session, person_id: str) -> bool:
    """Whether somebody has a second factor. For other rooms; the caller decides who may know."""
    return mfa.enrolled_factors(session, person_id).has_second


def forget_factors(session: Session, act: Actor, *, person_id: str) -> None:
    """Take away all second factors of somebody who has lost them; every session ends, the person is told.

    For other rooms, which have checked that the act may, and that it is somebody else's account. Raises
    `Conflict` where there is none.
    """
    db.lock(session, Person, person_id)
    if not mfa.enrolled_factors(session, person_id).has_second:
        raise Conflict(msg("This person has no second factor."))
    for row in mfa.live_passkeys(session, person_id):
        row.revoked_at = act.at
    session.execute(sa.delete(Totp).where(Totp.person_id == person_id))
    session.execute(sa.delete(RecoveryCode).where(RecoveryCode.person_id == person_id))
    revoke(session, act, SignInSession.person_id == person_id)
    challenges.drop_all(session, act, person_id=person_id)
    session.flush()
    activity.note(session, act, person_id, EventKind.factors_forgotten)
    log.append(session, act, "identity:factor:forgotten", new_id(), {})
    mfa.tell(session, act, person_id=person_id, what="forgotten")


# --- another address ------------------------------------------------------------------------------


def ask_for_address(session: Session, act: Actor, *, email: str) -> None:
    """Send a link to *email* that makes it the acting person's address; tell the present one.

    Whether another account has the address is told to that mailbox only, not to who asks. Raises
    `ValidationError` for what is no address, or the present one; `TooMany` after many.
    """
    person = db.lock(session, Person, current_person(act))
    require_permission(act, Permission.email_change, about=step_up_binding(person.id))
    problem = address_problem(email)
    if problem is None and address_key(email) == person.email_key:
        problem = msg("This is your address already.")
    if problem is not None:
        raise ValidationError([FieldError("email", problem)])
    rate_limits.enter(session, act, limits=rate_limits.limits("email", act, account=person.id))
    challenges.drop(session, act, kind=EMAIL, person_id=person.id)
    new = email.strip()
    token = challenges.issue(
        session, act, kind=EMAIL, valid_for=VALID_FOR, person_id=person.id, data={"email": new}
    )
    if _of_another(session, new, person.id):
        emails.tell(session, act, person, "email_taken", to=new)
    else:
        emails.tell(
            session,
            act,
            person,
            "email_confirm",
            to=new,
            secret={"path": f"/account/email/{token}"},
            expires_at=(act.at + VALID_FOR).isoformat(),
        )
    emails.tell(session, act, person, "email_asked", **emails.place(act, person.language))
    activity.note(session, act, person.id, EventKind.email_asked)
    log.append(session, act, "identity:email:asked", "account", {})


def _of_another(session: Session, email: str, person_id: str) -> bool:
    query = sa.select(Person.id).where(Person.email_key == address_key(email), Person.id != person_id)
    return session.scalar(query) is not None


def _refusal() -> NotFound:
    return NotFound(
        msg("This link is not (or no longer) valid: it works once, for an hour, for whoever asked for it.")
    )


def read_new_address(session: Session, act: Actor, *, token: str) -> str:
    """The address that the link would give the acting person. Changes nothing. Raises `NotFound`."""
    found = challenges.look(session, act, kind=EMAIL, token=token)
    if found is None or found.person_id != current_person(act):
        raise _refusal()
    return str(found.data["email"])


def change_address(session: Session, act: Actor, *, token: str, session_token: str) -> SessionGrant:
    """Take the new address: by the link, and signed in as who asked. Other sessions end, this one is renewed.

    Raises `NotFound` for a link that is worth nothing, `Conflict` where another account has the address.
    """
    read_new_address(session, act, token=token)
    found = challenges.take(session, act, kind=EMAIL, token=token, refusal=_refusal())
    person = db.lock(session, Person, current_person(act))
    new = str(found.data["email"])
    if _of_another(session, new, person.id):
        raise Conflict(msg("Another account has this address. Nothing was changed."))
    # By the identifier in it `earlier_addresses` knows whose the old address was.
    emails.tell(
        session, act, person, "email_changed", person_id=person.id, **emails.place(act, person.language)
    )
    person.email, person.email_key = new, address_key(new)
    person.search_key = search_key(person.name, new)
    challenges.drop(session, act, kind=RESET, person_id=person.id)
    entered = renew(session, act, token=session_token)
    revoke(session, act, SignInSession.person_id == person.id, SignInSession.id != entered.session_id)
    activity.note(session, act, person.id, EventKind.email_changed)
    log.append(session, act, "identity:email:changed", "account", {})
    return entered


def earlier_addresses(session: Session, person_id: str) -> frozenset[str]:
    """Addresses that the account had before and that are no other account's now. For other rooms.

    Known from the mail that told the old address of the change, kept as long as others that went there.
    """
    had = outbox.given_up(session, person_id)
    return frozenset(one for one in had if not _of_another(session, one, person_id))
