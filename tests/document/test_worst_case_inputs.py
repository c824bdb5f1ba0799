"""Parsers do a linear amount of work on worst-case input.

Backtracking inside a regular expression cannot be counted. It takes minutes on these inputs, and hours on the
soak's, so it fails as a hung test.
"""

from random import Random

import pytest

from portal.document import plain_text
from portal.document.diff import diff_text, rebuild_new_text, rebuild_old_text
from portal.document.markup import check_marks, parse_spans
from portal.document.quantities import extract_quantities
from portal.drafting.antitrust.screening import screen_text
from tests.support.call_counts import count_calls
from tests.support.tiers import SOAK

LENGTH = 1_000_000 if SOAK else 100_000
FEW_WORDS = {"Japanese": ("漢字。", "社会。"), "English": ("alpha ", "gamma ")}
WORST = {
    "backslashes in an emphasis": ("*", "\\["),
    "backslashes in a footnote": ("^[", "\\*"),
    "footnotes that are not closed": ("", "^["),
    "brackets": ("", "["),
    "links that are not closed": ("", "[]("),
    "digits": ("", "1"),
    "digits with commas": ("", "1,"),
    "digits with points": ("", "1."),
    "scales of a number": ("1", "億"),
    "kanji numerals": ("第", "二"),
    "spaces": ("a", " "),
    "openings of an id": ("a", " {#"),
}
PARSERS = {
    "markup": parse_spans,
    "markup check": check_marks,
    "quantities in English": lambda text: extract_quantities(text, "en"),
    "quantities in Japanese": lambda text: extract_quantities(text, "ja"),
    "competition law": lambda text: screen_text(text, "en"),
    "editing text": lambda text: plain_text.parse_source(f"# a\n\n## b {{#c}}\n\n{text}.\n"),
}


@pytest.mark.integration
@pytest.mark.timeout(600 if SOAK else 60)
@pytest.mark.parametrize("parser", PARSERS)
@pytest.mark.parametrize("worst", WORST)
def test_worst_case_text_is_parsed_with_linear_work(worst, parser):
    prefix, repeated = WORST[worst]
    text = (prefix + repeated * LENGTH)[:LENGTH]
    PARSERS[parser]("")  # Exclude one-time compilation from the count.
    with count_calls() as calls:
        PARSERS[parser](text)
    assert calls.total < 30 * LENGTH


@pytest.mark.parametrize("language", FEW_WORDS)
def test_long_repetitive_passages_are_diffed_with_bounded_work(language):
    rng = Random(1)
    old, new = ("".join(rng.choices(FEW_WORDS[language], k=1_600)) for _ in range(2))
    with count_calls() as calls:
        pieces = diff_text(old, new)
    assert calls.total < 100_000
    assert (rebuild_old_text(pieces), rebuild_new_text(pieces)) == (old, new)
