"""The little that a paragraph of a letter can hold besides words: emphasis and footnotes. Pure.

``*emphasised*`` and ``words^[a footnote]``; neither stands inside the other. A backslash before ``*``,
``^``, ``[``, ``]`` or itself makes it a plain character. Headings and the subject have no such marks. To
`spans` whatever else looks like a mark is plain; `check_marks` refuses what may have been meant otherwise.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg

# A text is read in one way only, and once (`++`): of two readings a hostile one would have all to be tried.
_PLAIN: Final = r"(?:\\[\\*^\[\]]|[^\\*^\[\]]|\\(?![\\*^\[\]])|\^(?!\[))"
_MARK: Final = re.compile(
    rf"(?P<escaped>\\[\\*^\[\]])"
    rf"|\^\[(?P<note>(?:{_PLAIN}|\*)++)\]"
    rf"|\*(?P<emphasis>(?!\s)(?:{_PLAIN}|[\[\]])++(?<!\s))\*"
)
_ESCAPED: Final = re.compile(r"\\([\\*^\[\]])")
_SPECIAL: Final = re.compile(r"[\\*]|\^(?=\[)|(?<=\^)\[")


class SpanKind(StrEnum):
    """What a piece of a paragraph is."""

    words = "words"
    emphasis = "emphasis"
    note = "note"


@dataclass(frozen=True)
class Span:
    """A piece of a paragraph; a note's ``text`` is what stands in the footnote."""

    kind: SpanKind
    text: str


def spans(source: str) -> tuple[Span, ...]:
    """The pieces of a paragraph's source, in order; neighbouring words are one piece."""
    found: list[Span] = []
    words, end = "", 0
    for mark in _MARK.finditer(source):
        words += source[end : mark.start()]
        end = mark.end()
        if mark["escaped"]:
            words += mark["escaped"][1]
            continue
        if words:
            found.append(Span(SpanKind.words, words))
            words = ""
        kind = SpanKind.note if mark["note"] is not None else SpanKind.emphasis
        found.append(Span(kind, _ESCAPED.sub(r"\1", mark[kind.value])))
    words += source[end:]
    if words:
        found.append(Span(SpanKind.words, words))
    return tuple(found)


def plain(source: str) -> str:
    """The paragraph's words without marks and footnotes: for titles, mails, what is searched."""
    return "".join(span.text for span in spans(source) if span.kind is not SpanKind.note)


def escaped(words: str) -> str:
    """The source whose only piece is *words*: for text that comes from elsewhere."""
    return _SPECIAL.sub(r"\\\g<0>", words)


def written(pieces: tuple[Span, ...]) -> str:
    """The source of *pieces*; `spans` gives them back."""
    return "".join(
        escaped(one.text)
        if one.kind is SpanKind.words
        else f"^[{_inside(one.text)}]"
        if one.kind is SpanKind.note
        else f"*{_inside(one.text)}*"
        for one in pieces
    )


def _inside(words: str) -> str:
    return re.sub(r"[\\*^\[\]]", r"\\\g<0>", words)


_OTHER_MARKS: Final[tuple[tuple[re.Pattern[str], LazyMessage], ...]] = (
    (re.compile(r"\*\*|__(?=\S)"), msg("There is one kind of emphasis: *like this*.")),
    (
        re.compile(r"\[[^\[\]]*+\]\([^()]*+[()]"),
        msg("There are no links or pictures; write the address out."),
    ),
    (re.compile(r"^\s*[-+•]\s"), msg("There are no lists but the numbered demands; write a sentence.")),
    (
        re.compile(r"`[^`]+`|^\s*>\s|^\s*\|.*\|\s*$"),
        msg("A paragraph has words, *emphasis* and footnotes."),
    ),
)
_OPEN: Final = re.compile(r"(?<!\S)\*(?=\S)|(?<=\S)\*(?!\S)|\^\[")


def check_marks(source: str) -> LazyMessage | None:
    """What looks like a mark that a paragraph cannot hold, or is not closed; None if nothing does."""
    for pattern, sentence in _OTHER_MARKS:
        if pattern.search(source):
            return sentence
    left = _MARK.sub("", source)
    if _OPEN.search(left):
        return msg("An emphasis (*) or a footnote (^[) is not closed. Write \\* for an asterisk.")
    if "^[]" in source:
        return msg("A footnote is empty.")
    return None
