"""Find works that several members list, using match keys instead of comparing all pairs.

Rows of different members are the same work if they share:

- an identifier other than a copyright registration number, which can cover many works,
- the URL of a catalogue entry, or
- a normalized title, kind and year.

A title match is rejected if the rows contradict each other: different URLs in one catalogue, different
identifiers of one scheme, or different seasons in the titles of one language (parts and seasons often share a
Japanese title). Similar titles are left for a user to judge; see `portal.works.matching.fuzzy`.

A title that many rows of one list share (無題, Untitled) identifies none of them. Nor does a URL that occurs
more than once in a list, as it belongs to a company or a series.
"""

from __future__ import annotations

import re
import sys
from array import array
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from hashlib import sha256
from itertools import chain
from typing import Final

from portal.works.fields.identifiers import Identifier, IdentifierScheme
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import OtherTitle, TitleType, WorkRow
from portal.works.matching.titles import title_keys

MAX_ROWS_PER_TITLE: Final = 20
"""A title, kind and year shared by more rows of one list than this does not identify a work."""


@dataclass(frozen=True)
class ListedWork:
    """A row of a member's list. ``number`` is its one-based position.

    ``keys`` holds the row's match keys if the caller has already computed them.
    """

    member_id: str
    number: int
    row: WorkRow
    keys: tuple[str, ...] = field(default=(), compare=False)


@dataclass(frozen=True)
class SharedWork:
    """A work that two or more members list.

    ``key`` identifies it, and is the same for the same lists. ``rows`` are ordered by member and number.
    """

    key: str
    rows: tuple[ListedWork, ...]

    @property
    def member_ids(self) -> tuple[str, ...]:
        """The sorted IDs of the members that list the work."""
        return tuple(sorted({entry.member_id for entry in self.rows}))


# --- Keys ---

_URL: Final = re.compile(
    r"[a-z][a-z0-9+.-]*://(?:[^/?#@]*@)?(?:www\.)?([^/?#:\[\]]+)(?::[0-9]*)?(/[^?#]*)?(\?[^#]+)?",
    re.IGNORECASE,
)


def url_match_key(url: str) -> str:
    """Strip a URL's scheme, ``www.``, port and trailing slash. Return "" if it names no single entry."""
    match = _URL.match(url)
    if match is None:
        return ""
    host, path, query = match.groups("")
    path = path.rstrip("/")
    # A site's home page is not a catalogue entry.
    return f"{host.lower()}{path}{query}" if path or query else ""


def get_match_keys(row: WorkRow) -> tuple[str, ...]:
    """Return a row's match keys, most reliable first. Each is prefixed with its type."""
    return build_match_keys(WorkColumns.from_rows((row,)))[0]


def build_match_keys(works: WorkColumns) -> list[tuple[str, ...]]:
    """Return `get_match_keys` for each work, normalizing all titles in one batch."""
    fields = works.fields
    columns = [fields["title"], fields["title_ja"], fields["title_en"]]
    other_titles = _matchable_other_titles(fields["other_titles"])
    texts = list(dict.fromkeys(chain(*columns, *other_titles.values())))
    keys = dict(zip(texts, title_keys(texts), strict=True))
    years = (day[:4] for day in fields["published"])
    prefixes = [f"title:{kind}:{year}:" for kind, year in zip(fields["kind"], years, strict=True)]
    numbers = list(map(_omit_registrations, fields["identifiers"]))
    key_columns = [
        [f"id:{identifiers[0].key}" if identifiers else "" for identifiers in numbers],
        [f"at:{key}" if url and (key := url_match_key(url)) else "" for url in fields["url"]],
        *(_prefix_title_keys(prefixes, [keys[text] for text in column]) for column in columns if any(column)),
    ]
    keys_per_work = list(map(_dedupe_keys, zip(*key_columns, strict=True)))
    for position, identifiers in enumerate(numbers):
        if len(identifiers) > 1:
            keys_per_work[position] = _dedupe_keys(
                [f"id:{identifier.key}" for identifier in identifiers] + list(keys_per_work[position])
            )
    for position, titles in other_titles.items():
        extra_keys = [prefixes[position] + keys[text] for text in titles if keys[text]]
        keys_per_work[position] = _dedupe_keys([*keys_per_work[position], *extra_keys])
    return keys_per_work


def _omit_registrations(identifiers: Iterable[Identifier]) -> list[Identifier]:
    return [item for item in identifiers if item.scheme is not IdentifierScheme.registration]


def _prefix_title_keys(prefixes: Sequence[str], keys: Sequence[str]) -> list[str]:
    return [prefix + key if key else "" for prefix, key in zip(prefixes, keys, strict=True)]


