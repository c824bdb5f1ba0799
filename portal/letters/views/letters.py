"""Pages for issuing and downloading a letter, and the public verification pages."""

import json
from collections.abc import Callable
from datetime import UTC, datetime
from functools import partial

from flask import Response, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from flask_wtf.file import FileField, FileRequired
from wtforms import DateTimeLocalField, HiddenField, RadioField, SelectField, StringField, TextAreaField
from wtforms.validators import DataRequired, Length, Optional

from portal import db
from portal.audit.hold import find_hold
from portal.audit.views import get_recoveries
from portal.core.errors import (
    FieldError,
    NotFound,
    PortalError,
    RateLimitExceeded,
    StaleDataError,
    StepUpRequiredError,
    ValidationError,
)
from portal.core.i18n.messages import msg
from portal.core.letter.layouts import is_schedule_escaped
from portal.core.permissions import Permission
from portal.identity.views.security import resolve_link_token
from portal.letters import current_copy, press_text, publishing, service, supplements
from portal.letters.bundles import tasks as bundle_tasks
from portal.letters.file_names import build_file_name
from portal.letters.issuance import cancellation, download_links, preview
from portal.letters.issuance import service as issuance
from portal.letters.issuance.sealing_status import get_sealing_status
from portal.letters.pdf.certificate import render_certificate_pdf
from portal.letters.record import images
from portal.letters.record.editions import is_confidential
from portal.letters.record.schedule import build_schedule_workbook
from portal.letters.register import certificates, withdrawals
from portal.letters.verification import service as verification
from portal.letters.views.base import bp, send_download
from portal.letters.views.countersign import load_issue_review
from portal.letters.views.installation import current_installation
from portal.signoffs.views.countersign import add_differences
from portal.signoffs.views.links import render_expired_link
from portal.web.access import public, route
from portal.web.context import current_actor, current_language
from portal.web.extensions import Extension
from portal.web.form_errors import collect_form_errors
from portal.web.forms import Form, FormRedisplay, StepUpForm, submit_form, validate_year
from portal.web.installation import current_files
from portal.web.jinja.filters import get_user_timezone
from portal.web.page_pictures import send_thumbnail
from portal.web.responses import flash_and_redirect

issued_panel_hook = Extension[Callable[[str], object]]("rensho-issued-panel")
"""Loads the actions that staff can take on the issued letter with this ID."""

bp.add_app_template_test(is_confidential, "confidential")
bp.add_app_template_test(is_schedule_escaped, "with_escaped_schedule")


class PublishForm(Form):
    """Publish a letter now or later."""

    when = RadioField(
        _l("When to publish"),
        [Optional()],
        choices=[("now", _l("Publish now")), ("later", _l("Publish later"))],
        id="publish-when",
    )
    until = DateTimeLocalField(
        _l("Publication date and time"),
        [Optional(), validate_year],
        format=["%Y-%m-%dT%H:%M", "%Y-%m-%dT%H:%M:%S"],
        id="publish-until",
    )
    offered = HiddenField(id="publish-offered")
    """The time that the page suggested, in UTC. Unlike one that was typed, it does not contradict "now"."""

    def get_choice(self) -> publishing.PublishChoice:
        """Return the submitted choice, with the confirmation and press statement that the page adds."""
        until = self.until.data and self.until.data.replace(tzinfo=get_user_timezone()).astimezone(UTC)
        if until and self.when.data != "later" and until.isoformat() == self.offered.data:
            until = None
        press = press_text.read_press_fields(request.form)
        return publishing.PublishChoice(self.when.data or None, until, request.form.get("confirm", ""), press)


class IssueForm(StepUpForm):
    """Confirm that a carried letter should be issued."""

    permission = Permission.letter_issue


class WithdrawForm(StepUpForm):
    """Withdraw an issued letter."""

    permission = Permission.letter_withdraw
    reason = TextAreaField(
        _l("Reason for withdrawal"),
        validators=[
            DataRequired(
                _l("Enter a reason for the withdrawal. Anyone who verifies the letter will see this reason.")
            ),
            Length(max=2000),
        ],
    )
    successor = SelectField(_l("Replacement letter"), default="", validate_choice=False)


