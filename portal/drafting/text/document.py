"""The multilingual document model of a letter: sections, blocks, digest and validation.

A `Document` holds plain text only, with the same structure in every language. Its canonical form is exactly
the JSON in the record of an issued letter (``languages``, ``prevails``, ``subject``, ``sections``), so anyone
can recompute the approved revision's digest from the record.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from enum import StrEnum
from functools import lru_cache
from typing import Any, Final

from portal.core.digest import digest_of
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.text.markup import check_marks

MAX_SECTIONS: Final = 40
MAX_BLOCKS: Final = 60
"""Maximum number of paragraphs and demands in a section."""
MAX_TEXT: Final = 5_000
"""Maximum length of a paragraph or demand, in characters."""
MAX_LINE: Final = 200
"""Maximum length of the subject or a heading, in characters."""
MAX_TOTAL: Final = 120_000
"""Maximum length of the letter in one language, in characters."""
MAX_DEMANDS: Final = 20

IDENTIFIER: Final = re.compile(r"[a-z][a-z0-9-]{0,39}")
LANGUAGE: Final = re.compile(r"[a-z]{2,3}(-[A-Za-z0-9]{2,8}){0,3}")
DEADLINE_MARK: Final = re.compile(r"\s*\[(?:by|期限)\s*(\d{4}-\d{2}-\d{2})\]\s*$")
"""A demand's deadline in the editing format. The text of a passage must not end with this pattern."""


class BlockKind(StrEnum):
    """The type of a block: paragraph or demand."""

    paragraph = "paragraph"
    demand = "demand"


@dataclass(frozen=True)
class Block:
    """A paragraph or demand. ``id`` is unique in its section; only demands have a number and deadline."""

    id: str
    kind: BlockKind
    text: str
    number: int | None = None
    deadline: date | None = None

    def as_json(self) -> dict[str, Any]:
        if self.kind is BlockKind.paragraph:
            return {"id": self.id, "kind": "paragraph", "text": self.text}
        return {
            "id": self.id,
            "kind": "demand",
            "number": self.number,
            "text": self.text,
            "deadline": None if self.deadline is None else self.deadline.isoformat(),
        }


@dataclass(frozen=True)
class Section:
    """A heading and its blocks. ``id`` is the same in every language and revision."""

    id: str
    heading: str
    blocks: tuple[Block, ...]

    def as_json(self) -> dict[str, Any]:
        return {"id": self.id, "heading": self.heading, "blocks": [block.as_json() for block in self.blocks]}


@dataclass(frozen=True)
class Document:
    """A letter's text in all its languages (BCP 47 tags). ``prevails`` is the authoritative language."""

    languages: tuple[str, ...]
    prevails: str
    subject: Mapping[str, str]
    sections: Mapping[str, tuple[Section, ...]]

    def as_json(self) -> dict[str, Any]:
        """Return the canonical form. The letter's record has the same four fields."""
        return {
            "languages": list(self.languages),
            "prevails": self.prevails,
            "subject": {language: self.subject[language] for language in self.languages},
            "sections": {
                language: [section.as_json() for section in self.sections[language]]
                for language in self.languages
            },
        }

    @property
    def digest(self) -> str:
        """The digest of the canonical form (RFC 8785), covering all languages."""
        return digest_of(self.as_json())

    def demands(self, language: str) -> tuple[Block, ...]:
        """Return the demands in one language, in order."""
        return tuple(
            block
            for section in self.sections[language]
            for block in section.blocks
            if block.kind is BlockKind.demand
        )


def document_from_json(value: Mapping[str, Any]) -> Document:
    """Build a document from its canonical form, or from a record, whose other fields are ignored.

    Raises `ValidationError` if the value does not match the schema.
    """
    try:
        return Document(
            languages=tuple(value["languages"]),
            prevails=value["prevails"],
            subject=dict(value["subject"]),
            sections={
                language: tuple(_section_from_json(section) for section in value["sections"][language])
                for language in value["languages"]
            },
        )
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        raise ValidationError([FieldError("document", msg("This is not the text of a letter."))]) from error


