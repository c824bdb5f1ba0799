"""Parse the Markdown help texts, one file per language, into blocks for HTML pages and PDF guides.

Supported are headings (``## Title {#id}``, with the same id in every language), paragraphs with links, lists,
tables, notes (``>``) and, in guides, images (``![alt text](name "caption")``). Both outputs use this format,
so translators need no project-specific markup.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path
from typing import Final, Literal

from markdown_it import MarkdownIt
from markdown_it.token import Token

HELP_TEXTS_DIR: Final = Path(__file__).parent / "texts"

HelpBlockKind = Literal["heading", "paragraph", "list", "table", "note", "picture"]
_ID: Final = re.compile(r"\s*\{#([a-z0-9-]+)\}$")


class MarkdownError(ValueError):
    """A text uses Markdown that cannot be rendered. The message gives the line where it is known."""


@dataclass(frozen=True)
class HelpSpan:
    """A run of text with an optional link target."""

    text: str
    href: str = ""


HelpSpans = tuple[HelpSpan, ...]


@dataclass(frozen=True)
class HelpBlock:
    """A block of a document. The fields in use depend on its kind.

    - heading: ``words``, ``level``, ``id``
    - paragraph: ``words``
    - list: ``items``, ``ordered``
    - table: ``head``, ``rows``
    - note: ``blocks``
    - picture: ``name``, ``alternative`` and the caption in ``words``
    """

    kind: HelpBlockKind
    words: HelpSpans = ()
    level: int = 0
    id: str = ""
    items: tuple[HelpSpans, ...] = ()
    ordered: bool = False
    head: tuple[HelpSpans, ...] = ()
    rows: tuple[tuple[HelpSpans, ...], ...] = ()
    blocks: tuple[HelpBlock, ...] = ()
    name: str = ""
    alternative: str = ""

    @property
    def text(self) -> str:
        """The block's text without links."""
        return join_span_text(self.words)


@dataclass(frozen=True)
class HelpSection:
    """A second-level heading and the blocks under it."""

    title: str
    id: str
    blocks: tuple[HelpBlock, ...]


@dataclass(frozen=True)
class HelpDocument:
    """A parsed file: its title, the blocks before the first section, and its sections."""

    title: str
    lead: tuple[HelpBlock, ...]
    sections: tuple[HelpSection, ...] = field(default=())


def join_span_text(words: HelpSpans) -> str:
    """Return the text of *words* without links."""
    return "".join(span.text for span in words)


def list_help_languages(name: str, folder: Path = HELP_TEXTS_DIR) -> tuple[str, ...]:
    """Return the languages in which the text *name* is available, English first."""
    codes = {path.name.split(".")[1] for path in folder.glob(f"{name}.*.*")}
    return tuple(sorted(codes, key=lambda code: (code != "en", code)))


@lru_cache(maxsize=32)
def load_help_text(name: str, language: str, folder: Path = HELP_TEXTS_DIR) -> HelpDocument:
    """Load the text *name* in *language*, falling back to English. Raises `MarkdownError`."""
    path = folder / f"{name}.{language}.md"
    return parse_help_text((path if path.exists() else folder / f"{name}.en.md").read_text("utf-8"))


def parse_help_text(source: str) -> HelpDocument:
    """Parse Markdown into sections and blocks. Raises `MarkdownError`."""
    tokens = MarkdownIt("commonmark", {"html": False}).enable("table").parse(source)
    blocks = list(_parse_blocks(tokens))
    if not blocks or blocks[0].kind != "heading" or blocks[0].level != 1:
        raise MarkdownError("A text begins with its title: # Title")
    sections: list[HelpSection] = []
    lead: list[HelpBlock] = []
    inside: list[HelpBlock] = lead
    for block in blocks[1:]:
        if block.kind == "heading" and block.level == 2:
            inside = []
            sections.append(HelpSection(block.text, block.id, ()))
        else:
            inside.append(block)
        if sections:
            sections[-1] = HelpSection(sections[-1].title, sections[-1].id, tuple(inside))
    return HelpDocument(blocks[0].text, tuple(lead), tuple(sections))


