"""Second factors on both databases: what is accepted, once; and what is refused."""

from __future__ import annotations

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
from portal.identity import service as identity
from portal.identity.login import service as login
from portal.identity.login import step_up
from portal.identity.mfa import service as mfa
from portal.identity.mfa import totp, verification
from portal.identity.models import Passkey, RecoveryCode, SignInSession, Totp
from portal.notifications import delivery, mailer
from portal.notifications.models import Message
from tests.conftest import make_act
from tests.identity.mfa.authenticator import PRESENT, SoftwareAuthenticator, flip_response_bit

AT = datetime(2026, 11, 26, 9, 0, 10, tzinfo=UTC)
EMAIL, PASSWORD = "aya@mizuki.example", "paper boats under the bridge"
SECRET = "JBSWY3DPEHPK3PXPJBSWY3DPEHPK3PXP"


class Nowhere:
    def send(self, name, message):
        raise AssertionError


@pytest.fixture(autouse=True)
def _house():
    mailer.configure_mailer(
        mailer.Mailer(Nowhere(), "portal@alliance.example", "http://localhost:8000", "s" * 40)
    )


@pytest.fixture
def person(database):
    return db.run(
        identity.create_person,
        system_actor(AT),
        email=EMAIL,
        name="水城 彩",
        language="en",
        password=PASSWORD,
    )


def at(later: float = 0) -> datetime:
    return AT + timedelta(seconds=later)


def stranger(later: float = 0) -> Actor:
    return replace(make_act(at=at(later)), person_id=None, proof=None)


def session_of(person, *kinds: FactorKind, later: float = 0) -> identity.SessionGrant:
    given = [Factor(kind, at(later)) for kind in kinds or (FactorKind.password,)]
    return db.run(identity.open_session, stranger(later), person_id=person.id, factors=given)


def may_change(person, later: float = 0) -> Actor:
    """An act of the person with the proof that changes of factors need."""
    proof = StepUpProof(Permission.factor_change, step_up_binding(person.id), at(later))
    return replace(make_act(at=at(later), person_id=person.id), proof=proof)


def with_app(person) -> str:
    db.run(identity.store_totp_secret, system_actor(AT), person_id=person.id, secret=SECRET)
    return SECRET


def code(later: float = 0, secret: str = SECRET) -> str:
    return totp.generate_code(secret, totp.get_time_step(at(later)))


def with_passkey(person, later: float = 0, **wrong) -> SoftwareAuthenticator:
    device, entered = SoftwareAuthenticator(**wrong), session_of(person, later=later)
    act = may_change(person, later)
    options = db.run(identity.create_registration_options, act, session_id=entered.session_id)
    db.run(identity.add_passkey, act, token=entered.token, answer=device.makes(options), name="Phone")
    return device


def sign_in_options(later: float = 0) -> str:
    return db.run(identity.create_authentication_options, stranger(later), purpose=identity.SIGN_IN)


def mails(database) -> list[str]:
    with database.read.connect() as connection:
        rows = connection.execute(
            sa.select(Message.context).where(Message.template == "identity/factor").order_by(Message.id)
        )
        return [row.context["what"] for row in rows]


def kinds_logged(database) -> list[str]:
    with database.read.connect() as connection:
        return list(connection.execute(sa.select(LogEntry.kind).order_by(LogEntry.position)).scalars())


# --- the two steps ------------------------------------------------------------------------------------


@pytest.mark.asvs("6.3.3", "6.3.4")
def test_whoever_has_a_second_factor_is_in_only_with_it(person, database):
    with_app(person)
    asked = identity.sign_in(stranger(), email=EMAIL, password=PASSWORD)
    assert isinstance(asked, identity.SecondStep)
    assert (asked.passkey, asked.app, asked.recovery) == (False, True, False)
    with database.read.connect() as connection:
        assert connection.execute(sa.select(sa.func.count()).select_from(SignInSession)).scalar() == 0
    with pytest.raises(ValidationError):
        identity.complete_second_step(
            stranger(), token=asked.token, answer=identity.SubmittedCredentials(code="000000")
        )
    entered = identity.complete_second_step(
        stranger(), token=asked.token, answer=identity.SubmittedCredentials(code=code())
    )
    view = db.read(lambda s, _a: identity.load_session(s, entered.token, at(1)), stranger(1))
    assert view.is_strong
    assert [one.kind for one in view.factors] == [FactorKind.password, FactorKind.totp]
    with pytest.raises(Forbidden):  # a step is taken once
        identity.complete_second_step(
            stranger(31), token=asked.token, answer=identity.SubmittedCredentials(code=code(31))
        )


