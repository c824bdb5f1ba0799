"""Inspect PDFs with third-party tools (poppler and qpdf)."""

import io
import re
import subprocess
import zipfile

from tests.support.programs import require_program


def extract_pdf_text(pdf: bytes, *options: str) -> str:
    """Extract the text with poppler's pdftotext."""
    return subprocess.check_output([require_program("pdftotext"), *options, "-", "-"], input=pdf).decode()


def extract_pdf_pages(pdf: bytes, *options: str) -> list[str]:
    return extract_pdf_text(pdf, *options).split("\f")[:-1]


def strip_whitespace(text: str) -> str:
    """Remove all whitespace, so that comparisons do not depend on line breaks."""
    return re.sub(r"\s", "", text)


def check_with_qpdf(pdf: bytes, tmp_path) -> str:
    """Run ``qpdf --check`` and return its output. Any warning fails the test."""
    path = tmp_path / "checked.pdf"
    path.write_bytes(pdf)
    result = subprocess.run(
        [require_program("qpdf"), "--check", path], capture_output=True, text=True, check=False
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def read_content(data):
    """Return the text of a page, PDF or archive. Pictures show the PDFs, so they are not read."""
    if data.startswith(b"PK\x03\x04"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            return "\n".join(f"{name}\n{read_content(archive.read(name))}" for name in archive.namelist())
    if data.startswith(b"%PDF"):
        return extract_pdf_text(data, "-raw")
    return "" if data.startswith(b"\x89PNG") else data.decode(errors="replace")
