"""Is it they? What somebody gives to prove who they are, checked: a passkey, a code, a recovery code.

Each attempt is counted in a transaction of its own before it is looked at, so that guesses sent all at once
do not slip through, and a refused one stays counted. What can be used once is used up when it is accepted.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, NoReturn

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, Factor, FactorKind
from portal.core.errors import Conflict, FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.identity import challenges, rate_limits
from portal.identity.mfa import passkeys, totp
from portal.identity.mfa import service as mfa
from portal.identity.models import Passkey, Person, RecoveryCode, SignInSession, Totp

PASSKEY: Final = "passkey"
"""The kind of challenge that a passkey answers."""


@dataclass(frozen=True)
class Answer:
    """What somebody gave to prove who they are; one of them is enough."""

    password: str = ""
    code: str = ""
    passkey: str = ""

    @property
    def is_given(self) -> bool:
        """Whether anything was given at all."""
        return bool(self.password or self.code or self.passkey)


@dataclass(frozen=True)
class Purpose:
    """What an answer is for: a permission or a step of signing in, what it is about, and who is asked.

    *person_id* None: whoever holds the passkey. *session_id* None: nobody is signed in yet.
    """

    name: str
    about: str = ""
    person_id: str | None = None
    session_id: str | None = None


SIGN_IN: Final = Purpose("sign-in")
SECOND_STEP: Final = "second-step"
STRENGTHEN: Final = "strengthen"


def _comes_from_where_they_did(session: Session, act: Actor, person_id: str) -> bool:
    """Whether the person has signed in from this corner before; strangers are counted by account too."""
    corner = rate_limits.network(act.address)
    addresses = session.scalars(
        sa.select(SignInSession.address).where(SignInSession.person_id == person_id).distinct()
    )
    return any(rate_limits.network(one) == corner for one in addresses)


def check(act: Actor, answer: Answer, *, purpose: Purpose, recovery: bool = False) -> Factor:
    """The factor that *answer* (a passkey or a code) is, for a person who is known. Own transactions.

    *recovery*: whether a recovery code is taken too. Raises `ValidationError`, `TooMany`.
    """
    if answer.passkey:
        return check_passkey(act, answer.passkey, purpose=purpose)[1]
    assert purpose.person_id is not None
    known = db.read(_comes_from_where_they_did, act, person_id=purpose.person_id)
    limits = rate_limits.limits("second-step", act, account=purpose.person_id, known=known)
    db.run(rate_limits.enter, act, limits=limits)
    if recovery and totp.recovery_key(answer.code) is not None:
        factor = db.run(_use_recovery_code, act, person_id=purpose.person_id, code=answer.code)
    else:
        factor = db.run(_use_code, act, person_id=purpose.person_id, code=answer.code)
    db.run(rate_limits.succeeded, act, limits=limits)
    return factor


def _wrong_code() -> ValidationError:
    return ValidationError(
        [
            FieldError(
                "code",
                msg("This code is not right, or was used before. Wait until the app shows the next one."),
            )
        ]
    )


def _use_code(session: Session, act: Actor, *, person_id: str, code: str) -> Factor:
    row = session.scalars(
        sa.select(Totp)
        .where(Totp.person_id == person_id)
        .with_for_update()
        .execution_options(populate_existing=True)
    ).first()
    secret = None if row is None else mfa.secret_of(row)
    if row is None or secret is None:
        raise _wrong_code()
    step = totp.accepted_step(secret, code, act.at, row.last_step)
    if step is None:
        raise _wrong_code()
    row.last_step, row.last_used_at = step, act.at
    session.flush()
    return Factor(FactorKind.totp, act.at)


def _use_recovery_code(session: Session, act: Actor, *, person_id: str, code: str) -> Factor:
    # In one statement: two browsers that give it at once cannot both have it.
    found = session.scalars(
        sa.update(RecoveryCode)
        .where(
            RecoveryCode.code_hash == totp.recovery_key(code),
            RecoveryCode.person_id == person_id,
            RecoveryCode.used_at.is_(None),
        )
        .values(used_at=act.at)
        .returning(RecoveryCode.code_hash)
    ).first()
    if found is None:
        raise _wrong_code()
    left = mfa.enrolled_factors(session, person_id).recovery_left
    log.append(session, act, "identity:recovery:used", new_id(), {"left": left})
    mfa.tell(session, act, person_id=person_id, what="code_used", left=left)
    return Factor(FactorKind.recovery, act.at)


# --- passkeys -----------------------------------------------------------------------------------------


def ask(session: Session, act: Actor, *, purpose: Purpose) -> str:
    """What the browser is given to use a passkey, as JSON. Its challenge is for this purpose, for 5 minutes.

    Raises `Conflict` where passkeys are not possible.
    """
    at = mfa.here()
    if at is None:
        raise Conflict(mfa.no_passkeys_here())
    challenge = passkeys.new_challenge(purpose.name, purpose.about)
    challenges.issue(
        session,
        act,
        kind=PASSKEY,
        valid_for=mfa.CEREMONY,
        person_id=purpose.person_id,
        session_id=purpose.session_id,
        token=passkeys.challenge_text(challenge),
    )
    known = mfa.descriptors(session, purpose.person_id) if purpose.person_id else []
    return passkeys.options_for_using(at, challenge, known)


def count_ask(act: Actor) -> None:
    """Count that somebody asked for a challenge; each is a row. Own transaction. Raises `TooMany`."""
    db.run(rate_limits.enter, act, limits=rate_limits.limits("passkey", act))


def _refuse() -> NoReturn:
    raise ValidationError(
        [
            FieldError(
                "passkey", msg("The passkey was not accepted. Try once more, or prove it in another way.")
            )
        ]
    )


def check_passkey(act: Actor, answer: str, *, purpose: Purpose) -> tuple[str, Factor]:
    """Whose passkey gave *answer* for just this purpose, and the factor. Runs its own transactions.

    The challenge is used up first, whatever comes of it. Raises `ValidationError`.
    """
    try:
        claim = passkeys.claim(answer)
    except passkeys.NotAccepted:
        _refuse()
    asked = db.run(_take, act, challenge=claim.challenge)
    fits = (
        asked is not None
        and asked.person_id == purpose.person_id
        and asked.session_id == purpose.session_id
        and passkeys.is_for(claim.challenge, purpose.name, purpose.about)
    )
    if not fits:
        _refuse()
    try:
        found = db.run(_use_passkey, act, claim=claim, answer=answer, person_id=purpose.person_id)
    except passkeys.CounterWentBack:
        db.run(_warn, act, credential_id=claim.credential_id)
        _refuse()
    except passkeys.NotAccepted:
        _refuse()
    return found


def _take(session: Session, act: Actor, *, challenge: bytes) -> challenges.Asked | None:
    try:
        return challenges.take(
            session, act, kind=PASSKEY, token=passkeys.challenge_text(challenge), refusal=_none_such()
        )
    except Conflict:
        return None


def _none_such() -> Conflict:
    return Conflict(msg("The passkey was not accepted. Try once more, or prove it in another way."))


def _use_passkey(
    session: Session, act: Actor, *, claim: passkeys.Claim, answer: str, person_id: str | None
) -> tuple[str, Factor]:
    query = sa.select(Passkey).where(
        Passkey.credential_id == claim.credential_id, Passkey.revoked_at.is_(None)
    )
    row = session.scalars(query.with_for_update().execution_options(populate_existing=True)).first()
    at = mfa.here()
    if row is None or at is None or (person_id is not None and row.person_id != person_id):
        raise passkeys.NotAccepted("there is no such passkey")
    # Who is found by the passkey alone must be named by it too (WebAuthn §7.2, step 6).
    if claim.user_handle != row.user_handle and (claim.user_handle is not None or person_id is None):
        raise passkeys.NotAccepted("it names somebody else")
    if session.get_one(Person, row.person_id).disabled_at is not None:
        raise passkeys.NotAccepted("the person is disabled")
    used = passkeys.used(at, claim.challenge, answer, public_key=row.public_key, sign_count=row.sign_count)
    row.sign_count, row.backed_up, row.last_used_at = used.sign_count, used.backed_up, act.at
    session.flush()
    return row.person_id, Factor(FactorKind.passkey, act.at, {"name": row.name})


def _warn(session: Session, act: Actor, *, credential_id: str) -> None:
    """Tell the person that there may be a copy of the passkey."""
    row = session.scalars(sa.select(Passkey).where(Passkey.credential_id == credential_id)).one()
    log.append(session, act, "identity:passkey:doubted", row.id, {})
    mfa.tell(session, act, person_id=row.person_id, what="passkey_doubted", name=row.name)