def _parse_blocks(tokens: Sequence[Token]) -> Iterator[HelpBlock]:
    at = 0
    while at < len(tokens):
        token, end = tokens[at], _find_block_end(tokens, at)
        inside = tokens[at + 1 : end]
        match token.type:
            case "heading_open":
                words, heading_id = _split_heading_id(_parse_inline(inside[0]))
                yield HelpBlock("heading", words=words, level=int(token.tag[1]), id=heading_id)
            case "paragraph_open":
                yield _parse_paragraph(inside[0])
            case "bullet_list_open" | "ordered_list_open":
                items = tuple(
                    _parse_list_item(inside, start) for start in _find_outermost(inside, "list_item_open")
                )
                yield HelpBlock("list", items=items, ordered=token.type.startswith("ordered"))
            case "table_open":
                rows = [_parse_table_row(inside, start) for start in _find_outermost(inside, "tr_open")]
                yield HelpBlock("table", head=rows[0], rows=tuple(rows[1:]))
            case "blockquote_open":
                yield HelpBlock("note", blocks=tuple(_parse_blocks(inside)))
            case kind:
                raise MarkdownError(f"line {(token.map or [0])[0] + 1}: nothing shows “{kind}”")
        at = end + 1


def _find_block_end(tokens: Sequence[Token], start: int) -> int:
    """Return the index of the token that closes the block opened at *start*."""
    depth = 0
    for at in range(start, len(tokens)):
        depth += tokens[at].nesting
        if depth == 0:
            return at
    raise MarkdownError("a block does not end")


def _find_outermost(tokens: Sequence[Token], kind: str) -> list[int]:
    """Return the indexes of the outermost tokens of type *kind*."""
    least = min((token.level for token in tokens if token.type == kind), default=0)
    return [at for at, token in enumerate(tokens) if token.type == kind and token.level == least]


def _parse_list_item(tokens: Sequence[Token], start: int) -> HelpSpans:
    inside = tokens[start + 1 : _find_block_end(tokens, start)]
    if len(inside) != 3 or inside[0].type != "paragraph_open":
        raise MarkdownError(f"line {(tokens[start].map or [0])[0] + 1}: an item of a list is one paragraph")
    return _parse_inline(inside[1])


def _parse_table_row(tokens: Sequence[Token], start: int) -> tuple[HelpSpans, ...]:
    row = tokens[start + 1 : _find_block_end(tokens, start)]
    return tuple(_parse_inline(token) for token in row if token.type == "inline")


def _parse_paragraph(token: Token) -> HelpBlock:
    children = token.children or []
    if len(children) == 1 and children[0].type == "image":
        image = children[0]
        caption = str(image.attrs.get("title", ""))
        return HelpBlock(
            "picture",
            words=(HelpSpan(caption),),
            name=str(image.attrs["src"]),
            alternative=image.content,
        )
    return HelpBlock("paragraph", words=_parse_inline(token))


def _parse_inline(token: Token) -> HelpSpans:
    spans: list[HelpSpan] = []
    href = ""
    for child in token.children or []:
        match child.type:
            case "text" | "code_inline":
                spans.append(HelpSpan(child.content, href))
            case "softbreak":
                spans.append(HelpSpan("\n", href))
            case "link_open":
                href = str(child.attrs["href"])
            case "link_close":
                href = ""
            case kind:
                raise MarkdownError(f"line {(token.map or [0])[0] + 1}: nothing shows “{kind}”")
    return _merge_spans(spans)


def _merge_spans(spans: Sequence[HelpSpan]) -> HelpSpans:
    """Merge adjacent spans with the same link.

    A soft line break becomes a space, or is dropped next to a wide (East Asian) character.
    """
    out: list[HelpSpan] = []
    for number, span in enumerate(spans):
        text = span.text
        if text == "\n":
            before = out[-1].text[-1:] if out else ""
            after = spans[number + 1].text[:1] if number + 1 < len(spans) else ""
            text = "" if _is_wide(before) or _is_wide(after) else " "
        if out and out[-1].href == span.href:
            out[-1] = HelpSpan(out[-1].text + text, span.href)
        elif text:
            out.append(HelpSpan(text, span.href))
    return tuple(out)


def _is_wide(char: str) -> bool:
    return bool(char) and unicodedata.east_asian_width(char) in "WF"


def _split_heading_id(words: HelpSpans) -> tuple[HelpSpans, str]:
    """Split the trailing ``{#id}`` off a heading. Return the remaining spans and the id."""
    if not words:
        return words, ""
    last = words[-1]
    match = _ID.search(last.text)
    if not match:
        return words, ""
    return (*words[:-1], HelpSpan(last.text[: match.start()], last.href)), match[1]
