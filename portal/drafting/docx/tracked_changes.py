"""Convert the edits made to one passage in Word into changes to its source.

Each change specifies a range of the source, so it can be accepted separately. Applying all of them gives the
text in the file.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import groupby, pairwise
from typing import Final

from portal.drafting.docx.alignment import diff_char_states
from portal.drafting.docx.char_stream import ChangeAuthor, ChangeState, TrackedChar
from portal.drafting.docx.structure import DocxPassage, PassageKind, SourceChar, map_source_chars
from portal.drafting.text import markup
from portal.drafting.text.edits import ChangeKind, EditConflict, TextChange, apply_changes, make_rewording
from portal.drafting.text.markup import Span, SpanKind
from portal.drafting.text.plain_text import ParsedText

_SUBJECT: Final = ("", "")


class MarkupMode(StrEnum):
    """The markup allowed in a piece of source."""

    none = "none"
    all = "all"
    inside = "inside"
    """Inside a footnote, where all markup characters are literal."""


UNKNOWN_AUTHOR: Final = ChangeAuthor("", None, tracked=False)


@dataclass(frozen=True)
class CharEdit:
    """One unchanged, deleted or inserted character. ``char`` is the passage's original character, if any."""

    state: ChangeState
    text: str
    by: ChangeAuthor | None = None
    char: SourceChar | None = None
    emphasis: bool = False
    note: Sequence[TrackedChar] | None = None


def to_char_edit(atom: TrackedChar) -> CharEdit:
    """Convert a character of the file to an edit."""
    emphasis = atom.emphasis if atom.char is None else atom.char.emphasis
    return CharEdit(atom.state, atom.text, atom.by, atom.char, emphasis, atom.note)


def diff_char_edits(
    chars: Sequence[SourceChar], atoms: Sequence[TrackedChar], by: ChangeAuthor
) -> list[CharEdit]:
    """Diff *chars* against *atoms*. *by* is the author of the edits that the file does not attribute."""
    edits, after = [], iter(atoms)
    for state, place in diff_char_states(
        "".join(item.text for item in chars), "".join(item.text for item in atoms)
    ):
        if state is ChangeState.added:
            atom = next(after)
            edits.append(CharEdit(state, atom.text, atom.by or by, None, atom.emphasis, atom.note))
        else:
            note = next(after).note if state is ChangeState.same else None
            char = chars[place]
            edits.append(CharEdit(state, char.text, by, char, char.emphasis, note))
    return edits


# --- Building source text ---


def edits_to_source(steps: Sequence[CharEdit], kind: PassageKind) -> str:
    """Return the stripped source of the text that remains after *steps*, with emphasis and footnotes."""
    left = [item for item in steps if item.state is not ChangeState.gone]
    if kind in {PassageKind.subject, PassageKind.heading}:
        return "".join(item.text for item in left if item.note is None).strip()
    pieces: list[Span] = []
    for (is_note, emphasis), group in groupby(left, lambda item: (item.note is not None, item.emphasis)):
        if is_note:
            pieces += [Span(SpanKind.note, text) for item in group if (text := get_footnote_text(item))]
            continue
        text = "".join(item.text for item in group)
        inner = text.strip()
        if not emphasis or not inner or "*" in {inner[0], inner[-1]}:  # `check_marks` would see **.
            pieces.append(Span(SpanKind.words, text))
            continue
        before, after = text[: text.index(inner)], text[text.index(inner) + len(inner) :]
        pieces += [Span(SpanKind.words, before), Span(SpanKind.emphasis, inner), Span(SpanKind.words, after)]
    return markup.spans_to_source(tuple(item for item in pieces if item.text)).strip()


def get_footnote_text(step: CharEdit) -> str:
    """Return a footnote's text with all changes accepted."""
    return "".join(
        char.text for char in step.note or () if char.state is not ChangeState.gone and not char.note
    ).strip()


def _list_remaining_chars(steps: Sequence[CharEdit]) -> list[str]:
    """Return the characters that remain after *steps*, with each footnote represented by its text."""
    left = [step for step in steps if step.state is not ChangeState.gone]
    return [step.text if step.note is None else f"^{get_footnote_text(step)}" for step in left]


def _list_source_chars(source: str, *, marked: bool) -> list[str]:
    """Return the characters of *source*, in the same form as `_list_remaining_chars`."""
    if not marked:
        return list(source)
    return [
        char.text if char.note is None else "^" + "".join(inner.text for inner in char.note)
        for char in map_source_chars(source)
    ]


