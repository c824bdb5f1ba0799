"""Forms for editing campaigns, inviting members and answering invitations."""

from collections.abc import Mapping
from typing import Any
from urllib.parse import parse_qsl, urlencode

from flask_babel import lazy_gettext as _l
from wtforms import (
    BooleanField,
    HiddenField,
    RadioField,
    SelectField,
    SelectMultipleField,
    StringField,
    TextAreaField,
)
from wtforms.validators import DataRequired, Length, Optional
from wtforms.widgets import CheckboxInput, ListWidget

from portal.campaigns.letter_options import CONTACT_FIELDS, LetterOptions, SignatoryStyle
from portal.campaigns.recipients import format_recipients, parse_recipients, remove_recipients
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.letter.addressee import TEXT_KEYS, Addressee
from portal.web.forms import Form

ORDER_LABELS: dict[str, Any] = {
    "gojuon": _l("Kana order in Japanese, otherwise alphabetical"),
    "alphabetical": _l("Alphabetical by English name"),
    "category": _l("By category"),
    "associations_first": _l("Associations first, then companies"),
}
"""Labels for `portal.members.names.OrderRule`."""


SIGNATORY_STYLE_LABELS: dict[str, Any] = {
    SignatoryStyle.names.value: _l("Company names only"),
    SignatoryStyle.signers.value: _l("With signers’ names, job titles and signing dates"),
    SignatoryStyle.logos.value: _l("With company logos"),
}


class LetterOptionsForm(Form):
    """A campaign's `LetterOptions`, as part of a larger form."""

    numbered = BooleanField(_l("Add numbers to sections and paragraphs"))
    signatory_style = SelectField(
        _l("Signatory list format"), choices=list(SIGNATORY_STYLE_LABELS.items()), default="names"
    )
    locations = BooleanField(_l("Print each signatory’s country or region"))
    cites_list = BooleanField(_l("Add an annex that cites the published list"))
    recipient_language = StringField(_l("Recipient’s language"))
    contact_name = StringField(_l("Contact name"))
    contact_title = StringField(_l("Contact job title"))
    contact_email = StringField(_l("Contact email address"), render_kw={"inputmode": "email"})
    contact_phone = StringField(_l("Contact phone number"), render_kw={"inputmode": "tel"})
    contact_name_ja = StringField(_l("Contact name (Japanese)"))
    contact_title_ja = StringField(_l("Contact job title (Japanese)"))

    def show_letter_options(self, options: LetterOptions) -> None:
        """Fill in the stored options, unless the request has its own."""
        if self.signatory_style.raw_data:
            return
        self.numbered.data, self.signatory_style.data = options.numbered, options.signatories.value
        self.locations.data, self.cites_list.data = options.locations, options.cites_list
        self.recipient_language.data = options.recipient_language
        for key in CONTACT_FIELDS:
            self[f"contact_{key}"].data = options.contact.get(key, "")

    def get_letter_options(self) -> LetterOptions | None:
        """Return the options of a valid form, or None if the request did not include them."""
        if not self.signatory_style.raw_data:
            return None
        contact = {key: self[f"contact_{key}"].data or "" for key in CONTACT_FIELDS}
        return LetterOptions(
            numbered=bool(self.numbered.data),
            signatories=SignatoryStyle(self.signatory_style.data),
            contact=contact,
            locations=bool(self.locations.data),
            cites_list=bool(self.cites_list.data),
            recipient_language=self.recipient_language.data or "",
        )

    @property
    def has_letter_options(self) -> bool:
        """Whether any option differs from its default, so that the page should show them."""
        return self.signatory_style.data != SignatoryStyle.names or self.has_options_besides_style

    @property
    def has_options_besides_style(self) -> bool:
        """Like `has_letter_options`, for a page that always shows the signatory list's format."""
        has_contact = any(self[f"contact_{key}"].data for key in CONTACT_FIELDS)
        return bool(self.numbered.data or self.locations.data or has_contact)


