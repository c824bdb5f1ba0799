"""Find works in a published list, by identifier or else by title and creator. No I/O.

The works are indexed and the list is streamed, so time is linear and memory depends only on the works.
"""

from __future__ import annotations

import re
import unicodedata
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum
from itertools import product
from operator import length_hint
from typing import Final

from portal.lib.title_keys import fold
from portal.works.fields.identifiers import Identifier, IdentifierScheme
from portal.works.fields.work import WorkRow
from portal.works.formats.progress import RowProgressCallback, ignore_progress
from portal.works.matching.titles import title_key
from portal.works.published_lists.reading import ListRow

_MAX_TEXT: Final = 500
"""Longer titles and creators are cut, for comparing and for storing."""


class MatchKind(StrEnum):
    """How a work was found. A possible match has the same title and a creator in common."""

    identifier = "identifier"
    possible = "possible"


@dataclass(frozen=True, slots=True)
class Match:
    """The row that matches a work. ``identifier`` is the one in common, or else the row's first."""

    kind: MatchKind
    line: int
    title: str
    creators: str
    identifier: str


def compare(
    works: Iterable[WorkRow], rows: Iterable[ListRow], progress: RowProgressCallback = ignore_progress
) -> dict[int, Match]:
    """Return the best match of each work that has one, by the work's index. Of equal rows, the first wins."""
    index, total = _WorkIndex(works), length_hint(rows)
    by_identifier: dict[int, Match] = {}
    by_title: dict[int, Match] = {}
    by_main_title: dict[int, Match] = {}
    for done, row in enumerate(rows):
        if done % 10_000 == 0:
            progress(done, total)
        for identifier in row.identifiers:
            for number in index.identifiers.pop(_get_identifier_key(identifier), ()):
                by_identifier.setdefault(number, _build_match(MatchKind.identifier, row, [identifier]))
        for number, is_whole_title in index.find_by_title_and_creator(row):
            if number not in (matches := by_title if is_whole_title else by_main_title):
                matches[number] = _build_match(MatchKind.possible, row, row.identifiers)
    return by_main_title | by_title | by_identifier


def _build_match(kind: MatchKind, row: ListRow, identifiers: Sequence[Identifier]) -> Match:
    title, identifier = next(iter(row.titles), ""), next(map(str, identifiers), "")
    return Match(kind, row.line, title[:_MAX_TEXT], "; ".join(row.creators)[:_MAX_TEXT], identifier)


class _WorkIndex:
    """Work indexes by identifier, and by title key, then family name and whether the title is whole."""

    def __init__(self, works: Iterable[WorkRow]) -> None:
        self.identifiers: dict[str, list[int]] = defaultdict(list)
        self._titles: dict[str, dict[tuple[str, bool], list[tuple[int, str]]]] = defaultdict(dict)
        registered: dict[str, set[str]] = defaultdict(set)
        for number, work in enumerate(works):
            for identifier in work.identifiers:
                self.identifiers[_get_identifier_key(identifier)].append(number)
                if identifier.scheme is IdentifierScheme.registration:
                    registered[identifier.key].add(_fold(work.title))
            if names := _parse_names(work.creators):
                titles = _get_title_keys([work.title, work.title_ja, work.title_en, work.romanised])
                for (key, is_whole), (family, given) in product(titles.items(), names):
                    self._titles[key].setdefault((family, is_whole), []).append((number, given))
        # A registration that covers several works does not show which of them the list has.
        for key in (key for key, covered in registered.items() if len(covered) > 1):
            del self.identifiers[key]

    def find_by_title_and_creator(self, row: ListRow) -> Iterator[tuple[int, bool]]:
        """Yield the index of each work that *row* may be, and whether no subtitle had to be left out.

        Only one side may lose a subtitle: "Saga: Dawn" may be "Saga", but it is not "Saga: Dusk".
        """
        for key, is_whole in _get_title_keys(row.titles if row.creators else ()).items():
            names = _parse_names(row.creators) if key in self._titles else ()
            for (family, given), is_other_whole in product(names, (True, False) if is_whole else (True,)):
                for number, other_given in self._titles[key].get((family, is_other_whole), ()):
                    if _is_same_given_name(given, other_given):
                        yield number, is_whole and is_other_whole


def _get_identifier_key(identifier: Identifier) -> str:
    """Return a key in which an ISBN or ISMN equals its barcode, and a UPC its EAN."""
    if identifier.scheme in {IdentifierScheme.isbn, IdentifierScheme.ismn, IdentifierScheme.gtin}:
        return identifier.key.partition(":")[2].lstrip("0")
    return identifier.key


# --- Titles ---

