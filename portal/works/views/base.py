"""What all pages of works lists need: where they are registered, for whom they are, the words for columns."""

from __future__ import annotations

from typing import Any, cast

from flask import Blueprint, Response, current_app, redirect, render_template, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Act
from portal.core.errors import NotFound
from portal.core.i18n.messages import Sentence, say
from portal.tasks.service import Files
from portal.web.responses import as_file
from portal.works.fields.columns import Column
from portal.works.fields.identifiers import NAMES
from portal.works.fields.work import KIND_WORDS, LISTING_WORDS, RIGHT_WORDS, ROLE_WORDS, TITLE_WORDS, percent
from portal.works.filters import STATE_WORDS

bp = Blueprint("works", __name__)

COLUMN_WORDS: dict[str, Sentence | str] = {
    Column.code: say("Your own code"),
    Column.title_main: say("Title of the work"),
    Column.reading: say("Reading (kana)"),
    Column.title_ja: say("Japanese title"),
    Column.title_en: say("English title"),
    Column.romanised: say("Romanised title"),
    Column.kind: say("Kind"),
    Column.published: say("First published"),
    Column.territories: say("Territories of your rights"),
    Column.co_owners: say("Co-owners"),
    Column.url: say("Web address"),
    Column.consent: say("May be listed"),
    Column.identifiers: say("Identifiers"),
    Column.other_titles: say("Other titles"),
    Column.origin: say("Country of origin"),
    Column.role: say("Your role"),
    Column.rights: say("Rights"),
    Column.share: say("Your share"),
    Column.since: say("Rights from"),
    Column.until: say("Rights until"),
    Column.notice: say("Copyright notice"),
    Column.reserved: say("Data mining reserved"),
    Column.reservation: say("Reserved where"),
    **{scheme.value: name for scheme, name in NAMES.items()},
}


def own_member(act: Act) -> str:
    """The acting member; a list is always some member's."""
    if act.member_id is None:
        raise NotFound
    return act.member_id


def in_campaign(act: Act, campaign_id: str) -> dict[str, Any]:
    """The acting member's place in a campaign, as use cases take it."""
    return {"campaign_id": campaign_id, "member_id": own_member(act)}


def rendered(template: str, act: Act, campaign_id: str, **values: Any) -> str:
    """A page of the room, with the campaign and the words that its templates use."""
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
    """To the page that shows how far the worker is."""
    return redirect(url_for("errands.show", errand_id=errand_id), 303)


def passing() -> Files:
    """Where files are for some days."""
    return cast("Files", current_app.extensions["rensho-passing"])


def download(data: bytes, mimetype: str, name: str) -> Response:
    """A file to take along."""
    response = Response(data, mimetype=mimetype)
    response.headers["Content-Disposition"] = as_file(name)
    return response
