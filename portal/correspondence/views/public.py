"""Public pages and files of published letters, and the press pages for staff."""

from dataclasses import asdict, replace

from flask import Response, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.digest import digest_of
from portal.core.errors import NotFound
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import preview_image, public_names
from portal.correspondence.escalation import press
from portal.correspondence.public_schedule import PublicSchedule, load_public_schedule
from portal.correspondence.views.base import bp
from portal.correspondence.views.deliveries import get_letter_deliveries
from portal.document.document import Document, document_from_json
from portal.drafting.views.letters import send_image
from portal.letters import current_copy, embargo, press_text
from portal.letters import service as letters
from portal.letters.dto import PublicLetterPage
from portal.letters.file_names import build_file_name
from portal.letters.record.schedule import write_schedule
from portal.letters.verification.service import count_verification
from portal.letters.views.installation import current_installation
from portal.signoffs.sign_on.links import SignOnLinkView, find_public_link
from portal.web.access import public, route
from portal.web.components import tables
from portal.web.context import current_actor, current_language
from portal.web.forms import Form, FormRedisplay, submit_form
from portal.web.installation import current_files
from portal.web.page_pictures import send_thumbnail
from portal.web.responses import flash_and_redirect, make_download_response
from portal.works.fields.work import KIND_LABELS

LOCALES = {"en": "en_GB", "ja": "ja_JP"}
"""Open Graph locales, which need a country as well as a language."""
ISSUE_LABELS = {"published": msg("Published"), "superseded": msg("Superseded"), "withdrawn": msg("Withdrawn")}
_WORKS_PER_PAGE = 25

bp.add_app_template_filter(ISSUE_LABELS.get, "public_state")


@public(bp, "/letters")
def published() -> ResponseReturnValue:
    """List the published letters, newest first."""
    public_letters = db.fetch(letters.list_current_letters)
    return render_template("correspondence/published.html", letters=public_letters)


@public(bp, "/letters/<reference>")
def letter(reference: str) -> ResponseReturnValue:
    """Show a published letter with its signatories and one page of its works, filtered by ``q``."""
    page = _get_published_letter(reference)
    language, schedule = _select_language(page), _load_schedule(page)
    query = request.args.get("q", "").strip()[: tables.MAX_SEARCH_LENGTH]
    rows = schedule.search(query)
    number, pages, offset = tables.get_page_bounds(
        len(rows), request.args.get("page", 1, int), _WORKS_PER_PAGE
    )
    image = preview_image.build_preview_text(page, len(schedule.rows), language)
    addenda, coalition = page.addenda, page.projection.get("coalition")
    if addenda.has_changed_signatories:
        coalition = current_copy.describe_coalition(page.projection, addenda.total)
    statement = db.fetch(press_text.find_press_text, _choose_press_letter(page).issue.id)
    return render_template(
        "correspondence/letter.html",
        page=page,
        copy_kind=current_copy.choose_copy_kind(page.projection, addenda),
        coalition=coalition,
        issuers=[entry for entry in page.projection["signatories"]["named"] if "issuer" in entry],
        members=public_names.list_members(page.issue.reference, addenda),
        supporters=public_names.list_supporters(page.issue.reference, addenda),
        is_outdated=any(
            entry.unnamed_at or entry.withdrew_at for entry in (*addenda.names, *addenda.supporters.names)
        ),
        contacts=press.list_contacts(page.projection, db.fetch(press.find_contact)),
        shown=language,
        locale=LOCALES.get(language),
        preview=press.build_link_preview(page, language),
        has_press_page=statement is None or statement.is_public,
        image=image,
        image_version=_get_image_version(image),
        work_count=len(schedule.rows),
        marked_count=sum(row.in_published_list for row in schedule.rows),
        works=tables.TablePage(tuple(rows[offset : offset + _WORKS_PER_PAGE]), number, pages, len(rows)),
        query=query,
        kinds=KIND_LABELS,
        sign_on=_find_sign_on_link(page),
        site=current_installation().settings.base_url,
    )


