"""People at work while something breaks, and the count afterwards: nothing acknowledged lost, nothing doubled."""

import random
import re
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import TypeVar

import sqlalchemy as sa
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import Envelope
from flask import Flask

from deploy.loopback import Topology, free_port, wait
from portal import db
from portal.audit import integrity, log
from portal.audit.signed_note import open_checkpoint
from portal.core.actor import system_actor
from portal.core.errors import Busy
from portal.core.ids import new_id
from portal.letters import service as letters
from portal.letters.installation import Installation
from tests.faults.clients import Browser, Signatory, Unacknowledged, cookie_for, issue
from tests.faults.coalition import Coalition
from tests.support.sessions import next_code

T = TypeVar("T")
PATIENCE = 120.0
"""Seconds within which somebody who asks again and again must be heard."""


@dataclass
class Work:
    """What people did: ``signed`` and ``issued`` are what the portal acknowledged, by the form's key or the letter."""

    signed: dict[str, str] = field(default_factory=dict)
    issued: dict[str, str] = field(default_factory=dict)
    checkpoints: set[str] = field(default_factory=set)
    again: Counter[str] = field(default_factory=Counter)
    """Why something was sent once more."""
    seconds: list[float] = field(default_factory=list)
    """How long each sign-off took until it was acknowledged, repetitions included."""
    heard: dict[int, float] = field(default_factory=dict)
    """By the number of a signatory, when the last sign-off was acknowledged (`time.monotonic`)."""
    broken: list[BaseException] = field(default_factory=list)
    """Whatever ended somebody's work early."""

    def __str__(self) -> str:
        again = ", ".join(f"{count} × {why}" for why, count in self.again.most_common()) or "nothing"
        longest = max(self.seconds, default=0)
        return (
            f"{len(self.signed)} sign-offs and {len(self.issued)} letters acknowledged, the slowest after "
            f"{longest:.1f} s; {len(self.checkpoints)} checkpoints read; sent again after: {again}"
        )


