"""Pagination places every slice once, in order and within the frame, without widows or orphans."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.lib.pdf.canvas import get_serif_family
from portal.lib.pdf.pagination import (
    BlockTooTallError,
    DrawingBlock,
    PageBreak,
    TextBlock,
    count_stretchable_glyphs,
    paginate_blocks,
)
from portal.lib.pdf.text.font_fallback import total_width
from tests.support.pdf.canvas import FRAME, Lines

BLOCKS = st.lists(
    st.builds(
        Lines,
        count=st.integers(1, 150),
        height=st.sampled_from([8.0, 10.0, 14.5]),
        before=st.sampled_from([0.0, 6.0, 20.0]),
        after=st.sampled_from([0.0, 5.0]),
        keep=st.booleans(),
    ),
    max_size=30,
)


@pytest.mark.variation
@given(BLOCKS)
def test_every_slice_is_placed_once_in_order_within_frame(blocks):
    pages = paginate_blocks(blocks, FRAME)
    placed = [item for page in pages for item in page]
    for block in blocks:
        cuts = [(item.start, item.end) for item in placed if item.block is block]
        assert [number for start, end in cuts for number in range(start, end)] == list(range(block.count))
    assert [id(item.block) for item in placed] == sorted(
        (id(item.block) for item in placed), key=[id(block) for block in blocks].index
    )
    for page in pages:
        tops = [item.top for item in page]
        assert tops == sorted(tops, reverse=True)
        for item in page:
            assert item.top - (item.end - item.start) * item.block.height >= FRAME.bottom - 0.1


@pytest.mark.variation
@given(BLOCKS)
def test_pagination_leaves_no_widows_or_orphans(blocks):
    for page in paginate_blocks(blocks, FRAME):
        for item in page:
            if item.start == 0 < item.block.count:
                assert item.end >= min(2, item.block.count)
            if item.end == item.block.count:
                assert item.end - item.start >= min(2, item.block.count)


def test_heading_moves_to_next_page_with_its_paragraph():
    fill, heading, body = Lines(53), Lines(1, keep=True), Lines(5)
    pages = paginate_blocks([fill, heading, body], FRAME)  # room for two lines: heading and one more
    assert [item.block for item in pages[0]] == [fill]
    assert [item.block for item in pages[1]] == [heading, body]


def test_redundant_page_breaks_create_no_empty_pages():
    first, second = Lines(1), Lines(1)
    pages = paginate_blocks([PageBreak(), first, PageBreak(), PageBreak(), second, PageBreak()], FRAME)
    assert [[placed.block for placed in page] for page in pages] == [[first], [second]]
    assert pages[0][0].top == FRAME.first_top
    assert pages[1][0].top == FRAME.top


def test_block_taller_than_page_raises_error():
    """Otherwise it would run off the page, and content would be lost unnoticed."""
    with pytest.raises(BlockTooTallError, match="does not fit on one page"):
        paginate_blocks([Lines(1), Lines(2, height=900.0)], FRAME)
    with pytest.raises(BlockTooTallError) as caught:
        paginate_blocks([DrawingBlock(900.0, lambda *_: None, text="Aoba")], FRAME)
    assert caught.value.text == "Aoba"


def test_justified_paragraph_avoids_very_short_last_line():
    block = TextBlock("あ" * 44 + "。", get_serif_family("ja"), 10.5, 17, justify=True)
    block.measure(43 * 10.5)
    assert len(block._lines) == 2
    last = sum(len(run.glyphs) for run in block._lines[-1][0])
    assert last >= 3


def test_line_stays_ragged_if_justifying_needs_wide_gaps():
    text = (
        "これは三十字ほど続いてから長い英単語に出会う行であり余りが大きい" + "W" * 16 + "という語です。" * 9
    )
    block = TextBlock(text, get_serif_family("ja"), 10.5, 17, justify=True)
    block.measure(43 * 10.5)
    assert block._lines[0][2] == 0  # The line is too short to justify.
    assert all(0 <= extra <= 90 for _, _, extra in block._lines)


def get_line_width(text, number):
    """Return the width of a line including justification, in thousandths of the font size."""
    runs, _offset, extra = text._lines[number]
    last = runs[-1].glyphs[-1].advance
    return total_width(runs) + extra * (count_stretchable_glyphs(runs) - (last >= 900))


@pytest.mark.parametrize("justify", [True, False])
def test_spacing_is_added_between_japanese_and_latin_within_margin(justify):
    source = "映像モデルReel2の学習に会員のABC作品が用いられたことを2026年に確認した。" * 6
    text = TextBlock(source, get_serif_family("ja"), 10.5, 17.5, justify=justify)
    count = len(text.measure(43 * 10.5))
    assert any(glyph.advance > 1000 for runs, _, _ in text._lines for run in runs for glyph in run.glyphs)
    for number in range(count):
        assert get_line_width(text, number) <= 43_000 + 1
    if justify:
        assert all(
            get_line_width(text, number) == pytest.approx(43_000, abs=12) for number in range(count - 1)
        )


def test_repeated_latin_word_is_spaced_only_next_to_japanese_letters():
    text = TextBlock("会員ABC作品、ABC、作品", get_serif_family("ja"), 10, 17)
    text.measure(400)
    gaps = [
        glyph.advance - natural.advance
        for run, natural_run in zip(
            text._lines[0][0], get_serif_family("ja").runs("会員ABC作品、ABC、作品"), strict=True
        )
        for glyph, natural in zip(run.glyphs, natural_run.glyphs, strict=True)
    ]
    assert [n for n, added in enumerate(gaps) if added] == [1, 4]  # 員|A and C|作