def format_addressee(addressee: Addressee) -> dict[str, str]:
    """Return the value of each field of `RecipientForm`. ``address`` is the first that is not Japanese."""
    addresses = dict(addressee.get("address") or {})
    japanese = addresses.pop("ja", ())
    return {
        **{
            f"{name}_{code}": (addressee.get(key) or {}).get(code, "")
            for name, key in zip(("addressee", "office", "person"), TEXT_KEYS, strict=True)
            for code in ("en", "ja")
        },
        "address": "\n".join(next(iter(addresses.values()), [])),
        "address_ja": "\n".join(japanese),
        "recipients": format_recipients(addressee),
        "cc": "\n".join(addressee.get("cc") or ()),
    }


def _split_lines(value: object) -> list[str]:
    """Return a field's value in a form that compares equal after a round trip through a browser."""
    return str(value or "").strip().splitlines()


class SameRecipientForm(Form):
    """A form that can change a case's address, with the question of `record_address_change`."""

    is_same_recipient = RadioField(
        _l("Is this the same recipient?"),
        choices=[("yes", _l("Yes, the recipient is the same")), ("no", _l("No, this is someone else"))],
        validators=[Optional()],
    )

    @property
    def same_recipient_answer(self) -> bool | None:
        """The answer, or None if the question was not answered."""
        return {"yes": True, "no": False}.get(self.is_same_recipient.data)


class MergingForm(SameRecipientForm):
    """A form that edits a campaign's addressee and keeps what other users saved meanwhile.

    ``saved_recipient`` holds the stored values that editing began with, for `merge_stored`.
    """

    saved_recipient = HiddenField()

    def remember_stored(self, stored: Mapping[str, Any]) -> None:
        """Record the *stored* values, by field name, as those that editing begins with."""
        self.saved_recipient.data = urlencode({name: value or "" for name, value in stored.items()})

    def list_edited_fields(self) -> list[str]:
        """Return the names of the fields that were submitted with another value than editing began with."""
        return [
            name
            for name, lines in self._read_saved().items()
            if self[name].data is not None and _split_lines(self[name].data) != lines
        ]

    def merge_stored(self, stored: Mapping[str, Any]) -> None:
        """Give each unedited field its *stored* value, so that saving the form keeps other users' edits.

        Raise `ValidationError`, quoting the stored value, for each field that both changed. The typed value
        stays, and replaces the stored one if the form is submitted again. Lock the campaign first.
        """
        saved = {name: lines for name, lines in self._read_saved().items() if name in stored}
        edited = set(self.list_edited_fields())
        changed = {name for name, lines in saved.items() if _split_lines(stored[name]) != lines}
        # Making the letter a statement deletes the whole recipient, which conflicts with any edit to it.
        names = {name for name in stored if name.startswith(("addressee_", "block_"))}
        recipient = {"statement", "email", *names, *format_addressee({"names": {}})} - {"cc"}
        is_removed = "statement" in edited or not any(stored[name] for name in names)
        if is_removed and edited & recipient and changed & recipient:
            edited |= recipient
        for name in saved.keys() - edited:
            self[name].data = stored[name]
        self.remember_stored(stored)
        conflicts = [
            self._describe_conflict(name, stored[name])
            for name in self.list_edited_fields()
            if name in changed and name != "statement"
        ]
        if conflicts:
            raise ValidationError(conflicts)

    def _read_saved(self) -> dict[str, list[str]]:
        pairs = parse_qsl(self.saved_recipient.data or "", keep_blank_values=True)
        return {name: _split_lines(value) for name, value in pairs if name in self}

    def _describe_conflict(self, name: str, value: str | None) -> FieldError:
        label = dict(getattr(self[name], "choices", ())).get(value, value)
        if text := " / ".join(filter(None, _split_lines(label))):
            message = msg(
                "Someone else changed this to “%(text)s” while you were editing. "
                "Your version is still in the form. Check it, then save again.",
                text=text,
            )
        else:
            message = msg(
                "Someone else deleted this while you were editing. "
                "Your version is still in the form. Check it, then save again."
            )
        return FieldError(name, message)


