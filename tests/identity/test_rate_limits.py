"""Rate limits: attempts are counted before they are checked, delays grow, and nobody can lock out others."""

import os
import subprocess
import sys
import threading
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.config.settings import ROOT
from portal.core.actor import system_actor
from portal.core.errors import RateLimitExceeded
from portal.identity import rate_limits
from portal.identity.models import Throttle
from portal.identity.rate_limits import (
    LIMITS,
    MAX_BACKOFF,
    MAX_WINDOW,
    WINDOW,
    RateLimit,
    compute_backoff,
    get_rate_limits,
    get_site_prefix,
    get_subnet,
)
from tests.support.actors import make_actor

pytestmark = pytest.mark.both_databases

AT = datetime(2026, 11, 20, 9, 0, tzinfo=UTC)
LIMIT = RateLimit(kind="t", parts=("a",), free=3)


def attempt(at=AT, limit=LIMIT) -> bool:
    """Count an attempt and return whether it is allowed."""
    try:
        db.run(rate_limits.count_attempt, system_actor(at), limits=(limit,))
    except RateLimitExceeded:
        return False
    return True


def test_rate_limit_allows_free_attempts_then_doubles_delay(database):
    assert [attempt() for _ in range(5)] == [True, True, True, False, False]
    assert not attempt(AT + timedelta(seconds=0.9))
    assert attempt(AT + timedelta(seconds=1))
    assert not attempt(AT + timedelta(seconds=2.9))
    assert attempt(AT + timedelta(seconds=3))


@pytest.mark.variation
def test_rejected_attempts_do_not_extend_delay(database):
    for _ in range(3):
        attempt()
    for _ in range(50):
        assert not attempt(AT + timedelta(seconds=0.5))
    assert attempt(AT + timedelta(seconds=1.5))


def test_attempt_count_resets_after_window(database):
    for _ in range(3):
        attempt()
    later = AT + WINDOW + timedelta(seconds=1)
    assert [attempt(later) for _ in range(4)] == [True, True, True, False]


def test_successful_attempt_lifts_rate_limit(database):
    for _ in range(3):
        attempt()
    db.run(rate_limits.refund_attempt, system_actor(AT), limits=(LIMIT,))
    assert attempt()


def test_successful_attempts_do_not_count_against_wider_limit(database):
    wide = RateLimit(kind="wide", parts=("x",), free=2)
    for _ in range(10):
        db.run(rate_limits.count_attempt, system_actor(AT), limits=(LIMIT, wide))
        db.run(rate_limits.refund_attempt, system_actor(AT), limits=(LIMIT, wide))
    assert [attempt(limit=wide) for _ in range(3)] == [True, True, False]


def test_refund_without_an_attempt_grants_no_extra_attempts(database):
    wide = RateLimit(kind="wide", parts=("x",), free=2)
    db.run(rate_limits.refund_attempt, system_actor(AT), limits=(LIMIT, wide))
    attempt(limit=wide)
    for _ in range(3):
        db.run(rate_limits.refund_attempt, system_actor(AT), limits=(LIMIT, wide))
    assert [attempt(limit=wide) for _ in range(3)] == [True, True, False]


@pytest.mark.variation
def test_signing_in_to_own_account_does_not_refund_failed_guesses(database):
    """A successful sign-in refunds only its own attempt."""
    wide = RateLimit(kind="wide", parts=("x",), free=3)
    at, failed_guesses = AT, 0
    for number in range(40):
        try:
            if number % 2:
                db.run(
                    rate_limits.count_attempt,
                    system_actor(at),
                    limits=(RateLimit(kind="own", parts=("o",), free=3), wide),
                )
                db.run(
                    rate_limits.refund_attempt,
                    system_actor(at),
                    limits=(RateLimit(kind="own", parts=("o",), free=3), wide),
                )
            else:
                db.run(
                    rate_limits.count_attempt,
                    system_actor(at),
                    limits=(RateLimit(kind="t", parts=(str(number),), free=3), wide),
                )
                failed_guesses += 1
        except RateLimitExceeded:
            continue
    assert failed_guesses == 3


@pytest.mark.variation
def test_concurrent_attempts_cannot_exceed_rate_limit(database):
    barrier = threading.Barrier(8)
    results = []

    def work():
        barrier.wait()
        results.append(attempt())

    threads = [threading.Thread(target=work) for _ in range(8)]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert 1 <= results.count(True) <= 3


