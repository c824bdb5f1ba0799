"""Lighthouse scores of the ten main pages on a slow phone. ``make lighthouse`` prints them all."""

from pathlib import Path

import pytest

from tests.browser.site import site
from tests.browser.walk import SOAK
from tests.support.programs import npm_packages
from tools import lighthouse

pytestmark = [pytest.mark.browser, pytest.mark.slow, pytest.mark.timeout(900)]
HEAVIEST = ("status", "sign-off")


@pytest.mark.soak
def test_main_pages_meet_minimum_lighthouse_scores_on_slow_phone(tmp_path: Path) -> None:
    """Each of the three scores must be at least 98. A page that falls short gets up to six attempts.

    The soak audits all ten pages. Other runs audit the heaviest, with a lower performance threshold, because
    unlike ``make lighthouse`` they share the machine.
    """
    performance = lighthouse.MIN_SCORE if SOAK else lighthouse.MIN_PERFORMANCE_UNDER_LOAD
    npm_packages()
    (tmp_path / "portal").mkdir()
    with site("in the vote", tmp_path / "portal") as portal:
        pages = [page for page in lighthouse.main_pages(portal) if SOAK or page.name in HEAVIEST]
        results = lighthouse.audit_with_retries(portal, pages, performance)
    assert len(lighthouse.aggregate_scores(results)) == (10 if SOAK else len(HEAVIEST))
    assert all(not result["error"] for result in results), results
    assert lighthouse.list_low_scores(results, performance) == []


def test_lighthouse_report_uses_best_performance_score_and_lists_failed_audits() -> None:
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
