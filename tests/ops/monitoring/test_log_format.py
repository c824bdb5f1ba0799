"""The log: one id from the click to the mail, and nothing in it that says who somebody is or lets them in."""

import io
import json
import logging
import re
from dataclasses import replace

import pytest

from portal import db
from portal.config import InvalidSettingError, from_environment
from portal.core.ids import new_id
from portal.jobs import queue
from portal.notifications.models import Message
from portal.ops.monitoring import log_format
from portal.web.access import PUBLIC
from tests.identity.accounts import Browser, drain_worker, make_account, make_system_actor, small_app

EMAIL = "aya@mizuki.example"
TOKEN = "pQ7-token_that_lets_somebody_in_0123456789abcdef"
PLANTED = {
    "name": "水城 彩", "mail": EMAIL, "token": TOKEN, "query": "the-secret-of-a-query", "agent": "Netscape-of-hers",
    "address": "203.0.113.77", "address 6": "2001:db8:0:1::77", "password": "correct horse battery",
}  # fmt: skip
"""What was sent, and must not come out."""


@pytest.fixture
def written(monkeypatch, tmp_path):
    """What the process writes, in the form of the settings that are given."""
    stream = io.StringIO()
    loggers = [logging.getLogger(name) for name in (None, "portal")]
    before = [(one, one.handlers[:], one.level) for one in loggers]

    def begin(**settings):
        monkeypatch.setattr(log_format.sys, "stderr", stream)  # not before: pytest sets its own for the test
        made = replace(from_environment({"RENSHO_DATA": str(tmp_path / "log")}), **settings)
        log_format.configure_logging(made)
        return stream

    yield begin
    for one, handlers, level in before:
        one.handlers[:] = handlers
        one.setLevel(level)


@pytest.fixture
def app(database, tmp_path):
    make_account(EMAIL, "水城 彩")
    made = small_app(tmp_path, trusted_proxies=1)
    made.testing = False  # errors are answered and logged, as for real
    return made


def events(stream, kind=None) -> list[dict]:
    told = [json.loads(line) for line in stream.getvalue().splitlines()]
    return [one for one in told if kind in {None, one["event"]}]


def test_one_id_from_the_click_to_the_mail(app, written):
    stream, browser, given = written(log="json"), Browser(app), new_id()
    token = browser.token("/reset")
    answer = browser.client.post(
        "/reset", data={"csrf_token": token, "email": EMAIL}, headers={"X-Request-Id": given}
    )
    assert answer.headers.getlist("X-Request-Id") == [given]
    drain_worker(app)
    of_it = [one for one in events(stream) if one.get("request") == given]
    assert [one["event"] for one in of_it] == ["request", "job", "mail"]
    click, job, mail = of_it
    assert (click["method"], click["route"], click["status"]) == ("POST", "/reset", 303)
    assert (job["outcome"], mail["outcome"], mail["template"]) == ("done", "sent", "identity/reset")
    (eml,) = app.extensions["rensho-settings"].outbox_dir.glob("*.eml")
    assert eml.stem == mail["message"]
    assert f"X-Request-Id: {given}\n" in eml.read_text()


@pytest.mark.parametrize("form", ["json", "lines"])
@pytest.mark.asvs("16.2.5")
def test_nothing_private_is_written(app, written, form, monkeypatch):
    stream, browser = written(log=form), Browser(app)
    hers = {
        "User-Agent": PLANTED["agent"], "X-Forwarded-For": PLANTED["address"], "X-Request-Id": EMAIL,
        "Authorization": f"Bearer {TOKEN}", "Referer": f"http://localhost/reset/{TOKEN}",
    }  # fmt: skip
    browser.client.get(f"/reset/{TOKEN}?q={PLANTED['query']}", headers=hers)
    browser.client.get(f"/static/{TOKEN}?q={PLANTED['query']}", headers=hers)
    browser.client.get(f"/{TOKEN}", headers=hers)
    browser.client.open("/", method="AYA@MIZUKI.EXAMPLE", headers=hers)
    assert browser.client.get("/help", headers=hers).status_code == 200

    def breaks(*_args, **_kw):
        raise ValueError(f"cannot be: {', '.join(PLANTED.values())}")

    breaks.access = PUBLIC
    monkeypatch.setitem(app.view_functions, "healthz", breaks)
    assert browser.client.get("/healthz", headers=hers).status_code == 500
    db.run(
        lambda s, act: queue.enqueue_job(s, "test.breaks", f"test:{TOKEN}", {}, act.at), make_system_actor()
    )
    worker = app.extensions["rensho-worker"]()
    worker._handlers["test.breaks"] = breaks
    worker.run_once()
    try:
        breaks()
    except ValueError:
        logging.getLogger("portal.somewhere").exception(
            "sending to %s from %s and %s by /reset/%s?%s", EMAIL, PLANTED["address"], PLANTED["address 6"], TOKEN, PLANTED["query"]
        )  # fmt: skip
        logging.getLogger("a.library").warning("cannot draw %s", PLANTED["name"])

    text = stream.getvalue()
    routes = re.findall(r"/reset/<token>", text)
    assert len(routes) >= 1
    assert "test.breaks" in text
    assert text.count("ValueError") == 3
    assert "tests/ops/monitoring/test_log_format.py" in text
    refusals = [line for line in text.splitlines() if "refused" in line]  # they have the address: security.md
    rest = "\n".join(line for line in text.splitlines() if line not in refusals).casefold()
    escaped = {kind: json.dumps(one)[1:-1].casefold() for kind, one in PLANTED.items()}
    assert [kind for kind, one in PLANTED.items() if one.casefold() in rest or escaped[kind] in rest] == []


def test_an_id_is_taken_from_a_proxy_only_and_only_if_it_is_one(database, tmp_path):
    alone = small_app(tmp_path / "alone").test_client()
    behind = small_app(tmp_path / "behind", trusted_proxies=1).test_client()
    given = "0190A5C2-6E1D-7B3A-8F00-1234567890AB"

    def answered(client, text, path="/healthz"):
        (found,) = client.get(path, headers={"X-Request-Id": text}).headers.getlist("X-Request-Id")
        assert re.fullmatch("[0-9a-f]{32}", found)
        return found

    plain = given.replace("-", "").lower()
    assert answered(behind, given) == plain
    assert answered(behind, given, "/static/img/mark.svg") == plain
    assert answered(alone, given) != plain
    for text in ("", "x" * 32, plain + "0", f"{plain} {plain}", "<script>"):
        assert answered(behind, text) != text


def test_what_a_message_came_of_is_kept_for_those_queued_before(database):
    assert Message.__table__.c.request_id.nullable  # old programs run on the new tables


def test_a_wrong_word_stops_the_start(tmp_path):
    with pytest.raises(
        InvalidSettingError, match="RENSHO_LOG is “all”; it must be one of: warnings, lines, json"
    ):
        from_environment({"RENSHO_DATA": str(tmp_path), "RENSHO_LOG": "all"})


def test_a_laptop_tells_errors_in_full_and_a_server_does_not(written):
    handlers = logging.getLogger().handlers[:]
    written(log="warnings")
    assert logging.getLogger().handlers == handlers
    stream = written(log="warnings", base_url="https://portal.alliance.example")
    logging.getLogger("portal.requests").info("request", extra={"facts": {"event": "request"}})
    logging.getLogger("portal.x").warning("lost %s", EMAIL)
    assert re.fullmatch(r"\S+ warning note from=portal\.x text=\"lost \S+\"\n", stream.getvalue())
    assert EMAIL not in stream.getvalue()
