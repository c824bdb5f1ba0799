"""Read everything that a downloaded file holds."""

import io
import zipfile

from tests.support.pdf.poppler import extract_pdf_text


def read_content(data):
    """Return the text of a page, PDF or archive. Pictures show the PDFs, so they are not read."""
    if data.startswith(b"PK\x03\x04"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            return "\n".join(f"{name}\n{read_content(archive.read(name))}" for name in archive.namelist())
    if data.startswith(b"%PDF"):
        return extract_pdf_text(data, "-raw")
    return "" if data.startswith(b"\x89PNG") else data.decode(errors="replace")
