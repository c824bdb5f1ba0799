"""Cleaning, rendering and reading uploaded PDFs. Cases share a file, because each call starts a process."""

import io
import random
from datetime import UTC, datetime

import pikepdf
import pytest
from pikepdf import AnnotationFlag, Dictionary, Name
from PIL import Image

from portal.lib.pdf.append import append_pages
from portal.lib.pdf.canvas import PdfCanvas
from portal.lib.pdf.metadata import PdfMetadata
from portal.lib.pdf.uploads import cleaning, service
from portal.lib.pdf.uploads.service import UnusablePdfError, clean_pdf, render_pages
from tests.support.pdf_files import build_pdf, make_pdf, save_pdf

SCRIPT = {"/S": Name.JavaScript, "/JS": "SECRET script"}


def annotate(pdf, index, subtype, rect=(72, 600, 272, 620), **entries):
    annotation = pdf.make_indirect(Dictionary(Type=Name.Annot, Subtype=subtype, Rect=rect, F=4, **entries))
    pdf.pages[index].Annots = [*pdf.pages[index].get("/Annots", []), annotation]
    return annotation


def show(text, y=5):
    return f" BT /Latin 11 Tf 5 {y} Td ({text}) Tj ET "


def make_form(pdf, content, **entries):
    resources = Dictionary(Font=pdf.pages[0].Resources.Font)
    return pdf.make_stream(
        content.encode(), Subtype=Name.Form, BBox=[0, 0, 200, 20], Resources=resources, **entries
    )


def add_scan(pdf, image, **options):
    output = io.BytesIO()
    image.save(output, "JPEG", **options)
    scan = pdf.make_stream(output.getvalue() + b"SECRET trailer", Subtype=Name.Image, Filter=Name.DCTDecode)
    scan.Width, scan.Height, scan.BitsPerComponent, scan.ColorSpace = *image.size, 8, Name.DeviceGray
    pdf.pages[0].Resources.XObject = Dictionary(Scan=scan)
    pdf.pages[0].contents_add(b"q 595 0 0 842 0 0 cm /Scan Do Q")
    return scan


def decompress(data):
    return save_pdf(pikepdf.open(io.BytesIO(data)), qdf=True)


def test_cleaning_keeps_no_second_copy_of_a_scan_in_memory():
    pdf = build_pdf("")
    add_scan(pdf, Image.new("L", (8, 8)))
    cleaning.clean_document(pdf)
    streams = [item.read_raw_bytes() for item in pdf.objects if isinstance(item, pikepdf.Stream)]
    assert sum(b"JFIF" in data for data in streams) == 1


@pytest.mark.variation
def test_covered_and_cropped_text_is_reported_but_an_ocr_layer_is_not():
    pdf = build_pdf("Redacted scan", *["Our cost\nStill visible"] * 4)
    scan, black, white, cropped, _ordinary = pdf.pages
    image = Image.new("L", (595, 842), "white")
    image.paste("black", (0, 531, 100, 533))  # Ink just above the recognised word.
    add_scan(pdf, image)
    scan.contents_add(f"3 Tr {show('ocean', 300)}".encode())
    for page, level in ((scan, 0), (black, 0), (white, 1)):
        page.contents_add(f"{level} g 70 766 200 15 re f".encode())
    black.Rotate, cropped.CropBox = 90, [20, 20, 595, 765]
    hidden = dict(clean_pdf(save_pdf(pdf)).hidden_text)
    assert hidden == {1: "Redacted scan", 2: "Our cost", 3: "Our cost", 4: "Our cost"}


