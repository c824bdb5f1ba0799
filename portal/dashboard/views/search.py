"""The global search page and its suggestions."""

from __future__ import annotations

from flask import make_response, render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns.service import STAGE_WORDS
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.normalization import Words
from portal.core.permissions import Permission
from portal.dashboard import search as dashboard_search
from portal.dashboard.views.base import bp
from portal.members import service as members
from portal.web.access import route
from portal.web.components import tables
from portal.web.context import current_actor
from portal.web.parameters import whole_number
from portal.works import service as works

FEW_SUGGESTIONS = 8
KIND_WORDS: dict[dashboard_search.Kind, LazyMessage] = {
    dashboard_search.Kind.campaigns: msg("Campaigns"),
    dashboard_search.Kind.letters: msg("Letters"),
    dashboard_search.Kind.members: msg("Members"),
    dashboard_search.Kind.people: msg("People"),
    dashboard_search.Kind.works: msg("Works"),
    dashboard_search.Kind.exhibits: msg("Exhibits"),
}
ISSUE_WORDS: dict[str, tuple[LazyMessage, str]] = {
    "reserved": (msg("being sealed"), "wait"),
    "sealed": (msg("issued"), "good"),
    "published": (msg("published"), "good"),
    "superseded": (msg("superseded"), "plain"),
    "withdrawn": (msg("withdrawn"), "bad"),
}


@route(bp, "/search", Permission.search_use)
def search() -> ResponseReturnValue:
    """Show the search results that the actor may see: a few of every kind, or a page of one kind."""
    act, text = current_actor(), request.args.get("q", "").strip()
    kind = next(
        (candidate for candidate in dashboard_search.Kind if candidate == request.args.get("kind")), None
    )
    error = dashboard_search.trouble(text) if text else None
    page = whole_number("page", 1, most=1_000)
    results = None
    if text and error is None:
        results = db.read(dashboard_search.search, act, text=text, kind=kind, page=page)
    total = next((group.found for group in results.groups), 0) if results else 0
    _page, pages, _first = tables.cut(total, page, dashboard_search.PAGE)
    return render_template(
        "desk/search.html",
        text=text[: dashboard_search.LONGEST],
        why=error,
        results=results,
        kind=kind,
        page=min(page, pages),
        pages=pages,
        **_words(),
    ), 422 if error else 200


@route(bp, "/search/suggest", Permission.search_use)
def suggest() -> ResponseReturnValue:
    """Show a few results as a plain list: a fragment for htmx, otherwise a full page."""
    act, text = current_actor(), request.args.get("q", "").strip()
    hits: list[tuple[dashboard_search.Group, object]] = []
    words: Words = ()
    if text and dashboard_search.trouble(text) is None:
        results = db.read(dashboard_search.search, act, text=text, few=FEW_SUGGESTIONS)
        hits, words = list(dashboard_search.flat(results, FEW_SUGGESTIONS)), results.words
    is_fragment = request.headers.get("HX-Request") == "true"
    template = "desk/suggestions.html" if is_fragment else "desk/suggest.html"
    response = make_response(render_template(template, text=text, hits=hits, words=words, **_words()))
    response.headers["Vary"] = "HX-Request, Cookie"
    return response


def _words() -> dict[str, object]:
    return {
        "kinds": KIND_WORDS,
        "stages": STAGE_WORDS,
        "issue_words": ISSUE_WORDS,
        "few": dashboard_search.FEW,
        "work_kinds": works.KIND_WORDS,
        "roles": members.ROLE_WORDS,
        "is_staff": current_actor().is_staff,
    }