class CancelForm(StepUpForm):
    """Cancel a numbered letter that is not sealed."""

    permission = Permission.letter_withdraw
    reason = TextAreaField(
        _l("Reason for cancelling the letter"),
        validators=[DataRequired(_l("Enter a reason.")), Length(max=cancellation.MAX_REASON)],
    )


class VerifyForm(Form):
    """Upload a file for verification."""

    file = FileField(_l("Letter PDF"), validators=[FileRequired(_l("Select a PDF file."))])


class ReferenceForm(Form):
    """Look up a letter by its reference."""

    class Meta(Form.Meta):
        csrf = False  # A read-only GET form.

    reference = StringField(_l("Reference number"), validators=[Length(max=40)])


# --- Drafts ---


@route(bp, "/rounds/<round_id>/draft/<edition>", Permission.countersignature_read, methods=("GET", "POST"))
def draft(round_id: str, edition: str) -> ResponseReturnValue:
    """Download a draft PDF of the letter. A long draft is rendered by a background task on request."""
    actor = current_actor()
    if request.method == "POST":
        task_id = db.run(preview.enqueue_draft, actor, round_id=round_id, edition=edition)
        return redirect(url_for("tasks.show", errand_id=task_id), 303)
    works = db.read(preview.count_listed_works, actor, round_id=round_id)
    if works > preview.MAX_INLINE_WORKS:
        return render_template("letters/draft.html", round_id=round_id, edition=edition, works=works)
    rendered = preview.render_draft(
        actor, round_id=round_id, edition=edition, installation=current_installation()
    )
    return send_download(rendered.pdf, rendered.name)


# --- Issuing ---


@route(bp, "/letters/<letter_id>/issue", Permission.letter_issue, methods=("GET", "POST"))
def reserve(letter_id: str) -> ResponseReturnValue:
    """Ask for confirmation, then reserve a carried and countersigned letter for the worker to seal."""
    form = IssueForm().bind_to(letter_id)
    problems: tuple[FieldError, ...] = ()
    if form.validate_on_submit():
        try:
            view = db.run(
                issuance.reserve_issue,
                form.verify_step_up(),
                letter_id=letter_id,
                installation=current_installation(),
                changes_digest=request.form.get("changes", ""),
                entries=request.form.get("entries", ""),
                accept_overdue=bool(request.form.get("accept_overdue")),
                accept_empty_annex=bool(request.form.get("accept_empty_annex")),
                accept_restored=bool(request.form.get("answers_checked")),
                keep=request.form.getlist("keep"),
            )
        except (StaleDataError, StepUpRequiredError, ValidationError) as error:
            problems = (FieldError("", error.message),)
        else:
            return flash_and_redirect(
                msg("Reference number assigned. The letter is being sealed."),
                "letters.show",
                issue_id=view.id,
            )
    existing = db.fetch(service.find_letter_issue, letter_id)
    if existing is not None and request.method == "GET":
        return flash_and_redirect(msg("This letter has been issued."), "letters.show", issue_id=existing.id)
    preview = db.read(issuance.preview_issue, current_actor(), letter_id=letter_id)
    if preview.round:
        problems = add_differences(current_actor(), preview.round, problems)
    review = load_issue_review(current_actor(), preview.round) if preview.round else None
    return render_template(
        "letters/reserve.html", form=form, preview=preview, review=review, problems=problems
    ), 422 if problems else 200


@route(bp, "/issues/<issue_id>", Permission.issue_read)
def show(issue_id: str) -> ResponseReturnValue:
    """Show an issued letter's state, editions and files."""
    return _render_issue_page(issue_id, WithdrawForm().bind_to(issue_id))


