"""Accounts, sign-in, sessions, proofs: what works, and what must not."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy import select

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, RateLimitExceeded, ValidationError
from portal.core.permissions import Permission, Role
from portal.identity import service as identity
from portal.identity import sessions
from portal.identity.models import Person, SignInSession
from portal.identity.people import passwords
from tests.conftest import make_act

AT = datetime(2026, 11, 20, 9, 0, tzinfo=UTC)
PASSWORD = "four ginkgo leaves on my desk"


def stranger(at=AT, address="192.0.2.7"):
    return make_act(at=at, address=address, person_id=None)


def person(email="aya@mizuki.example", password=PASSWORD):
    return db.run(
        identity.create_person,
        system_actor(AT),
        email=email,
        name="水城 彩",
        language="ja",
        password=password,
    )


def load(token, at=AT):
    return db.read(lambda session, act: identity.load_session(session, token, at), system_actor(at))


def act_of(view, at=AT):
    return make_act(Role.viewer, member_id="m", person_id=view.id, at=at)


def sign_in(at=AT, email="aya@mizuki.example", password=PASSWORD, address="192.0.2.7"):
    return identity.sign_in(replace(stranger(at, address), person_id=None), email=email, password=password)


def test_an_account_is_made_once(database):
    person()
    with pytest.raises(Conflict):
        person("AYA@mizuki.example")
    found = db.read(lambda session, act: identity.find_person(session, " Aya@Mizuki.Example"), stranger())
    assert (found.name, found.has_password) == ("水城 彩", True)


@pytest.mark.parametrize(
    ("values", "where"),
    [
        ({"email": "no"}, "email"),
        ({"name": " "}, "name"),
        ({"password": "short"}, "password"),
        ({"name": "x" * 201}, "name"),
    ],
)
def test_bad_accounts_are_refused_with_the_field(database, values, where):
    good = {"email": "a@b.example", "name": "A", "language": "en", "password": PASSWORD}
    with pytest.raises(ValidationError) as refusal:
        db.run(identity.create_person, system_actor(AT), **{**good, **values})
    assert [problem.where for problem in refusal.value.problems] == [where]


def test_sign_in_gives_a_session_that_only_its_token_opens(database):
    view = person()
    entered = sign_in()
    assert load(entered.token).person_id == view.id
    assert load(entered.session_id) is None
    assert load("x") is None
    stored = db.read(lambda session, act: session.scalars(select(SignInSession)).one(), stranger())
    assert entered.token not in (stored.id, str(stored.user_agent))
    assert stored.address == "192.0.2.7"


def test_every_wrong_sign_in_has_the_same_answer(database):
    person()
    view = person("off@mizuki.example")
    person("invited@mizuki.example", password=None)
    db.run(
        lambda session, act: setattr(session.get(Person, view.id), "disabled_at", act.at), system_actor(AT)
    )
    sentences = set()
    for number, (email, password) in enumerate(
        [
            ("aya@mizuki.example", "wrong"),
            ("nobody@mizuki.example", PASSWORD),
            ("off@mizuki.example", PASSWORD),
            ("invited@mizuki.example", ""),
            ("aya@mizuki.example", "x" * 4_000),
        ]
    ):
        with pytest.raises(Forbidden) as refusal:
            sign_in(email=email, password=password, address=f"192.0.2.{number}")
        sentences.add(str(refusal.value.sentence))
    assert len(sentences) == 1


@pytest.mark.parametrize("email", ["aya@mizuki.example", "nobody@mizuki.example"])
def test_guessing_is_slowed_down_for_known_and_unknown_alike(database, email):
    person()
    for _ in range(5):
        with pytest.raises(Forbidden):
            sign_in(email=email, password="wrong")
    with pytest.raises(RateLimitExceeded):
        sign_in(email=email, password="wrong")
    with pytest.raises(RateLimitExceeded):
        sign_in(email=email, password=PASSWORD)


def test_an_attacker_elsewhere_shuts_nobody_out(database):
    person()
    for _ in range(5):
        with pytest.raises(Forbidden):
            sign_in(password="wrong", address="203.0.113.9")
    with pytest.raises(RateLimitExceeded):
        sign_in(address="203.0.113.9")
    assert sign_in(address="192.0.2.7")


def test_many_accounts_from_one_address_are_slowed_down(database, monkeypatch):
    monkeypatch.setattr(passwords, "verify_password", lambda *_: False)
    for number in range(50):
        with pytest.raises(Forbidden):
            sign_in(email=f"n{number}@mizuki.example", password="wrong")
    with pytest.raises(RateLimitExceeded):
        sign_in(email="one-more@mizuki.example", password="wrong")


def test_success_starts_the_count_anew(database):
    person()
    for _ in range(3):
        for _ in range(4):
            with pytest.raises(Forbidden):
                sign_in(password="wrong")
        sign_in()


def test_a_session_ends_when_idle_and_after_twelve_hours(database):
    person()
    token = sign_in().token
    assert load(token, AT + timedelta(minutes=30)) is not None
    assert load(token, AT + timedelta(minutes=61)) is None
    token = sign_in().token
    at = AT
    while at < AT + timedelta(hours=12):
        assert load(token, at) is not None
        at += timedelta(minutes=25)
    assert load(token, AT + timedelta(hours=12, minutes=1)) is None


def test_last_seen_is_noted_at_most_once_a_minute(database):
    person()
    token = sign_in().token

    def seen():
        return db.read(
            lambda session, act: session.scalars(select(SignInSession)).one().last_seen_at, stranger()
        )

    load(token, AT + timedelta(seconds=59))
    assert seen() == AT
    load(token, AT + timedelta(seconds=60))
    assert seen() == AT + timedelta(seconds=60)


def test_a_copied_token_is_worthless_after_sign_out(database):
    view = person()
    entered = sign_in()
    token = entered.token
    db.run(identity.sign_out, act_of(view), token=token)
    assert load(token) is None
    db.run(identity.sign_out, act_of(view), token=token)  # again: silently
    db.run(sessions._touch, system_actor(AT + timedelta(minutes=5)), session_id=entered.session_id)
    assert load(token, AT + timedelta(minutes=5)) is None


def test_a_disabled_person_is_out_at_once(database):
    view = person()
    token = sign_in().token
    db.run(
        lambda session, act: setattr(session.get(Person, view.id), "disabled_at", act.at), system_actor(AT)
    )
    assert load(token) is None


def prove(token, act, password=PASSWORD, permission=Permission.signoff_place, about="sha256:a"):
    return identity.perform_step_up(token, permission, about, identity.SubmittedCredentials(password), act)


def standing(token, act, permission=Permission.signoff_place, about="sha256:a"):
    return db.read(identity.get_current_proof, act, token=token, permission=permission, about=about)


@pytest.mark.asvs("7.5.3")
def test_a_proof_is_good_for_one_act_on_one_thing_and_five_minutes(database):
    view = person()
    token = sign_in().token
    later = AT + timedelta(minutes=20)
    act = act_of(view, later)
    assert standing(token, act) is None  # signing in is no proof of any act
    proof, entered = prove(token, act)
    assert (proof.at, proof.permission, proof.about) == (later, Permission.signoff_place, "sha256:a")
    assert [one.kind for one in proof.factors] == ["password"]
    token = entered.token
    assert standing(token, act) == proof
    assert standing(token, act, permission=Permission.signoff_withdraw) is None
    assert standing(token, act, about="sha256:b") is None
    assert standing(sign_in(later).token, act) is None  # another browser of the same person
    assert standing(token, act_of(view, later + timedelta(seconds=299))) == proof
    assert standing(token, act_of(view, later + timedelta(seconds=300))) is None
    with pytest.raises(ValidationError):
        prove(token, act, "wrong")
    with pytest.raises(NotFound):
        prove("another token", act)


@pytest.mark.asvs("7.2.4")
def test_a_copied_token_is_worthless_after_a_proof(database):
    view = person()
    copied = sign_in().token
    _, entered = prove(copied, act_of(view))
    assert load(copied) is None
    assert load(entered.token).id == entered.session_id
    with pytest.raises(NotFound):
        prove(copied, act_of(view))


def test_proof_cannot_be_guessed(database):
    view = person()
    token = sign_in().token
    for _ in range(5):
        with pytest.raises(ValidationError):
            prove(token, act_of(view), "wrong")
    with pytest.raises(RateLimitExceeded):
        prove(token, act_of(view))


def test_a_new_password_ends_all_other_sessions(database):
    view = person()
    mine, other = sign_in().token, sign_in().token
    new = "seven crows above the harbour"
    entered = identity.change_password(act_of(view), token=mine, old=PASSWORD, new=new)
    assert load(mine) is None
    assert load(entered.token) is not None
    assert load(other) is None
    with pytest.raises(Forbidden):
        sign_in()
    assert sign_in(password=new)


@pytest.mark.parametrize(("old", "new", "where"), [("wrong", "seven crows above the harbour", "password"), (PASSWORD, "short", "new"), (PASSWORD, PASSWORD, "new")])  # fmt: skip
def test_bad_changes_of_password(database, old, new, where):
    view = person()
    token = sign_in().token
    with pytest.raises(ValidationError) as refusal:
        identity.change_password(act_of(view), token=token, old=old, new=new)
    assert refusal.value.problems[0].where == where
    assert sign_in()


def test_one_sees_and_ends_only_ones_own_sessions(database):
    mine, other = person(), person("ken@yamazaki.example")
    first, second = sign_in(), sign_in()
    theirs = sign_in(email="ken@yamazaki.example")
    assert {view.id for view in db.read(identity.list_sessions, act_of(mine))} == {
        first.session_id,
        second.session_id,
    }
    with pytest.raises(NotFound):
        db.run(identity.revoke_session, act_of(mine), session_id=theirs.session_id)
    db.run(identity.revoke_session, act_of(mine), session_id=second.session_id)
    assert load(second.token) is None
    assert load(theirs.token).person_id == other.id
    assert load(first.token) is not None


def test_account_changes(database):
    view = person()
    changed = db.run(identity.edit_account, act_of(view), name=" 水城 彩子 ", language="en")
    assert (changed.name, changed.language) == ("水城 彩子", "en")
    assert db.run(identity.edit_account, act_of(view), name="x", language="zz").language == "en"
    with pytest.raises(ValidationError):
        db.run(identity.edit_account, act_of(view), name=" ", language="en")


def test_a_password_changed_during_sign_in_is_not_let_in(database, monkeypatch):
    view = person()
    right = passwords.verify_password

    def slow(stored, given):
        answer = right(stored, given)
        db.run(
            lambda session, act: setattr(session.get(Person, view.id), "password_hash", "changed"),
            system_actor(AT),
        )
        return answer

    monkeypatch.setattr(passwords, "verify_password", slow)
    with pytest.raises(Forbidden):
        sign_in()


def test_the_log_knows_of_it_without_names(database):
    from portal.audit import log

    person()
    sign_in()
    entries = db.read(log.list_log_entries, make_act(Role.auditor))
    assert [entry.kind for entry in entries] == ["identity:session:begun", "identity:account:made"]
    assert all("mizuki" not in str(entry.content) for entry in entries)
    assert all(b"mizuki" not in entry.data for entry in entries)
