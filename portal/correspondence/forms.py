"""Forms for correspondence, escalation and publication."""

from __future__ import annotations

from typing import Any

from flask_babel import lazy_gettext as _l
from flask_wtf.file import FileField, MultipleFileField
from wtforms import (
    DateField,
    DateTimeLocalField,
    Field,
    HiddenField,
    RadioField,
    SelectField,
    StringField,
    TextAreaField,
)
from wtforms.validators import InputRequired, Length, Optional

from portal.core.permissions import Permission
from portal.correspondence.demand_status import Assessment, Demand
from portal.correspondence.models import DeliveryChannel, MemberAccess
from portal.web.forms import Form, StepUpForm, validate_year

CHANNEL_LABELS: dict[str, Any] = {
    DeliveryChannel.email: _l("E-mail"),
    DeliveryChannel.courier: _l("Courier"),
    DeliveryChannel.registered_post: _l("Registered post"),
    DeliveryChannel.web_form: _l("Web form of the addressee"),
    DeliveryChannel.agent: _l("Service on an agent"),
}
ASSESSMENT_LABELS: dict[str, Any] = {
    Assessment.met: _l("Met"),
    Assessment.partly: _l("Met in part"),
    Assessment.refused: _l("Refused"),
    Assessment.unanswered: _l("Not answered"),
}


class DeliveryForm(Form):
    """Prepare a delivery."""

    channel = SelectField(_l("How it is delivered"), choices=list(CHANNEL_LABELS.items()))
    to_text = TextAreaField(_l("To whom and where"), [InputRequired(), Length(max=2_000)])
    note = TextAreaField(_l("Note for the staff"), [Optional(), Length(max=8_000)])


class DispatchForm(Form):
    """Record that a delivery was sent."""

    at = DateTimeLocalField(_l("When it left"), [InputRequired(), validate_year])
    tracking = StringField(_l("Tracking number"), [Optional(), Length(max=200)])
    slip = FileField(_l("Proof of dispatch (posting slip, sent mail, screenshot)"))


class ConfirmDeliveryForm(Form):
    """Record that a delivery arrived."""

    at = DateTimeLocalField(_l("When it arrived"), [InputRequired(), validate_year], id="confirm-at")
    proof = FileField(_l("Proof of arrival (receipt, return mail, screenshot)"))


class FailDeliveryForm(Form):
    """Record that a delivery failed."""

    at = DateTimeLocalField(_l("When this was known"), [InputRequired(), validate_year], id="fail-at")
    note = TextAreaField(_l("Why it did not arrive"), [InputRequired(), Length(max=8_000)])


class ResponseForm(Form):
    """Record a response. `build_response_form` adds a field for each demand."""

    received_at = DateTimeLocalField(_l("When it was received"), [InputRequired(), validate_year])
    from_text = StringField(_l("Who answers"), [InputRequired(), Length(max=500)])
    summary = TextAreaField(_l("What it says, in short"), [InputRequired(), Length(max=8_000)])
    file = FileField(_l("The response as received"))

    numbers: tuple[int, ...] = ()

    def demand_field(self, number: int) -> Field:
        """Return the assessment field for the demand with this number."""
        return self[f"demand_{number}"]

    def assessed(self) -> dict[int, Assessment]:
        """Return the selected assessments by demand number."""
        return {number: Assessment(self.demand_field(number).data) for number in self.numbers}


def build_response_form(demands: tuple[Demand, ...]) -> ResponseForm:
    """Build a response form with a required assessment field, with no default, for each demand."""
    fields: dict[str, Any] = {
        f"demand_{demand.number}": RadioField(
            _l("Demand %(n)s", n=demand.number), [InputRequired()], choices=list(ASSESSMENT_LABELS.items())
        )
        for demand in demands
    }
    fields["numbers"] = tuple(demand.number for demand in demands)
    form: ResponseForm = type("AssessedResponseForm", (ResponseForm,), fields)()
    return form


class InquiryForm(Form):
    """Submit a member's inquiry."""

    text = TextAreaField(
        _l("What you observed, and how it affects your company"), [InputRequired(), Length(max=8_000)]
    )
    url = StringField(_l("Related web address"), [Optional(), Length(max=2_000)])
    exhibits = MultipleFileField(_l("Exhibits"))


class InquiryAnswerForm(Form):
    """Answer a member's inquiry."""

    answer = TextAreaField(_l("The answer"), [InputRequired(), Length(max=8_000)])


class MemberAccessForm(Form):
    """Choose how much of the correspondence members may see."""

    sight = RadioField(
        _l("Members see"),
        choices=[
            (MemberAccess.standing.value, _l("only how each demand stands")),
            (MemberAccess.summaries.value, _l("also the deliveries, and the summaries of responses")),
            (MemberAccess.files.value, _l("also the files")),
        ],
    )


class FollowUpForm(Form):
    """Start a follow-up letter with a new deadline."""

    deadline = DateField(_l("New deadline for what is not met"), [InputRequired(), validate_year])


class MandateForm(StepUpForm):
    """Give or revoke the mandate to negotiate."""

    permission = Permission.mandate_give


class OpinionForm(Form):
    """Record counsel's opinion on the set of members that was displayed."""

    circle = HiddenField()
    decision = RadioField(
        _l("Under competition law"),
        [InputRequired()],
        choices=[
            ("cleared", _l("these members may negotiate together")),
            ("refused", _l("these members may not negotiate together")),
        ],
    )
    reason = TextAreaField(_l("Reason"), [InputRequired(), Length(max=8_000)])


class EmbargoForm(Form):
    """Schedule a letter's publication."""

    until = DateTimeLocalField(_l("Publish at"), [InputRequired(), validate_year])


class NoticeForm(StepUpForm):
    """Add a correction or withdrawal notice to the register."""

    permission = Permission.letter_withdraw
    kind = RadioField(
        _l("Kind of entry"),
        [InputRequired()],
        choices=[
            ("withdrawal", _l("Members have withdrawn")),
            ("correction", _l("Something is to be corrected")),
        ],
    )
    text_ja = TextAreaField(_l("Its words in Japanese"), [Optional(), Length(max=2_000)])
    text_en = TextAreaField(_l("Its words in English"), [Optional(), Length(max=2_000)])


class NameRemovalForm(StepUpForm):
    """Remove a company's name from the public page."""

    permission = Permission.name_withdraw