def _render_issue_page(
    issue_id: str,
    form: WithdrawForm,
    problems: tuple[FieldError, ...] = (),
    refused: PublishForm | None = None,
) -> str:
    actor = current_actor()
    issue = db.read(service.get_issue, actor, issue_id)
    editions = [
        edition
        for edition in issue.editions
        if db.read(service.may_read_edition, actor, issue_id, edition.edition)
        and (edition.edition == "public" or issue.editions_differ)
    ]
    withdrawn, quorum_holds = (
        db.read(withdrawals.list_withdrawal_details, actor, issue_id=issue_id)
        if actor.is_staff
        else ((), True)
    )
    if actor.may(Permission.letter_withdraw) and (
        successors := db.read(service.list_successors, actor, issue_id=issue_id)
    ):
        form.successor.choices = [
            ("", _l("No replacement")),
            *((reference, reference) for reference in successors),
        ]
    return render_template(
        "letters/show.html",
        issue=issue,
        editions=editions,
        copy=db.read(current_copy.find_copy, actor, issue_id=issue_id) if issue.editions else None,
        withdraw=form,
        problems=problems,
        refused=refused,
        panel=issued_panel_hook()(issue_id) if refused and editions else None,
        departed=withdrawn,
        holds=quorum_holds,
        sealing_status=db.read(get_sealing_status, actor, issue_id) if issue.state == "reserved" else None,
        **(_get_addenda_context(issue_id) if editions else {}),
    )


def _get_addenda_context(issue_id: str) -> dict[str, object]:
    """Return the template context for a letter's addenda. Members see the public edition's."""
    actor = current_actor()
    page = db.read(service.preview_public_letter, actor, issue_id=issue_id)
    return {
        "embargo": page.embargo,
        "addenda": db.read(service.get_addenda, actor, issue_id=issue_id, name="addressee")
        if actor.is_staff
        else page.addenda,
        "named": actor.may(Permission.name_withdraw)
        and db.read(supplements.is_named_publicly, actor, issue_id=issue_id),
    }


@route(bp, "/issues/<issue_id>/publish", Permission.letter_publish, methods=("POST",))
def publish(issue_id: str) -> ResponseReturnValue:
    """Publish the public edition, now or later."""
    form = PublishForm()
    issue = submit_form(
        form,
        lambda: db.run(
            publishing.publish_letter, current_actor(), issue_id=issue_id, choice=form.get_choice()
        ),
    )
    if isinstance(issue, FormRedisplay):
        form.problems = issue.problems
        withdraw_form = WithdrawForm(formdata=None).bind_to(issue_id)
        return _render_issue_page(issue_id, withdraw_form, refused=form), issue.status
    message = (
        msg("%(reference)s has been published.", reference=issue.reference)
        if issue.published_at
        else msg("Embargo set.")
    )
    return flash_and_redirect(message, "status.show", round_id=issue.round_id)


@route(bp, "/issues/<issue_id>/withdraw", Permission.letter_withdraw, methods=("POST",))
def withdraw(issue_id: str) -> ResponseReturnValue:
    """Mark the letter as withdrawn or superseded in the register."""
    form = WithdrawForm().bind_to(issue_id)
    if not form.validate_on_submit():
        return _render_issue_page(issue_id, form), 422
    try:
        issue = db.run(
            service.withdraw_issue,
            form.verify_step_up(),
            issue_id=issue_id,
            reason=form.reason.data,
            successor=form.successor.data or "",
        )
    except NotFound:
        raise
    except PortalError as error:
        return _render_issue_page(issue_id, form, collect_form_errors(form, error)), error.status
    message = msg("%(reference)s has been withdrawn.", reference=issue.reference)
    if issue.successor:
        message = msg("This letter has been superseded by a later one.")
    return flash_and_redirect(message, "letters.show", issue_id=issue_id)


