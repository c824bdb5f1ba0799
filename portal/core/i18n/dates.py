"""Format dates and times in a user's language, calendar and time zone.

Times are always shown with their zone. English uses the format familiar in Europe and Japan: day before month
and a 24-hour clock (CLDR ``en-150``).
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
"""The ways to number years in a Japanese date: 2026年 or 令和8年."""
_AS_WRITTEN: Final = {"en": "en_150"}


@dataclass(frozen=True)
class Style:
    """A user's date preferences: a BCP 47 tag, an IANA zone, and whether to use Japanese eras."""

    language: str = SOURCE
    zone: str = "Asia/Tokyo"
    era: bool = False


@lru_cache(maxsize=64)
def locale_of(tag: str) -> Locale:
    """Return the Babel locale for a BCP 47 tag, falling back to English."""
    try:
        return Locale.parse(_AS_WRITTEN.get(tag, tag).replace("-", "_"))
    except (UnknownLocaleError, ValueError):
        return Locale.parse(_AS_WRITTEN[SOURCE])


@lru_cache(maxsize=1)
def zones() -> tuple[str, ...]:
    """Return the time zones that a user can choose: geographic IANA names and UTC."""
    names = (name for name in available_timezones() if name.partition("/")[0] in _REGIONS and "/" in name)
    return (*sorted(names), "UTC")


_REGIONS: Final = frozenset(
    {"Africa", "America", "Antarctica", "Asia", "Atlantic", "Australia", "Europe", "Indian", "Pacific"}
)


def zone_of_country(code: str, at: datetime) -> str | None:
    """Return the time zone of a country (ISO 3166-1 alpha-2).

    Returns None unless all of the country's zones have the same UTC offset at *at*.
    """
    zone_names = [name for name in get_global("territory_zones").get(code.upper(), ()) if name in zones()]
    return (
        zone_names[0]
        if len({at.astimezone(ZoneInfo(name)).utcoffset() for name in zone_names}) == 1
        else None
    )


def write_day(day: date, style: Style, *, weekday: bool = False) -> str:
    """Format *day* as ``26 Nov 2026``, ``2026年11月26日`` or ``令和8年11月26日``, with optional weekday."""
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
    """Format the hour and minute of *local*, which must already be in the user's zone."""
    locale = locale_of(style.language)
    return str(format_time(local.time(), "short", locale=locale))


def zone_name(local: datetime) -> str:
    """Return the zone's abbreviation (``JST``), or its offset (``UTC+4``) if it has none."""
    name = local.tzname() or ""
    if name[:1].isalpha():
        return name
    minutes = int((local.utcoffset() or timedelta()).total_seconds()) // 60
    hours, rest = divmod(abs(minutes), 60)
    return f"UTC{'−' if minutes < 0 else '+'}{hours}" + (f":{rest:02d}" if rest else "")


def localised(instant: datetime, style: Style) -> datetime:
    """Convert an aware datetime to the user's zone, or to UTC if that zone is unknown."""
    try:
        return instant.astimezone(ZoneInfo(style.zone))
    except (KeyError, ValueError, OSError):
        return instant.astimezone(ZoneInfo("UTC"))


def write_instant(instant: datetime, style: Style, *, weekday: bool = False) -> tuple[str, str]:
    """Format an aware datetime as (date and time, zone): ``("26 Nov 2026, 18:30", "JST")``."""
    local = localised(instant, style)
    # The pattern is "{1}, {0}" in English and "{1} {0}" in Japanese, where a full-width bracket needs no
    # space after it.
    pattern = str(get_datetime_format("medium", locale_of(style.language))).replace("'", "")
    text = pattern.replace("{1}", write_day(local.date(), style, weekday=weekday)).replace("） ", "）")
    return text.replace("{0}", write_time(local, style)), zone_name(local)


@dataclass(frozen=True)
class Day(LazyMessage):
    """A date that is formatted in the language of the enclosing message."""

    day: date = date.min

    def render(self, language: str) -> str:
        return write_day(self.day, Style(language))


def on(day: date) -> Day:
    """Wrap *day* as a message parameter that is formatted in the reader's language."""
    return Day("%(day)s", day=day)