@public(bp, "/letters/<reference>/preview.png")
def letter_preview(reference: str) -> ResponseReturnValue:
    """Return the image for link previews. It is cacheable if ``v`` identifies its current text."""
    page = _get_published_letter(reference)
    text = preview_image.build_preview_text(page, len(_load_schedule(page).rows), _select_language(page))
    response = Response(preview_image.render_preview_image(text), mimetype="image/png")
    response.headers["Cross-Origin-Resource-Policy"] = "cross-origin"
    if request.args.get("v") == _get_image_version(text):
        response.headers["Cache-Control"] = "public, max-age=31536000, immutable"
    return response


@public(bp, "/letters/<reference>/logo.png")
def signatory_logo(reference: str) -> ResponseReturnValue:
    """Return the logo with the file digest ``of``, if the letter's public page shows it."""
    digest, addenda = request.args.get("of", ""), _get_published_letter(reference).addenda
    if not any(
        signatory.logo and signatory.logo["file"] == digest
        for signatory in (*addenda.names, *addenda.supporters.names)
    ):
        raise NotFound
    data = current_files().get(digest)
    return Response(data, mimetype="image/png", headers={"Cache-Control": "private, max-age=3600"})


@public(bp, "/letters/<reference>/image")
def letter_image(reference: str) -> ResponseReturnValue:
    """Return the image or finished PDF with the file digest ``of``, if the published letter shows it."""
    digest = request.args.get("of", "")
    if not document_from_json(_get_published_letter(reference).projection).shows_file(digest):
        raise NotFound
    return send_image(digest)


@public(bp, "/letters/<reference>/works.csv")
def letter_works(reference: str) -> ResponseReturnValue:
    """Download the works that the public page lists, in the format of the sealed schedule."""
    if not (rows := _load_schedule(_get_published_letter(reference)).rows):
        raise NotFound
    count_verification(current_actor(), "press-kit")
    return make_download_response(write_schedule(rows, escaped=True), f"{reference}.works.csv", "text/csv")


@public(bp, "/letters/<reference>/letter.public.pdf")
def letter_pdf(reference: str) -> ResponseReturnValue:
    """Download the sealed PDF of a published letter's public edition, or its ``thumbnail``."""
    edition = _get_published_letter(reference).edition
    digest, files = edition.file_digest, current_files()
    if "thumbnail" in request.args:
        return send_thumbnail(digest, lambda: files.get(digest))
    name = build_file_name(edition.projection, language=current_language())
    return make_download_response(files.get(digest), name, "application/pdf")


@public(bp, "/letters/<reference>/current.pdf")
def letter_copy(reference: str) -> ResponseReturnValue:
    """Download the unsealed copy of a published letter with its current signatories."""
    issue = _get_published_letter(reference).issue
    copy = db.read(current_copy.find_copy_for, current_actor(), issue_id=issue.id)
    data, name = current_copy.render_copy(copy, current_files().get, current_language())
    return make_download_response(data, name, "application/pdf")


@public(bp, "/letters/<reference>/press")
def press_statement(reference: str) -> ResponseReturnValue:
    """Show the current press statement, or redirect to the letter if that has none or has ended."""
    page = _choose_press_letter(_get_published_letter(reference))
    text = db.fetch(press.load_press_text, page)
    if not (page.addenda.is_in_force and text.is_public):
        return redirect(url_for(".letter", reference=reference), 303)
    document = _build_statement(page, text)
    return render_template("correspondence/press.html", reference=page.issue.reference, document=document)


@public(bp, "/letters/<reference>/press-kit.zip")
def press_kit(reference: str) -> ResponseReturnValue:
    """Download the press kit: the statement, the signatories' names, the sealed letter and any copy."""
    page = _get_published_letter(reference)
    count_verification(current_actor(), "press-kit")
    return _send_press_kit(_choose_press_letter(page))


@route(bp, "/issues/<issue_id>/press-kit.zip", Permission.letter_publish)
def early_kit(issue_id: str) -> ResponseReturnValue:
    """Download the press kit for staff to distribute under embargo."""
    page = db.read(letters.preview_public_letter, current_actor(), issue_id=issue_id)
    is_delivered = get_letter_deliveries(issue_id).is_delivered
    # Staff read the suggested statement in the kit before they decide whether to publish it.
    draft = replace(db.fetch(press.suggest_press_text, page, is_delivered), is_public=True)
    return _send_press_kit(page, draft)


