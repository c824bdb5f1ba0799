"""Export a revision as a Word file for lawyers to edit and return. Output is deterministic.

The parts (ECMA-376) are written directly, because .docx libraries do not support what the round trip needs:
bookmarks around each passage, footnotes, and change tracking switched on.
"""

from __future__ import annotations

import io
import zipfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import count
from typing import Any, Final

from lxml import etree
from lxml.builder import ElementMaker

from portal.core.i18n.messages import msg
from portal.drafting.docx.structure import (
    CONTENT_TYPES,
    CUSTOM,
    DIGEST_NAME,
    RELATIONS,
    VALUES,
    DocxPassage,
    PassageKind,
    R,
    SourceChar,
    W,
    assign_bookmark_names,
    list_docx_passages,
)
from portal.drafting.docx.styles import STYLES
from portal.drafting.text.alignment import PassageLocation
from portal.drafting.text.document import Document

MIMETYPE: Final = "application/vnd.openxmlformats-officedocument.wordprocessingml.document"
_OFFICE: Final = "application/vnd.openxmlformats-officedocument"
_CORE: Final = "http://schemas.openxmlformats.org/package/2006/metadata/core-properties"
_DC: Final = "http://purl.org/dc/elements/1.1/"
_TERMS: Final = "http://purl.org/dc/terms/"
_XSI: Final = "http://www.w3.org/2001/XMLSchema-instance"
_CUSTOM_PROPERTY_FMTID: Final = "{D5CDD505-2E9C-101B-9397-08002B2CF9AE}"
"""The format id that the standard requires for every custom property."""
_LOCALES: Final = {"en": "en-GB", "ja": "ja-JP"}
"""Word needs a language tag with a region for spell checking and line breaking."""

_w: Final = ElementMaker(namespace=W, nsmap={"w": W, "r": R})


@dataclass(frozen=True)
class DocxMetadata:
    """The file's metadata: letter number, revision number and publication time.

    Both numbers are 0 for a draft that is not a revision and will not be imported again.
    """

    letter: int
    revision: int
    published_at: datetime


def write_docx(document: Document, about: DocxMetadata) -> bytes:
    """Return the revision as a .docx file, with its languages in sequence, each with its own header."""
    docx_passages = list_docx_passages(document, about.revision)
    if not about.revision:
        docx_passages = tuple(passage for passage in docx_passages if passage.kind is not PassageKind.guide)
    names = assign_bookmark_names(docx_passages)
    body = _Body(names)
    for number, language in enumerate(document.languages, 1):
        for passage in docx_passages:
            if passage.language == language:
                body.add(passage, number)
        body.end_part(number, last=number == len(document.languages))
    headers = {
        f"word/header{number}.xml": _build_header(document.subject[language], language, about.revision)
        for number, language in enumerate(document.languages, 1)
    }
    return _pack_parts(
        {
            "[Content_Types].xml": _build_content_types(list(headers)),
            "_rels/.rels": _build_relationships(
                [
                    ("officeDocument", "word/document.xml"),
                    ("custom-properties", "docProps/custom.xml"),
                    ("core-properties", "docProps/core.xml"),
                ]
            ),
            "docProps/core.xml": _build_core_properties(document, about),
            "docProps/custom.xml": _build_custom_properties(document, about),
            "word/document.xml": _w.document(body.root),
            "word/_rels/document.xml.rels": _build_relationships(
                [
                    *(("header", name.removeprefix("word/")) for name in headers),
                    ("styles", "styles.xml"),
                    ("numbering", "numbering.xml"),
                    ("settings", "settings.xml"),
                    ("footnotes", "footnotes.xml"),
                ]
            ),
            "word/footnotes.xml": _w.footnotes(*_build_separators(), *body.notes),
            "word/numbering.xml": _build_numbering(document.languages),
            "word/settings.xml": _build_settings(document.prevails),
            "word/styles.xml": STYLES,
            **headers,
        }
    )


def _pack_parts(parts: Mapping[str, Any]) -> bytes:
    """Pack the parts into a ZIP archive with fixed timestamps."""
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        for name, part in parts.items():
            data = (
                part.encode()
                if isinstance(part, str)
                else etree.tostring(part, encoding="UTF-8", xml_declaration=True, standalone=True)
            )
            info = zipfile.ZipInfo(name, (1980, 1, 1, 0, 0, 0))
            info.compress_type = zipfile.ZIP_DEFLATED
            info.create_system = 0
            archive.writestr(info, data)
    return file.getvalue()


# --- Document body ---


