"""Legends, references, enclosures, appendices and images survive a round trip through Word."""

from copy import deepcopy
from dataclasses import replace

import pytest

from portal.document.blocks import Heading, build_sections, list_entries
from portal.document.document import Block, BlockKind, SubjectStyle
from portal.document.plain_text import ParsedText
from portal.drafting.docx.drawings import DocxImage
from portal.drafting.docx.writer import write_docx
from portal.drafting.imports.docx import prepare_imported_image
from portal.drafting.imports.reader import ImportedLetter, import_file
from tests.drafting.docx.word_letter import ABOUT, apply_imported_changes, import_letter, make_image
from tests.support.drafting.word_editor import (
    WordSimulator,
    make_element,
    qualify_name,
    read_part,
    repack_docx,
)

IMAGE_ERROR = "An image was added or changed. Only staff can do this, in the editor."


(CHART, CHART_FILE), (PHOTO, PHOTO_FILE) = make_image("PNG"), make_image("JPEG")
IMAGES = {CHART.file: CHART_FILE, PHOTO.file: PHOTO_FILE}
ENTRIES = [
    Block("", BlockKind.legend, "Without prejudice"),
    Block("", BlockKind.reference, "Your ref: 12/345"),
    Block("", BlockKind.paragraph, "The levy would double our costs."),
    Heading("Effect"),
    Block("", BlockKind.paragraph, "The chart shows the increase."),
    Block("", BlockKind.image, "Costs *by year*", image=CHART),
    Block("", BlockKind.paragraph, "Please defer the levy."),
    Block("", BlockKind.closing, "Yours sincerely,"),
    Block("", BlockKind.enclosure, "Enclosure: Survey"),
    Heading("Berths", appendix=True),
    Block("", BlockKind.paragraph, "The north berth is full."),
    Block("", BlockKind.image, "North berth", image=PHOTO),
]
TEXT = ParsedText("Berth levy", build_sections(ENTRIES))
LETTER = ImportedLetter({"en": TEXT, "de": TEXT}).to_document("")
EXPORT = write_docx(LETTER, ABOUT, numbered=True, images=IMAGES)
OUTLINE = [(getattr(entry, "kind", "heading"), entry.text) for entry in ENTRIES]


def read_edits(data):
    """Return the kinds and texts of the English entries after all changes, and the reasons reported."""
    result = import_letter(data, LETTER)
    entries = list_entries(apply_imported_changes(result, "en", LETTER).sections)
    outline = [(getattr(entry, "kind", "heading"), entry.text) for entry in entries]
    return outline, [str(item.why) for item in result.unplaced]


def test_exported_jpeg_is_encoded_again_if_a_comment_was_added_to_it():
    comment = b"\xff\xfe\x00\x08secret"
    commented = PHOTO_FILE.replace(b"\xff\xda", comment + b"\xff\xda", 1)
    assert prepare_imported_image(DocxImage(PHOTO_FILE, ""))[1] == PHOTO_FILE
    assert b"secret" not in prepare_imported_image(DocxImage(commented, ""))[1]


def open_at_chart():
    """Return the open file, and the chart's paragraph and run."""
    word = WordSimulator(EXPORT)
    run = next(word.body.iter(qualify_name("drawing"))).getparent()
    return word, run.getparent(), run


def track_deletion(run):
    deletion = make_element("del", author="Aoi Minato")
    run.addprevious(deletion)
    deletion.append(run)


def test_export_puts_legend_and_reference_above_the_subject_and_numbers_only_the_body():
    word = WordSimulator(EXPORT)
    assert word.texts()[:3] == ["Without prejudice", "Your ref: 12/345", "Berth levy"]
    numbered = [word.live(number.getparent().getparent()) for number in word.body.iter(qualify_name("numPr"))]
    assert set(numbered) == {"Effect", "The chart shows the increase.", "Please defer the levy."}


def test_unchanged_export_has_no_proposals():
    result = import_letter(EXPORT, LETTER)
    assert (result.changes, result.unplaced, result.formatting) == ((), (), 0)


def test_export_is_imported_as_the_same_letter():
    imported = import_file(EXPORT, "letter.docx")
    assert (imported.to_document(""), imported.images, imported.notices) == (LETTER, IMAGES, ())


def test_template_with_headings_in_capitals_proposes_nothing():
    styles = read_part(EXPORT, "word/styles.xml").replace(b"<w:b/>", b"<w:b/><w:caps/>")
    assert read_edits(repack_docx(EXPORT, {"word/styles.xml": styles})) == (OUTLINE, [])


