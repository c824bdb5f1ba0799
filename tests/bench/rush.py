"""Benchmark a rush on a default installation: every company opens its link at the same moment."""

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from statistics import quantiles

from portal.config.settings import ROOT
from tests.bench import link_load
from tests.bench.measurement import Attempts, Goal, Row
from tests.bench.release import compile_sources
from tests.faults.coalition import build_coalition, open_portal, use_standard_assurance
from tests.faults.workload import mail_server
from tests.support.cli import build_environment
from tests.support.servers import running_portal


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Time the rush in new installations."""
    compile_sources(ROOT)
    companies, times = (2, 1) if trial else (200, 3)
    runs = [_measure(folder / str(number), companies) for number in range(times)]
    totals, from_page, from_press = zip(*runs, strict=True)
    yield Row(Goal.rush, Attempts(totals), 60)
    yield Row(Goal.rush_codes, Attempts(from_page), 5)
    yield Row(Goal.rush_requests, Attempts(from_press), 5)


def _measure(data: Path, companies: int) -> tuple[float, float, float]:
    """Return the seconds until the last receipt page, and the waits for a code from its page and the press."""
    inbox = link_load.Inbox()
    with (
        mail_server(inbox.receive) as (url, _arrived),
        running_portal(data, RENSHO_MAIL=url, RENSHO_MAIL_FROM="office@faults.example") as portal,
        open_portal(build_environment(**portal.settings)) as app,
        ThreadPoolExecutor(companies) as pool,
    ):
        coalition = build_coalition(app, companies=3)
        use_standard_assurance()
        link_load._send_letter(coalition, companies)
        link_load._wait_for_email()
        started = time.monotonic()
        receipts = set(pool.map(partial(link_load._sign, portal.url, None, inbox), range(companies)))
        seconds = time.monotonic() - started
    assert len(receipts) == len(inbox.arrived_at) == companies
    return seconds, _compute_wait(inbox, inbox.prompted_at), _compute_wait(inbox, inbox.pressed_at)


def _compute_wait(inbox: link_load.Inbox, starts: dict[str, float]) -> float:
    """Return the 95th percentile of the seconds from an address's start until its code arrived."""
    waits = [max(0, inbox.arrived_at[address] - start) for address, start in starts.items()]
    return quantiles(waits, n=20, method="inclusive")[-1]