# --- Changes ---


def extract_rewordings(
    passage: DocxPassage, steps: Sequence[CharEdit]
) -> list[tuple[TextChange, ChangeAuthor]]:
    """Convert *steps* to changes of the passage, one for each contiguous edit by the same author."""
    steps = _trim_edits(steps)
    marked = passage.kind in {PassageKind.paragraph, PassageKind.demand}
    changes = list(_iter_changes(passage, steps, MarkupMode.all if marked else MarkupMode.none))
    if not changes:
        return []
    try:
        after = apply_to_source(passage.source, *(item for item, _ in changes))
        separately = [apply_to_source(passage.source, item) for item, _ in changes]
    except EditConflict:
        after, separately = "", []
    sound = all(
        text.strip() and (not marked or not markup.check_marks(text)) for text in (after, *separately)
    )
    if sound and _list_source_chars(after, marked=marked) == _list_remaining_chars(steps):
        return changes
    # Fall back to a single change: separate ones would break emphasis markup or empty the passage.
    change = make_rewording(passage.place, passage.source, edits_to_source(steps, passage.kind))
    people = list(dict.fromkeys(by for _, by in changes))
    by = replace(
        people[-1], author=", ".join(dict.fromkeys(person.author for person in people if person.author))
    )
    return [(change, by)]


def apply_to_source(source: str, *changes: TextChange) -> str:
    """Apply *changes* to *source*, ignoring their locations. Raises `EditConflict`."""
    return apply_changes(
        ParsedText(source, ()), [replace(change, place=_SUBJECT) for change in changes]
    ).subject


def _trim_edits(steps: Sequence[CharEdit]) -> list[CharEdit]:
    """Remove leading and trailing whitespace, attributing its deletion to the adjacent edit."""
    result = list(steps)
    for order in (range(len(result)), range(len(result) - 1, -1, -1)):
        by: ChangeAuthor | None = None
        for place in order:
            step = result[place]
            if step.state is not ChangeState.gone:
                if not step.text.isspace():
                    break
                if step.state is ChangeState.added:
                    result[place] = replace(step, text="", state=ChangeState.gone)
                else:
                    result[place] = replace(
                        step, state=ChangeState.gone, by=by or _find_next_author(result, place, order.step)
                    )
            by = step.by or by
    return [step for step in result if step.text]


def _find_next_author(steps: Sequence[CharEdit], place: int, way: int) -> ChangeAuthor:
    """Return the author of the nearest edit from index *place* in the direction *way*."""
    rest = steps[place:] if way > 0 else steps[place::-1]
    return next(
        (step.by for step in rest if step.by is not None and step.state is not ChangeState.same),
        UNKNOWN_AUTHOR,
    )


def _iter_changes(
    passage: DocxPassage, steps: Sequence[CharEdit], marks: MarkupMode
) -> Iterator[tuple[TextChange, ChangeAuthor]]:
    before: SourceChar | None = None
    originals = [step.char for step in steps if step.char is not None]
    at = 0
    for by, grouped in groupby(
        steps, lambda step: None if step.state is ChangeState.same else _get_author_key(step.by)
    ):
        group = list(grouped)
        count = sum(step.char is not None for step in group)
        if by is None:
            for step in group:
                if step.char is not None and step.char.note is not None:
                    yield from _iter_footnote_changes(passage, step)
        else:
            after = originals[at + count] if at + count < len(originals) else None
            change = _build_change(passage, group, before, after, marks)
            latest = max(
                (step.by for step in group if step.by), key=lambda step: str(step.at), default=UNKNOWN_AUTHOR
            )
            yield change, latest
        at += count
        before = originals[at - 1] if at else None


def _get_author_key(by: ChangeAuthor | None) -> tuple[str, bool]:
    """Return the key that groups adjacent edits by the same author into one change."""
    return (by.author, by.tracked) if by else ("", False)


