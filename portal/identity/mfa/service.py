"""Enrol and remove second factors: passkeys, an authenticator app (TOTP) and recovery codes.

Adding or removing a factor requires step-up authentication, is logged, and is reported to the user by email.
Removing or replacing one also revokes the user's other sessions. Emailed codes are not offered as a factor,
because anyone who can read the mailbox can also reset the password (NIST SP 800-63B-4 §3.1.3.1).

An app's secret is encrypted into the enrolment form, so that its GET stores nothing. For five minutes, a
sign-in authorises enrolling the first factor, or a new one after a recovery code.
"""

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
from portal.identity.sessions import SessionGrant, revoke_matching_sessions, rotate_session
from portal.notifications import mailer, outbox

NEW_PASSKEY_CHALLENGE: Final = "passkey-new"
"""Challenge kind for passkey registration."""
CEREMONY_TIMEOUT: Final = timedelta(minutes=5)
"""Lifetime of a WebAuthn challenge."""
OFFER_LIFETIME: Final = timedelta(minutes=30)
"""How long the user has to submit the page that shows a new TOTP secret."""
_TOTP: Final = "totp"
_OFFER: Final = "totp-offer"
MAX_PASSKEYS: Final = 20


@dataclass(frozen=True, kw_only=True)
class PasskeyView:
    """An active passkey. ``backed_up`` means it is synced beyond one device, e.g. to a password manager.

    ``former_host`` is the host name for which it was created, if the portal has since moved from there.
    """

    id: str
    name: str
    created_at: datetime
    last_used_at: datetime | None
    backed_up: bool
    former_host: str | None = None


@dataclass(frozen=True, kw_only=True)
class EnrolledFactors:
    """A person's authentication factors. ``app_since`` is when TOTP was set up, or None."""

    passkeys: tuple[PasskeyView, ...]
    app_since: datetime | None
    app_used_at: datetime | None
    recovery_left: int
    has_password: bool
    password_short: bool

    @property
    def has_second_factor(self) -> bool:
        """Whether the person has a second factor. Recovery codes alone do not count.

        A former host's passkey counts, or a move would let a password alone sign in.
        """
        return bool(self.passkeys) or self.app_since is not None

    @property
    def usable_passkeys(self) -> tuple[PasskeyView, ...]:
        """The passkeys to offer: those of this host, and those whose host is unknown."""
        return tuple(passkey for passkey in self.passkeys if passkey.former_host is None)

    @property
    def former_host(self) -> str | None:
        """The host of the newest passkey, if the person has passkeys and none of them works here."""
        return self.passkeys[-1].former_host if self.passkeys and not self.usable_passkeys else None


@dataclass(frozen=True)
class FactorOffer:
    """A TOTP secret and recovery codes that are shown to the user, but not yet confirmed or stored.

    ``sealed`` holds both for a hidden form field, encrypted for this installation and person.
    """

    secret: str
    recovery: tuple[str, ...]
    sealed: str


def get_relying_party() -> passkeys.RelyingParty | None:
    """Return this installation's WebAuthn relying party, or None if its URL does not allow passkeys."""
    return passkeys.build_relying_party(mailer.get_mailer().base_url, "Rensho")


def get_factor_change_binding(person_id: str) -> str:
    """Return the step-up binding for changes to a person's factors."""
    return step_up_binding(person_id)


# --- Queries ---


def list_active_passkeys(session: Session, person_id: str) -> list[Passkey]:
    """Return a person's active passkey rows, oldest first. Private to this package."""
    query = sa.select(Passkey).where(Passkey.person_id == person_id, Passkey.revoked_at.is_(None))
    return list(session.scalars(query.order_by(Passkey.id)))


HAS_SECOND_FACTOR: Final = sa.or_(
    sa.exists().where(Passkey.person_id == Person.id, Passkey.revoked_at.is_(None)),
    sa.exists().where(Totp.person_id == Person.id),
)
"""`EnrolledFactors.has_second_factor` as a condition on `Person`."""


