"""Who reads what is written about a draft. Pure.

The participants are competitors: whatever a member writes is for the secretariat, unless it is written for
the participants, the campaign allows that, staff let it through, and counsel has nothing against it.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg


class Audience(StrEnum):
    """For whom something is written."""

    staff = "staff"
    participants = "participants"


class SharedWhen(StrEnum):
    """When a campaign's participants read what another of them wrote for them."""

    nobody = "nobody"
    moderated = "moderated"
    at_once = "at_once"


class Sharing(StrEnum):
    """Whether participants read it: not asked for, waiting for staff, yes, kept to the secretariat."""

    staff = "staff"
    waiting = "waiting"
    shared = "shared"
    kept = "kept"


SHARING: Final = {
    Sharing.staff: frozenset[Sharing](),
    Sharing.waiting: frozenset({Sharing.shared, Sharing.kept}),
    Sharing.shared: frozenset({Sharing.kept}),
    Sharing.kept: frozenset({Sharing.shared}),
}
"""What was written for the secretariat is never shown to others, whatever staff do."""


@dataclass(frozen=True)
class Written:
    """What the rule must know of a comment or proposal.

    ``answers`` is the id of what it answers, ``member_id`` whose it is (None: the association's), ``held``
    whether it waits for counsel.
    """

    id: str
    answers: str | None
    member_id: str | None
    sharing: Sharing
    held: bool


def at_first(audience: Audience, when: SharedWhen, *, by_staff: bool) -> Sharing:
    """How something new is shared. Raises `ValidationError` where members may not write to each other."""
    if audience is Audience.staff:
        return Sharing.staff
    if by_staff or when is SharedWhen.at_once:
        return Sharing.shared
    if when is SharedWhen.moderated:
        return Sharing.waiting
    raise ValidationError(
        [FieldError("audience", msg("In this campaign only the secretariat reads what members write."))]
    )


def readable(written: Iterable[Written], reader: str, when: SharedWhen) -> frozenset[str]:
    """The ids of what the member *reader* may read of *written*.

    An answer is read by nobody who may not read what it answers; one's own is always read.
    """
    known = {one.id: one for one in written}

    def may(one: Written) -> bool:
        while one.member_id != reader:
            if one.sharing is not Sharing.shared or one.held:
                return False
            if when is SharedWhen.nobody and (one.member_id is not None or one.answers is None):
                return False
            if one.answers is None:
                return True
            one = known[one.answers]
        return True

    return frozenset(key for key, one in known.items() if may(one))
