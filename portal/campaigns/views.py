"""Pages for editing and joining campaigns. The progress board is in `portal.status`."""

from collections.abc import Callable
from typing import Any, Final, NamedTuple

from flask import Blueprint, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service
from portal.campaigns.declines import was_dropped
from portal.campaigns.forms import (
    CampaignForm,
    InvitationResponseForm,
    InviteForm,
    LeaveForm,
    RecipientForm,
    StageForm,
    format_addressee,
)
from portal.campaigns.models import STAGE_TRANSITIONS, ParticipationState, Stage
from portal.campaigns.participation import (
    answer_invitation,
    get_participant,
    invite_members,
    list_participants,
    may_answer_invitation,
)
from portal.campaigns.recipient_changes import QUESTION_FIELD, OtherRecipientError, needs_answer
from portal.campaigns.service import STAGE_LABELS
from portal.campaigns.sharing import is_hidden, is_withheld
from portal.core.actor import Actor
from portal.core.digest import digest_of
from portal.core.errors import ValidationError
from portal.core.i18n.default_reasons import translate_default_reason
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.ids import new_id
from portal.core.letter.address_blocks import get_block, list_block_languages
from portal.core.letter.addressee import Addressee
from portal.core.permissions import Permission
from portal.members import names as member_names
from portal.members.registry.service import list_members
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.extensions import Extension
from portal.web.jinja.filters import select_translation
from portal.web.responses import flash_and_redirect
from portal.web.unsent_forms import store_entries

current_stage_hook = Extension[Callable[[Session, Actor, str], object]]("rensho-current-stage")
"""Finds the stage of the letter that the actor's company is asked to answer in a campaign, if any."""


class LeaveObstacle(NamedTuple):
    """The round that prevents a member from leaving a campaign."""

    round_id: str
    is_carried: bool
    reason: LazyMessage


leave_obstacle_hook: Final = Extension[Callable[[str], LeaveObstacle | None]]("rensho-leave-obstacle")
"""Return what prevents the user's member from leaving the campaign with this id, if anything."""

bp = Blueprint("campaigns", __name__)


def filter_shared(text: str | None, campaign_id: str) -> str:
    """Return what staff wrote, or "" if it is hidden from the reader. A default reason is translated."""
    if not text or db.read(is_withheld, current_actor(), campaign_id, text):
        return ""
    return translate_default_reason(text, current_language())


def has_recipient(campaign_id: str) -> bool:
    """Return False for a statement, whose pages offer nothing that concerns a recipient."""
    return not db.read(service.get_campaign, current_actor(), campaign_id).is_statement


def has_shared_summary(campaign: service.CampaignView) -> bool:
    """Return True if the campaign has a summary that the user may read."""
    return bool(filter_shared(select_translation(campaign.summary), campaign.id))


def is_hidden_from_members(campaign_id: str, value: object) -> bool:
    """Return True if the user is staff, and a member cannot see the text or JSON *value*."""
    return current_actor().is_staff and db.fetch(is_hidden, campaign_id, value)


PARTICIPATION_LABELS: dict[ParticipationState, tuple[LazyMessage, str]] = {
    ParticipationState.invited: (msg("Invited"), "wait"),
    ParticipationState.joined: (msg("Taking part"), "good"),
    ParticipationState.declined: (msg("Not taking part"), "bad"),
    ParticipationState.left: (msg("No longer taking part"), "plain"),
}


class _BlockNotShownError(Exception):
    """Saving would replace an author's address block with that of ``addressee``, which was not shown yet."""

    def __init__(self, addressee: Addressee) -> None:
        super().__init__()
        self.addressee = addressee


