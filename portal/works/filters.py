"""Columns, filters and sorting for the tables of works and of members' lists."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from portal.core import normalization
from portal.core.i18n.messages import LazyMessage, msg
from portal.members.names import OrderRule, ordered
from portal.web.components.tables import Choice, Column, Slice, Spec, TableQuery, arranged
from portal.works.dto import SubmissionView
from portal.works.fields.work import KIND_WORDS
from portal.works.models import ListState

STATE_WORDS: Final[Mapping[ListState, tuple[LazyMessage, str]]] = {
    ListState.draft: (msg("Draft"), "plain"),
    ListState.submitted: (msg("Submitted"), "info"),
    ListState.accepted: (msg("Accepted"), "good"),
    ListState.returned: (msg("Returned"), "bad"),
}
_FAR: Final = {state: number for number, state in enumerate(ListState)}

WORKS: Final = Spec(
    columns=(
        Column("number", msg("No."), numeric=True),
        Column("title", msg("Title of the work")),
        Column("kind", msg("Kind")),
        Column("year", msg("Year"), numeric=True, falls=True),
        Column("identifiers", msg("Identifiers"), sorts=False),
        Column("consent", msg("May be listed"), sorts=False),
    ),
    sort="number",
    choices=(Choice("kind", msg("Kind"), tuple((kind.value, word) for kind, word in KIND_WORDS.items())),),
    text=msg("Search titles, readings and codes"),
)
REMARKED: Final = replace(
    WORKS, choices=(*WORKS.choices, Choice("remarks", msg("Remarks"), (("with", msg("With remarks")),)))
)
"""The works table with an extra filter, used when some works have remarks."""
LISTS: Final = Spec(
    columns=(
        Column("name", msg("Member")),
        Column("state", msg("State")),
        Column("works", msg("Works"), numeric=True, falls=True),
        Column("submitted", msg("Submitted at"), falls=True),
    ),
    sort="name",
    choices=(
        Choice(
            "state",
            msg("State"),
            (
                ("none", msg("Nothing submitted")),
                *(
                    (state.value, word)
                    for state, (word, _tone) in STATE_WORDS.items()
                    if state is not ListState.draft
                ),
            ),
        ),
    ),
    text=msg("Search names and readings"),
)


@dataclass(frozen=True)
class MemberList:
    """A participating member and its latest submission."""

    member_id: str
    names: Mapping[str, str]
    reading: str
    category: str
    kind: str
    submission: SubmissionView | None

    @property
    def state(self) -> str:
        """The submission's state, or ``none``."""
        return self.submission.state.value if self.submission else "none"


def asked(wanted: TableQuery) -> dict[str, Any]:
    """Convert a table query to keyword arguments for the functions that page through works."""
    return {
        "search": wanted.text,
        "kind": wanted.of("kind"),
        "sort": wanted.sort,
        "descending": wanted.descending,
        "page": wanted.page,
    }


def shown(wanted: TableQuery, lists: Sequence[MemberList], language: str) -> Slice[MemberList]:
    """Filter, sort and paginate the members' lists, collating names for *language*."""
    words = normalization.asked(wanted.text) or ((),)
    matches = [
        entry
        for entry in ordered(lists, OrderRule.gojuon if language == "ja" else OrderRule.alphabetical)
        if wanted.of("state") in {"", entry.state}
        and (
            not wanted.text
            or normalization.contains(normalization.kept((*entry.names.values(), entry.reading)), words)
        )
    ]
    name_order = {entry.member_id: number for number, entry in enumerate(matches)}
    keys: dict[str, Callable[[MemberList], Any]] = {
        "name": lambda entry: name_order[entry.member_id],
        "state": lambda entry: _FAR[entry.submission.state] if entry.submission else -1,
        "works": lambda entry: entry.submission.count if entry.submission else None,
        "submitted": lambda entry: entry.submission.submitted_at if entry.submission else None,
    }
    return arranged(LISTS, wanted, matches, keys)
