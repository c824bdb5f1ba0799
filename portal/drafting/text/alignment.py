"""Which passage of a newer text continues which of an older one, also moved or reworded. Pure.

By this comments follow their passage over revisions, and a paragraph keeps its id while others come and go.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import count, pairwise
from typing import Final

from rapidfuzz.distance import Indel

from portal.drafting.text.diff import tokens
from portal.drafting.text.document import Block, BlockKind, Document, Section

Place = tuple[str, str]
"""A section's id and the id of a block in it; a heading is ``("facts", "")``, the subject ``("", "")``."""

ALIKE: Final = 0.5
"""How much of two texts must be the same (0 to 1) for one to continue the other within its section."""
ALIKE_ELSEWHERE: Final = 0.7
"""The same where the passage would have moved to another section."""


def continued(old: Sequence[Section], new: Sequence[Section]) -> dict[Place, Place]:
    """For each block of *new* that continues one of *old*: which. Each is continued once at most."""
    before, after = dict(_blocks(old)), dict(_blocks(new))
    found: dict[Place, Place] = {}
    for same_section in (True, False):
        _match_equal(before, after, found, same_section=same_section)
    scored = sorted(
        (-score, there, here)
        for here, block in after.items()
        for there, other in before.items()
        if (score := _likeness(other, block, same_section=there[0] == here[0]))
    )
    for _, there, here in scored:
        if there in before and here in after:
            found[here] = there
            del before[there], after[here]
    return found


def _blocks(sections: Sequence[Section]) -> Iterator[tuple[Place, Block]]:
    return (((section.id, block.id), block) for section in sections for block in section.blocks)


def _match_equal(
    before: dict[Place, Block], after: dict[Place, Block], found: dict[Place, Place], *, same_section: bool
) -> None:
    """Take out blocks of the same words, in their order."""
    waiting: dict[tuple[str, str], list[Place]] = defaultdict(list)
    for place, block in before.items():
        waiting[place[0] if same_section else "", block.text].append(place)
    for place, block in list(after.items()):
        places = waiting[place[0] if same_section else "", block.text]
        if places:
            found[place] = places.pop(0)
            del before[found[place]], after[place]


def _likeness(old: Block, new: Block, *, same_section: bool) -> float:
    """How alike two blocks are, with a little more for the same section; 0 where too little."""
    if old.kind is not new.kind:
        return 0.0
    least = ALIKE if same_section else ALIKE_ELSEWHERE
    ratio = Indel.normalized_similarity(_words(old.text), _words(new.text), score_cutoff=least)
    return ratio + 0.2 if ratio and same_section else ratio


@lru_cache(maxsize=4096)
def _words(text: str) -> tuple[str, ...]:
    return tuple(token for token in tokens(text) if not token.isspace())


def followed(place: Place, texts: Sequence[Sequence[Section]]) -> Place | None:
    """Where the passage at *place* of the first of *texts* stands in the last; None once it is gone."""
    for old, new in pairwise(texts):
        if not place[1]:
            if place[0] and all(section.id != place[0] for section in new):
                return None
            continue
        later = _later(tuple(old), tuple(new))
        if place not in later:
            return None
        place = later[place]
    return place


@lru_cache(maxsize=64)
def _later(old: tuple[Section, ...], new: tuple[Section, ...]) -> Mapping[Place, Place]:
    """Where each block of *old* goes on in *new*. Kept: every comment on a revision asks for the same."""
    return {there: here for here, there in continued(old, new).items()}


def keep_ids(old: Document | None, new: Document, used: Collection[Place] = ()) -> Document:
    """*new* with the ids of *old* for the blocks that continue one; others get ids that were never used.

    *used* are the places of all earlier revisions. The language that prevails decides; the others have the
    same structure.
    """
    if old is None or new.prevails not in old.sections:
        return new
    kept = continued(old.sections[new.prevails], new.sections[new.prevails])
    taken = {*used, *(place for place, _ in _blocks(old.sections[new.prevails]))}
    names = [_named(section, kept, taken) for section in new.sections[new.prevails]]
    sections = {
        language: tuple(_with_ids(section, ids) for section, ids in zip(some, names, strict=True))
        for language, some in new.sections.items()
    }
    return replace(new, sections=sections)


def _with_ids(section: Section, ids: Sequence[str]) -> Section:
    blocks = zip(section.blocks, ids, strict=True)
    return replace(section, blocks=tuple(replace(block, id=one) for block, one in blocks))


def _named(section: Section, kept: Mapping[Place, Place], taken: set[Place]) -> list[str]:
    """The ids of a section's blocks."""
    result = []
    for block in section.blocks:
        there = kept.get((section.id, block.id))
        if there is not None and there[0] == section.id:
            name = there[1]
        else:
            letter = "d" if block.kind is BlockKind.demand else "p"
            name = next(f"{letter}{n}" for n in count(1) if (section.id, f"{letter}{n}") not in taken)
            taken.add((section.id, name))
        result.append(name)
    return result
