"""Dates and times formatted for the user's locale, calendar and time zone."""

from datetime import UTC, date, datetime

import pytest

from portal.core.i18n.dates import DateStyle, format_day, format_instant, lazy_date, list_time_zones
from portal.core.i18n.messages import msg

DAY = date(2026, 11, 26)
AT = datetime(2026, 11, 26, 9, 30, tzinfo=UTC)


@pytest.mark.parametrize(
    ("style", "weekday", "expected"),
    [
        (DateStyle("en"), False, "26 Nov 2026"),
        (DateStyle("en"), True, "Thu, 26 Nov 2026"),
        (DateStyle("en", era=True), False, "26 Nov 2026"),  # eras are for Japanese only
        (DateStyle("ja"), False, "2026年11月26日"),
        (DateStyle("ja"), True, "2026年11月26日（木）"),
        (DateStyle("ja", era=True), False, "令和8年11月26日"),
        (DateStyle("ja", era=True), True, "令和8年11月26日（木）"),
        (DateStyle("ja-JP", era=True), False, "令和8年11月26日"),
        (DateStyle("fr"), False, "26 nov. 2026"),
        (DateStyle("xx-none"), False, "26 Nov 2026"),
    ],
)
def test_day_is_formatted_for_locale_and_era_setting(style: DateStyle, weekday: bool, expected: str) -> None:
    assert format_day(DAY, style, weekday=weekday) == expected


def test_day_before_gregorian_adoption_uses_western_year() -> None:
    assert format_day(date(1872, 12, 31), DateStyle("ja", era=True)) == "1872年12月31日"


@pytest.mark.parametrize(
    ("at", "style", "expected"),
    [
        (AT, DateStyle("en"), ("26 Nov 2026, 18:30", "JST")),
        (AT, DateStyle("ja"), ("2026年11月26日 18:30", "JST")),
        (AT, DateStyle("ja", era=True), ("令和8年11月26日 18:30", "JST")),
        (AT, DateStyle("en", "Europe/Brussels"), ("26 Nov 2026, 10:30", "CET")),
        (
            datetime(2026, 7, 1, 9, 30, tzinfo=UTC),
            DateStyle("en", "Europe/Brussels"),
            ("1 Jul 2026, 11:30", "CEST"),
        ),
        (AT, DateStyle("en", "Asia/Dubai"), ("26 Nov 2026, 13:30", "UTC+4")),
        (AT, DateStyle("en", "Asia/Kathmandu"), ("26 Nov 2026, 15:15", "UTC+5:45")),
        (AT, DateStyle("en", "America/Sao_Paulo"), ("26 Nov 2026, 06:30", "UTC−3")),
        (AT, DateStyle("en", "America/Los_Angeles"), ("26 Nov 2026, 01:30", "PST")),
        (AT, DateStyle("ja", "America/Los_Angeles", era=True), ("令和8年11月26日 1:30", "PST")),
        # The user's time zone determines the day, and therefore the era.
        (datetime(2019, 4, 30, 15, 0, tzinfo=UTC), DateStyle("ja", era=True), ("令和元年5月1日 0:00", "JST")),
        (
            datetime(2019, 4, 30, 14, 59, tzinfo=UTC),
            DateStyle("ja", era=True),
            ("平成31年4月30日 23:59", "JST"),
        ),
        (AT, DateStyle("en", "Nowhere/AtAll"), ("26 Nov 2026, 09:30", "UTC")),
        (AT, DateStyle("en", "../../etc/passwd"), ("26 Nov 2026, 09:30", "UTC")),
    ],
)
def test_instant_is_formatted_in_user_time_zone_with_abbreviation(
    at: datetime, style: DateStyle, expected: tuple[str, str]
) -> None:
    assert format_instant(at, style) == expected


def test_instant_can_be_formatted_with_weekday() -> None:
    assert format_instant(AT, DateStyle("ja", era=True), weekday=True) == (
        "令和8年11月26日（木）18:30",
        "JST",
    )
    assert format_instant(AT, DateStyle("en"), weekday=True) == ("Thu, 26 Nov 2026, 18:30", "JST")


def test_lazy_date_is_formatted_in_message_language() -> None:
    message = msg("A demand is due on %(day)s, before the vote ends.", day=lazy_date(DAY))
    assert "26 Nov 2026" in message.render("en")
    assert "2026年11月26日" in message.render("ja")


def test_time_zone_list_has_geographic_zones_and_no_legacy_names() -> None:
    assert {"Asia/Tokyo", "Europe/Brussels", "America/New_York", "UTC"} <= set(list_time_zones())
    assert not [zone for zone in list_time_zones() if zone.startswith(("Etc/", "posix", "right", "SystemV"))]
