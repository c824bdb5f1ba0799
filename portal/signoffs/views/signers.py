"""Staff actions at any stage of a letter: send a signer a fresh link, or replace them."""

from collections.abc import Collection
from dataclasses import dataclass

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from wtforms import BooleanField, HiddenField, SelectMultipleField, StringField
from wtforms.validators import InputRequired, Length
from wtforms.widgets import CheckboxInput

from portal import db
from portal.core.errors import Conflict, PortalError
from portal.core.i18n.messages import LazyMessage, get_localized_text, msg
from portal.core.permissions import Permission, Role
from portal.identity.people.email_addresses import address_key
from portal.members.authority_rules import is_same_person_name
from portal.members.forms.replacement import ReplacementForm
from portal.members.invitations.signers import is_requested_seat, is_supporter
from portal.members.member_merge import get_company_id
from portal.members.people.colleagues import CompanyPerson, get_person_entry_id, list_colleagues
from portal.members.people.replacement import find_signer_seat
from portal.members.people.signers import find_company_signer
from portal.notifications.views import describe_sending
from portal.signoffs.forms.future_letters import FutureLettersForm
from portal.signoffs.requests import holders, overview, succession
from portal.signoffs.requests.stage import Stage, require_still_asked
from portal.signoffs.rounds import reminders
from portal.signoffs.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.parameters import validate_local_path
from portal.web.responses import flash_message, flash_problem


class SignerForm(FutureLettersForm, ReplacementForm):
    """The person who should sign. At Strict this invites them, which needs step-up authentication."""

    permission = Permission.invitation_send
    typed = ("email",)

    name = StringField(_l("Name"), [Length(max=200)])
    email = StringField(_l("Email address"), [InputRequired(), Length(max=320)], render_kw={"type": "email"})
    cases = SelectMultipleField(
        _l("Also replace the current signer for these letters"),
        option_widget=CheckboxInput(),
        validate_choice=False,  # A case whose signer has changed since the page was shown is left alone.
    )
    keep_copied = BooleanField(_l("Keep the current signer copied"))
    checked = HiddenField()
    """The address that staff were asked to check."""


@dataclass(frozen=True)
class Correction:
    """Where to submit the signer's corrected address, and the cases that pass to it."""

    action: str
    old_email: str
    email: str
    campaign_ids: list[str]


@route(bp, "/drafts/<letter_id>/signers/<member_id>", Permission.round_remind, methods=("GET", "POST"))
@route(bp, "/rounds/<round_id>/signers/<member_id>", Permission.round_remind, methods=("GET", "POST"))
def request_signer(
    round_id: str | None = None, member_id: str = "", letter_id: str | None = None
) -> ResponseReturnValue:
    """Make another person the member's signer, revoking the earlier request."""
    actor, form = current_actor(), SignerForm().bind_to(round_id or letter_id, member_id)
    signer = db.read(overview.get_signer, actor, round_id=round_id, letter_id=letter_id, member_id=member_id)
    db.fetch(require_still_asked, signer.stage, member_id)
    others = db.read(succession.find_other_cases, actor, signer=signer)
    form.cases.choices = [(key, describe_case(other.stage, actor.language)) for key, other in others.items()]
    company_id = db.fetch(get_company_id, member_id)
    usual = db.fetch(find_company_signer, company_id)
    seat = db.fetch(find_signer_seat, company_id, usual)
    if not form.is_submitted():
        key = address_key(signer.request.email if signer.request else "")
        form.future_letters.data = usual is not None and address_key(usual.email) == key
        form.cases.data = list(others)
    holder = _describe_holder(signer, company_id)
    is_holders_seat = seat is not None and seat.id == holder["holder_seat_id"]
    form.keep_copied.data &= not (is_holders_seat and form.future_letters.data and form.removes(seat))
    uses: list[LazyMessage] = []
    if is_valid := form.validate_on_submit():
        target = {"letter_id": signer.stage.letter_id, "member_id": member_id}
        uses = db.read(overview.describe_address_uses, actor, email=form.email.data.strip(), **target)
    correction = None
    if is_valid and signer.request and not form.keep_copied.data:
        current = CompanyPerson(signer.request.email, signer.request.name)
        typed = CompanyPerson(form.email.data.strip(), (form.name.data or "").strip())
        correction = suggest_correction(company_id, current, typed, _get_return_path(signer.stage))
    if (uses or correction) and form.checked.data != form.email.data:
        form.checked.data = form.email.data
    elif is_valid:
        offered = others if form.future_letters.data or usual is None else {}  # A stand-in gets one case.
        chosen = [*(offered[key] for key in offered if key in (form.cases.data or ())), signer]
        changes_seat = seat and form.future_letters.data
        with form.catch_errors(PortalError, inline=False):
            new_request = db.run(
                succession.replace_signers,
                form.verify_step_up()
                if changes_seat or any(view.needs_step_up for view in chosen)
                else actor,
                signers=chosen,
                member_id=member_id,
                name=form.name.data or "",
                email=form.email.data,
                binding=form.binding,
                keep_copied=form.keep_copied.data,
                future_letters=form.future_letters.data,
                account_choice=form.get_account_choice(),
                kept_ids=offered.keys() - set(form.cases.data or ()),
            )
            for message in uses:
                flash_message(message)
            return return_to_status(signer.stage, msg("Request sent to %(email)s.", email=new_request.email))
    page = render_template(
        "signoffs/request_signer.html",
        signer=signer,
        form=form,
        problems=form.problems,
        uses=uses,
        usual=usual,
        offered=describe_offered_cases(company_id, usual, besides=[signer.stage.campaign_id, *others]),
        is_supporter=db.fetch(is_supporter, company_id),
        seat=seat,
        correction=correction,
        back=_get_return_path(signer.stage),
        needs_step_up=any(view.needs_step_up for view in (signer, *others.values())),
        is_holders_seat=is_holders_seat,
        **holder,
    )
    return page, form.status_code


