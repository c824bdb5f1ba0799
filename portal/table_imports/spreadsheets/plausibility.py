"""Score how plausible a decoded text is, so that readings of the same bytes can be compared.

A score is a cost in bits: roughly the negative base-2 logarithm of the text's probability. The costs are
estimates from the size of each class of characters, such as the frequency levels of the national character
sets, plus penalties for sequences that real text avoids, such as an ideograph inside a Latin word.
"""

from __future__ import annotations

import re
import unicodedata
from collections import Counter
from collections.abc import Callable
from functools import lru_cache
from typing import Final

from charset_normalizer.constant import (
    COMMON_CHINESE_CHARACTERS,
    COMMON_JAPANESE_CHARACTERS,
    COMMON_KOREAN_CHARACTERS,
    FREQUENCIES,
)

_Rules = tuple[tuple[re.Pattern[str], float], ...]

_ASCII_COST: Final = 4.5
_RARE_COST: Final = 20.0
_INVALID_COST: Final = 40.0


def score_text(text: str, script: str) -> float:
    """Return the cost of *text* in *script*, a key of `_MODELS`. Lower is more plausible."""
    cost = sum(_get_cost(char, script) * count for char, count in Counter(text).items())
    cost += sum(penalty * len(pattern.findall(text)) for pattern, penalty in _MODELS[script][1])
    if script in {"western", "central"}:
        cost += 10 * sum(map(_mixes_alphabets, _WORD.findall(text.lower())))
    return cost


@lru_cache(maxsize=20_000)
def _get_cost(char: str, script: str) -> float:
    if char.isascii():
        return _ASCII_COST if char.isalnum() or char.isspace() else 2 * _ASCII_COST
    if char == "\ufffd" or unicodedata.category(char) in {"Cc", "Cn"}:
        return _INVALID_COST
    return _MODELS[script][0](char)


def _compile(*rules: tuple[str, float]) -> _Rules:
    return tuple((re.compile(pattern), penalty) for pattern, penalty in rules)


def _look_up(char: str, *tiers: tuple[str, float]) -> float:
    return next((cost for chars, cost in tiers if char in chars), _RARE_COST)


# --- Alphabets ---

_WORD: Final = re.compile(r"[^\W\d_]+")
_ALPHABETS: Final = tuple(
    frozenset(letters)
    for letters in (
        "àâæçéèêëîïôœùûüÿ",  # French
        "äöüßé",  # German
        "áàâãçéèêíïñóòôõúüºª",  # Spanish, Portuguese and Catalan
        "àèéìíòóù",  # Italian
        "åæøé",  # Danish and Norwegian
        "åäöõüéšž",  # Swedish, Finnish and Estonian
        "áæðéíóöúýþ",  # Icelandic
        "áäčďéěíĺľňóôřšťúůýž",  # Czech and Slovak
        "ąćęłńóśźż",  # Polish
        "áéíóöőúüű",  # Hungarian
        "čćđšž",  # Croatian and Slovene
        "ăâîşţ",  # Romanian
        "âçğıîöşûü",  # Turkish
    )
)
_SYMBOLS: Final = (("’", 9), ("“”–©\xa0", 8), ("‘—…®™«»°€£•×·", 10), ("¡¿„´½²³¥§ºª¢¼¾±µ†\xad", 13))


def _mixes_alphabets(word: str) -> bool:
    letters = {char for char in word if not char.isascii()}
    return len(letters) > 1 and not any(letters <= alphabet for alphabet in _ALPHABETS)


def _get_western_cost(char: str) -> float:
    tiers = (("é", 5), ("èàáíóüöäñç", 7), ("úãåøêôâßæ", 8), ("ëîïûùòõœ", 9.5), ("ìðþýšžÿ", 11))
    return _look_up(char.lower(), *tiers, *_SYMBOLS) + 2 * char.isupper()


def _get_central_cost(char: str) -> float:
    tiers = (("é", 6), ("áíóüöäç", 7.5), ("čřěšžýłąęćśżńőăşţığúâî", 8.5), ("ůűňťďľźđôëß", 10), ("İ", 8))
    return _look_up(char if char == "İ" else char.lower(), *tiers, *_SYMBOLS) + 2 * char.isupper()


