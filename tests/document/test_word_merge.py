"""Merging two edits of one passage."""

import pytest

from portal.document.merge import merge_texts
from portal.document.word_merge import merge_words


@pytest.mark.parametrize(
    ("base", "first", "second"),
    [
        ("It is lawful.", ("is", "is not"), ("lawful", "unlawful")),
        ("We have authorised it.", ("have", "have not"), ("authorised", "not licensed")),
        ("適法です。", ("適法", "違法"), ("です", "ではありません")),
        ("Please stop.", (".", ". Reply."), (".", ". Call us.")),
        ("Please stop. Reply.", (" Reply.", ""), ("Reply", "Reply today")),
        ("Please stop. Reply.", (" Reply.", ""), ("Please stop. ", "")),
        ("We ask Aoba Inc. Japan to stop.", ("ask", "urge"), ("stop", "pay")),
        ("We ask the U.S. Senate to stop.", ("ask", "urge"), ("stop", "pay")),
        ("We ask Yahoo! Japan to stop.", ("ask", "urge"), ("stop", "pay")),
        ("We ask<br>Aoba to stop.", ("ask", "urge"), ("stop", "pay")),
        ("映画はあおば！の続編です。", ("映画", "漫画"), ("続編", "原作")),
        ("We ask.^[See page two.] Reply.", ("ask", "urge"), ("two", "ten")),
        ("We ask. Reply.", ("We ask. Reply.", "**We ask. Reply.**"), ("Reply", "*Reply*")),
        ("We ask. Reply.", ("ask.", "ask that"), ("Reply", "Answer")),
    ],
)
def test_conflicting_edits_keep_one_authors_sentence(base, first, second):
    versions = base.replace(*first), base.replace(*second)
    for current, wanted in (versions, versions[::-1]):
        assert merge_words(base, current, wanted) == (current, False)
        assert merge_texts(base, current, wanted, by_word=True).touching == ((current, wanted),)


@pytest.mark.parametrize(
    ("base", "first", "second"),
    [
        ("We ask. Reply.", ("ask", "urge"), ("Reply.", "Reply.\n\nThank you.")),
        ("We ask. Reply.", ("ask", "urge"), (" Reply", "\n\nReply")),
        ("1. We ask. Reply. [by 2027-01-31]", ("Reply", "Answer"), ("01-31", "02-28")),
        ("- We ask.", ("- ", "- Please read this. "), ("ask", "urge")),
        ("| Films |  | Ten |", ("Films", "Games"), ("Ten", "Two")),
        ("**求めます。**回答を。**至急**です。", ("求め", "願い"), ("回答", "返答")),
    ],
)
def test_independent_edits_to_one_block_merge(base, first, second):
    merged = merge_texts(base, base.replace(*first), base.replace(*second), by_word=True)
    assert (merged.text, merged.touching) == (base.replace(*first).replace(*second) + "\n", ())


def test_conflicting_versions_of_a_paragraph_differ_only_in_the_conflict():
    merged = merge_texts("We ask. Reply.", "We urge. Reply now.", "We beg. Reply.", by_word=True)
    assert merged.touching == (("We urge. Reply now.", "We beg. Reply now."),)


@pytest.mark.parametrize(
    ("theirs", "yours"),
    [("A X B C", "A Y B C"), ("X A B C", "A B C X"), ("B C A", "B C")],
)
def test_paragraph_placed_differently_by_both_is_a_conflict(theirs, yours):
    assert merge_texts(
        *(text.replace(" ", "\n\n") for text in ("A B C", theirs, yours)), by_word=True
    ).touching
