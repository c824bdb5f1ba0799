"""Charts of time: the steps are where the acts are, the names beside the lines cover nothing."""

from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.lib.charts.bars import DESKTOP_WIDTH, PHONE_WIDTH
from portal.lib.charts.shapes import ChartLabels, areas_overlap, get_label_bounds
from portal.lib.charts.svg import render_svg
from portal.lib.charts.timelines import (
    ApprovalCaptions,
    ApprovalHistory,
    StageMarker,
    TimelineEvent,
    draw_approvals_over_time,
    draw_stages,
    draw_timeline,
)
from tests.lib.pdf.images import assert_valid_chart, find_shapes, get_label_texts

OPENED = datetime(2026, 11, 1, 9, tzinfo=ZoneInfo("Asia/Tokyo"))
SAID = ChartLabels("approvals", "Approvals <over> time", "7 of 12 & counting")
WORDS = ApprovalCaptions("7 approvals", "quorum 8", "deadline Nov 15", lambda at: f"{at:%b} {at.day}")
BOTH = pytest.mark.parametrize("width", [PHONE_WIDTH, DESKTOP_WIDTH, 640.0])


def chart(acts, *, width=DESKTOP_WIDTH, words=WORDS, **changes):
    given_ = {
        "acts": acts, "opened": OPENED, "deadline": OPENED + timedelta(days=14), "until": OPENED + timedelta(days=9),
        "needed": 8, "roll": 12,
    }  # fmt: skip
    return draw_approvals_over_time(
        ApprovalHistory(**(given_ | changes)), said=SAID, words=words, width=width
    )


def days(*found):
    return [(OPENED + timedelta(days=day), count) for day, count in found]


@BOTH
def test_direct_labels_and_dates(width):
    picture = assert_valid_chart(chart(days((1, 1), (3, 2), (7, 7)), width=width))
    assert {"7 approvals", "quorum 8", "deadline Nov 15", "0", "12"} <= set(get_label_texts(picture))
    assert sum(text.startswith("Nov ") for text in get_label_texts(picture)) >= 3
    (end,) = find_shapes(picture, "point")
    (line,) = find_shapes(picture, "series")
    assert line.parts[0][-1] == (end.x, end.y)


@BOTH
def test_the_steps_are_where_the_acts_are(width):
    picture = chart(days((7, 6), (14, 12)), width=width, until=OPENED + timedelta(days=14))
    (line,) = find_shapes(picture, "series")
    (start, *_, end) = line.parts[0]
    (deadline,) = find_shapes(picture, "deadline")
    grid = {
        shape.text: shape.y - 4.5
        for shape in picture.shapes
        if shape.look == "label" and shape.anchor == "end"
    }
    assert end == (deadline.parts[0][0][0], grid["12"])
    middle = start[0] + (end[0] - start[0]) / 2
    assert (middle, grid["6"]) in line.parts[0]
    assert (middle, grid["0"]) in line.parts[0]  # level until then
    assert find_shapes(picture, "quorum")[0].parts[0][0][1] == pytest.approx(
        grid["9"] + (grid["6"] - grid["9"]) / 3
    )


@BOTH
def test_names_do_not_lie_on_the_line_where_there_is_another_place(width):
    picture = chart(days(*((day, day + 1) for day in range(8))), width=width)
    (line,) = find_shapes(picture, "series")
    for look in ("label-series", "label-quorum"):
        (label,) = find_shapes(picture, look)
        for a, b in zip(line.parts[0], line.parts[0][1:], strict=False):
            area = (min(a[0], b[0]), min(a[1], b[1]), max(a[0], b[0]) + 0.1, max(a[1], b[1]) + 0.1)
            assert not areas_overlap(get_label_bounds(label), area), (look, a, b)


def test_no_quorum_line_where_the_rule_is_no_count():
    picture = assert_valid_chart(chart([], needed=None))
    assert find_shapes(picture, "quorum") == find_shapes(picture, "label-quorum") == []


ACTS = st.lists(st.tuples(st.integers(-5, 30), st.integers(0, 500)), max_size=60)


