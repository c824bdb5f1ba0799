"""Slowing down: counted before it is looked at, growing delays, nobody shut out by others."""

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
from tests.conftest import ROOT, make_act

AT = datetime(2026, 11, 20, 9, 0, tzinfo=UTC)
LIMIT = RateLimit("t", ("a",), free=3)


def enter(at=AT, limit=LIMIT) -> bool:
    try:
        db.run(rate_limits.count_attempt, system_actor(at), limits=(limit,))
    except RateLimitExceeded:
        return False
    return True


def test_the_first_are_free_then_it_slows_down(database):
    assert [enter() for _ in range(5)] == [True, True, True, False, False]
    assert not enter(AT + timedelta(seconds=0.9))
    assert enter(AT + timedelta(seconds=1))
    assert not enter(AT + timedelta(seconds=2.9))
    assert enter(AT + timedelta(seconds=3))


def test_waiting_attempts_do_not_prolong_the_wait(database):
    for _ in range(3):
        enter()
    for _ in range(50):
        assert not enter(AT + timedelta(seconds=0.5))
    assert enter(AT + timedelta(seconds=1.5))


def test_the_window_starts_anew(database):
    for _ in range(3):
        enter()
    later = AT + WINDOW + timedelta(seconds=1)
    assert [enter(later) for _ in range(4)] == [True, True, True, False]


def test_success_forgets(database):
    for _ in range(3):
        enter()
    db.run(rate_limits.refund_attempt, system_actor(AT), limits=(LIMIT,))
    assert enter()


def test_success_frees_one_attempt_of_a_wider_limit(database):
    wide = RateLimit("wide", ("x",), free=2)
    for _ in range(10):
        db.run(rate_limits.count_attempt, system_actor(AT), limits=(LIMIT, wide))
        db.run(rate_limits.refund_attempt, system_actor(AT), limits=(LIMIT, wide))


def test_an_account_of_ones_own_does_not_buy_guesses(database):
    """Right sign-ins in between take back what they counted themselves, and nothing of the wrong ones."""
    wide = RateLimit("wide", ("x",), free=3)
    at, wrong = AT, 0
    for number in range(40):
        try:
            if number % 2:
                db.run(
                    rate_limits.count_attempt, system_actor(at), limits=(RateLimit("own", ("o",), 3), wide)
                )
                db.run(
                    rate_limits.refund_attempt, system_actor(at), limits=(RateLimit("own", ("o",), 3), wide)
                )
            else:
                db.run(
                    rate_limits.count_attempt,
                    system_actor(at),
                    limits=(RateLimit("t", (str(number),), 3), wide),
                )
                wrong += 1
        except RateLimitExceeded:
            continue
    assert wrong == 3


def test_guesses_sent_all_at_once_do_not_slip_through(database):
    barrier = threading.Barrier(8)
    through = []

    def work():
        barrier.wait()
        through.append(enter())

    threads = [threading.Thread(target=work) for _ in range(8)]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert 1 <= through.count(True) <= 3


@given(st.integers(0, 10_000), st.integers(1, 100))
def test_waits_grow_and_are_bounded(count, free):
    wait = compute_backoff(count, free)
    assert (wait is None) == (count < free)
    if wait is not None:
        assert timedelta(seconds=1) <= wait <= MAX_BACKOFF
        assert wait <= (compute_backoff(count + 1, free) or timedelta())


@pytest.mark.parametrize(
    ("one", "other", "same", "same_site"),
    [
        ("192.0.2.1", "192.0.2.1", True, True), ("192.0.2.1", "192.0.2.2", False, False),
        ("2001:db8::1", "2001:db8::ffff:1", True, True), ("2001:db8:0:1::1", "2001:db8:0:2::1", False, True),
        ("2001:db8:1::1", "2001:db8:2::1", False, False), ("::ffff:192.0.2.1", "192.0.2.1", True, True),
        (None, "no address", True, True),
    ],
)  # fmt: skip
def test_corners_of_the_network(one, other, same, same_site):
    assert (get_subnet(one) == get_subnet(other)) == same
    assert (get_site_prefix(one) == get_site_prefix(other)) == same_site


def test_keys_tell_nobody_who_tried():
    assert "mizuki" not in RateLimit("sign-in", ("aya@mizuki.example",), free=1).key
    assert RateLimit("t", ("a", "b"), 1).key != RateLimit("t", ("ab",), 1).key


# --- the table ------------------------------------------------------------------------------------


def at_door(name, address="192.0.2.7", at=AT, **given):
    counted = get_rate_limits(name, make_act(at=at, address=address), **given)
    try:
        db.run(rate_limits.count_attempt, system_actor(at), limits=counted)
    except RateLimitExceeded as error:
        return error.wait
    return None


def test_every_count_has_a_name_of_its_own_and_parts_that_are_known():
    kinds = [count.kind for counts in LIMITS.values() for count in counts]
    assert len(kinds) == len(set(kinds))
    known = {"account", "corner", "site", "session", "request", "round", "member"}
    assert {part for counts in LIMITS.values() for count in counts for part in count.by} <= known


