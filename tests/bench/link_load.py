"""Send a letter to many companies, and time their sign-offs by link and code. Prints the result as JSON.

`tests.bench.votes` also runs the previous release's copy, so keep the arguments and the output.
"""

import json
import re
import ssl
import sys
import tempfile
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from email import message_from_bytes, policy
from functools import partial
from pathlib import Path
from queue import SimpleQueue

from deploy.loopback import Topology, wait_until
from portal import db
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.drafting.imports.reader import import_text
from portal.notifications import outbox
from portal.sending import service as sending
from portal.sending.drafts import create_letter
from portal.sending.signers import Signer
from portal.signoffs.rounds.closing import close_round_if_due
from tests.faults.clients import SocketClient
from tests.faults.coalition import Coalition, acting, build_coalition, open_node_app
from tests.faults.signing import use_standard_assurance
from tests.faults.workload import AcknowledgedWork, SimulatedUsers, audit_work, mail_server
from tests.support.arguments import sending_arguments
from tests.support.client import hidden_fields

LETTER = "# Harbour fees\n\nDear Minister,\n\nPlease keep the fees as they are.\n\nYours sincerely,"
NODES = ("web1", "web2", "worker1")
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


def read_defaults(page):
    """Return what a browser would post if the user changed nothing."""
    checked = re.findall(r'<input[^>]* checked [^>]*name="(\w+)"[^>]*value="([^"]*)"', page)
    return hidden_fields(page) | dict(checked)


def _get_address(number: int) -> str:
    return f"signer@studio{number}.example"


def _send_letter(coalition: Coalition, companies: int) -> dict[str, str]:
    """Send a letter for signature, and return a mapping from its ID to its round's ID."""
    staff, imported = acting(coalition.staff), import_text(LETTER, markdown=True)
    letter = db.run(create_letter, staff, addressee={"names": {"en": "Ministry"}}, imported=imported)
    round_ = db.run(
        sending.send_for_signature,
        staff,
        letter_id=letter.id,
        signers=[Signer(f"Studio {n} Ltd", f"Signer {n}", _get_address(n)) for n in range(companies)],
        **sending_arguments(rule="unanimity", deadline=staff.at + timedelta(days=7)),
    )
    return {letter.id: round_.id}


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
    def is_sent() -> bool:
        return not db.read(outbox.get_mail_backlog, system_actor(datetime.now(UTC))).waiting

    wait_until("the email", is_sent, TIMEOUT)


def measure(clients: int, companies: int) -> dict[str, float]:
    """Return the sign-offs a second and the number of faults. Each client first signs once, unmeasured."""
    inbox = Inbox()
    with (
        tempfile.TemporaryDirectory(prefix="rensho-") as folder,
        mail_server(inbox.receive) as (url, arrived),
        Topology(
            Path(folder),
            NODES,
            "postgres",
            apart=False,
            settings={"RENSHO_MAIL": url, "RENSHO_MAIL_FROM": "office@faults.example"},
        ) as topology,
        open_node_app(topology) as app,
        ThreadPoolExecutor(clients) as pool,
    ):
        coalition = build_coalition(app.extensions["rensho-installation"], companies=3)
        use_standard_assurance()
        work = AcknowledgedWork(sent=_send_letter(coalition, clients + companies))
        _wait_for_email()
        sign = partial(_sign, topology.url, topology.trust, inbox)
        work.signed.update(pool.map(sign, range(clients)))
        started = time.monotonic()
        work.signed.update(pool.map(sign, range(clients, clients + companies)))
        seconds = time.monotonic() - started
        # Otherwise the worker may close the round, and queue the officer's email, during the audit.
        db.run(close_round_if_due, system_actor(datetime.now(UTC)), round_id=next(iter(work.sent.values())))
        _wait_for_email()
        audit = audit_work(app, coalition, work, arrived)
    print(audit, file=sys.stderr)
    return {"rate": companies / seconds, "faults": len(audit.lost) + len(audit.doubled) + len(audit.broken)}


if __name__ == "__main__":
    print(json.dumps(measure(*map(int, sys.argv[1:]))))
