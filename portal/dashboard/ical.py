"""Deadlines as events of a calendar program (RFC 5545)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from flask_babel import gettext
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.correspondence import service as correspondence
from portal.signoffs import service as signoffs
from portal.signoffs.service import Extension, RoundView
from portal.web.context import language
from portal.web.jinja.filters import in_language, plain

_STAMP = "%Y%m%dT%H%M%SZ"


def deadlines(session: Session, act: Actor) -> str:
    """The calendar of a seat: when its open rounds end, and when the demands of its letters are due."""
    events: list[Sequence[str]] = []
    for campaign in campaigns.list_for(session, act):
        rounds = signoffs.rounds_of_campaign(session, act, campaign_id=campaign.id)
        moved = signoffs.extensions(session, [one.id for one in rounds])
        events += [event(one, moved.get(one.id, ())) for one in rounds if one.state == "open"]
        if act.is_staff or campaigns.has_joined(session, campaign.id, act.member_id):
            events += _demands(session, act, campaign.id)
    return written(events)


def _demands(session: Session, act: Actor, campaign_id: str) -> Iterator[tuple[str, ...]]:
    """Whole days, of letters that stand. Without the demand's words: calendars are kept by others."""
    for one in correspondence.correspondence(
        session, act, campaign_id=campaign_id, today=act.at.date()
    ).issues:
        issue = one.issue
        for demand in (each.demand for each in one.demands):
            if demand.deadline and issue.stands:
                said = gettext(
                    "%(reference)s: demand %(n)s is due", reference=issue.reference, n=demand.number
                )
                yield (
                    "BEGIN:VEVENT",
                    f"UID:{issue.id}-{demand.number}@rensho",
                    f"DTSTAMP:{issue.reserved_at:{_STAMP}}",
                    f"DTSTART;VALUE=DATE:{demand.deadline:%Y%m%d}",
                    f"SUMMARY:{_text(said)}",
                    "TRANSP:TRANSPARENT",
                    "END:VEVENT",
                )


def event(round_: RoundView, moved: Sequence[Extension]) -> tuple[str, ...]:
    """The end of an open round. A later deadline raises the sequence: calendar programs move the event."""
    changed = moved[-1].at if moved else round_.opened_at
    lines = [
        "BEGIN:VEVENT",
        f"UID:{round_.id}@rensho",
        f"DTSTAMP:{changed:{_STAMP}}",
        f"SEQUENCE:{len(moved)}",
        f"DTSTART:{round_.deadline:{_STAMP}}",
        f"SUMMARY:{gettext('Sign-off closes')}: {_text(in_language(round_.subject, language()) or '')}",
    ]
    if moved:
        said = [
            gettext(
                "Moved from %(earlier)s to %(later)s: %(reason)s",
                earlier=plain(one.earlier),
                later=plain(one.later),
                reason=one.reason,
            )
            for one in moved
        ]
        lines.append(f"DESCRIPTION:{_text(chr(10).join(said))}")
    return (*lines, "END:VEVENT")


def written(events: Iterable[Sequence[str]]) -> str:
    """The calendar with these events, as a file."""
    lines = ["BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//Rensho//EN"]
    lines += ["NAME:Rensho", "X-WR-CALNAME:Rensho", "REFRESH-INTERVAL;VALUE=DURATION:PT1H"]  # RFC 7986
    for one in events:
        lines += one
    return "\r\n".join(_folded(line) for line in [*lines, "END:VCALENDAR"]) + "\r\n"


def _text(text: str) -> str:
    """RFC 5545 §3.3.11: what separates values is marked."""
    for mark in "\\;,":
        text = text.replace(mark, f"\\{mark}")
    return text.replace("\r\n", "\n").replace("\n", "\\n")


def _folded(line: str) -> str:
    """RFC 5545 §3.1: at most 75 octets a line, continued after a space."""
    parts, current = [], ""
    for char in line:
        if len((current + char).encode()) > 74:
            parts.append(current)
            current = ""
        current += char
    return "\r\n ".join([*parts, current])
