"""With what people prove who they are, besides the password: passkeys, an authenticator app, recovery codes.

Use cases. Every change needs a proof of identity of its own, is told to the person by mail, and is in the
log; where a factor is removed, the person's other browsers are signed out. Codes by e-mail are no factor:
whoever reads the mail resets the password too (NIST SP 800-63B-4 §3.1.3.1).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, Factor, FactorKind, require_permission, step_up_binding
from portal.core.errors import Conflict, FieldError, NotFound, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.identity import challenges
from portal.identity.mfa import passkeys, totp
from portal.identity.models import Passkey, Person, RecoveryCode, SignInSession, Totp
from portal.identity.people.service import current_person
from portal.identity.sessions import SessionGrant, renew, revoke
from portal.notifications import mailer, outbox

NEW_PASSKEY: Final = "passkey-new"
"""The kind of challenge with which a passkey is made."""
CEREMONY: Final = timedelta(minutes=5)
"""How long a passkey's challenge lives."""
SET_UP: Final = timedelta(minutes=30)
"""How long the page with a new secret may stay open before it is sent."""
_TOTP: Final = "totp"
_OFFER: Final = "totp-offer"
MOST_PASSKEYS: Final = 20


@dataclass(frozen=True)
class PasskeyView:
    """A passkey in use. ``backed_up``: it is kept beyond one device, for example in a password manager."""

    id: str
    name: str
    created_at: datetime
    last_used_at: datetime | None
    backed_up: bool


@dataclass(frozen=True)
class Factors:
    """What a person has. ``app_since``: when the authenticator app was set up, None without one."""

    passkeys: tuple[PasskeyView, ...]
    app_since: datetime | None
    app_used_at: datetime | None
    recovery_left: int
    has_password: bool
    password_short: bool

    @property
    def has_second(self) -> bool:
        """Whether there is a second factor; recovery codes alone are none."""
        return bool(self.passkeys) or self.app_since is not None


@dataclass(frozen=True)
class Offer:
    """A secret and recovery codes on a page that nobody has confirmed yet. Nothing of it is stored.

    ``sealed`` is the whole, encrypted for this installation and this person, for a hidden field.
    """

    secret: str
    recovery: tuple[str, ...]
    sealed: str


def here() -> passkeys.Place | None:
    """Where passkeys of this installation are good for; None where browsers allow none."""
    return passkeys.place(mailer.current().base_url, "Rensho")


def about_factors(person_id: str) -> str:
    """What the proof for a change of a person's factors is bound to."""
    return step_up_binding(person_id)


# --- what there is ------------------------------------------------------------------------------------


def live_passkeys(session: Session, person_id: str) -> list[Passkey]:
    """The rows of a person's passkeys in use, oldest first (for this room)."""
    query = sa.select(Passkey).where(Passkey.person_id == person_id, Passkey.revoked_at.is_(None))
    return list(session.scalars(query.order_by(Passkey.id)))


@db.cached_query
def enrolled_factors(session: Session, person_id: str) -> Factors:
    """What the person has."""
    person, app = session.get_one(Person, person_id), session.get(Totp, person_id)
    left = session.scalar(
        sa.select(sa.func.count())
        .select_from(RecoveryCode)
        .where(RecoveryCode.person_id == person_id, RecoveryCode.used_at.is_(None))
    )
    return Factors(
        passkeys=tuple(
            PasskeyView(one.id, one.name, one.created_at, one.last_used_at, one.backed_up)
            for one in live_passkeys(session, person_id)
        ),
        app_since=app.created_at if app else None,
        app_used_at=app.last_used_at if app else None,
        recovery_left=left or 0,
        has_password=person.password_hash is not None,
        password_short=person.password_short,
    )


def factors_held(session: Session, act: Actor) -> Factors:
    """What the acting person has."""
    return enrolled_factors(session, current_person(act))


def _descriptors(rows: Sequence[Passkey]) -> list[passkeys.Descriptor]:
    return [passkeys.Descriptor(one.credential_id, tuple(one.transports)) for one in rows]


