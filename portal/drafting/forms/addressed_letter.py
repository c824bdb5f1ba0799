"""Forms that start a letter and take its recipients from its inside address."""

from flask_babel import lazy_gettext as _l
from wtforms import TextAreaField
from wtforms.validators import Length

from portal import db
from portal.campaigns.forms import SameRecipientForm
from portal.core.letter.addressee import Addressee
from portal.drafting.address_edits import MAX_BLOCK_TEXT, parse_block
from portal.drafting.address_fields import derive_addressee, is_japanese
from portal.drafting.forms.letters import NewLetterForm
from portal.drafting.imports.addressees import read_address_block, suggest_block
from portal.drafting.imports.conventions import RECIPIENT_LABEL
from portal.drafting.imports.parts import Part
from portal.drafting.imports.reader import ImportedLetter
from portal.drafting.service import load_letter


class AddressedLetterForm(NewLetterForm):
    """A new letter with its address block and copies, and those of any translation."""

    addressee = TextAreaField(_l("Recipient"), validators=[Length(max=MAX_BLOCK_TEXT)])
    cc = TextAreaField(_l("Copies to (optional)"), validators=[Length(max=MAX_BLOCK_TEXT)])
    translation_addressee = TextAreaField(
        _l("Recipient in the translation"), validators=[Length(max=MAX_BLOCK_TEXT)]
    )
    translation_cc = TextAreaField(
        _l("Copies in the translation (optional)"), validators=[Length(max=MAX_BLOCK_TEXT)]
    )

    _language = ""
    """The language of the imported text. It is empty for a template, a copy and a finished PDF."""
    _own_lines: list[str]
    """The inside address of the imported letter."""

    def detect_values(self, imported: ImportedLetter) -> dict[str, str]:
        """Return the subject, recipients and copies of the letter, and the last two of its translation."""
        block = suggest_block(imported, self._load_letterhead())
        self._language, self._own_lines = "" if imported.pdf else next(iter(imported.texts)), block["lines"]
        if not self.was_reviewed and (self.addressee.data or "").strip() in block["lines"]:
            self.addressee.data = "\n".join(block["lines"])  # The letter has the typed name with its address.
        values = {"addressee": "\n".join(block["lines"]), "cc": "\n".join(block["cc"])}
        if self.translation:
            translated = read_address_block(self.translation)
            is_cleared = "addressee" in self.shown_values and not (self.addressee.data or "").strip()
            values["translation_addressee"] = "" if is_cleared else "\n".join(translated["lines"])
            values["translation_cc"] = "\n".join(translated["cc"])
        return super().detect_values(imported) | values

    @property
    def recipient_label(self) -> str:
        """The source's label for its recipients, such as "To:", which the address block does not print."""
        blocks = self.pending.assignments if self.pending else ()
        labels = (
            RECIPIENT_LABEL.match(block.text.split("\n")[0])
            for block in blocks
            if block.part is Part.recipient
        )
        return next((label[0].strip() for label in labels if label), "")

    def read_addressee(self) -> Addressee:
        """Return the addressee, which has no names if the recipient was left empty.

        It has no block if only a name was typed, or for a finished PDF. The letter then composes one.
        Without an imported text, the block belongs to the language in which it is written.
        """
        block = parse_block(self.addressee.data, self.cc.data)
        translated = parse_block(self.translation_addressee.data, self.translation_cc.data)
        if self.start.data == "copy" and translated["lines"]:
            languages = db.fetch(load_letter, self.copy.data or "").languages
            return derive_addressee(dict(zip(languages, (block, translated), strict=False)))
        if self.translation:
            return derive_addressee({self._language: block, next(iter(self.translation.texts)): translated})
        if self._language and (len(block["lines"]) > 1 or block["lines"] == self._own_lines != []):
            return derive_addressee({self._language: block})
        language = "ja" if is_japanese(self.addressee.data or "") else "en"
        addressee = derive_addressee({language: block})
        is_printed = len(block["lines"]) > 1 and self.start.data in {"copy", "template"}
        return addressee if is_printed else {**addressee, "blocks": {}}


class FurtherLetterForm(AddressedLetterForm, SameRecipientForm):
    """Another letter in a case. Without an address, it has the case's."""

    @property
    def needs_input(self) -> bool:
        """Whether the subject is missing, or the user has not seen the recipients that were found."""
        return super().needs_input or (bool(self.addressee.data or self.cc.data) and not self.was_reviewed)
