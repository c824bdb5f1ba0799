"""The works blueprint, column labels, and helpers shared by its views."""

from __future__ import annotations

from typing import Any, cast

from flask import Blueprint, Response, current_app, redirect, render_template, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.core.i18n.messages import LazyMessage, msg
from portal.tasks.service import Files
from portal.web.responses import as_file
from portal.works.fields.columns import Column
from portal.works.fields.identifiers import NAMES
from portal.works.fields.work import KIND_WORDS, LISTING_WORDS, RIGHT_WORDS, ROLE_WORDS, TITLE_WORDS, percent
from portal.works.filters import STATE_WORDS

bp = Blueprint("works", __name__)

COLUMN_WORDS: dict[str, LazyMessage | str] = {
    Column.code: msg("Your own code"),
    Column.title_main: msg("Title of the work"),
    Column.reading: msg("Reading (kana)"),
    Column.title_ja: msg("Japanese title"),
    Column.title_en: msg("English title"),
    Column.romanised: msg("Romanised title"),
    Column.kind: msg("Kind"),
    Column.published: msg("First published"),
    Column.territories: msg("Territories of your rights"),
    Column.co_owners: msg("Co-owners"),
    Column.url: msg("Web address"),
    Column.consent: msg("May be listed"),
    Column.identifiers: msg("Identifiers"),
    Column.other_titles: msg("Other titles"),
    Column.origin: msg("Country of origin"),
    Column.role: msg("Your role"),
    Column.rights: msg("Rights"),
    Column.share: msg("Your share"),
    Column.since: msg("Rights from"),
    Column.until: msg("Rights until"),
    Column.notice: msg("Copyright notice"),
    Column.reserved: msg("Data mining reserved"),
    Column.reservation: msg("Reserved where"),
    **{scheme.value: name for scheme, name in NAMES.items()},
}


def own_member(act: Actor) -> str:
    """Return the acting member's ID. Raise `NotFound` if the actor does not belong to a member."""
    if act.member_id is None:
        raise NotFound
    return act.member_id


def member_scope(act: Actor, campaign_id: str) -> dict[str, Any]:
    """Return the campaign and acting member IDs, as keyword arguments for service functions."""
    return {"campaign_id": campaign_id, "member_id": own_member(act)}


def render_page(template: str, act: Actor, campaign_id: str, **values: Any) -> str:
    """Render a works template with the campaign and the shared labels in its context."""
    campaign = db.read(campaigns.get, act, campaign_id)
    return render_template(
        f"works/{template}.html",
        campaign=campaign,
        states=STATE_WORDS,
        kinds=KIND_WORDS,
        listings=LISTING_WORDS,
        columns=COLUMN_WORDS,
        roles=ROLE_WORDS,
        rights=RIGHT_WORDS,
        title_types=TITLE_WORDS,
        percent=percent,
        **values,
    )


def wait(errand_id: str) -> ResponseReturnValue:
    """Redirect to a background task's progress page."""
    return redirect(url_for("errands.show", errand_id=errand_id), 303)


def passing() -> Files:
    """Return the temporary file store."""
    return cast("Files", current_app.extensions["rensho-passing"])


def download(data: bytes, mimetype: str, name: str) -> Response:
    """Return *data* as a file download."""
    response = Response(data, mimetype=mimetype)
    response.headers["Content-Disposition"] = as_file(name)
    return response
