"""Step 3: review the letter and its terms, then send it for signature or circulate it for comments."""

from functools import partial
from typing import Any

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.errors import Conflict, FieldError, PortalError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.drafting import working_copy
from portal.letters.supplements import AWAITING_ADDITION_MESSAGE
from portal.letters.views.installation import current_installation
from portal.members.views.contacts import decide_name
from portal.notifications.views import describe_sending
from portal.sending import service
from portal.sending.address_questions import copy_address, find_missing_address, list_carried_lines
from portal.sending.choices import LetterChoices, RequestOptions
from portal.sending.drafts import list_signers
from portal.sending.forms import ReviewForm
from portal.sending.missing_names import list_missing_names
from portal.sending.review import (
    Review,
    build_review,
    render_preview,
)
from portal.sending.signer_notes import list_typed_exceptions
from portal.sending.terms import (
    Terms,
    circulate_on_terms,
    send_on_terms,
)
from portal.sending.views.base import bp
from portal.sending.views.review_form import (
    build_form,
    confirm_requests,
    list_doubts_to_confirm,
    needs_step_up,
    offers_copies,
    read_rule,
)
from portal.sending.views.review_page import describe_seal, load_review_page
from portal.sending.views.unsent_entries import discard_entries, load_entries, store_entries
from portal.signoffs.dto import RoundView
from portal.signoffs.forms.opening import (
    RuleEditorState,
)
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.outdated_signers import list_outdated_signers
from portal.signoffs.rounds.queries import find_carried_round
from portal.signoffs.views.base import merge_form_errors, refresh_digest_fields
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.form_errors import to_form_errors
from portal.web.page_pictures import send_page_picture
from portal.web.responses import flash_and_redirect, make_download_response
lazy from portal.lib.pdf.text.font_files import start_preloading_faces


@route(bp, "/drafts/<letter_id>/review", Permission.round_open, methods=("GET", "POST"))
def review(letter_id: str) -> ResponseReturnValue:
    """Show what would be sent, and on POST save the letter options, circulate the draft or send it.

    Two hidden fields detect concurrent edits: ``seen`` is the digest of the review that the page showed, and
    ``shown`` the terms that it started with. On a stale page, fields that the user left alone take the saved
    values. A carried round is one that has passed.

    A POST that sends nothing keeps its entries for the next GET. With ``keep`` it does nothing else, and
    with ``name_of`` it also decides that member's proposed name.
    """
    start_preloading_faces()  # The checks need the fonts, but first import their code.
    actor = current_actor()
    signers = db.read(list_signers, actor, letter_id=letter_id)
    try:
        letter_review = db.read(build_review, actor, letter_id=letter_id, signers=signers)
    except ValidationError:
        return _redirect_to_errors(actor, letter_id)
    if (
        sent_round := letter_review.sent_round or db.fetch(find_carried_round, letter_id)
    ) is not None and not letter_review.changed_details:
        awaits_countersigning = letter_review.letter.supplements and signers and not letter_review.sent_round
        return _explain_already_sent(
            sent_round, AWAITING_ADDITION_MESSAGE if awaits_countersigning else service.ALREADY_SENT_MESSAGE
        )
    form = saved_form = build_form(actor, letter_review, None)
    people = [(match.key, match.signer.email) for match in letter_review.matches]
    has_questions = db.fetch(list_outdated_signers, letter_review.letter.campaign_id, people)
    if has_questions or not (letter_review.roll or saved_form.sign_on.data):
        return redirect(url_for("sending.signers", letter_id=letter_id), 303)
    if request.method == "POST" and {"keep", "name_of"} & set(request.args):
        store_entries(letter_review)
        return decide_name(request.args["name_of"]) if "name_of" in request.args else ("", 204)
    entries = request.form if request.method == "POST" else load_entries(letter_review)
    if entries is not None:
        is_stale = request.form.get("seen") != letter_review.digest
        form = build_form(actor, letter_review, saved_form.update_unedited(entries) if is_stale else entries)
    form.shown.data = saved_form.encode_terms()
    return _apply_button(actor, form, saved_form, letter_review)


