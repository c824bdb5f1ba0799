"""What other rooms and pages get to see of works lists: frozen values, never rows."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime

from portal.core.digest import digest_of
from portal.core.i18n.messages import LazyMessage
from portal.works.claim_rules import Answer, Finding, MemberClaimStatus
from portal.works.fields.columns import Column, ColumnMapping
from portal.works.fields.work import Listing, WorkRow
from portal.works.formats.spreadsheet import ReadOptions, RowProblem
from portal.works.models import ListState


@dataclass(frozen=True)
class SubmissionView:
    """A submission. ``state`` is submitted, accepted or returned for the latest; ``count`` its rows."""

    id: str
    campaign_id: str
    member_id: str
    number: int
    digest: str
    count: int
    state: ListState
    submitted_at: datetime


@dataclass(frozen=True)
class UploadView:
    """A file that was read and is not confirmed yet. ``rows`` are the good ones, ``left_out`` the others.

    ``id`` is of this reading: the same file read in another way has another. A long one is the worker's.
    """

    id: str
    file_name: str
    file_digest: str
    size: int
    rows: int
    left_out: int
    uploaded_at: datetime
    is_long: bool


@dataclass(frozen=True)
class Preview:
    """What confirming an upload would do: ``sample`` are its first rows.

    Of its rows ``new`` are not in the list, ``changed`` are and say something else; ``gone`` works of the
    list are not in the file. ``top`` are the first rows of the file as they stand, ``mapping`` what its
    columns hold. ``moved``: the list has changed since the file was compared with it.
    """

    upload: UploadView
    sample: tuple[WorkRow, ...]
    problems: tuple[RowProblem, ...]
    problem_count: int
    mapping: ColumnMapping
    how: ReadOptions
    sheets: tuple[str, ...]
    top: tuple[tuple[str, ...], ...]
    repeated: tuple[tuple[int, int], ...]
    new: int
    changed: int
    gone: int
    moved: bool


@dataclass(frozen=True)
class ToMend:
    """A row of a file that waits to be mended: its texts by column, and what is wrong with them.

    ``target`` is the work of the draft with the same code of the member's own, which it says anew.
    """

    number: int
    line: int
    cells: Mapping[Column, str]
    problems: tuple[tuple[Column | None, LazyMessage], ...]
    target: NumberedRow | None = None


@dataclass(frozen=True)
class ListView:
    """A member's list for a campaign. Before anything was put into it, version and count are 0.

    ``undoable``: its last change can still be undone. ``to_mend`` rows of files wait to be mended.
    """

    campaign_id: str
    member_id: str
    state: ListState
    version: int
    count: int
    consent: Listing
    reason: str | None
    changed_at: datetime | None
    upload: UploadView | None
    submission: SubmissionView | None
    undoable: bool
    to_mend: int

    @property
    def open(self) -> bool:
        """Whether rows can be changed now."""
        return self.state in {ListState.draft, ListState.returned}


@dataclass(frozen=True)
class NumberedRow:
    """A row with its number in the list."""

    number: int
    row: WorkRow


@dataclass(frozen=True)
class RowsPage:
    """A page of rows (pages from 1); ``found`` is how many match, over all pages."""

    rows: tuple[NumberedRow, ...]
    page: int
    pages: int
    found: int


@dataclass(frozen=True)
class Claim:
    """A work that stands in the lists of several members; for staff, members get `OwnClaim`.

    By member id: ``rows`` (the first of each), ``found_by`` (the keys of all its rows) and ``answers`` (None
    where nothing was said yet). ``reason`` is staff's, where their decision holds.
    """

    key: str
    rows: Mapping[str, WorkRow]
    found_by: Mapping[str, tuple[str, ...]]
    answers: Mapping[str, Answer | None]
    finding: Finding
    reason: str | None

    @property
    def settled(self) -> bool:
        """Whether nobody has to say or decide anything."""
        return self.finding.settled

    @property
    def claiming(self) -> frozenset[str]:
        """Who does not say that the work is not its own."""
        return frozenset(one for one, answer in self.answers.items() if answer is None or answer.ours)

    @property
    def digest(self) -> str:
        """What somebody who decides has seen: who lists it, and what they say."""
        said = {one: answer and answer.as_json() for one, answer in self.answers.items()}
        return digest_of(said)


@dataclass(frozen=True)
class OwnClaim:
    """The same as one member sees it: its own row, never who else lists it or what they say.

    ``ruled``: the association has decided how it is owned.
    """

    key: str
    row: WorkRow
    answer: Answer | None
    stands: MemberClaimStatus
    ruled: bool

    @property
    def asked(self) -> bool:
        """Whether something is asked of the member."""
        return self.stands in {MemberClaimStatus.asked, MemberClaimStatus.excess}


@dataclass(frozen=True)
class ScheduleRow:
    """One work of a letter's schedule, once, under all its owners (member ids, in the order asked for).

    ``titles`` by language where known; ``identifiers`` in their usual written form, with the scheme's
    name; ``consent`` is the narrowest of its owners'.
    """

    owners: tuple[str, ...]
    title: str
    titles: Mapping[str, str]
    kind: str
    year: int | None
    identifiers: tuple[str, ...]
    consent: Listing
