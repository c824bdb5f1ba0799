"""Who owns a work that several members list: what each says, what staff decided, what comes of it. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum
from fractions import Fraction
from typing import Any, Final, Self

from portal.works.fields.territories import WORLD
from portal.works.fields.work import Right, WorkRow


@dataclass(frozen=True, slots=True)
class Answer:
    """What a member says of a title that another lists too: that it is its own as well (``ours``), or not.

    ``share`` is a part of 1, None where it is not said; no ``rights`` or ``territories`` mean all of them.
    ``since`` and ``until`` are dates as in `portal.works.fields.work.WorkRow`.
    """

    ours: bool
    share: Fraction | None = None
    rights: tuple[Right, ...] = ()
    territories: tuple[str, ...] = ()
    since: str = ""
    until: str = ""

    @classmethod
    def of(cls, row: WorkRow) -> Self:
        """What the member's list says already."""
        return cls(
            ours=True,
            share=row.share,
            rights=row.rights,
            territories=row.territories,
            since=row.since,
            until=row.until,
        )

    def as_json(self) -> dict[str, Any]:
        """The answer as a JSON value; `from_json` gives it back."""
        return {
            "ours": self.ours,
            "share": None if self.share is None else str(self.share),
            "rights": [one.value for one in self.rights],
            "territories": list(self.territories),
            "since": self.since,
            "until": self.until,
        }

    @classmethod
    def from_json(cls, value: Mapping[str, Any]) -> Self:
        """The answer of `as_json`."""
        return cls(
            ours=value["ours"],
            share=None if value["share"] is None else Fraction(value["share"]),
            rights=tuple(Right(one) for one in value["rights"]),
            territories=tuple(value["territories"]),
            since=value["since"],
            until=value["until"],
        )


NOT_OURS: Final = Answer(ours=False)


@dataclass(frozen=True, slots=True)
class Ruling:
    """What staff decided: the ``owners``, ``among`` all who claimed the work then."""

    owners: frozenset[str]
    among: frozenset[str]


@dataclass(frozen=True, slots=True)
class Excess:
    """Where the shares given add up to more than 100 %: in each of these rights, in each of these places.

    ``territories`` is the whole world alone, or codes of countries.
    """

    rights: tuple[Right, ...]
    territories: tuple[str, ...]


class State(StrEnum):
    """How a work that several list stands. The last three are settled."""

    waits = "waits"
    excess = "excess"
    joint = "joint"
    single = "single"
    nobodys = "nobodys"


@dataclass(frozen=True, slots=True)
class Finding:
    """What comes of all that was said. ``owners`` are under whom the work is listed: none until settled."""

    state: State
    owners: frozenset[str] = frozenset()
    excess: tuple[Excess, ...] = ()
    ruled: bool = False

    @property
    def settled(self) -> bool:
        """Whether nobody has to say or decide anything."""
        return self.state not in {State.waits, State.excess}


def find(answers: Mapping[str, Answer | None], ruling: Ruling | None = None) -> Finding:
    """How a work stands whose listing members said *answers* (by member id; None: nothing yet).

    Whoever says that the work is not its own is asked no more and owns nothing, whatever staff decided. The
    ruling holds among those who claimed the work when it was made; somebody who came later was not heard.
    """
    claiming = frozenset(one for one, answer in answers.items() if answer is None or answer.ours)
    if ruling is not None and claiming <= ruling.among and (owners := ruling.owners & claiming):
        return Finding(_owned(owners), owners, ruled=True)
    if len(claiming) < 2:
        return Finding(_owned(claiming), claiming)
    given = [answer for one, answer in answers.items() if one in claiming and answer is not None]
    excess = too_much(given)
    if len(given) < len(claiming):
        return Finding(State.waits, excess=excess)
    return Finding(State.excess, excess=excess) if excess else Finding(State.joint, claiming)


def _owned(owners: frozenset[str]) -> State:
    return (State.nobodys, State.single)[len(owners)] if len(owners) < 2 else State.joint


# --- shares ---------------------------------------------------------------------------------------


def too_much(answers: Iterable[Answer], part: Answer | None = None) -> tuple[Excess, ...]:
    """For which rights and where the shares add up to more than 100 % at some time; exact.

    A share that is not said adds nothing. With *part*, which is one of the *answers*, only as far as that one
    adds to it.
    """
    given = [one for one in answers if one.ours and one.share is not None]
    everywhere = part is None or _reaches(part, WORLD)
    named = {code for one in given for code in one.territories}
    if part is not None and not everywhere:
        named &= set(part.territories)
    found: dict[tuple[str, ...], list[Right]] = {}
    for right in Right:
        having = [one for one in given if not one.rights or right in one.rights]
        if part is not None and part not in having:
            continue
        # Nobody can say "all but one country": what is too much for the rest of the world is so everywhere.
        places: tuple[str, ...] = (WORLD,) if everywhere and _beyond(having, WORLD, part) else ()
        places = places or tuple(code for code in sorted(named) if _beyond(having, code, part))
        if places:
            found.setdefault(places, []).append(right)
    return tuple(Excess(tuple(rights), places) for places, rights in found.items())


def _beyond(having: list[Answer], place: str, part: Answer | None) -> bool:
    """Whether the shares of those who have a right there exceed 1 on a day (on which *part* has it too).

    It is enough to look at the first days of all terms.
    """
    there = [one for one in having if _reaches(one, place)]
    return any(
        sum((one.share or 0 for one in there if _holds(one, first)), Fraction(0)) > 1
        for first in {one.since for one in there}
        if part is None or _holds(part, first)
    )


def _reaches(one: Answer, place: str) -> bool:
    return not one.territories or not {WORLD, place}.isdisjoint(one.territories)


def _holds(one: Answer, day: str) -> bool:
    """Dates may be years or months only; the last day of a term is then the last of its year or month."""
    return one.since <= day and (not one.until or day[: len(one.until)] <= one.until)


# --- what one of them gets to see -----------------------------------------------------------------


class MemberClaimStatus(StrEnum):
    """How a work stands for one member that lists it."""

    asked = "asked"
    waits = "waits"
    excess = "excess"
    joint = "joint"
    single = "single"
    given_up = "given_up"
    others = "others"


def seen_by(member_id: str, answers: Mapping[str, Answer | None], finding: Finding) -> MemberClaimStatus:
    """What a member is told: how its title stands.

    It is never told who else lists the title, how many, or what they said. That the shares are too much is
    said to those whose own part they exceed; for which rights and where, would tell what the others claim.
    """
    answer = answers[member_id]
    if answer is not None and not answer.ours:
        return MemberClaimStatus.given_up
    if finding.settled:
        return (
            MemberClaimStatus(finding.state.value)
            if member_id in finding.owners
            else MemberClaimStatus.others
        )
    if answer is None:
        return MemberClaimStatus.asked
    if finding.state is State.excess:
        said = [one for one in answers.values() if one is not None]
        if too_much(said, answer):
            return MemberClaimStatus.excess
    return MemberClaimStatus.waits
