"""Public pages and files of published letters, and the embargo and preview pages for staff."""

from __future__ import annotations

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import forms
from portal.correspondence.escalation import documents, press
from portal.correspondence.views.base import Undone, as_download, attempt, bp, instant
from portal.letters import embargo
from portal.letters import service as letters
from portal.letters.verification.service import count_check
from portal.letters.views.base import house
from portal.web.access import public, route
from portal.web.context import current_actor, language
from portal.web.responses import flash_and_redirect

LOCALES = {"en": "en_GB", "ja": "ja_JP"}
"""Open Graph locales, which need a country as well as a language."""
ISSUE_WORDS = {"published": msg("Published"), "superseded": msg("Superseded"), "withdrawn": msg("Withdrawn")}


@public(bp, "/letters")
def published() -> ResponseReturnValue:
    """List the published letters, newest first."""
    public_letters = db.read(lambda session, _act: letters.public_letters(session), current_actor())
    return render_template("correspondence/published.html", letters=public_letters, states=ISSUE_WORDS)


@public(bp, "/letters/<reference>")
def letter(reference: str) -> ResponseReturnValue:
    """Show a published letter: its text, public signatories, addenda and how to verify it."""
    page = _published(reference)
    selected_language, languages = request.args.get("in") or language(), page.projection["languages"]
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
        preview=press.preview(page, selected_language),
        site=house().settings.base_url,
    )


@public(bp, "/letters/<reference>/letter.public.pdf")
def letter_pdf(reference: str) -> ResponseReturnValue:
    """Download the sealed PDF of a published letter's public edition."""
    data = house().files.get(_published(reference).edition.file_digest)
    return as_download(data, f"{reference}.public.pdf", "application/pdf")


@public(bp, "/letters/<reference>/press")
def press_statement(reference: str) -> ResponseReturnValue:
    """Show the current press statement, or redirect to the letter if it is no longer in force."""
    page = _published(reference)
    if not page.sequel.stands:
        return redirect(url_for(".letter", reference=reference), 303)
    document = documents.press_statement(press.case_of(page))
    return render_template("correspondence/press.html", reference=reference, document=document)


@public(bp, "/letters/<reference>/press-kit.zip")
def press_kit(reference: str) -> ResponseReturnValue:
    """Download the press kit: the statement, the signatories' names and the sealed letter."""
    page = _published(reference)
    count_check(current_actor(), "press-kit")
    return _kit(page)


@route(bp, "/issues/<issue_id>/press-kit.zip", Permission.letter_publish)
def early_kit(issue_id: str) -> ResponseReturnValue:
    """Download the press kit for staff to distribute under embargo."""
    return _kit(db.read(letters.as_if_published, current_actor(), issue_id=issue_id))


@route(bp, "/issues/<issue_id>/publication", Permission.letter_publish, methods=("GET", "POST"))
def publication(issue_id: str) -> ResponseReturnValue:
    """Set the embargo and preview the press statement."""
    act, form = current_actor(), forms.EmbargoForm()
    page = db.read(letters.as_if_published, act, issue_id=issue_id)
    result = attempt(
        form, lambda: db.run(embargo.impose, act, issue_id=issue_id, until=instant(form.until.data))
    )
    if isinstance(result, Undone):
        return render_template(
            "correspondence/publication.html",
            issue=page.issue,
            until=page.embargo,
            form=form,
            document=documents.press_statement(press.case_of(page)),
            stands=page.sequel.stands,
            problems=result.problems,
        ), result.status
    return flash_and_redirect(msg("The embargo is set."), ".publication", issue_id=issue_id)


@route(bp, "/issues/<issue_id>/publication/cancel", Permission.letter_publish, methods=("POST",))
def cancel_embargo(issue_id: str) -> ResponseReturnValue:
    """Cancel the embargo without publishing the letter."""
    db.run(embargo.cancel, current_actor(), issue_id=issue_id)
    return flash_and_redirect(
        msg("The embargo is cancelled; the letter stays unpublished."), ".publication", issue_id=issue_id
    )


def _published(reference: str) -> letters.PublicLetterPage:
    return db.read(lambda session, _act: letters.public_letter(session, reference), current_actor())


def _kit(page: letters.PublicLetterPage) -> ResponseReturnValue:
    data = db.read(press.kit, current_actor(), page=page, house=house())
    return as_download(data, f"{page.issue.reference}.press-kit.zip", "application/zip")