@dataclass
class People:
    """Signatories who answer without end, staff that issues letters, and somebody who watches the log."""

    topology: Topology
    app: Flask
    coalition: Coalition
    work: Work = field(default_factory=Work)
    visits: bool = False
    """Whether each sign-off is a whole visit: a new connection and session, the page, a code of the app, the receipt."""
    _over: threading.Event = field(default_factory=threading.Event)
    _hurry: threading.Event = field(default_factory=threading.Event)

    def browser(self, who: int | None = None) -> Browser:
        """A browser of the signatory with this number; None: of staff."""
        seated = self.coalition.staff if who is None else self.coalition.signatories[who]
        # Each company from an address of its own: a code whose check was cut off counts as a wrong one there.
        address = (
            f"127.0.{1 + who // 250}.{1 + who % 250}" if who is not None and sys.platform == "linux" else ""
        )
        return Browser(self.topology.url, self.topology.trust, cookie_for(self.app, seated), address=address)

    @contextmanager
    def working(self, *, pause: float = 0.0, between_letters: float | None = 1.0) -> Iterator[Work]:
        """They work until the block ends, and finish what they have begun.

        Seconds: *pause* between two sign-offs, and *between_letters*; None: one letter, until `issue_the_rest`.
        """
        jobs: list[Callable[[], None]] = [
            partial(self._signs, number, pause) for number in range(len(self.coalition.signatories))
        ]
        jobs += [partial(self._issues, between_letters), self._watches]
        threads = [threading.Thread(target=self._noting, args=(job,), daemon=True) for job in jobs]
        for thread in threads:
            thread.start()
        try:
            yield self.work
        except (TimeoutError, AssertionError) as error:
            error.add_note(self._how_it_stands())
            raise
        finally:
            self._over.set()
            self.issue_the_rest()
            for thread in threads:
                thread.join(2 * PATIENCE)
            if self.work.broken:  # the reason, also where somebody waits in vain for those who gave up
                self.work.broken[0].add_note(self._how_it_stands())
                raise self.work.broken[0]
            assert not any(thread.is_alive() for thread in threads), "somebody waits without end"

    def _how_it_stands(self) -> str:
        """What was done, and the last complaints of each node: its folder is gone when somebody reads this."""
        said = [str(self.work)]
        for name in self.topology.nodes:
            lines = (self.topology.folder / f"{name}.log").read_text("utf-8").splitlines()
            complaints = [line for line in lines if not re.search(r"(?i)\binfo\b", line)]
            said += [f"{name}: {line[:300]}" for line in complaints[-15:]]
        return "\n".join(said)

    def issue_the_rest(self) -> None:
        """Have staff issue the letters that are left without a pause."""
        self._hurry.set()

    def await_the_worker(self) -> None:
        """Until it has signed a new checkpoint by itself: `finish` would hide one that never came back."""
        seen = len(self.work.checkpoints)
        wait("the worker", lambda: len(self.work.checkpoints) > seen + 1, PATIENCE)

    def await_everybody(self) -> float:
        """Until each signatory has had a sign-off acknowledged from now on; how many seconds that took."""
        now, numbers = time.monotonic(), range(len(self.coalition.signatories))
        return wait("everybody", lambda: all(self.work.heard.get(one, 0) > now for one in numbers), PATIENCE)

    def await_staff(self) -> None:
        """Until one more letter is issued, if any is left."""
        wanted = min(len(self.work.issued) + 1, len(self.coalition.letters))
        wait("staff", lambda: len(self.work.issued) >= wanted, PATIENCE)

    def reader(self) -> Callable[[], float]:
        """For a time in which nothing can be written: what has staff load pages and a stranger check a letter.

        It gives the seconds that this took. The letter is the first that is sealed, which is waited for.
        """
        wait("a letter", lambda: bool(_editions(self.app)), PATIENCE)
        staff, letter = self.browser(), _editions(self.app)[0]

        def read() -> float:
            begun = time.monotonic()
            for path in ("/", f"/rounds/{self.coalition.vote}", "/log/checkpoint"):
                assert staff.get(path).status == 200, path
            assert "This file is genuine" in Browser(staff.url, staff.trust, "").verify(letter).text
            return time.monotonic() - begun

        return read

    def await_refusals(self, words: str) -> int:
        """Until as many more answers as there are signatories have said these *words*; how many did."""

        def said() -> int:
            return sum(times for why, times in self.work.again.copy().items() if words in why)

        before = said()
        wait(
            f"“{words}”", lambda: said() - before >= len(self.coalition.signatories) or bool(self.work.broken)
        )
        return said() - before

    def _noting(self, job: Callable[[], None]) -> None:
        try:
            job()
        except BaseException as error:
            self.work.broken.append(error)

    def _signs(self, number: int, pause: float) -> None:
        email, who, code = self.coalition.signatories[number].email, None, None
        while not self._over.is_set():
            key, begun = new_id(), time.monotonic()
            while key not in self.work.signed:
                if (
                    who is None
                ):  # at first; and where an answer was lost, perhaps the cookie's new token with it
                    browser = self._patiently(begun, partial(self.browser, number))
                    who = Signatory(browser, email, self.coalition.vote)
                    code = self._patiently(begun, partial(next_code, email))
                given = self._once(begun, partial(who.sign, key, code))
                if given is None:
                    who = who if who.was_told_to_wait and code is None else None
                else:
                    self.work.signed[key], code = given, None  # which is good for five minutes
            if self.visits:
                assert browser.get(f"/signoffs/{given}").status == 200
                who = None
            self.work.heard[number] = time.monotonic()
            self.work.seconds.append(time.monotonic() - begun)
            self._over.wait(pause)

    def _issues(self, pause: float | None) -> None:
        """Staff issues one letter after the other, spread over the time there is."""
        email = self.coalition.staff.email
        for letter_id in self.coalition.letters:
            begun = time.monotonic()
            while letter_id not in self.work.issued:
                staff = self._patiently(begun, self.browser)
                code = self._patiently(begun, partial(next_code, email))
                given = self._once(begun, partial(issue, staff, letter_id, code))
                if given is not None:
                    self.work.issued[letter_id] = given
            self._hurry.wait(pause)

    def _watches(self) -> None:
        browser = self.browser()
        while not self._over.wait(0.5):
            answer = self._once(time.monotonic(), partial(browser.get, "/log/checkpoint"))
            if answer is not None and answer.status == 200:
                self.work.checkpoints.add(answer.text)

    def _once(self, begun: float, ask: Callable[[], T]) -> T | None:
        """Its answer, or None where there was none; whoever asked then waits a moment, but not for ever."""
        try:
            return ask()
        except (OSError, Busy) as error:
            why = type(error.__cause__ or error).__name__
        except Unacknowledged as error:
            if error.answer.status not in {409, 422, 502, 503, 504}:
                raise
            why = str(error)
        self.work.again[why] += 1
        if time.monotonic() - begun > PATIENCE:
            raise TimeoutError(f"not acknowledged within {PATIENCE:g} seconds: {why}")
        time.sleep(random.uniform(0.1, 0.5))
        return None

    def _patiently(self, begun: float, ask: Callable[[], T]) -> T:
        while (found := self._once(begun, ask)) is None:
            pass
        return found


# --- the count ------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Count:
    """What was lost or doubled, each with what it is; empty where all is well."""

    lost: tuple[str, ...]
    doubled: tuple[str, ...]
    broken: tuple[str, ...]
    messages: int
    repeated: int
    """Messages that arrived once more, under the same Message-ID: SMTP cannot say whether a server took what
    a worker handed it in the moment of its death (RFC 1047)."""

    def __str__(self) -> str:
        said = (
            f"{len(self.lost)} lost, {len(self.doubled)} doubled, log: {len(self.broken)} faults; "
            f"{self.messages} messages arrived, {self.repeated} of them again under the same Message-ID"
        )
        return "\n".join([said, *self.lost[:10], *self.doubled[:10], *self.broken[:10]])

    @property
    def is_clean(self) -> bool:
        return not (self.lost or self.doubled or self.broken)