OF_WHO_IS_SIGNED_IN = {"settings-test", "email"}
OF_A_SIGNATURE_REQUEST = {"code-email", "code-guess", "delegation", "link-email"}
"""These need a personal link. They are tested in tests/signoffs/requests and tests/sending."""


@pytest.mark.asvs("6.3.1")
@pytest.mark.parametrize("name", [name for name in LIMITS if name not in OF_A_SIGNATURE_REQUEST])
def test_no_limit_lets_one_corner_shut_out_another(database, name):
    """After a thousand wrong sign-ins from one network, whoever comes from another waits for nothing."""
    parts = {"account": "aya@mizuki.example"}
    for number in range(1_000 if name == "sign-in" else 100 + max(one.free for one in LIMITS[name])):
        session = {"session": "theirs"}
        at_door(name, "203.0.113.9", AT + timedelta(seconds=number), **parts, **session)
    later = AT + timedelta(seconds=1_000)
    at_door(name, "203.0.113.9", later, **parts, session="theirs")
    assert at_door(name, "203.0.113.9", later, **parts, session="theirs") is not None
    if name in OF_WHO_IS_SIGNED_IN:  # nobody else can be there for this account
        parts = {"account": "hana@mizuki.example"}
    assert at_door(name, "192.0.2.7", later, known=True, **parts, session="mine") is None


def test_strangers_are_counted_together_where_six_digits_could_be_guessed(database):
    """A /32 of IPv6 has more corners than there are codes; who signed in from there before is let be."""
    counted = [at_door("second-step", f"2001:db8:{number:x}::1", account="p") for number in range(40)]
    assert counted[:30] == [None] * 30
    assert all(counted[30:])
    assert at_door("second-step", "192.0.2.7", account="p", known=True) is None
    assert at_door("second-step", "192.0.2.7", account="other") is None


def test_all_corners_of_one_customer_are_counted_together(database):
    """Whoever has a /48 has 65,536 networks, and with them five attempts each, were they not one site."""
    counted = [
        at_door("sign-in", f"2001:db8:0:{number:x}::1", account=f"{number}@m.example") for number in range(55)
    ]
    assert counted[:50] == [None] * 50
    assert all(counted[50:])


def test_an_office_behind_one_address_works_on(database):
    """Thirty people sign in from one address within a minute, three of them with a slip of the keys."""
    for number in range(30):
        account = f"{number}@mizuki.example"
        if number % 10 == 0:
            assert at_door("sign-in", account=account) is None
        assert at_door("sign-in", account=account) is None
        counted = get_rate_limits("sign-in", make_act(at=AT, address="192.0.2.7"), account=account)
        db.run(rate_limits.refund_attempt, system_actor(AT), limits=counted)
    assert at_door("sign-in", account="30@mizuki.example") is None


@pytest.mark.parametrize("back", [timedelta(seconds=30), timedelta(minutes=20), timedelta(days=400)])
def test_a_clock_that_is_put_back_keeps_nobody_out(database, back):
    for number in range(60):
        enter(AT + timedelta(hours=1, seconds=number))
    assert not enter(AT + timedelta(hours=1, seconds=60))
    now = AT + timedelta(hours=1, seconds=60) - back
    assert any(enter(now + timedelta(seconds=second)) for second in (0, MAX_BACKOFF.total_seconds()))


def test_the_wait_is_told_in_whole_seconds_that_suffice(database):
    for _ in range(4):
        enter()
    with pytest.raises(RateLimitExceeded) as refusal:
        db.run(rate_limits.count_attempt, system_actor(AT + timedelta(seconds=0.4)), limits=(LIMIT,))
    assert refusal.value.wait == timedelta(seconds=1)
    assert enter(AT + timedelta(seconds=0.4) + refusal.value.wait)


def test_looking_counts_nothing(database):
    for _ in range(10):
        db.read(rate_limits.check_rate_limits, system_actor(AT), limits=(LIMIT,))
    assert [enter() for _ in range(4)] == [True, True, True, False]
    with pytest.raises(RateLimitExceeded):
        db.read(rate_limits.check_rate_limits, system_actor(AT), limits=(LIMIT,))


def test_what_no_window_reaches_is_swept(database):
    enter()
    enter(AT + timedelta(hours=1), RateLimit("t", ("b",), 3))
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


PROCESS = """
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
        db.run(rate_limits.count_attempt, system_actor(datetime.fromisoformat(sys.argv[2])), limits=(rate_limits.RateLimit("t", ("a",), 3),))
        through += 1
    except RateLimitExceeded:
        pass
print(through)
"""


@pytest.mark.integration
def test_it_holds_across_processes_and_a_restart(database):
    """Two processes at once have three attempts between them; a third, started afterwards, has none."""

    def begun():
        return subprocess.Popen(
            [sys.executable, "-c", PROCESS, database.url, AT.isoformat()], cwd=ROOT, stdout=subprocess.PIPE, text=True,
            env={**os.environ, "PYTHONPATH": str(ROOT)},
        )  # fmt: skip

    both = [begun(), begun()]
    assert sum(int(one.communicate(timeout=120)[0]) for one in both) == 3
    assert int(begun().communicate(timeout=120)[0]) == 0
    assert not enter()
