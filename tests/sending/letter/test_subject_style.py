"""The subject names an imported letter, and is printed only if the source had one or staff ask."""

import io
import json

import pytest

from portal import db
from portal.document.document import document_from_json
from portal.document.edits import apply_changes
from portal.document.plain_text import parse_document, parse_source
from portal.drafting import service as drafting
from portal.drafting.imports.addressees import suggest_block
from portal.drafting.imports.reader import ImportedLetter
from portal.drafting.prosemirror import EditorMode, json_to_source, source_to_json
from portal.letters.issuance.snapshot import build_reviewed_record
from portal.lib.pdf.uploads.service import CleanedPdf
from portal.signoffs.corrections.classifier import find_flagged_changes
from portal.signoffs.rounds import freezing

TEXT = "Harbour Association\n\nBy email\n\nTo: Ms Ann Reed\n\nDear Ms Reed,\n\nPlease keep the locks open."
SOURCE = "# Locks {.unprinted}\n\nPlease wait.\n"


def test_unprinted_subject_is_part_of_what_is_signed(app, office, author, visit):
    assert "printed without “To:”" in author.start(text=TEXT).page
    text = author.submit(subject="Locks").read_letter()[1]
    assert text.startswith("# Locks {.unprinted}\n\nBy email {.reference}\n\nDear")
    office.letter = db.read(
        drafting.get_letter, office.staff, letter_id=author.response.location.split("/")[2]
    )
    round_, signer = office.send(), visit()
    assert "Locks" not in "".join(signer.html.xpath("//article//text()"))
    signer.sign(naming="public")

    def build(session, actor):
        frozen = freezing.preview_issuance(session, actor, round_id=round_.id)
        return build_reviewed_record(session, actor, frozen, app.extensions["rensho-installation"])[0]

    record = db.read(build, office.staff)
    assert record["subject_style"] == {"en": "unprinted"}
    assert document_from_json(record).digest == record["revision"]["digest"]


@pytest.mark.variation
@pytest.mark.parametrize(("style", "line"), [("re", "# Locks {.re}"), (None, "# Locks")])
def test_subject_is_printed_in_the_chosen_style(author, style, line):
    text = author.start(text=TEXT).submit(subject="Locks", subject_style=style).read_letter()[1]
    assert text.splitlines()[0] == line


@pytest.mark.variation
@pytest.mark.parametrize(
    ("is_sent", "line"), [(False, "# Harbour fees {.unprinted}"), (True, "# Harbour fees {.plain}")]
)
def test_uploaded_file_changes_the_style_only_until_members_have_seen_it(office, author, is_sent, line):
    if is_sent:
        office.send()
    file = (io.BytesIO(b"Dear Minister,\n\nPlease wait."), "letter.txt")
    author.start(path=f"/drafts/{office.letter.id}/edit", file=file, **{"import": "review"})
    assert author.fields["text_en"].strip().startswith(f"{line}\n\nDear Minister,")


def test_style_survives_the_editor_and_proposals():
    assert (
        json_to_source(json.dumps(source_to_json(SOURCE, EditorMode.letter)), EditorMode.letter, "en")
        == SOURCE
    )
    assert apply_changes(parse_source(SOURCE), []).subject_style == "unprinted"


def test_printing_the_subject_is_no_editorial_correction():
    old, new = (parse_document(["en"], "en", {"en": text}) for text in (SOURCE, "# Locks\n\nPlease wait."))
    assert [change.refused for change in find_flagged_changes(old, new)] == [True]


def test_pdf_suggests_only_a_name_if_its_addresses_would_be_refused():
    address = "Committee on Ports and Waterways\n" * 31
    page = f"4 May 2026\n\nHon Ann Reed\n{address}\nHon Tom Weir\n{address}\nDear Senators:\n\nPlease wait."
    imported = ImportedLetter({}, pdf=CleanedPdf(b"", texts=(), first_page=page))
    assert suggest_block(imported) == {"lines": ["Hon Ann Reed"], "cc": []}
