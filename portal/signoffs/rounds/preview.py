"""What opening a vote would mean, before anybody presses the button. Reads only.

Staff sees the cost first: who votes and who does not, what each lacks, whose earlier approval stops
counting, what is fixed. The digests of all that go with the form, and `portal.signoffs.rounds.opening` opens only
what they stand for.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.i18n.dates import zone_of_country
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission, Role
from portal.drafting import service as drafting
from portal.identity import service as identity
from portal.members import service as members
from portal.signoffs import consents, tally
from portal.signoffs.dto import RollLine
from portal.signoffs.models import Decision, Round, RoundState, Signoff, Visibility
from portal.signoffs.quorum.evaluation import Voter, rule_sentence
from portal.signoffs.rounds import frame, readiness
from portal.signoffs.rounds.readiness import CheckResult, RollFacts, SealFacts
from portal.signoffs.rounds.roll import Rule, bound_rule, facts_now, roll_digest, roll_now


@dataclass(frozen=True)
class Terms:
    """How a vote is held: what the association chooses besides the rule. ``deadline`` is aware."""

    deadline: datetime
    visibility: Visibility = Visibility.nothing
    officers_needed: int = 1

    @property
    def digest(self) -> str:
        """Of the terms as JSON."""
        return digest_of(
            {
                "deadline": self.deadline.astimezone(UTC).isoformat(),
                "visibility": str(self.visibility),
                "officers_needed": self.officers_needed,
            }
        )


@dataclass(frozen=True)
class Seen:
    """The digests of what a vote would be opened on; ``frame`` without the salt that each freezing adds."""

    revision: str
    roll: str
    rule: str
    frame: str
    consents: str
    terms: str


@dataclass(frozen=True)
class Entitled:
    """A member that would be on the roll, with what it still lacks and what that means."""

    line: RollLine
    lacks: tuple[LazyMessage, ...]


@dataclass(frozen=True)
class Absent:
    """A member that was asked and does not vote: why, since when, and its own words if it gave any."""

    member_id: str
    names: Mapping[str, str]
    reading: str
    why: LazyMessage
    at: datetime
    reason: str | None


@dataclass(frozen=True)
class Earlier:
    """A member's latest approval in an earlier vote on the letter. It counts for nothing in a new one."""

    names: Mapping[str, str]
    reading: str
    round_number: int
    revision_number: int
    revision_id: str
    same_text: bool
    on_roll: bool


@dataclass(frozen=True)
class Outlook:
    """All of it. ``rule`` has members by id; ``zones``: the members' time zones, each with whose it is."""

    items: tuple[CheckResult, ...]
    rule: Mapping[str, Any]
    sentence: LazyMessage
    roll: tuple[Entitled, ...]
    absent: tuple[Absent, ...]
    earlier: tuple[Earlier, ...]
    zones: Mapping[str, tuple[Mapping[str, str], ...]]
    revision_id: str | None
    frame: Mapping[str, Any]
    seen: Seen

    @property
    def may_open(self) -> bool:
        return readiness.may_open(self.items)

    @property
    def lines(self) -> tuple[RollLine, ...]:
        return tuple(one.line for one in self.roll)

    @property
    def voters(self) -> tuple[Voter, ...]:
        return tally.voters(self.lines, {})


def outlook(
    session: Session, act: Actor, *, letter_id: str, rule: Rule, terms: Terms, seal: SealFacts | None = None
) -> Outlook:
    """What opening would mean now. Changes nothing. Raises `Invalid` for a bad rule."""
    require_permission(act, Permission.round_open)
    letter = drafting.letter(session, act, letter_id=letter_id)
    lines = roll_now(session, letter)
    bound = bound_rule(rule, lines)
    around = frame.frame_now(session, act, letter, lines)
    facts = facts_now(
        session, act, letter, lines, bound, terms.deadline, officers_needed=terms.officers_needed, seal=seal
    )
    return Outlook(
        items=readiness.check(facts),
        rule=bound,
        sentence=rule_sentence(bound, {line.member_id: line.names for line in lines}),
        roll=tuple(Entitled(line, _lacks(one)) for line, one in zip(lines, facts.roll, strict=True)),
        absent=_absent(session, letter.campaign_id),
        earlier=_earlier(session, letter, lines),
        zones=_zones(session, lines, terms.deadline),
        revision_id=letter.latest.id if letter.latest else None,
        frame=around,
        seen=seen_now(letter, lines, bound, around, terms),
    )