@route(bp, "/issues/<issue_id>/cancel", Permission.letter_withdraw, methods=("GET", "POST"))
def cancel(issue_id: str) -> ResponseReturnValue:
    """Ask for a reason, then cancel a numbered letter that is not sealed."""
    issue = db.read(service.get_issue, current_actor(), issue_id)
    form = CancelForm().bind_to(issue_id)
    if form.validate_on_submit():
        with form.catch_errors(ValidationError, StepUpRequiredError, RateLimitExceeded):
            db.run(
                cancellation.cancel_issue, form.verify_step_up(), issue_id=issue_id, reason=form.reason.data
            )
            message = msg("Letter cancelled. Officers and members have been notified.")
            return flash_and_redirect(message, "letters.show", issue_id=issue_id)
    if issue.state != "reserved":
        return redirect(url_for("letters.show", issue_id=issue_id), 303)
    page = render_template("letters/cancel.html", issue=issue, form=form, problems=form.problems)
    return page, form.status_code


@route(bp, "/issues/<issue_id>/<edition>/<kind>", Permission.issue_read)
def download(issue_id: str, edition: str, kind: str) -> ResponseReturnValue:
    """Download an edition's ``letter.pdf``, ``record.json``, ``schedule.csv`` or ``proof``.

    ``schedule.xlsx`` is an unsealed copy of the schedule. ``archival.pdf`` and ``archival.proof`` refer to
    the edition's latest archival copy. ``letter.pdf?thumbnail`` is a picture of the first page.
    The public edition also has the files of `_send_related_pdf`.
    """
    if edition == "public" and kind in {"current.pdf", "original.pdf", "text.pdf"}:
        return _send_related_pdf(issue_id, kind)
    view, projection = db.read(service.get_edition, current_actor(), issue_id=issue_id, name=edition)
    reference, files = projection["reference"], current_files()
    stem = build_file_name(projection, suffix="", language=current_language())
    match kind:
        case "letter.pdf" if "thumbnail" in request.args:
            return send_thumbnail(view.file_digest, lambda: files.get(view.file_digest))
        case "letter.pdf":
            return send_download(files.get(view.file_digest), f"{stem}.pdf")
        case "proof":
            proof = db.fetch(verification.get_log_proof, issue_id)
            return send_download(proof.encode(), f"{stem}.tlog-proof", "text/plain")
        case "archival.pdf" if view.copy:
            return send_download(files.get(view.copy.file_digest), f"{stem}.archival.pdf")
        case "archival.proof" if view.copy:
            proof = db.fetch(verification.get_log_proof, issue_id, copy=view.copy.number)
            return send_download(proof.encode(), f"{stem}.archival.tlog-proof", "text/plain")
        case "record.json":
            text = json.dumps(projection, ensure_ascii=False, indent=1)
            return send_download(text.encode(), f"{reference}.record.{edition}.json", "application/json")
        case "schedule.csv" if projection["schedule"]:
            schedule = files.get(view.schedule_digest)
            return send_download(schedule, f"{reference}.schedule.{edition}.csv", "text/csv")
        case "schedule.xlsx" if projection["schedule"]:
            workbook = build_schedule_workbook(
                files.get(view.schedule_digest),
                datetime.fromisoformat(projection["date"]),
                escaped=is_schedule_escaped(projection),
            )
            mimetype = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
            return send_download(workbook, f"{reference}.schedule.{edition}.xlsx", mimetype)
    raise NotFound


def _send_related_pdf(issue_id: str, kind: str) -> Response:
    """Send the current copy (``current.pdf``), or the letter that a supplement joins (``original.pdf``).

    ``text.pdf`` is the copy if it has the letter's text and changed signatories, and otherwise the original.
    A late signer who may not have the original gets the copy for each of them.
    """
    actor, files = current_actor(), current_files()
    copy = db.read(current_copy.find_copy, actor, issue_id=issue_id)
    is_text = kind == "text.pdf" and copy and copy.kind == "current"
    if kind == "current.pdf" or is_text or (copy and copy.replaces_sealed):
        return send_download(*current_copy.render_copy(copy, files.get, actor.language))
    original = db.read(service.get_original_edition, actor, issue_id=issue_id)
    name = build_file_name(original.projection, language=actor.language)
    return send_download(files.get(original.file_digest), name)


