"""Pages for downloading works lists."""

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


def _export(act: Actor, kind: str, **scope: Any) -> ResponseReturnValue:
    """Send a small export directly. A large one is requested by POST and runs as a background task."""
    if request.method == "POST":
        return wait(db.run(exports.ask_export, act, **scope, kind=kind))
    exports.require_format(kind)
    if db.read(exports.offered, act, **scope).is_large:
        return _offer(act, **scope)
    data = exports.written(db.read(exports.content, act, **scope, kind=kind), kind, language())
    return download(data, exports.FORMATS[kind].mimetype, exports.file_name(scope["submission_id"], kind))


def _offer(act: Actor, **scope: Any) -> ResponseReturnValue:
    """Render the page that lists the export formats and their purposes."""
    url_args = {"campaign_id": scope["campaign_id"]}
    if scope["submission_id"] is None:
        endpoint, back = ".export", url_for(".show", **url_args)
    else:
        url_args = scope
        endpoint, back = (
            ".export_submission",
            url_for(
                ".staff",
                campaign_id=scope["campaign_id"],
                member_id=scope["member_id"],
                submission=scope["submission_id"],
            ),
        )
    return render_page(
        "export",
        act,
        scope["campaign_id"],
        offered=db.read(exports.offered, act, **scope),
        files=[
            (export_format, url_for(endpoint, **url_args, kind=kind), kind)
            for kind, export_format in exports.FORMATS.items()
        ],
        back=back,
        submission=None if scope["submission_id"] is None else scope,
    )


@route(bp, "/works/template.csv", Permission.works_read)
def template() -> ResponseReturnValue:
    """Download an empty CSV template."""
    return download(spreadsheet.template_csv(language()), "text/csv", "works.csv")


@route(bp, "/campaigns/<campaign_id>/works/files", Permission.works_read)
def files(campaign_id: str) -> ResponseReturnValue:
    """List the export formats for the acting member's draft."""
    act = current_actor()
    return _offer(act, **member_scope(act, campaign_id), submission_id=None)


@route(bp, "/campaigns/<campaign_id>/works/works.<kind>", Permission.works_read, methods=("GET", "POST"))
def export(campaign_id: str, kind: str) -> ResponseReturnValue:
    """Export the acting member's draft in format *kind*."""
    act = current_actor()
    return _export(act, kind, **member_scope(act, campaign_id), submission_id=None)


@route(
    bp,
    "/campaigns/<campaign_id>/works/members/<member_id>/submissions/<submission_id>/files",
    Permission.works_read,
)
def submission_files(campaign_id: str, member_id: str, submission_id: str) -> ResponseReturnValue:
    """List the export formats for a submission."""
    scope = {"campaign_id": campaign_id, "member_id": member_id}
    return _offer(current_actor(), **scope, submission_id=submission_id)


@route(
    bp,
    "/campaigns/<campaign_id>/works/members/<member_id>/submissions/<submission_id>.<kind>",
    Permission.works_read,
    methods=("GET", "POST"),
)
def export_submission(campaign_id: str, member_id: str, submission_id: str, kind: str) -> ResponseReturnValue:
    """Export a submission in format *kind*."""
    scope = {"campaign_id": campaign_id, "member_id": member_id}
    return _export(current_actor(), kind, **scope, submission_id=submission_id)
