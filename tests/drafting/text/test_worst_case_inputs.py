"""Parsers stay fast on 100,000 characters of worst-case input."""

from random import Random
from time import process_time

import pytest

from portal.drafting.antitrust.screening import screen_text
from portal.drafting.text import plain_text
from portal.drafting.text.diff import diff_text, rebuild_new_text, rebuild_old_text
from portal.drafting.text.markup import check_marks, parse_spans
from portal.drafting.text.quantities import extract_quantities

LENGTH = 100_000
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
@pytest.mark.parametrize("parser", PARSERS)
@pytest.mark.parametrize("worst", WORST)
def test_worst_case_text_is_parsed_within_time_limit(worst, parser):
    prefix, repeated = WORST[worst]
    text = (prefix + repeated * LENGTH)[:LENGTH]
    PARSERS[parser]("")  # Exclude one-time compilation from the timing.
    started = process_time()
    PARSERS[parser](text)
    assert process_time() - started < 3  # Catastrophic backtracking takes minutes.


@pytest.mark.parametrize("language", FEW_WORDS)
def test_long_repetitive_passages_are_diffed_within_time_limit(language):
    rng = Random(1)
    old, new = ("".join(rng.choices(FEW_WORDS[language], k=1_600)) for _ in range(2))
    started = process_time()
    pieces = diff_text(old, new)
    assert process_time() - started < 3
    assert (rebuild_old_text(pieces), rebuild_new_text(pieces)) == (old, new)
