"""Convert between the document model and the JSON of the rich-text editor (``editor/src/schema.js``).

The server converts both this JSON and pasted HTML, so the browser needs no sanitizer. Further paragraphs in a
list item or table cell become line breaks.
"""

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, replace
from datetime import date
from enum import StrEnum
from typing import Any, Final

from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.document import blocks as structure
from portal.document import lists
from portal.document.blocks import DEMAND_STYLE, HEAD_KINDS, Entry, Heading, ListNode, QuoteNode, TableNode
from portal.document.document import Block, BlockKind, BodyImage, Section, SubjectStyle
from portal.document.inline import Run, join_text, parse_inline, write_inline, write_paragraphs
from portal.document.plain_text import ParsedText, parse_source, remove_ids, text_to_source

Json = dict[str, Any]
_FIXED_KINDS: Final = (BlockKind.salutation, BlockKind.closing)


class EditorMode(StrEnum):
    """What an editor holds. The values name the editor's top node."""

    letter = "letter"
    """One language of a letter, from its legends to what follows the signature."""
    body = "body"
    """Headings and blocks only."""
    passage = "passage"
    """The text of one block."""


# --- To the editor ---


def source_to_json(source: str, mode: EditorMode) -> Json:
    """Return the editor's document for a source in the editing format. Raises `ValidationError`."""
    if mode is EditorMode.passage:
        return _node(mode, [_paragraph(source)])
    if mode is EditorMode.body:
        return _node(mode, sections_to_json(parse_source(f"#\n\n{source}").sections))
    text = parse_source(source)
    texts = {block.kind: block.text for section in text.sections for block in section.blocks}
    salutation, closing = (_node(kind, _inline(parse_inline(texts.get(kind, "")))) for kind in _FIXED_KINDS)
    subject = _node("subject", _inline([Run(text.subject)]), style=text.subject_style or "")
    head, sections = structure.split_head(text.sections)
    body_sections, end_sections = structure.split_at_signature(sections)
    body = _node("body", sections_to_json(body_sections, skip=_FIXED_KINDS))
    enclosures = _node("enclosures", sections_to_json(end_sections))
    return _node(mode, [*_list_head_lines(head), subject, salutation, body, closing, enclosures])


def _list_head_lines(head: Sequence[Block]) -> Iterator[Json]:
    """Yield the legends and references, with an empty line to type in for a kind that the letter lacks."""
    legend, reference = (
        [] if any(block.kind is kind for block in head) else [Block("", kind, "")]
        for kind in (BlockKind.legend, BlockKind.reference)
    )
    return (_node(block.kind, _inline(parse_inline(block.text))) for block in (*legend, *head, *reference))


def sections_to_json(sections: Iterable[Section], skip: Sequence[BlockKind] = ()) -> list[Json]:
    """Return at least one editor node for *sections*, without blocks of the kinds in *skip*."""
    nodes = []
    for section in sections:
        if section.heading:
            nodes.append(
                _node(
                    "heading", _inline([Run(section.heading)]), level=section.level, marked=section.appendix
                )
            )
        nodes += map(
            _block, structure.nest_blocks(block for block in section.blocks if block.kind not in skip)
        )
    return nodes or [_paragraph("")]


def _node(kind: str, content: Iterable[Json], **attrs: Any) -> Json:
    return {"type": kind, "attrs": attrs, "content": list(content)}


def _paragraph(source: str) -> Json:
    return _node("paragraph", _inline(parse_inline(source)))


def _block(node: structure.Node) -> Json:
    if isinstance(node, ListNode):
        items = (
            _node(
                "list_item",
                [_paragraph(item.block.text), *map(_block, item.lists)],
                deadline=item.block.deadline and item.block.deadline.isoformat(),
            )
            for item in node.items
        )
        return _node("list", items, style=node.style, start=node.start)
    if isinstance(node, TableNode):
        rows = (
            [_node("table_header" if cell.header else "table_cell", [_paragraph(cell.text)]) for cell in row]
            for row in node.rows
        )
        return _node("table", (_node("table_row", cells) for cells in rows))
    if isinstance(node, QuoteNode):
        return _node("blockquote", (_paragraph(block.text) for block in node.blocks))
    content = _inline(parse_inline(node.text))
    if node.image:
        return _node("image", content, image=asdict(node.image))
    return _node("paragraph", content, marked=node.kind is BlockKind.enclosure)


def _inline(runs: Iterable[Run]) -> Iterator[Json]:
    for run in runs:
        if run.note is not None:
            yield {"type": "footnote", "attrs": {"content": list(_inline(run.note))}}
        marks: list[Json] = [{"type": name} for name in ("bold", "italic") if getattr(run, name)]
        marks += [{"type": "link", "attrs": {"href": run.link}}] if run.link else []
        for number, line in enumerate(run.text.split("\n")):
            if number:
                yield {"type": "hard_break", "marks": marks}
            if line:
                yield {"type": "text", "text": line, "marks": marks}


# --- From the editor ---


