"""Demand status: which demands are answered and which are overdue."""

from datetime import UTC, date, datetime, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.correspondence.demand_status import (
    AssessedResponse,
    Assessment,
    Demand,
    compute_demand_statuses,
    extract_demands,
)

A = Assessment
DAY = date(2026, 12, 18)
DEMAND = Demand(1, {"en": "Stop.", "ja": "停止すること。"}, DAY)


def answer(day: int, **assessed: str) -> AssessedResponse:
    """Return a response on *day* December. ``d1="met"`` assesses demand 1 as met."""
    return AssessedResponse(
        datetime(2026, 12, day, tzinfo=UTC), {int(key[1:]): A(value) for key, value in assessed.items()}
    )


@pytest.mark.parametrize(
    ("answers", "today", "expected"),
    [
        ([], DAY - timedelta(1), (A.unanswered, 1, False)),
        ([], DAY, (A.unanswered, 0, False)),  # not overdue on the due date
        ([], DAY + timedelta(1), (A.unanswered, -1, True)),
        ([answer(1, d1="refused")], DAY + timedelta(1), (A.refused, -1, False)),
        ([answer(1, d1="unanswered")], DAY + timedelta(1), (A.unanswered, -1, True)),
        ([answer(1, d2="met")], DAY + timedelta(1), (A.unanswered, -1, True)),
        ([answer(1, d1="refused"), answer(2, d1="partly")], DAY, (A.partly, 0, False)),
        (
            [answer(2, d1="partly"), answer(1, d1="refused")],
            DAY,
            (A.partly, 0, False),
        ),  # ordered by time, not by list position
        ([answer(1, d1="partly"), answer(2, d1="unanswered")], DAY, (A.partly, 0, False)),
    ],
)
def test_demand_status_follows_latest_assessment_and_deadline(answers, today, expected) -> None:
    (status,) = compute_demand_statuses([DEMAND], answers, today)
    assert (status.assessment, status.days_left, status.overdue) == expected


def test_demand_without_a_deadline_is_never_overdue() -> None:
    (status,) = compute_demand_statuses([Demand(1, {"en": "Talk."}, None)], [], date(2999, 1, 1))
    assert (status.days_left, status.overdue) == (None, False)


def test_answered_at_ignores_a_later_unanswered_assessment() -> None:
    (status,) = compute_demand_statuses([DEMAND], [answer(3, d1="met"), answer(5, d1="unanswered")], DAY)
    assert status.answered_at == datetime(2026, 12, 3, tzinfo=UTC)


def blocks(*texts: str) -> list[dict]:
    return [
        {
            "id": f"d{n}",
            "kind": "demand",
            "number": n,
            "text": text,
            "deadline": "2026-12-18" if n == 1 else None,
        }
        for n, text in enumerate(texts, 1)
    ] + [{"id": "p", "kind": "paragraph", "text": "…"}]


def test_demands_are_extracted_from_a_record_without_markup() -> None:
    record = {
        "layout": 3,
        "sections": {
            "en": [
                {"id": "a", "heading": "", "blocks": []},
                {"id": "b", "heading": "", "blocks": blocks("*One*^[A note.]", "Two")},
            ],
            "ja": [
                {"id": "a", "heading": "", "blocks": []},
                {"id": "b", "heading": "", "blocks": blocks("一", "二")},
            ],
        },
    }
    assert extract_demands(record) == (
        Demand(1, {"en": "One", "ja": "一"}, date(2026, 12, 18)),
        Demand(2, {"en": "Two", "ja": "二"}, None),
    )


assessments = st.dictionaries(st.integers(1, 4), st.sampled_from(A), max_size=4)
moments = st.datetimes(datetime(2026, 1, 1), datetime(2027, 1, 1), timezones=st.just(UTC))


@pytest.mark.variation
@given(
    st.lists(st.tuples(moments, assessments), max_size=6, unique_by=lambda pair: pair[0]),
    st.dates(DAY - timedelta(9), DAY + timedelta(9)),
)
def test_demand_status_is_order_independent_and_overdue_only_if_unanswered(pairs, today) -> None:
    answers = [AssessedResponse(*pair) for pair in pairs]
    demands = [Demand(n, {"en": str(n)}, DAY) for n in (1, 2, 3)]
    statuses = compute_demand_statuses(demands, answers, today)
    assert statuses == compute_demand_statuses(
        demands, answers[::-1], today
    )  # the order they are read in does not matter
    for status in statuses:
        answering = [
            a for a in answers if a.assessed.get(status.demand.number, A.unanswered) is not A.unanswered
        ]
        assert (status.answered_at is None) == (not answering) == (status.assessment is A.unanswered)
        assert status.overdue == (today > DAY and not answering)
