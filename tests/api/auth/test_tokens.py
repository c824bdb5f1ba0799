"""API tokens and OAuth clients: hashed, tied to one seat, limited by scopes, and never valid for step-up."""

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
from portal.members.seats.service import add_seat, end_seat, grant_roles
from portal.privacy import erasure
from tests.api.scenario import create_api_client, create_user, operation_path, token
from tests.support.actors import make_actor, system_now
from tests.support.app import client_of
from tests.support.rows import query_column

MEMBERS = "/api/v1/members"


def authenticate(secret: str, **later: float) -> tokens.ApiCaller:
    return db.read(tokens.resolve_caller, make_actor(at=system_now().at + timedelta(**later)), secret=secret)


def test_token_cannot_use_permissions_that_require_step_up(database):
    actor = authenticate(token(create_user(*STAFF_ROLES)).secret).actor
    require_permission(actor, Permission.member_edit)
    for permission in (candidate for candidate, rule in POLICY.items() if rule.proof):
        with pytest.raises((Forbidden, StepUpRequiredError)):
            require_permission(actor, permission)


@pytest.mark.integration
@pytest.mark.asvs("10.3.2")
def test_scoped_operations_reject_cookies_and_tokens_without_the_scope(api_app):
    actor = create_user()
    signed_in = client_of(api_app, actor)
    clients_without_scope = {
        scope: create_api_client(api_app, token(actor, scopes=set(Scope) - {scope}).secret) for scope in Scope
    }
    assert {name for name, operation in OPERATIONS.items() if not operation.scope} == {
        "get_checkpoint",
        "list_letters",
        "get_letter",
        "verify",
    }
    for operation in (operation for operation in OPERATIONS.values() if operation.scope):
        assert operation.scope.endswith(":read") == (operation.method == "GET")
        by_cookie = signed_in.open(operation_path(operation), method=operation.method)
        assert (by_cookie.status_code, by_cookie.www_authenticate.type) == (401, "bearer")
        assert (
            clients_without_scope[operation.scope]
            .open(operation_path(operation), method=operation.method)
            .json["type"]
            .endswith("#insufficient-scope")
        )


@pytest.mark.asvs("10.3.3")
def test_token_follows_seat_roles_and_is_invalid_once_seat_ends(empty_app):
    actor, entry = create_user(), {"names": {"en": "Kumo"}, "category": "games"}
    api, (seat_id,) = create_api_client(empty_app, token(actor).secret), query_column("SELECT id FROM seat")
    assert api.post(MEMBERS, json=entry).status_code == 201
    db.run(grant_roles, system_now(), seat_id=seat_id, roles=[Role.auditor])
    assert (api.post(MEMBERS, json=entry).status_code, api.get(MEMBERS).status_code) == (403, 200)
    db.run(end_seat, system_now(), seat_id=seat_id)
    db.run(add_seat, system_now(), person_id=actor.person_id, member_id=None, roles=[Role.auditor])
    assert api.get(MEMBERS).status_code == 401


def test_token_is_invalid_after_expiry_or_while_account_is_disabled(database):
    actor = create_user()
    secret = token(actor).secret
    assert authenticate(secret, days=8.9)
    with pytest.raises(InvalidTokenError):
        authenticate(secret, days=9.1)
    with db.get_database().write.begin() as connection:
        connection.exec_driver_sql("UPDATE person SET disabled_at = created_at")
    with pytest.raises(InvalidTokenError):
        authenticate(secret)


@pytest.mark.parametrize("kind", ["password_reset", "disabled", "factors_forgotten"])
def test_account_recovery_permanently_revokes_earlier_tokens(database, kind):
    actor = create_user()
    stolen, unrelated = token(actor).secret, token().secret
    db.run(
        activity.record_account_event, system_now(), person_id=actor.person_id, kind=activity.EventKind(kind)
    )
    new_secret = token(replace(actor, at=system_now().at)).secret
    with pytest.raises(InvalidTokenError):
        authenticate(stolen)
    assert db.read(tokens.has_compromised_tokens, system_now())
    db.run(tokens.revoke_compromised_tokens, system_now())
    assert not db.read(tokens.has_compromised_tokens, system_now())
    assert db.run(
        activity.purge_account_events,
        replace(system_now(), at=system_now().at + timedelta(days=2)),
        retention=timedelta(days=1),
    )
    with pytest.raises(InvalidTokenError):
        authenticate(stolen)
    assert authenticate(new_secret)
    assert authenticate(unrelated)


@pytest.mark.variation
def test_erasure_deletes_idempotent_responses_containing_the_email(empty_app):
    target = {"person_id": create_user().person_id}
    (email,), (seat_id,) = query_column("SELECT email FROM person"), query_column("SELECT id FROM seat")
    for key, contact in (("theirs", email), ("other", f"x{email}")):
        entry = {"names": {"en": key}, "category": "games", "contact_email": contact}
        assert (
            create_api_client(empty_app)
            .post(MEMBERS, json=entry, headers={"Idempotency-Key": key})
            .status_code
            == 201
        )
    db.run(end_seat, system_now(), seat_id=seat_id)
    db.run(
        erasure.erase_account,
        system_now(),
        expected_digest=db.read(erasure.preview_erasure, system_now(), **target).digest,
        **target,
    )
    assert query_column("SELECT key FROM api_answer") == ["other"]


