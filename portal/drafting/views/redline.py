"""What changed between two revisions: as a page and on paper."""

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
    """The redline between two revisions of a letter; what is the same is folded, unless ``?whole=yes``."""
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
        stretches={code: folded(some) for code, some in lines.items()},
        codes=languages_first(tuple(lines), language()),
    )


@route(bp, "/revisions/<revision_id>/changes/<since>.pdf", Permission.revision_read)
def changes_paper(revision_id: str, since: str) -> ResponseReturnValue:
    """The same redline, whole, as a PDF."""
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
    """Number and note of every revision after the old one, up to the new: what changed and why."""
    letter = db.read(service.letter, act, letter_id=new.letter_id)
    passed = [one for one in reversed(letter.revisions) if old.number < one.number <= new.number]
    return tuple((one.number, one.note) for one in passed)
