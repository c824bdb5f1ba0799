"""Database models for works lists, uploads, submissions and claims. Private to this package."""

from collections.abc import Mapping
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Mapped, mapped_column

from portal.db import TEMPORARY_FILES, Base, Digest, Id, Instant, Json, append_only, enum_type
from portal.works.fields.work import WorkKind, WorkListing


class ListState(StrEnum):
    """The lifecycle state of a member's list."""

    draft = "draft"
    submitted = "submitted"
    accepted = "accepted"
    returned = "returned"


LIST_TRANSITIONS: Final[Mapping[ListState, frozenset[ListState]]] = {
    ListState.draft: frozenset({ListState.submitted}),
    ListState.submitted: frozenset({ListState.accepted, ListState.returned}),
    # An accepted list can still prove to be wrong. Staff then return it with a reason.
    ListState.accepted: frozenset({ListState.returned}),
    ListState.returned: frozenset({ListState.draft}),
}

_TOTALS: Final = "list of [kind, year, territories, consent, number of works]"


class WorksList(Base):
    """A member's list for a campaign, created when something is first added to it."""

    __tablename__ = "works_list"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"))
    member_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("member.id"))
    state: Mapped[ListState] = mapped_column(enum_type(ListState, "list_state"))
    version: Mapped[int] = mapped_column(comment="incremented on every change, for optimistic locking")
    consent: Mapped[WorkListing] = mapped_column(
        enum_type(WorkListing, "list_consent"), comment="default listing consent for rows that have none"
    )
    reason: Mapped[str | None] = mapped_column(sa.Text, comment="why staff returned it")
    changed_at: Mapped[datetime] = mapped_column(Instant)
    totals: Mapped[Any | None] = mapped_column(Json, comment=_TOTALS)
    totals_version: Mapped[int | None] = mapped_column(comment="the version that totals describes")
    is_opened: Mapped[bool | None] = mapped_column(
        comment="true if it can be edited, although it stays submitted until the first change"
    )

    __table_args__ = (
        sa.UniqueConstraint("campaign_id", "member_id"),
        sa.Index("ix_works_list_state", "state", "campaign_id"),
    )


class _WorkColumnsMixin:
    """The columns of a work, shared by draft, staged and submitted rows."""

    title: Mapped[str] = mapped_column(sa.Text, comment="the member's title for the work")
    title_ja: Mapped[str] = mapped_column(sa.Text)
    title_en: Mapped[str] = mapped_column(sa.Text)
    romanised: Mapped[str] = mapped_column(sa.Text)
    reading: Mapped[str] = mapped_column(sa.Text, comment="katakana reading")
    kind: Mapped[str] = mapped_column(sa.String(32), comment="portal.works.fields.work.WorkKind")
    year: Mapped[int | None] = mapped_column(comment="year of first publication, Gregorian")
    published: Mapped[str] = mapped_column(sa.String(10), comment="2012, 2012-04 or 2012-04-13")
    identifiers: Mapped[Any] = mapped_column(Json, comment="list of [scheme, number, checked]")
    co_owners: Mapped[Any] = mapped_column(
        Json, comment="list of names as typed, or of [name, share, whether it agrees]"
    )
    url: Mapped[str] = mapped_column(sa.Text)
    code: Mapped[str] = mapped_column(sa.Text, comment="the member's own code for the work")
    territories: Mapped[str] = mapped_column(
        sa.Text,
        server_default=sa.text("''"),
        comment="ISO 3166-1 alpha-2 codes, or 001, sorted and space-separated",
    )
    details: Mapped[Any] = mapped_column(
        Json,
        server_default=sa.text("'{}'"),
        comment="optional fields: portal.works.fields.work.DETAIL_FIELDS",
    )


class DraftWork(_WorkColumnsMixin, Base):
    """A row of a draft. It has a natural key because rows are numerous and are read together."""

    __tablename__ = "works_row"

    list_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_list.id"), primary_key=True)
    number: Mapped[int] = mapped_column(primary_key=True, autoincrement=False, comment="from 1, with gaps")
    consent: Mapped[str | None] = mapped_column(sa.String(32), comment="null: the list's default")
    search: Mapped[str] = mapped_column(
        sa.Text, comment="reading, titles, code and identifiers: portal.core.normalization.build_search_text"
    )
    sorted_by: Mapped[bytes | None] = mapped_column(
        sa.LargeBinary, comment="UTF-8 prefix of the search column, which sorts in kana order"
    )

    __table_args__ = (
        sa.CheckConstraint(f"kind IN ({', '.join(repr(k.value) for k in WorkKind)})", name="kind"),
        sa.Index("ix_works_row_sorted_by", "list_id", "sorted_by", "number"),
    )


