"""Pages of one's own errands, and what the frame of every page says of them."""

from __future__ import annotations

import io
from collections.abc import Mapping
from typing import cast

from flask import Blueprint, current_app, g, render_template, request, send_file, session
from flask.typing import ResponseReturnValue
from flask_babel import format_decimal
from flask_login import current_user

from portal import db
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.tasks import service
from portal.tasks.service import ErrandState, ErrandView, Files, Unit
from portal.web.access import route
from portal.web.context import current_actor, signed_in
from portal.web.hooks import get_hooks
from portal.web.responses import flash_and_redirect

bp = Blueprint("errands", __name__)

STATE_WORDS: Mapping[ErrandState, tuple[LazyMessage, str]] = {
    ErrandState.waiting: (msg("waits its turn"), "wait"),
    ErrandState.running: (msg("in progress"), "info"),
    ErrandState.done: (msg("done"), "good"),
    ErrandState.refused: (msg("could not be done"), "bad"),
    ErrandState.cancelled: (msg("stopped"), "plain"),
}
_TOLD = "errands-told"


@bp.app_template_global("errand_counts")
def counts(errand: ErrandView) -> LazyMessage | None:
    """How much of the current step is done, in its unit; None where nothing is counted."""
    step = errand.current
    if step is None or step.unit is None or errand.total is None:
        return None
    done, total = format_decimal(errand.done), format_decimal(errand.total)
    if step.unit == Unit.rows:
        return msg("%(done)s of %(total)s rows", done=done, total=total)
    if step.unit == Unit.editions:
        return msg("%(done)s of %(total)s editions", done=done, total=total)
    return msg("%(done)s of %(total)s files", done=done, total=total)


# --- pages ----------------------------------------------------------------------------------------


@route(bp, "/work", Permission.errand_use)
def index() -> ResponseReturnValue:
    """What one has asked for of late."""
    return render_template(
        "errands/index.html", errands=db.read(service.mine, current_actor()), states=STATE_WORDS
    )


@route(bp, "/work/<errand_id>", Permission.errand_use)
def show(errand_id: str) -> ResponseReturnValue:
    """How far it is; after its end, what came of it and where it leads."""
    act = current_actor()
    found = db.read(service.errand, act, errand_id=errand_id)
    return render_template(
        "errands/show.html",
        errand=found,
        states=STATE_WORDS,
        now=act.at,
        kept=get_hooks().read_retention_period("files"),
    )


@route(bp, "/work/<errand_id>/file", Permission.errand_use)
def file(errand_id: str) -> ResponseReturnValue:
    """The file that was made."""
    found = db.read(service.file_of, current_actor(), errand_id=errand_id)
    data = cast("Files", current_app.extensions["rensho-passing"]).get(found.digest)
    return send_file(
        io.BytesIO(data), mimetype=found.mimetype, as_attachment=True, download_name=found.name, max_age=0
    )


@route(bp, "/work/<errand_id>/seen", Permission.errand_use, methods=("POST",))
def seen(errand_id: str) -> ResponseReturnValue:
    """The end was on the screen."""
    db.run(service.seen, current_actor(), errand_id=errand_id)
    return "", 204


@route(bp, "/work/<errand_id>/stop", Permission.errand_use, methods=("POST",))
def stop(errand_id: str) -> ResponseReturnValue:
    """Stop it, where that does no harm."""
    db.run(service.cancel, current_actor(), errand_id=errand_id)
    return flash_and_redirect(msg("You stopped this. Nothing was changed."), ".show", errand_id=errand_id)


# --- the frame of every page ----------------------------------------------------------------------


def _unseen() -> tuple[ErrandView, ...]:
    """The person's errands that run, or whose end was not seen: asked for once a request."""
    if not current_user.is_authenticated or signed_in().seat_id is None:
        return ()
    if "errands_unseen" not in g:
        g.errands_unseen = db.read(service.unseen, current_actor())
    return cast("tuple[ErrandView, ...]", g.errands_unseen)


@bp.app_template_global("work_in_progress")
def work_in_progress() -> tuple[ErrandView, ...]:
    """The person's errands that wait or run; for the frame."""
    return tuple(one for one in _unseen() if one.is_open)


@bp.app_template_global("work_notices")
def work_notices() -> tuple[ErrandView, ...]:
    """Errands that have ended since the last page, each told once in a browser.

    Which were told is kept in the browser's cookie, like every notice: a GET changes nothing of ours.
    """
    if "X-Looks-Again" in request.headers:  # our own script, which shows the progress alone
        return ()
    ended = [one for one in _unseen() if not one.is_open]
    told = set(session.get(_TOLD, []))
    new = [one for one in ended if one.id[:12] + one.id[-6:] not in told]
    if new:
        session[_TOLD] = [one.id[:12] + one.id[-6:] for one in ended]
    here = (request.view_args or {}).get("errand_id")
    return tuple(one for one in new if one.id != here)
