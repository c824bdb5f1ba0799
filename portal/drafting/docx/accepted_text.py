"""The paragraphs of a Word file once all changes are accepted, held against the letter's passages. Pure.

A passage goes on where most of its words are, so that one which was split or joined keeps its place; what is
left over came, went, or was moved.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.docx.char_stream import ChangeAuthor, ChangeState, TrackedChar
from portal.drafting.docx.structure import Passage, PassageKind
from portal.drafting.docx.tracked_changes import (
    NOBODY,
    Step,
    changed,
    rewordings,
    source_of,
    step_of,
    steps_between,
)
from portal.drafting.text.alignment import continued
from portal.drafting.text.document import MAX_LINE, MAX_TEXT, Block, BlockKind, Section, check_text
from portal.drafting.text.edits import Change, ChangeKind
from portal.drafting.text.markup import check_marks

_BLOCKS: Final = frozenset({PassageKind.paragraph, PassageKind.demand})
_HEADS: Final = ("Heading", "Title")


_BEFORE_ALL: Final = msg("It stands before the first section of the letter.")
_HEADING: Final = msg("A new heading makes a new section, which only the association can begin.")
_HEADING_GONE: Final = msg("A subject or a heading was taken out; sections are the association’s to remove.")
_DEADLINE: Final = msg("A demand’s deadline is set apart from its text. Ask for another one in a comment.")


@dataclass(frozen=True)
class Found:
    """A change of one language's text, as it speaks of the revision; whose it is and from when."""

    language: str
    change: Change
    by: ChangeAuthor


@dataclass(frozen=True)
class Unplaced:
    """Something that can be no change of a passage and no comment on one: its text, and why."""

    text: str
    why: LazyMessage
    by: ChangeAuthor | None = None


@dataclass(eq=False)
class Segment:
    """A paragraph as it is once all changes are accepted; ``before`` is the passage it stands behind."""

    atoms: list[TrackedChar]
    style: str = ""
    list_id: str = ""
    passage: int | None = None
    before: int | None = None
    moved: bool = False
    steps: list[Step] = field(default_factory=list)

    @property
    def text(self) -> str:
        return "".join(one.text for one in self.atoms)


