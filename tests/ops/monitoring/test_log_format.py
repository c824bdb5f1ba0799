"""The application log: one request ID from request to email, and no personal data or credentials."""

import io
import json
import logging
import re
from dataclasses import replace

import pytest

from portal import db
from portal.config.environment import from_environment
from portal.config.variables import InvalidSettingError
from portal.core.ids import new_id
from portal.jobs import queue
from portal.ops.monitoring import log_format
from portal.web.access import PUBLIC
from tests.support.actors import system_now
from tests.support.app import create_test_app
from tests.support.factories import make_account
from tests.support.sessions import AccountBrowser
from tests.support.worker import run_worker

pytestmark = pytest.mark.app(trusted_proxies=1)

EMAIL = "aya@mizuki.example"
TOKEN = "pQ7-token_that_lets_somebody_in_0123456789abcdef"
PRIVATE_VALUES = {
    "name": "水城 彩",
    "mail": EMAIL,
    "token": TOKEN,
    "query": "the-secret-of-a-query",
    "agent": "Netscape-of-hers",
    "address": "203.0.113.77",
    "address 6": "2001:db8:0:1::77",
    "password": "correct horse battery",
}
"""Values that the tests send and that must not appear in the log."""


@pytest.fixture
def capture_log(monkeypatch, tmp_path):
    """Yield a function that configures logging with the given settings and returns the output stream."""
    stream = io.StringIO()
    loggers = [logging.getLogger(name) for name in (None, "portal")]
    before = [(logger, logger.handlers[:], logger.level) for logger in loggers]

    def start(**settings):
        monkeypatch.setattr(log_format.sys, "stderr", stream)  # Not earlier: pytest replaces it per test.
        configured = replace(from_environment({"RENSHO_DATA": str(tmp_path / "log")}), **settings)
        log_format.configure_logging(configured)
        return stream

    yield start
    for logger, handlers, level in before:
        logger.handlers[:] = handlers
        logger.setLevel(level)


@pytest.fixture
def proxied_app(app):
    make_account(EMAIL, "水城 彩")
    app.testing = False  # Handle and log errors as in production.
    return app


def parse_events(stream, kind=None) -> list[dict]:
    records = [json.loads(line) for line in stream.getvalue().splitlines()]
    return [record for record in records if kind in {None, record["event"]}]


@pytest.mark.variation
def test_request_id_is_logged_for_the_request_its_job_and_its_email(proxied_app, capture_log):
    stream, browser, request_id = capture_log(log="json"), AccountBrowser(proxied_app), new_id()
    token = browser.token("/reset")
    response = browser.client.post(
        "/reset", data={"csrf_token": token, "email": EMAIL}, headers={"X-Request-Id": request_id}
    )
    assert response.headers.getlist("X-Request-Id") == [request_id]
    run_worker(proxied_app)
    related = [record for record in parse_events(stream) if record.get("request") == request_id]
    assert [record["event"] for record in related] == ["request", "job", "mail"]
    request, job, mail = related
    assert (request["method"], request["route"], request["status"]) == ("POST", "/reset", 303)
    assert (job["outcome"], mail["outcome"], mail["template"]) == ("done", "sent", "identity/reset")
    (eml,) = proxied_app.extensions["rensho-settings"].outbox_dir.glob("*.eml")
    assert eml.stem == mail["message"]
    assert f"X-Request-Id: {request_id}\n" in eml.read_text()