_VOLUME: Final = r"\b(?:volume|vol|book|bk|no)\b\.? ?(?=\d)|第(?=\d+巻)|(?<=\d)巻"
_PART: Final = r"(?:(?:volume|vol|book|part|season)\.? ?\w+|第?\d+巻?|[上中下前後][巻編]?|[ivx]+)"
_TITLE_NOISE: Final = re.compile(
    # A series or format in brackets at the end, which may be nested, but not a part such as "(2)".
    rf"[(\[【](?!{_PART}[)\]】])(?:[^()\[\]【】]++|\([^()]*+\))*+[)\]】]\s*(?=$|[(\[【])"
    r"|\s*[:-] an? (?:novel|memoir)\b[^:]*$"
    r"|^(?:the|an?) |, (?:the|an?)(?=$|:| \()"
    rf"|{_VOLUME}"
)
_SUBTITLE: Final = re.compile(r":|;| [-–—]+ |[―〜~]|, or,? ")
_DISTINCT_SUBTITLE: Final = re.compile(
    r"(?<!\d)\d{1,3}(?!\w)|\b(?:volume|vol|part|adaptation|screenplay|graphic novel)\b|[上中下前後][巻編]"
)
"""Marks a part or an adaptation, which is not the work that its main title names."""


def _get_title_keys(titles: Iterable[str]) -> dict[str, bool]:
    """Map the keys of *titles* to True, and their keys without the subtitle to False."""
    keys: dict[str, bool] = {}
    for title in filter(None, titles):
        text = _TITLE_NOISE.sub("", unicodedata.normalize("NFKC", title[:_MAX_TEXT]).casefold())
        main, *subtitle = _SUBTITLE.split(text, maxsplit=1)
        if subtitle and not _DISTINCT_SUBTITLE.search(subtitle[0]):
            keys.setdefault(_fold(main), False)
        keys[_fold(text)] = True
    keys.pop("", None)
    return keys


def _fold(text: str) -> str:
    return fold(title_key(text.replace("&", " and ")))


# --- Creators ---

_NAME_NOISE: Final = re.compile(
    r"[(\[【〔].*?[)\]】〕]|\d{3,4}\??-\d*|\b(?:jr|sr|ii|iii|dr|sir|ph\.? ?d|et al)\b\.?"
    r"|(?:^|(?<=[\s/;、,]))(?:原作|[編共]?著|作画|漫画|監督|[作文絵画編訳])(?:者?:|$|(?=[\s/;、,]))"
    r"|(?<=\w\w)(?:[編共]?著|原作)(?!\w)"
)
"""Remarks, years of life, honorifics and roles."""
_NAME_SEPARATOR: Final = re.compile(r"[;|/、&\n]|\s(?:and|with|feat\.?)\s")
_FULL_NAME: Final = re.compile(r"[ .・]\w\w|[ぁ-鿿]{3}")
_NO_NAME: Final = frozenset(
    {
        "",
        "anon",
        "anonymous",
        "unknown",
        "unknownauthor",
        "various",
        "variousartists",
        "variousauthors",
        "na",
        "none",
    }
    | {"不明", "不詳", "作者不明", "作者不詳", "他", "ホカ"}
)


def _parse_names(cells: Iterable[str]) -> set[tuple[str, str]]:
    """Return each way to read the names as (family name, first given name), or as (whole name, "")."""
    names = set()
    for cell in cells:
        text = _NAME_NOISE.sub(" ", unicodedata.normalize("NFKC", cell[:_MAX_TEXT]).casefold())
        for name in _split_names(text.replace("n/a", "")):
            words = [word for word in map(_fold, re.split(r"[\s.・=]+", name)) if word]
            if "".join(words) not in _NO_NAME:
                # Of two words, the family name may come first, as in Japanese.
                for order in (words, words[::-1]) if len(words) == 2 else (words,):
                    names |= {("".join(order), ""), (order[-1], order[0] if len(order) > 1 else "")}
    return {(family, given) for family, given in names if len(family) > 1 or not family.isascii()}


def _split_names(text: str) -> Iterator[str]:
    """Yield each name. A comma may separate two people, or a family name from the given names."""
    for entry in _NAME_SEPARATOR.split(text):
        parts = [part for part in map(str.strip, entry.split(",")) if part]
        for family, given in zip(parts[::2], parts[1::2], strict=False):
            if len(parts) == 2 or " " not in family:
                yield f"{given} {family}"
        is_list = len(parts) != 2 or all(map(_FULL_NAME.search, parts))
        yield from (part for part in parts if len(parts) == 1 or (is_list and _FULL_NAME.search(part)))


def _is_same_given_name(first: str, second: str) -> bool:
    """Return True if the names are equal, or one is the other's initial."""
    return first == second or (first[:1] == second[:1] and first.isascii() and 1 in {len(first), len(second)})