class Text:
    """The paragraphs after all changes, and which passages of the letter go on in them."""

    def __init__(
        self, some: Sequence[Passage], stream: Sequence[TrackedChar], untracked: ChangeAuthor
    ) -> None:
        self.some, self._untracked = some, untracked
        self.unplaced: list[Unplaced] = []
        self._number = {(one.language, one.place): number for number, one in enumerate(some)}
        self._order = {id(atom): number for number, atom in enumerate(stream)}
        self._marks = [one for one in stream if one.ends is not None and one.state is not ChangeState.same]
        self._own: dict[int, list[TrackedChar]] = defaultdict(list)
        self.segments = [Segment([])]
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
                self.segments.append(Segment([]))
        self.segments = [one for one in self.segments if one.text.strip()]
        self._lists = lists - {"", "0"}
        self.languages = {
            some[number].language
            for number, atoms in self._own.items()
            if some[number].kind is not PassageKind.guide
            and any(one.by is None or one.by.tracked for one in atoms)
        }

    def number(self, passage: Passage) -> int:
        return self._number[passage.language, passage.place]

    def settle(self) -> None:
        """Say of each paragraph which passage goes on in it, and which it stands behind."""
        taken = self._share()
        for segment in self.segments:
            if segment.passage is not None:
                segment.steps = self._steps(segment, segment.passage)
        self._follow(taken)
        here: int | None = None
        for segment in self.segments:
            segment.before = here
            if segment.passage is not None and not segment.moved:
                here = segment.passage

    def _share(self) -> set[int]:
        """Give each passage the paragraph that has most of its characters, headings first; which have one."""
        shares = Counter(
            (place, self.number(atom.passage))
            for place, segment in enumerate(self.segments)
            for atom in segment.atoms
            if atom.passage is not None and not atom.text.isspace()
        )

        def weight(one: tuple[tuple[int, int], int]) -> tuple[bool, int, int]:
            (place, number), count = one
            return self.some[number].kind in _BLOCKS, -count, place

        taken: set[int] = set()
        for (place, number), _ in sorted(shares.items(), key=weight):
            if self.segments[place].passage is None and number not in taken:
                self.segments[place].passage = number
                taken.add(number)
        return taken

    def _steps(self, segment: Segment, number: int) -> list[Step]:
        """What became of the passage's characters, and what came to them, in the order of the file."""
        own = self._own[number]
        inside = {id(one) for one in segment.atoms}
        both = sorted({id(one): one for one in (*own, *segment.atoms)}.values(), key=self._at)
        cause: ChangeAuthor | None = None
        found = []
        for atom in both:
            step = step_of(atom)
            is_own = atom.passage is self.some[number]
            if atom.state is ChangeState.same and not (is_own and id(atom) in inside):
                cause = cause or self._cause(both)
                if is_own:
                    step = Step(ChangeState.gone, atom.text, cause, atom.char, step.emphasis)
                else:
                    note = [
                        TrackedChar(one.text, ChangeState.added)
                        for one in atom.note or ()
                        if one.state is not ChangeState.gone
                    ]
                    step = Step(
                        ChangeState.added, atom.text, cause, None, step.emphasis, note if atom.note else None
                    )
            found.append(step)
        return found

    def _at(self, atom: TrackedChar) -> int:
        return self._order[id(atom)]

    def _cause(self, atoms: Sequence[TrackedChar]) -> ChangeAuthor:
        """Who split or joined paragraphs at *atoms*: who changed the paragraph's end that is next to them."""
        first, last = self._at(atoms[0]), self._at(atoms[-1])

        def far(mark: TrackedChar) -> int:
            return max(first - self._at(mark), self._at(mark) - last, 0)

        return next((one.by for one in sorted(self._marks, key=far) if one.by), self._untracked)

    def _follow(self, taken: set[int]) -> None:
        """Passages that were taken out at one place and put in, perhaps in other words, at another."""
        old: dict[str, list[Block]] = defaultdict(list)
        for number, one in enumerate(self.some):
            if number not in taken and one.kind in _BLOCKS and one.language in self.languages:
                old[f"{one.language}/{one.place[0]}"].append(
                    Block(str(number), BlockKind.paragraph, one.text)
                )
        new: dict[str, list[Block]] = defaultdict(list)
        section = ""
        for place, segment in enumerate(self.segments):
            if segment.passage is not None:
                passage = self.some[segment.passage]
                section = f"{passage.language}/{passage.place[0]}"
            elif old:
                new[section].append(Block(str(place), BlockKind.paragraph, segment.text))
        pairs = continued(_sections(old), _sections(new)) if old and new else {}
        for place, number in sorted((int(here), int(there)) for (_, here), (_, there) in pairs.items()):
            segment = self.segments[place]
            near = [one.passage for one in self.segments[:place] if one.passage is not None and not one.moved]
            next_ = [
                one.passage for one in self.segments[place:] if one.passage is not None and not one.moved
            ]
            if near and self.some[near[-1]].language != self.some[number].language:
                continue
            segment.moved = not (near[-1:] < [number] and (not next_ or number < next_[0]))
            segment.passage = number
            by = next((one.by for one in segment.atoms if one.by), NOBODY)
            segment.steps = steps_between(self.some[number].chars, segment.atoms, by)

    # --- what it says ---

    def changes(self) -> Iterator[tuple[int, Found]]:
        """The changes with the number of the passage where they stand."""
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
                    self._tell(segment.text, _BEFORE_ALL, segment.atoms)
                    continue
                by = next((one.by for one in segment.atoms if one.by), NOBODY)
                move = Change(ChangeKind.move, passage.place, behind=behind.place)
                yield segment.before, Found(passage.language, move, by)
            yield from self._reworded(segment, passage, segment.passage)
        for number in sorted(left):
            yield from self._removed(number)

    def _reworded(self, segment: Segment, passage: Passage, number: int) -> Iterator[tuple[int, Found]]:
        steps = self._without_deadline(segment.steps)
        if all(one.state is ChangeState.same and one.note is None for one in steps):
            return
        if passage.kind is PassageKind.guide:
            added = "".join(one.text for one in steps if one.state is ChangeState.added)
            if added.strip():
                self._tell(added, _BEFORE_ALL, segment.atoms)
            return
        most = MAX_TEXT if passage.kind in _BLOCKS else MAX_LINE
        for change, by in rewordings(passage, steps):
            after = changed(passage.source, change)
            if after == passage.source:  # the same words were written again
                continue
            problem = check_text(after.strip(), most) or (
                check_marks(after) if passage.kind in _BLOCKS else None
            )
            if problem is None:
                yield number, Found(passage.language, change, by)
            else:
                words = change.text or passage.source[change.start : change.end]
                self.unplaced.append(Unplaced(words, problem, by))

    def _without_deadline(self, steps: Sequence[Step]) -> list[Step]:
        """The steps of the text alone; a changed deadline, which no change of a text can hold, is told."""
        places = [n for n, one in enumerate(steps) if one.char is not None and one.char.start is None]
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
        if any(one.state is not ChangeState.same for one in edited):
            old = "".join(one.text for one in edited if one.char is not None)
            new = "".join(one.text for one in edited if one.state is not ChangeState.gone)
            by = next((one.by for one in edited if one.by), None)
            self.unplaced.append(Unplaced(f"{old.strip()} → {new.strip() or '—'}", _DEADLINE, by))
        return [*steps[:first], *steps[last + 1 :]]

    def _inserted(self, segment: Segment) -> Iterator[tuple[int, Found]]:
        before = None if segment.before is None else self.some[segment.before]
        if before is None or before.kind in {PassageKind.guide, PassageKind.subject}:
            self._tell(segment.text, _BEFORE_ALL, segment.atoms)
        elif segment.style.startswith(_HEADS):
            self._tell(segment.text, _HEADING, segment.atoms)
        else:
            text = segment.text.strip()
            if len(text) <= MAX_TEXT:
                text = source_of([step_of(one) for one in segment.atoms], PassageKind.paragraph)
            problem = check_text(text, MAX_TEXT) or check_marks(text)
            if problem is not None:
                self._tell(text, problem, segment.atoms)
                return
            by = next((one.by for one in segment.atoms if one.by), None) or self._cause(segment.atoms)
            demand = segment.list_id in self._lists
            change = Change(ChangeKind.insert, before.place, text=text, demand=demand)
            assert segment.before is not None
            yield segment.before, Found(before.language, change, by)

    def _removed(self, number: int) -> Iterator[tuple[int, Found]]:
        passage = self.some[number]
        if passage.language not in self.languages or passage.kind is PassageKind.guide:
            return
        own = self._own[number]
        by = next((one.by for one in own if one.by), None) or (self._cause(own) if own else self._untracked)
        if passage.kind in _BLOCKS:
            yield number, Found(passage.language, Change(ChangeKind.remove, passage.place), by)
        else:
            self.unplaced.append(Unplaced(passage.text, _HEADING_GONE, by))

    def _tell(self, text: str, why: LazyMessage, atoms: Sequence[TrackedChar]) -> None:
        self.unplaced.append(Unplaced(text.strip(), why, next((one.by for one in atoms if one.by), None)))


def _sections(blocks: Mapping[str, Sequence[Block]]) -> list[Section]:
    return [Section(name, "", tuple(some)) for name, some in blocks.items()]
