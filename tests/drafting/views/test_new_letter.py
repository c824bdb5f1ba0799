"""Starting a letter from pasted text, a file or a copy, and changing its text and languages."""

import io
import itertools
import json
from dataclasses import replace

import lxml.html
import pytest

from portal import db
from portal.document.edits import ChangeKind, TextChange
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.composition.formulas import get_section_heading
from portal.drafting.discussion import comments, decisions, proposals
from portal.drafting.discussion.proposal_queries import list_proposals
from portal.drafting.imports.letterhead import Letterhead
from portal.drafting.imports.reader import import_text
from portal.drafting.imports.service import create_imported_letter
from portal.drafting.prosemirror import EditorMode, source_to_json
from portal.drafting.visibility import Audience
from tests.support.app import client_of
from tests.support.client import read_form, submit
from tests.support.drafting.letters import ENGLISH, GERMAN, export_to_word, import_document
from tests.support.html_checks import page, text_of
from tests.support.scenarios.shared_draft import get_form_fields

pytestmark = pytest.mark.scenario(count=2, stub_lists=False)


@pytest.fixture
def staff(app, scenario):
    return client_of(app, scenario.staff)


@pytest.fixture
def imported_revision(scenario):
    """Import and publish a letter, and make it the scenario's current letter."""
    imported = import_text(ENGLISH, markdown=True)
    imported = replace(imported, texts={"en": replace(imported.texts["en"], subject_style=None)})
    scenario.letter_id = db.run(
        create_imported_letter, scenario.staff, campaign_id=scenario.campaign_id, imported=imported
    ).id
    return scenario.publish()


def start(staff, scenario, /, **data):
    """Submit the new-letter form. A letter that it creates becomes the scenario's current letter."""
    response = submit(staff, f"/campaigns/{scenario.campaign_id}/letters/new", **data)
    if response.status_code == 303:
        scenario.letter_id = response.location.split("/")[-2]
    return response


def read_texts(scenario):
    """Return the working copy's source text by language."""
    copy = db.read(working_copy.get_working_copy, scenario.staff, letter_id=scenario.letter_id)
    return {code: text.text for code, text in copy.items()}


def edit(staff, scenario, **data):
    path = f"/drafts/{scenario.letter_id}/edit"
    return staff.post(path, data={**get_form_fields(staff.get(path).text), **data})


@pytest.mark.variation
def test_a_pasted_letter_opens_in_the_editor_after_its_parts_are_shown(staff, scenario):
    dated = GERMAN.replace("**Betreff", "4. Mai 2026\n\n**Betreff")
    forms = lxml.html.fromstring(start(staff, scenario, text=dated).text).forms
    (form,) = (form for form in forms if "detected" in form.inputs)
    path, fields = f"/campaigns/{scenario.campaign_id}/letters/new", read_form(form)
    editor = staff.post(path, data=fields).location
    scenario.letter_id = editor.split("/")[-2]
    assert "{#" not in staff.get(editor).text
    assert list(read_texts(scenario)) == ["de"]


@pytest.mark.variation
def test_import_notices_are_shown_until_the_letter_is_published(staff, scenario):
    imported = import_text(GERMAN, letterhead=Letterhead(["Verband der Hafenbetriebe"]))
    scenario.letter_id = db.run(
        create_imported_letter, scenario.staff, campaign_id=scenario.campaign_id, imported=imported
    ).id
    html = staff.get(f"/drafts/{scenario.letter_id}/edit").text
    assert "Musterweg 1" in text_of(page(html)).partition("Some content was changed or removed")[2]
    scenario.publish()
    assert "Musterweg" not in staff.get(f"/drafts/{scenario.letter_id}/edit").text


