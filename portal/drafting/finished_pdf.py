"""Store a finished PDF, and build the document that stands for it.

As with `images`, a document names its file by digest, so it may name only one that `store_pdf` recorded. The
extracted text is recorded too, because the checks for withheld names read that text instead of the pages.

That text is stored in ``sections``, because a search could overlook a separate field. Code that prints or
edits ``sections`` must therefore check ``pdf`` first. Only Rensho's pages can carry draft marks, so a draft
has a cover sheet.
"""

from collections.abc import Sequence

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.document.document import Block, BlockKind, Document, FinishedPdf, Section
from portal.document.inline import escape_inline
from portal.drafting.models import Revision, UploadedPdf
from portal.lib.pdf.uploads.service import CleanedPdf, list_text_notices
from portal.lib.storage.store import FileStore
from portal.notifications.content.composition import get_attachment_limit

NOT_EDITABLE = msg("This letter is a finished PDF. Its text can be changed only by replacing the file.")
_APPENDED_BYTES = 300_000
"""An allowance for the appended pages and the seal."""


class _UnconfirmedPagesError(ValidationError):
    """Cleaning changed how some pages look, or they hide text, and the user has not accepted that."""

    def __init__(self, cleaned: CleanedPdf) -> None:
        changed = msg(
            "Cleaning changed these pages: %(pages)s. Compare both versions and confirm the changes.",
            pages=", ".join(map(str, cleaned.changed_pages)),
        )
        hidden = msg(
            "The PDF contains hidden text. Remove it from the file, or confirm that readers may see it."
        )
        reasons = ((changed, cleaned.changed_pages), (hidden, cleaned.hidden_text))
        problems = [FieldError("confirm_changes", message) for message, applies in reasons if applies]
        super().__init__(problems, problems[0].message)


def build_pdf_document(cleaned: CleanedPdf, subject: str, language: str) -> Document:
    """Return the document for a cleaned file. No I/O."""
    pdf = FinishedPdf(digest_bytes(cleaned.data), len(cleaned.data), len(cleaned.texts), cleaned.paper)
    return _build_document(pdf, cleaned.texts, subject, language)


def list_pdf_notices(cleaned: CleanedPdf, *, uses_graph: bool = False) -> list[LazyMessage]:
    """Return what staff must be told about an upload, apart from its changed pages."""
    removed = msg("The file’s digital signature was removed. The letter is sealed when it is issued.")
    limit = get_attachment_limit(uses_graph=uses_graph)
    large = msg(
        "The issued letter may be too large to email, because the limit is %(limit)s MB. "
        "Upload a smaller PDF, or deliver the letter another way.",
        limit=f"{limit / 1_000_000:g}",
    )
    is_large = len(cleaned.data) + _APPENDED_BYTES > limit
    notices = ((removed, cleaned.had_signature), (large, is_large))
    return list_text_notices(cleaned) + [notice for notice, applies in notices if applies]


def store_pdf(
    session: Session, actor: Actor, *, cleaned: CleanedPdf, files: FileStore, confirm_changes: bool = False
) -> None:
    """Store a cleaned file and allow letters to use it. Idempotent. Raises `ValidationError`."""
    require_permission(actor, Permission.text_edit)
    if (cleaned.changed_pages or cleaned.hidden_text) and not confirm_changes:
        raise _UnconfirmedPagesError(cleaned)
    file, texts = files.put(cleaned.data), [list(page) for page in cleaned.texts]
    db.insert_if_absent(
        session, UploadedPdf, "file", file=file, size=len(cleaned.data), texts=texts, paper=cleaned.paper
    )


def is_stored_pdf(session: Session, file: str) -> bool:
    """Return True if `store_pdf` recorded the digest *file*. No access check."""
    return session.get(UploadedPdf, file) is not None


def is_pdf_revision(session: Session, revision_id: str) -> bool:
    """Return True for a finished PDF. A revision never changes, so a session queries each only once."""
    known: dict[str, bool] = session.info.setdefault("pdf_revisions", {})
    if revision_id not in known:
        known[revision_id] = bool(_select_pdf_revision(session, revision_id))
    return known[revision_id]


@db.prepared_query
def _select_pdf_revision(revision_id: str) -> sa.Executable:
    has_pdf = db.json_field(Revision.document, "pdf").is_not(None)
    return sa.select(Revision.id).where(Revision.id == revision_id, has_pdf)


def attach_pdf(session: Session, document: Document, file: str) -> Document:
    """Return the stored PDF *file* with the subject and language of *document*. Raises `ValidationError`."""
    return load_pdf_document(session, file, document.subject[document.prevails], document.prevails)


def load_pdf_document(session: Session, file: str, subject: str, language: str) -> Document:
    """Return the document for the stored PDF *file*. No access check. Raises `ValidationError`."""
    if (row := session.get(UploadedPdf, file)) is None:
        raise _make_missing_error()
    return _build_document(
        FinishedPdf(row.file, row.size, len(row.texts), row.paper), row.texts, subject, language
    )


def require_stored_pdf(session: Session, document: Document) -> None:
    """Raise `ValidationError` if *document* has a PDF, unless its file and text are exactly as recorded."""
    if document.pdf and document != attach_pdf(session, document, document.pdf.file):
        raise _make_missing_error()


def require_typed_text(*documents: Document) -> None:
    """Raise `Conflict` if any of the *documents* is a finished PDF."""
    if any(document.pdf for document in documents):
        raise Conflict(NOT_EDITABLE)


def _make_missing_error() -> ValidationError:
    message = msg("The file is no longer available. Upload it again.")
    return ValidationError([FieldError("file", message)], message)


def _build_document(
    pdf: FinishedPdf, texts: Sequence[Sequence[str]], subject: str, language: str
) -> Document:
    sections = tuple(_build_section(number, paragraphs) for number, paragraphs in enumerate(texts, 1))
    return Document(
        languages=(language,),
        prevails=language,
        subject={language: subject},
        sections={language: sections},
        pdf=pdf,
    )


def _build_section(page: int, paragraphs: Sequence[str]) -> Section:
    blocks = (
        Block(f"p{number}", BlockKind.paragraph, escape_inline(text))
        for number, text in enumerate(paragraphs, 1)
    )
    return Section(f"page-{page}", "", tuple(blocks))
