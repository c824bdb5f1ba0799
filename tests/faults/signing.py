"""A workload on the main signing path at Standard assurance, over HTTPS and SMTP.

Staff send letters for signature. Each company opens its emailed link, answers, enters the emailed code and
reads its receipt. An officer countersigns and issues each letter that every company has signed.
"""

import re
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from email import message_from_bytes, policy
from functools import partial
from queue import Empty, SimpleQueue

from portal.core.ids import new_id
from tests.faults.clients import (
    SocketClient,
    cookie_for,
    read_redirect,
    require_page,
)
from tests.faults.workload import SimulatedUsers
from tests.support.client import hidden_fields, read_defaults
from tests.support.sending.staff_pages import read_review_form
from tests.support.sessions import next_code

COMPANIES = 8
EMAILS = tuple(f"signer{index}@company{index}.example" for index in range(COMPANIES))
SIGNERS = "\n".join(f"Studio {index} Ltd, Signer {index}, {email}" for index, email in enumerate(EMAILS))
LETTER = "# Petition number {}\n\nDear Minister,\n\nPlease keep the fees as they are.\n\nYours sincerely,"
EMAIL_TIMEOUT = 15.0
"""Seconds to wait for an email. A killed worker holds its email until the lease ends."""


class Mailboxes:
    """The links, with their letters' numbers, and the codes that each signer has received."""

    def __init__(self) -> None:
        self.links = {email: SimpleQueue[tuple[int, str]]() for email in EMAILS}
        self.codes = {email: SimpleQueue[str]() for email in EMAILS}
        self._seen: set[str] = set()

    def receive(self, data: bytes) -> None:
        """Store a message's link or code, unless it is a redelivery."""
        message = message_from_bytes(data, policy=policy.default)
        email, body = message["To"].addresses[0].addr_spec, message.get_body(("plain",))
        if email not in EMAILS or body is None or message["Message-ID"] in self._seen:
            return
        self._seen.add(message["Message-ID"])
        text = body.get_content()
        if code := re.search(r"(?m)^\s*(\d{6})\s*$", text):
            self.codes[email].put(code[1])
        elif (link := re.search(r"/sign/[\w-]+", text)) and (number := re.search(r"number (\d+)", text)):
            self.links[email].put((int(number[1]), link[0]))


