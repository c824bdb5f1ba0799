"""Views for exporting a revision to Word, and for previewing and importing the edited file."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from itertools import chain
from operator import itemgetter
from typing import Final
from urllib.parse import urlencode

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from wtforms import FileField, HiddenField, SelectField
from wtforms.validators import Length, Regexp

from portal import db
from portal.campaigns.participation import list_participants
from portal.core.actor import Actor
from portal.core.errors import FieldError, NotFound, ValidationError
from portal.core.i18n.messages import get_localized_text, msg
from portal.core.ids import new_id
from portal.core.letter.address_blocks import edit_main_address
from portal.core.letter.addressee import Addressee
from portal.core.permissions import Permission
from portal.document.diff import DiffKind, DiffPiece
from portal.document.document import Document, list_body_images
from portal.document.edits import diff_change, get_block
from portal.document.inline import to_plain_text
from portal.drafting import service
from portal.drafting.address_boxes import format_boxes
from portal.drafting.composition.composer import format_address_with_agent
from portal.drafting.discussion.passages import get_language_text, get_passage
from portal.drafting.docx import importer, package, reader, writer
from portal.drafting.docx.accepted_text import ImportedChange
from portal.drafting.docx.writer import MIMETYPE, DocxMetadata
from portal.drafting.finished_pdf import require_typed_text
from portal.drafting.forms.imports import get_upload_store
from portal.drafting.readdressing import get_letter_addressee
from portal.drafting.service import LetterView, RevisionView
from portal.drafting.views.base import bp, is_letter_numbered
from portal.drafting.views.passage import AudienceForm, get_letter_rules
from portal.drafting.visibility import Audience
from portal.members.registry.service import member_names
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import Form
from portal.web.installation import current_files
from portal.web.parameters import get_upload_name
from portal.web.responses import flash_and_redirect, make_download_response

CONTEXT_LENGTH: Final = 70
"""Number of characters of context shown on each side of a change."""


class WordUploadForm(Form):
    """The upload form for an edited Word file."""

    file = FileField(_l("Word file (.docx)"), render_kw={"accept": ".docx", "required": True})


class WordImportForm(AudienceForm):
    """The import confirmation, with the previewed file's digest (without "sha256:") and name."""

    file = HiddenField(validators=[Regexp(r"[0-9a-f]{64}\Z")])
    name = HiddenField(validators=[Length(max=200)])
    sender = SelectField(_l("Received from (optional)"), choices=[("", "—")], default="")


@dataclass(frozen=True)
class ChangePreview:
    """An imported change with some surrounding text, for the preview page.

    ``found`` is the change, and ``behind`` the text of the passage that it is to follow, if any.
    """

    found: ImportedChange
    heading: str
    pieces: tuple[DiffPiece, ...]
    behind: str


# --- Export ---


@route(bp, "/revisions/<revision_id>.docx", Permission.revision_read)
def word_file(revision_id: str) -> ResponseReturnValue:
    """Download the revision as a Word file."""
    actor = current_actor()
    revision = db.read(service.get_revision, actor, revision_id=revision_id)
    letter = db.read(service.get_letter, actor, letter_id=revision.letter_id)
    return send_word_file(letter, revision)


def send_word_file(
    letter: LetterView,
    text: RevisionView | Document,
    addressee: Addressee | None = None,
    *,
    sender: Mapping[str, str] | None = None,
    for_comments: bool = True,
) -> ResponseReturnValue:
    """Send a revision or an unpublished text, to *addressee* or its own. The caller checks access."""
    if isinstance(text, RevisionView):
        document, metadata = text.document, DocxMetadata(letter.number, text.number, text.published_at)
    else:
        document, metadata = text, DocxMetadata(letter.number, 0, current_actor().at)
    require_typed_text(document)
    stored = addressee or db.fetch(get_letter_addressee, letter)
    if for_comments:
        boxes = format_boxes(stored, document.languages)
        metadata = replace(metadata, download_id=new_id(), recipient=urlencode(boxes))
    files = current_files()
    body_images = list_body_images(chain(*document.sections.values()))
    data = writer.write_docx(
        document,
        metadata,
        numbered=is_letter_numbered(letter.id),
        images={body_image.file: files.get(body_image.file) for body_image in body_images},
        addressee=addressee or _add_agent(letter, stored),
        sender=sender,
        for_comments=for_comments,
    )
    subject = re.sub(r"[^\w ]+", "", document.subject[document.prevails])[:60].strip()
    return make_download_response(data, f"{subject} ({metadata.revision or 'draft'}).docx", MIMETYPE)


def _add_agent(letter: LetterView, addressee: Addressee) -> Addressee:
    """Return *addressee* as the letter prints it, with any agent for service."""
    agent = (letter.brief.get("addressee") or {}).get("agent")
    return edit_main_address(addressee, lambda address: format_address_with_agent(address, agent))


# --- Import ---


@route(bp, "/revisions/<revision_id>/word", Permission.comment_write, methods=("GET", "POST"))
def word(revision_id: str) -> ResponseReturnValue:
    """Upload a Word file and preview its contents. Nothing is proposed until the user confirms."""
    actor, form = current_actor(), WordUploadForm()
    revision = db.read(service.get_revision, actor, revision_id=revision_id)
    require_typed_text(revision.document)
    service.require_not_issued(db.fetch(service.load_letter, revision.letter_id))
    upload = request.files.get("file")
    if form.validate_on_submit():
        data = upload.read(package.MAX_BYTES + 1) if upload is not None else b""
        with form.catch_errors(ValidationError, inline=False):
            revision = _find_source_revision(actor, revision, data)
            digest = get_upload_store().put(data).removeprefix("sha256:")
            return redirect(
                url_for(".word", revision_id=revision.id, file=digest, name=get_upload_name(upload)), 303
            )
    return _render_page(actor, revision, form), 422 if form.problems else 200