def json_to_source(data: str, mode: EditorMode, language: str) -> str:
    """Return the source, without ids, of the editor's document. Raises `ValidationError` if malformed."""
    try:
        nodes = json.loads(data)["content"]
        if mode is EditorMode.passage:
            return _read_lines(nodes)
        subjects = [node for node in nodes if node["type"] == "subject"]
        subject = "".join(map(_read_plain, subjects))
        style = "".join(node.get("attrs", {}).get("style", "") for node in subjects)
        entries = structure.number_demands(
            entry for entry in _read_blocks(nodes, language) if not entry.is_blank
        )
        text = ParsedText(subject, structure.build_sections(entries), SubjectStyle(style) if style else None)
        source = remove_ids(text_to_source(text, language))
    except (KeyError, IndexError, TypeError, ValueError, AttributeError, RecursionError) as error:
        raise ValidationError([FieldError("document", msg("The letter’s format is invalid."))]) from error
    return source if mode is EditorMode.letter else source.removeprefix("# ").lstrip("\n")


def json_to_paragraphs(data: str) -> list[str]:
    """Return the sources between the blank lines of a passage that `json_to_source` has accepted."""
    return write_paragraphs(_read_line_runs(json.loads(data)["content"]))


def _get_children(node: Mapping[str, Any]) -> list[Json]:
    return list(node.get("content") or ())


def _read_blocks(nodes: Iterable[Json], language: str) -> Iterator[Entry]:
    for node in nodes:
        kind = node["type"]
        if kind == "heading":
            yield Heading(_read_plain(node), int(node["attrs"]["level"]))
        elif kind == "body":
            yield from _read_blocks(_get_children(node), language)
        elif kind == "enclosures":
            yield from _read_enclosures(_get_children(node), language)
        elif kind == "image":
            yield Block("", BlockKind.image, _read_lines([node]), image=BodyImage(**node["attrs"]["image"]))
        elif kind == "list":
            yield from _read_list(node, 0)
        elif kind == "table":
            yield from _read_table(node)
        elif kind == "blockquote":
            yield from (Block("", BlockKind.quote, _read_lines([child])) for child in _get_children(node))
        elif kind != "subject":
            is_fixed = kind in {*_FIXED_KINDS, *HEAD_KINDS}
            yield Block("", BlockKind(kind) if is_fixed else BlockKind.paragraph, _read_lines([node]))


def _read_enclosures(nodes: Iterable[Json], language: str) -> Iterator[Entry]:
    """Yield what follows the signature. It must start with an enclosure or an appendix to stay there.

    A loaded paragraph or heading is ``marked`` if it was one of those. A new paragraph is an enclosure unless
    it is under a heading, and a new main heading starts an appendix.
    """
    is_first, has_heading = True, False
    for node in nodes:
        marked = node.get("attrs", {}).get("marked")
        for entry in (entry for entry in _read_blocks([node], language) if not entry.is_blank):
            if isinstance(entry, Heading):
                has_heading = True
                yield replace(
                    entry, appendix=is_first or (entry.level == 1 if marked is None else bool(marked))
                )
            elif entry.kind is BlockKind.paragraph and (
                is_first or (not has_heading if marked is None else marked)
            ):
                yield replace(entry, kind=BlockKind.enclosure)
            elif is_first:
                yield from (Block("", BlockKind.enclosure, msg("Enclosures").render(language)), entry)
            else:
                yield entry
            is_first = False


def _read_table(node: Json) -> Iterator[Block]:
    for row, cells in enumerate(map(_get_children, _get_children(node))):
        for column, cell in enumerate(cells):
            text, header = _read_lines(_get_children(cell)), cell["type"] == "table_header"
            yield Block("", BlockKind.cell, text, row=row, column=column, header=header)


def _read_list(node: Json, level: int) -> Iterator[Block]:
    style, number = str(node["attrs"]["style"]), int(node["attrs"]["start"])
    for item in _get_children(node):
        paragraph, *nested = _get_children(item)
        text, deadline = _read_lines([paragraph]), item.get("attrs", {}).get("deadline")
        if style == DEMAND_STYLE and not level:
            yield Block(
                "", BlockKind.demand, text, deadline=date.fromisoformat(deadline) if deadline else None
            )
        else:
            yield Block(
                "",
                BlockKind.item,
                text,
                number=number,
                level=level,
                style=style if style in lists.STYLES else lists.DECIMAL,
            )
        number += bool(text)
        for child in nested:
            yield from _read_list(child, level + 1)


def _read_lines(paragraphs: Iterable[Json]) -> str:
    return write_inline(_read_line_runs(paragraphs))


def _read_line_runs(paragraphs: Iterable[Json]) -> Iterator[Run]:
    return (run for node in paragraphs for run in (*_read_runs(_get_children(node)), Run("\n")))


def _read_plain(node: Json) -> str:
    return " ".join(join_text(_read_runs(_get_children(node))).splitlines()).strip()


def _read_runs(nodes: Iterable[Json]) -> Iterator[Run]:
    for node in nodes:
        marks = {mark["type"]: mark.get("attrs", {}) for mark in node.get("marks", ())}
        if node["type"] == "footnote":
            yield Run("", note=tuple(_read_runs(node["attrs"]["content"])))
        else:
            text = "\n" if node["type"] == "hard_break" else node["text"]
            yield Run(
                text,
                bold="bold" in marks,
                italic="italic" in marks,
                link=marks.get("link", {}).get("href", ""),
            )
