"""Benchmark importing 2,000 companies with three people each, through the pages."""

import json
import tempfile
from collections.abc import Iterator
from pathlib import Path

from portal.config.settings import ROOT
from tests.bench.measurement import Attempts, Goal, Row, Unmeasured
from tests.bench.release import MAX_RATIO, MISSING, RELEASE, run_python, unpack_release

SCRIPT = "tests/bench/member_import_worker.py"


def rows(folder: Path, *, trial: bool) -> Iterator[Row | Unmeasured]:
    """Measure in new installations. Each company gets a signer and two colleagues."""
    few, many, times = (2, 20, 1) if trial else (200, 2_000, 3)
    released = unpack_release(folder)
    cases = [(ROOT, many), (ROOT, few), *([(released, many)] if released else [])]
    runs = [[run_import(folder, "pages", *case) for case in cases] for _ in range(times)]

    def collect(case: int, key: str, unit: str = "s") -> Attempts:
        return Attempts([run[case][key] for run in runs], unit)

    yield Row(Goal.member_import, collect(0, "total"), 12, f"{few} companies", collect(1, "total"))
    if released:
        yield Row(Goal.import_transaction, collect(0, "writing"), MAX_RATIO, RELEASE, collect(2, "writing"))
    else:
        yield Unmeasured(Goal.import_transaction, MISSING)
    yield Row(Goal.import_preview, collect(0, "preview", "KB"), 300)


def run_import(folder: Path, interface: str, source: Path, count: int) -> dict[str, float]:
    """Import through the ``pages`` or the ``api`` with the code in *source*, and return the measurements."""
    with tempfile.TemporaryDirectory(dir=folder) as data:
        return json.loads(run_python(source, SCRIPT, interface, data, count))
