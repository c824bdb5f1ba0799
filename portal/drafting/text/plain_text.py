"""Parse and write the plain-text format in which staff edit one language of a letter.

::

    # Subject of the letter

    ## Facts {#facts}

    A paragraph. Lines are joined until
    an empty line.

    ## Demands {#demands}

    1. Do this. [by 2026-12-18]
    2. And that.

A block may end with an explicit id (``{#p4}``). By default, a paragraph's id is ``p`` plus its position among
the section's paragraphs, and a demand's is ``d`` plus its number. A paragraph that starts like a heading or
demand is escaped with a backslash.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final

from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.text.document import DEADLINE_MARK, Block, BlockKind, Document, Section

MAX_SOURCE: Final = 200_000
"""Maximum length of the source in one language, in characters."""

_ID: Final = re.compile(r"(?<!\s)\s*\{#([^{}\s]*)\}\s*$")
_DEMAND: Final = re.compile(r"(\d{1,3})[.．]\s*(.*)", re.DOTALL)
_NEEDS_ESCAPE: Final = re.compile(r"\\|#|\d{1,3}[.．]")
_WIDE: Final = re.compile(r"[⺀-鿿豈-﫿＀-￯　-〿\U00020000-\U0003ffff]")


@dataclass(frozen=True)
class ParsedText:
    """The subject and sections of one language."""

    subject: str
    sections: tuple[Section, ...]


@dataclass(frozen=True)
class _Chunk:
    line: int
    text: str


def parse_source(source: str) -> ParsedText:
    """Parse one language's source into its subject and sections.

    Raises `ValidationError` with locations such as ``line 12``. Limits, allowed characters and consistency
    between languages are checked by `portal.drafting.text.document.find_document_errors`.
    """
    if len(source) > MAX_SOURCE:
        raise ValidationError(
            [FieldError("line 1", msg("The text has more than %(most)s characters.", most=MAX_SOURCE))]
        )
    reader = _SourceParser()
    for chunk in _split_chunks(source):
        reader.take(chunk)
    return reader.result()


class _SourceParser:
    """A parser that assembles chunks into sections and collects errors."""

    def __init__(self) -> None:
        self.problems: list[FieldError] = []
        self.subject: str | None = None
        self.sections: list[tuple[str, str, list[Block]]] = []

    def refuse(self, line: int, sentence: LazyMessage) -> None:
        self.problems.append(FieldError(f"line {line}", sentence))

    def take(self, chunk: _Chunk) -> None:
        text = chunk.text
        if text.startswith("## "):
            self.heading(chunk)
        elif text.startswith("# "):
            if self.subject is not None or self.sections:
                self.refuse(chunk.line, msg("The subject (#) stands once, at the beginning."))
            self.subject = text[2:].strip()
        elif text.startswith("#"):
            self.refuse(
                chunk.line, msg("A heading begins with ## and a space, the subject with # and a space.")
            )
        elif not self.sections:
            self.refuse(chunk.line, msg("This stands before the first heading (##)."))
        else:
            self.block(chunk)

    def heading(self, chunk: _Chunk) -> None:
        id_match = _ID.search(chunk.text)
        if id_match is None:
            self.refuse(chunk.line, msg("The heading has no id; write it at the end, as in {#facts}."))
        heading = _ID.sub("", chunk.text)[3:].strip()
        self.sections.append((id_match.group(1) if id_match else "", heading, []))

    def block(self, chunk: _Chunk) -> None:
        _, _, blocks = self.sections[-1]
        id_match = _ID.search(chunk.text)
        explicit_id = id_match.group(1) if id_match else None
        text = _ID.sub("", chunk.text)
        demand = _DEMAND.fullmatch(text)
        if demand is None:
            text = text.removeprefix("\\")
            place = sum(block.kind is BlockKind.paragraph for block in blocks) + 1
            blocks.append(Block(explicit_id or f"p{place}", BlockKind.paragraph, text))
            return
        number, text = int(demand.group(1)), demand.group(2)
        deadline: date | None = None
        mark = DEADLINE_MARK.search(text)
        if mark is not None:
            try:
                deadline = date.fromisoformat(mark.group(1))
            except ValueError:
                self.refuse(chunk.line, msg("“%(text)s” is not a date.", text=mark.group(1)))
            text = DEADLINE_MARK.sub("", text)
        blocks.append(Block(explicit_id or f"d{number}", BlockKind.demand, text, number, deadline))

    def result(self) -> ParsedText:
        if self.subject is None:
            self.refuse(1, msg("The text begins with the subject: # and a space, then the subject."))
        if self.problems:
            raise ValidationError(self.problems)
        assert self.subject is not None
        return ParsedText(
            self.subject,
            tuple(
                Section(section_id, heading, tuple(blocks)) for section_id, heading, blocks in self.sections
            ),
        )


def _split_chunks(source: str) -> Iterator[_Chunk]:
    """Yield the headings, paragraphs and demands of *source*, each with its first line number."""
    lines: list[str] = []
    start = 1
    for number, raw in enumerate(source.replace("\r\n", "\n").replace("\r", "\n").split("\n"), 1):
        line = raw.strip()
        alone = line.startswith("#")
        if lines and (not line or alone or _DEMAND.match(line)):
            yield _Chunk(start, _join_lines(lines))
            lines = []
        if alone:
            yield _Chunk(number, line)
        elif line:
            if not lines:
                start = number
            lines.append(line)
    if lines:
        yield _Chunk(start, _join_lines(lines))


def split_passages(source: str) -> list[str]:
    """Return the subject, headings, paragraphs and demands of *source*, unparsed and each on one line."""
    return [chunk.text for chunk in _split_chunks(source)]


def _join_lines(lines: Sequence[str]) -> str:
    """Join wrapped lines, without a space in Japanese."""
    text = lines[0]
    for line in lines[1:]:
        wide = _WIDE.match(line) is not None or _WIDE.fullmatch(text[-1]) is not None
        text += line if wide else " " + line
    return text


def document_to_source(document: Document, language: str) -> str:
    """Serialize one language of *document* to the editing format; the inverse of `parse_source`."""
    return text_to_source(ParsedText(document.subject[language], document.sections[language]), language)


def text_to_source(text: ParsedText, language: str) -> str:
    """Serialize a `ParsedText` to the editing format."""
    parts = [f"# {text.subject}"]
    for section in text.sections:
        parts.append(f"## {section.heading} {{#{section.id}}}")
        place = 0
        for block in section.blocks:
            place += block.kind is BlockKind.paragraph
            parts.append(_write_block(block, language, place))
    return "\n\n".join(parts) + "\n"


def _write_block(block: Block, language: str, place: int) -> str:
    if block.kind is BlockKind.paragraph:
        text = "\\" + block.text if _NEEDS_ESCAPE.match(block.text) else block.text
        default_id = f"p{place}"
    else:
        mark = "期限" if language == "ja" else "by"
        deadline = "" if block.deadline is None else f" [{mark} {block.deadline.isoformat()}]"
        text = f"{block.number}. {block.text}{deadline}"
        default_id = f"d{block.number}"
    return text if block.id == default_id else f"{text} {{#{block.id}}}"


def parse_document(languages: Sequence[str], prevails: str, sources: dict[str, str]) -> Document:
    """Parse *sources*, keyed by language, into a document.

    Raises `ValidationError` with locations such as ``ja/line 12``.
    """
    problems: list[FieldError] = []
    parsed: dict[str, ParsedText] = {}
    for language in languages:
        try:
            parsed[language] = parse_source(sources.get(language, ""))
        except ValidationError as error:
            problems += [
                FieldError(f"{language}/{problem.where}", problem.sentence) for problem in error.problems
            ]
    if problems:
        raise ValidationError(problems)
    return Document(
        languages=tuple(languages),
        prevails=prevails,
        subject={language: parsed[language].subject for language in languages},
        sections={language: parsed[language].sections for language in languages},
    )
