"""Render a help text as a PDF guide with a title, table of contents, numbered sections and figures.

The guide uses the letter's fonts and page layout and is tagged for screen readers. The output is
deterministic: the same text and images give the same bytes.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime, time
from itertools import zip_longest
from typing import Final

from portal.help.markdown import Block, Section, Text, plain
from portal.letters.pdf.labels import western
from portal.letters.pdf.page_template import A4, FRAME, INK, SIZE, WIDTH, heading, paragraph, small
from portal.lib.pdf.canvas import GREY, HAIR, Colour, PdfCanvas, sans, serif
from portal.lib.pdf.images import Picture
from portal.lib.pdf.metadata import About, Node
from portal.lib.pdf.pagination import Block as Placed
from portal.lib.pdf.pagination import Drawing, draw, paginate
from portal.lib.pdf.pagination import Placed as On
from portal.lib.pdf.tables import Column, Look, Table
from portal.lib.pdf.text.font_fallback import Family
from portal.lib.pdf.text.line_breaks import lines

PAPER: Final[Colour] = (0.955, 0.965, 0.98)
PRODUCT: Final = "Rensho"
_INDENT: Final = 20.0
_LEADS: Final = 200
"""A paragraph shorter than this, in characters, stays on the page of the list or table after it."""
_HIGHEST: Final = 300.0
"""The maximum height of an image, in points. A page has 683."""

WORDS: Final[Mapping[str, Mapping[str, str]]] = {
    "contents": {"en": "Contents", "ja": "目次"},
    "figure": {"en": "Figure {n}. {caption}", "ja": "図{n}　{caption}"},
    "page": {"en": "{page} of {pages}", "ja": "{page} / {pages}"},
    "as_of": {"en": "As of {day}", "ja": "{day}現在"},
    "pictures": {
        "en": "Every company, person and title in the pictures is invented.",
        "ja": "図に登場する会社名、人名、作品名はすべて架空のものです。",
    },
}


@dataclass(frozen=True)
class Shown:
    """An image and its vertical crop, as fractions of its height from the top."""

    picture: Picture
    part: tuple[float, float] = (0.0, 1.0)
    width: float = WIDTH
    """The maximum width, in points."""


def said(key: str, language: str, **values: object) -> str:
    """Return one of the guide's own labels in *language*, falling back to English."""
    texts = WORDS[key]
    return texts.get(language, texts["en"]).format(**values)


def leaflet(text: Text, language: str, day: date, picture: Callable[[str], Shown]) -> bytes:
    """Render the guide as a tagged PDF.

    *picture* loads an image by name; its exceptions propagate. Raises ValueError for text that cannot be
    printed.
    """
    about = About(
        title=f"{PRODUCT}: {text.title}",
        author=PRODUCT,
        language=language,
        made_at=datetime.combine(day, time(), UTC),
        subject=" ".join(block.text for block in text.lead if block.kind == "paragraph"),
    )
    sheet = PdfCanvas(about, A4)
    setting = _Setting(language, picture)
    first_pages: dict[str, int] = {}
    pages = settled(list(_all(text, setting, day, first_pages)))
    starts = {id(start): section.id for section, start in setting.starts}
    for number, placed in enumerate(pages, 1):
        for placement in placed:
            if placement.start == 0 and id(placement.block) in starts:
                first_pages[starts[id(placement.block)]] = number
    draw(sheet, pages, FRAME, _Furniture(text.title, language))
    return sheet.finish()


@dataclass(frozen=True)
class Group:
    """The layout blocks of one block of the text. No figure is moved past a group with ``heads`` set."""

    blocks: tuple[Placed, ...]
    figure: bool = False
    heads: bool = False