class _Body:
    """A builder for the document body and its footnotes, which are numbered in order of appearance."""

    def __init__(self, names: Mapping[tuple[str, PassageLocation], str]) -> None:
        self.root = _w.body()
        self.notes: list[Any] = []
        self._names = names
        self._marks = count(1)

    def add(self, one: DocxPassage, part: int) -> None:
        """Append a bookmarked paragraph. *part* is the position of its language, starting at 1."""
        mark = str(next(self._marks))
        start = _set_attributes(_w.bookmarkStart(), id=mark, name=self._names[one.language, one.place])
        end = _set_attributes(_w.bookmarkEnd(), id=mark)
        runs = self._runs(one.chars, one.language)
        self.root.append(_w.p(_build_paragraph_properties(one.kind, part), start, *runs, end))

    def _runs(self, chars: Sequence[SourceChar], language: str) -> Iterator[Any]:
        text, emphasis = "", False
        for char in chars:
            if text and (char.note is not None or char.emphasis != emphasis):
                yield build_text_run(text, language, emphasis=emphasis)
                text = ""
            emphasis = char.emphasis
            if char.note is None:
                text += char.text
            else:
                yield self._note(char.note, language)
        if text:
            yield build_text_run(text, language, emphasis=emphasis)

    def _note(self, chars: Sequence[SourceChar], language: str) -> Any:
        """Add a footnote and return the run with its reference mark."""
        number = str(len(self.notes) + 1)
        words = build_text_run(" " + "".join(char.text for char in chars), language)
        itself = _w.r(_w.rPr(_build_val_element("rStyle", "FootnoteReference")), _w.footnoteRef())
        paragraph = _w.p(_w.pPr(_build_val_element("pStyle", "FootnoteText")), itself, words)
        self.notes.append(_set_attributes(_w.footnote(paragraph), id=number))
        mark = _set_attributes(_w.footnoteReference(), id=number)
        return _w.r(_w.rPr(_build_val_element("rStyle", "FootnoteReference")), mark)

    def end_part(self, number: int, *, last: bool) -> None:
        """End a language's section, setting its header and page size. The next starts on a new page."""
        reference = _set_attributes(_w.headerReference(), type="default")
        reference.set(f"{{{R}}}id", f"rId{number}")
        section = _w.sectPr(
            reference,
            _build_val_element("type", "nextPage"),
            _set_attributes(_w.pgSz(), w="11906", h="16838"),
            _set_attributes(
                _w.pgMar(),
                top="1701",
                right="1418",
                bottom="1418",
                left="1418",
                header="794",
                footer="709",
                gutter="0",
            ),
        )
        if last:
            self.root.append(section)
        else:
            self.root[-1].find(f"{{{W}}}pPr").append(section)


def build_text_run(text: str, language: str, *, emphasis: bool = False) -> Any:
    """Return a text run tagged with its language, using the fonts for its script."""
    japanese = language.partition("-")[0] == "ja"
    properties = _w.rPr()
    if emphasis:
        # Use bold in Japanese, which has no italics; slanted text looks broken.
        properties.append(_build_val_element("rStyle", "Strong" if japanese else "Emphasis"))
    if japanese:
        properties.append(_set_attributes(_w.rFonts(), hint="eastAsia"))
    properties.append(_set_attributes(_w.lang(), val=_LOCALES.get(language, language), eastAsia="ja-JP"))
    return _w.r(properties, _build_text(text))


def _build_text(text: str) -> Any:
    element = _w.t(text)
    element.set("{http://www.w3.org/XML/1998/namespace}space", "preserve")
    return element


_STYLE_OF: Final = {
    PassageKind.guide: "Guide",
    PassageKind.subject: "Title",
    PassageKind.heading: "Heading1",
    PassageKind.paragraph: "BodyText",
    PassageKind.demand: "ListNumber",
}


def _build_paragraph_properties(kind: PassageKind, part: int) -> Any:
    """Return a paragraph's style and numbering properties. Numbering restarts for each language."""
    properties = _w.pPr(_build_val_element("pStyle", _STYLE_OF[kind]))
    if kind in {PassageKind.heading, PassageKind.demand}:
        number = 2 * part - (kind is PassageKind.heading)
        properties.append(_w.numPr(_build_val_element("ilvl", "0"), _build_val_element("numId", str(number))))
    return properties


def _build_val_element(tag: str, value: str) -> Any:
    return _set_attributes(_w(tag), val=value)


def _set_attributes(element: Any, **attributes: str) -> Any:
    for name, value in attributes.items():
        element.set(f"{{{W}}}{name}", value)
    return element


# --- Other parts ---


def _build_separators() -> Iterator[Any]:
    """Yield the footnote separators, without which Word reports the file as corrupt."""
    for number, kind in (("-1", "separator"), ("0", "continuationSeparator")):
        yield _set_attributes(_w.footnote(_w.p(_w.r(_w(kind)))), type=kind, id=number)


def _build_header(subject: str, language: str, revision: int) -> Any:
    """Build a header with the revision and subject on the left and the page number on the right."""
    label = msg("Revision %(n)s", n=revision) if revision else msg("Draft")
    left = f"{label.render(language)} · {subject}"
    pages: list[Any] = []
    for name, before in (("PAGE", ""), ("NUMPAGES", " / ")):
        if before:
            pages.append(build_text_run(before, language))
        pages.append(_set_attributes(_w.fldSimple(build_text_run("1", language)), instr=name))
    tab = _w.r(_w.tab())
    return _w.hdr(
        _w.p(_w.pPr(_build_val_element("pStyle", "Header")), build_text_run(left, language), tab, *pages)
    )


