"""The file structure shared by the Word writer and reader: passages, their order and their bookmarks."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from portal.core.i18n.messages import msg
from portal.drafting.text.alignment import Place
from portal.drafting.text.document import Block, BlockKind, Document
from portal.drafting.text.markup import SpanKind, spans

W: Final = "http://schemas.openxmlformats.org/wordprocessingml/2006/main"
R: Final = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
RELATIONS: Final = "http://schemas.openxmlformats.org/package/2006/relationships"
CONTENT_TYPES: Final = "http://schemas.openxmlformats.org/package/2006/content-types"
CUSTOM: Final = "http://schemas.openxmlformats.org/officeDocument/2006/custom-properties"
VALUES: Final = "http://schemas.openxmlformats.org/officeDocument/2006/docPropsVTypes"
DIGEST_NAME: Final = "Rensho digest"
"""The custom document property that holds the digest of the exported revision."""


class PassageKind(StrEnum):
    """The role of a paragraph in the file. ``guide`` is the instruction for returning the file."""

    guide = "guide"
    subject = "subject"
    heading = "heading"
    paragraph = "paragraph"
    demand = "demand"


@dataclass(frozen=True)
class Char:
    """A displayed character of a passage, or a footnote (then ``note`` is set and ``text`` is its mark).

    ``start`` and ``end`` give its range in the source. They are None for a demand's deadline, which is not
    part of the source.
    """

    text: str
    start: int | None
    end: int | None
    emphasis: bool = False
    note: tuple[Char, ...] | None = None


@dataclass(frozen=True)
class Passage:
    """A paragraph of the file: its language, location in the letter, source and displayed characters."""

    language: str
    place: Place
    kind: PassageKind
    source: str
    chars: tuple[Char, ...]

    @property
    def text(self) -> str:
        return "".join(char.text for char in self.chars)


NOTE_MARK: Final = "\ufffc"
"""The placeholder for a footnote in a passage's text."""


def guide(language: str, revision: int) -> str:
    """Return the instruction for returning the file, which starts each language's part."""
    return msg(
        "Change the text here as you are used to, with changes tracked, and comment where you like. Then"
        " open revision %(n)s in the portal and choose “Upload your edited Word file”.",
        n=revision,
    ).render(language)


def passages(document: Document, revision: int) -> tuple[Passage, ...]:
    """Return all paragraphs of the file in order, one language after another."""
    return tuple(
        passage for language in document.languages for passage in _of_language(document, language, revision)
    )


def _of_language(document: Document, language: str, revision: int) -> Iterator[Passage]:
    def plain(place: Place, kind: PassageKind, text: str) -> Passage:
        return Passage(language, place, kind, text, _plain(text))

    yield plain(("", "guide"), PassageKind.guide, guide(language, revision))
    yield plain(("", ""), PassageKind.subject, document.subject[language])
    for section in document.sections[language]:
        yield plain((section.id, ""), PassageKind.heading, section.heading)
        for block in section.blocks:
            chars = chars_of(block.text) + tuple(
                Char(char, None, None) for char in deadline_words(block, language)
            )
            yield Passage(language, (section.id, block.id), PassageKind(block.kind.value), block.text, chars)


def deadline_words(block: Block, language: str) -> str:
    """Return the suffix that shows a demand's deadline, as in the editing format."""
    if block.kind is BlockKind.paragraph or block.deadline is None:
        return ""
    return f" [{'期限' if language == 'ja' else 'by'} {block.deadline.isoformat()}]"


def _plain(text: str) -> tuple[Char, ...]:
    return tuple(Char(char, n, n + 1) for n, char in enumerate(text))


def chars_of(source: str) -> tuple[Char, ...]:
    """Return a paragraph's displayed characters, each with its range in *source*."""
    chars: list[Char] = []
    at = 0
    for span in spans(source):
        if span.kind is SpanKind.words:
            span_chars, at = _taken(source, span.text, at)
            chars += span_chars
            continue
        span_chars, end = _taken(source, span.text, at + (2 if span.kind is SpanKind.note else 1))
        if span.kind is SpanKind.note:
            chars.append(Char(NOTE_MARK, at, end + 1, note=span_chars))
        else:
            chars += [Char(char.text, char.start, char.end, emphasis=True) for char in span_chars]
        at = end + 1
    return tuple(chars)


def _taken(source: str, text: str, at: int) -> tuple[tuple[Char, ...], int]:
    """Locate the possibly escaped characters of *text* in *source* from *at*. Return them and the end."""
    chars = []
    for char in text:
        end = at + 1 if source[at] == char and not _is_escape(source, at) else at + 2
        chars.append(Char(char, at, end))
        at = end
    return tuple(chars), at


def _is_escape(source: str, at: int) -> bool:
    return source[at] == "\\" and source[at + 1 : at + 2] in {"\\", "*", "^", "[", "]"}


def bookmarks(some: tuple[Passage, ...]) -> Mapping[tuple[str, Place], str]:
    """Return a bookmark name for each passage, made of its language, section and block (``ja_demands_d1``).

    Word allows at most 40 letters, digits and underscores. Longer or duplicate names are truncated and
    numbered.
    """
    names: dict[tuple[str, Place], str] = {}
    for number, passage in enumerate(some):
        name = re.sub(r"[^A-Za-z0-9]", "_", "_".join(filter(None, (passage.language, *passage.place))))
        if passage.kind is PassageKind.subject:
            name += "_subject"
        if len(name) > 40 or name in names.values():
            name = f"{name[:35]}_{number}"
        names[passage.language, passage.place] = name
    return names
