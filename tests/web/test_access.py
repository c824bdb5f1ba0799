"""Request handling: redirect targets, input sanitizing, error responses and download names."""

import pytest

from portal.core.errors import PortalError, StaleDataError
from portal.core.i18n.messages import msg
from portal.web import responses
from portal.web.forms import clean_input
from portal.web.parameters import validate_local_path
from tests.support.sessions import AccountBrowser


@pytest.mark.parametrize(
    ("target", "allowed"),
    [
        ("/campaigns", True),
        ("/campaigns?x=1#y", True),
        ("/", True),
        ("", False),
        (None, False),
        ("campaigns", False),
        ("//evil.example", False),
        ("/\\evil.example", False),
        ("/a\\b", False),
        ("\\\\evil.example", False),
        ("https://evil.example/", False),
        ("javascript:alert(1)", False),
        ("/\t/evil.example", False),
        ("/\n/evil.example", False),
        ("/\x00", False),
    ],
)
@pytest.mark.asvs("3.7.2", "1.2.2")
def test_redirect_target_must_be_local_path(target, allowed):
    assert validate_local_path(target) == (target if allowed else None)


@pytest.mark.asvs("1.3.3")
def test_control_characters_are_stripped_from_input():
    assert clean_input("髙橋\x00\x07 a\tb\r\nc\x1b[0m") == "髙橋 a\tb\nc[0m"
    assert clean_input(7) == 7


@pytest.fixture
def app_with_routes(app):

    def refuse() -> str:
        raise StaleDataError(msg("Read again."))

    refuse.access = "public"
    app.add_url_rule("/refuse", view_func=refuse)
    app.add_url_rule("/api/refuse", endpoint="api-refuse", view_func=refuse)
    app.add_url_rule("/undeclared", view_func=lambda: "secret")
    return app


@pytest.mark.variation
def test_error_is_html_for_pages_and_problem_json_for_api(app_with_routes):
    page = app_with_routes.test_client().get("/refuse")
    assert page.status_code == 409
    assert "Read again." in page.text
    problem = app_with_routes.test_client().get("/api/refuse")
    assert problem.mimetype == "application/problem+json"
    assert problem.json["status"] == 409
    assert problem.json["title"] == "Read again."
    assert problem.headers["X-Request-Id"] == problem.json["request"]


def test_route_without_access_declaration_returns_500(app_with_routes):
    assert app_with_routes.test_client().get("/undeclared").status_code == 500


@pytest.mark.variation
def test_post_without_csrf_token_shows_form_expired(app_with_routes):
    response = app_with_routes.test_client().post("/sign-in", data={"email": "a", "password": "b"})
    assert response.status_code == 400
    assert "This form has expired" in response.text


def test_chosen_language_persists_and_unknown_language_is_ignored(app_with_routes):
    browser = AccountBrowser(app_with_routes)
    browser.post("/language", language="ja", next="/verify")
    assert '<html lang="ja"' in browser.get("/verify")
    browser.post("/language", language="xx", next="/verify")
    assert '<html lang="ja"' in browser.get("/verify")


def test_portal_error_str_is_its_rendered_message():
    assert str(PortalError(msg("No %(what)s.", what="way"))) == "No way."


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("works.csv", 'attachment; filename="works.csv"'),
        ("受領書.pdf", "attachment; filename=\"___.pdf\"; filename*=UTF-8''%E5%8F%97%E9%A0%98%E6%9B%B8.pdf"),
        ('a"b\\c.pdf', "attachment; filename=\"a_b_c.pdf\"; filename*=UTF-8''a%22b%5Cc.pdf"),
    ],
)
def test_content_disposition_encodes_non_ascii_and_special_characters(name: str, expected: str) -> None:
    assert responses.build_content_disposition(name) == expected