@dataclass
class LinkSigners(SimulatedUsers):
    """Staff, `COMPANIES` signers without accounts, an officer and a log monitor."""

    mailboxes: Mailboxes = field(default_factory=Mailboxes)
    _letter_ids: list[str] = field(default_factory=list)
    """By the letter's number, once it has been sent."""
    _answered: defaultdict[int, set[int]] = field(default_factory=lambda: defaultdict(set))
    """By the letter's number, the signers whose answer was acknowledged."""
    _forms: dict[str, dict[str, str]] = field(default_factory=dict)
    """By idempotency key, the fields of the signing page as first shown."""

    def list_jobs(self, pause: float, between_letters: float | None) -> list[Callable[[], None]]:
        """Return what each thread does. Letters follow each other as fast as they are signed."""
        signers = [partial(self._sign_letters, index) for index in range(COMPANIES)]
        return [self._send_letters, *signers, self._issue_letters, self._monitor_log]

    def _send_letters(self) -> None:
        """Send a letter whenever a signer is about to run out of links."""
        staff, started = self.browser(), time.monotonic()
        while not self._stop.wait(0.1):
            number = len(self._letter_ids)
            signed = Counter(index for signers in list(self._answered.values()) for index in list(signers))
            if number > max(signed.values(), default=0) + 1 and time.monotonic() < started + EMAIL_TIMEOUT:
                continue
            started = time.monotonic()
            letter_id = self._retry(started, partial(_create_letter, staff, number))
            self._retry(started, partial(_save_signers, staff, letter_id))
            self.work.sent[letter_id] = self._retry(started, partial(_send_letter, staff, letter_id))
            self._letter_ids.append(letter_id)

    def _sign_letters(self, index: int) -> None:
        while not self._stop.is_set():
            try:
                number, link = self.mailboxes.links[EMAILS[index]].get(timeout=0.2)
            except Empty:
                continue
            if index in self._answered[number]:
                continue  # The email that announces the issued letter has a link too.
            key, started = new_id(), time.monotonic()
            self._retry(started, partial(self._sign, index, link, key))
            self.work.seconds.append(time.monotonic() - started)
            self._answered[number].add(index)

    def _sign(self, index: int, link: str, key: str) -> str:
        """Go from the link to the receipt in a new browser. A retry repeats the form's idempotency *key*."""
        browser = SocketClient(self.topology.url, self.topology.trust, address=self.source_address(index))
        codes = self.mailboxes.codes[EMAILS[index]]
        while not codes.empty():
            codes.get()
        page = read_defaults(require_page(browser.get(link)))
        # If the lost answer closed the vote, the page no longer has the answer's fields.
        fields = self._forms.setdefault(key, page) | page | {"title": "Counsel", "task": "", "key": key}
        fields = hidden_fields(require_page(browser.post(link, fields | {"naming": "public"})))
        while True:
            try:
                code = codes.get(timeout=EMAIL_TIMEOUT)
            except Empty:
                raise TimeoutError("no code arrived") from None
            response = browser.post(f"{link}/code", fields | {"email_code": code})
            if response.status != 422 or "The code is incorrect" not in response.text:
                break  # Otherwise it was the late code of an earlier attempt.
        signoff_id = read_redirect(response, r"/signoffs/(\w+)")
        assert self.work.signed.setdefault(key, signoff_id) == signoff_id, "one answer has two receipts"
        assert "Your answer has been recorded." in require_page(browser.get(response.location))
        return signoff_id

    def _issue_letters(self) -> None:
        while not self._stop.wait(0.1):
            for number, letter_id in enumerate(list(self._letter_ids)):
                if letter_id not in self.work.issued and len(self._answered[number]) == COMPANIES:
                    issue = partial(self._countersign_and_issue, self.work.sent[letter_id])
                    self.work.issued[letter_id] = self._retry(time.monotonic(), issue)

    def _countersign_and_issue(self, round_id: str) -> str:
        officer = self.coalition.officer
        assert officer is not None
        browser = SocketClient(self.topology.url, self.topology.trust, cookie_for(self.app, officer))
        status_path, path = f"/rounds/{round_id}", f"/rounds/{round_id}/issue"
        page = require_page(browser.get(status_path))
        if f'action="{path}"' in page:  # Otherwise, the response to an earlier attempt was lost.
            response = browser.post(path, hidden_fields(page) | {"code": next_code(officer.email)})
            read_redirect(response, r"/rounds/(\w+)")
            page = require_page(browser.get(status_path))
        issued = re.search(r'href="/issues/(\w+)', page)
        if issued is None:  # If the request was killed while sealing, the worker finishes the letter.
            raise TimeoutError("the letter is not sealed yet")
        return issued[1]


def _create_letter(staff: SocketClient, number: int) -> str:
    fields = hidden_fields(require_page(staff.get("/letters/new")))
    response = staff.post("/letters/new", fields | {"addressee": "Ministry", "text": LETTER.format(number)})
    return read_redirect(response, r"/drafts/(\w+)/signers")


def _save_signers(staff: SocketClient, letter_id: str) -> str:
    path = f"/drafts/{letter_id}/signers"
    response = staff.post(path, hidden_fields(require_page(staff.get(path))) | {"lines": SIGNERS})
    if "listed twice" in response.text:  # They were saved, and the earlier response was lost.
        return letter_id
    return read_redirect(response, r"/drafts/(\w+)/review")


def _send_letter(staff: SocketClient, letter_id: str) -> str:
    """Press "Send for signature" and return the round's ID."""
    path = f"/drafts/{letter_id}/review"
    response = staff.get(path)
    if response.status == 200:  # Otherwise it is already sent, and the earlier response was lost.
        fields = read_review_form(response.text)
        response = staff.post(path, fields | {"send": "1", "threshold": "unanimity"})
    return read_redirect(response, r"/rounds/(\w+)")