def test_word_import_and_copy_reproduce_the_letter(staff, scenario, imported_revision):
    expected = read_texts(scenario)
    assert start(staff, scenario, start="copy", copy=imported_revision.letter_id).status_code == 303
    assert (read_texts(scenario), scenario.letter_id != imported_revision.letter_id) == (expected, True)
    assert (
        start(
            staff, scenario, file=(io.BytesIO(export_to_word(imported_revision.document)), "a.docx")
        ).status_code
        == 303
    )
    assert read_texts(scenario) == expected


def test_template_or_paste_option_overrides_preselected_letter_to_copy(staff, scenario):
    earlier = scenario.letter_id
    assert "/brief" in start(staff, scenario, start="template", copy=earlier).location
    start(staff, scenario, start="paste", text=GERMAN[GERMAN.index("**Betreff") :], copy=earlier)
    assert list(read_texts(scenario)) == ["de"]


@pytest.mark.variation
def test_new_letter_requires_text_or_a_file(staff, scenario):
    response = start(staff, scenario)
    assert (response.status_code, "Either paste your letter" in response.text) == (422, True)


def test_imported_file_replaces_draft_only_when_saved(staff, scenario, imported_revision):
    before = read_texts(scenario)
    damaged = edit(staff, scenario, file=(io.BytesIO(b"PK\3\4"), "a.docx"), **{"import": "review"})
    assert (damaged.status_code, "damaged" in damaged.text) == (422, True)
    data = export_to_word(import_document(ENGLISH.replace("January", "March")))
    preview = edit(staff, scenario, file=(io.BytesIO(data), "a.docx"), **{"import": "review"})
    assert read_texts(scenario) == before
    staff.post(f"/drafts/{scenario.letter_id}/edit", data=get_form_fields(preview.text))
    assert "<ins>March</ins>" in staff.get(f"/drafts/{scenario.letter_id}/review").text


def test_the_editor_keeps_hidden_section_ids_and_the_digest(staff, scenario):
    published = db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id).latest
    document = source_to_json(read_texts(scenario)["en"], EditorMode.letter)
    edit(staff, scenario, text_en_document=json.dumps(document))
    assert (
        db.read(working_copy.parse_working_copy, scenario.staff, letter_id=scenario.letter_id).digest
        == published.digest
    )
    heading = get_section_heading("standing", "en")
    edit(staff, scenario, text_en_document=json.dumps(document).replace(heading, "A new heading"))
    assert "## A new heading {#standing}" in read_texts(scenario)["en"]


@pytest.mark.integration
@pytest.mark.parametrize("document", ["{", "[]", '{"content": [{"type": "list"}, 1]}', "[" * 5_000])
def test_a_malformed_editor_document_changes_nothing(staff, scenario, document):
    before = read_texts(scenario)
    assert edit(staff, scenario, text_en_document=document).status_code == 422
    assert read_texts(scenario) == before


@pytest.mark.variation
def test_editor_error_message_quotes_the_passage(staff, scenario):
    start(staff, scenario, text="Re: Fees\n\nWe filmed this 𠀀 in May.")
    assert "“We filmed this 𠀀 in May.”: Replace the character" in text_of(
        page(staff.get(f"/drafts/{scenario.letter_id}/edit").text)
    )


@pytest.mark.integration
def test_translation_can_differ_in_structure_and_be_removed(staff, scenario, imported_revision):
    edit(staff, scenario, translation="ja")
    assert read_texts(scenario)["ja"] == read_texts(scenario)["en"]
    edit(staff, scenario, text_ja="# 港湾使用料\n\n延期をお願いいたします。")
    revision = scenario.publish()
    ((section_id, block_id),) = [(s.id, b.id) for s in revision.document.sections["ja"] for b in s.blocks]
    page_text = text_of(page(staff.get(f"/revisions/{revision.id}/passages/{section_id}/{block_id}").text))
    assert ("延期を" in page_text, "Dear Commissioner" in page_text) == (True, False)
    target = {"language": "ja", "location": (section_id, block_id), "audience": Audience.staff}
    db.run(comments.add_comment, scenario.staff, revision_id=revision.id, quote="", text="Good.", **target)
    stale_form = get_form_fields(staff.get(f"/drafts/{scenario.letter_id}/edit").text)
    assert edit(staff, scenario, language_ja="en").status_code == 422
    edit(staff, scenario, delete_language="ja", language_en="nl")
    assert staff.post(f"/drafts/{scenario.letter_id}/edit", data=stale_form).status_code == 409
    latest = scenario.publish()
    assert (latest.document.languages, latest.document.prevails) == (("nl",), "nl")
    assert [
        thread.location for thread in db.read(comments.list_threads, scenario.staff, revision_id=latest.id)
    ] == [None]


