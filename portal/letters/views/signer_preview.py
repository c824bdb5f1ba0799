"""What the signing page shows of the letter's files: the PDF preview, and later the issued letter."""

from __future__ import annotations

from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import NotFound
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.letters.issuance.preview import render_signer_preview
from portal.letters.signer_summary import (
    LetterWithdrawal,
    SignerSummary,
    find_letter_withdrawal,
    find_signer_summary,
)
from portal.letters.views.base import bp, send_download
from portal.members import service as members
from portal.signoffs import service as signoffs
from portal.signoffs.dto import RoundView
from portal.signoffs.requests.service import LinkView
from portal.signoffs.views.links import with_link
from portal.web.access import public, route
from portal.web.context import current_actor
from portal.web.installation import current_installation


@bp.app_template_global()
def issued_letter_of(round_: RoundView, for_member: bool) -> SignerSummary | None:
    """Return the summary of the letter that was issued from the round, if any."""
    if round_.frozen_at is None:
        return None
    return db.read(find_signer_summary, current_actor(), round_=round_, for_member=for_member)


@bp.app_template_global()
def letter_withdrawal_of(round_: RoundView, with_reason: bool) -> LetterWithdrawal | None:
    """Return the withdrawal of the round's letter, or of the letter that it supplements, if any."""
    if round_.frozen_at is None and not round_.superseded:
        return None
    return db.fetch(find_letter_withdrawal, round_.letter_id, with_reason=with_reason)


@route(bp, "/rounds/<round_id>/preview.pdf", Permission.round_read)
def signer_preview(round_id: str) -> ResponseReturnValue:
    """Download the letter's text as a PDF, without signatories or works."""
    return _send_preview(db.read(signoffs.get_round, current_actor(), round_id=round_id))


@public(bp, "/sign/<token>/preview.pdf")
@with_link
def link_preview(opened: LinkView, _token: str) -> ResponseReturnValue:
    """Download the same PDF with a personal link."""
    if opened.round is None or opened.for_supporter:
        raise NotFound
    return _send_preview(opened.round)


def _send_preview(view: RoundView) -> ResponseReturnValue:
    act = current_actor()
    revision = db.fetch(drafting.load_revision, view.revision_id)
    installation = current_installation()
    zone = db.fetch(members.get_time_zone, installation.settings)
    roll = db.fetch(signoffs.get_roll, view.id) if "issuers" in view.frame else ()
    pdf = render_signer_preview(view, revision.document, act.at, installation, zone, roll)
    return send_download(pdf, f"draft.revision-{view.revision_number}.pdf")
