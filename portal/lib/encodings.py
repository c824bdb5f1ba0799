"""Detect the encoding of a text file. The result is a guess unless it is Unicode, so callers show it.

chardet can be wrong, because a short file is valid in several encodings, but it errs less often than
charset-normalizer. Only Shift_JIS needs no preview, because Excel in Japan saves it by default. An
association that uses Japanese gets only Unicode, the Japanese encodings and Windows-1252 as candidates.
"""

import re
from collections.abc import Mapping
from typing import Final

lazy import chardet  # Slow to import.

ENCODING_LABELS: Final[Mapping[str, str]] = {
    "utf-8": "UTF-8",
    "cp932": "Shift_JIS (Windows)",
    "euc_jis_2004": "EUC-JP",
    "iso2022_jp_2": "ISO-2022-JP",
    "utf-16-le": "UTF-16 LE",
    "utf-16-be": "UTF-16 BE",
    "cp1252": "Windows-1252",
    "mac-roman": "Mac Roman",
    "cp949": "EUC-KR (한국어)",
    "gb18030": "GBK (简体中文)",
    "big5hkscs": "Big5 (繁體中文)",
    "cp1250": "Windows-1250",
    "cp1251": "Windows-1251",
    "cp1253": "Windows-1253 (Ελληνικά)",
    "cp1254": "Windows-1254",
    "cp850": "DOS 850",
}
"""The encodings that users can select, by the codec name that chardet returns."""

_UNICODE: Final = ("utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32")
_JAPANESE: Final = (*_UNICODE, "cp932", "euc_jp", "iso2022_jp", "iso2022_jp_ext", "cp1252")
"""Kept short, because a few Japanese characters are also valid text in most other encodings."""
_INTERNATIONAL: Final = (
    *_JAPANESE,
    *("cp949", "gb18030", "cp950", "cp1250", "cp1251", "cp1253", "cp1254", "mac-roman"),
)
_ASCII_LINES: Final = re.compile(rb"^[^\x1b\x80-\xff]*(?:\n|\Z)", re.MULTILINE)
"""Such lines read the same in every encoding, and would outweigh the few that do not."""


def detect_encoding(data: bytes, *, uses_japanese: bool) -> str:
    """Return the name of the codec for *data*. A damaged or binary file may not decode with it.

    *uses_japanese* says whether the association does, which decides the candidates. The caller removes
    a byte order mark from the text.
    """
    sample = data.partition(b"\0" * 8)[0]  # Padding would be taken for binary data.
    if b"\0" not in sample:  # UTF-16 cannot be split at a byte.
        sample = _ASCII_LINES.sub(b"", sample)
    if not sample:
        return "utf-8"

    result = chardet.detect(
        sample,
        include_encodings=_JAPANESE if uses_japanese else _INTERNATIONAL,
        compat_names=False,
        max_bytes=len(sample),
        no_match_encoding="cp932",  # chardet rules it out if a file has only one or two such characters.
    )
    return (result["encoding"] or "utf-8").removesuffix("-sig")


def get_encoding_label(encoding: str) -> str:
    """Return the name that users know *encoding* by."""
    return ENCODING_LABELS.get(encoding, encoding)


def is_unicode(encoding: str) -> bool:
    """Return True if a detected *encoding* is certain, and so need not be shown."""
    return encoding in _UNICODE
