"""Charts of counts: in proportion, within their frame, escaped, with any number of things and any label."""

import itertools

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from portal.lib.charts.bars import (
    DESKTOP_WIDTH,
    PHONE_WIDTH,
    QuorumMeter,
    StackedBar,
    bin_by_year,
    draw_meters,
    draw_stacked_bars,
    draw_year_histograms,
    format_year_range,
    get_year_bins,
)
from portal.lib.charts.shapes import (
    ChartLabels,
    estimate_text_width,
    get_axis_ticks,
    truncate_to_width,
    wrap_label,
)
from tests.lib.pdf.images import assert_valid_chart, find_shapes, get_label_texts, parse_chart_svg

SAID = ChartLabels("approvals", "Approvals <over> time", "7 of 12 & counting")
NAMES = ("approve", "other answers", "no answer yet", "not taking part")
KEY = {"have": "now", "possible": "if all approve", "need": "needed"}
LABELS = st.text(st.sampled_from("abcWi 「」、。アニメ制作<&>\"'é"), max_size=90)
WIDTHS = st.sampled_from([PHONE_WIDTH, DESKTOP_WIDTH, 640.0])
BOTH = pytest.mark.parametrize("width", [PHONE_WIDTH, DESKTOP_WIDTH, 640.0])


# --- text -------------------------------------------------------------------------------------------


@given(LABELS, st.floats(40, 400), st.integers(1, 4))
def test_wrapped_text_is_never_wider_nor_longer_than_asked(text, width, most):
    lines = wrap_label(text, width, most)
    assert 1 <= len(lines) <= most
    assert all(estimate_text_width(line) <= width for line in lines)


@given(LABELS)
def test_nothing_is_lost_where_there_is_room(text):
    assert "".join(wrap_label(text, 10_000, 2)) == text.rstrip()
    assert truncate_to_width(text, 10_000) == text


def test_a_cut_is_shown():
    assert wrap_label("it is long and says so much", 60, 2)[-1].count(" ")
    assert truncate_to_width("Fédération des studios", 60).endswith("…")
    assert wrap_label("アニメーション制作会社の会員すべて", 60, 2)[-1].endswith("…")


def test_japanese_is_broken_between_characters_but_not_before_what_clings():
    lines = wrap_label("承認、留保、棄権。", 13 * 3, 9)
    assert all(line[0] not in "、。" for line in lines)


@given(st.integers(0, 20_000))
def test_steps_of_an_axis(top):
    steps = get_axis_ticks(top)
    assert steps[0] == 0
    assert steps[-1] >= max(top, 1)
    assert len(steps) <= 5
    assert len({b - a for a, b in itertools.pairwise(steps)}) == 1


# --- meters -----------------------------------------------------------------------------------------


@BOTH
def test_a_meter_has_its_parts_in_proportion(width):
    picture = assert_valid_chart(
        draw_meters([QuorumMeter("two thirds", 3, 6, 9, "3 of 6")], said=SAID, **KEY, width=width)
    )
    (have,) = find_shapes(picture, "fill-have")[1:]  # the first is the key's
    (track,) = find_shapes(picture, "track")
    need = find_shapes(picture, "need")[-1].parts[0][0][0]
    assert have.width == pytest.approx(track.width / 3)
    assert need == pytest.approx(track.x + track.width * 2 / 3)
    assert "3 of 6" in get_label_texts(picture)


METERS = st.builds(
    QuorumMeter,
    LABELS,
    st.integers(0, 500),
    st.integers(0, 500),
    st.integers(0, 500),
    st.just("12 of 500"),
    st.integers(0, 3),
)


@given(st.lists(METERS, max_size=12), WIDTHS)
def test_any_meters(given_, width):
    picture = assert_valid_chart(draw_meters(given_, said=SAID, **KEY, width=width))
    assert len(find_shapes(picture, "track")) == len(given_)


# --- stacks -----------------------------------------------------------------------------------------


