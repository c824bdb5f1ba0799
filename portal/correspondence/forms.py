"""Forms for correspondence, escalation and publication."""

from typing import Any

from flask_babel import lazy_gettext as _l
from flask_wtf.file import FileField, MultipleFileField
from wtforms import (
    BooleanField,
    DateField,
    DateTimeLocalField,
    Field,
    HiddenField,
    RadioField,
    SelectField,
    SelectMultipleField,
    StringField,
    TextAreaField,
)
from wtforms.validators import DataRequired, InputRequired, Length, Optional
from wtforms.widgets import CheckboxInput

from portal.core.permissions import Permission
from portal.correspondence import labels
from portal.correspondence.demand_status import Assessment, Demand
from portal.correspondence.models import MemberAccess
from portal.web.forms import Form, StepUpForm, validate_year

_EMAIL_LIST_ATTRS = {"inputmode": "email", "autocapitalize": "off", "spellcheck": "false"}
_TIME_FORMATS = ["%Y-%m-%dT%H:%M", "%Y-%m-%dT%H:%M:%S", "%Y-%m-%d %H:%M", "%Y-%m-%d %H:%M:%S"]
"""WTForms' own formats, reordered so that a prefilled time is shown without seconds."""
CHANNEL_LABELS: dict[str, Any] = {key: _l(label.msgid) for key, label in labels.CHANNEL_LABELS.items()}
ASSESSMENT_LABELS: dict[str, Any] = {key: _l(label.msgid) for key, label in labels.ASSESSMENT_LABELS.items()}


class LetterEmailForm(Form):
    """Email a letter to its recipient."""

    to = StringField(_l("To"), [Length(max=4_000)], render_kw=_EMAIL_LIST_ATTRS)
    cc = StringField(_l("Cc (optional)"), [Length(max=4_000)], render_kw=_EMAIL_LIST_ATTRS)
    subject = StringField(_l("Subject"), [InputRequired()])
    note = TextAreaField(_l("Cover note"))
    copy_note = TextAreaField(_l("Note for copies"))
    exhibits = SelectMultipleField(
        _l("Also attach"), coerce=int, validate_choice=False, option_widget=CheckboxInput()
    )
    new_readers = SelectMultipleField(
        _l("Send the recipient edition to"), validate_choice=False, option_widget=CheckboxInput()
    )
    accept_withheld = BooleanField(_l("Send the sealed PDF anyway"))
    again = BooleanField(_l("Send again"))
    seen = HiddenField()
    """The `portal.correspondence.email_draft.EmailDraft.version` that the page showed."""
    default_note = HiddenField()
    """The cover note that the page offered, from which the user's edits can be told."""
    default_copy_note = HiddenField()
    offered = HiddenField()
    """The numbers of the exhibits that the page offered, separated by spaces."""


class DispatchForm(Form):
    """Record that a prepared delivery was sent."""

    at = DateTimeLocalField(_l("Dispatch date"), [InputRequired(), validate_year], format=_TIME_FORMATS)
    tracking = StringField(_l("Tracking number"), [Optional(), Length(max=200)])
    slip = FileField(_l("Proof of dispatch (postal receipt, sent email or screenshot)"))


class DeliveryForm(DispatchForm):
    """Record that staff sent a letter themselves."""

    channel = SelectField(_l("Delivery method"), choices=list(CHANNEL_LABELS.items()))
    to_text = TextAreaField(_l("Destination"), [InputRequired(), Length(max=2_000)])
    note = TextAreaField(_l("Staff note"), [Optional(), Length(max=8_000)])


class ConfirmDeliveryForm(Form):
    """Record that a delivery arrived."""

    at = DateTimeLocalField(_l("Delivery date"), [InputRequired(), validate_year], id="confirm-at")
    proof = FileField(_l("Proof of delivery (signed receipt, reply email or screenshot)"))


class FailDeliveryForm(Form):
    """Record that a delivery failed."""

    at = DateTimeLocalField(
        _l("Date the failure was discovered"), [InputRequired(), validate_year], id="fail-at"
    )
    note = TextAreaField(_l("Reason for failure"), [InputRequired(), Length(max=8_000)])


