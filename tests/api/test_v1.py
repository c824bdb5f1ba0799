"""The API's public endpoints, error responses, documentation page and management pages."""

from dataclasses import replace

import pytest
from flask import Flask

from portal import db
from portal.api.auth import tokens
from portal.core.digest import digest_bytes
from portal.members.models import Association
from portal.web.installation import SETTINGS_KEY
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.correspondence.rows import (
    PROJECTION,
    SEALED,
    CorrespondenceFixture,
    create_correspondence_fixture,
    publish,
)

pytestmark = pytest.mark.both_databases


@pytest.fixture
def issued(app: Flask) -> CorrespondenceFixture:
    return create_correspondence_fixture()


def test_public_api_returns_letters_only_after_publication(app: Flask, issued: CorrespondenceFixture) -> None:
    client = app.test_client()
    assert client.get("/api/v1/letters").json == {"items": [], "next_cursor": None}
    assert client.get("/api/v1/letters/ABC-2026-0001").status_code == 404
    publish(app, issued)
    (letter,) = client.get("/api/v1/letters").json["items"]
    assert (letter["reference"], letter["members"], letter["state"]) == ("ABC-2026-0001", 36, "published")
    detail = client.get("/api/v1/letters/ABC-2026-0001").json
    assert detail["record"] == {**PROJECTION, "edition": "public"}
    assert list(detail["editions"]) == ["public"]
    assert detail["published_at"] == "2026-12-01T00:00:00Z"


def test_verify_endpoint_looks_up_letter_by_digest(app: Flask, issued: CorrespondenceFixture) -> None:
    client = app.test_client()
    digest = digest_bytes(SEALED["addressee"])
    unknown = client.post("/api/v1/verify", json={"sha256": "ab" * 32}).json
    assert (unknown["registered"], unknown["reference"]) == (False, None)
    for spelling in (digest, digest.removeprefix("sha256:"), digest.removeprefix("sha256:").upper()):
        response = client.post("/api/v1/verify", json={"sha256": spelling}).json
        assert response.pop("since")["members_now"] == 0
        assert "upload the file at Verify" in response.pop("note")
        assert response == {
            "sha256": digest,
            "registered": True,
            "reference": "ABC-2026-0001",
            "edition": "addressee",
            "state": "sealed",
            "published": False,
            "reason": None,
            "successor": None,
            "withdrawn_since": {"total": 0, "named": []},
        }


@pytest.mark.variation
def test_verify_endpoint_rejects_malformed_digest(app: Flask) -> None:
    for body in ({}, {"sha256": 5}, {"sha256": "ab"}, {"sha256": "zz" * 32}, {"sha256": None}):
        response = app.test_client().post("/api/v1/verify", json=body)
        assert (response.status_code, response.json["problems"][0]["where"]) == (400, "sha256")


@pytest.mark.asvs("16.5.1")
def test_api_errors_are_returned_as_problem_json(app: Flask) -> None:
    client = app.test_client()
    for method, path, status in (
        ("get", "/api/v1/nothing", 404),
        ("post", "/api/v1/letters", 405),
        ("get", "/api/v1/log/checkpoint", 404),
    ):
        response = getattr(client, method)(path)
        assert (response.status_code, response.mimetype) == (status, "application/problem+json")
        assert response.json["status"] == status


@pytest.mark.variation
def test_api_docs_page_lists_every_route(app: Flask) -> None:
    page = app.test_client().get("/api/docs").text
    rules = [rule for rule in app.url_map.iter_rules() if rule.rule.startswith("/api/v1/")]
    assert rules
    for rule in rules:
        assert rule.rule.removeprefix("/api/v1").replace("<", "{").replace(">", "}") in page


# --- management pages -----------------------------------------------------------------------------


