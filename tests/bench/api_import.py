"""Benchmark the write transaction of the API's member import against the previous release."""

from collections.abc import Iterator
from pathlib import Path

from portal.config.settings import ROOT
from tests.bench.measurement import Attempts, Goal, Row, Unmeasured
from tests.bench.member_import import run_import
from tests.bench.release import MAX_RATIO, MISSING, RELEASE, unpack_release


def rows(folder: Path, *, trial: bool) -> Iterator[Row | Unmeasured]:
    """Run both versions alternately, in new installations. Each member has a code and a contact."""
    if (released := unpack_release(folder)) is None:
        yield Unmeasured(Goal.api_import, MISSING)
        return
    count, times = (20, 1) if trial else (2_000, 3)
    pairs = [
        [run_import(folder, "api", source, count)["writing"] for source in (ROOT, released)]
        for _ in range(times)
    ]
    ours, theirs = map(Attempts, zip(*pairs, strict=True))
    yield Row(Goal.api_import, ours, MAX_RATIO, RELEASE, theirs)
