"""Line breaking of paragraphs with mixed styles, and placement of footnotes."""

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
from tests.support.pdf.canvas import METADATA, resolve_array
from tests.support.pdf.poppler import check_with_qpdf, extract_pdf_pages, extract_pdf_text, strip_whitespace

FRAME = PageFrame(left=70, right=520, bottom=100, top=700, first_top=650)
JAPANESE = st.text(st.sampled_from("あいうえお漢字仮名交文ーっ々、。「」（）"), min_size=1, max_size=150)


def note(words, number=1, size=8.5):
    return TextBlock(
        words, get_serif_family("en"), size, 12, tag="Note", label=to_superscript(number), indent=11, after=2
    )


def styled(*pieces, language="ja", **options):
    text = "".join(piece.text for piece in pieces)
    return RichTextBlock(text, get_serif_family(language), 10.5, 17, pieces=pieces, **options)


def render_pdf(blocks):
    canvas = PdfCanvas(METADATA)
    draw_pages(canvas, paginate_blocks(blocks, FRAME), FRAME, lambda *_: None)
    return canvas.finish()


@given(JAPANESE, st.lists(st.integers(0, 150), max_size=5), st.booleans())
def test_style_changes_do_not_affect_line_breaks(text, cuts, justify):
    offsets = [0, *sorted(min(cut, len(text)) for cut in cuts), len(text)]
    pieces = [
        TextSpan(text[start:end], (get_serif_family("ja"), get_emphasis_family("ja"))[n % 2])
        for n, (start, end) in enumerate(pairwise(offsets))
    ]
    plain = TextBlock(text, get_serif_family("ja"), 10.5, 17, justify=justify)
    mixed = styled(*pieces, justify=justify)
    assert mixed.measure(210) == plain.measure(210)
    lines = [
        ["".join(glyph.text for run in line[0] for glyph in run.glyphs) for line in block._lines]
        for block in (mixed, plain)
    ]
    assert lines[0] == lines[1]
    assert [line[1:] for line in mixed._lines] == [line[1:] for line in plain._lines]


@pytest.mark.variation
@given(st.integers(1, 60))
def test_footnote_mark_and_closing_bracket_never_start_a_line(before):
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


def test_right_to_left_line_with_two_styles_is_in_visual_order():
    block = styled(
        TextSpan("שלום ", get_serif_family("en")), TextSpan("עולם", get_emphasis_family("en")), language="en"
    )
    block.measure(300)
    assert "".join(glyph.text for run in block._lines[0][0] for glyph in run.glyphs) == "םלוע םולש"


@pytest.mark.integration
def test_emphasis_is_italic_in_latin_and_dotted_in_japanese():
    runs = get_emphasis_family("ja").runs("Abc漢字")
    assert [run.face.name for run in runs] == ["SourceSerif4-Italic", "NotoSerifJP-Regular"]
    pdf = render_pdf([styled(TextSpan("漢字、Abc", get_emphasis_family("ja")))])
    content = resolve_array(PdfFileReader(io.BytesIO(pdf)).root["/Pages"]["/Kids"])[0]["/Contents"].data
    assert content.count(b" l S") == 2  # none over the comma, none over Latin letters
    assert extract_pdf_text(pdf).strip() == "漢字、Abc"


NOTES = st.lists(
    st.tuples(st.integers(0, 500), st.sampled_from([0, 5, 60, 900, 5000])), min_size=1, max_size=12
)


@pytest.mark.integration
@settings(max_examples=25, deadline=None)
@given(NOTES)
def test_footnote_starts_on_page_of_its_mark_without_overlap(paragraphs):
    blocks = []
    for number, (text, length) in enumerate(paragraphs, 1):
        pieces = [TextSpan("a " * text + "b", get_serif_family("en"))]
        if length:
            pieces.append(
                TextSpan(to_superscript(number), get_serif_family("en"), note("n " * length, number))
            )
        blocks.append(styled(*pieces, language="en", after=6))
    pages = paginate_blocks(blocks, FRAME)
    first_page = {}
    placed_until = {}
    for number, page in enumerate(pages):
        low = FRAME.top + 1
        for item in page:
            assert item.top <= low + 0.05
            low = item.top - (item.end - item.start) * getattr(item.block, "leading", 12.0)
            assert low >= FRAME.bottom - 0.05
            assert item.start == placed_until.get(id(item.block), 0)
            placed_until[id(item.block)] = item.end
            first_page.setdefault(id(item.block), number)
            if isinstance(item.block, RichTextBlock):
                for footnote in item.block.notes(item.start, item.end):
                    first_page[id(footnote), "mark"] = number
    for block in blocks:
        assert placed_until[id(block)] == block.count
        for footnote in block.notes(0, block.count):
            assert placed_until[id(footnote)] == footnote.count
            # A note starts on the page of its mark, unless the notes are too long for one page.
            assert (
                first_page[id(footnote)] == first_page[id(footnote), "mark"]
                or sum(length for _, length in paragraphs) >= 5000
            )


@pytest.mark.integration
def test_structure_tree_nests_footnote_in_paragraph_with_unique_id(tmp_path):
    blocks = [
        styled(
            TextSpan("Words", get_serif_family("en")),
            TextSpan(to_superscript(n), get_serif_family("en"), note(f"Note {n}.", n)),
            TextSpan(" go on.", get_serif_family("en")),
            language="en",
        )
        for n in (1, 2)
    ]
    pdf = render_pdf(blocks)
    check_with_qpdf(pdf, tmp_path)
    tree = PdfFileReader(io.BytesIO(pdf)).root["/StructTreeRoot"]
    for paragraph in resolve_array(tree["/K"]["/K"]):
        kids = [kid["/S"] if hasattr(kid, "keys") else kid for kid in resolve_array(paragraph["/K"])]
        assert [kid for kid in kids if isinstance(kid, str)] == ["/Reference", "/Note"]
    names = resolve_array(tree["/IDTree"]["/Names"])
    assert [str(name) for name in names[::2]] == ["note-000001", "note-000002"]
    assert [element["/S"] for element in names[1::2]] == ["/Note", "/Note"]
    assert [element["/ID"] for element in names[1::2]] == names[::2]
    assert strip_whitespace("Words¹ go on. Words² go on. ¹ Note 1. ² Note 2.") == strip_whitespace(
        extract_pdf_pages(pdf, "-raw")[0]
    )
