"""Each language's address block and copies in the letter editor."""

from collections.abc import Mapping, Sequence
from urllib.parse import parse_qsl

from flask_babel import gettext as _
from sqlalchemy.orm import Session
from wtforms import TextAreaField
from wtforms.validators import Length

from portal.campaigns import service as campaigns
from portal.campaigns.forms import MergingForm
from portal.campaigns.short_names import save_short_names
from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.letter.addressee import Addressee
from portal.drafting.address_boxes import drop_recipient_notice, format_boxes
from portal.drafting.address_edits import (
    MAX_BLOCK_TEXT,
    change_blocks,
    merge_lines,
    parse_block,
    save_addressee,
)
from portal.drafting.imports.reader import ImportedLetter
from portal.drafting.recipient_names import apply_chosen_names, suggest_names
from portal.drafting.service import LetterView
from portal.web.jinja.filters import get_localized_language_name


def add_boxes(form_class: type[EditorRecipientForm], language: str) -> None:
    """Give the form the text boxes for one language's address block, short names and copies."""
    name = get_localized_language_name(language)
    labels = {
        f"block_{language}": _("Recipient in %(language)s", language=name),
        f"short_{language}": _("Short name in %(language)s", language=name),
        f"cc_{language}": _("Copies in %(language)s (optional)", language=name),
    }
    for key, label in labels.items():
        box = TextAreaField(label, validators=[Length(max=MAX_BLOCK_TEXT)], render_kw={"lang": language})
        setattr(form_class, key, box)


class EditorRecipientForm(MergingForm):
    """The recipient's text boxes, which are used only if the form has ``saved_recipient``."""

    letter_languages: Sequence[str] = ()

    def _format_stored(self, campaign: campaigns.CampaignView) -> dict[str, str]:
        values = format_boxes(campaign.addressee, self.letter_languages)
        for code in self.letter_languages:
            names = apply_chosen_names(suggest_names(campaign.addressee, code), campaign.short_names, code)
            values[f"short_{code}"] = "\n".join(names)
        return values

    def show_recipient(self, campaign: campaigns.CampaignView) -> None:
        """Fill in the stored addressee and its short names."""
        values = self._format_stored(campaign)
        self.remember_stored(values)
        for name, value in values.items():
            self[name].data = value

    def import_recipient(
        self, imported: ImportedLetter, returned: Mapping[str, str], base: Mapping[str, str] | None = None
    ) -> ImportedLetter:
        """Fill in the boxes that a file *returned*. Return the letter without the notice about them.

        Only their changes since any *base* are merged. If a line has also been changed here, saving reports
        the conflict.
        """
        if not self.saved_recipient.data:
            return imported
        saved = dict(parse_qsl(self.saved_recipient.data, keep_blank_values=True))
        for name in returned.keys() & saved.keys():
            current = self[name].data or ""
            old = current if base is None else base.get(name, "")
            if (merged := merge_lines(old, current, returned[name])) is None:
                merged, saved[name] = returned[name], old
            self[name].data = merged
        self.remember_stored(saved)
        return drop_recipient_notice(imported)

    def save_recipient(self, session: Session, actor: Actor, letter: LetterView) -> None:
        """Save only the edited lines, so that other users' edits remain. Save the text first.

        Raises `ValidationError`, also if another user has changed one of the same lines.
        """
        if not self.list_edited_fields():
            return
        campaigns.lock_campaign(session, letter.campaign_id)
        campaign = campaigns.get_campaign(session, actor, letter.campaign_id)
        stored = self._format_stored(campaign)
        self._merge_addresses(stored)
        self.merge_stored(stored)
        blocks = {
            code: parse_block(self[f"block_{code}"].data, self[f"cc_{code}"].data)
            for code in self.letter_languages
        }
        if not any(block["lines"] for block in blocks.values()):
            field = f"block_{self.letter_languages[0]}"
            raise ValidationError([FieldError(field, msg("Enter the recipient’s name."))])
        answer = self.same_recipient_answer
        addressee = change_blocks(campaign.addressee, blocks, is_same_recipient=answer)
        save_addressee(session, actor, campaign, addressee, is_same_recipient=answer)
        for code in self.letter_languages:
            if f"short_{code}" in self.list_edited_fields():
                names = self._read_short_names(addressee, code, stored[f"short_{code}"].split("\n"))
                save_short_names(session, actor, campaign_id=campaign.id, language=code, names=names)

    def _read_short_names(self, addressee: Addressee, language: str, shown: Sequence[str]) -> dict[str, str]:
        """Pair the newly typed names with the recipients. A *shown* one may be a former recipient's."""
        keys, field = list(suggest_names(addressee, language)), self[f"short_{language}"]
        typed = parse_block(None, field.data)["cc"] or [""] * len(keys)
        if len(typed) != len(keys):
            message = msg("Enter one line for each recipient, or leave this empty.")
            raise ValidationError([FieldError(field.name, message)])
        return {key: name for key, name in zip(keys, typed, strict=True) if name not in shown}

    def _merge_addresses(self, stored: Mapping[str, str]) -> None:
        """Add other users' changes to other lines. Copies are autosaved, which must never merge."""
        saved = dict(parse_qsl(self.saved_recipient.data, keep_blank_values=True))
        for name in self.list_edited_fields():
            if name.startswith("block_") and (
                merged := merge_lines(saved[name], self[name].data, stored[name])
            ):
                self[name].data, saved[name] = merged, stored[name]
        self.remember_stored(saved)
