"""Rules for every route: declared access, no server errors, security headers and isolation between members."""

import re

import pytest
import sqlalchemy as sa
from flask import Flask
from werkzeug.routing import Rule

from portal.core.permissions import POLICY, Permission
from portal.db import Base
from portal.web.access import PUBLIC, get_endpoint_access
from tests.application.demo_site import Installation, sign_in
from tests.support.crawl import CRAWL_PERSONAS, list_parameterless_urls, select_personas

pytestmark = pytest.mark.integration

PERSONAS = ("anonymous", "staff", "member", "other")
SINGLE_STATE = pytest.mark.parametrize("demo", ["after the letter"], indirect=True)
"""For tests that do not depend on the campaign's progress."""
SECURITY_HEADERS = {
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; font-src 'self'; "
    "connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'; "
    "report-uri /policy-reports",
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "same-origin",
    "Cross-Origin-Opener-Policy": "same-origin",
}


def list_routes(app: Flask) -> list[Rule]:
    return [rule for rule in app.url_map.iter_rules() if rule.endpoint != "static"]


def list_page_routes(app: Flask) -> list[Rule]:
    """Return all routes except the API's, which ignore cookies (tests/api/auth/test_tokens.py)."""
    return [rule for rule in list_routes(app) if not rule.endpoint.startswith("v1.")]


@pytest.mark.asvs("8.2.1")
def test_every_route_declares_a_permission_or_is_public(demo_app: Flask) -> None:
    with demo_app.app_context():
        undeclared = [
            rule.rule for rule in list_routes(demo_app) if get_endpoint_access(rule.endpoint) is None
        ]
        access = {get_endpoint_access(rule.endpoint) for rule in list_routes(demo_app)} - {PUBLIC, None}
    assert undeclared == []
    assert all(isinstance(permission, Permission) and permission in POLICY for permission in access)


def test_every_permission_has_a_policy_entry_with_roles() -> None:
    assert set(POLICY) == set(Permission)
    for permission in Permission:
        assert re.fullmatch(r"[a-z_]+:[a-z_]+:[a-z_]+", permission.value)
        assert POLICY[permission].roles


def test_page_routes_use_only_get_and_post(demo_app: Flask) -> None:
    """HTML forms and the CSRF protection support no other methods."""
    for rule in list_page_routes(demo_app):
        assert set(rule.methods or ()) <= {"GET", "HEAD", "OPTIONS", "POST"}, rule.rule


CSRF_EXEMPT = {"policy_reports"}
"""Endpoints for automatic requests that do nothing on a user's behalf."""


def test_only_api_and_csp_reports_are_exempt_from_csrf_protection(demo_app: Flask) -> None:
    exempt = demo_app.extensions["csrf"]._exempt_views
    views = (demo_app.view_functions[endpoint] for endpoint in CSRF_EXEMPT)
    assert exempt == {f"{view.__module__}.{view.__name__}" for view in views}
    assert demo_app.extensions["csrf"]._exempt_blueprints == {demo_app.blueprints["v1"]}


@pytest.mark.parametrize("method", ["POST"])
@pytest.mark.asvs("3.5.1")
def test_post_without_csrf_token_is_rejected_on_every_page_route(
    demo_app: Flask, personas, method: str
) -> None:
    with demo_app.app_context():
        client = sign_in(demo_app, next(iter(select_personas(personas, "staff"))))
        for rule in list_page_routes(demo_app):
            if method in (rule.methods or ()) and rule.endpoint not in CSRF_EXEMPT:
                path = re.sub(r"<[^>]+>", "0" * 32, re.sub(r"<int:[^>]+>", "1", rule.rule))
                response = client.open(path, method=method, data={})
                expected = 404 if rule.endpoint == "backup.upload" else 400  # Its link is checked first.
                assert response.status_code == expected, f"{path} → {response.status_code}"


@pytest.mark.parametrize("name", CRAWL_PERSONAS)
def test_every_parameterless_url_returns_an_expected_status(demo_app: Flask, crawl_as, name: str) -> None:
    for url in list_parameterless_urls(demo_app):
        status = crawl_as(name).answers[url].status_code
        expected = {200, 401, 404} if url.startswith("/api/v1/") else {200, 303, 403, 404}
        assert status in expected, f"{name} {url} → {status}"