@route(bp, "/campaigns/<campaign_id>/edit", Permission.campaign_edit, methods=("GET", "POST"))
def edit(campaign_id: str) -> ResponseReturnValue:
    """Edit a campaign's title, summary, addressee and signatory order."""
    campaign = db.read(service.get_campaign, current_actor(), campaign_id)
    form = CampaignForm(data=_to_form_data(campaign))
    form.show_letter_options(campaign.letter_options)
    preview = None
    if not form.is_submitted():
        form.remember_stored(_read_stored_fields(campaign))
    elif form.validate_on_submit():
        try:
            with form.catch_errors(ValidationError, excluding=OtherRecipientError, inline=False):
                db.run(_save_settings, current_actor(), campaign_id=campaign_id, form=form)
                saved = msg("Letter settings saved.")
                return flash_and_redirect(saved, "status.index", campaign_id=campaign_id)
        except OtherRecipientError:
            address = "\n".join(get_block(form.read_addressee(), current_language())["lines"])
            return write_to_someone_else(campaign_id, addressee=address, cc=form.cc.data or "")
        except _BlockNotShownError as error:
            preview, form.shown_addressee.data = error.addressee, digest_of(error.addressee)
    page = render_template(
        "campaigns/edit.html",
        form=form,
        campaign=campaign,
        problems=form.problems,
        preview=preview,
        asks_recipient=db.fetch(needs_answer, campaign_id),
        block_languages=list_block_languages(campaign.addressee),
    )
    return page, form.status_code


def write_to_someone_else(campaign_id: str, **entries: str) -> ResponseReturnValue:
    """Lead to Write to someone else, with *entries* in the fields of those names."""
    form_id = new_id()
    store_entries(digest_of([url_for("sending.new"), form_id]), entries)
    return redirect(url_for("sending.new", source=campaign_id, form_id=form_id), 303)


def _save_settings(session: Session, actor: Actor, *, campaign_id: str, form: CampaignForm) -> None:
    """Save the form, keeping what others changed since its page was opened.

    Raises `ValidationError` and `_BlockNotShownError`.
    """
    service.lock_campaign(session, campaign_id)
    campaign = service.get_campaign(session, actor, campaign_id)
    form.merge_stored(_read_stored_fields(campaign))
    values = form.values()
    # The form shows the address in two languages. Unless it is edited, any others are kept.
    shown = RecipientForm(None, data=_to_form_data(campaign), meta={"csrf": False}).read_addressee()
    if values["addressee"]["address"] == shown["address"]:
        values["addressee"]["address"] = campaign.addressee.get("address") or {}
    saved = service.update_campaign(
        session, actor, campaign_id=campaign_id, is_same_recipient=form.same_recipient_answer, **values
    )
    is_replaced = saved.addressee.get("blocks") != campaign.addressee.get("blocks") and not saved.is_statement
    if is_replaced and form.shown_addressee.data != digest_of(saved.addressee):
        raise _BlockNotShownError(saved.addressee)


def _read_stored_fields(campaign: service.CampaignView) -> dict[str, Any]:
    """Return the value of each visible field on a newly opened settings page."""
    form = CampaignForm(None, data=_to_form_data(campaign), meta={"csrf": False})
    form.show_letter_options(campaign.letter_options)
    return {
        field.name: field.data for field in form if not field.flags.hidden and field.name != QUESTION_FIELD
    }


@route(bp, "/campaigns/<campaign_id>", Permission.campaign_read)
def show(campaign_id: str) -> ResponseReturnValue:
    """Show a member the campaign and its own participation. Staff are redirected to Status."""
    actor = current_actor()
    campaign = db.read(service.get_campaign, actor, campaign_id)
    if actor.member_id is None:
        return redirect(url_for("status.index", campaign_id=campaign_id), 303)
    own = db.fetch(get_participant, campaign_id, actor.member_id)
    may_leave = own.state == "joined" and actor.may(Permission.campaign_leave) and not actor.grant
    return render_template(
        "campaigns/show.html",
        campaign=campaign,
        own=own,
        may_leave=may_leave,
        obstacle=leave_obstacle_hook()(campaign_id) if may_leave else None,
        is_dropped=db.fetch(was_dropped, campaign_id, actor.member_id),
        may_answer=may_answer_invitation(actor),
        form=InvitationResponseForm(),
        leave_form=LeaveForm(),
        stages=STAGE_LABELS,
        state_labels=PARTICIPATION_LABELS,
        order=member_names.describe_order_rule(campaign.order_rule),
        stage=db.read(current_stage_hook(), actor, campaign_id),
        shows_summary=has_shared_summary(campaign),
    )


