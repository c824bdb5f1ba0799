"""Edits to lists, tables, links and deadlines in Word come back whole, or are reported."""

from copy import deepcopy

import pytest

from portal.core.errors import ValidationError
from portal.document.edits import apply_changes
from portal.document.plain_text import ParsedText, parse_document, remove_ids, text_to_source
from portal.drafting.docx.package import open_docx
from portal.drafting.docx.reader import read_docx_edits
from tests.support.drafting.letters import export_to_word
from tests.support.drafting.word_editor import (
    WordSimulator,
    make_element,
    make_run,
    qualify_name,
    read_part,
    repack_docx,
)

SOURCE = """\
# Fees

We ask you to **defer** the fees; see [our survey](https://ports.example/a).

| Berth | Open | Note |
|---|---|---|
| North | Yes |  |
| South | Yes | Small |

1. Exempt ferries. {.list}
2. Publish the survey.

## Demands

1. Tell us what you will do, and by when. [by 2027-02-12]
"""
DOCUMENT = parse_document(["en"], "en", {"en": SOURCE})


@pytest.fixture
def word():
    return WordSimulator(export_to_word(DOCUMENT))


def read(data):
    return read_docx_edits(open_docx(data), DOCUMENT, 1)


def accept_all(data):
    """Return the source with all changes accepted, and their number."""
    result = read(data)
    assert result.unplaced == ()
    text = apply_changes(
        ParsedText("Fees", DOCUMENT.sections["en"]), [item.change for item in result.changes]
    )
    return remove_ids(text_to_source(text, "en")), len(result.changes)


def get_rows(word):
    return list(word.body.iter(qualify_name("tr")))


def make_row(*texts):
    return make_element("tr", *(make_element("tc", make_element("p", make_run(text))) for text in texts))


def test_struck_words_and_their_replacement_are_one_change(word):
    paragraph = word.find("Exempt")
    paragraph.find(qualify_name("r")).find(qualify_name("t")).text = "Exempt "
    paragraph.append(make_run("ferries.", make_element("rPr", make_element("strike"))))
    word.type(paragraph, len("Exempt ferries."), "all boats.")
    assert accept_all(word.save()) == (SOURCE.replace("ferries.", "all boats."), 1)


def test_new_items_keep_their_level_and_renumber_the_list(word):
    word.add("Exempt ferries", "Exempt tugs.")
    for previous, text in (("Exempt tugs", "small ones"), ("small ones", "old ones")):
        word.add(previous, text)
        next(word.find(text).iter(qualify_name("ilvl"))).set(qualify_name("val"), "1")
    added = "2. Exempt tugs.\n    (a) small ones\n    (b) old ones\n3. Publish"
    assert accept_all(word.save()) == (SOURCE.replace("2. Publish", added), 3)


def test_table_cells_edited_in_word_are_imported_in_place(word):
    _, north, south = get_rows(word)
    list(north.iter(qualify_name("p")))[2].append(make_run("Deep"))
    list(south.iter(qualify_name("t")))[1].text = "No"
    north.addnext(make_row("East", "", "New"))
    rows = "| North | Yes | Deep |\n| East |  | New |\n| South | No |"
    assert accept_all(word.save()) == (SOURCE.replace("| North | Yes |  |\n| South | Yes |", rows), 3)


def test_table_row_deleted_in_word_is_removed(word):
    get_rows(word)[1].insert(0, make_element("trPr", make_element("del")))
    assert accept_all(word.save())[0] == SOURCE.replace("| North | Yes |  |\n", "")


def test_table_added_in_word_is_one_change(word):
    word.find("Publish the survey").addnext(make_element("tbl", make_row("a", "b"), make_row("c", "d")))
    assert accept_all(word.save()) == (SOURCE.replace("## Demands", "| a | b |\n| c | d |\n\n## Demands"), 1)


def test_table_column_added_in_word_is_reported_as_unplaced(word):
    for row in get_rows(word):
        row.append(deepcopy(make_row("Extra")[0]))
    result = read(word.save())
    assert (result.changes, [item.text for item in result.unplaced]) == ((), ["Extra"] * 3)


def test_changed_link_url_is_imported_as_change(word):
    data, name = word.save(), "word/_rels/document.xml.rels"
    edited = repack_docx(data, {name: read_part(data, name).replace(b"example/a", b"example/b")})
    assert accept_all(edited) == (SOURCE.replace("example/a", "example/b"), 1)


def test_salutation_added_in_word_is_imported(word):
    word.find("Fees").addnext(make_element("p", make_run("Dear Sirs,")))
    assert accept_all(word.save()) == (SOURCE.replace("We ask", "Dear Sirs, {.salutation}\n\nWe ask"), 1)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("2027-02-12", "2027-03-01"),
        ("when. [by 2027-02-12]", "when, by 29 January 2027."),
        (" [by 2027-02-12]", " Now."),
    ],
)
def test_edit_that_overlaps_the_deadline_is_imported_as_one_change(word, old, new):
    word.replace(old, new)
    assert accept_all(word.save()) == (SOURCE.replace(old, new), 1)


def test_untracked_bold_is_counted_as_formatting_change(word):
    word.find("Exempt").find(qualify_name("r")).find(qualify_name("rPr")).append(make_element("b"))
    assert read(word.save()).formatting == 1


def test_word_file_sharing_only_one_line_with_letter_is_rejected():
    other = parse_document(["en"], "en", {"en": "# Fees\n\nSomething else entirely.\n\nPublish the survey."})
    with pytest.raises(ValidationError, match="does not match this letter"):
        read(export_to_word(other))