def _apply_button(
    actor: Actor, form: ReviewForm, saved_form: ReviewForm, letter_review: Review
) -> ResponseReturnValue:
    """Do what the pressed button asks, if any, and show Review unless the letter went out."""
    editor = read_rule(form, letter_review)
    # If locations were just turned on, show any default countries before sending.
    must_confirm_countries = (
        form.locations.data and not saved_form.locations.data and _has_default_countries(letter_review)
    )
    is_sending = bool({"send", "circulate"} & set(request.form))
    if {"collect_works", "copy_address"} & set(request.form):
        try:
            change = _collect_works if "collect_works" in request.form else _copy_address
            letter_review = change(actor, form, letter_review)
        except ValidationError as error:
            editor.problems, editor.status = error.problems, error.status
    elif editor.complete and ("save_options" in request.form or (is_sending and must_confirm_countries)):
        try:
            letter_review = _save_options(actor, form, letter_review)
            if is_sending:
                message = msg("Nothing has been sent yet. Check the signers’ countries, then try again.")
                editor.problems = (FieldError("", message),)
        except ValidationError as error:
            editor.problems, editor.status = error.problems, error.status
    elif editor.complete and editor.rule is not None and is_sending:
        try:
            response = _submit(actor, form, letter_review, editor.rule)
        except PortalError as error:
            editor.problems, editor.status = to_form_errors(error), error.status
        else:
            discard_entries(letter_review)
            return response
    if "shown" in request.form:
        store_entries(letter_review)
    return _render_review(actor, form, letter_review, editor)


def _has_default_countries(letter_review: Review) -> bool:
    """Return True if earlier releases may have assumed that a company is in Japan."""
    return any(line.country == "JP" and "ja" not in line.names for line in letter_review.roll)


def _explain_already_sent(round_: RoundView, message: LazyMessage) -> ResponseReturnValue:
    """Redirect to the vote, but first show any text that was typed and would otherwise be lost."""
    texts = (field for field in ReviewForm() if field.type in {"StringField", "TextAreaField"})
    if filled := [field for field in texts if field.data]:
        return render_template("sending/already_sent.html", round=round_, typed=filled), Conflict.status
    return flash_and_redirect(message, "status.show", round_id=round_.id)


def _save_options(actor: Actor, form: ReviewForm, letter_review: Review) -> Review:
    """Save the letter options, and return the review with them. The other entries stay in the form."""
    if (options := form.get_letter_options()) is None:
        return letter_review
    letter, order_rule = letter_review.letter, form.order_rule.data
    db.run(
        campaigns.set_letter_options,
        actor,
        campaign_id=letter.campaign_id,
        options=options,
        order_rule=order_rule,
        issuers=form.get_issuers(),
    )
    return _reload_review(actor, form, letter_review)


def _collect_works(actor: Actor, form: ReviewForm, letter_review: Review) -> Review:
    """Turn on works lists, and return the review with their annex. The entries stay in the form."""
    campaign = db.read(campaigns.get_campaign, actor, letter_review.letter.campaign_id)
    unchanged = {key: getattr(campaign, key) for key in ("title", "addressee", "summary", "order_rule")}
    db.run(campaigns.update_campaign, actor, campaign_id=campaign.id, collects_works=True, **unchanged)
    return _reload_review(actor, form, letter_review)


def _copy_address(actor: Actor, form: ReviewForm, letter_review: Review) -> Review:
    """Print one language's address in those that have none, and return the review with it."""
    if missing := db.fetch(find_missing_address, letter_review):
        db.run(copy_address, actor, letter_review.letter.campaign_id, missing)
    return _reload_review(actor, form, letter_review)


def _reload_review(actor: Actor, form: ReviewForm, letter_review: Review) -> Review:
    signers = [match.signer for match in letter_review.matches]
    updated_review = db.read(build_review, actor, letter_id=letter_review.letter.id, signers=signers)
    if form.seen.data == letter_review.digest:  # The user's own change does not make the page stale.
        form.seen.data = updated_review.digest
    return updated_review


def _redirect_to_errors(actor: Actor, letter_id: str) -> ResponseReturnValue:
    """Redirect to the editor if the text is invalid, and otherwise to the signers."""
    try:
        db.read(working_copy.parse_working_copy, actor, letter_id=letter_id)
    except ValidationError:
        return redirect(url_for("drafting.edit", letter_id=letter_id), 303)
    return redirect(url_for("sending.signers", letter_id=letter_id), 303)


def _was_already_circulated(actor: Actor, letter_review: Review) -> bool:
    """Return True if circulating sent no new link. At Strict, links do not show who was emailed."""
    letter = letter_review.letter
    if letter_review.is_changed or db.fetch(requests.needs_step_up, letter.campaign_id):
        return False
    sent_requests = db.read(requests.list_letter_requests, actor, letter_id=letter.id).values()
    return bool(sent_requests) and all(sent.sent_at < actor.at for sent in sent_requests)


def _changes_accounts(form: ReviewForm, letter_review: Review) -> bool:
    typed = db.fetch(list_typed_exceptions, letter_review)
    return any(one.usual_seat and one.match.key in (form.appoint.data or ()) for one in typed)


