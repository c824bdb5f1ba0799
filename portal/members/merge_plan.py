"""What a merge of two entries of one company would do, as each room says it for its own tables. Values."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from portal.core.i18n.messages import LazyMessage


@dataclass(frozen=True)
class MergePlan:
    """*refusals*: why the two cannot be merged now; *moves*: what goes over; *stays*: what does not."""

    refusals: tuple[LazyMessage, ...] = ()
    moves: tuple[LazyMessage, ...] = ()
    stays: tuple[LazyMessage, ...] = ()


def together(parts: Iterable[MergePlan]) -> MergePlan:
    """What several rooms say, as one, in their order."""
    every = list(parts)
    return MergePlan(
        tuple(one for part in every for one in part.refusals),
        tuple(one for part in every for one in part.moves),
        tuple(one for part in every for one in part.stays),
    )
