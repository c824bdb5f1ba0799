"""Build a Word file that Rensho did not write."""

import io

from PIL import Image

from portal.drafting.docx.structure import R, W
from tests.support.drafting.letters import ENGLISH, export_to_word, import_document
from tests.support.drafting.word_editor import read_part, repack_docx

EXPORT = export_to_word(import_document(ENGLISH))
NUMBERING = """<w:abstractNum w:abstractNumId="1">
<w:lvl w:ilvl="0"><w:start w:val="1"/><w:numFmt w:val="decimal"/><w:lvlText w:val="%1."/></w:lvl>
<w:lvl w:ilvl="1"><w:start w:val="1"/><w:numFmt w:val="decimal"/><w:lvlText w:val="%1.%2"/></w:lvl></w:abstractNum>
<w:num w:numId="1"><w:abstractNumId w:val="1"/></w:num><w:num w:numId="2"><w:abstractNumId w:val="1"/></w:num>
<w:num w:numId="3"><w:abstractNumId w:val="1"/><w:lvlOverride w:ilvl="0"><w:startOverride w:val="1"/></w:lvlOverride></w:num>
<w:abstractNum w:abstractNumId="2"><w:lvl w:ilvl="0"><w:numFmt w:val="bullet"/><w:lvlText w:val="\uf0fe"/>
<w:rPr><w:rFonts w:ascii="Wingdings"/></w:rPr></w:lvl></w:abstractNum><w:num w:numId="4"><w:abstractNumId w:val="2"/></w:num>"""
STYLES = """<w:style w:styleId="Caps"><w:rPr><w:caps/></w:rPr></w:style>
<w:style w:styleId="Loud"><w:name w:val="heading 1"/><w:basedOn w:val="Caps"/></w:style>"""


def make_map():
    """Return a PNG file of 40 by 10 pixels, of which the left half is red and the right half blue."""
    image, file = Image.new("RGB", (40, 10), "blue"), io.BytesIO()
    image.paste("red", (0, 0, 20, 10))
    image.save(file, "PNG")
    return file.getvalue()


def make_file(body, image=None):
    relation = f'<Relationship Id="map" Type="{R}/image" Target="media/map.png"/></Relationships>'
    relations = "word/_rels/document.xml.rels"
    parts = {
        relations: read_part(EXPORT, relations).replace(b"</Relationships>", relation.encode()),
        "word/media/map.png": image or make_map(),
        "word/styles.xml": f'<w:styles xmlns:w="{W}">{STYLES}</w:styles>'.encode(),
        "word/document.xml": f'<w:document xmlns:w="{W}"><w:body>{body}</w:body></w:document>'.encode(),
        "word/numbering.xml": f'<w:numbering xmlns:w="{W}">{NUMBERING}</w:numbering>'.encode(),
        "docProps/custom.xml": b"<Properties/>",
    }
    return repack_docx(EXPORT, parts)
