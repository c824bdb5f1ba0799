"""Immutable views of rounds and sign-offs for use by other packages. Times are UTC."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import cached_property
from typing import Any, Final

from portal.core.assurance import Assurance
from portal.core.digest import digest_of
from portal.core.i18n.messages import LazyMessage
from portal.core.letter.addressee import ShortNames
from portal.core.letter.frame import Frame
from portal.core.letter.record import Mandate, PrintedSignature
from portal.document.document import Document
from portal.drafting.recipient_names import name_recipients
from portal.signoffs.consents import Consents, Naming, covers_recipient
from portal.signoffs.corrections.amendment_rules import AmendmentView
from portal.signoffs.models import (
    APPROVALS,
    SUPPORTER_KIND,
    CloseCode,
    CountersigningState,
    Decision,
    ReminderStage,
    ReservationState,
    RoundState,
    Visibility,
)
from portal.signoffs.quorum.evaluation import Tally, Verdict, VoteChoice
from portal.signoffs.quorum.rules import NO_MINIMUM
from portal.signoffs.receipts.schema import Printed, Provenance, Receipt, SignoffDocument, SignoffRef


@dataclass(frozen=True, kw_only=True)
class RollLine:
    """A member on the frozen roll. ``works`` is the size of its submission at opening, or 0 if none."""

    member_id: str
    kind: str
    names: Mapping[str, str]
    language: str
    reading: str
    category: str
    country: str
    weight: int
    submission_id: str | None
    submission_digest: str | None
    works: int
    added_at: datetime | None = None
    """When staff added the member, or None if it was on the roll from the start."""
    legal_name: str = ""
    location: str = ""
    """A supporter's country or location, as it typed it."""

    @property
    def is_supporter(self) -> bool:
        return self.kind == SUPPORTER_KIND


@dataclass(frozen=True, kw_only=True)
class ReservationView:
    """A member's reservation about one section, with staff's answer and its state."""

    id: str
    section_id: str
    text: str
    state: ReservationState
    answer: str | None
    answered_at: datetime | None
    lifted_at: datetime | None

    @property
    def digest(self) -> str:
        """The digest of the reservation and its answer, as displayed before the member lifts it."""
        return digest_of({"id": self.id, "text": self.text, "answer": self.answer})


_VOTE_CHOICES: Final = {
    Decision.approve: VoteChoice.approve,
    Decision.abstain: VoteChoice.abstain,
    Decision.decline: VoteChoice.decline,
}


def get_vote_choice(decision: Decision | None, reservation: ReservationState | None) -> VoteChoice | None:
    """Return the vote for a decision and its reservation's state, or None for a withdrawal or no answer."""
    if decision is Decision.approve_with_reservation:
        return VoteChoice.approve if reservation is ReservationState.lifted else VoteChoice.reserve
    return None if decision is None else _VOTE_CHOICES.get(decision)


@dataclass(frozen=True, kw_only=True)
class SignoffView:
    """A member's answer or withdrawal. Only approvals have ``consents``; ``act`` is the full evidence."""

    id: str
    round_id: str
    member_id: str
    sequence: int
    decision: Decision
    consents: Consents | None
    reservation: ReservationView | None
    submission_id: str | None
    submission_digest: str | None
    works: int
    digest: str
    at: datetime
    act: SignoffDocument
    confirmed_name: str = ""
    """The corrected name that the signer confirmed later. Only `apply_signer_names` sets it."""

    @property
    def evidence_digest(self) -> str:
        """Identifies the act of answering. A copy that is carried into a supplement has the same one."""
        return digest_of(self.act["evidence"])

    @property
    def text(self) -> str:
        """The digest of the text that was displayed."""
        return self.act["shown"]["revision"]

    @property
    def frame_digest(self) -> str:
        """The digest of the frame that was displayed."""
        return self.act["shown"]["frame"]

    @property
    def vote_choice(self) -> VoteChoice | None:
        """The vote that this sign-off represents, or None for a withdrawal."""
        return get_vote_choice(self.decision, self.reservation.state if self.reservation else None)

    @property
    def recorded(self) -> Provenance | None:
        """Details of how staff recorded an offline answer, or None if the member answered directly."""
        return self.act.get("recorded")

    @property
    def voided(self) -> SignoffRef | None:
        """The ``id`` and ``digest`` of the approval that staff voided with this sign-off, if any."""
        return self.act.get("voided")

    @property
    def answered_by(self) -> str:
        """The name of the person who answered, also if staff recorded the answer."""
        person = self.recorded["said_by"] if self.recorded else self.act["evidence"]["person"]
        return self.confirmed_name or str(person["name"])

    @property
    def answered_at(self) -> datetime:
        """When the member answered, which for an offline answer is before staff recorded it."""
        return datetime.fromisoformat(self.recorded["said_at"]) if self.recorded else self.at

    @property
    def printed_entry(self) -> Printed:
        """The ``signer`` or ``logo`` that was displayed for printing (`portal.signoffs.answers.entry`)."""
        is_unnamed = self.consents is not None and self.consents.naming is Naming.unnamed
        return {} if is_unnamed else self.act.get("printed") or {}

    @property
    def is_after_numbering(self) -> bool:
        """Whether this is a withdrawal from a numbered letter, which affects only the register."""
        return bool(self.act.get("after_number"))

    @property
    def is_supporter(self) -> bool:
        return bool(self.act.get("supporter"))

    @property
    def approves(self) -> bool:
        return self.decision in APPROVALS

    @property
    def is_public(self) -> bool:
        """Whether other members may see this approval before the letter is issued.

        This requires consent to be named publicly. A member that is named only to the addressee has not
        agreed to reveal its name to competitors.
        """
        return self.approves and self.consents is not None and self.consents.naming is Naming.public


