"""Which answers count for a text that was corrected meanwhile: tables, and what holds for all of them."""

from datetime import UTC, datetime, timedelta
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.signoffs.amendment_rules import (
    AmendmentView,
    AnswerTerms,
    AnswerValidity,
    compute_approval_timeline,
    get_answer_validity,
    list_amendments_since,
)

AT = datetime(2026, 11, 21, 9, tzinfo=UTC)
WINDOW = timedelta(hours=48)


def chain(texts, gap=timedelta(hours=24)):
    """Corrections one behind the other: ``"ABC"`` is A, corrected to B, corrected to C."""
    return tuple(
        AmendmentView(f"a{n}", n, before, before, after, after, "a slip", AT + n * gap, AT + n * gap + WINDOW)
        for n, (before, after) in enumerate(pairwise(texts), start=1)
    )


LATE = AT + timedelta(days=30)
DURING = AT + timedelta(hours=25)


@pytest.mark.parametrize(
    ("texts", "signed", "corrections", "objected", "at", "expected"),
    [
        ("A", "A", False, (), DURING, AnswerValidity.counts),
        ("AB", "B", False, (), DURING, AnswerValidity.counts),
        ("AB", "A", False, (), LATE, AnswerValidity.stale),
        ("AB", "A", True, (), DURING, AnswerValidity.waits),
        ("AB", "A", True, (), LATE, AnswerValidity.counts),
        ("AB", "A", True, ("a1",), DURING, AnswerValidity.stale),
        ("AB", "A", True, ("a1",), LATE, AnswerValidity.stale),
        (
            "ABC",
            "B",
            True,
            ("a1",),
            LATE,
            AnswerValidity.counts,
        ),  # it objected, then signed what it objected to
        ("ABC", "A", True, ("a2",), LATE, AnswerValidity.stale),
        ("ABA", "A", False, (), DURING, AnswerValidity.counts),  # taken back: the text is the one it signed
        ("ABAC", "A", True, ("a1",), LATE, AnswerValidity.counts),
        ("ABAC", "B", True, ("a1",), LATE, AnswerValidity.counts),
        ("AB", "A", None, (), DURING, AnswerValidity.counts),  # a decline is not lost by a comma
    ],
)
def test_what_an_answer_is_worth_after_corrections(texts, signed, corrections, objected, at, expected):
    assert get_answer_validity(AnswerTerms(signed, corrections, objected), chain(texts), at) is expected


def test_the_time_to_object_ends_to_the_microsecond():
    (one,) = made = chain("AB")
    answer, tick = AnswerTerms("A", corrections=True), timedelta(microseconds=1)
    assert get_answer_validity(answer, made, one.object_until - tick) is AnswerValidity.waits
    assert get_answer_validity(answer, made, one.object_until) is AnswerValidity.counts


@given(st.text("ABCD", min_size=1, max_size=8), st.integers(0, 400), st.booleans(), st.data())
def test_nobody_is_counted_for_a_text_without_having_signed_or_allowed_it(texts, hours, corrections, data):
    made, at = chain(texts), AT + timedelta(hours=hours)
    signed = data.draw(st.sampled_from(texts))
    objected = data.draw(st.frozensets(st.sampled_from([one.id for one in made]))) if made else frozenset()
    found = get_answer_validity(AnswerTerms(signed, corrections, objected), made, at)
    between = list_amendments_since(signed, made)
    assert (found is AnswerValidity.counts) == (
        signed == texts[-1]
        or (corrections and all(one.id not in objected and at >= one.object_until for one in between))
    )
    later = get_answer_validity(AnswerTerms(signed, corrections, objected), made, at + timedelta(hours=1))
    if found is not AnswerValidity.waits:
        assert later is found  # time alone only ends the waiting


def test_the_course_of_the_approvals_ends_as_they_are_counted():
    (one,) = made = chain("AB")
    hour = timedelta(hours=1)
    allowed, careful = AnswerTerms("A", corrections=True), AnswerTerms("A", corrections=False)
    acts = [
        (AT + 2 * hour, "b", careful), (AT + hour, "a", allowed), (AT + 3 * hour, "c", allowed),
        (AT + 4 * hour, "c", None), (one.at + hour, "b", AnswerTerms("B", corrections=False)),
    ]  # fmt: skip
    assert [number for _, number in compute_approval_timeline(acts, (), LATE)] == [1, 2, 3, 2, 2]
    assert compute_approval_timeline(acts, made, LATE) == (
        (AT + hour, 1), (AT + 2 * hour, 2), (AT + 3 * hour, 3), (AT + 4 * hour, 2),
        (one.at, 0), (one.at + hour, 1), (one.object_until, 2),
    )  # fmt: skip
    assert compute_approval_timeline(acts, made, one.object_until - hour)[-1] == (one.at + hour, 1)
