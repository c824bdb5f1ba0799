"""A Word file that Rensho did not write becomes a letter, and every loss is reported."""

import io
from dataclasses import replace
from datetime import date

import pytest
from PIL import Image

from portal import db
from portal.core.errors import ValidationError
from portal.document.document import MAX_IMAGES, check_font_coverage
from portal.drafting.docx.package import open_docx
from portal.drafting.docx.structure import R, W
from portal.drafting.imports.docx import read_docx
from portal.drafting.imports.reader import import_file
from portal.drafting.imports.symbols import decode_symbols
from portal.drafting.tracked_requests import list_requests
from tests.support.drafting.letters import export_to_word, to_source
from tests.support.drafting.word_editor import EXPORT, make_file, read_part, repack_docx


def run(text, properties=""):
    return f'<w:r><w:rPr>{properties}</w:rPr><w:t xml:space="preserve">{text}</w:t></w:r>'


def item(text, list_id, level=0):
    return f'<w:p><w:pPr><w:numPr><w:ilvl w:val="{level}"/><w:numId w:val="{list_id}"/></w:numPr></w:pPr>{run(text)}</w:p>'


def field(kind):
    return f'<w:r><w:fldChar w:fldCharType="{kind}"/></w:r>'


def form_field(data):
    return (
        f'<w:r><w:fldChar w:fldCharType="begin"><w:ffData>{data}</w:ffData></w:fldChar></w:r>{field("end")}'
    )


def drawing(description="", *, place="inline", fill="", shape=""):
    return (
        f'<w:r><w:drawing xmlns:r="{R}" xmlns="urn:drawing"><{place}><docPr descr="{description}"/><graphic><graphicData><pic>'
        f'<blipFill><blip r:embed="map"/>{fill}</blipFill><spPr>{shape}</spPr></pic></graphicData></graphic></{place}></w:drawing></w:r>'
    )


def read_body(body, image=None):
    """Return the text of each entry, the losses other than the header, and the images."""
    result = read_docx(open_docx(make_file(body, image)))
    losses = [(loss.value, text) for loss, text in result.losses if loss != "header"]
    return (
        [entry.text for entry in result.entries],
        losses,
        [Image.open(io.BytesIO(data)) for data in result.images.values()],
    )


def import_body(body):
    imported = import_file(make_file(body), "letter.docx")
    losses = {notice.loss.value: notice.examples for notice in imported.notices}
    assert "Harbour fees" in losses.pop("header")[0]
    return to_source(imported).removeprefix("#  {.unprinted}\n"), losses


def paragraphs(*texts, properties=""):
    return "".join(f"<w:p><w:pPr>{properties}</w:pPr>{run(text)}</w:p>" for text in texts)


def test_typed_numbers_become_a_list_that_survives_a_round_trip():
    body = paragraphs("We ask you to:", "1. Stop it.", "(a) Do so now.", "(b) Do so for good.", "2. Tell us.")
    source, losses = import_body(body)
    assert source.splitlines()[1:] == [
        "1. Stop it. {.list}",
        "    (a) Do so now.",
        "    (b) Do so for good.",
        "2. Tell us.",
    ]
    assert set(losses) <= {"no_subject"}
    document = import_file(make_file(body), "letter.docx").to_document("Fees")
    assert import_file(export_to_word(document), "letter.docx").to_document("").sections == document.sections


@pytest.mark.variation
@pytest.mark.parametrize(
    "labels", ["１．|２．", "（１）|（２）", "1　|2　", "　１　|　２　", "①|②", "1.\t|2.\t"]
)
@pytest.mark.parametrize("form", ["plain", "indented", "line breaks", "explained"])
def test_typed_japanese_requests_are_tracked_with_their_translation(office, labels, form):
    first, second = labels.split("|")
    lines = [f"{first}学習を停止すること。", f"{second}2099年3月1日までに回答すること。"]
    requests = {
        "plain": paragraphs(*lines),
        "indented": paragraphs(*lines, properties='<w:ind w:left="720"/>'),
        "line breaks": f"<w:p>{run(lines[0])}<w:r><w:br/></w:r>{run(lines[1])}</w:p>",
        "explained": paragraphs(lines[0], "許諾がないためです。", lines[1]),
    }
    body = paragraphs("拝啓　下記のとおり要望します。", "敬具", "記") + requests[form] + paragraphs("以上")
    assert set(import_body(body)[1]) <= {"no_subject"}
    ja = import_file(make_file(body), "ja.docx").to_document("")
    english = paragraphs("We ask you to:", "1. Stop training.", "2. Reply to us.")
    en = import_file(make_file(english), "en.docx").to_document("")
    document = replace(ja, languages=("ja", "en"), sections={**ja.sections, **en.sections})
    found = db.fetch(list_requests, office.letter.id, document, date(2027, 1, 1))
    assert [(item.is_tracked, item.blocks["ja"].text, item.lines["en"]) for item in found] == [
        (True, "学習を停止すること。", "1. Stop training."),
        (True, "2099年3月1日までに回答すること。", "2. Reply to us."),
    ]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("texts", "properties"),
    [
        (["1. Background", "Fees rose last year.", "2. Requests", "Please lower them."], ""),
        (["1. Background", "2. Requests"], '<w:outlineLvl w:val="0"/>'),
        (["1.1 Fees rose last year.", "1.2 Please lower them."], ""),
        (["1. März 2027", "3. Fees rose last year."], ""),
        (["(1) Fees are fixed.", "(2) They are due yearly."], '<w:pStyle w:val="Quote"/>'),
    ],
)
def test_typed_numbers_that_are_no_list_stay_in_the_text(texts, properties):
    assert read_body(paragraphs(*texts, properties=properties))[0] == texts