def _render_page(actor: Actor, revision: RevisionView, form: WordUploadForm) -> str:
    """Render the upload form, or the preview if a file has been uploaded."""
    letter = db.read(service.get_letter, actor, letter_id=revision.letter_id)
    file, result, problems = request.args.get("file", ""), None, form.problems
    source_digest = None
    if file and not problems:
        try:
            parts = package.open_docx(get_upload_store().get(f"sha256:{file}"))
            result = reader.read_docx_edits(parts, revision.document, revision.number)
            source_digest = reader.get_source_digest(parts)
        except NotFound:
            problems = (FieldError("file", msg("The file is no longer available. Upload it again.")),)
        except ValidationError as error:  # The upload checks only the package, so that the text is read once.
            problems = tuple(error.problems)
    rules = get_letter_rules(revision.letter_id)
    import_form = WordImportForm(None, file=file, name=request.args.get("name", "")).set_audience_choices(
        rules
    )
    import_form.sender.choices += _list_senders(actor, revision)
    comments = importer.list_comments(result, revision.document.prevails, actor.language) if result else []
    return render_template(
        "drafting/word.html",
        revision=revision,
        letter=letter,
        form=form,
        problems=problems,
        reading=result,
        is_other_text=source_digest not in {None, revision.digest},
        comments=comments,
        rules=rules,
        import_form=import_form,
        changes=[_build_preview(revision, change) for change in result.changes] if result else (),
        headings={
            (comment.language, comment.location): get_passage(
                revision.document, comment.language, comment.location
            ).heading
            for comment in comments
        },
    )


@route(bp, "/revisions/<revision_id>/word/take", Permission.comment_write, methods=("POST",))
def take_word(revision_id: str) -> ResponseReturnValue:
    """Import the selected changes and comments, or discard the file."""
    actor = current_actor()
    revision = db.read(service.get_revision, actor, revision_id=revision_id)
    form = WordImportForm().set_audience_choices(get_letter_rules(revision.letter_id))
    form.sender.choices += _list_senders(actor, revision)
    if not form.validate_on_submit():
        return redirect(url_for(".word", revision_id=revision_id), 303)
    digest = f"sha256:{form.file.data}"
    if request.form.get("do") == "discard":
        get_upload_store().remove(digest)
        return flash_and_redirect(msg("Upload cancelled."), ".revision", revision_id=revision_id)
    service.require_not_issued(db.fetch(service.load_letter, revision.letter_id))
    result = reader.read_docx_edits(
        package.open_docx(get_upload_store().get(digest)), revision.document, revision.number
    )
    selected = set(request.form.getlist("take"))
    changes = [change for number, change in enumerate(result.changes) if f"change-{number}" in selected]
    found = importer.list_comments(result, revision.document.prevails, actor.language)
    comments = [comment for number, comment in enumerate(found) if f"comment-{number}" in selected]
    added = db.run(
        importer.import_word_edits,
        actor,
        revision_id=revision_id,
        changes=changes,
        comments=comments,
        audience=Audience(form.audience.data),
        file_name=form.name.data,
        sender_id=form.sender.data,
    )
    get_upload_store().remove(digest)
    message = msg("Proposals added: %(n)s. Comments added: %(m)s.", n=len(changes), m=added)
    return flash_and_redirect(message, ".discussion", letter_id=revision.letter_id)


def _list_senders(actor: Actor, revision: RevisionView) -> list[tuple[str, str]]:
    """Return the companies for which the actor can upload a file."""
    if not actor.may(Permission.comment_moderate):
        return []
    participants = db.fetch(list_participants, db.fetch(service.load_letter, revision.letter_id).campaign_id)
    names = db.fetch(member_names, [entry.member_id for entry in participants])
    return sorted(
        ((key, get_localized_text(name, actor.language)) for key, name in names.items()), key=itemgetter(1)
    )


def _find_source_revision(actor: Actor, revision: RevisionView, data: bytes) -> RevisionView:
    """Return the revision of this letter that the file was exported from, or *revision* if unknown."""
    digest = reader.get_source_digest(package.open_docx(data))
    letter = db.read(service.get_letter, actor, letter_id=revision.letter_id)
    revision_id = next((summary.id for summary in letter.revisions if summary.digest == digest), revision.id)
    return db.read(service.get_revision, actor, revision_id=revision_id)


# --- Change previews ---


def _build_preview(revision: RevisionView, imported: ImportedChange) -> ChangePreview:
    change = imported.change
    target = get_passage(revision.document, imported.language, change.location)
    preceding_text = ""
    if change.behind is not None:
        preceding = get_passage(revision.document, imported.language, change.behind)
        preceding_text = to_plain_text(preceding.source) or preceding.heading
    block = get_block(get_language_text(revision.document, imported.language), change.location)
    pieces = list(diff_change(change, block or target.source, imported.language))
    if len(pieces) > 1 and pieces[0].change is DiffKind.same:
        pieces[0] = replace(pieces[0], text=_truncate_start(pieces[0].text))
    if len(pieces) > 1 and pieces[-1].change is DiffKind.same:
        pieces[-1] = replace(pieces[-1], text=_truncate_start(pieces[-1].text[::-1])[::-1])
    return ChangePreview(imported, target.heading, tuple(pieces), preceding_text)


def _truncate_start(text: str) -> str:
    """Return the end of *text*, starting at a word boundary if there is one nearby."""
    if len(text) <= CONTEXT_LENGTH:
        return text
    tail = text[-CONTEXT_LENGTH:]
    first, _, remainder = tail.partition(" ")
    return "…" + (remainder if remainder and len(first) < CONTEXT_LENGTH // 3 else tail)
