"""A paragraph of several styles is broken as one text, and its notes stand where their marks do."""

import io
from itertools import pairwise

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from pyhanko.pdf_utils.reader import PdfFileReader

from portal.lib.pdf.canvas import PdfCanvas, get_serif_family
from portal.lib.pdf.pagination import PageFrame, TextBlock, draw_pages, paginate_blocks
from portal.lib.pdf.rich_text import RichTextBlock, TextSpan, get_emphasis_family, to_superscript
from portal.lib.pdf.text.line_breaks import NO_LINE_END, NO_LINE_START
from tests.lib.pdf.poppler import check_with_qpdf, extract_pdf_pages, extract_pdf_text, strip_whitespace
from tests.lib.pdf.test_metadata import ABOUT, each

FRAME = PageFrame(left=70, right=520, bottom=100, top=700, first_top=650)
JAPANESE = st.text(st.sampled_from("あいうえお漢字仮名交文ーっ々、。「」（）"), min_size=1, max_size=150)


def note(words, number=1, size=8.5):
    return TextBlock(
        words, get_serif_family("en"), size, 12, tag="Note", label=to_superscript(number), indent=11, after=2
    )


def styled(*pieces, language="ja", **options):
    text = "".join(piece.text for piece in pieces)
    return RichTextBlock(text, get_serif_family(language), 10.5, 17, pieces=pieces, **options)


def printed(blocks):
    sheet = PdfCanvas(ABOUT)
    draw_pages(sheet, paginate_blocks(blocks, FRAME), FRAME, lambda *_: None)
    return sheet.finish()


@given(JAPANESE, st.lists(st.integers(0, 150), max_size=5), st.booleans())
def test_where_the_style_changes_no_line_ends_that_would_not_end_there_anyway(text, cuts, justify):
    places = [0, *sorted(min(cut, len(text)) for cut in cuts), len(text)]
    pieces = [
        TextSpan(text[start:end], (get_serif_family("ja"), get_emphasis_family("ja"))[n % 2])
        for n, (start, end) in enumerate(pairwise(places))
    ]
    plain = TextBlock(text, get_serif_family("ja"), 10.5, 17, justify=justify)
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
        TextSpan("あ" * before, get_serif_family("ja")),
        TextSpan("¹", get_serif_family("en"), note("x")),
        TextSpan("」、" + "い" * 30, get_serif_family("ja")),
    )
    block.measure(210)
    lines = ["".join(glyph.text for run in line[0] for glyph in run.glyphs) for line in block._lines]
    for line in lines:
        assert line[0] not in NO_LINE_START | {"¹"}
        assert line[-1] not in NO_LINE_END


def test_a_line_in_two_styles_reads_on_in_the_right_order_whatever_its_direction():
    block = styled(
        TextSpan("שלום ", get_serif_family("en")), TextSpan("עולם", get_emphasis_family("en")), language="en"
    )
    block.measure(300)
    assert "".join(glyph.text for run in block._lines[0][0] for glyph in run.glyphs) == "םלוע םולש"


@pytest.mark.integration
def test_emphasis_leans_in_latin_letters_and_is_dotted_in_japanese():
    runs = get_emphasis_family("ja").runs("Abc漢字")
    assert [run.face.name for run in runs] == ["SourceSerif4-Italic", "NotoSerifJP-Regular"]
    pdf = printed([styled(TextSpan("漢字、Abc", get_emphasis_family("ja")))])
    content = each(PdfFileReader(io.BytesIO(pdf)).root["/Pages"]["/Kids"])[0]["/Contents"].data
    assert content.count(b" l S") == 2  # none over the comma, none over Latin letters
    assert extract_pdf_text(pdf).strip() == "漢字、Abc"


NOTES = st.lists(
    st.tuples(st.integers(0, 500), st.sampled_from([0, 5, 60, 900, 5000])), min_size=1, max_size=12
)


@settings(max_examples=25, deadline=None)
@given(NOTES)
def test_a_note_stands_below_its_mark_and_nothing_runs_over_anything(given):
    blocks = []
    for number, (text, length) in enumerate(given, 1):
        pieces = [TextSpan("a " * text + "b", get_serif_family("en"))]
        if length:
            pieces.append(
                TextSpan(to_superscript(number), get_serif_family("en"), note("n " * length, number))
            )
        blocks.append(styled(*pieces, language="en", after=6))
    pages = paginate_blocks(blocks, FRAME)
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
            if isinstance(one.block, RichTextBlock):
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
        styled(TextSpan("Words", get_serif_family("en")), TextSpan(to_superscript(n), get_serif_family("en"), note(f"Note {n}.", n)), TextSpan(" go on.", get_serif_family("en")), language="en")
        for n in (1, 2)
    ]  # fmt: skip
    pdf = printed(blocks)
    check_with_qpdf(pdf, tmp_path)
    tree = PdfFileReader(io.BytesIO(pdf)).root["/StructTreeRoot"]
    for paragraph in each(tree["/K"]["/K"]):
        kids = [kid["/S"] if hasattr(kid, "keys") else kid for kid in each(paragraph["/K"])]
        assert [kid for kid in kids if isinstance(kid, str)] == ["/Reference", "/Note"]
    names = each(tree["/IDTree"]["/Names"])
    assert [str(name) for name in names[::2]] == ["note-000001", "note-000002"]
    assert [one["/S"] for one in names[1::2]] == ["/Note", "/Note"]
    assert [one["/ID"] for one in names[1::2]] == names[::2]
    assert strip_whitespace("Words¹ go on. Words² go on. ¹ Note 1. ² Note 2.") == strip_whitespace(
        extract_pdf_pages(pdf, "-raw")[0]
    )
