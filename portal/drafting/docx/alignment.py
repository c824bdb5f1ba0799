"""Match a Word file's paragraphs to the letter's passages, and detect untracked changes.

Paragraphs are matched by bookmark where that is reliable, and otherwise by text
(`portal.drafting.text.alignment`). The file's text before its tracked changes is then compared with the
revision. Any difference was made with tracking off, and is added to the stream as if it had been tracked.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from rapidfuzz.distance import Indel

from portal.drafting.docx.char_stream import ChangeAuthor, ChangeState, TrackedChar
from portal.drafting.docx.structure import DocxPassage, PassageKind
from portal.drafting.text.alignment import MIN_SIMILARITY, PassageLocation, find_unmoved, match_blocks
from portal.drafting.text.document import Block, BlockKind, Section
from portal.drafting.text.redline import split_tokens

_MAX_PAIRS: Final = 100_000
"""Maximum paragraph-passage pairs for fuzzy matching. More would be slow and imply a different text."""
_STATES_BEFORE: Final = (ChangeState.same, ChangeState.gone)


def align_char_stream(
    stream: Sequence[TrackedChar],
    some: Sequence[DocxPassage],
    names: Mapping[tuple[str, PassageLocation], str],
    untracked: ChangeAuthor,
) -> list[TrackedChar]:
    """Link the stream's characters to their passages, attributing untracked changes to *untracked*."""
    paragraphs = _split_original_paragraphs(stream)
    texts = [_get_original_text(chars) for chars in paragraphs]
    matched = _keep_ordered_matches(_match_paragraphs(paragraphs, texts, some, names))
    aligned: list[TrackedChar] = []
    for number, paragraph in enumerate(paragraphs):
        if number in matched:
            aligned += _link_to_passage(paragraph, texts[number], some[matched[number]], untracked)
        else:
            aligned += _mark_as_inserted(paragraph, untracked)
    return aligned


def _split_original_paragraphs(stream: Sequence[TrackedChar]) -> list[list[TrackedChar]]:
    """Split the stream into paragraphs as they were before the tracked changes."""
    paragraphs: list[list[TrackedChar]] = [[]]
    for atom in stream:
        paragraphs[-1].append(atom)
        if atom.ends is not None and atom.state is not ChangeState.added:
            paragraphs.append([])
    return [paragraph for paragraph in paragraphs if paragraph]


def _get_original_text(paragraph: Sequence[TrackedChar]) -> str:
    return "".join(char.text for char in paragraph if char.ends is None and char.state in _STATES_BEFORE)


def _match_paragraphs(
    paragraphs: Sequence[Sequence[TrackedChar]],
    texts: Sequence[str],
    passages: Sequence[DocxPassage],
    names: Mapping[tuple[str, PassageLocation], str],
) -> dict[int, int]:
    """Map paragraph indexes to passage indexes: by bookmark, then by equal text, then by similarity."""
    matches: dict[int, int] = {}
    unmatched = dict(enumerate(passages))

    def take(paragraph: int, passage: int) -> None:
        if paragraph not in matches and passage in unmatched:
            matches[paragraph] = passage
            del unmatched[passage]

    numbers = {
        names[candidate.language, candidate.place]: number for number, candidate in enumerate(passages)
    }
    for number, paragraph in enumerate(paragraphs):
        for name in (name for atom in paragraph if atom.ends for name in atom.ends.names if name in numbers):
            bookmarked = passages[numbers[name]]
            if texts[number] and (
                bookmarked.kind in {PassageKind.guide, PassageKind.cell}
                or Indel.normalized_similarity(texts[number], bookmarked.text) >= MIN_SIMILARITY
            ):
                take(number, numbers[name])
    equal: dict[str, list[int]] = defaultdict(list)
    for passage, candidate in unmatched.items():
        equal[candidate.text].append(passage)
    for number, text in enumerate(texts):
        if text and number not in matches and equal.get(text):
            take(number, equal[text].pop(0))
    for number, passage in _match_by_similarity(texts, passages, matches, unmatched):
        take(number, passage)
    return matches


def _match_by_similarity(
    texts: Sequence[str],
    passages: Sequence[DocxPassage],
    matches: Mapping[int, int],
    unmatched: Mapping[int, DocxPassage],
) -> Iterator[tuple[int, int]]:
    """Yield (paragraph index, passage index) for the remaining paragraphs, matched by similarity."""

    def section(candidate: DocxPassage) -> str:
        return f"{candidate.language}/{candidate.place[0]}"

    old: dict[str, list[Block]] = defaultdict(list)
    for number, candidate in unmatched.items():
        old[section(candidate)].append(Block(str(number), BlockKind.paragraph, candidate.text))
    new: dict[str, list[Block]] = defaultdict(list)
    current_section = section(passages[0])
    for number, text in enumerate(texts):
        if number in matches:
            current_section = section(passages[matches[number]])
        elif text.strip():
            new[current_section].append(Block(str(number), BlockKind.paragraph, text))
    if len(unmatched) * (len(texts) - len(matches)) > _MAX_PAIRS:
        return
    for (_, paragraph), (_, passage) in match_blocks(to_sections(old), to_sections(new)).items():
        yield int(paragraph), int(passage)


