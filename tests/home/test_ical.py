"""Who sees a deadline in the calendar feed, and what typed text cannot add to it."""

from datetime import UTC, datetime
from types import SimpleNamespace

import pytest
from icalendar import Calendar

from portal.campaigns.models import Participation
from portal.home import ical
from tests.support.app import client_of
from tests.support.rows import update

AT = datetime(2026, 12, 1, tzinfo=UTC)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("character", "replacement"),
    [*((end, "\n") for end in ("\r", "\r\n", "\x0b", "\x0c", "\x85", "\u2028")), ("\x00", ""), ("\x1b", "")],
)
def test_control_characters_cannot_inject_calendar_properties(app, character, replacement):
    text = f"Holidays{character}END:VEVENT{character}BEGIN:VEVENT"
    round_ = SimpleNamespace(id="r", subject={"en": text}, opened_at=AT, deadline=AT, reopenings=0)
    extension = SimpleNamespace(earlier=AT, later=AT, at=AT, reason=text)
    with app.test_request_context():
        feed = ical.serialize_calendar([ical.build_round_event(round_, [extension])])
    assert all(line.isprintable() for line in feed.split("\r\n"))
    (event,) = Calendar.from_ical(feed).walk("VEVENT")
    for name in ("summary", "description"):
        assert event[name].endswith(text.replace(character, replacement))


def test_a_calendar_without_events_still_has_a_component():
    (zone,) = Calendar.from_ical(ical.serialize_calendar([])).subcomponents
    assert (zone.name, zone.to_tz(lookup_tzid=False).utcoffset(AT).total_seconds()) == ("VTIMEZONE", 0)


def test_deadlines_of_demands_are_only_for_companies_that_take_part(app_and_letter):
    app, issued = app_and_letter
    joined, invited = issued.member(0), issued.member(5)
    update(Participation, Participation.member_id == invited.member_id, state="invited")
    feeds = [client_of(app, actor).get("/calendar.ics") for actor in (joined, invited)]
    assert [feed.status_code for feed in feeds] == [200, 200]
    assert [bool(Calendar.from_ical(feed.data).events) for feed in feeds] == [True, False]
