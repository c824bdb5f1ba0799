"""Every page, as everybody meets it, in a real browser: light and dark, small and large.

Each language is a file of its own, so that two processes share the work: this is English, and
``test_every_page_in_japanese.py`` the other, for the soak. The portal is walked through once for each of its two states
(`tests.browser.walk`), and the tests judge what was found. A page that is new is walked to by itself; one that the walk
cannot find fails the first test.
"""

from collections.abc import Iterator, Mapping
from typing import ClassVar

import pytest

from portal.api.v1 import OPERATIONS
from portal.web.responses import CONTENT_SECURITY_POLICY
from tests.browser import pages
from tests.browser.pages import Violation
from tests.browser.walk import SOAK, Load, Seen, has_scenes
from tests.needs import npm_packages

pytestmark = [pytest.mark.browser, pytest.mark.slow, pytest.mark.timeout(7200 if SOAK else 2700)]

MOST_BYTES = 100_000
MOST_REQUESTS = 5
CRAMPED = {"scrolls sideways", "text is cut off", "texts overlap"}
NO_PAGE = {
    **{f"v1.{name}": "for programs" for name, one in OPERATIONS.items() if one.method == "GET"},
    "api.feed": "for calendar programs",
    "assets.file": "a style sheet or a script, loaded by every page",
    "audit.bundle": "a file of the log, for programs (C2SP)",
    "audit.tile": "a file of the log, for programs (C2SP)",
    "drafting.changes_paper": "a PDF of the changes, to be kept",
    "errands.file": "a file that was made for somebody, to be kept",
    "metrics": "figures for Prometheus, with a token",
    "members.evidence_file": "a document of a claim, always a download",
    "identity.oidc_again": "leads away to a company's provider at once",
    "identity.oidc_start": "leads away to a company's provider at once",
    "works.remarks": "the file that somebody gave, with remarks",
    "works.submitted_changes": "a file for spreadsheets",
    "signoffs.heard_file": "what shows an answer that staff recorded, always a download",
    "static": "a style sheet, a script or a picture, loaded by every page",
}


def all_loads(walks: Mapping[str, Seen]) -> Iterator[Load]:
    for seen in walks.values():
        yield from seen.loads


def violations(walks: Mapping[str, Seen], *, of: set[str] | None = None) -> list[Violation]:
    """What breaks the rules in *of*; without it, those of accessibility."""
    ours = CRAMPED | {"layout shift"}
    return [
        one
        for seen in walks.values()
        for one in seen.violations
        if (one.rule in of if of is not None else one.rule not in ours)
    ]


class EveryPage:
    """The tests of one language, which a class of its own names."""

    language: ClassVar[str]

    def test_the_walk_went_everywhere(self, walks: Mapping[str, Seen], routes: dict[str, str]) -> None:
        """A route that answers a GET was visited, or is no page and says why."""
        assert sum(len(seen.pages) for seen in walks.values()) > 100
        if not has_scenes(self.language):
            return  # some are reached by doing something only
        visited = set().union(*(seen.endpoints for seen in walks.values()))
        missing = {
            endpoint: rule for endpoint, rule in routes.items() if endpoint not in visited | set(NO_PAGE)
        }
        assert missing == {}, "give the walk a way there (tests/browser/scenes)"
        assert [endpoint for endpoint in NO_PAGE if endpoint not in routes] == [], "listed, but no such route"

    def test_every_kind_of_refusal_was_met(self, walks: Mapping[str, Seen]) -> None:
        met = set().union(*(seen.statuses for seen in walks.values()))
        every = {200, 400, 401, 403, 404, 405, 409, 413, 422, 429, 500}
        assert (every if has_scenes(self.language) else {200}) <= met

    def test_accessibility(self, walks: Mapping[str, Seen]) -> None:
        """No violation of WCAG 2.2 A and AA or of good practice on any page, in any language, light or dark."""
        npm_packages()
        found = violations(walks)
        assert not found, pages.grouped(found)

    def test_there_is_room_for_every_text(self, walks: Mapping[str, Seen]) -> None:
        """At 320 px, with text at 200 %, in the soak at 200 % zoom too: nothing reaches out, is cut off or lies on something else."""
        found = violations(walks, of=CRAMPED)
        assert not found, pages.grouped(found)

    def test_nothing_moves_while_a_page_loads(self, walks: Mapping[str, Seen]) -> None:
        found = violations(walks, of={"layout shift"})
        assert not found, pages.grouped(found)

    def test_a_page_weighs_little(self, walks: Mapping[str, Seen]) -> None:
        """At first visit at most 100 KB on the wire without fonts, in at most 5 requests."""
        heaviest = sorted(all_loads(walks), key=lambda one: -one.weight)
        print(
            *(f"{one.weight:7} bytes in {len(one.bytes)} requests: {one.where}" for one in heaviest[:5]),
            sep="\n",
        )
        assert heaviest[0].weight > 5_000, "nothing was weighed"
        heavy = [
            f"{one.weight} bytes: {one.where} {one.bytes}" for one in heaviest if one.weight > MOST_BYTES
        ]
        assert heavy == []
        many = [
            f"{len(one.bytes)}: {one.where} {list(one.bytes)}"
            for one in heaviest
            if len(one.bytes) > MOST_REQUESTS
        ]
        assert many == []

    def test_the_console_is_silent(self, walks: Mapping[str, Seen]) -> None:
        assert {text: one.where for one in all_loads(walks) for text in one.console} == {}

    def test_nothing_comes_from_elsewhere(self, walks: Mapping[str, Seen]) -> None:
        assert {url: one.where for one in all_loads(walks) for url in one.elsewhere} == {}

    def test_every_answer_has_the_whole_policy(self, walks: Mapping[str, Seen]) -> None:
        answers = {url: policy for one in all_loads(walks) for url, policy in one.policies.items()}
        assert len(answers) > 100
        assert {url: policy for url, policy in answers.items() if policy != CONTENT_SECURITY_POLICY} == {}


class TestEveryPageInEnglish(EveryPage):
    language = "en"