@BOTH
def test_a_stack_says_its_numbers_and_looks_different_without_colour(width):
    picture = assert_valid_chart(
        draw_stacked_bars(
            [StackedBar("動画 & <film>", (40, 20, 30, 10)), StackedBar("games", (0, 0, 5, 0))],
            said=SAID,
            names=NAMES,
            width=width,
        )
    )
    bars = [find_shapes(picture, f"fill-{look}")[1] for look in ("have", "other", "open", "out")]
    assert [round(bar.width / bars[3].width, 3) for bar in bars] == [4, 2, 3, 1]
    assert list(get_label_texts(picture, "on", "value"))[:5] == ["40", "20", "30", "10", "100"]
    assert len(find_shapes(picture, "hatch")) == 2  # the key and the bar
    assert len(find_shapes(picture, "hatch-fine")) == 2
    assert set(NAMES) <= set(get_label_texts(picture))
    assert "動画 & <film>" in parse_chart_svg(picture).xpath("string()")


STACKS = st.builds(StackedBar, LABELS, st.tuples(*[st.integers(0, 500)] * 4))


@given(st.lists(STACKS, max_size=20), WIDTHS)
def test_any_stacks(given_, width):
    assert_valid_chart(draw_stacked_bars(given_, said=SAID, names=NAMES, width=width))


def test_nothing_at_all():
    for picture in (
        draw_meters([], said=SAID, **KEY, width=DESKTOP_WIDTH),
        draw_stacked_bars([], said=SAID, names=NAMES, width=DESKTOP_WIDTH),
        draw_year_histograms({}, said=SAID, unknown="not known", width=DESKTOP_WIDTH),
    ):
        assert_valid_chart(picture)
        assert picture.shapes == ()


# --- years ------------------------------------------------------------------------------------------


@given(st.lists(st.integers(1400, 2100), min_size=1))
def test_spans_cover_every_year_once_and_are_few(found):
    bins = get_year_bins(found)
    assert len(bins) <= 16
    assert {last - first for first, last in bins} == {bins[0][1] - bins[0][0]}
    for year in found:
        assert sum(first <= year <= last for first, last in bins) == 1


def test_spans_are_as_short_as_can_be():
    assert get_year_bins([2014, 2016]) == ((2014, 2014), (2015, 2015), (2016, 2016))
    assert get_year_bins([1990, 2020])[0] == (1990, 1991)
    assert [format_year_range(span) for span in (*get_year_bins([2014]), (2010, 2014))] == [
        "2014",
        "2010–2014",
    ]


COUNTS = st.dictionaries(
    LABELS,
    st.dictionaries(st.one_of(st.none(), st.integers(1400, 2100)), st.integers(0, 100_000), max_size=20),
    max_size=16,
)


@given(COUNTS)
def test_the_table_counts_what_was_given(counts):
    bins, rows = bin_by_year(counts)
    for label, found in counts.items():
        row, other = rows[label]
        assert len(row) == len(bins)
        assert sum(row) + other == sum(found.values())
        assert other == found.get(None, 0)


@given(COUNTS, WIDTHS)
@example({"": {None: 1, 1400: 10, 1850: 1}}, 280.0)  # a number wider than the narrow first column
def test_any_works(counts, width):
    assert_valid_chart(
        draw_year_histograms(counts, said=SAID, unknown="year not known", width=width), may_meet={"value"}
    )


@BOTH
def test_the_picture_equals_the_table(width):
    counts = {"Film": {2001: 4, 2002: 8, None: 2}, "Game": {2002: 1}}
    picture = assert_valid_chart(draw_year_histograms(counts, said=SAID, unknown="not known", width=width))
    bars = find_shapes(picture, "fill-have")
    assert get_label_texts(picture, "value") == ["4", "8", "2", "1"]
    assert [bar.height for bar in bars] == [18, 36, 9, 4.5]
    assert "Film 14" in get_label_texts(picture)


@BOTH
def test_a_column_of_several_years_is_labelled_with_all_of_them(width):
    counts = {"Film": {1990: 1, 2021: 1}}
    labels = get_label_texts(
        assert_valid_chart(draw_year_histograms(counts, said=SAID, unknown="not known", width=width)), "label"
    )
    assert labels[1] == "1990–1991"
    assert all("–" in one for one in labels[1:])
