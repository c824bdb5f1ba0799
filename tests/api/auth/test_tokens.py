"""Tokens and OAuth clients: hashed, of one seat, narrowed by scopes, and never good for what binds."""

import logging
from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.api.auth import tokens
from portal.api.auth.tokens import InvalidTokenError
from portal.api.rest.scopes import Scope
from portal.api.v1 import OPERATIONS
from portal.core.actor import StepUpProof, require_permission, step_up_binding, step_up_binding_with_input
from portal.core.errors import Conflict, Forbidden, NotFound, StepUpRequiredError, ValidationError
from portal.core.permissions import MEMBER_ROLES, POLICY, STAFF_ROLES, Permission, Role
from portal.identity.people import activity
from portal.members import service as members
from portal.privacy import erasure
from tests.api.scenario import address, colleague, column, create_api_client, now, token
from tests.application.small_app import client_of
from tests.conftest import make_act

MEMBERS = "/api/v1/members"


def used(secret: str, **later: float) -> tokens.ApiCaller:
    return db.read(tokens.resolve_caller, make_act(at=now().at + timedelta(**later)), secret=secret)


def test_a_token_does_nothing_that_binds(database):
    act = used(token(colleague(*STAFF_ROLES)).secret).act
    require_permission(act, Permission.member_edit)
    for permission in (one for one, rule in POLICY.items() if rule.proof):
        with pytest.raises((Forbidden, StepUpRequiredError)):
            require_permission(act, permission)


@pytest.mark.asvs("10.3.2")
def test_every_operation_asks_for_its_scope(portal):
    act = colleague()
    signed_in = client_of(portal, act)
    lacking = {
        scope: create_api_client(portal, token(act, scopes=set(Scope) - {scope}).secret) for scope in Scope
    }
    assert {name for name, one in OPERATIONS.items() if not one.scope} == {
        "get_checkpoint",
        "list_letters",
        "get_letter",
        "verify",
    }
    for one in (one for one in OPERATIONS.values() if one.scope):
        assert one.scope.endswith(":read") == (one.method == "GET")
        by_cookie = signed_in.open(address(one), method=one.method)
        assert (by_cookie.status_code, by_cookie.www_authenticate.type) == (401, "bearer")
        assert (
            lacking[one.scope]
            .open(address(one), method=one.method)
            .json["type"]
            .endswith("#insufficient-scope")
        )


@pytest.mark.asvs("10.3.3")
def test_it_has_the_roles_of_its_seat_and_ends_with_it(empty):
    act, entry = colleague(), {"names": {"en": "Kumo"}, "category": "games"}
    api, (seat_id,) = create_api_client(empty, token(act).secret), column("SELECT id FROM seat")
    assert api.post(MEMBERS, json=entry).status_code == 201
    db.run(members.grant_roles, now(), seat_id=seat_id, roles=[Role.auditor])
    assert (api.post(MEMBERS, json=entry).status_code, api.get(MEMBERS).status_code) == (403, 200)
    db.run(members.end_seat, now(), seat_id=seat_id)
    db.run(members.add_seat, now(), person_id=act.person_id, member_id=None, roles=[Role.auditor])
    assert api.get(MEMBERS).status_code == 401


def test_it_ends_with_its_time_and_rests_with_the_account(database):
    act = colleague()
    secret = token(act).secret
    assert used(secret, days=8.9)
    with pytest.raises(InvalidTokenError):
        used(secret, days=9.1)
    with db.get_database().write.begin() as connection:
        connection.exec_driver_sql("UPDATE person SET disabled_at = created_at")
    with pytest.raises(InvalidTokenError):
        used(secret)


@pytest.mark.parametrize("kind", ["password_reset", "disabled", "factors_forgotten"])
def test_an_intruders_token_ends_for_good_when_the_account_is_taken_back(database, kind):
    act = colleague()
    stolen, of_another = token(act).secret, token().secret
    db.run(activity.record_account_event, now(), person_id=act.person_id, kind=activity.EventKind(kind))
    new = token(replace(act, at=now().at)).secret
    with pytest.raises(InvalidTokenError):
        used(stolen)
    assert db.read(tokens.has_compromised_tokens, now())
    db.run(tokens.revoke_compromised_tokens, now())
    assert not db.read(tokens.has_compromised_tokens, now())
    assert db.run(
        activity.purge_account_events, replace(now(), at=now().at + timedelta(days=2)), kept=timedelta(days=1)
    )
    with pytest.raises(InvalidTokenError):
        used(stolen)
    assert used(new)
    assert used(of_another)


def test_no_kept_answer_holds_an_erased_address(empty):
    who = {"person_id": colleague().person_id}
    (email,), (seat_id,) = column("SELECT email FROM person"), column("SELECT id FROM seat")
    for key, contact in (("theirs", email), ("other", f"x{email}")):
        entry = {"names": {"en": key}, "category": "games", "contact_email": contact}
        assert (
            create_api_client(empty).post(MEMBERS, json=entry, headers={"Idempotency-Key": key}).status_code
            == 201
        )
    db.run(members.end_seat, now(), seat_id=seat_id)
    db.run(erasure.erase_account, now(), shown=db.read(erasure.preview_erasure, now(), **who).digest, **who)
    assert column("SELECT key FROM api_answer") == ["other"]


