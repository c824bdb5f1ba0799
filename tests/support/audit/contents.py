"""Reduce pages, files and emails to text in which a name can be found however it is laid out or escaped."""

import html
import io
import re
import shutil
import unicodedata
import zipfile
from dataclasses import dataclass
from datetime import datetime
from email import message_from_bytes, policy
from email.message import EmailMessage
from functools import lru_cache
from pathlib import Path

from tests.support.pdf.poppler import extract_pdf_text

_JSON_ESCAPES = re.compile(r"(?:\\u[0-9a-fA-F]{4})+")


def normalize_text(text: str) -> str:
    return "".join(unicodedata.normalize("NFKC", text).split())


@lru_cache(maxsize=64)
def extract_text(data: bytes) -> str:
    """Return the normalised text of a page, PDF, workbook or archive.

    A PDF has none without ``pdftotext``, which ``make test`` hides.
    """
    if data.startswith(b"%PDF"):
        return normalize_text(extract_pdf_text(data, "-raw")) if shutil.which("pdftotext") else ""
    if data.startswith(b"PK\x03\x04"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            return "|".join(
                normalize_text(name) + extract_text(archive.read(name)) for name in archive.namelist()
            )
    text = _JSON_ESCAPES.sub(
        lambda match: bytes.fromhex(match[0].replace("\\u", "")).decode("utf-16-be", "replace"),
        data.decode(errors="replace"),
    )
    return normalize_text(html.unescape(f"{text}|{re.sub(r'<[^<>]*>', '', text)}"))


@dataclass(frozen=True)
class Email:
    to: str
    at: datetime
    """Rounded down to the second."""
    body: str
    message: EmailMessage
    path: Path

    @property
    def personal_links(self) -> list[str]:
        return re.findall(r"https?://[^/\s]+(/(?:sign|download)/\S+)", self.body)

    def extract_text(self) -> str:
        """Return the normalised text of the subject, every body and every attachment."""
        parts = [part for part in self.message.walk() if not part.is_multipart()]
        labels = [self.message["Subject"], *(part.get_filename("") for part in parts)]
        texts = [extract_text(part.get_payload(decode=True)) for part in parts]
        return "|".join([*map(normalize_text, labels), *texts])

    def __str__(self) -> str:
        return f"the email “{self.message['Subject']}” to {self.to}"


def read_emails(outbox: Path) -> list[Email]:
    """Return every email that was sent, oldest first."""
    return [_read_email(path) for path in sorted(outbox.glob("*.eml"))]


@lru_cache(maxsize=512)
def _read_email(path: Path) -> Email:
    message = message_from_bytes(path.read_bytes(), policy=policy.default)
    body = message.get_body(("plain",)).get_content()
    return Email(message["To"].addresses[0].addr_spec, message["Date"].datetime, body, message, path)
