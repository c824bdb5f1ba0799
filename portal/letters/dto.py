"""The issued letters, their editions and their register entries, as services return them."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime

from portal.core.i18n.dates import lazy_date
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.letter.addressee import ShortNames
from portal.core.letter.record import Projection
from portal.core.letter.statements import is_statement
from portal.drafting.recipient_names import name_recipients
from portal.letters.models import IN_FORCE_STATES
from portal.letters.register.addenda import LetterAddenda
from portal.letters.register.withdrawals import WithdrawalSummary


@dataclass(frozen=True, kw_only=True)
class CopyView:
    """An archival copy of an edition: the file's digest and size (bytes), and its timestamp.

    ``revocation`` is True if it includes the revocation status of the seal's certificate. ``within`` is the
    size of the original letter at the start of the file.
    """

    number: int
    file_digest: str
    size: int
    stamped_at: datetime
    revocation: bool
    within: int

    @property
    def description(self) -> LazyMessage:
        """A description of the copy for the reader."""
        day = lazy_date(self.stamped_at.date())
        if self.revocation:
            return msg(
                "This is an archival copy of the issued letter with long-term validation data, "
                "time-stamped on %(day)s.",
                day=day,
            )
        return msg(
            "This is an archival copy of the issued letter, time-stamped again on %(day)s. It does not "
            "include the revocation status of the seal certificate.",
            day=day,
        )


@dataclass(frozen=True, kw_only=True)
class EditionView:
    """A registered original: the sealed PDF's digest and size (bytes), and the edition's projection."""

    edition: str
    file_digest: str
    size: int
    projection_digest: str
    schedule_digest: str
    projection: Projection
    copy: CopyView | None = None
    """The latest archival copy."""


@dataclass(frozen=True, kw_only=True)
class IssueView:
    """An issued letter as staff and members see it. Times are UTC; ``editions`` is empty until sealed."""

    id: str
    letter_id: str
    campaign_id: str
    round_id: str
    reference: str
    state: str
    reserved_at: datetime
    sealed_at: datetime | None
    published_at: datetime | None
    end_reason: str | None
    editions: tuple[EditionView, ...]
    successor: str | None = None
    """The reference of the letter that superseded this one."""
    ended_at: datetime | None = None
    has_original_ended: bool = False
    """Whether this is a supplement to a letter that was withdrawn or superseded."""
    recipient_group: int = 0
    """0, unless the letter is to a former recipient of its case (`CampaignView.get_recipient_group`)."""
    short_names: ShortNames = field(default_factory=dict)

    @property
    def recipient_names(self) -> dict[str, str]:
        """All the recipients as one phrase, by language. Empty for a statement, and until it is sealed."""
        if not self.editions:
            return {}
        return name_recipients(self.editions[0].projection["addressee"], self.short_names)

    @property
    def is_in_force(self) -> bool:
        """Whether the letter is sealed, and neither it nor the letter that it supplements has ended."""
        return self.state in IN_FORCE_STATES and not self.has_original_ended

    @property
    def is_statement(self) -> bool:
        """Whether this is a sealed statement, which has no recipient and only the public edition."""
        return bool(self.editions) and is_statement(self.editions[0].projection["addressee"])

    @property
    def editions_differ(self) -> bool:
        """Whether the recipient edition discloses more than the public one. True if either is not loaded."""
        if len(self.editions) < 2:
            return not self.is_statement
        if "edition_salt" in self.editions[0].projection:  # Their salts always differ.
            return any(view.projection.get("confidential") for view in self.editions)
        first, second = ({**view.projection, "edition": None} for view in self.editions)
        return first != second

    @property
    def supplements(self) -> str | None:
        """For a sealed supplement, the reference of the letter that it supplements."""
        original = self.editions[0].projection.get("supplements") if self.editions else None
        return original["reference"] if original else None


@dataclass(frozen=True)
class IssueReference:
    """An issue's reference and state, for lists that span campaigns."""

    issue_id: str
    letter_id: str
    reference: str
    state: str


@dataclass(frozen=True, kw_only=True)
class RegisterEntry[P: Projection | None = Projection]:
    """The register data for a file: the letter and edition it belongs to, and the letter's state."""

    issue_id: str
    reference: str
    edition: str
    state: str
    end_reason: str | None
    projection: P
    date: str
    is_published: bool
    withdrawn: WithdrawalSummary
    copy: CopyView | None = None
    """The archival copy that the file is, or None for the original."""
    successor: str | None = None
    """The reference of the letter that superseded this one."""
    addenda: LetterAddenda = field(default_factory=LetterAddenda)


@dataclass(frozen=True, kw_only=True)
class PublicLetter:
    """A published letter in a list. Texts are keyed by language."""

    reference: str
    date: str
    subject: Mapping[str, str]
    addressee_names: Mapping[str, str]
    """The main recipient's field, which the API returns. Pages show ``recipient_names``."""
    recipient_names: Mapping[str, str]
    association_names: Mapping[str, str]
    total: int
    state: str
    supplements: str | None = None


@dataclass(frozen=True)
class PublicLetterPage:
    """The data for a letter's public page: the public projection, and the issue with only that edition."""

    projection: Projection
    issue: IssueView
    withdrawn: WithdrawalSummary
    addenda: LetterAddenda
    embargo: datetime | None = None
    """The scheduled publication time. Staff can preview the page before then."""

    @property
    def edition(self) -> EditionView:
        """The public edition."""
        return next(edition for edition in self.issue.editions if edition.edition == "public")
