"""Clean a PDF that staff enclose with a letter, and extract its text. Evidence is stored as it is."""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from typing import Literal

from portal.campaigns.sharing import UNREAD
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.lib.pdf.uploads.service import CleanedPdf, UnusablePdfError, clean_pdf, list_text_notices

PdfVersion = Literal["cleaned", "original"]


@dataclass(frozen=True)
class EnclosedPdf:
    """The file to store, and the text of its pages, with `UNREAD` for one that has none."""

    data: bytes
    text: str | None = None


class UnchosenVersionError(ValidationError):
    """Staff must choose between the cleaned file, if there is one, and the original."""

    def __init__(self, reasons: Iterable[LazyMessage], *, can_clean: bool) -> None:
        super().__init__(FieldError("pdf_version", reason) for reason in reasons)
        self.can_clean = can_clean


def prepare_enclosure(
    data: bytes,
    file_name: str,
    *,
    captured_at: datetime | None = None,
    url: str | None = None,
    sha256: str | None = None,
    version: PdfVersion | None = None,
) -> EnclosedPdf | None:
    """Return a new exhibit's file as an enclosure, or None if it is not one. Call it outside a transaction.

    A PDF with a capture time or URL is evidence, unless a *version* was chosen. One with an expected digest
    always is. Raise `UnchosenVersionError` if cleaning could do harm and no *version* was chosen, or if it
    fails and the original was not chosen.
    """
    is_evidence = sha256 or (not version and (captured_at or (url or "").strip()))
    if is_evidence or not data or not file_name.lower().endswith(".pdf"):
        return None
    try:
        cleaned = clean_pdf(data)
    except UnusablePdfError as error:
        if version == "original":
            return EnclosedPdf(data)
        reason = msg("The PDF could not be cleaned or searched. %(reason)s", reason=error.message)
        raise UnchosenVersionError([reason], can_clean=False) from error
    if not version and (reasons := _list_reasons(cleaned)):
        raise UnchosenVersionError(reasons, can_clean=True)
    text = "\n".join("\n".join(page) or UNREAD for page in cleaned.texts) if any(cleaned.texts) else None
    return EnclosedPdf(data if version == "original" else cleaned.data, text)


def _list_reasons(cleaned: CleanedPdf) -> list[LazyMessage]:
    changed = msg(
        "Cleaning changes these pages: %(pages)s. It removes comments and marks, including any box that "
        "covers text.",
        pages=", ".join(map(str, cleaned.changed_pages)),
    )
    signed = msg("Cleaning removes the file’s digital signature.")
    reasons = ((changed, cleaned.changed_pages), (signed, cleaned.had_signature))
    return [reason for reason, applies in reasons if applies] + list_text_notices(cleaned)
