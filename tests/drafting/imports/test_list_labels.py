"""Word's automatic list labels are imported as they are, or the change is reported."""

import pytest

from portal.document.inline import to_plain_text
from portal.document.lists import format_label
from portal.drafting.docx.package import open_docx
from portal.drafting.docx.structure import W
from portal.drafting.imports.docx import read_docx
from portal.drafting.imports.losses import Loss
from tests.support.drafting.letters import ENGLISH, export_to_word, import_document
from tests.support.drafting.word_editor import repack_docx

EXPORT = export_to_word(import_document(ENGLISH))
CUSTOM = '<AlternateContent><Choice><w:numFmt w:val="custom"/></Choice></AlternateContent>'


def define(number_format, text, start=1, extra=""):
    element = f'<w:numFmt w:val="{number_format}"/>' if number_format else ""
    return f'<w:start w:val="{start}"/>{element}{extra}<w:lvlText w:val="{text}"/>'


def import_list(definitions, levels):
    """Return the labels of items at *levels*, and the changes reported."""
    numbering = "".join(f'<w:lvl w:ilvl="{n}">{xml}</w:lvl>' for n, xml in enumerate(definitions))
    items = "".join(
        f'<w:p><w:pPr><w:numPr><w:ilvl w:val="{level}"/><w:numId w:val="1"/></w:numPr></w:pPr>'
        "<w:r><w:t>Fees</w:t></w:r></w:p>"
        for level in levels
    )
    parts = {
        "word/document.xml": f'<w:document xmlns:w="{W}"><w:body>{items}</w:body></w:document>'.encode(),
        "word/numbering.xml": (
            f'<w:numbering xmlns:w="{W}"><w:abstractNum w:abstractNumId="1">{numbering}</w:abstractNum>'
            '<w:num w:numId="1"><w:abstractNumId w:val="1"/></w:num></w:numbering>'
        ).encode(),
        "docProps/custom.xml": b"<Properties/>",
    }
    body = read_docx(open_docx(repack_docx(EXPORT, parts)))
    labels = [
        format_label(block.style, block.number) if block.style else to_plain_text(block.text).split()[0]
        for block in body.entries
    ]
    return labels, [text for loss, text in body.losses if loss is Loss.list_labels]


@pytest.mark.parametrize(
    ("definition", "label", "changes"),
    [
        (("lowerLetter", "(%1)"), "(a)", []),
        (("decimalFullWidth", "（%1）"), "(1)", []),
        (("chineseCountingThousand", "%1、", 6), "六、", []),
        (("ideographDigital", "%1、", 10), "一〇、", []),
        (("decimalZero", "%1."), "01.", []),
        (("lowerLetter", "%1)"), "(a)", ["a) → (a)"]),
        (("decimal", "%1"), "1.", ["1 → 1."]),
        (("iroha", "(%1)", 2), "(2)", ["2"]),
        (("lowerLetter", "(%1)", 27), "(27)", ["27"]),
        (("", "%1.", 1, CUSTOM), "1.", ["1"]),
    ],
)
def test_label_is_preserved_or_reported(definition, label, changes):
    assert import_list([define(*definition)], [0]) == ([label], changes)


@pytest.mark.parametrize(
    ("extra", "levels", "labels"),
    [
        ("", [1], ["II.1"]),
        ("<w:isLgl/>", [0, 1, 0, 1], ["II.", "2.1", "III.", "3.1"]),
        ('<w:lvlRestart w:val="0"/>', [0, 1, 0, 1], ["II.", "II.1", "III.", "III.2"]),
    ],
)
def test_nested_label_follows_its_definition(extra, levels, labels):
    definitions = [define("upperRoman", "%1.", 2), define("decimal", "%1.%2", extra=extra)]
    assert import_list(definitions, levels) == (labels, [])