@given(st.integers(0, 10_000), st.integers(1, 100))
def test_backoff_is_monotonic_and_bounded(count, free):
    wait = compute_backoff(count, free)
    assert (wait is None) == (count < free)
    if wait is not None:
        assert timedelta(seconds=1) <= wait <= MAX_BACKOFF
        assert wait <= (compute_backoff(count + 1, free) or timedelta())


@pytest.mark.parametrize(
    ("address", "other", "same_subnet", "same_site"),
    [
        ("192.0.2.1", "192.0.2.1", True, True),
        ("192.0.2.1", "192.0.2.2", False, False),
        ("2001:db8::1", "2001:db8::ffff:1", True, True),
        ("2001:db8:0:1::1", "2001:db8:0:2::1", False, True),
        ("2001:db8:1::1", "2001:db8:2::1", False, False),
        ("::ffff:192.0.2.1", "192.0.2.1", True, True),
        (None, "no address", True, True),
    ],
)
def test_ip_addresses_are_grouped_by_subnet_and_site_prefix(address, other, same_subnet, same_site):
    assert (get_subnet(address) == get_subnet(other)) == same_subnet
    assert (get_site_prefix(address) == get_site_prefix(other)) == same_site


def test_rate_limit_keys_hide_account_and_are_unambiguous():
    assert "mizuki" not in RateLimit(kind="sign-in", parts=("aya@mizuki.example",), free=1).key
    assert RateLimit(kind="t", parts=("a", "b"), free=1).key != RateLimit(kind="t", parts=("ab",), free=1).key


# --- named limits ---------------------------------------------------------------------------------


def attempt_named_limit(name, address="192.0.2.7", at=AT, **parts):
    """Count an attempt against ``LIMITS[name]``. Return the wait if it is rejected, or else None."""
    limits = get_rate_limits(name, make_actor(at=at, address=address), **parts)
    try:
        db.run(rate_limits.count_attempt, system_actor(at), limits=limits)
    except RateLimitExceeded as error:
        return error.wait
    return None


def test_rate_limit_counters_have_unique_names_and_known_key_parts():
    kinds = [count.kind for counts in LIMITS.values() for count in counts]
    assert len(kinds) == len(set(kinds))
    known = {"account", "corner", "site", "session", "request", "round", "member", "letter"}
    assert {part for counts in LIMITS.values() for count in counts for part in count.by} <= known


SIGNED_IN_LIMITS = {"settings-test", "email"}
SIGNATURE_REQUEST_LIMITS = {"code-email", "code-guess", "delegation", "link-email", "sign-on"}
"""These need a personal or sign-on link. They are tested in tests/signoffs/requests and tests/sending."""
DAILY_LIMITS = {"sign-in-code-email", "sign-in-code-guess"}
"""These apply to an address from every network. See tests/signoffs/requests/test_mailbox.py."""


@pytest.mark.integration
@pytest.mark.asvs("6.3.1")
@pytest.mark.parametrize(
    "name", [name for name in LIMITS if name not in SIGNATURE_REQUEST_LIMITS | DAILY_LIMITS]
)
@pytest.mark.parametrize(
    "database",
    ["sqlite", pytest.param("postgres", marks=[pytest.mark.postgres, pytest.mark.soak])],
    indirect=True,
)
def test_exhausted_limit_in_one_subnet_does_not_block_another(database, name):
    """Even a thousand failed sign-ins from one network cause no delay for a user on another."""
    parts = {"account": "aya@mizuki.example"}
    for number in range(1_000 if name == "sign-in" else 100 + max(counter.free for counter in LIMITS[name])):
        session = {"session": "theirs"}
        attempt_named_limit(name, "203.0.113.9", AT + timedelta(seconds=number), **parts, **session)
    later = AT + timedelta(seconds=1_000)
    attempt_named_limit(name, "203.0.113.9", later, **parts, session="theirs")
    assert attempt_named_limit(name, "203.0.113.9", later, **parts, session="theirs") is not None
    if name in SIGNED_IN_LIMITS:  # Only the account's owner can reach these limits.
        parts = {"account": "hana@mizuki.example"}
    assert attempt_named_limit(name, "192.0.2.7", later, known=True, **parts, session="mine") is None


@pytest.mark.variation
def test_second_step_attempts_from_unknown_networks_share_account_limit(database):
    """An IPv6 /32 has more subnets than there are six-digit codes. Networks used before are exempt."""
    waits = [
        attempt_named_limit("second-step", f"2001:db8:{number:x}::1", account="p") for number in range(40)
    ]
    assert waits[:30] == [None] * 30
    assert all(waits[30:])
    assert attempt_named_limit("second-step", "192.0.2.7", account="p", known=True) is None
    assert attempt_named_limit("second-step", "192.0.2.7", account="other") is None


