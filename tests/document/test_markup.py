"""Parsing emphasis and footnote markup."""

import pytest
from hypothesis import strategies as st

from portal.document.markup import Span, SpanKind, check_marks, parse_spans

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
def test_source_is_parsed_into_text_emphasis_and_footnote_spans(source, pieces):
    assert parse_spans(source) == tuple(Span(*piece) for piece in pieces)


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
def test_unsupported_or_unclosed_markup_is_rejected(source):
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
def test_plain_text_and_supported_markup_are_accepted(source):
    assert check_marks(source) is None
