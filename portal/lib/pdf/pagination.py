"""From blocks to pages: where each block stands, which lines of it, and what is kept together.

Pages are decided first and drawn after, so that "page 3 of 12" is known when page 3 is drawn.
A block is cut only between its slices (lines, table rows), never so that one line stands alone at the
foot or the head of a page; a heading goes along with what it heads.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import Protocol

from portal.lib.pdf.canvas import BLACK, GREY, Colour, PdfCanvas
from portal.lib.pdf.footnotes import APART, Foot
from portal.lib.pdf.metadata import Node
from portal.lib.pdf.text import line_breaks
from portal.lib.pdf.text.font_fallback import Family, Run, is_japanese, shown, total_width

# Poppler and its kin read a gap of a tenth of the size as a space between words; stay below it, so that
# a justified line is copied out as it was written.
_WIDEST_GAP = 90
# With fewer places a justified line would show where it was stretched.
_FEWEST = 8
# A last line of up to so many characters looks like an accident.
_RUNT = 3
_FULL = 900
"""A glyph of this advance, in thousandths of the size, fills its square."""


class TooTall(ValueError):  # noqa: N818 - reads as what happened
    """Something that cannot be cut is taller than a page. `text` is the longest string in it."""

    def __init__(self, text: str) -> None:
        self.text = text
        super().__init__(f"“{shown(text)}” has {len(text)} characters and does not fit on one page.")


class Block(Protocol):
    """Something that stands on pages. Lengths in points."""

    before: float
    after: float
    keep: bool  # with the block that follows

    def measure(self, width: float) -> list[float]:
        """Heights of the slices between which the block may be cut."""

    def least(self) -> tuple[int, int]:
        """How many slices must stay together at the block's beginning and at its end."""

    def again(self, start: int) -> float:
        """Height of what is repeated above slice `start` when it begins a page."""

    def foot(self, end: int) -> int:
        """Where a page may end that has room for the slices before `end`: at `end` or earlier."""

    def draw(self, sheet: PdfCanvas, x: float, top: float, start: int, end: int) -> None:
        """Draws slices start to end below `top`."""


@dataclass
class Text:
    """A paragraph, heading or list item.

    `label` stands at the left edge of the first line, the text `indent` to the right of it.
    """

    text: str
    style: Family
    size: float
    leading: float
    tag: str = "P"
    label: str = ""
    label_style: Family | None = None
    indent: float = 0.0
    narrow: float = 0.0
    align: str = "left"
    colour: Colour = BLACK
    justify: bool = False
    before: float = 0.0
    after: float = 0.0
    keep: bool = False
    whole: bool = False
    bookmark: str = ""
    depth: int = 0  # of the bookmark in the outline
    parent: Callable[[PdfCanvas], Node] | None = None
    _lines: list[tuple[tuple[Run, ...], float, float]] = field(default_factory=list)
    _node: Node | None = None

    def measure(self, width: float) -> list[float]:
        room = (width - self.indent - self.narrow) * 1000 / self.size
        self._lines = []
        self._check()
        broken, at = self._broken(room), 0
        for number, line in enumerate(broken, 1):
            runs = self._set(at, line.rstrip(" \u3000\n"))
            at += len(line)
            wide = total_width(runs)
            justified = self.justify and number < len(broken) and not line.endswith("\n")
            if self.style.language == "ja" and self.align == "left":
                runs = _apart(runs, room - wide, justified=justified)
            extra = _gap(runs, room - total_width(runs)) if justified else 0.0
            offset = {"right": room - wide, "centre": (room - wide) / 2}.get(self.align, 0.0)
            self._lines.append((runs, self.indent + offset * self.size / 1000, extra))
        return [self.leading] * len(self._lines)

    def _broken(self, room: float) -> list[str]:
        """The lines; a Japanese paragraph gives a character of each so as not to end in one or two."""
        best = self._filled(room)
        if not self.justify and self.style.language != "ja":
            return best
        for less in (0, 1000, 2000):
            tried = self._filled(room - less) if less else best
            if len(tried) < 2 or len(tried[-1].rstrip()) > _RUNT:
                return tried if len(tried) == len(best) else best
        return best

    @property
    def count(self) -> int:
        """How many lines it has, once measured."""
        return len(self._lines)

    # What `portal.lib.pdf.rich_text` does in its own way:

    def notes(self, start: int, end: int) -> Sequence[Text]:
        """The measured footnotes whose marks stand in these lines."""
        del start, end
        return ()

    def _check(self) -> None:
        """Refuses what cannot be printed with the entire line named, before it is in pieces."""
        for whole in self.text.split("\n"):
            self.style.runs(whole)

    def _filled(self, room: float) -> list[str]:
        return list(line_breaks.broken(self.text, self.style, room))

    def _set(self, at: int, line: str) -> tuple[Run, ...]:
        """The glyphs of a line that begins at this place of the text."""
        del at
        return self.style.runs(line)

    def least(self) -> tuple[int, int]:
        count = len(self._lines)
        return (count, count) if self.whole or count <= 3 else (2, 2)

    def again(self, start: int) -> float:
        del start
        return 0.0

    def foot(self, end: int) -> int:
        return end

    def draw(self, sheet: PdfCanvas, x: float, top: float, start: int, end: int) -> None:
        with sheet.marked(self._element(sheet, top)):
            for number in range(start, end):
                runs, offset, extra = self._lines[number]
                y = self._baseline(top, number - start)
                if number == 0:
                    self._draw_label(sheet, x, y)
                sheet.text(x + offset, y, runs, self.size, colour=self.colour, extra=extra)

    def _element(self, sheet: PdfCanvas, top: float) -> Node:
        """The block's element of the structure, made when its first line is drawn."""
        if self._node is None:
            parent = self.parent(sheet) if self.parent else sheet.tags.root
            self._node = parent.add(self.tag, language=self.style.language)
            if self.bookmark:
                sheet.bookmark(self.bookmark, top + self.leading, self.depth)
        return self._node

    def _baseline(self, top: float, line: int) -> float:
        """A little above the middle of the line, so that both scripts stand in it."""
        return top - line * self.leading - (self.leading + self.size * 0.68) / 2

    def _draw_label(self, sheet: PdfCanvas, x: float, y: float) -> None:
        if self.label:
            style = self.label_style or self.style
            sheet.words(x, y, self.label, self.size, style=style, colour=self.colour)


