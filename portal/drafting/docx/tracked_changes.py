"""What somebody did to one passage in Word, as changes of its source. Pure.

Every change says which characters of the source it is about, so that each can be accepted for itself, and all
together give what the file shows.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import groupby, pairwise
from typing import Final

from portal.drafting.docx.alignment import differences
from portal.drafting.docx.char_stream import ChangeAuthor, ChangeState, TrackedChar
from portal.drafting.docx.structure import Char, Passage, PassageKind, chars_of
from portal.drafting.text import markup
from portal.drafting.text.edits import Change, ChangeKind, Clash, applied, reworded
from portal.drafting.text.markup import Span, SpanKind
from portal.drafting.text.plain_text import ParsedText

_SUBJECT: Final = ("", "")


class Marks(StrEnum):
    """What of the little markup a piece of source can hold."""

    none = "none"
    all = "all"
    inside = "inside"
    """Of a footnote: every sign of the markup stands for itself."""


NOBODY: Final = ChangeAuthor("", None, tracked=False)


@dataclass(frozen=True)
class Step:
    """One character of a passage: kept, taken out or put in. ``char`` is the passage's own, if it is."""

    state: ChangeState
    text: str
    by: ChangeAuthor | None = None
    char: Char | None = None
    emphasis: bool = False
    note: Sequence[TrackedChar] | None = None


def step_of(atom: TrackedChar) -> Step:
    """A character of the file as a step."""
    emphasis = atom.emphasis if atom.char is None else atom.char.emphasis
    return Step(atom.state, atom.text, atom.by, atom.char, emphasis, atom.note)


def steps_between(chars: Sequence[Char], atoms: Sequence[TrackedChar], by: ChangeAuthor) -> list[Step]:
    """The steps from a text to another by comparing them; *by* is who did it where the file does not say."""
    found, after = [], iter(atoms)
    for state, place in differences("".join(one.text for one in chars), "".join(one.text for one in atoms)):
        if state is ChangeState.added:
            atom = next(after)
            found.append(Step(state, atom.text, atom.by or by, None, atom.emphasis, atom.note))
        else:
            note = next(after).note if state is ChangeState.same else None
            char = chars[place]
            found.append(Step(state, char.text, by, char, char.emphasis, note))
    return found


# --- the source that a text has -------------------------------------------------------------------


def source_of(steps: Sequence[Step], kind: PassageKind) -> str:
    """The source of all that is left after *steps*: words, emphasis and footnotes, without blanks around."""
    left = [one for one in steps if one.state is not ChangeState.gone]
    if kind in {PassageKind.subject, PassageKind.heading}:
        return "".join(one.text for one in left if one.note is None).strip()
    pieces: list[Span] = []
    for (is_note, emphasis), some in groupby(left, lambda one: (one.note is not None, one.emphasis)):
        if is_note:
            pieces += [Span(SpanKind.note, text) for one in some if (text := note_text(one))]
            continue
        text = "".join(one.text for one in some)
        inner = text.strip()
        if not emphasis or not inner or "*" in {inner[0], inner[-1]}:  # `check_marks` takes that for **
            pieces.append(Span(SpanKind.words, text))
            continue
        before, after = text[: text.index(inner)], text[text.index(inner) + len(inner) :]
        pieces += [Span(SpanKind.words, before), Span(SpanKind.emphasis, inner), Span(SpanKind.words, after)]
    return markup.written(tuple(one for one in pieces if one.text)).strip()


def note_text(step: Step) -> str:
    """What a footnote says once all changes are accepted."""
    return "".join(
        one.text for one in step.note or () if one.state is not ChangeState.gone and not one.note
    ).strip()


def _left(steps: Sequence[Step]) -> list[str]:
    """What is read after *steps*, character by character, a footnote by its text."""
    left = [one for one in steps if one.state is not ChangeState.gone]
    return [one.text if one.note is None else f"^{note_text(one)}" for one in left]