def settled(groups: list[Group]) -> list[list[On]]:
    """Paginate the guide, moving a figure down by up to three blocks where that avoids a large gap.

    A figure never leaves its section or passes another figure.
    """
    best = groups
    pages = paginate((block for group in best for block in group.blocks), FRAME)
    at = 0
    while at < len(best):
        if best[at].figure and pages_begin_with(pages, best[at].blocks[0]):
            candidates = [_moved(best, at, past) for past in (1, 2, 3)]
            layouts = [
                (order, paginate((block for group in order for block in group.blocks), FRAME))
                for order in candidates
                if order
            ]
            better = min(layouts, key=lambda layout: _unused(layout[1]), default=None)
            if better and _unused(better[1]) < _unused(pages) - 1:
                best, pages = better
        at += 1
    return pages


def pages_begin_with(pages: Sequence[Sequence[On]], block: Placed) -> bool:
    """Return True if *block* is at the top of any page but the first."""
    return any(page[0].block is block for page in pages[1:])


def _moved(groups: list[Group], at: int, past: int) -> list[Group] | None:
    """Move the figure at index *at* down by *past* groups. Return None if that is not allowed."""
    passed = groups[at + 1 : at + 1 + past]
    if len(passed) < past or any(group.heads or group.figure for group in passed):
        return None
    return [*groups[:at], *passed, groups[at], *groups[at + 1 + past :]]


def _unused(pages: Sequence[Sequence[On]]) -> float:
    """Score the empty space at the bottom of all pages but the last. Large gaps and extra pages cost more."""
    holes = 0.0
    for page in pages[:-1]:
        last = page[-1]
        heights = last.block.measure(FRAME.width)
        bottom = last.top - last.block.again(last.start) - sum(heights[last.start : last.end])
        holes += max(bottom - FRAME.bottom, 0.0) ** 2
    return math.sqrt(holes + len(pages) * 40_000)


class _Setting:
    """The layout state of a guide: its language, image loader, figure count and section headings."""

    def __init__(self, language: str, picture: Callable[[str], Shown]) -> None:
        self.language, self.picture = language, picture
        self.figures = 0
        self.starts: list[tuple[Section, Placed]] = []


def _all(text: Text, setting: _Setting, day: date, first_pages: Mapping[str, int]) -> Iterator[Group]:
    language = setting.language
    yield Group((_title(text.title, language),))
    for block in text.lead:
        yield Group(tuple(_set(block, setting, None)))
    yield Group((_contents(text.sections, language, first_pages),))
    stop = "\u3002" if language == "ja" else "."
    as_of = said("as_of", language, day=western(day, language))
    note = f"{as_of}{stop} {said('pictures', language)}"
    yield Group((small(note, language, colour=GREY, before=4, after=10),))
    for number, section in enumerate(text.sections, 1):
        start = heading(
            section.title,
            language,
            level=2,
            size=14.5,
            leading=21.0,
            label=str(number),
            indent=24.0 if number > 9 else 19.0,
            colour=INK,
            before=22.0,
            after=6.0,
            bookmark=f"{number}  {section.title}",
        )
        setting.starts.append((section, start))
        yield Group((start,), heads=True)
        for block, following in zip_longest(section.blocks, section.blocks[1:]):
            placed = tuple(_set(block, setting, following))
            yield Group(placed, figure=block.kind == "picture", heads=block.kind == "heading")


def _title(title: str, language: str) -> Drawing:
    """Draw the title block: the product name, the title and a rule."""
    bold, note = serif(language, bold=True), sans(language)
    size = 25.0
    broken = lines(title, bold.width, WIDTH * 1000 / size)
    height = 34 + len(broken) * 33 + 8

    def paint(sheet: PdfCanvas, x: float, top: float) -> None:
        with sheet.marked(sheet.tags.root.add("P")):
            sheet.words(x, top - 12, PRODUCT, 10, style=note, colour=GREY)
        with sheet.marked(sheet.tags.root.add("H1", language=language)):
            for number, line in enumerate(broken):
                sheet.words(x, top - 44 - number * 33, line.rstrip(), size, style=bold, colour=INK)
        sheet.rule(x, top - height, x + WIDTH, weight=1.2, colour=INK)

    return Drawing(height, paint, after=16)


