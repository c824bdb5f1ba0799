"""``python -m tests.faults.costs``: measure each action's CPU time and storage, for `scaling`.

CPU time is the sum for the portal and PostgreSQL, so other load on the machine does not count.
"""

import os
import signal
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from flask import Flask

from deploy.loopback import Topology, list_child_pids
from portal import db
from portal.campaigns.participation import answer_invitation
from portal.core.ids import new_id
from portal.rehearsal import scenario
from tests.application.demo_after_issue import load_example_brief
from tests.faults.clients import cookie_for
from tests.faults.coalition import WORKS, Coalition, acting
from tests.faults.workload import SimulatedUsers, temporary_folder
from tests.support.client import hidden_fields
from tests.support.issuing import issue_letter
from tests.support.rows import query_column
from tests.support.scenarios.voting_site import SIGN
from tests.support.sessions import next_code

TITLES = 20_000
_TICKS = os.sysconf("SC_CLK_TCK")


@dataclass
class Meter:
    """A meter of the resources used by the portal (this process and its children) and the database."""

    postmaster: int

    def seconds(self) -> float:
        """Return the CPU time used so far."""
        cpu = os.times()
        return cpu.user + cpu.system + cpu.children_user + cpu.children_system + self._database()

    def _database(self) -> float:
        """Return the CPU time of PostgreSQL's processes, including those that have exited."""
        ticks = 0
        for pid in (self.postmaster, *list_child_pids(self.postmaster)):
            try:
                fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
            except FileNotFoundError:
                continue
            ticks += sum(int(value) for value in fields[11:15])
        return ticks / _TICKS

    def bytes(self) -> int:
        """Return the size of the database's tables and indexes."""
        query = "SELECT sum(pg_total_relation_size(oid)) FROM pg_class WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace"
        return int(query_column(query)[0] or 0)

    def of(self, name: str, times: int, action: Callable[[], object]) -> None:
        """Call *action* repeatedly and print the cost per call."""
        seconds, size, started = self.seconds(), self.bytes(), time.monotonic()
        for _ in range(times):
            action()
        ms = 1000 * (self.seconds() - seconds) / times
        added = (self.bytes() - size) / times
        elapsed = time.monotonic() - started
        print(f"{name:40} {ms:10.1f} ms {added / 1000:10.1f} kB   ({times} in {elapsed:.0f} s)", flush=True)


def measure(meter: Meter, app: Flask, coalition: Coalition) -> None:
    """Print the cost of each action."""
    client, path = app.test_client(), f"/rounds/{coalition.vote}/sign"
    client.set_cookie("__Host-rensho", cookie_for(app, coalition.signatories[0]), secure=True)
    base_url = app.extensions["rensho-settings"].base_url
    get = partial(client.get, path, base_url=base_url)
    post = partial(client.post, path, base_url=base_url, headers={"Referer": base_url + path})
    fields, code = hidden_fields(get().text) | SIGN, next_code(coalition.signatories[0].email)
    assert post(data={**fields, "key": new_id(), "code": code}).status_code == 303
    worker = app.extensions["rensho-worker"]()
    worker.drain()
    meter.of("a page (that of signing off)", 50, get)
    meter.of("a sign-off", 200, lambda: post(data={**fields, "key": new_id()}))
    meter.of("sending 200 receipts, signing the log", 1, worker.drain)
    header, _, row = WORKS.partition("\n")
    rows = "\n".join([header, *(row.strip().format(f" {number}") for number in range(TITLES))])
    member, staff = acting(coalition.signatories[1]), acting(coalition.staff)
    brief = load_example_brief()
    campaign_id = scenario.set_up_campaign(staff, brief, [str(member.member_id)], "alphabetical").id
    db.run(answer_invitation, member, campaign_id=campaign_id, member_id=member.member_id, join=True)
    meter.of(
        f"a list of {TITLES:,} works",
        1,
        lambda: scenario.submit_works_file(member, campaign_id, rows.encode(), "works.csv"),
    )
    letters, installation = iter(coalition.letters), app.extensions["rensho-installation"]
    meter.of(
        "a letter, sealed and announced",
        len(coalition.letters),
        lambda: issue_letter(staff, next(letters), installation, worker),
    )


def main() -> int:
    """Measure on PostgreSQL."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # Stop the child processes on SIGTERM too.
    with (
        temporary_folder() as folder,
        SimulatedUsers.start(
            Topology(folder, ("web1", "web2"), "postgres", apart=False), companies=8, letters=3
        ) as users,
    ):
        measure(Meter(users.topology.processes["primary"].pid), users.app, users.coalition)
    return 0


if __name__ == "__main__":
    sys.exit(main())
