"""Step-up: a proof of identity for one act, on one thing, good for five minutes.

An act that binds is not carried out because somebody signed in this morning. It takes a factor given
for *this* permission and *this* digest (`portal.core.actor.StepUpProof`): who finds a browser unlocked, or
copies its cookie, cannot sign; and a proof given for one text is none for another. The proof is kept, so
that a form refused for another reason does not ask again. After NIST SP 800-63B-4 §2.2.3
(reauthentication) and OWASP ASVS 5.0 V7.5.
"""

from __future__ import annotations

from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, Factor, FactorKind, StepUpProof
from portal.core.errors import FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import FRESH, Permission
from portal.identity.login.service import check_own_password
from portal.identity.mfa.service import about_factors, enrolled_factors
from portal.identity.mfa.verification import Answer, Purpose, ask, check
from portal.identity.models import SignInSession, StepUp
from portal.identity.sessions import (
    SessionGrant,
    SessionView,
    alive_with,
    factors_json,
    factors_of,
    is_live,
    load_session,
    renew,
)


def ways(session: Session, act: Actor, *, token: str, permission: Permission) -> frozenset[FactorKind]:
    """With which factors the person of this session can give a proof for *permission* now.

    The password is enough where it is all there is, and again in a session that was begun with a second
    factor (SP 800-63B-4 §2.2.3: reauthentication by one factor); never to change what the factors are.
    """
    view = load_session(session, token, act.at, touch=False)
    if view is None:
        return frozenset()
    has, found = enrolled_factors(session, view.person_id), set[FactorKind]()
    if has.passkeys:
        found.add(FactorKind.passkey)
    if has.app_since is not None:
        found.add(FactorKind.totp)
    if permission is Permission.factor_change and has.recovery_left:
        found.add(FactorKind.recovery)
    strong = view.is_strong and permission is not Permission.factor_change
    if has.has_password and (strong or not has.has_second):
        found.add(FactorKind.password)
    return frozenset(found)


def purpose_of(view: SessionView, permission: Permission, about: str) -> Purpose:
    """What a passkey signs for one act: the permission and what it is about, in this session."""
    return Purpose(permission.value, about, view.person_id, view.id)


def ask_for_proof(session: Session, act: Actor, *, token: str, permission: Permission, about: str) -> str:
    """What the browser is given to prove one act with a passkey, as JSON. Raises `NotFound`, `Conflict`."""
    view = load_session(session, token, act.at, touch=False)
    if view is None:
        raise NotFound
    return ask(session, act, purpose=purpose_of(view, permission, about))


def _from_the_sign_in(session: Session, view: SessionView, act: Actor, about: str) -> StepUpProof | None:
    """The sign-in itself as the proof for setting up factors: where there is none yet, or they are lost.

    Who has just given the password, and has nothing else, or a recovery code, is not asked again.
    """
    if about != about_factors(view.person_id):
        return None
    first = not enrolled_factors(session, view.person_id).has_second
    fresh = [
        one for one in view.factors if act.at - one.at <= FRESH and (first or one.kind is FactorKind.recovery)
    ]
    return (
        StepUpProof(Permission.factor_change, about, min(one.at for one in fresh), tuple(fresh))
        if fresh
        else None
    )


def standing_proof(
    session: Session, act: Actor, *, token: str, permission: Permission, about: str
) -> StepUpProof | None:
    """The proof that this session's person gave for just this act, while it is fresh; else None."""
    row = db.first(_given(session, permission.value, about, act.at - FRESH, *alive_with(token, act.at)))
    if row is not None:
        return StepUpProof(permission, about, row.at, factors_of(row.factors))
    if permission is not Permission.factor_change:
        return None
    view = load_session(session, token, act.at, touch=False)
    return None if view is None else _from_the_sign_in(session, view, act, about)


@db.prepared
def _given(
    permission: str, about: str, since: datetime, hashed: str, seen: datetime, begun: datetime
) -> sa.Select[StepUp]:
    whose = SignInSession.id == StepUp.session_id, is_live(hashed, seen, begun)
    what = StepUp.permission == permission, StepUp.about == about, StepUp.at > since
    return sa.select(StepUp).where(*whose, *what).order_by(StepUp.at.desc())


def prove(
    token: str, permission: Permission, about: str, answer: Answer, act: Actor
) -> tuple[StepUpProof, SessionGrant]:
    """Check *answer* for one act on *about*: the proof, and the session with its new token.

    Runs its own transactions. Raises `ValidationError` for a wrong answer, `TooMany` after many.
    """
    view, factor = _checked(token, permission, about, answer, act)

    def note(session: Session, act: Actor) -> tuple[StepUpProof, SessionGrant]:
        session.execute(sa.delete(StepUp).where(StepUp.at < act.at - 2 * FRESH))
        entered = renew(session, act, token=token)
        row = StepUp(
            id=new_id(),
            session_id=view.id,
            permission=permission.value,
            about=about,
            at=act.at,
            factors=factors_json([factor]),
        )
        session.add(row)
        session.flush()
        log.append(session, act, "identity:proof:given", row.id, {"for": permission.value, "about": about})
        return StepUpProof(permission, about, act.at, (factor,)), entered

    return db.run(note, act)


def _checked(
    token: str, permission: Permission, about: str, answer: Answer, act: Actor
) -> tuple[SessionView, Factor]:
    """The session, and the factor given; passkey or code count before a password that a browser filled in."""
    view = db.read(lambda session, act: load_session(session, token, act.at), act)
    if view is None:
        raise NotFound
    if answer.passkey or answer.code:
        purpose = purpose_of(view, permission, about)
        recovery = permission is Permission.factor_change
        return view, check(act, answer, purpose=purpose, recovery=recovery)
    if FactorKind.password not in db.read(ways, act, token=token, permission=permission):
        raise ValidationError(
            [
                FieldError(
                    "password",
                    msg("Your password alone is not enough here. Give a code or use your passkey."),
                )
            ]
        )
    return check_own_password(token, answer.password, act), Factor(FactorKind.password, act.at)