def test_imported_list_numbers_match_word_numbering():
    body = (
        item("One", 1)
        + item("Detail", 1, 1)
        + f"<w:p>{run('Between.')}</w:p>"
        + item("Two", 2)
        + item("Again", 3)
    )
    assert import_body(body) == ("1. One {.list}\n1.1 Detail\nBetween.\n2. Two {.list}\n1. Again\n", {})


def test_tracked_changes_are_accepted_with_a_notice():
    body = f"<w:p>{run('Within ')}<w:del><w:r><w:delText>ten</w:delText></w:r></w:del><w:ins>{run('five')}</w:ins>{run(' days.')}</w:p>"
    assert import_body(body) == ("Within five days.\n", {"tracked_changes": ()})


def test_unsupported_word_content_is_reported_with_its_text():
    instruction = '<w:r><w:instrText> HYPERLINK "{}" </w:instrText></w:r>'
    links = "".join(
        field("begin") + instruction.format(url) + field("separate") + run(text) + field("end")
        for text, url in ((" web", "https://a.example"), (" disk", "file:///c/a.docx"))
    )
    body = (
        f"<w:p>{run('Sold', '<w:strike/>')}{run('Secret', '<w:vanish/>')}{run('Firm', '<w:u/>')}{run(' m')}"
        + run("2", '<w:vertAlign w:val="superscript"/>')
        + f"{links}<w:r><w:drawing/></w:r><w:r><w:pict><w:txbxContent><w:p>{run('Boxed')}</w:p></w:txbxContent></w:pict></w:r></w:p>"
        + f'<w:tbl><w:tr><w:tc><w:tcPr><w:gridSpan w:val="2"/></w:tcPr><w:p>{run("A")}</w:p></w:tc><w:tc><w:p>{run("B")}</w:p><w:p>{run("C")}</w:p></w:tc></w:tr></w:tbl>'
    )
    assert import_body(body) == (
        "Firm m² [web](https://a.example) disk\n| A |  | B<br>C |\n",
        {
            "struck_text": ("Sold",),
            "hidden_text": ("Secret",),
            "image": (),
            "text_box": ("Boxed",),
            "link": ("disk (file:///c/a.docx)",),
            "underline": ("Firm",),
            "merged_cells": (),
        },
    )


def test_image_only_word_file_is_rejected_with_explanation():
    with pytest.raises(ValidationError) as caught:
        import_body("<w:p><w:r><w:drawing/></w:r></w:p>")
    assert "Images and drawings were removed." in [str(problem.message) for problem in caught.value.problems]


@pytest.mark.parametrize(
    ("content", "text", "losses"),
    [
        (form_field('<w:checkBox><w:default w:val="1"/><w:checked w:val="0"/></w:checkBox>'), "☐", []),
        (form_field('<w:checkBox><w:default w:val="0"/><w:checked/></w:checkBox>'), "⊠", []),
        (form_field('<w:checkBox><w:default w:val="1"/></w:checkBox>'), "⊠", []),
        (form_field('<w:ddList><w:result w:val="1"/><w:listEntry w:val="Yes"/><w:listEntry w:val="No"/></w:ddList>'), "No", []),
        (f"<w:sdt><w:sdtPr><w:showingPlcHdr/><checkbox/></w:sdtPr><w:sdtContent>{run('☒')}</w:sdtContent></w:sdt>", "⊠", []),
        ('<w:r><w:sym w:font="Wingdings 2" w:char="F052"/></w:r>', "☑", []),
        ("<w:r><AlternateContent><Choice/><Fallback><w:t>☑</w:t></Fallback></AlternateContent></w:r>", "☑", []),
        (run("\uf0a8 þ", '<w:rFonts w:ascii="Wingdings"/>') + run("þ"), "☐ ☑þ", []),
        (run("£5 m", '<w:rFonts w:ascii="Symbol"/>'), "≤5 μ", []),
        (run("A") + '<w:r><w:sym w:font="Webdings" w:char="F021"/></w:r>', "A", [("symbol", "")]),
        (
            f"{run('To ')}<w:sdt><w:sdtPr><w:showingPlcHdr/></w:sdtPr><w:sdtContent>{run('Enter ')}{run('a name')}</w:sdtContent></w:sdt>",
            "To {Enter a name}",
            [("placeholder", "Enter a name")],
        ),
        (run("nlfa ", "<w:caps/>") + run("maß", '<w:rStyle w:val="Caps"/>'), "NLFA MASS", []),
        ('<w:pPr><w:pStyle w:val="Loud"/></w:pPr>' + run("nlfa ") + run("e.V.", '<w:caps w:val="0"/>'), "NLFA e.V.", []),
        (run("nlfa", "<w:smallCaps/>"), "nlfa", [("small_capitals", "nlfa")]),
        ('<w:pPr><w:numPr><w:numId w:val="4"/></w:numPr></w:pPr>' + run("Yes"), "☑ Yes", []),
    ],
    ids=lambda value: value[:16] if isinstance(value, str) else "",
)  # fmt: skip
def test_form_fields_symbols_and_capitals_are_kept_or_reported(content, text, losses):
    assert read_body(f"<w:p>{content}</w:p>") == ([text], losses, [])