def descriptors(session: Session, person_id: str) -> list[passkeys.Descriptor]:
    """A person's passkeys as a browser is told of them."""
    return _descriptors(live_passkeys(session, person_id))


# --- telling ------------------------------------------------------------------------------------------


def tell(session: Session, act: Actor, *, person_id: str, what: str, name: str = "", left: int = 0) -> None:
    """Write to the person what happened to their sign-in (``templates/mail/identity/factor.txt``)."""
    person = session.get_one(Person, person_id)
    outbox.add(
        session,
        act,
        key=f"identity/factor/{new_id()}",
        to=person.email,
        language=person.language,
        template="identity/factor",
        context={"what": what, "name": name, "left": left, "reader": person.name, "at": act.at.isoformat()},
    )


# --- an authenticator app -----------------------------------------------------------------------------


def offer(act: Actor, *, recovery: bool) -> Offer:
    """A new secret for an app, with recovery codes if wanted, for a page. Stores nothing."""
    secret = totp.new_secret()
    made = totp.new_recovery_codes() if recovery else ()
    return _offer(current_person(act), secret, made)


def _offer(person_id: str, secret: str, recovery: tuple[str, ...]) -> Offer:
    values = {"person": person_id, "secret": secret, "recovery": list(recovery)}
    return Offer(secret, recovery, totp.sealed(mailer.current().secret_key, _OFFER, values).decode())


def offered(act: Actor, sealed: str) -> Offer | None:
    """What `offer` gave to this person, at most half an hour ago; None for anything else."""
    found = totp.unsealed(mailer.current().secret_key, _OFFER, sealed.encode(), valid_for=SET_UP)
    if found is None or found["person"] != current_person(act):
        return None
    recovery = found["recovery"]
    assert isinstance(recovery, list)
    return Offer(str(found["secret"]), tuple(map(str, recovery)), sealed)


def app_address(act: Actor, offer: Offer, account: str) -> str:
    """What the square on the page says to the app."""
    current_person(act)
    return totp.address(offer.secret, account, "Rensho")


def _may_change(act: Actor) -> str:
    """The acting person, proven for just this. Raises `ProofNeeded`."""
    person_id = current_person(act)
    require_permission(act, Permission.factor_change, about=about_factors(person_id))
    return person_id


def set_up_app(session: Session, act: Actor, *, token: str, offer: Offer, code: str) -> SessionGrant:
    """Keep the offered secret, if *code* is one of it; an earlier app is replaced.

    The session (of *token*) has the new factor from then on, and another token.

    Raises `ValidationError` where the code is not that of now, `ProofNeeded`.
    """
    person_id = _may_change(act)
    step = totp.accepted_step(offer.secret, code, act.at, 0)
    if step is None:
        raise ValidationError(
            [FieldError("new_code", msg("This is not the code of now. Is the time of your phone right?"))]
        )
    keep_app(session, act, person_id=person_id, secret=offer.secret, step=step)
    keep_recovery_codes(session, act, person_id=person_id, recovery=offer.recovery)
    log.append(session, act, "identity:factor:added", new_id(), {"kind": "totp"})
    tell(session, act, person_id=person_id, what="app_added")
    return renew(session, act, token=token, factors=[Factor(FactorKind.totp, act.at)])


def keep_app(session: Session, act: Actor, *, person_id: str, secret: str, step: int = 0) -> None:
    """Let an app with *secret* be the person's. No page's use case: the caller has checked a code of it."""
    row = session.get(Totp, person_id, with_for_update=True) or Totp(person_id=person_id)
    row.secret = totp.sealed(mailer.current().secret_key, _TOTP, {"secret": secret})
    row.last_step, row.created_at, row.last_used_at = step, act.at, None
    session.add(row)
    session.flush()


def secret_of(row: Totp) -> str | None:
    """The secret of an app (for this room); None if the installation's secret has changed since."""
    found = totp.unsealed(mailer.current().secret_key, _TOTP, row.secret)
    return None if found is None else str(found["secret"])


