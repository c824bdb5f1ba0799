"""Run the benchmarks at small sizes without asserting times, and check the table's format."""

import importlib
import sys

import pytest

from tests.bench import table
from tests.bench.__main__ import OPTIONAL_PARTS, PAGE, PARTS
from tests.bench.measurement import Attempts, Goal, Row, Unmeasured
from tests.bench.release import RELEASE

EMPTY = "<!-- figures -->\n<!-- /figures -->\nBetween\n<!-- pages -->\n<!-- /pages -->\n"


@pytest.mark.soak
@pytest.mark.skipif(sys.platform != "linux", reason="the benchmark reads /proc")
@pytest.mark.parametrize("part", PARTS + OPTIONAL_PARTS)
def test_each_benchmark_produces_results_at_trial_size(part, tmp_path, monkeypatch):
    monkeypatch.setattr("gc.collect", int)  # Runs before each attempt, and is slow after many tests.
    assert table.format_report(
        list(importlib.import_module(f"tests.bench.{part}").rows(tmp_path, trial=True))
    )


@pytest.mark.parametrize(
    ("options", "expected_end"),
    [
        ({"goal": 3}, "3× (2 to 8) | ≤ 3× | met |"),
        ({"goal": 2}, f"3× (2 to 8) | ≤ 2× | {table.MISSED} |"),
        ({"goal": 2, "at_least": True}, "3× (2 to 8) | ≥ 2× | met |"),
    ],
)
def test_benchmark_row_shows_ratio_to_baseline_and_whether_goal_is_met(options, expected_end):
    row = Row("work", Attempts([1, 6, 2]), against="floor", theirs=Attempts([0.5, 2, 0.25]), **options)
    assert table.format_rows([row]) == {
        "work": f"| work | 2 s (1 to 6) | floor: 500 ms (250 to 2,000) | {expected_end}"
    }


def test_two_measures_cannot_share_a_row():
    rows = [Row("work", Attempts([2]), 3), Row("work", Attempts([9], "MB"), 8)]
    with pytest.raises(AssertionError, match="its own row"):
        table.format_rows(rows)


def test_merging_benchmark_results_replaces_only_remeasured_goals():
    page = table.merge_results(EMPTY, [Row(Goal.help, Attempts([9], ""), 15), "| by page |"])
    for megabytes in (170, 190):
        page = table.merge_results(page, [Row(Goal.memory, Attempts([megabytes], "MB"), 180)])
    assert all(text in page for text in ("| 9 |", "190 MB", "Between", "| by page |"))
    assert "170 MB" not in page
    assert page.count("not measured") == len(table.PAGE_GOALS) - 2
    assert "180" not in page


def test_report_explains_each_miss_or_asks_for_its_cause(monkeypatch):
    monkeypatch.setattr(table, "CAUSES", {Goal.memory: "Many fonts.", Goal.help: "Many imports."})
    limits = {Goal.memory: 1, Goal.status: 1, Goal.help: 3}
    rows = [Row(goal, Attempts([2]), limit) for goal, limit in limits.items()]
    assert table.find_causes(rows) == {Goal.memory: "Many fonts.", Goal.status: ""}
    report = table.format_report(rows)
    assert f"Missed: {Goal.memory}. Many fonts." in report
    assert f"Missed: {Goal.status}. Add its cause" in report


def test_performance_page_gets_medians_and_the_range_of_the_ratio():
    row = Row(Goal.help, Attempts([1, 6, 2]), 2, "floor", Attempts([0.5, 2, 0.25]))
    assert f"| {Goal.help} | 2 s | floor | 3× (2 to 8) |\n" in table.merge_results(EMPTY, [row])


def test_comparisons_with_earlier_releases_and_layouts_are_only_printed():
    baselines = {Goal.signoff: RELEASE, Goal.status: RELEASE, Goal.layout: "layout 10"}
    rows = [Row(goal, Attempts([2]), 1, against, Attempts([4])) for goal, against in baselines.items()]
    page = table.merge_results(EMPTY, rows)
    assert f"| {Goal.signoff} | 2 s |  |  |\n" in page
    assert page.count("| 2 s |") == 1
    assert table.format_report(rows).count(": 4 s | 0.5× |") == 3


def test_unmeasured_goal_keeps_its_earlier_figure():
    page = table.merge_results(EMPTY, [Row(Goal.catalogue, Attempts([7]), 8)]).replace("Python", "Older")
    missing = Unmeasured(Goal.catalogue, "no lists")
    assert table.merge_results(page, [missing]) == page
    assert "| 7 s |" in table.merge_results(page, [missing, Row(Goal.memory, Attempts([9], "MB"), 180)])


def test_performance_page_has_a_row_for_every_benchmark():
    page = PAGE.read_text("utf-8")
    listed = tuple(goal for goal in Goal if f"| {goal} |" in table.read_block(page, "figures"))
    assert listed == table.PAGE_GOALS
    assert ";" not in table.read_block(page, "figures")


def test_row_without_a_goal_is_neither_met_nor_missed():
    (line,) = table.format_rows([Row(Goal.memory, Attempts([200], "MB"), None)]).values()
    assert line == f"| {Goal.memory} | 200 MB |  |  |  |  |"
