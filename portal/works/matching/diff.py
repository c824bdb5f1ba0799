"""Which works of a new table are in the list already, and which of them say something else now. Pure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from difflib import SequenceMatcher
from typing import Any, Final

from portal.works.fields.cell_parsers import distinct
from portal.works.fields.columns import Column
from portal.works.fields.identifiers import Scheme
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import FIELDS, WorkRow
from portal.works.matching.keys import certainly_different, keys_each
from portal.works.matching.titles import title_key, title_keys

COMPARED: Final = tuple(name for name in FIELDS if name != "line")
ALIKE: Final = 0.5
"""How much two titles must have in common (from 0 to 1) for one to be the other, corrected in its place."""


@dataclass(frozen=True)
class Paired:
    """For each work of the new table its number in the list (None: new), and whether it says the same.

    ``works`` are those of the table; what it has no column for, they have from the list.
    """

    works: WorkColumns
    targets: tuple[int | None, ...]
    same: tuple[bool, ...]

    @property
    def new(self) -> int:
        """How many are not in the list."""
        return self.targets.count(None)

    @property
    def changed(self) -> int:
        """How many are, and say something else."""
        return len(self.targets) - self.new - sum(self.same)


ALL: Final = frozenset(Column)


def paired(
    there: WorkColumns, numbers: Sequence[int], given: WorkColumns, columns: frozenset[Column] = ALL
) -> Paired:
    """Find *given* again among the works *there*, whose *numbers* are given; each is found once at most.

    *columns* are those that the new table has. A work of which it says nothing new is found first; then the
    same code of the member's own, identifier, address, or title, kind and year tells, the surest first. What
    stands at several works tells nothing. Without kind or year, a title that stands once is enough.
    """
    if not there or not given:
        return Paired(given, (None,) * len(given), (False,) * len(given))
    found = _alike(there, given, [name for name in COMPARED if _said(name, columns)])
    by_title = not {Column.kind, Column.published} <= columns
    left = sorted(set(range(len(there))) - set(found))
    new = [at for at, place in enumerate(found) if place is None]
    if left and new:
        theirs, ours = WorkColumns.of(there[place] for place in left), WorkColumns.of(given[at] for at in new)
        for at, place in zip(new, _by_keys(theirs, ours, by_title=by_title), strict=True):
            found[at] = None if place is None else left[place]
    works = _completed(there, given, found, columns)
    old, now = [there.fields[name] for name in COMPARED], [works.fields[name] for name in COMPARED]
    same = tuple(
        place is not None and all(a[place] == b[at] for a, b in zip(old, now, strict=True))
        for at, place in enumerate(found)
    )
    return Paired(works, tuple(None if place is None else numbers[place] for place in found), same)


def _alike(there: WorkColumns, given: WorkColumns, names: Sequence[str]) -> list[int | None]:
    """For each of *given* a work that says the same in these fields: any of them will do."""
    places: dict[tuple[Any, ...], list[int]] = {}
    for at, row in enumerate(zip(*(there.fields[name] for name in names), strict=True)):
        places.setdefault(row, []).append(at)
    for some in places.values():
        some.reverse()
    rows = zip(*(given.fields[name] for name in names), strict=True)
    return [places[row].pop() if places.get(row) else None for row in rows]


def _by_keys(there: WorkColumns, given: WorkColumns, *, by_title: bool) -> list[int | None]:
    """For each of *given* the work that shares its surest key, which no other on either side has."""
    places: dict[str, int] = {}
    for at, keys in enumerate(_keys(there, by_title=by_title)):
        for key in keys:
            places[key] = at
    taken: set[int] = set()
    found: list[int | None] = []
    for at, keys in enumerate(_keys(given, by_title=by_title)):
        place = next(
            (
                places[key]
                for key in keys
                if key in places
                and places[key] not in taken
                and not (key.startswith("title:") and differ(there[places[key]], given[at]))
            ),
            None,
        )
        found.append(place)
        if place is not None:
            taken.add(place)
    return found


def differ(one: WorkRow, other: WorkRow) -> bool:
    """Whether two works of one title are two: by their numbers, or by the codes their member gave them."""
    return certainly_different(one, other) or bool(one.code and other.code and one.code != other.code)


def _keys(works: WorkColumns, *, by_title: bool) -> Iterator[tuple[str, ...]]:
    """What each work can be found by, the surest first; without what stands at several."""
    titles = title_keys(works.fields["title"]) if by_title else [""] * len(works)
    every = []
    for code, keys, title in zip(works.fields["code"], keys_each(works), titles, strict=True):
        some = (f"code:{code}" if code else "", *keys, f"title:{title}" if title else "")
        every.append(tuple(dict.fromkeys(key for key in some if key)))
    count = Counter(key for keys in every for key in keys)
    return (tuple(key for key in keys if count[key] == 1) for keys in every)


def _said(name: str, columns: frozenset[Column]) -> bool:
    """Whether a table with these columns says everything about a field."""
    if name == "identifiers":
        return Column.identifiers in columns
    return Column(name) in columns


def _completed(
    there: WorkColumns, given: WorkColumns, found: Sequence[int | None], columns: frozenset[Column]
) -> WorkColumns:
    """*given* with what the table could not say taken from where each was *found*."""
    schemes = frozenset(Scheme) & columns
    fields = dict(given.fields)
    for name in COMPARED:
        if _said(name, columns):
            continue
        old = there.fields[name]
        if name == "identifiers" and schemes:
            fields[name] = [
                new
                if place is None
                else distinct((*new, *(one for one in old[place] if one.scheme not in schemes)))
                for new, place in zip(given.fields[name], found, strict=True)
            ]
        else:
            fields[name] = [
                new if place is None else old[place]
                for new, place in zip(given.fields[name], found, strict=True)
            ]
    return WorkColumns(fields)


@dataclass(frozen=True)
class Difference:
    """One work that was added (``before`` None), taken out (``after`` None) or changed in ``fields``."""

    before: WorkRow | None
    after: WorkRow | None
    fields: tuple[str, ...] = ()


def changed_fields(before: WorkRow, after: WorkRow) -> tuple[str, ...]:
    """The fields in which two states of one work differ."""
    return tuple(name for name in COMPARED if getattr(before, name) != getattr(after, name))


def differences(before: WorkColumns, after: WorkColumns) -> tuple[Difference, ...]:
    """What has changed from one state of a list to another: first changed and new works, then those gone."""
    targets = followed(before, after)
    same = [before.fields[name] for name in COMPARED], [after.fields[name] for name in COMPARED]
    changes = []
    for place, target in enumerate(targets):
        if target is None:
            changes.append(Difference(None, after[place]))
        elif any(old[target] != new[place] for old, new in zip(*same, strict=True)):
            old, row = before[target], after[place]
            changes.append(Difference(old, row, changed_fields(old, row)))
    kept = set(targets)
    return (*changes, *(Difference(row, None) for at, row in enumerate(before) if at not in kept))


def followed(before: WorkColumns, after: WorkColumns) -> list[int | None]:
    """For each work of *after* its place in *before*, an earlier state of the same list; None: it is new.

    More is taken for the same than in a new file (`paired`), where nobody has looked yet: here a work whose
    kind or year was corrected is found by its title, and one whose title was, by its place and a like title.
    """
    targets = _alike(before, after, COMPARED)  # mostly they are nearly all
    left = sorted(set(range(len(before))) - set(targets))
    new = [place for place, target in enumerate(targets) if target is None]
    if left and new:
        there, given = (
            WorkColumns.of(before[at] for at in left),
            WorkColumns.of(after[place] for place in new),
        )
        for place, target in zip(new, paired(there, left, given).targets, strict=True):
            targets[place] = target
        _look_closer(before, after, targets, set(left) - set(targets))
    return targets


def _look_closer(before: WorkColumns, after: WorkColumns, targets: list[int | None], gone: set[int]) -> None:
    """Find works again that have no key in common with what they were; *gone*: those not found yet."""
    by_title: dict[str, list[int]] = {}
    for at in sorted(gone):
        by_title.setdefault(title_key(before.fields["title"][at]), []).append(at)
    for place, target in enumerate(targets):
        if target is None:
            alike = by_title.get(title_key(after.fields["title"][place]), [])
            found = next((at for at in alike if at in gone and not differ(before[at], after[place])), None)
            if found is None:
                found = _in_its_place(before, after, targets, gone, place)
            if found is not None:
                targets[place] = found
                gone.discard(found)


def _in_its_place(
    before: WorkColumns, after: WorkColumns, targets: Sequence[int | None], gone: set[int], place: int
) -> int | None:
    """The work that stood where this one stands, right after the same neighbour, if it could be this one."""
    neighbour = targets[place - 1] if place else -1
    at = None if neighbour is None else neighbour + 1
    return at if at in gone and could_be(before[at], after[place]) else None


def could_be(before: WorkRow, after: WorkRow) -> bool:
    """Whether a work at the same place can be the same one with another title."""
    if differ(before, after):
        return False
    titles = title_key(before.title), title_key(after.title)
    return SequenceMatcher(None, *titles, autojunk=False).ratio() >= ALIKE