def _contents(sections: Sequence[Section], language: str, first_pages: Mapping[str, int]) -> Drawing:
    """Draw the table of contents. *first_pages* is read when painting, because pagination fills it."""
    bold, body, step = serif(language, bold=True), serif(language), 18.0
    height = 24 + len(sections) * step

    def paint(sheet: PdfCanvas, x: float, top: float) -> None:
        with sheet.marked(sheet.tags.root.add("H2", language=language)):
            sheet.words(x, top - 13, said("contents", language), 11, style=bold, colour=INK)
        toc = sheet.tags.root.add("TOC")
        for number, section in enumerate(sections, 1):
            y = top - 24 - (number - 1) * step - 12
            with sheet.marked(toc.add("TOCI")):
                sheet.words(x, y, str(number), SIZE, style=body, colour=GREY)
                wide = sheet.words(x + 20, y, section.title, SIZE, style=body)
                page = str(first_pages[section.id])
                end = sheet.words(x + WIDTH, y, page, SIZE, style=body, align="right")
            _leader(sheet, x + 20 + wide + 6, x + WIDTH - end - 6, y)

    return Drawing(height, paint, before=10, after=8)


def _leader(sheet: PdfCanvas, left: float, right: float, y: float) -> None:
    """Draw the dot leader between a title and its page number, marked as an artifact."""
    if right > left:
        rgb = f"{HAIR[0]:g} {HAIR[1]:g} {HAIR[2]:g}"
        with sheet.artifact():
            sheet.put(
                f"q {rgb} RG 1 J 1.1 w [0 4] 0 d {left:.2f} {y + 1.2:.2f} m {right:.2f} {y + 1.2:.2f} l S Q"
            )


# --- Blocks ---


def _set(block: Block, setting: _Setting, following: Block | None) -> Iterator[Placed]:
    language = setting.language
    # Keep a lead-in such as "There are four answers:" on the same page as what follows.
    leads = following is not None and following.kind in {"list", "table"} and len(block.text) < _LEADS
    match block.kind:
        case "heading":
            yield heading(block.text, language, level=3, size=11.5, leading=17, before=11, after=3)
        case "paragraph":
            yield paragraph(block.text, language, keep=leads)
        case "list":
            yield from _list(block, language)
        case "table":
            yield _table(block, language)
        case "note":
            yield _note([inner.text for inner in block.blocks], language)
        case "picture":
            yield from _figure(block, setting)


def _list(block: Block, language: str) -> Iterator[Placed]:
    list_nodes: list[Node] = []

    def item(sheet: PdfCanvas) -> Node:
        if not list_nodes:
            list_nodes.append(sheet.tags.root.add("L"))
        return list_nodes[0].add("LI")

    for number, words in enumerate(block.items, 1):
        yield paragraph(
            plain(words),
            language,
            label=f"{number}." if block.ordered else "•",
            label_style=serif(language, bold=block.ordered),
            indent=_INDENT,
            tag="LBody",
            parent=item,
            after=4.0 if number < len(block.items) else 8.0,
        )


class _Whole(Table):
    """A table that is never split across pages. A guide's tables are short."""

    def least(self) -> tuple[int, int]:
        return len(self.rows), len(self.rows)


def _table(block: Block, language: str) -> Table:
    """Lay out a table with column widths based on the content."""
    style = sans(language)
    size, gutter = 8.6, 9.0
    cells = [[plain(cell) for cell in row] for row in (block.head, *block.rows)]
    natural = [
        max(style.width(row[at]) for row in cells) * size / 1000 + gutter + 2 for at in range(len(block.head))
    ]
    widths = _fitted(natural, WIDTH)
    columns = [Column(head, width) for head, width in zip(cells[0], widths, strict=True)]
    look = Look(style, serif(language, bold=True), size=size, leading=size * 1.5, pad=3.2, gutter=gutter)
    return _Whole(columns, cells[1:], look, before=5, after=12)


