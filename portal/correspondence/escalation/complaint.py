"""Quote what a letter is about, for readers who have not seen it. No I/O."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from portal.core.i18n.messages import LazyMessage, get_localized_text, msg
from portal.core.letter.record import Projection
from portal.document.blocks import split_at_signature
from portal.document.document import BlockKind, Section, document_from_json
from portal.document.inline import to_plain_text
from portal.document.numbering import JAPANESE_FORMULAS
from portal.drafting.imports.head_order import map_head_blocks

_OPENING_PARAGRAPHS: Final = 3
_SHORT_EXTRACT: Final = {"facts": None, "finding": 1, "law": 2, "frame": 2}
"""How many blocks are quoted from each section of a template letter. None means all."""
_LEGAL_SECTIONS: Final = ("law", "frame")
"""The id prefixes of the legal position in each jurisdiction, and of the rebuttals."""
_GREETING: Final = re.compile(
    r"^(?:[^。]*(?:時下|の候|[ご御](?:清栄|清祥|盛栄|隆盛|高配)|平素)[^。]*(?:上げ|あげ|存じ|ござい)ます。\s*)+"
)
"""The courtesies with which a Japanese letter starts."""
_ASIDES: Final = re.compile(
    r"(?: Please let us know if we are mistaken\.|誤りがございましたら、お知らせください。"
    r"| If you dispute any of these facts, [^.]*\.|これらの事実を争われる場合には、[^。]*。"
    r"|(?:^|(?<=\.) )Please (?:reply|respond)(?: in writing)? by [^.]*\."
    r"|(?:^|(?<=。))(?:つきましては、)?[^。、]*までに、?(?:書面(?:で|にて))?ご(?:回答|返信)ください。"
    r"|^Annex [^.]*\. The examples given are not exhaustive\."
    r"|^証拠は、[^。]*。なお、事例はこれらに限られません。)$"
)
"""What only the recipient needs: an invitation to correct a fact, a reply date, a pointer to the annex."""
_LEAD_IN: Final = re.compile(
    r"(?:[:：]|\b(?:as follows|the following(?! (?:day|week|month|year))[^.]{0,80}|below)\."
    r"|(?:下記|(?<![\d一-鿿％%])(?:以下|次)の(?:とおり|通り|よう|各|[\d一二三四五六七八九]|事項|点|理由|措置|対応|要[望請求]))"
    r"(?:[^。]|。[）)』])*。?)$"
)
"""The end of a sentence that announces what comes next, such as a list of demands."""
_EARLIER_SENTENCES: Final = re.compile(r".*(?:。(?=[^）)』])|\b(?:[a-z]{2,}|\w{5,}|\d+)[.?!]’?(?= [A-Z]))")
"""All but a paragraph's last sentence. An abbreviation such as "Inc." does not end one."""
_NESTED_QUOTES: Final = str.maketrans("「」“”", "『』‘’")


@dataclass(frozen=True)
class _Quotation(LazyMessage):
    """One of a letter's paragraphs. It is empty in a language that has fewer of them."""

    paragraphs: Mapping[str, Sequence[str]] = field(default_factory=dict)
    index: int = 0

    def render(self, language: str) -> str:
        texts = get_localized_text(self.paragraphs, language)
        return msg("“%(text)s”", text=texts[self.index]).render(language) if self.index < len(texts) else ""


def has_template_facts(letter: Projection) -> bool:
    """Return True if the letter has the template's section of facts. A follow-up does not."""
    return any(section["id"] == "facts" for section in letter["sections"][letter["prevails"]])


def quote_complaint(letter: Projection, *, with_law: bool = True) -> list[LazyMessage]:
    """Quote a template letter's facts, finding, law and rebuttal, or the first paragraphs of any other.

    *letter* is the public edition's projection. Only the start of its legal argument is quoted, and
    none of it unless *with_law*. Each quotation is in its reader's language if the letter is.
    """
    document = document_from_json(letter)
    if document.pdf:  # Its extracted text starts with the letterhead, and may differ from what is visible.
        return []
    paragraphs = {
        language: _list_paragraphs(
            split_at_signature(sections)[0], document.subject[language], with_law=with_law
        )
        for language, sections in document.sections.items()
    }
    count = max(map(len, paragraphs.values()))
    return [_Quotation("", paragraphs=paragraphs, index=index) for index in range(count)]


def _list_paragraphs(sections: Sequence[Section], subject: str, *, with_law: bool) -> list[str]:
    has_facts = any(section.id == "facts" for section in sections)
    kinds = {BlockKind.paragraph, BlockKind.item, BlockKind.quote} if has_facts else {BlockKind.paragraph}
    head = map_head_blocks(sections)
    demands = [
        (number, index)
        for number, section in enumerate(sections)
        for index, block in enumerate(section.blocks)
        if block.number and not has_facts  # An import reads demands as a numbered list.
    ]
    paragraphs: dict[tuple[int, int], str] = {}
    for number, section in enumerate(sections):
        if has_facts and not with_law and section.id.startswith(_LEGAL_SECTIONS):
            continue
        for index, block in enumerate(
            section.blocks[: _SHORT_EXTRACT.get(section.id, 0) if has_facts else None]
        ):
            is_ending = demands and (number, index) > demands[-1]  # Such as "We reserve all rights."
            if is_ending or (not number and block in head):
                continue
            text = _ASIDES.sub("", _GREETING.sub("", to_plain_text(block.text).replace("\n", " ")))
            has_room = has_facts or len(paragraphs) < _OPENING_PARAGRAPHS
            if has_room and text and block.kind in kinds and text not in {subject, *JAPANESE_FORMULAS}:
                paragraphs[number, index] = text.translate(_NESTED_QUOTES)
    for number, index in reversed(paragraphs):
        if not paragraphs.get((number, index + 1)):
            paragraphs[number, index] = _drop_lead_in(paragraphs[number, index])
    return [text for text in paragraphs.values() if text]


def _drop_lead_in(text: str) -> str:
    """Remove the last sentence if it announces what follows, because that is not quoted."""
    if not _LEAD_IN.search(text):
        return text
    return match[0] if (match := _EARLIER_SENTENCES.match(text)) else ""
