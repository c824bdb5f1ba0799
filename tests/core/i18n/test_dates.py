"""Days and times in the reader's way."""

from datetime import UTC, date, datetime

import pytest

from portal.core.i18n.dates import Style, on, write_day, write_instant, zones
from portal.core.i18n.messages import msg

DAY = date(2026, 11, 26)
AT = datetime(2026, 11, 26, 9, 30, tzinfo=UTC)


@pytest.mark.parametrize(
    ("style", "weekday", "written"),
    [
        (Style("en"), False, "26 Nov 2026"),
        (Style("en"), True, "Thu, 26 Nov 2026"),
        (Style("en", era=True), False, "26 Nov 2026"),  # eras are for Japanese only
        (Style("ja"), False, "2026年11月26日"),
        (Style("ja"), True, "2026年11月26日（木）"),
        (Style("ja", era=True), False, "令和8年11月26日"),
        (Style("ja", era=True), True, "令和8年11月26日（木）"),
        (Style("ja-JP", era=True), False, "令和8年11月26日"),
        (Style("fr"), False, "26 nov. 2026"),
        (Style("xx-none"), False, "26 Nov 2026"),
    ],
)
def test_days(style: Style, weekday: bool, written: str) -> None:
    assert write_day(DAY, style, weekday=weekday) == written


def test_a_day_before_the_calendar_is_written_by_the_western_year() -> None:
    assert write_day(date(1872, 12, 31), Style("ja", era=True)) == "1872年12月31日"


@pytest.mark.parametrize(
    ("at", "style", "written"),
    [
        (AT, Style("en"), ("26 Nov 2026, 18:30", "JST")),
        (AT, Style("ja"), ("2026年11月26日 18:30", "JST")),
        (AT, Style("ja", era=True), ("令和8年11月26日 18:30", "JST")),
        (AT, Style("en", "Europe/Brussels"), ("26 Nov 2026, 10:30", "CET")),
        (
            datetime(2026, 7, 1, 9, 30, tzinfo=UTC),
            Style("en", "Europe/Brussels"),
            ("1 Jul 2026, 11:30", "CEST"),
        ),
        (AT, Style("en", "Asia/Dubai"), ("26 Nov 2026, 13:30", "UTC+4")),
        (AT, Style("en", "Asia/Kathmandu"), ("26 Nov 2026, 15:15", "UTC+5:45")),
        (AT, Style("en", "America/Sao_Paulo"), ("26 Nov 2026, 06:30", "UTC−3")),
        (AT, Style("en", "America/Los_Angeles"), ("26 Nov 2026, 01:30", "PST")),
        (AT, Style("ja", "America/Los_Angeles", era=True), ("令和8年11月26日 1:30", "PST")),
        # the day, and with it the era, is that of the reader's zone
        (datetime(2019, 4, 30, 15, 0, tzinfo=UTC), Style("ja", era=True), ("令和元年5月1日 0:00", "JST")),
        (datetime(2019, 4, 30, 14, 59, tzinfo=UTC), Style("ja", era=True), ("平成31年4月30日 23:59", "JST")),
        (AT, Style("en", "Nowhere/AtAll"), ("26 Nov 2026, 09:30", "UTC")),
        (AT, Style("en", "../../etc/passwd"), ("26 Nov 2026, 09:30", "UTC")),
    ],
)
def test_times_have_their_zone(at: datetime, style: Style, written: tuple[str, str]) -> None:
    assert write_instant(at, style) == written


def test_with_its_weekday() -> None:
    assert write_instant(AT, Style("ja", era=True), weekday=True) == ("令和8年11月26日（木）18:30", "JST")
    assert write_instant(AT, Style("en"), weekday=True) == ("Thu, 26 Nov 2026, 18:30", "JST")


def test_a_day_in_a_sentence() -> None:
    sentence = msg("A demand is due on %(day)s, before the vote ends.", day=on(DAY))
    assert "26 Nov 2026" in sentence.render("en")
    assert "2026年11月26日" in sentence.render("ja")


def test_zones_are_places() -> None:
    assert {"Asia/Tokyo", "Europe/Brussels", "America/New_York", "UTC"} <= set(zones())
    assert not [one for one in zones() if one.startswith(("Etc/", "posix", "right", "SystemV"))]