def test_a_step_that_took_too_long_begins_again(person):
    with_app(person)
    asked = identity.sign_in(stranger(), email=EMAIL, password=PASSWORD)
    with pytest.raises(Forbidden):
        identity.complete_second_step(
            stranger(601), token=asked.token, answer=identity.SubmittedCredentials(code=code(601))
        )
    assert db.read(identity.get_second_step, stranger(601), token=asked.token) is None


def test_another_password_ends_the_open_steps(person):
    with_app(person)
    asked = identity.sign_in(stranger(), email=EMAIL, password=PASSWORD)
    entered = session_of(person)
    act = make_act(at=at(), person_id=person.id)
    identity.change_password(act, token=entered.token, old=PASSWORD, new="seven crows above the harbour")
    with pytest.raises(Forbidden):
        identity.complete_second_step(
            stranger(), token=asked.token, answer=identity.SubmittedCredentials(code=code())
        )


@pytest.mark.asvs("6.3.1")
def test_guesses_are_slowed_down_and_the_right_code_is_not_looked_at_meanwhile(person):
    with_app(person)
    asked = identity.sign_in(stranger(), email=EMAIL, password=PASSWORD)
    for _ in range(5):
        with pytest.raises(ValidationError):
            identity.complete_second_step(
                stranger(), token=asked.token, answer=identity.SubmittedCredentials(code="123456")
            )
    with pytest.raises(RateLimitExceeded):
        identity.complete_second_step(
            stranger(), token=asked.token, answer=identity.SubmittedCredentials(code=code())
        )
    answer = identity.SubmittedCredentials(code=code(3))
    assert identity.complete_second_step(stranger(3), token=asked.token, answer=answer).person_id == person.id


# --- codes --------------------------------------------------------------------------------------------


@pytest.mark.asvs("6.5.1")
def test_a_code_works_once_and_so_does_each_before_it(person):
    with_app(person)
    purpose = verification.AuthPurpose("second-step", "", person.id)
    assert (
        verification.verify_second_factor(
            stranger(), identity.SubmittedCredentials(code=code()), purpose=purpose
        ).kind
        is FactorKind.totp
    )
    for again in (code(), code(-30)):
        with pytest.raises(ValidationError):
            verification.verify_second_factor(
                stranger(), identity.SubmittedCredentials(code=again), purpose=purpose
            )
    verification.verify_second_factor(
        stranger(30), identity.SubmittedCredentials(code=code(30)), purpose=purpose
    )


def test_a_code_lives_for_its_half_minute_and_a_clock_that_is_one_step_off():
    step = totp.get_time_step(AT)
    for off in range(-3, 4):
        text = totp.generate_code(SECRET, step + off)
        assert (totp.verify_totp_code(SECRET, text, AT, 0) is not None) == (abs(off) <= totp.DRIFT)
    assert totp.STEP == 30


