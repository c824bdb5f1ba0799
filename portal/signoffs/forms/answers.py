"""Forms for answering, managing and countersigning a round, and labels for their choices."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from flask_babel import lazy_gettext as _l
from wtforms import (
    BooleanField,
    DateTimeLocalField,
    HiddenField,
    RadioField,
    SelectField,
    TextAreaField,
)
from wtforms.validators import InputRequired, Length, Optional

from portal.core.actor import step_up_binding
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.signoffs.models import CloseCode, Decision, RoundState, Visibility
from portal.signoffs.receipts.document import DisplayedDigests, build_signoff_binding
from portal.signoffs.receipts.labels import ANSWER_LABELS
from portal.web.forms import Form, StepUpForm, validate_year

DECISION_LABELS: Final[Mapping[Decision, tuple[LazyMessage, str]]] = {
    Decision.approve: (ANSWER_LABELS["approve"], "good"),
    Decision.approve_with_reservation: (ANSWER_LABELS["approve_with_reservation"], "wait"),
    Decision.abstain: (ANSWER_LABELS["abstain"], "plain"),
    Decision.decline: (ANSWER_LABELS["decline"], "bad"),
    Decision.withdraw: (ANSWER_LABELS["withdraw"], "plain"),
}
ROUND_STATE_LABELS: Final[Mapping[RoundState, tuple[LazyMessage, str]]] = {
    RoundState.open: (msg("open"), "info"),
    RoundState.carried: (msg("carried"), "good"),
    RoundState.lapsed: (msg("lapsed, quorum not reached"), "bad"),
    RoundState.cancelled: (msg("cancelled"), "plain"),
}
CLOSE_CODE_LABELS: Final[Mapping[CloseCode, LazyMessage]] = {
    CloseCode.superseded: msg("A newer revision of the letter was published."),
    CloseCode.abandoned: msg("The association has given the letter up."),
}
VISIBILITY_LABELS: Final[Mapping[Visibility, LazyMessage]] = {
    Visibility.nothing: msg("nothing"),
    Visibility.counts: msg("how many have approved"),
    Visibility.names: msg("who has approved and may be named publicly"),
}


class SignoffForm(StepUpForm):
    """A member's decision and consents. Hidden fields hold the digests of the displayed content."""

    permission = Permission.signoff_place

    revision = HiddenField()
    submission = HiddenField()
    consents = HiddenField()
    frame = HiddenField()
    key = HiddenField()
    decision = RadioField(
        _l("What does your company decide?"),
        choices=[
            (Decision.approve.value, _l("Approve")),
            (Decision.approve_with_reservation.value, _l("Approve, with a reservation about one part")),
            (Decision.abstain.value, _l("Abstain")),
            (Decision.decline.value, _l("Decline")),
        ],
        validate_choice=False,
    )
    text = BooleanField(_l("We approve the text."))
    mandate = BooleanField(_l("We give the mandate."))
    naming = RadioField(
        _l("How may your company be named?"),
        choices=[
            ("public", _l("Publicly: in the addressee’s edition and in the public one")),
            ("addressee", _l("To the addressee only; in the public edition it is only counted")),
            ("unnamed", _l("Not at all: it is only counted")),
        ],
        validate_choice=False,
    )
    listing = RadioField(
        _l("Where may your works be listed?"),
        choices=[
            ("public", _l("In both editions, where your company is named")),
            ("addressee", _l("In the addressee’s edition only")),
            ("withheld", _l("Nowhere")),
        ],
        validate_choice=False,
    )
    corrections = BooleanField(_l("We allow editorial corrections."))
    section = SelectField(_l("The reservation is about"), validate_choice=False)
    reservation = TextAreaField(
        _l("The reservation, in your words"), validators=[Optional(), Length(max=2_000)]
    )
    reason = TextAreaField(_l("Reason, if you decline"), validators=[Optional(), Length(max=2_000)])

    @property
    def shown(self) -> DisplayedDigests:
        """The digests of the displayed content."""
        return DisplayedDigests(
            self.revision.data or "",
            self.submission.data or None,
            self.consents.data or "",
            self.frame.data or "",
        )

    @property
    def about(self) -> str:
        """The step-up binding: the round and the displayed digests."""
        return build_signoff_binding(self.parts[0] or "", self.shown)

    def fill(self, content: Mapping[str, Any]) -> None:
        """Populate the form from a prepared answer (see `serialize_answer`)."""
        consents, objection = content["consents"] or {}, content["reservation"] or {}
        self.decision.data, self.reason.data = content["decision"], content["reason"]
        self.section.data, self.reservation.data = objection.get("section_id"), objection.get("text", "")
        for name in ("text", "mandate", "corrections"):
            self[name].data = bool(consents.get(name))
        self.naming.data, self.listing.data = consents.get("naming"), consents.get("listing")

    def answer(self) -> dict[str, Any]:
        """Return the keyword arguments for `submit_signoff` and `prepare_answer`."""
        return {
            "decision": self.decision.data or "",
            "shown": self.shown,
            "consents": self.given(),
            "reason": self.reason.data or "",
            "reservation": {"section_id": self.section.data or "", "text": self.reservation.data or ""},
        }

    def take_back(self) -> None:
        """Clear the consents, because they were given for content that has since changed."""
        self.text.data = self.mandate.data = self.corrections.data = False
        self.naming.data = self.listing.data = None

    def given(self) -> dict[str, Any]:
        """Return the consents as entered."""
        return {
            "text": self.text.data,
            "mandate": self.mandate.data,
            "naming": self.naming.data,
            "listing": self.listing.data,
            "corrections": bool(self.corrections.data),
        }


