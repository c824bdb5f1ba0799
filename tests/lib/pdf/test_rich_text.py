"""A paragraph of several styles is broken as one text, and its notes stand where their marks do."""

import io
from itertools import pairwise

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from pyhanko.pdf_utils.reader import PdfFileReader

from portal.lib.pdf.canvas import PdfCanvas, serif
from portal.lib.pdf.pagination import Frame, Text, draw, paginate
from portal.lib.pdf.rich_text import Piece, Styled, emphasis, superior
from portal.lib.pdf.text.line_breaks import NO_END, NO_START
from tests.lib.pdf.poppler import checked, pages_of, squeezed, text_of
from tests.lib.pdf.test_metadata import ABOUT, each

FRAME = Frame(left=70, right=520, bottom=100, top=700, first_top=650)
JAPANESE = st.text(st.sampled_from("あいうえお漢字仮名交文ーっ々、。「」（）"), min_size=1, max_size=150)


def note(words, number=1, size=8.5):
    return Text(words, serif("en"), size, 12, tag="Note", label=superior(number), indent=11, after=2)


def styled(*pieces, language="ja", **options):
    text = "".join(piece.text for piece in pieces)
    return Styled(text, serif(language), 10.5, 17, pieces=pieces, **options)


def printed(blocks):
    sheet = PdfCanvas(ABOUT)
    draw(sheet, paginate(blocks, FRAME), FRAME, lambda *_: None)
    return sheet.finish()


@given(JAPANESE, st.lists(st.integers(0, 150), max_size=5), st.booleans())
def test_where_the_style_changes_no_line_ends_that_would_not_end_there_anyway(text, cuts, justify):
    places = [0, *sorted(min(cut, len(text)) for cut in cuts), len(text)]
    pieces = [
        Piece(text[start:end], (serif("ja"), emphasis("ja"))[n % 2])
        for n, (start, end) in enumerate(pairwise(places))
    ]
    plain = Text(text, serif("ja"), 10.5, 17, justify=justify)
    whole = styled(*pieces, justify=justify)
    assert whole.measure(210) == plain.measure(210)
    shown = [
        ["".join(glyph.text for run in line[0] for glyph in run.glyphs) for line in one._lines]
        for one in (whole, plain)
    ]
    assert shown[0] == shown[1]
    assert [line[1:] for line in whole._lines] == [line[1:] for line in plain._lines]


@given(st.integers(1, 60))
def test_a_mark_of_a_note_begins_no_line_and_parts_no_pair(before):
    block = styled(
        Piece("あ" * before, serif("ja")),
        Piece("¹", serif("en"), note("x")),
        Piece("」、" + "い" * 30, serif("ja")),
    )
    block.measure(210)
    lines = ["".join(glyph.text for run in line[0] for glyph in run.glyphs) for line in block._lines]
    for line in lines:
        assert line[0] not in NO_START | {"¹"}
        assert line[-1] not in NO_END


def test_a_line_in_two_styles_reads_on_in_the_right_order_whatever_its_direction():
    block = styled(Piece("שלום ", serif("en")), Piece("עולם", emphasis("en")), language="en")
    block.measure(300)
    assert "".join(glyph.text for run in block._lines[0][0] for glyph in run.glyphs) == "םלוע םולש"


@pytest.mark.integration
def test_emphasis_leans_in_latin_letters_and_is_dotted_in_japanese():
    runs = emphasis("ja").runs("Abc漢字")
    assert [run.face.name for run in runs] == ["SourceSerif4-Italic", "NotoSerifJP-Regular"]
    pdf = printed([styled(Piece("漢字、Abc", emphasis("ja")))])
    content = each(PdfFileReader(io.BytesIO(pdf)).root["/Pages"]["/Kids"])[0]["/Contents"].data
    assert content.count(b" l S") == 2  # none over the comma, none over Latin letters
    assert text_of(pdf).strip() == "漢字、Abc"


NOTES = st.lists(
    st.tuples(st.integers(0, 500), st.sampled_from([0, 5, 60, 900, 5000])), min_size=1, max_size=12
)


@settings(max_examples=25, deadline=None)
@given(NOTES)
def test_a_note_stands_below_its_mark_and_nothing_runs_over_anything(given):
    blocks = []
    for number, (text, length) in enumerate(given, 1):
        pieces = [Piece("a " * text + "b", serif("en"))]
        if length:
            pieces.append(Piece(superior(number), serif("en"), note("n " * length, number)))
        blocks.append(styled(*pieces, language="en", after=6))
    pages = paginate(blocks, FRAME)
    begun = {}
    seen = {}
    for number, page in enumerate(pages):
        low = FRAME.top + 1
        for one in page:
            assert one.top <= low + 0.05
            low = one.top - (one.end - one.start) * getattr(one.block, "leading", 12.0)
            assert low >= FRAME.bottom - 0.05
            assert one.start == seen.get(id(one.block), 0)
            seen[id(one.block)] = one.end
            begun.setdefault(id(one.block), number)
            if isinstance(one.block, Styled):
                for below in one.block.notes(one.start, one.end):
                    begun[id(below), "mark"] = number
    for block in blocks:
        assert seen[id(block)] == block.count
        for below in block.notes(0, block.count):
            assert seen[id(below)] == below.count
            # On the page of its mark, but for one that is longer than a page leaves room for.
            assert begun[id(below)] == begun[id(below), "mark"] or sum(length for _, length in given) >= 5000


@pytest.mark.integration
def test_the_tree_of_tags_has_the_reference_in_its_paragraph_and_names_each_note(tmp_path):
    blocks = [
        styled(Piece("Words", serif("en")), Piece(superior(n), serif("en"), note(f"Note {n}.", n)), Piece(" go on.", serif("en")), language="en")
        for n in (1, 2)
    ]  # fmt: skip
    pdf = printed(blocks)
    checked(pdf, tmp_path)
    tree = PdfFileReader(io.BytesIO(pdf)).root["/StructTreeRoot"]
    for paragraph in each(tree["/K"]["/K"]):
        kids = [kid["/S"] if hasattr(kid, "keys") else kid for kid in each(paragraph["/K"])]
        assert [kid for kid in kids if isinstance(kid, str)] == ["/Reference", "/Note"]
    names = each(tree["/IDTree"]["/Names"])
    assert [str(name) for name in names[::2]] == ["note-000001", "note-000002"]
    assert [one["/S"] for one in names[1::2]] == ["/Note", "/Note"]
    assert [one["/ID"] for one in names[1::2]] == names[::2]
    assert squeezed("Words¹ go on. Words² go on. ¹ Note 1. ² Note 2.") == squeezed(pages_of(pdf, "-raw")[0])
