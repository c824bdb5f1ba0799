"""Forms for the Letter and Review pages."""

from datetime import datetime
from typing import Any, Final
from urllib.parse import parse_qs, parse_qsl, urlencode

from flask import request
from flask_babel import lazy_gettext as _l
from werkzeug.datastructures import MultiDict
from wtforms import (
    BooleanField,
    HiddenField,
    RadioField,
    SelectField,
    SelectMultipleField,
    StringField,
    TextAreaField,
)
from wtforms.validators import Length, StopValidation
from wtforms.widgets import CheckboxInput

from portal import db
from portal.campaigns.forms import ORDER_LABELS, LetterOptionsForm
from portal.campaigns.letter_options import CONTACT_FIELDS
from portal.campaigns.recipient_changes import QUESTION_FIELD
from portal.campaigns.service import CampaignView
from portal.core.permissions import Permission
from portal.drafting.forms.addressed_letter import AddressedLetterForm
from portal.drafting.imports.letterhead import Letterhead, guess_postal_address
from portal.drafting.imports.parts import Part
from portal.drafting.imports.reader import ImportedLetter
from portal.drafting.working_copy import MAX_NOTE
from portal.members.forms.replacement import ReplacementForm
from portal.members.registry.printing import check_address
from portal.members.registry.service import find_association
from portal.sending.terms import LinkChoice, Terms
from portal.signoffs.forms.opening import RoundTermsForm
from portal.signoffs.quorum.rules import RULE_PRESETS
from portal.signoffs.sign_on.links import MAX_ELIGIBILITY
from portal.web.context import current_actor
from portal.web.forms import Form

CUSTOM_THRESHOLD: Final = "custom"
NO_THRESHOLD: Final = "no minimum"
THRESHOLD_LABELS: Final = {
    "simple majority": _l("More than half"),
    "two thirds": _l("At least two-thirds"),
    "unanimity": _l("All signers"),
    NO_THRESHOLD: _l("No minimum"),
    CUSTOM_THRESHOLD: _l("Custom rule (set under “Advanced”)"),
}
"""Labels for the names in `RULE_PRESETS`, and for the rule builder."""
_TERM_FIELDS: Final = (
    "threshold", "abstentions", "reservations", "visibility", "officers_needed", "order_rule", "numbered",
    "signatory_style", "locations", "cites_list", "issuers", "sign_on", "eligibility", "recipient_language",
    *(f"contact_{key}" for key in CONTACT_FIELDS),
)  # fmt: skip


class LetterForm(AddressedLetterForm):
    """A new letter with its recipients. Without any, it is a statement."""

    collects_works = BooleanField(_l("Collect works lists"))
    check_parts = BooleanField(_l("Let me check the parts first"))
    own_address = TextAreaField(_l("Your association’s address (optional)"), validators=[Length(max=1_000)])
    exhibits = SelectMultipleField(
        _l("Exhibits to attach (optional)"), option_widget=CheckboxInput(), validate_choice=False
    )

    source: CampaignView | None = None
    """The case from which Write to someone else was opened."""
    offers_address = False
    """Whether the parts page shows ``own_address``."""

    @property
    def confirmed_address(self) -> list[str]:
        """The lines of the association's address, unless they are a guess that the user has not seen."""
        lines = (self.own_address.data or "").strip().splitlines()
        return [" ".join(line.split()) for line in lines] if self.offers_address and self.was_reviewed else []

    def validate_addressee(self, field: TextAreaField) -> None:
        """Require a recipient for a template, and for a copy to someone else. A text may have its own."""
        is_needed = self.start.data == "template" or (self.source and self.start.data == "copy")
        if is_needed and not (field.data or "").strip():
            raise StopValidation(_l("Enter the letter’s recipient."))

    def validate_own_address(self, _field: TextAreaField) -> None:
        """Reject an address that a letter cannot print."""
        if message := check_address({"": self.confirmed_address}):
            raise StopValidation(message.render(current_actor().language))

    def _offer_address(self, imported: ImportedLetter) -> dict[str, str]:
        """Return the removed letterhead's address, if the association has none and the user may add it."""
        association = db.read(find_association, actor := current_actor())
        if not (association and actor.may(Permission.association_edit)) or any(association.address.values()):
            return {}
        if self.was_reviewed:  # A block that the user relabelled to remove it may be anyone's address.
            self.offers_address = "own_address" in request.form
            return {"own_address": self.shown_values.get("own_address", "")} if self.offers_address else {}
        own = Letterhead(list(association.names.values()))
        head = [block.text for block in imported.assignments if block.part is Part.letterhead]
        lines = guess_postal_address(head, own) or guess_postal_address(imported.stationery, own)
        self.offers_address = bool(lines)
        return {"own_address": "\n".join(lines)} if self.offers_address else {}

    def detect_values(self, imported: ImportedLetter) -> dict[str, str]:
        """Add the association's address to the letter's subject, recipients and copies."""
        return super().detect_values(imported) | self._offer_address(imported)

    @property
    def needs_check(self) -> bool:
        """Whether the parts page has a question, or the user asked for it. Review shows the other guesses."""
        replaces_lines = any(
            (self[name].data or "").split() != value.split() for name, value in parse_qsl(self.detected.data)
        )
        return (
            self.check_parts.data
            or self.offers_address
            or replaces_lines
            or any(text.letter.pdf or text.questions for text in self.imports)
        )

    @property
    def needs_input(self) -> bool:
        """Whether the subject is missing, or the user has not seen that the text would be a statement.

        A text that was first entered for another case is shown again, with this page's choices.
        """
        if QUESTION_FIELD in request.form:
            return True
        saw_statement = self.was_reviewed and not request.form.get("addressee", "").strip()
        return super().needs_input or not (self.addressee.data or saw_statement)

    def get_campaign_values(self) -> dict[str, Any]:
        """Return the ``addressee`` and ``collects_works`` of the letter's campaign."""
        return {"addressee": self.read_addressee(), "collects_works": bool(self.collects_works.data)}


