"""How far, and how long still: the pure rule."""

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
        ((3, 1), 1, 9, 2, "1"),  # more than was thought: no more than all of this step
        ((3, 1), 0, -5, 2, "0"),
        ((3, 1), 7, 0, None, "1"),
        ((3, 1), -1, 1, 2, "3/8"),
        ((), 0, 1, 2, "0"),
        ((1, 1), 0, 5, 0, "0"),  # of nothing
    ],
)
def test_the_share_that_is_done(weights, step, done, total, expected):
    assert completed_fraction(weights, step, done, total) == Fraction(expected)


@pytest.mark.parametrize(
    ("done", "seconds", "expected"),
    [
        ("1/2", 30, 30),
        ("1/4", 10, 30),
        ("9/10", 90, 10),
        ("1", 10, 0),
        ("0", 100, None),
        ("1/100", 100, None),  # nobody can tell from so little
        ("1/2", 1, None),  # nor so soon
        ("1/50", 3_600 * 24, None),  # nor for so long
    ],
)
def test_the_time_that_is_left(done, seconds, expected):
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
def test_in_words(seconds, english, japanese):
    said = format_time_left(seconds * SECOND)
    assert said is not None
    assert (said.render("en"), said.render("ja")) == (english, japanese)


def test_what_is_not_known_is_not_said():
    assert format_time_left(None) is None


weights = st.lists(st.integers(1, 20), min_size=1, max_size=6)


@given(weights, st.data())
def test_the_share_only_grows(given_weights, data):
    """Whatever a step's counts: what comes later is never less, and it is between nothing and all."""
    places = []
    for step in range(len(given_weights)):
        total = data.draw(st.integers(1, 1000))
        counts = sorted(data.draw(st.lists(st.integers(0, total), min_size=1, max_size=5)))
        places += [completed_fraction(given_weights, step, done, total) for done in counts]
    assert places == sorted(places)
    assert places[0] >= 0
    assert places[-1] <= 1
    assert completed_fraction(given_weights, len(given_weights), 0, None) == 1


@given(st.fractions(0, 1), st.timedeltas(timedelta(0), timedelta(days=3)))
def test_the_time_left_is_none_or_in_proportion(done, elapsed):
    left = estimate_time_left(done, elapsed)
    if left is None:
        assert (
            done < MIN_FRACTION or elapsed < MIN_ELAPSED or elapsed * float((1 - done) / done) > MAX_ESTIMATE
        )
    else:
        assert timedelta(0) <= left <= MAX_ESTIMATE
        assert abs(left * float(done) - elapsed * float(1 - done)) < timedelta(seconds=1)


@given(
    st.fractions(MIN_FRACTION, 1),
    st.fractions(MIN_FRACTION, 1),
    st.timedeltas(MIN_ELAPSED, timedelta(minutes=20)),
)
def test_who_is_further_after_the_same_time_is_done_sooner(one, other, elapsed):
    first, second = estimate_time_left(min(one, other), elapsed), estimate_time_left(max(one, other), elapsed)
    assert second is not None
    assert first is None or second <= first
