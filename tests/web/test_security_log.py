"""Rejected requests are logged as JSON lines that contain no private data."""

import json
import logging

import pytest

from tests.support.sessions import AccountBrowser

LOGGER = "portal.security"


def get_log_records(caplog):
    return [json.loads(record.getMessage()) for record in caplog.records if record.name == LOGGER]


@pytest.mark.asvs("16.2.1", "16.2.2", "16.2.4", "16.3.1")
def test_failed_sign_in_is_logged_without_credentials(app, caplog):
    caplog.set_level(logging.WARNING, LOGGER)
    AccountBrowser(app).post("/sign-in", 422, email="nobody@association.example", password="wrong horse")
    (line,) = get_log_records(caplog)
    assert (line["event"], line["status"], line["method"], line["route"]) == (
        "refused",
        422,
        "POST",
        "/sign-in",
    )
    assert line["at"].endswith("+00:00")
    assert line["address"] == "127.0.0.1"
    assert "nobody@" not in caplog.text
    assert "wrong horse" not in caplog.text


@pytest.mark.variation
@pytest.mark.asvs("16.3.2", "16.3.3", "16.2.5")
def test_missing_csrf_and_bad_api_token_are_logged_without_secrets(app, caplog):
    caplog.set_level(logging.WARNING, LOGGER)
    client = app.test_client()
    client.post("/sign-in", data={"email": "a@b.example", "password": "secret phrase"})
    client.post("/api/v1/verify", json={"sha256": "0" * 64})
    client.get("/api/v1/campaigns", headers={"Authorization": "Bearer a-token-of-theirs"})
    logged = [(record["status"], record["route"]) for record in get_log_records(caplog)]
    assert logged == [(400, "/sign-in"), (401, "/api/v1/campaigns")]
    assert "secret phrase" not in caplog.text
    assert "a-token-of-theirs" not in caplog.text


@pytest.mark.asvs("16.4.1")
def test_request_data_cannot_inject_security_log_lines(app, caplog):
    caplog.set_level(logging.WARNING, LOGGER)
    app.test_client().post("/sign-in?next=%0aWARNING:forged", data={}, headers={"User-Agent": "x\tforged"})
    assert get_log_records(caplog)
    assert all("\n" not in record.getMessage() for record in caplog.records)
    assert "forged" not in caplog.text


@pytest.mark.variation
def test_successful_and_not_found_requests_are_not_logged(app, caplog):
    caplog.set_level(logging.WARNING, LOGGER)
    app.test_client().get("/sign-in")
    app.test_client().get("/no-such-page")
    assert get_log_records(caplog) == []
