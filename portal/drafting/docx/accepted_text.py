"""Compare a Word file's paragraphs, with all changes accepted, against the letter's passages.

Each passage is assigned to the paragraph that has most of its text, so a split or joined passage keeps its
identity. Whatever remains was inserted, removed or moved.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.docx.char_stream import ChangeAuthor, ChangeState, TrackedChar
from portal.drafting.docx.structure import DocxPassage, PassageKind
from portal.drafting.docx.tracked_changes import (
    UNKNOWN_AUTHOR,
    CharEdit,
    apply_to_source,
    diff_char_edits,
    edits_to_source,
    extract_rewordings,
    to_char_edit,
)
from portal.drafting.text.alignment import match_blocks
from portal.drafting.text.document import MAX_LINE, MAX_TEXT, Block, BlockKind, Section, check_text
from portal.drafting.text.edits import ChangeKind, TextChange
from portal.drafting.text.markup import check_marks

_BLOCKS: Final = frozenset({PassageKind.paragraph, PassageKind.demand})
_HEADING_STYLES: Final = ("Heading", "Title")


_BEFORE_FIRST_SECTION_ERROR: Final = msg("It stands before the first section of the letter.")
_NEW_HEADING_ERROR: Final = msg("A new heading makes a new section, which only the association can begin.")
_HEADING_REMOVED_ERROR: Final = msg(
    "A subject or a heading was taken out; sections are the association’s to remove."
)
_DEADLINE_ERROR: Final = msg(
    "A demand’s deadline is set apart from its text. Ask for another one in a comment."
)


@dataclass(frozen=True)
class ImportedChange:
    """A change found in the file, relative to the exported revision, with its language and author."""

    language: str
    change: TextChange
    by: ChangeAuthor


@dataclass(frozen=True)
class UnplacedContent:
    """Content that cannot be imported as a change or comment, with the reason."""

    text: str
    why: LazyMessage
    by: ChangeAuthor | None = None


@dataclass(eq=False)
class AcceptedParagraph:
    """A paragraph with all changes accepted. ``before`` is the index of the passage that precedes it."""

    atoms: list[TrackedChar]
    style: str = ""
    list_id: str = ""
    passage: int | None = None
    before: int | None = None
    moved: bool = False
    steps: list[CharEdit] = field(default_factory=list)

    @property
    def text(self) -> str:
        return "".join(char.text for char in self.atoms)


class AcceptedText:
    """The file's paragraphs with all changes accepted, and their mapping to the letter's passages."""

    def __init__(
        self, some: Sequence[DocxPassage], stream: Sequence[TrackedChar], untracked: ChangeAuthor
    ) -> None:
        self.some, self._untracked = some, untracked
        self.unplaced: list[UnplacedContent] = []
        self._number = {(passage.language, passage.place): number for number, passage in enumerate(some)}
        self._order = {id(atom): number for number, atom in enumerate(stream)}
        self._marks = [
            char for char in stream if char.ends is not None and char.state is not ChangeState.same
        ]
        self._own: dict[int, list[TrackedChar]] = defaultdict(list)
        self.segments = [AcceptedParagraph([])]
        lists = set()
        for atom in stream:
            if atom.passage is not None:
                if atom.ends is None:
                    self._own[self.number(atom.passage)].append(atom)
                elif atom.passage.kind is PassageKind.demand:
                    lists.add(atom.ends.list_id)
            if atom.state is ChangeState.gone:
                continue
            if atom.ends is None:
                self.segments[-1].atoms.append(atom)
            else:
                self.segments[-1].style, self.segments[-1].list_id = atom.ends.style, atom.ends.list_id
                self.segments.append(AcceptedParagraph([]))
        self.segments = [segment for segment in self.segments if segment.text.strip()]
        self._lists = lists - {"", "0"}
        self.languages = {
            some[number].language
            for number, atoms in self._own.items()
            if some[number].kind is not PassageKind.guide
            and any(char.by is None or char.by.tracked for char in atoms)
        }

    def number(self, passage: DocxPassage) -> int:
        return self._number[passage.language, passage.place]

    def settle(self) -> None:
        """Assign each paragraph its passage, its edits and the passage that precedes it."""
        assigned = self._share()
        for segment in self.segments:
            if segment.passage is not None:
                segment.steps = self._steps(segment, segment.passage)
        self._follow(assigned)
        previous: int | None = None
        for segment in self.segments:
            segment.before = previous
            if segment.passage is not None and not segment.moved:
                previous = segment.passage

    def _share(self) -> set[int]:
        """Assign each passage, headings first, to the paragraph that has most of its characters.

        Return the indexes of the assigned passages.
        """
        shares = Counter(
            (place, self.number(atom.passage))
            for place, segment in enumerate(self.segments)
            for atom in segment.atoms
            if atom.passage is not None and not atom.text.isspace()
        )

        def weight(share: tuple[tuple[int, int], int]) -> tuple[bool, int, int]:
            (place, number), count = share
            return self.some[number].kind in _BLOCKS, -count, place

        assigned: set[int] = set()
        for (place, number), _ in sorted(shares.items(), key=weight):
            if self.segments[place].passage is None and number not in assigned:
                self.segments[place].passage = number
                assigned.add(number)
        return assigned

    def _steps(self, segment: AcceptedParagraph, number: int) -> list[CharEdit]:
        """Return the edits that turn passage *number* into *segment*, in file order."""
        originals = self._own[number]
        inside = {id(char) for char in segment.atoms}
        both = sorted({id(char): char for char in (*originals, *segment.atoms)}.values(), key=self._at)
        cause: ChangeAuthor | None = None
        edits = []
        for atom in both:
            step = to_char_edit(atom)
            is_own = atom.passage is self.some[number]
            if atom.state is ChangeState.same and not (is_own and id(atom) in inside):
                cause = cause or self._cause(both)
                if is_own:
                    step = CharEdit(ChangeState.gone, atom.text, cause, atom.char, step.emphasis)
                else:
                    note = [
                        TrackedChar(char.text, ChangeState.added)
                        for char in atom.note or ()
                        if char.state is not ChangeState.gone
                    ]
                    step = CharEdit(
                        ChangeState.added, atom.text, cause, None, step.emphasis, note if atom.note else None
                    )
            edits.append(step)
        return edits

    def _at(self, atom: TrackedChar) -> int:
        return self._order[id(atom)]

    def _cause(self, atoms: Sequence[TrackedChar]) -> ChangeAuthor:
        """Return the author of the changed paragraph mark nearest to *atoms*, who split or joined them."""
        first, last = self._at(atoms[0]), self._at(atoms[-1])

        def far(mark: TrackedChar) -> int:
            return max(first - self._at(mark), self._at(mark) - last, 0)

        return next((mark.by for mark in sorted(self._marks, key=far) if mark.by), self._untracked)

    def _follow(self, assigned: set[int]) -> None:
        """Detect passages that were deleted in one place and inserted, possibly reworded, in another."""
        old: dict[str, list[Block]] = defaultdict(list)
        for number, candidate in enumerate(self.some):
            if number not in assigned and candidate.kind in _BLOCKS and candidate.language in self.languages:
                old[f"{candidate.language}/{candidate.place[0]}"].append(
                    Block(str(number), BlockKind.paragraph, candidate.text)
                )
        new: dict[str, list[Block]] = defaultdict(list)
        section = ""
        for place, segment in enumerate(self.segments):
            if segment.passage is not None:
                passage = self.some[segment.passage]
                section = f"{passage.language}/{passage.place[0]}"
            elif old:
                new[section].append(Block(str(place), BlockKind.paragraph, segment.text))
        pairs = match_blocks(_to_sections(old), _to_sections(new)) if old and new else {}
        for place, number in sorted((int(new_id), int(old_id)) for (_, new_id), (_, old_id) in pairs.items()):
            segment = self.segments[place]
            near = [
                other.passage
                for other in self.segments[:place]
                if other.passage is not None and not other.moved
            ]
            next_ = [
                other.passage
                for other in self.segments[place:]
                if other.passage is not None and not other.moved
            ]
            if near and self.some[near[-1]].language != self.some[number].language:
                continue
            segment.moved = not (near[-1:] < [number] and (not next_ or number < next_[0]))
            segment.passage = number
            by = next((char.by for char in segment.atoms if char.by), UNKNOWN_AUTHOR)
            segment.steps = diff_char_edits(self.some[number].chars, segment.atoms, by)

    # --- Extracting changes ---

    def changes(self) -> Iterator[tuple[int, ImportedChange]]:
        """Yield each change with the index of the passage at which it occurs."""
        left = set(range(len(self.some)))
        for segment in self.segments:
            if segment.passage is None:
                yield from self._inserted(segment)
                continue
            left.discard(segment.passage)
            passage = self.some[segment.passage]
            if segment.moved and segment.before is not None:
                behind = self.some[segment.before]
                if behind.kind in {PassageKind.guide, PassageKind.subject}:
                    self._tell(segment.text, _BEFORE_FIRST_SECTION_ERROR, segment.atoms)
                    continue
                by = next((char.by for char in segment.atoms if char.by), UNKNOWN_AUTHOR)
                move = TextChange(ChangeKind.move, passage.place, behind=behind.place)
                yield segment.before, ImportedChange(passage.language, move, by)
            yield from self._reworded(segment, passage, segment.passage)
        for number in sorted(left):
            yield from self._removed(number)

    def _reworded(
        self, segment: AcceptedParagraph, passage: DocxPassage, number: int
    ) -> Iterator[tuple[int, ImportedChange]]:
        steps = self._without_deadline(segment.steps)
        if all(step.state is ChangeState.same and step.note is None for step in steps):
            return
        if passage.kind is PassageKind.guide:
            added = "".join(step.text for step in steps if step.state is ChangeState.added)
            if added.strip():
                self._tell(added, _BEFORE_FIRST_SECTION_ERROR, segment.atoms)
            return
        max_length = MAX_TEXT if passage.kind in _BLOCKS else MAX_LINE
        for change, by in extract_rewordings(passage, steps):
            after = apply_to_source(passage.source, change)
            if after == passage.source:  # The same text was retyped.
                continue
            problem = check_text(after.strip(), max_length) or (
                check_marks(after) if passage.kind in _BLOCKS else None
            )
            if problem is None:
                yield number, ImportedChange(passage.language, change, by)
            else:
                words = change.text or passage.source[change.start : change.end]
                self.unplaced.append(UnplacedContent(words, problem, by))

    def _without_deadline(self, steps: Sequence[CharEdit]) -> list[CharEdit]:
        """Remove the deadline from *steps*, and report any edit to it, which a text change cannot express."""
        places = [n for n, step in enumerate(steps) if step.char is not None and step.char.start is None]
        if not places:
            return list(steps)
        first, last = places[0], places[-1]
        while (
            last + 1 < len(steps)
            and steps[last].state is not ChangeState.same
            and steps[last + 1].char is None
        ):
            last += 1
        edited = steps[first : last + 1]
        if any(step.state is not ChangeState.same for step in edited):
            old = "".join(step.text for step in edited if step.char is not None)
            new = "".join(step.text for step in edited if step.state is not ChangeState.gone)
            by = next((step.by for step in edited if step.by), None)
            self.unplaced.append(
                UnplacedContent(f"{old.strip()} → {new.strip() or '—'}", _DEADLINE_ERROR, by)
            )
        return [*steps[:first], *steps[last + 1 :]]

    def _inserted(self, segment: AcceptedParagraph) -> Iterator[tuple[int, ImportedChange]]:
        before = None if segment.before is None else self.some[segment.before]
        if before is None or before.kind in {PassageKind.guide, PassageKind.subject}:
            self._tell(segment.text, _BEFORE_FIRST_SECTION_ERROR, segment.atoms)
        elif segment.style.startswith(_HEADING_STYLES):
            self._tell(segment.text, _NEW_HEADING_ERROR, segment.atoms)
        else:
            text = segment.text.strip()
            if len(text) <= MAX_TEXT:
                text = edits_to_source([to_char_edit(char) for char in segment.atoms], PassageKind.paragraph)
            problem = check_text(text, MAX_TEXT) or check_marks(text)
            if problem is not None:
                self._tell(text, problem, segment.atoms)
                return
            by = next((char.by for char in segment.atoms if char.by), None) or self._cause(segment.atoms)
            demand = segment.list_id in self._lists
            change = TextChange(ChangeKind.insert, before.place, text=text, demand=demand)
            assert segment.before is not None
            yield segment.before, ImportedChange(before.language, change, by)

    def _removed(self, number: int) -> Iterator[tuple[int, ImportedChange]]:
        passage = self.some[number]
        if passage.language not in self.languages or passage.kind is PassageKind.guide:
            return
        originals = self._own[number]
        by = next((char.by for char in originals if char.by), None) or (
            self._cause(originals) if originals else self._untracked
        )
        if passage.kind in _BLOCKS:
            yield number, ImportedChange(passage.language, TextChange(ChangeKind.remove, passage.place), by)
        else:
            self.unplaced.append(UnplacedContent(passage.text, _HEADING_REMOVED_ERROR, by))

    def _tell(self, text: str, why: LazyMessage, atoms: Sequence[TrackedChar]) -> None:
        self.unplaced.append(
            UnplacedContent(text.strip(), why, next((char.by for char in atoms if char.by), None))
        )


def _to_sections(blocks: Mapping[str, Sequence[Block]]) -> list[Section]:
    return [Section(name, "", tuple(section_blocks)) for name, section_blocks in blocks.items()]
