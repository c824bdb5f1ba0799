"""Escalation pages: suggested steps, prepared drafts and the mandate to negotiate."""

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.participation import has_joined
from portal.campaigns.sharing import list_strings
from portal.core.errors import Conflict
from portal.core.i18n.messages import msg
from portal.core.letter.address_blocks import list_all_further_recipients
from portal.core.permissions import Permission
from portal.correspondence import forms, service
from portal.correspondence.dto import ResponseView
from portal.correspondence.escalation import case_file as escalation_case_file
from portal.correspondence.escalation import mandates
from portal.correspondence.escalation import service as escalation
from portal.correspondence.escalation.suggestions import suggest_escalation_steps
from portal.correspondence.views.base import bp, get_association_date
from portal.correspondence.visibility import has_signer_link, may_pursue_case
from portal.document.document import document_from_json
from portal.document.head_lines import remove_own_references
from portal.drafting.docx import writer
from portal.drafting.imports.service import REMOVED_LINES_MESSAGE
from portal.letters.preflight.publication import find_later_withholding
from portal.letters.register.case_names import list_removed_ids
from portal.letters.service import list_campaign_issues
from portal.letters.views.countersign import publication_warning_of
from portal.members.views.association import get_default_time_zone
from portal.signoffs.answers.history import get_last_job_title
from portal.signoffs.requests.scope import is_in_scope
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import FormRedisplay, submit_form
from portal.web.responses import flash_and_redirect, flash_problem, make_download_response


@route(bp, "/campaigns/<campaign_id>/next", Permission.record_read)
def steps(campaign_id: str) -> ResponseReturnValue:
    """Show the escalation options for the case's first recipient, or for that of ``?letter=``."""
    actor, today = current_actor(), get_association_date()
    campaign = db.read(campaigns.get_campaign, actor, campaign_id)
    view = db.read(service.get_correspondence, actor, campaign_id=campaign_id, today=today)
    latest = [] if campaign.is_statement else escalation.list_latest_letters(view)
    requested = [entry for entry in latest if entry.issue.id == request.args.get("letter")]
    last = next(iter(requested or latest), None)
    demands = escalation.limit_to_recipient(view, last.issue, today).demands if last else ()
    return render_template(
        "correspondence/steps.html",
        campaign=campaign,
        last=last,
        recipients={entry.issue.id: entry.issue.recipient_names for entry in latest},
        why=suggest_escalation_steps(campaign.stage, demands),
        demands=demands,
        is_joint=any(
            list_all_further_recipients(one.issue.editions[0].projection["addressee"])
            for one in view.issues
            if one.issue.is_in_force
        ),
        unshared=view.unshared_responses,
        has_removed_names=bool(db.fetch(list_removed_ids, campaign_id)),
        gate=db.read(mandates.get_negotiation_clearance, actor, campaign_id=campaign_id),
        were_asked=list(db.fetch(mandates.list_awaited_members, campaign_id).values())
        if last and campaign.collects_works
        else [],
    )


@route(bp, "/issues/<issue_id>/prepared/<purpose>", Permission.record_read)
def prepared(issue_id: str, purpose: str) -> ResponseReturnValue:
    """Show a prepared draft or, with ``?as=docx``, download it as a Word file."""
    actor = current_actor()
    issue = db.read(service.get_correspondence_issue, actor, issue_id=issue_id)
    try:
        document = db.read(
            escalation.build_escalation_draft,
            actor,
            issue_id=issue_id,
            purpose=purpose,
            today=get_association_date(),
            zone=get_default_time_zone(),
        )
    except Conflict as error:
        flash_problem(error.message)
        return redirect(url_for(".steps", campaign_id=issue.campaign_id), 303)
    if request.args.get("as") == "docx":
        data = writer.write_docx(document, writer.DocxMetadata(0, 0, actor.at))
        return make_download_response(data, f"{issue.reference}.{purpose}.docx", writer.MIMETYPE)
    texts = list_strings(document.as_json())
    discloses_letter = purpose in {"regulator", "statement"} and not issue.published_at
    warning = publication_warning_of(issue_id) if discloses_letter else None
    cited_ids = [
        one.id
        for one in db.fetch(list_campaign_issues, issue.campaign_id)
        if one.is_in_force and one.reference in str(texts) and not (warning and one.id == issue_id)
    ]
    return render_template(
        "correspondence/prepared.html",
        issue=issue,
        document=document,
        purpose=purpose,
        withheld=db.fetch(find_later_withholding, cited_ids),
        has_omissions=any(escalation.OMISSION.render(language) in texts for language in document.languages),
        warning=warning,
        unshared=_list_unshared(issue.campaign_id) if purpose in {"regulator", "statement"} else [],
    )


def _list_unshared(campaign_id: str) -> list[ResponseView]:
    return db.read(service.get_correspondence, current_actor(), campaign_id=campaign_id).unshared_responses


@route(bp, "/issues/<issue_id>/prepared/<purpose>", Permission.letter_publish, methods=("POST",))
def keep_omitted(issue_id: str, purpose: str) -> ResponseReturnValue:
    """Ask about the passages that a prepared draft omits, and restore them if staff keep them."""
    db.run(
        escalation.build_escalation_draft,
        current_actor(),
        issue_id=issue_id,
        purpose=purpose,
        today=get_association_date(),
        zone=get_default_time_zone(),
        keep=True,
    )
    return redirect(url_for(".prepared", issue_id=issue_id, purpose=purpose), 303)