def _get_cyrillic_cost(char: str) -> float:
    tiers = (("оеаинтсрвл", 4.3), ("кмдпуяыьгзбчйі", 5.8), ("хжшюцщэфёъїє", 8), ("№", 10))
    return _look_up(char.lower(), *tiers, *_SYMBOLS) + 2 * char.isupper()


_UPPER: Final = "À-ÖØ-Þ" + "".join(char for char in map(chr, range(0x100, 0x180)) if char.isupper())
_LOWER: Final = "ß-öø-ÿ" + "".join(char for char in map(chr, range(0x100, 0x180)) if char.islower())
_ACCENTED: Final = f"[{_UPPER}{_LOWER}]"
_LETTER: Final = r"[^\W\d_]"
_PUNCTUATION_RULES: Final = (
    # An apostrophe where English or French has one.
    (
        r"(?<=[A-Za-z])’(?=(?:[stdmST]|ll|re|ve)\b)|(?<=\b[cdjlmnstCDJLS])’(?=(?i:[aeiouyhàâéèêîôœ]))|(?<=\bO)’(?=[A-Z])|(?<=s)’(?!\w)",
        -6,
    ),
    (rf"(?<={_LETTER})[^\w\x00-\x7f’´\xa0\xad·](?=[a-zß-ÿ])", 6),  # A symbol inside a word.
    (rf"[©®™°£¥²³¹¼½¾±§](?={_LETTER})|(?<={_LETTER})[¿¡£¥«“‘„¹³±]", 4),
    (r"[^\w\x00-\x7f](?=[^\w\x00-\x7f])", 3),
)
_LATIN_RULES: Final = _compile(
    *_PUNCTUATION_RULES,
    (rf"(?<=[a-z{_LOWER}])[{_UPPER}]|[{_LOWER}](?=[A-Z])|(?<=[A-Z])[{_UPPER}](?=[a-z])", 10),
    (rf"(?<=[A-Z]{{2}})(?!ß)[{_LOWER}]", 8),
    (rf"{_ACCENTED}(?={_ACCENTED})", 2),
    (rf"{_ACCENTED}(?={_ACCENTED}{{2}})", 6),
    (rf"(?<![A-Za-z{_UPPER}{_LOWER}])(?![àÀéèÈåóáí]\s){_ACCENTED}++(?![A-Za-z])", 8),  # No plain letter.
)
_CYRILLIC_RULES: Final = _compile(
    *_PUNCTUATION_RULES,
    ("[A-Za-z](?=[Ѐ-ӿ])|[Ѐ-ӿ](?=[A-Za-z])", 12),
    ("[а-џ](?=[Ѐ-Я])|[Ѐ-Я]{2}(?=[а-џ])", 8),
)


# --- Japanese, Chinese and Korean ---

_COMMON_KANJI: Final = frozenset(COMMON_JAPANESE_CHARACTERS) | frozenset(FREQUENCIES["Japanese"])
_COMMON_HANZI: Final = frozenset(COMMON_CHINESE_CHARACTERS) | frozenset(FREQUENCIES["Chinese"])
_COMMON_HANGUL: Final = frozenset(COMMON_KOREAN_CHARACTERS) | frozenset(FREQUENCIES["Korean"])


def _get_code(char: str, encoding: str) -> int:
    """Return the code of *char* in *encoding*, or 0 if it has none."""
    return int.from_bytes(char.encode(encoding, "ignore"), "big")


def _is_ideograph(char: str) -> bool:
    return "一" <= char <= "鿿"


def _get_wide_symbol_cost(char: str) -> float:
    if "！" <= char <= "～":
        return 10
    return _look_up(char, ("\u3000、。・·「」『』《》々〜", 8), ("【】〈〉“”‘’…—―−☆★♪×○〇※△→ⅠⅡⅢ①②③㈱", 11))


def _get_japanese_cost(char: str) -> float:
    if "ぁ" <= char <= "ん" or "ァ" <= char <= "ヶ" or char == "ー":
        return 13 if char in "ぁぃぅぇぉぢゎゐゑヂヮヰヱヵ" else 6.5
    if "｡" <= char <= "ﾟ":
        return 10 if char in "｡｢｣､ｦｩﾇ" else 4 if char in "ﾞｰﾝ" else 6
    if not _is_ideograph(char):
        return _get_wide_symbol_cost(char)
    if char in _COMMON_KANJI:
        return 9
    code = _get_code(char, "euc_jp")
    if 0xB0A1 <= code <= 0xCFD3:  # JIS X 0208 level 1.
        return 11.5 if _is_frequent_in_big5(char) else 12.5
    return 17 if 0xD0A1 <= code <= 0xF4A6 else _RARE_COST


