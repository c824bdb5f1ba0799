"""The index of pairs of letters: it leaves out nothing that a look at every text would find."""

from hypothesis import given
from hypothesis import strategies as st

from portal.core.normalization import asked, contains, stored
from portal.works.search import bigram_index

LETTERS = "abkoアカド角川工 -"


@given(st.sets(st.integers(0, 3_000)))
def test_numbers_are_packed_and_unpacked(numbers):
    assert list(bigram_index.members_of(bigram_index.unpack(bigram_index.pack(numbers)))) == sorted(numbers)


@given(st.lists(st.text(LETTERS, max_size=12), max_size=12), st.text(LETTERS, min_size=1, max_size=5))
def test_candidates_hold_all_that_is_found(titles, typed):
    texts = [(number, stored([title])) for number, title in enumerate(titles, start=1)]
    bits = {gram: bigram_index.unpack(packed) for gram, packed in bigram_index.index(texts)}
    words = asked(typed)
    found = {number for number, text in texts if contains(text, words)}
    candidates = set(bigram_index.members_of(bigram_index.candidates(words, bits)))
    if any(all(bigram_index.of_form(form) for form in forms) for forms in words):
        assert found <= candidates
    if words and bigram_index.exact(words):
        assert found == candidates


def test_one_kanji_is_looked_for_alone_and_one_letter_is_not():
    texts = [(1, stored(["霧の灯台守"])), (2, stored(["灯"])), (3, stored(["Mist"]))]
    bits = {gram: bigram_index.unpack(packed) for gram, packed in bigram_index.index(texts)}
    assert list(bigram_index.members_of(bigram_index.candidates(asked("灯"), bits))) == [1, 2]
    assert bigram_index.candidates(asked("m"), bits) == 0
    assert list(bigram_index.members_of(bigram_index.candidates(asked("m mist"), bits))) == [3]
