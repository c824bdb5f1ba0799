"""``make lighthouse``: print the Lighthouse scores of the ten main pages on a slow phone.

Machine load can only lower a performance score, so the best of several attempts counts. The other categories
do not depend on timing and use the median.
"""

import json
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Any

import sqlalchemy as sa

from tests.application.demo_site import Persona
from tests.browser.site import Site, site
from tests.support.programs import chromium, npm_packages

SCRIPT = Path(__file__).parents[1] / "tests" / "browser" / "lighthouse.mjs"
CATEGORIES = ("performance", "accessibility", "best-practices")
MIN_SCORE = 98
MIN_PERFORMANCE_UNDER_LOAD = 90
"""The performance score required while other tests share the processors."""
ATTEMPTS = 3
MAX_ATTEMPTS = 6
"""Maximum attempts for a page that scores below the threshold."""


@dataclass(frozen=True)
class MainPage:
    """A page to audit: its name, path and visitor."""

    name: str
    path: str
    visitor: str


def main_pages(portal: Site) -> list[MainPage]:
    """Return the ten most used pages of the demo during its vote."""
    with sa.create_engine(f"sqlite:///{portal.folder / 'rensho.db'}").connect() as connection:
        campaign = connection.scalar(sa.text("SELECT id FROM campaign"))
        round_ = connection.scalar(sa.text("SELECT id FROM round"))
    return ten_pages(campaign, round_)


def ten_pages(campaign: str, round_: str) -> list[MainPage]:
    """Return the main pages for the given campaign and round IDs."""
    return [
        MainPage("stranger's home", "/", "anonymous"),
        MainPage("check a letter", "/verify", "anonymous"),
        MainPage("sign in", "/sign-in", "anonymous"),
        MainPage("staff home", "/", "sakura"),
        MainPage("status", f"/rounds/{round_}", "sakura"),
        MainPage("campaign", f"/campaigns/{campaign}", "shota"),
        MainPage("members", "/members", "sakura"),
        MainPage("member's home", "/", "shota"),
        MainPage("works", f"/campaigns/{campaign}/works", "shota"),
        MainPage("sign-off", f"/rounds/{round_}/sign", "shota"),
    ]


def run(portal: Site, pages: Sequence[MainPage], attempts: int) -> Iterator[Mapping[str, Any]]:
    """Run Lighthouse and yield a result per page and attempt. Raises `RuntimeError` if it fails."""
    request: dict[str, Any] = {
        "chrome": chromium(),
        "attempts": attempts,
        "pages": [
            {
                "name": page.name,
                "url": portal.url + page.path,
                "cookie": _cookie(portal, portal.visitors[page.visitor]),
            }
            for page in pages
        ],
    }
    with subprocess.Popen(
        ["node", SCRIPT], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as process:
        assert process.stdin is not None
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdin.write(json.dumps(request))
        process.stdin.close()
        for line in process.stdout:
            result = json.loads(line)
            # A redirect to sign-in would score well.
            if result["at"] not in {page["url"] for page in request["pages"]}:
                raise RuntimeError(f"{result['name']} redirected to {result['at']}")
            yield result
        if process.wait() != 0:
            raise RuntimeError(f"Lighthouse failed: {process.stderr.read()}")


def _cookie(portal: Site, visitor: Persona) -> str:
    return f"rensho={portal.cookie(visitor, 'en')}" if visitor.person_id else ""


def audit_with_retries(
    portal: Site, pages: Sequence[MainPage], performance: int = MIN_SCORE
) -> list[Mapping[str, Any]]:
    """Audit each page once, and retry those below the threshold up to `MAX_ATTEMPTS` times in total."""
    results = list(run(portal, pages, 1))
    for _ in range(MAX_ATTEMPTS - 1):
        low_scoring = [
            page
            for page in pages
            if any(line.startswith(f"{page.name}:") for line in list_low_scores(results, performance))
        ]
        if not low_scoring:
            break
        results += run(portal, low_scoring, 1)
    return results


def aggregate_scores(results: Sequence[Mapping[str, Any]]) -> dict[str, dict[str, float]]:
    """Aggregate the attempts into one score per page and category."""
    names = list(dict.fromkeys(result["name"] for result in results))
    return {
        name: {
            key: (max if key == "performance" else median)(
                result["scores"][key] for result in results if result["name"] == name
            )
            for key in CATEGORIES
        }
        for name in names
    }


def list_low_scores(results: Sequence[Mapping[str, Any]], performance: int = MIN_SCORE) -> list[str]:
    """Return the pages that score below `MIN_SCORE` or *performance*, with the audits that failed."""
    return [
        f"{name}: {key} {score:g} – "
        + "; ".join(
            dict.fromkeys(audit for result in results if result["name"] == name for audit in result["lacks"])
        )
        for name, scores in aggregate_scores(results).items()
        for key, score in scores.items()
        if score < (performance if key == "performance" else MIN_SCORE)
    ]


def main() -> int:
    """Print the scores. Return 1 if a page is below the threshold."""
    npm_packages()
    results = []
    with (
        tempfile.TemporaryDirectory(prefix="rensho-lighthouse-") as folder,
        site("in the vote", Path(folder)) as portal,
    ):
        print(
            f"{'page':18} {'try':>3} {'performance':>12} {'accessibility':>14} {'practices':>10}"
            "   FCP   LCP  TBT   CLS"
        )
        for result in run(portal, main_pages(portal), ATTEMPTS):
            results.append(result)
            scores, times = result["scores"], result["times"]
            print(
                f"{result['name']:18} {result['attempt']:3} {scores['performance']:12}"
                f" {scores['accessibility']:14} {scores['best-practices']:10}"
                f" {times['fcp']:5} {times['lcp']:5} {times['tbt']:4} {times['cls']:5.3f}"
                f" {result['error']}",
                flush=True,
            )
    low_scores = list_low_scores(results)
    print("\n".join(low_scores) if low_scores else f"Every score is at least {MIN_SCORE}.")
    return 1 if low_scores else 0


if __name__ == "__main__":
    sys.exit(main())