def _build_numbering(languages: Sequence[str]) -> Any:
    """Define two numbering lists per language: sections (I., 第1) and demands (1.)."""
    definitions, numbers = [], []
    for part, language in enumerate(languages, 1):
        japanese = language.partition("-")[0] == "ja"
        heading = ("decimal", "第%1") if japanese else ("upperRoman", "%1.")
        for number, (format_, text) in ((2 * part - 1, heading), (2 * part, ("decimal", "%1."))):
            level = _w.lvl(
                _build_val_element("start", "1"),
                _build_val_element("numFmt", format_),
                _build_val_element("lvlText", text),
                _build_val_element("lvlJc", "left"),
                _w.pPr(_set_attributes(_w.ind(), left="567", hanging="567")),
            )
            definition = _w.abstractNum(
                _build_val_element("multiLevelType", "singleLevel"), _set_attributes(level, ilvl="0")
            )
            definitions.append(_set_attributes(definition, abstractNumId=str(number)))
            numbers.append(
                _set_attributes(_w.num(_build_val_element("abstractNumId", str(number))), numId=str(number))
            )
    return _w.numbering(*definitions, *numbers)


def _build_settings(prevails: str) -> Any:
    compatible = _set_attributes(
        _w.compatSetting(), name="compatibilityMode", uri="http://schemas.microsoft.com/office/word", val="15"
    )
    return _w.settings(
        _w.trackRevisions(),
        _build_val_element("defaultTabStop", "567"),
        _build_val_element("characterSpacingControl", "doNotCompress"),
        _w.footnotePr(_set_attributes(_w.footnote(), id="-1"), _set_attributes(_w.footnote(), id="0")),
        _w.compat(compatible),
        _set_attributes(_w.themeFontLang(), val=_LOCALES.get(prevails, prevails), eastAsia="ja-JP"),
    )


def _build_core_properties(document: Document, about: DocxMetadata) -> Any:
    make = ElementMaker(namespace=_CORE, nsmap={"cp": _CORE, "dc": _DC, "dcterms": _TERMS, "xsi": _XSI})
    dc = ElementMaker(namespace=_DC)
    at = about.published_at.strftime("%Y-%m-%dT%H:%M:%SZ")
    times = []
    for name in ("created", "modified"):
        time = ElementMaker(namespace=_TERMS)(name, at)
        time.set(f"{{{_XSI}}}type", "dcterms:W3CDTF")
        times.append(time)
    return make.coreProperties(
        dc.title(document.subject[document.prevails]), dc.identifier(document.digest), *times
    )


def _build_custom_properties(document: Document, about: DocxMetadata) -> Any:
    make = ElementMaker(namespace=CUSTOM, nsmap={None: CUSTOM, "vt": VALUES})
    value = ElementMaker(namespace=VALUES)
    properties = {
        "Rensho letter": str(about.letter),
        "Rensho revision": str(about.revision),
        DIGEST_NAME: document.digest,
    }
    return make.Properties(
        *(
            make.property(value.lpwstr(text), fmtid=_CUSTOM_PROPERTY_FMTID, pid=str(number), name=name)
            for number, (name, text) in enumerate(properties.items(), 2)
        )
    )


def _build_relationships(targets: Sequence[tuple[str, str]]) -> Any:
    """Build a relationships part, with ids ``rId1``, ``rId2`` … in the given order."""
    make = ElementMaker(namespace=RELATIONS, nsmap={None: RELATIONS})
    package = "http://schemas.openxmlformats.org/package/2006/relationships/metadata"
    return make.Relationships(
        *(
            make.Relationship(
                Id=f"rId{number}", Type=f"{package if kind == 'core-properties' else R}/{kind}", Target=target
            )
            for number, (kind, target) in enumerate(targets, 1)
        )
    )


def _build_content_types(headers: Sequence[str]) -> Any:
    make = ElementMaker(namespace=CONTENT_TYPES, nsmap={None: CONTENT_TYPES})
    words = f"{_OFFICE}.wordprocessingml"
    types = {
        "word/document.xml": f"{words}.document.main+xml",
        **{
            f"word/{part}.xml": f"{words}.{part}+xml"
            for part in ("styles", "numbering", "settings", "footnotes")
        },
        **dict.fromkeys(headers, f"{words}.header+xml"),
        "docProps/custom.xml": f"{_OFFICE}.custom-properties+xml",
        "docProps/core.xml": "application/vnd.openxmlformats-package.core-properties+xml",
    }
    return make.Types(
        make.Default(
            Extension="rels", ContentType="application/vnd.openxmlformats-package.relationships+xml"
        ),
        make.Default(Extension="xml", ContentType="application/xml"),
        *(make.Override(PartName=f"/{name}", ContentType=kind) for name, kind in types.items()),
    )