class SignOnLinkForm(Form):
    """The settings of a sign-on link."""

    eligibility = StringField(_l("Who may sign (optional)"), validators=[Length(max=MAX_ELIGIBILITY)])
    is_public = BooleanField(_l("Offer the link on the letter’s public page"))


class ReviewForm(RoundTermsForm, LetterOptionsForm, ReplacementForm):
    """The terms on which a letter is sent. Step-up is needed only to create or change accounts."""

    permission = Permission.invitation_send
    circulated_message = ""
    entries: MultiDict[str, str]
    """All submitted or restored values, including those of the rule builder and the numbered requests."""

    seen = HiddenField()
    shown = HiddenField()
    threshold = RadioField(
        _l("Signatures required"), choices=list(THRESHOLD_LABELS.items()), default="two thirds"
    )
    letter_date = RadioField(_l("Date of the letter"), validate_choice=False)
    message = TextAreaField(_l("Personal message (optional)"), validators=[Length(max=2_000)])
    note = TextAreaField(_l("Changes and reasons"), validators=[Length(max=MAX_NOTE)])
    strict = BooleanField(_l("Use the “Strict” assurance level"))
    sign_on = BooleanField(_l("Anyone with the link can ask to sign"))
    eligibility = SignOnLinkForm.eligibility
    order_rule = SelectField(
        _l("Order of signatories"), choices=list(ORDER_LABELS.items()), validate_choice=False
    )
    accept_moved_annexes = BooleanField(_l("Keep these references to annexes"))
    accept_address = BooleanField(_l("These lines are right for the new address"))
    copy_colleagues = BooleanField(_l("Copy companies’ colleagues"), default=True)
    appoint = SelectMultipleField(validate_choice=False)
    issuers = SelectMultipleField(
        _l("Companies that issue the letter jointly with the association"),
        option_widget=CheckboxInput(),
        validate_choice=False,
    )

    def get_issuers(self) -> list[str] | None:
        """Return the keys of the ticked companies, or None if the request did not include the options."""
        ticked = [key for key, _name in self.issuers.choices if key in (self.issuers.data or ())]
        return ticked if self.signatory_style.raw_data else None

    def get_link_choice(self) -> LinkChoice | None:
        """Return what was chosen for the sign-on link, or None if the request did not include the option."""
        is_submitted = self.sign_on.raw_data or self.eligibility.raw_data
        return LinkChoice(bool(self.sign_on.data), self.eligibility.data or "") if is_submitted else None

    def carry_terms(self, terms: Terms, now: datetime) -> None:
        """Start from the letter's earlier terms, except in the fields that were submitted."""
        deadline = self.deadline.data
        self.prefill_from(terms.rule, terms.vote, now)
        presets = (name for name, condition in RULE_PRESETS.items() if condition == self.earlier_condition)
        self._fill(threshold=next(presets, CUSTOM_THRESHOLD), message=terms.message)
        if not self.entries:
            self.copy_colleagues.data = terms.copy_colleagues is not False
        if not terms.is_for_signing:
            self._fill(deadline=deadline, message="")
            self.dropped_deadline = None
            self.circulated_message = terms.message

    def encode_terms(self) -> str:
        """Return the terms and options as a browser would submit them, for the ``shown`` field."""
        values = {name: self[name].data for name in _TERM_FIELDS}
        return urlencode(
            {name: "y" if value is True else value or "" for name, value in values.items()}, doseq=True
        )

    def update_unedited(self, submitted: MultiDict[str, str]) -> MultiDict[str, str]:
        """Return an older page's values, with this form's terms in the fields that its user left alone."""
        updated, saved = MultiDict(submitted), parse_qs(self.encode_terms(), keep_blank_values=True)
        for name, shown_values in parse_qs(submitted.get("shown", ""), keep_blank_values=True).items():
            if name in saved and set(submitted.getlist(name) or [""]) == set(shown_values):
                # A checkbox takes any submitted value as its own, so an empty one could never be ticked.
                is_unticked = isinstance(self[name], BooleanField) and not self[name].data
                updated.setlist(name, [] if is_unticked else saved[name])
        return updated
