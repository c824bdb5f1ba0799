"""Styles for exported Word files. They use Word's built-in names, so a firm's own template applies."""

from typing import Final

from portal.document.document import MAX_HEADING_LEVEL
from portal.drafting.docx.structure import APPENDIX_STYLE, NUMBERED_STYLE, NUMBERED_STYLE_NAME

_FONTS: Final = (
    'w:ascii="Times New Roman" w:hAnsi="Times New Roman" w:cs="Times New Roman" w:eastAsia="Yu Mincho"'
)
_HEADING_FONTS: Final = 'w:ascii="Arial" w:hAnsi="Arial" w:cs="Arial" w:eastAsia="Yu Gothic"'
_CELL_SPACING: Final = '<w:spacing w:before="40" w:after="40" w:line="240" w:lineRule="auto"/>'
_HEAD_SPACING: Final = '<w:keepNext/><w:spacing w:after="60"/>'
_BORDERS: Final = "".join(
    f'<w:{side} w:val="single" w:sz="4" w:color="9AA5B1"/>'
    for side in ("top", "left", "bottom", "right", "insideH", "insideV")
)


def _build_style(kind: str, name: str, label: str, content: str, *, extra: str = "") -> str:
    return f'<w:style w:type="{kind}" w:styleId="{name}"{extra}><w:name w:val="{label}"/>{content}</w:style>'


def _build_paragraph_style(name: str, label: str, paragraph: str, run: str = "", next_style: str = "") -> str:
    next_ = f'<w:next w:val="{next_style}"/>' if next_style else ""
    content = f'<w:basedOn w:val="Normal"/>{next_}<w:qFormat/><w:pPr>{paragraph}</w:pPr><w:rPr>{run}</w:rPr>'
    return _build_style("paragraph", name, label, content)


STYLES: Final = (
    '<?xml version="1.0" encoding="UTF-8" standalone="yes"?>\n'
    '<w:styles xmlns:w="http://schemas.openxmlformats.org/wordprocessingml/2006/main"><w:docDefaults>'
    f'<w:rPrDefault><w:rPr><w:rFonts {_FONTS}/><w:sz w:val="21"/><w:szCs w:val="21"/>'
    '<w:lang w:val="en-GB" w:eastAsia="ja-JP"/></w:rPr></w:rPrDefault>'
    '<w:pPrDefault><w:pPr><w:spacing w:after="140" w:line="300" w:lineRule="auto"/></w:pPr></w:pPrDefault>'
    "</w:docDefaults>"
    + _build_style("paragraph", "Normal", "Normal", "<w:qFormat/>", extra=' w:default="1"')
    + _build_paragraph_style("BodyText", "Body Text", "")
    + _build_paragraph_style(NUMBERED_STYLE, NUMBERED_STYLE_NAME, "")
    + _build_paragraph_style(
        "Title",
        "Title",
        '<w:keepNext/><w:spacing w:before="240" w:after="280"/>',
        f'<w:rFonts {_HEADING_FONTS}/><w:b/><w:sz w:val="30"/>',
        "BodyText",
    )
    + "".join(
        _build_paragraph_style(
            f"Heading{level + 1}",
            f"heading {level + 1}",
            f'<w:keepNext/><w:spacing w:before="{320 - 60 * level}" w:after="120"/>'
            f'<w:outlineLvl w:val="{level}"/>',
            f'<w:rFonts {_HEADING_FONTS}/><w:b/><w:sz w:val="{23 - 2 * level}"/>',
            "BodyText",
        )
        for level in range(MAX_HEADING_LEVEL)
    )
    + "".join(
        _build_style(
            "paragraph",
            f"{APPENDIX_STYLE}{level}",
            f"Appendix Heading {level}",
            f'<w:basedOn w:val="Heading{level}"/><w:next w:val="BodyText"/>'
            "<w:pPr><w:pageBreakBefore/></w:pPr>",
        )
        for level in range(1, MAX_HEADING_LEVEL + 1)
    )
    + _build_paragraph_style("LetterRecipient", "Letter Recipient", '<w:spacing w:after="360"/>')
    + _build_paragraph_style("LetterCopies", "Letter Copies", '<w:spacing w:before="240"/>', "", "BodyText")
    + _build_paragraph_style("LetterLegend", "Letter Legend", _HEAD_SPACING, f"<w:rFonts {_HEADING_FONTS}/>")
    + _build_paragraph_style("LetterReference", "Letter Reference", _HEAD_SPACING)
    + _build_paragraph_style(
        "LetterEnclosure", "Letter Enclosure", '<w:spacing w:before="720"/><w:contextualSpacing/>'
    )
    + _build_paragraph_style("Figure", "Figure", '<w:jc w:val="center"/>', next_style="BodyText")
    + _build_paragraph_style("ListNumber", "List Number", "")
    + _build_paragraph_style("ListParagraph", "List Paragraph", '<w:spacing w:after="80"/>')
    + _build_paragraph_style("Salutation", "Salutation", "<w:keepNext/>", next_style="BodyText")
    + _build_paragraph_style("Closing", "Closing", '<w:spacing w:before="240"/>')
    + _build_paragraph_style("Quote", "Quote", '<w:ind w:left="567" w:right="567"/>')
    + _build_paragraph_style("TableText", "Table Text", _CELL_SPACING)
    + _build_paragraph_style("TableHeading", "Table Heading", _CELL_SPACING, "<w:b/>")
    + _build_style(
        "table",
        "TableGrid",
        "Table Grid",
        f"<w:tblPr><w:tblBorders>{_BORDERS}</w:tblBorders><w:tblCellMar>"
        '<w:left w:w="108" w:type="dxa"/><w:right w:w="108" w:type="dxa"/></w:tblCellMar></w:tblPr>',
    )
    + _build_style(
        "character", "Hyperlink", "Hyperlink", '<w:rPr><w:color w:val="0B4F9E"/><w:u w:val="single"/></w:rPr>'
    )
    + _build_paragraph_style(
        "Guide",
        "Guide",
        '<w:pBdr><w:left w:val="single" w:sz="18" w:space="8" w:color="5B6B7B"/></w:pBdr>'
        '<w:spacing w:after="240"/><w:ind w:left="170"/>',
        f'<w:rFonts {_HEADING_FONTS}/><w:color w:val="44515E"/><w:sz w:val="17"/>',
    )
    + _build_paragraph_style(
        "Header",
        "header",
        '<w:tabs><w:tab w:val="right" w:pos="9070"/></w:tabs><w:spacing w:after="0" w:line="240"/>',
        f'<w:rFonts {_HEADING_FONTS}/><w:color w:val="44515E"/><w:sz w:val="16"/>',
    )
    + _build_paragraph_style(
        "FootnoteText", "footnote text", '<w:spacing w:after="40" w:line="240"/>', '<w:sz w:val="17"/>'
    )
    + _build_style(
        "character",
        "FootnoteReference",
        "footnote reference",
        '<w:rPr><w:vertAlign w:val="superscript"/></w:rPr>',
    )
    + _build_style("character", "Emphasis", "Emphasis", "<w:qFormat/><w:rPr><w:i/></w:rPr>")
    + _build_style("character", "Strong", "Strong", "<w:qFormat/><w:rPr><w:b/></w:rPr>")
    + "</w:styles>\n"
)
