"""Send a letter to many companies, and time their sign-offs by link and code. Prints the result as JSON.

`tests.bench.votes` also runs the previous release's copy, so keep the arguments and the output.
"""

import json
import re
import ssl
import sys
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from email import message_from_bytes, policy
from functools import partial
from queue import SimpleQueue

from deploy.loopback import Topology, wait_until
from portal import db
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.sending.signers import Signer
from portal.signoffs.rounds.closing import close_round_if_due
from tests.bench.association import send_letter
from tests.faults.clients import SocketClient
from tests.faults.coalition import Coalition, use_standard_assurance
from tests.faults.workload import NODES, SimulatedUsers, count_unsent_mail, mail_server, temporary_folder
from tests.support.client import hidden_fields, read_defaults

TIMEOUT = 300
"""Seconds to wait for an email or a page."""


class Inbox:
    """The link and the codes that each address has received, and when each code was asked for and came."""

    def __init__(self) -> None:
        self.links: dict[str, str] = {}
        self.codes: defaultdict[str, SimpleQueue[str]] = defaultdict(SimpleQueue)
        self.pressed_at: dict[str, float] = {}
        self.prompted_at: dict[str, float] = {}
        self.arrived_at: dict[str, float] = {}

    def receive(self, data: bytes) -> None:
        message = message_from_bytes(data, policy=policy.default)
        address, text = message["To"].addresses[0].addr_spec, message.get_body(("plain",)).get_content()
        if code := re.search(r"(?m)^\s*(\d{6})\s*$", text):
            self.arrived_at[address] = time.monotonic()
            self.codes[address].put(code[1])
        elif link := re.search(r"/sign/[\w-]+", text):
            self.links.setdefault(address, link[0])


def _get_address(number: int) -> str:
    return f"signer@studio{number}.example"


def _send_letter(coalition: Coalition, companies: int) -> dict[str, str]:
    """Send a letter for signature, and return a mapping from its ID to its round's ID."""
    signers = [Signer(f"Studio {n} Ltd", f"Signer {n}", _get_address(n)) for n in range(companies)]
    round_ = send_letter(coalition, signers)
    return {round_.letter_id: round_.id}


def _sign(url: str, trust: ssl.SSLContext | None, inbox: Inbox, number: int) -> tuple[str, str]:
    """Go from the link to the receipt in a new browser. Return the form's key and the sign-off's ID."""
    browser = SocketClient(url, trust, seconds=TIMEOUT, address=SimulatedUsers.source_address(number))
    link, codes, key = inbox.links[_get_address(number)], inbox.codes[_get_address(number)], new_id()
    answer = read_defaults(browser.get(link).text) | {"title": "Counsel", "task": "", "key": key}
    inbox.pressed_at[_get_address(number)] = time.monotonic()
    fields = hidden_fields(browser.post(link, answer | {"naming": "public"}).text)
    inbox.prompted_at[_get_address(number)] = time.monotonic()
    receipt = browser.post(f"{link}/code", fields | {"email_code": codes.get(timeout=TIMEOUT)}).location
    assert "Your answer has been recorded." in browser.get(receipt).text
    return key, receipt.removeprefix("/signoffs/")


def _wait_for_email() -> None:
    wait_until("the email", lambda: not count_unsent_mail(), TIMEOUT)


def measure(clients: int, companies: int) -> dict[str, float]:
    """Return the sign-offs a second and the number of faults. Each client first signs once, unmeasured."""
    inbox = Inbox()
    with (
        temporary_folder() as folder,
        mail_server(inbox.receive) as (url, arrived),
        SimulatedUsers.start(
            Topology(
                folder,
                NODES,
                "postgres",
                apart=False,
                settings={"RENSHO_MAIL": url, "RENSHO_MAIL_FROM": "office@faults.example"},
            ),
            companies=3,
        ) as users,
        ThreadPoolExecutor(clients) as pool,
    ):
        topology, work = users.topology, users.work
        use_standard_assurance()
        work.sent = _send_letter(users.coalition, clients + companies)
        _wait_for_email()
        sign = partial(_sign, topology.url, topology.trust, inbox)
        work.signed.update(pool.map(sign, range(clients)))
        started = time.monotonic()
        work.signed.update(pool.map(sign, range(clients, clients + companies)))
        seconds = time.monotonic() - started
        # Otherwise the worker may close the round, and queue the officer's email, during the audit.
        db.run(close_round_if_due, system_actor(datetime.now(UTC)), round_id=next(iter(work.sent.values())))
        _wait_for_email()
        audit = users.audit(arrived)
    print(audit, file=sys.stderr)
    return {"rate": companies / seconds, "faults": len(audit.lost) + len(audit.doubled) + len(audit.broken)}


if __name__ == "__main__":
    print(json.dumps(measure(*map(int, sys.argv[1:]))))
