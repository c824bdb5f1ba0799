"""Redlines of texts and documents, from which both versions can be reconstructed."""

from difflib import SequenceMatcher

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.document import diff as text_diff
from portal.document.diff import (
    DiffKind,
    DiffPiece,
    diff_text,
    rebuild_new_text,
    rebuild_old_text,
    split_tokens,
)
from portal.document.document import BlockKind
from portal.document.plain_text import parse_document
from portal.document.redline import compare_documents, group_redline_rows, render_block_runs

TEXT = st.text(st.sampled_from("ab cd,.。 、会員の著作物0123'é𠮷\n"), max_size=60) | st.text(max_size=40)


@given(TEXT, TEXT)
def test_diff_reconstructs_old_and_new_text(old, new):
    pieces = diff_text(old, new)
    assert rebuild_old_text(pieces) == old
    assert rebuild_new_text(pieces) == new
    assert all(piece.text for piece in pieces)


@given(TEXT)
def test_diff_of_equal_texts_has_no_changes(text):
    assert all(piece.change is DiffKind.same for piece in diff_text(text, text))
    assert "".join(split_tokens(text)) == "".join(text_diff.split_phrases(text)) == text


DIFF_FORMATS = {DiffKind.same: "%s", DiffKind.removed: "[-%s]", DiffKind.added: "[+%s]"}


def format_diff(pieces):
    return "".join(DIFF_FORMATS[piece.change] % piece.text for piece in pieces)


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("The Members ask.", "The Members demand.", "The Members [-ask][+demand]."),
        # A space or short word between two changes is merged into them.
        ("The Members ask.", "The Member asks.", "The [-Members ask][+Member asks]."),
        ("works of the Members", "films by the members", "[-works of the Members][+films by the members]"),
        # A word between two additions stays unchanged.
        ("They ask.", "They now ask again.", "They [+now ]ask[+ again]."),
        ("要望いたします。", "要求いたします。", "[-要望][+要求]いたします。"),
        ("会員の著作物を使用", "会員各社の著作物を使用", "[-会員][+会員各社]の著作物を使用"),
        ("ガイドラインを示す", "ガイダンスを示す", "[-ガイドライン][+ガイダンス]を示す"),
        ("12月18日まで", "12月25日まで", "12月[-18][+25]日まで"),
        ("辻󠄀が", "辻が", "[-辻󠄀][+辻]が"),  # A variation selector stays with its base.
    ],
)
def test_diff_splits_latin_by_word_and_japanese_by_phrase(old, new, expected):
    assert format_diff(diff_text(old, new)) == expected


def test_diff_does_not_split_numbers():
    pieces = diff_text("in 30 days, 1,000 works", "in 31 days, 1,500 works")
    assert DiffPiece(DiffKind.removed, "30") in pieces
    assert DiffPiece(DiffKind.added, "1,500") in pieces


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
    """Build an English document from paragraphs by section ID. The text "x" becomes a demand."""
    number = 0
    source = "# Subject\n"
    for section_id, paragraphs in sections.items():
        source += f"\n## {section_id} {{#{section_id}}}\n"
        for text in paragraphs:
            if text == "x":
                number += 1
                source += f"\n{number}. {text} [by 2026-12-{10 + number}]\n"
            else:
                source += f"\n{text}\n"
    return parse_document(("en",), "en", {"en": source})


SECTIONS = st.dictionaries(st.sampled_from(["facts", "law", "demands", "talks"]), PARAGRAPHS, min_size=1)


def get_block_text(block):
    return "".join(text for text, _ in render_block_runs(block))


def lines_of(document):
    lines = [("", document.subject["en"])]
    for section in document.sections["en"]:
        lines.append((section.id, section.heading))
        lines += [(section.id, get_block_text(block)) for block in section.blocks]
    return lines


@pytest.mark.variation
@given(SECTIONS, SECTIONS)
def test_redline_reconstructs_old_and_new_document(old, new):
    before, after = doc(old), doc(new)
    lines = compare_documents(before, after, "en")
    assert [(line.section_id, rebuild_new_text(line.pieces)) for line in lines if line.is_new] == lines_of(
        after
    )
    kept = [line for line in lines if line.change not in {DiffKind.added, DiffKind.moved}]
    old_lines = [(line.section_id, rebuild_old_text(line.pieces)) for line in kept]
    assert sorted(old_lines) == sorted(lines_of(before))
    blocks = [(line.section_id, rebuild_old_text(line.pieces)) for line in kept if line.kind != "heading"]
    for section in before.sections["en"]:  # Block order and section order are both preserved.
        assert [text for item, text in blocks if item == section.id] == [
            get_block_text(item) for item in section.blocks
        ]
    headings = [line.section_id for line in kept if line.kind == "heading"]
    assert headings == [section.id for section in before.sections["en"]]


@given(SECTIONS, SECTIONS)
def test_moved_passage_has_linked_source_and_destination_lines(old, new):
    lines = compare_documents(doc(old), doc(new), "en")
    moved = sorted(rebuild_old_text(line.pieces) for line in lines if line.change is DiffKind.moved)
    assert moved == sorted(rebuild_old_text(line.pieces) for line in lines if line.change is DiffKind.left)
    assert all((line.other is not None) == (line.change in {DiffKind.moved, DiffKind.left}) for line in lines)


