"""Japanese eras (元号): the name and year of a day, and a date written with them. Pure.

Each era begins on the day on which its statute or edict says so; that day belongs to the new era:

- 明治 23 October 1868 (明治元年9月8日, 改元の詔),
- 大正 30 July 1912 (明治45年詔書),
- 昭和 25 December 1926 (大正15年詔書),
- 平成 8 January 1989 (昭和64年政令第1号, which came into force on the day after it was made),
- 令和 1 May 2019 (平成31年政令第143号).

Japan counts its days as we do since 1 January 1873 (明治5年太政官布告第337号). Earlier days had other
months and numbers there, so none of them is written here.
"""

from __future__ import annotations

from datetime import date
from typing import Final

ERAS: Final = (
    ("令和", date(2019, 5, 1)),
    ("平成", date(1989, 1, 8)),
    ("昭和", date(1926, 12, 25)),
    ("大正", date(1912, 7, 30)),
    ("明治", date(1868, 10, 23)),
)
"""Name and first day, the newest first."""
GREGORIAN: Final = date(1873, 1, 1)


def era_year(day: date) -> tuple[str, int] | None:
    """The era of *day* and its year, from 1; None before 1873.

    An era's years are those of the calendar: the second begins on 1 January, however short the first was.
    """
    if day < GREGORIAN:
        return None
    name, first = next((name, first) for name, first in ERAS if first <= day)
    return name, day.year - first.year + 1


def era_date(day: date) -> str:
    """*day* as ``令和8年11月26日``, its first year as 元年; empty before 1873."""
    found = era_year(day)
    if found is None:
        return ""
    name, year = found
    return f"{name}{'元' if year == 1 else year}年{day.month}月{day.day}日"
