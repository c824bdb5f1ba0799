"""Application-wide protections for browsers, proxies and anonymous users (OWASP ASVS 5.0: V3, V4, V13, V14, V16)."""

import re
from dataclasses import replace
from pathlib import Path

import pytest
from flask import Flask, request

from portal import db
from portal.app import create_app
from portal.config.settings import ROOT, Settings
from portal.web.access import PUBLIC, get_endpoint_access
from tests.application.demo_site import sign_in
from tests.support.crawl import list_parameterless_urls

SCRIPTS = sorted((ROOT / "static" / "js").glob("*.js"))


def make_settings(folder: Path, **changes: object) -> Settings:
    defaults = Settings(
        data_dir=folder, database_url=f"sqlite:///{folder / 'rensho.db'}", secret_key="s" * 40
    )
    return replace(defaults, **changes)  # type: ignore[arg-type]


@pytest.fixture
def public_portal(tmp_path: Path) -> Flask:
    """Yield a portal configured for production: HTTPS, without demo mode."""
    app = create_app(make_settings(tmp_path, base_url="https://portal.association.example"))
    database = db.get_database()
    db.run_migrations(database)
    yield app
    db.set_database(None)
    database.dispose()


HOST = {"base_url": "https://portal.association.example"}


@pytest.mark.variation
@pytest.mark.asvs("3.4.1", "12.2.1")
def test_every_https_response_has_hsts_header(public_portal: Flask) -> None:
    client = public_portal.test_client()
    for url in ("/", "/sign-in", "/members", "/nothing", "/api/v1/letters", "/static/img/mark.svg"):
        response = client.get(url, **HOST)
        assert response.headers.get("Strict-Transport-Security") == "max-age=31536000; includeSubDomains", url


@pytest.mark.variation
@pytest.mark.asvs("3.3.1", "3.3.2", "3.3.3", "3.3.4")
def test_https_cookies_are_host_prefixed_secure_httponly_and_samesite(public_portal: Flask) -> None:
    response = public_portal.test_client().get("/sign-in", **HOST)
    cookies = response.headers.getlist("Set-Cookie")
    assert cookies
    for cookie in cookies:
        assert cookie.startswith("__Host-")
        for attribute in ("Secure", "HttpOnly", "SameSite=Lax", "Path=/"):
            assert f"; {attribute}" in cookie
        assert "Domain" not in cookie


@pytest.mark.integration
@pytest.mark.asvs("3.4.2", "3.5.2")
def test_no_response_has_cors_headers(demo_app: Flask, personas) -> None:
    client = sign_in(demo_app, personas["member"])
    for url in [*list_parameterless_urls(demo_app), "/static/img/mark.svg", "/nothing"]:
        for method in ("GET", "OPTIONS"):
            response = client.open(url, method=method, headers={"Origin": "https://other.example"})
            assert [name for name, _value in response.headers if name.startswith("Access-Control-")] == [], (
                url
            )


@pytest.mark.asvs("4.1.1")
@pytest.mark.integration
def test_every_text_response_declares_utf8_charset(crawl_as) -> None:
    for name in ("anonymous", "member"):
        for url, response in crawl_as(name).answers.items():
            assert response.headers.get("Content-Type"), url
            if response.mimetype.startswith("text/"):
                assert response.mimetype_params.get("charset", "").lower() == "utf-8", url


@pytest.mark.integration
@pytest.mark.asvs("14.3.2", "14.2.2")
def test_pages_that_require_sign_in_are_not_cacheable(demo_app: Flask, personas) -> None:
    with demo_app.app_context():
        protected = [
            r.rule
            for r in demo_app.url_map.iter_rules()
            if get_endpoint_access(r.endpoint) != PUBLIC and not r.arguments
        ]
    client = sign_in(demo_app, personas["staff 1"])
    for url in [*(rule for rule in protected if rule in list_parameterless_urls(demo_app)), "/"]:
        assert "no-store" in client.get(url).headers["Cache-Control"], url


@pytest.mark.variation
@pytest.mark.asvs("13.4.4")
@pytest.mark.parametrize("method", ["TRACE", "TRACK", "CONNECT", "PUT", "DELETE"])
def test_unused_http_methods_return_405(empty_app: Flask, method: str) -> None:
    assert empty_app.test_client().open("/sign-in", method=method).status_code == 405


@pytest.mark.variation
@pytest.mark.asvs("13.4.1", "13.4.3")
@pytest.mark.parametrize(
    "url",
    [
        "/.git/config",
        "/.git/HEAD",
        "/static/",
        "/static/js/",
        "/static/../.git/config",
        "/static/%2e%2e/Makefile",
        "/var/",
    ],
)
def test_directory_listings_and_git_files_are_not_served(empty_app: Flask, url: str) -> None:
    assert empty_app.test_client().get(url).status_code == 404


