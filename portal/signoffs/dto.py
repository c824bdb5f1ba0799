"""What other rooms get to see of rounds and sign-offs: frozen values, never rows. Times are UTC."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property
from typing import Any, Final

from portal.core.digest import digest_of
from portal.core.i18n.messages import LazyMessage
from portal.drafting.text.document import Document
from portal.signoffs.amendment_rules import AmendmentView
from portal.signoffs.consents import Consents, Naming
from portal.signoffs.models import (
    CloseCode,
    CountersigningState,
    Decision,
    ReminderStage,
    ReservationState,
    RoundState,
    Visibility,
)
from portal.signoffs.quorum.evaluation import Tally, Verdict, VoteChoice


@dataclass(frozen=True)
class RollLine:
    """One line of the frozen roll. ``works`` is the number in the submission of then (0: none)."""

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


@dataclass(frozen=True)
class ReservationView:
    """An objection to one section, its answer, and how it stands."""

    id: str
    section_id: str
    text: str
    state: ReservationState
    answer: str | None
    answered_at: datetime | None
    lifted_at: datetime | None

    @property
    def digest(self) -> str:
        """Of the objection and its answer: what a member sees before it lifts the reservation."""
        return digest_of({"id": self.id, "text": self.text, "answer": self.answer})


_VOICES: Final = {
    Decision.approve: VoteChoice.approve,
    Decision.abstain: VoteChoice.abstain,
    Decision.decline: VoteChoice.decline,
}


@dataclass(frozen=True)
class SignoffView:
    """One act of a member. ``consents`` only with an approval; ``act`` is the whole evidence."""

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
    act: Mapping[str, Any]

    @property
    def text(self) -> str:
        """The digest of the text that was on the screen."""
        return str(self.act["shown"]["revision"])

    @property
    def voice(self) -> VoteChoice | None:
        """How it counts; None for a withdrawal."""
        if self.decision is Decision.approve_with_reservation:
            lifted = self.reservation is not None and self.reservation.state is ReservationState.lifted
            return VoteChoice.approve if lifted else VoteChoice.reserve
        return _VOICES.get(self.decision)

    @property
    def recorded(self) -> Mapping[str, Any] | None:
        """How staff recorded it for the member (`portal.signoffs.offline.service`); None: the member's own act."""
        return self.act.get("recorded")

    @property
    def after_number(self) -> bool:
        """A withdrawal from a letter that had its number: the count stays, and the register says it."""
        return bool(self.act.get("after_number"))

    @property
    def approves(self) -> bool:
        return self.decision in {Decision.approve, Decision.approve_with_reservation}

    @property
    def is_public(self) -> bool:
        """Whether other members may read whose approval it is, before the letter is issued.

        Only of a company that may be named publicly. One that is named to the addressee alone is left out
        too: it trusted the association and the addressee with its name, and its competitors are neither.
        """
        return self.approves and self.consents is not None and self.consents.naming is Naming.public


@dataclass(frozen=True)
class CountersignatureView:
    """One officer's countersignature, name and title as printed."""

    id: str
    person_id: str
    names: Mapping[str, str]
    title: Mapping[str, str]
    at: datetime
    digest: str


@dataclass(frozen=True)
class CountersigningView:
    """The officers' part of a carried round."""

    state: CountersigningState
    quorum_lost: bool
    reason: str | None
    needed: int
    signatures: tuple[CountersignatureView, ...]


@dataclass(frozen=True)
class RoundView:
    """A round. ``superseded``: a newer revision is out, so the round can only be cancelled.

    ``revision_*`` and ``subject`` are of the text as it is voted on now: with ``opened_revision_id`` the
    round opened, ``amendments`` (oldest first) are the editorial corrections since.

    ``frame`` is what is printed around the text (`portal.signoffs.rounds.frame`), as frozen when it opened.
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
    frame: Mapping[str, Any]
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

    @property
    def sent_back(self) -> bool:
        """Whether it was carried and went back to drafting: by an officer, or because the quorum broke."""
        return self.countersigning is not None and self.countersigning.state is CountersigningState.refused

    @property
    def leads_to_letter(self) -> bool:
        """Whether a letter may still come of this vote, or has."""
        over = self.state in {RoundState.lapsed, RoundState.cancelled} or self.superseded or self.sent_back
        return self.frozen_at is not None or not over

    def takes_acts(self, at: datetime) -> bool:
        """Whether a member may sign at this time."""
        return self.state is RoundState.open and at < self.deadline and not self.superseded

    @property
    def settles(self) -> bool:
        """Whether a reservation can still be answered and lifted: until an officer signs the letter."""
        part = self.countersigning
        begun = part is not None and (part.state != "open" or bool(part.signatures))
        return self.state in {RoundState.open, RoundState.carried} and not begun and not self.superseded

    def counted_at(self, now: datetime) -> datetime:
        """For which time the vote is counted: what lapsed or was cancelled, as it stood when it ended."""
        over = self.state in {RoundState.lapsed, RoundState.cancelled}
        return self.closed_at if over and self.closed_at is not None else now


@dataclass(frozen=True)
class Extension:
    """That a round's deadline was moved, at ``at``, for a reason that the members read."""

    earlier: datetime
    later: datetime
    reason: str
    at: datetime


@dataclass(frozen=True)
class ReminderView:
    """That a member was reminded: the *number*-th time, how far it was, how many people were written to.

    ``by`` is who did it; None: the portal, by its schedule.
    """

    number: int
    stage: ReminderStage
    people: int
    at: datetime
    by: str | None


@dataclass(frozen=True)
class ReceiptView:
    """What a member gets for its act: the receipt's JSON, and the act's digest as logged."""

    signoff: SignoffView
    write: Callable[[], Mapping[str, Any]] = field(compare=False, repr=False)

    @cached_property
    def document(self) -> Mapping[str, Any]:
        """Written when it is asked for, not under the locks of the act: it digests a part of every member."""
        return self.write()

    @property
    def digest(self) -> str:
        return self.signoff.digest


@dataclass(frozen=True)
class Frozen:
    """Everything a letter is issued from, counted again in the issuing transaction.

    ``signoffs`` are the approvals that count, in the order of the roll's member ids; ``mandate`` has
    ``text`` (by language) and ``digest``; ``frame`` is what everybody signed around the text.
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
    mandate: Mapping[str, Any]
    frame: Mapping[str, Any]
    frame_digest: str

    @property
    def tally(self) -> Tally:
        return self.verdict.tally
