"""Run the benchmarks at small sizes without asserting times, and check the table's format."""

import importlib
import sys

import pytest

from tests.bench import table
from tests.bench.measurement import Attempts, Row
from tests.conftest import ROOT


@pytest.mark.soak
@pytest.mark.skipif(sys.platform != "linux", reason="the benchmark reads /proc")
@pytest.mark.parametrize("part", table.PARTS)
def test_a_part_runs_and_its_limits_are_explained(part, tmp_path, monkeypatch):
    monkeypatch.setattr("gc.collect", int)  # before each attempt; after thousands of tests it takes seconds
    rows = list(importlib.import_module(f"tests.bench.{part}").rows(tmp_path, trial=True))
    explained = (ROOT / "docs" / "performance.md").read_text("utf-8")
    assert rows
    for row in rows:
        assert row.result.middle > 0
        assert not row.limit or f"# {row.limit}\n" in explained


@pytest.mark.parametrize(
    ("more", "ends"),
    [
        ({"goal": 3}, "≤ 3× | met |"),
        ({"goal": 2}, "≤ 2× | **MISSED** |"),
        ({"goal": 2, "at_least": True}, "≥ 2× | met |"),
        ({"goal": 2, "limit": "A sign-off, whole"}, "≤ 2× | [missed](../performance.md#a-sign-off-whole) |"),
        ({"goal": None}, " |  |"),
    ],
)
def test_a_line(more, ends):
    row = Row("work", Attempts([1, 6, 2]), against="floor", theirs=Attempts([0.5, 2, 0.25]), **more)
    assert table.line(row) == f"| work | 2 s (1 to 6) | floor: 500 ms (250 to 2,000) | 3× (2 to 8) | {ends}"
