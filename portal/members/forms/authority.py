"""The forms of claims of authority."""

from __future__ import annotations

from datetime import UTC, date, datetime, time

from flask_babel import lazy_gettext as _l
from flask_wtf.file import MultipleFileField
from wtforms import DateField, HiddenField, RadioField, StringField, TextAreaField
from wtforms.validators import InputRequired, Length, Optional

from portal.core.permissions import Permission
from portal.members import service as members
from portal.members.authority_rules import MAX_BYTES, MAX_FILES, MAX_REASON, MAX_WORDS
from portal.web.context import language
from portal.web.forms import Form, StepUpForm, validate_year
from portal.web.jinja.filters import reader_zone

_ACCEPTED = {"accept": "application/pdf,image/png,image/jpeg"}


def _end_of(day: date | None) -> datetime | None:
    """The last second of a day in the reader's zone, as UTC."""
    if day is None:
        return None
    return datetime.combine(day, time(23, 59, 59), reader_zone()).astimezone(UTC)


class ClaimForm(StepUpForm):
    """That somebody else may commit the member, and on what that rests."""

    permission = Permission.authority_claim

    kind = RadioField(_l("What does the authority rest on?"), validate_choice=False)
    words = StringField(_l("Title held, or who gave the power"), [InputRequired(), Length(max=MAX_WORDS)])
    document_date = DateField(_l("Date of the document"), [Optional(), validate_year])
    valid_until = DateField(_l("Valid until, if it is for a time"), [Optional(), validate_year])
    files = MultipleFileField(_l("Documents"), render_kw=_ACCEPTED)

    def offer(self, *, staff: bool) -> None:
        """Offer the kinds of basis of the association's people, or of a member's."""
        kinds = members.kinds_for(staff=staff)
        self.kind.choices = [(one.value, members.KIND_WORDS[one].render(language())) for one in kinds]
        if len(kinds) == 1:
            self.kind.data = kinds[0].value

    @property
    def basis(self) -> members.Basis:
        """What was entered; a kind that is none is refused as one that was not offered."""
        known = {one.value: one for one in members.AuthorityKind}
        return members.Basis(
            known.get(self.kind.data or "", members.AuthorityKind.stated),
            self.words.data or "",
            self.document_date.data,
            _end_of(self.valid_until.data),
        )


class DecideForm(StepUpForm):
    """Staff verifies or refuses what it has in front of it."""

    permission = Permission.authority_verify

    shown = HiddenField()
    reason = TextAreaField(_l("Reason, if you refuse"), [Optional(), Length(max=MAX_REASON)])


class AskForm(Form):
    """What staff wants to know before it decides."""

    question = TextAreaField(_l("Question to the member"), [InputRequired(), Length(max=MAX_REASON)])


class MoreForm(StepUpForm):
    """An answer to staff, or more documents."""

    permission = Permission.authority_claim

    answer = TextAreaField(_l("Answer, or a note to the association"), [Optional(), Length(max=MAX_REASON)])
    files = MultipleFileField(_l("Further documents"), render_kw=_ACCEPTED)


class WithdrawForm(StepUpForm):
    """An authority, or a claim of it, is taken back."""

    permission = Permission.authority_withdraw

    reason = TextAreaField(_l("Reason"), [Optional(), Length(max=MAX_REASON)])


def uploads_of(field: MultipleFileField) -> list[members.Upload]:
    """The files that were sent, each read no further than is needed to see that it is too large.

    One more file than is allowed is enough to refuse them.
    """
    sent = [one for one in field.data or () if getattr(one, "filename", "")]
    return [members.Upload(one.filename, one.stream.read(MAX_BYTES + 1)) for one in sent[: MAX_FILES + 1]]