def _section_from_json(value: Mapping[str, Any]) -> Section:
    return Section(value["id"], value["heading"], tuple(_block_from_json(block) for block in value["blocks"]))


def _block_from_json(value: Mapping[str, Any]) -> Block:
    deadline = value.get("deadline")
    return Block(
        id=value["id"],
        kind=BlockKind(value["kind"]),
        text=value["text"],
        number=value.get("number"),
        deadline=None if deadline is None else date.fromisoformat(deadline),
    )


# --- Validation ---


def find_unprintable(text: str) -> str | None:
    """Return the first character that is not allowed in a letter, as ``U+202E``, or None.

    Control characters (NUL, line breaks), surrogates, and private-use and unassigned code points are
    rejected. So are format characters, which are invisible or change the text direction: two texts that look
    the same must be the same. Variation selectors (category Mn) are allowed because names need them.
    """
    for character in text:
        if unicodedata.category(character) in {"Cc", "Cf", "Cs", "Co", "Cn", "Zl", "Zp"}:
            return f"U+{ord(character):04X}"
    return None


def check_text(text: str, max_characters: int) -> LazyMessage | None:
    """Return an error message if *text* is not valid in a letter, otherwise None."""
    if not text.strip():
        return msg("It is empty.")
    if len(text) > max_characters:
        return msg(
            "It has %(have)s characters; at most %(most)s are possible.", have=len(text), most=max_characters
        )
    code_point = find_unprintable(text)
    if code_point is not None:
        return msg("It has an invisible or control character (%(code)s); remove it.", code=code_point)
    if text != text.strip():
        return msg("It begins or ends with a space.")
    if re.search(r"\{[^{}]*\}", text):
        return msg("A place in braces is not filled in.")
    return None


def check_font_coverage(text: str) -> LazyMessage | None:
    """Return an error message if the PDF fonts lack a character of *text*, otherwise None.

    *text* must not contain control characters. This is checked early because, by the time a letter is issued,
    its text is signed and its reference number assigned.
    """
    if all(_is_common_character(char) for char in text):
        return None
    from portal.lib.pdf.text.font_fallback import find_unprintable_char

    for style in ("serif", "serif-bold", "serif-italic"):
        code = find_unprintable_char(text, style)
        if code:
            return msg("No typeface of the letter has the character %(code)s; write it otherwise.", code=code)
    return None


@lru_cache(maxsize=8_192)
def _is_common_character(char: str) -> bool:
    """Return True for characters in cp1252 or cp932, except ≒, the only one that the fonts lack."""
    for encoding in ("cp1252", "cp932"):
        try:
            char.encode(encoding)
        except UnicodeEncodeError:
            continue
        return char != "≒"
    return False


def find_document_errors(document: Document) -> tuple[FieldError, ...]:
    """Return all errors that prevent publication, each with its location (``ja/demands/d1``)."""
    if not document.languages or len(set(document.languages)) != len(document.languages):
        return (FieldError("languages", msg("Name each language of the letter once.")),)
    if any(not LANGUAGE.fullmatch(language) for language in document.languages):
        return (FieldError("languages", msg("A language is written like en or ja.")),)
    if document.prevails not in document.languages:
        return (FieldError("prevails", msg("The language that prevails is not one of the letter’s.")),)
    if any(
        language not in document.sections or language not in document.subject
        for language in document.languages
    ):
        return (FieldError("languages", msg("The text is missing in one of the languages.")),)
    errors: list[FieldError] = []
    for language in document.languages:
        errors += _find_text_errors(document, language)
        errors += _find_structure_errors(document.sections[language], language)
    errors += _find_language_mismatches(document)
    return tuple(errors)


def validate_document(document: Document) -> Document:
    """Return *document*, or raise `ValidationError` with all errors from `find_document_errors`."""
    errors = find_document_errors(document)
    if errors:
        raise ValidationError(errors)
    return document