def _is_frequent_in_big5(char: str) -> bool:
    return 0xA440 <= _get_code(char, "big5") <= 0xC67E


def _is_frequent_in_jis(char: str) -> bool:
    return 0xB0A1 <= _get_code(char, "euc_jp") <= 0xCFD3


def _get_simplified_cost(char: str) -> float:
    if not _is_ideograph(char):
        return 13 if "ぁ" <= char <= "ヶ" else _get_wide_symbol_cost(char)
    if char in _COMMON_HANZI:
        return 8.5
    if 0xB0A1 <= _get_code(char, "gb2312") <= 0xD7F9:  # GB 2312 level 1.
        return 11.5 if _is_frequent_in_jis(char) else 12.5
    # GBK also has the traditional and Japanese forms.
    return 16 if _is_frequent_in_big5(char) or _is_frequent_in_jis(char) else 19


def _get_traditional_cost(char: str) -> float:
    if not _is_ideograph(char):
        return _get_wide_symbol_cost(char)
    if char in _COMMON_HANZI:
        return 8.5
    if _is_frequent_in_big5(char):
        return 11.5 if _is_frequent_in_jis(char) else 13.5
    return 19


def _get_korean_cost(char: str) -> float:
    if not "가" <= char <= "힣":
        return 18 if _is_ideograph(char) else 13 if "ぁ" <= char <= "ヶ" else _get_wide_symbol_cost(char)
    if char in _COMMON_HANGUL:
        return 7.5
    if _get_code(char, "euc_kr") > 0xFFFF:  # Not among the 2,350 syllables of KS X 1001.
        return 22
    # Split the syllable into its letters. Tense consonants, compound vowels and most finals are infrequent.
    initial, rest = divmod(ord(char) - ord("가"), 21 * 28)
    vowel, final = divmod(rest, 28)
    return (
        8
        + 3 * (initial in {1, 4, 8, 10, 13})
        + (0 if vowel in {0, 1, 4, 5, 6, 8, 13, 18, 20} else 6 if vowel in {3, 10, 15} else 2.5)
        + (0 if final in {0, 4, 21} else 1.5 if final in {1, 8, 16, 17} else 5.5)
    )


_WIDE: Final = "[㐀-鿿가-힣ｦ-ﾟ]"
_WIDE_RULES: Final = _compile(
    (rf"[a-z](?={_WIDE})|{_WIDE}(?=[a-z])", 7),
    (rf"[A-Z](?={_WIDE})|{_WIDE}(?=[A-Z])", 3),
    (r"[a-z][^\x00-\x7f]{1,2}(?![^\x00-\x7f])", 4),  # What an accent or symbol in a Latin word turns into.
)
_JAPANESE_RULES: Final = _WIDE_RULES + _compile(
    ("[｡-ﾟ]+", 3),
    ("(?<![ぁ-ヿ])[ぁ-ヿ](?=[a-z])", 7),
    ("(?<![｡-ﾟ])[｡-ﾟ](?![｡-ﾟ])", 8),
    ("[｡-ﾟ](?=[一-鿿])|[一-鿿](?=[｡-ﾟ])", 4),
    # Voicing marks and small kana follow only certain kana.
    ("(?<![ｳｶ-ﾄﾊ-ﾎ])ﾞ|(?<![ﾊ-ﾎ])ﾟ|(?<![ｷｼﾁﾆﾋﾐﾘﾃﾌﾞﾟ])[ｬｭｮ]|(?<![ｲｳｸｼﾁﾂﾃﾄﾌﾞ])[ｧ-ｫ]|(?<![ｦ-ﾟ])[ｯｰﾝ]", 10),
)

_MODELS: Final[dict[str, tuple[Callable[[str], float], _Rules]]] = {
    "japanese": (_get_japanese_cost, _JAPANESE_RULES),
    "simplified": (_get_simplified_cost, _WIDE_RULES),
    "traditional": (_get_traditional_cost, _WIDE_RULES),
    "korean": (_get_korean_cost, _WIDE_RULES),
    "western": (_get_western_cost, _LATIN_RULES),
    "central": (_get_central_cost, _LATIN_RULES),
    "cyrillic": (_get_cyrillic_cost, _CYRILLIC_RULES),
}