def test_only_its_owner_and_administrators_see_and_revoke_it(database):
    owner, other, administrator = colleague(), colleague(), colleague(Role.administrator)
    made = token(owner)
    assert [len(db.read(tokens.list_tokens, one)) for one in (owner, other, administrator)] == [1, 0, 1]
    with pytest.raises(NotFound):
        db.run(tokens.revoke_token, other, token_id=made.id)
    db.run(tokens.revoke_token, administrator, token_id=made.id)
    with pytest.raises(InvalidTokenError):
        used(made.secret)
    with pytest.raises(Conflict):
        db.run(tokens.revoke_token, owner, token_id=made.id)


def test_what_is_not_made(database):
    act = colleague()
    for wrong in (
        {"name": " "},
        {"name": "x" * 201},
        {"valid_for": timedelta(0)},
        {"valid_for": timedelta(days=367)},
        {"scopes": []},
    ):
        with pytest.raises(ValidationError):
            token(act, **wrong)
    with pytest.raises(Forbidden):
        token(make_act(*MEMBER_ROLES, member_id="m"))
    for_the_log = replace(
        act,
        proof=StepUpProof(
            Permission.token_manage, step_up_binding_with_input(step_up_binding("new"), ["log:read"]), act.at
        ),
    )
    assert token(for_the_log, scopes=[Scope.log_read])
    with pytest.raises(StepUpRequiredError):
        token(for_the_log)


def test_the_last_use_is_noted_once_a_minute(portal):
    made, query = token(), "SELECT last_used_at FROM api_token"
    api = create_api_client(portal, made.secret)
    assert column(query) == [None]
    api.get(MEMBERS)
    first = column(query)
    api.get(MEMBERS)
    assert column(query) == first != [None]
    assert not used(made.secret, seconds=61).is_noted


def test_wrong_tokens_wait_and_right_ones_do_not(portal, api):
    assert {create_api_client(portal, "rensho_x").get(MEMBERS).status_code for _ in range(23)} == {401, 429}
    assert api.get(MEMBERS).status_code == 200


# --- OAuth ----------------------------------------------------------------------------------------


def granted(app, client_id: str, secret: str, **form: str):
    return app.test_client().post(
        "/api/oauth/token", auth=(client_id, secret), data={"grant_type": "client_credentials"} | form
    )


@pytest.mark.asvs("10.4.9")
def test_an_access_token_is_narrow_short_and_ends_with_its_client(empty):
    made = token(client=True)
    answer = granted(empty, made.id, made.secret, scope="members:read")
    assert (answer.json["expires_in"], answer.headers["Cache-Control"]) == (3600, "no-store")
    api = create_api_client(empty, answer.json["access_token"])
    assert (api.get(MEMBERS).status_code, api.get("/api/v1/campaigns").status_code) == (200, 403)
    with pytest.raises(InvalidTokenError):
        used(answer.json["access_token"], minutes=61)
    db.run(tokens.revoke_token, now(), token_id=made.id)
    assert api.get(MEMBERS).status_code == granted(empty, made.id, made.secret).status_code == 401


@pytest.mark.asvs("10.3.1", "10.4.4", "10.4.10", "10.4.11")
def test_what_gets_no_access_token(portal):
    made, bearer = token(client=True, scopes=[Scope.members_read]), token()
    access = granted(portal, made.id, made.secret).json["access_token"]
    for pair in (
        (made.id, "x"),
        (made.id, ""),
        (bearer.id, made.secret),
        (bearer.id, bearer.secret),
        (made.id, access),
    ):
        assert granted(portal, *pair).json["error"] == "invalid_client"
    assert granted(portal, made.id, made.secret, scope="members:write").json["error"] == "invalid_scope"
    for grant in ("password", "authorization_code", "refresh_token", '"連署'):
        assert granted(portal, made.id, made.secret, grant_type=grant).status_code == 400
    odd = {"headers": {"Authorization": "Basic //4="}, "data": {"grant_type": "client_credentials"}}
    assert portal.test_client().post("/api/oauth/token", **odd).status_code == 400
    assert create_api_client(portal, made.secret).get(MEMBERS).status_code == 401


@pytest.mark.asvs("11.4.3")
def test_no_secret_is_in_the_database_or_the_log(portal, caplog):
    made = token(client=True)
    with caplog.at_level(logging.DEBUG):
        secrets = token().secret, made.secret, granted(portal, made.id, made.secret).json["access_token"]
    with db.get_database().read.connect() as connection:
        rows = [
            tuple(row) for one in db.Base.metadata.tables.values() for row in connection.execute(one.select())
        ]
    everything = repr(rows) + caplog.text
    assert made.id in everything
    assert not any(one.removeprefix(tokens.TOKEN_PREFIX) in everything for one in secrets)


def test_migrating_down_and_up_lets_no_token_do_more(tmp_path):
    database = db.Database(f"sqlite:///{tmp_path / 'migrated.db'}")
    db.set_database(database)
    try:
        db.run_migrations(database)
        reading = {Scope.campaigns_read, Scope.members_read}
        as_before, narrow = token(scopes=reading), token(scopes=[Scope.log_read])
        db.run_migrations(database, "0036", down=True)
        db.run_migrations(database)
        assert used(as_before.secret).scopes == reading
        with pytest.raises(InvalidTokenError):
            used(narrow.secret)
    finally:
        db.set_database(None)
        database.dispose()