def test_the_code_of_rfc_6238():
    secret = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ"  # appendix B, the last six of its eight digits
    for seconds, wanted in ((59, "287082"), (1111111109, "081804"), (20000000000, "353130")):
        assert totp.generate_code(secret, seconds // 30) == wanted
    spaced = totp.generate_code(secret, totp.get_time_step(AT))
    wide = "".join(chr(ord(one) + 0xFEE0) for one in spaced)
    assert totp.verify_totp_code(secret, f" {wide[:3]} {wide[3:]}", AT, 0) == totp.get_time_step(AT)


@pytest.mark.asvs("6.5.3", "6.5.4", "6.5.2")
def test_secrets_are_random_and_kept_so_that_nobody_reads_them(person, database):
    assert len({totp.new_secret() for _ in range(50)}) == 50
    made = [one for _ in range(5) for one in totp.new_recovery_codes()]
    assert len(set(made)) == 50
    assert all(
        len(one.replace("-", "")) * 5 == 120 for one in made
    )  # at least 112 bits: a plain hash is enough
    with_app(person)
    db.run(mfa.store_recovery_codes, may_change(person), person_id=person.id, recovery=made[:10])
    with database.read.connect() as connection:
        secret = connection.execute(sa.select(Totp.secret)).scalar_one()
        hashes = connection.execute(sa.select(RecoveryCode.code_hash)).scalars().all()
    assert SECRET.encode() not in secret
    assert len(hashes) == 10
    assert not {one.replace("-", "") for one in made} & set(hashes)


@pytest.mark.asvs("6.5.1")
def test_a_recovery_code_works_once_is_told_and_leads_on(person, database):
    with_app(person)
    made = totp.new_recovery_codes()
    db.run(mfa.store_recovery_codes, may_change(person), person_id=person.id, recovery=made)
    asked = identity.sign_in(stranger(), email=EMAIL, password=PASSWORD)
    typed = made[3].lower().replace("-", " ")
    entered = identity.complete_second_step(
        stranger(), token=asked.token, answer=identity.SubmittedCredentials(code=typed)
    )
    assert mails(database) == ["code_used"]
    assert db.read(lambda s, _a: mfa.enrolled_factors(s, person.id), stranger()).recovery_left == 9
    # It is enough to set up anew what was lost, for five minutes, and for nothing else.
    about = mfa.get_factor_change_binding(person.id)
    given = {"token": entered.token, "permission": Permission.factor_change, "about": about}
    assert db.read(identity.get_current_proof, stranger(60), **given) is not None
    assert db.read(identity.get_current_proof, stranger(301), **given) is None
    other = {**given, "permission": Permission.signoff_place}
    assert db.read(identity.get_current_proof, stranger(60), **other) is None
    asked = identity.sign_in(stranger(60), email=EMAIL, password=PASSWORD)
    with pytest.raises(ValidationError):
        identity.complete_second_step(
            stranger(60), token=asked.token, answer=identity.SubmittedCredentials(code=made[3])
        )


def test_a_recovery_code_proves_no_act_that_binds(person):
    with_app(person)
    made = totp.new_recovery_codes()
    db.run(mfa.store_recovery_codes, may_change(person), person_id=person.id, recovery=made)
    entered = session_of(person, FactorKind.password, FactorKind.totp)
    with pytest.raises(ValidationError):
        step_up.perform_step_up(
            entered.token,
            Permission.signoff_place,
            "x",
            identity.SubmittedCredentials(code=made[0]),
            stranger(),
        )


def test_somebody_elses_recovery_code_is_none(person):
    other = db.run(
        identity.create_person,
        system_actor(AT),
        email="b@b.example",
        name="B",
        language="en",
        password=PASSWORD,
    )
    made = totp.new_recovery_codes()
    db.run(mfa.store_recovery_codes, may_change(other), person_id=other.id, recovery=made)
    with_app(person)
    asked = identity.sign_in(stranger(), email=EMAIL, password=PASSWORD)
    with pytest.raises(ValidationError):
        identity.complete_second_step(
            stranger(), token=asked.token, answer=identity.SubmittedCredentials(code=made[0])
        )


# --- passkeys -----------------------------------------------------------------------------------------


def test_a_passkey_alone_is_two_factors(person, database):
    device = with_passkey(person)
    entered = identity.sign_in_with_passkey(stranger(5), answer=device.signs(sign_in_options()))
    assert entered.person_id == person.id
    view = db.read(lambda s, _a: identity.load_session(s, entered.token, at(6)), stranger(6))
    assert view.is_strong
    assert view.factors[0].detail == {"name": "Phone"}
    assert mails(database) == ["passkey_added"]
    assert "identity:factor:added" in kinds_logged(database)


def test_a_passkey_is_the_second_step_after_the_password(person):
    device = with_passkey(person)
    asked = identity.sign_in(stranger(5), email=EMAIL, password=PASSWORD)
    options = db.run(identity.create_second_step_options, stranger(5), token=asked.token)
    answer = identity.SubmittedCredentials(passkey=device.signs(options))
    assert identity.complete_second_step(stranger(6), token=asked.token, answer=answer).person_id == person.id


def test_a_passkey_gets_another_name(person):
    def held():
        return db.read(lambda s, _a: mfa.enrolled_factors(s, person.id), stranger()).passkeys[0]

    with_passkey(person)
    db.run(identity.rename_passkey, may_change(person), passkey_id=held().id, name=" 会社の鍵 ")
    assert held().name == "会社の鍵"


def _other_site(device: SoftwareAuthenticator) -> str:
    device.rp_id = "evil.example"
    return device.signs(sign_in_options())


def _other_origin(device: SoftwareAuthenticator) -> str:
    device.origin = "http://localhost:8001"
    return device.signs(sign_in_options())


def _unverified(device: SoftwareAuthenticator) -> str:
    device.flags = PRESENT
    return device.signs(sign_in_options())


def _absent(device: SoftwareAuthenticator) -> str:
    device.flags = 0x04
    return device.signs(sign_in_options())


def _replayed(device: SoftwareAuthenticator) -> str:
    answer = device.signs(sign_in_options())
    identity.sign_in_with_passkey(stranger(), answer=answer)
    return answer


def _for_an_act(device: SoftwareAuthenticator) -> str:
    """A challenge of a step-up, used to sign in."""
    with db.get_database().read.connect() as connection:
        person_id = connection.execute(sa.select(Passkey.person_id)).scalar_one()
    entered = db.run(
        identity.open_session, stranger(), person_id=person_id, factors=[Factor(FactorKind.passkey, AT)]
    )
    return device.signs(
        db.run(
            identity.create_step_up_options, stranger(), token=entered.token, permission=Permission.signoff_place,
            about="x",
        )
    )  # fmt: skip


HOSTILE = {
    "another site": _other_site,
    "another origin": _other_origin,
    "nobody verified": _unverified,
    "nobody present": _absent,
    "replayed": _replayed,
    "made for an act": _for_an_act,
    "expired": lambda device: device.signs(sign_in_options(-301)),
    "challenge made up": lambda device: device.signs('{"challenge": "AAAA"}'),
    "signature altered": lambda device: flip_response_bit(device.signs(sign_in_options()), "signature"),
    "data altered": lambda device: flip_response_bit(device.signs(sign_in_options()), "authenticatorData"),
    "a registration": lambda device: device.signs(sign_in_options(), kind="webauthn.create"),
    "names nobody": lambda device: device.signs(sign_in_options(), userHandle=None),
    "names another": lambda device: device.signs(sign_in_options(), userHandle="AAAA"),
    "an unknown passkey": lambda device: replace(device, id=b"x" * 32).signs(sign_in_options()),
    "another key": lambda device: replace(device, key=SoftwareAuthenticator().key).signs(sign_in_options()),
    "no JSON": lambda _device: "{",
    "a list": lambda _device: "[]",
    "deep": lambda _device: "[" * 9_000,
    "long": lambda _device: '"' + "x" * 20_000 + '"',
    "empty": lambda _device: "{}",
    "numbers": lambda _device: '{"id": 1, "response": {"clientDataJSON": 5}}',
}


@pytest.mark.asvs("6.3.4")
@pytest.mark.parametrize("name", HOSTILE)
def test_an_answer_that_is_none_is_refused(person, name):
    device = with_passkey(person)
    answer = HOSTILE[name](device)
    with pytest.raises(ValidationError):
        identity.sign_in_with_passkey(stranger(), answer=answer)


def test_a_challenge_is_used_up_even_by_a_wrong_answer(person):
    device, options = with_passkey(person), sign_in_options()
    right = device.signs(options)
    for answer in (flip_response_bit(right, "signature"), right):
        with pytest.raises(ValidationError):
            identity.sign_in_with_passkey(stranger(), answer=answer)


def test_a_counter_that_went_back_is_refused_and_told(person, database):
    device = with_passkey(person)
    device.count = 40
    identity.sign_in_with_passkey(stranger(), answer=device.signs(sign_in_options()))
    device.count = 10
    with pytest.raises(ValidationError):
        identity.sign_in_with_passkey(stranger(), answer=device.signs(sign_in_options()))
    assert mails(database)[-1] == "passkey_doubted"
    assert kinds_logged(database)[-1] == "identity:passkey:doubted"
    # A wrong signature with a low counter tells nobody anything: else anybody could frighten anybody.
    with pytest.raises(ValidationError):
        identity.sign_in_with_passkey(
            stranger(), answer=flip_response_bit(device.signs(sign_in_options()), "signature")
        )
    assert mails(database).count("passkey_doubted") == 1


def test_a_device_that_does_not_count_is_taken(person):
    device = with_passkey(person)
    with db.transaction() as session:
        session.execute(sa.update(Passkey).values(sign_count=0))
    for _ in range(2):
        device.count = -1
        identity.sign_in_with_passkey(stranger(), answer=device.signs(sign_in_options()))


@pytest.mark.parametrize(
    "wrong", [{"rp_id": "evil.example"}, {"origin": "https://localhost:8000"}, {"flags": 1}]
)
def test_a_passkey_made_elsewhere_or_without_its_holder_is_not_kept(person, wrong):
    with pytest.raises(ValidationError):
        with_passkey(person, **wrong)


def test_a_passkey_is_made_in_the_session_that_asked_and_once(person):
    device, first, other = SoftwareAuthenticator(), session_of(person), session_of(person)
    act = may_change(person)
    answer = device.makes(db.run(identity.create_registration_options, act, session_id=first.session_id))
    with pytest.raises(ValidationError):
        db.run(identity.add_passkey, act, token=other.token, answer=answer, name="x")
    entered = db.run(identity.add_passkey, act, token=first.token, answer=answer, name="x")
    with pytest.raises(ValidationError):
        db.run(identity.add_passkey, act, token=entered.token, answer=answer, name="x")
    late = device.makes(db.run(identity.create_registration_options, act, session_id=first.session_id))
    with pytest.raises(ValidationError):
        db.run(identity.add_passkey, may_change(person, 301), token=entered.token, answer=late, name="x")


def test_addresses_in_numbers_have_no_passkeys():
    from portal.identity.mfa import passkeys

    for base in ("http://127.0.0.1:8000", "https://[::1]", "http://portal.association.example", "https://"):
        assert passkeys.build_relying_party(base, "x") is None, base
    found = passkeys.build_relying_party("https://Portal.Association.example:8443", "x")
    assert (found.id, found.origin) == (
        "portal.association.example",
        "https://portal.association.example:8443",
    )


# --- proofs -------------------------------------------------------------------------------------------


def proof_answer(device, entered, permission, about, later: float = 0) -> identity.SubmittedCredentials:
    options = db.run(
        identity.create_step_up_options,
        stranger(later),
        token=entered.token,
        permission=permission,
        about=about,
    )
    return identity.SubmittedCredentials(passkey=device.signs(options))


@pytest.mark.asvs("7.5.3")
def test_a_passkey_proves_one_act_about_one_thing(person):
    device, entered = with_passkey(person), session_of(person, FactorKind.passkey)
    answer = proof_answer(device, entered, Permission.signoff_place, "sha256:a")
    proof, entered = step_up.perform_step_up(
        entered.token, Permission.signoff_place, "sha256:a", answer, stranger()
    )
    assert proof.covers(Permission.signoff_place, "sha256:a")
    assert proof.factors[0].kind is FactorKind.passkey
    for permission, about in (
        (Permission.signoff_place, "sha256:b"),
        (Permission.signoff_withdraw, "sha256:a"),
    ):
        answer = proof_answer(device, entered, Permission.signoff_place, "sha256:a")
        with pytest.raises(ValidationError):
            step_up.perform_step_up(entered.token, permission, about, answer, stranger())


def test_a_proof_is_of_its_session_and_its_person(person):
    device, mine, other = with_passkey(person), session_of(person), session_of(person)
    answer = proof_answer(device, mine, Permission.signoff_place, "x")
    with pytest.raises(ValidationError):
        step_up.perform_step_up(other.token, Permission.signoff_place, "x", answer, stranger())
    somebody = db.run(
        identity.create_person,
        system_actor(AT),
        email="b@b.example",
        name="B",
        language="en",
        password=PASSWORD,
    )
    theirs = with_passkey(somebody)
    answer = proof_answer(theirs, mine, Permission.signoff_place, "x")
    with pytest.raises(ValidationError):
        step_up.perform_step_up(mine.token, Permission.signoff_place, "x", answer, stranger())
    answer = proof_answer(device, mine, Permission.signoff_place, "x")
    with pytest.raises(ValidationError):
        step_up.perform_step_up(mine.token, Permission.signoff_place, "x", answer, stranger(301))


def test_the_password_proves_only_in_a_session_with_two_factors(person):
    weak = session_of(person)
    step_up.perform_step_up(
        weak.token,
        Permission.signoff_place,
        "x",
        identity.SubmittedCredentials(password=PASSWORD),
        stranger(),
    )
    weak = session_of(person)
    with_app(person)
    with pytest.raises(ValidationError):
        step_up.perform_step_up(
            weak.token,
            Permission.signoff_place,
            "x",
            identity.SubmittedCredentials(password=PASSWORD),
            stranger(),
        )
    strong = session_of(person, FactorKind.password, FactorKind.totp)
    given = identity.SubmittedCredentials(password=PASSWORD)
    proof, strong = step_up.perform_step_up(strong.token, Permission.signoff_place, "x", given, stranger())
    assert proof.factors[0].kind is FactorKind.password
    about = mfa.get_factor_change_binding(person.id)
    with pytest.raises(ValidationError):  # never to change what the factors are
        step_up.perform_step_up(strong.token, Permission.factor_change, about, given, stranger())
    step_up.perform_step_up(
        strong.token, Permission.factor_change, about, identity.SubmittedCredentials(code=code()), stranger()
    )


def test_a_session_is_strengthened_and_has_another_token(person):
    with_app(person)
    weak = session_of(person)
    strong = identity.upgrade_session(
        stranger(), token=weak.token, answer=identity.SubmittedCredentials(code=code())
    )
    assert strong.token != weak.token
    assert db.read(lambda s, _a: identity.load_session(s, weak.token, at(1)), stranger(1)) is None
    assert db.read(lambda s, _a: identity.load_session(s, strong.token, at(1)), stranger(1)).is_strong


# --- changes ------------------------------------------------------------------------------------------


@pytest.mark.asvs("7.4.3")
def test_changes_need_their_proof_are_told_and_end_other_sessions(person, database):
    device, entered = with_passkey(person), session_of(person, FactorKind.passkey)
    other = session_of(person, FactorKind.passkey)
    has = db.read(lambda s, _a: mfa.enrolled_factors(s, person.id), stranger())
    given = {"passkey_id": has.passkeys[0].id, "session_id": entered.session_id, "needed": False}
    bare = replace(may_change(person), proof=None)
    elsewhere = replace(bare, proof=StepUpProof(Permission.factor_change, step_up_binding("another"), AT))
    for act in (bare, elsewhere, replace(may_change(person), at=at(301))):
        with pytest.raises(StepUpRequiredError):
            db.run(identity.remove_passkey, act, **given)
    with pytest.raises(Conflict):
        db.run(identity.remove_passkey, may_change(person), **{**given, "needed": True})
    db.run(identity.remove_passkey, may_change(person), **given)
    assert mails(database) == ["passkey_added", "passkey_removed"]
    assert db.read(lambda s, _a: identity.load_session(s, other.token, at(1)), stranger(1)) is None
    assert db.read(lambda s, _a: identity.load_session(s, entered.token, at(1)), stranger(1)) is not None
    with pytest.raises(ValidationError):
        identity.sign_in_with_passkey(stranger(), answer=device.signs(sign_in_options()))
    with pytest.raises(NotFound):
        db.run(identity.remove_passkey, may_change(person), **given)


def test_who_needs_a_factor_keeps_one_whichever(person):
    with_passkey(person)
    with_app(person)
    entered = session_of(person)
    given = {"session_id": entered.session_id, "needed": True}
    db.run(identity.remove_app, may_change(person), **given)
    with_app(person)
    has = db.read(lambda s, _a: mfa.enrolled_factors(s, person.id), stranger())
    db.run(identity.remove_passkey, may_change(person), passkey_id=has.passkeys[0].id, **given)
    with pytest.raises(Conflict):
        db.run(identity.remove_app, may_change(person), **given)


@pytest.mark.asvs("6.2.1")
def test_a_short_password_is_good_beside_a_second_factor_only(person):
    short, entered = "harb0ur7", session_of(person)
    act = make_act(at=at(), person_id=person.id)
    with pytest.raises(ValidationError):
        identity.change_password(act, token=entered.token, old=PASSWORD, new=short)
    with_app(person)
    with pytest.raises(ValidationError):
        identity.change_password(act, token=entered.token, old=PASSWORD, new="h4rb0ur")
    entered = identity.change_password(act, token=entered.token, old=PASSWORD, new=short)
    given = {"session_id": entered.session_id, "needed": False}
    with pytest.raises(Conflict, match="Choose a longer password"):
        db.run(identity.remove_app, may_change(person), **given)
    entered = identity.change_password(act, token=entered.token, old=short, new=PASSWORD)
    db.run(identity.remove_app, may_change(person), **given)


def test_another_persons_passkey_is_not_there(person):
    other = db.run(
        identity.create_person,
        system_actor(AT),
        email="b@b.example",
        name="B",
        language="en",
        password=PASSWORD,
    )
    with_passkey(other)
    theirs = db.read(lambda s, _a: mfa.enrolled_factors(s, other.id), stranger()).passkeys[0].id
    with pytest.raises(NotFound):
        db.run(identity.rename_passkey, may_change(person), passkey_id=theirs, name="mine")
    with pytest.raises(NotFound):
        db.run(
            identity.remove_passkey, may_change(person), passkey_id=theirs, needed=False,
            session_id=session_of(person).session_id,
        )  # fmt: skip


@pytest.mark.asvs("9.1.1", "9.2.1")
def test_the_secret_on_the_page_is_for_its_person_and_for_half_an_hour(person, monkeypatch):
    act = make_act(person_id=person.id)
    made = identity.create_factor_offer(act, recovery=True)
    assert identity.decrypt_factor_offer(act, made.sealed) == made
    assert identity.decrypt_factor_offer(make_act(), made.sealed) is None
    assert identity.decrypt_factor_offer(act, made.sealed[:-4] + "AAAA") is None
    monkeypatch.setattr(mfa, "OFFER_LIFETIME", timedelta(seconds=-1))
    assert identity.decrypt_factor_offer(act, made.sealed) is None


def test_new_recovery_codes_end_the_old_ones(person, database):
    with pytest.raises(Conflict):
        db.run(identity.renew_recovery_codes, may_change(person))
    with_app(person)
    first = db.run(identity.renew_recovery_codes, may_change(person)).recovery
    second = db.run(identity.renew_recovery_codes, may_change(person)).recovery
    assert not set(first) & set(second)
    assert mails(database) == ["codes_made", "codes_made"]
    asked = identity.sign_in(stranger(), email=EMAIL, password=PASSWORD)
    with pytest.raises(ValidationError):
        identity.complete_second_step(
            stranger(), token=asked.token, answer=identity.SubmittedCredentials(code=first[0])
        )
    identity.complete_second_step(
        stranger(), token=asked.token, answer=identity.SubmittedCredentials(code=second[0])
    )


def test_the_password_step_tells_of_a_second_factor_only_when_the_password_is_right(person):
    with_app(person)
    for email in (EMAIL, "nobody@mizuki.example"):
        with pytest.raises(Forbidden, match="Incorrect email address or password"):
            login.sign_in(stranger(), email=email, password="not the password at all")


@pytest.mark.parametrize("language", ["en", "ja"])
@pytest.mark.parametrize(
    "what",
    ["passkey_added", "passkey_removed", "app_added", "app_removed", "codes_made", "code_used", "passkey_doubted"],
)  # fmt: skip
def test_every_mail_says_what_happened_and_what_to_do(what, language):
    context = {"what": what, "name": "Phone", "left": 1, "reader": "水城 彩", "at": AT.isoformat()}
    subject, text = delivery.render_email(
        "identity/factor", language, context, mailer.get_mailer(), mailer.RecipientPreferences()
    )
    assert subject
    assert "水城 彩" in text
    assert "http://localhost:8000/account" in text
    assert ("Phone" in text) == what.startswith("passkey")
