"""Step-up authentication for one action on one target, valid for five minutes.

A session alone does not authorize a binding action. The user must provide a factor for *this* permission and
*this* digest (`portal.core.actor.StepUpProof`). An unlocked browser or a stolen cookie is therefore not
enough to sign, and a proof for one text is not valid for another. The proof is stored, so a form that is
rejected for another reason does not prompt again. Follows NIST SP 800-63B-4 §2.2.3 (reauthentication) and
OWASP ASVS 5.0 V7.5. At Standard assurance, a recent sign-in is accepted instead (`get_sign_in_proof`).

A passkey or authenticator code is always accepted. A recovery code is accepted only for changing factors.
"""

from datetime import datetime, timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, Factor, FactorKind, StepUpProof, get_code_request_id
from portal.core.errors import FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import STEP_UP_MAX_AGE, Permission
from portal.identity.login.service import check_own_password
from portal.identity.mfa.service import enrolled_factors, get_factor_change_binding
from portal.identity.mfa.verification import (
    AuthPurpose,
    SubmittedCredentials,
    create_authentication_options,
    verify_second_factor,
)
from portal.identity.models import SignInSession, StepUp
from portal.identity.sessions import (
    SessionGrant,
    SessionView,
    build_active_session_filter,
    factors_json,
    get_active_session_args,
    load_session,
    parse_factors,
    rotate_session,
)

SIGN_IN_GRACE: Final = timedelta(minutes=15)
"""How long a sign-in replaces step-up authentication at Standard assurance."""
_ALWAYS_PROMPTED: Final = frozenset(
    {Permission.association_govern, Permission.countersignature_place, Permission.factor_change}
)


def get_sign_in_proof(
    session: Session, actor: Actor, *, token: str, permission: Permission, binding: str
) -> StepUpProof | None:
    """Return a proof based on a recent sign-in, or None. The caller must check the assurance level."""
    view = None if permission in _ALWAYS_PROMPTED else load_session(session, token, actor.at, touch=False)
    if view is None:
        return None
    # A new emailed code renews a code session, and is its only means of step-up authentication.
    signed_in_at = view.factors[-1].at if get_code_request_id(view.factors) else view.created_at
    signed_in_at = next((f.at for f in view.factors if f.kind is FactorKind.oidc), signed_in_at)
    if actor.at - signed_in_at > SIGN_IN_GRACE:
        return None
    return StepUpProof(permission, binding, actor.at, view.factors, from_sign_in=True)


def can_confirm_by_sso(actor: Actor, permission: Permission) -> bool:
    """Return True if a company's user can renew `get_sign_in_proof` at their identity provider."""
    has_provider = any(factor.kind is FactorKind.oidc for factor in actor.factors)
    return has_provider and actor.member_id is not None and permission not in _ALWAYS_PROMPTED


def get_step_up_factors(
    session: Session, actor: Actor, *, token: str, permission: Permission
) -> frozenset[FactorKind]:
    """Return the factors that this session's user can use to step up for *permission*.

    A password is enough if the user has no second factor. It is also enough in a session that was
    authenticated with a second factor (SP 800-63B-4 §2.2.3, single-factor reauthentication), except for
    changing the factors.
    """
    view = load_session(session, token, actor.at, touch=False)
    if view is None:
        return frozenset()
    if get_code_request_id(view.factors) is not None:
        return frozenset({FactorKind.email_code})
    enrolled, kinds = enrolled_factors(session, view.person_id), set[FactorKind]()
    if enrolled.usable_passkeys:
        kinds.add(FactorKind.passkey)
    if enrolled.app_since is not None:
        kinds.add(FactorKind.totp)
    if permission is Permission.factor_change and enrolled.recovery_left:
        kinds.add(FactorKind.recovery)
    strong = view.is_strong and permission is not Permission.factor_change
    if enrolled.has_password and (strong or not enrolled.has_second_factor):
        kinds.add(FactorKind.password)
    return frozenset(kinds)


def get_step_up_purpose(view: SessionView, permission: Permission, binding: str) -> AuthPurpose:
    """Return the purpose that binds a passkey assertion to this permission, target and session."""
    return AuthPurpose(permission.value, binding, view.person_id, view.id)


def create_step_up_options(
    session: Session, actor: Actor, *, token: str, permission: Permission, binding: str
) -> str:
    """Return WebAuthn request options for a step-up as JSON. Raises `NotFound` or `Conflict`."""
    view = load_session(session, token, actor.at, touch=False)
    if view is None:
        raise NotFound
    return create_authentication_options(
        session, actor, purpose=get_step_up_purpose(view, permission, binding)
    )