def _iter_footnote_changes(passage: DocxPassage, step: CharEdit) -> Iterator[tuple[TextChange, ChangeAuthor]]:
    """Yield the changes within a footnote whose reference mark was kept."""
    assert step.char is not None
    assert step.char.note is not None
    chars, atoms = step.char.note, step.note or ()
    before = [item for item in atoms if item.state is not ChangeState.added]
    if "".join(item.text for item in before).strip() == "".join(item.text for item in chars):
        originals = iter(chars)
        steps = [
            to_char_edit(item) if item.state is ChangeState.added else replace(to_char_edit(item), char=char)
            for item in atoms
            if (char := None if item.state is ChangeState.added else next(originals, None))
            or item.state is ChangeState.added
        ]
    else:
        steps = diff_char_edits(
            chars, [item for item in atoms if item.state is not ChangeState.gone], UNKNOWN_AUTHOR
        )
    if get_footnote_text(step):
        yield from _iter_changes(passage, _trim_edits(steps), MarkupMode.inside)
    else:
        by = next((item.by for item in atoms if item.by), UNKNOWN_AUTHOR)
        start, end = step.char.start, step.char.end
        assert start is not None
        assert end is not None
        yield TextChange(ChangeKind.reword, passage.place, start, end, ""), by


def _build_change(
    passage: DocxPassage,
    group: Sequence[CharEdit],
    before: SourceChar | None,
    after: SourceChar | None,
    marks: MarkupMode,
) -> TextChange:
    """Build one replacement. *before* and *after* are the passage's characters on either side of it."""
    gone = [step.char for step in group if step.char is not None]
    added = [step for step in group if step.state is ChangeState.added]
    if marks is not MarkupMode.all:
        start = gone[0].start if gone else before.end if before else after.start if after else 0
        end = gone[-1].end if gone else start
        text = "".join(step.text for step in added if step.note is None)
        text = insertion_to_source(added, inside=True) if marks is MarkupMode.inside else text
        return TextChange(ChangeKind.reword, passage.place, start or 0, end or 0, text)
    start, end, closes, opens, inside = _find_source_range(
        gone, before, after, emphasis=any(step.emphasis for step in added)
    )
    text = insertion_to_source(added, inside=inside)
    return TextChange(ChangeKind.reword, passage.place, start, end, "*" * closes + text + "*" * opens)


def insertion_to_source(added: Sequence[CharEdit], *, inside: bool) -> str:
    """Return the source for inserted text. *inside* means within an emphasis or footnote."""
    if inside:
        return markup.spans_to_source((Span(SpanKind.emphasis, "".join(step.text for step in added)),))[1:-1]
    text = "".join(step.text for step in added)
    if not text.strip() or all(step.note is None and not step.emphasis for step in added):
        return markup.escape_markup(text)
    lead, tail = text[: len(text) - len(text.lstrip())], text[len(text.rstrip()) :]
    return lead + edits_to_source(added, PassageKind.paragraph) + tail


def _find_source_range(
    gone: Sequence[SourceChar], before: SourceChar | None, after: SourceChar | None, *, emphasis: bool
) -> tuple[int, int, bool, bool, bool]:
    """Return (start, end, closes, opens, inside) for a replacement of the characters *gone*.

    The source range includes the markers of an emphasis that is deleted entirely. The flags say whether to
    close an emphasis that started earlier, whether to reopen one that continues, and whether the new text is
    inside one.
    """
    if not gone:
        start, inside = _find_insertion_point(before, after, emphasis=emphasis)
        return start, start, False, False, inside
    first, last = gone[0], gone[-1]
    begins = first.emphasis and not _share_emphasis(before, first)
    ends = last.emphasis and not _share_emphasis(last, after)
    whole = all(_share_emphasis(char, other) for char, other in pairwise(gone))
    start, end = first.start or 0, last.end or 0
    if first.emphasis and whole:
        return (
            (start - 1, end + 1, False, False, False) if begins and ends else (start, end, False, False, True)
        )
    closes, opens = first.emphasis and not begins, last.emphasis and not ends
    return start - begins, end + ends, closes, opens, False


def _share_emphasis(char: SourceChar | None, other: SourceChar | None) -> bool:
    """Return True if two adjacent characters are in the same emphasis span."""
    return (
        char is not None
        and other is not None
        and char.emphasis
        and other.emphasis
        and char.end == other.start
    )


def _find_insertion_point(
    before: SourceChar | None, after: SourceChar | None, *, emphasis: bool
) -> tuple[int, bool]:
    """Return the source offset for an insertion between two characters, and whether it is in an emphasis."""
    if before is not None and before.end is not None:
        if before.emphasis and (emphasis or _share_emphasis(before, after)):
            return before.end, True
        if not (emphasis and after is not None and after.emphasis):
            return before.end + before.emphasis, False
    if after is not None and after.start is not None:
        if after.emphasis and emphasis:
            return after.start, True
        return after.start - after.emphasis, False
    return 0, False
