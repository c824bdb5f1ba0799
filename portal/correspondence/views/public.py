"""Public pages and files of published letters, and the embargo and preview pages for staff."""

from __future__ import annotations

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import forms
from portal.correspondence.escalation import documents, press
from portal.correspondence.views.base import (
    FormRedisplay,
    bp,
    form_time_to_utc,
    make_download_response,
    submit_form,
)
from portal.letters import embargo
from portal.letters import service as letters
from portal.letters.verification.service import count_verification
from portal.letters.views.base import current_installation
from portal.web.access import public, route
from portal.web.context import current_actor, current_language
from portal.web.responses import flash_and_redirect

LOCALES = {"en": "en_GB", "ja": "ja_JP"}
"""Open Graph locales, which need a country as well as a language."""
ISSUE_LABELS = {"published": msg("Published"), "superseded": msg("Superseded"), "withdrawn": msg("Withdrawn")}


@public(bp, "/letters")
def published() -> ResponseReturnValue:
    """List the published letters, newest first."""
    public_letters = db.read(lambda session, _act: letters.list_public_letters(session), current_actor())
    return render_template("correspondence/published.html", letters=public_letters, states=ISSUE_LABELS)


@public(bp, "/letters/<reference>")
def letter(reference: str) -> ResponseReturnValue:
    """Show a published letter: its text, public signatories, addenda and how to verify it."""
    page = _get_published_letter(reference)
    selected_language, languages = request.args.get("in") or current_language(), page.projection["languages"]
    selected_language = selected_language if selected_language in languages else languages[0]
    return render_template(
        "correspondence/letter.html",
        letter=page.projection,
        issue=page.issue,
        withdrawn=page.withdrawn,
        sequel=page.sequel,
        shown=selected_language,
        edition=page.edition,
        locale=LOCALES.get(selected_language),
        preview=press.build_link_preview(page, selected_language),
        site=current_installation().settings.base_url,
    )


@public(bp, "/letters/<reference>/letter.public.pdf")
def letter_pdf(reference: str) -> ResponseReturnValue:
    """Download the sealed PDF of a published letter's public edition."""
    data = current_installation().files.get(_get_published_letter(reference).edition.file_digest)
    return make_download_response(data, f"{reference}.public.pdf", "application/pdf")


@public(bp, "/letters/<reference>/press")
def press_statement(reference: str) -> ResponseReturnValue:
    """Show the current press statement, or redirect to the letter if it is no longer in force."""
    page = _get_published_letter(reference)
    if not page.sequel.stands:
        return redirect(url_for(".letter", reference=reference), 303)
    document = documents.build_press_statement(press.build_public_case(page))
    return render_template("correspondence/press.html", reference=reference, document=document)


@public(bp, "/letters/<reference>/press-kit.zip")
def press_kit(reference: str) -> ResponseReturnValue:
    """Download the press kit: the statement, the signatories' names and the sealed letter."""
    page = _get_published_letter(reference)
    count_verification(current_actor(), "press-kit")
    return _send_press_kit(page)


@route(bp, "/issues/<issue_id>/press-kit.zip", Permission.letter_publish)
def early_kit(issue_id: str) -> ResponseReturnValue:
    """Download the press kit for staff to distribute under embargo."""
    return _send_press_kit(db.read(letters.preview_public_letter, current_actor(), issue_id=issue_id))


@route(bp, "/issues/<issue_id>/publication", Permission.letter_publish, methods=("GET", "POST"))
def publication(issue_id: str) -> ResponseReturnValue:
    """Set the embargo and preview the press statement."""
    act, form = current_actor(), forms.EmbargoForm()
    page = db.read(letters.preview_public_letter, act, issue_id=issue_id)
    result = submit_form(
        form,
        lambda: db.run(
            embargo.set_embargo,
            act,
            issue_id=issue_id,
            until=form_time_to_utc(form.until.data),
            confirmed=bool(request.form.get("confirm")),
        ),
    )
    if isinstance(result, FormRedisplay):
        return render_template(
            "correspondence/publication.html",
            issue=page.issue,
            until=page.embargo,
            form=form,
            document=documents.build_press_statement(press.build_public_case(page)),
            stands=page.sequel.stands,
            problems=result.problems,
        ), result.status
    return flash_and_redirect(msg("Embargo set."), ".publication", issue_id=issue_id)


@route(bp, "/issues/<issue_id>/publication/cancel", Permission.letter_publish, methods=("POST",))
def cancel_embargo(issue_id: str) -> ResponseReturnValue:
    """Cancel the embargo without publishing the letter."""
    db.run(embargo.cancel_embargo, current_actor(), issue_id=issue_id)
    return flash_and_redirect(
        msg("Embargo cancelled. The letter remains unpublished."), ".publication", issue_id=issue_id
    )


def _get_published_letter(reference: str) -> letters.PublicLetterPage:
    return db.read(lambda session, _act: letters.get_public_letter(session, reference), current_actor())


def _send_press_kit(page: letters.PublicLetterPage) -> ResponseReturnValue:
    data = db.read(press.build_press_kit, current_actor(), page=page, house=current_installation())
    return make_download_response(data, f"{page.issue.reference}.press-kit.zip", "application/zip")