def propose(scenario, revision, changes):
    return db.run(
        proposals.create_proposals,
        scenario.signatories[scenario.member_ids[0]],
        revision_id=revision.id,
        language="en",
        changes=changes,
        reason="",
        audience=Audience.staff,
    )


@pytest.mark.integration
@pytest.mark.parametrize("order", list(itertools.permutations(range(3))))
def test_consecutive_insertions_keep_their_order(scenario, imported_revision, order):
    created = propose(
        scenario,
        imported_revision,
        [TextChange(ChangeKind.insert, ("text", "p2"), text=word) for word in ("FIRST", "SECOND", "THIRD")],
    )
    for number in order:
        db.run(decisions.accept_proposal, scenario.staff, proposal_id=created[number].id)
    assert [block.text for block in scenario.publish().document.sections["en"][0].blocks[2:]] == [
        "FIRST",
        "SECOND",
        "THIRD",
    ]


@pytest.mark.variation
def test_proposals_on_identical_table_cells_change_the_right_cell(scenario, imported_revision):
    section = imported_revision.document.sections["en"][1]
    north, south = ((section.id, block.id) for block in section.blocks if block.text == "Yes")
    created = propose(
        scenario,
        imported_revision,
        [
            TextChange(ChangeKind.reword, north, start=0, end=3, text="No"),
            TextChange(ChangeKind.reword, south, start=3, end=3, text=", mostly"),
        ],
    )
    for proposal in created:
        db.run(decisions.accept_proposal, scenario.staff, proposal_id=proposal.id)
    assert "| North | No | 12% |\n| South | Yes, mostly | 30% |" in read_texts(scenario)["en"]


def test_proposed_list_item_is_inserted_after_sub_items(staff, scenario, imported_revision):
    section = imported_revision.document.sections["en"][1]
    item = next(block for block in section.blocks if block.text == "Exempt:")
    path = f"/revisions/{imported_revision.id}/passages/{section.id}/{item.id}"
    form = {
        **get_form_fields(staff.get(path).text),
        "en-kind": "insert",
        "en-text": "Wait.",
        "en-audience": "staff",
    }
    assert staff.post(f"{path}/proposals/en", data=form).status_code == 303
    (proposal,) = db.read(list_proposals, scenario.staff, revision_id=imported_revision.id)
    db.run(decisions.accept_proposal, scenario.staff, proposal_id=proposal.id)
    assert [b.number for b in scenario.publish().document.iter_blocks("en") if b.style == "1."] == [
        1,
        2,
        3,
        4,
    ]
    assert read_texts(scenario)["en"].index("fishing boats") < read_texts(scenario)["en"].index("3. Wait.")


def test_paste_reports_text_that_was_lost(staff):
    markup = "<table><tr><td>Fee</td> <form>not agreed</form></tr></table>"
    (notice,) = submit(staff, "/editor/paste", html=markup).json["notices"]
    assert "[[not agreed]]" in notice["examples"][0]


@pytest.mark.variation
def test_numbers_typed_in_word_are_pasted_as_a_list(staff):
    pasted = submit(staff, "/editor/paste", html="<p>1. Stop <b>now</b>.</p><p>2. Tell us.</p>").json
    assert pasted == submit(staff, "/editor/paste", text="1. Stop **now**.\n2. Tell us.").json