@pytest.mark.variation
@given(SECTIONS)
def test_redline_of_equal_documents_has_no_changes(sections):
    lines = compare_documents(doc(sections), doc(sections), "en")
    assert {line.change for line in lines} == {DiffKind.same}
    assert [stretch.same for stretch in group_redline_rows(lines)] == [True]


STOP = "The Company stops using the works of the Members for training."
TELL = "It tells the Association which works were used, and since when."
SEEN = "The Members have seen output in which their works can be recognised."
TALK = "The Association is ready to talk at any time."


def moves(lines):
    """Return (section, change, other heading, other number, diff) for both ends of each move."""
    return [
        (line.section_id, line.change.value, line.other.heading, line.other.number, format_diff(line.pieces))
        for line in lines
        if line.other
    ]


def test_redline_marks_paragraph_moved_within_section():
    lines = compare_documents(doc({"facts": [TALK, SEEN, STOP]}), doc({"facts": [SEEN, STOP, TALK]}), "en")
    assert moves(lines) == [("facts", "left", "facts", 3, f"[-{TALK}]"), ("facts", "moved", "facts", 1, TALK)]


def test_redline_marks_edits_in_paragraph_moved_to_other_section():
    reworded = TELL.replace("were used", "it used")
    lines = compare_documents(
        doc({"facts": [SEEN, TELL], "law": [STOP]}), doc({"facts": [SEEN], "law": [STOP, reworded]}), "en"
    )
    assert moves(lines) == [
        ("facts", "left", "law", 2, f"[-{TELL}]"),
        ("law", "moved", "facts", 2, TELL.replace("were used", "[-were][+it] used")),
    ]


def test_redline_marks_moved_section_as_single_move():
    texts = {"facts": [SEEN], "law": [STOP, TELL], "talks": [TALK]}
    lines = compare_documents(
        doc(texts), doc({section_id: texts[section_id] for section_id in ("talks", "facts", "law")}), "en"
    )
    assert moves(lines) == [
        ("talks", "moved", "talks", 3, "talks"),
        ("talks", "left", "talks", 1, "[-talks]"),
    ]


def test_redline_rows_are_grouped_into_changed_and_unchanged_runs():
    before, after = (
        doc({"facts": [SEEN, TELL], "law": [STOP], "talks": [TALK]}),
        doc({"facts": [SEEN, TELL], "law": [STOP.replace("stops", "ends")], "talks": [TALK]}),
    )
    assert [
        (stretch.same, len(stretch.lines))
        for stretch in group_redline_rows(compare_documents(before, after, "en"))
    ] == [
        (True, 4),
        (False, 2),
        (True, 2),
    ]


def test_redline_shows_changes_to_emphasis_and_footnotes():
    before, after = (
        doc({"facts": ["They ask *now* for it^[By letter.]."]}),
        doc({"facts": ["They ask now for it."]}),
    )
    line = compare_documents(before, after, "en")[-1]
    assert format_diff(line.pieces) == "They ask [-now][+now] for it[- [Note: By letter.]]."
    assert [piece.text for piece in line.pieces if piece.emphasis] == ["now"]


def test_redline_shows_changed_demand_deadline():
    before = parse_document(("en",), "en", {"en": "# S\n\n## D {#d}\n\n1. Explain. [by 2026-12-18]\n"})
    after = parse_document(("en",), "en", {"en": "# S\n\n## D {#d}\n\n1. Explain. [by 2027-01-15]\n"})
    line = compare_documents(before, after, "en")[-1]
    assert line.kind == BlockKind.demand
    assert line.change is DiffKind.changed
    assert DiffPiece(DiffKind.removed, "2026-12-18") in line.pieces


@pytest.mark.parametrize("language", ["en", "ja"])
def test_redline_marks_added_language_as_entirely_new(language):
    before = parse_document(("en",), "en", {"en": "# S\n\n## D {#d}\n\ntext\n"})
    after = parse_document(
        ("en", "ja"), "en", {"en": "# S\n\n## D {#d}\n\ntext\n", "ja": "# 題\n\n## 章 {#d}\n\n文\n"}
    )
    changes = {line.change for line in compare_documents(before, after, language)}
    assert changes == ({DiffKind.same} if language == "en" else {DiffKind.added})


def test_redline_compares_only_changed_parts_of_long_letter(monkeypatch):
    """Counts work instead of time: only the differing middle of each changed passage is compared."""
    sentence = (
        "The Members consider that their reproduction in the course of training may infringe, number %d. "
    )
    paragraphs = ["".join(sentence % (n * 10 + m) for m in range(6)) for n in range(50)]
    edited = [text.replace("may", "does", 1) if n % 5 == 0 else text for n, text in enumerate(paragraphs)]
    sizes = []
    monkeypatch.setattr(text_diff, "SequenceMatcher", make_counting_matcher(sizes))
    compare_documents(doc({"facts": paragraphs}), doc({"facts": edited}), "en")
    assert len(sizes) == 10
    assert sum(sizes) == 20, "one word each became another"


def make_counting_matcher(sizes):
    def matcher(junk, old, new, *, autojunk):
        sizes.append(len(old) + len(new))
        return SequenceMatcher(junk, old, new, autojunk=autojunk)

    return matcher