def to_sections(blocks: Mapping[str, Sequence[Block]]) -> list[Section]:
    """Wrap blocks, keyed by section id, in sections without headings for `match_blocks`."""
    return [Section(name, "", tuple(section_blocks)) for name, section_blocks in blocks.items()]


def _keep_ordered_matches(matched: Mapping[int, int]) -> dict[int, int]:
    """Return the largest subset of *matched* that is in the letter's order. The rest were moved."""
    in_file = [matched[paragraph] for paragraph in sorted(matched)]
    unmoved = find_unmoved(sorted(in_file), in_file, [1] * len(in_file))
    return {paragraph: passage for paragraph, passage in matched.items() if passage in unmoved}


def _mark_as_inserted(paragraph: Sequence[TrackedChar], untracked: ChangeAuthor) -> Iterator[TrackedChar]:
    """Mark a paragraph that matches no passage as an untracked insertion."""
    for atom in paragraph:
        if atom.state is ChangeState.same:
            atom.state, atom.by = ChangeState.added, untracked
            yield atom
        elif atom.state is ChangeState.added or atom.ends is not None:
            yield atom


def _link_to_passage(
    paragraph: Sequence[TrackedChar], text: str, passage: DocxPassage, untracked: ChangeAuthor
) -> Iterator[TrackedChar]:
    """Link a paragraph's characters to those of *passage*, marking differences as untracked changes."""
    if passage.kind is PassageKind.guide:  # Its wording may have changed since the export.
        for atom in paragraph:
            atom.passage = passage if atom.state is ChangeState.same else None
            yield atom
        return
    steps = diff_char_states(passage.text, text)
    for atom in paragraph:
        if atom.state is ChangeState.added:
            yield atom
        elif atom.ends is not None:
            yield from _mark_as_deleted(steps, passage, untracked)
            atom.passage = passage
            yield atom
        else:
            state, place = next(steps)
            while state is ChangeState.gone:
                yield from _mark_as_deleted([(state, place)], passage, untracked)
                state, place = next(steps)
            if (
                state is ChangeState.same
                and atom.state is ChangeState.same
                and atom.link != passage.chars[place].link
            ):
                # A new link address is a change of content, unlike bold or italic.
                yield from _mark_as_deleted([(state, place)], passage, untracked)
                atom.state, atom.by = ChangeState.added, untracked
                yield atom
            elif state is ChangeState.same:
                atom.passage, atom.char = passage, passage.chars[place]
                yield atom
            elif atom.state is ChangeState.same:
                atom.state, atom.by = ChangeState.added, untracked
                yield atom
            # Otherwise an untracked insertion was removed by a tracked deletion.
    yield from _mark_as_deleted(steps, passage, untracked)


def _mark_as_deleted(
    steps: Iterable[tuple[ChangeState, int]], passage: DocxPassage, by: ChangeAuthor
) -> Iterator[TrackedChar]:
    """Yield deletions for the characters of the passage that are missing from the file."""
    for _state, place in steps:
        char = passage.chars[place]
        yield TrackedChar(char.text, ChangeState.gone, by, passage=passage, char=char)


_MIN_UNCHANGED_LENGTH: Final = 3
"""Two changes separated by fewer unchanged characters are merged, as people replace whole phrases."""


def diff_char_states(old: str, new: str) -> Iterator[tuple[ChangeState, int]]:
    """Diff by word and yield (state, index in *old*) per character. The index is 0 for insertions."""
    before, after = split_tokens(old), split_tokens(new)
    at, steps = 0, list(Indel.opcodes(before, after))
    for number, step in enumerate(steps):
        text = "".join(before[step.src_start : step.src_end])
        is_island = 0 < number < len(steps) - 1 and len(text.strip()) < _MIN_UNCHANGED_LENGTH
        if step.tag == "equal" and not is_island:
            yield from ((ChangeState.same, at + n) for n in range(len(text)))
        else:
            yield from ((ChangeState.gone, at + n) for n in range(len(text)))
            yield from ((ChangeState.added, 0) for _ in "".join(after[step.dest_start : step.dest_end]))
        at += len(text)
