"""A numbered Word export shows the PDF's numbers, and they never come back as text."""

from dataclasses import replace

import pytest

from portal.document.document import BlockKind
from portal.document.numbering import number_text
from portal.document.plain_text import parse_source
from portal.drafting.docx import package, writer
from portal.drafting.docx.formatting import WordFormatting
from portal.drafting.imports.docx import read_docx
from tests.drafting.docx.word_letter import (
    ABOUT,
    LETTER,
    apply_imported_changes,
    export_letter,
    import_letter,
)
from tests.support.drafting.word_editor import WordSimulator, qualify_name


def with_headings(pattern):
    sections = {
        language: tuple(replace(section, heading=pattern.format(section.heading)) for section in parts)
        for language, parts in LETTER.sections.items()
    }
    return replace(LETTER, sections=sections)


@pytest.mark.parametrize("pattern", ["{}", "I. {}", ""], ids=["headings", "typed numbers", "no headings"])
def test_word_export_numbering_matches_pdf(pattern):
    document = with_headings(pattern)
    data = writer.write_docx(document, ABOUT, numbered=True)
    expected = []
    for language, sections in document.sections.items():
        numbering = number_text(sections, language, document.subject[language])
        for section in sections:
            expected.append(numbering.headings.get(section.id))
            expected += [
                numbering.format_demand(block.number)
                if block.kind is BlockKind.demand
                else numbering.paragraphs.get((section.id, block.id))
                for block in section.blocks
            ]
    file = package.open_docx(data)
    counter = WordFormatting(file.styles, file.numbering)
    items = (
        [child.get(qualify_name("val")) for child in item] for item in file.body.iter(qualify_name("numPr"))
    )
    labels = [counter._count_item(list_id, int(level))[1] for level, list_id in items]
    assert list(filter(None, labels)) == list(filter(None, expected))
    assert not import_letter(data, document).changes
    plain = read_docx(package.open_docx(export_letter(document)))
    assert read_docx(package.open_docx(data)).entries == plain.entries


def test_subject_below_the_salutation_has_no_number_in_word():
    text = parse_source("# Dues\n\nDear Minister, {.salutation}\n\nRe: Dues\n\nWe object.")
    document = replace(LETTER, languages=("en",), prevails="en", sections={"en": text.sections})
    body = package.open_docx(writer.write_docx(document, ABOUT, numbered=True)).body
    numbered = [item.getparent().getparent() for item in body.iter(qualify_name("numPr"))]
    assert [paragraph.findtext(f".//{qualify_name('t')}") for paragraph in numbered] == ["We object."]


@pytest.mark.parametrize("language", ["en", "ja"])
def test_paragraph_added_in_word_is_imported_without_its_number(language):
    word = WordSimulator(writer.write_docx(LETTER, ABOUT, numbered=True))
    word.add(LETTER.sections[language][0].blocks[0].text[:8], "A new paragraph.")
    added = apply_imported_changes(import_letter(word.save()), language).sections[0].blocks[1]
    assert (added.kind, added.text) == (BlockKind.paragraph, "A new paragraph.")
