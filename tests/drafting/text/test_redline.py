"""Redlines: applied they give the new text, reversed the old."""

from difflib import SequenceMatcher

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.drafting.text import diff as text_diff
from portal.drafting.text.document import BlockKind
from portal.drafting.text.plain_text import parse_document
from portal.drafting.text.redline import (
    DiffKind,
    DiffPiece,
    compare_documents,
    diff_text,
    group_redline_rows,
    rebuild_new_text,
    rebuild_old_text,
    render_block_runs,
    split_tokens,
)

TEXT = st.text(st.sampled_from("ab cd,.。 、会員の著作物0123'é𠮷\n"), max_size=60) | st.text(max_size=40)


@given(TEXT, TEXT)
def test_applying_gives_the_new_text_and_reversing_the_old(old, new):
    found = diff_text(old, new)
    assert rebuild_old_text(found) == old
    assert rebuild_new_text(found) == new
    assert all(piece.text for piece in found)


@given(TEXT)
def test_nothing_is_marked_where_texts_are_equal(text):
    assert all(piece.change is DiffKind.same for piece in diff_text(text, text))
    assert "".join(split_tokens(text)) == "".join(text_diff.split_phrases(text)) == text


SHOWN = {DiffKind.same: "%s", DiffKind.removed: "[-%s]", DiffKind.added: "[+%s]"}


def read(pieces):
    return "".join(SHOWN[piece.change] % piece.text for piece in pieces)


@pytest.mark.parametrize(
    ("old", "new", "shown"),
    [
        ("The Members ask.", "The Members demand.", "The Members [-ask][+demand]."),
        # What stays the same for a space or a short word between two changes belongs to them.
        ("The Members ask.", "The Member asks.", "The [-Members ask][+Member asks]."),
        ("works of the Members", "films by the members", "[-works of the Members][+films by the members]"),
        # But a word between two additions stays what it is.
        ("They ask.", "They now ask again.", "They [+now ]ask[+ again]."),
        ("要望いたします。", "要求いたします。", "[-要望][+要求]いたします。"),
        ("会員の著作物を使用", "会員各社の著作物を使用", "[-会員][+会員各社]の著作物を使用"),
        ("ガイドラインを示す", "ガイダンスを示す", "[-ガイドライン][+ガイダンス]を示す"),
        ("12月18日まで", "12月25日まで", "12月[-18][+25]日まで"),
        ("辻󠄀が", "辻が", "[-辻󠄀][+辻]が"),  # a character's own form is not parted from it
    ],
)
def test_by_word_in_latin_and_by_phrase_in_japanese(old, new, shown):
    assert read(diff_text(old, new)) == shown


def test_a_number_is_never_cut():
    found = diff_text("in 30 days, 1,000 works", "in 31 days, 1,500 works")
    assert DiffPiece(DiffKind.removed, "30") in found
    assert DiffPiece(DiffKind.added, "1,500") in found


WORDS = st.sampled_from(
    [
        "alpha beta gamma delta",
        "one two three four",
        "会員は要望する",
        "x",
        "alpha beta gamma epsilon",
        "x *y*^[z]",
    ]
)
PARAGRAPHS = st.lists(WORDS, min_size=1, max_size=5)


def doc(sections):
    number = 0
    source = "# Subject\n"
    for one, paragraphs in sections.items():
        source += f"\n## {one} {{#{one}}}\n"
        for text in paragraphs:
            if text == "x":
                number += 1
                source += f"\n{number}. {text} [by 2026-12-{10 + number}]\n"
            else:
                source += f"\n{text}\n"
    return parse_document(("en",), "en", {"en": source})


SECTIONS = st.dictionaries(st.sampled_from(["facts", "law", "demands", "talks"]), PARAGRAPHS, min_size=1)


def words_of(block):
    return "".join(text for text, _ in render_block_runs(block))


def lines_of(document):
    found = [("", document.subject["en"])]
    for section in document.sections["en"]:
        found.append((section.id, section.heading))
        found += [(section.id, words_of(block)) for block in section.blocks]
    return found


@given(SECTIONS, SECTIONS)
def test_a_whole_letter_can_be_read_back_both_ways(old, new):
    before, after = doc(old), doc(new)
    lines = compare_documents(before, after, "en")
    assert [(line.section_id, rebuild_new_text(line.pieces)) for line in lines if line.is_new] == lines_of(
        after
    )
    gone = [(line.section_id, rebuild_old_text(line.pieces)) for line in lines if line.is_old]
    assert sorted(gone) == sorted(lines_of(before))
    blocks = [
        (line.section_id, rebuild_old_text(line.pieces))
        for line in lines
        if line.is_old and line.kind != "heading"
    ]
    for section in before.sections["en"]:  # the order within each section is kept, and that of the sections
        assert [text for one, text in blocks if one == section.id] == [
            words_of(one) for one in section.blocks
        ]
    headings = [line.section_id for line in lines if line.is_old and line.kind == "heading"]
    assert headings == [section.id for section in before.sections["en"]]


@given(SECTIONS, SECTIONS)
def test_what_moved_has_two_ends_that_know_of_each_other(old, new):
    lines = compare_documents(doc(old), doc(new), "en")
    came = sorted(rebuild_old_text(line.pieces) for line in lines if line.change is DiffKind.moved)
    assert came == sorted(rebuild_old_text(line.pieces) for line in lines if line.change is DiffKind.left)
    assert all((line.other is not None) == (line.change in {DiffKind.moved, DiffKind.left}) for line in lines)


