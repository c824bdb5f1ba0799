"""Views for editing the working copy, with autosave and merging of concurrent edits."""

import re
from collections.abc import Collection, Mapping
from dataclasses import asdict, replace
from typing import Any, Final

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.recipient_changes import OtherRecipientError, needs_answer
from portal.campaigns.service import load_campaign, lock_campaign
from portal.campaigns.views import write_to_someone_else
from portal.core.actor import Actor
from portal.core.errors import FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.parsing import parse_form_number
from portal.core.permissions import Permission
from portal.document import merge, plain_text
from portal.document.blocks import build_sections, list_entries
from portal.document.document import Block, BlockKind, BodyImage
from portal.document.edits import get_passage_source
from portal.document.inline import escape_inline, to_plain_text
from portal.document.validation import check_block_text
from portal.drafting import exported_texts, images, service, working_copy
from portal.drafting.address_boxes import read_file_boxes
from portal.drafting.address_edits import move_blocks
from portal.drafting.discussion import discarded
from portal.drafting.discussion.passages import get_language_text
from portal.drafting.docx.package import make_file_error
from portal.drafting.forms.letters import build_edit_form, list_language_choices
from portal.drafting.imports.comparison import record_differences
from portal.drafting.imports.html import read_html
from portal.drafting.imports.losses import summarize_losses
from portal.drafting.imports.markdown import repair_pasted_lines
from portal.drafting.imports.reader import ImportedLetter, fit_to_model, read_text
from portal.drafting.imports.service import (
    list_import_notices,
    record_import,
    record_source_lines,
    set_subject,
)
from portal.drafting.imports.spacing import join_recipient_lines
from portal.drafting.imports.translations import match_demands, match_languages
from portal.drafting.imports.typed_lists import read_typed_lists
from portal.drafting.prosemirror import sections_to_json
from portal.drafting.recipient_names import name_recipients
from portal.drafting.service import LetterView
from portal.drafting.views.base import bp
from portal.drafting.views.docx import send_word_file
from portal.drafting.views.finished_pdf import edit_pdf_letter, get_continue_url, replace_with_upload
from portal.drafting.views.hooks import is_being_signed_hook
from portal.drafting.views.returned_file import ReturnedFile
from portal.drafting.views.wizard import is_autosave_request
from portal.drafting.working_copy import StaleTextError, WorkingCopyText
from portal.web.access import route
from portal.web.context import current_actor, current_language, is_polling_request
from portal.web.form_recovery import capture_form
from portal.web.installation import current_files
from portal.web.jinja.filters import get_localized_language_name
from portal.web.responses import flash_and_redirect, flash_message, flash_problem

_EXCERPT_LENGTH: Final = 40
_DEFAULT_CONTEXT: Final = {
    "can_keep_both": False,
    "clash": None,
    "imported": None,
    "lacking": (),
    "merged": None,
    "notices": (),
    "preview": None,
    "problems": (),
    "rejected": (),
    "undone": (),
}
"""The editor's template values that only some actions set."""


@route(bp, "/drafts/<letter_id>/edit", Permission.text_edit, methods=("GET", "POST"))
def edit(letter_id: str) -> ResponseReturnValue:
    """Edit all languages side by side, with autosave and merging. A file can replace the text."""
    actor = current_actor()
    view = db.read(service.get_letter, actor, letter_id=letter_id)
    service.require_editable_text(view)
    other_editors = db.run(working_copy.record_presence, actor, letter_id=letter_id)
    if is_polling_request():
        return render_template("drafting/beside.html", letter=view, other_editors=other_editors)
    if request.method == "POST" and request.args.get("as") == "docx":
        return _download_word_file(actor, view)
    if view.is_issued:
        return _refuse_issued(view)
    # An editor that was opened before the PDF was uploaded gets the usual conflict, and keeps its text.
    if view.pdf_file and not any(name.startswith("text_") for name in request.form):
        return edit_pdf_letter(view, view.pdf_file)
    return _edit_text(actor, view, other_editors)


