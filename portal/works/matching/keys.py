"""Which works stand in the lists of two members: by keys, never by comparing all pairs. Pure.

Two rows of different members are the same work if they share

- an identifier, or
- the address of a catalogue entry, or
- a normalised title, kind and year,

unless what they say for certain differs: two different addresses within one catalogue, two different
numbers of one scheme, or two seasons named in the titles of one language, are two works, however alike
the other titles (parts and seasons often have one Japanese title). Near titles are for a person to
judge: `portal.works.matching.fuzzy`.

A title that stands at many rows of one list (無題, Untitled) names none of them, nor does an address that
stands at more than one: it is that of a company or a series.
"""

from __future__ import annotations

import re
import sys
from array import array
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from hashlib import sha256
from itertools import chain
from typing import Final

from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import OtherTitle, TitleType, WorkRow
from portal.works.matching.titles import title_keys

OFTEN: Final = 20
"""A title, kind and year that more rows of one list have says nothing."""


@dataclass(frozen=True)
class Listed:
    """A row as it stands in a member's list. ``number`` is its place there, from 1."""

    member_id: str
    number: int
    row: WorkRow


@dataclass(frozen=True)
class Shared:
    """One work that stands in the lists of two or more members.

    ``key`` names it; the same lists give the same key. ``rows`` are ordered by member and number.
    """

    key: str
    rows: tuple[Listed, ...]

    @property
    def member_ids(self) -> tuple[str, ...]:
        """The members that list it, sorted."""
        return tuple(sorted({one.member_id for one in self.rows}))


# --- keys -----------------------------------------------------------------------------------------

_ADDRESS: Final = re.compile(
    r"[a-z][a-z0-9+.-]*://(?:[^/?#@]*@)?(?:www\.)?([^/?#:\[\]]+)(?::[0-9]*)?(/[^?#]*)?(\?[^#]+)?",
    re.IGNORECASE,
)


def address_key(url: str) -> str:
    """The address without scheme, ``www.``, port and closing slash; empty where it names no single entry."""
    found = _ADDRESS.match(url)
    if found is None:
        return ""
    host, path, query = found.groups("")
    path = path.rstrip("/")
    # The front page of a site is no catalogue entry.
    return f"{host.lower()}{path}{query}" if path or query else ""


def keys_of(row: WorkRow) -> tuple[str, ...]:
    """The keys under which the row can meet another, the surest first; each begins with its kind."""
    return keys_each(WorkColumns.of((row,)))[0]


def keys_each(works: WorkColumns) -> list[tuple[str, ...]]:
    """`keys_of` for each of many works, a column at a time: the titles of all are folded at once."""
    fields = works.fields
    columns = [fields["title"], fields["title_ja"], fields["title_en"]]
    others = _naming(fields["other_titles"])
    texts = list(dict.fromkeys(chain(*columns, *others.values())))
    keys = dict(zip(texts, title_keys(texts), strict=True))
    years = (day[:4] for day in fields["published"])
    heads = [f"title:{kind}:{year}:" for kind, year in zip(fields["kind"], years, strict=True)]
    numbers = fields["identifiers"]
    found = [
        [f"id:{some[0].key}" if some else "" for some in numbers],
        [f"at:{key}" if url and (key := address_key(url)) else "" for url in fields["url"]],
        *(_titled(heads, [keys[text] for text in column]) for column in columns if any(column)),
    ]
    together = list(map(_distinct, zip(*found, strict=True)))
    for place, some in enumerate(numbers):
        if len(some) > 1:
            together[place] = _distinct([f"id:{one.key}" for one in some] + list(together[place]))
    for place, titles in others.items():
        more = [heads[place] + keys[text] for text in titles if keys[text]]
        together[place] = _distinct([*together[place], *more])
    return together


def _titled(heads: Sequence[str], keys: Sequence[str]) -> list[str]:
    return [head + key if key else "" for head, key in zip(heads, keys, strict=True)]