@pytest.mark.parametrize("font", ["Symbol", "Wingdings", "Wingdings 2"])
def test_decoded_symbols_can_be_printed(font):
    text, _ = decode_symbols("".join(map(chr, range(0xF020, 0xF100))) + "☒✗✘", font)
    assert check_font_coverage(text) is None


def test_images_are_placed_beside_their_paragraph_or_table():
    body = (
        f"<w:p>{drawing('North *1*', place='anchor')}{run('See the map.')}{drawing()}</w:p>"
        f"<w:p><w:del>{drawing('Deleted')}</w:del></w:p>"
        f"<w:tbl><w:tr><w:tc><w:p>{run('A')}{drawing('South')}</w:p></w:tc><w:tc><w:p>{run('B')}</w:p></w:tc></w:tr></w:tbl>"
    )
    texts, losses, (image,) = read_body(body)
    assert texts == [r"North \*1\*", "See the map.", "Image 2", "A", "B", "South"]
    assert losses == [("tracked_changes", "")]
    assert image.size == (40, 10)


def test_cropped_part_of_an_image_is_not_imported():
    _, _, (image,) = read_body(
        f"""<w:p>{drawing("Map", fill='<srcRect r="50000"/>', shape='<xfrm rot="5400000"/>')}</w:p>"""
    )
    assert (image.size, image.getcolors()) == ((10, 20), [(200, (255, 0, 0))])


@pytest.mark.parametrize(
    ("content", "image"),
    [
        (drawing(), b"\x89PNG damaged"),
        (drawing(), b"\1\0\0\0 EMF"),
        (drawing(fill='<srcRect l="60000" r="60000"/>'), None),
        (drawing(fill='<srcRect l="50000" r="50000"/>'), None),
        (drawing(fill='<srcRect l="50%"/>'), None),
        (drawing(shape='<xfrm flipH="1"/>'), None),
        (drawing().replace("<docPr", '<docPr hidden="1"'), None),
    ],
    ids=["damaged", "vector", "negative size", "no size", "unknown crop", "mirrored", "hidden"],
)
def test_unusable_image_is_reported(content, image):
    assert read_body(f"<w:p>{content}</w:p>", image) == ([], [("image", "")], [])


def test_image_formatted_as_hidden_text_is_not_imported():
    hidden = drawing("Map").replace("<w:r>", "<w:r><w:rPr><w:vanish/></w:rPr>")
    assert read_body(f"<w:p>{hidden}</w:p>") == ([], [("hidden_text", "")], [])


def test_images_over_the_limit_are_reported():
    texts, losses, _ = read_body(f"<w:p>{drawing('Map') * MAX_IMAGES}{drawing('Extra')}</w:p>")
    assert (len(texts), losses) == (MAX_IMAGES, [("image", "Extra")])


def test_strict_open_xml_is_read():
    parts = {
        name: read_part(EXPORT, name)
        .replace(W.encode(), b"http://purl.oclc.org/ooxml/wordprocessingml/main")
        .replace(R.encode(), b"http://purl.oclc.org/ooxml/officeDocument/relationships")
        for name in ("word/document.xml", "word/footnotes.xml", "word/_rels/document.xml.rels", "_rels/.rels")
    }
    assert import_file(repack_docx(EXPORT, parts), "a.docx") == import_file(EXPORT, "a.docx")


def test_long_paragraph_with_an_outline_level_is_not_made_bold():
    text = " ".join(["We object to the fees."] * 30)
    source, _ = import_body(f'<w:p><w:pPr><w:outlineLvl w:val="0"/></w:pPr>{run(text)}</w:p>')
    assert source.strip() == text
