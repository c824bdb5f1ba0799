"""Works that may stand twice in the member's own list."""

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
    """Pairs of works that may be one, side by side with what differs."""
    act = current_actor()
    here = member_scope(act, campaign_id)
    found = db.read(duplicates.doubles, act, **here)
    return render_page(
        "doubles",
        act,
        campaign_id,
        found=found,
        pairs=[(one, compared(one.first.row, one.second.row, language())) for one in found.pairs],
        list=db.read(service.works_list, act, **here),
    )


@route(bp, "/campaigns/<campaign_id>/works/doubles", Permission.works_edit, methods=("POST",))
def decide_double(campaign_id: str) -> ResponseReturnValue:
    """Say of two works that they are one, which makes them one row, or that they are two."""
    act = current_actor()
    here = member_scope(act, campaign_id)
    what: dict[str, Any] = {
        "first": _number("first"),
        "second": _number("second"),
        "shown": _number("version"),
    }
    do = request.form.get("do")
    if do == "ask":
        db.run(duplicates.keep_apart, act, **here, **what, apart=False)
        return flash_and_redirect(msg("The pair is shown again."), ".show_doubles", campaign_id=campaign_id)
    if do == "two":
        db.run(duplicates.keep_apart, act, **here, **what)
        sentence, way_back = msg("They stay two works."), url_for(".decide_double", campaign_id=campaign_id)
        fields = {"first": what["first"], "second": what["second"], "version": what["shown"], "do": "ask"}
    else:
        db.run(duplicates.merge_rows, act, **here, **what)
        sentence, way_back = msg("The two are one work now."), url_for(".undo", campaign_id=campaign_id)
        fields = {"version": what["shown"] + 1}
    given = {name: str(value) for name, value in fields.items()}
    return done_for_now(sentence, way_back, given, ".show_doubles", campaign_id=campaign_id)


@route(bp, "/campaigns/<campaign_id>/works/doubles/look", Permission.works_edit, methods=("POST",))
def look_for_doubles(campaign_id: str) -> ResponseReturnValue:
    """Have a long list looked through by the worker."""
    act = current_actor()
    return wait(db.run(tasks.ask_look, act, **member_scope(act, campaign_id)))


def _number(field: str) -> int:
    text = request.form.get(field, "")
    if not (text.isascii() and text.isdigit() and len(text) < 10):
        raise NotFound
    return int(text)


def compared(one: WorkRow, other: WorkRow, tag: str) -> list[tuple[str, str, str]]:
    """The title, and each field in which two works differ: what it is called, and what either says."""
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
    """The value of a work's field *name* in words, for a reader of language *tag*."""
    if isinstance(value, tuple):
        return " · ".join(said(name, one, tag) for one in value)
    if isinstance(value, bool):
        return (msg("yes") if value else msg("no")).render(tag)
    if isinstance(value, Fraction):
        return percent(value)
    if isinstance(value, StrEnum):
        return _WORDS[value].render(tag)
    if name in {"territories", "origin"}:
        return territory(value, tag)
    return "" if value is None else str(value)
