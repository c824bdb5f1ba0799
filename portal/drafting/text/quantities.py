"""The figures of a letter (dates, articles, exhibits, amounts, periods), however they are written. Pure.

Two languages of one letter say the same only if these are the same. 令和8年12月18日, 二〇二六年十二月十八日
and 18 December 2026 are one date, 第三十条の四 and Article 30-4 one article.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import date
from typing import Final

from portal.core.i18n.era import ERAS

MONTHS: Final = (
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
)
_WORDS: Final[Mapping[str, int]] = {
    "two": 2, "three": 3, "four": 4, "five": 5, "six": 6, "seven": 7, "eight": 8, "nine": 9, "ten": 10,
    "twelve": 12, "fourteen": 14, "fifteen": 15, "twenty": 20, "thirty": 30, "sixty": 60, "ninety": 90,
}  # fmt: skip
_CURRENCIES: Final[Mapping[str, str]] = {
    "¥": "JPY", "yen": "JPY", "円": "JPY", "jpy": "JPY",
    "$": "USD", "us$": "USD", "usd": "USD", "dollar": "USD", "dollars": "USD", "ドル": "USD", "米ドル": "USD",
    "€": "EUR", "eur": "EUR", "euro": "EUR", "euros": "EUR", "ユーロ": "EUR",
    "£": "GBP", "gbp": "GBP", "pound": "GBP", "pounds": "GBP", "ポンド": "GBP",
}  # fmt: skip
_SCALES: Final[Mapping[str, int]] = {"thousand": 10**3, "million": 10**6, "billion": 10**9}
_UNITS: Final[Mapping[str, tuple[str, int]]] = {
    "day": ("days", 1),
    "日": ("days", 1),
    "week": ("days", 7),
    "週": ("days", 7),
    "month": ("months", 1),
    "月": ("months", 1),
    "year": ("months", 12),
    "年": ("months", 12),
}


@dataclass(frozen=True, order=True)
class Figure:
    """A figure in one form for all languages (``date`` ``2026-12-18``), and as it is written in the text."""

    kind: str
    value: str
    written: str

    @property
    def key(self) -> tuple[str, str]:
        """What is compared."""
        return self.kind, self.value


_MONTH: Final = "|".join(MONTHS)
# No figure begins within another one or is longer than anybody writes: a page full of digits takes no longer.
_COUNT: Final = r"(?<!\d)\d{1,9}"
_N: Final = r"(?<!\d)(?<!\d[.,])\d[\d,]{0,20}(?:\.\d{1,9})?"
_PROVISION: Final = r"\d{1,9}[a-z]?(?:-\d{1,9})?(?:\(\w+\))*"
"""21, 30-4, 29A, 53(1)(d)."""
_ERA: Final = "|".join(name for name, _ in ERAS)
_ENGLISH: Final = re.compile(
    rf"""
    (?P<day>\d{{1,2}})(?:st|nd|rd|th)?\ (?:of\ )?(?P<month>{_MONTH}),?\ (?P<year>\d{{4}})
    | (?P<month2>{_MONTH})\ (?P<day2>\d{{1,2}})(?:st|nd|rd|th)?,\ (?P<year2>\d{{4}})
    | (?P<iso>\d{{4}}-\d\d-\d\d)
    | (?P<named>articles?|art\.|sections?|§§?|recitals?|exhibits?)\ ?
      (?P<numbers>{_PROVISION}(?:(?:,\ |,?\ and\ |,?\ or\ |,?\ to\ |[–-]){_PROVISION})*)
    | (?P<currency>us\$|[$€£¥]|usd|jpy|eur|gbp)\ ?(?P<amount>{_N})(?:\ (?P<scale>thousand|million|billion))?
    | (?P<amount2>{_N})(?:\ (?P<scale2>thousand|million|billion))?
      \ (?P<currency2>yen|dollars?|euros?|pounds?)\b
    | (?P<percent>{_N})\ ?(?:%|per\ ?cent\b)
    | (?P<count>{_COUNT}|{"|".join(_WORDS)})[ -](?:business\ |working\ |calendar\ )?
      (?P<unit>day|week|month|year)s?\b
    """,
    re.VERBOSE | re.IGNORECASE,
)
_JAPANESE: Final = re.compile(
    rf"""
    (?:(?P<era>{_ERA})(?P<era_year>\d{{1,4}}|元)年|(?P<year>\d{{4}})年|(?P<same>同年|同月))
      (?:(?P<month>\d{{1,2}})月)?(?:(?P<day>\d{{1,2}})日)?
    | (?P<iso>\d{{4}}-\d\d-\d\d)
    | 第(?P<article>\d+[a-z]?)条(?:の(?P<branch>\d+))?
    | 前文(?:第)?(?P<recital>\d+)項
    | 証拠(?P<exhibits>\d{{1,9}}(?:(?:[・、,]|および|及び|と)\d{{1,9}})*)
    | (?P<amount>{_N}(?:[億万千百]+{_N})*[億万千百]*)(?P<currency>円|米?ドル|ユーロ|ポンド)
    | (?P<percent>{_N})(?:%|パーセント)
    | (?P<count>{_COUNT})(?:営業|か|ヶ|ケ|カ|ヵ|箇)?(?P<unit>日|週|月|年)(?:間|以内|前|後)
    """,
    re.VERBOSE | re.IGNORECASE,
)


def figures(text: str, language: str) -> tuple[Figure, ...]:
    """The figures of *text* in their order; of a language without rules here those of English."""
    plain = unicodedata.normalize("NFKC", text)
    if language.partition("-")[0] == "ja":
        return tuple(_japanese(_in_digits(plain)))
    return tuple(_english(plain))


def _english(text: str) -> Iterator[Figure]:
    for found in _ENGLISH.finditer(text):
        one = {name: value and value.lower() for name, value in found.groupdict().items()}
        written = found[0]
        month = one["month"] or one["month2"]
        if month:
            day = _day(one["year"] or one["year2"], MONTHS.index(month) + 1, one["day"] or one["day2"])
            yield Figure("date", day, written)
        elif one["iso"]:
            yield Figure("date", one["iso"], written)
        elif one["named"]:
            kind = "exhibit" if one["named"].startswith("exhibit") else "article"
            for number in re.findall(r"(?<![\w(-])\d+[a-z]?(?:-\d+)?", one["numbers"]):
                yield Figure(kind, number, written)
        elif one["currency"] or one["currency2"]:
            scale = _SCALES.get(one["scale"] or one["scale2"] or "", 1)
            value = _value(one["amount"] or one["amount2"]) * scale
            yield Figure("amount", _money(value, one["currency"] or one["currency2"]), written)
        elif one["percent"]:
            yield Figure("percent", f"{_value(one['percent']):g}", written)
        else:
            yield _period(_WORDS.get(one["count"]) or int(one["count"]), one["unit"], written)


def _japanese(text: str) -> Iterator[Figure]:
    year = month = 0
    for found in _JAPANESE.finditer(text):
        one = {name: value and value.lower() for name, value in found.groupdict().items()}
        if one["era"] or one["year"] or one["same"]:
            year = _year(one) or year
            month = int(one["month"] or (month if one["same"] == "同月" else 0))
            if month and one["day"]:
                yield Figure("date", _day(year, month, one["day"]), found[0])
        elif one["exhibits"]:
            for number in re.findall(r"\d+", one["exhibits"]):
                yield Figure("exhibit", number, found[0])
        else:
            yield _other(one, found[0])


def _year(one: Mapping[str, str | None]) -> int | None:
    """The year of a Japanese date; None where it is the one before (同年)."""
    if one["era"]:
        first = next(day for name, day in ERAS if name == one["era"])
        return first.year - 1 + (1 if one["era_year"] == "元" else int(one["era_year"] or 1))
    return int(one["year"]) if one["year"] else None


def _other(one: Mapping[str, str | None], written: str) -> Figure:
    """A Japanese figure that is neither a date in words nor an exhibit."""
    if one["iso"]:
        return Figure("date", one["iso"], written)
    if one["article"]:
        return Figure("article", one["article"] + (f"-{one['branch']}" if one["branch"] else ""), written)
    if one["recital"]:
        return Figure("article", one["recital"], written)
    if one["currency"]:
        return Figure("amount", _money(_myriads(one["amount"] or ""), one["currency"]), written)
    if one["percent"]:
        return Figure("percent", f"{_value(one['percent']):g}", written)
    return _period(int(one["count"] or 0), one["unit"] or "", written)


def _money(value: float, currency: str) -> str:
    return f"{value:.2f} {_CURRENCIES[currency]}"


def _day(year: str | int, month: int, day: str) -> str:
    """The date as ``2026-12-18``; one that does not exist as it is, so that it equals only itself."""
    try:
        return date(int(year), month, int(day)).isoformat()
    except ValueError:
        return f"{year}-{month}-{day}"


def _period(count: int, unit: str, written: str) -> Figure:
    name, times = _UNITS[unit]
    return Figure("period", f"{count * times} {name}", written)


def _value(number: str) -> float:
    return float(number.replace(",", ""))


def _myriads(number: str) -> float:
    """The value of 1億2000万, 3千万, 500."""
    total = 0.0
    for digits, scale in re.findall(r"([\d.,]+)((?:[千百]?[億万]|[千百])?)", number):
        times = 1
        for one in scale:
            times *= {"百": 10**2, "千": 10**3, "万": 10**4, "億": 10**8}[one]
        total += _value(digits.rstrip(",.") or "0") * times
    return total


_KANJI: Final = re.compile(
    r"(?<!\d)[〇零一二三四五六七八九十百千]{1,20}(?=[年月日条項号万億円%週か箇ヶ、・]|パーセント|営業|ドル|ユーロ|ポンド|および|$)"
)


def _in_digits(text: str) -> str:
    """Kanji numerals as digits where a unit follows them: 第三十条の四 becomes 第30条の4."""
    return _KANJI.sub(
        lambda found: str(kanji_value(found[0])),
        re.sub(r"(条の)([一二三四五六七八九十]{1,20})", _branch, text),
    )


def _branch(found: re.Match[str]) -> str:
    return f"{found[1]}{kanji_value(found[2])}"


def kanji_value(numerals: str) -> int:
    """The value of 二〇二六, of 三十, of 千二百."""
    total, digit = 0, None
    if not re.search("[十百千]", numerals):
        return int("".join(str(int(unicodedata.numeric(one))) for one in numerals))
    for one in numerals:
        value = int(unicodedata.numeric(one))
        if value >= 10:
            total += (1 if digit is None else digit) * value
            digit = None
        else:
            digit = value
    return total + (digit or 0)