def seen_now(
    letter: drafting.LetterView,
    lines: tuple[RollLine, ...],
    rule: Mapping[str, Any],
    around: Mapping[str, Any],
    terms: Terms,
) -> Seen:
    """The digests of what a vote would be opened on."""
    return Seen(
        revision=letter.latest.digest if letter.latest else "",
        roll=roll_digest(lines),
        rule=digest_of(rule),
        frame=frame.unsalted_digest(around),
        consents=consents.consent_digest(consents.consent_texts()),
        terms=terms.digest,
    )


# --- who votes, and who does not ---------------------------------------------------------------------


def _lacks(facts: RollFacts) -> tuple[LazyMessage, ...]:
    """What a member on the roll lacks, each with what that means."""
    lacks = []
    if not facts.has_signatory:
        lacks.append(
            msg(
                "Nobody may sign for it yet. Until a signatory is verified it cannot answer, and counts as "
                "not having answered."
            )
        )
    if facts.submission is None:
        lacks.append(
            msg(
                "It has submitted no works list. It can do so until it signs; without one it can "
                "approve, and the letter lists none of its works."
            )
        )
    elif facts.submission == "returned":
        lacks.append(
            msg(
                "Its works list was returned. It can submit it again until it signs; otherwise it can "
                "approve, and the letter lists none of its works."
            )
        )
    return tuple(lacks)


_WHY = {
    "invited": msg("was asked and has not answered"),
    "declined": msg("declined to take part"),
    "left": msg("left the campaign"),
}


def _absent(session: Session, campaign_id: str) -> tuple[Absent, ...]:
    asked = [one for one in campaigns.participants(session, campaign_id) if one.state != "joined"]
    known = members.members(session, [one.member_id for one in asked])
    return tuple(
        sorted(
            (
                Absent(
                    one.member_id,
                    known[one.member_id].names,
                    known[one.member_id].reading,
                    _WHY[str(one.state)],
                    one.answered_at or one.invited_at,
                    one.reason,
                )
                for one in asked
            ),
            key=lambda one: one.reading,
        )
    )


# --- what it costs --------------------------------------------------------------------------------


def _earlier(session: Session, letter: drafting.LetterView, lines: Iterable[RollLine]) -> tuple[Earlier, ...]:
    """Who approved in an earlier vote on this letter, each with its latest approval, by name."""
    rows = session.execute(
        sa.select(Signoff.member_id, Signoff.decision, Round.number, Signoff.act)
        .join(Round, Signoff.round_id == Round.id)
        .where(Round.letter_id == letter.id, Round.state != RoundState.open)
        .order_by(Round.number, Signoff.sequence)
    ).tuples()
    last = {(member, number): (decision, act) for member, decision, number, act in rows}
    approvals = {
        member: (number, act["shown"]["revision"])
        for (member, number), (decision, act) in last.items()
        if decision in {Decision.approve, Decision.approve_with_reservation}
    }
    known, roll = members.members(session, approvals), {line.member_id for line in lines}
    found = []
    for member, (number, digest) in approvals.items():
        text = tally.text_of(session, letter.id, digest)
        same = letter.latest is not None and digest == letter.latest.digest
        found.append(
            Earlier(
                known[member].names, known[member].reading, number, text.number, text.id, same, member in roll
            )
        )
    return tuple(sorted(found, key=lambda one: one.reading))


def _zones(
    session: Session, lines: Iterable[RollLine], at: datetime
) -> dict[str, tuple[Mapping[str, str], ...]]:
    """In which time zones members read the deadline: as signatories chose, else as the country has it."""
    lines = tuple(lines)
    seats = members.live_seats_of(session, (line.member_id for line in lines), Role.signatory)
    people = identity.people(session, {seat.person_id for ones in seats.values() for seat in ones})
    found: dict[str, list[Mapping[str, str]]] = {}
    for line in lines:
        chosen = {people[seat.person_id].timezone for seat in seats.get(line.member_id, ())}
        for zone in sorted(
            {zone or zone_of_country(line.country, at) or "" for zone in chosen or {None}} - {""}
        ):
            found.setdefault(zone, []).append(line.names)
    return {zone: tuple(names) for zone, names in sorted(found.items())}
