"""Views for the redline between two revisions, as HTML and PDF."""

from __future__ import annotations

import io

from flask import current_app, render_template, request, send_file
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.service import RevisionView, languages_first
from portal.drafting.text.redline import folded
from portal.drafting.views.base import bp
from portal.members import service as members
from portal.web.access import route
from portal.web.context import current_actor, language
from portal.web.jinja.filters import style


@route(bp, "/revisions/<revision_id>/changes/<since>", Permission.revision_read)
def changes(revision_id: str, since: str) -> ResponseReturnValue:
    """Show the redline between two revisions. Unchanged text is collapsed unless ``?whole=yes``."""
    act = current_actor()
    old, new, lines = db.read(service.changes, act, old_id=since, new_id=revision_id)
    return render_template(
        "drafting/changes.html",
        campaign_id=db.read(service.letter, act, letter_id=new.letter_id).campaign_id,
        old=old,
        new=new,
        notes=_notes(act, old, new),
        whole="whole" in request.args,
        lines=lines,
        stretches={code: folded(rows) for code, rows in lines.items()},
        codes=languages_first(tuple(lines), language()),
    )


@route(bp, "/revisions/<revision_id>/changes/<since>.pdf", Permission.revision_read)
def changes_paper(revision_id: str, since: str) -> ResponseReturnValue:
    """Download the full redline as a PDF."""
    from portal.drafting.text.redline_pdf import Edition, Printed, redline_pdf

    act = current_actor()
    old, new, lines = db.read(service.changes, act, old_id=since, new_id=revision_id)
    printed = Printed(
        association=db.read(lambda session, _act: members.association(session), act).names,
        subject=new.subject,
        old=Edition(old.number, old.digest, old.published_at),
        new=Edition(new.number, new.digest, new.published_at),
        notes=_notes(act, old, new),
        lines={code: lines[code] for code in languages_first(tuple(lines), language())},
        style=style(),
        rehearsal=current_app.extensions["rensho-settings"].rehearsal,
    )
    name = f"changes-{old.number}-{new.number}.pdf"
    data = io.BytesIO(redline_pdf(printed))
    return send_file(data, mimetype="application/pdf", as_attachment=True, download_name=name, max_age=0)


def _notes(act: Actor, old: RevisionView, new: RevisionView) -> tuple[tuple[int, str], ...]:
    """Return (number, note) for each revision after *old*, up to and including *new*."""
    letter = db.read(service.letter, act, letter_id=new.letter_id)
    revisions = [
        revision for revision in reversed(letter.revisions) if old.number < revision.number <= new.number
    ]
    return tuple((revision.number, revision.note) for revision in revisions)