def finish(app: Flask) -> None:
    """Do what workers had begun when they were ended, as if their leases were over."""
    app.extensions["rensho-worker"]().drain(datetime.now(UTC) + timedelta(minutes=5))


def _editions(app: Flask) -> list[bytes]:
    digests = db.read(
        lambda session, _act: letters.registered_files(session), system_actor(datetime.now(UTC))
    )
    return [data for data in map(app.extensions["rensho-house"].files.get, digests) if data[:4] == b"%PDF"]


def in_inboxes(folder: Path) -> Counter[str]:
    """The ids of the messages that nodes below *folder* have written to files."""
    return Counter(path.stem for path in folder.rglob("*.eml"))


@contextmanager
def mail_server() -> Iterator[tuple[str, Counter[str]]]:
    """A mail server on this machine: its address, and how often each message has arrived, by its id."""
    arrived, port = Counter[str](), free_port()

    class Counting:
        async def handle_DATA(self, _server: object, _session: object, envelope: Envelope) -> str:
            arrived.update(re.findall(r"(?m)^Message-ID:\s+<(\w+)@", envelope.original_content.decode()))
            return "250 OK"

    server = Controller(Counting(), hostname="127.0.0.1", port=port, ready_timeout=60)
    server.start()
    try:
        yield f"smtp://127.0.0.1:{port}", arrived
    finally:
        server.stop()


def count(app: Flask, coalition: Coalition, work: Work, arrived: Counter[str]) -> Count:
    """Compare what was acknowledged with what there is, and with the messages that *arrived*; after `finish`."""
    house: Installation = app.extensions["rensho-house"]
    lost, doubled, broken = list[str](), list[str](), list[str]()
    with db.current().read.connect() as connection:

        def rows(statement: str) -> list[tuple[str, ...]]:
            return [tuple(row) for row in connection.execute(sa.text(statement))]

        placed = rows(
            f"SELECT key, id FROM signoff WHERE round_id = '{coalition.vote}' AND decision = 'approve'"
        )
        logged = Counter(
            subject
            for (subject,) in rows("SELECT subject FROM log_entry WHERE kind = 'signoffs:signoff:placed'")
        )
        receipts = Counter(
            key.split(":")[1]
            for (key,) in rows(
                "SELECT key FROM message WHERE key LIKE 'signoffs/receipt:%' AND state = 'sent'"
            )
        )
        issues = rows("SELECT letter_id, id, state, reference FROM letter_issue")
        messages = rows("SELECT id, key, state FROM message")
    by_key = dict(placed)
    lost += [f"sign-off {one}" for key, one in work.signed.items() if by_key.get(key) != one]
    lost += [f"message {key}: {state}" for one, key, state in messages if state != "sent" or not arrived[one]]
    doubled += [f"message {one} without a row" for one in arrived.keys() - {row[0] for row in messages}]
    lost += [f"log entry of {one}" for _key, one in placed if not logged[one]]
    lost += [f"receipt of {one}" for _key, one in placed if not receipts[one]]
    doubled += [f"sign-off {key}" for key, times in Counter(key for key, _ in placed).items() if times > 1]
    doubled += [f"{what} of {one}" for what, found in (("log entry", logged), ("receipt", receipts)) for one, times in found.items() if times > 1]  # fmt: skip
    by_letter = {letter_id: (one, state) for letter_id, one, state, _ in issues}
    lost += [f"letter {key}" for key, one in work.issued.items() if by_letter.get(key) != (one, "sealed")]
    doubled += [f"letter {key}" for key, times in Counter(row[0] for row in issues).items() if times > 1]
    numbers = sorted(int(reference.rsplit("-", 1)[1]) for *_, reference in issues)
    if numbers != list(range(1, len(issues) + 1)):
        broken.append(f"letters have the numbers {numbers}")
    act = system_actor(datetime.now(UTC))
    wanted = db.read(lambda session, _act: list(letters.registered_files(session)), act)
    lost += [f"file {digest}" for digest in wanted if not house.files.sound(digest)]
    broken += db.read(partial(_faults, house=house, work=work), act)
    return Count(tuple(lost), tuple(doubled), tuple(broken), len(arrived), arrived.total() - len(arrived))


def _faults(session: sa.orm.Session, _act: object, *, house: Installation, work: Work) -> list[str]:
    """What is wrong with the log; and checkpoints that somebody read and that it does not continue."""
    found = [str(one) for one in integrity.check(session, house.log_key).problems]
    size = log.size(session)
    for text in work.checkpoints:
        point = open_checkpoint(text, house.log_key.verifier)
        if point.size > size or log._root(session, point.size) != point.root:
            found.append(f"the checkpoint over {point.size} entries is of another log")
    return found
