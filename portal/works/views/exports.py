"""Works lists to take along."""

from __future__ import annotations

from typing import Any

from flask import request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.permissions import Permission
from portal.web.access import route
from portal.web.context import current_actor, language
from portal.works import exports
from portal.works.formats import spreadsheet
from portal.works.views.base import bp, download, member_scope, render_page, wait


def _export(act: Actor, kind: str, **what: Any) -> ResponseReturnValue:
    """A small list at once; a large one is asked for (POST), and made by the worker."""
    if request.method == "POST":
        return wait(db.run(exports.ask_export, act, **what, kind=kind))
    exports.require_format(kind)
    if db.read(exports.offered, act, **what).is_large:
        return _offer(act, **what)
    data = exports.written(db.read(exports.content, act, **what, kind=kind), kind, language())
    return download(data, exports.FORMATS[kind].mimetype, exports.file_name(what["submission_id"], kind))


def _offer(act: Actor, **what: Any) -> ResponseReturnValue:
    """The page that says which files there are, and what each is for."""
    there = {"campaign_id": what["campaign_id"]}
    if what["submission_id"] is None:
        address, back = ".export", url_for(".show", **there)
    else:
        there = what
        address, back = (
            ".export_submission",
            url_for(
                ".staff",
                campaign_id=what["campaign_id"],
                member_id=what["member_id"],
                submission=what["submission_id"],
            ),
        )
    return render_page(
        "export",
        act,
        what["campaign_id"],
        offered=db.read(exports.offered, act, **what),
        files=[(one, url_for(address, **there, kind=kind), kind) for kind, one in exports.FORMATS.items()],
        back=back,
        submission=None if what["submission_id"] is None else what,
    )


@route(bp, "/works/template.csv", Permission.works_read)
def template() -> ResponseReturnValue:
    """An empty list to fill in."""
    return download(spreadsheet.template_csv(language()), "text/csv", "works.csv")


@route(bp, "/campaigns/<campaign_id>/works/files", Permission.works_read)
def files(campaign_id: str) -> ResponseReturnValue:
    """Which files there are of the acting member's list."""
    act = current_actor()
    return _offer(act, **member_scope(act, campaign_id), submission_id=None)


@route(bp, "/campaigns/<campaign_id>/works/works.<kind>", Permission.works_read, methods=("GET", "POST"))
def export(campaign_id: str, kind: str) -> ResponseReturnValue:
    """The acting member's list as a file of one kind."""
    act = current_actor()
    return _export(act, kind, **member_scope(act, campaign_id), submission_id=None)


@route(
    bp,
    "/campaigns/<campaign_id>/works/members/<member_id>/submissions/<submission_id>/files",
    Permission.works_read,
)
def submission_files(campaign_id: str, member_id: str, submission_id: str) -> ResponseReturnValue:
    """Which files there are of a submission."""
    here = {"campaign_id": campaign_id, "member_id": member_id}
    return _offer(current_actor(), **here, submission_id=submission_id)


@route(
    bp,
    "/campaigns/<campaign_id>/works/members/<member_id>/submissions/<submission_id>.<kind>",
    Permission.works_read,
    methods=("GET", "POST"),
)
def export_submission(campaign_id: str, member_id: str, submission_id: str, kind: str) -> ResponseReturnValue:
    """A submission as a file of one kind."""
    here = {"campaign_id": campaign_id, "member_id": member_id}
    return _export(current_actor(), kind, **here, submission_id=submission_id)