def remove_app(session: Session, act: Actor, *, session_id: str, needed: bool) -> None:
    """Take the authenticator app away. *needed*: whether the person has to keep a second factor.

    Raises `Conflict` where that or a short password needs it, `NotFound`, `ProofNeeded`.
    """
    person_id = _may_change(act)
    db.lock(session, Person, person_id)  # two removals at once would each leave the other's factor
    row = session.get(Totp, person_id)
    if row is None:
        raise NotFound
    _not_the_last(enrolled_factors(session, person_id), needed=needed)
    session.delete(row)
    _removed(session, act, person_id, session_id, kind="totp", subject=new_id())
    tell(session, act, person_id=person_id, what="app_removed")


def _not_the_last(now: Factors, *, needed: bool) -> None:
    """Refuse to remove the last second factor where it is needed."""
    if len(now.passkeys) + (now.app_since is not None) > 1:
        return
    if needed:
        raise Conflict(
            msg(
                "Your role, or the association, needs you to have a second factor. "
                "Add another passkey or an authenticator app before you remove this."
            )
        )
    if now.password_short:
        raise Conflict(
            msg("Your password is too short to be used alone. Choose a longer one before you remove this.")
        )


def _removed(
    session: Session, act: Actor, person_id: str, session_id: str, *, kind: str, subject: str
) -> None:
    """What follows a removal: other browsers are signed out; recovery codes go with the last factor."""
    session.flush()
    if not enrolled_factors(session, person_id).has_second:
        session.execute(sa.delete(RecoveryCode).where(RecoveryCode.person_id == person_id))
    revoke(session, act, SignInSession.person_id == person_id, SignInSession.id != session_id)
    log.append(session, act, "identity:factor:removed", subject, {"kind": kind})


# --- recovery codes -----------------------------------------------------------------------------------


def keep_recovery_codes(session: Session, act: Actor, *, person_id: str, recovery: Sequence[str]) -> None:
    """Keep the hashes of new codes; those made before are worth nothing. None given: they stay."""
    if not recovery:
        return
    session.execute(sa.delete(RecoveryCode).where(RecoveryCode.person_id == person_id))
    hashes = [key for code in recovery if (key := totp.recovery_key(code))]
    session.add_all(RecoveryCode(code_hash=key, person_id=person_id, created_at=act.at) for key in hashes)
    session.flush()
    log.append(session, act, "identity:recovery:made", new_id(), {"count": len(hashes)})


def renew_recovery_codes(session: Session, act: Actor) -> Offer:
    """Ten new recovery codes, shown this once; the old ones end. Raises `ProofNeeded`, `Conflict`."""
    person_id = _may_change(act)
    if not enrolled_factors(session, person_id).has_second:
        raise Conflict(msg("Recovery codes are for when a second factor is lost. Set one up first."))
    made = totp.new_recovery_codes()
    keep_recovery_codes(session, act, person_id=person_id, recovery=made)
    tell(session, act, person_id=person_id, what="codes_made")
    return _offer(person_id, "", made)


# --- passkeys -----------------------------------------------------------------------------------------


def passkey_name_problem(name: str) -> bool:
    """Whether *name* is none for a passkey."""
    return not 0 < len(name.strip()) <= 100


def ask_for_new_passkey(session: Session, act: Actor, *, session_id: str) -> str:
    """What the browser is given to make a passkey, as JSON; the challenge is this session's for 5 minutes.

    Raises `Conflict` where passkeys are not possible, or there are too many.
    """
    person_id, at = current_person(act), here()
    person = session.get_one(Person, person_id)
    known = live_passkeys(session, person_id)
    if at is None:
        raise Conflict(no_passkeys_here())
    if len(known) >= MOST_PASSKEYS:
        raise Conflict(
            msg("There can be %(n)s passkeys. Remove one that you no longer use.", n=MOST_PASSKEYS)
        )
    every = sa.select(Passkey.user_handle).where(Passkey.person_id == person_id).limit(1)
    handle = session.scalar(every) or passkeys.new_handle()
    challenge = passkeys.new_challenge(NEW_PASSKEY, person_id)
    challenges.issue(
        session,
        act,
        kind=NEW_PASSKEY,
        valid_for=CEREMONY,
        person_id=person_id,
        session_id=session_id,
        data={"handle": handle},
        token=passkeys.challenge_text(challenge),
    )
    return passkeys.options_for_making(
        at, challenge, handle=handle, account=person.email, name=person.name, known=_descriptors(known)
    )


