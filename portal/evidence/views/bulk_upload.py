"""Several exhibits on one page: those that a letter's brief describes only need their files."""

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
from portal.evidence.forms import RowForm
from portal.evidence.service import Described
from portal.evidence.views.base import bp, files
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import Form
from portal.web.hooks import get_hooks
from portal.web.responses import flash_and_redirect

EMPTY: Final = 4
"""Rows that are offered where no brief describes any."""


@dataclass
class Row:
    """One exhibit of the page: its fields, what the brief says of it, and what kept it from being added."""

    form: RowForm
    described: Described | None = None
    problems: Sequence[FieldError] = ()

    @property
    def is_wrong(self) -> bool:
        return bool(self.problems or self.form.errors)

    def add(self, act: Actor, campaign_id: str) -> int | None:
        """Add it in a transaction of its own, so that what is wrong in one row loses no other.

        Its number; None if it was not added.
        """
        if not self.form.validate():
            return None
        known = self.described
        asked = {"number": known.number, "sha256": known.sha256} if known else {}
        given = {**self.form.values, **asked}
        try:
            return db.run(service.add, act, campaign_id=campaign_id, files=files(), **given).number
        except ValidationError as error:
            self.problems = error.problems
            return None


@route(bp, "/campaigns/<campaign_id>/exhibits/several", Permission.exhibit_add, methods=("GET", "POST"))
def several(campaign_id: str) -> ResponseReturnValue:
    """Add the exhibits that the letter's brief describes, or several others, at once."""
    act, form = current_actor(), Form()
    campaign = db.read(campaigns.get, act, campaign_id)
    rows, added = _rows(act, campaign_id), list[int]()
    sent = form.validate_on_submit()
    if sent:
        chosen = [row for row in rows if row.form.is_given or (row.described is None and row.form.is_begun)]
        numbers = {id(row): row.add(act, campaign_id) for row in chosen}
        added = [number for number in numbers.values() if number is not None]
        rows = [row for row in rows if numbers.get(id(row)) is None]
        if added and not any(row.described or row.is_wrong for row in rows):
            return _onwards(campaign_id, _said(added))
    page = render_template(
        "evidence/several.html",
        campaign=campaign,
        form=form,
        rows=rows,
        letter_id=request.args.get("letter"),
        added=_said(added) if added else None,
        sent=sent,
        described=any(row.described for row in rows),
    )
    return page, 422 if sent or form.errors else 200


def _rows(act: Actor, campaign_id: str) -> list[Row]:
    described = db.read(get_hooks().list_missing_exhibits, act, campaign_id)
    if described:
        return [Row(RowForm.of(f"exhibit{one.number}-", one), one) for one in described]
    return [Row(RowForm.of(f"more{place}-", None)) for place in range(1, EMPTY + 1)]


def _said(added: Sequence[int]) -> LazyMessage:
    return msg_plural("%(n)s exhibit is added.", "%(n)s exhibits are added.", len(added))


def _onwards(campaign_id: str, said: LazyMessage) -> ResponseReturnValue:
    """Back to the draft from which one was sent here, else to the exhibits."""
    letter_id = request.args.get("letter")
    if letter_id:
        return flash_and_redirect(said, "drafting.edit", letter_id=letter_id)
    return flash_and_redirect(said, "evidence.index", campaign_id=campaign_id)
