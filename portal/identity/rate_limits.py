"""Slowing down those who guess, in the database, so that it holds across workers, nodes and restarts.

An attempt is counted *before* it is looked at: guesses sent all at once do not slip through together.
Counted is who is tried together with where it comes from, and where it comes from alone; who is tried
alone only for strangers, because else anybody could shut out anybody by failing on purpose. What is
counted where, and how long one waits, is one table: `LIMITS`.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from hashlib import sha256
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import RateLimitExceeded
from portal.core.i18n.messages import msg_plural
from portal.identity.models import Throttle

WINDOW: Final = timedelta(hours=1)
LONGEST_WAIT: Final = timedelta(minutes=15)


@dataclass(frozen=True)
class RateLimitBucket:
    """One thing that is counted: *by* which parts, how many attempts are *free*, within which *window*.

    After the free ones each attempt makes the next one wait 1, 2, 4 … seconds, at most *longest*. With
    *strangers*, whoever comes from a corner that this person has signed in from is not counted.
    """

    kind: str
    by: tuple[str, ...]
    free: int
    window: timedelta = WINDOW
    longest: timedelta = LONGEST_WAIT
    strangers: bool = False


_MINUTE: Final = timedelta(minutes=1)

LIMITS: Final[Mapping[str, tuple[RateLimitBucket, ...]]] = {
    # POST /sign-in, the password. No count by account alone: a good password is not guessed in any number
    # of tries that a network allows, and a count would let anybody keep anybody out.
    "sign-in": (
        RateLimitBucket("sign-in", ("account", "corner"), 5),
        RateLimitBucket("sign-in-from", ("site",), 50),
    ),
    # POST /sign-in/second. Six digits can be guessed from many corners by who knows the password already;
    # so strangers are counted by account too. Who signs in from where they did before does not notice.
    "second-step": (
        RateLimitBucket("second-step", ("account", "corner"), 5),
        RateLimitBucket("second-step-from", ("site",), 50),
        RateLimitBucket("second-step-strangers", ("account",), 30, strangers=True),
    ),
    # POST /passkeys/options: each challenge is a row. What answers it cannot be guessed.
    "passkey": (RateLimitBucket("passkey", ("site",), 90, longest=_MINUTE),),
    # Every form of an act that binds: the session is known, and with it the person.
    "step-up": (RateLimitBucket("prove", ("session",), 5),),
    # POST /reset: how often it is asked. What is mailed is limited by `MOST_MAILS` without telling.
    "reset": (
        RateLimitBucket("reset", ("account", "corner"), 3),
        RateLimitBucket("reset-from", ("site",), 20),
    ),
    # POST /account/email: how often a link is sent to an address that somebody says is theirs.
    "email": (RateLimitBucket("email", ("account",), 5),),
    # GET and POST /reset/…, /invitation/… and the like with a token that is none. Tokens of 256 bits are
    # not guessed; this spares the database, and so nobody waits long.
    "link": (RateLimitBucket("link", ("site",), 30, longest=_MINUTE),),
    # POST /oidc, GET /oidc/…/start: looking up whose domain is whose, and making states.
    "oidc": (RateLimitBucket("oidc", ("site",), 30, longest=_MINUTE),),
    # POST /verify and /api/v1/verify: each may take seconds of work.
    "verify": (RateLimitBucket("verify", ("corner",), 60),),
    # GET /letters/…/press-kit.zip: it is packed for each who asks, so that it is never out of date.
    "press-kit": (RateLimitBucket("press-kit", ("corner",), 120, longest=_MINUTE),),
    # GET /verify with a reference that is not published: they are counted up, so they can be tried in turn.
    "reference": (RateLimitBucket("reference", ("corner",), 120, longest=_MINUTE),),
    # /api/v1 with a token that is none; see "link".
    "api-token": (RateLimitBucket("api-token", ("site",), 20, longest=_MINUTE),),
}
"""What is counted, by the thing that is tried. ``corner`` and ``site`` are made of the network address."""

LONGEST_WINDOW: Final = max(count.window for counts in LIMITS.values() for count in counts)


@dataclass(frozen=True)
class Limit:
    """What is counted (*kind* and *parts*, kept as a hash) and how many attempts are free of a delay."""

    kind: str
    parts: tuple[str, ...]
    free: int
    window: timedelta = WINDOW
    longest: timedelta = LONGEST_WAIT

    @property
    def key(self) -> str:
        """The row's key."""
        return f"{self.kind}:{sha256(chr(31).join(self.parts).encode()).hexdigest()}"


