"""Project and render a letter that is a finished PDF."""

from dataclasses import asdict
from functools import cache

import pypdfium2

from portal.core.digest import digest_bytes
from portal.document.document import Block, BlockKind, Document, FinishedPdf, Section
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record.schema import EditionKind
from portal.lib.pdf.images import read_image
from tests.support.letters.form_records import strip_whitespace
from tests.support.letters.record_examples import CHART
from tests.support.letters.seal_examples import make_example_projection
from tests.support.pdf_files import write_raw_pdf

FIRST_PAGE = 3
"""The object number of the upload's first page."""


def make_upload(text=b"We agree.", tags=b"/StructTreeRoot 7 0 R"):
    """Write two pages without a library. Their image has no filter, and looks like a signature and an end."""
    content = b"/P <</MCID 0>> BDC BT /F 12 Tf 72 720 Td (%b) Tj ET EMC" % text
    pixels = b"/ByteRange [0 1 2 3]\nxref\nstartxref\n9\n%%EOF\n%RenshoAppendedAt 9\n"
    page = b"/Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]"
    objects = [
        b"<</Type/Catalog/Pages 2 0 R/Names<</Dests<</Names[(a\\) 1 0 R)[3 0 R/Fit]]>>>>%b>>" % tags,
        b"<</Type/Pages/Count 2/Kids[3 0 R 4 0 R]>>",
        b"<<%b/StructParents 4/Contents 5 0 R/Resources<</Font<</F 9 0 R>>>>>>" % page,
        b"<<%b/Resources<</XObject<</I 6 0 R>>>>>>" % page,
        b"<</Length %d>>\nstream\n%b\nendstream" % (len(content), content),
        b"<</Subtype/Image/Width 8/Height 8/ImageMask true/Length %d>>\nstream\n%b\nendstream"
        % (len(pixels), pixels),
        b"<</Type/StructTreeRoot/K 8 0 R/ParentTree<</Kids[<</Limits[4 4]/Nums[4[8 0 R]]>>]>>>>",
        b"<</S/P/P 7 0 R/Pg 3 0 R/K 0>>",
        b"<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>",
    ]
    return write_raw_pdf(objects, b"1.4")


APPROVED, OTHER = make_upload(), make_upload(b"We object")


@cache
def project(upload=APPROVED, language="en"):
    pdf = FinishedPdf(digest_bytes(upload), len(upload), 2)
    section = Section("page-1", "", (Block("p1", BlockKind.paragraph, "Extracted \ue000"),))
    document = Document(
        languages=(language,),
        prevails=language,
        subject={language: "Comments"},
        sections={language: (section,)},
        pdf=pdf,
    )
    fields = document.as_json() | {"revision": {"number": 1, "digest": document.digest}}
    projection, schedule = make_example_projection(EditionKind.public, **fields)
    assert projection["pdf"] == asdict(pdf)
    return projection, schedule


def render(projection, schedule, upload=APPROVED):
    return render_letter_pdf(projection, schedule, [read_image(CHART)], lambda _digest: upload)


def read_pages(data):
    with pypdfium2.PdfDocument(data) as pdf:
        return [strip_whitespace(page.get_textpage().get_text_bounded()) for page in pdf]
