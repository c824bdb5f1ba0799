"""The rules that every page must meet in a browser. Subclasses supply the ``walks`` fixture."""

from collections.abc import Iterator, Mapping
from typing import ClassVar

from portal.web.responses import CONTENT_SECURITY_POLICY
from tests.browser import pages
from tests.browser.pages import Violation
from tests.browser.walk import Load, Seen
from tests.support.programs import npm_packages

MOST_BYTES = 100_000
MOST_REQUESTS = 5
CRAMPED = {"scrolls sideways", "text is cut off", "texts overlap"}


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


class PageChecks:
    min_responses: ClassVar[int]
    """A walk that saw no more responses than this did not work."""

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
        assert len(answers) > self.min_responses
        assert {url: policy for url, policy in answers.items() if policy != CONTENT_SECURITY_POLICY} == {}