@pytest.mark.variation
def test_hidden_data_is_removed_without_changing_the_pages():
    pdf = build_pdf("Dear Sir", "")
    page, private = pdf.pages[0].obj, pdf.make_stream(b"SECRET metadata")
    pdf.docinfo.Author = "SECRET author"
    pdf.attachments["SECRET.txt"] = b"SECRET attachment"
    scan = add_scan(pdf, Image.linear_gradient("L"), exif=b"Exif\0\0SECRET camera", comment="SECRET comment")
    pdf.Root.Metadata = page.Thumb = page.Resources.Font.Latin.Metadata = scan.Alternates = private
    pdf.Root.OpenAction, page.AA = SCRIPT, Dictionary(O=SCRIPT)
    page.Resources.XObject.Unused = make_form(pdf, show("SECRET unused"))
    comment = annotate(pdf, 0, Name.Text, Contents="SECRET note", AP=Dictionary(N=make_form(pdf, "")))
    deleted = pdf.pages[1].obj
    deleted.Contents = pdf.make_stream(show("SECRET page").encode())
    del pdf.pages[1]
    tag = Dictionary(S=Name.Annot, Pg=deleted, K=Dictionary(Type=Name.OBJR, Obj=comment), AF=[private])
    pdf.Root.StructTreeRoot = Dictionary(K=[tag])

    cleaned = clean_pdf(save_pdf(pdf, encryption=pikepdf.Encryption(owner="owner", user="")))

    assert b"SECRET" not in decompress(cleaned.data)
    assert b"/Encrypt" not in cleaned.data
    assert b"/StructTreeRoot" in cleaned.data
    assert (cleaned.texts, cleaned.changed_pages, cleaned.had_signature) == ((("Dear Sir",),), (), False)


@pytest.mark.variation
def test_only_ordinary_links_and_bookmarks_keep_their_targets():
    pdf = build_pdf("One", "Two")
    pdf.Root.Names = Dictionary(Dests=Dictionary(Names=["end", [pdf.pages[1].obj, Name.Fit]]))
    for action in (
        Dictionary(S=Name.URI, URI="https://aoba.example/", Next=SCRIPT),
        Dictionary(S=Name.GoTo, D="end"),
        Dictionary(S=Name.URI, URI="file:///SECRET"),
        Dictionary(S=Name.Launch, F="SECRET"),
    ):
        annotate(pdf, 0, Name.Link, A=action, T="SECRET author")
    untitled = pdf.make_indirect(Dictionary(A=Dictionary(S=Name.Launch, F="SECRET")))
    pdf.Root.Outlines = Dictionary(
        First=pdf.make_indirect(Dictionary(Title="End", Dest="end", Next=untitled))
    )

    data = clean_pdf(save_pdf(pdf)).data

    cleaned = pikepdf.open(io.BytesIO(data))
    web, internal = cleaned.pages[0].Annots
    assert web.A.URI == "https://aoba.example/"
    assert internal.Dest[0] == cleaned.Root.Outlines.First.Dest[0] == cleaned.pages[1].obj
    assert b"SECRET" not in data


@pytest.mark.variation
def test_descriptions_are_extracted_unless_a_page_prints_them():
    pdf = build_pdf("Fees: see guild.example")
    for url in ("https://guild.example/", "https://news.example/Aoba%20Books"):
        annotate(pdf, 0, Name.Link, A=Dictionary(S=Name.URI, URI=url))
    pdf.Root.Outlines = Dictionary(First=Dictionary(Title="Fees", Next=Dictionary(Title="Delta")))
    tag = Dictionary(S=Name.Figure, Alt="青葉\0", ActualText="Kumo", E="Phare", T="SECRET")
    pdf.Root.StructTreeRoot = Dictionary(K=[tag, Dictionary(Alt=b"\xef\xbb\xbfKumo\xff")])

    cleaned = clean_pdf(save_pdf(pdf))

    assert cleaned.texts[0][1:] == ("ⓘ Delta | Kumo | Phare | news.example/Aoba Books | 青葉",)
    assert b"SECRET" not in cleaned.data


@pytest.mark.variation
def test_uncovered_word_and_unapplied_redaction_are_reported():
    pdf = build_pdf("Same", "it", "Marked")
    annotate(pdf, 1, Name.Square, (70, 765, 80, 782), AP=Dictionary(N=make_form(pdf, "1 g 0 0 200 20 re f")))
    annotate(pdf, 2, Name.Redact)

    assert clean_pdf(save_pdf(pdf)).changed_pages == (2, 3)


