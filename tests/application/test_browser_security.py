"""What browsers, proxies and strangers are given, over the whole application (OWASP ASVS 5.0: V3, V4, V13, V14, V16)."""

import re
from dataclasses import replace
from pathlib import Path

import pytest
from flask import Flask

from portal import db
from portal.app import create_app
from portal.config import ROOT, Settings
from portal.web.access import PUBLIC, get_endpoint_access
from tests.application.conftest import sign_in
from tests.application.crawl import list_parameterless_urls

SCRIPTS = sorted((ROOT / "static" / "js").glob("*.js"))


def settings(folder: Path, **changes: object) -> Settings:
    given = Settings(data_dir=folder, database_url=f"sqlite:///{folder / 'rensho.db'}", secret_key="s" * 40)
    return replace(given, **changes)  # type: ignore[arg-type]


@pytest.fixture
def public_portal(tmp_path: Path) -> Flask:
    """A portal as it is run for others: over HTTPS, without demonstration."""
    app = create_app(settings(tmp_path, base_url="https://portal.association.example"))
    database = db.get_database()
    db.run_migrations(database)
    yield app
    db.set_database(None)
    database.dispose()


HOST = {"base_url": "https://portal.association.example"}


@pytest.mark.asvs("3.4.1", "12.2.1")
def test_every_answer_over_https_says_to_stay_there(public_portal: Flask) -> None:
    client = public_portal.test_client()
    for address in ("/", "/sign-in", "/members", "/nothing", "/api/v1/letters", "/static/img/mark.svg"):
        answer = client.get(address, **HOST)
        assert answer.headers.get("Strict-Transport-Security") == "max-age=31536000; includeSubDomains", (
            address
        )


@pytest.mark.asvs("3.3.1", "3.3.2", "3.3.3", "3.3.4")
def test_every_cookie_over_https(public_portal: Flask) -> None:
    answer = public_portal.test_client().get("/sign-in", **HOST)
    cookies = answer.headers.getlist("Set-Cookie")
    assert cookies
    for cookie in cookies:
        assert cookie.startswith("__Host-")
        for attribute in ("Secure", "HttpOnly", "SameSite=Lax", "Path=/"):
            assert f"; {attribute}" in cookie
        assert "Domain" not in cookie


@pytest.mark.asvs("3.4.2", "3.5.2")
def test_no_other_site_reads_or_preflights_anything(app: Flask, personas) -> None:
    client = sign_in(app, personas["member"])
    for address in [*list_parameterless_urls(app), "/static/img/mark.svg", "/nothing"]:
        for method in ("GET", "OPTIONS"):
            answer = client.open(address, method=method, headers={"Origin": "https://other.example"})
            assert [name for name, _value in answer.headers if name.startswith("Access-Control-")] == [], (
                address
            )


@pytest.mark.asvs("4.1.1")
def test_every_text_says_its_characters(reading) -> None:
    for name in ("anonymous", "member"):
        for address, answer in reading(name).answers.items():
            assert answer.headers.get("Content-Type"), address
            if answer.mimetype.startswith("text/"):
                assert answer.mimetype_params.get("charset", "").lower() == "utf-8", address


@pytest.mark.asvs("14.3.2", "14.2.2")
def test_no_page_is_kept_by_browsers_or_on_the_way(app: Flask, personas) -> None:
    with app.app_context():
        closed = [
            r.rule
            for r in app.url_map.iter_rules()
            if get_endpoint_access(r.endpoint) != PUBLIC and not r.arguments
        ]
    client = sign_in(app, personas["staff 1"])
    for address in [*(one for one in closed if one in list_parameterless_urls(app)), "/"]:
        assert "no-store" in client.get(address).headers["Cache-Control"], address


@pytest.mark.asvs("13.4.4")
@pytest.mark.parametrize("method", ["TRACE", "TRACK", "CONNECT", "PUT", "DELETE"])
def test_methods_that_nothing_uses(app: Flask, method: str) -> None:
    assert app.test_client().open("/sign-in", method=method).status_code == 405