@given(
    ACTS,
    st.integers(0, 500),
    st.integers(0, 30),
    st.sampled_from([PHONE_WIDTH, DESKTOP_WIDTH, 640.0]),
    st.booleans(),
)
def test_any_vote_stays_in_the_picture(acts, roll, until, width, counted):
    assert_valid_chart(
        chart(
            days(*sorted(acts)), roll=roll, until=OPENED + timedelta(days=until), width=width,
            needed=roll * 2 // 3 if counted else None,
        ),
        may_meet={"label-series", "label-quorum", "label-deadline"},
    )  # fmt: skip


def test_a_vote_of_an_hour_and_one_of_ten_years():
    for long in (timedelta(hours=1), timedelta(days=3_650)):
        picture = assert_valid_chart(
            chart([], deadline=OPENED + long, until=OPENED + long), may_meet={"label-deadline"}
        )
        assert len(get_label_texts(picture)) > 5


def test_midnights_are_those_of_the_association():
    """Opened at 23:00 in Tokyo, the first midnight comes an hour later, not ten."""
    late = datetime(2026, 11, 1, 23, tzinfo=ZoneInfo("Asia/Tokyo"))
    picture = chart([], opened=late, deadline=late + timedelta(days=2), until=late)
    utc = chart([], opened=late.astimezone(UTC), deadline=late + timedelta(days=2), until=late)
    ticks = [shape for shape in find_shapes(picture, "axis") if shape.parts[0][0][0] == shape.parts[0][1][0]]
    others = [shape for shape in find_shapes(utc, "axis") if shape.parts[0][0][0] == shape.parts[0][1][0]]
    assert ticks[0].parts[0][0][0] < others[0].parts[0][0][0]


def test_five_hundred_members_are_few_bytes_and_the_last_count_is_true():
    acts = [(OPENED + timedelta(minutes=30 * n), n + 1) for n in range(500)]
    picture = assert_valid_chart(chart(acts, roll=500, needed=334, until=OPENED + timedelta(days=14)))
    (line,) = find_shapes(picture, "series")
    top = next(shape.y for shape in picture.shapes if shape.look == "label" and shape.text == "600") - 4.5
    bottom = next(shape.y for shape in picture.shapes if shape.look == "label" and shape.text == "0") - 4.5
    assert line.parts[0][-1][1] == pytest.approx(bottom + (top - bottom) * 500 / 600)
    assert len(line.parts[0]) > 300  # it climbs, and does not jump
    assert len(render_svg(picture)) < 30_000


# --- ladder, timeline -------------------------------------------------------------------------------

RUNGS = [
    StageMarker("quiet outreach", "Nov 1, 2026"), StageMarker("coalition letter", "Nov 8, 2026", here=True), StageMarker("regulator", ""),
    StageMarker("litigation", ""), StageMarker("licensing or settlement", ""),
]  # fmt: skip


@BOTH
def test_the_ladder_tells_reached_present_and_ahead_apart_without_colour(width):
    picture = assert_valid_chart(draw_stages(RUNGS, said=SAID, width=width))
    assert len(find_shapes(picture, "point")) == 2
    assert len(find_shapes(picture, "ring")) == 1
    assert len(find_shapes(picture, "empty")) == 3
    assert " ".join(get_label_texts(picture, "value")) == "coalition letter"
    assert {"Nov 1, 2026", "Nov 8, 2026"} <= set(get_label_texts(picture))


@given(
    st.lists(
        st.builds(StageMarker, st.text("abc 水面下の", max_size=60), st.sampled_from(["", "2026年11月24日"])),
        max_size=7,
    ),
    st.sampled_from([PHONE_WIDTH, DESKTOP_WIDTH]),
)
def test_any_ladder(rungs, width):
    assert_valid_chart(draw_stages(rungs, said=SAID, width=width))


@given(
    st.lists(st.tuples(st.integers(0, 1_000), st.text("abc 版を公開しました", max_size=120)), max_size=30),
    st.sampled_from([PHONE_WIDTH, DESKTOP_WIDTH]),
)
def test_any_timeline(found, width):
    events = [
        TimelineEvent(OPENED + timedelta(days=day), "Nov 24, 2026", text) for day, text in sorted(found)
    ]
    picture = assert_valid_chart(draw_timeline(events, said=SAID, width=width))
    assert len(find_shapes(picture, "point")) == len(events)
    tops = [dot.y for dot in find_shapes(picture, "point")]
    assert tops == sorted(tops)