@pytest.mark.variation
@pytest.mark.asvs("13.4.5", "15.2.3")
@pytest.mark.parametrize("url", ["/inbox", "/styleguide", "/metrics", "/debug", "/console"])
def test_development_urls_return_404_in_production(public_portal: Flask, url: str) -> None:
    assert public_portal.test_client().get(url, **HOST).status_code == 404


@pytest.mark.variation
@pytest.mark.asvs("13.4.2", "16.5.1", "16.3.4")
def test_unhandled_error_details_are_logged_but_hidden_from_response(public_portal: Flask, caplog) -> None:
    def failing_view() -> str:
        raise RuntimeError("SELECT secret FROM table")

    failing_view.access = PUBLIC  # type: ignore[attr-defined]
    public_portal.add_url_rule("/breaks", "breaks", failing_view)
    response = public_portal.test_client().get("/breaks", **HOST)
    assert response.status_code == 500
    assert not public_portal.debug
    for word in ("SELECT", "Traceback", "RuntimeError", "portal/"):
        assert word not in response.text
    assert "SELECT secret FROM table" in caplog.text
    assert response.headers["X-Request-Id"] in caplog.text


@pytest.mark.asvs("4.1.3", "15.3.4")
@pytest.mark.parametrize(("proxies", "expected_ip"), [(0, "127.0.0.1"), (1, "203.0.113.9")])
def test_forwarded_client_ip_is_used_only_from_trusted_proxies(
    tmp_path: Path, proxies: int, expected_ip: str
) -> None:
    """The client's own value comes first in the header, and the nearest proxy's comes last."""
    app = create_app(make_settings(tmp_path, trusted_proxies=proxies))
    database = db.get_database()
    db.run_migrations(database)
    client_ips = []
    try:
        app.before_request(lambda: client_ips.append(request.remote_addr))
        app.test_client().get("/sign-in", headers={"X-Forwarded-For": "198.51.100.1, 203.0.113.9"})
    finally:
        db.set_database(None)
        database.dispose()
    assert client_ips == [expected_ip]


# --- JavaScript ---


@pytest.mark.asvs("3.2.2", "1.3.2")
@pytest.mark.parametrize("path", SCRIPTS, ids=lambda path: path.name)
def test_javascript_never_turns_strings_into_html_or_code(path: Path) -> None:
    forbidden = (
        r"\b(innerHTML|outerHTML|insertAdjacentHTML|document\.write|eval|new Function|setTimeout\(\s*[\"'`])"
    )
    assert re.findall(forbidden, path.read_text("utf-8")) == []


PROTOTYPE_POLLUTION = re.compile(
    r"__proto__|\.prototype\b|\bconstructor\b|setPrototypeOf|Object\.assign|\bfor\s*\([^)]*\bin\b"
    r"|[\w)\]]\[[^\]]*[A-Za-z_][^\]]*\]\s*=(?![=>])"
)
"""Constructs through which an untrusted key could reach a prototype, including any ``thing[name] = …``."""


@pytest.mark.asvs("15.3.6")
@pytest.mark.parametrize("path", sorted((ROOT / "static" / "js").glob("*.js")), ids=lambda path: path.name)
def test_javascript_has_no_construct_that_allows_prototype_pollution(path: Path) -> None:
    assert PROTOTYPE_POLLUTION.findall(path.read_text("utf-8")) == []


@pytest.mark.parametrize(
    "line",
    [
        "a[name] = 1",
        "a.b[c.d]=1",
        "f()[key] = x",
        "Object.assign(a, b)",
        "for (const one in all)",
        "a.__proto__",
    ],
)
def test_prototype_pollution_check_flags_unsafe_lines_only(line: str) -> None:
    assert PROTOTYPE_POLLUTION.search(line)
    assert not PROTOTYPE_POLLUTION.search(
        "const [now, then] = both; x = [one.a] ; if (a[name] === 1) f(a[0]); a[0] = 1"
    )


@pytest.mark.asvs("14.3.3")
def test_browser_storage_holds_only_the_keyboard_shortcut_setting() -> None:
    """The setting belongs to the device. No name, text or token is stored."""
    storage_lines = [
        line.strip()
        for path in SCRIPTS
        for line in path.read_text("utf-8").splitlines()
        if re.search(r"\b(localStorage|sessionStorage|indexedDB|document\.cookie|caches)\b", line)
    ]
    assert len(storage_lines) == 2
    assert all('("rensho-keys"' in line for line in storage_lines)


@pytest.mark.asvs("7.4.4")
@pytest.mark.integration
def test_every_page_offers_sign_out_to_signed_in_users(crawl_as) -> None:
    for name in ("staff 1", "member"):
        responses = crawl_as(name).answers.items()
        pages = {
            url: response
            for url, response in responses
            if response.status_code == 200 and response.mimetype == "text/html"
        }
        assert len(pages) > 5
        assert [url for url, response in pages.items() if 'action="/sign-out"' not in response.text] == []