def _download_word_file(actor: Actor, view: LetterView) -> ResponseReturnValue:
    """Send the saved text as a Word file, or return to the editor, which lists its errors."""
    try:
        document = db.run(exported_texts.export_working_copy, actor, letter_id=view.id)
    except ValidationError:
        return redirect(url_for(".edit", letter_id=view.id), 303)
    return send_word_file(view, document)


def _refuse_issued(view: LetterView) -> ResponseReturnValue:
    """Lead to the issued text. A form first gets back what was typed, so that it is not lost."""
    if request.method == "POST":
        return render_template("drafting/issued.html", letter=view, saved_form=capture_form()), 409
    flash_problem(service.ISSUED_MESSAGE)
    return redirect(url_for("drafting.revision", revision_id=view.revisions[0].id), 303)


def _edit_text(
    actor: Actor, view: LetterView, other_editors: Collection[working_copy.ActiveEditor]
) -> ResponseReturnValue:
    _require_same_languages(view)
    form = build_edit_form(view.languages)()
    context: dict[str, Any] = {}
    if request.method == "GET":
        context = _load_into_form(view, form)
    elif "preview" in request.form:
        context["preview"] = {
            code: _build_preview(form[f"text_{code}"].data or "") for code in view.languages
        }
    elif "merge" in request.form:
        context["merged"] = _merge_into_form(view, form)
        context["conflicts"] = form.track_conflicts(context["merged"])
    elif "import" in request.form:
        response, context = _import_upload(view, form)
        if response:
            return response
    elif form.validate_on_submit():
        context = _add_image_to_form(view, form) if "add_image" in request.form else {}
        try:
            context = context or _merge_and_save(actor, view, form)
        except OtherRecipientError:
            return _move_to_new_case(actor, view, form)
        if not context and not is_autosave_request():
            return _continue_after_save(actor, view, form)
    copy = db.read(working_copy.get_working_copy, actor, letter_id=view.id)
    context = _DEFAULT_CONTEXT | context
    context |= {"copy": copy, "other_editors": other_editors, "is_autosave": is_autosave_request()}
    campaign = db.fetch(load_campaign, view.campaign_id)
    context["recipient_names"] = name_recipients(campaign.addressee, campaign.short_names)
    context["conflicts"] = {
        code: [merge.diff_sources(*pair) for pair in pairs]
        for code, pairs in context.get("conflicts", {}).items()
    }
    choices = list_language_choices(view.languages)
    page = render_template(
        "drafting/edit.html",
        letter=view,
        form=form,
        language_choices=choices,
        asks_recipient=db.fetch(needs_answer, view.campaign_id),
        is_being_signed=view.latest is not None and is_being_signed_hook()(view.id),
        **context,
    )
    if any(map(context.get, ("clash", "conflicts", "undone", "lacking"))):
        return page, 409
    return page, 422 if form.errors or context.get("rejected") else 200


def _require_same_languages(view: LetterView) -> None:
    """Raise `StaleDataError` if the form has a language that was removed, whose text would be dropped."""
    submitted = {name.removeprefix("version_") for name in request.form if name.startswith("version_")}
    if not submitted <= set(view.languages):
        raise StaleDataError(msg("The letter’s languages changed while you were editing. Reload the page."))


def _continue_after_save(actor: Actor, view: LetterView, form: Any) -> ResponseReturnValue:
    """Perform the submit button's action, after the form has been saved."""
    _save_languages(actor, view, form)
    if "continue" in request.form:
        return redirect(get_continue_url(view), 303)
    return flash_and_redirect(msg("Draft saved."), "drafting.edit", letter_id=view.id)


