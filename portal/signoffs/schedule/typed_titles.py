"""Remove list markers from typed lines, and recognise lines that are probably not titles. No I/O."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Sequence
from typing import Final

# An ASCII marker needs a space after it, unlike "1.5 Degrees" or "-30-", unless non-ASCII text follows.
_LIST_MARKER: Final = re.compile(
    r"(?:[(（]?(?P<number>\d{1,5})(?:[.)](?![!-~])|[．）、](?!\d)|\t)|[-*–](?=\s)|[•・●◦▪·\uf0b7①-⑳])\s*(?=\S)"
)
_MAX_NUMBERING_GAP: Final = 100

_WORKS: Final = r"(?:titles|works|films|books|songs|publications|catalog(?:ue)?|repertoire)"
_PLACEHOLDER: Final = (
    r"[-‐–—―ー_.・*/×]*|none(?: yet| at .+)?|n[./]?a|nil|nothing(?: to (?:add|list))?|not applicable|tb[acd]"
    rf"|no(?: {_WORKS}(?: to .+| yet)?)?|etc|and (?:many )?(?:more|others)|to follow"
    r"|(?:特に|とくに|該当.{0,4})?(?:なし|無し|ありません|ございません)|無|未定|(?:その)?(?:他|ほか)(?:多数)?|など|以上"
)
_HEADING: Final = (
    rf".*:|【[^】]*】|■.*|title|(?:our |list of )?{_WORKS}|タイトル|(?:作品|著作物)(?:名|一覧|リスト)"
)
_NOTE: Final = (
    r"(?:please )?(?:see|as|as per|refer to) (?:the |our )?"
    r"(?:attach\w+|enclos\w+|list|spreadsheet|website)\b.*"
    r"|(?:see|as|same as) (?:above|below|before|last (?:time|year))|(?:list |file )?attached"
    rf"|(?:all (?:of )?(?:our )?|(?:our )?(?:entire|whole|full) ){_WORKS}\b.*"
    r"|(?:notes?|nb|ps|tel|注|備考):.*|※.*|https?://\S+|please (?:call|contact|email|note)\b.*"
    r"|(?:(?:we|i) )?will (?:send|email|upload)\b.*|(?:list|more|details) to follow"
    r"|(?:別紙|別添|添付|別途|弊社|当社|全作品|(?:すべて|全て)の(?:作品|著作物)|(?:後日|追って).*(?:送|提出|連絡)).*"
)
_NOT_A_TITLE: Final = re.compile(f"{_PLACEHOLDER}|{_HEADING}|{_NOTE}")
_CONTACT_DETAILS: Final = re.compile(r"\w@[\w-]+\.[a-z]{2}|(?<!\d)(?:\+|0)\d(?:[ ()-]{0,2}\d){8}")


def strip_list_markers(lines: Sequence[str]) -> list[str]:
    """Remove each line's bullet or number.

    A number that cannot be a position in the list is part of the title, as in "(500) Days of Rain".
    """
    markers = [_LIST_MARKER.match(line) for line in lines]
    numbered = sum(bool(marker and marker["number"]) for marker in markers)
    highest = len(lines) + _MAX_NUMBERING_GAP if numbered > 1 else 1
    return [
        line[marker.end() :] if marker and int(marker["number"] or 0) <= highest else line
        for line, marker in zip(lines, markers, strict=True)
    ]


def is_doubtful(title: str) -> bool:
    """Return True if a line looks like "none", a heading or a note. Only the signer can decide that it is."""
    text = unicodedata.normalize("NFKC", title).casefold().strip("()[] ").rstrip(".。")
    return bool(_NOT_A_TITLE.fullmatch(text) or _CONTACT_DETAILS.search(text))
