"""The ten main pages on a slow phone, as Lighthouse sees them. ``make lighthouse`` prints all of it."""

from pathlib import Path

import pytest

from tests.browser.site import site
from tests.browser.walk import SOAK
from tests.support.programs import npm_packages
from tools import lighthouse

pytestmark = [pytest.mark.browser, pytest.mark.slow, pytest.mark.timeout(900)]
HEAVIEST = ("board", "sign-off")


@pytest.mark.soak
def test_main_pages_on_a_slow_phone(tmp_path: Path) -> None:
    """At least 98 in each of the three; a page that is below at its first try is tried again, six times in all.

    In each run those with most on them, of whose performance less is asked; in the soak all ten. ``make lighthouse``
    has the machine for itself.
    """
    performance = lighthouse.MIN_SCORE if SOAK else lighthouse.MIN_PERFORMANCE_UNDER_LOAD
    npm_packages()
    (tmp_path / "portal").mkdir()
    with site("in the vote", tmp_path / "portal") as one:
        pages = [page for page in lighthouse.main_pages(one) if SOAK or page.name in HEAVIEST]
        results = lighthouse.audit_with_retries(one, pages, performance)
    assert len(lighthouse.aggregate_scores(results)) == (10 if SOAK else len(HEAVIEST))
    assert all(not result["error"] for result in results), results
    assert lighthouse.list_low_scores(results, performance) == []


def test_the_best_performance_is_judged_and_says_what_lacks() -> None:
    def result(score: int, practices: int = 100) -> dict:
        scores = {"performance": score, "accessibility": 100, "best-practices": practices}
        return {"name": "home", "scores": scores, "lacks": ["Reduce unused CSS"] if score < 98 else []}

    assert lighthouse.list_low_scores([result(90), result(90), result(99)]) == []
    assert lighthouse.list_low_scores([result(90), result(97), result(97)]) == [
        "home: performance 97 – Reduce unused CSS"
    ]
    assert lighthouse.list_low_scores([result(99, 90), result(99, 90), result(99)]) == [
        "home: best-practices 90 – "
    ]