def _save_languages(actor: Actor, view: LetterView, form: Any) -> None:
    """Store any change to the languages, whichever button saved the form."""
    kept = [code for code in view.languages if code != request.form.get("delete_language")]
    selections = [(request.form.get(f"language_{code}") or code, code) for code in kept]
    prevailing = request.form.get("prevails") or view.prevails
    pairs = [pair for pair in (*selections, (request.form.get("translation", ""), view.prevails)) if pair[0]]
    if pairs == [(code, code) for code in view.languages] and prevailing == view.prevails:
        return
    if len(dict(pairs)) != len(pairs):
        raise ValidationError([FieldError("languages", msg("Select each language only once."))])
    db.run(
        working_copy.set_languages,
        actor,
        letter_id=view.id,
        sources=dict(pairs),
        prevails=next((new for new, old in selections if old == prevailing), pairs[0][0] if pairs else ""),
        versions={code: form[f"version_{code}"].data for code in view.languages},
    )
    if form.saved_recipient.data:
        moves = dict.fromkeys(view.languages, "") | {old: new for new, old in selections}
        db.run(move_blocks, actor, view.campaign_id, moves)
    if code := request.form.get("translation"):
        # The original's "Re:" or "Subject:" belongs to its language. A translation gets its own usual form.
        copy = db.read(working_copy.get_working_copy, actor, letter_id=view.id)[code]
        text = re.sub(r"(?m)^(# .*) \{\.(?:re|labelled)\}$", r"\1", copy.text, count=1)
        db.run(
            working_copy.save_texts,
            actor,
            letter_id=view.id,
            texts={code: text},
            versions={code: copy.version},
        )


def _load_into_form(view: LetterView, form: Any) -> dict[str, Any]:
    for text in db.read(working_copy.get_working_copy, current_actor(), letter_id=view.id).values():
        _set_base_version(form, text)
    campaign = db.fetch(load_campaign, view.campaign_id)
    if current_actor().may(Permission.campaign_edit) and not campaign.is_statement:
        form.show_recipient(campaign)
    return {"problems": _find_publish_errors(view.id), "notices": list_import_notices(view)}


def _import_upload(view: LetterView, form: Any) -> tuple[ResponseReturnValue | None, dict[str, Any]]:
    """Import the uploaded file. Return another page's response, or else the editor's template context."""
    with form.catch_errors(ValidationError, inline=False):
        imported = form.confirm_import(form.read_file())
        if imported and imported.pdf:
            return replace_with_upload(view, form, _keep_subject(view, form, imported)), {}
        if imported:
            context = _import_into_form(view, form, imported)
            for upload in () if "lacking" in context else request.files.getlist("file"):
                upload.close()  # The editor has its text now.
            return None, context
        if form.pending and not form.pending.pdf:
            _require_languages(view, form, form.pending)  # Before the user checks its parts in vain.
    if not form.pending:
        return None, {"rejected": form.problems}
    page = render_template(
        "drafting/parts.html", letter=view, campaign=None, form=form, problems=form.problems
    )
    return (page, form.status_code), {}


def _keep_subject(view: LetterView, form: Any, imported: ImportedLetter) -> ImportedLetter:
    """Give a PDF the subject that is in the editor, which may not have been saved."""
    code = next((code for code in imported.texts if code in view.languages), view.prevails)
    return set_subject(imported, plain_text.SourceParser(form[f"text_{code}"].data or "").subject or "")


def _require_languages(view: LetterView, form: Any, imported: ImportedLetter) -> list[str]:
    """Return the draft's language for each imported text. Raises `ValidationError` if it lacks one."""
    draft = {code: plain_text.SourceParser(form[f"text_{code}"].data or "").text for code in view.languages}
    languages = match_languages(imported, draft)
    if unknown := [code for code in languages if code not in draft]:
        form.pending = None  # Return to the editor, where a language can be added.
        message = msg(
            "The file is in %(language)s. Add that language to the letter first.",
            language=get_localized_language_name(unknown[0]),
        )
        raise make_file_error(message)
    return languages


