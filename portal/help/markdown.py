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

TEXTS: Final = Path(__file__).parent / "texts"

Kind = Literal["heading", "paragraph", "list", "table", "note", "picture"]
_ID: Final = re.compile(r"\s*\{#([a-z0-9-]+)\}$")


class BadText(ValueError):  # noqa: N818 - named for the condition that it reports
    """A text uses Markdown that cannot be rendered. The message gives the line where it is known."""


@dataclass(frozen=True)
class Span:
    """A run of text with an optional link target."""

    text: str
    href: str = ""


Words = tuple[Span, ...]


@dataclass(frozen=True)
class Block:
    """A block of a document. The fields in use depend on its kind.

    - heading: ``words``, ``level``, ``id``
    - paragraph: ``words``
    - list: ``items``, ``ordered``
    - table: ``head``, ``rows``
    - note: ``blocks``
    - picture: ``name``, ``alternative`` and the caption in ``words``
    """

    kind: Kind
    words: Words = ()
    level: int = 0
    id: str = ""
    items: tuple[Words, ...] = ()
    ordered: bool = False
    head: tuple[Words, ...] = ()
    rows: tuple[tuple[Words, ...], ...] = ()
    blocks: tuple[Block, ...] = ()
    name: str = ""
    alternative: str = ""

    @property
    def text(self) -> str:
        """The block's text without links."""
        return plain(self.words)


@dataclass(frozen=True)
class Section:
    """A second-level heading and the blocks under it."""

    title: str
    id: str
    blocks: tuple[Block, ...]


@dataclass(frozen=True)
class Text:
    """A parsed file: its title, the blocks before the first section, and its sections."""

    title: str
    lead: tuple[Block, ...]
    sections: tuple[Section, ...] = field(default=())


def plain(words: Words) -> str:
    """Return the text of *words* without links."""
    return "".join(span.text for span in words)


def languages(name: str, folder: Path = TEXTS) -> tuple[str, ...]:
    """Return the languages in which the text *name* is available, English first."""
    codes = {path.name.split(".")[1] for path in folder.glob(f"{name}.*.*")}
    return tuple(sorted(codes, key=lambda code: (code != "en", code)))


@lru_cache(maxsize=32)
def load(name: str, language: str, folder: Path = TEXTS) -> Text:
    """Load the text *name* in *language*, falling back to English. Raises `MarkdownError`."""
    path = folder / f"{name}.{language}.md"
    return read((path if path.exists() else folder / f"{name}.en.md").read_text("utf-8"))


def read(source: str) -> Text:
    """Parse Markdown into sections and blocks. Raises `MarkdownError`."""
    tokens = MarkdownIt("commonmark", {"html": False}).enable("table").parse(source)
    blocks = list(_blocks(tokens))
    if not blocks or blocks[0].kind != "heading" or blocks[0].level != 1:
        raise BadText("A text begins with its title: # Title")
    sections: list[Section] = []
    lead: list[Block] = []
    inside: list[Block] = lead
    for block in blocks[1:]:
        if block.kind == "heading" and block.level == 2:
            inside = []
            sections.append(Section(block.text, block.id, ()))
        else:
            inside.append(block)
        if sections:
            sections[-1] = Section(sections[-1].title, sections[-1].id, tuple(inside))
    return Text(blocks[0].text, tuple(lead), tuple(sections))


def _blocks(tokens: Sequence[Token]) -> Iterator[Block]:
    at = 0
    while at < len(tokens):
        token, end = tokens[at], _end(tokens, at)
        inside = tokens[at + 1 : end]
        match token.type:
            case "heading_open":
                words, heading_id = _with_id(_words(inside[0]))
                yield Block("heading", words=words, level=int(token.tag[1]), id=heading_id)
            case "paragraph_open":
                yield _paragraph(inside[0])
            case "bullet_list_open" | "ordered_list_open":
                items = tuple(_item(inside, start) for start in _opening(inside, "list_item_open"))
                yield Block("list", items=items, ordered=token.type.startswith("ordered"))
            case "table_open":
                rows = [_cells(inside, start) for start in _opening(inside, "tr_open")]
                yield Block("table", head=rows[0], rows=tuple(rows[1:]))
            case "blockquote_open":
                yield Block("note", blocks=tuple(_blocks(inside)))
            case kind:
                raise BadText(f"line {(token.map or [0])[0] + 1}: nothing shows “{kind}”")
        at = end + 1


def _end(tokens: Sequence[Token], start: int) -> int:
    """Return the index of the token that closes the block opened at *start*."""
    depth = 0
    for at in range(start, len(tokens)):
        depth += tokens[at].nesting
        if depth == 0:
            return at
    raise BadText("a block does not end")


def _opening(tokens: Sequence[Token], kind: str) -> list[int]:
    """Return the indexes of the outermost tokens of type *kind*."""
    least = min((token.level for token in tokens if token.type == kind), default=0)
    return [at for at, token in enumerate(tokens) if token.type == kind and token.level == least]


def _item(tokens: Sequence[Token], start: int) -> Words:
    inside = tokens[start + 1 : _end(tokens, start)]
    if len(inside) != 3 or inside[0].type != "paragraph_open":
        raise BadText(f"line {(tokens[start].map or [0])[0] + 1}: an item of a list is one paragraph")
    return _words(inside[1])


def _cells(tokens: Sequence[Token], start: int) -> tuple[Words, ...]:
    row = tokens[start + 1 : _end(tokens, start)]
    return tuple(_words(token) for token in row if token.type == "inline")


def _paragraph(token: Token) -> Block:
    children = token.children or []
    if len(children) == 1 and children[0].type == "image":
        image = children[0]
        caption = str(image.attrs.get("title", ""))
        return Block(
            "picture",
            words=(Span(caption),),
            name=str(image.attrs["src"]),
            alternative=image.content,
        )
    return Block("paragraph", words=_words(token))


def _words(token: Token) -> Words:
    spans: list[Span] = []
    href = ""
    for child in token.children or []:
        match child.type:
            case "text" | "code_inline":
                spans.append(Span(child.content, href))
            case "softbreak":
                spans.append(Span("\n", href))
            case "link_open":
                href = str(child.attrs["href"])
            case "link_close":
                href = ""
            case kind:
                raise BadText(f"line {(token.map or [0])[0] + 1}: nothing shows “{kind}”")
    return _joined(spans)


def _joined(spans: Sequence[Span]) -> Words:
    """Merge adjacent spans with the same link.

    A soft line break becomes a space, or is dropped next to a wide (East Asian) character.
    """
    out: list[Span] = []
    for number, span in enumerate(spans):
        text = span.text
        if text == "\n":
            before = out[-1].text[-1:] if out else ""
            after = spans[number + 1].text[:1] if number + 1 < len(spans) else ""
            text = "" if _wide(before) or _wide(after) else " "
        if out and out[-1].href == span.href:
            out[-1] = Span(out[-1].text + text, span.href)
        elif text:
            out.append(Span(text, span.href))
    return tuple(out)


def _wide(char: str) -> bool:
    return bool(char) and unicodedata.east_asian_width(char) in "WF"


def _with_id(words: Words) -> tuple[Words, str]:
    """Split the trailing ``{#id}`` off a heading. Return the remaining spans and the id."""
    if not words:
        return words, ""
    last = words[-1]
    match = _ID.search(last.text)
    if not match:
        return words, ""
    return (*words[:-1], Span(last.text[: match.start()], last.href)), match[1]