def _distinct(keys: Iterable[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(filter(None, keys)))


def _naming(column: Sequence[tuple[OtherTitle, ...]]) -> dict[int, list[str]]:
    """By place, the other titles under which a work may be listed elsewhere."""
    if not any(column):
        return {}
    vague = {TitleType.short, TitleType.search}  # many works can be called so
    return {
        place: [one.text for one in titles if one.type not in vague]
        for place, titles in enumerate(column)
        if titles
    }


def _most(key: str) -> int:
    """How many rows of one list may have a key that still says which work it is."""
    return {"id": sys.maxsize, "at": 1, "title": OFTEN}[key.partition(":")[0]]


def telling(keys: Iterable[tuple[str, ...]]) -> Iterator[tuple[str, ...]]:
    """The keys of a list's works (`keys_each`) without those that stand at too many of them to name one."""
    given = list(keys)
    count = Counter(chain.from_iterable(given))
    often = {key for key, number in count.items() if number > 1 and number > _most(key)}
    if not often:
        return iter(given)
    return (tuple(key for key in some if key not in often) for some in given)


def packed_keys(works: WorkColumns) -> tuple[bytes, bytes]:
    """What the works of a list can be met by, as it is kept: the keys, and the number of the work of each.

    A key is the first 64 bits of its SHA-256, a number (from 1) has 32 bits; both signed, little-endian.
    Should two keys have the same bits, their works are compared once too often, and no more.
    """
    each = list(telling(keys_each(works)))
    keys = b"".join([_packed(key) for some in each for key in some])
    numbers = array("i", [number for number, some in enumerate(each, start=1) for _ in some])
    return keys, _little(numbers).tobytes()


def _packed(key: str) -> bytes:
    return sha256(key.encode()).digest()[:8]


def unpacked_keys(packed: bytes, size: str = "q") -> array[int]:
    """The keys of `packed_keys`; with *size* ``i`` the numbers."""
    found = array(size)
    found.frombytes(packed)
    return _little(found)


def _little(numbers: array[int]) -> array[int]:
    if sys.byteorder == "big":
        numbers.byteswap()
    return numbers


def certainly_different(one: WorkRow, other: WorkRow) -> bool:
    """Whether two rows alike by title say themselves that they are two works."""
    if one.identifiers and other.identifiers:
        numbers = [{i.scheme: i.key for i in row.identifiers} for row in (one, other)]
        if numbers[0].keys() & numbers[1].keys():
            return not {i.key for i in one.identifiers} & {i.key for i in other.identifiers}
    if one.url and other.url:
        first, second = address_key(one.url), address_key(other.url)
        if first and second and _host(first) == _host(second):
            return first != second
    return _other_seasons(one, other)


def _other_seasons(one: WorkRow, other: WorkRow) -> bool:
    """Whether titles of one language name different seasons or parts."""
    titles = [(row.title, row.title_ja, row.title_en) for row in (one, other)]
    if titles[0] == titles[1]:
        return False
    named = [[_SEASON.findall(key) for key in title_keys(some)] for some in titles]
    return any(a and b and a != b for a, b in zip(*named, strict=True))


_SEASON: Final = re.compile("第[0-9]+[期部]")


def _host(address: str) -> str:
    return re.split(r"[/?]", address, maxsplit=1)[0]


# --- matching -------------------------------------------------------------------------------------


def shared_works(
    lists: Iterable[Listed], told: Mapping[str, Collection[int]] | None = None
) -> tuple[Shared, ...]:
    """The works that stand in the lists of two or more members, by their first row.

    The time is that of building an index, plus the pairs that share a key. A row that agrees with
    rows of two others joins all three. Where only some rows of the lists are given, *told* has by member id
    the keys (as `unpacked_keys`) that name a work among all of its rows.
    """
    rows = list(lists)
    each = keys_each(WorkColumns.of(one.row for one in rows))
    index: dict[str, list[int]] = defaultdict(list)
    for place, keys_there in enumerate(each):
        for key in keys_there:
            if told is None or unpacked_keys(_packed(key))[0] in told[rows[place].member_id]:
                index[key].append(place)
    parent = list(range(len(rows)))
    shared_keys: dict[int, list[str]] = defaultdict(list)
    for key, places in index.items():
        for first, second in _meeting(rows, key, places) if len(places) > 1 else ():
            _join(parent, first, second)
            shared_keys[first].append(key)
    groups: dict[int, list[int]] = defaultdict(list)
    keys: dict[int, list[str]] = defaultdict(list)
    for place in {place for found in index.values() if len(found) > 1 for place in found}:
        groups[_root(parent, place)].append(place)
    for place, found_keys in shared_keys.items():
        keys[_root(parent, place)] += found_keys
    found = [groups[root] for root in sorted(keys)]  # the root of a group is its first row
    names = _names([min(keys[root], key=_surest) for root in sorted(keys)], found, each)
    return tuple(
        Shared(name, tuple(sorted((rows[p] for p in places), key=lambda one: (one.member_id, one.number))))
        for name, places in zip(names, found, strict=True)
    )


def _names(keys: list[str], groups: list[list[int]], each: list[tuple[str, ...]]) -> Iterator[str]:
    """The key of each group; where several have the same, with all keys of its rows."""
    count = Counter(keys)
    for key, places in zip(keys, groups, strict=True):
        every = sorted({one for place in places for one in each[place]}) if count[key] > 1 else ()
        yield "\n".join((key, *every))


def _meeting(rows: list[Listed], key: str, places: list[int]) -> Iterator[tuple[int, int]]:
    """Pairs of different members that are the same work by *key*: enough of them to join all that are."""
    count = Counter(rows[place].member_id for place in places)
    places = [place for place in places if count[rows[place].member_id] <= _most(key)]
    if len({rows[place].member_id for place in places}) < 2:
        return
    if not key.startswith("title:"):
        # All of them are one work. Whoever is not of the first's member meets the first; the others of that
        # member meet one of these.
        first = places[0]
        other = next(place for place in places if rows[place].member_id != rows[first].member_id)
        for place in places[1:]:
            yield (other if rows[place].member_id == rows[first].member_id else first), place
        return
    for at, first in enumerate(places):
        for second in places[at + 1 :]:
            one, other_one = rows[first], rows[second]
            if one.member_id != other_one.member_id and not certainly_different(one.row, other_one.row):
                yield first, second


def _root(parent: list[int], place: int) -> int:
    while parent[place] != place:
        parent[place] = parent[parent[place]]
        place = parent[place]
    return place


def _join(parent: list[int], first: int, second: int) -> None:
    a, b = _root(parent, first), _root(parent, second)
    parent[max(a, b)] = min(a, b)


def _surest(key: str) -> tuple[int, bool, str]:
    """Of titles those first that say which season it is: the others may be those of the whole series."""
    return (("id", "at", "title").index(key.split(":", 1)[0]), not _SEASON.search(key), key)


def repeated(rows: Iterable[WorkRow]) -> tuple[tuple[int, int], ...]:
    """Rows of one list that seem to repeat an earlier one, as (earlier, later) positions from 0.

    `WorkColumns` are taken as they are, without an object for each.
    """
    works = WorkColumns.of(rows)
    keys = keys_each(works)
    again = {key for key, number in Counter(chain.from_iterable(keys)).items() if number > 1}
    seen: dict[str, int] = {}
    found: list[tuple[int, int]] = []
    for place in (at for at, some in enumerate(keys) if not again.isdisjoint(some)):
        earlier = {seen.setdefault(key, place) for key in keys[place]} - {place}
        if earlier:
            row = works[place]
            same = (at for at in sorted(earlier) if not certainly_different(works[at], row))
            if (first := next(same, None)) is not None:
                found.append((first, place))
    return tuple(found)
