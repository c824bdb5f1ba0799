"""Two edits of one text: what does not touch is put together, and nothing that anybody wrote is lost."""

from hypothesis import given
from hypothesis import strategies as st

from portal.drafting.text.merge import list_changed_passages, merge_texts
from portal.drafting.text.plain_text import split_passages
from portal.drafting.text.redline import rebuild_new_text, rebuild_old_text

BASE = "# Request\n\n## Facts {#facts}\n\nOne.\n\nTwo.\n\nThree.\n\n## Demands {#demands}\n\n1. Stop.\n2. Explain.\n3. Answer.\n"


def test_edits_of_different_passages_are_put_together():
    theirs = BASE.replace("One.", "One, by them.").replace("Three.\n", "Three.\n\nFour, by them.\n")
    yours = BASE.replace("Two.", "Two, by you.").replace("# Request", "# Formal request")
    both = merge_texts(BASE, theirs, yours)
    assert both.touching == ()
    assert split_passages(both.text)[:6] == [
        "# Formal request", "## Facts {#facts}", "One, by them.", "Two, by you.", "Three.", "Four, by them.",
    ]  # fmt: skip


def test_a_demand_that_comes_does_not_touch_those_behind_it():
    theirs = BASE.replace("2. Explain.\n3. Answer.", "2. Delete.\n3. Explain.\n4. Answer.")
    yours = BASE.replace("3. Answer.", "3. Answer in writing.")
    both = merge_texts(BASE, theirs, yours)
    assert both.touching == ()
    assert split_passages(both.text)[-4:] == [
        "1. Stop.",
        "2. Delete.",
        "3. Explain.",
        "4. Answer in writing.",
    ]


def test_where_both_changed_the_same_passage_both_versions_stand_there():
    both = merge_texts(BASE, BASE.replace("Two.", "Two A."), BASE.replace("Two.", "Two B."))
    assert both.touching == (("Two A.", "Two B."),)
    assert split_passages(both.text)[2:6] == ["One.", "Two A.", "Two B.", "Three."]
    gone = merge_texts(BASE, BASE.replace("Two.\n\n", ""), BASE.replace("Two.", "Two B."))
    assert gone.touching == (("", "Two B."),)
    assert "Two B." in gone.text


WORDS = st.lists(st.sampled_from(["a", "b", "c", "d", "e", "1. x", "2. y", "## h"]), max_size=7)


def text(words):
    return "\n\n".join(words) + "\n"


def unnumbered(source):
    return {one.lstrip("0123456789. ") for one in split_passages(source)}


@given(WORDS, WORDS, WORDS)
def test_nothing_that_either_wrote_is_lost(base, theirs, yours):
    both = unnumbered(merge_texts(text(base), text(theirs), text(yours)).text)
    old = unnumbered(text(base))
    assert both >= (unnumbered(text(theirs)) | unnumbered(text(yours))) - old
    assert both <= unnumbered(text(theirs)) | unnumbered(text(yours))


@given(WORDS, WORDS)
def test_who_alone_changed_it_is_right(base, mine):
    assert merge_texts(text(base), text(base), text(mine)).text == text(mine)
    assert merge_texts(text(base), text(mine), text(base)).text == text(mine)
    assert merge_texts(text(base), text(mine), text(mine)).text == text(mine)


def test_what_the_other_changed_is_shown_passage_by_passage():
    lines = list_changed_passages(BASE, BASE.replace("Two.", "Two more.").replace("Three.\n\n", ""))
    assert [(rebuild_old_text(one.pieces), rebuild_new_text(one.pieces)) for one in lines] == [
        ("Two. Three.", "Two more.")
    ]