def test_added_paragraphs_are_imported_with_their_position_and_kind():
    word, paragraph, _ = open_at_chart()
    word.add("Without prejudice", "Confidential")
    word.enter("The levy would", 0)
    word.type(word.find("The levy would").getprevious(), 0, "We write as ferry operators.")
    word.type(paragraph, 0, "Source: our survey.")
    word.add("Enclosure", "P.S. Thank you.")
    expected = list(OUTLINE)
    expected.insert(9, ("enclosure", "P.S. Thank you."))
    expected.insert(6, ("paragraph", "Source: our survey."))
    expected.insert(2, ("paragraph", "We write as ferry operators."))
    expected.insert(1, ("legend", "Confidential"))
    assert read_edits(word.save()) == (expected, [])


@pytest.mark.variation
@pytest.mark.parametrize(
    "delete", [track_deletion, lambda run: run.getparent().remove(run)], ids=["tracked", "untracked"]
)
def test_deleted_image_is_proposed_for_removal(delete):
    word, _, run = open_at_chart()
    delete(run)
    assert read_edits(word.save()) == (OUTLINE[:5] + OUTLINE[6:], [])


def test_moved_image_is_proposed_as_a_move():
    word, paragraph, run = open_at_chart()
    word.find("The levy would").append(make_element("ins", deepcopy(run), author="Aoi Minato"))
    track_deletion(run)
    word.join(paragraph)
    assert read_edits(word.save()) == ([*OUTLINE[:3], OUTLINE[5], *OUTLINE[3:5], *OUTLINE[6:]], [])


def test_image_joined_to_the_paragraph_above_is_unchanged():
    word = WordSimulator(EXPORT)
    word.join("The chart shows")
    assert read_edits(word.save()) == (OUTLINE, [])


def test_changed_image_description_is_proposed():
    word, _, run = open_at_chart()
    run.find(".//{*}docPr").set("descr", "Costs by berth")
    assert read_edits(word.save()) == ([*OUTLINE[:5], ("image", "Costs by berth"), *OUTLINE[6:]], [])


def test_replaced_image_file_is_reported():
    assert read_edits(repack_docx(EXPORT, {"word/media/image1.png": PHOTO_FILE})) == (
        OUTLINE,
        [IMAGE_ERROR] * 2,
    )


@pytest.mark.parametrize(
    "edit",
    [lambda run: run.find(".//{*}xfrm").set("rot", "5400000"), lambda run: run.addnext(deepcopy(run))],
    ids=["rotated", "added"],
)
def test_rotated_or_added_image_is_reported(edit):
    word, _, run = open_at_chart()
    edit(run)
    assert read_edits(word.save()) == (OUTLINE, [IMAGE_ERROR])


ADDRESSEE = {"names": {"en": "Port Ltd"}, "cc": ["Ministry of Trade"]}
UNPRINTED = replace(LETTER, subject_style=dict.fromkeys(LETTER.languages, SubjectStyle.unprinted))


def test_export_leaves_out_an_unprinted_subject_and_puts_copies_after_the_enclosures():
    data = write_docx(UNPRINTED, ABOUT, images=IMAGES, addressee=ADDRESSEE)
    body = read_part(data, "word/document.xml").decode()
    assert "Berth levy" not in body
    assert body.index("Enclosure: Survey") < body.index("cc: Ministry of Trade") < body.index(">Berths<")
    for file in (data, EXPORT):  # The second has the subject, as earlier exports do.
        result = import_letter(file, UNPRINTED)
        assert (result.changes, result.unplaced) == ((), ())
    imported = import_file(data, "letter.docx")
    assert (imported.to_document(""), imported.notices) == (UNPRINTED, ())


@pytest.mark.parametrize("head", [[], ENTRIES[:2]])
def test_paragraph_can_be_added_at_the_start_of_a_letter_without_a_printed_subject(head):
    text = ParsedText("Berth levy", build_sections([*head, *ENTRIES[2:5]]), SubjectStyle.unprinted)
    letter = ImportedLetter({"en": text}).to_document("")
    word = WordSimulator(write_docx(letter, ABOUT))
    word.type("The levy would", 0, "We object.")
    word.enter("The levy would", len("We object."))
    result = import_letter(word.save(), letter)
    entries = list_entries(apply_imported_changes(result, "en", letter).sections)
    assert [e.text for e in entries] == [
        *(e.text for e in head),
        "We object.",
        *(e.text for e in ENTRIES[2:5]),
    ]
    imported = import_file(word.save(), "letter.docx").texts["en"]
    assert [e.text for e in list_entries(imported.sections)] == [e.text for e in entries]


def test_edited_copies_are_reported_and_change_no_text():
    word = WordSimulator(write_docx(UNPRINTED, ABOUT, images=IMAGES, addressee=ADDRESSEE))
    word.replace("cc: Ministry", "Office")
    assert import_letter(word.save(), UNPRINTED).changes == ()
    assert import_file(word.save(), "letter.docx").edited_addresses[0] == (
        "en",
        "cc: Office of Trade",
    )
