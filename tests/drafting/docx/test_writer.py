"""The Word export of a revision: content and reproducibility."""

import io
import zipfile
from dataclasses import replace
from datetime import date

import pytest
from hypothesis import given
from hypothesis import strategies as st
from lxml import etree

from portal.document.document import Block, BlockKind
from portal.document.inline import Run, parse_inline, to_plain_text, write_inline
from portal.drafting.docx.structure import (
    NOTE_MARK,
    assign_bookmark_names,
    list_docx_passages,
    map_source_chars,
)
from portal.drafting.docx.tracked_changes import apply_to_source
from tests.drafting.docx.word_letter import (
    LETTER,
    apply_imported_changes,
    export_letter,
    import_letter,
    list_displayed_lines,
)
from tests.drafting.strategies import SOURCES
from tests.support.drafting.word_editor import WordSimulator, qualify_name, read_part, repack_docx


def paragraphs(data):
    return list(WordSimulator(data).body.iter(qualify_name("p")))


def get_val_attribute(parent, *path):
    element = parent.find("/".join(qualify_name(tag) for tag in path))
    return None if element is None else element.get(qualify_name("val"))


def test_word_export_is_reproducible():
    assert export_letter() == export_letter()
    with zipfile.ZipFile(io.BytesIO(export_letter())) as archive:
        assert {entry.date_time for entry in archive.infolist()} == {(1980, 1, 1, 0, 0, 0)}
        assert archive.namelist()[0] == "[Content_Types].xml"


@pytest.mark.variation
def test_word_export_has_return_instructions_then_both_languages():
    word = WordSimulator(export_letter())
    texts = word.texts()
    english, japanese = (
        list_displayed_lines(apply_imported_changes(import_letter(export_letter()), code), code)
        for code in ("en", "ja")
    )
    assert texts == english + japanese
    assert "on revision 3" in word.live(next(word.body.iter(qualify_name("p"))))


def test_demands_use_separate_word_list_per_language():
    numbering = [
        (get_val_attribute(paragraph, "pPr", "pStyle"), get_val_attribute(paragraph, "pPr", "numPr", "numId"))
        for paragraph in paragraphs(export_letter())
        if paragraph.find(f"{qualify_name('pPr')}/{qualify_name('numPr')}") is not None
    ]
    assert numbering == [("ListNumber", "1")] * 2 + [("ListNumber", "2")] * 2


def test_emphasis_and_footnotes_use_native_word_markup():
    english = next(
        element for element in paragraphs(export_letter()) if "three clips" in "".join(element.itertext())
    )
    (run,) = [
        element
        for element in english.iter(qualify_name("r"))
        if element.find(f"{qualify_name('rPr')}/{qualify_name('i')}") is not None
    ]
    assert "".join(run.itertext()) == "each of them"
    notes = etree.fromstring(read_part(export_letter(), "word/footnotes.xml"))
    assert ["".join(element.itertext()).strip() for element in notes][2:] == [
        "As far as the Members know.",
        "会員の知る限りです。",
    ]


def test_every_run_has_language_tag_and_japanese_runs_set_fonts():
    for paragraph in paragraphs(export_letter()):
        for run in paragraph.findall(qualify_name("r")):
            if run.find(qualify_name("t")) is None:
                continue
            language = run.find(f"{qualify_name('rPr')}/{qualify_name('lang')}").get(qualify_name("val"))
            fonts = run.find(f"{qualify_name('rPr')}/{qualify_name('rFonts')}")
            assert (language, fonts is not None) in {("en-GB", False), ("ja-JP", True)}


def test_each_passage_has_unique_named_bookmark():
    names = [
        bookmark.get(qualify_name("name"))
        for bookmark in WordSimulator(export_letter()).body.iter(qualify_name("bookmarkStart"))
    ]
    assert len(set(names)) == len(names) == len(list_docx_passages(LETTER, 3))
    assert {"en_demands_d1", "ja_demands_d1", "ja_facts", "en_subject"} <= set(names)


def test_bookmark_names_are_unique_and_within_word_length_limit():
    section = LETTER.sections["en"][0]
    sections = tuple(replace(section, id="a-very-long-name-of-a-section-indeed-" + x) for x in "ab")
    document = replace(LETTER, languages=("en",), sections={"en": sections})
    names = list(assign_bookmark_names(list_docx_passages(document, 1)).values())
    assert len(set(names)) == len(names)
    assert all(len(name) <= 40 and name.replace("_", "").isalnum() for name in names)


@pytest.mark.variation
def test_word_export_identifies_revision_and_enables_track_changes():
    properties = read_part(export_letter(), "docProps/custom.xml").decode()
    assert LETTER.digest in properties
    assert "trackRevisions" in read_part(export_letter(), "word/settings.xml").decode()
    for number, label in ((1, "Revision 3"), (2, "第3版")):
        header = read_part(export_letter(), f"word/header{number}.xml").decode()
        assert label in header
        assert "NUMPAGES" in header


RUN_TEXT = st.text(st.sampled_from("ab \\*^[]。会"), min_size=1, max_size=8)
RUNS = st.builds(Run, RUN_TEXT, italic=st.booleans()) | RUN_TEXT.map(lambda text: Run("", note=(Run(text),)))


@given(SOURCES)
def test_every_character_maps_to_its_source_offsets(source):
    chars = map_source_chars(source)
    plain_text = "".join(NOTE_MARK if run.note else run.text for run in parse_inline(source))
    assert "".join(char.text for char in chars) == plain_text
    end = 0
    for char in chars:
        assert end <= char.start < char.end
        end = char.end
        span = source[char.start : char.end]
        assert span in {char.text, f"\\{char.text}"} or (span.startswith("^[") and span.endswith("]"))
        for inner in char.note or ():
            assert source[inner.start : inner.end] in {inner.text, f"\\{inner.text}"}


def make_letter_with(source):
    block = Block("d1", BlockKind.demand, source, number=1, deadline=date(2026, 12, 18))
    section = replace(LETTER.sections["en"][0], blocks=(block,))
    return replace(LETTER, languages=("en",), subject={"en": "Request"}, sections={"en": (section,)})


@pytest.mark.variation
@given(st.lists(RUNS, min_size=1, max_size=6))
def test_unedited_export_of_any_paragraph_imports_without_changes(runs):
    source = write_inline(runs).strip()
    if not to_plain_text(source).strip():
        return
    document = make_letter_with(source)
    result = import_letter(export_letter(document), document)
    assert (result.changes, result.unplaced) == ((), ())


@pytest.mark.parametrize("note", [" See Annex A.", "See Annex A. ", "\u3000別紙参照 ", " "])
def test_spaces_around_a_footnote_are_not_imported_as_changes(note):
    document = make_letter_with(f"Stop copying.^[{note}]")
    assert import_letter(export_letter(document), document).changes == ()


def test_edit_in_a_footnote_with_spaces_around_it_changes_only_the_edited_text():
    source = "Stop copying.^[ See Annex A. ]"
    document = make_letter_with(source)
    file = export_letter(document)
    notes = read_part(file, "word/footnotes.xml").decode().replace("Annex A", "Annex B")
    (imported,) = import_letter(repack_docx(file, {"word/footnotes.xml": notes}), document).changes
    assert apply_to_source(source, imported.change) == "Stop copying.^[ See Annex B. ]"