@pytest.mark.asvs("13.4.1", "13.4.3")
@pytest.mark.parametrize(
    "address",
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
def test_no_folder_and_no_history_is_served(app: Flask, address: str) -> None:
    assert app.test_client().get(address).status_code == 404


@pytest.mark.asvs("13.4.5", "15.2.3")
@pytest.mark.parametrize("address", ["/inbox", "/styleguide", "/metrics", "/debug", "/console"])
def test_what_is_for_developers_is_not_there_for_others(public_portal: Flask, address: str) -> None:
    assert public_portal.test_client().get(address, **HOST).status_code == 404


@pytest.mark.asvs("13.4.2", "16.5.1", "16.3.4")
def test_an_unexpected_error_tells_nothing_outside_and_everything_inside(
    public_portal: Flask, caplog
) -> None:
    def breaks() -> str:
        raise RuntimeError("SELECT secret FROM table")

    breaks.access = PUBLIC  # type: ignore[attr-defined]
    public_portal.add_url_rule("/breaks", "breaks", breaks)
    answer = public_portal.test_client().get("/breaks", **HOST)
    assert answer.status_code == 500
    assert not public_portal.debug
    for word in ("SELECT", "Traceback", "RuntimeError", "portal/"):
        assert word not in answer.text
    assert "SELECT secret FROM table" in caplog.text
    assert answer.headers["X-Request-Id"] in caplog.text


@pytest.mark.asvs("4.1.3", "15.3.4")
@pytest.mark.parametrize(("proxies", "seen"), [(0, "127.0.0.1"), (1, "203.0.113.9")])
def test_only_the_proxies_of_the_settings_say_who_asks(tmp_path: Path, proxies: int, seen: str) -> None:
    """What the asker writes into the header comes first, what the nearest proxy adds comes last."""
    app = create_app(settings(tmp_path, trusted_proxies=proxies))
    database = db.get_database()
    db.run_migrations(database)
    found = []
    try:
        app.before_request(lambda: found.append(__import__("flask").request.remote_addr))
        app.test_client().get("/sign-in", headers={"X-Forwarded-For": "198.51.100.1, 203.0.113.9"})
    finally:
        db.set_database(None)
        database.dispose()
    assert found == [seen]


# --- scripts of ours ------------------------------------------------------------------------------


@pytest.mark.asvs("3.2.2", "1.3.2")
@pytest.mark.parametrize("path", SCRIPTS, ids=lambda path: path.name)
def test_scripts_write_text_as_text(path: Path) -> None:
    """Nothing that makes markup or code of a string, and nothing that is kept in the browser (see the next)."""
    forbidden = (
        r"\b(innerHTML|outerHTML|insertAdjacentHTML|document\.write|eval|new Function|setTimeout\(\s*[\"'`])"
    )
    assert re.findall(forbidden, path.read_text("utf-8")) == []


POLLUTING = re.compile(
    r"__proto__|\.prototype\b|\bconstructor\b|setPrototypeOf|Object\.assign|\bfor\s*\([^)]*\bin\b"
    r"|[\w)\]]\[[^\]]*[A-Za-z_][^\]]*\]\s*=(?![=>])"
)
"""Ways in which a name from outside could reach what all objects share: also any ``thing[name] = …``."""


@pytest.mark.asvs("15.3.6")
@pytest.mark.parametrize("path", sorted((ROOT / "static" / "js").glob("*.js")), ids=lambda path: path.name)
def test_no_script_sets_a_name_that_comes_from_outside(path: Path) -> None:
    assert POLLUTING.findall(path.read_text("utf-8")) == []


@pytest.mark.parametrize(
    "line", ["a[name] = 1", "a.b[c.d]=1", "f()[key] = x", "Object.assign(a, b)", "for (const one in all)", "a.__proto__"],
)  # fmt: skip
def test_such_a_line_would_be_found(line: str) -> None:
    assert POLLUTING.search(line)
    assert not POLLUTING.search(
        "const [now, then] = both; x = [one.a] ; if (a[name] === 1) f(a[0]); a[0] = 1"
    )


@pytest.mark.asvs("14.3.3")
def test_browsers_keep_one_choice_and_nothing_else() -> None:
    """Whether keys are shortcuts is a choice of this keyboard; no name, text or token is kept."""
    kept = [
        line.strip()
        for path in SCRIPTS
        for line in path.read_text("utf-8").splitlines()
        if re.search(r"\b(localStorage|sessionStorage|indexedDB|document\.cookie|caches)\b", line)
    ]
    assert len(kept) == 2
    assert all('("rensho-keys"' in line for line in kept)


@pytest.mark.asvs("7.4.4")
def test_every_page_of_the_signed_in_offers_to_sign_out(reading) -> None:
    for name in ("staff 1", "member"):
        answers = reading(name).answers.items()
        pages = {at: one for at, one in answers if one.status_code == 200 and one.mimetype == "text/html"}
        assert len(pages) > 5
        assert [at for at, one in pages.items() if 'action="/sign-out"' not in one.text] == []
