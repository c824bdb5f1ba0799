"""The columns, filters, sorting and pagination of the campaign board's table."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from portal.core import normalization
from portal.core.i18n.categories import category_words
from portal.core.i18n.messages import LazyMessage, msg
from portal.dashboard.last_contact import PROGRESS_WORDS, Contact
from portal.dashboard.progress import Board, MemberLine, MemberProgress
from portal.web.components.tables import Choice, Column, Slice, Spec, TableQuery, arranged, paged

_FAR: Final = {progress: number for number, progress in enumerate(MemberProgress)}
ANSWERS: Final[Mapping[str, LazyMessage]] = {
    "missing": msg("has not answered"),
    "answered": msg("has answered"),
    "lost": msg("mail came back"),
}
"""The options of the vote filter."""


def spec(board: Board, language: str) -> Spec:
    """Return the board table's columns and filters. Each progress option includes its member count."""
    states = tuple(
        (value.value, f"{label.render(language)} ({board.sums.progress[value]})")
        for value, (label, _tone) in PROGRESS_WORDS.items()
    )
    categories = tuple((value, category_words(value)) for value in board.sums.categories)
    return Spec(
        columns=(
            Column("name", msg("Member")),
            Column("state", msg("How far")),
            Column("last", msg("Last contact"), falls=True),
            Column("works", msg("Works"), numeric=True, falls=True),
            Column("category", msg("Category")),
        ),
        sort="name",
        choices=(
            Choice("state", msg("How far"), states),
            Choice("category", msg("Category"), categories),
            Choice("vote", msg("Vote"), tuple(ANSWERS.items())),
        ),
        text=msg("Search names and readings"),
    )


def needs_contacts(wanted: TableQuery) -> bool:
    """Return True if `select_board_page` needs every member's last contact for this query."""
    return wanted.sort == "last" or wanted.of("vote") == "lost"


def shown(
    table: Spec, wanted: TableQuery, board: Board, contacts: Mapping[str, Contact]
) -> Slice[MemberLine]:
    """Filter and sort the board's rows, and return the requested page."""
    if wanted.sort == "name" and not (wanted.filtered or wanted.descending):
        return paged(table, wanted, board.lines)
    words = normalization.asked(wanted.text) or ((),)
    lines = [
        line
        for line in board.lines
        if wanted.of("state") in {"", line.progress.value}
        and wanted.of("category") in {"", line.category}
        and _answers(wanted.of("vote"), line, contacts)
        and (
            not wanted.text
            or normalization.contains(normalization.kept((*line.names.values(), line.reading)), words)
        )
    ]
    positions = {line.member_id: number for number, line in enumerate(lines)}
    keys: dict[str, Callable[[MemberLine], Any]] = {
        "name": lambda line: positions[line.member_id],
        "category": lambda line: normalization.fold_latin(line.category) or line.category,
        "state": lambda line: _FAR[line.progress],
        "works": lambda line: line.works if line.submitted else None,
        "last": lambda line: contacts[line.member_id].at,
    }
    return arranged(table, wanted, lines, keys)


def _answers(selected: str, line: MemberLine, contacts: Mapping[str, Contact]) -> bool:
    if selected == "lost":
        return bool(contacts[line.member_id].lost)
    return not selected or (line.on_roll and (line.answered_at is None) == (selected == "missing"))


def rungs(line: MemberLine) -> tuple[tuple[LazyMessage, str], ...]:
    """Return a member's five progress steps, each with its state: ``done``, ``part``, ``no`` or ``open``."""
    part = dict.fromkeys((MemberProgress.waiting, MemberProgress.reserved, MemberProgress.abstained), "part")
    answer = {MemberProgress.approved: "done", **part}
    answered = "open" if line.answered_at is None else answer.get(line.progress, "no")
    takes_part = {None: "open", True: "done", False: "no"}[line.takes_part]
    # The sign-off page shows the text, so answering implies reading.
    read = line.read_at is not None or line.answered_at is not None
    return (
        (msg("asked"), "done"),
        (msg("takes part"), takes_part),
        (msg("works given"), "done" if line.submitted else "open"),
        (msg("has read"), "done" if read else "open"),
        (msg("has decided"), answered),
    )