def _read(source: str, *, marked: bool) -> list[str]:
    """The same of a source."""
    if not marked:
        return list(source)
    return [
        one.text if one.note is None else "^" + "".join(inner.text for inner in one.note)
        for one in chars_of(source)
    ]


# --- changes --------------------------------------------------------------------------------------


def rewordings(passage: Passage, steps: Sequence[Step]) -> list[tuple[Change, ChangeAuthor]]:
    """The changes that *steps* make of the passage, one for what a person replaced at one place."""
    steps = _trimmed(steps)
    marked = passage.kind in {PassageKind.paragraph, PassageKind.demand}
    found = list(_changes(passage, steps, Marks.all if marked else Marks.none))
    if not found:
        return []
    try:
        after = changed(passage.source, *(one for one, _ in found))
        each = [changed(passage.source, one) for one, _ in found]
    except Clash:
        after, each = "", []
    sound = all(one.strip() and (not marked or not markup.check_marks(one)) for one in (after, *each))
    if sound and _read(after, marked=marked) == _left(steps):
        return found
    # Marks of emphasis stood in the way of taking the changes one by one, or nothing was left after one.
    change = reworded(passage.place, passage.source, source_of(steps, passage.kind))
    people = list(dict.fromkeys(by for _, by in found))
    by = replace(people[-1], author=", ".join(dict.fromkeys(one.author for one in people if one.author)))
    return [(change, by)]


def changed(source: str, *changes: Change) -> str:
    """*source* after *changes* that are all about it. Raises `Clash`."""
    return applied(ParsedText(source, ()), [replace(one, place=_SUBJECT) for one in changes]).subject


def _trimmed(steps: Sequence[Step]) -> list[Step]:
    """No text of a letter begins or ends with a blank: it goes with what stood beside it."""
    result = list(steps)
    for order in (range(len(result)), range(len(result) - 1, -1, -1)):
        by: ChangeAuthor | None = None
        for place in order:
            one = result[place]
            if one.state is not ChangeState.gone:
                if not one.text.isspace():
                    break
                if one.state is ChangeState.added:
                    result[place] = replace(one, text="", state=ChangeState.gone)
                else:
                    result[place] = replace(
                        one, state=ChangeState.gone, by=by or _next_by(result, place, order.step)
                    )
            by = one.by or by
    return [one for one in result if one.text]


def _next_by(steps: Sequence[Step], place: int, way: int) -> ChangeAuthor:
    """Who changed what comes after a blank that is at the edge now."""
    rest = steps[place:] if way > 0 else steps[place::-1]
    return next((one.by for one in rest if one.by is not None and one.state is not ChangeState.same), NOBODY)


def _changes(passage: Passage, steps: Sequence[Step], marks: Marks) -> Iterator[tuple[Change, ChangeAuthor]]:
    before: Char | None = None
    own = [one.char for one in steps if one.char is not None]
    at = 0
    for by, some in groupby(steps, lambda one: None if one.state is ChangeState.same else _who(one.by)):
        group = list(some)
        count = sum(one.char is not None for one in group)
        if by is None:
            for one in group:
                if one.char is not None and one.char.note is not None:
                    yield from _note_changes(passage, one)
        else:
            after = own[at + count] if at + count < len(own) else None
            change = _change(passage, group, before, after, marks)
            latest = max((one.by for one in group if one.by), key=lambda one: str(one.at), default=NOBODY)
            yield change, latest
        at += count
        before = own[at - 1] if at else None


def _who(by: ChangeAuthor | None) -> tuple[str, bool]:
    """Changes next to each other are one if the same person made them."""
    return (by.author, by.tracked) if by else ("", False)


