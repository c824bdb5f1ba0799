"""Forms with which staff record and confirm offline answers."""

from datetime import UTC

from flask_babel import lazy_gettext as _l
from flask_wtf.file import MultipleFileField
from wtforms import (
    BooleanField,
    DateTimeLocalField,
    Field,
    HiddenField,
    RadioField,
    SelectField,
    StringField,
    TextAreaField,
)
from wtforms.validators import InputRequired, Length, Optional, ValidationError

from portal.core.permissions import Permission
from portal.members.forms.authority import read_evidence_uploads
from portal.members.seats.authority import EvidenceUpload
from portal.signoffs.answers.answer import Answer
from portal.signoffs.forms.printed_person import PrintedPersonFields
from portal.signoffs.models import APPROVALS, Decision
from portal.signoffs.offline.entry import OfflineEntry
from portal.signoffs.offline.validation import MAX_NAME, PASTED_FILENAME, Channel, OfflineAnswerSource
from portal.signoffs.receipts.document import DisplayedDigests
from portal.web.forms import Form, StepUpForm, validate_year
from portal.web.jinja.filters import get_user_timezone


def _require_choice(form: OfflineAnswerForm, field: Field) -> None:
    """Require an approval's naming, and the listing of typed titles. The use case checks that of a list."""
    lists_titles = form.naming.data != "unnamed" and (form.works_titles.data or "").strip()
    is_needed = field is form.naming or lists_titles
    if form.approves and is_needed and not field.data:
        raise ValidationError(_l("Select what the company agreed to."))


class OfflineSourceForm(StepUpForm):
    """Who answered outside the portal, how and when, with the evidence."""

    permission = Permission.answer_confirm

    confirm = BooleanField()
    """Set by the button that also confirms the answer. Only that needs step-up authentication."""
    key = HiddenField()
    name = StringField(_l("Company representative"), [InputRequired(), Length(max=MAX_NAME)])
    office = StringField(_l("Representative’s job title (optional)"), [Length(max=MAX_NAME)])
    channel = RadioField(
        _l("How the answer was given"),
        choices=[
            (Channel.telephone.value, _l("By telephone")),
            (Channel.paper.value, _l("In writing")),
            (Channel.mail.value, _l("By email")),
            (Channel.meeting.value, _l("In a meeting")),
        ],
        validate_choice=False,
    )
    at = DateTimeLocalField(
        _l("Date and time received"),
        format=["%Y-%m-%dT%H:%M", "%Y-%m-%dT%H:%M:%S"],
        validators=[InputRequired(), validate_year],
    )
    pasted = TextAreaField(_l("Paste the email or a call note"))
    files = MultipleFileField(
        _l("Or attach files"),
        render_kw={"accept": "application/pdf,image/png,image/jpeg,message/rfc822,text/plain,.eml,.msg,.txt"},
    )

    def read_evidence(self) -> list[EvidenceUpload]:
        """Return any pasted text as a file, followed by the uploaded files."""
        text = (self.pasted.data or "").strip()
        pasted = [EvidenceUpload(PASTED_FILENAME, text.encode())] if text else []
        return [*pasted, *read_evidence_uploads(self.files)]

    @property
    def source(self) -> OfflineAnswerSource:
        at = self.at.data.replace(tzinfo=get_user_timezone()).astimezone(UTC)
        return OfflineAnswerSource(self.name.data or "", self.office.data or "", self.channel.data or "", at)


class OfflineWithdrawalForm(OfflineSourceForm):
    """A company's withdrawal of its approval."""

    reason = TextAreaField(_l("Company’s reason (optional)"), [Optional(), Length(max=2_000)])

    def read_entry(self, round_id: str, member_id: str) -> OfflineEntry:
        """Return the withdrawal as entered."""
        return OfflineEntry(
            round_id=round_id,
            member_id=member_id,
            key=self.key.data or "",
            answer=Answer(Decision.withdraw, reason=self.reason.data or ""),
            source=self.source,
            uploads=self.read_evidence(),
            displayed_digests=None,
        )


class OfflineAnswerForm(OfflineSourceForm, PrintedPersonFields):
    """An offline answer with its source and evidence. Hidden fields hold the displayed digests."""

    revision = HiddenField()
    submission = HiddenField()
    consents = HiddenField()
    frame = HiddenField()
    decision = RadioField(
        _l("Company’s answer"),
        choices=[
            (Decision.approve.value, _l("Sign")),
            (Decision.approve_with_reservation.value, _l("Sign with a reservation")),
            (Decision.abstain.value, _l("Abstain")),
            (Decision.decline.value, _l("Decline")),
        ],
        validate_choice=False,
    )
    # The page sends these two as hidden fields: its button states both.
    text = BooleanField(_l("We approve the text."))
    mandate = BooleanField(_l("We authorise the association to send the letter."))
    naming = RadioField(
        _l("Name disclosure"),
        [_require_choice],
        choices=[
            ("public", _l("Name us publicly")),
            ("addressee", _l("Name us to the recipients only")),
            ("unnamed", _l("Do not name us")),
        ],
        render_kw={"required": True},
        validate_choice=False,
    )
    listing = RadioField(
        _l("Listing of works"),
        [_require_choice],
        choices=[
            ("public", _l("The public, if we are named publicly")),
            ("addressee", _l("Only the recipients")),
            ("withheld", _l("Nobody")),
        ],
        validate_choice=False,
    )
    with_list = BooleanField(_l("This list came with the answer"))
    works_titles = TextAreaField(_l("Company’s works, one title per line (optional)"))
    corrections = BooleanField(_l("Allow editorial corrections"))
    typos = RadioField(
        _l("May typos be corrected?"),
        choices=[("yes", _l("Yes")), ("no", _l("No, or not stated"))],
        render_kw={"required": True},
        validate_choice=False,
    )
    """Replaces the ``corrections`` checkbox at Standard assurance."""
    section = SelectField(_l("Relevant part of the letter"), validate_choice=False)
    reservation = TextAreaField(_l("Reservation, as stated by the company"), [Optional(), Length(max=2_000)])
    reason = TextAreaField(_l("Reason for declining (optional)"), [Optional(), Length(max=2_000)])

    @property
    def approves(self) -> bool:
        return self.decision.data in APPROVALS

    def read_entry(self, round_id: str, member_id: str) -> OfflineEntry:
        """Return the answer as entered."""
        answer = Answer(
            decision=self.decision.data or "",
            consents={
                **{name: self[name].data for name in ("text", "mandate", "naming", "listing")},
                "corrections": self.corrections.data or self.typos.data == "yes",
            },
            reason=self.reason.data or "",
            reservation={"section_id": self.section.data or "", "text": self.reservation.data or ""},
            printed_person=self.printed_person,
        )
        return OfflineEntry(
            round_id=round_id,
            member_id=member_id,
            key=self.key.data or "",
            answer=answer,
            source=self.source,
            uploads=self.read_evidence(),
            displayed_digests=DisplayedDigests(
                self.revision.data or "",
                self.submission.data or None,
                self.consents.data or "",
                self.frame.data or "",
            ),
            with_list=self.with_list.data,
        )


class ConfirmOfflineAnswerForm(StepUpForm):
    """A second staff user's confirmation that the evidence supports the answer."""

    permission = Permission.answer_confirm

    shown = HiddenField()


class RejectOfflineAnswerForm(Form):
    """The reason for rejecting an offline answer."""

    shown = HiddenField()
    reason = TextAreaField(_l("Reason for sending the answer back"), [InputRequired(), Length(max=2_000)])