def stretched(runs: Sequence[Run]) -> int:
    """How many glyphs of a justified line are followed by its `extra`: those that fill their square."""
    return sum(glyph.advance >= _FULL and bool(glyph.text) for run in runs for glyph in run.glyphs)


def _apart(runs: tuple[Run, ...], slack: float, *, justified: bool) -> tuple[Run, ...]:
    """The line with some air where Japanese and Latin letters or figures meet (和欧間のアキ, JLREQ §3.2.6).

    It is taken from what the line has left, and stays below what readers would copy out as a space; the
    quarter of an em that the standard has would come back as one. *slack* in thousandths of the size.
    """
    places = [(n, at) for n, run in enumerate(runs) for at, glyph in enumerate(run.glyphs) if glyph.text]
    kinds = [_script(runs[n].glyphs[at].text) for n, at in places]
    meeting = [n for n, (one, other) in enumerate(pairwise(kinds)) if one and other and one != other]
    if not meeting or slack < len(meeting):
        return runs
    wide = [n for n in meeting if kinds[n] == "japanese"]
    others = stretched(runs) - len(wide) - 1
    left = slack - _WIDEST_GAP * len(meeting)
    extra = left / others if justified and others > _FEWEST and 0 < left <= _WIDEST_GAP * others else 0.0
    gap = min(_WIDEST_GAP, slack / len(meeting))
    spaced = list(runs)
    for place in meeting:
        n, at = places[place]
        glyphs = list(spaced[n].glyphs)
        more = int(gap - (extra if place in wide else 0.0))
        glyphs[at] = replace(glyphs[at], advance=glyphs[at].advance + more)
        spaced[n] = Run(runs[n].face, tuple(glyphs))
    return tuple(spaced)


def _script(text: str) -> str:
    """Which letters or figures these are: Japanese or others; "" for marks and spaces."""
    if not text[-1].isalnum():
        return ""
    return "japanese" if is_japanese(text[-1]) else "latin"


def _gap(runs: Sequence[Run], slack: float) -> float:
    """What to add after each full-width glyph so that the line ends at the margin; 0 if too much."""
    last = runs[-1].glyphs[-1] if runs else None
    places = stretched(runs) - (1 if last and last.advance >= _FULL else 0)  # after the last one is no gap
    if places < _FEWEST or slack <= 0:
        return 0.0
    gap = slack / places
    return gap if gap <= _WIDEST_GAP else 0.0


@dataclass
class Drawing:
    """A block that cannot be cut and draws itself: draw(sheet, x, top)."""

    height: float
    paint: Callable[[PdfCanvas, float, float], None]
    before: float = 0.0
    after: float = 0.0
    keep: bool = False
    text: str = ""
    """The longest string in it, named where it is taller than a page."""

    def measure(self, width: float) -> list[float]:
        del width
        return [self.height]

    def least(self) -> tuple[int, int]:
        return 1, 1

    def again(self, start: int) -> float:
        del start
        return 0.0

    def foot(self, end: int) -> int:
        return end

    def draw(self, sheet: PdfCanvas, x: float, top: float, start: int, end: int) -> None:
        del start, end
        self.paint(sheet, x, top)


class NewPage:
    """The next block begins a page."""


@dataclass(frozen=True)
class Frame:
    """Where text may stand on a page, in points from the lower left corner. `first_top` for page 1."""

    left: float
    right: float
    bottom: float
    top: float
    first_top: float

    @property
    def width(self) -> float:
        return round(self.right - self.left, 3)  # or a full line of Japanese lacks a trillionth of a point


