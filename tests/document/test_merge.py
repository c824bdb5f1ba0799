"""Three-way merge of concurrent edits, which must lose neither author's text."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.document.diff import rebuild_new_text, rebuild_old_text
from portal.document.merge import list_changed_passages, merge_texts
from portal.document.plain_text import SourceParser

BASE = "# Request\n\n## Facts {#facts}\n\nOne.\n\nTwo.\n\nThree.\n\n## Demands {#demands}\n\n1. Stop.\n2. Explain.\n3. Answer.\n"


def split_passages(source):
    return [chunk.text for chunk, _entry in SourceParser(source).chunks]


def test_edits_to_different_passages_merge_without_conflict():
    theirs = BASE.replace("One.", "One, by them.").replace("Three.\n", "Three.\n\nFour, by them.\n")
    yours = BASE.replace("Two.", "Two, by you.").replace("# Request", "# Formal request")
    merged = merge_texts(BASE, theirs, yours)
    assert merged.touching == ()
    assert split_passages(merged.text)[:6] == [
        "# Formal request",
        "## Facts {#facts}",
        "One, by them.",
        "Two, by you.",
        "Three.",
        "Four, by them.",
    ]


def test_inserted_demand_does_not_conflict_with_edit_of_later_demand():
    theirs = BASE.replace("2. Explain.\n3. Answer.", "2. Delete.\n3. Explain.\n4. Answer.")
    yours = BASE.replace("3. Answer.", "3. Answer in writing.")
    merged = merge_texts(BASE, theirs, yours)
    assert merged.touching == ()
    assert split_passages(merged.text)[-4:] == [
        "1. Stop.",
        "2. Delete.",
        "3. Explain.",
        "4. Answer in writing.",
    ]


def test_conflicting_edits_keep_both_versions():
    merged = merge_texts(BASE, BASE.replace("Two.", "Two A."), BASE.replace("Two.", "Two B."))
    assert merged.touching == (("Two A.", "Two B."),)
    assert split_passages(merged.text)[2:6] == ["One.", "Two A.", "Two B.", "Three."]
    with_deletion = merge_texts(BASE, BASE.replace("Two.\n\n", ""), BASE.replace("Two.", "Two B."))
    assert with_deletion.touching == (("", "Two B."),)
    assert "Two B." in with_deletion.text


WORDS = st.lists(st.sampled_from(["a", "b", "c", "d", "e", "1. x", "2. y", "## h"]), max_size=7)


def text(words):
    return "\n\n".join(words) + "\n"


def unnumbered(source):
    return {passage.lstrip("0123456789. ") for passage in split_passages(source)}


@given(WORDS, WORDS, WORDS)
def test_merge_keeps_all_new_text_from_both_sides(base, theirs, yours):
    merged = unnumbered(merge_texts(text(base), text(theirs), text(yours)).text)
    old = unnumbered(text(base))
    assert merged >= (unnumbered(text(theirs)) | unnumbered(text(yours))) - old
    assert merged <= unnumbered(text(theirs)) | unnumbered(text(yours))


@pytest.mark.variation
@given(WORDS, WORDS)
def test_one_sided_or_identical_edit_merges_to_that_edit(base, mine):
    assert merge_texts(text(base), text(base), text(mine)).text == text(mine)
    assert merge_texts(text(base), text(mine), text(base)).text == text(mine)
    assert merge_texts(text(base), text(mine), text(mine)).text == text(mine)


def test_changed_passages_are_listed_with_old_and_new_text():
    lines = list_changed_passages(BASE, BASE.replace("Two.", "Two more.").replace("Three.\n\n", ""))
    assert [(rebuild_old_text(line.pieces), rebuild_new_text(line.pieces)) for line in lines] == [
        ("Two. Three.", "Two more.")
    ]


COPIED, HARM = "You copied our recordings without a licence.", "Our members have suffered serious harm."


@pytest.mark.parametrize("step", [1, -1])
def test_deleted_paragraph_is_not_paired_with_its_edited_neighbour(step):
    yours, theirs = COPIED.replace("our", "all our"), HARM.replace("serious", "grave")
    merged = merge_texts(
        text([COPIED, HARM][::step]), text([theirs]), text([yours, HARM][::step]), by_word=True
    )
    assert merged.touching == (("", yours),)
    assert merged.text == text([yours, theirs][::step])


def test_inserted_paragraph_is_not_part_of_a_conflict_in_its_neighbour():
    theirs, yours = HARM.replace("serious", "grave"), HARM.replace("serious", "lasting")
    merged = merge_texts(text([HARM]), text([COPIED, theirs]), text([yours]), by_word=True)
    assert merged.touching == ((theirs, yours),)
    assert merged.text == text([COPIED, theirs, yours])


FIVE = [
    "Alpha opens here. Apples are red.",
    "Bravo comes second. Bananas are yellow.",
    "Charlie is third. Cherries are dark.",
    "Delta is fourth. Dates are sweet.",
    "Echo ends it. Elders are tall.",
]


@pytest.mark.parametrize("step", [1, -1])
@pytest.mark.parametrize("edit", [("sweet", "sour"), ("fourth. ", "fourth.\n\n")])
def test_edit_follows_a_paragraph_that_the_other_side_moved(edit, step):
    moved = text(FIVE[n] for n in (0, 3, 1, 2, 4))
    merged = merge_texts(text(FIVE), *[moved, text(FIVE).replace(*edit)][::step], by_word=True)
    assert (merged.text, merged.touching) == (moved.replace(*edit), ())


@pytest.mark.variation
@pytest.mark.parametrize("replacement", ["", "We withdraw all of that."])
def test_moving_a_paragraph_conflicts_with_deleting_or_replacing_it(replacement):
    moved = text(FIVE[n] for n in (0, 3, 1, 2, 4))
    assert merge_texts(text(FIVE), moved, text(FIVE).replace(FIVE[3], replacement), by_word=True).touching
