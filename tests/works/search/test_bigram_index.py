"""The bigram index returns every match that a full scan would find."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.normalization import build_search_text, matches_search, parse_search_query
from portal.works.search import bigram_index

LETTERS = "abkoアカド角川工 -"


@pytest.mark.variation
@given(st.sets(st.integers(0, 3_000)))
def test_bitmap_packing_round_trips(numbers):
    assert list(
        bigram_index.iter_set_bits(bigram_index.unpack_bitmap(bigram_index.pack_bitmap(numbers)))
    ) == sorted(numbers)


@pytest.mark.variation
@given(st.lists(st.text(LETTERS, max_size=12), max_size=12), st.text(LETTERS, min_size=1, max_size=5))
def test_bigram_candidates_include_every_match(titles, query):
    texts = [(number, build_search_text([title])) for number, title in enumerate(titles, start=1)]
    bits = {
        gram: bigram_index.unpack_bitmap(packed) for gram, packed in bigram_index.build_bigram_index(texts)
    }
    words = parse_search_query(query)
    matches = {number for number, text in texts if matches_search(text, words)}
    candidates = set(bigram_index.iter_set_bits(bigram_index.find_candidate_bitmap(words, bits)))
    if any(all(bigram_index.query_bigrams(form) for form in forms) for forms in words):
        assert matches <= candidates
    if words and bigram_index.is_exact_query(words):
        assert matches == candidates


def test_single_kanji_is_indexed_but_single_latin_letter_is_not():
    texts = [
        (1, build_search_text(["霧の灯台守"])),
        (2, build_search_text(["灯"])),
        (3, build_search_text(["Mist"])),
    ]
    bits = {
        gram: bigram_index.unpack_bitmap(packed) for gram, packed in bigram_index.build_bigram_index(texts)
    }
    assert list(
        bigram_index.iter_set_bits(bigram_index.find_candidate_bitmap(parse_search_query("灯"), bits))
    ) == [1, 2]
    assert bigram_index.find_candidate_bitmap(parse_search_query("m"), bits) == 0
    assert list(
        bigram_index.iter_set_bits(bigram_index.find_candidate_bitmap(parse_search_query("m mist"), bits))
    ) == [3]