def _import_into_form(view: LetterView, form: Any, imported: ImportedLetter) -> dict[str, Any]:
    """Merge the uploaded file into the form's text, without saving. Raises `ValidationError`.

    The file replaces the text instead if the text that it was exported from is unknown. If it lacks edits of
    its previous upload, it may be another reviewer's copy, so nothing is merged until the user has decided.
    """
    texts = dict(zip(_require_languages(view, form, imported), imported.texts.values(), strict=True))
    _save_images(imported.images.values())
    base = db.fetch(exported_texts.find_exported_text, view.id, imported.source_digest)
    merged = {}
    if base and imported.download_id:
        upload = ReturnedFile.read(view, form, imported, base, list(texts))
        if upload.lacking and request.form["import"] not in {"undo", "keep"}:
            return {"lacking": upload.lacking}
        imported, base = upload.track(view, form, is_copy=request.form["import"] == "keep")
    else:
        imported = form.import_recipient(imported, read_file_boxes(imported, list(texts), view.brief))
    if not base and view.prevails not in texts:
        prevailing = plain_text.SourceParser(form[f"text_{view.prevails}"].data or "").text
        texts = {code: match_demands(text, prevailing) for code, text in texts.items()}
    for (code, text), exported_as in zip(texts.items(), imported.texts, strict=True):
        field = form[f"text_{code}"]
        current = plain_text.SourceParser(field.data or "").text
        subject, style = text.subject or current.subject, text.subject_style
        # A corrected file must not undo how members were shown the same subject, and Word cannot change it.
        if style is None or base or (view.latest and subject == current.subject):
            style = current.subject_style
        source = plain_text.text_to_source(replace(text, subject=subject, subject_style=style), code)
        if base and exported_as in base.languages:
            original = replace(get_language_text(base, exported_as), subject_style=style)
            sources = plain_text.text_to_source(original, code), field.data or "", source
            merged[code] = merge.merge_texts(*map(plain_text.remove_ids, sources), by_word=True)
        field.data = merged[code].text if code in merged else plain_text.remove_ids(source)
    form.hold_report(imported, replaces_text=len(texts) == len(view.languages))
    is_replaced = len(merged) < len(texts) or request.form.get("unsaved_import") == "replaced"
    return {
        "imported": "replaced" if is_replaced else "merged",
        "notices": imported.notices,
        "merged": merged,
        "conflicts": form.track_conflicts(merged),
    }


def _add_image_to_form(view: LetterView, form: Any) -> dict[str, Any]:
    """Add the uploaded image to the end of the body. Return the template context if it is rejected."""
    code = request.form.get("image_language", "")
    field = form[f"text_{code if code in view.languages else view.prevails}"]
    description = " ".join((form.image_description.data or "").split())
    if problem := check_block_text(description):
        return {"rejected": [FieldError("image_description", problem)]}
    try:
        image = Block("", BlockKind.image, escape_inline(description), image=_store_uploaded_image())
    except ValidationError as error:
        return {"rejected": error.problems}
    field.data = plain_text.append_to_body(field.data or "", image, field.language)
    return {}


@route(bp, "/editor/paste", Permission.text_edit, methods=("POST",))
def paste() -> ResponseReturnValue:
    """Reduce clipboard content to the editor's nodes, and list what was left out. Nothing is stored."""
    markup, text = request.form.get("html", ""), request.form.get("text", "")
    try:
        body = repair_pasted_lines(read_html(markup)) if markup else read_text(text)
    except ValidationError as error:
        return {"error": error.problems[0].message.render(current_language())}, 422
    body.entries = read_typed_lists(body.entries) if markup else body.entries
    sections = build_sections(fit_to_model(join_recipient_lines(body).entries, body))
    record_differences(body, list_entries(sections))
    notices = [
        {
            "code": notice.loss,
            "message": notice.message.render(current_language()),
            "examples": notice.examples,
        }
        for notice in summarize_losses(body.losses)
    ]
    return {"nodes": sections_to_json(sections), "notices": notices}


