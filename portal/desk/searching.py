"""Pages of the search over all rooms."""

from __future__ import annotations

from flask import make_response, render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns.service import STAGE_WORDS
from portal.desk import finding
from portal.desk.blueprint import bp
from portal.kernel.act import Permission
from portal.kernel.folding import Words
from portal.kernel.sentence import Sentence, say
from portal.members import service as members
from portal.web import tables
from portal.web.requests import current_act, route, whole_number
from portal.works import service as works

FEW_SUGGESTIONS = 8
KIND_WORDS: dict[finding.Kind, Sentence] = {
    finding.Kind.campaigns: say("Campaigns"),
    finding.Kind.letters: say("Letters"),
    finding.Kind.members: say("Members"),
    finding.Kind.people: say("People"),
    finding.Kind.works: say("Works"),
    finding.Kind.exhibits: say("Exhibits"),
}
ISSUE_WORDS: dict[str, tuple[Sentence, str]] = {
    "reserved": (say("being sealed"), "wait"),
    "sealed": (say("issued"), "good"),
    "published": (say("published"), "good"),
    "superseded": (say("superseded"), "plain"),
    "withdrawn": (say("withdrawn"), "bad"),
}


@route(bp, "/search", Permission.search_use)
def search() -> ResponseReturnValue:
    """What the acting person may see of whatever has the text in it; all kinds, or a page of one."""
    act, text = current_act(), request.args.get("q", "").strip()
    kind = next((one for one in finding.Kind if one == request.args.get("kind")), None)
    why = finding.trouble(text) if text else None
    page = whole_number("page", 1, most=1_000)
    results = None
    if text and why is None:
        results = db.read(finding.search, act, text=text, kind=kind, page=page)
    found = next((one.found for one in results.groups), 0) if results else 0
    _page, pages, _first = tables.cut(found, page, finding.PAGE)
    return render_template(
        "desk/search.html", text=text[: finding.LONGEST], why=why, results=results, kind=kind,
        page=min(page, pages), pages=pages, **_words(),
    ), 422 if why else 200  # fmt: skip


@route(bp, "/search/suggest", Permission.search_use)
def suggest() -> ResponseReturnValue:
    """A few hits as a plain list: alone for a script that asks for a part of a page, else as a page."""
    act, text = current_act(), request.args.get("q", "").strip()
    hits: list[tuple[finding.Group, object]] = []
    words: Words = ()
    if text and finding.trouble(text) is None:
        results = db.read(finding.search, act, text=text, few=FEW_SUGGESTIONS)
        hits, words = list(finding.flat(results, FEW_SUGGESTIONS)), results.words
    part = request.headers.get("HX-Request") == "true"
    template = "desk/suggestions.html" if part else "desk/suggest.html"
    response = make_response(render_template(template, text=text, hits=hits, words=words, **_words()))
    response.headers["Vary"] = "HX-Request, Cookie"
    return response


def _words() -> dict[str, object]:
    return {
        "kinds": KIND_WORDS, "stages": STAGE_WORDS, "issue_words": ISSUE_WORDS, "few": finding.FEW,
        "work_kinds": works.KIND_WORDS, "roles": members.ROLE_WORDS, "is_staff": current_act().is_staff,
    }  # fmt: skip
