"""The API: what anyone may read, how it refuses, and the pages about it."""

import pytest
from flask import Flask

from portal import db
from portal.api.auth import tokens
from portal.core.digest import digest_bytes
from tests.application.small_app import client_with_new_seat, submit
from tests.correspondence.conftest import (
    PROJECTION,
    SEALED,
    CorrespondenceFixture,
    create_correspondence_fixture,
)
from tests.correspondence.test_views import publish


@pytest.fixture
def out(app: Flask) -> CorrespondenceFixture:
    return create_correspondence_fixture()


def test_published_letters(app: Flask, out: CorrespondenceFixture) -> None:
    client = app.test_client()
    assert client.get("/api/v1/letters").json == {"items": [], "next_cursor": None}
    assert client.get("/api/v1/letters/ABC-2026-0001").status_code == 404
    publish(app, out)
    (letter,) = client.get("/api/v1/letters").json["items"]
    assert (letter["reference"], letter["members"], letter["state"]) == ("ABC-2026-0001", 36, "published")
    whole = client.get("/api/v1/letters/ABC-2026-0001").json
    assert whole["record"] == PROJECTION
    assert list(whole["editions"]) == ["public"]
    assert whole["published_at"] == "2026-12-01T00:00:00Z"


def test_verify(app: Flask, out: CorrespondenceFixture) -> None:
    client = app.test_client()
    digest = digest_bytes(SEALED["addressee"])
    unknown = client.post("/api/v1/verify", json={"sha256": "ab" * 32}).json
    assert (unknown["registered"], unknown["reference"]) == (False, None)
    for given in (digest, digest.removeprefix("sha256:"), digest.removeprefix("sha256:").upper()):
        answer = client.post("/api/v1/verify", json={"sha256": given}).json
        assert answer.pop("since")["members_now"] == 36
        assert answer == {
            "sha256": digest, "registered": True, "reference": "ABC-2026-0001", "edition": "addressee", "state": "sealed",
            "reason": None, "successor": None, "withdrawn_since": {"total": 0, "named": []},
        }  # fmt: skip


def test_verify_wants_a_digest(app: Flask) -> None:
    for body in ({}, {"sha256": 5}, {"sha256": "ab"}, {"sha256": "zz" * 32}, {"sha256": None}):
        answer = app.test_client().post("/api/v1/verify", json=body)
        assert (answer.status_code, answer.json["problems"][0]["where"]) == (400, "sha256")


@pytest.mark.asvs("16.5.1")
def test_errors_are_problems(app: Flask) -> None:
    client = app.test_client()
    for method, address, status in (
        ("get", "/api/v1/nothing", 404),
        ("post", "/api/v1/letters", 405),
        ("get", "/api/v1/log/checkpoint", 404),
    ):
        answer = getattr(client, method)(address)
        assert (answer.status_code, answer.mimetype) == (status, "application/problem+json")
        assert answer.json["status"] == status


def test_the_page_lists_what_there_is(app: Flask) -> None:
    listed = app.test_client().get("/api/docs").text
    rules = [rule for rule in app.url_map.iter_rules() if rule.rule.startswith("/api/v1/")]
    for rule in rules:
        assert rule.rule.removeprefix("/api/v1").replace("<", "{").replace(">", "}") in listed


# --- the staff's pages ----------------------------------------------------------------------------


def test_making_and_revoking_a_token(app: Flask, out: CorrespondenceFixture) -> None:
    admin, stranger = client_with_new_seat(app, out.staff), app.test_client()
    made = submit(admin, "/api/tokens", name="statistics", days="30", scopes="members:read")
    assert made.status_code == 200
    token = made.text.partition("rensho_")[2].partition("<")[0]
    headers = {"Authorization": f"Bearer rensho_{token}"}
    assert stranger.get("/api/v1/members", headers=headers).status_code == 200
    assert f"rensho_{token}" not in admin.get("/api/tokens").text  # shown once
    (view,) = db.read(tokens.list_tokens, out.staff)
    assert submit(admin, f"/api/tokens/{view.id}/revoke", on="/api/tokens").status_code == 303
    assert stranger.get("/api/v1/members", headers=headers).status_code == 401
    assert submit(admin, "/api/tokens", name="", days="30").status_code == 422
    assert submit(admin, "/api/tokens", name="x", days="999").status_code == 422


def test_registering_a_webhook(app: Flask, out: CorrespondenceFixture) -> None:
    admin = client_with_new_seat(app, out.staff)
    made = submit(
        admin, "/api/webhooks", url="https://hooks.example/rensho", kinds="letters:letter:\nsignoffs:"
    )
    assert made.status_code == 200
    assert "whsec_" in made.text
    listed = admin.get("/api/webhooks").text
    assert "whsec_" not in listed
    assert "https://hooks.example/rensho" in listed
    for url in ("http://hooks.example/", "http://127.0.0.1/", "file:///etc/passwd", ""):
        assert submit(admin, "/api/webhooks", url=url).status_code == 422
    from portal.api.webhooks import service as webhooks

    (endpoint,) = db.read(webhooks.list_endpoints, out.staff)
    assert endpoint.kinds == ("letters:letter:", "signoffs:")
    page = f"/api/webhooks/{endpoint.id}"
    assert "whsec_" in submit(admin, page).text
    assert "whsec_" not in admin.get(page).text
    assert submit(admin, f"{page}/replay", on=page).location == page
    assert submit(admin, f"/api/webhooks/{endpoint.id}/disable", on="/api/webhooks").status_code == 303


@pytest.mark.asvs("2.4.1")
def test_verifying_is_throttled_as_on_the_page(app: Flask, out: CorrespondenceFixture) -> None:
    client = app.test_client()
    answers = [client.post("/api/v1/verify", json={"sha256": "ab" * 32}).status_code for _ in range(61)]
    assert answers[:60] == [200] * 60
    refused = client.post("/api/v1/verify", json={"sha256": "ab" * 32})
    assert refused.status_code == 429
    assert refused.mimetype == "application/problem+json"


@pytest.mark.parametrize("address", ["/api/tokens", "/api/webhooks"])
def test_members_do_not_see_the_staffs_pages(app: Flask, out: CorrespondenceFixture, address: str) -> None:
    refused = client_with_new_seat(app, out.one).get(address)
    assert (refused.status_code, refused.mimetype) == (403, "text/html")
    assert app.test_client().get(address).status_code == 303
