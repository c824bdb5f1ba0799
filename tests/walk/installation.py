"""An empty installation with its clock, its worker and the emails that it sends."""

import itertools
import re
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from email import message_from_bytes, policy
from email.message import EmailMessage
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import time_machine
from flask import Flask

from portal import db
from portal.app import create_app
from portal.audit.recovery import Recovery
from portal.cli.setup import create_setup_notice
from portal.config.settings import Settings
from portal.core.actor import system_actor
from portal.ops.backup.recovery import recover_in_place
from portal.ops.backup.restored_disk import hold_if_interrupted
from portal.ops.backup.running_mark import remove_mark, write_mark
from portal.worker import make_worker
from tests.support.databases import stamp_revision
from tests.walk.browser import Offer


@dataclass(frozen=True)
class Mail:
    to: str
    subject: str
    text: str
    at: datetime
    message: EmailMessage

    @property
    def links(self) -> list[Offer]:
        urls = re.findall(r"http://localhost\S+", self.text)
        return [Offer(f"link {n} of the email: {self.subject}", url) for n, url in enumerate(urls, 1)]

    @property
    def code(self) -> str | None:
        match = re.search(r"(?m)^\s*(\d{6})\s*$", self.text)
        return match and match[1]


class Installation:
    def __init__(self, app: Flask, settings: Settings, clock) -> None:
        self.app, self.settings, self._clock = app, settings, clock
        self._worker = make_worker(app.extensions["rensho-installation"])
        self._delivered: set[Path] = set()

    def print_setup_link(self) -> Offer:
        """Return the link that ``rensho init`` prints."""
        with self.app.app_context():
            return Offer("the setup link", re.search(r"http\S+", create_setup_notice().render("en"))[0])

    def wait(self, duration: timedelta) -> None:
        self._clock.shift(duration)

    def start_after_crash(self) -> None:
        """Check the disk as ``rensho up`` does on a public address, an hour after an unclean stop."""
        write_mark(self.settings, datetime.now(UTC))
        self.wait(timedelta(hours=1))
        public = replace(self.settings, base_url="https://letters.guild.example")
        hold_if_interrupted(public, system_actor(datetime.now(UTC)))
        remove_mark(self.settings)

    def restart(self) -> Recovery | None:
        """Run any recovery that is due, and load the new key. Existing browsers cannot be used afterwards."""
        installation = self.app.extensions["rensho-installation"]
        recovery = recover_in_place(system_actor(datetime.now(UTC)), installation=installation)
        db.get_database().dispose()
        self.app = create_app(self.settings)
        self._worker = make_worker(self.app.extensions["rensho-installation"])
        return recovery

    def run_worker(self) -> list[Mail]:
        """Run the jobs that are due, and return the emails that were sent."""
        for _ in range(2):  # A job may queue emails, and they are sent once a second.
            self.wait(timedelta(seconds=1))
            while self._worker.run_once():
                pass
        paths = set(self.settings.outbox_dir.glob("*.eml")) - self._delivered
        self._delivered |= paths
        return [_read_mail(path) for path in sorted(paths)]


def _read_mail(path: Path) -> Mail:
    message = message_from_bytes(path.read_bytes(), policy=policy.default)
    text = message.get_body(("plain",)).get_content()
    to = message["To"].addresses[0].addr_spec
    return Mail(to, str(message["Subject"]), text, datetime.now(UTC), message)


@contextmanager
def open_installation(folder: Path, empty_database: Path) -> Iterator[Installation]:
    """Yield an installation whose clock starts next Monday and moves only in `Installation.wait`."""
    folder.mkdir()
    url = f"sqlite:///{shutil.copyfile(empty_database, folder / 'rensho.db')}"
    settings = Settings(data_dir=folder, database_url=url, secret_key="s" * 40)
    app = create_app(settings)
    stamp_revision(db.get_database())
    today = datetime.now(UTC).replace(hour=1, minute=0, second=0, microsecond=0)
    # Pages list rows in the order of their IDs, which would be random while the clock stands still.
    microseconds = itertools.count()
    id_clock = SimpleNamespace(time_ns=lambda: time.time_ns() + 1000 * next(microseconds))
    with (
        time_machine.travel(today + timedelta(days=7 - today.weekday()), tick=False) as clock,
        mock.patch("portal.core.ids.time", id_clock),
    ):
        yield Installation(app, settings, clock)
    db.get_database().dispose()
    db.set_database(None)
    shutil.rmtree(folder)
