"""A workload for fault tests, and an audit that nothing acknowledged was lost or duplicated."""

import random
import re
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Self

import sqlalchemy as sa
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import Envelope
from flask import Flask

from deploy.loopback import Topology, find_free_port, wait_until
from portal import db
from portal.audit import integrity, log
from portal.audit.signed_note import verify_checkpoint
from portal.core.actor import system_actor
from portal.core.errors import DatabaseBusyError
from portal.core.ids import new_id
from portal.letters.installation import Installation
from portal.notifications import outbox
from portal.notifications.outbox import WITHDRAWN
from portal.ops.backup.file_refs import list_required_digests
from tests.faults.clients import Signatory, SocketClient, Unacknowledged, cookie_for, issue
from tests.faults.coalition import Coalition, build_coalition, open_portal
from tests.support.issuing import list_edition_digests
from tests.support.sessions import next_code

NODES = ("web1", "web2", "worker1")
RETRY_TIMEOUT = 120.0
"""Seconds within which a retried request must succeed."""


@contextmanager
def temporary_folder() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="rensho-") as name:
        yield Path(name)


@dataclass
class AcknowledgedWork:
    """What the portal acknowledged: ``signed`` by idempotency key; ``sent`` and ``issued`` by letter ID."""

    signed: dict[str, str] = field(default_factory=dict)
    sent: dict[str, str] = field(default_factory=dict)
    """The rounds that "Send for signature" opened, in which each company answers once."""
    issued: dict[str, str] = field(default_factory=dict)
    checkpoints: set[str] = field(default_factory=set)
    again: Counter[str] = field(default_factory=Counter)
    """Retry counts, by reason."""
    seconds: list[float] = field(default_factory=list)
    """Seconds until each sign-off was acknowledged, including retries."""
    last_seen: dict[int, float] = field(default_factory=dict)
    """By signatory index, the `time.monotonic` of the last acknowledged sign-off."""
    broken: list[BaseException] = field(default_factory=list)
    """Exceptions that ended a thread early."""

    def __str__(self) -> str:
        retries = ", ".join(f"{count} × {reason}" for reason, count in self.again.most_common()) or "nothing"
        longest = max(self.seconds, default=0)
        return (
            f"acknowledged: {len(self.sent)} letters sent, {len(self.issued)} issued, "
            f"{len(self.signed)} sign-offs, the slowest after "
            f"{longest:.1f} s; {len(self.checkpoints)} checkpoints read; sent again after: {retries}"
        )