def _describe_holder(signer: overview.SignerView, company_id: str) -> dict[str, object]:
    """Return the template's values for what the case's signer keeps if they lose only this case."""
    if signer.request is None:
        return {"is_colleague": False, "holder_seat": None, "holder_seat_id": None}
    key = address_key(signer.request.email)
    colleagues = db.fetch(list_colleagues, [company_id]).get(company_id, ())
    seat = db.fetch(find_signer_seat, company_id, CompanyPerson(signer.request.email, signer.request.name))
    return {
        "is_colleague": any(address_key(person.email) == key for person in colleagues),
        "holder_seat": seat if seat and Role.signatory in seat.roles and not seat.is_replaced else None,
        "holder_seat_id": seat and seat.id,
        "is_leaving": seat is not None and seat.awaits_removal,
        "is_invited_to_sign": seat and db.fetch(is_requested_seat, seat, key),
    }


def suggest_correction(
    company_id: str, current: CompanyPerson, typed: CompanyPerson, back: str
) -> Correction | None:
    """Return a correction for staff to confirm, if *typed* has a new address and names nobody else."""
    actor, key = current_actor(), address_key(current.email)
    may_be_same = not typed.name or is_same_person_name(current.name, typed.name)
    if key == address_key(typed.email) or not may_be_same or not actor.may(Permission.member_edit):
        return None
    cases = db.fetch(holders.list_held_cases, company_id, actor.at)
    # The company's page offers to void what the old address signed.
    signed = {address_key(one.email) for one in db.fetch(holders.list_unissued_signatures, company_id)}
    return Correction(
        url_for(
            "people.correct_person",
            member_id=company_id,
            person=get_person_entry_id(company_id, key),
            back=None if key in signed else back,
        ),
        current.email,
        typed.email,
        [held.stage.campaign_id for held in cases if address_key(held.person.email) == key],
    )


@route(bp, "/drafts/<letter_id>/signers/<member_id>/link", Permission.round_remind, methods=("POST",))
def send_link(letter_id: str, member_id: str) -> ResponseReturnValue:
    """Send the member a fresh link or a reminder, or say why nothing can be sent."""
    actor = current_actor()
    stage = db.read(overview.get_signer, actor, round_id=None, letter_id=letter_id, member_id=member_id).stage
    try:
        follow_up = db.run(reminders.send_link, actor, letter_id=letter_id, member_id=member_id)
    except Conflict as error:
        flash_problem(error.message)
        return redirect(_get_return_path(stage), 303)
    return return_to_status(stage, _describe_follow_up(follow_up))


def describe_case(stage: Stage, language: str) -> str:
    """Return the subject and the recipients, which tell copies of a letter apart."""
    names = db.fetch(stage.name_recipients)
    return " · ".join(get_localized_text(texts, language) for texts in (stage.subject, names) if texts)


def describe_offered_cases(
    member_id: str, former: CompanyPerson | None, *, besides: Collection[str] = ()
) -> dict[str, str]:
    """Return the labels of the cases that the worker can pass to a new signer, for `AccountChoice.cases`."""
    actor = current_actor()
    cases = db.read(
        succession.list_offered_cases, actor, member_id, former=former.email if former else "", successor=""
    )
    return {
        f"{member_id}:{campaign_id}": describe_case(case.view.stage, actor.language)
        for campaign_id, case in cases.items()
        if campaign_id not in besides and not case.needs_step_up
    }


def _describe_follow_up(result: reminders.FollowUp) -> LazyMessage:
    if result.email is None:
        return msg("A reminder is on its way to the company.")
    if result.was_locked:
        return msg("A new link is on its way to %(email)s. It replaces the locked link.", email=result.email)
    if result.reminder.sent:
        return msg("A reminder with a new link is on its way to %(email)s.", email=result.email)
    if result.reminder.spent:
        return msg(
            "The reminder limit has been reached, so the original request is on its way to %(email)s again, "
            "with a new link.",
            email=result.email,
        )
    return msg("A new link is on its way to %(email)s.", email=result.email)


def _get_return_path(stage: Stage) -> str:
    """Return the Status URL that the user came from (the ``back`` argument), or else its first page."""
    if back := validate_local_path(request.values.get("back")):
        return back
    if stage.round is None:
        return url_for("status.index", campaign_id=stage.campaign_id)
    return url_for("status.show", round_id=stage.round.id)


def return_to_status(stage: Stage, message: LazyMessage) -> ResponseReturnValue:
    """Flash *message* about an email, and redirect to the Status page that the user came from."""
    flash_message(describe_sending(message))
    return redirect(_get_return_path(stage), 303)
