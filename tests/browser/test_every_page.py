"""Every page, as everybody meets it, in a real browser: light and dark, small and large.

Each language is a file of its own, so that two processes share the work: this is English, and
``test_every_page_in_japanese.py`` the other. The portal is walked through once for each of its two states
(`tests.browser.walk`), and the tests judge what was found. A page that is new is walked to by itself; one that the walk
cannot find fails the first test.
"""

from collections.abc import Mapping
from typing import ClassVar

import pytest

from portal.api.v1 import OPERATIONS
from tests.browser.checks import PageChecks
from tests.browser.walk import WalkResult, has_scenes

pytestmark = [
    pytest.mark.soak,
    pytest.mark.browser,
    pytest.mark.slow,
    pytest.mark.timeout(7200),
]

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
    "signoffs.edited": "needs an edit during a vote; journeys/test_realistic_letter.py uses it",
    "signoffs.letter": "a redirect, or a page for a code session; journeys/test_realistic_letter.py uses it",
    "sending.preview": "a draft PDF, always a download",
    "signoffs.heard_file": "what shows an answer that staff recorded, always a download",
    "letters.signer_preview": "a PDF of the letter's text",
    "letters.link_preview": "a PDF of the letter's text",
    **dict.fromkeys(
        ("signoffs.link", "signoffs.link_code", "signoffs.delegate", "signoffs.request_works"),
        "needs a personal link at Standard assurance; test_signing_link.py checks these pages",
    ),
    "static": "a style sheet, a script or a picture, loaded by every page",
}


class EveryPage(PageChecks):
    """The tests of one language, which a class of its own names."""

    language: ClassVar[str]
    min_responses = 100

    def test_the_walk_went_everywhere(self, walks: Mapping[str, WalkResult], routes: dict[str, str]) -> None:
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

    def test_every_kind_of_refusal_was_met(self, walks: Mapping[str, WalkResult]) -> None:
        met = set().union(*(seen.statuses for seen in walks.values()))
        every = {200, 400, 401, 403, 404, 405, 409, 413, 422, 429, 500}
        assert (every if has_scenes(self.language) else {200}) <= met


class TestEveryPageInEnglish(EveryPage):
    language = "en"