@dataclass
class SimulatedUsers:
    """Simulated users: signatories who keep signing, staff who issue letters, and a log monitor."""

    topology: Topology
    app: Flask
    coalition: Coalition
    work: AcknowledgedWork = field(default_factory=AcknowledgedWork)
    visits: bool = False
    """If true, each sign-off is a whole visit: new connection and session, page, TOTP code, receipt."""
    _stop: threading.Event = field(default_factory=threading.Event)
    _hurry: threading.Event = field(default_factory=threading.Event)

    @classmethod
    @contextmanager
    def start(cls, topology: Topology, *, companies: int, letters: int = 0) -> Iterator[Self]:
        """Start *topology*, open its first node's application in this process, and build a coalition."""
        with topology, open_portal(topology.environment(topology.nodes[0])) as app:
            yield cls(topology, app, build_coalition(app, companies=companies, letters=letters))

    def audit(self, arrived: Counter[str] | None = None) -> WorkloadAudit:
        """Audit the work against the mail that *arrived*, by default that in the nodes' folders."""
        if arrived is None:
            arrived = count_delivered_files(self.topology.folder)
        return audit_work(self.app, self.coalition, self.work, arrived)

    def stop_nodes(self) -> None:
        """Kill the nodes, and finish their jobs in this process."""
        for node in self.topology.nodes:
            self.topology.kill(node)
        finish_pending_jobs(self.app)

    def browser(self, who: int | None = None) -> SocketClient:
        """Return a browser for the signatory with this index, or for staff if it is None."""
        user = self.coalition.staff if who is None else self.coalition.signatories[who]
        address = "" if who is None else self.source_address(who)
        return SocketClient(
            self.topology.url, self.topology.trust, cookie_for(self.app, user), address=address
        )

    @staticmethod
    def source_address(who: int) -> str:
        """Return a company's own IP address: an interrupted code check counts as a failure for its address."""
        return f"127.0.{1 + who // 250}.{1 + who % 250}" if sys.platform == "linux" else ""

    def list_jobs(self, pause: float, between_letters: float | None) -> list[Callable[[], None]]:
        """Return what each thread does."""
        signers = [
            partial(self._keep_signing, number, pause) for number in range(len(self.coalition.signatories))
        ]
        return [*signers, partial(self._keep_issuing, between_letters), self._monitor_log]

    @contextmanager
    def working(
        self, *, pause: float = 0.0, between_letters: float | None = 1.0
    ) -> Iterator[AcknowledgedWork]:
        """Run the users until the block exits, then let them finish their current actions.

        *pause* is the seconds between sign-offs, and *between_letters* those between letters. If the latter
        is None, only one letter is issued until `issue_the_rest` is called.
        """
        jobs = self.list_jobs(pause, between_letters)
        threads = [threading.Thread(target=self._record_errors, args=(job,), daemon=True) for job in jobs]
        for thread in threads:
            thread.start()
        try:
            yield self.work
        except (TimeoutError, AssertionError, KeyboardInterrupt) as error:
            error.add_note(self._describe_state())
            raise
        finally:
            self._stop.set()
            self.issue_the_rest()
            for thread in threads:
                thread.join(2 * RETRY_TIMEOUT)
            if self.work.broken:  # Raise the root cause, even if the block timed out because of it.
                self.work.broken[0].add_note(self._describe_state())
                raise self.work.broken[0]
            assert not any(thread.is_alive() for thread in threads), "a simulated user is still blocked"

    def _describe_state(self) -> str:
        """Summarise the work and each node's last errors, since the logs are deleted afterwards."""
        report = [str(self.work)]
        for name in self.topology.nodes:
            lines = (self.topology.folder / f"{name}.log").read_text("utf-8").splitlines()
            errors = [line for line in lines if not re.search(r"(?i)\binfo\b", line)]
            report += [f"{name}: {line[:300]}" for line in errors[-15:]]
        return "\n".join(report)

    def issue_the_rest(self) -> None:
        """Have staff issue the remaining letters without pausing."""
        self._hurry.set()

    def await_the_worker(self) -> None:
        """Wait for the worker to sign new checkpoints. `finish_pending_jobs` would hide a dead worker."""
        seen = len(self.work.checkpoints)
        wait_until("the worker", lambda: len(self.work.checkpoints) > seen + 1, RETRY_TIMEOUT)

    def await_everybody(self) -> float:
        """Wait until every signatory has a new sign-off acknowledged, and return the seconds taken."""
        now, numbers = time.monotonic(), range(len(self.coalition.signatories))
        return wait_until(
            "everybody",
            lambda: all(self.work.last_seen.get(number, 0) > now for number in numbers),
            RETRY_TIMEOUT,
        )

    def await_staff(self) -> None:
        """Wait until one more letter is issued, if any remain."""
        expected = min(len(self.work.issued) + 1, len(self.coalition.letters))
        wait_until("staff", lambda: len(self.work.issued) >= expected, RETRY_TIMEOUT)

    def reader(self) -> Callable[[], float]:
        """Return a function that times read-only use: loading pages as staff and verifying a letter.

        It is meant for periods when writes fail. This method waits until the first letter is sealed.
        """
        wait_until("a letter", lambda: bool(_load_pdfs(self.app)), RETRY_TIMEOUT)
        staff, letter = self.browser(), _load_pdfs(self.app)[0]

        def read() -> float:
            started = time.monotonic()
            for path in ("/", f"/rounds/{self.coalition.vote}", "/log/checkpoint"):
                assert staff.get(path).status == 200, path
            assert "This file is genuine" in SocketClient(staff.url, staff.trust).verify(letter).text
            return time.monotonic() - started

        return read

    def await_refusals(self, text: str) -> int:
        """Wait for as many new errors containing *text* as there are signatories. Return their number."""

        def count_matches() -> int:
            return sum(times for reason, times in self.work.again.copy().items() if text in reason)

        before = count_matches()
        wait_until(
            f"“{text}”",
            lambda: count_matches() - before >= len(self.coalition.signatories) or bool(self.work.broken),
        )
        return count_matches() - before

    def _record_errors(self, job: Callable[[], None]) -> None:
        try:
            job()
        except BaseException as error:
            self.work.broken.append(error)

    def _keep_signing(self, number: int, pause: float) -> None:
        email, signer, code = self.coalition.signatories[number].email, None, None
        while not self._stop.is_set():
            key, started = new_id(), time.monotonic()
            while key not in self.work.signed:
                if signer is None:  # At first, and after a lost response, which may have held a new cookie.
                    browser = self._retry(started, partial(self.browser, number))
                    signer = Signatory(browser, self.coalition.vote)
                    code = self._retry(started, partial(next_code, email))
                acknowledged_id = self._try_once(started, partial(signer.sign, key, code))
                if acknowledged_id is None:
                    signer = signer if signer.was_told_to_wait and code is None else None
                else:
                    # The code stays valid for five minutes.
                    self.work.signed[key], code = acknowledged_id, None
            if self.visits:
                assert browser.get(f"/signoffs/{acknowledged_id}").status == 200
                signer = None
            self.work.last_seen[number] = time.monotonic()
            self.work.seconds.append(time.monotonic() - started)
            self._stop.wait(pause)

    def _keep_issuing(self, pause: float | None) -> None:
        """Issue the letters one by one, waiting *pause* seconds after each."""
        email = self.coalition.staff.email
        for letter_id in self.coalition.letters:
            started = time.monotonic()
            while letter_id not in self.work.issued:
                staff = self._retry(started, self.browser)
                code = self._retry(started, partial(next_code, email))
                acknowledged_id = self._try_once(started, partial(issue, staff, letter_id, code))
                if acknowledged_id is not None:
                    self.work.issued[letter_id] = acknowledged_id
            self._hurry.wait(pause)

    def _monitor_log(self) -> None:
        browser = self.browser()
        while not self._stop.wait(0.5):
            response = self._try_once(time.monotonic(), partial(browser.get, "/log/checkpoint"))
            if response is not None and response.status == 200:
                self.work.checkpoints.add(response.text)

    def _try_once[T](self, started: float, request: Callable[[], T]) -> T | None:
        """Return the result of *request*, or None after a retryable error and a short wait.

        Raises `TimeoutError` once `RETRY_TIMEOUT` has passed since *started*.
        """
        try:
            return request()
        except (OSError, DatabaseBusyError) as error:
            reason = type(error.__cause__ or error).__name__
        except Unacknowledged as error:
            if error.answer.status not in {409, 422, 502, 503, 504}:
                raise
            reason = str(error)
        self.work.again[reason] += 1
        if time.monotonic() - started > RETRY_TIMEOUT:
            raise TimeoutError(f"not acknowledged within {RETRY_TIMEOUT:g} seconds: {reason}")
        time.sleep(random.uniform(0.1, 0.5))
        return None

    def _retry[T](self, started: float, request: Callable[[], T]) -> T:
        while (result := self._try_once(started, request)) is None:
            pass
        return result


