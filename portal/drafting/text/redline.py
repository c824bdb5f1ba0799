"""Compare two versions of a letter passage by passage, detecting moved passages.

Within each section, the lines with `RedlineRow.is_new` reproduce the new text in order, and those with
`RedlineRow.is_old` the old text; a test checks this for arbitrary texts. Changes within a line come from
`portal.drafting.text.diff`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from operator import itemgetter
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.text.alignment import PassageLocation, match_blocks
from portal.drafting.text.diff import (
    DiffKind,
    DiffPiece,
    diff_text,
    diff_tokens,
    rebuild_new_text,
    rebuild_old_text,
    split_phrases,
    split_tokens,
)
from portal.drafting.text.document import Block, BlockKind, Document, Section
from portal.drafting.text.markup import SpanKind, parse_spans

__all__ = [
    "DiffKind",
    "DiffPiece",
    "PassagePosition",
    "RedlineGroup",
    "RedlineRow",
    "compare_documents",
    "diff_text",
    "group_redline_rows",
    "rebuild_new_text",
    "rebuild_old_text",
    "render_block_runs",
    "split_tokens",
]

StyledRuns = tuple[tuple[str, bool], ...]
"""A passage as displayed: runs of text, each with an emphasis flag."""
MergeKey = tuple[bool, str]
"""An id, paired with True for an item of the new text or False for one that left its old position."""

_EXCERPT_LENGTH: Final = 60
"""Number of characters shown of a moved passage at its old position."""
_MOVE_MESSAGES: Final[Mapping[tuple[str, bool], LazyMessage]] = {
    ("paragraph", True): msg("Moved here; it was paragraph %(n)s of “%(heading)s”."),
    ("paragraph", False): msg("Moved away; it is now paragraph %(n)s of “%(heading)s”."),
    ("demand", True): msg("Moved here; it was demand %(n)s."),
    ("demand", False): msg("Moved away; it is now demand %(n)s."),
    ("heading", True): msg("This section moved here; it was section %(n)s."),
    ("heading", False): msg("This section moved away; it is now section %(n)s."),
}


@dataclass(frozen=True)
class PassagePosition:
    """The position of a passage in the old or new text, as described to the reader.

    ``kind`` is ``paragraph`` (numbered within its section), ``demand`` (numbered within the letter) or
    ``heading`` (with the section's number). ``heading`` is the heading of the section.
    """

    heading: str
    kind: str
    number: int


@dataclass(frozen=True)
class RedlineRow:
    """One line of a redline, combining the old and new versions of a passage.

    ``kind`` is ``subject``, ``heading``, ``paragraph`` or ``demand``. For a moved passage, ``other`` is the
    origin on the line at its new position, and the destination on the line at its old position.
    """

    section_id: str
    kind: str
    change: DiffKind
    pieces: tuple[DiffPiece, ...]
    other: PassagePosition | None = None

    @property
    def is_new(self) -> bool:
        """Whether the new text has this line at this position."""
        return self.change not in {DiffKind.removed, DiffKind.left}

    @property
    def is_old(self) -> bool:
        """Whether the old text had this line at this position."""
        return self.change not in {DiffKind.added, DiffKind.moved}

    @property
    def told(self) -> LazyMessage | None:
        """A message giving the origin or destination of a moved passage, otherwise None."""
        if self.other is None:
            return None
        here = self.change is DiffKind.moved
        where = {"heading": self.other.heading, "n": self.other.number}
        return replace(_MOVE_MESSAGES[self.other.kind, here], params=where)

    @property
    def shown(self) -> tuple[DiffPiece, ...]:
        """The pieces to display. A moved passage is truncated at its old position."""
        if self.change is not DiffKind.left:
            return self.pieces
        text = rebuild_old_text(self.pieces)
        return (
            DiffPiece(
                DiffKind.removed,
                text if len(text) <= _EXCERPT_LENGTH else text[:_EXCERPT_LENGTH].rstrip() + "…",
            ),
        )


@dataclass(frozen=True)
class RedlineGroup:
    """Consecutive redline rows. A group with ``same`` set is unchanged and can be collapsed."""

    same: bool
    lines: tuple[RedlineRow, ...]


def compare_documents(old: Document, new: Document, language: str) -> tuple[RedlineRow, ...]:
    """Return the redline of a letter in one language, in the order of the new text.

    A document that lacks the language is treated as empty.
    """
    before, after = _Side(old, language), _Side(new, language)
    return tuple(_Comparison(before, after).lines())


def group_redline_rows(lines: Sequence[RedlineRow]) -> tuple[RedlineGroup, ...]:
    """Group lines into changed runs, including their section headings, and unchanged runs.

    A single unchanged line is merged into the adjacent changed run.
    """
    changed = {line.section_id for line in lines if line.change is not DiffKind.same}
    marked = [
        (line.change is DiffKind.same and not (line.kind == "heading" and line.section_id in changed), line)
        for line in lines
    ]
    runs = [(same, [line for _, line in group]) for same, group in groupby(marked, itemgetter(0))]
    long = [(same and len(group) > 1, group) for same, group in runs]
    return tuple(
        RedlineGroup(same, tuple(line for _, run in group for line in run))
        for same, group in groupby(long, itemgetter(0))
    )


def render_block_runs(block: Block, language: str = "en") -> StyledRuns:
    """Return a block as displayed, including a demand's number and deadline so that they are compared.

    Footnotes are shown inline, in brackets.
    """
    opens, closes = ("［注：", "］") if language == "ja" else (" [Note: ", "]")
    words: list[tuple[str, bool]] = []
    if block.kind is BlockKind.demand:
        words.append((f"{block.number}. ", False))
    for span in parse_spans(block.text):
        text = f"{opens}{span.text}{closes}" if span.kind is SpanKind.note else span.text
        words.append((text, span.kind is SpanKind.emphasis))
    if block.deadline is not None:
        words.append((f" [{block.deadline.isoformat()}]", False))
    return tuple(words)


class _Side:
    """The old or new text in one language, indexed for lookup."""

    def __init__(self, document: Document, language: str) -> None:
        self.here = language in document.languages
        self.language = language
        self.subject: StyledRuns = ((document.subject[language], False),) if self.here else ()
        self.sections: Mapping[str, Section] = (
            {section.id: section for section in document.sections[language]} if self.here else {}
        )
        self.blocks = {
            (section.id, block.id): block for section in self.sections.values() for block in section.blocks
        }

    def spot(self, place: PassageLocation) -> PassagePosition:
        """Return the position of a block, or of a section for a location such as ``("facts", "")``."""
        section = self.sections[place[0]]
        if not place[1]:
            return PassagePosition(section.heading, "heading", list(self.sections).index(place[0]) + 1)
        block = self.blocks[place]
        if block.kind is BlockKind.demand:
            return PassagePosition(section.heading, "demand", block.number or 0)
        paragraphs = [sibling.id for sibling in section.blocks if sibling.kind is BlockKind.paragraph]
        return PassagePosition(section.heading, "paragraph", paragraphs.index(block.id) + 1)


class _Comparison:
    """The redline builder for one language."""

    def __init__(self, old: _Side, new: _Side) -> None:
        self.old, self.new = old, new
        self.source = match_blocks(tuple(old.sections.values()), tuple(new.sections.values()))
        self.target = {old_place: new_place for new_place, old_place in self.source.items()}
        weights = [len(section.blocks) for section in new.sections.values()]
        self.staying = _find_unmoved(list(old.sections), list(new.sections), weights)

    def lines(self) -> Iterator[RedlineRow]:
        if self.old.here or self.new.here:
            yield _build_row(("", "subject"), self.old.subject, self.new.subject)
        old = [(section_id in self.staying, section_id) for section_id in self.old.sections]
        for in_new_text, section_id in _interleave_keys(
            old, [(True, section_id) for section_id in self.new.sections]
        ):
            if in_new_text:
                yield self._heading(section_id)
                yield from self._blocks(section_id)
            elif section_id in self.new.sections:
                gone = (DiffPiece(DiffKind.removed, self.old.sections[section_id].heading),)
                yield RedlineRow(section_id, "heading", DiffKind.left, gone, self.new.spot((section_id, "")))
            else:
                yield _build_row(
                    (section_id, "heading"), ((self.old.sections[section_id].heading, False),), ()
                )
                for block in self.old.sections[section_id].blocks:
                    yield self._gone((section_id, block.id))

    def _heading(self, section_id: str) -> RedlineRow:
        heading: StyledRuns = ((self.new.sections[section_id].heading, False),)
        if section_id not in self.old.sections:
            return _build_row((section_id, "heading"), (), heading)
        before: StyledRuns = ((self.old.sections[section_id].heading, False),)
        moved = None if section_id in self.staying else self.old.spot((section_id, ""))
        return _build_row((section_id, "heading"), before, heading, moved)

    def _blocks(self, section_id: str) -> Iterator[RedlineRow]:
        """Yield the lines of a section of the new text, including blocks that were removed or moved away."""
        before = self.old.sections[section_id].blocks if section_id in self.old.sections else ()
        after = self.new.sections[section_id].blocks
        later = [self.target.get((section_id, block.id), ("", "")) for block in before]
        # Compare by new ids: a block may have been given a new id within its section.
        order = [target[1] if target[0] == section_id else "" for target in later]
        staying = _find_unmoved(order, [block.id for block in after], [len(block.text) for block in after])
        old = [
            (True, new_id) if new_id in staying else (False, block.id)
            for new_id, block in zip(order, before, strict=True)
        ]
        for in_new_text, block_id in _interleave_keys(old, [(True, block.id) for block in after]):
            if in_new_text:
                yield self._here((section_id, block_id), stays=block_id in staying)
            else:
                yield self._gone((section_id, block_id))

    def _here(self, place: PassageLocation, *, stays: bool) -> RedlineRow:
        block, source = self.new.blocks[place], self.source.get(place)
        words = render_block_runs(block, self.new.language)
        if source is None:
            return _build_row((place[0], block.kind.value), (), words)
        before = render_block_runs(self.old.blocks[source], self.old.language)
        moved = None if stays else self.old.spot(source)
        return _build_row((place[0], block.kind.value), before, words, moved)

    def _gone(self, place: PassageLocation) -> RedlineRow:
        block, target = self.old.blocks[place], self.target.get(place)
        line = _build_row((place[0], block.kind.value), render_block_runs(block, self.old.language), ())
        if target is None:
            return line
        return RedlineRow(line.section_id, line.kind, DiffKind.left, line.pieces, self.new.spot(target))


def _build_row(
    what: tuple[str, str], old: StyledRuns, new: StyledRuns, moved: PassagePosition | None = None
) -> RedlineRow:
    """Build the line for a (section id, kind) pair. Pass ``()`` for the side that lacks the passage."""
    change = (
        DiffKind.moved
        if moved is not None
        else DiffKind.added
        if not old
        else DiffKind.removed
        if not new
        else DiffKind.same
        if old == new
        else DiffKind.changed
    )
    return RedlineRow(*what, change, _diff_runs(old, new), moved)


def _diff_runs(old: StyledRuns, new: StyledRuns) -> tuple[DiffPiece, ...]:
    """Diff like `diff_text`, but also treat a change of emphasis as a change."""
    if old == new:
        return tuple(DiffPiece(DiffKind.same, text, strong) for text, strong in new)
    before = [(word, strong) for text, strong in old for word in split_phrases(text)]
    after = [(word, strong) for text, strong in new for word in split_phrases(text)]
    pieces: list[DiffPiece] = []
    for step in diff_tokens(before, after, [word for word, _ in before], [word for word, _ in after]):
        if step.same:
            pieces += _join_words(DiffKind.same, before[step.start : step.end])
        else:
            pieces += _join_words(DiffKind.removed, before[step.start : step.end])
            pieces += _join_words(DiffKind.added, after[step.first : step.last])
    return tuple(pieces)


def _join_words(change: DiffKind, words: Sequence[tuple[str, bool]]) -> Iterator[DiffPiece]:
    for strong, group in groupby(words, itemgetter(1)):
        yield DiffPiece(change, "".join(word for word, _ in group), strong)


def _interleave_keys(old: Sequence[MergeKey], new: Sequence[MergeKey]) -> Iterator[MergeKey]:
    """Yield the new keys in order, with each departed old key after the key that it used to follow."""
    new_keys, behind, last = set(new), defaultdict[MergeKey | None, list[MergeKey]](list), None
    for key in old:
        if key in new_keys:
            last = key
        else:
            behind[last].append(key)
    yield from behind[None]
    for key in new:
        yield key
        yield from behind[key]


def _find_unmoved(old: Sequence[str], new: Sequence[str], weights: Sequence[int]) -> set[str]:
    """Return the items of *new* that count as unmoved.

    They are the heaviest subsequence common to *old* and *new*. *weights* is parallel to *new*.
    """
    places = {item_id: place for place, item_id in enumerate(old)}
    best: list[tuple[int, int, str]] = []
    """Per common item: the weight of the heaviest run ending at it, its predecessor's index, and its id."""
    for item_id, weight in zip(new, weights, strict=True):
        if item_id in places:
            before = max(
                ((run[0], at) for at, run in enumerate(best) if places[run[2]] < places[item_id]),
                default=(0, -1),
            )
            best.append((before[0] + weight, before[1], item_id))
    staying: set[str] = set()
    at = max(range(len(best)), key=lambda n: best[n][0], default=-1)
    while at >= 0:
        staying.add(best[at][2])
        at = best[at][1]
    return staying
