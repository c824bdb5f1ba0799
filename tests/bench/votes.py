"""Benchmark sign-offs by link and code under load on PostgreSQL, against the previous release."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from portal.config.settings import ROOT
from tests.bench.measurement import Attempts, Goal, Row, Unmeasured
from tests.bench.release import MAX_RATIO, MISSING, RELEASE, compile_sources, unpack_release

SCRIPT = "tests/bench/link_load.py"


def rows(folder: Path, *, trial: bool) -> Iterator[Row | Unmeasured]:
    """Run both versions alternately, each with a proxy, two web nodes, a worker and the database."""
    if (released := unpack_release(folder)) is None:
        yield from (Unmeasured(goal, MISSING) for goal in (Goal.votes, Goal.vote_faults))
        return
    compile_sources(ROOT)
    clients, companies, times = (2, 2, 1) if trial else (32, 256, 3)
    pairs = [[_run_load(source, clients, companies) for source in (ROOT, released)] for _ in range(times)]
    ours, theirs = (Attempts([run["rate"] for run in runs], "/s") for runs in zip(*pairs, strict=True))
    yield Row(Goal.votes, ours, 1 / MAX_RATIO, RELEASE, theirs, at_least=True)
    yield Row(Goal.vote_faults, Attempts([sum(run["faults"] for run, _ in pairs)], ""), 0)


def _run_load(source: Path, clients: int, companies: int) -> dict[str, float]:
    # Without -P, the modules beside the script could shadow others.
    command = [sys.executable, "-P", SCRIPT, str(clients), str(companies)]
    output = subprocess.check_output(command, cwd=source, env=os.environ | {"PYTHONPATH": str(source)})
    return json.loads(output.splitlines()[-1])
