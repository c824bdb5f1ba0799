"""Pages on which a signer asks a colleague to sign instead, or to upload the works list."""

from functools import partial
from typing import Final

from flask import redirect, render_template, request, url_for
from flask import session as cookie
from flask.typing import ResponseReturnValue
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.sharing import is_withheld
from portal.core.actor import Actor
from portal.core.assurance import Assurance
from portal.core.errors import Conflict, Forbidden, NotFound, PortalError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.identity.people.credentials import is_covered_by_sso
from portal.members.member_merge import get_company_id
from portal.members.people.signers import find_company_signer
from portal.signoffs.answers import participation
from portal.signoffs.answers.confirmation import find_list_to_offer
from portal.signoffs.answers.signing_page import SigningPage, load_signing_page
from portal.signoffs.forms.links import ColleagueForm
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.copies import list_successors
from portal.signoffs.requests.links import needs_second_factor
from portal.signoffs.requests.stage import Stage
from portal.signoffs.signed_works.earlier_lists import EarlierList, copy_earlier_list, find_earlier_list
from portal.signoffs.views.base import bp
from portal.signoffs.views.unsent_titles import has_unsent_titles, pass_on_titles
from portal.web.access import get_endpoint_access, public, route
from portal.web.context import current_actor, get_signed_in_user
from portal.web.form_recovery import capture_form
from portal.web.responses import flash_and_redirect, handle_portal_error, wants_json
from portal.web.unsent_forms import read_entries, write_entries
from portal.works.submissions.latest import get_latest_submission

_HAND_OVER_KEY: Final = "hand_over"


@bp.app_errorhandler(Forbidden)
def _explain_signer_only(error: Forbidden) -> ResponseReturnValue:
    """Tell a former signer, who stays copied and may have an old tab, why a signer's page is refused."""
    is_for_signer = get_endpoint_access(request.endpoint or "") is Permission.signoff_place
    grant = current_actor().grant if is_for_signer and not wants_json() else None
    if grant is None or not grant.is_copy:
        return handle_portal_error(error)
    page = render_template("signoffs/signer_only.html", letter_id=grant.letter_id, saved_form=capture_form())
    return page, Conflict.status


@route(bp, "/drafts/<letter_id>/delegate", Permission.signoff_place, methods=("GET", "POST"))
@route(bp, "/rounds/<round_id>/delegate", Permission.signoff_place, methods=("GET", "POST"))
def delegate(round_id: str | None = None, letter_id: str | None = None) -> ResponseReturnValue:
    """Ask a colleague to sign instead."""
    return _ask_colleague(round_id, letter_id, for_works=False)


@route(bp, "/drafts/<letter_id>/works/request", Permission.signoff_place, methods=("GET", "POST"))
@route(bp, "/rounds/<round_id>/works/request", Permission.signoff_place, methods=("GET", "POST"))
def request_works(round_id: str | None = None, letter_id: str | None = None) -> ResponseReturnValue:
    """Ask a colleague to upload the works list."""
    return _ask_colleague(round_id, letter_id, for_works=True)


@public(bp, "/request-sent")
def handed_over() -> ResponseReturnValue:
    """Confirm this browser's last hand-over, which may have ended its session."""
    if (sent := read_entries(cookie.get(_HAND_OVER_KEY))) is None:
        raise NotFound
    return render_template("signoffs/handed_over.html", sent=sent)


def _find_page_with_titles(actor: Actor, stage: Stage) -> SigningPage | None:
    """Return the signing page, if the signer left titles in its form."""
    if stage.round is None or not (stage.collects_works and stage.is_open(actor.at)):
        return None
    page = db.read(load_signing_page, actor, source=stage.round.id)
    return page if has_unsent_titles(actor, page) else None


def _find_list_to_pass(session: Session, actor: Actor, stage: Stage) -> EarlierList | None:
    """Return the earlier list that the signer could reuse here, which their successor may not read."""
    campaign_id, member_id = stage.campaign_id, actor.member_id or ""
    if not stage.collects_works or get_latest_submission(session, campaign_id, member_id):
        return None
    if stage.round:
        earlier = find_list_to_offer(session, actor, stage.round, member_id)
    else:
        earlier = find_earlier_list(session, actor, campaign_id=campaign_id, member_id=member_id)
    return earlier if earlier and not earlier.replaces else None


def _ask_colleague(round_id: str | None, letter_id: str | None, *, for_works: bool) -> ResponseReturnValue:
    actor, form = current_actor(), ColleagueForm()
    stage = db.read(participation.get_own_stage, actor, round_id=round_id, letter_id=letter_id)
    if stage.assurance is Assurance.strict:  # Colleagues are invited instead.
        if stage.round is None:
            return redirect(url_for("signoffs.letter", letter_id=stage.letter_id), 303)
        return redirect(url_for("signoffs.sign", round_id=stage.round.id, _anchor="delegate"), 303)
    new_request, member_id = None, actor.member_id or ""
    people = db.fetch(list_successors, stage, member_id)
    form.offer(people)
    unsent = None if for_works else _find_page_with_titles(actor, stage)
    if form.validate_on_submit():
        current = db.read(requests.list_letter_requests, actor, letter_id=stage.letter_id).get(member_id)
        colleague = form.get_colleague(people)
        note = current.message if current else ""
        hand_over = partial(
            requests.request_signature,
            title=colleague.title,
            message="" if db.read(is_withheld, actor, stage.campaign_id, note) else note,
            keep_copied=form.keep_copied.data,
            future_letters=form.future_letters.data,
        )
        with form.catch_errors(PortalError, inline=False):
            # The works go first, because handing over ends the right to change the list.
            if list_id := request.form.get("earlier_list"):
                db.run(
                    copy_earlier_list, actor, letter_id=stage.letter_id, submission_id=list_id, submit=False
                )
            if unsent:
                pass_on_titles(actor, unsent)
            new_request = db.run(
                requests.request_works if for_works else hand_over,
                actor,
                letter_id=stage.letter_id,
                member_id=member_id,
                name=colleague.name,
                email=colleague.email,
                language=colleague.language or (current.language if current else actor.language),
            )
    if new_request is not None and for_works:
        message = msg("We have asked %(name)s to upload the works list.", name=new_request.name)
        if stage.round:
            message = msg(
                "We have asked %(name)s to upload the works list. Sign the letter once the list has been "
                "submitted.",
                name=new_request.name,
            )
        return flash_and_redirect(message, "signoffs.letter", letter_id=stage.letter_id)
    usual = db.fetch(find_company_signer, db.fetch(get_company_id, member_id))
    if new_request is not None:
        sent = {
            "subject": dict(stage.subject),
            "name": new_request.name,
            "email": new_request.email,
            "for_supporter": stage.for_supporter,
            "usual": usual and {"name": usual.name, "email": usual.email},
            "stays_copied": form.keep_copied.data,
        }
        cookie[_HAND_OVER_KEY] = write_entries(sent)
        if cookie[_HAND_OVER_KEY] is None:  # The file store has failed.
            return render_template("signoffs/handed_over.html", sent=sent)
        return redirect(url_for("signoffs.handed_over"), 303)
    page = render_template(
        "signoffs/sign_delegate.html",
        stage=stage,
        form=form,
        problems=form.problems,
        for_works=for_works,
        usual=usual,
        has_titles=unsent is not None,
        earlier=None if for_works else db.read(_find_list_to_pass, actor, stage),
        has_people=bool(people),
        needs_account=db.fetch(needs_second_factor, stage)
        or db.fetch(is_covered_by_sso, member_id=member_id, email=get_signed_in_user().email),
    )
    return page, form.status_code
