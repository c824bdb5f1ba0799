"""Views for the redline between two revisions, as HTML and PDF."""

from __future__ import annotations

import io

from flask import render_template, request, send_file
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.service import RevisionView, order_languages
from portal.drafting.text.redline import group_redline_rows
from portal.drafting.views.base import bp
from portal.members import service as members
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.installation import current_settings
from portal.web.jinja.filters import get_date_style


@route(bp, "/revisions/<revision_id>/changes/<since>", Permission.revision_read)
def changes(revision_id: str, since: str) -> ResponseReturnValue:
    """Show the redline between two revisions. Unchanged text is collapsed unless ``?whole=yes``."""
    act = current_actor()
    old, new, lines = db.read(service.compare_revisions, act, old_id=since, new_id=revision_id)
    return render_template(
        "drafting/changes.html",
        campaign_id=db.read(service.get_letter, act, letter_id=new.letter_id).campaign_id,
        old=old,
        new=new,
        notes=_list_revision_notes(act, old, new),
        whole="whole" in request.args,
        lines=lines,
        stretches={code: group_redline_rows(rows) for code, rows in lines.items()},
        codes=order_languages(tuple(lines), current_language()),
    )


@route(bp, "/revisions/<revision_id>/changes/<since>.pdf", Permission.revision_read)
def changes_paper(revision_id: str, since: str) -> ResponseReturnValue:
    """Download the full redline as a PDF."""
    from portal.drafting.text.redline_pdf import ComparedRevision, RedlinePdfContent, render_redline_pdf

    act = current_actor()
    old, new, lines = db.read(service.compare_revisions, act, old_id=since, new_id=revision_id)
    printed = RedlinePdfContent(
        association=db.fetch(members.get_association).names,
        subject=new.subject,
        old=ComparedRevision(old.number, old.digest, old.published_at),
        new=ComparedRevision(new.number, new.digest, new.published_at),
        notes=_list_revision_notes(act, old, new),
        lines={code: lines[code] for code in order_languages(tuple(lines), current_language())},
        style=get_date_style(),
        rehearsal=current_settings().rehearsal,
    )
    name = f"changes-{old.number}-{new.number}.pdf"
    data = io.BytesIO(render_redline_pdf(printed))
    return send_file(data, mimetype="application/pdf", as_attachment=True, download_name=name, max_age=0)


def _list_revision_notes(act: Actor, old: RevisionView, new: RevisionView) -> tuple[tuple[int, str], ...]:
    """Return (number, note) for each revision after *old*, up to and including *new*."""
    letter = db.read(service.get_letter, act, letter_id=new.letter_id)
    revisions = [
        revision for revision in reversed(letter.revisions) if old.number < revision.number <= new.number
    ]
    return tuple((revision.number, revision.note) for revision in revisions)