@db.cached_query
def enrolled_factors(session: Session, person_id: str) -> EnrolledFactors:
    """Return the factors that the person has enrolled."""
    rows = _select_factors(session, person_id)
    person = rows[0]
    return EnrolledFactors(
        passkeys=tuple(
            PasskeyView(
                id=row.id,
                name=row.name,
                created_at=row.created_at,
                last_used_at=row.last_used_at,
                backed_up=row.backed_up,
                former_host=_get_former_host(row.host),
            )
            for row in rows
            if row.id is not None
        ),
        app_since=person.app_since,
        app_used_at=person.app_used_at,
        recovery_left=person.recovery_left,
        has_password=bool(person.has_password),
        password_short=person.password_short,
    )


def _get_former_host(host: str | None) -> str | None:
    """Return a passkey's stored *host*, unless it is the portal's current one."""
    if host is None:
        return None
    relying_party = get_relying_party()
    return None if relying_party and relying_party.id == host else host


@db.prepared_query
def _select_factors(person_id: str) -> sa.Executable:
    """Select a person's factors, with a row for each active passkey, or one row if there is none."""
    unused = sa.select(sa.func.count()).where(
        RecoveryCode.person_id == Person.id, RecoveryCode.used_at.is_(None)
    )
    return (
        sa.select(
            Passkey.id,
            Passkey.name,
            Passkey.created_at,
            Passkey.last_used_at,
            Passkey.backed_up,
            Passkey.host,
            Totp.created_at.label("app_since"),
            Totp.last_used_at.label("app_used_at"),
            unused.scalar_subquery().label("recovery_left"),
            Person.password_hash.is_not(None).label("has_password"),
            Person.password_short,
        )
        .select_from(Person)
        .outerjoin(Totp, Totp.person_id == Person.id)
        .outerjoin(Passkey, (Passkey.person_id == Person.id) & Passkey.revoked_at.is_(None))
        .where(Person.id == person_id)
        .order_by(Passkey.id)
    )


def get_own_factors(session: Session, actor: Actor) -> EnrolledFactors:
    """Return the actor's enrolled factors."""
    return enrolled_factors(session, current_person(actor))


def list_passkey_descriptors(session: Session, person_id: str) -> list[passkeys.CredentialDescriptor]:
    """Return the WebAuthn credential descriptors of a person's passkeys."""
    rows = list_active_passkeys(session, person_id)
    return [passkeys.CredentialDescriptor(row.credential_id, tuple(row.transports)) for row in rows]


# --- Notifications ---


def notify_factor_event(
    session: Session, actor: Actor, *, person_id: str, what: str, name: str = "", left: int = 0
) -> None:
    """Email the person about an event involving their factors (``templates/mail/identity/factor.txt``).

    *what* is the event, *name* the passkey's name and *left* the number of unused recovery codes.
    """
    person = session.get_one(Person, person_id)
    outbox.enqueue_message(
        session,
        actor,
        key=f"identity/factor/{new_id()}",
        to=person.email,
        language=person.language,
        template="identity/factor",
        context={"what": what, "name": name, "left": left, "reader": person.name, "at": actor.at.isoformat()},
    )


# --- Authenticator app (TOTP) ---


def create_factor_offer(actor: Actor, *, recovery: bool) -> FactorOffer:
    """Generate a TOTP secret to display, with recovery codes if *recovery* is set. Stores nothing."""
    secret = totp.new_secret()
    codes = totp.new_recovery_codes() if recovery else ()
    return _build_offer(current_person(actor), secret, codes)


def _build_offer(person_id: str, secret: str, recovery: tuple[str, ...]) -> FactorOffer:
    values = {"person": person_id, "secret": secret, "recovery": list(recovery)}
    return FactorOffer(
        secret, recovery, totp.encrypt_values(mailer.get_mailer().secret_key, _OFFER, values).decode()
    )


def decrypt_factor_offer(actor: Actor, sealed: str) -> FactorOffer | None:
    """Decrypt an offer from `create_factor_offer`.

    Return None if it is invalid, belongs to another person or is more than 30 minutes old.
    """
    payload = totp.decrypt_values(
        mailer.get_mailer().secret_key, _OFFER, sealed.encode(), valid_for=OFFER_LIFETIME
    )
    if payload is None or payload["person"] != current_person(actor):
        return None
    recovery = payload["recovery"]
    assert isinstance(recovery, list)
    return FactorOffer(str(payload["secret"]), tuple(map(str, recovery)), sealed)