class DroppedRestriction(Base):
    """The restriction that a title had when its row left a list. It applies again if the title returns."""

    __tablename__ = "works_restriction"

    list_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_list.id"), primary_key=True)
    title: Mapped[str] = mapped_column(sa.Text, primary_key=True)
    consent: Mapped[str] = mapped_column(sa.String(32), comment="addressee or withheld")


class Upload(Base):
    """A parsed file awaiting confirmation. A list has at most one."""

    __tablename__ = "works_upload"

    list_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_list.id"), primary_key=True)
    file_name: Mapped[str] = mapped_column(sa.Text, comment="name of the uploaded file")
    file_digest: Mapped[str] = mapped_column(Digest, comment="digest of the file", info=TEMPORARY_FILES)
    size: Mapped[int] = mapped_column(comment="file size in bytes")
    rows: Mapped[int] = mapped_column(comment="number of valid rows")
    left_out: Mapped[int] = mapped_column(comment="number of invalid rows")
    upload_id: Mapped[str] = mapped_column(Id, comment="key of its valid rows in works_staged_row")
    content: Mapped[bytes] = mapped_column(
        sa.LargeBinary, comment="the other parse results, including errors: JSON, deflated"
    )
    file: Mapped[bytes | None] = mapped_column(
        sa.LargeBinary,
        comment="the original file, for re-reading with other options; null: in temporary storage",
    )
    version: Mapped[int] = mapped_column(
        server_default=sa.text("0"), comment="version of the list that the rows were compared with"
    )
    uploaded_at: Mapped[datetime] = mapped_column(Instant)
    uploaded_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))


class StagedWork(_WorkColumnsMixin, Base):
    """A parsed row awaiting confirmation, in its final form and numbered from 1.

    Rows are staged in many short transactions, then copied into the list in a single one, within the
    database.
    """

    __tablename__ = "works_staged_row"

    upload_id: Mapped[str] = mapped_column(
        Id, primary_key=True, comment="UUIDv7; rows without an upload are cleaned up"
    )
    number: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)
    consent: Mapped[str | None] = mapped_column(sa.String(32))
    search: Mapped[str] = mapped_column(sa.Text)
    sorted_by: Mapped[bytes | None] = mapped_column(sa.LargeBinary)
    target: Mapped[int | None] = mapped_column(comment="the matching row of the list, if any")
    same: Mapped[bool] = mapped_column(server_default=sa.false(), comment="whether that row is identical")


class InvalidRow(Base):
    """An imported row that failed validation and must be fixed, with its original cell texts."""

    __tablename__ = "works_to_mend"

    list_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_list.id"), primary_key=True)
    number: Mapped[int] = mapped_column(primary_key=True, autoincrement=False, comment="from 1, with gaps")
    line: Mapped[int] = mapped_column(comment="line number in the file")
    cells: Mapped[Any] = mapped_column(
        Json, comment="cell texts by field (portal.works.fields.columns.WorkField)"
    )
    problems: Mapped[Any] = mapped_column(Json, comment="list of [column, message]")
    position: Mapped[int | None] = mapped_column(
        comment="the row number reserved for it in the draft; null: it goes to the end"
    )


class MemberColumn(Base):
    """A member's saved choice of field for a column header, reused for its next file."""

    __tablename__ = "works_column"

    member_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("member.id"), primary_key=True)
    name: Mapped[str] = mapped_column(
        sa.String(200),
        primary_key=True,
        comment="normalized by portal.table_imports.tables.headings.normalize_header",
    )
    holds: Mapped[str | None] = mapped_column(
        sa.String(32), comment="the mapped field; null: the column is ignored"
    )


class SavedAnswer(Base):
    """A company's answer about a doubtful line or column, reused for its next file."""

    __tablename__ = "works_answer"

    member_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("member.id"), primary_key=True)
    key: Mapped[str] = mapped_column(
        sa.String(32), primary_key=True, comment="from a digest of the line or column"
    )
    answer: Mapped[str] = mapped_column(sa.String(32), comment="see portal.works.formats.doubts")


class DuplicateScan(Base):
    """Possible duplicates in a long list, found by a background task and rechecked when displayed."""

    __tablename__ = "works_doubles"

    list_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_list.id"), primary_key=True)
    version: Mapped[int] = mapped_column(comment="version of the list that was checked")
    found: Mapped[Any] = mapped_column(Json, comment="list of pairs of row numbers")


