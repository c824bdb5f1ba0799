"""Japanese paragraphs reach the right margin, whatever styles and scripts they mix."""

import pytest

from portal.letters.pdf.parts.text import TextLayout
from portal.lib.pdf.text.font_fallback import total_width
from portal.lib.pdf.text.line_breaks import NO_LINE_START

TEXT = "当団体（以下「甲」といいます。）は、**Example Motion Laboratories** の「Fable Video 2」（第30条の4）について、確認しました。"


@pytest.mark.parametrize("characters", [36, 40, 43])
def test_justified_lines_except_last_fill_the_width(characters):
    block = TextLayout("ja")._build(TEXT * 6)
    block.measure(characters * block.size)
    *full, last = (runs for runs, _, _ in block._lines)
    assert [total_width(runs) for runs in full] == [characters * 1000] * len(full)
    assert total_width(last) <= characters * 1000
    assert not {runs[0].glyphs[0].text for runs in (*full, last)} & NO_LINE_START


def test_line_ended_by_hard_break_is_not_stretched():
    block = TextLayout("ja").build_plain_paragraph("あ" * 40 + "\n" + "い。」")
    block.measure(43 * block.size)
    assert [total_width(runs) for runs, _, _ in block._lines] == [40_000, 2_820]


def test_a_loose_line_takes_the_next_word_by_narrowing_its_commas():
    block = TextLayout("ja")._build("あいうえ、" * 7 + "あいうさーーーー" + "し" * 20)
    block.measure(42 * block.size)
    runs, _, _ = block._lines[0]
    assert (runs[-1].glyphs[-1].text, total_width(runs)) == ("ー", 42_000)
