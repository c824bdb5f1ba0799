"""Match the passages of two versions of a text, including moved and reworded ones.

This keeps comments anchored and block ids stable across revisions.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import count, pairwise
from typing import Final

from rapidfuzz.distance import Indel

from portal.drafting.text.diff import split_tokens
from portal.drafting.text.document import Block, BlockKind, Document, Section

PassageLocation = tuple[str, str]
"""A (section id, block id) pair. A heading is ``("facts", "")`` and the subject is ``("", "")``."""

MIN_SIMILARITY: Final = 0.5
"""Minimum similarity (0 to 1) for two blocks in the same section to match."""
MIN_SIMILARITY_ACROSS_SECTIONS: Final = 0.7
"""Minimum similarity for two blocks in different sections to match."""


def match_blocks(old: Sequence[Section], new: Sequence[Section]) -> dict[PassageLocation, PassageLocation]:
    """Map the location of each block in *new* to its match in *old*, if any. Matches are one-to-one."""
    before, after = dict(_iter_blocks(old)), dict(_iter_blocks(new))
    matches: dict[PassageLocation, PassageLocation] = {}
    for same_section in (True, False):
        _match_equal(before, after, matches, same_section=same_section)
    scored = sorted(
        (-score, old_place, new_place)
        for new_place, block in after.items()
        for old_place, other in before.items()
        if (score := _score_similarity(other, block, same_section=old_place[0] == new_place[0]))
    )
    for _, old_place, new_place in scored:
        if old_place in before and new_place in after:
            matches[new_place] = old_place
            del before[old_place], after[new_place]
    return matches


def _iter_blocks(sections: Sequence[Section]) -> Iterator[tuple[PassageLocation, Block]]:
    return (((section.id, block.id), block) for section in sections for block in section.blocks)


def _match_equal(
    before: dict[PassageLocation, Block],
    after: dict[PassageLocation, Block],
    matches: dict[PassageLocation, PassageLocation],
    *,
    same_section: bool,
) -> None:
    """Pair blocks with identical text, in order, and remove them from *before* and *after*."""
    candidates: dict[tuple[str, str], list[PassageLocation]] = defaultdict(list)
    for place, block in before.items():
        candidates[place[0] if same_section else "", block.text].append(place)
    for place, block in list(after.items()):
        places = candidates[place[0] if same_section else "", block.text]
        if places:
            matches[place] = places.pop(0)
            del before[matches[place]], after[place]


def _score_similarity(old: Block, new: Block, *, same_section: bool) -> float:
    """Return the similarity of two blocks, with a bonus for the same section, or 0 below the threshold."""
    if old.kind is not new.kind:
        return 0.0
    least = MIN_SIMILARITY if same_section else MIN_SIMILARITY_ACROSS_SECTIONS
    ratio = Indel.normalized_similarity(_split_words(old.text), _split_words(new.text), score_cutoff=least)
    return ratio + 0.2 if ratio and same_section else ratio


@lru_cache(maxsize=4096)
def _split_words(text: str) -> tuple[str, ...]:
    return tuple(token for token in split_tokens(text) if not token.isspace())


def track_passage(place: PassageLocation, texts: Sequence[Sequence[Section]]) -> PassageLocation | None:
    """Follow a passage from the first of *texts* to the last. Return its location, or None if deleted."""
    for old, new in pairwise(texts):
        if not place[1]:
            if place[0] and all(section.id != place[0] for section in new):
                return None
            continue
        later = _map_old_to_new(tuple(old), tuple(new))
        if place not in later:
            return None
        place = later[place]
    return place


@lru_cache(maxsize=64)
def _map_old_to_new(
    old: tuple[Section, ...], new: tuple[Section, ...]
) -> Mapping[PassageLocation, PassageLocation]:
    """Map old block locations to new ones. Cached, as every comment on a revision needs the same map."""
    return {old_place: new_place for new_place, old_place in match_blocks(old, new).items()}


def preserve_block_ids(
    old: Document | None, new: Document, used: Collection[PassageLocation] = ()
) -> Document:
    """Return *new* with the ids of matching blocks in *old*, and never-used ids for all other blocks.

    *used* holds the locations of all earlier revisions. Matching uses the prevailing language; the others
    have the same structure.
    """
    if old is None or new.prevails not in old.sections:
        return new
    matches = match_blocks(old.sections[new.prevails], new.sections[new.prevails])
    used_places = {*used, *(place for place, _ in _iter_blocks(old.sections[new.prevails]))}
    names = [_assign_ids(section, matches, used_places) for section in new.sections[new.prevails]]
    sections = {
        language: tuple(_with_ids(section, ids) for section, ids in zip(translated, names, strict=True))
        for language, translated in new.sections.items()
    }
    return replace(new, sections=sections)


def _with_ids(section: Section, ids: Sequence[str]) -> Section:
    blocks = zip(section.blocks, ids, strict=True)
    return replace(section, blocks=tuple(replace(block, id=block_id) for block, block_id in blocks))


def _assign_ids(
    section: Section, matches: Mapping[PassageLocation, PassageLocation], used_places: set[PassageLocation]
) -> list[str]:
    """Return an id for each block of *section*, adding newly assigned ones to *used_places*."""
    result = []
    for block in section.blocks:
        old_place = matches.get((section.id, block.id))
        if old_place is not None and old_place[0] == section.id:
            name = old_place[1]
        else:
            letter = "d" if block.kind is BlockKind.demand else "p"
            name = next(f"{letter}{n}" for n in count(1) if (section.id, f"{letter}{n}") not in used_places)
            used_places.add((section.id, name))
        result.append(name)
    return result
