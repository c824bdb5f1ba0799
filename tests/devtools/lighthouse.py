"""``make lighthouse``: the ten main pages as Lighthouse sees them on a slow phone; a table, and nothing written.

A busy machine takes from a page's performance and never adds to it: every page is tried several times, and its
best performance counts; of the other scores, which do not hang on time, the median.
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

from tests.browser.site import Site, Visitor, site
from tests.support.programs import chromium, npm_packages

SCRIPT = Path(__file__).parents[1] / "browser" / "lighthouse.mjs"
CATEGORIES = ("performance", "accessibility", "best-practices")
LEAST = 98
WHILE_BUSY = 90
"""Enough for a page's performance while other tests use the processors too; there is no more to be had then."""
ATTEMPTS = 3
MOST = 6
"""Attempts of a page that stays below the mark, before that is believed."""


@dataclass(frozen=True)
class MainPage:
    """One of the ten: what it is, where it is, who looks at it."""

    name: str
    path: str
    visitor: str


def main_pages(one: Site) -> list[MainPage]:
    """The ten pages that people meet most, in the demonstration during its vote."""
    with sa.create_engine(f"sqlite:///{one.folder / 'rensho.db'}").connect() as connection:
        campaign = connection.scalar(sa.text("SELECT id FROM campaign"))
        round_ = connection.scalar(sa.text("SELECT id FROM round"))
    return ten_pages(campaign, round_)


def ten_pages(campaign: str, round_: str) -> list[MainPage]:
    """Those pages for the campaign and the vote with these ids."""
    return [
        MainPage("stranger's home", "/", "anonymous"),
        MainPage("check a letter", "/verify", "anonymous"),
        MainPage("sign in", "/sign-in", "anonymous"),
        MainPage("staff home", "/", "sakura"),
        MainPage("board", f"/campaigns/{campaign}/board", "sakura"),
        MainPage("campaign", f"/campaigns/{campaign}", "sakura"),
        MainPage("members", "/members", "sakura"),
        MainPage("member's home", f"/campaigns/{campaign}/steps", "shota"),
        MainPage("works", f"/campaigns/{campaign}/works", "shota"),
        MainPage("sign-off", f"/rounds/{round_}/sign", "shota"),
    ]


def run(one: Site, pages: Sequence[MainPage], attempts: int) -> Iterator[Mapping[str, Any]]:
    """What Lighthouse says, one page and attempt after the other.

    Raises `RuntimeError` with its words if it does not work.
    """
    asked = {
        "chrome": chromium(),
        "attempts": attempts,
        "pages": [
            {
                "name": page.name,
                "url": one.url + page.path,
                "cookie": _cookie(one, one.visitors[page.visitor]),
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
        process.stdin.write(json.dumps(asked))
        process.stdin.close()
        for line in process.stdout:
            result = json.loads(line)
            if result["at"] not in {page["url"] for page in asked["pages"]}:  # the sign-in page is quick too
                raise RuntimeError(f"{result['name']} led to {result['at']}")
            yield result
        if process.wait() != 0:
            raise RuntimeError(f"Lighthouse did not work: {process.stderr.read()}")


def _cookie(one: Site, visitor: Visitor) -> str:
    return f"rensho={one.cookie(visitor, 'en')}" if visitor.person_id else ""


def tried(one: Site, pages: Sequence[MainPage], performance: int = LEAST) -> list[Mapping[str, Any]]:
    """Each page once, and those below the mark again, `MOST` times in all: what CI has time for."""
    results = list(run(one, pages, 1))
    for _ in range(MOST - 1):
        weak = [
            page
            for page in pages
            if any(line.startswith(f"{page.name}:") for line in below(results, performance))
        ]
        if not weak:
            break
        results += run(one, weak, 1)
    return results


def judged(results: Sequence[Mapping[str, Any]]) -> dict[str, dict[str, float]]:
    """By page and category, what counts of all attempts."""
    names = list(dict.fromkeys(one["name"] for one in results))
    return {
        name: {
            key: (max if key == "performance" else median)(
                one["scores"][key] for one in results if one["name"] == name
            )
            for key in CATEGORIES
        }
        for name in names
    }


def below(results: Sequence[Mapping[str, Any]], performance: int = LEAST) -> list[str]:
    """The pages that are judged to be below `LEAST`, or this *performance*, with what took from them."""
    return [
        f"{name}: {key} {score:g} – "
        + "; ".join(dict.fromkeys(lack for one in results if one["name"] == name for lack in one["lacks"]))
        for name, scores in judged(results).items()
        for key, score in scores.items()
        if score < (performance if key == "performance" else LEAST)
    ]


def main() -> int:
    """Run and print; 1 if a page is below the mark."""
    npm_packages()
    results = []
    with (
        tempfile.TemporaryDirectory(prefix="rensho-lighthouse-") as folder,
        site("in the vote", Path(folder)) as one,
    ):
        print(
            f"{'page':18} {'try':>3} {'performance':>12} {'accessibility':>14} {'practices':>10}   FCP   LCP  TBT   CLS"
        )
        for result in run(one, main_pages(one), ATTEMPTS):
            results.append(result)
            scores, times = result["scores"], result["times"]
            print(
                f"{result['name']:18} {result['attempt']:3} {scores['performance']:12} {scores['accessibility']:14}"
                f" {scores['best-practices']:10} {times['fcp']:5} {times['lcp']:5} {times['tbt']:4} {times['cls']:5.3f}"
                f" {result['error']}",
                flush=True,
            )
    lacking = below(results)
    print("\n".join(lacking) if lacking else f"Each page has at least {LEAST} in each of the three.")
    return 1 if lacking else 0


if __name__ == "__main__":
    sys.exit(main())
