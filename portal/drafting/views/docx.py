"""Views for exporting a revision to Word, and for previewing and importing the edited file."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any, Final

from flask import Response, current_app, redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue
from flask_babel import lazy_gettext as _l
from wtforms import FileField, HiddenField
from wtforms.validators import Length, Regexp

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.discussion import policy
from portal.drafting.discussion.passages import passage
from portal.drafting.discussion.policy import Rules
from portal.drafting.docx import importer, package, reader, writer
from portal.drafting.docx.accepted_text import Found
from portal.drafting.docx.reader import Reading
from portal.drafting.docx.staging import Waiting
from portal.drafting.docx.writer import MIMETYPE, About
from portal.drafting.service import RevisionView
from portal.drafting.text.edits import ChangeKind
from portal.drafting.text.redline import Change as Kind
from portal.drafting.text.redline import Piece
from portal.drafting.views.base import bp
from portal.drafting.views.passage import Heard
from portal.drafting.visibility import Audience
from portal.lib.storage.store import FileStore
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.forms import Form
from portal.web.parameters import name_sent
from portal.web.responses import as_file, flash_and_redirect

AROUND: Final = 70
"""Number of characters of context shown on each side of a change."""


class WordForm(Form):
    """The upload form for an edited Word file."""

    file = FileField(_l("The Word file (.docx)"), render_kw={"accept": ".docx", "required": True})


class TakeForm(Heard):
    """The import confirmation, with the previewed file's digest (without "sha256:") and name."""

    file = HiddenField(validators=[Regexp(r"[0-9a-f]{64}\Z")])
    name = HiddenField(validators=[Length(max=200)])


@dataclass(frozen=True)
class Shown:
    """An imported change with some surrounding text, for the preview page."""

    found: Found
    heading: str
    pieces: tuple[Piece, ...]
    behind: str


# --- Export ---


@route(bp, "/revisions/<revision_id>.docx", Permission.revision_read)
def word_file(revision_id: str) -> ResponseReturnValue:
    """Download the revision as a Word file."""
    act = current_actor()
    revision = db.read(service.revision, act, revision_id=revision_id)
    letter = db.read(service.letter, act, letter_id=revision.letter_id)
    about = About(letter.number, revision.number, revision.published_at)
    response = Response(writer.write(revision.document, about), mimetype=MIMETYPE)
    subject = re.sub(r"[^\w ]+", "", revision.document.subject[revision.document.prevails])[:60].strip()
    response.headers["Content-Disposition"] = as_file(f"{subject} ({revision.number}).docx")
    return response


# --- Import ---


@route(bp, "/revisions/<revision_id>/word", Permission.comment_write, methods=("GET", "POST"))
def word(revision_id: str) -> ResponseReturnValue:
    """Upload a Word file and preview its contents. Nothing is proposed until the user confirms."""
    act, form = current_actor(), WordForm()
    revision = db.read(service.revision, act, revision_id=revision_id)
    upload = request.files.get("file")
    if form.validate_on_submit():
        data = upload.read(package.MAX_BYTES + 1) if upload is not None else b""
        try:
            revision = _written_from(act, revision, data)
            _read(revision, data)
        except ValidationError as error:
            return _page(act, revision, form, error.problems), 422
        name = name_sent(upload)
        digest = _files(act).put(data).removeprefix("sha256:")
        return redirect(url_for(".word", revision_id=revision.id, file=digest, name=name), 303)
    return _page(act, revision, form)


def _page(act: Actor, revision: RevisionView, form: WordForm, problems: tuple[FieldError, ...] = ()) -> str:
    """Render the upload form, or the preview if a file has been uploaded."""
    letter = db.read(service.letter, act, letter_id=revision.letter_id)
    file, reading = request.args.get("file", ""), None
    if file and not problems:
        try:
            reading = _read(revision, _files(act).get(f"sha256:{file}"))
        except NotFound:
            problems = (FieldError("file", msg("The file is not here any more. Choose it again.")),)
    take_form = TakeForm(None, file=file, name=request.args.get("name", "")).heard_by(_rules(act, revision))
    return render_template(
        "drafting/word.html",
        revision=revision,
        letter=letter,
        form=form,
        problems=problems,
        reading=reading,
        take_form=take_form,
        changes=_shown(revision, reading) if reading else (),
        headings={}
        if reading is None
        else {
            (comment.language, comment.place): passage(
                revision.document, comment.language, comment.place
            ).heading
            for comment in reading.comments
        },
    )


