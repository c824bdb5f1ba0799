"""What changed between two texts of a letter, passage by passage; what was moved is shown as moved. Pure.

The lines of the new text (`Line.is_new`) in their order are the new text, those of the old one
(`Line.is_old`) the old, section by section; a test holds this for all texts. What changed inside a line is
said by `portal.drafting.text.diff`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from operator import itemgetter
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.text.alignment import Place, continued
from portal.drafting.text.diff import Change, Piece, diff, new_text, old_text, phrases, steps, tokens
from portal.drafting.text.document import Block, BlockKind, Document, Section
from portal.drafting.text.markup import SpanKind, spans

__all__ = [
    "Change",
    "Line",
    "Piece",
    "Spot",
    "Stretch",
    "as_read",
    "compare",
    "diff",
    "folded",
    "new_text",
    "old_text",
    "tokens",
]

Words = tuple[tuple[str, bool], ...]
"""A passage as a reader sees it: runs of text, and whether each is emphasised."""
Key = tuple[bool, str]
"""Something of the new text (True) or something that is gone from where it was (False), with its id."""

_OPENING: Final = 60
"""Characters by which a passage is known that stands elsewhere now."""
_MOVED: Final[Mapping[tuple[str, bool], LazyMessage]] = {
    ("paragraph", True): msg("Moved here; it was paragraph %(n)s of “%(heading)s”."),
    ("paragraph", False): msg("Moved away; it is now paragraph %(n)s of “%(heading)s”."),
    ("demand", True): msg("Moved here; it was demand %(n)s."),
    ("demand", False): msg("Moved away; it is now demand %(n)s."),
    ("heading", True): msg("This section moved here; it was section %(n)s."),
    ("heading", False): msg("This section moved away; it is now section %(n)s."),
}


@dataclass(frozen=True)
class Spot:
    """Where a passage stands in one of the two texts.

    ``kind`` is ``paragraph`` or ``demand`` with its ``number`` in the section or the letter, or ``heading``
    with that of the section; ``heading`` is the section's.
    """

    heading: str
    kind: str
    number: int


@dataclass(frozen=True)
class Line:
    """One line of a redline: a heading, paragraph or demand, old and new in one.

    ``section_id`` is the section it stands in; ``kind`` is ``subject``, ``heading``, ``paragraph``
    or ``demand``. ``other`` is where a moved passage came from, or of one that left, where it went.
    """

    section_id: str
    kind: str
    change: Change
    pieces: tuple[Piece, ...]
    other: Spot | None = None

    @property
    def is_new(self) -> bool:
        """Whether the new text has this line here."""
        return self.change not in {Change.removed, Change.left}

    @property
    def is_old(self) -> bool:
        """Whether the old text had this line here."""
        return self.change not in {Change.added, Change.moved}

    @property
    def told(self) -> LazyMessage | None:
        """Of what moved: from where, or where to."""
        if self.other is None:
            return None
        here = self.change is Change.moved
        where = {"heading": self.other.heading, "n": self.other.number}
        return replace(_MOVED[self.other.kind, here], params=where)

    @property
    def shown(self) -> tuple[Piece, ...]:
        """What is read on this line: of what left only how it began, for it stands where it went."""
        if self.change is not Change.left:
            return self.pieces
        text = old_text(self.pieces)
        return (Piece(Change.removed, text if len(text) <= _OPENING else text[:_OPENING].rstrip() + "…"),)


@dataclass(frozen=True)
class Stretch:
    """Neighbouring lines; those of a ``same`` one need not be read to know what changed."""

    same: bool
    lines: tuple[Line, ...]


def compare(old: Document, new: Document, language: str) -> tuple[Line, ...]:
    """The whole letter in one language as a redline, line by line in the order of the new text.

    A language that one of the documents lacks is compared with nothing.
    """
    before, after = _Side(old, language), _Side(new, language)
    return tuple(_Comparison(before, after).lines())


def folded(lines: Sequence[Line]) -> tuple[Stretch, ...]:
    """The lines in stretches of what changed, with the headings above it, and of what did not.

    One passage alone between two changes is read with them.
    """
    changed = {line.section_id for line in lines if line.change is not Change.same}
    marked = [
        (line.change is Change.same and not (line.kind == "heading" and line.section_id in changed), line)
        for line in lines
    ]
    runs = [(same, [line for _, line in some]) for same, some in groupby(marked, itemgetter(0))]
    long = [(same and len(some) > 1, some) for same, some in runs]
    return tuple(
        Stretch(same, tuple(line for _, run in some for line in run))
        for same, some in groupby(long, itemgetter(0))
    )


def as_read(block: Block, language: str = "en") -> Words:
    """A block as a reader sees it, with a demand's number and deadline: these change too.

    A footnote stands in brackets where its mark is.
    """
    opens, closes = ("［注：", "］") if language == "ja" else (" [Note: ", "]")
    words: list[tuple[str, bool]] = []
    if block.kind is BlockKind.demand:
        words.append((f"{block.number}. ", False))
    for span in spans(block.text):
        text = f"{opens}{span.text}{closes}" if span.kind is SpanKind.note else span.text
        words.append((text, span.kind is SpanKind.emphasis))
    if block.deadline is not None:
        words.append((f" [{block.deadline.isoformat()}]", False))
    return tuple(words)


class _Side:
    """One of the two texts in one language, with what is asked of it all the time."""

    def __init__(self, document: Document, language: str) -> None:
        self.here = language in document.languages
        self.language = language
        self.subject: Words = ((document.subject[language], False),) if self.here else ()
        self.sections: Mapping[str, Section] = (
            {section.id: section for section in document.sections[language]} if self.here else {}
        )
        self.blocks = {(one.id, block.id): block for one in self.sections.values() for block in one.blocks}

    def spot(self, place: Place) -> Spot:
        """Where the block, or the section of ``("facts", "")``, stands for a reader."""
        section = self.sections[place[0]]
        if not place[1]:
            return Spot(section.heading, "heading", list(self.sections).index(place[0]) + 1)
        block = self.blocks[place]
        if block.kind is BlockKind.demand:
            return Spot(section.heading, "demand", block.number or 0)
        paragraphs = [one.id for one in section.blocks if one.kind is BlockKind.paragraph]
        return Spot(section.heading, "paragraph", paragraphs.index(block.id) + 1)


class _Comparison:
    """The lines of one language."""

    def __init__(self, old: _Side, new: _Side) -> None:
        self.old, self.new = old, new
        self.source = continued(tuple(old.sections.values()), tuple(new.sections.values()))
        self.target = {there: here for here, there in self.source.items()}
        weights = [len(section.blocks) for section in new.sections.values()]
        self.staying = _staying(list(old.sections), list(new.sections), weights)

    def lines(self) -> Iterator[Line]:
        if self.old.here or self.new.here:
            yield _line(("", "subject"), self.old.subject, self.new.subject)
        old = [(one in self.staying, one) for one in self.old.sections]
        for here, one in _woven(old, [(True, one) for one in self.new.sections]):
            if here:
                yield self._heading(one)
                yield from self._blocks(one)
            elif one in self.new.sections:
                gone = (Piece(Change.removed, self.old.sections[one].heading),)
                yield Line(one, "heading", Change.left, gone, self.new.spot((one, "")))
            else:
                yield _line((one, "heading"), ((self.old.sections[one].heading, False),), ())
                for block in self.old.sections[one].blocks:
                    yield self._gone((one, block.id))

    def _heading(self, one: str) -> Line:
        heading: Words = ((self.new.sections[one].heading, False),)
        if one not in self.old.sections:
            return _line((one, "heading"), (), heading)
        before: Words = ((self.old.sections[one].heading, False),)
        moved = None if one in self.staying else self.old.spot((one, ""))
        return _line((one, "heading"), before, heading, moved)

    def _blocks(self, one: str) -> Iterator[Line]:
        """The blocks of a section of the new text, with those that are gone from it."""
        before = self.old.sections[one].blocks if one in self.old.sections else ()
        after = self.new.sections[one].blocks
        later = [self.target.get((one, block.id), ("", "")) for block in before]
        # By the ids of the new text, which a block that stays in its section may have got anew.
        order = [there[1] if there[0] == one else "" for there in later]
        staying = _staying(order, [block.id for block in after], [len(block.text) for block in after])
        old = [
            (True, now) if now in staying else (False, block.id)
            for now, block in zip(order, before, strict=True)
        ]
        for here, block_id in _woven(old, [(True, block.id) for block in after]):
            if here:
                yield self._here((one, block_id), stays=block_id in staying)
            else:
                yield self._gone((one, block_id))

    def _here(self, place: Place, *, stays: bool) -> Line:
        block, source = self.new.blocks[place], self.source.get(place)
        words = as_read(block, self.new.language)
        if source is None:
            return _line((place[0], block.kind.value), (), words)
        before = as_read(self.old.blocks[source], self.old.language)
        moved = None if stays else self.old.spot(source)
        return _line((place[0], block.kind.value), before, words, moved)

    def _gone(self, place: Place) -> Line:
        block, target = self.old.blocks[place], self.target.get(place)
        line = _line((place[0], block.kind.value), as_read(block, self.old.language), ())
        if target is None:
            return line
        return Line(line.section_id, line.kind, Change.left, line.pieces, self.new.spot(target))


def _line(what: tuple[str, str], old: Words, new: Words, moved: Spot | None = None) -> Line:
    """The line of a section and kind; ``()`` for the side that does not have it."""
    change = (
        Change.moved
        if moved is not None
        else Change.added
        if not old
        else Change.removed
        if not new
        else Change.same
        if old == new
        else Change.changed
    )
    return Line(*what, change, _pieces(old, new), moved)


def _pieces(old: Words, new: Words) -> tuple[Piece, ...]:
    """As `diff`, but a word that is emphasised now, or no longer, has changed."""
    if old == new:
        return tuple(Piece(Change.same, text, strong) for text, strong in new)
    before = [(word, strong) for text, strong in old for word in phrases(text)]
    after = [(word, strong) for text, strong in new for word in phrases(text)]
    pieces: list[Piece] = []
    for step in steps(before, after, [word for word, _ in before], [word for word, _ in after]):
        if step.same:
            pieces += _joined(Change.same, before[step.start : step.end])
        else:
            pieces += _joined(Change.removed, before[step.start : step.end])
            pieces += _joined(Change.added, after[step.first : step.last])
    return tuple(pieces)


def _joined(change: Change, words: Sequence[tuple[str, bool]]) -> Iterator[Piece]:
    for strong, some in groupby(words, itemgetter(1)):
        yield Piece(change, "".join(word for word, _ in some), strong)


def _woven(old: Sequence[Key], new: Sequence[Key]) -> Iterator[Key]:
    """Both in one order: that of the new text, each that is gone behind the one it stood behind."""
    here, behind, last = set(new), defaultdict[Key | None, list[Key]](list), None
    for key in old:
        if key in here:
            last = key
        else:
            behind[last].append(key)
    yield from behind[None]
    for key in new:
        yield key
        yield from behind[key]


def _staying(old: Sequence[str], new: Sequence[str], weights: Sequence[int]) -> set[str]:
    """Those of *new* that stay where they were while others are moved around them.

    It is the heaviest run that has the same order in both; *weights* are by *new*.
    """
    places = {one: place for place, one in enumerate(old)}
    best: list[tuple[int, int, str]] = []
    """For each that *old* has too: weight of the heaviest run that ends in it, the one before it, itself."""
    for one, weight in zip(new, weights, strict=True):
        if one in places:
            before = max(
                ((run[0], at) for at, run in enumerate(best) if places[run[2]] < places[one]), default=(0, -1)
            )
            best.append((before[0] + weight, before[1], one))
    staying: set[str] = set()
    at = max(range(len(best)), key=lambda n: best[n][0], default=-1)
    while at >= 0:
        staying.add(best[at][2])
        at = best[at][1]
    return staying
