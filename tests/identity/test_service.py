"""The identity service: accounts, sign-in, sessions and step-up proofs."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy import select

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, RateLimitExceeded, ValidationError
from portal.core.permissions import Permission, Role
from portal.identity import sessions
from portal.identity.login import service as login
from portal.identity.login import step_up as login_step_up
from portal.identity.login.service import change_password
from portal.identity.login.step_up import perform_step_up
from portal.identity.mfa.verification import SubmittedCredentials
from portal.identity.models import Person, SignInSession
from portal.identity.people import passwords
from portal.identity.people.service import create_person, edit_account, find_person
from tests.support.actors import make_actor
from tests.support.factories import PASSWORD

AT = datetime(2026, 11, 20, 9, 0, tzinfo=UTC)


def anonymous(at=AT, address="192.0.2.7"):
    return make_actor(at=at, address=address, person_id=None)


def make_person(email="aya@mizuki.example", password=PASSWORD):
    return db.run(
        create_person,
        system_actor(AT),
        email=email,
        name="水城 彩",
        language="ja",
        password=password,
    )


def load_session(token, at=AT):
    return db.read(lambda session, actor: sessions.load_session(session, token, at), system_actor(at))


def actor_for(view, at=AT):
    return make_actor(Role.viewer, member_id="m", person_id=view.id, at=at)


def sign_in(at=AT, email="aya@mizuki.example", password=PASSWORD, address="192.0.2.7"):
    return login.sign_in(replace(anonymous(at, address), person_id=None), email=email, password=password)


@pytest.mark.both_databases
def test_account_email_address_is_unique_ignoring_case(database):
    make_person()
    with pytest.raises(Conflict):
        make_person("AYA@mizuki.example")
    stored = db.read(lambda session, actor: find_person(session, " Aya@Mizuki.Example"), anonymous())
    assert (stored.name, stored.has_password) == ("水城 彩", True)


@pytest.mark.parametrize(
    ("values", "field"),
    [
        ({"email": "no"}, "email"),
        ({"name": " "}, "name"),
        ({"password": "short"}, "password"),
        ({"name": "x" * 201}, "name"),
    ],
)
def test_invalid_account_is_rejected_with_field_error(database, values, field):
    good = {"email": "a@b.example", "name": "A", "language": "en", "password": PASSWORD}
    with pytest.raises(ValidationError) as caught:
        db.run(create_person, system_actor(AT), **{**good, **values})
    assert [problem.where for problem in caught.value.problems] == [field]


@pytest.mark.variation
@pytest.mark.both_databases
def test_sign_in_creates_session_that_loads_only_by_token(database):
    person = make_person()
    grant = sign_in()
    assert load_session(grant.token).person_id == person.id
    assert load_session(grant.session_id) is None
    assert load_session("x") is None
    stored = db.read(lambda session, actor: session.scalars(select(SignInSession)).one(), anonymous())
    assert grant.token not in (stored.id, str(stored.user_agent))
    assert stored.address == "192.0.2.7"


@pytest.mark.variation
def test_all_failed_sign_ins_give_same_error_message(database):
    make_person()
    person = make_person("off@mizuki.example")
    make_person("invited@mizuki.example", password=None)
    db.run(
        lambda session, actor: setattr(session.get(Person, person.id), "disabled_at", actor.at),
        system_actor(AT),
    )
    messages = set()
    for number, (email, password) in enumerate(
        [
            ("aya@mizuki.example", "wrong"),
            ("nobody@mizuki.example", PASSWORD),
            ("off@mizuki.example", PASSWORD),
            ("invited@mizuki.example", ""),
            ("aya@mizuki.example", "x" * 4_000),
        ]
    ):
        with pytest.raises(Forbidden) as caught:
            sign_in(email=email, password=password, address=f"192.0.2.{number}")
        messages.add(str(caught.value.message))
    assert len(messages) == 1


@pytest.mark.parametrize("email", ["aya@mizuki.example", "nobody@mizuki.example"])
@pytest.mark.both_databases
def test_password_guessing_is_rate_limited_for_known_and_unknown_accounts(database, email):
    make_person()
    for _ in range(5):
        with pytest.raises(Forbidden):
            sign_in(email=email, password="wrong")
    with pytest.raises(RateLimitExceeded):
        sign_in(email=email, password="wrong")
    with pytest.raises(RateLimitExceeded):
        sign_in(email=email, password=PASSWORD)


@pytest.mark.variation
def test_failed_sign_ins_from_another_ip_do_not_lock_out_user(database):
    make_person()
    for _ in range(5):
        with pytest.raises(Forbidden):
            sign_in(password="wrong", address="203.0.113.9")
    with pytest.raises(RateLimitExceeded):
        sign_in(address="203.0.113.9")
    assert sign_in(address="192.0.2.7")


@pytest.mark.variation
def test_failed_sign_ins_to_many_accounts_from_one_ip_are_rate_limited(database, monkeypatch):
    monkeypatch.setattr(passwords, "verify_password", lambda *_: False)
    for number in range(50):
        with pytest.raises(Forbidden):
            sign_in(email=f"n{number}@mizuki.example", password="wrong")
    with pytest.raises(RateLimitExceeded):
        sign_in(email="one-more@mizuki.example", password="wrong")


@pytest.mark.variation
def test_successful_sign_in_resets_failure_count(database):
    make_person()
    for _ in range(3):
        for _ in range(4):
            with pytest.raises(Forbidden):
                sign_in(password="wrong")
        sign_in()


@pytest.mark.both_databases
def test_session_expires_when_idle_and_after_twelve_hours(database):
    make_person()
    token = sign_in().token
    assert load_session(token, AT + timedelta(minutes=30)) is not None
    assert load_session(token, AT + timedelta(minutes=61)) is None
    token = sign_in().token
    at = AT
    while at < AT + timedelta(hours=12):
        assert load_session(token, at) is not None
        at += timedelta(minutes=25)
    assert load_session(token, AT + timedelta(hours=12, minutes=1)) is None


@pytest.mark.variation
@pytest.mark.both_databases
def test_session_last_seen_is_updated_at_most_once_a_minute(database):
    make_person()
    token = sign_in().token

    def get_last_seen():
        return db.read(
            lambda session, actor: session.scalars(select(SignInSession)).one().last_seen_at, anonymous()
        )

    load_session(token, AT + timedelta(seconds=59))
    assert get_last_seen() == AT
    load_session(token, AT + timedelta(seconds=60))
    assert get_last_seen() == AT + timedelta(seconds=60)


def test_sign_out_invalidates_session_token(database):
    person = make_person()
    grant = sign_in()
    token = grant.token
    db.run(sessions.sign_out, actor_for(person), token=token)
    assert load_session(token) is None
    db.run(sessions.sign_out, actor_for(person), token=token)  # Signing out twice is not an error.
    db.run(sessions._touch, system_actor(AT + timedelta(minutes=5)), session_id=grant.session_id)
    assert load_session(token, AT + timedelta(minutes=5)) is None


def test_session_of_disabled_user_is_invalid_immediately(database):
    person = make_person()
    token = sign_in().token
    db.run(
        lambda session, actor: setattr(session.get(Person, person.id), "disabled_at", actor.at),
        system_actor(AT),
    )
    assert load_session(token) is None


def step_up(token, actor, password=PASSWORD, permission=Permission.signoff_place, binding="sha256:a"):
    return perform_step_up(token, permission, binding, SubmittedCredentials(password), actor)


def get_current_proof(token, actor, permission=Permission.signoff_place, binding="sha256:a"):
    return db.read(
        login_step_up.get_current_proof, actor, token=token, permission=permission, binding=binding
    )


@pytest.mark.asvs("7.5.3")
def test_step_up_proof_covers_one_action_and_object_for_five_minutes(database):
    person = make_person()
    token = sign_in().token
    later = AT + timedelta(minutes=20)
    actor = actor_for(person, later)
    assert get_current_proof(token, actor) is None  # Signing in is not a step-up.
    proof, grant = step_up(token, actor)
    assert (proof.at, proof.permission, proof.binding) == (later, Permission.signoff_place, "sha256:a")
    assert [factor.kind for factor in proof.factors] == ["password"]
    token = grant.token
    assert get_current_proof(token, actor) == proof
    assert get_current_proof(token, actor, permission=Permission.signoff_withdraw) is None
    assert get_current_proof(token, actor, binding="sha256:b") is None
    assert get_current_proof(sign_in(later).token, actor) is None  # another browser of the same person
    assert get_current_proof(token, actor_for(person, later + timedelta(seconds=299))) == proof
    assert get_current_proof(token, actor_for(person, later + timedelta(seconds=300))) is None
    with pytest.raises(ValidationError):
        step_up(token, actor, "wrong")
    with pytest.raises(NotFound):
        step_up("another token", actor)


@pytest.mark.asvs("7.2.4")
@pytest.mark.both_databases
def test_step_up_invalidates_previous_session_token(database):
    person = make_person()
    old_token = sign_in().token
    _, grant = step_up(old_token, actor_for(person))
    assert load_session(old_token) is None
    assert load_session(grant.token).id == grant.session_id
    with pytest.raises(NotFound):
        step_up(old_token, actor_for(person))


@pytest.mark.variation
def test_step_up_password_guessing_is_rate_limited(database):
    person = make_person()
    token = sign_in().token
    for _ in range(5):
        with pytest.raises(ValidationError):
            step_up(token, actor_for(person), "wrong")
    with pytest.raises(RateLimitExceeded):
        step_up(token, actor_for(person))


@pytest.mark.both_databases
def test_password_change_ends_all_other_sessions(database):
    person = make_person()
    token, other_token = sign_in().token, sign_in().token
    new = "seven crows above the harbour"
    grant = change_password(actor_for(person), token=token, old=PASSWORD, new=new)
    assert load_session(token) is None
    assert load_session(grant.token) is not None
    assert load_session(other_token) is None
    with pytest.raises(Forbidden):
        sign_in()
    assert sign_in(password=new)


@pytest.mark.variation
@pytest.mark.parametrize(
    ("old", "new", "field"),
    [
        ("wrong", "seven crows above the harbour", "password"),
        (PASSWORD, "short", "new"),
        (PASSWORD, PASSWORD, "new"),
    ],
)
def test_invalid_password_change_is_rejected_with_field_error(database, old, new, field):
    person = make_person()
    token = sign_in().token
    with pytest.raises(ValidationError) as caught:
        change_password(actor_for(person), token=token, old=old, new=new)
    assert caught.value.problems[0].where == field
    assert sign_in()


@pytest.mark.both_databases
def test_user_can_list_and_revoke_only_own_sessions(database):
    aya, ken = make_person(), make_person("ken@yamazaki.example")
    first, second = sign_in(), sign_in()
    ken_grant = sign_in(email="ken@yamazaki.example")
    assert {view.id for view in db.read(sessions.list_sessions, actor_for(aya))} == {
        first.session_id,
        second.session_id,
    }
    with pytest.raises(NotFound):
        db.run(sessions.revoke_session, actor_for(aya), session_id=ken_grant.session_id)
    db.run(sessions.revoke_session, actor_for(aya), session_id=second.session_id)
    assert load_session(second.token) is None
    assert load_session(ken_grant.token).person_id == ken.id
    assert load_session(first.token) is not None


def test_edit_account_trims_name_and_validates_name_and_language(database):
    person = make_person()
    changed = db.run(edit_account, actor_for(person), name=" 水城 彩子 ", language="en")
    assert (changed.name, changed.language) == ("水城 彩子", "en")
    assert db.run(edit_account, actor_for(person), name="x", language="zz").language == "en"
    with pytest.raises(ValidationError):
        db.run(edit_account, actor_for(person), name=" ", language="en")


@pytest.mark.both_databases
def test_sign_in_fails_if_password_changes_during_verification(database, monkeypatch):
    person = make_person()
    verify_password = passwords.verify_password

    def verify_then_change(stored, password):
        is_valid = verify_password(stored, password)
        db.run(
            lambda session, actor: setattr(session.get(Person, person.id), "password_hash", "changed"),
            system_actor(AT),
        )
        return is_valid

    monkeypatch.setattr(passwords, "verify_password", verify_then_change)
    with pytest.raises(Forbidden):
        sign_in()


@pytest.mark.variation
def test_account_creation_and_sign_in_are_logged_without_email_address(database):
    from portal.audit import log

    make_person()
    sign_in()
    entries = db.read(log.list_log_entries, make_actor(Role.auditor))
    assert [entry.kind for entry in entries] == ["identity:session:begun", "identity:account:made"]
    assert all("mizuki" not in str(entry.content) for entry in entries)
    assert all(b"mizuki" not in entry.data for entry in entries)
