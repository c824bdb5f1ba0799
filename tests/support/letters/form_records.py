"""A letter record with every part of the form, and readers for its PDF."""

from portal.document.plain_text import parse_source
from portal.letters.pdf.letter import render_text_pdf
from tests.support.pdf.examples import make_sample_letter
from tests.support.pdf.poppler import extract_pdf_pages, strip_whitespace

RECORD, SCHEDULE = make_sample_letter(languages=("en", "ja"))
OFFICER = {
    "names": {"en": "Aoi Mori", "ja": "森 葵"},
    "title": {"en": "Chair", "ja": "理事長"},
    "at": "2026-11-19T20:00:00Z",
    "digest": "sha256:" + "ab" * 32,
}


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
