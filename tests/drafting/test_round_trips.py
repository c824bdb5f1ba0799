"""The document model survives the editing format, its canonical form, Word and the editor's JSON."""

import json
from datetime import UTC, datetime

import pytest
from hypothesis import given

from portal.document.document import document_from_json
from portal.document.inline import normalize_runs, parse_inline, write_inline
from portal.document.plain_text import parse_source, remove_ids, text_to_source
from portal.drafting.docx.package import open_docx
from portal.drafting.docx.reader import read_docx_edits
from portal.drafting.docx.writer import DocxMetadata, write_docx
from portal.drafting.imports.reader import ImportedLetter, import_file
from portal.drafting.prosemirror import EditorMode, json_to_source, source_to_json
from tests.drafting.strategies import RUNS, full_letter_texts, letter_texts, without_ids

pytestmark = pytest.mark.variation

METADATA = DocxMetadata(1, 1, datetime(2026, 12, 1, tzinfo=UTC))


@given(RUNS)
def test_inline_markup_round_trips(runs):
    assert parse_inline(write_inline(runs)) == normalize_runs(runs)
    assert normalize_runs(normalize_runs(runs)) == normalize_runs(runs)


@pytest.mark.integration
@given(letter_texts() | full_letter_texts())
def test_letter_round_trips_through_editing_format_and_json(text):
    source = text_to_source(text, "en")
    assert parse_source(source) == text
    assert without_ids(parse_source(remove_ids(source))) == without_ids(text)
    document = ImportedLetter({"en": text}).to_document("")
    assert document_from_json(json.loads(json.dumps(document.as_json()))) == document


@pytest.mark.integration
@given(letter_texts(), letter_texts())
def test_letter_round_trips_through_word(german, japanese):
    document = ImportedLetter({"de": german, "ja": japanese}).to_document("")
    data = write_docx(document, METADATA)

    imported = import_file(data, "letter.docx")
    assert imported.notices == ()
    assert {code: without_ids(text) for code, text in imported.texts.items()} == {
        "de": without_ids(german),
        "ja": without_ids(japanese),
    }

    edits = read_docx_edits(open_docx(data), document, METADATA.revision)
    assert (edits.changes, edits.unplaced, edits.missing, edits.formatting) == ((), (), (), 0)


@pytest.mark.integration
@given(letter_texts() | full_letter_texts())
def test_letter_round_trips_through_editor_json(text):
    """``tests/browser/test_editor.py`` passes such documents through the editor itself."""
    document = json.dumps(source_to_json(text_to_source(text, "en"), EditorMode.letter))
    assert without_ids(parse_source(json_to_source(document, EditorMode.letter, "en"))) == without_ids(text)
