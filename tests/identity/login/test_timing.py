"""Whether an address has an account is not told by how long the answer takes, nor by a byte of it.

Tries of all kinds are interleaved, each from a corner of its own, so that neither a busy machine nor the
limits of attempts fall on one kind. Times are compared only in `make soak`, with 200 tries of each kind.
"""

import re
import statistics
import time
from collections.abc import Callable
from datetime import UTC, datetime

import pytest

from portal.identity.models import Person
from portal.identity.people import passwords
from tests.identity.accounts import Browser, make_account, small_app, update_row
from tests.support.sessions import ensure_authenticator
from tests.support.tiers import SOAK

TRIES = 200 if SOAK else 1
MOST = 0.020
"""Seconds between the medians."""
KNOWN = "aya@mizuki.example"


def accounts() -> dict[str, str]:
    """Addresses of one length, by what there is about them."""
    for email in (KNOWN, "off@mizuki.example"):
        one = make_account(email)
        if email.startswith("off"):
            update_row(Person, one.id, disabled_at=datetime.now(UTC))
    ensure_authenticator(make_account("app@mizuki.example").id)
    make_account("sso@mizuki.example", password=None)
    return {
        "known": KNOWN, "unknown": "bob@mizuki.example", "disabled": "off@mizuki.example",
        "with a second factor": "app@mizuki.example", "without a password": "sso@mizuki.example", "no such company": "bob@nobody.example",
    }  # fmt: skip


def masked(text: str, email: str) -> str:
    """The page without the form's token, the request's id and the address that was typed."""
    text = re.sub(r'(name="csrf_token"[^>]*value=")[^"]+', r"\1", text)
    return re.sub(r"[0-9a-f]{32}", "", text).replace(email, "…")


def measured(app, cases: dict[str, str], path: str, fields: Callable[[str], dict[str, str]]):
    """Median of the seconds by case, and the different answers there were."""
    browser = Browser(app)
    token = browser.token(path)
    seconds: dict[str, list[float]] = {case: [] for case in cases}
    answers = set()
    for number in range(TRIES + 2):
        for place, (case, email) in enumerate(cases.items()):
            corner = f"10.{place}.{number // 250}.{number % 250}"
            began = time.perf_counter()
            answer = browser.client.post(
                path, data={"csrf_token": token, **fields(email)}, environ_base={"REMOTE_ADDR": corner}
            )
            took = time.perf_counter() - began
            if number >= 2:  # the first ones warm up
                seconds[case].append(took)
            headers = {k: v for k, v in answer.headers if k not in {"X-Request-Id", "Set-Cookie"}}
            headers.pop("Content-Length", None)  # of the length of the address; the body is compared
            answers.add((answer.status_code, masked(answer.text, email), str(sorted(headers.items()))))
    return {case: statistics.median(times) for case, times in seconds.items()}, answers


def shown(title: str, medians: dict[str, float]) -> float:
    """Print the medians, in milliseconds; the largest difference."""
    spread = max(medians.values()) - min(medians.values())
    each = ", ".join(f"{case} {1000 * median:.1f}" for case, median in medians.items())
    print(f"\n{title}, median of {TRIES}: {each} ms; they differ by {1000 * spread:.1f} ms")
    return spread


@pytest.fixture
def app(database, tmp_path):
    return small_app(tmp_path)


@pytest.mark.asvs("6.3.8")
@pytest.mark.parametrize(("path", "fields"), [("/sign-in", {"password": "a wrong password"}), ("/reset", {})])
def test_the_response_is_the_same_for_every_address(app, path, fields):
    _, answers = measured(app, accounts(), path, lambda email: {"email": email, **fields})
    assert len(answers) == 1


@pytest.mark.soak
@pytest.mark.usefixtures("real_password_hashing")
@pytest.mark.asvs("6.3.8")
def test_sign_in_takes_as_long_for_every_address(app):
    cases = accounts()
    medians, answers = measured(
        app, cases, "/sign-in", lambda email: {"email": email, "password": "a wrong password, of a length"}
    )
    assert len(answers) == 1
    assert shown("Sign-in", medians) < MOST


@pytest.mark.soak
@pytest.mark.usefixtures("real_password_hashing")
@pytest.mark.asvs("6.3.8")
def test_reset_takes_as_long_for_every_address(app):
    medians, answers = measured(app, accounts(), "/reset", lambda email: {"email": email})
    assert len(answers) == 1
    assert shown("Reset", medians) < MOST


@pytest.mark.soak
@pytest.mark.usefixtures("real_password_hashing")
def test_without_the_work_for_nobody_the_difference_is_seen(app, monkeypatch):
    """The measurement can fail: where an unknown address costs no hash, it tells."""
    right = passwords.verify_password
    monkeypatch.setattr(
        passwords, "verify_password", lambda stored, given: stored is not None and right(stored, given)
    )
    cases = {"known": KNOWN, "unknown": "bob@mizuki.example"}
    make_account(KNOWN)
    medians, _ = measured(
        app, cases, "/sign-in", lambda email: {"email": email, "password": "a wrong password"}
    )
    assert shown("Sign-in without it", medians) > MOST / 2
