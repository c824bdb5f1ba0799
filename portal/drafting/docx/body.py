"""Build the body, footnotes and numbering of an exported Word file."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import count, groupby
from typing import Any, Final

from lxml.builder import ElementMaker

from portal.drafting.docx.formatting import NUMBER_FORMATS
from portal.drafting.docx.structure import DocxPassage, PassageKind, R, SourceChar, W, assign_bookmark_names
from portal.drafting.text.alignment import PassageLocation
from portal.drafting.text.blocks import DEMAND_STYLE, ListNode, QuoteNode, TableNode, nest_blocks
from portal.drafting.text.document import MAX_LIST_LEVEL, Document
from portal.drafting.text.lists import BULLET, DECIMAL

LOCALES: Final = {"en": "en-GB", "ja": "ja-JP"}
"""Word needs a language tag with a region for spell checking and line breaking."""
STYLE_IDS: Final = {
    PassageKind.guide: "Guide",
    PassageKind.subject: "Title",
    PassageKind.paragraph: "BodyText",
    PassageKind.demand: "ListNumber",
    PassageKind.salutation: "Salutation",
    PassageKind.closing: "Closing",
    PassageKind.item: "ListParagraph",
    PassageKind.quote: "Quote",
    PassageKind.cell: "TableText",
}
_TEXT_WIDTH: Final = 9070
_INDENT: Final = 567
"""The indent per list level. Like all lengths here, it is in twentieths of a point."""
_NESTED_STYLES: Final = (DECIMAL, "(a)", "(i)")
"""The styles that Word uses, by level, for items that the recipient indents."""

w: Final = ElementMaker(namespace=W, nsmap={"w": W, "r": R})


class DocxBody:
    """A builder for the body. Footnotes, lists and links are numbered in order of appearance."""

    def __init__(self, passages: tuple[DocxPassage, ...]) -> None:
        self.root = w.body()
        self.notes: list[Any] = []
        self.links: dict[str, str] = {}
        """The relationship id of each URL."""
        self._passages = {(passage.language, passage.place): passage for passage in passages}
        self._names = assign_bookmark_names(passages)
        self._marks = count(1)
        self._lists: list[Any] = []
        self._demand_lists: dict[str, int] = {}

    def add_text(self, document: Document, language: str) -> None:
        """Append one language of *document*."""
        if (language, ("", "guide")) in self._passages:
            self.root.append(self._paragraph(language, ("", "guide")))
        self.root.append(self._paragraph(language, ("", "")))
        for section in document.sections[language]:
            if section.heading:
                self.root.append(self._paragraph(language, (section.id, ""), f"Heading{section.level}"))
            for node in nest_blocks(section.blocks):
                if isinstance(node, ListNode):
                    self.root.extend(self._list(language, section.id, node))
                elif isinstance(node, TableNode):
                    # Word joins tables that no paragraph separates.
                    self.root.extend(
                        [self._table(language, section.id, node), w.p(_build_style("TableText"))]
                    )
                else:
                    blocks = node.blocks if isinstance(node, QuoteNode) else [node]
                    self.root.extend(self._paragraph(language, (section.id, block.id)) for block in blocks)

    def _paragraph(self, language: str, place: PassageLocation, style: str = "", list_id: int = 0) -> Any:
        """Return a bookmarked paragraph."""
        passage, mark = self._passages[language, place], str(next(self._marks))
        properties = _build_style(style or STYLE_IDS[passage.kind])
        if list_id and passage.block is not None:
            level = build_val_element("ilvl", str(passage.block.level))
            properties.append(w.numPr(level, build_val_element("numId", str(list_id))))
        start = set_attributes(w.bookmarkStart(), id=mark, name=self._names[language, place])
        return w.p(
            properties, start, *self._runs(passage.chars, language), set_attributes(w.bookmarkEnd(), id=mark)
        )

    def _list(self, language: str, section_id: str, node: ListNode) -> Iterator[Any]:
        """Yield a list's paragraphs. The demands of one language share their numbering."""
        is_demands = node.style == DEMAND_STYLE
        list_id = self._demand_lists.get(language) if is_demands else None
        if list_id is None:
            list_id = len(self._lists) + 1
            self._lists.append(_build_list_definition(list_id, node))
        if is_demands:
            self._demand_lists[language] = list_id
        for item in node.items:
            yield self._paragraph(language, (section_id, item.block.id), list_id=list_id)
            for nested in item.lists:
                yield from self._list(language, section_id, nested)

    def _table(self, language: str, section_id: str, node: TableNode) -> Any:
        width = str(_TEXT_WIDTH // len(node.rows[0]))
        table = w.tbl(
            w.tblPr(
                build_val_element("tblStyle", "TableGrid"), set_attributes(w.tblW(), w="5000", type="pct")
            ),
            w.tblGrid(*(set_attributes(w.gridCol(), w=width) for _ in node.rows[0])),
        )
        for row in node.rows:
            style = "TableHeading" if row[0].header else ""
            cells = (w.tc(self._paragraph(language, (section_id, cell.id), style)) for cell in row)
            table.append(w.tr(*([w.trPr(w.tblHeader())] if row[0].header else []), *cells))
        return table

    def _runs(self, chars: Sequence[SourceChar], language: str) -> Iterator[Any]:
        for url, linked in groupby(chars, lambda char: char.link):
            runs: list[Any] = []
            for (is_note, bold, emphasis), group in groupby(
                linked, lambda c: (bool(c.note), c.bold, c.emphasis)
            ):
                if is_note:
                    runs += [self._note(char.note or (), language) for char in group]
                else:
                    text = "".join(char.text for char in group)
                    runs.append(
                        build_text_run(text, language, emphasis=emphasis, bold=bold, linked=bool(url))
                    )
            if url:
                link_id = self.links.setdefault(url, f"link{len(self.links) + 1}")
                runs = [w.hyperlink(*runs, {f"{{{R}}}id": link_id})]
            yield from runs

    def _note(self, chars: Sequence[SourceChar], language: str) -> Any:
        """Add a footnote and return the run with its reference mark."""
        number = str(len(self.notes) + 1)
        itself = w.r(w.rPr(build_val_element("rStyle", "FootnoteReference")), w.footnoteRef())
        runs = self._runs((SourceChar(" ", None, None), *chars), language)
        self.notes.append(
            set_attributes(w.footnote(w.p(_build_style("FootnoteText"), itself, *runs)), id=number)
        )
        mark = set_attributes(w.footnoteReference(), id=number)
        return w.r(w.rPr(build_val_element("rStyle", "FootnoteReference")), mark)

    def end_part(self, number: int, *, last: bool) -> None:
        """End a language's section, setting its header and page size. The next starts on a new page."""
        reference = set_attributes(w.headerReference(), type="default")
        reference.set(f"{{{R}}}id", f"rId{number}")
        section = w.sectPr(
            reference,
            build_val_element("type", "nextPage"),
            set_attributes(w.pgSz(), w="11906", h="16838"),
            set_attributes(
                w.pgMar(),
                top="1701",
                right="1418",
                bottom="1418",
                left="1418",
                header="794",
                footer="709",
                gutter="0",
            ),
        )
        if last:
            self.root.append(section)
        else:
            self.root[-1].find(f"{{{W}}}pPr").append(section)

    def build_numbering(self) -> Any:
        """Return the numbering part, with one definition for each list."""
        instances = (
            set_attributes(w.num(build_val_element("abstractNumId", str(number))), numId=str(number))
            for number in range(1, len(self._lists) + 1)
        )
        return w.numbering(*self._lists, *instances)


def _build_list_definition(list_id: int, node: ListNode) -> Any:
    definition = w.abstractNum(build_val_element("multiLevelType", "hybridMultilevel"))
    for level in range(MAX_LIST_LEVEL + 1):
        is_own = level == node.items[0].block.level and node.style != DEMAND_STYLE
        style = node.style if is_own or node.style == BULLET else _NESTED_STYLES[level % len(_NESTED_STYLES)]
        first = style.strip("().")
        element = w.lvl(
            build_val_element("start", str(node.start if is_own else 1)),
            build_val_element("numFmt", NUMBER_FORMATS.get(first, "bullet")),
            build_val_element("lvlText", "•" if style == BULLET else style.replace(first, f"%{level + 1}")),
            build_val_element("lvlJc", "left"),
            w.pPr(set_attributes(w.ind(), left=str(_INDENT * (level + 1)), hanging=str(_INDENT))),
        )
        definition.append(set_attributes(element, ilvl=str(level)))
    return set_attributes(definition, abstractNumId=str(list_id))


def build_text_run(
    text: str, language: str, *, emphasis: bool = False, bold: bool = False, linked: bool = False
) -> Any:
    """Return a text run tagged with its language, using the fonts for its script."""
    japanese = language.partition("-")[0] == "ja"
    properties = w.rPr()
    if linked:
        properties.append(build_val_element("rStyle", "Hyperlink"))
    if japanese:
        properties.append(set_attributes(w.rFonts(), hint="eastAsia"))
    if bold:
        properties.append(w.b())
    if emphasis:  # Japanese has no italics. It gets emphasis dots, as in the PDF.
        properties.append(build_val_element("em", "dot") if japanese else w.i())
    properties.append(set_attributes(w.lang(), val=LOCALES.get(language, language), eastAsia="ja-JP"))
    run = w.r(properties)
    for number, line in enumerate(text.split("\n")):
        if number:
            run.append(w.br())
        run.append(w.t(line, {"{http://www.w3.org/XML/1998/namespace}space": "preserve"}))
    return run


def _build_style(style_id: str) -> Any:
    return w.pPr(build_val_element("pStyle", style_id))


def build_val_element(tag: str, value: str) -> Any:
    """Return an element with a ``w:val`` attribute."""
    return set_attributes(w(tag), val=value)


def set_attributes(element: Any, **attributes: str) -> Any:
    """Set attributes in the WordprocessingML namespace, and return *element*."""
    for name, value in attributes.items():
        element.set(f"{{{W}}}{name}", value)
    return element
