"""Health checks, shared by ``/readyz`` and ``rensho doctor``.

Each check takes milliseconds regardless of the amount of data. Checks that read everything (the whole log,
every registered file) are run only by ``doctor``; see `portal.letters.verification.service` and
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
"""The number of seconds after which `ReadinessProbe` responds, even if checks are unfinished."""
KEEP: Final = 2.0
"""The number of seconds for which results are cached, which limits how often the checks run."""
GIVEN_UP: Final = 30.0
"""The number of seconds after which a hanging run is abandoned and a new one is started."""
CLOCK: Final = timedelta(minutes=1)
"""The allowed clock skew. Beyond it, authenticator codes are rejected (RFC 6238 §5.2)."""


@dataclass(frozen=True)
class Finding:
    """The result of a check. The name is public; the message is for the operator."""

    name: str
    good: bool
    sentence: LazyMessage


@dataclass(frozen=True)
class Check:
    """A health check. ``ask`` returns the problem or None; ``well`` is the message on success."""

    name: str
    ask: Callable[[Installation, Actor], LazyMessage | None]
    well: LazyMessage

    def find(self, house: Installation, at: datetime) -> Finding:
        """Run the check as of *at* (UTC). An unexpected exception is a failure, reported without details."""
        try:
            problem = self.ask(house, system_actor(at))
        except (PortalError, OutOfReach) as error:
            problem = error.sentence
        except Exception as error:  # noqa: BLE001 - a check that crashes has failed
            # The exception's message may contain stored data, or the password in the database URL.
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
    """Store, read back and delete a file with unique content."""
    data = f"rensho: can this be kept? {new_id()}\n".encode()
    digest = house.files.put(data)
    try:
        stored = house.files.get(digest)
    finally:
        house.files.remove(digest)
    return None if stored == data else msg("The file store does not give back what it was given.")


def _seal(house: Installation, act: Actor) -> LazyMessage | None:
    problem = house.sealer.problem(act.at)
    if problem is not None:
        return problem
    deadline = db.read(votes.last_deadline, act)
    if deadline is not None and house.sealer.not_after < deadline:
        return msg("The seal’s certificate ends before the last open vote does. Set a new one in time.")
    return None


def _clock(_house: Installation, act: Actor) -> LazyMessage | None:
    """Compare this machine's clock with the database server's, if any, and with the latest log entry."""

    def times(session: Session, act: Actor) -> tuple[datetime | None, datetime | None]:
        last = log.open_entries(session, act, limit=1)
        return db.clock(session), last[0].at if last else None

    database_time, last = db.read(times, act)
    if database_time is not None and abs(database_time - act.at) > CLOCK:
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
"""The checks in dependency order: when one fails, later ones often fail for the same reason."""


def findings(house: Installation, at: datetime) -> Iterator[Finding]:
    """Run each of `HEALTH_CHECKS` as of *at* (UTC) and yield its result."""
    for check in CHECKS:
        yield check.find(house, at)


class _Round:
    """One run of all checks. It has its own thread, because an unreachable database may block forever."""

    def __init__(self, house: Installation) -> None:
        self.begun = time.monotonic()
        self.found: dict[str, bool] = {}
        self.over = threading.Event()
        threading.Thread(target=self._ask, args=(house,), name="readiness", daemon=True).start()

    def _ask(self, house: Installation) -> None:
        try:
            for result in findings(house, datetime.now(UTC)):
                self.found[result.name] = result.good
        finally:
            self.over.set()

    @property
    def age(self) -> float:
        return time.monotonic() - self.begun


class Readiness:
    """Reports whether this process is ready, with a timeout and a result cache."""

    def __init__(self, house: Installation) -> None:
        self._house = house
        self._lock = threading.Lock()
        self._round: _Round | None = None

    def answer(self) -> Mapping[str, bool]:
        """Return each check's result by name, within `READINESS_TIMEOUT`. An unfinished check fails."""
        with self._lock:
            last = self._round
            if last is None or last.age > (KEEP if last.over.is_set() else GIVEN_UP):
                last = self._round = _Round(self._house)
        last.over.wait(max(0.0, PATIENCE - last.age))
        results = dict(last.found)
        return {check.name: results.get(check.name, False) for check in CHECKS}