def _submit(
    actor: Actor, form: ReviewForm, letter_review: Review, rule: dict[str, Any]
) -> ResponseReturnValue:
    if not letter_review.roll and not form.sign_on.data:
        raise ValidationError([FieldError("", msg("Add at least one signer."))])
    if (
        "send" in request.form
        and not form.accept_moved_annexes.data
        and list_doubts_to_confirm(actor, letter_review)
    ):
        message = msg("Edit the letter to correct these references, or confirm that they are right.")
        raise ValidationError([FieldError("accept_moved_annexes", message)])
    if "send" in request.form and db.fetch(find_missing_address, letter_review):
        raise ValidationError([FieldError("", msg("Choose the address to print in each language."))])
    if (
        "send" in request.form
        and not form.accept_address.data
        and db.fetch(list_carried_lines, letter_review)
    ):
        message = msg("Edit the letter to correct these lines, or confirm that they are right.")
        raise ValidationError([FieldError("accept_address", message)])
    shown_digest = form.seen.data or ""
    form.bind_to("send letter", shown_digest)
    terms = Terms(
        rule=rule,
        vote=form.entered_terms,
        message=(form.message.data or "").strip(),
        link=form.get_link_choice(),
        numbered_requests=confirm_requests(actor, form, letter_review),
        copy_colleagues=form.copy_colleagues.data if offers_copies(letter_review) else None,
    )
    choices = LetterChoices(
        expected_digest=shown_digest,
        note=form.note.data or "",
        strict=bool(form.strict.data),
        letter_options=form.get_letter_options(),
        order_rule=form.order_rule.data,
        issuers=form.get_issuers(),
        prints_later_date=form.letter_date.data == "later" if form.letter_date.raw_data else None,
        missing_names={
            missing: form.entries.get(f"missing_name_{missing.key}", "")
            for missing in db.fetch(list_missing_names, letter_review)
        },
    )
    options = RequestOptions(
        binding=form.binding, appoint=form.appoint.data or [], account_choice=form.get_account_choice()
    )
    if needs_step_up(actor, form, letter_review) or _changes_accounts(form, letter_review):
        actor = form.verify_step_up()
    if "circulate" in request.form:
        db.run(circulate_on_terms, actor, review=letter_review, terms=terms, choices=choices, options=options)
        message = describe_sending(msg("Draft circulated for comments."))
        if _was_already_circulated(actor, letter_review):
            message = msg("Everyone has already been asked to comment on this draft, so no emails were sent.")
        return flash_and_redirect(message, "status.index", campaign_id=letter_review.letter.campaign_id)
    round_ = db.run(
        send_on_terms,
        actor,
        review=letter_review,
        terms=terms,
        choices=choices,
        options=options,
        seal=describe_seal(current_installation(), actor.at),
        accept_typed_signatories=bool(form.accept_typed_signatories.data),
    )
    message = (
        describe_sending(msg("Letter sent for signature."))
        if letter_review.roll
        else msg("Letter opened for signature.")
    )
    return flash_and_redirect(message, "status.show", round_id=round_.id)


def _render_review(
    actor: Actor, form: ReviewForm, letter_review: Review, editor: RuleEditorState
) -> ResponseReturnValue:
    stale = refresh_digest_fields(
        form, {"seen": letter_review.digest}, {"seen": service.STALE_REVIEW_MESSAGE}
    )
    form.bind_to("send letter", letter_review.digest)
    page = load_review_page(actor, form, letter_review, editor, merge_form_errors(stale, editor.problems))
    html = render_template("sending/review.html", page=page, form=form, problems=page.problems)
    failed = page.problems or editor.wrong or form.errors
    return html, Conflict.status if stale else editor.status if failed else 200


@route(bp, "/drafts/<letter_id>/preview.pdf", Permission.round_open)
def preview(letter_id: str) -> ResponseReturnValue:
    """Download the unsent letter as a draft PDF with the default threshold, or show one ``page`` of it."""
    actor = current_actor()
    signers = db.read(list_signers, actor, letter_id=letter_id)
    render = partial(
        render_preview,
        actor,
        letter_id=letter_id,
        signers=signers,
        rule="2/3",
        installation=current_installation(),
        with_cover="page" not in request.args,  # Review shows the pages as they will print.
    )
    try:
        if "page" in request.args:
            digest = db.read(build_review, actor, letter_id=letter_id, signers=signers).digest
            # A draft states the minute in which it was made.
            return send_page_picture(f"{letter_id} {digest} {actor.at:%F %R}", render)
        return make_download_response(render(), "draft.pdf", "application/pdf")
    except ValidationError:
        return _redirect_to_errors(actor, letter_id)
    except ValueError as error:
        raise Conflict(msg("This draft cannot be printed yet. Fix the errors shown on Review.")) from error