@route(bp, "/campaigns/<campaign_id>/stages", Permission.board_read)
def ladder(campaign_id: str) -> ResponseReturnValue:
    """Show the campaign's stage history."""
    return _render_stage_history(campaign_id, StageForm())


def _render_stage_history(campaign_id: str, form: StageForm) -> str:
    actor = current_actor()
    campaign = db.read(service.get_campaign, actor, campaign_id)
    next_stages = [candidate for candidate in Stage if candidate in STAGE_TRANSITIONS[campaign.stage]]
    form.stage.choices = [
        (candidate.value, STAGE_LABELS[candidate].render(actor.language)) for candidate in next_stages
    ]
    history = db.read(service.list_stage_history, actor, campaign_id=campaign_id)
    return render_template(
        "campaigns/ladder.html", campaign=campaign, history=history, form=form, stages=STAGE_LABELS
    )


@route(bp, "/campaigns/<campaign_id>/stage", Permission.stage_move, methods=("POST",))
def stage(campaign_id: str) -> ResponseReturnValue:
    """Move the campaign to a later stage."""
    form = StageForm()
    form.stage.choices = [candidate.value for candidate in Stage]
    if not form.validate_on_submit():
        return _render_stage_history(campaign_id, form), 422
    new_stage, reason = Stage(form.stage.data), form.reason.data or ""
    db.run(service.move_stage, current_actor(), campaign_id=campaign_id, stage=new_stage, reason=reason)
    return flash_and_redirect(msg("Stage changed."), "campaigns.ladder", campaign_id=campaign_id)


@route(bp, "/campaigns/<campaign_id>/invite", Permission.campaign_invite, methods=("GET", "POST"))
def invite(campaign_id: str) -> ResponseReturnValue:
    """Invite members to this campaign."""
    actor = current_actor()
    campaign = db.read(service.get_campaign, actor, campaign_id)
    invited_ids = {participant.member_id for participant in db.fetch(list_participants, campaign_id)}
    candidates = [member for member in db.read(list_members, actor) if member.id not in invited_ids]
    form = InviteForm()
    form.members.choices = [
        (member.id, " · ".join(dict.fromkeys(member.names.values()))) for member in candidates
    ]
    if request.method == "GET":
        form.members.data = [member.id for member in candidates]
    if form.validate_on_submit():
        count = db.run(invite_members, actor, campaign_id=campaign_id, member_ids=form.members.data)
        message = msg_plural(
            "%(n)s member invited to take part.", "%(n)s members invited to take part.", count
        )
        return flash_and_redirect(message, "status.index", campaign_id=campaign_id)
    page = render_template("campaigns/invite.html", campaign=campaign, form=form, candidates=candidates)
    return page, form.status_code


@route(bp, "/campaigns/<campaign_id>/answer", Permission.campaign_answer, methods=("POST",))
def answer(campaign_id: str) -> ResponseReturnValue:
    """Join or decline the campaign for the user's member."""
    form, actor = InvitationResponseForm(), current_actor()
    join = request.form.get("answer") == "join"
    if not form.validate():
        raise ValidationError([], msg("The reason must be 2,000 characters or fewer."))
    db.run(
        answer_invitation,
        actor,
        campaign_id=campaign_id,
        member_id=actor.member_id or "",
        join=join,
        reason=form.reason.data or "",
    )
    message = msg("Your company is taking part.") if join else msg("Your company is not taking part.")
    return flash_and_redirect(message, "home.letter", campaign_id=campaign_id)


def _to_form_data(campaign: service.CampaignView) -> dict[str, Any]:
    addressee = campaign.addressee
    values: dict[str, Any] = {"order_rule": campaign.order_rule, "email": addressee.get("email")}
    values |= {"collects_works": campaign.collects_works, "statement": campaign.is_statement}
    values |= format_addressee(addressee)
    for name, by_language in (("title", campaign.title), ("summary", campaign.summary)):
        values |= {f"{name}_{code}": text for code, text in by_language.items()}
    return values
