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
"""The allowance for the rich-text editor, whose script and style sheet are not counted as requests."""
OVERFLOW_RULES = {"scrolls sideways", "text is cut off", "texts overlap"}


def all_loads(walks: Mapping[str, WalkResult]) -> Iterator[PageLoad]:
    for seen in walks.values():
        yield from seen.loads


def violations(walks: Mapping[str, WalkResult], *, of: set[str] | None = None) -> list[Violation]:
    """Return the violations of the rules in *of*, or by default of the accessibility rules."""
    ours = OVERFLOW_RULES | {"layout shift"}
    return [
        violation
        for seen in walks.values()
        for violation in seen.violations
        if (violation.rule in of if of is not None else violation.rule not in ours)
    ]


class PageChecks:
    min_responses: ClassVar[int]
    """A walk with no more responses than this is considered broken."""

    def test_accessibility(self, walks: Mapping[str, WalkResult]) -> None:
        """No page violates WCAG 2.2 A or AA or best practice, in any language, light or dark."""
        npm_packages()
        failures = violations(walks)
        assert not failures, pages.format_violations(failures)

    def test_there_is_room_for_every_text(self, walks: Mapping[str, WalkResult]) -> None:
        """Nothing overflows, is clipped or overlaps at 320 px, 200 % text or (in the soak) 200 % zoom."""
        failures = violations(walks, of=OVERFLOW_RULES)
        assert not failures, pages.format_violations(failures)

    def test_nothing_moves_while_a_page_loads(self, walks: Mapping[str, WalkResult]) -> None:
        failures = violations(walks, of={"layout shift"})
        assert not failures, pages.format_violations(failures)

    def test_a_page_weighs_little(self, walks: Mapping[str, WalkResult]) -> None:
        """A first visit transfers at most 100 KB, excluding fonts, in at most 5 requests."""
        heaviest = sorted(all_loads(walks), key=lambda load: -load.weight)
        print(
            *(f"{load.weight:7} bytes in {len(load.bytes)} requests: {load.where}" for load in heaviest[:5]),
            sep="\n",
        )
        assert heaviest[0].weight > 5_000, "nothing was weighed"
        heavy = [
            f"{load.weight} bytes: {load.where} {load.bytes}"
            for load in heaviest
            if load.weight
            > MAX_BYTES + MAX_EDITOR_BYTES * any("/assets/editor-" in url for url in load.bytes)
        ]
        assert heavy == []
        many = [
            f"{len(load.bytes)}: {load.where} {list(load.bytes)}"
            for load in heaviest
            if sum("/assets/editor-" not in url for url in load.bytes) > MAX_REQUESTS
        ]
        assert many == []

    def test_the_console_is_silent(self, walks: Mapping[str, WalkResult]) -> None:
        assert {text: load.where for load in all_loads(walks) for text in load.console} == {}

    def test_nothing_comes_from_elsewhere(self, walks: Mapping[str, WalkResult]) -> None:
        assert {url: load.where for load in all_loads(walks) for url in load.elsewhere} == {}

    def test_every_answer_has_the_whole_policy(self, walks: Mapping[str, WalkResult]) -> None:
        answers = {url: policy for load in all_loads(walks) for url, policy in load.policies.items()}
        assert len(answers) > self.min_responses
        assert {url: policy for url, policy in answers.items() if policy != CONTENT_SECURITY_POLICY} == {}
