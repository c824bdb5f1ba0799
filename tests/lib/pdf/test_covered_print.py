"""A mark that hides print is reported, and a signature is not. Each case is a page of one file."""

import io

import pypdfium2
import pytest
from pikepdf import Dictionary, Name

from portal.lib.pdf.uploads.service import clean_pdf
from tests.support.pdf_files import build_pdf, make_pdf, save_pdf

TEXT = "We pay 412\n\nX __________ ...................."  # The baselines are at 770 and 734.


def write(words, x=72, y=770):
    return f" 0 g BT /Latin 11 Tf {x} {y} Td ({words}) Tj ET"


def zigzag(thickness, step):
    points = (f"{x} {780 if n % 2 else 766} l" for n, x in enumerate(range(68, 138, step)))
    return f"1 j {thickness} w 68 766 m {' '.join(points)} S"


CORRECTION = "1 g 70 766 90 16 re f" + write("No comment")
COVERS = [
    (Name.FreeText, CORRECTION, "We pay 412"),
    (Name.Widget, "1 g 111 766 30 16 re f" + write("413", 112.3), "412"),
    (Name.Ink, "6 w 68 773 m 140 773 l S", "We pay 412"),
    (Name.Ink, zigzag(2.5, 2), "We pay 412"),
]
HARMLESS = [
    (Name.Ink, zigzag(1.5, 6)),  # A signature across the words.
    (Name.Stamp, "1 g 70 728 200 30 re f" + write("Aya", 90, 736)),  # An opaque one on its line.
    (Name.Stamp, "/Multiply gs 1 g 70 760 90 30 re f 1 0 0 RG 2 w 100 762 26 26 re S"),
]


def build_marked_pdf(marks, is_scan=False):
    pdf = build_pdf(*[TEXT] * len(marks))
    image = pypdfium2.PdfDocument(make_pdf(TEXT))[0].render(scale=2).to_pil().convert("L")
    image.save(jpeg := io.BytesIO(), "JPEG")
    scan = pdf.make_stream(jpeg.getvalue(), Subtype=Name.Image, Filter=Name.DCTDecode)
    scan.Width, scan.Height, scan.BitsPerComponent, scan.ColorSpace = *image.size, 8, Name.DeviceGray
    box = [60, 720, 300, 800]
    for page, (subtype, drawing, *_) in zip(pdf.pages, marks, strict=True):
        resources = Dictionary(Font=page.Resources.Font, ExtGState={"/Multiply": {"/BM": Name.Multiply}})
        form = pdf.make_stream(drawing.encode(), Subtype=Name.Form, BBox=box, Resources=resources)
        page.Annots = [pdf.make_indirect(Dictionary(Subtype=subtype, Rect=box, F=4, AP={"/N": form}))]
        if subtype == Name.Widget:
            page.Annots[0].FT, page.Annots[0].T = Name.Tx, "amount"
        if is_scan:
            page.Resources.XObject = Dictionary(Scan=scan)
            page.Contents = pdf.make_stream(b"q 595 0 0 842 0 0 cm /Scan Do Q")
    pdf.Root.AcroForm = Dictionary(
        Fields=[page.Annots[0] for page in pdf.pages if page.Annots[0].Subtype == Name.Widget]
    )
    return pdf


@pytest.mark.integration
@pytest.mark.parametrize("is_scan", [False, True])
def test_only_marks_that_hide_print_are_reported(is_scan):
    pdf = build_marked_pdf(COVERS + HARMLESS, is_scan)
    pdf.pages[0].Rotate, pdf.pages[0].CropBox = 90, [30, 40, 595, 830]
    pdf.pages[5].Rotate = 90

    cleaned = clean_pdf(save_pdf(pdf))

    assert cleaned.hidden_text == tuple(enumerate(("" if is_scan else words for *_, words in COVERS), 1))
    assert cleaned.changed_pages == ()


def test_corrected_digit_is_reported_but_a_removed_cover_or_a_filled_grid_is_not():
    digit = "1 g 112 766 6.5 16 re f" + write("9", 112.3)
    pdf = build_marked_pdf(
        [(Name.FreeText, digit), (Name.Square, CORRECTION), (Name.Widget, "1 g 195 760 60 30 re f")]
    )
    pdf.pages[2].contents_add(b" ".join(b"%d 770 5 7 re S" % x for x in range(200, 240, 8)))

    cleaned = clean_pdf(save_pdf(pdf))

    assert (cleaned.hidden_text, cleaned.changed_pages) == (((1, "4"),), (2,))