def _dedupe_keys(keys: Iterable[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(filter(None, keys)))


def _matchable_other_titles(column: Sequence[tuple[OtherTitle, ...]]) -> dict[int, list[str]]:
    """Return, by position, the alternative titles under which another member may list a work."""
    if not any(column):
        return {}
    vague = {TitleType.short, TitleType.search}  # Many works can share such a title.
    return {
        position: [title.text for title in titles if title.type not in vague]
        for position, titles in enumerate(column)
        if titles
    }


def _max_rows_for_key(key: str) -> int:
    """Return how many rows of one list may share *key* before it stops identifying a work."""
    return {"id": sys.maxsize, "at": 1, "title": MAX_ROWS_PER_TITLE}[key.partition(":")[0]]


def drop_common_keys(keys: Iterable[tuple[str, ...]]) -> Iterator[tuple[str, ...]]:
    """Filter the output of `build_match_keys`, dropping keys that too many works of the list share."""
    keys_per_work = list(keys)
    count = Counter(chain.from_iterable(keys_per_work))
    too_common = {key for key, number in count.items() if number > 1 and number > _max_rows_for_key(key)}
    if not too_common:
        return iter(keys_per_work)
    return (tuple(key for key in work_keys if key not in too_common) for work_keys in keys_per_work)


def pack_match_keys(works: WorkColumns) -> tuple[bytes, bytes]:
    """Pack a list's match keys for storage. Return the keys and, for each key, its work's number.

    A key is the first 64 bits of its SHA-256, and a number (one-based) has 32 bits. Both are signed and
    little-endian. A hash collision only causes one unnecessary comparison.
    """
    keys_per_work = list(drop_common_keys(build_match_keys(works)))
    keys = b"".join([_hash_key(key) for work_keys in keys_per_work for key in work_keys])
    numbers = array(
        "i", [number for number, work_keys in enumerate(keys_per_work, start=1) for _ in work_keys]
    )
    return keys, to_little_endian(numbers).tobytes()


def _hash_key(key: str) -> bytes:
    return sha256(key.encode()).digest()[:8]


def unpack_match_keys(packed: bytes, size: str = "q") -> array[int]:
    """Unpack the keys from `pack_match_keys`, or the numbers if the type code *size* is ``i``."""
    values = array(size)
    values.frombytes(packed)
    return to_little_endian(values)


def to_little_endian(numbers: array[int]) -> array[int]:
    """Convert *numbers* in place between the native byte order and the stored one, and return them."""
    if sys.byteorder == "big":
        numbers.byteswap()
    return numbers


def are_certainly_different(one: WorkRow, other: WorkRow) -> bool:
    """Return True if identifiers, URLs or seasons show that two similarly titled rows are distinct."""
    if one.identifiers and other.identifiers:
        ours, theirs = (_omit_registrations(row.identifiers) for row in (one, other))
        if {item.scheme for item in ours} & {item.scheme for item in theirs}:
            return not {item.key for item in ours} & {item.key for item in theirs}
    if one.url and other.url:
        first, second = url_match_key(one.url), url_match_key(other.url)
        if first and second and _get_host(first) == _get_host(second):
            return first != second
    return _have_different_seasons(one, other)


def _have_different_seasons(first: WorkRow, second: WorkRow) -> bool:
    """Return True if titles in the same language name different seasons or parts."""
    titles = [(row.title, row.title_ja, row.title_en) for row in (first, second)]
    if titles[0] == titles[1]:
        return False
    seasons = [[_SEASON.findall(key) for key in title_keys(row_titles)] for row_titles in titles]
    return any(a and b and a != b for a, b in zip(*seasons, strict=True))


_SEASON: Final = re.compile("第[0-9]+[期部]")


def _get_host(url_key: str) -> str:
    return re.split(r"[/?]", url_key, maxsplit=1)[0]


# --- Matching ---


def find_shared_works(
    lists: Iterable[ListedWork], told: Mapping[str, Collection[int]] | None = None
) -> tuple[SharedWork, ...]:
    """Return the works that two or more members list, ordered by their first row.

    The cost is that of building an index plus comparing the pairs that share a key. Matching is transitive: a
    row that matches rows of two other members joins all three.

    If *lists* holds only some of the rows, *told* maps each member ID to the keys (as from
    `unpack_match_keys`) that are distinctive in its complete list.
    """
    rows = list(lists)
    keys_per_work = [entry.keys for entry in rows]
    if not all(keys_per_work):
        keys_per_work = build_match_keys(WorkColumns.from_rows(entry.row for entry in rows))
    index = _index_rows_by_key(rows, keys_per_work, told)
    parent = list(range(len(rows)))
    shared_keys: dict[int, list[str]] = defaultdict(list)
    for key, row_positions in index.items():
        for first, second in _iter_matching_pairs(rows, key, row_positions) if len(row_positions) > 1 else ():
            _union_groups(parent, first, second)
            shared_keys[first].append(key)
    groups: dict[int, list[int]] = defaultdict(list)
    keys: dict[int, list[str]] = defaultdict(list)
    for position in {
        position for positions in index.values() if len(positions) > 1 for position in positions
    }:
        groups[_find_root(parent, position)].append(position)
    for position, found_keys in shared_keys.items():
        keys[_find_root(parent, position)] += found_keys
    shared_groups = [groups[root] for root in sorted(keys)]  # A group's root is its first row.
    names = _name_groups(
        [min(keys[root], key=_reliability_order) for root in sorted(keys)], shared_groups, keys_per_work
    )
    return tuple(
        SharedWork(
            name,
            tuple(
                sorted((rows[i] for i in row_positions), key=lambda entry: (entry.member_id, entry.number))
            ),
        )
        for name, row_positions in zip(names, shared_groups, strict=True)
    )


def _index_rows_by_key(
    rows: list[ListedWork],
    keys_per_work: list[tuple[str, ...]],
    distinctive_keys: Mapping[str, Collection[int]] | None,
) -> dict[str, list[int]]:
    """Return the positions of the rows with each repeated key. See *told* in `find_shared_works`."""
    index: dict[str, list[int]] = defaultdict(list)
    for position, work_keys in enumerate(keys_per_work):
        for key in work_keys:
            index[key].append(position)
    repeated = {key: row_positions for key, row_positions in index.items() if len(row_positions) > 1}
    if distinctive_keys is not None:
        for key, row_positions in repeated.items():
            stored_key = int.from_bytes(_hash_key(key), "little", signed=True)
            row_positions[:] = [
                position
                for position in row_positions
                if stored_key in distinctive_keys[rows[position].member_id]
            ]
    return repeated


def _name_groups(
    keys: list[str], groups: list[list[int]], keys_per_work: list[tuple[str, ...]]
) -> Iterator[str]:
    """Yield each group's key. If groups share a key, append all the keys of their rows."""
    count = Counter(keys)
    for key, row_positions in zip(keys, groups, strict=True):
        all_keys = (
            sorted({row_key for position in row_positions for row_key in keys_per_work[position]})
            if count[key] > 1
            else ()
        )
        yield "\n".join((key, *all_keys))


def _iter_matching_pairs(
    rows: list[ListedWork], key: str, row_positions: list[int]
) -> Iterator[tuple[int, int]]:
    """Yield enough pairs of different members' rows that match on *key* to connect all that do."""
    count = Counter(rows[position].member_id for position in row_positions)
    row_positions = [
        position for position in row_positions if count[rows[position].member_id] <= _max_rows_for_key(key)
    ]
    if len({rows[position].member_id for position in row_positions}) < 2:
        return
    if not key.startswith("title:"):
        # All of these are one work. Join other members' rows to the first row, and the first member's
        # remaining rows to one of those.
        first = row_positions[0]
        other = next(
            position for position in row_positions if rows[position].member_id != rows[first].member_id
        )
        for position in row_positions[1:]:
            yield (other if rows[position].member_id == rows[first].member_id else first), position
        return
    for offset, first in enumerate(row_positions):
        for second in row_positions[offset + 1 :]:
            first_entry, second_entry = rows[first], rows[second]
            if first_entry.member_id != second_entry.member_id and not are_certainly_different(
                first_entry.row, second_entry.row
            ):
                yield first, second


def _find_root(parent: list[int], position: int) -> int:
    while parent[position] != position:
        parent[position] = parent[parent[position]]
        position = parent[position]
    return position


def _union_groups(parent: list[int], first: int, second: int) -> None:
    a, b = _find_root(parent, first), _find_root(parent, second)
    parent[max(a, b)] = min(a, b)


def _reliability_order(key: str) -> tuple[int, bool, str]:
    """Sort keys by reliability. Prefer titles that name a season, as others may name the whole series."""
    return (("id", "at", "title").index(key.split(":", 1)[0]), not _SEASON.search(key), key)


def find_repeated_rows(rows: Iterable[WorkRow]) -> tuple[tuple[int, int], ...]:
    """Return the rows of a list that appear to duplicate an earlier one, as (earlier, later) indexes.

    `WorkColumns` are processed without creating an object for every row.
    """
    works = WorkColumns.from_rows(rows)
    keys = build_match_keys(works)
    repeated_keys = {key for key, number in Counter(chain.from_iterable(keys)).items() if number > 1}
    first_index: dict[str, int] = {}
    pairs: list[tuple[int, int]] = []
    for position in (i for i, work_keys in enumerate(keys) if not repeated_keys.isdisjoint(work_keys)):
        earlier = {first_index.setdefault(key, position) for key in keys[position]} - {position}
        if earlier:
            row = works[position]
            matches = (i for i in sorted(earlier) if not are_certainly_different(works[i], row))
            if (first := next(matches, None)) is not None:
                pairs.append((first, position))
    return tuple(pairs)