# --- Audit ---


@dataclass(frozen=True)
class WorkloadAudit:
    """Descriptions of everything lost, duplicated or corrupt. All are empty if the run was clean."""

    lost: tuple[str, ...]
    doubled: tuple[str, ...]
    broken: tuple[str, ...]
    messages: int
    repeated: int
    """Number of messages redelivered with the same Message-ID.

    SMTP cannot tell whether a server accepted a message just as the worker died (RFC 1047).
    """

    def __str__(self) -> str:
        summary = (
            f"{len(self.lost)} lost, {len(self.doubled)} doubled, log: {len(self.broken)} faults; "
            f"{self.messages} messages arrived, {self.repeated} of them again under the same Message-ID"
        )
        return "\n".join([summary, *self.lost[:10], *self.doubled[:10], *self.broken[:10]])

    @property
    def is_clean(self) -> bool:
        return not (self.lost or self.doubled or self.broken)


def finish_pending_jobs(app: Flask) -> None:
    """Run the jobs that killed workers left unfinished, as if their leases had expired."""
    app.extensions["rensho-worker"]().drain(datetime.now(UTC) + timedelta(minutes=5))


def count_unsent_mail() -> int:
    return db.read(outbox.get_mail_backlog, system_actor(datetime.now(UTC))).waiting


def _load_pdfs(app: Flask) -> list[bytes]:
    digests = list_edition_digests()
    return [
        data for data in map(app.extensions["rensho-installation"].files.get, digests) if data[:4] == b"%PDF"
    ]


def count_delivered_files(folder: Path) -> Counter[str]:
    """Count the messages that nodes under *folder* wrote to files, by ID."""
    return Counter(path.stem for path in folder.rglob("*.eml"))


@contextmanager
def mail_server(receive: Callable[[bytes], object] = len) -> Iterator[tuple[str, Counter[str]]]:
    """Run a local SMTP server that passes messages to *receive*. Yield its URL and the deliveries by ID."""
    arrived, port = Counter[str](), find_free_port()

    class Counting:
        async def handle_DATA(self, _server: object, _session: object, envelope: Envelope) -> str:
            arrived.update(re.findall(r"(?m)^Message-ID:\s+<(\w+)@", envelope.original_content.decode()))
            receive(envelope.original_content)
            return "250 OK"

    server = Controller(Counting(), hostname="127.0.0.1", port=port, ready_timeout=60)
    server.start()
    try:
        yield f"smtp://127.0.0.1:{port}", arrived
    finally:
        server.stop()


