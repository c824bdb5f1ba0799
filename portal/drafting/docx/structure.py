"""What a letter's Word file and its reader agree on: the passages, their order and their bookmarks. Pure."""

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
"""The document property with the digest of the revision that the file was written from."""


class PassageKind(StrEnum):
    """What a paragraph of the file is; ``guide`` is the line that says how to return it."""

    guide = "guide"
    subject = "subject"
    heading = "heading"
    paragraph = "paragraph"
    demand = "demand"


@dataclass(frozen=True)
class Char:
    """One character of a passage as it is read, or a footnote (``note``, then ``text`` is the mark's).

    ``start`` and ``end`` are the characters of the source that it takes; None for what is not in the
    source: a demand's deadline.
    """

    text: str
    start: int | None
    end: int | None
    emphasis: bool = False
    note: tuple[Char, ...] | None = None


@dataclass(frozen=True)
class Passage:
    """A paragraph of the file: in which language and where in the letter, its source, what is read."""

    language: str
    place: Place
    kind: PassageKind
    source: str
    chars: tuple[Char, ...]

    @property
    def text(self) -> str:
        return "".join(one.text for one in self.chars)


NOTE_MARK: Final = "\ufffc"
"""What stands for a footnote in a passage's text."""


def guide(language: str, revision: int) -> str:
    """How the file comes back: the first line of each language."""
    return msg(
        "Change the text here as you are used to, with changes tracked, and comment where you like. Then"
        " open revision %(n)s in the portal and choose “Upload your edited Word file”.",
        n=revision,
    ).render(language)


def passages(document: Document, revision: int) -> tuple[Passage, ...]:
    """Every paragraph of the file in its order, one language after the other."""
    return tuple(one for language in document.languages for one in _of_language(document, language, revision))


def _of_language(document: Document, language: str, revision: int) -> Iterator[Passage]:
    def plain(place: Place, kind: PassageKind, text: str) -> Passage:
        return Passage(language, place, kind, text, _plain(text))

    yield plain(("", "guide"), PassageKind.guide, guide(language, revision))
    yield plain(("", ""), PassageKind.subject, document.subject[language])
    for section in document.sections[language]:
        yield plain((section.id, ""), PassageKind.heading, section.heading)
        for block in section.blocks:
            chars = chars_of(block.text) + tuple(
                Char(one, None, None) for one in deadline_words(block, language)
            )
            yield Passage(language, (section.id, block.id), PassageKind(block.kind.value), block.text, chars)


def deadline_words(block: Block, language: str) -> str:
    """A demand's deadline as it stands behind its text, as in the editing format."""
    if block.kind is BlockKind.paragraph or block.deadline is None:
        return ""
    return f" [{'期限' if language == 'ja' else 'by'} {block.deadline.isoformat()}]"


def _plain(text: str) -> tuple[Char, ...]:
    return tuple(Char(one, n, n + 1) for n, one in enumerate(text))


def chars_of(source: str) -> tuple[Char, ...]:
    """A paragraph's source as it is read, each character with the piece of the source that it takes."""
    found: list[Char] = []
    at = 0
    for span in spans(source):
        if span.kind is SpanKind.words:
            some, at = _taken(source, span.text, at)
            found += some
            continue
        some, end = _taken(source, span.text, at + (2 if span.kind is SpanKind.note else 1))
        if span.kind is SpanKind.note:
            found.append(Char(NOTE_MARK, at, end + 1, note=some))
        else:
            found += [Char(one.text, one.start, one.end, emphasis=True) for one in some]
        at = end + 1
    return tuple(found)


def _taken(source: str, text: str, at: int) -> tuple[tuple[Char, ...], int]:
    """The characters of *text*, which stand in *source* from *at* on, some escaped; and the end."""
    found = []
    for one in text:
        end = at + 1 if source[at] == one and not _is_escape(source, at) else at + 2
        found.append(Char(one, at, end))
        at = end
    return tuple(found), at


def _is_escape(source: str, at: int) -> bool:
    return source[at] == "\\" and source[at + 1 : at + 2] in {"\\", "*", "^", "[", "]"}


def bookmarks(some: tuple[Passage, ...]) -> Mapping[tuple[str, Place], str]:
    """A name for each passage that says language, section and block (``ja_demands_d1``).

    Word takes letters, digits and underscores, 40 at most: a longer name is cut and numbered.
    """
    names: dict[tuple[str, Place], str] = {}
    for number, one in enumerate(some):
        name = re.sub(r"[^A-Za-z0-9]", "_", "_".join(filter(None, (one.language, *one.place))))
        if one.kind is PassageKind.subject:
            name += "_subject"
        if len(name) > 40 or name in names.values():
            name = f"{name[:35]}_{number}"
        names[one.language, one.place] = name
    return names
