"""Quote what a letter is about, for readers who have not seen it. No I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from portal.core.i18n.messages import LazyMessage, msg, multilingual_message
from portal.drafting.text.blocks import OPENING_ID, split_at_signature
from portal.drafting.text.document import BlockKind, Document, document_from_json
from portal.drafting.text.inline import to_plain_text
from portal.drafting.text.numbering import JAPANESE_FORMULAS

_OPENING_PARAGRAPHS: Final = 3
_QUOTED_BLOCKS: Final = {OPENING_ID: None, "standing": 1, "facts": None, "finding": 1}
"""How many blocks are quoted from each section of a template letter. None means all."""
_GREETING: Final = re.compile(
    r"^(?:[^。]*(?:時下|の候|[ご御](?:清栄|清祥|盛栄|隆盛|高配)|平素)[^。]*(?:上げ|あげ|存じ|ござい)ます。\s*)+"
)
"""The courtesies with which a Japanese letter starts."""
_NESTED_QUOTES: Final = str.maketrans("「」“”", "『』‘’")


def quote_complaint(letter: Mapping[str, Any]) -> list[LazyMessage]:
    """Quote a template letter's opening, rights, facts and finding, or the first paragraphs of any other.

    *letter* is the public edition's projection. Each quotation is in its reader's language if the letter is.
    """
    document = document_from_json(letter)
    if document.pdf:  # Its extracted text starts with the letterhead, and may differ from what is visible.
        return []
    texts = (_list_paragraphs(document, language) for language in document.languages)
    return [
        msg("“%(text)s”", text=multilingual_message(dict(zip(document.languages, versions, strict=True))))
        for versions in zip(*texts, strict=False)
    ]


def _list_paragraphs(document: Document, language: str) -> list[str]:
    sections, _enclosures = split_at_signature(document.sections[language])
    has_facts = any(section.id == "facts" for section in sections)
    texts = (
        _GREETING.sub("", to_plain_text(block.text).replace("\n", " ")).translate(_NESTED_QUOTES)
        for section in sections
        for block in section.blocks[: _QUOTED_BLOCKS.get(section.id, 0) if has_facts else None]
        if block.kind is BlockKind.paragraph and block.text not in JAPANESE_FORMULAS
    )
    paragraphs = [text for text in texts if text]
    return paragraphs if has_facts else paragraphs[:_OPENING_PARAGRAPHS]