@pytest.mark.variation
def test_administrator_can_create_and_revoke_token_in_browser(
    app: Flask, issued: CorrespondenceFixture
) -> None:
    admin, anonymous = client_with_new_seat(app, issued.staff), app.test_client()
    created = submit(admin, "/api/tokens", name="statistics", days="30", scopes="members:read")
    assert created.status_code == 200
    token = created.text.partition("rensho_")[2].partition("<")[0]
    headers = {"Authorization": f"Bearer rensho_{token}"}
    assert anonymous.get("/api/v1/members", headers=headers).status_code == 200
    assert f"rensho_{token}" not in admin.get("/api/tokens").text  # shown once
    (view,) = db.read(tokens.list_tokens, issued.staff)
    assert submit(admin, f"/api/tokens/{view.id}/revoke", on="/api/tokens").status_code == 303
    assert anonymous.get("/api/v1/members", headers=headers).status_code == 401
    assert submit(admin, "/api/tokens", name="", days="30").status_code == 422
    assert submit(admin, "/api/tokens", name="x", days="999").status_code == 422


@pytest.mark.variation
def test_webhook_hint_follows_the_private_servers_setting(
    app: Flask, issued: CorrespondenceFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    admin = client_with_new_seat(app, issued.staff)
    assert "public URL" in admin.get("/api/webhooks").text
    monkeypatch.setitem(
        app.extensions, SETTINGS_KEY, replace(app.extensions[SETTINGS_KEY], private_servers=True)
    )
    assert "Enter a URL that starts with" in admin.get("/api/webhooks").text


def test_administrator_can_register_and_manage_webhook_in_browser(
    app: Flask, issued: CorrespondenceFixture
) -> None:
    admin = client_with_new_seat(app, issued.staff)
    created = submit(
        admin, "/api/webhooks", url="https://hooks.example/rensho", kinds="letters:letter:\nsignoffs:"
    )
    assert created.status_code == 200
    assert "whsec_" in created.text
    list_page = admin.get("/api/webhooks").text
    assert "whsec_" not in list_page
    assert "https://hooks.example/rensho" in list_page
    for url in ("http://hooks.example/", "http://127.0.0.1/", "file:///etc/passwd", ""):
        assert submit(admin, "/api/webhooks", url=url).status_code == 422
    from portal.api.webhooks import service as webhooks

    (endpoint,) = db.read(webhooks.list_endpoints, issued.staff)
    assert endpoint.kinds == ("letters:letter:", "signoffs:")
    page = f"/api/webhooks/{endpoint.id}"
    assert "whsec_" in submit(admin, page).text
    assert "whsec_" not in admin.get(page).text
    assert submit(admin, f"{page}/replay", on=page).location == page
    assert submit(admin, f"/api/webhooks/{endpoint.id}/disable", on="/api/webhooks").status_code == 303


@pytest.mark.variation
@pytest.mark.asvs("2.4.1")
def test_verify_endpoint_is_rate_limited(app: Flask, issued: CorrespondenceFixture) -> None:
    client = app.test_client()
    statuses = [client.post("/api/v1/verify", json={"sha256": "ab" * 32}).status_code for _ in range(61)]
    assert statuses[:60] == [200] * 60
    rejected = client.post("/api/v1/verify", json={"sha256": "ab" * 32})
    assert rejected.status_code == 429
    assert rejected.mimetype == "application/problem+json"


@pytest.mark.variation
@pytest.mark.parametrize("path", ["/api/tokens", "/api/webhooks"])
def test_members_cannot_open_token_and_webhook_pages(
    app: Flask, issued: CorrespondenceFixture, path: str
) -> None:
    rejected = client_with_new_seat(app, issued.one).get(path)
    assert (rejected.status_code, rejected.mimetype) == (403, "text/html")
    assert app.test_client().get(path).status_code == 303


def test_new_campaign_defaults_to_the_associations_order(api):
    with db.transaction() as session:
        session.get(Association, 1).order_rule = "category"
    body = {"title": {"en": "Lights"}, "addressee": {"names": {"en": "Harbour Board"}}}
    assert api.post("/api/v1/campaigns", json=body).json["order_rule"] == "category"
    assert api.post("/api/v1/campaigns", json=body | {"order_rule": "gojuon"}).json["order_rule"] == "gojuon"


@pytest.mark.variation
def test_too_many_recipients_get_one_problem(api):
    addressee = {"names": {"en": "Harbour Board"}, "blocks": {"en": {"lines": ["Harbour Board", ""] * 50}}}
    response = api.post("/api/v1/campaigns", json={"title": {"en": "Lights"}, "addressee": addressee})
    assert (response.status_code, len(response.json["problems"])) == (422, 1)
    assert "A letter can have up to 21 recipients." in response.text
