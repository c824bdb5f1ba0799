"""Find a list of signatories in the text of a finished PDF, where a paragraph may join several lines."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import groupby, takewhile
from typing import Final

from portal.drafting.imports import conventions
from portal.drafting.text.document import Section
from portal.drafting.text.inline import to_plain_text
from portal.lib.pdf.uploads.service import UNPRINTED_MARK

_ORGANIZATION_NAME: Final = re.compile(
    r"株式会社(?!株式)\w{2}"
    rf"|(?:[^\s,]{{1,8}},? ?)??(?!法人)(?:(?:{conventions.ORGANIZATION.pattern})[., ]*)+",
    re.IGNORECASE,
)
"""Enough of a name to tell it from others. "Co., Ltd." and 一般社団法人…協会 count once."""
_MIN_NAMES_AFTER_CLOSING: Final = 2
_MIN_NAMES_ELSEWHERE: Final = 5
"""The letterhead and the inside address name several organisations too."""
_MAX_QUOTED_LENGTH: Final = 200


def find_pdf_signatories(pages: Sequence[Section]) -> list[str]:
    """Quote the first list of several organisations, if any. The sender's own signature is expected."""
    paragraphs = (to_plain_text(block.text) for page in pages for block in page.blocks)
    for run in (list(group) for is_prose, group in groupby(paragraphs, _is_prose) if not is_prose):
        closing = next((index for index, text in enumerate(run) if _starts_signatures(text)), None)
        lines = list(takewhile(lambda text: not _ends_signatures(text), run[closing:]))
        names = {name.strip("., ").lower() for text in lines for name in _ORGANIZATION_NAME.findall(text)}
        if len(names) >= (_MIN_NAMES_ELSEWHERE if closing is None else _MIN_NAMES_AFTER_CLOSING):
            quote = " / ".join(text for text in lines if not conventions.is_closing(text))
            return [quote[:_MAX_QUOTED_LENGTH] + ("…" if quote[_MAX_QUOTED_LENGTH:] else "")]
    return []


def _is_prose(text: str) -> bool:
    return "。" in text or conventions.count_lowercase_words(text) > max(2, len(text.split()) // 5)


def _starts_signatures(text: str) -> bool:
    start = re.split("[,:：]", text, maxsplit=1)[0]
    return conventions.is_closing(start) or conventions.SIGNATORIES_LABEL.match(start) is not None


def _ends_signatures(text: str) -> bool:
    labels = (conventions.COPY_LABEL, conventions.ENCLOSURE_LABEL, conventions.NOTE_LABEL)
    return text.startswith(UNPRINTED_MARK) or any(label.match(text) for label in labels)
