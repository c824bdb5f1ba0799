"""The forms of the works room."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from flask_babel import gettext as _
from flask_babel import lazy_gettext as _l
from flask_wtf.file import FileField, FileRequired
from wtforms import (
    HiddenField,
    IntegerField,
    RadioField,
    SelectField,
    SelectMultipleField,
    StringField,
    TextAreaField,
)
from wtforms.validators import InputRequired, Length, Optional, ValidationError
from wtforms.widgets import CheckboxInput, HiddenInput, ListWidget

from portal.web.context import language
from portal.web.forms import Form
from portal.works.claim_rules import NOT_OURS, Answer
from portal.works.dto import OwnClaim
from portal.works.fields import cell_parsers, readings
from portal.works.fields.columns import Column
from portal.works.fields.territories import written
from portal.works.fields.work import (
    KIND_WORDS,
    LISTING_WORDS,
    RIGHT_WORDS,
    ROLE_WORDS,
    Right,
    WorkRow,
    in_cell,
    percent,
)
from portal.works.formats.spreadsheet import harmless


class UploadForm(Form):
    """A file with works."""

    file = FileField(_l("File"), validators=[FileRequired(_l("Choose a file."))])


class PasteForm(Form):
    """A table that was copied in a spreadsheet."""

    table = TextAreaField(
        _l("Your table"), validators=[InputRequired(_l("Paste your table here.")), Length(max=1_000_000)]
    )


class ConfirmForm(Form):
    """What to do with the file that was read; ``shown`` is that reading's id."""

    shown = HiddenField(validators=[InputRequired()])


class RowForm(Form):
    """One work. ``version`` is the list's on the screen."""

    version = IntegerField(widget=HiddenInput(), validators=[InputRequired()])
    title = StringField(
        _l("Title of the work"), validators=[InputRequired(_l("The title is missing.")), Length(max=500)]
    )
    reading = StringField(_l("Reading (kana)"), validators=[Optional(), Length(max=500)])
    title_ja = StringField(_l("Japanese title"), validators=[Optional(), Length(max=500)])
    title_en = StringField(_l("English title"), validators=[Optional(), Length(max=500)])
    romanised = StringField(_l("Romanised title"), validators=[Optional(), Length(max=500)])
    kind = SelectField(_l("Kind"))
    published = StringField(_l("First published"), validators=[Optional(), Length(max=40)])
    territories = StringField(_l("Territories of your rights"), validators=[Optional(), Length(max=2000)])
    identifiers = TextAreaField(_l("Identifiers"), validators=[Optional(), Length(max=5000)])
    co_owners = TextAreaField(_l("Co-owners"), validators=[Optional(), Length(max=5000)])
    url = StringField(_l("Web address"), validators=[Optional(), Length(max=1000)])
    code = StringField(_l("Your own code"), validators=[Optional(), Length(max=500)])
    consent = SelectField(_l("May be listed"))
    other_titles = TextAreaField(_l("Other titles"), validators=[Optional(), Length(max=5000)])
    origin = StringField(_l("Country of origin"), validators=[Optional(), Length(max=2000)])
    role = SelectField(_l("Your role"), default="")
    rights = SelectMultipleField(
        _l("Rights"), widget=ListWidget(prefix_label=False), option_widget=CheckboxInput()
    )
    share = StringField(_l("Your share"), validators=[Optional(), Length(max=40)])
    since = StringField(_l("Rights from"), validators=[Optional(), Length(max=40)])
    until = StringField(_l("Rights until"), validators=[Optional(), Length(max=40)])
    notice = StringField(_l("Copyright notice"), validators=[Optional(), Length(max=500)])
    reserved = SelectField(_l("Data mining reserved"), default="")
    reservation = StringField(_l("Reserved where"), validators=[Optional(), Length(max=500)])

    def prepare(self) -> RowForm:
        """Fill in the choices, in the page's language."""
        now = language()
        self.role.choices = [
            ("", _l("Not said")),
            *((one.value, w.render(now)) for one, w in ROLE_WORDS.items()),
        ]
        self.rights.choices = [(one.value, word.render(now)) for one, word in RIGHT_WORDS.items()]
        self.reserved.choices = [("", _l("Not said")), ("yes", _l("Yes")), ("no", _l("No"))]
        self.kind.choices = [(kind.value, word.render(now)) for kind, word in KIND_WORDS.items()]
        default = [("", _l("As chosen when the list is submitted"))]
        listing = [(one.value, word.render(now)) for one, word in LISTING_WORDS.items()]
        self.consent.choices = [*default, *listing]
        return self

    def apart(self, suffix: str) -> None:
        """Give every field an id of its own, for a page that shows the form more than once."""
        for field in self:
            field.id += suffix
            field.label.field_id = field.id

    def suggestion(self) -> str | None:
        """What to say beside a reading that is missing: how the title is probably read."""
        if self.reading.data:
            return None
        titles = (self.title.data or "", self.title_ja.data or "")
        found = next((one for one in titles if readings.is_japanese(one)), "")
        reading = readings.suggest(found)
        return _("Probably %(reading)s. Look whether that is right.", reading=reading) if reading else None

    def cells(self) -> dict[Column, str]:
        """The row as texts, as they would stand in a file."""
        given = {column: self[column.value].data or "" for column in Column if column.value in self}
        return {
            column: harmless(one if isinstance(one, str) else "|".join(one)) for column, one in given.items()
        }

    @staticmethod
    def of(row: WorkRow) -> dict[str, str | list[str]]:
        """What the form shows for *row*."""
        return {
            "title": row.title,
            "reading": row.reading,
            "title_ja": row.title_ja,
            "title_en": row.title_en,
            "romanised": row.romanised,
            "kind": row.kind.value,
            "published": row.published,
            "territories": written(row.territories),
            "identifiers": "\n".join(str(one) for one in row.identifiers),
            "co_owners": "\n".join(in_cell(row.co_owners)),
            "url": row.url,
            "code": row.code,
            "consent": row.consent.value if row.consent else "",
            "other_titles": "\n".join(in_cell(row.other_titles)),
            "origin": written(row.origin),
            "role": row.role.value if row.role else "",
            "rights": [one.value for one in row.rights],
            "share": percent(row.share) if row.share else "",
            "since": row.since,
            "until": row.until,
            "notice": row.notice,
            "reserved": {True: "yes", False: "no", None: ""}[row.reserved],
            "reservation": row.reservation,
        }