@dataclass(frozen=True, kw_only=True)
class CountersignatureView:
    """An officer's countersignature, with the name, title and any stored signature as printed."""

    id: str
    person_id: str
    names: Mapping[str, str]
    title: Mapping[str, str]
    at: datetime
    digest: str
    signature: PrintedSignature | None = None


@dataclass(frozen=True, kw_only=True)
class CountersigningView:
    """The countersigning state of a carried round."""

    state: CountersigningState
    quorum_lost: bool
    reason: str | None
    needed: int
    signatures: tuple[CountersignatureView, ...]
    void_reference: str | None = None
    """The letter's number, if staff cancelled it before it was sealed. ``reason`` is then staff's."""


@dataclass(frozen=True, kw_only=True)
class RoundView:
    """A voting round.

    ``revision_*`` and ``subject`` describe the current text. ``opened_revision_id`` is the revision that the
    round opened with, and ``amendments`` holds the editorial corrections since, oldest first. ``frame`` is
    the cover data, as corrected (see `portal.signoffs.rounds.frame`). If ``superseded``, a newer revision
    exists and the round can only be cancelled.
    """

    id: str
    letter_id: str
    campaign_id: str
    number: int
    revision_id: str
    revision_number: int
    revision_digest: str
    opened_revision_id: str
    amendments: tuple[AmendmentView, ...]
    subject: Mapping[str, str]
    rule: Mapping[str, Any]
    rule_sentence: LazyMessage
    rule_digest: str
    consent_texts: Mapping[str, Any]
    consent_digest: str
    roll_digest: str
    frame: Frame
    frame_digest: str
    visibility: Visibility
    officers_needed: int
    deadline: datetime
    state: RoundState
    opened_at: datetime
    closed_at: datetime | None
    close_reason: str | None
    close_code: CloseCode | None
    frozen_at: datetime | None
    superseded: bool
    countersigning: CountersigningView | None
    decision_due: datetime | None = None
    """Until when staff can extend a missed deadline. None if the round lapses at its deadline."""
    is_paused: bool = False
    """Whether the round missed its deadline, and stays open only for staff to extend or end it."""
    reopenings: int = 0
    """How often it was reopened after being carried. ``closed_at`` is of the closing since, if any."""
    short_names: ShortNames = field(default_factory=dict)

    @property
    def recipient_names(self) -> dict[str, str]:
        """All the recipients as one phrase, by language. Empty for a statement."""
        return name_recipients(self.frame["addressee"], self.short_names)

    @property
    def is_standard(self) -> bool:
        """Whether it was opened at Standard assurance."""
        return self.frame.get("assurance") == Assurance.standard

    @property
    def allows_recipient_correction(self) -> bool:
        """Whether the round's consent to corrections covers the recipient's details."""
        return covers_recipient(self.consent_texts)

    @property
    def can_reopen(self) -> bool:
        """Whether it is approved at Standard assurance, and nobody has countersigned it or sent it back.

        A round that cannot pause at its deadline was opened on the understanding that closing is final.
        """
        return (
            self.state is RoundState.carried
            and self.decision_due is not None
            and self.is_standard
            and self.accepts_names
        )

    @property
    def chosen_rule(self) -> Mapping[str, Any]:
        """The rule as staff chose it, before `require_members` added the joint issuers."""
        return (
            {**self.rule, "condition": self.rule["condition"]["of"][0]}
            if "issuers" in self.frame
            else self.rule
        )

    @property
    def has_minimum(self) -> bool:
        """Whether the rule requires any signature. If not, reaching the quorum is not worth reporting."""
        return bool(self.rule["condition"] != NO_MINIMUM)

    @property
    def collects_late_signatures(self) -> bool:
        """Whether this round gathers late signatures, which an officer can add to the letter at any time.

        A supplement that was opened with a quorum is closed, issued and published like any other letter.
        """
        return "supplements" in self.frame and not self.has_minimum

    @property
    def was_returned(self) -> bool:
        """Whether the carried letter was returned to drafting, by an officer or by loss of quorum."""
        return self.countersigning is not None and self.countersigning.state is CountersigningState.refused

    @property
    def leads_to_letter(self) -> bool:
        """Whether this round has produced a letter or still can."""
        over = self.state in {RoundState.lapsed, RoundState.cancelled} or self.superseded or self.was_returned
        return self.frozen_at is not None or not over

    def accepts_answers(self, at: datetime) -> bool:
        """Return True if the round accepts answers at this time."""
        return (
            self.state is RoundState.open and at < self.deadline and not (self.superseded or self.is_paused)
        )

    def is_deadline_near(self, at: datetime) -> bool:
        """Return True if the round accepts answers, but for at most another hour."""
        return self.accepts_answers(at) and self.deadline - at <= timedelta(hours=1)

    @property
    def can_resolve_reservations(self) -> bool:
        """Whether reservations can still be answered and lifted, which ends when an officer signs."""
        process = self.countersigning
        is_countersigning = process is not None and (process.state != "open" or bool(process.signatures))
        return (
            self.state in {RoundState.open, RoundState.carried}
            and not is_countersigning
            and not self.superseded
        )

    @property
    def accepts_names(self) -> bool:
        """Whether a corrected company name can still be confirmed. A countersignature fixes the names."""
        return self.leads_to_letter and not (self.countersigning and self.countersigning.signatures)

    def counted_at(self, now: datetime) -> datetime:
        """Return the time to tally at: the closing time of a lapsed or cancelled round, otherwise *now*."""
        is_over = self.state in {RoundState.lapsed, RoundState.cancelled}
        return self.closed_at if is_over and self.closed_at is not None else now

    def displayed_at(self, now: datetime) -> datetime:
        """Return the time to tally at for display only: in an open round, after every objection period.

        Approvals that will count unless their members object are then included.
        """
        if self.state is not RoundState.open:
            return self.counted_at(now)
        return max((now, *(amendment.object_until for amendment in self.amendments)))


