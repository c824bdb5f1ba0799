"""The global search page and its suggestions."""

from __future__ import annotations

from flask import make_response, render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns.service import STAGE_LABELS
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.normalization import SearchTerms
from portal.core.permissions import Permission
from portal.home import search as dashboard_search
from portal.home.views.base import bp
from portal.members.dto import ROLE_LABELS
from portal.web.access import route
from portal.web.components import tables
from portal.web.context import current_actor
from portal.web.parameters import get_int_parameter
from portal.works.fields import work

MAX_SUGGESTIONS = 8
KIND_LABELS: dict[dashboard_search.SearchKind, LazyMessage] = {
    dashboard_search.SearchKind.campaigns: msg("Letters"),
    dashboard_search.SearchKind.letters: msg("Drafts and issued letters"),
    dashboard_search.SearchKind.members: msg("Members"),
    dashboard_search.SearchKind.people: msg("Users"),
    dashboard_search.SearchKind.works: msg("Works"),
    dashboard_search.SearchKind.exhibits: msg("Exhibits"),
}
ISSUE_LABELS: dict[str, tuple[LazyMessage, str]] = {
    "reserved": (msg("Being sealed"), "wait"),
    "sealed": (msg("Issued"), "good"),
    "published": (msg("Published"), "good"),
    "superseded": (msg("Superseded"), "plain"),
    "withdrawn": (msg("Withdrawn"), "bad"),
}


@route(bp, "/search", Permission.search_use)
def search() -> ResponseReturnValue:
    """Show the search results that the actor may see: a few of every kind, or a page of one kind."""
    act, text = current_actor(), request.args.get("q", "").strip()
    kind = next(
        (candidate for candidate in dashboard_search.SearchKind if candidate == request.args.get("kind")),
        None,
    )
    error = dashboard_search.check_search_text(text) if text else None
    page = get_int_parameter("page", 1, most=1_000)
    results = None
    if text and error is None:
        results = db.read(dashboard_search.search_all, act, text=text, kind=kind, page=page)
    total = next((group.found for group in results.groups), 0) if results else 0
    _page, pages, _offset = tables.get_page_bounds(total, page, dashboard_search.SEARCH_PAGE_SIZE)
    return render_template(
        "home/search.html",
        text=text[: dashboard_search.MAX_QUERY_LENGTH],
        why=error,
        results=results,
        kind=kind,
        page=min(page, pages),
        pages=pages,
        **_get_template_context(),
    ), 422 if error else 200


@route(bp, "/search/suggest", Permission.search_use)
def suggest() -> ResponseReturnValue:
    """Show a few results as a plain list: a fragment for htmx, otherwise a full page."""
    act, text = current_actor(), request.args.get("q", "").strip()
    hits: list[tuple[dashboard_search.SearchResultGroup, object]] = []
    words: SearchTerms = ()
    if text and dashboard_search.check_search_text(text) is None:
        results = db.read(dashboard_search.search_all, act, text=text, few=MAX_SUGGESTIONS)
        hits, words = list(dashboard_search.select_top_hits(results, MAX_SUGGESTIONS)), results.words
    is_fragment = request.headers.get("HX-Request") == "true"
    template = "home/suggestions.html" if is_fragment else "home/suggest.html"
    response = make_response(
        render_template(template, text=text, hits=hits, terms=words, **_get_template_context())
    )
    response.headers["Vary"] = "HX-Request, Cookie"
    return response


def _get_template_context() -> dict[str, object]:
    return {
        "kinds": KIND_LABELS,
        "stages": STAGE_LABELS,
        "issue_words": ISSUE_LABELS,
        "preview_limit": dashboard_search.RESULTS_PER_KIND,
        "work_kinds": work.KIND_LABELS,
        "roles": ROLE_LABELS,
        "is_staff": current_actor().is_staff,
        "may_erase": current_actor().may(Permission.person_manage),
    }