def _merge_and_save(actor: Actor, view: LetterView, form: Any) -> dict[str, Any]:
    """Merge other users' edits into the form, and call `_try_save` unless they conflict.

    Autosave never merges: its editor would keep the unmerged text, and the next save would undo the merge.
    """
    may_merge = not (is_autosave_request() or view.pdf_file or "replace" in request.form)
    merged = _merge_into_form(view, form, is_unasked=True) if may_merge else {}
    if conflicts := form.track_conflicts(merged):
        return {"conflicts": conflicts, "can_keep_both": not merged}
    if request.form.get("unsaved_import") == "replaced" and "discard_accepted" not in request.form:
        sources = {code: form[f"text_{code}"].data or "" for code in view.languages}
        if undone := db.fetch(discarded.list_undone_wordings, view.id, sources):
            return {"undone": undone}
    failure = _try_save(actor, view, form)
    if merged and not failure:
        flash_message(msg("The draft also has the changes that were saved while you were editing."))
    return failure


def _try_save(actor: Actor, view: LetterView, form: Any) -> dict[str, Any]:
    """Save the form. Return the template context for any failure, or an empty dict on success."""
    try:
        _save_edited(actor, view, form)
    except StaleTextError as error:
        base_text = form[f"began_{error.language}"].data
        return {
            "clash": error,
            "their_text": merge.remove_markup(error.theirs.text),
            "theirs": merge.list_changed_passages(
                plain_text.remove_ids(base_text), plain_text.remove_ids(error.theirs.text)
            )
            if base_text
            else (),
        }
    except OtherRecipientError:
        raise
    except ValidationError as error:
        return {"rejected": error.problems}
    return {}


def _move_to_new_case(actor: Actor, view: LetterView, form: Any) -> ResponseReturnValue:
    """Save the text without the address, and start a letter to someone else from both."""
    entries = {
        prefix + name: form[f"{box}_{code}"].data
        for prefix, code in zip(("", "translation_"), view.languages, strict=False)
        for name, box in (("addressee", "block"), ("cc", "cc"))
    }
    form.saved_recipient.data = ""
    _save_edited(actor, view, form)
    return write_to_someone_else(view.campaign_id, start="copy", copy=view.id, **entries)


def _set_base_version(form: Any, stored: WorkingCopyText, text: str | None = None) -> None:
    """Make *stored* the form's base version, and show *text* or, by default, the stored text."""
    code, source = stored.language, plain_text.remove_ids(stored.text)
    form[f"text_{code}"].data = source if text is None else text
    form[f"began_{code}"].data = source
    form[f"version_{code}"].raw_data, form[f"version_{code}"].data = None, stored.version


def _save_edited(actor: Actor, view: LetterView, form: Any) -> None:
    """Save only the languages edited in this form, leaving other users' edits to the rest intact.

    The form's new base is the version just saved, not the latest one, which may already be another user's.
    """
    texts = {
        code: form[f"text_{code}"].data
        for code in view.languages
        if form[f"text_{code}"].raw_data and form[f"text_{code}"].data != form[f"began_{code}"].data
    }
    versions = {code: form[f"version_{code}"].data for code in view.languages}
    for choice in request.form.getlist("replace"):  # Overwrite, chosen by a user who saw both texts.
        code, _, version = choice.rpartition(":")
        versions |= {code: parse_form_number(version)} if version else {}
    report, is_autosave = form.read_report(), is_autosave_request()

    def save(session: Session, actor: Actor) -> dict[str, WorkingCopyText]:
        if form.list_edited_fields():
            lock_campaign(session, view.campaign_id)  # It is always locked before its letter.
        copy = working_copy.save_texts(session, actor, letter_id=view.id, texts=texts, versions=versions)
        form.save_recipient(session, actor, view)
        if not is_autosave:  # A pause between cutting a paragraph and pasting it discards nothing.
            discarded.reopen_discarded(session, actor, view.id)
        if form.upload_ids:
            exported_texts.mark_uploads_saved(session, view.id, form.upload_ids)
        if any(report.values()):
            record_import(session, actor, letter_id=view.id, **report)
        record_source_lines(session, view.id, form.read_source_lines())
        return copy

    saved = db.run(save, actor)
    if form.list_edited_fields():
        form.show_recipient(db.fetch(load_campaign, view.campaign_id))
    for code in texts:
        _set_base_version(form, saved[code])


