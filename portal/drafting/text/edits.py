"""Changes to a letter's text, each for itself: what a proposal asks for, and what accepting it does. Pure.

A change is about one language of one text: characters that become others, a block that comes, goes or moves.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from portal.drafting.text import redline
from portal.drafting.text.alignment import Place, continued
from portal.drafting.text.document import Block, BlockKind, Section
from portal.drafting.text.plain_text import ParsedText


class ChangeKind(StrEnum):
    """What a change does."""

    reword = "reword"
    insert = "insert"
    remove = "remove"
    move = "move"


@dataclass(frozen=True)
class Change:
    """One change of a text.

    ``place`` is the passage it is about; of an insertion the one it comes behind (``("facts", "")``: first in
    the section). ``start`` and ``end`` are characters of the passage's source that ``text`` takes the place
    of; of an insertion ``text`` is the new block's, a demand with ``demand``. A move goes ``behind`` a place.
    """

    kind: ChangeKind
    place: Place
    start: int = 0
    end: int = 0
    text: str = ""
    demand: bool = False
    behind: Place | None = None


class Clash(ValueError):  # noqa: N818 - the outcome, not a fault
    """Two changes of the same characters, or one of a passage that is not there."""


def reworded(place: Place, old: str, new: str) -> Change:
    """The change that makes *old*, the source at *place*, into *new*; it is as short as it can be."""
    shorter = min(len(old), len(new))
    start = next((n for n in range(shorter) if old[n] != new[n]), shorter)
    most = shorter - start
    tail = next((n for n in range(most) if old[-1 - n] != new[-1 - n]), most)
    return Change(ChangeKind.reword, place, start, len(old) - tail, new[start : len(new) - tail])


def source_at(text: ParsedText, place: Place) -> str | None:
    """The source of the passage at *place*: a block, a heading, the subject; None where there is none."""
    section_id, block_id = place
    if not section_id:
        return text.subject
    for section in text.sections:
        if section.id == section_id:
            if not block_id:
                return section.heading
            return next((block.text for block in section.blocks if block.id == block_id), None)
    return None


def applied(text: ParsedText, changes: Sequence[Change]) -> ParsedText:
    """*text* after all *changes*, which all speak of *text* as it is given. Demands are numbered anew.

    Raises `Clash`.
    """
    places = {(section.id, block.id): block for section in text.sections for block in section.blocks}
    words: dict[Place, list[Change]] = defaultdict(list)
    going: set[Place] = set()
    for change in changes:
        if source_at(text, change.place) is None:
            raise Clash(change.place)
        if change.kind is ChangeKind.reword:
            words[change.place].append(change)
        elif change.kind is not ChangeKind.insert:
            if change.place in going or change.place not in places:
                raise Clash(change.place)
            going.add(change.place)
    texts = {place: _replaced(source_at(text, place) or "", some) for place, some in words.items()}
    coming: dict[Place, list[Block]] = defaultdict(list)
    for change in changes:
        if change.kind is ChangeKind.insert:
            kind = BlockKind.demand if change.demand else BlockKind.paragraph
            coming[change.place].append(Block("", kind, change.text))
        elif change.kind is ChangeKind.move:
            if change.behind is None or source_at(text, change.behind) is None:
                raise Clash(change.place)
            block = places[change.place]
            coming[change.behind].append(replace(block, id="", text=texts.get(change.place, block.text)))
    sections = [
        replace(
            section,
            heading=texts.get((section.id, ""), section.heading),
            blocks=tuple(_blocks(section, texts, coming, going)),
        )
        for section in text.sections
    ]
    return ParsedText(texts.get(("", ""), text.subject), _numbered(sections))


def _replaced(source: str, changes: Sequence[Change]) -> str:
    """The source with every range replaced; insertions at one place keep their order."""
    result, end = "", 0
    for change in sorted(changes, key=lambda one: (one.start, one.end)):
        if change.start < end or not change.start <= change.end <= len(source):
            raise Clash(change.place)
        result += source[end : change.start] + change.text
        end = change.end
    return result + source[end:]


def _blocks(
    section: Section, texts: Mapping[Place, str], coming: Mapping[Place, Sequence[Block]], going: set[Place]
) -> Iterator[Block]:
    yield from coming.get((section.id, ""), ())
    for block in section.blocks:
        place = (section.id, block.id)
        if place not in going:
            yield replace(block, text=texts.get(place, block.text))
        yield from coming.get(place, ())


def _numbered(sections: Sequence[Section]) -> tuple[Section, ...]:
    """Demands numbered through, and an id for each block that has none."""
    number, result = 0, []
    for section in sections:
        taken = {block.id for block in section.blocks}
        blocks = []
        for given in section.blocks:
            block = given
            if block.kind is BlockKind.demand:
                number += 1
                block = replace(block, number=number)
            if not block.id:
                letter = "d" if block.kind is BlockKind.demand else "p"
                fresh = next(f"{letter}{n}" for n in range(1, 10_000) if f"{letter}{n}" not in taken)
                taken.add(fresh)
                block = replace(block, id=fresh)
            blocks.append(block)
        result.append(replace(section, blocks=tuple(blocks)))
    return tuple(result)


def carried(change: Change, published: ParsedText, working: ParsedText) -> Change | None:
    """*change*, which speaks of *published*, as it is to be made in *working*, which was edited since.

    None where the words it is about, or the block, are not there any more: then a person has to look.
    """
    here = {there: here for here, there in continued(published.sections, working.sections).items()}

    def now(place: Place) -> Place | None:
        if place[1]:
            return here.get(place)
        return place if source_at(working, place) is not None else None

    place = now(change.place)
    if place is None:
        return None
    if change.kind is ChangeKind.move:
        behind = now(change.behind) if change.behind is not None else None
        return None if behind is None else replace(change, place=place, behind=behind)
    if change.kind is ChangeKind.reword:
        old, new = source_at(published, change.place) or "", source_at(working, place) or ""
        moved = range_after(old, new, change.start, change.end)
        return None if moved is None else replace(change, place=place, start=moved[0], end=moved[1])
    return replace(change, place=place)


def range_after(old: str, new: str, start: int, end: int) -> tuple[int, int] | None:
    """Where characters *start* to *end* of *old* stand in *new*; None where they were changed themselves."""
    before = after = 0
    for piece in redline.diff(old, new):
        if piece.change is redline.Change.same:
            if before <= start and end <= before + len(piece.text):
                return start - before + after, end - before + after
            before += len(piece.text)
            after += len(piece.text)
        elif piece.change is redline.Change.removed:
            before += len(piece.text)
        else:
            after += len(piece.text)
    return (0, 0) if not old and not new and start == end == 0 else None
