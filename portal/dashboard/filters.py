"""The columns, filters, sorting and pagination of the campaign board's table."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from portal.core import normalization
from portal.core.i18n.categories import get_category_label
from portal.core.i18n.messages import LazyMessage, msg
from portal.dashboard.last_contact import PROGRESS_LABELS, LastContact
from portal.dashboard.progress import BoardRow, CampaignBoard, MemberProgress
from portal.web.components.tables import (
    TableColumn,
    TableFilter,
    TablePage,
    TableQuery,
    TableSpec,
    paginate_rows,
    sort_and_paginate,
)

_PROGRESS_RANK: Final = {progress: number for number, progress in enumerate(MemberProgress)}
VOTE_FILTER_LABELS: Final[Mapping[str, LazyMessage]] = {
    "missing": msg("Not answered"),
    "answered": msg("Answered"),
    "lost": msg("Email bounced"),
}
"""The options of the vote filter."""


def build_board_spec(board: CampaignBoard, language: str) -> TableSpec:
    """Return the board table's columns and filters. Each progress option includes its member count."""
    states = tuple(
        (value.value, f"{label.render(language)} ({board.sums.progress[value]})")
        for value, (label, _tone) in PROGRESS_LABELS.items()
        if board.campaign.collects_works or value is not MemberProgress.works
    )
    works = TableColumn("works", msg("Works"), numeric=True, falls=True)
    categories = tuple((value, get_category_label(value)) for value in board.sums.categories)
    return TableSpec(
        columns=(
            TableColumn("name", msg("Member")),
            TableColumn("state", msg("Progress")),
            TableColumn("last", msg("Last contact"), falls=True),
            *([works] if board.campaign.collects_works else []),
            TableColumn("category", msg("Category")),
        ),
        sort="name",
        choices=(
            TableFilter("state", msg("Progress"), states),
            TableFilter("category", msg("Category"), categories),
            TableFilter("vote", msg("Vote"), tuple(VOTE_FILTER_LABELS.items())),
        ),
        text=msg("Search by name or phonetic name"),
    )


def needs_contacts(wanted: TableQuery) -> bool:
    """Return True if `select_board_page` needs every member's last contact for this query."""
    return wanted.sort == "last" or wanted.of("vote") == "lost"


def select_board_page(
    table: TableSpec, wanted: TableQuery, board: CampaignBoard, contacts: Mapping[str, LastContact]
) -> TablePage[BoardRow]:
    """Filter and sort the board's rows, and return the requested page."""
    if wanted.sort == "name" and not (wanted.filtered or wanted.descending):
        return paginate_rows(table, wanted, board.lines)
    words = normalization.parse_search_query(wanted.text) or ((),)
    lines = [
        line
        for line in board.lines
        if wanted.of("state") in {"", line.progress.value}
        and wanted.of("category") in {"", line.category}
        and _matches_vote_filter(wanted.of("vote"), line, contacts)
        and (
            not wanted.text
            or normalization.matches_search(
                normalization.build_search_text_cached((*line.names.values(), line.reading)), words
            )
        )
    ]
    positions = {line.member_id: number for number, line in enumerate(lines)}
    keys: dict[str, Callable[[BoardRow], Any]] = {
        "name": lambda line: positions[line.member_id],
        "category": lambda line: normalization.fold_latin(line.category) or line.category,
        "state": lambda line: _PROGRESS_RANK[line.progress],
        "works": lambda line: line.works if line.submitted else None,
        "last": lambda line: contacts[line.member_id].at,
    }
    return sort_and_paginate(table, wanted, lines, keys)


def _matches_vote_filter(selected: str, line: BoardRow, contacts: Mapping[str, LastContact]) -> bool:
    if selected == "lost":
        return bool(contacts[line.member_id].lost)
    return not selected or (line.on_roll and (line.answered_at is None) == (selected == "missing"))


def list_progress_steps(line: BoardRow, *, with_works: bool = True) -> tuple[tuple[LazyMessage, str], ...]:
    """Return a member's progress steps, each with its state: ``done``, ``part``, ``no`` or ``open``."""
    part = dict.fromkeys((MemberProgress.waiting, MemberProgress.reserved, MemberProgress.abstained), "part")
    answer = {MemberProgress.approved: "done", **part}
    answered = "open" if line.answered_at is None else answer.get(line.progress, "no")
    takes_part = {None: "open", True: "done", False: "no"}[line.takes_part]
    # The sign-off page shows the text, so answering implies reading.
    read = line.read_at is not None or line.answered_at is not None
    return (
        (msg("Invited"), "done"),
        (msg("Taking part"), takes_part),
        *([(msg("Works submitted"), "done" if line.submitted else "open")] if with_works else []),
        (msg("Draft read"), "done" if read else "open"),
        (msg("Answered"), answered),
    )
