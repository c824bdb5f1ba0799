"""Bulk upload of exhibits. Those that a letter's brief describes need only their files."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from flask import render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg_plural
from portal.core.permissions import Permission
from portal.evidence import service
from portal.evidence.forms import BulkExhibitForm
from portal.evidence.service import ExpectedExhibit
from portal.evidence.views.base import bp, get_exhibit_store
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import Form
from portal.web.hooks import get_hooks
from portal.web.responses import flash_and_redirect

BLANK_ROWS: Final = 4
"""Number of blank rows shown when no brief describes any exhibits."""


@dataclass
class BulkExhibitRow:
    """One exhibit on the page: its form, its description in the brief, and any errors."""

    form: BulkExhibitForm
    described: ExpectedExhibit | None = None
    problems: Sequence[FieldError] = ()

    @property
    def is_wrong(self) -> bool:
        return bool(self.problems or self.form.errors)

    def add(self, act: Actor, campaign_id: str) -> int | None:
        """Add the exhibit and return its number, or None if it was not added.

        Each row has its own transaction, so an error in one row does not lose the others.
        """
        if not self.form.validate():
            return None
        expected = self.described
        expected_values = {"number": expected.number, "sha256": expected.sha256} if expected else {}
        values = {**self.form.values, **expected_values}
        try:
            return db.run(
                service.add_exhibit, act, campaign_id=campaign_id, files=get_exhibit_store(), **values
            ).number
        except ValidationError as error:
            self.problems = error.problems
            return None


@route(bp, "/campaigns/<campaign_id>/exhibits/several", Permission.exhibit_add, methods=("GET", "POST"))
def several(campaign_id: str) -> ResponseReturnValue:
    """Add several exhibits at once: those that the letter's brief describes or, if there are none, any."""
    act, form = current_actor(), Form()
    campaign = db.read(campaigns.get_campaign, act, campaign_id)
    rows, added = _build_rows(act, campaign_id), list[int]()
    submitted = form.validate_on_submit()
    if submitted:
        chosen = [row for row in rows if row.form.is_given or (row.described is None and row.form.is_begun)]
        numbers = {id(row): row.add(act, campaign_id) for row in chosen}
        added = [number for number in numbers.values() if number is not None]
        rows = [row for row in rows if numbers.get(id(row)) is None]
        if added and not any(row.described or row.is_wrong for row in rows):
            return _redirect_back(campaign_id, _added_message(added))
    page = render_template(
        "evidence/several.html",
        campaign=campaign,
        form=form,
        rows=rows,
        letter_id=request.args.get("letter"),
        added=_added_message(added) if added else None,
        sent=submitted,
        described=any(row.described for row in rows),
    )
    return page, 422 if submitted or form.errors else 200


def _build_rows(act: Actor, campaign_id: str) -> list[BulkExhibitRow]:
    described = db.read(get_hooks().list_missing_exhibits, act, campaign_id)
    if described:
        return [
            BulkExhibitRow(BulkExhibitForm.of(f"exhibit{expected.number}-", expected), expected)
            for expected in described
        ]
    return [
        BulkExhibitRow(BulkExhibitForm.of(f"more{position}-", None)) for position in range(1, BLANK_ROWS + 1)
    ]


def _added_message(added: Sequence[int]) -> LazyMessage:
    return msg_plural("%(n)s exhibit added.", "%(n)s exhibits added.", len(added))


def _redirect_back(campaign_id: str, message: LazyMessage) -> ResponseReturnValue:
    """Redirect to the draft that the user came from, or else to the list of exhibits."""
    letter_id = request.args.get("letter")
    if letter_id:
        return flash_and_redirect(message, "drafting.edit", letter_id=letter_id)
    return flash_and_redirect(message, "evidence.index", campaign_id=campaign_id)