class RecipientForm(MergingForm):
    """The fields of a campaign's addressee, as part of a larger form."""

    addressee_en = StringField(_l("Organisation or person"), validators=[Optional(), Length(max=200)])
    addressee_ja = StringField(_l("Name (Japanese)"), validators=[Optional(), Length(max=200)])
    office_en = StringField(_l("Department (optional)"), validators=[Optional(), Length(max=200)])
    office_ja = StringField(_l("Department (Japanese, optional)"), validators=[Optional(), Length(max=200)])
    person_en = StringField(_l("For the attention of (optional)"), validators=[Optional(), Length(max=200)])
    person_ja = StringField(
        _l("For the attention of (Japanese, optional)"), validators=[Optional(), Length(max=200)]
    )
    address = TextAreaField(_l("Postal address (optional)"), validators=[Optional(), Length(max=1000)])
    address_ja = TextAreaField(
        _l("Postal address (Japanese, optional)"), validators=[Optional(), Length(max=1000)]
    )
    recipients = TextAreaField(
        _l("Additional recipients (optional)"), validators=[Optional(), Length(max=5000)]
    )
    cc = TextAreaField(_l("Copies to (optional)"), validators=[Optional(), Length(max=5000)])

    def read_addressee(self) -> Addressee:
        """Return the addressee, without its email address."""
        lines, japanese = (
            [line.strip() for line in (field.data or "").splitlines() if line.strip()]
            for field in (self.address, self.address_ja)
        )
        return {
            "names": self._by_language("addressee")
            or {"en": ""},  # A blank name is an error; no name is a statement.
            "office": self._by_language("office") or None,
            "person": self._by_language("person") or None,
            "address": {"en": lines} | ({"ja": japanese} if japanese else {}),
            **parse_recipients(self.recipients.data or ""),
            "cc": (self.cc.data or "").splitlines(),
        }

    def _by_language(self, name: str) -> dict[str, str]:
        texts = {code: (self[f"{name}_{code}"].data or "").strip() for code in ("en", "ja")}
        return {code: text for code, text in texts.items() if text}


class CampaignForm(LetterOptionsForm, RecipientForm):
    """A campaign's title, summary, addressee and signatory order."""

    title_en = StringField(_l("Title (English)"), validators=[Optional(), Length(max=200)])
    title_ja = StringField(_l("Title (Japanese)"), validators=[Optional(), Length(max=200)])
    summary_en = TextAreaField(_l("Summary (English)"), validators=[Optional(), Length(max=4000)])
    summary_ja = TextAreaField(_l("Summary (Japanese)"), validators=[Optional(), Length(max=4000)])
    shown_addressee = HiddenField()
    """The digest of the addressee whose address block the page showed as the result of saving."""
    statement = BooleanField(_l("This is a statement with no recipient"))
    email = StringField(_l("Email address (optional)"), validators=[Optional(), Length(max=320)])
    collects_works = BooleanField(_l("Collect works lists"))
    order_rule = SelectField(_l("Order of signatories"), choices=list(ORDER_LABELS.items()))

    def values(self) -> dict[str, Any]:
        """Return the keyword arguments for `create_campaign` and `update_campaign`."""
        addressee: Addressee = {**self.read_addressee(), "email": (self.email.data or "").strip() or None}
        return {
            "collects_works": bool(self.collects_works.data),
            "title": self._by_language("title"),
            "summary": self._by_language("summary"),
            "addressee": remove_recipients(addressee) if self.statement.data else addressee,
            "order_rule": self.order_rule.data,
            "letter_options": self.get_letter_options(),
        }


class InviteForm(Form):
    """Selection of the members to invite to a campaign."""

    members = SelectMultipleField(
        _l("Members"),
        option_widget=CheckboxInput(),
        widget=ListWidget(prefix_label=False),
        validators=[DataRequired(_l("Select at least one member."))],
    )


class InvitationResponseForm(Form):
    """A member's response to an invitation."""

    reason = TextAreaField(
        _l("Reason for not taking part (optional)"), validators=[Optional(), Length(max=2000)]
    )


class LeaveForm(Form):
    """A member's reason for leaving. Posted to `portal.signoffs`, which checks for open votes."""

    reason = TextAreaField(_l("Reason (optional)"), validators=[Optional(), Length(max=2000)])


class StageForm(Form):
    """The campaign's next stage and the reason for moving to it."""

    stage = SelectField(_l("Next stage"))
    reason = TextAreaField(_l("Reason for stage change"), validators=[Optional(), Length(max=2000)])
