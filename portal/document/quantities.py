"""Extract and normalize dates, article and exhibit numbers, amounts, percentages and periods from a letter.

These must agree between a letter's languages, however they are written:

    令和8年12月18日 = 二〇二六年十二月十八日 = 18 December 2026
    第三十条の四 = Article 30-4
"""

import math
import re
import unicodedata
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import date
from typing import Final

from portal.core.i18n.dates import DateStyle, format_day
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
_SPELLED_NUMBERS: Final[Mapping[str, int]] = {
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
class Quantity:
    """A quantity in language-neutral form (``date``, ``2026-12-18``), with its original wording."""

    kind: str
    value: str
    written: str

    @property
    def key(self) -> tuple[str, str]:
        """The key for comparison between languages."""
        return self.kind, self.value


_MONTH: Final = "|".join(MONTHS)
# Numbers are bounded and never start inside another number, so long runs of digits stay fast.
_COUNT: Final = r"(?<!\d)\d{1,9}"
_NUM: Final = r"(?<!\d)(?<!\d[.,])\d[\d,]{0,20}(?:\.\d{1,9})?"
_PROVISION: Final = r"\d{1,9}[a-z]?(?:-\d{1,9})?(?:\(\w+\))*"
"""A provision number such as 21, 30-4, 29A or 53(1)(d)."""
_ERA: Final = "|".join(name for name, _ in ERAS)
_ENGLISH: Final = re.compile(
    rf"""
    (?P<day>\d{{1,2}})(?:st|nd|rd|th)?\ (?:of\ )?(?P<month>{_MONTH}),?\ (?P<year>\d{{4}})
    | (?P<month2>{_MONTH})\ (?P<day2>\d{{1,2}})(?:st|nd|rd|th)?,\ (?P<year2>\d{{4}})
    | (?P<iso>\d{{4}}-\d\d-\d\d)
    | (?P<named>articles?|art\.|sections?|§§?|recitals?|exhibits?)\ ?
      (?P<numbers>{_PROVISION}(?:(?:,\ |,?\ and\ |,?\ or\ |,?\ to\ |[–-]){_PROVISION})*)
    | (?P<currency>us\$|[$€£¥]|usd|jpy|eur|gbp)\ ?(?P<amount>{_NUM})(?:\ (?P<scale>thousand|million|billion))?
    | (?P<amount2>{_NUM})(?:\ (?P<scale2>thousand|million|billion))?
      \ (?P<currency2>yen|dollars?|euros?|pounds?)\b
    | (?P<percent>{_NUM})\ ?(?:%|per\ ?cent\b)
    | (?P<count>{_COUNT}|{"|".join(_SPELLED_NUMBERS)})[ -](?:business\ |working\ |calendar\ )?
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
    | (?P<amount>{_NUM}(?:[億万千百]+{_NUM})*[億万千百]*)(?P<currency>円|米?ドル|ユーロ|ポンド)
    | (?P<percent>{_NUM})(?:%|パーセント)
    | (?P<count>{_COUNT})(?:営業|か|ヶ|ケ|カ|ヵ|箇)?(?P<unit>日|週|月|年)
      (?:間|以内|以上|未満|前|後|ごと|毎|おき|にわた)
    """,
    re.VERBOSE | re.IGNORECASE,
)
_NUMERAL: Final = r"[\d〇一二三四五六七八九十元]"
_WRITTEN_DATE: Final = re.compile(
    rf"""
    (?:\b(?:mon|tues|wednes|thurs|fri|satur|sun)day,?\s(?:the\s)?)?
      \b(?:\d\d?(?:st|nd|rd|th)?\s(?:of\s)?(?:{_MONTH})|(?P<us>{_MONTH})\s\d\d?(?:st|nd|rd|th)?),?\s\d{{4}}
    | (?P<ja>(?:(?P<era>{_ERA}){_NUMERAL}{{1,3}}|{_NUMERAL}{{4}})年{_NUMERAL}{{1,2}}月{_NUMERAL}{{1,3}}日)
      (?:\s?[（(][月火水木金土日](?:曜日?)?[）)]|[月火水木金土日]曜日?)?
    | (?P<iso>\d{{4}}-\d\d-\d\d)
    """,
    re.VERBOSE | re.IGNORECASE,
)
"""A full date, with any weekday, in text that is not normalized."""


def replace_date(text: str, old: date | None, new: date | None) -> str:
    """Write *new* wherever *text* gives *old* in full, in the same form but without a weekday."""

    def rewrite(match: re.Match[str]) -> str:
        found = extract_quantities(match[0], "ja" if match["ja"] else "en")
        if not (old and new and found) or old == new or found[0].value != old.isoformat():
            return match[0]
        if match["ja"]:
            return format_day(new, DateStyle("ja", era=bool(match["era"])))
        if match["iso"]:
            return new.isoformat()
        month = MONTHS[new.month - 1].title()
        return f"{month} {new.day}, {new.year}" if match["us"] else f"{new.day} {month} {new.year}"

    return _WRITTEN_DATE.sub(rewrite, text)


def extract_quantities(text: str, language: str) -> tuple[Quantity, ...]:
    """Return the quantities in *text*, in order. Languages other than Japanese use the English rules."""
    plain = unicodedata.normalize("NFKC", text)
    if language.partition("-")[0] == "ja":
        return tuple(_extract_japanese(_kanji_to_digits(plain)))
    return tuple(_extract_english(plain))


def _extract_english(text: str) -> Iterator[Quantity]:
    for match in _ENGLISH.finditer(text):
        groups = {name: value and value.lower() for name, value in match.groupdict().items()}
        written = match[0]
        month = groups["month"] or groups["month2"]
        if month:
            day = _format_date(
                groups["year"] or groups["year2"], MONTHS.index(month) + 1, groups["day"] or groups["day2"]
            )
            yield Quantity("date", day, written)
        elif groups["iso"]:
            yield Quantity("date", groups["iso"], written)
        elif groups["named"]:
            kind = "exhibit" if groups["named"].startswith("exhibit") else "article"
            for number in re.findall(r"(?<![\w(-])\d+[a-z]?(?:-\d+)?", groups["numbers"]):
                yield Quantity(kind, number, written)
        elif groups["currency"] or groups["currency2"]:
            scale = _SCALES.get(groups["scale"] or groups["scale2"] or "", 1)
            value = _parse_number(groups["amount"] or groups["amount2"]) * scale
            yield Quantity("amount", _format_money(value, groups["currency"] or groups["currency2"]), written)
        elif groups["percent"]:
            yield Quantity("percent", f"{_parse_number(groups['percent']):g}", written)
        else:
            yield _make_period(
                _SPELLED_NUMBERS.get(groups["count"]) or int(groups["count"]), groups["unit"], written
            )


def _extract_japanese(text: str) -> Iterator[Quantity]:
    year = month = 0
    for match in _JAPANESE.finditer(text):
        groups = {name: value and value.lower() for name, value in match.groupdict().items()}
        if groups["era"] or groups["year"] or groups["same"]:
            year = _parse_year(groups) or year
            month = int(groups["month"] or (month if groups["same"] == "同月" else 0))
            if month and groups["day"]:
                yield Quantity("date", _format_date(year, month, groups["day"]), match[0])
        elif groups["exhibits"]:
            for number in re.findall(r"\d+", groups["exhibits"]):
                yield Quantity("exhibit", number, match[0])
        else:
            yield _parse_other_quantity(groups, match[0])


def _parse_year(groups: Mapping[str, str | None]) -> int | None:
    """Return the year of a Japanese date, or None if it refers to the last-mentioned year (同年)."""
    if groups["era"]:
        era_start = next(day for name, day in ERAS if name == groups["era"])
        return era_start.year - 1 + (1 if groups["era_year"] == "元" else int(groups["era_year"] or 1))
    return int(groups["year"]) if groups["year"] else None


def _parse_other_quantity(groups: Mapping[str, str | None], wording: str) -> Quantity:
    """Parse a Japanese quantity other than a written-out date or an exhibit number."""
    if groups["iso"]:
        return Quantity("date", groups["iso"], wording)
    if groups["article"]:
        return Quantity(
            "article", groups["article"] + (f"-{groups['branch']}" if groups["branch"] else ""), wording
        )
    if groups["recital"]:
        return Quantity("article", groups["recital"], wording)
    if groups["currency"]:
        return Quantity(
            "amount", _format_money(_parse_myriads(groups["amount"] or ""), groups["currency"]), wording
        )
    if groups["percent"]:
        return Quantity("percent", f"{_parse_number(groups['percent']):g}", wording)
    return _make_period(int(groups["count"] or 0), groups["unit"] or "", wording)


def _format_money(value: float, currency: str) -> str:
    return f"{value:.2f} {_CURRENCIES[currency]}"


def _format_date(year: str | int, month: int, day: str) -> str:
    """Format a date as ``2026-12-18``. An invalid date is not zero-padded, so it equals only itself."""
    try:
        return date(int(year), month, int(day)).isoformat()
    except ValueError:
        return f"{year}-{month}-{day}"


def _make_period(count: int, unit: str, written: str) -> Quantity:
    name, factor = _UNITS[unit]
    return Quantity("period", f"{count * factor} {name}", written)


def _parse_number(number: str) -> float:
    return float(number.replace(",", ""))


_MULTIPLIERS: Final = {"百": 10**2, "千": 10**3, "万": 10**4, "億": 10**8}


def _parse_myriads(number: str) -> float:
    """Parse a number with Japanese multipliers, such as 1億2000万, 3千万 or 500."""
    total = 0.0
    for digits, scale in re.findall(r"([\d.,]+)((?:[千百]?[億万]|[千百])?)", number):
        factor = math.prod(_MULTIPLIERS[multiplier] for multiplier in scale)
        total += _parse_number(digits.rstrip(",.") or "0") * factor
    return total


_KANJI: Final = re.compile(
    r"(?<!\d)[〇零一二三四五六七八九十百千]{1,20}(?=[年月日条項号万億円%週か箇ヶ、・]|パーセント|営業|ドル|ユーロ|ポンド|および|$)"
)


_KANJI_BRANCH: Final = re.compile(r"(?<=条の)[一二三四五六七八九十]{1,20}")


def _kanji_to_digits(text: str) -> str:
    """Convert kanji numerals that precede a unit to digits: 第三十条の四 becomes 第30条の4."""
    for pattern in (_KANJI_BRANCH, _KANJI):
        text = pattern.sub(lambda match: str(parse_kanji_number(match[0])), text)
    return text


def parse_kanji_number(numerals: str) -> int:
    """Parse kanji numerals such as 二〇二六, 三十 or 千二百."""
    if not re.search("[十百千]", numerals):
        return int("".join(str(int(unicodedata.numeric(numeral))) for numeral in numerals))
    total, digit = 0, None
    for numeral in numerals:
        value = int(unicodedata.numeric(numeral))
        if value >= 10:
            total += (1 if digit is None else digit) * value
            digit = None
        else:
            digit = value
    return total + (digit or 0)
