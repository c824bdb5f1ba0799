"""Small PDFs like those that staff upload."""

import io

import pikepdf
from pikepdf import Dictionary, Name


def make_pdf(*page_texts: str) -> bytes:
    """Return an A4 page for each text, in English or Japanese. An empty line separates paragraphs."""
    return save_pdf(build_pdf(*page_texts))


def build_pdf(*page_texts: str) -> pikepdf.Pdf:
    """Return the document of `make_pdf`. Its fonts, /Latin and /Japanese, are not embedded."""
    pdf = pikepdf.new()
    for text in page_texts:
        page = pdf.add_blank_page(page_size=(595, 842))
        page.Resources = Dictionary(Font=pikepdf.Object.parse(_FONTS))
        lines = "".join(map(_show_line, text.splitlines()))
        page.obj[Name.Contents] = pdf.make_stream(f"BT 72 770 Td 18 TL {lines} ET".encode())
    return pdf


def make_covered_pdf() -> bytes:
    """Return a page in French with a box over its text, which cleaning removes."""
    pdf = build_pdf("Nous vous demandons de reporter les frais.")
    box = pdf.make_stream(b"0 0 200 30 re f", Subtype=Name.Form, BBox=[0, 0, 200, 30])
    pdf.pages[0].Annots = [Dictionary(Subtype=Name.Square, Rect=[70, 760, 270, 790], F=4, AP={"/N": box})]
    return save_pdf(pdf)


def save_pdf(pdf: pikepdf.Pdf, **options) -> bytes:
    output = io.BytesIO()
    pdf.save(output, static_id=True, fix_metadata_version=False, **options)
    return output.getvalue()


def _show_line(line: str) -> str:
    try:
        return f"/Latin 11 Tf <{line.encode('cp1252').hex()}> Tj T* "
    except UnicodeEncodeError:
        return f"/Japanese 11 Tf <{line.encode('utf-16-be').hex()}> Tj T* "


_FONTS = b"""<<
/Latin << /Type /Font /Subtype /Type1 /BaseFont /Helvetica /Encoding /WinAnsiEncoding >>
/Japanese << /Type /Font /Subtype /Type0 /BaseFont /MS-Mincho /Encoding /UniJIS-UCS2-H /DescendantFonts [<<
    /Type /Font /Subtype /CIDFontType2 /BaseFont /MS-Mincho
    /CIDSystemInfo << /Registry (Adobe) /Ordering (Japan1) /Supplement 2 >>
    /FontDescriptor << /Type /FontDescriptor /FontName /MS-Mincho /Flags 6 /FontBBox [0 -141 1000 859]
        /ItalicAngle 0 /Ascent 859 /Descent -141 /CapHeight 700 /StemV 80 >>
>>] >>
>>"""


def write_raw_pdf(objects: list[bytes], version: bytes = b"1.7") -> bytes:
    """Write a PDF without a library. The *objects* are numbered from 1, and the first is the catalogue."""
    data, size = bytearray(b"%%PDF-%b\n" % version), len(objects) + 1
    table = b"xref\n0 %d\n0000000000 65535 f \n" % size
    for number, body in enumerate(objects, 1):
        table += b"%010d 00000 n \n" % len(data)
        data += b"%d 0 obj\n%b\nendobj\n" % (number, body)
    return (
        bytes(data) + table + b"trailer <</Root 1 0 R/Size %d>>\nstartxref\n%d\n%%%%EOF\n" % (size, len(data))
    )
