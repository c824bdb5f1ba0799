"""Legends, references, enclosures, appendices and images survive a round trip through Word."""

from copy import deepcopy

import pytest

from portal.document.blocks import Heading, build_sections, list_entries
from portal.document.document import Block, BlockKind
from portal.document.plain_text import ParsedText
from portal.drafting.docx.drawings import DocxImage
from portal.drafting.docx.writer import write_docx
from portal.drafting.imports.docx import prepare_imported_image
from portal.drafting.imports.reader import ImportedLetter, import_file
from tests.drafting.docx.word_editor import WordSimulator, make_element, qualify_name, read_part, repack_docx
from tests.drafting.docx.word_letter import ABOUT, apply_imported_changes, import_letter, make_image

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
