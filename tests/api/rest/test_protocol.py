"""Behaviour common to all API operations: pagination, ETags, idempotency and error messages."""

import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest

from portal import db
from portal.api.rest import idempotency
from portal.api.rest.schemas import IfMatch
from portal.api.v1 import OPERATIONS
from portal.core.actor import system_actor
from portal.members.registry import service as registry
from tests.api.scenario import brief, create_api_client, list_path_values, operation_path, token
from tests.support.actors import system_now
from tests.support.rows import query_column

MEMBERS, CAMPAIGNS = "/api/v1/members", "/api/v1/campaigns"
MEMBER = {"names": {"en": "Kumo Lanterns"}, "category": "games"}
CAMPAIGN = {"title": {"en": "Again"}, "addressee": {"names": {"en": "Prompt Pictures"}}}


def fetch_all_pages(api, path: str, limit: int) -> list:
    items, cursor = [], ""
    while cursor is not None:
        page = api.get(path, query_string={"limit": limit, "cursor": cursor}).json
        assert len(page["items"]) <= limit
        items, cursor = items + page["items"], page["next_cursor"]
    return items


@pytest.mark.integration
@pytest.mark.both_databases
def test_get_operations_succeed_paginate_consistently_and_404_on_unknown_id(api):
    for operation in (operation for operation in OPERATIONS.values() if operation.method == "GET"):
        path = operation_path(operation)
        expected = 404 if path.endswith("/pdf") else 200  # The fixture's letters are typed.
        assert api.get(path).status_code == expected, operation.name
        if operation.paging:
            items = fetch_all_pages(api, path, 500)
            assert fetch_all_pages(api, path, max(1, len(items) // 3)) == items, operation.name
        if operation.parts:
            assert (
                api.get(
                    path.replace(list_path_values()[next(iter(operation.parts))][0], "0" * 32)
                ).status_code
                == 404
            ), operation.name


@pytest.mark.both_databases
def test_log_cursor_returns_every_entry_without_gaps(api):
    positions = [entry["position"] for entry in fetch_all_pages(api, "/api/v1/log/entries", 70)]
    assert positions == list(range(*query_column("SELECT size FROM log_head")))
    next_page = f"/api/v1/log/entries?cursor={positions[-1]}"
    assert api.get(next_page).json == {"items": [], "next_cursor": None}
    api.post(MEMBERS, json=MEMBER)
    assert [entry["kind"] for entry in api.get(next_page).json["items"]] == [
        "members:member:entered",
        "api:token:used",
    ]


@pytest.mark.both_databases
def test_every_edit_requires_the_current_etag(api):
    bodies = {
        "edit_member": MEMBER,
        "edit_campaign": CAMPAIGN | {"is_same_recipient": True},
        "edit_text": {"texts": {"en": "Anew"}},
        "extend_round": {
            "deadline": (system_now().at + timedelta(days=9)).isoformat(),
            "reason": "Holidays.",
        },
        "edit_exhibit": {"title": {"en": "Corrected"}},
    }
    for operation in (operation for operation in OPERATIONS.values() if operation.method in {"PUT", "PATCH"}):
        path = "/api/v1" + operation.path.format(
            **{part: values[-1] for part, values in list_path_values().items()}
        )
        etag, request = (
            api.get(path).headers["ETag"],
            {"method": operation.method, "json": bodies[operation.name]},
        )
        assert api.get(path, headers={"If-None-Match": etag}).status_code == 304
        assert api.open(path, **request).status_code == 428
        first, second = (api.open(path, headers={"If-Match": etag}, **request) for _ in range(2))
        assert (first.status_code, second.status_code) == (200, 412), operation.name
        assert api.get(path).headers["ETag"] == first.headers["ETag"] != etag


def send_concurrently(monkeypatch, owner, name: str, send) -> list:
    """Send two requests that both pause after the function *name*, so that they overlap unless locked."""
    original = getattr(owner, name)
    with monkeypatch.context() as patch, ThreadPoolExecutor(2) as pool:
        patch.setattr(owner, name, lambda *a, **kw: (original(*a, **kw), time.sleep(0.15))[0])
        return list(pool.map(send, range(2)))


@pytest.mark.variation
@pytest.mark.parametrize(
    ("path", "body", "field"), [(MEMBERS, MEMBER, "names"), (CAMPAIGNS, CAMPAIGN, "title")]
)
@pytest.mark.both_databases
def test_only_one_of_two_concurrent_edits_succeeds(empty_app, monkeypatch, path, body, field):
    secret = token().secret
    created = create_api_client(empty_app, secret).post(path, json=body)

    def send(number):
        changed = body | {field: {"en": f"Name {number}"}}
        return create_api_client(empty_app, secret).put(
            created.location, json=changed, headers={"If-Match": created.headers["ETag"]}
        )

    assert sorted(
        response.status_code for response in send_concurrently(monkeypatch, IfMatch, "require", send)
    ) == [200, 412]


@pytest.mark.variation
@pytest.mark.both_databases
def test_concurrent_posts_with_same_idempotency_key_create_one_member(empty_app, monkeypatch):
    secret = token().secret

    def send(_number):
        return create_api_client(empty_app, secret).post(
            MEMBERS, json=MEMBER, headers={"Idempotency-Key": "one"}
        )

    responses = send_concurrently(monkeypatch, registry, "create_member", send)
    assert {(response.status_code, response.json["id"]) for response in responses} == {
        (201, *query_column("SELECT id FROM member"))
    }
    assert {response.headers.get("Idempotent-Replayed") for response in responses} == {None, "true"}


@pytest.mark.variation
@pytest.mark.both_databases
def test_concurrent_edits_with_same_idempotency_key_both_return_200(empty_app, monkeypatch):
    secret = token().secret
    created = create_api_client(empty_app, secret).post(MEMBERS, json=MEMBER)
    request = {
        "json": MEMBER | {"weight": 2},
        "headers": {"Idempotency-Key": "one", "If-Match": created.headers["ETag"]},
    }
    responses = send_concurrently(
        monkeypatch,
        IfMatch,
        "require",
        lambda _: create_api_client(empty_app, secret).put(created.location, **request),
    )
    assert [response.status_code for response in responses] == [200, 200]


@pytest.mark.variation
@pytest.mark.both_databases
def test_idempotency_key_is_bound_to_token_and_request_for_one_day(api_app, api):
    key = {"Idempotency-Key": "one"}
    assert api.post(MEMBERS, json=MEMBER | {"lei": "x"}, headers=key).status_code == 422  # key stays unused
    first = api.post(MEMBERS, json=MEMBER, headers=key).json["id"]
    assert (
        api.post(MEMBERS, json=MEMBER | {"weight": 2}, headers=key).json["problems"][0]["where"]
        == "Idempotency-Key"
    )
    assert create_api_client(api_app).post(MEMBERS, json=MEMBER, headers=key).json["id"] != first
    for hours, is_retained in ((23, True), (25, False)):
        later = system_actor(system_now().at + timedelta(hours=hours))
        assert db.read(idempotency.has_expired_responses, later) != is_retained
        db.run(idempotency.delete_expired_responses, later)
        assert (api.post(MEMBERS, json=MEMBER, headers=key).json["id"] == first) == is_retained


def test_validation_errors_name_the_field_in_the_callers_language(api):
    rounds_path = operation_path(OPERATIONS["open_round"])
    for path, body, status, where in (
        (MEMBERS, MEMBER | {"wieght": 2}, 400, "wieght"),
        (MEMBERS, MEMBER | {"weight": "2"}, 400, "weight"),
        (MEMBERS, MEMBER | {"corporate_number": "1"}, 422, "corporate_number"),
        (CAMPAIGNS, CAMPAIGN | {"title": {"en": "a\0"}}, 422, "title.en"),
        (rounds_path, {"rule": "1", "deadline": "2030-01-01T00:00:00"}, 400, "deadline"),
        (rounds_path, {"rule": "1", "deadline": "0001-01-01T00:00:00+09:00"}, 422, "deadline"),
        ("/api/v1/registry/difference", {"file": {"name": "a", "content": "連"}}, 422, "content"),
    ):
        response = api.post(path, json=body, headers={"Accept-Language": "ja"})
        (problem,) = response.json["problems"]
        assert (response.status_code, problem["where"], problem["what"][-1]) == (status, where, "。")
    assert api.post(MEMBERS, data="a=b").status_code == 415
    assert set(api.delete(MEMBERS).allow) == {"GET", "HEAD", "OPTIONS", "POST"}


@pytest.mark.integration
def test_opening_vote_on_outdated_revision_is_rejected(api):
    draft = api.post(operation_path(OPERATIONS["create_draft"]), json={"brief": brief()}).location
    copy, round_ids = api.get(f"{draft}/text").json, list_path_values()["round_id"]
    old = api.post(f"{draft}/revisions", json={"versions": copy["versions"], "note": "One."}).location
    texts = {"en": copy["texts"]["en"].replace("Yet in", "Yet, in")}
    copy = api.put(f"{draft}/text", json={"texts": texts}, headers={"If-Match": "*"}).json
    api.post(f"{draft}/revisions", json={"versions": copy["versions"], "note": "Two."})
    response = api.post(
        f"{old}/rounds", json={"rule": "1", "deadline": (system_now().at + timedelta(days=3)).isoformat()}
    )
    assert "only open a vote on the latest revision" in response.json["title"]
    assert list_path_values()["round_id"] == round_ids


def test_invitation_can_be_resent_and_deleted(api):
    path = operation_path(OPERATIONS["get_invitation"])
    before = api.get(path).json
    assert api.post(f"{path}/resend").json["expires_at"] > before["expires_at"]
    assert [api.delete(path).status_code, api.get(path).status_code] == [204, 404]
    assert api.get(f"{MEMBERS}/{before['member_id']}/invitations").json["items"] == []


@pytest.mark.variation
def test_api_can_cancel_vote_and_return_submission(api):
    path, body = f"/api/v1/rounds/{list_path_values()['round_id'][-1]}", {"reason": "A year is missing."}
    assert api.post(f"{path}/cancel", json=body).json["close_reason"] == body["reason"]
    assert api.post(operation_path(OPERATIONS["return_submission"]), json=body).json["state"] == "returned"


@pytest.mark.variation
def test_campaign_stage_can_advance_but_not_go_back(api):
    path = f"/api/v1/campaigns/{list_path_values()['campaign_id'][0]}/stage"
    assert api.post(path, json={"stage": "settlement", "reason": "Agreed."}).json["stage"] == "settlement"
    assert api.post(path, json={"stage": "outreach"}).status_code == 409
