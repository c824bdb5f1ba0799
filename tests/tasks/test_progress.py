"""The completed fraction of a background task and the estimate of its remaining time."""

from datetime import timedelta
from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.tasks.progress import (
    MAX_ESTIMATE,
    MIN_ELAPSED,
    MIN_FRACTION,
    completed_fraction,
    estimate_time_left,
    format_time_left,
)

SECOND = timedelta(seconds=1)


@pytest.mark.parametrize(
    ("weights", "step", "done", "total", "expected"),
    [
        ((1,), 0, 0, 100, "0"),
        ((1,), 0, 25, 100, "1/4"),
        ((1,), 0, 100, 100, "1"),
        ((1,), 1, 0, None, "1"),
        ((3, 1), 0, 50, 100, "3/8"),
        ((3, 1), 1, 0, None, "3/4"),
        ((3, 1), 1, 1, 2, "7/8"),
        ((3, 1), 1, 9, 2, "1"),  # over the total: capped at the whole step
        ((3, 1), 0, -5, 2, "0"),
        ((3, 1), 7, 0, None, "1"),
        ((3, 1), -1, 1, 2, "3/8"),
        ((), 0, 1, 2, "0"),
        ((1, 1), 0, 5, 0, "0"),  # a total of zero
    ],
)
def test_completed_fraction_weights_the_steps_and_clamps_the_counts(weights, step, done, total, expected):
    assert completed_fraction(weights, step, done, total) == Fraction(expected)


@pytest.mark.parametrize(
    ("done", "seconds", "expected"),
    [
        ("1/2", 30, 30),
        ("1/4", 10, 30),
        ("9/10", 90, 10),
        ("1", 10, 0),
        ("0", 100, None),
        ("1/100", 100, None),  # too little progress
        ("1/2", 1, None),  # too little elapsed time
        ("1/50", 3_600 * 24, None),  # the estimate is too long
    ],
)
def test_time_left_is_extrapolated_or_none_if_unreliable(done, seconds, expected):
    left = estimate_time_left(Fraction(done), seconds * SECOND)
    assert left == (None if expected is None else expected * SECOND)


@pytest.mark.parametrize(
    ("seconds", "english", "japanese"),
    [
        (0, "less than a minute", "1分未満"),
        (59, "less than a minute", "1分未満"),
        (60, "about 1 minute", "約1分"),
        (61, "about 2 minutes", "約2分"),
        (119, "about 2 minutes", "約2分"),
        (89 * 60, "about 89 minutes", "約89分"),
        (90 * 60, "about 2 hours", "約2時間"),
        (23 * 3600, "about 23 hours", "約23時間"),
    ],
)
def test_time_left_is_formatted_in_english_and_japanese(seconds, english, japanese):
    message = format_time_left(seconds * SECOND)
    assert message is not None
    assert (message.render("en"), message.render("ja")) == (english, japanese)


def test_unknown_time_left_is_formatted_as_none():
    assert format_time_left(None) is None


weights = st.lists(st.integers(1, 20), min_size=1, max_size=6)


@pytest.mark.variation
@given(weights, st.data())
def test_task_progress_never_decreases_and_stays_between_0_and_1(step_weights, data):
    fractions = []
    for step in range(len(step_weights)):
        total = data.draw(st.integers(1, 1000))
        counts = sorted(data.draw(st.lists(st.integers(0, total), min_size=1, max_size=5)))
        fractions += [completed_fraction(step_weights, step, done, total) for done in counts]
    assert fractions == sorted(fractions)
    assert fractions[0] >= 0
    assert fractions[-1] <= 1
    assert completed_fraction(step_weights, len(step_weights), 0, None) == 1


@pytest.mark.variation
@given(st.fractions(0, 1), st.timedeltas(timedelta(0), timedelta(days=3)))
def test_time_left_is_none_or_proportional_to_the_remaining_work(done, elapsed):
    left = estimate_time_left(done, elapsed)
    if left is None:
        assert (
            done < MIN_FRACTION or elapsed < MIN_ELAPSED or elapsed * float((1 - done) / done) > MAX_ESTIMATE
        )
    else:
        assert timedelta(0) <= left <= MAX_ESTIMATE
        assert abs(left * float(done) - elapsed * float(1 - done)) < timedelta(seconds=1)


@pytest.mark.variation
@given(
    st.fractions(MIN_FRACTION, 1),
    st.fractions(MIN_FRACTION, 1),
    st.timedeltas(MIN_ELAPSED, timedelta(minutes=20)),
)
def test_more_progress_in_the_same_time_never_gives_a_longer_estimate(fraction, other_fraction, elapsed):
    first, second = (
        estimate_time_left(min(fraction, other_fraction), elapsed),
        estimate_time_left(max(fraction, other_fraction), elapsed),
    )
    assert second is not None
    assert first is None or second <= first