def test_only_owner_and_administrators_can_list_and_revoke_token(database):
    owner, other, administrator = create_user(), create_user(), create_user(Role.administrator)
    created = token(owner)
    assert [len(db.read(tokens.list_tokens, actor)) for actor in (owner, other, administrator)] == [1, 0, 1]
    with pytest.raises(NotFound):
        db.run(tokens.revoke_token, other, token_id=created.id)
    db.run(tokens.revoke_token, administrator, token_id=created.id)
    with pytest.raises(InvalidTokenError):
        authenticate(created.secret)
    with pytest.raises(Conflict):
        db.run(tokens.revoke_token, owner, token_id=created.id)


def test_token_creation_rejects_invalid_input_members_and_wrong_step_up(database):
    actor = create_user()
    for invalid in (
        {"name": " "},
        {"name": "x" * 201},
        {"valid_for": timedelta(0)},
        {"valid_for": timedelta(days=367)},
        {"scopes": []},
    ):
        with pytest.raises(ValidationError):
            token(actor, **invalid)
    with pytest.raises(Forbidden):
        token(make_actor(*MEMBER_ROLES, member_id="m"))
    log_scope_actor = replace(
        actor,
        proof=StepUpProof(
            Permission.token_manage,
            step_up_binding_with_input(step_up_binding("new"), ["log:read"]),
            actor.at,
        ),
    )
    assert token(log_scope_actor, scopes=[Scope.log_read])
    with pytest.raises(StepUpRequiredError):
        token(log_scope_actor)


@pytest.mark.variation
def test_token_last_use_is_recorded_at_most_once_a_minute(api_app):
    created, query = token(), "SELECT last_used_at FROM api_token"
    api = create_api_client(api_app, created.secret)
    assert query_column(query) == [None]
    api.get(MEMBERS)
    first = query_column(query)
    api.get(MEMBERS)
    assert query_column(query) == first != [None]
    assert not authenticate(created.secret, seconds=61).is_noted


@pytest.mark.variation
def test_invalid_tokens_are_rate_limited_without_blocking_valid_ones(api_app, api):
    assert {create_api_client(api_app, "rensho_x").get(MEMBERS).status_code for _ in range(23)} == {401, 429}
    assert api.get(MEMBERS).status_code == 200


# --- OAuth ----------------------------------------------------------------------------------------


def request_access_token(app, client_id: str, secret: str, **form: str):
    return app.test_client().post(
        "/api/oauth/token", auth=(client_id, secret), data={"grant_type": "client_credentials"} | form
    )


@pytest.mark.asvs("10.4.9")
def test_access_token_is_scoped_expires_and_is_revoked_with_client(empty_app):
    created = token(client=True)
    response = request_access_token(empty_app, created.id, created.secret, scope="members:read")
    assert (response.json["expires_in"], response.headers["Cache-Control"]) == (3600, "no-store")
    api = create_api_client(empty_app, response.json["access_token"])
    assert (api.get(MEMBERS).status_code, api.get("/api/v1/campaigns").status_code) == (200, 403)
    with pytest.raises(InvalidTokenError):
        authenticate(response.json["access_token"], minutes=61)
    db.run(tokens.revoke_token, system_now(), token_id=created.id)
    assert (
        api.get(MEMBERS).status_code
        == request_access_token(empty_app, created.id, created.secret).status_code
        == 401
    )


@pytest.mark.asvs("10.3.1", "10.4.4", "10.4.10", "10.4.11")
def test_oauth_endpoint_rejects_bad_credentials_scopes_and_grant_types(api_app):
    created, bearer = token(client=True, scopes=[Scope.members_read]), token()
    access = request_access_token(api_app, created.id, created.secret).json["access_token"]
    for pair in (
        (created.id, "x"),
        (created.id, ""),
        (bearer.id, created.secret),
        (bearer.id, bearer.secret),
        (created.id, access),
    ):
        assert request_access_token(api_app, *pair).json["error"] == "invalid_client"
    assert (
        request_access_token(api_app, created.id, created.secret, scope="members:write").json["error"]
        == "invalid_scope"
    )
    for grant in ("password", "authorization_code", "refresh_token", '"連署'):
        assert request_access_token(api_app, created.id, created.secret, grant_type=grant).status_code == 400
    malformed = {"headers": {"Authorization": "Basic //4="}, "data": {"grant_type": "client_credentials"}}
    assert api_app.test_client().post("/api/oauth/token", **malformed).status_code == 401
    assert create_api_client(api_app, created.secret).get(MEMBERS).status_code == 401


@pytest.mark.variation
@pytest.mark.asvs("11.4.3")
def test_token_secrets_are_absent_from_database_and_log(api_app, caplog):
    created = token(client=True)
    with caplog.at_level(logging.DEBUG):
        secrets = (
            token().secret,
            created.secret,
            request_access_token(api_app, created.id, created.secret).json["access_token"],
        )
    with db.get_database().read.connect() as connection:
        rows = [
            tuple(row)
            for table in db.Base.metadata.tables.values()
            for row in connection.execute(table.select())
        ]
    stored_text = repr(rows) + caplog.text
    assert created.id in stored_text
    assert not any(secret.removeprefix(tokens.TOKEN_PREFIX) in stored_text for secret in secrets)


@pytest.mark.integration
def test_downgrade_and_upgrade_does_not_widen_token_scopes(tmp_path):
    database = db.Database(f"sqlite:///{tmp_path / 'migrated.db'}")
    db.set_database(database)
    try:
        db.run_migrations(database)
        read_scopes = {Scope.campaigns_read, Scope.members_read}
        read_token, log_token = token(scopes=read_scopes), token(scopes=[Scope.log_read])
        db.run_migrations(database, "0036", down=True)
        db.run_migrations(database)
        assert authenticate(read_token.secret).scopes == read_scopes
        with pytest.raises(InvalidTokenError):
            authenticate(log_token.secret)
    finally:
        db.set_database(None)
        database.dispose()
