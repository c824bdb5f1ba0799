"""Where a line may end: Japanese 禁則処理 and Latin words, in one text.

The rules are those of JIS X 4051 and JLREQ (W3C, "Requirements for Japanese Text Layout", §3.1.7 and
§3.1.8) in the strict form for characters, push-out (追い出し) for what must not begin a line: the
character before it goes along to the next line. A Latin word stays whole unless it is longer than
a line.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Callable, Iterable
from functools import lru_cache

from portal.lib.pdf.text.font_fallback import Family, clings, clusters, is_japanese

# 行頭禁則: closing marks, full stops, small kana, sound marks, iteration marks, units after a number
NO_START = frozenset(
    "、。，．・：；？！!?,.:;)）]］}｝〕〉》」』】〙〗〟’”»›ー〜～゠–"
    "ぁぃぅぇぉっゃゅょゎゕゖァィゥェォッャュョヮヵヶㇰㇱㇲㇳㇴㇵㇶㇷㇸㇹㇺㇻㇼㇽㇾㇿ"
    "々〻ゝゞヽヾ゛゜°′″℃％%‰‼⁇⁈⁉ｰﾞﾟ｡､｣･ｧｨｩｪｫｬｭｮｯ"
)
# 行末禁則: opening marks, currency and number signs
NO_END = frozenset("(（[［{｛〔〈《「『【〘〖〝‘“«‹￥＄￡＃＠〒§｢¥$£€№")
# 分離禁止: pairs of the same mark stay together (――, ……, ‥‥)
NO_PART = frozenset("—―…‥〳〴〵")
# A number stays with 第 before it and with what it counts (第30条, 2026年): neither means anything alone
COUNTERS = frozenset("年月日時分秒条項号章節款円社名人件点部版頁巻回枚個")
SPACES = frozenset(" \u3000\u2002\u2003\u2009")
# No rule parts a plain word, or it from its spaces: the rules are asked once for all of it.
_STEP = re.compile(r"[A-Za-z0-9]+ *|.", re.DOTALL)


def atoms(text: str) -> list[str]:
    """The text in pieces that stay on one line; "".join(atoms(text)) == text.

    Each piece carries the spaces after it. A line feed ends its piece.
    """
    parts: list[str] = []
    for step in _STEP.findall(text):
        if parts and (clings(parts[-1], step[0]) or not _may_part(parts[-1], step)):
            parts[-1] += step
        else:
            parts.append(step)
    return parts


def _may_part(before: str, after: str) -> bool:
    """Whether a line may end between the last character of `before` and the first of `after`."""
    last, first = before[-1], after[0]
    if last == "\n":
        return True
    if first in SPACES or first == "\n":
        return False  # spaces hang at the end of the line they end
    if last in SPACES:
        # A mark that must not begin a line stays with the word even behind a space ("« ça »").
        word = before.rstrip("".join(SPACES))
        return not (first in NO_START or not word or word[-1] in NO_END)
    base = _base(before)
    if first in NO_START or base in NO_END:
        return False
    if last in NO_PART and first in NO_PART:
        return False
    if (last.isdecimal() and first in COUNTERS) or (last == "第" and first.isdecimal()):
        return False
    if is_japanese(base) or is_japanese(first):
        return True
    # well-known: a line may end after the hyphen between letters, not inside FCA-2026-0001
    return last in "-–" and len(before) > 2 and before[-2].isalpha() and first.isalpha()


def _base(part: str) -> str:
    """The last character that is not a mark on another."""
    for char in reversed(part):
        if not unicodedata.combining(char) and unicodedata.category(char) != "Mn":
            return char
    return part[-1]


def lines(text: str, measure: Callable[[str], float], width: float, first: float | None = None) -> list[str]:
    """Breaks the text into lines no wider than `width` (in the unit of `measure`).

    The lines joined give the text back: spaces at a line's end and line feeds are still on it, and do
    not count in its width. `first` is the width of the first line where it differs (a hanging label).
    Only a single character wider than the line may stick out.
    """
    return filled(atoms(text), lambda start, end: measure(text[start:end]), width, first)


def filled(
    parts: Iterable[str], measure: Callable[[int, int], float], width: float, first: float | None = None
) -> list[str]:
    """Like `lines` for a text whose pieces are given; `measure(start, end)` is told places in the text.

    So a text may be of several styles: how wide a character is depends on where it stands.
    """
    out: list[str] = []
    line, used, at = "", 0.0, 0
    room = width if first is None else first
    for atom in parts:
        rest, word = atom, atom.rstrip(" \n\u3000")
        wide = measure(at, at + len(word))
        at += len(atom)
        if line and used + wide > room:
            out.append(line)
            line, used, room = "", 0.0, width
        if wide > room:
            *full, rest = _cut(atom, at - len(atom), measure, room, width)
            out += full
            room = width if full else room
            word = rest.rstrip(" \n\u3000")
            wide = measure(at - len(rest), at - len(rest) + len(word))
        line += rest
        used += wide
        if len(word) < len(rest):
            used += measure(at - len(rest) + len(word), at - len(rest) + len(rest.rstrip("\n")))
        if rest.endswith("\n"):
            out.append(line)
            line, used, room = "", 0.0, width
    if line or not out:
        out.append(line)
    return out


@lru_cache(256)
def broken(text: str, style: Family, room: float) -> tuple[str, ...]:
    """`lines` of a text in one style, `room` in thousandths of its size.

    The last ones are kept: a paragraph is tried before it is placed, and a running head is on every page.
    """
    return tuple(lines(text, style.width, room))


def fitted(text: str, style: Family, size: float, width: float) -> list[str]:
    """The lines of a text of this size in a width in points, without the spaces at their ends.

    Raises MissingGlyph or UnprintableText with the entire line named, before it is in pieces.
    """
    for whole in text.split("\n"):
        style.width(whole)
    return [line.rstrip(" \u3000\n") for line in broken(text, style, width * 1000 / size)]


def _cut(atom: str, at: int, measure: Callable[[int, int], float], first: float, width: float) -> list[str]:
    """A piece longer than a line, cut where it must be: the one case in which the rules give way."""
    pieces: list[str] = []
    piece, used, hanging, room = "", 0.0, 0.0, first
    for cluster in clusters(atom):
        wide = 0.0 if cluster == "\n" else measure(at, at + len(cluster))
        at += len(cluster)
        if cluster in SPACES or cluster == "\n":
            piece += cluster
            hanging += wide
            continue
        if piece and used + hanging + wide > room:
            pieces.append(piece)
            piece, used, hanging, room = "", 0.0, 0.0, width
        piece += cluster
        used, hanging = used + hanging + wide, 0.0
    return [*pieces, piece]
