"""Which answers count for a text that was corrected while it was voted on (DESIGN §3.2). Pure.

An approval is of the text that was on the screen. Where the text was corrected since, it counts for the
corrected one only if it allowed corrections, nobody of the company objected, and the time to object to every
correction since is over. A decline or an abstention binds nobody to a text: it stands until the member
answers anew, so that nobody gets rid of a refusal by mending a comma.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum


class AnswerValidity(StrEnum):
    """How an answer stands to the text as it is now."""

    counts = "counts"
    waits = "waits"
    """It counts once the time to object is over."""
    stale = "stale"
    """Kept and shown, not counted; the member is asked anew."""


@dataclass(frozen=True)
class AmendmentView:
    """One editorial correction of the text that is voted on, with the digests before and after it.

    ``object_until``: from then on approvals that allowed corrections count for the corrected text.
    ``reason`` is staff's; ``revision_id`` is the corrected text, ``before_id`` the one it corrects.
    """

    id: str
    number: int
    before_id: str
    before_digest: str
    revision_id: str
    digest: str
    reason: str
    at: datetime
    object_until: datetime


@dataclass(frozen=True)
class Answer:
    """What matters of an answer here: the digest of the text it was given to, and what it allowed.

    ``corrections``: None for a decline or an abstention. ``objected``: ids of amendments.
    """

    text: str
    corrections: bool | None
    objected: Container[str] = ()


def since(text: str, amendments: Sequence[AmendmentView]) -> tuple[AmendmentView, ...]:
    """The corrections that lie between *text* (a digest) and the text as it is now, oldest first.

    A correction that was taken back by the next one leaves the text that was signed: none lies between.
    """
    for place in range(len(amendments), 0, -1):
        if amendments[place - 1].digest == text:
            return tuple(amendments[place:])
    return tuple(amendments)


def bearing(answer: Answer, amendments: Sequence[AmendmentView], at: datetime) -> AnswerValidity:
    """How *answer* stands at this time to the text that *amendments* (oldest first) made of the first one."""
    later = since(answer.text, amendments)
    if not later or answer.corrections is None:
        return AnswerValidity.counts
    if not answer.corrections or any(one.id in answer.objected for one in later):
        return AnswerValidity.stale
    return AnswerValidity.waits if any(at < one.object_until for one in later) else AnswerValidity.counts


def course(
    acts: Iterable[tuple[datetime, str, Answer | None]], amendments: Sequence[AmendmentView], until: datetime
) -> tuple[tuple[datetime, int], ...]:
    """How many approvals counted from when on: after each act, each correction and the time to object.

    *acts*: when, the member's id, and its answer if that is an approval; in any order. Nothing after *until*
    is told.
    """
    given: dict[str, Answer | None] = {}
    counting: set[str] = set()
    turns = [(at, "", None) for one in amendments for at in (one.at, one.object_until) if at <= until]
    points = []
    for at, member, answer in sorted([*acts, *turns], key=lambda one: one[0]):
        made = [one for one in amendments if one.at <= at]
        if member:
            given[member] = answer
        for one in [member] if member else given:
            known = given[one]
            counting.discard(one)
            if known is not None and bearing(known, made, at) is AnswerValidity.counts:
                counting.add(one)
        points.append((at, len(counting)))
    return tuple(points)
