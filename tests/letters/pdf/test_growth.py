"""Rendering cost is linear in the schedule's length, and caches do not affect the output."""

import cProfile
import pstats
import tracemalloc

import pytest

from portal.letters.pdf.letter import render_letter_pdf
from portal.lib.pdf.text.font_fallback import _load_font_family
from tests.bench.letters import example
from tests.support.pdf.examples import make_sample_letter

pytestmark = pytest.mark.integration


def test_function_calls_per_schedule_row_are_bounded():
    def count_calls(count):
        profile = cProfile.Profile()
        profile.runcall(render_letter_pdf, *example(count))
        return pstats.Stats(profile).total_calls

    render_letter_pdf(*example(36))  # load the fonts
    small, medium, large = map(count_calls, (400, 1_200, 4_000))
    per_row_small, per_row_large = (medium - small) / 800, (large - medium) / 2_800
    assert per_row_large < 1.2 * per_row_small
    assert per_row_large < 150


def test_each_schedule_row_needs_under_1000_bytes_of_memory():
    def peak_memory(count):
        letter = example(count)
        tracemalloc.start()
        try:
            render_letter_pdf(*letter)
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    render_letter_pdf(*example(36))
    small, large = map(peak_memory, (400, 2_400))
    assert (large - small) / 2_000 < 1_000  # bytes


def test_letter_bytes_do_not_depend_on_previously_rendered_letters():
    """The other letter has the same words in other positions, sizes and languages, and so other glyph codes."""
    _load_font_family.cache_clear()  # also drops everything that the families cache
    first = render_letter_pdf(*make_sample_letter())
    _load_font_family.cache_clear()
    record, schedule = make_sample_letter(languages=("ja", "en"), each=1)
    render_letter_pdf({**record, "paper": "letter"}, schedule)
    assert render_letter_pdf(*make_sample_letter()) == first
