"""Merging two edits of one passage."""

import pytest

from portal.drafting.text.merge import merge_texts
from portal.drafting.text.word_merge import merge_words

BASE = "We ask you to stop using the work of our members."


@pytest.mark.parametrize(
    ("current", "wanted", "merged", "fits"),
    [
        ({"using": "copying"}, {"ask": "urge", "our": "all"}, {"ask": "urge", "our": "all"}, True),
        ({"ask": "require"}, {"ask": "urge", "our": "all"}, {"our": "all"}, False),
        ({"work": "works"}, {"work": "works"}, {}, True),
        ({"ask": "urge", "work": "new work"}, {"work": "new work"}, {}, True),
        ({"stop": "now stop"}, {"stop": "soon stop"}, {}, False),
        ({".": ". Reply."}, {".": ". Call us."}, {"Reply.": "Reply. Call us."}, True),
        ({".": ". Reply."}, {".": ". Reply. Call us."}, {}, False),
    ],
)
def test_current_edits_stay_and_fitting_edits_apply_once(current, wanted, merged, fits):
    current_text = edit(BASE, current)
    assert merge_words(BASE, current_text, edit(BASE, wanted)) == (edit(current_text, merged), fits)


def edit(text, replacements):
    for old, new in replacements.items():
        text = text.replace(old, new)
    return text


def test_japanese_is_merged_by_phrase():
    merged = merge_words(
        "会員の作品を学習しました。", "各社の作品を学習しました。", "会員の作品を複製しました。"
    )
    assert merged == ("各社の作品を複製しました。", True)


def test_conflicting_versions_of_a_paragraph_differ_only_in_the_conflict():
    base = f"# Fees\n\n{BASE}\n"
    theirs, yours = edit(base, {"ask": "urge", "our": "all"}), edit(base, {"ask": "beg"})
    versions = tuple(edit(BASE, {"ask": verb, "our": "all"}) for verb in ("urge", "beg"))
    assert merge_texts(base, theirs, yours, by_word=True).touching == (versions,)
