"""The example briefs have usable deadlines on any date, and are otherwise unchanged."""

import tomllib
from datetime import date, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.drafting.readiness.consistency_checks import detect_country, is_working_day
from portal.drafting.wizard import examples
from portal.drafting.wizard.steps import EXAMPLE_BRIEFS


def list_deadlines(text):
    return [demand["deadline"] for demand in tomllib.loads(text)["demands"] if "deadline" in demand]


@pytest.mark.integration
@pytest.mark.parametrize("name", EXAMPLE_BRIEFS.values())
@given(on=st.dates(date(2026, 11, 1), date(2040, 1, 1)))
def test_example_deadlines_are_working_days_after_minimum_lead_time(name, on):
    text = examples.load_example_brief(name, on)
    country = detect_country(tomllib.loads(text)["addressee"].get("address", {}))
    originals = list_deadlines((examples.FOLDER / name).read_text("utf-8"))
    deadlines = list_deadlines(text)
    assert len(deadlines) == len(originals) > 0
    assert min(deadlines) >= on + examples.MIN_LEAD_TIME
    assert all(is_working_day(day, country) for day in deadlines)
    assert min(deadlines) < max(on + examples.MIN_LEAD_TIME, min(originals)) + timedelta(weeks=2), (
        "deadline too far away"
    )


@pytest.mark.parametrize("name", EXAMPLE_BRIEFS.values())
def test_loading_example_later_changes_only_deadlines(name):
    file = (examples.FOLDER / name).read_text("utf-8")
    assert examples.load_example_brief(name, date(2026, 10, 15)) == file
    late = examples.load_example_brief(name, date(2031, 3, 3))
    changed = [new for old, new in zip(file.splitlines(), late.splitlines(), strict=True) if old != new]
    assert changed
    assert all(line.startswith("deadline = 2031-") for line in changed)


@pytest.mark.parametrize(
    ("country", "day"), [("GB", date(2027, 3, 29)), ("CA", date(2027, 10, 11)), ("JP", date(2028, 1, 3))]
)
def test_bank_holiday_is_not_a_working_day(country, day):
    assert not is_working_day(day, country)
    assert is_working_day(day + timedelta(days=1), country)