class DistinctPair(Base):
    """Two similar works that the member has marked as distinct, identified by content, not by row."""

    __tablename__ = "works_two"

    member_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("member.id"), primary_key=True)
    pair: Mapped[str] = mapped_column(
        Digest, primary_key=True, comment="portal.works.lists.duplicates.pair_digest"
    )


class UndoRecord(Base):
    """The data needed to undo a draft's last change once. Valid only until the list changes again."""

    __tablename__ = "works_undo"

    list_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_list.id"), primary_key=True)
    version: Mapped[int] = mapped_column(comment="version of the list immediately after the change")
    kept_id: Mapped[str] = mapped_column(Id, comment="key of the removed rows in works_staged_row")
    added_from: Mapped[int | None] = mapped_column(
        comment="first row number that the change added; null: none"
    )
    added_to: Mapped[int | None] = mapped_column(
        comment="last row number that the change added; null: the end of the list"
    )
    to_mend: Mapped[Any] = mapped_column(
        Json,
        nullable=True,
        comment="the invalid rows before the change; null: the change did not affect them",
    )
    changed_at: Mapped[datetime] = mapped_column(Instant)


class Submission(Base):
    """An immutable snapshot of a list as it was submitted."""

    __tablename__ = "works_submission"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"))
    member_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("member.id"))
    number: Mapped[int] = mapped_column(comment="1, 2, 3 … within campaign and member")
    digest: Mapped[str] = mapped_column(Digest, comment="digest of the rows, rensho/works/1")
    count: Mapped[int] = mapped_column(comment="number of rows")
    submitted_at: Mapped[datetime] = mapped_column(Instant)
    submitted_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))
    by_staff: Mapped[bool | None] = mapped_column(comment="true if staff provided it for the member")

    __table_args__ = (sa.UniqueConstraint("campaign_id", "member_id", "number"),)


class SubmittedWork(_WorkColumnsMixin, Base):
    """A row of a submission, numbered from 1 without gaps."""

    __tablename__ = "works_submitted_row"

    submission_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_submission.id"), primary_key=True)
    number: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)
    consent: Mapped[str] = mapped_column(sa.String(32), comment="explicit, with the list's default applied")


class SubmissionTotals(Base):
    """The number of works in a submission (see `portal.works.lists.totals`)."""

    __tablename__ = "works_submission_totals"

    submission_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_submission.id"), primary_key=True)
    totals: Mapped[Any] = mapped_column(Json, comment=_TOTALS)


class WorkRemark(Base):
    """A staff remark on one submitted work. The member sees it once the list is returned."""

    __tablename__ = "works_remark"

    submission_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_submission.id"), primary_key=True)
    number: Mapped[int] = mapped_column(primary_key=True, autoincrement=False, comment="the submission's row")
    text: Mapped[str] = mapped_column(sa.Text)
    written_at: Mapped[datetime] = mapped_column(Instant)
    written_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))
    sent_at: Mapped[datetime | None] = mapped_column(
        Instant, comment="null: not yet sent, and visible only to staff"
    )
    place: Mapped[int | None] = mapped_column(
        comment="the corresponding draft row when the list was returned"
    )
    later: Mapped[int | None] = mapped_column(
        comment="the corresponding row in the next submission; null: none yet, or removed"
    )


class SubmittedKeys(Base):
    """All match keys of a submission, in one row (see `portal.works.matching.keys.pack_match_keys`)."""

    __tablename__ = "works_submitted_keys"

    submission_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_submission.id"), primary_key=True)
    keys: Mapped[bytes] = mapped_column(sa.LargeBinary, comment="64 bits each, in the order of the works")
    numbers: Mapped[bytes] = mapped_column(
        sa.LargeBinary, comment="32 bits each: the number of the work with this key"
    )


class TitleIndex(Base):
    """The index of a long submission's titles (see `portal.works.submissions.title_index`)."""

    __tablename__ = "works_title_index"

    submission_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_submission.id"), primary_key=True)
    hashes: Mapped[bytes] = mapped_column(sa.LargeBinary, comment="of title prefixes, 32 bits each, sorted")
    numbers: Mapped[bytes] = mapped_column(sa.LargeBinary, comment="32 bits each: the work with this hash")


