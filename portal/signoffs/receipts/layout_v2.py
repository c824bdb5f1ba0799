"""Receipt layout 2: layout 1 for letters with lists, tables, links and text before the first heading.

Verification renders a receipt again and compares bytes, so this module must not change once it is released.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import groupby
from typing import Any

from portal.drafting.text.blocks import group_rows
from portal.drafting.text.document import Block, BlockKind, Document
from portal.drafting.text.inline import Run, parse_inline
from portal.drafting.text.lists import format_label
from portal.drafting.text.redline import DiffKind, DiffPiece, RedlineRow
from portal.signoffs.receipts import layout_v1
from portal.signoffs.receipts.layout_v1_labels import Wording

LANGUAGES = layout_v1.LANGUAGES


def render_pdf(proof: Mapping[str, Any], language: str) -> bytes:
    """Render a proof document in one of `LANGUAGES`."""
    return layout_v1.render_pages(proof, Wording(language), _list_letter_lines)


def _list_letter_lines(letter: Document, language: str) -> Iterator[RedlineRow]:
    yield RedlineRow("", "subject", DiffKind.same, (_plain(letter.subject[language]),))
    for section in letter.sections[language]:
        if section.heading:
            yield RedlineRow(section.id, "heading", DiffKind.same, (_plain(section.heading),))
        for row in group_rows(section.blocks):
            pieces = [piece for block in row for piece in (_plain(" | "), *_list_pieces(block, language))]
            yield RedlineRow(
                section.id, row[0].kind.value, DiffKind.same, tuple(pieces[1:]), level=row[0].level
            )


def _plain(text: str) -> DiffPiece:
    return DiffPiece(DiffKind.same, text)


def _list_pieces(block: Block, language: str) -> Iterator[DiffPiece]:
    """Yield a block's text with its label and deadline."""
    if block.kind is BlockKind.demand:
        yield _plain(f"{block.number}. ")
    elif block.kind is BlockKind.item:
        yield _plain(f"{format_label(block.style, block.number)} ")
    yield from _list_run_pieces(parse_inline(block.text), language)
    if block.deadline is not None:
        yield _plain(f" [{block.deadline.isoformat()}]")


def _list_run_pieces(runs: Iterable[Run], language: str) -> Iterator[DiffPiece]:
    """Yield text with its footnotes and link addresses inline."""
    opens, closes = ("［注：", "］") if language == "ja" else (" [Note: ", "]")
    for url, linked in groupby(runs, lambda run: run.link):
        for run in linked:
            if run.note is None:
                yield DiffPiece(DiffKind.same, run.text, run.italic, run.bold)
            else:
                yield from (_plain(opens), *_list_run_pieces(run.note, language), _plain(closes))
        if url:
            yield _plain(f" <{url}>")