@route(bp, "/revisions/<revision_id>/word/take", Permission.comment_write, methods=("POST",))
def take_word(revision_id: str) -> ResponseReturnValue:
    """Import the selected changes and comments, or discard the file."""
    act = current_actor()
    revision = db.read(service.revision, act, revision_id=revision_id)
    form = TakeForm().heard_by(_rules(act, revision))
    if not form.validate_on_submit():
        return redirect(url_for(".word", revision_id=revision_id), 303)
    digest = f"sha256:{form.file.data}"
    if request.form.get("do") == "discard":
        _files(act).remove(digest)
        return flash_and_redirect(
            msg("The file is thrown away; nothing was proposed."), ".revision", revision_id=revision_id
        )
    reading = _read(revision, _files(act).get(digest))
    chosen = set(request.form.getlist("take"))
    changes = [change for number, change in enumerate(reading.changes) if f"change-{number}" in chosen]
    comments = [comment for number, comment in enumerate(reading.comments) if f"comment-{number}" in chosen]
    db.run(
        importer.take,
        act,
        revision_id=revision_id,
        changes=changes,
        comments=comments,
        audience=Audience(form.audience.data),
        file_name=form.name.data,
    )
    _files(act).remove(digest)
    message = msg("Proposals made: %(n)s. Comments written: %(m)s.", n=len(changes), m=len(comments))
    return flash_and_redirect(message, ".discussion", letter_id=revision.letter_id)


def _files(act: Actor) -> FileStore:
    """Return the store for the pending uploads of the actor's member."""
    return Waiting(current_app.extensions["rensho-passing"]).of(act)


def _rules(act: Actor, revision: RevisionView) -> Rules:
    letter = db.read(service.letter, act, letter_id=revision.letter_id)
    return db.read(policy.rules, act, campaign_id=letter.campaign_id)


def _read(revision: RevisionView, data: bytes) -> Reading:
    return reader.read(package.opened(data), revision.document, revision.number)


def _written_from(act: Actor, revision: RevisionView, data: bytes) -> RevisionView:
    """Return the revision of this letter that the file was exported from, or *revision* if unknown."""
    digest = reader.written_from(package.opened(data))
    letter = db.read(service.letter, act, letter_id=revision.letter_id)
    revision_id = next((summary.id for summary in letter.revisions if summary.digest == digest), revision.id)
    return db.read(service.revision, act, revision_id=revision_id)


# --- Change previews ---


def _shown(revision: RevisionView, reading: Reading) -> tuple[Shown, ...]:
    return tuple(_show(revision, change) for change in reading.changes)


def _show(revision: RevisionView, imported: Found) -> Shown:
    change = imported.change
    target = passage(revision.document, imported.language, change.place)
    behind = ""
    if change.kind is ChangeKind.insert:
        pieces: tuple[Any, ...] = ((Kind.added, change.text),)
    elif change.kind is ChangeKind.remove:
        pieces = ((Kind.removed, target.source),)
    elif change.kind is ChangeKind.move and change.behind is not None:
        pieces = ((Kind.same, target.source),)
        after = passage(revision.document, imported.language, change.behind)
        behind = after.source or after.heading
    else:
        before, rest = target.source[: change.start], target.source[change.end :]
        pieces = (
            (Kind.same, _last_words(before)),
            (Kind.removed, target.source[change.start : change.end]),
            (Kind.added, change.text),
            (Kind.same, _last_words(rest[::-1])[::-1]),
        )
    return Shown(imported, target.heading, tuple(Piece(*piece) for piece in pieces if piece[1]), behind)


def _last_words(text: str) -> str:
    """Return the end of *text*, starting at a word boundary if there is one nearby."""
    if len(text) <= AROUND:
        return text
    end = text[-AROUND:]
    first, _, others = end.partition(" ")
    return "…" + (others if others and len(first) < AROUND // 3 else end)
