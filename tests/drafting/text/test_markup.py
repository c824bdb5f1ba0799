"""Emphasis and footnotes come back as they were written; nothing else is taken for a mark."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.drafting.text.markup import (
    Span,
    SpanKind,
    check_marks,
    escape_markup,
    parse_spans,
    spans_to_source,
    strip_markup,
)

WORDS, EMPHASIS, NOTE = SpanKind.words, SpanKind.emphasis, SpanKind.note
SIGNS = st.text(st.sampled_from("ab 、会*^[]\\1"), min_size=1, max_size=12)


@pytest.mark.parametrize(
    ("source", "pieces"),
    [
        ("A *firm* word.", [(WORDS, "A "), (EMPHASIS, "firm"), (WORDS, " word.")]),
        ("要望^[第21条]する。", [(WORDS, "要望"), (NOTE, "第21条"), (WORDS, "する。")]),
        ("5 * 3 = 15 and 2^[", [(WORDS, "5 * 3 = 15 and 2^[")]),
        (r"\*not\* this", [(WORDS, "*not* this")]),
        (r"A^[with \] and \\]B", [(WORDS, "A"), (NOTE, r"with ] and \ ".strip()), (WORDS, "B")]),
        ("A^[with * in it]", [(WORDS, "A"), (NOTE, "with * in it")]),
        ("[1] is plain", [(WORDS, "[1] is plain")]),
        ("", []),
    ],
)
def test_what_a_paragraph_holds(source, pieces):
    assert parse_spans(source) == tuple(Span(*one) for one in pieces)


@given(st.lists(st.tuples(st.sampled_from(SpanKind), SIGNS), max_size=6))
def test_pieces_are_written_and_read_back(given_):
    pieces = []
    for kind, signs in given_:
        text = signs if kind is WORDS else signs.strip()
        if not text or (pieces and pieces[-1].kind is kind is WORDS):
            continue
        pieces.append(Span(kind, text))
    assert parse_spans(spans_to_source(tuple(pieces))) == tuple(pieces)


@given(SIGNS)
def test_any_words_can_be_written(words):
    assert strip_markup(escape_markup(words)) == words


@pytest.mark.parametrize(
    "source",
    [
        "**bold**",
        "see [here](https://x.example)",
        "![x](/etc/passwd)",
        "- first",
        "`code`",
        "an *open one",
        "a^[b",
        "a^[] b",
    ],
)
def test_what_it_cannot_hold_is_refused(source):
    assert check_marks(source) is not None


@pytest.mark.parametrize(
    "source",
    [
        "5 * 3",
        "a *good* one",
        "a^[note *with* this]",
        r"\*",
        "A [sic] word",
        "<b>plain</b>",
        "会員の*強調*です",
    ],
)
def test_plain_words_are_not(source):
    assert check_marks(source) is None
