"""The examples that ship are due in time on any day, and are the files themselves as long as those are."""

import tomllib
from datetime import date, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.drafting.readiness.consistency_checks import detect_country, is_working_day
from portal.drafting.wizard import examples
from portal.drafting.wizard.steps import EXAMPLE_BRIEFS


def due(text):
    return [one["deadline"] for one in tomllib.loads(text)["demands"] if "deadline" in one]


@pytest.mark.parametrize("name", EXAMPLE_BRIEFS.values())
@given(on=st.dates(date(2026, 11, 1), date(2040, 1, 1)))
def test_demands_are_due_on_working_days_well_after_the_beginning(name, on):
    text = examples.load_example_brief(name, on)
    country = detect_country(tomllib.loads(text)["addressee"].get("address", {}))
    before = due((examples.FOLDER / name).read_text("utf-8"))
    days = due(text)
    assert len(days) == len(before) > 0
    assert min(days) >= on + examples.MIN_LEAD_TIME
    assert all(is_working_day(day, country) for day in days)
    assert min(days) < max(on + examples.MIN_LEAD_TIME, min(before)) + timedelta(weeks=2), "and not for ever"


@pytest.mark.parametrize("name", EXAMPLE_BRIEFS.values())
def test_nothing_else_moves(name):
    file = (examples.FOLDER / name).read_text("utf-8")
    assert examples.load_example_brief(name, date(2026, 10, 15)) == file
    late = examples.load_example_brief(name, date(2031, 3, 3))
    changed = [now for old, now in zip(file.splitlines(), late.splitlines(), strict=True) if old != now]
    assert changed
    assert all(line.startswith("deadline = 2031-") for line in changed)