def audit_work(
    app: Flask, coalition: Coalition, work: AcknowledgedWork, arrived: Counter[str]
) -> WorkloadAudit:
    """Compare the acknowledged work with the database and the mail that *arrived*.

    Call `finish_pending_jobs` first.
    """
    installation: Installation = app.extensions["rensho-installation"]
    lost, duplicated, broken = list[str](), list[str](), list[str]()
    with db.get_database().read.connect() as connection:

        def rows(statement: str) -> list[tuple[str, ...]]:
            return [tuple(row) for row in connection.execute(sa.text(statement))]

        answers = rows("SELECT round_id, member_id, key, id FROM signoff WHERE decision = 'approve'")
        rounds = rows("SELECT letter_id, id FROM round")
        links = rows(
            "SELECT round_id, signature_request.member_id, message.id FROM signature_request "
            "LEFT JOIN signature_link ON signature_link.request_id = signature_request.id "
            "LEFT JOIN message ON message.key = 'signoffs/request:' || signature_link.id"
        )
        rolls = rows("SELECT round_id, member_id FROM roll_entry")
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
        messages = rows("SELECT id, key, state, last_error FROM message")
        countersigned = rows("SELECT round_id FROM countersigning WHERE state = 'complete'")
    # A request to countersign is withdrawn if the officers sign before it is sent.
    obsolete = tuple(f"signoffs/countersign:{round_id}:" for (round_id,) in countersigned)
    sent = set(work.sent.values())
    signoffs = [(key, row_id) for round_id, _, key, row_id in answers if round_id in {coalition.vote, *sent}]
    lost += [f"round {round_id}" for _letter, round_id in set(work.sent.items()) - set(rounds)]
    requested = [(round_id, member_id) for round_id, member_id, message_id in links if message_id]
    lost += [f"request {line}" for line in set(rolls) - set(requested) if line[0] in sent]
    for what, keys in (
        ("round of letter", [letter_id for letter_id, _ in rounds]),
        ("request", requested),
        ("answer", [row[:2] for row in answers if row[0] in sent]),
    ):
        duplicated += [f"{what} {key}" for key, times in Counter(keys).items() if times > 1]
    by_key = dict(signoffs)
    lost += [f"sign-off {row_id}" for key, row_id in work.signed.items() if by_key.get(key) != row_id]
    lost += [
        f"message {key}: {state} ({error})"
        for row_id, key, state, error in messages
        if (state != "sent" or not arrived[row_id]) and not (error == WITHDRAWN and key.startswith(obsolete))
    ]
    duplicated += [
        f"message {row_id} without a row" for row_id in arrived.keys() - {row[0] for row in messages}
    ]
    lost += [f"log entry of {row_id}" for _key, row_id in signoffs if not logged[row_id]]
    lost += [f"receipt of {row_id}" for _key, row_id in signoffs if not receipts[row_id]]
    duplicated += [
        f"sign-off {key}" for key, times in Counter(key for key, _ in signoffs).items() if times > 1
    ]
    duplicated += [
        f"{what} of {row_id}"
        for what, counts in (("log entry", logged), ("receipt", receipts))
        for row_id, times in counts.items()
        if times > 1
    ]
    by_letter = {letter_id: (row_id, state) for letter_id, row_id, state, _ in issues}
    lost += [
        f"letter {key}" for key, row_id in work.issued.items() if by_letter.get(key) != (row_id, "sealed")
    ]
    duplicated += [f"letter {key}" for key, times in Counter(row[0] for row in issues).items() if times > 1]
    numbers = sorted(int(reference.rsplit("-", 1)[1]) for *_, reference in issues)
    if numbers != list(range(1, len(issues) + 1)):
        broken.append(f"letters have the numbers {numbers}")
    actor = system_actor(datetime.now(UTC))
    expected = sorted(db.fetch(list_required_digests))
    lost += [f"file {digest}" for digest in expected if not installation.files.is_intact(digest)]
    broken += db.read(partial(_find_log_problems, installation=installation, work=work), actor)
    return WorkloadAudit(
        tuple(lost), tuple(duplicated), tuple(broken), len(arrived), arrived.total() - len(arrived)
    )


def _find_log_problems(
    session: sa.orm.Session, _actor: object, *, installation: Installation, work: AcknowledgedWork
) -> list[str]:
    """Return the log's integrity problems, and any observed checkpoint that it does not extend."""
    problems = [str(problem) for problem in integrity.verify_log(session, installation.log_key).problems]
    size = log.get_log_size(session)
    for text in work.checkpoints:
        checkpoint = verify_checkpoint(text, installation.log_key.verifier)
        if checkpoint.size > size or log._compute_root(session, checkpoint.size) != checkpoint.root:
            problems.append(f"the checkpoint over {checkpoint.size} entries belongs to another log")
    return problems