@pytest.mark.parametrize("name", CRAWL_PERSONAS)
def test_no_link_shown_to_a_user_returns_an_error(crawl_as, name: str) -> None:
    """The crawl also validates the HTML of every page with status 200."""
    result = crawl_as(name)
    statuses = {
        url: response.status_code
        for url, response in result.answers.items()
        if result.led_to.get(url, "/styleguide") != "/styleguide"  # Its links are examples.
    }
    assert len(statuses) > 4
    assert {f"{result.led_to[url]}: {url}": status for url, status in statuses.items() if status >= 400} == {}


@pytest.mark.parametrize("url", ["/static/img/mark.svg", "/static/vendor/VENDOR.toml"])
def test_static_files_have_security_headers(demo_app: Flask, url: str) -> None:
    response = demo_app.test_client().get(url)
    assert response.status_code == 200
    assert {name: response.headers.get(name) for name in SECURITY_HEADERS} == SECURITY_HEADERS


@SINGLE_STATE
@pytest.mark.parametrize("name", PERSONAS)
@pytest.mark.asvs("3.4.3", "3.4.4", "3.4.5", "3.4.6")
def test_every_response_has_security_and_cache_headers(demo_app: Flask, personas, name: str) -> None:
    client = sign_in(demo_app, select_personas(personas, name)[0])
    urls = [
        *list_parameterless_urls(demo_app),
        "/nothing-here",
        "/static/nothing-here",
        "/log/proof/99999999",
        "/api/v1/letters/none",
    ]
    for url in urls:
        response = client.get(url)
        assert {key: response.headers.get(key) for key in SECURITY_HEADERS} == SECURITY_HEADERS, url
        if not url.startswith("/static/"):
            assert response.headers.get("Cache-Control"), url
        assert "Server" not in response.headers


def test_session_cookie_is_httponly_and_samesite_lax(demo_app: Flask) -> None:
    client = demo_app.test_client()
    client.get("/sign-in")
    cookie = client.get_cookie("rensho")
    assert cookie is not None
    assert cookie.http_only
    assert cookie.same_site == "Lax"


# --- Other members' resources ---

TABLE_ALIASES = {"issue": "letter_issue", "participation": None}


def list_member_row_ids(installation: Installation, table: str, member_id: str) -> list[str]:
    """Return up to three IDs of rows in *table* that belong to the member."""
    columns = Base.metadata.tables[table].columns
    if table == "member":
        return [member_id]
    if "member_id" not in columns or "id" not in columns:
        return []
    with installation.database.read.connect() as connection:
        return list(
            connection.scalars(sa.select(columns["id"]).where(columns["member_id"] == member_id).limit(3))
        )


def list_single_id_routes(app: Flask) -> list[tuple[Rule, str]]:
    """Return the routes that take one ID, each with the table that the ID refers to."""
    rules = []
    for rule in list_page_routes(app):
        if len(rule.arguments) == 1 and (name := next(iter(rule.arguments))).endswith("_id"):
            table = TABLE_ALIASES.get(name[:-3], name[:-3])
            if table in Base.metadata.tables:
                rules.append((rule, table))
    return rules


@pytest.mark.parametrize(("visitor", "owner"), [("other", "member"), ("member", "other")])
def test_another_members_resource_returns_404_like_an_unknown_id(
    demo_app: Flask, demo: Installation, personas, visitor: str, owner: str
) -> None:
    """The response must not reveal that the resource exists, whatever the user's role."""
    client = sign_in(demo_app, personas[visitor])
    checked = 0
    for rule, table in list_single_id_routes(demo_app):
        if "GET" not in (rule.methods or ()):
            continue
        for row_id in list_member_row_ids(demo, table, personas[owner].member_id):
            path = re.sub(r"<[^>]+>", row_id, rule.rule)
            response = client.get(path)
            assert response.status_code == 404, f"{path} → {response.status_code}"
            unknown = client.get(re.sub(r"<[^>]+>", "f" * 32, rule.rule))
            assert unknown.status_code == response.status_code, f"{path}: differs from an unknown ID"
            checked += 1
    assert checked > 0


@SINGLE_STATE
def test_malformed_url_parameters_cause_no_server_error(demo_app: Flask, personas) -> None:
    client, unexpected = sign_in(demo_app, select_personas(personas, "staff")[0]), []
    for rule in list_routes(demo_app):
        if "GET" in (rule.methods or ()) and rule.arguments:
            for value in ("0", "x" * 300, "%00", "..%2f..", "9" * 30, "𠮷"):
                path = re.sub(r"<[^>]+>", value, rule.rule)
                response = client.get(path)
                if response.status_code not in {200, 303, 400, 401, 403, 404, 429}:  # Links are rate-limited.
                    unexpected.append(f"{path} → {response.status_code}")
    assert unexpected == []
