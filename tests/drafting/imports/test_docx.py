"""A Word file that Rensho did not write becomes a letter, and every loss is reported."""

import pytest

from portal.core.errors import ValidationError
from portal.drafting.docx.structure import R, W
from portal.drafting.imports.reader import import_file
from tests.drafting.docx.word_editor import read_part, repack_docx
from tests.drafting.letters import ENGLISH, export_to_word, import_document, to_source

EXPORT = export_to_word(import_document(ENGLISH))
NUMBERING = """<w:abstractNum w:abstractNumId="1">
<w:lvl w:ilvl="0"><w:start w:val="1"/><w:numFmt w:val="decimal"/><w:lvlText w:val="%1."/></w:lvl>
<w:lvl w:ilvl="1"><w:start w:val="1"/><w:numFmt w:val="decimal"/><w:lvlText w:val="%1.%2"/></w:lvl></w:abstractNum>
<w:num w:numId="1"><w:abstractNumId w:val="1"/></w:num><w:num w:numId="2"><w:abstractNumId w:val="1"/></w:num>
<w:num w:numId="3"><w:abstractNumId w:val="1"/><w:lvlOverride w:ilvl="0"><w:startOverride w:val="1"/></w:lvlOverride></w:num>"""


def run(text, properties=""):
    return f'<w:r><w:rPr>{properties}</w:rPr><w:t xml:space="preserve">{text}</w:t></w:r>'


def item(text, list_id, level=0):
    return f'<w:p><w:pPr><w:numPr><w:ilvl w:val="{level}"/><w:numId w:val="{list_id}"/></w:numPr></w:pPr>{run(text)}</w:p>'


def field(kind):
    return f'<w:r><w:fldChar w:fldCharType="{kind}"/></w:r>'


def import_body(body):
    parts = {
        "word/document.xml": f'<w:document xmlns:w="{W}"><w:body>{body}</w:body></w:document>'.encode(),
        "word/numbering.xml": f'<w:numbering xmlns:w="{W}">{NUMBERING}</w:numbering>'.encode(),
        "docProps/custom.xml": b"<Properties/>",
    }
    imported = import_file(repack_docx(EXPORT, parts), "letter.docx")
    lost = {notice.loss.value: notice.examples for notice in imported.notices}
    assert "Harbour fees" in lost.pop("header")[0]
    return to_source(imported).removeprefix("# \n"), lost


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
    assert "Images and drawings were removed." in [str(problem.sentence) for problem in caught.value.problems]


def test_strict_open_xml_is_read():
    parts = {
        name: read_part(EXPORT, name)
        .replace(W.encode(), b"http://purl.oclc.org/ooxml/wordprocessingml/main")
        .replace(R.encode(), b"http://purl.oclc.org/ooxml/officeDocument/relationships")
        for name in ("word/document.xml", "word/footnotes.xml", "word/_rels/document.xml.rels", "_rels/.rels")
    }
    assert import_file(repack_docx(EXPORT, parts), "a.docx") == import_file(EXPORT, "a.docx")