class WorkKey(Base):
    """A match key shared by several members' submissions in a campaign, with a row per work."""

    __tablename__ = "works_key"

    key: Mapped[int] = mapped_column(
        sa.BigInteger,
        primary_key=True,
        autoincrement=False,
        comment="portal.works.matching.keys.pack_match_keys",
    )
    submission_id: Mapped[str] = mapped_column(
        Id, sa.ForeignKey("works_submission.id"), primary_key=True, index=True
    )
    number: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)

    __table_args__ = (
        sa.Index("ix_works_key_work", "submission_id", "number", "key"),
        {"sqlite_with_rowid": False},
    )


class SubmittedText(Base):
    """The search text and sort key of a submitted work. Rebuilt when the normalization rules change."""

    __tablename__ = "works_text"

    submission_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_submission.id"), primary_key=True)
    number: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)
    text: Mapped[str] = mapped_column(
        sa.Text, comment="reading, titles, code and identifiers: portal.core.normalization.build_search_text"
    )
    sorted_by: Mapped[bytes | None] = mapped_column(
        sa.LargeBinary, comment="UTF-8 prefix of the text column, which sorts in kana order"
    )

    __table_args__ = (sa.Index("ix_works_text_sorted_by", "submission_id", "sorted_by", "number"),)


class WorkBigram(Base):
    """The works in a member's latest submission that contain a bigram (see `search.bigram_index`)."""

    __tablename__ = "works_gram"

    gram: Mapped[str] = mapped_column(sa.String(4), primary_key=True, comment="a bigram, or one kanji")
    submission_id: Mapped[str] = mapped_column(
        Id, sa.ForeignKey("works_submission.id"), primary_key=True, index=True
    )
    numbers: Mapped[bytes] = mapped_column(
        sa.LargeBinary, comment="deflated; bit n, from the lowest, is set where work n has it"
    )

    # There are millions of short rows, so on SQLite store them in the primary key index.
    __table_args__ = ({"sqlite_with_rowid": False},)


class ClaimDecision(Base):
    """A member's answer or staff's ruling or question (null ``member_id``) on a claim. The latest applies."""

    __tablename__ = "works_claim"

    id: Mapped[str] = mapped_column(Id, primary_key=True, comment="UUIDv7")
    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"))
    key: Mapped[str] = mapped_column(sa.String(64), comment="the work's key, SHA-256, hexadecimal")
    member_id: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("member.id"))
    member_ids: Mapped[Any] = mapped_column(Json, comment="the members that listed it at the time, sorted")
    row_keys: Mapped[Any | None] = mapped_column(
        Json,
        comment=("fingerprint of each row (portal.works.claims.decisions.row_fingerprint); null in old rows"),
    )
    answer: Mapped[Any | None] = mapped_column(
        Json, comment="a member's portal.works.claim_rules.ClaimAnswer; null: jointly owned, with no details"
    )
    owner_ids: Mapped[Any | None] = mapped_column(
        Json, comment="the owners as decided by staff, sorted; null: all members that listed it"
    )
    reason: Mapped[str | None] = mapped_column(sa.Text, comment="staff's reason for the decision")
    decided_at: Mapped[datetime] = mapped_column(Instant)
    decided_by: Mapped[str | None] = mapped_column(Id, sa.ForeignKey("person.id"))
    is_indexed: Mapped[bool | None] = mapped_column(comment="true if in works_claim_key, else null")

    __table_args__ = (
        sa.Index("ix_works_claim_campaign_id_key", "campaign_id", "key"),
        sa.Index("ix_works_claim_member", "campaign_id", "member_id", "is_indexed"),
    )


class DecisionKey(Base):
    """An index of claim decisions by each key under which they apply."""

    __tablename__ = "works_claim_key"

    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), primary_key=True)
    key: Mapped[int] = mapped_column(
        sa.BigInteger,
        primary_key=True,
        autoincrement=False,
        comment="64-bit hash of the decision's key or of one of its row_keys",
    )
    decision_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("works_claim.id"), primary_key=True)

    __table_args__ = ({"sqlite_with_rowid": False},)


class OpenClaimCount(Base):
    """A campaign's number of unsettled claims. It applies only while its inputs have this digest."""

    __tablename__ = "works_claim_count"

    campaign_id: Mapped[str] = mapped_column(Id, sa.ForeignKey("campaign.id"), primary_key=True)
    inputs_digest: Mapped[str] = mapped_column(Digest, comment="see portal.works.claims.open_count")
    open_claims: Mapped[int] = mapped_column()


append_only(Submission.__table__)
append_only(SubmittedWork.__table__)
append_only(SubmittedKeys.__table__)
append_only(WorkKey.__table__)
append_only(ClaimDecision.__table__)
