"""Neither the response time nor the response reveals whether an email address has an account.

The cases are interleaved, each from its own IP address, so that machine load and rate limits affect them
equally. Times are compared only in `make soak`, which repeats each case.
"""

import re
import statistics
import time
from collections.abc import Callable
from datetime import UTC, datetime

import pytest

from portal.identity.models import Person
from portal.identity.people import passwords
from tests.support.factories import make_account
from tests.support.rows import update_row
from tests.support.sessions import AccountBrowser, ensure_authenticator
from tests.support.tiers import SHORT_SOAK, SOAK

pytestmark = pytest.mark.variation

ATTEMPTS = 200 if SOAK else 15 if SHORT_SOAK else 1
MAX_SPREAD = 0.020
"""The largest allowed difference between medians, in seconds."""
KNOWN = "aya@mizuki.example"


def make_accounts() -> dict[str, str]:
    """Create the accounts and return email addresses of equal length, by account state."""
    for email in (KNOWN, "off@mizuki.example"):
        account = make_account(email)
        if email.startswith("off"):
            update_row(Person, account.id, disabled_at=datetime.now(UTC))
    ensure_authenticator(make_account("app@mizuki.example").id)
    make_account("sso@mizuki.example", password=None)
    return {
        "known": KNOWN,
        "unknown": "bob@mizuki.example",
        "disabled": "off@mizuki.example",
        "with a second factor": "app@mizuki.example",
        "without a password": "sso@mizuki.example",
        "no such company": "bob@nobody.example",
    }


def mask_variable_parts(text: str, email: str) -> str:
    """Remove the CSRF token, the request ID and the submitted email address from a page."""
    text = re.sub(r'(name="csrf_token"[^>]*value=")[^"]+', r"\1", text)
    return re.sub(r"[0-9a-f]{32}", "", text).replace(email, "…")


def measure(app, cases: dict[str, str], path: str, fields: Callable[[str], dict[str, str]]):
    """Return the median response time in seconds for each case, and the set of distinct responses."""
    browser = AccountBrowser(app)
    token = browser.token(path)
    seconds: dict[str, list[float]] = {case: [] for case in cases}
    responses = set()
    for number in range(ATTEMPTS + 2):
        for index, (case, email) in enumerate(cases.items()):
            ip_address = f"10.{index}.{number // 250}.{number % 250}"
            start = time.perf_counter()
            response = browser.client.post(
                path, data={"csrf_token": token, **fields(email)}, environ_base={"REMOTE_ADDR": ip_address}
            )
            elapsed = time.perf_counter() - start
            if number >= 2:  # The first two attempts are a warm-up.
                seconds[case].append(elapsed)
            headers = {k: v for k, v in response.headers if k not in {"X-Request-Id", "Set-Cookie"}}
            headers.pop("Content-Length", None)  # Depends on the address; the body is compared instead.
            responses.add(
                (
                    response.status_code,
                    mask_variable_parts(response.text, email),
                    str(sorted(headers.items())),
                )
            )
    return {case: statistics.median(times) for case, times in seconds.items()}, responses


def report_spread(title: str, medians: dict[str, float]) -> float:
    """Print the medians in milliseconds and return the largest difference in seconds."""
    spread = max(medians.values()) - min(medians.values())
    summary = ", ".join(f"{case} {1000 * median:.1f}" for case, median in medians.items())
    print(f"\n{title}, median of {ATTEMPTS}: {summary} ms; they differ by {1000 * spread:.1f} ms")
    return spread


@pytest.mark.asvs("6.3.8")
@pytest.mark.parametrize(("path", "fields"), [("/sign-in", {"password": "a wrong password"}), ("/reset", {})])
def test_sign_in_and_reset_responses_do_not_reveal_account_state(app, path, fields):
    _, responses = measure(app, make_accounts(), path, lambda email: {"email": email, **fields})
    assert len(responses) == 1


@pytest.mark.soak
@pytest.mark.usefixtures("real_password_hashing")
@pytest.mark.asvs("6.3.8")
def test_sign_in_time_does_not_reveal_account_state(app):
    cases = make_accounts()
    medians, responses = measure(
        app, cases, "/sign-in", lambda email: {"email": email, "password": "a wrong password, of a length"}
    )
    assert len(responses) == 1
    assert report_spread("Sign-in", medians) < MAX_SPREAD


@pytest.mark.soak
@pytest.mark.usefixtures("real_password_hashing")
@pytest.mark.asvs("6.3.8")
def test_reset_request_time_does_not_reveal_account_state(app):
    medians, responses = measure(app, make_accounts(), "/reset", lambda email: {"email": email})
    assert len(responses) == 1
    assert report_spread("Reset", medians) < MAX_SPREAD


@pytest.mark.soak
@pytest.mark.usefixtures("real_password_hashing")
def test_timing_measurement_detects_missing_dummy_hash(app, monkeypatch):
    """Control case: the measurement shows a difference if an unknown address skips the password hash."""
    verify_password = passwords.verify_password
    monkeypatch.setattr(
        passwords,
        "verify_password",
        lambda stored, password: stored is not None and verify_password(stored, password),
    )
    cases = {"known": KNOWN, "unknown": "bob@mizuki.example"}
    make_account(KNOWN)
    medians, _ = measure(
        app, cases, "/sign-in", lambda email: {"email": email, "password": "a wrong password"}
    )
    assert report_spread("Sign-in without the dummy hash", medians) > MAX_SPREAD / 2
