"""Japanese era dates: era boundaries, first years, and dates before the Gregorian calendar."""

from datetime import date, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.i18n.era import ERAS, GREGORIAN_ADOPTION, format_era_date, get_era_year


@pytest.mark.parametrize(
    ("day", "expected"),
    [
        # the last day of an era, the first of the next
        (date(2019, 4, 30), "平成31年4月30日"),
        (date(2019, 5, 1), "令和元年5月1日"),
        (date(1989, 1, 7), "昭和64年1月7日"),
        (date(1989, 1, 8), "平成元年1月8日"),
        (date(1926, 12, 24), "大正15年12月24日"),
        (date(1926, 12, 25), "昭和元年12月25日"),
        (date(1912, 7, 29), "明治45年7月29日"),
        (date(1912, 7, 30), "大正元年7月30日"),
        # the second year begins on 1 January, however short the first was
        (date(1926, 12, 31), "昭和元年12月31日"),
        (date(1927, 1, 1), "昭和2年1月1日"),
        (date(2019, 12, 31), "令和元年12月31日"),
        (date(2020, 1, 1), "令和2年1月1日"),
        (date(1990, 1, 1), "平成2年1月1日"),
        (date(1913, 1, 1), "大正2年1月1日"),
        # well-known dates
        (date(2026, 11, 26), "令和8年11月26日"),
        (date(1964, 10, 10), "昭和39年10月10日"),
        (date(1970, 5, 6), "昭和45年5月6日"),  # the Copyright Act, 昭和45年法律第48号
        (date(2000, 2, 29), "平成12年2月29日"),
        (date(1899, 3, 4), "明治32年3月4日"),
        # the Gregorian calendar was adopted on 明治6年1月1日
        (date(1873, 1, 1), "明治6年1月1日"),
        (date(1872, 12, 31), ""),
        (date(1868, 10, 23), ""),
        (date(1, 1, 1), ""),
    ],
)
def test_era_date_is_formatted_correctly_at_era_boundaries(day: date, expected: str) -> None:
    assert format_era_date(day) == expected


def test_eras_are_listed_newest_first() -> None:
    starts = [first for _, first in ERAS]
    assert starts == sorted(starts, reverse=True)
    assert [name for name, _ in ERAS] == ["令和", "平成", "昭和", "大正", "明治"]


@given(st.dates(min_value=GREGORIAN_ADOPTION, max_value=date(2150, 12, 31)))
def test_era_year_changes_only_on_new_year_or_new_era(day: date) -> None:
    """The year increases by one on 1 January and restarts at 1 in a new era."""
    (era, year), (next_era, next_year) = get_era_year(day), get_era_year(day + timedelta(days=1))
    if next_era != era:
        assert next_year == 1
        assert (day + timedelta(days=1)) in {first for _, first in ERAS}
    else:
        assert next_year - year == (day.month == 12 and day.day == 31)
