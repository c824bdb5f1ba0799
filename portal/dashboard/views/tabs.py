"""A letter's tabs: which of them it has, and where the Letter tab leads."""

from __future__ import annotations

from typing import Any

import sqlalchemy as sa
from flask import redirect, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.permissions import Permission
from portal.dashboard.views.base import bp
from portal.drafting import service as drafting
from portal.evidence.service import select_any_exhibit
from portal.letters.register.queries import select_any_sealed_issue
from portal.web.access import route
from portal.web.context import current_actor


@db.prepared_query
def _query_optional_tabs(campaign_id: str) -> sa.Executable:
    return sa.select(
        select_any_sealed_issue(campaign_id).label("delivery"),
        select_any_exhibit(campaign_id).label("exhibits"),
    )


@bp.app_template_global()
def optional_tabs(campaign_id: str) -> Any:
    """Return whether the campaign has the ``delivery`` and ``exhibits`` tabs. The caller checks access."""
    return db.fetch(_query_optional_tabs, campaign_id)[0]


@route(bp, "/campaigns/<campaign_id>/letter", Permission.letter_read)
def letter(campaign_id: str) -> ResponseReturnValue:
    """Redirect to the text of the campaign's letter, or to the list unless there is exactly one.

    For staff, supplements do not count: they have the original's text.
    """
    act = current_actor()
    letters = db.read(drafting.list_letters, act, campaign_id=campaign_id)
    letters = tuple(view for view in letters if not (act.is_staff and view.supplements))
    if len(letters) != 1:
        return redirect(url_for("drafting.letters", campaign_id=campaign_id), 303)
    [only_letter] = letters
    if only_letter.latest is not None:
        return redirect(url_for("drafting.revision", revision_id=only_letter.latest.id), 303)
    can_edit = act.may(Permission.text_edit) and only_letter.abandoned_at is None
    return redirect(
        url_for("drafting.edit" if can_edit else "drafting.letter", letter_id=only_letter.id), 303
    )