@pytest.mark.variation
def test_drawings_that_print_are_flattened_and_comments_are_removed():
    pdf = build_pdf("", "", "", "Our cost", "", "")

    def draw(index, subtype, content, **entries):
        appearance = Dictionary(N=make_form(pdf, content))
        return annotate(pdf, index, subtype, AP=appearance, T="SECRET author", **entries)

    for index, subtype in enumerate((Name.Stamp, Name.Ink, Name.FreeText)):
        draw(index, subtype, show("Aoba Books"), Contents="SECRET note")
    draw(3, Name.Stamp, "0 0 200 20 re f", rect=(70, 765, 270, 785))
    for flags in (
        0,
        AnnotationFlag.print | AnnotationFlag.hidden,
        AnnotationFlag.print | AnnotationFlag.no_view,
    ):
        draw(4, Name.Stamp, show("SECRET stamp")).F = int(flags)
    draw(4, Name.FreeText, show("SECRET callout"), IT=Name.FreeTextCallout)
    draw(4, Name.FreeText, show("SECRET callout"), CL=[0, 0, 9, 9])
    draw(4, Name.Ink, show("SECRET highlight"), IT=Name.InkHighlight)
    annotate(pdf, 5, Name.FreeText, Contents="SECRET without an appearance")

    cleaned = clean_pdf(save_pdf(pdf))

    assert cleaned.texts[:3] == (("Aoba Books",),) * 3
    assert (cleaned.hidden_text, cleaned.changed_pages) == (((4, "Our cost"),), (5, 6))
    assert b"SECRET" not in decompress(cleaned.data)


@pytest.mark.parametrize("is_tagged", [True, False])
def test_appended_pages_are_tagged_after_tags_without_a_parent_tree(is_tagged):
    pdf = build_pdf("Dear Sir")
    pdf.pages[0].StructParents = 7
    pdf.Root.StructTreeRoot = pdf.make_indirect(Dictionary(K=[Dictionary(S=Name.P)] if is_tagged else []))
    canvas = PdfCanvas(PdfMetadata("", "", "en", datetime(2026, 1, 1, tzinfo=UTC)))
    canvas.next_page()

    result = pikepdf.open(io.BytesIO(append_pages(cleaning.clean_document(pdf), canvas.finish())))

    assert [tag.S for tag in result.Root.StructTreeRoot.K] == (["/P", "/Document"] if is_tagged else [])
    if is_tagged:
        assert min(pikepdf.NumberTree(result.Root.StructTreeRoot.ParentTree)) > 7


@pytest.mark.variation
@pytest.mark.parametrize("need_appearances", [True, False])
def test_fields_and_signatures_are_flattened(need_appearances):
    pdf = build_pdf("", "", "", "")
    appearance = Dictionary(N=make_form(pdf, show("Signed by Aya")))
    fields = [
        annotate(pdf, 0, Name.Widget, FT=Name.Tx, T="a", V="Aoba Books", DA="/Latin 11 Tf"),
        annotate(pdf, 1, Name.Widget, FT=Name.Tx, T="b", V="青葉出版", DA="/Japanese 11 Tf"),
        annotate(pdf, 2, Name.Widget, FT=Name.Tx, T="c", V="青葉しょぼう", DA="/Latin 11 Tf"),
        annotate(pdf, 3, Name.Widget, FT=Name.Sig, T="d", V=Dictionary(ByteRange=[0, 1]), AP=appearance),
        annotate(pdf, 3, Name.Widget, FT=Name.Btn, T="e", AS=Name.Off, AP={"/N": {"/Yes": appearance.N}}),
    ]
    fonts = {name: pdf.make_indirect(font) for name, font in pdf.pages[0].Resources.Font.items()}
    pdf.Root.AcroForm = Dictionary(Fields=fields, DR=Dictionary(Font=fonts), NeedAppearances=need_appearances)

    cleaned = clean_pdf(save_pdf(pdf))

    assert cleaned.texts == (("Aoba Books",), ("青葉出版",), ("青葉しょぼう",), ("Signed by Aya",))
    assert (cleaned.changed_pages, cleaned.had_signature) == ((), True)
    assert b"/Widget" not in cleaned.data
    assert b"/NotoSansJP" in cleaned.data  # The bundled font, even if the system has a Japanese one.


@pytest.mark.variation
def test_layers_are_resolved_to_the_default_view():
    pdf = build_pdf("")
    on, off = (pdf.make_indirect(Dictionary(Type=Name.OCG, Name="SECRET layer")) for _ in range(2))
    pdf.Root.OCProperties = Dictionary(OCGs=[on, off], D=Dictionary(OFF=[off]))
    both = Dictionary(Type=Name.OCMD, OCGs=[on, off], P=Name.AllOn)
    nested = make_form(pdf, f"/OC /Not BDC {show('SECRET nested')} EMC {show('Form.')}", OC=on)
    nested.Resources.Properties = Dictionary(Not=Dictionary(Type=Name.OCMD, VE=[Name.Not, on]))
    page = pdf.pages[0]
    page.Resources.Properties = Dictionary(On=on, Both=both)
    page.Resources.XObject = Dictionary(Nested=nested, Off=make_form(pdf, show("SECRET form"), OC=off))
    page.contents_add(
        f"/OC /Both BDC 1 0 0 rg 9 9 77 77 re f /OC /On BDC {show('SECRET text')} EMC BT (SECRET) ' ET EMC "
        f"/OC /On BDC {show('Red.', 500)} EMC /Nested Do /Off Do".encode()
    )

    cleaned = clean_pdf(save_pdf(pdf))

    assert (cleaned.texts, cleaned.changed_pages) == ((("Red.", "Form."),), ())
    assert not [trace for trace in (b"SECRET", b"/OC", b"77 77") if trace in decompress(cleaned.data)]


