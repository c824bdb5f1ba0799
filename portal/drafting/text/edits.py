"""Represent, apply and rebase the individual changes that proposals make to a letter's text.

A change affects one language. It replaces a range of characters, or inserts, removes or moves a block.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from portal.drafting.text import redline
from portal.drafting.text.alignment import PassageLocation, match_blocks
from portal.drafting.text.document import Block, BlockKind, Section
from portal.drafting.text.plain_text import ParsedText


class ChangeKind(StrEnum):
    """The type of a change."""

    reword = "reword"
    insert = "insert"
    remove = "remove"
    move = "move"


@dataclass(frozen=True)
class TextChange:
    """One change to a text.

    ``place`` is the affected passage or, for an insertion, the passage that the new block follows
    (``("facts", "")`` inserts at the start of the section). A rewording replaces characters ``start`` to
    ``end`` of the passage's source with ``text``. An insertion adds a block containing ``text``, as a demand
    if ``demand`` is true. A move puts the block after ``behind``.
    """

    kind: ChangeKind
    place: PassageLocation
    start: int = 0
    end: int = 0
    text: str = ""
    demand: bool = False
    behind: PassageLocation | None = None


class EditConflict(ValueError):
    """Two changes overlap, or a change refers to a passage that does not exist."""


def make_rewording(place: PassageLocation, old: str, new: str) -> TextChange:
    """Return the shortest single replacement that turns *old*, the source at *place*, into *new*."""
    shorter = min(len(old), len(new))
    start = next((n for n in range(shorter) if old[n] != new[n]), shorter)
    most = shorter - start
    tail = next((n for n in range(most) if old[-1 - n] != new[-1 - n]), most)
    return TextChange(ChangeKind.reword, place, start, len(old) - tail, new[start : len(new) - tail])


def get_passage_source(text: ParsedText, place: PassageLocation) -> str | None:
    """Return the source of the block, heading or subject at *place*, or None if it does not exist."""
    section_id, block_id = place
    if not section_id:
        return text.subject
    for section in text.sections:
        if section.id == section_id:
            if not block_id:
                return section.heading
            return next((block.text for block in section.blocks if block.id == block_id), None)
    return None


def apply_changes(text: ParsedText, changes: Sequence[TextChange]) -> ParsedText:
    """Apply *changes* to *text* and renumber the demands.

    All locations and offsets refer to the original *text*. Raises `EditConflict`.
    """
    places = {(section.id, block.id): block for section in text.sections for block in section.blocks}
    changes_by_place: dict[PassageLocation, list[TextChange]] = defaultdict(list)
    outgoing: set[PassageLocation] = set()
    for change in changes:
        if get_passage_source(text, change.place) is None:
            raise EditConflict(change.place)
        if change.kind is ChangeKind.reword:
            changes_by_place[change.place].append(change)
        elif change.kind is not ChangeKind.insert:
            if change.place in outgoing or change.place not in places:
                raise EditConflict(change.place)
            outgoing.add(change.place)
    texts = {
        place: _replace_ranges(get_passage_source(text, place) or "", rewordings)
        for place, rewordings in changes_by_place.items()
    }
    incoming: dict[PassageLocation, list[Block]] = defaultdict(list)
    for change in changes:
        if change.kind is ChangeKind.insert:
            kind = BlockKind.demand if change.demand else BlockKind.paragraph
            incoming[change.place].append(Block("", kind, change.text))
        elif change.kind is ChangeKind.move:
            if change.behind is None or get_passage_source(text, change.behind) is None:
                raise EditConflict(change.place)
            block = places[change.place]
            incoming[change.behind].append(replace(block, id="", text=texts.get(change.place, block.text)))
    sections = [
        replace(
            section,
            heading=texts.get((section.id, ""), section.heading),
            blocks=tuple(_rebuild_blocks(section, texts, incoming, outgoing)),
        )
        for section in text.sections
    ]
    return ParsedText(texts.get(("", ""), text.subject), _renumber_blocks(sections))


def _replace_ranges(source: str, changes: Sequence[TextChange]) -> str:
    """Replace each range in *source*. Insertions at the same offset keep their order."""
    result, end = "", 0
    for change in sorted(changes, key=lambda edit: (edit.start, edit.end)):
        if change.start < end or not change.start <= change.end <= len(source):
            raise EditConflict(change.place)
        result += source[end : change.start] + change.text
        end = change.end
    return result + source[end:]


def _rebuild_blocks(
    section: Section,
    texts: Mapping[PassageLocation, str],
    incoming: Mapping[PassageLocation, Sequence[Block]],
    outgoing: set[PassageLocation],
) -> Iterator[Block]:
    yield from incoming.get((section.id, ""), ())
    for block in section.blocks:
        place = (section.id, block.id)
        if place not in outgoing:
            yield replace(block, text=texts.get(place, block.text))
        yield from incoming.get(place, ())


def _renumber_blocks(sections: Sequence[Section]) -> tuple[Section, ...]:
    """Renumber the demands and assign an id to each block that has none."""
    number, result = 0, []
    for section in sections:
        used_ids = {block.id for block in section.blocks}
        blocks = []
        for original in section.blocks:
            block = original
            if block.kind is BlockKind.demand:
                number += 1
                block = replace(block, number=number)
            if not block.id:
                letter = "d" if block.kind is BlockKind.demand else "p"
                fresh_id = next(f"{letter}{n}" for n in range(1, 10_000) if f"{letter}{n}" not in used_ids)
                used_ids.add(fresh_id)
                block = replace(block, id=fresh_id)
            blocks.append(block)
        result.append(replace(section, blocks=tuple(blocks)))
    return tuple(result)


def rebase_change(change: TextChange, published: ParsedText, working: ParsedText) -> TextChange | None:
    """Translate *change* from the *published* text to the *working* copy, which was edited since.

    Return None if the affected words or block no longer exist; a user must then resolve the conflict.
    """
    rebased = {
        old_place: rebased
        for rebased, old_place in match_blocks(published.sections, working.sections).items()
    }

    def now(place: PassageLocation) -> PassageLocation | None:
        if place[1]:
            return rebased.get(place)
        return place if get_passage_source(working, place) is not None else None

    place = now(change.place)
    if place is None:
        return None
    if change.kind is ChangeKind.move:
        behind = now(change.behind) if change.behind is not None else None
        return None if behind is None else replace(change, place=place, behind=behind)
    if change.kind is ChangeKind.reword:
        old, new = get_passage_source(published, change.place) or "", get_passage_source(working, place) or ""
        moved = map_range(old, new, change.start, change.end)
        return None if moved is None else replace(change, place=place, start=moved[0], end=moved[1])
    return replace(change, place=place)


def map_range(old: str, new: str, start: int, end: int) -> tuple[int, int] | None:
    """Map the range *start* to *end* of *old* to *new*. Return None if the range itself was changed."""
    before = after = 0
    for piece in redline.diff_text(old, new):
        if piece.change is redline.DiffKind.same:
            if before <= start and end <= before + len(piece.text):
                return start - before + after, end - before + after
            before += len(piece.text)
            after += len(piece.text)
        elif piece.change is redline.DiffKind.removed:
            before += len(piece.text)
        else:
            after += len(piece.text)
    return (0, 0) if not old and not new and start == end == 0 else None
