"""Pages of the readiness check: what a draft still lacks, and the words that wait for counsel."""

from __future__ import annotations

from typing import Final

from flask import render_template, request
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from wtforms import TextAreaField
from wtforms.validators import DataRequired, Length

from portal import db
from portal.campaigns import service as campaigns
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.antitrust import holds as antitrust_holds
from portal.drafting.antitrust.screening import MEANINGS
from portal.drafting.readiness import service as readines_service
from portal.drafting.readiness.checks import CheckResult
from portal.drafting.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import Form
from portal.web.responses import flash_and_redirect

THINGS: Final = {
    antitrust_holds.LETTER: msg("in the letter"),
    "comment": msg("in a comment"),
    "proposal": msg("in a proposal"),
}
"""Where words stand, by the kind of the thing."""


class DecisionForm(Form):
    """Counsel's reason; the button says whether the words are cleared."""

    reason = TextAreaField(
        _l("Reason"),
        validators=[
            DataRequired(_l("Give a reason; whoever wrote the words reads it.")),
            Length(max=antitrust_holds.MAX_REASON),
        ],
    )


@route(bp, "/drafts/<letter_id>/readiness", Permission.text_edit)
def readiness(letter_id: str) -> ResponseReturnValue:
    """What the draft still lacks, each with the place to mend it."""
    act = current_actor()
    letter = db.read(service.letter, act, letter_id=letter_id)
    items: tuple[CheckResult, ...] = ()
    problems: tuple[FieldError, ...] = ()
    try:
        items = db.read(readines_service.draft_items, act, letter_id=letter_id)
    except ValidationError as error:
        problems = error.problems
    return render_template("drafting/readiness.html", letter=letter, looked_at=items, problems=problems)


@route(bp, "/drafts/<letter_id>/readiness/counsel", Permission.text_edit, methods=("POST",))
def ask_counsel(letter_id: str) -> ResponseReturnValue:
    """Have counsel look at the draft's words that could touch competition law."""
    waiting = db.run(readines_service.ask_counsel, current_actor(), letter_id=letter_id)
    sentence = msg_plural("%(n)s text waits for counsel.", "%(n)s texts wait for counsel.", waiting)
    return flash_and_redirect(sentence, "drafting.readiness", letter_id=letter_id)


@route(bp, "/campaigns/<campaign_id>/wording", Permission.comment_moderate)
def wording(campaign_id: str) -> ResponseReturnValue:
    """The words of a campaign that wait for counsel, and what was decided."""
    act = current_actor()
    campaign = db.read(campaigns.get, act, campaign_id)
    holds = db.read(antitrust_holds.holds, act, campaign_id=campaign_id)
    return render_template("drafting/wording.html", campaign=campaign, holds=holds, things=THINGS)


@route(bp, "/wording/<hold_id>", Permission.wording_clear, methods=("GET", "POST"))
def decide_wording(hold_id: str) -> ResponseReturnValue:
    """Counsel reads marked words in their text, and clears or refuses them."""
    act = current_actor()
    hold = db.read(antitrust_holds.get, act, hold_id=hold_id)
    form = DecisionForm()
    if form.validate_on_submit():
        clear = "clear" in request.form
        db.run(antitrust_holds.decide, act, hold_id=hold_id, clear=clear, reason=form.reason.data)
        return flash_and_redirect(_said(clear=clear), "drafting.wording", campaign_id=hold.campaign_id)
    page = render_template(
        "drafting/decide_wording.html", hold=hold, form=form, meanings=MEANINGS, things=THINGS
    )
    return page, 422 if form.errors else 200


def _said(*, clear: bool) -> LazyMessage:
    return msg("The words are cleared.") if clear else msg("The words are refused.")