@given(SECTIONS)
def test_no_line_is_marked_where_letters_are_equal(sections):
    lines = compare_documents(doc(sections), doc(sections), "en")
    assert {line.change for line in lines} == {DiffKind.same}
    assert [stretch.same for stretch in group_redline_rows(lines)] == [True]


STOP = "The Company stops using the works of the Members for training."
TELL = "It tells the Association which works were used, and since when."
SEEN = "The Members have seen output in which their works can be recognised."
TALK = "The Association is ready to talk at any time."


def moves(lines):
    return [
        (line.section_id, line.change.value, line.other.heading, line.other.number, read(line.pieces))
        for line in lines
        if line.other
    ]


def test_a_paragraph_that_moved_within_its_section():
    lines = compare_documents(doc({"facts": [TALK, SEEN, STOP]}), doc({"facts": [SEEN, STOP, TALK]}), "en")
    assert moves(lines) == [("facts", "left", "facts", 3, f"[-{TALK}]"), ("facts", "moved", "facts", 1, TALK)]


def test_a_paragraph_that_moved_to_another_section_and_what_changed_in_it():
    told = TELL.replace("were used", "it used")
    lines = compare_documents(
        doc({"facts": [SEEN, TELL], "law": [STOP]}), doc({"facts": [SEEN], "law": [STOP, told]}), "en"
    )
    assert moves(lines) == [
        ("facts", "left", "law", 2, f"[-{TELL}]"),
        ("law", "moved", "facts", 2, TELL.replace("were used", "[-were][+it] used")),
    ]


def test_a_section_that_moved_is_moved_as_a_whole():
    texts = {"facts": [SEEN], "law": [STOP, TELL], "talks": [TALK]}
    lines = compare_documents(doc(texts), doc({one: texts[one] for one in ("talks", "facts", "law")}), "en")
    assert moves(lines) == [
        ("talks", "moved", "talks", 3, "talks"),
        ("talks", "left", "talks", 1, "[-talks]"),
    ]


def test_only_what_changed_is_left_when_the_rest_is_folded():
    before, after = (
        doc({"facts": [SEEN, TELL], "law": [STOP], "talks": [TALK]}),
        doc({"facts": [SEEN, TELL], "law": [STOP.replace("stops", "ends")], "talks": [TALK]}),
    )
    assert [(stretch.same, len(stretch.lines)) for stretch in group_redline_rows(compare_documents(before, after, "en"))] == [
        (True, 4), (False, 2), (True, 2),
    ]  # fmt: skip


def test_emphasis_and_footnotes_are_read_and_compared():
    before, after = (
        doc({"facts": ["They ask *now* for it^[By letter.]."]}),
        doc({"facts": ["They ask now for it."]}),
    )
    line = compare_documents(before, after, "en")[-1]
    assert read(line.pieces) == "They ask [-now][+now] for it[- [Note: By letter.]]."
    assert [piece.text for piece in line.pieces if piece.emphasis] == ["now"]


def test_a_demand_shows_a_moved_deadline():
    before = parse_document(("en",), "en", {"en": "# S\n\n## D {#d}\n\n1. Explain. [by 2026-12-18]\n"})
    after = parse_document(("en",), "en", {"en": "# S\n\n## D {#d}\n\n1. Explain. [by 2027-01-15]\n"})
    line = compare_documents(before, after, "en")[-1]
    assert line.kind == BlockKind.demand
    assert line.change is DiffKind.changed
    assert DiffPiece(DiffKind.removed, "2026-12-18") in line.pieces


@pytest.mark.parametrize("language", ["en", "ja"])
def test_a_language_that_was_added_is_all_new(language):
    before = parse_document(("en",), "en", {"en": "# S\n\n## D {#d}\n\ntext\n"})
    after = parse_document(
        ("en", "ja"), "en", {"en": "# S\n\n## D {#d}\n\ntext\n", "ja": "# 題\n\n## 章 {#d}\n\n文\n"}
    )
    changes = {line.change for line in compare_documents(before, after, language)}
    assert changes == ({DiffKind.same} if language == "en" else {DiffKind.added})


def test_a_long_letter_is_compared_without_looking_at_every_pair_of_words(monkeypatch):
    """Work, not time: only passages that changed are taken apart, and of them only the middle that did."""
    sentence = (
        "The Members consider that their reproduction in the course of training may infringe, number %d. "
    )
    paragraphs = ["".join(sentence % (n * 10 + m) for m in range(6)) for n in range(50)]
    edited = [text.replace("may", "does", 1) if n % 5 == 0 else text for n, text in enumerate(paragraphs)]
    seen = []
    monkeypatch.setattr(text_diff, "SequenceMatcher", counting(seen))
    compare_documents(doc({"facts": paragraphs}), doc({"facts": edited}), "en")
    assert len(seen) == 10
    assert sum(seen) == 20, "one word each became another"


def counting(seen):
    def matcher(junk, old, new, *, autojunk):
        seen.append(len(old) + len(new))
        return SequenceMatcher(junk, old, new, autojunk=autojunk)

    return matcher
