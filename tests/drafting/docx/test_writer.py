"""The Word file of a revision: what it says, and that it is the same each time."""

import io
import zipfile
from datetime import date

from hypothesis import given
from hypothesis import strategies as st
from lxml import etree

from portal.drafting.docx.structure import (
    NOTE_MARK,
    assign_bookmark_names,
    list_docx_passages,
    map_source_chars,
)
from portal.drafting.text import markup
from portal.drafting.text.document import Block, BlockKind
from portal.drafting.text.inline import parse_inline
from portal.drafting.text.markup import Span, SpanKind
from tests.drafting.docx.word_editor import WordSimulator, qualify_name, read_part
from tests.drafting.docx.word_letter import (
    LETTER,
    apply_imported_changes,
    export_letter,
    import_letter,
    list_displayed_lines,
    replace,
)
from tests.drafting.strategies import SOURCES


def paragraphs(data):
    return list(WordSimulator(data).body.iter(qualify_name("p")))


def val(parent, *path):
    found = parent.find("/".join(qualify_name(one) for one in path))
    return None if found is None else found.get(qualify_name("val"))


def test_the_same_revision_gives_the_same_bytes():
    assert export_letter() == export_letter()
    with zipfile.ZipFile(io.BytesIO(export_letter())) as archive:
        assert {one.date_time for one in archive.infolist()} == {(1980, 1, 1, 0, 0, 0)}
        assert archive.namelist()[0] == "[Content_Types].xml"


def test_it_has_both_languages_one_after_the_other_and_says_first_how_it_comes_back():
    word = WordSimulator(export_letter())
    texts = word.texts()
    english, japanese = (
        list_displayed_lines(apply_imported_changes(import_letter(export_letter()), code), code)
        for code in ("en", "ja")
    )
    assert texts == english + japanese
    assert "open revision 3" in word.live(next(word.body.iter(qualify_name("p"))))


def test_the_demands_of_each_language_are_numbered_by_word():
    found = [
        (val(one, "pPr", "pStyle"), val(one, "pPr", "numPr", "numId"))
        for one in paragraphs(export_letter())
        if one.find(f"{qualify_name('pPr')}/{qualify_name('numPr')}") is not None
    ]
    assert found == [("ListNumber", "1")] * 2 + [("ListNumber", "2")] * 2


def test_emphasis_and_footnotes_are_words_own():
    english = next(one for one in paragraphs(export_letter()) if "three clips" in "".join(one.itertext()))
    (run,) = [
        one
        for one in english.iter(qualify_name("r"))
        if one.find(f"{qualify_name('rPr')}/{qualify_name('i')}") is not None
    ]
    assert "".join(run.itertext()) == "each of them"
    notes = etree.fromstring(read_part(export_letter(), "word/footnotes.xml"))
    assert ["".join(one.itertext()).strip() for one in notes][2:] == [
        "As far as the Members know.",
        "会員の知る限りです。",
    ]


def test_every_run_has_its_language_and_japanese_its_fonts():
    for paragraph in paragraphs(export_letter()):
        for run in paragraph.findall(qualify_name("r")):
            if run.find(qualify_name("t")) is None:
                continue
            language = run.find(f"{qualify_name('rPr')}/{qualify_name('lang')}").get(qualify_name("val"))
            fonts = run.find(f"{qualify_name('rPr')}/{qualify_name('rFonts')}")
            assert (language, fonts is not None) in {("en-GB", False), ("ja-JP", True)}


def test_each_passage_is_in_a_bookmark_that_names_it():
    names = [
        one.get(qualify_name("name"))
        for one in WordSimulator(export_letter()).body.iter(qualify_name("bookmarkStart"))
    ]
    assert len(set(names)) == len(names) == len(list_docx_passages(LETTER, 3))
    assert {"en_demands_d1", "ja_demands_d1", "ja_facts", "en_subject"} <= set(names)


def test_a_bookmark_is_never_longer_than_word_takes():
    section = LETTER.sections["en"][0]
    twins = tuple(replace(section, id="a-very-long-name-of-a-section-indeed-" + x) for x in "ab")
    document = replace(LETTER, languages=("en",), sections={"en": twins})
    names = list(assign_bookmark_names(list_docx_passages(document, 1)).values())
    assert len(set(names)) == len(names)
    assert all(len(one) <= 40 and one.replace("_", "").isalnum() for one in names)


def test_it_says_of_which_revision_it_is_and_tracks_changes():
    about = read_part(export_letter(), "docProps/custom.xml").decode()
    assert LETTER.digest in about
    assert "trackRevisions" in read_part(export_letter(), "word/settings.xml").decode()
    for number, words in ((1, "Revision 3"), (2, "第3版")):
        header = read_part(export_letter(), f"word/header{number}.xml").decode()
        assert words in header
        assert "NUMPAGES" in header


SPAN = st.one_of(
    st.builds(
        Span, st.just(SpanKind.words), st.text(st.sampled_from("ab \\*^[]。会"), min_size=1, max_size=8)
    ),
    st.builds(
        Span,
        st.sampled_from([SpanKind.emphasis, SpanKind.note]),
        st.text(st.sampled_from("ab\\*^[]。会"), min_size=1, max_size=8),
    ),
)


@given(SOURCES)
def test_every_character_knows_where_it_stands_in_the_source(source):
    chars = map_source_chars(source)
    read = "".join(NOTE_MARK if run.note else run.text for run in parse_inline(source))
    assert "".join(one.text for one in chars) == read
    end = 0
    for one in chars:
        assert end <= one.start < one.end
        end = one.end
        taken = source[one.start : one.end]
        assert taken in {one.text, f"\\{one.text}"} or (taken.startswith("^[") and taken.endswith("]"))
        for inner in one.note or ():
            assert source[inner.start : inner.end] in {inner.text, f"\\{inner.text}"}


@given(st.lists(SPAN, min_size=1, max_size=6))
def test_whatever_a_paragraph_holds_goes_out_and_comes_back(spans):
    source = markup.spans_to_source(tuple(spans)).strip()
    if not markup.strip_markup(source).strip():
        return
    block = Block("d1", BlockKind.demand, source, 1, date(2026, 12, 18))
    section = replace(LETTER.sections["en"][0], blocks=(block,))
    document = replace(LETTER, languages=("en",), subject={"en": "Request"}, sections={"en": (section,)})
    reading = import_letter(export_letter(document), document)
    assert (reading.changes, reading.unplaced) == ((), ())