@pytest.mark.parametrize("form", ["json", "lines"])
@pytest.mark.asvs("16.2.5")
def test_application_log_contains_no_personal_data_or_credentials(
    proxied_app, capture_log, form, monkeypatch
):
    stream, browser = capture_log(log=form), AccountBrowser(proxied_app)
    headers = {
        "User-Agent": PRIVATE_VALUES["agent"],
        "X-Forwarded-For": PRIVATE_VALUES["address"],
        "X-Request-Id": EMAIL,
        "Authorization": f"Bearer {TOKEN}",
        "Referer": f"http://localhost/reset/{TOKEN}",
    }
    browser.client.get(f"/reset/{TOKEN}?q={PRIVATE_VALUES['query']}", headers=headers)
    browser.client.get(f"/static/{TOKEN}?q={PRIVATE_VALUES['query']}", headers=headers)
    browser.client.get(f"/{TOKEN}", headers=headers)
    browser.client.open("/", method="AYA@MIZUKI.EXAMPLE", headers=headers)
    assert browser.client.get("/help", headers=headers).status_code == 200

    def fail(*_args, **_kw):
        raise ValueError(f"cannot be: {', '.join(PRIVATE_VALUES.values())}")

    fail.access = PUBLIC
    monkeypatch.setitem(proxied_app.view_functions, "healthz", fail)
    assert browser.client.get("/healthz", headers=headers).status_code == 500
    db.run(
        lambda s, actor: queue.enqueue_job(s, "test.breaks", f"test:{TOKEN}", {}, actor.at),
        system_now(),
    )
    worker = proxied_app.extensions["rensho-worker"]()
    worker._handlers["test.breaks"] = fail
    worker.run_once()
    try:
        fail()
    except ValueError:
        logging.getLogger("portal.somewhere").exception(
            "sending to %s from %s and %s by /reset/%s?%s",
            EMAIL,
            PRIVATE_VALUES["address"],
            PRIVATE_VALUES["address 6"],
            TOKEN,
            PRIVATE_VALUES["query"],
        )
        logging.getLogger("a.library").warning("cannot draw %s", PRIVATE_VALUES["name"])

    text = stream.getvalue()
    routes = re.findall(r"/reset/<token>", text)
    assert len(routes) >= 1
    assert "test.breaks" in text
    assert text.count("ValueError") == 3
    assert "tests/ops/monitoring/test_log_format.py" in text
    rejections = [
        line for line in text.splitlines() if "refused" in line
    ]  # These have the IP address; see security.md.
    rest = "\n".join(line for line in text.splitlines() if line not in rejections).casefold()
    escaped = {kind: json.dumps(value)[1:-1].casefold() for kind, value in PRIVATE_VALUES.items()}
    assert [
        kind for kind, value in PRIVATE_VALUES.items() if value.casefold() in rest or escaped[kind] in rest
    ] == []


def test_request_id_header_is_trusted_only_if_valid_and_from_a_proxy(database, tmp_path):
    direct = create_test_app(tmp_path / "alone").test_client()
    proxied = create_test_app(tmp_path / "behind", trusted_proxies=1).test_client()
    request_id = "0190A5C2-6E1D-7B3A-8F00-1234567890AB"

    def get_request_id(client, text, path="/healthz"):
        (returned,) = client.get(path, headers={"X-Request-Id": text}).headers.getlist("X-Request-Id")
        assert re.fullmatch("[0-9a-f]{32}", returned)
        return returned

    normalized = request_id.replace("-", "").lower()
    assert get_request_id(proxied, request_id) == normalized
    assert get_request_id(proxied, request_id, "/static/img/mark.svg") == normalized
    assert get_request_id(direct, request_id) != normalized
    for text in ("", "x" * 32, normalized + "0", f"{normalized} {normalized}", "<script>"):
        assert get_request_id(proxied, text) != text


def test_invalid_log_format_setting_is_rejected(tmp_path):
    with pytest.raises(
        InvalidSettingError, match="RENSHO_LOG is “all”; it must be one of: warnings, lines, json"
    ):
        from_environment({"RENSHO_DATA": str(tmp_path), "RENSHO_LOG": "all"})


def test_warnings_are_redacted_on_a_server_but_not_in_local_development(capture_log):
    handlers = logging.getLogger().handlers[:]
    capture_log(log="warnings")
    assert logging.getLogger().handlers == handlers
    stream = capture_log(log="warnings", base_url="https://portal.alliance.example")
    logging.getLogger("portal.requests").info("request", extra={"facts": {"event": "request"}})
    logging.getLogger("portal.x").warning("lost %s", EMAIL)
    assert re.fullmatch(r"\S+ warning note from=portal\.x text=\"lost \S+\"\n", stream.getvalue())
    assert EMAIL not in stream.getvalue()