def _merge_into_form(
    view: LetterView, form: Any, *, is_unasked: bool = False
) -> dict[str, merge.MergeResult]:
    """Merge the stored text into the form's text, without saving."""
    result = {}
    for code, stored in db.read(working_copy.get_working_copy, current_actor(), letter_id=view.id).items():
        base_text, yours = form[f"began_{code}"].data, form[f"text_{code}"].data or ""
        if is_unasked and (base_text or "").split() == plain_text.remove_ids(stored.text).split():
            continue  # There is nothing to merge. If the version is stale all the same, saving rejects it.
        if base_text and form[f"text_{code}"].raw_data and form[f"version_{code}"].data != stored.version:
            result[code] = merge.merge_texts(
                *map(plain_text.remove_ids, (base_text, stored.text, yours)), by_word=True
            )
            _set_base_version(form, stored, result[code].text)
    return result


def _build_preview(source: str) -> dict[str, Any]:
    """Return the preview context for one language: the parsed text or its errors."""
    try:
        return {"text": plain_text.parse_source(source), "problems": ()}
    except ValidationError as error:
        return {"text": None, "problems": error.problems}


def _find_publish_errors(letter_id: str) -> tuple[FieldError, ...]:
    """Return the errors that prevent the saved working copy from being published."""
    try:
        db.read(working_copy.parse_working_copy, current_actor(), letter_id=letter_id)
    except ValidationError as error:
        copy = db.read(working_copy.get_working_copy, current_actor(), letter_id=letter_id)
        texts = {code: plain_text.SourceParser(stored.text).text for code, stored in copy.items()}
        return tuple(_quote_location(problem, texts) for problem in error.problems)
    return ()


def _quote_location(problem: FieldError, texts: Mapping[str, plain_text.ParsedText]) -> FieldError:
    """Locate an error by the first words of its passage, because the editor shows no ids."""
    code, section_id, block_id = [*str(problem.where).split("/"), "", ""][:3]
    source = get_passage_source(texts[code], (section_id, block_id)) if code in texts and section_id else None
    if not source:
        return problem
    plain = " ".join(to_plain_text(source).split())
    excerpt = plain if len(plain) <= _EXCERPT_LENGTH else plain[:_EXCERPT_LENGTH] + "…"
    return FieldError(msg("“%(text)s”", text=excerpt), problem.message)


# --- Images ---


@route(bp, "/drafts/<letter_id>/images", Permission.text_edit, methods=("POST",))
def upload_image(letter_id: str) -> ResponseReturnValue:
    """Store an image for the rich-text editor, which inserts it into the text."""
    db.read(service.get_letter, current_actor(), letter_id=letter_id)
    try:
        return {"image": asdict(_store_uploaded_image())}
    except ValidationError as error:
        return {"error": error.problems[0].message.render(current_language())}, 422


def _store_uploaded_image() -> BodyImage:
    """Store the request's file ``image``. Raises `ValidationError`."""
    if not (upload := request.files.get("image")):
        raise ValidationError([FieldError("image", msg("Choose a file."))])
    image, data = images.prepare_image(upload.read(images.MAX_IMAGE_BYTES + 1))
    _save_images([data])
    upload.close()
    return image


def _save_images(prepared: Collection[bytes]) -> None:
    """Store prepared images in the installation's file store."""
    files = current_files()
    db.run(images.store_images, current_actor(), images=prepared, files=files)