def get_provisioning_uri(actor: Actor, offer: FactorOffer, account: str) -> str:
    """Return the otpauth URI to encode in the QR code."""
    current_person(actor)
    return totp.build_otpauth_uri(offer.secret, account, "Rensho")


def _require_factor_change(actor: Actor) -> str:
    """Return the actor's person ID after checking step-up authentication. Raises `StepUpRequiredError`."""
    person_id = current_person(actor)
    require_permission(actor, Permission.factor_change, binding=get_factor_change_binding(person_id))
    return person_id


def set_up_app(session: Session, actor: Actor, *, token: str, offer: FactorOffer, code: str) -> SessionGrant:
    """Store the offered TOTP secret if *code* matches it. Replacing a secret revokes the other sessions.

    The session identified by *token* gains the new factor and gets a new token. Raises `ValidationError` if
    the code is not current, or `StepUpRequiredError`.
    """
    person_id = _require_factor_change(actor)
    step = totp.verify_totp_code(offer.secret, code, actor.at, 0)
    if step is None:
        raise ValidationError(
            [
                FieldError(
                    "new_code",
                    msg("The code is incorrect. Check that your phone’s clock is accurate, then try again."),
                )
            ]
        )
    grant = rotate_session(session, actor, token=token, factors=[Factor(FactorKind.totp, actor.at)])
    if session.get(Totp, person_id) is not None:
        _revoke_other_sessions(session, actor, person_id, grant.session_id)
    store_totp_secret(session, actor, person_id=person_id, secret=offer.secret, step=step)
    store_recovery_codes(session, actor, person_id=person_id, recovery=offer.recovery)
    log.append(session, actor, "identity:factor:added", new_id(), {"kind": "totp"})
    notify_factor_event(session, actor, person_id=person_id, what="app_added")
    return grant


def store_totp_secret(session: Session, actor: Actor, *, person_id: str, secret: str, step: int = 0) -> None:
    """Store *secret* as the person's TOTP secret. The caller must have verified a code for it."""
    row = session.get(Totp, person_id, with_for_update=True) or Totp(person_id=person_id)
    row.secret = totp.encrypt_values(mailer.get_mailer().secret_key, _TOTP, {"secret": secret})
    row.last_step, row.created_at, row.last_used_at = step, actor.at, None
    session.add(row)
    session.flush()


def decrypt_totp_secret(row: Totp) -> str | None:
    """Decrypt a TOTP secret. Return None if the installation's key has changed. Private to this package."""
    payload = totp.decrypt_values(mailer.get_mailer().secret_key, _TOTP, row.secret)
    return None if payload is None else str(payload["secret"])


def remove_app(session: Session, actor: Actor, *, session_id: str, needed: bool) -> None:
    """Remove the authenticator app. *needed* means that the person must keep a second factor.

    Raises `Conflict` if it is the last second factor and *needed* or a short password requires one. Also
    raises `NotFound` or `StepUpRequiredError`.
    """
    person_id = _require_factor_change(actor)
    # Without the lock, two concurrent removals could delete the last two factors.
    db.lock_row(session, Person, person_id)
    row = session.get(Totp, person_id)
    if row is None:
        raise NotFound
    _check_factor_removable(enrolled_factors(session, person_id), mfa_required=needed)
    session.delete(row)
    _finish_factor_removal(session, actor, person_id, session_id, kind="totp", subject=new_id())
    notify_factor_event(session, actor, person_id=person_id, what="app_removed")


def _check_factor_removable(factors: EnrolledFactors, *, mfa_required: bool, is_usable: bool = True) -> None:
    """Raise `Conflict` if the removal would leave no required factor, or only a former host's passkeys.

    *is_usable* is whether the factor to remove works at this host.
    """
    has_app = factors.app_since is not None
    if len(factors.passkeys) + has_app > 1:
        if is_usable and len(factors.usable_passkeys) + has_app == 1:
            raise Conflict(
                msg(
                    "This is your only method that works at this address. Add another, or first remove "
                    "the passkeys that no longer work."
                )
            )
        return
    if mfa_required:
        raise Conflict(
            msg(
                "Two-step verification is required for your account. Add another passkey or an "
                "authenticator app before removing this method."
            )
        )
    if factors.password_short:
        raise Conflict(msg("Choose a longer password before turning off two-step verification."))