def _note_changes(passage: Passage, step: Step) -> Iterator[tuple[Change, ChangeAuthor]]:
    """What was changed inside a footnote that stayed."""
    assert step.char is not None
    assert step.char.note is not None
    chars, atoms = step.char.note, step.note or ()
    before = [one for one in atoms if one.state is not ChangeState.added]
    if "".join(one.text for one in before).strip() == "".join(one.text for one in chars):
        own = iter(chars)
        steps = [
            step_of(one) if one.state is ChangeState.added else replace(step_of(one), char=char)
            for one in atoms
            if (char := None if one.state is ChangeState.added else next(own, None))
            or one.state is ChangeState.added
        ]
    else:
        steps = steps_between(chars, [one for one in atoms if one.state is not ChangeState.gone], NOBODY)
    if note_text(step):
        yield from _changes(passage, _trimmed(steps), Marks.inside)
    else:
        by = next((one.by for one in atoms if one.by), NOBODY)
        start, end = step.char.start, step.char.end
        assert start is not None
        assert end is not None
        yield Change(ChangeKind.reword, passage.place, start, end, ""), by


def _change(
    passage: Passage, group: Sequence[Step], before: Char | None, after: Char | None, marks: Marks
) -> Change:
    """One replacement; *before* and *after* are the passage's characters around it."""
    gone = [one.char for one in group if one.char is not None]
    added = [one for one in group if one.state is ChangeState.added]
    if marks is not Marks.all:
        start = gone[0].start if gone else before.end if before else after.start if after else 0
        end = gone[-1].end if gone else start
        text = "".join(one.text for one in added if one.note is None)
        text = source_between(added, inside=True) if marks is Marks.inside else text
        return Change(ChangeKind.reword, passage.place, start or 0, end or 0, text)
    start, end, closes, opens, inside = _range(
        gone, before, after, emphasis=any(one.emphasis for one in added)
    )
    text = source_between(added, inside=inside)
    return Change(ChangeKind.reword, passage.place, start, end, "*" * closes + text + "*" * opens)


def source_between(added: Sequence[Step], *, inside: bool) -> str:
    """The source of words that are put in, *inside* of an emphasis or a footnote."""
    if inside:
        return markup.written((Span(SpanKind.emphasis, "".join(one.text for one in added)),))[1:-1]
    text = "".join(one.text for one in added)
    if not text.strip() or all(one.note is None and not one.emphasis for one in added):
        return markup.escaped(text)
    lead, tail = text[: len(text) - len(text.lstrip())], text[len(text.rstrip()) :]
    return lead + source_of(added, PassageKind.paragraph) + tail


def _range(
    gone: Sequence[Char], before: Char | None, after: Char | None, *, emphasis: bool
) -> tuple[int, int, bool, bool, bool]:
    """The characters of the source that are replaced, with the marks of an emphasis that is gone as a whole.

    Then whether an emphasis that began before has to be closed, one that goes on after to be opened, and
    whether the new words stand inside of one.
    """
    if not gone:
        start, inside = _gap(before, after, emphasis=emphasis)
        return start, start, False, False, inside
    first, last = gone[0], gone[-1]
    begins = first.emphasis and not _together(before, first)
    ends = last.emphasis and not _together(last, after)
    whole = all(_together(one, other) for one, other in pairwise(gone))
    start, end = first.start or 0, last.end or 0
    if first.emphasis and whole:
        return (
            (start - 1, end + 1, False, False, False) if begins and ends else (start, end, False, False, True)
        )
    closes, opens = first.emphasis and not begins, last.emphasis and not ends
    return start - begins, end + ends, closes, opens, False


def _together(one: Char | None, other: Char | None) -> bool:
    """Whether two neighbours stand in the same emphasis."""
    return (
        one is not None and other is not None and one.emphasis and other.emphasis and one.end == other.start
    )


def _gap(before: Char | None, after: Char | None, *, emphasis: bool) -> tuple[int, bool]:
    """Where words go in between two characters, and whether that is inside of an emphasis."""
    if before is not None and before.end is not None:
        if before.emphasis and (emphasis or _together(before, after)):
            return before.end, True
        if not (emphasis and after is not None and after.emphasis):
            return before.end + before.emphasis, False
    if after is not None and after.start is not None:
        if after.emphasis and emphasis:
            return after.start, True
        return after.start - after.emphasis, False
    return 0, False
