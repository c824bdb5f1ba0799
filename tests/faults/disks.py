"""A running portal with injected disk failures, and users who keep working during them.

Failures come from libfiu (https://blitiri.com.ar/p/libfiu/), which intercepts C library calls and can be
controlled at run time.
"""

import re
import subprocess
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from threading import Event, Thread
from typing import Final, Self

from flask import Flask

from portal import db
from portal.core.ids import new_id
from tests.faults.clients import SocketClient
from tests.faults.coalition import SECRET_KEY, open_new_portal
from tests.support.audit.inventory import list_rows
from tests.support.programs import require_program
from tests.support.servers import running_portal

WRITE_CALLS: Final = ("posix/io/rw/write", "posix/io/rw/pwrite", "posix/io/rw/ftruncate")
SYNC_CALLS: Final = ("posix/io/sync/fsync", "posix/io/sync/fdatasync")
ENOSPC, EIO = 28, 5


@dataclass
class FaultyInstallation:
    """An installation in *folder*, served at *url*. *app* is only for access to its database."""

    folder: Path
    app: Flask
    database: db.Database
    campaign_id: str = ""
    person_id: str = ""
    url: str = ""

    @property
    def _pipes(self) -> list[str]:
        """The libfiu control pipes of the portal's live processes."""
        pipes = [path.with_suffix("") for path in self.folder.parent.glob("fiu-*.in")]
        return [str(path) for path in pipes if Path(f"/proc/{path.name.rpartition('-')[2]}").exists()]

    def fail(self, names: Sequence[str], probability: float, error_number: int) -> None:
        """Make these calls fail with *probability* and *error_number*, in all processes."""
        commands = [
            word
            for name in names
            for word in ("-c", f"enable_random name={name},probability={probability},failinfo={error_number}")
        ]
        subprocess.run([require_program("fiu-ctrl"), *commands, *self._pipes], check=True, timeout=30)

    def stop_failing(self, names: Sequence[str]) -> None:
        """Stop injecting failures into these calls."""
        commands = [word for name in names for word in ("-c", f"disable name={name}")]
        subprocess.run([require_program("fiu-ctrl"), *commands, *self._pipes], check=True, timeout=30)

    def connect(self, cookie: str = "") -> SocketClient:
        return SocketClient(self.url, cookie=cookie, seconds=60, keeps_alive=False)

    def titles(self) -> Counter[str]:
        """Count the exhibits by title."""
        return Counter(row.title["en"] for row in list_rows("exhibit"))


@contextmanager
def installed(folder: Path) -> Iterator[FaultyInstallation]:
    """Create an empty installation in *folder* and make its database the current one."""
    folder.mkdir(parents=True, exist_ok=True)
    with open_new_portal(folder) as app:
        yield FaultyInstallation(folder, app, db.get_database())


@contextmanager
def served(installation: FaultyInstallation) -> Iterator[FaultyInstallation]:
    """Run the installation's portal under libfiu."""
    libraries = Path(require_program("fiu-ctrl")).parent.parent / "lib/fiu"
    environment = {
        "RENSHO_SECRET_KEY": SECRET_KEY, "FIU_ENABLE": "", "FIU_CTRL_FIFO": str(installation.folder.parent / "fiu"),
        "LD_PRELOAD": f"{libraries / 'fiu_run_preload.so'} {libraries / 'fiu_posix_preload.so'}",
    }  # fmt: skip
    with running_portal(installation.folder, seconds=240, workers=1, **environment) as running:
        installation.url = running.url
        yield installation


def seat_of(person_id: str) -> str:
    """Return the ID of a user's only seat."""
    (seat,) = list_rows("seat", person_id=person_id)
    return seat.id


@dataclass
class ExhibitUploaders:
    """A context manager in which users keep uploading exhibits until it exits."""

    browsers: Sequence[SocketClient]
    campaign_id: str
    kept: list[str] = field(default_factory=list)
    """The titles of the acknowledged exhibits."""
    not_kept: list[str] = field(default_factory=list)
    refused: Counter[str] = field(default_factory=Counter)
    unclear: list[str] = field(default_factory=list)
    """Unexpected or missing responses."""
    _stop: Event = field(default_factory=Event)
    _threads: list[Thread] = field(default_factory=list)

    def __enter__(self) -> Self:
        self._threads = [Thread(target=self._keep_uploading, args=(browser,)) for browser in self.browsers]
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def _keep_uploading(self, browser: SocketClient) -> None:
        while not self._stop.is_set():
            self.add(browser)

    def add(self, browser: SocketClient) -> bool:
        """Upload one exhibit and return True if it was acknowledged."""
        title = new_id()
        at = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M")
        try:
            path = f"/campaigns/{self.campaign_id}/exhibits/new"
            response = browser.upload(path, "a.txt", title.encode() * 100, title_en=title, captured_at=at)
        except OSError as error:
            self.unclear.append(f"no answer: {error!r}")
            return False
        if response.status in {302, 303} and response.location.endswith("/exhibits"):
            self.kept.append(title)
            return True
        message = re.search(r'role="alert"[^>]*>\s*<p>([^<]+)', response.text)
        if response.status < 500 or message is None:
            self.unclear.append(f"{response.status} {response.location} {response.text[:200]!r}")
        else:
            self.refused[f"{response.status} {message[1]}"] += 1
            self.not_kept.append(title)
        return False
