"""The rules that every page must meet in a browser. Subclasses supply the ``walks`` fixture."""

from collections.abc import Iterator, Mapping
from typing import ClassVar

from portal.web.responses import CONTENT_SECURITY_POLICY
from tests.browser import pages
from tests.browser.pages import Violation
from tests.browser.walk import PageLoad, WalkResult
from tests.support.programs import npm_packages

MAX_BYTES = 100_000
MAX_REQUESTS = 5
MAX_EDITOR_BYTES = 100_000
"""The allowance for the rich-text editor."""
EDITOR_ASSETS = ("/assets/editor-", "/assets/signature-")
"""The rich-text editor and the signature pad, which are separate files so that other pages do not load them.

They count towards a page's size, but not towards its requests.
"""
OVERFLOW_RULES = {"scrolls sideways", "text is cut off", "texts overlap"}


def all_loads(walks: Mapping[str, WalkResult]) -> Iterator[PageLoad]:
    for result in walks.values():
        yield from result.loads


def violations(walks: Mapping[str, WalkResult], *, of: set[str] | None = None) -> list[Violation]:
    """Return the violations of the rules in *of*, or by default of the accessibility rules."""
    layout_rules = OVERFLOW_RULES | {"layout shift"}
    return [
        violation
        for result in walks.values()
        for violation in result.violations
        if (violation.rule in of if of is not None else violation.rule not in layout_rules)
    ]


class PageChecks:
    min_responses: ClassVar[int]
    """A walk with no more responses than this is considered broken."""

    def test_pages_have_no_accessibility_violations(self, walks: Mapping[str, WalkResult]) -> None:
        """No page violates WCAG 2.2 A or AA or best practice, in any language, light or dark."""
        npm_packages()
        failures = violations(walks)
        assert not failures, pages.format_violations(failures)

    def test_text_does_not_overflow_at_narrow_width_or_zoom(self, walks: Mapping[str, WalkResult]) -> None:
        """Nothing overflows, is clipped or overlaps at 320 px, 200 % text or (in the soak) 200 % zoom."""
        failures = violations(walks, of=OVERFLOW_RULES)
        assert not failures, pages.format_violations(failures)

    def test_pages_load_without_layout_shift(self, walks: Mapping[str, WalkResult]) -> None:
        failures = violations(walks, of={"layout shift"})
        assert not failures, pages.format_violations(failures)

    def test_first_page_load_stays_within_size_and_request_budget(
        self, walks: Mapping[str, WalkResult]
    ) -> None:
        """A first visit transfers at most 100 KB, excluding fonts, in at most 5 requests."""
        heaviest = sorted(all_loads(walks), key=lambda load: -load.weight)
        print(
            *(f"{load.weight:7} bytes in {len(load.bytes)} requests: {load.where}" for load in heaviest[:5]),
            sep="\n",
        )
        assert heaviest[0].weight > 5_000, "nothing was weighed"
        too_large = [
            f"{load.weight} bytes: {load.where} {load.bytes}"
            for load in heaviest
            if load.weight
            > MAX_BYTES + MAX_EDITOR_BYTES * any("/assets/editor-" in url for url in load.bytes)
        ]
        assert too_large == []
        too_many_requests = [
            f"{len(load.bytes)}: {load.where} {list(load.bytes)}"
            for load in heaviest
            if sum(not any(asset in url for asset in EDITOR_ASSETS) for url in load.bytes) > MAX_REQUESTS
        ]
        assert too_many_requests == []

    def test_pages_log_nothing_to_browser_console(self, walks: Mapping[str, WalkResult]) -> None:
        assert {text: load.where for load in all_loads(walks) for text in load.console} == {}

    def test_pages_make_no_third_party_requests(self, walks: Mapping[str, WalkResult]) -> None:
        assert {url: load.where for load in all_loads(walks) for url in load.elsewhere} == {}

    def test_every_response_has_full_content_security_policy(self, walks: Mapping[str, WalkResult]) -> None:
        policies = {url: policy for load in all_loads(walks) for url, policy in load.policies.items()}
        assert len(policies) > self.min_responses
        assert {url: policy for url, policy in policies.items() if policy != CONTENT_SECURITY_POLICY} == {}