def limits(name: str, act: Actor, *, known: bool = False, **parts: str) -> tuple[Limit, ...]:
    """The limits of *name* in `LIMITS` for this act, the narrowest first; *parts* as its rows name them.

    *known*: the person whose account is tried has signed in from this corner before.
    """
    given = {**parts, "corner": network(act.address), "site": site(act.address)}
    return tuple(
        Limit(count.kind, tuple(given[part] for part in count.by), count.free, count.window, count.longest)
        for count in LIMITS[name]
        if not (count.strangers and known)
    )


def network(address: str | None) -> str:
    """What counts as one corner of the network: an IPv4 address, or the /64 that one IPv6 customer gets."""
    return _prefix(address, 64)


def site(address: str | None) -> str:
    """A wider corner: an IPv4 address, or the /48 of IPv6, of which one customer may have all 65,536 /64."""
    return _prefix(address, 48)


def _prefix(address: str | None, bits: int) -> str:
    try:
        parsed = ipaddress.ip_address(address or "")
    except ValueError:
        return "unknown"
    if isinstance(parsed, ipaddress.IPv6Address):
        if parsed.ipv4_mapped:
            return str(parsed.ipv4_mapped)
        return str(ipaddress.ip_network((int(parsed), bits), strict=False))
    return str(parsed)


def wait_after(count: int, free: int, longest: timedelta = LONGEST_WAIT) -> timedelta | None:
    """How long nothing more is looked at after *count* attempts: none, 1, 2, 4 … s, at most *longest*."""
    if count < free:
        return None
    return min(longest, timedelta(seconds=2.0 ** min(count - free, 20)))


def _left(row: Throttle, limit: Limit, at: datetime) -> timedelta | None:
    """How long this row still makes one wait at *at*; None where it does not.

    A wait that is longer than any wait can be was set by a clock that has been put back since: it is none.
    """
    if row.until is None or not at < row.until <= at + limit.longest:
        return None
    return row.until - at


def _refuse(left: timedelta) -> RateLimitExceeded:
    seconds = max(1, -(-left // timedelta(seconds=1)))
    return RateLimitExceeded(
        msg_plural(
            "Too many attempts. Please wait %(n)s second and try again.",
            "Too many attempts. Please wait %(n)s seconds and try again.",
            seconds,
        ),
        wait=timedelta(seconds=seconds),
    )


def check(session: Session, act: Actor, *, limits: Iterable[Limit]) -> None:
    """Raise `RateLimitExceeded` while one of the limits makes one wait. Counts nothing."""
    for limit in limits:
        row = session.get(Throttle, limit.key)
        if row is not None and (left := _left(row, limit, act.at)) is not None:
            raise _refuse(left)


def enter(session: Session, act: Actor, *, limits: Iterable[Limit]) -> None:
    """Count one attempt under each limit. Raises `RateLimitExceeded`, and counts nothing, while one has to wait."""
    for limit in limits:
        row = session.get(Throttle, limit.key, with_for_update=True, populate_existing=True)
        if row is None:
            row = Throttle(key=limit.key, window_start=act.at, count=0, until=None)
            session.add(row)
        if (left := _left(row, limit, act.at)) is not None:
            raise _refuse(left)
        # A window that begins in the future was begun before the clock was put back.
        if not timedelta() <= act.at - row.window_start <= limit.window:
            row.window_start, row.count = act.at, 0
        row.count += 1
        wait = wait_after(row.count, limit.free, limit.longest)
        row.until = None if wait is None else act.at + wait
        session.flush()


def succeeded(session: Session, _act: Actor, *, limits: Iterable[Limit]) -> None:
    """The attempt was right: it does not count. The first limit (the narrowest) starts anew."""
    for number, limit in enumerate(limits):
        row = session.get(Throttle, limit.key, with_for_update=True, populate_existing=True)
        if row is None:
            continue
        if number == 0:
            session.delete(row)
        elif row.count > 0:
            row.count, row.until = row.count - 1, None
    session.flush()


def sweep(session: Session, act: Actor) -> int:
    """Forget what no window reaches any more; how many rows. Called once an hour."""
    past = act.at - LONGEST_WINDOW - LONGEST_WAIT
    swept = session.scalars(
        sa.delete(Throttle).where(Throttle.window_start < past).returning(Throttle.key)
    ).all()
    return len(swept)