@route(bp, "/issues/<issue_id>/follow-up", Permission.letter_create, methods=("GET", "POST"))
def follow_up(issue_id: str) -> ResponseReturnValue:
    """Start a follow-up letter that repeats the unmet demands, or go to the one in progress."""
    actor, form = current_actor(), forms.FollowUpForm()
    issue = db.read(service.get_correspondence_issue, actor, issue_id=issue_id)
    if obstacle := db.fetch(escalation.find_follow_up_obstacle, issue):
        return flash_and_redirect(obstacle, "status.index", campaign_id=issue.campaign_id)
    result = submit_form(
        form,
        lambda: db.run(
            escalation.start_follow_up_letter,
            actor,
            issue_id=issue_id,
            deadline=form.deadline.data,
            today=get_association_date(),
            zone=get_default_time_zone(),
        ),
    )
    if isinstance(result, FormRedisplay):
        page = render_template(
            "correspondence/follow_up.html",
            issue=issue,
            form=form,
            problems=result.problems,
            unshared=_list_unshared(issue.campaign_id),
        )
        return page, result.status
    earlier = document_from_json(issue.editions[0].projection)
    is_whole = remove_own_references(earlier) == earlier
    message = msg("Draft created and ready for review.") if is_whole else REMOVED_LINES_MESSAGE
    return flash_and_redirect(message, "drafting.edit", letter_id=result.id)


@route(bp, "/campaigns/<campaign_id>/litigation-file", Permission.record_read, methods=("POST",))
def case_file(campaign_id: str) -> ResponseReturnValue:
    """Enqueue the export of the litigation case file."""
    task_id = db.run(escalation_case_file.enqueue_case_file, current_actor(), campaign_id=campaign_id)
    return redirect(url_for("tasks.show", errand_id=task_id), 303)


def link_opens_case() -> bool:
    """Return True if the user has a personal link that opens the case's correspondence."""
    actor = current_actor()
    return (
        actor.grant is not None
        and db.read(has_signer_link, actor)
        and db.fetch(is_in_scope, actor.grant, "correspondence.index", {})
        and db.fetch(has_joined, actor.grant.campaign_id, actor.member_id)
        and not db.fetch(campaigns.load_campaign, actor.grant.campaign_id).is_statement
    )


@route(bp, "/campaigns/<campaign_id>/mandate-requests", Permission.campaign_edit, methods=("POST",))
def request_mandates(campaign_id: str) -> ResponseReturnValue:
    """Email the signatory members a request for the mandate to negotiate."""
    count = db.run(mandates.request_mandates, current_actor(), campaign_id=campaign_id)
    return flash_and_redirect(
        msg("Members asked for a mandate: %(n)s", n=count), ".steps", campaign_id=campaign_id
    )


@route(bp, "/campaigns/<campaign_id>/mandate", Permission.mandate_give, methods=("GET", "POST"))
def mandate(campaign_id: str) -> ResponseReturnValue:
    """Let a member give or revoke the mandate to negotiate."""
    actor = current_actor()
    given_at = db.read(mandates.get_mandate_time, actor, campaign_id=campaign_id)
    # Follow the button, not the current state, so that submitting twice does not undo the change.
    is_giving = request.form.get("do") == "give" if request.method == "POST" else given_at is None
    title = actor.authority
    if actor.grant and actor.member_id and not title:
        title = db.fetch(get_last_job_title, actor.grant.letter_id, actor.member_id, actor.person_id)
    form = forms.MandateForm(title=title).bind_to(campaign_id, str(is_giving))
    result = submit_form(
        form,
        lambda: db.run(
            mandates.set_mandate,
            form.verify_step_up(),
            campaign_id=campaign_id,
            given=is_giving,
            title=form.title.data or "",
            expected_digest=form.shown.data,
        ),
    )
    if isinstance(result, FormRedisplay):
        return render_template(
            "correspondence/mandate.html",
            campaign_id=campaign_id,
            form=form,
            since=given_at,
            is_giving=is_giving,
            declaration=mandates.DECLARATION,
            wording=mandates.MANDATE_WORDING,
            counterparties=db.fetch(mandates.list_counterparties, campaign_id),
            problems=result.problems,
            can_pursue=is_giving and db.read(may_pursue_case, actor, campaign_id),
        ), result.status
    message = msg("Mandate granted.") if is_giving else msg("Mandate revoked.")
    return flash_and_redirect(message, ".mandate", campaign_id=campaign_id)


@route(bp, "/campaigns/<campaign_id>/negotiation", Permission.opinion_record, methods=("GET", "POST"))
def opinion(campaign_id: str) -> ResponseReturnValue:
    """Record counsel's opinion on whether the members that gave the mandate may negotiate jointly."""
    actor = current_actor()
    form = forms.OpinionForm() if actor.may(Permission.wording_clear) else forms.OutsideOpinionForm()
    db.read(campaigns.get_campaign, actor, campaign_id)
    fields = {
        "circle": form.circle.data,
        "cleared": form.decision.data == "cleared",
        "reason": form.reason.data,
        "outside_counsel": form.data.get("outside_counsel", ""),
    }
    result = submit_form(
        form, lambda: db.run(mandates.record_negotiation_opinion, actor, campaign_id=campaign_id, **fields)
    )
    if not isinstance(result, FormRedisplay):
        return flash_and_redirect(msg("Opinion recorded."), ".steps", campaign_id=campaign_id)
    clearance = db.read(mandates.get_negotiation_clearance, actor, campaign_id=campaign_id)
    form.circle.data = clearance.circle
    return render_template(
        "correspondence/opinion.html",
        campaign_id=campaign_id,
        form=form,
        gate=clearance,
        wording=mandates.MANDATE_WORDING,
        problems=result.problems,
    ), result.status