def _finish_factor_removal(
    session: Session, actor: Actor, person_id: str, session_id: str, *, kind: str, subject: str
) -> None:
    """Log a removal and revoke other sessions. Delete the recovery codes if no second factor remains."""
    session.flush()
    if not enrolled_factors(session, person_id).has_second_factor:
        session.execute(sa.delete(RecoveryCode).where(RecoveryCode.person_id == person_id))
    _revoke_other_sessions(session, actor, person_id, session_id)
    log.append(session, actor, "identity:factor:removed", subject, {"kind": kind})


def _revoke_other_sessions(session: Session, actor: Actor, person_id: str, session_id: str | None) -> None:
    revoke_matching_sessions(
        session, actor, SignInSession.person_id == person_id, SignInSession.id != session_id
    )


# --- Recovery codes ---


def store_recovery_codes(session: Session, actor: Actor, *, person_id: str, recovery: Sequence[str]) -> None:
    """Replace the person's recovery codes, storing only hashes. Do nothing if *recovery* is empty."""
    if not recovery:
        return
    session.execute(sa.delete(RecoveryCode).where(RecoveryCode.person_id == person_id))
    hashes = [key for code in recovery if (key := totp.hash_recovery_code(code))]
    session.add_all(RecoveryCode(code_hash=key, person_id=person_id, created_at=actor.at) for key in hashes)
    session.flush()
    log.append(session, actor, "identity:recovery:made", new_id(), {"count": len(hashes)})


def renew_recovery_codes(session: Session, actor: Actor, *, session_id: str | None = None) -> FactorOffer:
    """Replace the recovery codes with ten new ones, shown only once. Revoke every session but *session_id*.

    Raises `StepUpRequiredError` or `Conflict`.
    """
    person_id = _require_factor_change(actor)
    if not enrolled_factors(session, person_id).has_second_factor:
        raise Conflict(msg("Set up two-step verification before creating recovery codes."))
    codes = totp.new_recovery_codes()
    store_recovery_codes(session, actor, person_id=person_id, recovery=codes)
    _revoke_other_sessions(session, actor, person_id, session_id)
    notify_factor_event(session, actor, person_id=person_id, what="codes_made")
    return _build_offer(person_id, "", codes)


# --- Passkeys ---


def is_invalid_passkey_name(name: str) -> bool:
    """Return True if *name* is blank or longer than 100 characters."""
    return not 0 < len(name.strip()) <= 100


def create_registration_options(session: Session, actor: Actor, *, session_id: str) -> str:
    """Return WebAuthn registration options as JSON. The challenge is valid in this session for 5 minutes.

    Raises `Conflict` if passkeys are unavailable or the person has too many.
    """
    person_id, relying_party = current_person(actor), get_relying_party()
    person = session.get_one(Person, person_id)
    existing = list_passkey_descriptors(session, person_id)
    if relying_party is None:
        raise Conflict(passkeys_unavailable_message())
    if len(existing) >= MAX_PASSKEYS:
        raise Conflict(
            msg("You can have up to %(n)s passkeys. Remove one that you no longer use.", n=MAX_PASSKEYS)
        )
    handle_query = sa.select(Passkey.user_handle).where(Passkey.person_id == person_id).limit(1)
    handle = session.scalar(handle_query) or passkeys.new_user_handle()
    challenge = passkeys.new_challenge(NEW_PASSKEY_CHALLENGE, person_id)
    challenges.issue_challenge(
        session,
        actor,
        kind=NEW_PASSKEY_CHALLENGE,
        valid_for=CEREMONY_TIMEOUT,
        person_id=person_id,
        session_id=session_id,
        data={"handle": handle},
        token=passkeys.encode_challenge(challenge),
    )
    return passkeys.build_registration_options(
        relying_party,
        challenge,
        handle=handle,
        account=person.email,
        name=person.name,
        known=existing,
    )