class SubmitForm(Form):
    """Where works may be listed, and the version that was on the screen."""

    version = IntegerField(widget=HiddenInput(), validators=[InputRequired()])
    consent = RadioField(
        _l("Where may your works be listed?"),
        validators=[InputRequired(_l("Choose where your works may be listed."))],
    )

    def prepare(self) -> SubmitForm:
        """Fill in the choices, in the page's language."""
        now = language()
        self.consent.choices = [(one.value, word.render(now)) for one, word in LISTING_WORDS.items()]
        return self


class ReturnForm(Form):
    """Why a list goes back to its member; remarks at its works can say it too."""

    reason = TextAreaField(_l("What has to be mended"), validators=[Optional(), Length(max=2000)])


class RemarkForm(Form):
    """What staff say to one submitted work; nothing takes the remark away."""

    text = TextAreaField(_l("Remark for the member"))


class ClaimForm(Form):
    """What the member has in a title that another lists too."""

    whose = RadioField(
        _l("Is this title yours?"),
        choices=[("joint", _l("We own it jointly with another member")), ("none", _l("It is not ours"))],
        validators=[InputRequired(_l("Say whether the title is yours."))],
    )
    share = StringField(_l("Your share"), validators=[Optional(), Length(max=40)])
    rights = SelectMultipleField(
        _l("Your rights"), widget=ListWidget(prefix_label=False), option_widget=CheckboxInput()
    )
    territories = StringField(_l("Territories of your rights"), validators=[Optional(), Length(max=2000)])

    def prepare(self) -> ClaimForm:
        """Fill in the choices, in the page's language."""
        self.rights.choices = [(one.value, word.render(language())) for one, word in RIGHT_WORDS.items()]
        return self

    def validate_share(self, field: StringField) -> None:
        """A share as people write it."""
        _understood(cell_parsers.share, field)

    def validate_territories(self, field: StringField) -> None:
        """Countries by name or code."""
        _understood(cell_parsers.territories, field)

    def answer(self, row: WorkRow) -> Answer:
        """What was typed (and is valid); the term is that of the member's list, *row*."""
        if self.whose.data == "none":
            return NOT_OURS
        return replace(
            Answer.of(row),
            share=cell_parsers.share(self.share.data or ""),
            rights=tuple(one for one in Right if one.value in self.rights.data),
            territories=cell_parsers.territories(self.territories.data or ""),
        )

    @staticmethod
    def of(claim: OwnClaim) -> dict[str, Any]:
        """What the form shows: the member's answer, or what its list says."""
        said = claim.answer if claim.answer and claim.answer.ours else Answer.of(claim.row)
        return {
            "whose": None if claim.answer is None else "joint" if claim.answer.ours else "none",
            "share": "" if said.share is None else percent(said.share),
            "rights": [one.value for one in said.rights],
            "territories": written(said.territories),
        }


def _understood(rule: Callable[[str], Any], field: StringField) -> None:
    try:
        rule(field.data or "")
    except cell_parsers.CellError as error:
        raise ValidationError(error.sentence.render(language())) from error


class SettleForm(Form):
    """On what basis staff decide whose titles are."""

    reason = TextAreaField(
        _l("On what basis"),
        validators=[InputRequired(_l("Say on what basis; it is kept with the decision.")), Length(max=2000)],
    )
