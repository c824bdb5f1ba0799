"""A letter record with every part of the form, and readers for its PDF."""

import hashlib
import io

from pyhanko.pdf_utils.reader import PdfFileReader

from portal.document.plain_text import parse_source
from portal.letters.pdf.letter import render_letter_pdf, render_text_pdf
from portal.letters.verification.pdf_reader import _serialize_object
from tests.support.pdf.examples import make_sample_letter
from tests.support.pdf.poppler import extract_pdf_pages, strip_whitespace

RECORD, SCHEDULE = make_sample_letter(languages=("en", "ja"))
OFFICER = {
    "names": {"en": "Aoi Mori", "ja": "森 葵"},
    "title": {"en": "Chair", "ja": "理事長"},
    "at": "2026-11-19T20:00:00Z",
    "digest": "sha256:" + "ab" * 32,
}
LONG_TABLE = "\n".join(
    [
        "# Fees\n\n### A skipped heading level\n\n***Both*** styles.\n\n- One\n    - [Two](https://a.example//ByteRange)\n",
        "| Berth | Note |\n|---|---|",
        *(f"| Berth {n} | Note {n}^[Source *{n}*.] |" for n in range(40)),
        f"| Long | {'word ' * 950}end |\n|  |  |",
    ]
)


def make_record(language="en", text="Text.", first="", last="", **more):
    """Return a record in one language. *first* is the salutation and *last* the closing."""
    sections = [section.as_json() for section in parse_source(f"# Subject\n\n{text}").sections]
    if first:
        sections[0]["blocks"].insert(0, {"id": "first", "kind": "salutation", "text": first})
    if last:
        sections[-1]["blocks"].append({"id": "last", "kind": "closing", "text": last})
    fields = {"languages": [language], "prevails": language, "sections": {language: sections}}
    return {**RECORD, **fields, "countersignatures": [OFFICER], **more}


def read_pages(record, pictures=()):
    return [strip_whitespace(page) for page in extract_pdf_pages(render_text_pdf(record, pictures), "-raw")]


def assert_in_order(text, *parts):
    offset = 0
    for part in map(strip_whitespace, parts):
        assert part in text[offset:], part
        offset = text.index(part, offset) + len(part)


def render(text):
    sections = {"en": [section.as_json() for section in text.sections]}
    return render_letter_pdf({**RECORD, "languages": ["en"], "layout": 5, "sections": sections}, SCHEDULE)


def strip_headers_and_footers(text):
    """Remove page headers and footers, which interrupt a paragraph that spans two pages."""
    prefixes = ("Page ", "FCA-2026-0001   ")
    lines = [line for line in text.split("\n") if not line.startswith(prefixes)]
    return "\n".join(line for line in lines if not line.endswith("ページ"))


def document_digest(pdf):
    """Hash every object with its streams decompressed, so that the zlib version does not matter."""
    reader = PdfFileReader(io.BytesIO(pdf))
    digest = hashlib.sha256()
    for ref in sorted(reader.xrefs.explicit_refs_in_revision(0), key=lambda ref: ref.idnum):
        digest.update(b"%d " % ref.idnum + _serialize_object(reader.get_object(ref)))
    return digest.hexdigest()
