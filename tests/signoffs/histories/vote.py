"""One vote as it must be seen: the answers, which of them count for a text that was corrected, and the rule."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from tests.signoffs.quorum.brute_force import brute

APPROVALS = {"approve", "approve_with_reservation"}


@dataclass(frozen=True)
class Said:
    """An answer: what is decided and, of an approval, what is allowed; ``words`` is the reason or objection."""

    decision: str
    naming: str | None = None
    listing: str | None = None
    corrections: bool | None = None
    words: str | None = None


@dataclass(frozen=True)
class Screen:
    """What a company had before it: the vote, the wording of the text, how many works its list has."""

    vote: int
    wording: str
    works: int


@dataclass
class Placed:
    """An answer as it was placed; ``reservation`` is where its objection has got to."""

    said: Said
    screen: Screen
    works: int
    at: datetime
    """When the company said it."""
    reservation: str | None = None
    heard: bool = False
    """Whether staff recorded it."""

    @property
    def voice(self) -> str | None:
        if self.said.decision == "approve_with_reservation":
            return "approve" if self.reservation == "lifted" else "reserve"
        return None if self.said.decision == "withdraw" else self.said.decision


@dataclass
class Correction:
    """An editorial correction that joined the vote, and who objected to it."""

    wording: str
    until: datetime
    objected: set[int] = field(default_factory=set)


@dataclass
class Voter:
    """A line of the roll, as `brute` reads it."""

    member_id: str
    category: str
    weight: int
    works: int


@dataclass
class Vote:
    """One round. ``roll``: each company's line as it was when the vote opened."""

    letter: int
    text: int
    wording: str
    rule: dict[str, Any]
    roll: dict[int, Voter]
    deadline: datetime
    officers: int
    shows: str
    state: str = "open"
    ended: datetime | None = None
    acts: dict[int, list[Placed]] = field(default_factory=dict)
    prepared: dict[int, tuple[int, Said, Screen]] = field(default_factory=dict)
    corrections: list[Correction] = field(default_factory=list)
    proposed: tuple[int, str] | None = None
    """Who of the staff has proposed which wording."""
    heard: dict[int, tuple[int, Said, Screen, datetime]] = field(default_factory=dict)
    """By company, who of the staff has entered which answer that waits for a second person."""
    countersigning: str | None = None
    signatures: set[int] = field(default_factory=set)
    frozen: bool = False
    left: set[int] = field(default_factory=set)
    """Who withdrew after the letter had its number."""

    def given(self) -> dict[int, Placed]:
        """One company, one voice: the last act of each, unless it was taken back."""
        return {who: acts[-1] for who, acts in self.acts.items() if acts and acts[-1].voice is not None}

    def since(self, placed: Placed) -> list[Correction]:
        """The corrections between the text that was answered and the one there is now."""
        wordings = [one.wording for one in self.corrections]
        if placed.screen.wording not in wordings:
            return self.corrections
        return self.corrections[len(wordings) - wordings[::-1].index(placed.screen.wording) :]

    def bearing(self, who: int, placed: Placed, now: datetime) -> str:
        """Whether an answer counts for the text as it is now, waits for the time to object, or is stale."""
        later, now = self.since(placed), self.ended or now
        if not later or placed.said.decision not in APPROVALS:
            return "counts"
        if not placed.said.corrections or any(who in one.objected for one in later):
            return "stale"
        return "waits" if any(now < one.until for one in later) else "counts"

    def standing(self, now: datetime) -> dict[int, Placed]:
        """The answers that count."""
        return {who: one for who, one in self.given().items() if self.bearing(who, one, now) == "counts"}

    def waits(self, now: datetime) -> bool:
        """Whether an approval waits for the time to object."""
        return any(self.bearing(who, one, now) == "waits" for who, one in self.given().items())

    def reached(self, now: datetime) -> bool:
        """The rule, counted by hand. A company's works are those that it has signed with."""
        standing = self.standing(now)
        roll = [
            Voter(
                one.member_id, one.category, one.weight, standing[who].works if who in standing else one.works
            )
            for who, one in self.roll.items()
        ]
        return brute(self.rule, roll, {self.roll[who].member_id: one.voice for who, one in standing.items()})

    def tally(self, now: datetime) -> dict[str, int]:
        """How many stand how; ``held`` only where there are any."""
        voices = [one.voice for one in self.standing(now).values()]
        held = voices.count("reserve") if self.rule["reservations"] == "hold" else 0
        found = {
            "roll": len(self.roll),
            "approved": voices.count("approve") + voices.count("reserve") - held,
            "declined": voices.count("decline"),
            "abstained": voices.count("abstain"),
            "unanswered": len(self.roll) - len(voices),
        }
        return {**found, "held": held} if held else found

    def signatories(self, now: datetime) -> dict[int, Said]:
        """Who stands under the letter, in its order, and what each allowed."""
        counts = {"approve"} if self.rule["reservations"] == "hold" else {"approve", "reserve"}
        return {who: one.said for who, one in sorted(self.standing(now).items()) if one.voice in counts}
