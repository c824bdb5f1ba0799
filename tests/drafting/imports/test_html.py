"""Pasted HTML loses its private text, and keeps its list labels and table columns."""

import pytest

from portal.core.errors import ValidationError
from portal.document.lists import format_label
from portal.drafting.imports.html import read_html

PRIVATE = {
    "Word comment": ("comments", "<a class=msocomanchor>[K1]</a><div style='mso-element:\ncomment-list'><p>Secret</p></div>"),
    "unstyled comment": ("comments", "<a href='#_msocom_1'>[K1]</a><p><a href='#_msoanchor_1'>[K1]</a>Secret</p>"),
    "Google comment": ("comments", "<sup><a href='#cmnt1'>[a]</a></sup><div><p><a href='#cmnt_ref1'>[a]</a>A</p><p>Secret</p></div>"),
    "LibreOffice comment": ("comments", "<meta name=generator content='LibreOffice 7'><!-- Secret -->"),
    "Word deletion": ("struck_text", "<span class=msoDel>Secret</span>"),
    "web deletion": ("struck_text", "<span class='TextRun TrackChangeTextDeletion'>Secret</span>"),
    "deleted row": ("struck_text", "<table><tr style='mso-table-deleted:Kay'><td>Secret</table>"),
    "struck item": ("struck_text", "<ul><li style='text-decoration:underline line-through'>Secret</ul>"),
    "Word hidden": ("hidden_text", "<span style='mso-hide:all'>Secret</span>"),
    "named style": ("hidden_text", "<style><!-- /* Styles */ p.Aside, li.Aside {display:none} --></style><p class=Aside>Secret</p>"),
    "hidden row": ("hidden_text", "<table><tr style='display:none !important'><td>Secret</table>"),
    "hidden item": ("hidden_text", "<ol><li hidden>Secret</ol>"),
    "note in deletion": ("hidden_text", "<del><a href='#_ftn1'>[1]</a></del><div id=ftn1>Secret</div>"),
    "hidden note mark": ("hidden_text", "<a hidden href='#_ftn1'>[1]</a><div id=ftn1>Secret</div>"),
    "header": ("header", "<div style='mso-element:header'>Secret</div>"),
}  # fmt: skip


def read_lines(html):
    return [
        f"{'  ' * block.level}{format_label(block.style, block.number)} {block.text}"
        if block.kind == "item"
        else block.text
        for block in read_html(html).entries
        if block.text
    ]


@pytest.mark.parametrize(("loss", "markup"), PRIVATE.values(), ids=PRIVATE)
def test_private_text_is_removed_and_reported(loss, markup):
    html = f"<div><p>Before</p>{markup}After</div>"
    assert read_lines(html) == ["Before", "After"]
    assert [kind for kind, text in read_html(html).losses if "Secret" in text] == [loss]


def test_commented_and_inserted_words_are_kept():
    html = (
        "<style>@media print {.a {color:red} p {display:none}} .b {display:none}</style><!--StartFragment-->"
        "<p><a style='mso-comment-reference:K_1'>Ten</a> <ins>working</ins> "
        "<span class=b style='display:inline'>days</span></p>"
    )
    assert read_lines(html) == ["Ten working days"]
    assert read_html(html).losses == [("tracked_changes", "")]


def test_list_from_word_for_the_web_keeps_levels_and_labels():
    items = [(1, 3, "1", "%1."), (2, 1, "a", "(%2)"), (1, 4, "1", "%1."), (2, 2, "1", "%1.%2")]
    html = "".join(
        f"<ol start={start} type={kind}><li data-aria-level={level} data-leveltext='{label}'><p>Fees</p></ol>"
        for level, start, kind, label in items
    )
    assert read_lines(html) == ["3. Fees", "  (a) Fees", "4. Fees", "4.2 Fees"]


@pytest.mark.parametrize(
    ("html", "lines"),
    [
        ("<ol><li>A<li value=7>B<li hidden>X<li>C</ol>", ["1. A", "7. B", "8. C"]),
        ("<ol reversed><li>A<li>B</ol>", ["2. A", "1. B"]),
        ("<ol start=2027><li>A</ol>", ["2027. A"]),
        ("<ol><li>A<ul><li>B</li></ul>C</li></ol>", ["1. A", "  • B", "C"]),
        ("<p>A<a href='#_ftn4'>(4)</a></p>", ["A(4)"]),
        ("A<a href='#sdfootnote1sym'>1</a><div id=sdfootnote1><a href='#sdfootnote1anc'>1</a>B</div>", ["A^[B]"]),
    ],
)  # fmt: skip
def test_labels_and_notes_follow_the_source(html, lines):
    assert read_lines(html) == lines


@pytest.mark.parametrize(
    ("rows", "column"),
    [
        ("<tr><td rowspan=2 colspan=2>A<td>B<tr><td>Fee", 2),
        ("<tr><td rowspan=0>A<td>B<tr><td>Fee", 1),
        ("<thead><tr><td rowspan=2>A<td>B</thead><tbody><tr><td>Fee", 0),
        ("<tr><td style='visibility:hidden'>A<td hidden>B<td>Fee", 1),
        ("<tr class=msoDel><td rowspan=2>A<td>B<tr><td>Fee", 1),
    ],
)
def test_cell_keeps_its_column(rows, column):
    cell = read_html(f"<table>{rows}</table>").entries[-1]
    assert (cell.text, cell.column) == ("Fee", column)


def test_wrapper_around_a_letter_and_its_comment_is_kept():
    assert read_lines("<div><div>Fees</div><p><a href='#cmnt_ref1'>[a]</a>Secret</p></div>") == ["Fees"]


def test_changed_note_mark_and_list_style_are_reported():
    html = "<ol style='list-style-type:lower-greek'><li>A</ol>B<a href='#_ftn1'>*</a><div id=ftn1>C</div>"
    assert read_html(html).losses == [("list_labels", "1. A"), ("note_marks", "C")]


@pytest.mark.parametrize(
    ("generator", "losses"), [("LibreOffice 7.4", [("unmarked_deletions", "")]), ("Microsoft Word 15", [])]
)
def test_only_libreoffice_paste_warns_of_unmarked_deletions(generator, losses):
    assert read_html(f"<head><meta name=generator content='{generator}'></head><body>Fees").losses == losses


def test_markup_without_any_element_is_rejected():
    with pytest.raises(ValidationError, match="Paste as plain text"):
        read_html("<!-- <body> -->")
