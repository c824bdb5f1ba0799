"""How days and times are written for one reader: in the reader's language, calendar and time zone. Pure.

A time is never written without its zone. English is written as Europe and Japan read it: the day before
the month, hours from 0 to 23 (CLDR's ``en-150``).
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date, datetime, timedelta
from functools import lru_cache
from typing import Final
from zoneinfo import ZoneInfo, available_timezones

from babel import Locale, UnknownLocaleError
from babel.core import get_global
from babel.dates import format_date, format_skeleton, format_time, get_datetime_format

from portal.core.i18n.era import era_date
from portal.core.i18n.messages import SOURCE, LazyMessage

CALENDARS: Final = ("western", "era")
"""How a Japanese date is counted: 2026年, or 令和8年."""
_AS_WRITTEN: Final = {"en": "en_150"}


@dataclass(frozen=True)
class Style:
    """One reader's way: a BCP 47 tag, an IANA zone, and whether Japanese dates are counted by era."""

    language: str = SOURCE
    zone: str = "Asia/Tokyo"
    era: bool = False


@lru_cache(maxsize=64)
def locale_of(tag: str) -> Locale:
    """Babel's locale of a BCP 47 tag; English where it knows none."""
    try:
        return Locale.parse(_AS_WRITTEN.get(tag, tag).replace("-", "_"))
    except (UnknownLocaleError, ValueError):
        return Locale.parse(_AS_WRITTEN[SOURCE])


@lru_cache(maxsize=1)
def zones() -> tuple[str, ...]:
    """The time zones that a person may choose: IANA names of places, and UTC."""
    places = (name for name in available_timezones() if name.partition("/")[0] in _REGIONS and "/" in name)
    return (*sorted(places), "UTC")


_REGIONS: Final = frozenset(
    {"Africa", "America", "Antarctica", "Asia", "Atlantic", "Australia", "Europe", "Indian", "Pacific"}
)


def zone_of_country(code: str, at: datetime) -> str | None:
    """The time zone of a country (ISO 3166-1 alpha-2); None where not all its clocks agree at *at*."""
    places = [name for name in get_global("territory_zones").get(code.upper(), ()) if name in zones()]
    return places[0] if len({at.astimezone(ZoneInfo(name)).utcoffset() for name in places}) == 1 else None


def write_day(day: date, style: Style, *, weekday: bool = False) -> str:
    """*day* as ``26 Nov 2026``, ``2026年11月26日`` or ``令和8年11月26日``; with its weekday if wanted."""
    locale = locale_of(style.language)
    if locale.language != "ja":
        return (
            str(format_skeleton("yMMMEd", day, locale=locale))
            if weekday
            else str(format_date(day, "medium", locale=locale))
        )
    text = (style.era and era_date(day)) or f"{day.year}年{day.month}月{day.day}日"
    return f"{text}（{format_date(day, 'EEEEE', locale=locale)}）" if weekday else text


def write_time(local: datetime, style: Style) -> str:
    """The hour and minute of *local*, which is in the reader's zone already."""
    locale = locale_of(style.language)
    return str(format_time(local.time(), "short", locale=locale))


def zone_name(local: datetime) -> str:
    """The short name of the zone at this time, ``JST``; where it has none, its distance: ``UTC+4``."""
    name = local.tzname() or ""
    if name[:1].isalpha():
        return name
    minutes = int((local.utcoffset() or timedelta()).total_seconds()) // 60
    hours, rest = divmod(abs(minutes), 60)
    return f"UTC{'−' if minutes < 0 else '+'}{hours}" + (f":{rest:02d}" if rest else "")


def localised(instant: datetime, style: Style) -> datetime:
    """An aware time in the reader's zone; in UTC where the zone is not known (any more)."""
    try:
        return instant.astimezone(ZoneInfo(style.zone))
    except (KeyError, ValueError, OSError):
        return instant.astimezone(ZoneInfo("UTC"))


def write_instant(instant: datetime, style: Style, *, weekday: bool = False) -> tuple[str, str]:
    """An aware time as (day and time, zone): ``("26 Nov 2026, 18:30", "JST")``."""
    local = localised(instant, style)
    # "{1}, {0}" in English, "{1} {0}" in Japanese, where a full-width bracket needs no space after it.
    joined = str(get_datetime_format("medium", locale_of(style.language))).replace("'", "")
    text = joined.replace("{1}", write_day(local.date(), style, weekday=weekday)).replace("） ", "）")
    return text.replace("{0}", write_time(local, style)), zone_name(local)


@dataclass(frozen=True)
class Day(LazyMessage):
    """A day as a part of a sentence."""

    day: date = date.min

    def render(self, language: str) -> str:
        return write_day(self.day, Style(language))


def on(day: date) -> Day:
    """*day* as a part of a sentence, written in its reader's language."""
    return Day("%(day)s", day=day)