@dataclass(frozen=True)
class DeadlineExtension:
    """A change from the old deadline, ``earlier``, to the new one, ``later``. Members can read ``reason``."""

    earlier: datetime
    later: datetime
    reason: str
    at: datetime


@dataclass(frozen=True)
class ReminderView:
    """The ``number``-th reminder to a member, with its progress then and the number of recipients.

    ``by`` is the sender's name, or None for a scheduled reminder.
    """

    number: int
    stage: ReminderStage
    people: int
    at: datetime
    by: str | None


@dataclass(frozen=True)
class ReceiptView:
    """The receipt for a sign-off: its JSON document, which ``write`` builds, and the logged digest."""

    signoff: SignoffView
    write: Callable[[], Receipt] = field(compare=False, repr=False)

    @cached_property
    def document(self) -> Receipt:
        """The receipt's JSON, built lazily to avoid hashing the coalition data while locks are held."""
        return self.write()

    @property
    def digest(self) -> str:
        return self.signoff.digest


@dataclass(frozen=True, kw_only=True)
class IssuanceSnapshot:
    """Everything needed to issue a letter, recounted in the issuing transaction.

    ``signoffs`` holds the valid approvals in member id order. ``mandate`` has ``text`` (by language) and
    ``digest``. ``frame`` is the cover data that everyone signed.
    """

    round_id: str
    letter_id: str
    campaign_id: str
    revision_id: str
    revision_number: int
    revision_digest: str
    document: Document
    rule: Mapping[str, Any]
    rule_sentence: LazyMessage
    verdict: Verdict
    roll: tuple[RollLine, ...]
    signoffs: tuple[SignoffView, ...]
    countersignatures: tuple[CountersignatureView, ...]
    mandate: Mandate
    frame: Frame
    frame_digest: str
    opened_by: str | None = None
    """The id of the person who opened the round."""

    @property
    def tally(self) -> Tally:
        return self.verdict.tally