@pytest.mark.variation
def test_subnets_of_one_ipv6_site_share_sign_in_limit(database):
    """A /48 has 65,536 subnets, which would otherwise get five attempts each."""
    waits = [
        attempt_named_limit("sign-in", f"2001:db8:0:{number:x}::1", account=f"{number}@m.example")
        for number in range(55)
    ]
    assert waits[:50] == [None] * 50
    assert all(waits[50:])


@pytest.mark.variation
def test_many_users_behind_one_ip_address_can_sign_in(database):
    """Thirty users sign in within a minute, and three of them mistype their password once."""
    for number in range(30):
        account = f"{number}@mizuki.example"
        if number % 10 == 0:
            assert attempt_named_limit("sign-in", account=account) is None
        assert attempt_named_limit("sign-in", account=account) is None
        limits = get_rate_limits("sign-in", make_actor(at=AT, address="192.0.2.7"), account=account)
        db.run(rate_limits.refund_attempt, system_actor(AT), limits=limits)
    assert attempt_named_limit("sign-in", account="30@mizuki.example") is None


@pytest.mark.parametrize("setback", [timedelta(seconds=30), timedelta(minutes=20), timedelta(days=400)])
def test_setting_clock_back_does_not_extend_lockout(database, setback):
    for number in range(60):
        attempt(AT + timedelta(hours=1, seconds=number))
    assert not attempt(AT + timedelta(hours=1, seconds=60))
    now = AT + timedelta(hours=1, seconds=60) - setback
    assert any(attempt(now + timedelta(seconds=second)) for second in (0, MAX_BACKOFF.total_seconds()))


def test_reported_wait_is_rounded_up_to_whole_seconds(database):
    for _ in range(4):
        attempt()
    with pytest.raises(RateLimitExceeded) as caught:
        db.run(rate_limits.count_attempt, system_actor(AT + timedelta(seconds=0.4)), limits=(LIMIT,))
    assert caught.value.wait == timedelta(seconds=1)
    assert attempt(AT + timedelta(seconds=0.4) + caught.value.wait)


def test_checking_rate_limit_does_not_count_attempt(database):
    for _ in range(10):
        db.read(rate_limits.check_rate_limits, system_actor(AT), limits=(LIMIT,))
    assert [attempt() for _ in range(4)] == [True, True, True, False]
    with pytest.raises(RateLimitExceeded):
        db.read(rate_limits.check_rate_limits, system_actor(AT), limits=(LIMIT,))


def test_purge_deletes_only_expired_rate_limit_counters(database):
    attempt()
    attempt(AT + timedelta(hours=1), RateLimit(kind="t", parts=("b",), free=3))
    assert db.run(rate_limits.purge_rate_limits, system_actor(AT + MAX_WINDOW + MAX_BACKOFF)) == 0
    assert (
        db.run(
            rate_limits.purge_rate_limits, system_actor(AT + MAX_WINDOW + MAX_BACKOFF + timedelta(seconds=1))
        )
        == 1
    )
    assert (
        db.read(lambda s, _a: s.scalar(sa.select(sa.func.count()).select_from(Throttle)), system_actor(AT))
        == 1
    )


ATTEMPT_SCRIPT = """
import sys
from datetime import UTC, datetime
from portal import db
from portal.identity import rate_limits
from portal.core.actor import system_actor
from portal.core.errors import RateLimitExceeded
from portal.models import load_models
load_models()
db.set_database(db.Database(sys.argv[1]))
through = 0
for _ in range(6):
    try:
        db.run(rate_limits.count_attempt, system_actor(datetime.fromisoformat(sys.argv[2])), limits=(rate_limits.RateLimit(kind="t", parts=("a",), free=3),))
        through += 1
    except RateLimitExceeded:
        pass
print(through)
"""


@pytest.mark.integration
def test_rate_limit_is_shared_across_processes_and_restarts(database):
    """Two concurrent processes share three attempts. A third process, started later, gets none."""

    def start_process():
        return subprocess.Popen(
            [sys.executable, "-c", ATTEMPT_SCRIPT, database.url, AT.isoformat()],
            cwd=ROOT,
            stdout=subprocess.PIPE,
            text=True,
            env={**os.environ, "PYTHONPATH": str(ROOT)},
        )

    processes = [start_process(), start_process()]
    assert sum(int(process.communicate(timeout=120)[0]) for process in processes) == 3
    assert int(start_process().communicate(timeout=120)[0]) == 0
    assert not attempt()
