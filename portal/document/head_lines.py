"""Find the author's own reference and the subtitle in a letter's head.

Layout 16 prints the results, so these rules can change only with a new layout.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from portal.document.document import Block, BlockKind, Document
from portal.document.inline import join_text, parse_inline, to_plain_text

_OWN_REFERENCE: Final = re.compile(
    r"(?=.*\d)(?:"
    r"(?:(?:our|my) ref(?:erence)?\b|ref(?:erence)?(?:[.:]| no\b)|unser zeichen"
    r"|(?:f\. ?)?no[.:] ?\S+/).{1,36}"
    r"|文書番号.{1,22}"
    r"|(?![貴御]|事件|.*[(（].[)）]).{0,14}[第発]\s?[\d\-－‐]{1,9}\s?号"
    r")",
    re.IGNORECASE,
)
"""A line that fits beside the date. It excludes the Japanese numbers of a recipient (貴…) or a court."""
_REFERENCE_LABEL: Final = re.compile(
    r"^(?:(?:our |my )?ref(?:erence)?\b(?:\.? ?(?:no|number)\b(?![-/]))?|unser zeichen|文書番号)[.:：\s]*",
    re.IGNORECASE,
)
_SUBTITLE_START: Final = re.compile(r" – |\s(?=[-~〜～―─—]\s?\w)")
"""A spaced dash, or the space before a Japanese subtitle such as ～…～, which keeps its marks."""


def split_own_reference(head: Sequence[Block]) -> tuple[str | None, list[Block]]:
    """Return the sender's own reference as plain text, or None if there is none, and *head* without it.

    Return "" and all of *head* if the line must stay in place: below another reference, with a link or a
    footnote, or with markup that continues on the next line.
    """
    references = [block for block in head if block.kind is BlockKind.reference]
    lines = [line for block in references for line in to_plain_text(block.text).split("\n")]
    if not any(map(_OWN_REFERENCE.fullmatch, lines)):
        return None, list(head)
    first = references[0]
    markup, _, rest = first.text.partition("\n")
    runs = parse_inline(markup)
    is_plain = join_text(runs) == lines[0] and not any(run.link or run.note for run in runs)
    if not (is_plain and _OWN_REFERENCE.fullmatch(lines[0])):
        return "", list(head)
    others = [block for block in head if block is not first]
    return lines[0], [replace(first, text=rest), *others] if rest else others


def find_own_number(head: Sequence[Block]) -> str | None:
    """Return the sender's own reference without a label such as "Our ref:", or None if there is none."""
    texts = (to_plain_text(block.text) for block in head if block.kind is BlockKind.reference)
    lines = (line for text in texts for line in text.split("\n") if _OWN_REFERENCE.fullmatch(line))
    return next((_REFERENCE_LABEL.sub("", line) for line in lines), None)


def remove_own_references(document: Document) -> Document:
    """Return *document* without the sender's own references, which a new letter must not repeat."""
    sections = {
        code: tuple(
            replace(section, blocks=blocks)
            for section in document.sections[code]
            if (blocks := tuple(_omit_own_references(section.blocks)))
            or section.heading
            or not section.blocks
        )
        for code in document.languages
    }
    return replace(document, sections=sections)


def _omit_own_references(blocks: Iterable[Block]) -> Iterator[Block]:
    for block in blocks:
        if block.kind is not BlockKind.reference:
            yield block
            continue
        lines = block.text.split("\n")
        if others := [line for line in lines if not _OWN_REFERENCE.fullmatch(to_plain_text(line))]:
            yield replace(block, text="\n".join(others))


def split_subtitle(subject: str) -> tuple[str, str]:
    """Return the title and the subtitle, or "", of a subject in the style `SubjectStyle.subtitled`."""
    title, *subtitle = _SUBTITLE_START.split(subject, maxsplit=1)
    return title, "".join(subtitle)
