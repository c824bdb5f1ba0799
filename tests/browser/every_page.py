"""The checks that every page must pass in a browser, in one language."""

from collections.abc import Mapping
from typing import ClassVar

import pytest

from portal.api.v1 import OPERATIONS
from tests.browser.checks import PageChecks
from tests.browser.walk import WalkResult, has_scenes

EXEMPT_ENDPOINTS = {
    **{
        f"v1.{name}": "for API clients" for name, operation in OPERATIONS.items() if operation.method == "GET"
    },
    "api.feed": "for calendar programs",
    "assets.file": "a style sheet or a script, loaded by every page",
    "audit.bundle": "a file of the log, for programs (C2SP)",
    "audit.tile": "a file of the log, for programs (C2SP)",
    "drafting.changes_paper": "a PDF of the changes, always a download",
    "tasks.file": "the result of a background task, always a download",
    "metrics": "Prometheus metrics; needs a token",
    "members.evidence_file": "a document of a claim, always a download",
    "identity.oidc_again": "redirects to a company's identity provider",
    "identity.oidc_start": "redirects to a company's identity provider",
    "works.remarks": "the uploaded file, annotated",
    "works.submitted_changes": "a file for spreadsheets",
    "signoffs.edited": "needs an edit during a vote; journeys/test_realistic_letter.py uses it",
    "signoffs.letter": "a redirect, or a page for a code session; journeys/test_realistic_letter.py uses it",
    "signoffs.sign_in_code": "a redirect; signoffs/views/test_sign_in_code.py posts its forms",
    "sending.record_late": "needs a letter issued at Standard; correspondence/test_late_answers.py uses it",
    "microsoft.callback": "needs an answer from Microsoft's sign-in page",
    **dict.fromkeys(
        ("backup.upload", "backup.progress"),
        "needs an empty installation; test_restore.py uses these pages",
    ),
    "sending.preview": "a draft PDF, always a download",
    "signoffs.heard_file": "evidence of an offline answer, always a download",
    "letters.signer_preview": "a PDF of the letter's text",
    "letters.stage_preview": "a PDF of the letter's text",
    "letters.link_preview": "a PDF of the letter's text",
    "correspondence.letter_copy": "a PDF of the letter with its current signatories",
    "signoffs.handed_over": "needs a hand-over in the same browser; test_hand_over.py checks this page",
    **dict.fromkeys(
        ("signoffs.link", "signoffs.link_code", "signoffs.delegate", "signoffs.request_works"),
        "needs a personal link at Standard assurance; test_signing_link.py checks these pages",
    ),
    **dict.fromkeys(
        ("sending.sign_on", "sending.sign_on_image", "sending.sign_on_status"),
        "needs a sign-on link at Standard assurance; sending/test_sign_on.py checks these pages",
    ),
    **dict.fromkeys(
        (
            "correspondence.letter_image",
            "correspondence.letter_preview",
            "correspondence.signatory_logo",
            "status.sign_on_logo",
            "drafting.upload_picture",
            "members.logo_image",
            "signoffs.image",
            "signoffs.link_image",
            "signoffs.link_logo",
        ),
        "an image",
    ),
    **dict.fromkeys(
        (
            "rehearsal.signer_email",
            "home.letter",
            "status.countersign",
        ),
        "a GET always redirects to another page",
    ),
    "letters.download_by_link": "the issued PDF, always a download",
    "static": "a style sheet, a script or an image, loaded by every page",
}


@pytest.mark.soak
@pytest.mark.browser
@pytest.mark.slow
@pytest.mark.timeout(7200)
class EveryPage(PageChecks):
    """The checks for one language, which a subclass sets."""

    language: ClassVar[str]
    min_responses = 100

    def test_browser_crawl_visits_every_get_route_that_is_not_exempt(
        self, walks: Mapping[str, WalkResult], routes: dict[str, str]
    ) -> None:
        assert sum(len(result.pages) for result in walks.values()) > 100
        if not has_scenes(self.language):
            return  # Some pages are reached only by submitting a form.
        visited = set().union(*(result.endpoints for result in walks.values()))
        missing = {
            endpoint: rule
            for endpoint, rule in routes.items()
            if endpoint not in visited | set(EXEMPT_ENDPOINTS)
        }
        assert missing == {}, "add a scene that reaches them (tests/browser/scenes)"
        assert [endpoint for endpoint in EXEMPT_ENDPOINTS if endpoint not in routes] == [], (
            "listed, but no such route"
        )

    def test_browser_crawl_reaches_an_error_page_for_every_status(
        self, walks: Mapping[str, WalkResult]
    ) -> None:
        statuses = set().union(*(result.statuses for result in walks.values()))
        expected = {200, 400, 401, 403, 404, 405, 409, 413, 422, 429, 500}
        assert (expected if has_scenes(self.language) else {200}) <= statuses
