"""Lay out the text of a letter from layout 5 on: paragraphs, lists, quotations, tables and footnotes.

Verification renders a letter again from its record. Once a layout is released, neither this module nor the
parsing in `portal.drafting.text` may change what it prints; ``tests/letters/pdf/test_reproducibility.py``
checks.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Final

from portal.drafting.text import blocks
from portal.drafting.text.document import Block, BlockKind, Section
from portal.drafting.text.inline import Run, iter_links, parse_inline
from portal.drafting.text.lists import format_label
from portal.letters.pdf.labels import format_western_date, label
from portal.letters.pdf.page_template import SIZE, build_heading, build_paragraph, build_small_text
from portal.letters.record.dates import has_fixed_labels
from portal.lib.pdf.canvas import GREY, get_serif_family
from portal.lib.pdf.pagination import FlowBlock, TextBlock
from portal.lib.pdf.rich_text import RichTextBlock, TextSpan, get_emphasis_family, to_superscript
from portal.lib.pdf.text_table import LazyNode, TextTableBlock

_INDENT: Final = 24.0
_NOTE_SIZE: Final = 8.5
_TABLE_SIZE: Final = 9.5
_RIGHT_TO_LEFT: Final = frozenset({"ar", "fa", "he"})
_JAPANESE_ALIGNMENT: Final = {
    "記": "centre",
    **dict.fromkeys(("以上", "敬具", "草々", "謹白", "敬白"), "right"),
}
_FIGURE: Final = re.compile(r"[-+−–(]?[$€£¥]?[\d.,\s]*[%)]?")


class TextLayout:
    """Builds the blocks of one language, numbering its footnotes consecutively."""

    def __init__(self, language: str) -> None:
        self._language, self._notes, self._depth = language, 0, 0
        self._links: dict[str, str] = {}

    def layout_sections(self, sections: Iterable[Section]) -> Iterator[FlowBlock]:
        """Yield the blocks of *sections*."""
        for section in sections:
            if section.heading:
                yield self._build_heading(section)
            nodes = blocks.nest_blocks(section.blocks)
            for node, following in zip(nodes, [*nodes[1:], None], strict=False):
                yield from self._layout_node(node, following)

    def layout_link_addresses(self) -> Iterator[FlowBlock]:
        """Yield the address of each link so far that does not show it, for readers of a printed copy."""
        hidden = [(text, url) for url, text in self._links.items() if text.rstrip("/") not in url]
        for number, (text, url) in enumerate(hidden):
            line = f"{' '.join(text.split())}: {url}"
            yield build_small_text(line, self._language, colour=GREY, before=0 if number else 10)

    def _build_heading(self, section: Section) -> TextBlock:
        self._depth = min(section.level, self._depth + 1)  # PDF/UA forbids skipping a level.
        options: dict[str, Any] = {
            "tag": f"H{self._depth + 1}",
            "bookmark": section.heading,
            "depth": self._depth,
        }
        if self._depth == 3:
            options["style"] = get_emphasis_family(self._language)
        level = min(self._depth + 1, 3)
        return build_heading(section.heading, self._language, level=level, **options, **self._get_defaults())

    def _get_defaults(self) -> dict[str, Any]:
        is_right = self._language.partition("-")[0] in _RIGHT_TO_LEFT
        return {"language_tag": self._language, "align": "right" if is_right else "left"}

    def _layout_node(self, node: blocks.Node, following: blocks.Node | None) -> Iterator[FlowBlock]:
        if isinstance(node, blocks.ListNode):
            yield from self._layout_list(node, None)
        elif isinstance(node, blocks.TableNode):
            yield self._build_table(node.rows)
        elif isinstance(node, blocks.QuoteNode):
            quote = LazyNode("BlockQuote")
            yield from (
                self._build(block.text, indent=_INDENT, narrow=_INDENT, parent=quote) for block in node.blocks
            )
        else:
            # An introduction stays with its list, and the closing does not stand alone on a page.
            is_kept = node.kind is BlockKind.salutation or (
                following is not None and following.kind in {"list", "closing"}
            )
            options: dict[str, Any] = {"keep": is_kept and len(node.text) < 600}
            if node.kind is BlockKind.closing:
                options |= {"before": 6.0, "whole": node.text.count("\n") < 12}
            if self._language == "ja" and (
                node.kind is BlockKind.closing or node.text in _JAPANESE_ALIGNMENT
            ):
                options |= {"align": _JAPANESE_ALIGNMENT.get(node.text, "right"), "justify": False}
            yield self._build(node.text, **options)

    def _layout_list(self, node: blocks.ListNode, parent: LazyNode | None) -> Iterator[FlowBlock]:
        language, is_demands, items = self._language, node.style == blocks.DEMAND_STYLE, LazyNode("L", parent)
        for item in node.items:
            block, body = item.block, LazyNode("LBody", LazyNode("LI", items))
            indent = _INDENT * (block.level + 1)
            marker = f"{block.number}." if is_demands else format_label(block.style, block.number)
            style = get_serif_family(language, bold=is_demands)
            yield self._build(
                block.text,
                label=marker,
                label_style=style,
                label_indent=min(indent - _INDENT, indent - 3 - style.width(marker) * SIZE / 1000),
                indent=indent,
                parent=body,
                keep=block.deadline is not None,
                after=2.0 if block.deadline else 6.5 if is_demands or item is node.items[-1] else 3.5,
            )
            if block.deadline:
                by = label("by_deadline", language, date=format_western_date(block.deadline, language))
                by = by if has_fixed_labels(language) else block.deadline.isoformat()
                yield build_paragraph(by, language, style=style, indent=indent, parent=body)
            for nested in item.lists:
                yield from self._layout_list(nested, body)

    def _build_table(self, rows: Sequence[Sequence[Block]]) -> TextTableBlock:
        """Build a table. A column of figures, other than the first, is aligned to the right."""
        body = [row for row in rows if not row[0].header]
        figures = {
            column
            for column in range(1, len(rows[0]))
            if body and all(_FIGURE.fullmatch(row[column].text) for row in body)
        }
        cells = [
            [
                self._build(
                    cell.text,
                    bold=cell.header,
                    size=_TABLE_SIZE,
                    justify=False,
                    **({"align": "right"} if cell.column in figures else {}),
                )
                for cell in row
            ]
            for row in rows
        ]
        return TextTableBlock(cells, rows[0][0].header, before=3.0, after=11.0)

    def _build(self, source: str, *, bold: bool = False, **options: Any) -> TextBlock:
        runs = parse_inline(source)
        for text, url in iter_links(runs):
            self._links.setdefault(url, text)
        return self._build_runs(runs, bold=bold, **options)

    def _build_runs(self, runs: Sequence[Run], *, bold: bool = False, **options: Any) -> TextBlock:
        options = {**self._get_defaults(), "style": get_serif_family(self._language, bold=bold), **options}
        if all(run == Run(run.text) for run in runs):
            return build_paragraph("".join(run.text for run in runs), self._language, **options)
        spans = [
            span
            for n, run in enumerate(runs)
            for span in self._build_spans(run, runs[n - 1] if n else None, bold=bold)
        ]
        text = "".join(span.text for span in spans)
        return build_paragraph(text, self._language, of=RichTextBlock, pieces=spans, **options)

    def _build_spans(self, run: Run, before: Run | None, *, bold: bool) -> Iterator[TextSpan]:
        if run.note is None:
            is_bold = bold or run.bold
            style = (
                get_emphasis_family(self._language)
                if run.italic and not is_bold
                else get_serif_family(self._language, bold=is_bold)
            )
            yield TextSpan(run.text, style, slanted=run.italic and is_bold, link=run.link)
            return
        latin = get_serif_family("en")  # Superscript digits are full-width in the Japanese font.
        if before is not None and before.note is not None:
            yield TextSpan(" ", latin)  # Keep notes 1 and 2 from reading as note 12.
        self._notes += 1
        mark = to_superscript(self._notes)
        note = self._build_runs(
            run.note,
            size=_NOTE_SIZE,
            tag="Note",
            label=mark,
            label_style=latin,
            indent=7.5 + 3.5 * len(mark),
            after=2.0,
        )
        yield TextSpan(mark, latin, note)