def _get_proof_from_sign_in(
    session: Session, view: SessionView, actor: Actor, binding: str
) -> StepUpProof | None:
    """Return a recent sign-in as the proof for changing factors, or None if it does not qualify.

    A user who has just signed in is not prompted again if they have no second factor yet or used a recovery
    code.
    """
    if binding != get_factor_change_binding(view.person_id):
        return None
    is_first_factor = not enrolled_factors(session, view.person_id).has_second_factor
    recent = [
        factor
        for factor in view.factors
        if actor.at - factor.at <= STEP_UP_MAX_AGE and (is_first_factor or factor.kind is FactorKind.recovery)
    ]
    return (
        StepUpProof(Permission.factor_change, binding, min(factor.at for factor in recent), tuple(recent))
        if recent
        else None
    )


def get_current_proof(
    session: Session, actor: Actor, *, token: str, permission: Permission, binding: str
) -> StepUpProof | None:
    """Return the session's unexpired step-up proof for this permission and target, or None."""
    row = db.first_or_none(
        _select_proofs(
            session,
            permission.value,
            binding,
            actor.at - STEP_UP_MAX_AGE,
            *get_active_session_args(token, actor.at),
        )
    )
    if row is not None:
        return StepUpProof(permission, binding, row.at, parse_factors(row.factors))
    if permission is not Permission.factor_change:
        return None
    view = load_session(session, token, actor.at, touch=False)
    return None if view is None else _get_proof_from_sign_in(session, view, actor, binding)


@db.prepared_query
def _select_proofs(
    permission: str, binding: str, since: datetime, hashed: str, seen_since: datetime, started_since: datetime
) -> sa.Select[StepUp]:
    session_filter = (
        SignInSession.id == StepUp.session_id,
        build_active_session_filter(hashed, seen_since, started_since),
    )
    proof_filter = StepUp.permission == permission, StepUp.about == binding, StepUp.at > since
    return sa.select(StepUp).where(*session_filter, *proof_filter).order_by(StepUp.at.desc())


def perform_step_up(
    token: str, permission: Permission, binding: str, answer: SubmittedCredentials, actor: Actor
) -> tuple[StepUpProof, SessionGrant]:
    """Verify the credentials *answer* for one action on *binding*. Return the proof and the rotated session.

    Runs its own transactions. Raises `ValidationError` for a wrong answer and `RateLimitExceeded` after too
    many attempts.
    """
    view, factor = _verify_answer(token, permission, binding, answer, actor)

    def store(session: Session, actor: Actor) -> tuple[StepUpProof, SessionGrant]:
        session.execute(sa.delete(StepUp).where(StepUp.at < actor.at - 2 * STEP_UP_MAX_AGE))
        grant = rotate_session(session, actor, token=token)
        row = StepUp(
            id=new_id(),
            session_id=view.id,
            permission=permission.value,
            about=binding,
            at=actor.at,
            factors=factors_json([factor]),
        )
        session.add(row)
        session.flush()
        log.append(
            session, actor, "identity:proof:given", row.id, {"for": permission.value, "about": binding}
        )
        return StepUpProof(permission, binding, actor.at, (factor,)), grant

    return db.run(store, actor)


def _verify_answer(
    token: str, permission: Permission, binding: str, credentials: SubmittedCredentials, actor: Actor
) -> tuple[SessionView, Factor]:
    """Return the session and the verified factor.

    A passkey or code is tried first, because the browser may have autofilled the password. Either is enough.
    """
    view = db.fetch(load_session, token, actor.at)
    if view is None:
        raise NotFound
    accepts_password = FactorKind.password in db.read(
        get_step_up_factors, actor, token=token, permission=permission
    )
    if credentials.passkey or credentials.code:
        purpose = get_step_up_purpose(view, permission, binding)
        recovery = permission is Permission.factor_change
        try:
            return view, verify_second_factor(actor, credentials, purpose=purpose, recovery=recovery)
        except ValidationError:
            if not (credentials.password and accepts_password):
                raise
    if not accepts_password:
        raise ValidationError(
            [
                FieldError(
                    "password",
                    msg("This action requires a verification code or passkey."),
                )
            ]
        )
    return check_own_password(token, credentials.password, actor), Factor(FactorKind.password, actor.at)