class ResponseForm(Form):
    """Record a response. `build_response_form` adds a field for each demand."""

    received_at = DateTimeLocalField(_l("Time received"), [InputRequired(), validate_year])
    from_text = StringField(_l("Response from"), [InputRequired(), Length(max=500)])
    summary = TextAreaField(_l("Short summary"), [InputRequired(), Length(max=8_000)])
    file = FileField(_l("Copy of the response"))
    file_name = StringField(_l("File name"), [Length(max=200)])

    numbers: tuple[int, ...] = ()

    def demand_field(self, number: int) -> Field:
        """Return the assessment field for the demand with this number."""
        return self[f"demand_{number}"]

    def get_assessments(self) -> dict[int, Assessment]:
        """Return the selected assessments by demand number."""
        outcomes = {number: self.demand_field(number).data for number in self.numbers}
        return {number: Assessment(outcome) for number, outcome in outcomes.items() if outcome}


def build_response_form(demands: tuple[Demand, ...], **defaults: Any) -> ResponseForm:
    """Build a response form with an optional assessment field for each demand."""
    choices = [("", _l("No outcome")), *ASSESSMENT_LABELS.items()]
    fields: dict[str, Any] = {
        f"demand_{demand.number}": RadioField(
            _l("Demand %(n)s", n=demand.number), choices=choices, default=""
        )
        for demand in demands
    }
    fields["numbers"] = tuple(demand.number for demand in demands)
    form: ResponseForm = type("AssessedResponseForm", (ResponseForm,), fields)(data=defaults)
    return form


class ResponseSharingForm(Form):
    """Share a response with members."""

    is_file_shared = BooleanField(_l("Share this file with members"))


class NoteForm(Form):
    """Add a note to the chronology."""

    at = DateTimeLocalField(_l("Date and time"), [InputRequired(), validate_year], format=_TIME_FORMATS)
    text = TextAreaField(_l("What happened"), [InputRequired(), Length(max=8_000)])
    file = FileField(_l("File (optional)"))


class VoidEntryForm(Form):
    """Void a mistaken delivery, response or note."""

    reason = TextAreaField(_l("Reason"), [InputRequired(), Length(max=8_000)])


class InquiryForm(Form):
    """Submit a member's inquiry."""

    text = TextAreaField(
        _l("What you observed and how it affects your company"), [InputRequired(), Length(max=8_000)]
    )
    url = StringField(_l("Related URL"), [Optional(), Length(max=2_000)])
    exhibits = MultipleFileField(_l("Exhibits"))


class StaffInquiryForm(InquiryForm):
    """Enter an inquiry for a signatory member."""

    member = SelectField(_l("Member"), [InputRequired()])
    text = TextAreaField(_l("Enquiry details"), [InputRequired(), Length(max=8_000)])


class InquiryAnswerForm(Form):
    """Answer a member's inquiry."""

    answer = TextAreaField(_l("Answer"), [InputRequired(), Length(max=8_000)])


class MemberAccessForm(Form):
    """Choose how much of the correspondence members may see."""

    sight = RadioField(
        _l("Visible to members"),
        choices=[
            (MemberAccess.standing.value, _l("Status of demands only")),
            (MemberAccess.summaries.value, _l("Status of demands, plus deliveries and response summaries")),
        ],
    )


class FollowUpForm(Form):
    """Start a follow-up letter with a new deadline."""

    deadline = DateField(_l("New deadline"), [InputRequired(), validate_year])


class MandateForm(StepUpForm):
    """Give or revoke the mandate to negotiate."""

    permission = Permission.mandate_give
    title = StringField(_l("Your job title"), render_kw={"required": True})
    shown = HiddenField()


class OpinionForm(Form):
    """Record counsel's opinion on the set of members that was displayed."""

    circle = HiddenField()
    decision = RadioField(
        _l("Competition law assessment"),
        [InputRequired()],
        choices=[
            ("cleared", _l("These members may negotiate jointly")),
            ("refused", _l("These members must not negotiate jointly")),
        ],
    )
    reason = TextAreaField(_l("Reason"), [InputRequired(), Length(max=8_000)])


class OutsideOpinionForm(OpinionForm):
    """Record the opinion of counsel who has no account."""

    outside_counsel = StringField(_l("Opinion given by"), [DataRequired(), Length(max=200)])


class NoticeForm(StepUpForm):
    """Add a correction or withdrawal notice to the register."""

    permission = Permission.letter_withdraw
    kind = RadioField(
        _l("Type of register entry"),
        [InputRequired()],
        choices=[
            ("withdrawal", _l("Member withdrawal")),
            ("correction", _l("Correction")),
        ],
    )
    text_ja = TextAreaField(_l("Text in Japanese"), [Optional(), Length(max=2_000)])
    text_en = TextAreaField(_l("Text in English"), [Optional(), Length(max=2_000)])


class NameRemovalForm(StepUpForm):
    """Remove a company's name from the public page."""

    permission = Permission.name_withdraw
