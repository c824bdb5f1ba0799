"""Rules that decide who owns a work listed by several members, from answers and staff rulings."""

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
    """A member's answer about a work that another member also lists. ``ours`` means it claims it.

    ``share`` is a fraction of 1, or None if unspecified. Empty ``rights`` or ``territories`` mean all.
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
        """Build the answer implied by the member's list entry."""
        return cls(
            ours=True,
            share=row.share,
            rights=row.rights,
            territories=row.territories,
            since=row.since,
            until=row.until,
        )

    def as_json(self) -> dict[str, Any]:
        """Serialize the answer. `from_json` is the inverse."""
        return {
            "ours": self.ours,
            "share": None if self.share is None else str(self.share),
            "rights": [right.value for right in self.rights],
            "territories": list(self.territories),
            "since": self.since,
            "until": self.until,
        }

    @classmethod
    def from_json(cls, value: Mapping[str, Any]) -> Self:
        """Deserialize the output of `as_json`."""
        return cls(
            ours=value["ours"],
            share=None if value["share"] is None else Fraction(value["share"]),
            rights=tuple(Right(right) for right in value["rights"]),
            territories=tuple(value["territories"]),
            since=value["since"],
            until=value["until"],
        )


NOT_OURS: Final = Answer(ours=False)


@dataclass(frozen=True, slots=True)
class Ruling:
    """A staff decision: the ``owners``, chosen ``among`` the members claiming the work at the time."""

    owners: frozenset[str]
    among: frozenset[str]


@dataclass(frozen=True, slots=True)
class Excess:
    """Rights and territories in every combination of which the declared shares exceed 100%.

    ``territories`` holds either country codes or only the code for the whole world.
    """

    rights: tuple[Right, ...]
    territories: tuple[str, ...]


class State(StrEnum):
    """The state of a work that several members list. The last three states are settled."""

    waits = "waits"
    excess = "excess"
    joint = "joint"
    single = "single"
    nobodys = "nobodys"


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of all answers and rulings.

    ``owners`` are the members under which the work is listed. It is empty until the claim is settled.
    """

    state: State
    owners: frozenset[str] = frozenset()
    excess: tuple[Excess, ...] = ()
    ruled: bool = False

    @property
    def settled(self) -> bool:
        """Whether no further answer or ruling is needed."""
        return self.state not in {State.waits, State.excess}


def find(answers: Mapping[str, Answer | None], ruling: Ruling | None = None) -> Finding:
    """Resolve a claim from the *answers* of the members that list the work, and any staff *ruling*.

    *answers* is keyed by member ID, with None for no answer yet. A member that disclaims the work is not
    asked again and owns nothing, whatever staff decided. A ruling applies only if every current claimant was
    among the claimants when it was made, since a later one has not been heard.
    """
    claiming = frozenset(member_id for member_id, answer in answers.items() if answer is None or answer.ours)
    if ruling is not None and claiming <= ruling.among and (owners := ruling.owners & claiming):
        return Finding(_owned(owners), owners, ruled=True)
    if len(claiming) < 2:
        return Finding(_owned(claiming), claiming)
    claimant_answers = [
        answer for member_id, answer in answers.items() if member_id in claiming and answer is not None
    ]
    excess = too_much(claimant_answers)
    if len(claimant_answers) < len(claiming):
        return Finding(State.waits, excess=excess)
    return Finding(State.excess, excess=excess) if excess else Finding(State.joint, claiming)


def _owned(owners: frozenset[str]) -> State:
    return (State.nobodys, State.single)[len(owners)] if len(owners) < 2 else State.joint


# --- Shares ---


def too_much(answers: Iterable[Answer], part: Answer | None = None) -> tuple[Excess, ...]:
    """Return the rights and territories whose shares exceed 100% at any time, in exact arithmetic.

    An unspecified share counts as zero. If *part* (one of *answers*) is given, return only the excesses to
    which it contributes.
    """
    with_shares = [answer for answer in answers if answer.ours and answer.share is not None]
    everywhere = part is None or _reaches(part, WORLD)
    named = {code for answer in with_shares for code in answer.territories}
    if part is not None and not everywhere:
        named &= set(part.territories)
    rights_by_places: dict[tuple[str, ...], list[Right]] = {}
    for right in Right:
        holders = [answer for answer in with_shares if not answer.rights or right in answer.rights]
        if part is not None and part not in holders:
            continue
        # "All but one country" cannot be expressed, so an excess in the rest of the world is an excess
        # everywhere.
        places: tuple[str, ...] = (WORLD,) if everywhere and _beyond(holders, WORLD, part) else ()
        places = places or tuple(code for code in sorted(named) if _beyond(holders, code, part))
        if places:
            rights_by_places.setdefault(places, []).append(right)
    return tuple(Excess(tuple(rights), places) for places, rights in rights_by_places.items())


def _beyond(holders: list[Answer], territory: str, part: Answer | None) -> bool:
    """Return True if the shares in a territory exceed 1 on any day (within *part*'s term, if given).

    It is sufficient to check the first day of each term.
    """
    applicable = [answer for answer in holders if _reaches(answer, territory)]
    return any(
        sum((answer.share or 0 for answer in applicable if _holds(answer, first)), Fraction(0)) > 1
        for first in {answer.since for answer in applicable}
        if part is None or _holds(part, first)
    )


def _reaches(answer: Answer, territory: str) -> bool:
    return not answer.territories or not {WORLD, territory}.isdisjoint(answer.territories)


def _holds(answer: Answer, day: str) -> bool:
    """Return True if the term includes *day*. A partial end date runs to the end of its year or month."""
    return answer.since <= day and (not answer.until or day[: len(answer.until)] <= answer.until)


# --- What a member sees ---


class MemberClaimStatus(StrEnum):
    """The state of a claim as shown to one member that lists the work."""

    asked = "asked"
    waits = "waits"
    excess = "excess"
    joint = "joint"
    single = "single"
    given_up = "given_up"
    others = "others"


def seen_by(member_id: str, answers: Mapping[str, Answer | None], finding: Finding) -> MemberClaimStatus:
    """Return the status of a claim as one member may see it.

    A member never learns who else lists the work, how many do, or what they answered. An excess is reported
    only to members that contribute to it, and without the rights and territories, which would reveal the
    other claims.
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
        answered = [other for other in answers.values() if other is not None]
        if too_much(answered, answer):
            return MemberClaimStatus.excess
    return MemberClaimStatus.waits