def _fitted(natural: Sequence[float], available: float) -> list[float]:
    """Fit columns to the available width. Narrow ones keep their width; the others scale in proportion."""
    widths = list(natural)
    fixed: set[int] = set()
    while True:
        free = [at for at in range(len(widths)) if at not in fixed]
        left = available - sum(widths[at] for at in fixed)
        total = sum(natural[at] for at in free)
        small_ones = [at for at in free if total > left and natural[at] <= left / max(len(free), 1)]
        if not small_ones:
            return [left * natural[at] / total if at in free else widths[at] for at in range(len(widths))]
        fixed.update(small_ones)


def _note(texts: Sequence[str], language: str) -> Drawing:
    """Draw a callout, with a tinted background and a bar on the left."""
    style, size = sans(language), 9.6
    step = size * (1.62 if language == "ja" else 1.48)
    pad, inner = 9.0, WIDTH - 28
    broken = [_lines(text, style, size, inner) for text in texts]
    height = sum(len(text_lines) for text_lines in broken) * step + (len(broken) - 1) * 4 + pad * 2

    def paint(sheet: PdfCanvas, x: float, top: float) -> None:
        with sheet.artifact():
            sheet.put(f"{_rgb(PAPER)} rg {x:.2f} {top - height:.2f} {WIDTH:.2f} {height:.2f} re f")
            sheet.put(f"{_rgb(INK)} rg {x:.2f} {top - height:.2f} 2.4 {height:.2f} re f")
        y = top - pad
        for text_lines in broken:
            with sheet.marked(sheet.tags.root.add("P", language=language)):
                for line in text_lines:
                    y -= step
                    at = y + (step - size * 0.68) / 2
                    sheet.words(x + 16, at, line.rstrip(" \u3000\n"), size, style=style)
            y -= 4

    return Drawing(height, paint, before=6, after=12)


def _lines(text: str, style: Family, size: float, width: float) -> list[str]:
    return lines(text, style.width, width * 1000 / size)


def _figure(block: Block, setting: _Setting) -> Iterator[Placed]:
    """Lay out an image with a thin border and a caption."""
    language, image = setting.language, setting.picture(block.name)
    setting.figures += 1
    top_part, bottom_part = image.part
    ratio = image.picture.height * (bottom_part - top_part) / image.picture.width
    width = min(image.width, WIDTH)
    height = width * ratio
    if height > _HIGHEST:
        width, height = width * _HIGHEST / height, _HIGHEST
    left = (WIDTH - width) / 2

    def paint(sheet: PdfCanvas, x: float, top: float) -> None:
        node = sheet.tags.root.add("Figure", language=language, alternative=block.alternative)
        with sheet.marked(node):
            sheet.picture(x + left, top - height, width, height, image.picture, part=image.part)
        with sheet.artifact():
            sheet.put(
                f"{_rgb(HAIR)} RG 0.6 w {x + left:.2f} {top - height:.2f} {width:.2f} {height:.2f} re S"
            )

    caption = said("figure", language, n=setting.figures, caption=block.text)
    yield Drawing(height, paint, before=7, after=4, keep=True)
    yield small(caption, language, tag="Caption", colour=GREY, align="left", after=12, whole=True)


def _rgb(colour: Colour) -> str:
    return f"{colour[0]:g} {colour[1]:g} {colour[2]:g}"


class _Furniture:
    """Draws the running header from page 2 on, and the page number on every page."""

    def __init__(self, title: str, language: str) -> None:
        self._title, self._language = title, language

    def __call__(self, sheet: PdfCanvas, page: int, pages: int) -> None:
        style = sans(self._language)
        with sheet.artifact("Pagination"):
            if page > 1:
                sheet.words(FRAME.left, A4[1] - 52, PRODUCT, 8.5, style=style, colour=GREY)
                sheet.words(
                    FRAME.right, A4[1] - 52, self._title, 8.5, style=style, align="right", colour=GREY
                )
            foot = said("page", self._language, page=page, pages=pages)
            sheet.words(FRAME.right, 42, foot, 8.5, style=style, align="right", colour=GREY)
        if page > 1:
            sheet.rule(FRAME.left, A4[1] - 58, FRAME.right, weight=0.4, colour=HAIR)
