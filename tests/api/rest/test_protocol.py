"""What holds for all operations: pages, versions, repetitions, sentences for what is wrong."""

import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest

from portal import db
from portal.api.rest import idempotency
from portal.api.rest.schemas import IfMatch
from portal.api.v1 import OPERATIONS
from portal.core.actor import system_actor
from portal.members import service as members
from tests.api.scenario import address, brief, column, create_api_client, list_path_values, now, token

MEMBERS, CAMPAIGNS = "/api/v1/members", "/api/v1/campaigns"
MEMBER = {"names": {"en": "Kumo Lanterns"}, "category": "games"}
CAMPAIGN = {"title": {"en": "Again"}, "addressee": {"names": {"en": "Prompt Pictures"}}}


def walked(api, path: str, limit: int) -> list:
    items, cursor = [], ""
    while cursor is not None:
        page = api.get(path, query_string={"limit": limit, "cursor": cursor}).json
        assert len(page["items"]) <= limit
        items, cursor = items + page["items"], page["next_cursor"]
    return items


def test_everything_is_read_and_lists_are_the_same_in_any_pages(api):
    for one in (one for one in OPERATIONS.values() if one.method == "GET"):
        path = address(one)
        assert api.get(path).status_code == 200, one.name
        if one.paging:
            whole = walked(api, path, 500)
            assert walked(api, path, max(1, len(whole) // 3)) == whole, one.name
        if one.parts:
            assert (
                api.get(path.replace(list_path_values()[next(iter(one.parts))][0], "0" * 32)).status_code
                == 404
            ), one.name


def test_the_log_is_followed_without_gaps(api):
    seen = [one["position"] for one in walked(api, "/api/v1/log/entries", 70)]
    assert seen == list(range(*column("SELECT size FROM log_head")))
    following = f"/api/v1/log/entries?cursor={seen[-1]}"
    assert api.get(following).json == {"items": [], "next_cursor": None}
    api.post(MEMBERS, json=MEMBER)
    assert [one["kind"] for one in api.get(following).json["items"]] == [
        "members:member:entered",
        "api:token:used",
    ]


def test_every_edit_needs_the_version_that_was_read(api):
    bodies = {
        "edit_member": MEMBER, "edit_campaign": CAMPAIGN, "edit_text": {"texts": {"en": "Anew"}},
        "extend_round": {"deadline": (now().at + timedelta(days=9)).isoformat(), "reason": "Holidays."},
        "edit_exhibit": {"title": {"en": "Corrected"}},
    }  # fmt: skip
    for one in (one for one in OPERATIONS.values() if one.method in {"PUT", "PATCH"}):
        path = "/api/v1" + one.path.format(**{part: some[-1] for part, some in list_path_values().items()})
        tag, request = api.get(path).headers["ETag"], {"method": one.method, "json": bodies[one.name]}
        assert api.get(path, headers={"If-None-Match": tag}).status_code == 304
        assert api.open(path, **request).status_code == 428
        first, second = (api.open(path, headers={"If-Match": tag}, **request) for _ in range(2))
        assert (first.status_code, second.status_code) == (200, 412), one.name
        assert api.get(path).headers["ETag"] == first.headers["ETag"] != tag


def at_once(monkeypatch, owner, name: str, send) -> list:
    """Two requests, each of which lingers behind the function *name*: without a lock both are there together."""
    quick = getattr(owner, name)
    with monkeypatch.context() as patch, ThreadPoolExecutor(2) as pool:
        patch.setattr(owner, name, lambda *a, **kw: (quick(*a, **kw), time.sleep(0.15))[0])
        return list(pool.map(send, range(2)))


@pytest.mark.parametrize(
    ("path", "body", "field"), [(MEMBERS, MEMBER, "names"), (CAMPAIGNS, CAMPAIGN, "title")]
)
def test_of_two_edits_at_once_one_is_taken(empty, monkeypatch, path, body, field):
    secret = token().secret
    made = create_api_client(empty, secret).post(path, json=body)

    def send(number):
        changed = body | {field: {"en": f"Name {number}"}}
        return create_api_client(empty, secret).put(
            made.location, json=changed, headers={"If-Match": made.headers["ETag"]}
        )

    assert sorted(one.status_code for one in at_once(monkeypatch, IfMatch, "require", send)) == [200, 412]


def test_a_request_sent_twice_at_once_is_done_once(empty, monkeypatch):
    secret = token().secret

    def send(_number):
        return create_api_client(empty, secret).post(MEMBERS, json=MEMBER, headers={"Idempotency-Key": "one"})

    answers = at_once(monkeypatch, members, "create_member", send)
    assert {(one.status_code, one.json["id"]) for one in answers} == {(201, *column("SELECT id FROM member"))}
    assert {one.headers.get("Idempotent-Replayed") for one in answers} == {None, "true"}


def test_an_edit_sent_twice_at_once_gets_its_answer_twice(empty, monkeypatch):
    secret = token().secret
    made = create_api_client(empty, secret).post(MEMBERS, json=MEMBER)
    request = {
        "json": MEMBER | {"weight": 2},
        "headers": {"Idempotency-Key": "one", "If-Match": made.headers["ETag"]},
    }
    answers = at_once(
        monkeypatch,
        IfMatch,
        "require",
        lambda _: create_api_client(empty, secret).put(made.location, **request),
    )
    assert [one.status_code for one in answers] == [200, 200]


def test_a_key_is_of_one_token_one_request_and_one_day(portal, api):
    key = {"Idempotency-Key": "one"}
    assert api.post(MEMBERS, json=MEMBER | {"lei": "x"}, headers=key).status_code == 422  # does not use it up
    first = api.post(MEMBERS, json=MEMBER, headers=key).json["id"]
    assert (
        api.post(MEMBERS, json=MEMBER | {"weight": 2}, headers=key).json["problems"][0]["where"]
        == "Idempotency-Key"
    )
    assert create_api_client(portal).post(MEMBERS, json=MEMBER, headers=key).json["id"] != first
    for hours, is_kept in ((23, True), (25, False)):
        later = system_actor(now().at + timedelta(hours=hours))
        assert db.read(idempotency.has_expired_responses, later) != is_kept
        db.run(idempotency.delete_expired_responses, later)
        assert (api.post(MEMBERS, json=MEMBER, headers=key).json["id"] == first) == is_kept


def test_what_is_wrong_is_said_with_its_place_in_the_callers_language(api):
    vote = address(OPERATIONS["open_round"])
    for path, body, status, where in (
        (MEMBERS, MEMBER | {"wieght": 2}, 400, "wieght"),
        (MEMBERS, MEMBER | {"weight": "2"}, 400, "weight"),
        (MEMBERS, MEMBER | {"corporate_number": "1"}, 422, "corporate_number"),
        (CAMPAIGNS, CAMPAIGN | {"title": {"en": "a\0"}}, 422, "title.en"),
        (vote, {"rule": "1", "deadline": "2030-01-01T00:00:00"}, 400, "deadline"),
        (vote, {"rule": "1", "deadline": "0001-01-01T00:00:00+09:00"}, 422, "deadline"),
        ("/api/v1/registry/difference", {"file": {"name": "a", "content": "連"}}, 422, "content"),
    ):
        answer = api.post(path, json=body, headers={"Accept-Language": "ja"})
        (problem,) = answer.json["problems"]
        assert (answer.status_code, problem["where"], problem["what"][-1]) == (status, where, "。")
    assert api.post(MEMBERS, data="a=b").status_code == 415
    assert set(api.delete(MEMBERS).allow) == {"GET", "HEAD", "OPTIONS", "POST"}


def test_only_the_revision_that_is_named_is_put_to_the_vote(api):
    draft = api.post(address(OPERATIONS["create_draft"]), json={"brief": brief()}).location
    copy, rounds = api.get(f"{draft}/text").json, list_path_values()["round_id"]
    old = api.post(f"{draft}/revisions", json={"versions": copy["versions"], "note": "One."}).location
    texts = {"en": copy["texts"]["en"].replace("Yet in", "Yet, in")}
    copy = api.put(f"{draft}/text", json={"texts": texts}, headers={"If-Match": "*"}).json
    api.post(f"{draft}/revisions", json={"versions": copy["versions"], "note": "Two."})
    answer = api.post(
        f"{old}/rounds", json={"rule": "1", "deadline": (now().at + timedelta(days=3)).isoformat()}
    )
    assert "only open a vote on the latest revision" in answer.json["title"]
    assert list_path_values()["round_id"] == rounds


def test_an_invitation_is_sent_again_and_withdrawn(api):
    path = address(OPERATIONS["get_invitation"])
    before = api.get(path).json
    assert api.post(f"{path}/resend").json["expires_at"] > before["expires_at"]
    assert [api.delete(path).status_code, api.get(path).status_code] == [204, 404]
    assert api.get(f"{MEMBERS}/{before['member_id']}/invitations").json["items"] == []


def test_a_list_is_returned_and_a_vote_cancelled(api):
    vote, why = f"/api/v1/rounds/{list_path_values()['round_id'][-1]}", {"reason": "A year is missing."}
    assert api.post(f"{vote}/cancel", json=why).json["close_reason"] == why["reason"]
    assert api.post(address(OPERATIONS["return_submission"]), json=why).json["state"] == "returned"


def test_a_campaign_goes_up_its_ladder_and_not_down(api):
    path = f"/api/v1/campaigns/{list_path_values()['campaign_id'][0]}/stage"
    assert api.post(path, json={"stage": "settlement", "reason": "Agreed."}).json["stage"] == "settlement"
    assert api.post(path, json={"stage": "outreach"}).status_code == 409