def no_passkeys_here() -> LazyMessage:
    """Why an installation has no passkeys."""
    return msg(
        "Passkeys work only where the portal has a name of its own and is reached over HTTPS, or on "
        "localhost; not at an address in numbers. Use an authenticator app."
    )


def add_passkey(
    session: Session, act: Actor, *, token: str, answer: str, name: str, recovery: Sequence[str] = ()
) -> SessionGrant:
    """Keep the passkey that the browser has just made, and *recovery* codes that were shown with it.

    The session (of *token*) has the new factor from then on, and another token.

    Raises `ValidationError` where the answer is none to a challenge of this session, `ProofNeeded`.
    """
    person_id, at = _may_change(act), here()
    refusal = ValidationError(
        [FieldError("new_passkey", msg("The passkey was not accepted. Try once more."))]
    )
    if at is None:
        raise Conflict(no_passkeys_here())
    try:
        challenge = passkeys.claim(answer).challenge
        asked = challenges.take(
            session, act, kind=NEW_PASSKEY, token=passkeys.challenge_text(challenge), refusal=refusal
        )
        made = passkeys.made(at, challenge, answer)
    except passkeys.NotAccepted as error:
        raise refusal from error
    name = name.strip()[:100] or "Passkey"
    factor = Factor(FactorKind.passkey, act.at, {"name": name})
    entered = renew(session, act, token=token, factors=[factor])
    if asked.person_id != person_id or asked.session_id != entered.session_id:
        raise refusal
    if session.scalar(sa.select(Passkey.id).where(Passkey.credential_id == made.credential_id)):
        raise ValidationError([FieldError("new_passkey", msg("This passkey is in use already."))])
    row = Passkey(
        id=new_id(),
        person_id=person_id,
        user_handle=asked.data["handle"],
        credential_id=made.credential_id,
        public_key=made.public_key,
        sign_count=made.sign_count,
        name=name,
        transports=list(made.transports),
        backed_up=made.backed_up,
        created_at=act.at,
    )
    session.add(row)
    session.flush()
    keep_recovery_codes(session, act, person_id=person_id, recovery=recovery)
    log.append(session, act, "identity:factor:added", row.id, {"kind": "passkey"})
    tell(session, act, person_id=person_id, what="passkey_added", name=row.name)
    return entered


def _own_passkey(session: Session, person_id: str, passkey_id: str) -> Passkey:
    row = session.get(Passkey, passkey_id, with_for_update=True)
    if row is None or row.person_id != person_id or row.revoked_at is not None:
        raise NotFound
    return row


def rename_passkey(session: Session, act: Actor, *, passkey_id: str, name: str) -> None:
    """Give a passkey another name; that lets nobody in: no proof is asked. Raises `ValidationError`, `NotFound`."""
    row = _own_passkey(session, current_person(act), passkey_id)
    if passkey_name_problem(name):
        raise ValidationError([FieldError("name", msg("Give a name of at most %(n)s characters.", n=100))])
    row.name = name.strip()
    log.append(session, act, "identity:factor:renamed", row.id, {"kind": "passkey"})


def remove_passkey(session: Session, act: Actor, *, passkey_id: str, session_id: str, needed: bool) -> None:
    """Accept a passkey no more. *needed*: whether the person has to keep a second factor.

    Raises `Conflict` where that or a short password needs it, `NotFound`, `ProofNeeded`.
    """
    person_id = _may_change(act)
    db.lock(session, Person, person_id)
    row = _own_passkey(session, person_id, passkey_id)
    _not_the_last(enrolled_factors(session, person_id), needed=needed)
    row.revoked_at = act.at
    _removed(session, act, person_id, session_id, kind="passkey", subject=row.id)
    tell(session, act, person_id=person_id, what="passkey_removed", name=row.name)
