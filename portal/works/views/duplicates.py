"""Pages for reviewing possible duplicates in the member's own list."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from fractions import Fraction
from typing import Any, Final

from flask import request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import NotFound
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.web.access import route
from portal.web.context import current_actor, language
from portal.web.responses import done_for_now, flash_and_redirect
from portal.works import service, tasks
from portal.works.fields.columns import HEADINGS, Column
from portal.works.fields.territories import name as territory
from portal.works.fields.work import KIND_WORDS, LISTING_WORDS, RIGHT_WORDS, ROLE_WORDS, WorkRow, percent
from portal.works.lists import duplicates
from portal.works.matching.diff import COMPARED
from portal.works.views.base import bp, member_scope, render_page, wait

_WORDS: Final[Mapping[str, LazyMessage]] = {
    str(value): word
    for words in (KIND_WORDS, LISTING_WORDS, ROLE_WORDS, RIGHT_WORDS)
    for value, word in words.items()
}


@route(bp, "/campaigns/<campaign_id>/works/doubles", Permission.works_read)
def show_doubles(campaign_id: str) -> ResponseReturnValue:
    """Show possible duplicates side by side, with the fields that differ."""
    act = current_actor()
    scope = member_scope(act, campaign_id)
    result = db.read(duplicates.doubles, act, **scope)
    return render_page(
        "doubles",
        act,
        campaign_id,
        found=result,
        pairs=[(pair, compared(pair.first.row, pair.second.row, language())) for pair in result.pairs],
        list=db.read(service.works_list, act, **scope),
    )


@route(bp, "/campaigns/<campaign_id>/works/doubles", Permission.works_edit, methods=("POST",))
def decide_double(campaign_id: str) -> ResponseReturnValue:
    """Merge two works into one row, mark them as distinct, or remove that mark."""
    act = current_actor()
    scope = member_scope(act, campaign_id)
    pair: dict[str, Any] = {
        "first": _number("first"),
        "second": _number("second"),
        "shown": _number("version"),
    }
    action = request.form.get("do")
    if action == "ask":
        db.run(duplicates.keep_apart, act, **scope, **pair, apart=False)
        return flash_and_redirect(msg("The pair is shown again."), ".show_doubles", campaign_id=campaign_id)
    if action == "two":
        db.run(duplicates.keep_apart, act, **scope, **pair)
        message, undo_url = msg("They stay two works."), url_for(".decide_double", campaign_id=campaign_id)
        fields = {"first": pair["first"], "second": pair["second"], "version": pair["shown"], "do": "ask"}
    else:
        db.run(duplicates.merge_rows, act, **scope, **pair)
        message, undo_url = msg("The two are one work now."), url_for(".undo", campaign_id=campaign_id)
        fields = {"version": pair["shown"] + 1}
    undo_fields = {name: str(value) for name, value in fields.items()}
    return done_for_now(message, undo_url, undo_fields, ".show_doubles", campaign_id=campaign_id)


@route(bp, "/campaigns/<campaign_id>/works/doubles/look", Permission.works_edit, methods=("POST",))
def look_for_doubles(campaign_id: str) -> ResponseReturnValue:
    """Start a background scan of a long list for duplicates."""
    act = current_actor()
    return wait(db.run(tasks.ask_look, act, **member_scope(act, campaign_id)))


def _number(field: str) -> int:
    text = request.form.get(field, "")
    if not (text.isascii() and text.isdigit() and len(text) < 10):
        raise NotFound
    return int(text)


def compared(one: WorkRow, other: WorkRow, tag: str) -> list[tuple[str, str, str]]:
    """Return (label, first value, second value) for the title and each field that differs."""
    return [
        (
            HEADINGS[Column(name)][tag == "ja"],
            said(name, getattr(one, name), tag),
            said(name, getattr(other, name), tag),
        )
        for name in COMPARED
        if name == "title" or getattr(one, name) != getattr(other, name)
    ]


def said(name: str, value: Any, tag: str) -> str:
    """Format the value of the work field *name* for display in language *tag*."""
    if isinstance(value, tuple):
        return " · ".join(said(name, item, tag) for item in value)
    if isinstance(value, bool):
        return (msg("yes") if value else msg("no")).render(tag)
    if isinstance(value, Fraction):
        return percent(value)
    if isinstance(value, StrEnum):
        return _WORDS[value].render(tag)
    if name in {"territories", "origin"}:
        return territory(value, tag)
    return "" if value is None else str(value)
