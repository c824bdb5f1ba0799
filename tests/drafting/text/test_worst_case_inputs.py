"""No text that somebody can send keeps the portal busy: 100,000 characters of the worst kind."""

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
READ = {
    "marks": parse_spans,
    "marks that are none": check_marks,
    "figures in English": lambda text: extract_quantities(text, "en"),
    "figures in Japanese": lambda text: extract_quantities(text, "ja"),
    "competition law": lambda text: screen_text(text, "en"),
    "editing text": lambda text: plain_text.parse_source(f"# a\n\n## b {{#c}}\n\n{text}.\n"),
}


@pytest.mark.parametrize("read", READ)
@pytest.mark.parametrize("worst", WORST)
def test_the_worst_text_is_read_in_a_moment(worst, read):
    first, again = WORST[worst]
    text = (first + again * LENGTH)[:LENGTH]
    READ[read]("")  # what is compiled once is not the text's
    began = process_time()
    READ[read](text)
    assert process_time() - began < 3  # one that tries everything takes minutes


@pytest.mark.parametrize("language", FEW_WORDS)
def test_two_long_passages_of_few_words_are_compared_in_a_moment(language):
    some = Random(1)
    old, new = ("".join(some.choices(FEW_WORDS[language], k=1_600)) for _ in range(2))
    began = process_time()
    pieces = diff_text(old, new)
    assert process_time() - began < 3
    assert (rebuild_old_text(pieces), rebuild_new_text(pieces)) == (old, new)
