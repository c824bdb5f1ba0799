"""What a merge of two entries of one company would do, as each room says it for its own tables. Values."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from portal.core.i18n.messages import Sentence


@dataclass(frozen=True)
class Moving:
    """*refusals*: why the two cannot be merged now; *moves*: what goes over; *stays*: what does not."""

    refusals: tuple[Sentence, ...] = ()
    moves: tuple[Sentence, ...] = ()
    stays: tuple[Sentence, ...] = ()


def together(parts: Iterable[Moving]) -> Moving:
    """What several rooms say, as one, in their order."""
    every = list(parts)
    return Moving(
        tuple(one for part in every for one in part.refusals),
        tuple(one for part in every for one in part.moves),
        tuple(one for part in every for one in part.stays),
    )