@pytest.mark.variation
def test_text_is_read_in_paragraphs_even_if_cropped_or_damaged():
    english = "Dear Sir,\n\nWe write for Aoba Pub-\nlishing and for Kitano\nBooks.\nYours faithfully"
    pdf = build_pdf(english, english, "株式会社青\n葉出版です。", "Cropped", "abcd", "")
    pdf.pages[1].Rotate = 90
    pdf.pages[0].contents_add(b"0 -1 1 0 0 600 cm ", prepend=True)
    pdf.pages[3].CropBox = [0, 0, 100, 100]
    pdf.pages[4].Resources.Font.Latin.ToUnicode = pdf.make_stream(
        b"4 beginbfchar <61> <FB01> <62> <0007> <63> <2F47> <64> <2ED8> endbfchar"
    )
    paragraphs = ("Dear Sir,", "We write for Aoba Publishing and for Kitano Books.", "Yours faithfully")

    cleaned = clean_pdf(save_pdf(pdf).replace(b"startxref\n", b"startxref\n9").replace(b"/Size", b"/Lost"))

    assert cleaned.texts == (
        paragraphs,
        paragraphs,
        ("株式会社青葉出版です。",),
        ("Cropped",),
        ("fi日青",),
        (),
    )


@pytest.mark.variation
def test_images_are_bounded_and_show_japanese_without_an_embedded_font():
    pdf = build_pdf("", "青", "", "", "")
    field = annotate(pdf, 2, Name.Widget, FT=Name.Tx, T="a", V="葉", DA="/Helv 11 Tf")
    pdf.Root.AcroForm = Dictionary(Fields=[field], NeedAppearances=True)
    add_scan(pdf, Image.frombytes("L", (700, 990), random.Random(1).randbytes(700 * 990)))
    pdf.pages[3].MediaBox, pdf.pages[3].Rotate, pdf.pages[3].UserUnit = [0, 0, 14400, 144], 90, 1000

    scan, text, form, tall, blank = render_pages(save_pdf(pdf), range(9), width=700)

    assert len(scan) < 300_000
    assert blank not in (text, form)
    assert [Image.open(io.BytesIO(image)).size for image in (text, tall)] == [(700, 991), (14, 1400)]


def with_catalog_entry(key, value):
    pdf = build_pdf("Please wait")
    pdf.Root[key] = value
    return save_pdf(pdf)


@pytest.mark.variation
@pytest.mark.parametrize(
    ("build", "message"),
    [
        (lambda: bytes(service.MAX_PDF_BYTES + 1), "larger than 20 MB"),
        (lambda: make_pdf(*[""] * 101), "more than 100 pages"),
        (lambda: make_pdf("Text")[:200], "damaged"),
        (lambda: save_pdf(build_pdf(""), encryption=pikepdf.Encryption(owner="a", user="b")), "password"),
        (lambda: with_catalog_entry("/Collection", Dictionary()), "portfolio"),
        (lambda: with_catalog_entry("/NeedsRendering", True), "dynamic form"),
    ],
)
def test_unusable_file_is_rejected(build, message):
    with pytest.raises(UnusablePdfError, match=message):
        clean_pdf(build())


@pytest.mark.variation
@pytest.mark.parametrize(
    ("limit", "message"),
    [("_MAX_CHARACTERS", "too much text"), ("_CPU_SECONDS", "too complex"), ("_TIMEOUT", "busy.*Try again")],
)
@pytest.mark.usefixtures("real_sandbox")
def test_file_over_a_processing_limit_is_rejected(monkeypatch, limit, message):
    monkeypatch.setattr(service, limit, 0)

    with pytest.raises(UnusablePdfError, match=message):
        clean_pdf(make_pdf("Text"))