def _find_text_errors(document: Document, language: str) -> Iterator[FieldError]:
    total = 0
    texts: list[tuple[str, str, int]] = [(f"{language}/subject", document.subject[language], MAX_LINE)]
    for section in document.sections[language]:
        texts.append((f"{language}/{section.id}", section.heading, MAX_LINE))
        texts += [(f"{language}/{section.id}/{block.id}", block.text, MAX_TEXT) for block in section.blocks]
    for where, text, max_length in texts:
        total += len(text)
        message = (
            check_text(text, max_length)
            or (check_marks(text) if max_length == MAX_TEXT else None)
            or check_font_coverage(text)
        )
        if message is not None:
            yield FieldError(where, message)
        elif DEADLINE_MARK.search(text):
            yield FieldError(where, msg("A deadline in brackets belongs to a demand, not into its text."))
    if total > MAX_TOTAL:
        yield FieldError(language, msg("The letter has more than %(most)s characters.", most=MAX_TOTAL))


def _find_structure_errors(sections: Sequence[Section], language: str) -> Iterator[FieldError]:
    if not sections:
        yield FieldError(language, msg("The letter has no section."))
    if len(sections) > MAX_SECTIONS:
        yield FieldError(language, msg("The letter has more than %(most)s sections.", most=MAX_SECTIONS))
    ids = [section.id for section in sections]
    for place, section in enumerate(sections):
        where = f"{language}/{section.id}"
        if not IDENTIFIER.fullmatch(section.id):
            yield FieldError(
                where, msg("A section’s id has small letters, digits and hyphens, 40 at most: {#facts}.")
            )
        if section.id in ids[:place]:
            yield FieldError(where, msg("Two sections have the same id."))
        if not 1 <= len(section.blocks) <= MAX_BLOCKS:
            yield FieldError(
                where, msg("A section has at least one paragraph and at most %(most)s.", most=MAX_BLOCKS)
            )
        blocks = [block.id for block in section.blocks]
        if len(set(blocks)) != len(blocks) or not all(IDENTIFIER.fullmatch(block_id) for block_id in blocks):
            yield FieldError(
                where, msg("Two paragraphs of the section have the same id, or one has a bad one.")
            )
    yield from _find_numbering_errors(sections, language)


def _find_numbering_errors(sections: Sequence[Section], language: str) -> Iterator[FieldError]:
    """Yield errors unless the demands are numbered 1, 2, 3 … across all sections."""
    expected = 1
    for section in sections:
        for block in section.blocks:
            where = f"{language}/{section.id}/{block.id}"
            if block.kind is BlockKind.paragraph:
                if block.number is not None or block.deadline is not None:
                    yield FieldError(where, msg("Only a demand has a number or a deadline."))
                continue
            if block.number != expected:
                yield FieldError(
                    where, msg("The demands are numbered 1, 2, 3 …; here %(n)s is expected.", n=expected)
                )
            expected += 1
    if expected - 1 > MAX_DEMANDS:
        yield FieldError(language, msg("The letter has more than %(most)s demands.", most=MAX_DEMANDS))


def _find_language_mismatches(document: Document) -> Iterator[FieldError]:
    """Yield errors where a language's sections, blocks, numbers or deadlines differ from the first's."""
    first, *others = document.languages
    model = document.sections[first]
    for language in others:
        sections = document.sections[language]
        if [section.id for section in sections] != [section.id for section in model]:
            yield FieldError(
                language,
                msg(
                    "The sections are not the same as in “%(first)s”: it has %(there)s, here are %(here)s.",
                    first=first,
                    there=", ".join(section.id for section in model),
                    here=", ".join(section.id for section in sections),
                ),
            )
            continue
        for theirs, ours in zip(model, sections, strict=True):
            shape = [(block.id, block.kind, block.number, block.deadline) for block in theirs.blocks]
            if shape != [(block.id, block.kind, block.number, block.deadline) for block in ours.blocks]:
                yield FieldError(
                    f"{language}/{ours.id}",
                    msg(
                        "Paragraphs, demand numbers or deadlines differ from this section in “%(first)s”.",
                        first=first,
                    ),
                )