@dataclass(frozen=True)
class Placed:
    """Slices start to end of a block or a footnote, their upper edge at `top`."""

    block: Block
    top: float
    start: int
    end: int


def _rule(sheet: PdfCanvas, x: float, top: float) -> None:
    """The short line above the notes."""
    sheet.rule(x, top - 5, x + 110, weight=0.4, colour=GREY)


class _Pages:
    """Fills pages from the top, and their feet with the notes of what stands on them."""

    def __init__(self, frame: Frame) -> None:
        self._frame = frame
        self._foot: Foot[Text] = Foot(frame.top - frame.bottom)
        self.pages: list[list[Placed]] = [[]]
        self._y = frame.first_top

    @property
    def empty(self) -> bool:
        return not self.pages[-1]

    @property
    def room(self) -> float:
        return self._y - self._frame.bottom + 0.01 - self._foot.height

    def turn(self) -> None:
        if not self.empty:
            self._end()
            self.pages.append([])
            self._y = self._frame.top

    def _end(self) -> None:
        """Sets the notes of the page that ends."""
        top = self._frame.bottom + self._foot.height
        if self._foot.height:
            self.pages[-1].append(Placed(Drawing(APART, _rule), top, 0, 1))
            top -= APART
        for block, start, end, height in self._foot.emptied():
            self.pages[-1].append(Placed(block, top, start, end))
            top -= height

    def finish(self) -> list[list[Placed]]:
        """All pages; more than were begun where a note goes on."""
        self._end()
        while self._foot.height:
            self.pages.append([])
            self._end()
        return self.pages if self.pages[-1] else self.pages[:-1]

    def noted(self, block: Block, start: int, end: int) -> float:
        """Room that the notes of these slices need at the foot of the page."""
        return self._foot.needed(block.notes(start, end)) if isinstance(block, Text) else 0.0

    def place(self, block: Block, heights: Sequence[float]) -> None:
        """Puts the block where the page is, cut as often as it must be."""
        start, count = 0, len(heights)
        self._y -= 0.0 if self.empty else block.before
        least, last = block.least()
        while start < count:
            repeated = block.again(start) if self.empty or start else 0.0
            end = self._fitting(block, heights, start, self.room - repeated)
            if end < count:
                end = block.foot(min(end, count - last))  # widows; lines that head others
            if end - start < (least if start == 0 else 1):
                if not self.empty:
                    self.turn()
                    continue
                if heights[start] + repeated > self._frame.top - self._frame.bottom + 0.01:
                    raise TooTall(_longest(block, start))  # it would be cut off at the edge of the paper
                end = max(end, min(count, start + 1))
            self.pages[-1].append(Placed(block, self._y, start, end))
            self._y -= sum(heights[start:end]) + repeated
            if isinstance(block, Text):
                self._foot.take(block.notes(start, end), self.room)
            start = end
            if start < count:
                self.turn()
        self._y -= block.after

    def _fitting(self, block: Block, heights: Sequence[float], start: int, room: float) -> int:
        end = start
        while end < len(heights) and heights[end] + self.noted(block, start, end + 1) <= room:
            room -= heights[end]
            end += 1
        return end


def _longest(block: Block, start: int) -> str:
    """The longest string of a slice, for whoever has to shorten it; empty where a block does not say."""
    found = getattr(block, "text", "")
    return str(found(start) if callable(found) else found)


def paginate(blocks: Iterable[Block | NewPage], frame: Frame) -> list[list[Placed]]:
    """The pages, each a list of what stands on it. Linear in the slices."""
    pages = _Pages(frame)
    waiting: list[tuple[Block, list[float]]] = []
    for block in blocks:
        if isinstance(block, NewPage):
            _settle(pages, waiting)
            waiting = []
            pages.turn()
            continue
        waiting.append((block, block.measure(frame.width)))
        if not block.keep:
            _settle(pages, waiting)
            waiting = []
    _settle(pages, waiting)
    return pages.finish()


def _settle(pages: _Pages, chain: Sequence[tuple[Block, list[float]]]) -> None:
    """Places blocks that stay together: on this page, or from the top of the next."""
    need = 0.0
    for number, (block, heights) in enumerate(chain):
        last = number == len(chain) - 1
        # the first slices of the block that is headed; whole headings before it
        shown = heights[: block.least()[0]] if last else heights
        need += block.before + sum(shown) + (0.0 if last else block.after)
        need += pages.noted(block, 0, len(shown))
    if chain and need > pages.room:
        pages.turn()
    for block, heights in chain:
        pages.place(block, heights)


def draw(
    sheet: PdfCanvas,
    pages: Sequence[Sequence[Placed]],
    frame: Frame,
    furniture: Callable[[PdfCanvas, int, int], None],
) -> None:
    """Draws the pages. `furniture(sheet, page, of)` draws what stands on each of them, first."""
    for number, placed in enumerate(pages, 1):
        furniture(sheet, number, len(pages))
        for one in placed:
            one.block.draw(sheet, frame.left, one.top, one.start, one.end)
        sheet.next_page()