@public(bp, "/download/<token>")
def download_by_link(token: str) -> ResponseReturnValue:
    """Download the issued letter with the link that was emailed to a signer who has no account."""
    installation = current_installation()
    if "current" in request.args:
        return _send_copy_by_link(token)
    resolve = partial(download_links.resolve_download, installation=installation)
    try:
        name, digest = resolve_link_token(current_actor(), resolve, token)
    except NotFound:
        return render_expired_link(token)
    return send_download(installation.files.get(digest), name)


def _send_copy_by_link(token: str) -> ResponseReturnValue:
    installation = current_installation()
    try:
        copy = resolve_link_token(
            current_actor(), partial(download_links.resolve_copy, installation=installation), token
        )
    except NotFound:
        return render_expired_link(token)
    return send_download(*current_copy.render_copy(copy, installation.files.get, current_language()))


@route(bp, "/issues/<issue_id>/certificate.pdf", Permission.record_read)
def certificate(issue_id: str) -> ResponseReturnValue:
    """Download the certificate of approval, for the association's records."""
    record = db.read(service.get_full_record, current_actor(), issue_id)
    pictures = images.load_record_images(record, current_files().get)
    pdf = render_certificate_pdf(record, pictures, language=current_language())
    return send_download(pdf, f"{record['reference']}.certificate.pdf")


@route(bp, "/issues/<issue_id>/bundle", Permission.issue_read, methods=("POST",))
def make_bundle(issue_id: str) -> ResponseReturnValue:
    """Enqueue a ZIP bundle of the letter's files that the user may read."""
    task_id = db.run(bundle_tasks.enqueue_bundle, current_actor(), issue_id=issue_id)
    return redirect(url_for("tasks.show", errand_id=task_id), 303)


# --- Public verification ---


@public(bp, "/verify", methods=("GET", "POST"), most_bytes=verification.MAX_UPLOAD)
def verify() -> ResponseReturnValue:
    """Verify an uploaded PDF or look up a reference. The upload is used for nothing else."""
    form = VerifyForm()
    lookup = ReferenceForm(request.args)
    result = None
    if form.validate_on_submit():
        actor = current_actor()
        verification.count_verification(actor)
        result = verification.check_upload(form.file.data.read(), installation=current_installation())
        form.file.data.close()
    reference = (lookup.reference.data or "").strip().upper()
    entry = verification.look_up_reference(current_actor(), reference) if reference else None
    return render_template(
        "letters/verify.html",
        form=form,
        lookup=lookup,
        checked=result,
        reference=reference,
        entry=entry,
        is_held=bool(reference and not entry and db.fetch(find_hold)),
        recoveries=get_recoveries(),
    ), form.status_code


@public(bp, "/verify/<reference>/")
@public(bp, "/verify/<reference>")
def verify_reference(reference: str) -> ResponseReturnValue:
    """Show the register entry for a reference. A letter prints this URL."""
    entry = verification.look_up_reference(current_actor(), reference)
    page = render_template(
        "letters/verify.html",
        form=VerifyForm(),
        lookup=ReferenceForm(data={"reference": reference}),
        checked=None,
        reference=reference,
        entry=entry,
        is_held=bool(not entry and db.fetch(find_hold)),
        recoveries=get_recoveries(),
    )
    return page, 200 if entry else 404


@public(bp, "/verify/seal.pem")
def seal_pem() -> ResponseReturnValue:
    """Return the seal's certificate for offline verification, or an earlier one by its ``fingerprint``."""
    text = certificates.build_seal_pem(
        current_actor(), installation=current_installation(), fingerprint=request.args.get("fingerprint", "")
    )
    return Response(text, mimetype="application/x-pem-file")


@public(bp, "/verify/log.vkey")
def log_vkey() -> ResponseReturnValue:
    """Return the log's verifier key for offline verification, or an earlier one by its ``id``."""
    vkey = certificates.get_log_vkey(
        current_actor(), installation=current_installation(), key_id=request.args.get("id", "")
    )
    return Response(vkey + "\n", mimetype="text/plain")