def passkeys_unavailable_message() -> LazyMessage:
    """Return the message that explains why passkeys are unavailable."""
    return msg(
        "Passkeys work only over HTTPS with a domain name, or on localhost. Use an authenticator app instead."
    )


def add_passkey(
    session: Session, actor: Actor, *, token: str, answer: str, name: str, recovery: Sequence[str] = ()
) -> SessionGrant:
    """Store a newly registered passkey and the *recovery* codes that were shown with it.

    The session identified by *token* gains the new factor and gets a new token. Raises `ValidationError` if
    the browser's response *answer* does not match a challenge of this session, or `StepUpRequiredError`.
    """
    person_id, relying_party = _require_factor_change(actor), get_relying_party()
    rejection = ValidationError(
        [FieldError("new_passkey", msg("The passkey could not be verified. Try again."))]
    )
    if relying_party is None:
        raise Conflict(passkeys_unavailable_message())
    try:
        challenge = passkeys.parse_unverified_response(answer).challenge
        issued = challenges.consume_challenge(
            session,
            actor,
            kind=NEW_PASSKEY_CHALLENGE,
            token=passkeys.encode_challenge(challenge),
            refusal=rejection,
        )
        credential = passkeys.verify_registration(relying_party, challenge, answer)
    except passkeys.PasskeyError as error:
        raise rejection from error
    name = name.strip()[:100] or "Passkey"
    factor = Factor(FactorKind.passkey, actor.at, {"name": name})
    grant = rotate_session(session, actor, token=token, factors=[factor])
    if issued.person_id != person_id or issued.session_id != grant.session_id:
        raise rejection
    if session.scalar(sa.select(Passkey.id).where(Passkey.credential_id == credential.credential_id)):
        raise ValidationError([FieldError("new_passkey", msg("This passkey is already registered."))])
    row = Passkey(
        id=new_id(),
        person_id=person_id,
        user_handle=issued.data["handle"],
        credential_id=credential.credential_id,
        public_key=credential.public_key,
        sign_count=credential.sign_count,
        name=name,
        transports=list(credential.transports),
        backed_up=credential.backed_up,
        host=relying_party.id,
        created_at=actor.at,
    )
    session.add(row)
    session.flush()
    store_recovery_codes(session, actor, person_id=person_id, recovery=recovery)
    log.append(session, actor, "identity:factor:added", row.id, {"kind": "passkey"})
    notify_factor_event(session, actor, person_id=person_id, what="passkey_added", name=row.name)
    return grant


def _lock_own_passkey(session: Session, person_id: str, passkey_id: str) -> Passkey:
    row = session.get(Passkey, passkey_id, with_for_update=True)
    if row is None or row.person_id != person_id or row.revoked_at is not None:
        raise NotFound
    return row


def rename_passkey(session: Session, actor: Actor, *, passkey_id: str, name: str) -> None:
    """Rename a passkey. Raises `ValidationError` or `NotFound`.

    A rename grants no access, so it needs no step-up authentication.
    """
    row = _lock_own_passkey(session, current_person(actor), passkey_id)
    if is_invalid_passkey_name(name):
        raise ValidationError([FieldError("name", msg("Enter a name of up to %(n)s characters.", n=100))])
    row.name = name.strip()
    log.append(session, actor, "identity:factor:renamed", row.id, {"kind": "passkey"})


def remove_passkey(session: Session, actor: Actor, *, passkey_id: str, session_id: str, needed: bool) -> None:
    """Revoke a passkey. *needed* means that the person must keep a second factor.

    Raises `Conflict` if it is the last second factor and *needed* or a short password requires one. Also
    raises `NotFound` or `StepUpRequiredError`.
    """
    person_id = _require_factor_change(actor)
    db.lock_row(session, Person, person_id)
    row = _lock_own_passkey(session, person_id, passkey_id)
    _check_factor_removable(
        enrolled_factors(session, person_id), mfa_required=needed, is_usable=not _get_former_host(row.host)
    )
    row.revoked_at = actor.at
    _finish_factor_removal(session, actor, person_id, session_id, kind="passkey", subject=row.id)
    notify_factor_event(session, actor, person_id=person_id, what="passkey_removed", name=row.name)