class WithdrawSignoffForm(StepUpForm):
    """Withdrawal of an answer. ``shown`` is the `WithdrawalEffect` that the page described."""

    permission = Permission.signoff_withdraw

    key = HiddenField()
    shown = HiddenField()
    reason = TextAreaField(_l("Reason (optional)"), validators=[Optional(), Length(max=2_000)])

    @property
    def about(self) -> str:
        """The step-up binding: the round and the displayed effect of withdrawing."""
        return step_up_binding(*self.parts, self.shown.data or "")


class LiftReservationForm(StepUpForm):
    """Confirmation that a member lifts its reservation."""

    permission = Permission.reservation_lift

    shown = HiddenField()

    @property
    def about(self) -> str:
        """The step-up binding: the reservation and the displayed answer to it."""
        return step_up_binding(*self.parts, self.shown.data or "")


class ReservationAnswerForm(Form):
    """Staff's answer to a reservation."""

    answer = TextAreaField(_l("Answer"), validators=[InputRequired(), Length(max=2_000)])


class CancelRoundForm(Form):
    """The reason for cancelling a round."""

    reason = TextAreaField(_l("Reason, for the members"), validators=[InputRequired(), Length(max=2_000)])


class ExtendDeadlineForm(Form):
    """A later deadline and the reason for it. ``shown`` is the deadline that was displayed."""

    deadline = DateTimeLocalField(
        _l("New deadline"),
        validators=[InputRequired(_l("Give a deadline.")), validate_year],
        format=["%Y-%m-%dT%H:%M", "%Y-%m-%dT%H:%M:%S"],
    )
    reason = TextAreaField(_l("Reason, for the members"), validators=[InputRequired(), Length(max=2_000)])
    shown = HiddenField()


class CountersignForm(StepUpForm):
    """An officer's countersignature."""

    permission = Permission.countersignature_place

    revision = HiddenField()
    frame = HiddenField()

    @property
    def about(self) -> str:
        """The step-up binding: the round and the displayed text and frame."""
        return step_up_binding(*self.parts, self.revision.data or "", self.frame.data or "")


class ReturnToDraftingForm(StepUpForm):
    """An officer's reason for returning the letter to drafting."""

    permission = Permission.countersignature_refuse

    reason = TextAreaField(
        _l("Why the letter goes back"), validators=[InputRequired(_l("Say why.")), Length(max=2_000)]
    )
