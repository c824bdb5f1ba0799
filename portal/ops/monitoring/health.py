"""Whether this installation can work now: one list of checks, asked by ``/readyz`` and by ``rensho doctor``.

Each takes milliseconds, whatever the installation holds. What reads everything there is (the whole log,
every registered file) is asked by ``doctor`` alone, in `portal.letters.verification.service` and
`portal.ops.backup.file_refs`.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Final

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, system_actor
from portal.core.errors import PortalError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.ids import new_id
from portal.letters.installation import Installation
from portal.lib.storage.backend import OutOfReach
from portal.signoffs import metrics as votes

PATIENCE: Final = 3.0
"""Seconds after which whoever asks `Readiness` is answered, whatever has not come by then."""
KEEP: Final = 2.0
"""Seconds for which an answer is given again: however many ask, the checks run every two seconds at most."""
GIVEN_UP: Final = 30.0
"""Seconds after which checks that hang are left to themselves, and others begun."""
CLOCK: Final = timedelta(minutes=1)
"""By how much clocks may differ: more, and codes from an authenticator app are refused (RFC 6238 §5.2)."""


@dataclass(frozen=True)
class Finding:
    """What one check found: its name, which strangers may read, and a sentence for who keeps the server."""

    name: str
    good: bool
    sentence: LazyMessage


@dataclass(frozen=True)
class Check:
    """One question; ``ask`` answers what is wrong, or None, and ``well`` is said where nothing is."""

    name: str
    ask: Callable[[Installation, Actor], LazyMessage | None]
    well: LazyMessage

    def find(self, house: Installation, at: datetime) -> Finding:
        """The finding at *at* (UTC). Whatever goes wrong in asking is one, told without its details."""
        try:
            problem = self.ask(house, system_actor(at))
        except (PortalError, OutOfReach) as error:
            problem = error.sentence
        except Exception as error:  # noqa: BLE001 - a check that breaks has found something
            # The error's own text may hold what stands in the database, or the password of its address.
            kind = type(error).__name__
            problem = msg("The check “%(name)s” could not be made (%(reason)s).", name=self.name, reason=kind)
        return Finding(self.name, problem is None, problem or self.well)


def _database(_house: Installation, act: Actor) -> LazyMessage | None:
    db.read(lambda session, _act: db.clock(session), act)
    if db.current().lacks_standby:
        return msg("The database’s synchronous standby does not answer. Until it does, nothing is saved.")
    return None


def _migrations(_house: Installation, _act: Actor) -> LazyMessage | None:
    if db.is_behind(db.current()):
        return msg("The database lacks migrations of this program. Run `rensho init`.")
    return None


def _files(house: Installation, _act: Actor) -> LazyMessage | None:
    """Something is stored, read back and taken away again, unlike all else that is there."""
    data = f"rensho: can this be kept? {new_id()}\n".encode()
    digest = house.files.put(data)
    try:
        kept = house.files.get(digest)
    finally:
        house.files.remove(digest)
    return None if kept == data else msg("The file store does not give back what it was given.")


def _seal(house: Installation, act: Actor) -> LazyMessage | None:
    problem = house.sealer.problem(act.at)
    if problem is not None:
        return problem
    deadline = db.read(votes.last_deadline, act)
    if deadline is not None and house.sealer.not_after < deadline:
        return msg("The seal’s certificate ends before the last open vote does. Set a new one in time.")
    return None


def _clock(_house: Installation, act: Actor) -> LazyMessage | None:
    """Compared with the database's clock, if that is another one, and with the time of the last entry."""

    def times(session: Session, act: Actor) -> tuple[datetime | None, datetime | None]:
        last = log.open_entries(session, act, limit=1)
        return db.clock(session), last[0].at if last else None

    there, last = db.read(times, act)
    if there is not None and abs(there - act.at) > CLOCK:
        return msg("The clocks of this machine and of the database differ by more than a minute.")
    if last is not None and last - act.at > CLOCK:
        return msg("This machine’s clock is behind the last entry of the log by more than a minute.")
    return None


def _log(house: Installation, act: Actor) -> None:
    db.read(lambda session, _act: log.require_consistent(session, house.log_key), act)


CHECKS: Final = (
    Check("database", _database, msg("The database answers.")),
    Check("migrations", _migrations, msg("The database has all migrations of this program.")),
    Check("files", _files, msg("Files are kept and given back.")),
    Check("seal", _seal, msg("The seal can be used until the last open vote has ended.")),
    Check("clock", _clock, msg("The clock agrees with the database and the log.")),
    Check("log", _log, msg("The log continues what was signed last.")),
)
"""In this order: where an early one fails, later ones often fail for the same reason."""


def findings(house: Installation, at: datetime) -> Iterator[Finding]:
    """What each of `CHECKS` finds at *at* (UTC), one after the other."""
    for check in CHECKS:
        yield check.find(house, at)


class _Round:
    """The checks made once, in a thread of their own, because a database that is gone may never answer."""

    def __init__(self, house: Installation) -> None:
        self.begun = time.monotonic()
        self.found: dict[str, bool] = {}
        self.over = threading.Event()
        threading.Thread(target=self._ask, args=(house,), name="readiness", daemon=True).start()

    def _ask(self, house: Installation) -> None:
        try:
            for finding in findings(house, datetime.now(UTC)):
                self.found[finding.name] = finding.good
        finally:
            self.over.set()

    @property
    def age(self) -> float:
        return time.monotonic() - self.begun


class Readiness:
    """Answers whether this process can work, in bounded time and at a bounded cost."""

    def __init__(self, house: Installation) -> None:
        self._house = house
        self._lock = threading.Lock()
        self._round: _Round | None = None

    def answer(self) -> Mapping[str, bool]:
        """Each check's name and whether it is good, within `PATIENCE`; what has not answered is not."""
        with self._lock:
            last = self._round
            if last is None or last.age > (KEEP if last.over.is_set() else GIVEN_UP):
                last = self._round = _Round(self._house)
        last.over.wait(max(0.0, PATIENCE - last.age))
        found = dict(last.found)
        return {check.name: found.get(check.name, False) for check in CHECKS}
