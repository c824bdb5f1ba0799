"""Benchmark what users wait for: Letters, Status, ``rensho --help`` and a sign-off."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from portal.config.settings import ROOT
from tests.bench.association import SMALL, TRIAL, Size
from tests.bench.measurement import Attempts, Goal, Row, Unmeasured, time_interleaved
from tests.bench.release import MAX_RATIO, MISSING, RELEASE, compile_sources, unpack_release

SCRIPT = "tests/bench/interactive_worker.py"
LARGE = Size(2_000, 20_000)
"""Enough works for every member to have one. A million would take a quarter of an hour to submit."""
_OTHER_MEASURES = {
    (Goal.letter_list, "statements"): Goal.letter_list_statements,
    (Goal.status, "KB"): Goal.status_size,
    (Goal.large_status, "KB"): Goal.large_status_size,
}
"""The row for each of a page's measures other than time."""


class _Worker:
    """A process that runs `SCRIPT` with the code in *source*, until *stack* is closed."""

    def __init__(self, stack: ExitStack, source: Path, action: str, data: Path, *numbers: int) -> None:
        self.data = data
        self._process = stack.enter_context(
            subprocess.Popen(
                # Without -P, the modules beside the script could shadow others.
                [sys.executable, "-P", SCRIPT, action, data, *map(str, numbers)],
                cwd=source,
                env=os.environ | {"PYTHONPATH": str(source)},
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
            )
        )
        stack.callback(self._process.terminate)

    def wait_until_ready(self) -> None:
        assert self._process.stdout.readline() == "ready\n", self._process.args

    def measure(self) -> dict[str, float]:
        """Run the action once, and return its measurements by unit."""
        print(file=self._process.stdin, flush=True)
        return json.loads(self._process.stdout.readline())


def rows(folder: Path, *, trial: bool) -> Iterator[Row | Unmeasured]:
    """Prepare every process, then measure each pair alternately. *folder* retains the data for Status."""
    small, large, few, many, times = (TRIAL, Size(5, 50), 1, 2, 2) if trial else (SMALL, LARGE, 2, 20, 31)
    compile_sources(ROOT)
    yield _measure_help(1 if trial else 9)
    with ExitStack() as stack:
        temporary = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="rensho-")))

        def start(source: Path, action: str, *numbers: int, copy_of: Path | None = None) -> _Worker:
            data = Path(tempfile.mkdtemp(dir=temporary))
            if copy_of:
                shutil.copytree(copy_of, data, dirs_exist_ok=True)
            return _Worker(stack, source, action, data, *numbers)

        sizes = {Goal.status: small, Goal.large_status: large}
        released = unpack_release(temporary)
        builders = {
            goal: _Worker(
                stack,
                released,
                "status",
                folder / f"status-{RELEASE}-{size.members}",
                size.members,
                size.works,
            )
            for goal, size in sizes.items()
            if released
        }
        lists = [start(ROOT, "list", small.members, issued) for issued in (many, few)]
        comparisons = [(Goal.letter_list, lists, f"{few} issued letters", {"statements": 1, "s": 2})]
        if released:
            pair = [start(source, "sign", small.members) for source in (ROOT, released)]
            comparisons.append((Goal.signoff, pair, RELEASE, {"s": MAX_RATIO}))
            for goal, size in sizes.items():
                builders[goal].wait_until_ready()
                # Both sides get a new process, so that neither has the memory of building the data.
                arguments = ["status", size.members, size.works]
                pair = [start(source, *arguments, copy_of=builders[goal].data) for source in (ROOT, released)]
                comparisons.append((goal, pair, RELEASE, {"s": MAX_RATIO, "KB": MAX_RATIO}))
        else:
            yield from (Unmeasured(goal, MISSING) for goal in (*sizes, Goal.signoff))
        for _, pair, *_ in comparisons:
            for worker in pair:
                worker.wait_until_ready()
        for comparison in comparisons:
            yield from _compare(*comparison, times=times)


def _compare(
    goal: Goal, pair: list[_Worker], against: str, limits: dict[str, float], *, times: int
) -> Iterator[Row]:
    """Yield a row for each unit in *limits*, which bound the ratio of the first worker to the second."""
    runs = [[worker.measure() for worker in pair] for _ in range(times)]
    for unit, limit in limits.items():
        ours, theirs = (Attempts([run[unit] for run in side], unit) for side in zip(*runs, strict=True))
        yield Row(goal if unit == "s" else _OTHER_MEASURES[goal, unit], ours, limit, against, theirs)


def _measure_help(times: int) -> Row:
    def run_python(*arguments: str) -> None:
        subprocess.run([sys.executable, *arguments], cwd=ROOT, stdout=subprocess.DEVNULL, check=True)

    ours, flask = time_interleaved(
        partial(run_python, "-m", "portal", "--help"), partial(run_python, "-c", "import flask"), times=times
    )
    return Row(Goal.help, ours, 1.5, "importing Flask", flask)