def preview_press_statement(issue_id: str, is_delivered: bool) -> tuple[press_text.PressText, Document]:
    """Return the saved or suggested prose, and the whole statement, as they would be published."""
    page = db.read(letters.preview_publication, current_actor(), issue_id=issue_id)
    text = db.fetch(press.load_press_text, page, db.fetch(press.suggest_press_text, page, is_delivered))
    return text, _build_statement(page, text)


@route(bp, "/issues/<issue_id>/publication", Permission.letter_publish, methods=("GET", "POST"))
def publication(issue_id: str) -> ResponseReturnValue:
    """Edit the press statement."""
    actor, form = current_actor(), Form()
    typed = press_text.read_press_fields(request.form)
    page = db.read(letters.preview_publication, actor, issue_id=issue_id)
    result = (
        submit_form(form, lambda: db.run(press_text.save_press_text, actor, issue_id=issue_id, press=typed))
        if typed
        else FormRedisplay(200)
    )
    if isinstance(result, FormRedisplay):
        saved = db.fetch(press_text.find_press_text, issue_id)
        shown, document = preview_press_statement(issue_id, get_letter_deliveries(issue_id).is_delivered)
        return render_template(
            "correspondence/publication.html",
            issue=page.issue,
            until=page.embargo,
            form=form,
            document=document,
            press=typed or saved or shown,
            saved=saved,
            is_stale=any(problem.message == press_text.STATEMENT_CHANGED for problem in result.problems),
            has_withheld_lines=saved not in (None, shown),
            is_in_force=page.addenda.is_in_force,
            problems=result.problems,
        ), result.status
    message = msg("Press statement saved.")
    if typed and not typed.is_public:
        message = msg("Press statement saved. It will not be published with the letter.")
    return flash_and_redirect(message, ".publication", issue_id=issue_id)


@route(bp, "/issues/<issue_id>/publication/cancel", Permission.letter_publish, methods=("POST",))
def cancel_embargo(issue_id: str) -> ResponseReturnValue:
    """Cancel the embargo without publishing the letter."""
    db.run(embargo.cancel_embargo, current_actor(), issue_id=issue_id)
    round_id = db.read(letters.get_issue, current_actor(), issue_id).round_id
    return flash_and_redirect(
        msg("Embargo cancelled. The letter remains unpublished."), "status.show", round_id=round_id
    )


def _get_published_letter(reference: str) -> PublicLetterPage:
    return db.fetch(letters.get_public_letter, reference)


def _build_statement(page: PublicLetterPage, text: press_text.PressText) -> Document:
    contact = db.fetch(press.find_contact)
    return press.build_press_statement(press.build_public_case(page), text.texts, contact=contact)


def _select_language(page: PublicLetterPage) -> str:
    requested, languages = request.args.get("in") or current_language(), page.projection["languages"]
    return str(requested if requested in languages else languages[0])


def _load_schedule(page: PublicLetterPage) -> PublicSchedule:
    return db.read(load_public_schedule, current_actor(), page=page, files=current_files())


def _find_sign_on_link(page: PublicLetterPage) -> SignOnLinkView | None:
    link = db.fetch(find_public_link, page.issue.letter_id)
    return link if link and link.path and page.addenda.is_in_force else None


def _get_image_version(text: preview_image.PreviewText) -> str:
    return digest_of(asdict(text))[-12:]


def _choose_press_letter(page: PublicLetterPage) -> PublicLetterPage:
    """Return the original letter for a supplement in force, unless staff saved a statement for that."""
    if (
        page.issue.supplements
        and page.addenda.is_in_force
        and not db.fetch(press_text.find_press_text, page.issue.id)
    ):
        return _get_published_letter(page.issue.supplements)
    return page


def _send_press_kit(page: PublicLetterPage, draft: press_text.PressText | None = None) -> ResponseReturnValue:
    actor, installation = current_actor(), current_installation()
    found = db.read(current_copy.find_copy_for, actor, issue_id=page.issue.id)
    copy = (found.kind, current_copy.render_copy(found, installation.files.get)[0]) if found else None
    data = db.read(press.build_press_kit, actor, page=page, installation=installation, draft=draft, copy=copy)
    return make_download_response(data, f"{page.issue.reference}.press-kit.zip", "application/zip")
