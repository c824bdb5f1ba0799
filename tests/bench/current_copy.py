"""Benchmark downloading the current copy of an open call with 2,000 signatories against its public page."""

from collections.abc import Iterator
from functools import partial
from pathlib import Path

from portal.letters import service as letters
from tests.bench.measurement import Attempts, Row, time_call, time_interleaved
from tests.faults.coalition import open_new_portal
from tests.support.letters.issued import issue_open_vote
from tests.support.scenario import build_scenario, start_of_minute
from tests.support.signoffs.requests import open_vote


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Publish a letter with two members and many supporters, then withdraw one member."""
    count = 3 if trial else 2_000
    with open_new_portal(folder) as app:
        scenario = build_scenario(3, officers=1, at=start_of_minute())
        scenario.submissions.clear()
        open_vote(scenario)
        scenario.support(*(f"Harbour Guild {number}" for number in range(count - 1)))
        issued = issue_open_vote(app, scenario)
        issued.run(letters.publish_issue, confirmed=True)
        scenario.withdraw(0)

        def get(suffix: str = "") -> None:
            assert app.test_client().get(f"/letters/{issued.issue.reference}{suffix}").status_code == 200

        download = partial(get, "/current.pdf")
        yield Row(f"Current copy, {count:,} signatories: first", Attempts([time_call(download)]), None)
        repeated, page = time_interleaved(download, get, times=1 if trial else 15)
        yield Row(f"Current copy, {count:,} signatories: repeated", repeated, 2, "the public page", page)
