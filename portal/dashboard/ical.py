"""The iCalendar feed of deadlines (RFC 5545)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from datetime import timedelta

from flask_babel import gettext
from icalendar import Calendar, Event, vDuration
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.correspondence import service as correspondence
from portal.signoffs import service as signoffs
from portal.signoffs.service import Extension, RoundView
from portal.web.context import language
from portal.web.jinja.filters import in_language, plain


def deadlines(session: Session, act: Actor) -> str:
    """Return the actor's calendar: when open rounds close, and when the demands of its letters are due."""
    events: list[Sequence[str]] = []
    for campaign in campaigns.list_for(session, act):
        rounds = signoffs.rounds_of_campaign(session, act, campaign_id=campaign.id)
        extensions = signoffs.extensions(session, [round_.id for round_ in rounds])
        events += [
            event(round_, extensions.get(round_.id, ())) for round_ in rounds if round_.state == "open"
        ]
        if act.is_staff or campaigns.has_joined(session, campaign.id, act.member_id):
            events += _build_demand_events(session, act, campaign.id)
    return written(events)


def _build_demand_events(session: Session, act: Actor, campaign_id: str) -> Iterator[tuple[str, ...]]:
    """Yield all-day events for the demands of letters in force.

    A demand's text is omitted, because third parties host calendars.
    """
    overview = correspondence.correspondence(session, act, campaign_id=campaign_id, today=act.at.date())
    for letter in overview.issues:
        issue = letter.issue
        for demand in (status.demand for status in letter.demands):
            if demand.deadline and issue.stands:
                yield _to_content_lines(
                    uid=f"{issue.id}-{demand.number}@rensho",
                    dtstamp=issue.reserved_at,
                    dtstart=demand.deadline,
                    summary=gettext(
                        "%(reference)s: demand %(n)s is due", reference=issue.reference, n=demand.number
                    ),
                    transp="TRANSPARENT",
                )


def event(round_: RoundView, moved: Sequence[Extension]) -> tuple[str, ...]:
    """Return the event for an open round's deadline, as unfolded content lines.

    Each extension in *moved* raises the sequence number, which makes calendar applications move the event.
    """
    history = [
        gettext(
            "Moved from %(earlier)s to %(later)s: %(reason)s",
            earlier=plain(extension.earlier),
            later=plain(extension.later),
            reason=extension.reason,
        )
        for extension in moved
    ]
    return _to_content_lines(
        uid=f"{round_.id}@rensho",
        dtstamp=moved[-1].at if moved else round_.opened_at,
        sequence=len(moved),
        dtstart=round_.deadline,
        summary=f"{gettext('Sign-off closes')}: {in_language(round_.subject, language()) or ''}",
        description="\n".join(history) or None,
    )


def written(events: Iterable[Sequence[str]]) -> str:
    """Return the text of a calendar file with these events."""
    calendar = Calendar()
    calendar.add("version", "2.0")
    calendar.add("prodid", "-//Rensho//EN")
    calendar.add("name", "Rensho")  # RFC 7986, like the refresh interval.
    calendar.add("x-wr-calname", "Rensho")
    calendar.add("refresh-interval", vDuration(timedelta(hours=1)), parameters={"VALUE": "DURATION"})
    for lines in events:
        calendar.add_component(Event.from_ical("\r\n".join(lines)))
    return calendar.to_ical(sorted=False).decode()


def _to_content_lines(**properties: object) -> tuple[str, ...]:
    component = Event()
    for name, value in properties.items():
        if value is not None:
            component.add(name, value)
    return tuple(str(line) for line in component.content_lines(sorted=False) if line)
