"""What other rooms and the pages call: everything the works room does, in one list."""

from __future__ import annotations

from portal.works.called import called
from portal.works.changes import Changes, changes
from portal.works.claims import (
    answer_claims,
    claims,
    mark_joint,
    not_owned,
    open_claims,
    own_claims,
    schedule,
    settle,
    unsettled,
)
from portal.works.finding import INDEX, FoundWork, FoundWorks, find_works, indexer
from portal.works.lists import (
    all_rows,
    delete_row,
    get_row,
    latest_submission,
    replace_rows,
    rows,
    save_row,
    undo_last,
    works_list,
)
from portal.works.mending import to_mend, waiting_to_be_mended
from portal.works.model import ListState
from portal.works.remarks import Remark
from portal.works.reviewing import (
    accept,
    accept_several,
    own_remarks,
    remark,
    remarks_at,
    return_,
    submitted_work,
)
from portal.works.rows import KIND_WORDS, LISTING_WORDS, Kind, Listing, WorkRow
from portal.works.submissions import (
    TELL,
    history,
    listed_where,
    place_of,
    rows_digest,
    submission_rows,
    submissions,
    submit,
    submitted_from,
    submitted_page,
    submitted_rows,
    what_would_be_submitted,
)
from portal.works.tables import ReadError, ReadResult, RowProblem, read
from portal.works.telling import tell_of_claims
from portal.works.uploads import (
    confirm_upload,
    discard_upload,
    file_of,
    keep_upload,
    preview,
    remember,
    remembered,
    sweep,
)
from portal.works.values import (
    Claim,
    ListView,
    NumberedRow,
    OwnClaim,
    Preview,
    RowsPage,
    ScheduleRow,
    SubmissionView,
    UploadView,
)

__all__ = [
    "INDEX", "KIND_WORDS", "LISTING_WORDS", "TELL", "Changes", "Claim", "FoundWork", "FoundWorks", "Kind",
    "ListState", "ListView", "Listing", "NumberedRow", "OwnClaim", "Preview", "ReadError", "ReadResult",
    "Remark", "RowProblem", "RowsPage", "ScheduleRow", "SubmissionView", "UploadView", "WorkRow", "accept",
    "accept_several", "all_rows", "answer_claims", "called", "changes", "claims", "confirm_upload",
    "delete_row", "discard_upload", "file_of", "find_works", "get_row", "history", "indexer", "keep_upload",
    "latest_submission", "listed_where", "mark_joint", "not_owned", "open_claims", "own_claims",
    "own_remarks", "place_of",
    "preview", "read", "remark", "remarks_at", "remember", "remembered", "replace_rows",
    "return_", "rows", "rows_digest", "save_row", "schedule", "settle", "submission_rows", "submissions",
    "submit", "submitted_from",
    "submitted_page", "submitted_rows", "submitted_work", "sweep", "tell_of_claims", "to_mend",
    "undo_last", "unsettled", "waiting_to_be_mended", "what_would_be_submitted", "works_list",
]  # fmt: skip
