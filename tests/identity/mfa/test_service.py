"""Second factors on both databases: passkeys, authenticator codes, recovery codes and step-up proofs."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit.models import LogEntry
from portal.core.actor import Actor, Factor, FactorKind, StepUpProof, step_up_binding, system_actor
from portal.core.errors import (
    Conflict,
    Forbidden,
    NotFound,
    RateLimitExceeded,
    StepUpRequiredError,
    ValidationError,
)
from portal.core.permissions import Permission
from portal.identity.login import service as login
from portal.identity.login import step_up
from portal.identity.mfa import service as mfa
from portal.identity.mfa import totp, verification
from portal.identity.models import Passkey, RecoveryCode, SignInSession, Totp
from portal.identity.people.service import create_person
from portal.identity.sessions import SessionGrant, load_session, open_session
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from portal.notifications.models import Message
from tests.identity.mfa.authenticator import PRESENT, SoftwareAuthenticator, flip_response_bit
from tests.support.actors import make_actor

AT = datetime(2026, 11, 26, 9, 0, 10, tzinfo=UTC)
EMAIL, PASSWORD = "aya@mizuki.example", "paper boats under the bridge"
SECRET = "JBSWY3DPEHPK3PXPJBSWY3DPEHPK3PXP"


class FailingTransport:
    def send(self, name, message):
        raise AssertionError


@pytest.fixture(autouse=True)
def _configure_mailer():
    mailer.configure_mailer(
        mailer.Mailer(
            backend=FailingTransport(),
            sender="portal@alliance.example",
            base_url="http://localhost:8000",
            secret_key="s" * 40,
        )
    )


@pytest.fixture
def person(database):
    return db.run(
        create_person,
        system_actor(AT),
        email=EMAIL,
        name="水城 彩",
        language="en",
        password=PASSWORD,
    )


def at(later: float = 0) -> datetime:
    """Return the time *later* seconds after `AT`."""
    return AT + timedelta(seconds=later)


def anonymous(later: float = 0) -> Actor:
    return replace(make_actor(at=at(later)), person_id=None, proof=None)


def start_session(person, *kinds: FactorKind, later: float = 0) -> SessionGrant:
    factors = [Factor(kind, at(later)) for kind in kinds or (FactorKind.password,)]
    return db.run(open_session, anonymous(later), person_id=person.id, factors=factors)


def factor_change_actor(person, later: float = 0) -> Actor:
    """Return an actor for *person* with the step-up proof that changing factors requires."""
    proof = StepUpProof(Permission.factor_change, step_up_binding(person.id), at(later))
    return replace(make_actor(at=at(later), person_id=person.id), proof=proof)


def enrol_app(person) -> str:
    db.run(mfa.store_totp_secret, system_actor(AT), person_id=person.id, secret=SECRET)
    return SECRET


def code(later: float = 0, secret: str = SECRET) -> str:
    """Return the TOTP code that is valid *later* seconds after `AT`."""
    return totp.generate_code(secret, totp.get_time_step(at(later)))


def enrol_passkey(person, later: float = 0, **overrides) -> SoftwareAuthenticator:
    device, grant = SoftwareAuthenticator(**overrides), start_session(person, later=later)
    actor = factor_change_actor(person, later)
    options = db.run(mfa.create_registration_options, actor, session_id=grant.session_id)
    db.run(mfa.add_passkey, actor, token=grant.token, answer=device.create(options), name="Phone")
    return device


def sign_in_options(later: float = 0) -> str:
    return db.run(verification.create_authentication_options, anonymous(later), purpose=verification.SIGN_IN)


def list_factor_mails(database) -> list[str]:
    with database.read.connect() as connection:
        rows = connection.execute(
            sa.select(Message.context).where(Message.template == "identity/factor").order_by(Message.id)
        )
        return [row.context["what"] for row in rows]


def list_log_kinds(database) -> list[str]:
    with database.read.connect() as connection:
        return list(connection.execute(sa.select(LogEntry.kind).order_by(LogEntry.position)).scalars())


# --- two-step sign-in ---------------------------------------------------------------------------------


@pytest.mark.asvs("6.3.3", "6.3.4")
def test_enrolled_user_gets_session_only_after_valid_second_factor(person, database):
    enrol_app(person)
    step = login.sign_in(anonymous(), email=EMAIL, password=PASSWORD)
    assert isinstance(step, login.SecondStep)
    assert (step.passkey, step.app, step.recovery) == (False, True, False)
    with database.read.connect() as connection:
        assert connection.execute(sa.select(sa.func.count()).select_from(SignInSession)).scalar() == 0
    with pytest.raises(ValidationError):
        login.complete_second_step(
            anonymous(), token=step.token, answer=verification.SubmittedCredentials(code="000000")
        )
    grant = login.complete_second_step(
        anonymous(), token=step.token, answer=verification.SubmittedCredentials(code=code())
    )
    view = db.read(lambda s, _a: load_session(s, grant.token, at(1)), anonymous(1))
    assert view.is_strong
    assert [factor.kind for factor in view.factors] == [FactorKind.password, FactorKind.totp]
    with pytest.raises(Forbidden):  # The step token is single-use.
        login.complete_second_step(
            anonymous(31), token=step.token, answer=verification.SubmittedCredentials(code=code(31))
        )


def test_second_sign_in_step_expires_after_ten_minutes(person):
    enrol_app(person)
    step = login.sign_in(anonymous(), email=EMAIL, password=PASSWORD)
    with pytest.raises(Forbidden):
        login.complete_second_step(
            anonymous(601), token=step.token, answer=verification.SubmittedCredentials(code=code(601))
        )
    assert db.read(login.get_second_step, anonymous(601), token=step.token) is None


def test_password_change_cancels_pending_second_step(person):
    enrol_app(person)
    step = login.sign_in(anonymous(), email=EMAIL, password=PASSWORD)
    grant = start_session(person)
    actor = make_actor(at=at(), person_id=person.id)
    login.change_password(actor, token=grant.token, old=PASSWORD, new="seven crows above the harbour")
    with pytest.raises(Forbidden):
        login.complete_second_step(
            anonymous(), token=step.token, answer=verification.SubmittedCredentials(code=code())
        )


@pytest.mark.variation
@pytest.mark.asvs("6.3.1")
def test_wrong_totp_codes_trigger_delay_that_also_blocks_correct_code(person):
    enrol_app(person)
    step = login.sign_in(anonymous(), email=EMAIL, password=PASSWORD)
    for _ in range(5):
        with pytest.raises(ValidationError):
            login.complete_second_step(
                anonymous(), token=step.token, answer=verification.SubmittedCredentials(code="123456")
            )
    with pytest.raises(RateLimitExceeded):
        login.complete_second_step(
            anonymous(), token=step.token, answer=verification.SubmittedCredentials(code=code())
        )
    answer = verification.SubmittedCredentials(code=code(3))
    assert login.complete_second_step(anonymous(3), token=step.token, answer=answer).person_id == person.id


# --- codes --------------------------------------------------------------------------------------------


@pytest.mark.asvs("6.5.1")
def test_used_totp_code_and_earlier_codes_are_rejected(person):
    enrol_app(person)
    purpose = verification.AuthPurpose("second-step", "", person.id)
    assert (
        verification.verify_second_factor(
            anonymous(), verification.SubmittedCredentials(code=code()), purpose=purpose
        ).kind
        is FactorKind.totp
    )
    for stale_code in (code(), code(-30)):
        with pytest.raises(ValidationError):
            verification.verify_second_factor(
                anonymous(), verification.SubmittedCredentials(code=stale_code), purpose=purpose
            )
    verification.verify_second_factor(
        anonymous(30), verification.SubmittedCredentials(code=code(30)), purpose=purpose
    )


def test_totp_code_is_valid_for_its_30_second_step_plus_allowed_drift():
    step = totp.get_time_step(AT)
    for offset in range(-3, 4):
        text = totp.generate_code(SECRET, step + offset)
        assert (totp.verify_totp_code(SECRET, text, AT, 0) is not None) == (abs(offset) <= totp.DRIFT)
    assert totp.STEP == 30


def test_totp_matches_rfc_6238_vectors_and_accepts_full_width_digits():
    secret = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ"  # Appendix B; the codes are the last six of its eight digits.
    for seconds, expected in ((59, "287082"), (1111111109, "081804"), (20000000000, "353130")):
        assert totp.generate_code(secret, seconds // 30) == expected
    digits = totp.generate_code(secret, totp.get_time_step(AT))
    wide = "".join(chr(ord(digit) + 0xFEE0) for digit in digits)
    assert totp.verify_totp_code(secret, f" {wide[:3]} {wide[3:]}", AT, 0) == totp.get_time_step(AT)


@pytest.mark.variation
@pytest.mark.asvs("6.5.3", "6.5.4", "6.5.2")
def test_totp_secrets_and_recovery_codes_are_random_and_not_stored_in_plain_text(person, database):
    assert len({totp.new_secret() for _ in range(50)}) == 50
    codes = [recovery_code for _ in range(5) for recovery_code in totp.new_recovery_codes()]
    assert len(set(codes)) == 50
    assert all(
        len(recovery_code.replace("-", "")) * 5 == 120 for recovery_code in codes
    )  # at least 112 bits: a plain hash is enough
    enrol_app(person)
    db.run(mfa.store_recovery_codes, factor_change_actor(person), person_id=person.id, recovery=codes[:10])
    with database.read.connect() as connection:
        secret = connection.execute(sa.select(Totp.secret)).scalar_one()
        hashes = connection.execute(sa.select(RecoveryCode.code_hash)).scalars().all()
    assert SECRET.encode() not in secret
    assert len(hashes) == 10
    assert not {recovery_code.replace("-", "") for recovery_code in codes} & set(hashes)


@pytest.mark.asvs("6.5.1")
def test_recovery_code_works_once_notifies_user_and_allows_factor_change(person, database):
    enrol_app(person)
    codes = totp.new_recovery_codes()
    db.run(mfa.store_recovery_codes, factor_change_actor(person), person_id=person.id, recovery=codes)
    step = login.sign_in(anonymous(), email=EMAIL, password=PASSWORD)
    typed = codes[3].lower().replace("-", " ")
    grant = login.complete_second_step(
        anonymous(), token=step.token, answer=verification.SubmittedCredentials(code=typed)
    )
    assert list_factor_mails(database) == ["code_used"]
    assert db.read(lambda s, _a: mfa.enrolled_factors(s, person.id), anonymous()).recovery_left == 9
    # For five minutes it allows replacing the lost factor, and nothing else.
    binding = mfa.get_factor_change_binding(person.id)
    arguments = {"token": grant.token, "permission": Permission.factor_change, "binding": binding}
    assert db.read(step_up.get_current_proof, anonymous(60), **arguments) is not None
    assert db.read(step_up.get_current_proof, anonymous(301), **arguments) is None
    signoff_args = {**arguments, "permission": Permission.signoff_place}
    assert db.read(step_up.get_current_proof, anonymous(60), **signoff_args) is None
    step = login.sign_in(anonymous(60), email=EMAIL, password=PASSWORD)
    with pytest.raises(ValidationError) as caught:
        login.complete_second_step(
            anonymous(60), token=step.token, answer=verification.SubmittedCredentials(code=codes[3])
        )
    assert "This recovery code" in str(caught.value.problems[0].message)


def test_recovery_code_is_rejected_as_step_up_for_signoff(person):
    enrol_app(person)
    codes = totp.new_recovery_codes()
    db.run(mfa.store_recovery_codes, factor_change_actor(person), person_id=person.id, recovery=codes)
    grant = start_session(person, FactorKind.password, FactorKind.totp)
    with pytest.raises(ValidationError):
        step_up.perform_step_up(
            grant.token,
            Permission.signoff_place,
            "x",
            verification.SubmittedCredentials(code=codes[0]),
            anonymous(),
        )


def test_another_users_recovery_code_is_rejected(person):
    other = db.run(
        create_person,
        system_actor(AT),
        email="b@b.example",
        name="B",
        language="en",
        password=PASSWORD,
    )
    codes = totp.new_recovery_codes()
    db.run(mfa.store_recovery_codes, factor_change_actor(other), person_id=other.id, recovery=codes)
    enrol_app(person)
    step = login.sign_in(anonymous(), email=EMAIL, password=PASSWORD)
    with pytest.raises(ValidationError):
        login.complete_second_step(
            anonymous(), token=step.token, answer=verification.SubmittedCredentials(code=codes[0])
        )


# --- passkeys -----------------------------------------------------------------------------------------


@pytest.mark.variation
def test_passkey_sign_in_counts_as_two_factors(person, database):
    device = enrol_passkey(person)
    grant = login.sign_in_with_passkey(anonymous(5), answer=device.sign(sign_in_options()))
    assert grant.person_id == person.id
    view = db.read(lambda s, _a: load_session(s, grant.token, at(6)), anonymous(6))
    assert view.is_strong
    assert view.factors[0].detail == {"name": "Phone"}
    assert list_factor_mails(database) == ["passkey_added"]
    assert "identity:factor:added" in list_log_kinds(database)


@pytest.mark.variation
def test_passkey_is_accepted_as_second_step_after_password(person):
    device = enrol_passkey(person)
    step = login.sign_in(anonymous(5), email=EMAIL, password=PASSWORD)
    options = db.run(login.create_second_step_options, anonymous(5), token=step.token)
    answer = verification.SubmittedCredentials(passkey=device.sign(options))
    assert login.complete_second_step(anonymous(6), token=step.token, answer=answer).person_id == person.id


def test_passkey_can_be_renamed(person):
    def get_passkey():
        return db.read(lambda s, _a: mfa.enrolled_factors(s, person.id), anonymous()).passkeys[0]

    enrol_passkey(person)
    db.run(mfa.rename_passkey, factor_change_actor(person), passkey_id=get_passkey().id, name=" 会社の鍵 ")
    assert get_passkey().name == "会社の鍵"


def _other_site(device: SoftwareAuthenticator) -> str:
    device.rp_id = "evil.example"
    return device.sign(sign_in_options())


def _other_origin(device: SoftwareAuthenticator) -> str:
    device.origin = "http://localhost:8001"
    return device.sign(sign_in_options())


def _user_not_verified(device: SoftwareAuthenticator) -> str:
    device.flags = PRESENT
    return device.sign(sign_in_options())


def _user_not_present(device: SoftwareAuthenticator) -> str:
    device.flags = 0x04
    return device.sign(sign_in_options())


def _replayed(device: SoftwareAuthenticator) -> str:
    answer = device.sign(sign_in_options())
    login.sign_in_with_passkey(anonymous(), answer=answer)
    return answer


def _step_up_challenge(device: SoftwareAuthenticator) -> str:
    """Sign a step-up challenge, for use in a sign-in."""
    with db.get_database().read.connect() as connection:
        person_id = connection.execute(sa.select(Passkey.person_id)).scalar_one()
    grant = db.run(open_session, anonymous(), person_id=person_id, factors=[Factor(FactorKind.passkey, AT)])
    return device.sign(
        db.run(
            step_up.create_step_up_options,
            anonymous(),
            token=grant.token,
            permission=Permission.signoff_place,
            binding="x",
        )
    )


INVALID_RESPONSES = {
    "another site": _other_site,
    "another origin": _other_origin,
    "user not verified": _user_not_verified,
    "user not present": _user_not_present,
    "replayed": _replayed,
    "step-up challenge": _step_up_challenge,
    "expired": lambda device: device.sign(sign_in_options(-301)),
    "challenge made up": lambda device: device.sign('{"challenge": "AAAA"}'),
    "signature altered": lambda device: flip_response_bit(device.sign(sign_in_options()), "signature"),
    "data altered": lambda device: flip_response_bit(device.sign(sign_in_options()), "authenticatorData"),
    "a registration": lambda device: device.sign(sign_in_options(), kind="webauthn.create"),
    "no user handle": lambda device: device.sign(sign_in_options(), userHandle=None),
    "wrong user handle": lambda device: device.sign(sign_in_options(), userHandle="AAAA"),
    "an unknown passkey": lambda device: replace(device, id=b"x" * 32).sign(sign_in_options()),
    "another key": lambda device: replace(device, key=SoftwareAuthenticator().key).sign(sign_in_options()),
    "no JSON": lambda _device: "{",
    "a list": lambda _device: "[]",
    "deep": lambda _device: "[" * 9_000,
    "long": lambda _device: '"' + "x" * 20_000 + '"',
    "empty": lambda _device: "{}",
    "numbers": lambda _device: '{"id": 1, "response": {"clientDataJSON": 5}}',
}


@pytest.mark.integration
@pytest.mark.asvs("6.3.4")
@pytest.mark.parametrize("name", INVALID_RESPONSES)
def test_invalid_passkey_response_is_rejected(person, name):
    device = enrol_passkey(person)
    answer = INVALID_RESPONSES[name](device)
    with pytest.raises(ValidationError):
        login.sign_in_with_passkey(anonymous(), answer=answer)


def test_invalid_passkey_response_consumes_challenge(person):
    device, options = enrol_passkey(person), sign_in_options()
    valid = device.sign(options)
    for answer in (flip_response_bit(valid, "signature"), valid):
        with pytest.raises(ValidationError):
            login.sign_in_with_passkey(anonymous(), answer=answer)


@pytest.mark.variation
def test_decreased_passkey_counter_is_rejected_and_reported(person, database):
    device = enrol_passkey(person)
    device.count = 40
    login.sign_in_with_passkey(anonymous(), answer=device.sign(sign_in_options()))
    device.count = 10
    with pytest.raises(ValidationError):
        login.sign_in_with_passkey(anonymous(), answer=device.sign(sign_in_options()))
    assert list_factor_mails(database)[-1] == "passkey_doubted"
    assert list_log_kinds(database)[-1] == "identity:passkey:doubted"
    # A low counter with an invalid signature sends no warning, or anyone could alarm any user.
    with pytest.raises(ValidationError):
        login.sign_in_with_passkey(
            anonymous(), answer=flip_response_bit(device.sign(sign_in_options()), "signature")
        )
    assert list_factor_mails(database).count("passkey_doubted") == 1


def test_passkey_without_signature_counter_is_accepted(person):
    device = enrol_passkey(person)
    with db.transaction() as session:
        session.execute(sa.update(Passkey).values(sign_count=0))
    for _ in range(2):
        device.count = -1
        grant = login.sign_in_with_passkey(anonymous(), answer=device.sign(sign_in_options()))
        assert grant.person_id == person.id


@pytest.mark.variation
@pytest.mark.parametrize(
    "overrides", [{"rp_id": "evil.example"}, {"origin": "https://localhost:8000"}, {"flags": 1}]
)
def test_passkey_registration_for_wrong_origin_or_unverified_user_is_rejected(person, overrides):
    with pytest.raises(ValidationError):
        enrol_passkey(person, **overrides)


def test_passkey_with_overlong_credential_id_is_rejected(person):
    with pytest.raises(ValidationError):
        enrol_passkey(person, id=b"x" * 1024)


def test_passkey_registration_challenge_is_single_use_session_bound_and_expires(person):
    device, first, other = SoftwareAuthenticator(), start_session(person), start_session(person)
    actor = factor_change_actor(person)
    answer = device.create(db.run(mfa.create_registration_options, actor, session_id=first.session_id))
    with pytest.raises(ValidationError):
        db.run(mfa.add_passkey, actor, token=other.token, answer=answer, name="x")
    grant = db.run(mfa.add_passkey, actor, token=first.token, answer=answer, name="x")
    with pytest.raises(ValidationError):
        db.run(mfa.add_passkey, actor, token=grant.token, answer=answer, name="x")
    late = device.create(db.run(mfa.create_registration_options, actor, session_id=first.session_id))
    with pytest.raises(ValidationError):
        db.run(mfa.add_passkey, factor_change_actor(person, 301), token=grant.token, answer=late, name="x")


def test_passkeys_are_unavailable_for_ip_address_or_plain_http_base_url():
    from portal.identity.mfa import passkeys

    for base in ("http://127.0.0.1:8000", "https://[::1]", "http://portal.association.example", "https://"):
        assert passkeys.build_relying_party(base, "x") is None, base
    party = passkeys.build_relying_party("https://Portal.Association.example:8443", "x")
    assert (party.id, party.origin) == (
        "portal.association.example",
        "https://portal.association.example:8443",
    )


# --- step-up proofs -----------------------------------------------------------------------------------


def sign_step_up_challenge(
    device, grant, permission, about, later: float = 0
) -> verification.SubmittedCredentials:
    options = db.run(
        step_up.create_step_up_options,
        anonymous(later),
        token=grant.token,
        permission=permission,
        binding=about,
    )
    return verification.SubmittedCredentials(passkey=device.sign(options))


@pytest.mark.asvs("7.5.3")
def test_passkey_step_up_is_bound_to_one_permission_and_object(person):
    device, grant = enrol_passkey(person), start_session(person, FactorKind.passkey)
    answer = sign_step_up_challenge(device, grant, Permission.signoff_place, "sha256:a")
    proof, grant = step_up.perform_step_up(
        grant.token, Permission.signoff_place, "sha256:a", answer, anonymous()
    )
    assert proof.covers(Permission.signoff_place, "sha256:a")
    assert proof.factors[0].kind is FactorKind.passkey
    for permission, binding in (
        (Permission.signoff_place, "sha256:b"),
        (Permission.signoff_withdraw, "sha256:a"),
    ):
        answer = sign_step_up_challenge(device, grant, Permission.signoff_place, "sha256:a")
        with pytest.raises(ValidationError):
            step_up.perform_step_up(grant.token, permission, binding, answer, anonymous())


def test_passkey_step_up_is_rejected_for_other_session_other_user_or_when_late(person):
    device, grant, other_grant = enrol_passkey(person), start_session(person), start_session(person)
    answer = sign_step_up_challenge(device, grant, Permission.signoff_place, "x")
    with pytest.raises(ValidationError):
        step_up.perform_step_up(other_grant.token, Permission.signoff_place, "x", answer, anonymous())
    other_person = db.run(
        create_person,
        system_actor(AT),
        email="b@b.example",
        name="B",
        language="en",
        password=PASSWORD,
    )
    other_device = enrol_passkey(other_person)
    answer = sign_step_up_challenge(other_device, grant, Permission.signoff_place, "x")
    with pytest.raises(ValidationError):
        step_up.perform_step_up(grant.token, Permission.signoff_place, "x", answer, anonymous())
    answer = sign_step_up_challenge(device, grant, Permission.signoff_place, "x")
    with pytest.raises(ValidationError):
        step_up.perform_step_up(grant.token, Permission.signoff_place, "x", answer, anonymous(301))


def test_password_step_up_of_enrolled_user_requires_two_factor_session(person):
    weak = start_session(person)
    step_up.perform_step_up(
        weak.token,
        Permission.signoff_place,
        "x",
        verification.SubmittedCredentials(password=PASSWORD),
        anonymous(),
    )
    weak = start_session(person)
    enrol_app(person)
    with pytest.raises(ValidationError):
        step_up.perform_step_up(
            weak.token,
            Permission.signoff_place,
            "x",
            verification.SubmittedCredentials(password=PASSWORD),
            anonymous(),
        )
    strong = start_session(person, FactorKind.password, FactorKind.totp)
    credentials = verification.SubmittedCredentials(password=PASSWORD)
    proof, strong = step_up.perform_step_up(
        strong.token, Permission.signoff_place, "x", credentials, anonymous()
    )
    assert proof.factors[0].kind is FactorKind.password
    about = mfa.get_factor_change_binding(person.id)
    with pytest.raises(ValidationError):  # A password never authorizes a factor change.
        step_up.perform_step_up(strong.token, Permission.factor_change, about, credentials, anonymous())
    step_up.perform_step_up(
        strong.token,
        Permission.factor_change,
        about,
        verification.SubmittedCredentials(code=code()),
        anonymous(),
    )


@pytest.mark.variation
def test_upgrading_session_with_second_factor_rotates_token(person):
    enrol_app(person)
    weak = start_session(person)
    strong = login.upgrade_session(
        anonymous(), token=weak.token, answer=verification.SubmittedCredentials(code=code())
    )
    assert strong.token != weak.token
    assert db.read(lambda s, _a: load_session(s, weak.token, at(1)), anonymous(1)) is None
    assert db.read(lambda s, _a: load_session(s, strong.token, at(1)), anonymous(1)).is_strong


# --- factor changes -----------------------------------------------------------------------------------


@pytest.mark.asvs("7.4.3")
def test_removing_passkey_requires_step_up_notifies_and_ends_other_sessions(person, database):
    device, grant = enrol_passkey(person), start_session(person, FactorKind.passkey)
    other = start_session(person, FactorKind.passkey)
    enrolled = db.read(lambda s, _a: mfa.enrolled_factors(s, person.id), anonymous())
    arguments = {"passkey_id": enrolled.passkeys[0].id, "session_id": grant.session_id, "needed": False}
    no_proof = replace(factor_change_actor(person), proof=None)
    wrong_proof = replace(
        no_proof, proof=StepUpProof(Permission.factor_change, step_up_binding("another"), AT)
    )
    for actor in (no_proof, wrong_proof, replace(factor_change_actor(person), at=at(301))):
        with pytest.raises(StepUpRequiredError):
            db.run(mfa.remove_passkey, actor, **arguments)
    with pytest.raises(Conflict):
        db.run(mfa.remove_passkey, factor_change_actor(person), **{**arguments, "needed": True})
    db.run(mfa.remove_passkey, factor_change_actor(person), **arguments)
    assert list_factor_mails(database) == ["passkey_added", "passkey_removed"]
    assert db.read(lambda s, _a: load_session(s, other.token, at(1)), anonymous(1)) is None
    assert db.read(lambda s, _a: load_session(s, grant.token, at(1)), anonymous(1)) is not None
    with pytest.raises(ValidationError):
        login.sign_in_with_passkey(anonymous(), answer=device.sign(sign_in_options()))
    with pytest.raises(NotFound):
        db.run(mfa.remove_passkey, factor_change_actor(person), **arguments)


def test_user_who_needs_second_factor_can_remove_any_but_the_last(person):
    enrol_passkey(person)
    enrol_app(person)
    grant = start_session(person)
    arguments = {"session_id": grant.session_id, "needed": True}
    db.run(mfa.remove_app, factor_change_actor(person), **arguments)
    enrol_app(person)
    enrolled = db.read(lambda s, _a: mfa.enrolled_factors(s, person.id), anonymous())
    db.run(mfa.remove_passkey, factor_change_actor(person), passkey_id=enrolled.passkeys[0].id, **arguments)
    with pytest.raises(Conflict):
        db.run(mfa.remove_app, factor_change_actor(person), **arguments)


@pytest.mark.asvs("6.2.1")
def test_short_password_is_allowed_only_with_second_factor(person):
    short, grant = "harb0ur7", start_session(person)
    actor = make_actor(at=at(), person_id=person.id)
    with pytest.raises(ValidationError):
        login.change_password(actor, token=grant.token, old=PASSWORD, new=short)
    enrol_app(person)
    with pytest.raises(ValidationError):
        login.change_password(actor, token=grant.token, old=PASSWORD, new="h4rb0ur")
    grant = login.change_password(actor, token=grant.token, old=PASSWORD, new=short)
    arguments = {"session_id": grant.session_id, "needed": False}
    with pytest.raises(Conflict, match="Choose a longer password"):
        db.run(mfa.remove_app, factor_change_actor(person), **arguments)
    grant = login.change_password(actor, token=grant.token, old=short, new=PASSWORD)
    db.run(mfa.remove_app, factor_change_actor(person), **arguments)


def test_another_users_passkey_cannot_be_renamed_or_removed(person):
    other = db.run(
        create_person,
        system_actor(AT),
        email="b@b.example",
        name="B",
        language="en",
        password=PASSWORD,
    )
    enrol_passkey(other)
    passkey_id = db.read(lambda s, _a: mfa.enrolled_factors(s, other.id), anonymous()).passkeys[0].id
    with pytest.raises(NotFound):
        db.run(mfa.rename_passkey, factor_change_actor(person), passkey_id=passkey_id, name="mine")
    with pytest.raises(NotFound):
        db.run(
            mfa.remove_passkey,
            factor_change_actor(person),
            passkey_id=passkey_id,
            needed=False,
            session_id=start_session(person).session_id,
        )


@pytest.mark.asvs("9.1.1", "9.2.1")
def test_factor_setup_offer_is_bound_to_user_tamper_proof_and_expires(person, monkeypatch):
    actor = make_actor(person_id=person.id)
    offer = mfa.create_factor_offer(actor, recovery=True)
    assert mfa.decrypt_factor_offer(actor, offer.sealed) == offer
    assert mfa.decrypt_factor_offer(make_actor(), offer.sealed) is None
    assert mfa.decrypt_factor_offer(actor, offer.sealed[:-4] + "AAAA") is None
    monkeypatch.setattr(mfa, "OFFER_LIFETIME", timedelta(seconds=-1))
    assert mfa.decrypt_factor_offer(actor, offer.sealed) is None


def test_renewing_recovery_codes_invalidates_old_codes(person, database):
    with pytest.raises(Conflict):
        db.run(mfa.renew_recovery_codes, factor_change_actor(person))
    enrol_app(person)
    first = db.run(mfa.renew_recovery_codes, factor_change_actor(person)).recovery
    second = db.run(mfa.renew_recovery_codes, factor_change_actor(person)).recovery
    assert not set(first) & set(second)
    assert list_factor_mails(database) == ["codes_made", "codes_made"]
    step = login.sign_in(anonymous(), email=EMAIL, password=PASSWORD)
    with pytest.raises(ValidationError):
        login.complete_second_step(
            anonymous(), token=step.token, answer=verification.SubmittedCredentials(code=first[0])
        )
    login.complete_second_step(
        anonymous(), token=step.token, answer=verification.SubmittedCredentials(code=second[0])
    )


@pytest.mark.variation
def test_wrong_password_does_not_reveal_second_factor(person):
    enrol_app(person)
    for email in (EMAIL, "nobody@mizuki.example"):
        with pytest.raises(Forbidden, match="Incorrect email address or password"):
            login.sign_in(anonymous(), email=email, password="not the password at all")


@pytest.mark.parametrize("language", ["en", "ja"])
@pytest.mark.parametrize(
    "what",
    [
        "passkey_added",
        "passkey_removed",
        "app_added",
        "app_removed",
        "codes_made",
        "code_used",
        "passkey_doubted",
    ],
)
def test_factor_emails_name_recipient_and_passkey_and_link_to_account(what, language):
    context = {"what": what, "name": "Phone", "left": 1, "reader": "水城 彩", "at": AT.isoformat()}
    subject, text = render_email(
        "identity/factor", language, context, mailer.get_mailer(), mailer.RecipientPreferences()
    )
    assert subject
    assert "水城 彩" in text
    assert "http://localhost:8000/account" in text
    assert ("Phone" in text) == what.startswith("passkey")
