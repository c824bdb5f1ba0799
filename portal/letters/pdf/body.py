"""Lay out the letter's text in one language, from the letterhead to the prevailing-language clause."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import date
from typing import Any, Final

from portal.drafting.text.markup import Span, SpanKind, spans
from portal.letters.pdf.labels import label as word
from portal.letters.pdf.labels import language_word, part_word, western
from portal.letters.pdf.page_template import (
    LayoutContext,
    heading,
    letterhead,
    paragraph,
    reference_block,
    small,
)
from portal.lib.pdf.canvas import GREY, PdfCanvas, serif
from portal.lib.pdf.metadata import Node
from portal.lib.pdf.pagination import Block, NewPage, Text
from portal.lib.pdf.rich_text import Piece, Styled, emphasis, superior
from portal.signoffs.rounds.coalition import in_words

_INDENT = 24.0
_NOTE: Final = 8.5
_NOTE_INDENT: Final = 11.0


def part(letter: LayoutContext, language: str) -> Iterator[Block]:
    """Yield the blocks of the complete letter in *language*."""
    yield letterhead(letter, language)
    yield reference_block(letter, language)
    subject = letter.one(letter.record["subject"], language)
    label = word("subject", language)
    bold = serif(language, bold=True)
    yield heading(
        str(subject),
        language,
        size=12.5,
        leading=18.5,
        label=label,
        indent=bold.width(label) * 12.5 / 1000 + 7,
        after=4,
        bookmark=part_word(language),
    )
    yield from _text(letter, language)
    yield from _prevails(letter, language)


def _supplement(letter: LayoutContext, language: str) -> Iterator[Text]:
    """Yield a supplement's preamble: the letter that it joins and the new number of supporters."""
    first, joining = letter.record["supplements"], letter.record["signatories"]["total"]
    day = western(date.fromisoformat(first["date"]), language)
    title = word("supplement", language, reference=first["reference"], date=day)
    yield paragraph(title, language, style=serif(language, bold=True), before=4, after=2)
    yield paragraph(word("supplement_joins", language), language, after=2)
    counts = {"joining": joining, "withdrawn": first["withdrawn"], "total": first["before"] + joining}
    yield paragraph(word("supplement_count", language, **counts), language)


def _text(letter: LayoutContext, language: str) -> Iterator[Block]:
    """Yield the letter's sections."""
    if "supplements" in letter.record:
        yield from _supplement(letter, language)
    texts = Marked(language)
    for number, section in enumerate(letter.record["sections"].get(language, ())):
        yield from _section(section, texts)
        if number == 0 and letter.record.get("coalition"):
            yield paragraph(in_words(letter.record["coalition"], language), language)


def translations(letter: LayoutContext) -> Iterator[Block | NewPage]:
    """Yield an annex for each non-prevailing language, if the translations are annexed."""
    for number, language in enumerate(letter.languages[1:] if letter.annexed else ()):
        yield NewPage()
        annex = _annex(letter, number)
        titles = [
            word(
                "annex_translation",
                title_language,
                letter=annex,
                language=language_word(language, title_language),
            )
            for title_language in letter.languages
        ]
        yield heading("\n".join(titles), letter.main, bookmark=titles[0])
        only = word("translation_only", language, prevailing=language_word(letter.main, language))
        yield small(only, language, colour=GREY, after=6)
        yield heading(str(letter.one(letter.record["subject"], language)), language, level=2)
        yield from _text(letter, language)


def _annex(letter: LayoutContext, number: int) -> str:
    """Return the letter that labels a translation's annex. It follows the schedule and the exhibits."""
    return chr(ord("B") + number + bool(letter.record.get("exhibits")))


class Marked:
    """Builds paragraphs from marked-up text in one language, numbering footnotes consecutively."""

    def __init__(self, language: str) -> None:
        self.language, self._notes = language, 0

    def paragraph(self, text: str, **options: Any) -> Text:
        """Build a paragraph from the record's markup, with its emphasis and footnotes."""
        parsed = spans(text)
        if all(span.kind is SpanKind.words for span in parsed):
            return paragraph("".join(span.text for span in parsed), self.language, **options)
        pieces = [piece for n, span in enumerate(parsed) for piece in self._pieces(span, parsed[:n])]
        words = "".join(piece.text for piece in pieces)
        return paragraph(words, self.language, of=Styled, pieces=pieces, **options)

    def _pieces(self, span: Span, before: Sequence[Span]) -> Iterator[Piece]:
        if span.kind is SpanKind.words:
            yield Piece(span.text, serif(self.language))
        elif span.kind is SpanKind.emphasis:
            yield Piece(span.text, emphasis(self.language))
        else:
            # Always use the Latin font for the numbers, because they are full-width in the Japanese font.
            if before and before[-1].kind is SpanKind.note:
                yield Piece(" ", serif("en"))  # Keep notes 1 and 2 from reading as note 12.
            self._notes += 1
            mark = superior(self._notes)
            yield Piece(mark, serif("en"), self._note(mark, span.text))

    def _note(self, mark: str, words: str) -> Text:
        return paragraph(
            words,
            self.language,
            size=_NOTE,
            tag="Note",
            label=mark,
            label_style=serif("en"),
            indent=_NOTE_INDENT,
            after=2.0,
        )


def _section(section: Mapping[str, Any], texts: Marked) -> Iterator[Block]:
    language = texts.language
    if section.get("heading"):
        yield heading(section["heading"], language, level=2, bookmark=section["heading"], depth=1)
    items = _list()
    blocks = section.get("blocks", ())
    for block, following in zip(blocks, [*blocks[1:], None], strict=True):
        if block["kind"] == "demand":
            yield from _demand(block, texts, items)
        else:
            items = _list()
            # Keep an introduction such as "We therefore ask:" on the same page as the first demand.
            leads = following is not None and following["kind"] == "demand"
            yield texts.paragraph(block["text"], keep=leads)


def _list() -> Callable[[PdfCanvas], Node]:
    """Return a factory for the structure elements of a list's items. The first call creates the list."""
    nodes: list[Node] = []

    def item(sheet: PdfCanvas) -> Node:
        if not nodes:
            nodes.append(sheet.tags.root.add("L"))
        return nodes[0].add("LI")

    return item


def _demand(block: Mapping[str, Any], texts: Marked, item: Callable[[PdfCanvas], Node]) -> Iterator[Text]:
    """Yield a demand with a hanging number, followed by its deadline."""
    deadline, language = block.get("deadline"), texts.language
    yield texts.paragraph(
        block["text"],
        label=f"{block['number']}.",
        label_style=serif(language, bold=True),
        indent=_INDENT,
        tag="LBody",
        parent=item,
        keep=bool(deadline),
        after=2.0 if deadline else 6.5,
    )
    if deadline:
        by = word("by_deadline", language, date=western(date.fromisoformat(deadline), language))
        yield paragraph(by, language, style=serif(language, bold=True), indent=_INDENT)


def _prevails(letter: LayoutContext, language: str) -> Iterator[Text]:
    if len(letter.languages) < 2:
        return
    prevailing = str(letter.record.get("prevails") or letter.main)
    named = letter.languages[1:] if letter.annexed else letter.languages
    readers = (
        letter.languages if letter.annexed else (language,)
    )  # Readers who need the annex are told in its language.
    for number, reader in enumerate(readers):
        clause = word(
            "prevails_alone" if letter.annexed else "prevails",
            reader,
            languages=word("and", reader).join(language_word(tag, reader) for tag in named),
            prevailing=language_word(prevailing, reader),
            letter=_annex(letter, 0),
        )
        yield small(clause, reader, before=0 if number else 10, colour=GREY)
