"""Starting a letter from pasted text, a file or a copy, and changing its text and languages."""

import io
import itertools
import json

import pytest

from portal import db
from portal.drafting import service as drafting
from portal.drafting.composition.headings import get_section_heading
from portal.drafting.discussion import comments, proposals
from portal.drafting.imports.reader import import_text
from portal.drafting.imports.service import create_imported_letter
from portal.drafting.prosemirror import EditorMode, source_to_json
from portal.drafting.text.edits import ChangeKind, TextChange
from portal.drafting.visibility import Audience
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_of, submit
from tests.drafting.letters import ENGLISH, GERMAN, export_to_word, import_document
from tests.drafting.views.test_editor import fields
from tests.signoffs.stage import build_scenario


@pytest.fixture
def stage(app):
    return build_scenario(2)


@pytest.fixture
def staff(app, stage):
    return client_of(app, stage.staff)


@pytest.fixture
def own(stage):
    """Point the scenario at a published letter of the association's own."""
    imported = import_text(ENGLISH, markdown=True)
    stage.letter_id = db.run(
        create_imported_letter, stage.staff, campaign_id=stage.campaign_id, imported=imported
    ).id
    return stage.publish()


def start(staff, stage, **data):
    answer = submit(staff, f"/campaigns/{stage.campaign_id}/letters/new", **data)
    if answer.status_code == 303:
        stage.letter_id = answer.location.split("/")[-2]
    return answer


def sources(stage):
    copy = db.read(drafting.get_working_copy, stage.staff, letter_id=stage.letter_id)
    return {code: text.text for code, text in copy.items()}


def edit(staff, stage, **data):
    path = f"/drafts/{stage.letter_id}/edit"
    return staff.post(path, data={**fields(staff.get(path).text), **data})


def test_a_pasted_letter_opens_in_the_editor_with_its_notices(staff, stage):
    html = staff.get(start(staff, stage, text=GERMAN).location).text
    assert "Musterweg 1" in text_of(page(html)).partition("Some content was changed or removed")[2]
    assert list(sources(stage)) == ["de"]
    assert "{#" not in html
    stage.publish()
    assert "Musterweg" not in staff.get(f"/drafts/{stage.letter_id}/edit").text


def test_a_file_and_a_copy_give_the_same_letter(staff, stage, own):
    expected = sources(stage)
    assert start(staff, stage, copy=own.letter_id).status_code == 303
    assert (sources(stage), stage.letter_id != own.letter_id) == (expected, True)
    assert start(staff, stage, file=(io.BytesIO(export_to_word(own.document)), "a.docx")).status_code == 303
    assert sources(stage) == expected


@pytest.mark.parametrize("data", [{}, {"text": "Mine.", "file": b"Theirs."}], ids=["neither", "both"])
def test_exactly_one_source_is_needed(staff, stage, data):
    files = {"file": (io.BytesIO(data["file"]), "a.txt")} if data else {}
    answer = start(staff, stage, **{**data, **files})
    assert (answer.status_code, "Either paste your letter" in answer.text) == (422, True)


def test_a_file_replaces_the_text_only_once_it_is_saved(staff, stage, own):
    before = sources(stage)
    damaged = edit(staff, stage, file=(io.BytesIO(b"PK\3\4"), "a.docx"), **{"import": "yes"})
    assert (damaged.status_code, "damaged" in damaged.text) == (422, True)
    data = export_to_word(import_document(ENGLISH.replace("January", "March")))
    shown = edit(staff, stage, file=(io.BytesIO(data), "a.docx"), **{"import": "yes"})
    assert sources(stage) == before
    answer = staff.post(f"/drafts/{stage.letter_id}/edit", data={**fields(shown.text), "publish": "yes"})
    assert "<ins>March</ins>" in staff.get(answer.location).text


def test_the_editor_keeps_hidden_section_ids_and_the_digest(staff, stage):
    published = db.read(drafting.get_letter, stage.staff, letter_id=stage.letter_id).latest
    document = source_to_json(sources(stage)["en"], EditorMode.letter)
    edit(staff, stage, text_en_document=json.dumps(document))
    assert (
        db.read(drafting.parse_working_copy, stage.staff, letter_id=stage.letter_id).digest
        == published.digest
    )
    heading = get_section_heading("standing", "en")
    edit(staff, stage, text_en_document=json.dumps(document).replace(heading, "A new heading"))
    assert "## A new heading {#standing}" in sources(stage)["en"]


@pytest.mark.parametrize("document", ["{", "[]", '{"content": [{"type": "list"}, 1]}', "[" * 5_000])
def test_a_malformed_editor_document_changes_nothing(staff, stage, document):
    before = sources(stage)
    assert edit(staff, stage, text_en_document=document).status_code == 422
    assert sources(stage) == before


def test_an_error_quotes_its_passage(staff, stage):
    start(staff, stage, text="Re: Fees\n\nWe filmed this 𠀀 in May.")
    assert "“We filmed this 𠀀 in May.”: Replace the character" in text_of(
        page(staff.get(f"/drafts/{stage.letter_id}/edit").text)
    )


def test_a_translation_need_not_match_and_can_be_removed(staff, stage, own):
    edit(staff, stage, languages="yes", translation="ja")
    assert sources(stage)["ja"] == sources(stage)["en"]
    edit(staff, stage, text_ja="# 港湾使用料\n\n延期をお願いいたします。")
    revision = stage.publish()
    ((section_id, block_id),) = [(s.id, b.id) for s in revision.document.sections["ja"] for b in s.blocks]
    shown = text_of(page(staff.get(f"/revisions/{revision.id}/passages/{section_id}/{block_id}").text))
    assert ("延期を" in shown, "Dear Commissioner" in shown) == (True, False)
    place = {"language": "ja", "place": (section_id, block_id), "audience": Audience.staff}
    db.run(comments.add_comment, stage.staff, revision_id=revision.id, quote="", text="Good.", **place)
    stale = fields(staff.get(f"/drafts/{stage.letter_id}/edit").text)
    assert edit(staff, stage, languages="yes", language_ja="en").status_code == 422
    edit(staff, stage, languages="yes", language_ja="", language_en="nl")
    assert staff.post(f"/drafts/{stage.letter_id}/edit", data=stale).status_code == 409
    latest = stage.publish()
    assert (latest.document.languages, latest.document.prevails) == (("nl",), "nl")
    assert [
        thread.place for thread in db.read(comments.list_threads, stage.staff, revision_id=latest.id)
    ] == [None]


def propose(stage, revision, changes):
    return db.run(
        proposals.create_proposals, stage.signatories[stage.member_ids[0]],
        revision_id=revision.id, language="en", changes=changes, reason="", audience=Audience.staff,
    )  # fmt: skip


@pytest.mark.parametrize("order", list(itertools.permutations(range(3))))
def test_consecutive_insertions_keep_their_order(stage, own, order):
    made = propose(
        stage,
        own,
        [TextChange(ChangeKind.insert, ("text", "p2"), text=word) for word in ("FIRST", "SECOND", "THIRD")],
    )
    for number in order:
        db.run(proposals.accept_proposal, stage.staff, proposal_id=made[number].id)
    assert [block.text for block in stage.publish().document.sections["en"][0].blocks[2:]] == [
        "FIRST",
        "SECOND",
        "THIRD",
    ]


def test_proposals_on_equal_cells_reach_their_own_cells(stage, own):
    section = own.document.sections["en"][1]
    north, south = ((section.id, block.id) for block in section.blocks if block.text == "Yes")
    made = propose(
        stage,
        own,
        [
            TextChange(ChangeKind.reword, north, 0, 3, "No"),
            TextChange(ChangeKind.reword, south, 3, 3, ", mostly"),
        ],
    )
    for proposal in made:
        db.run(proposals.accept_proposal, stage.staff, proposal_id=proposal.id)
    assert "| North | No | 12% |\n| South | Yes, mostly | 30% |" in sources(stage)["en"]


def test_a_proposed_item_follows_the_sub_items(staff, stage, own):
    section = own.document.sections["en"][1]
    item = next(block for block in section.blocks if block.text == "Exempt:")
    path = f"/revisions/{own.id}/passages/{section.id}/{item.id}"
    form = {**fields(staff.get(path).text), "en-kind": "insert", "en-text": "Wait.", "en-audience": "staff"}
    assert staff.post(f"{path}/proposals/en", data=form).status_code == 303
    (proposal,) = db.read(proposals.list_proposals, stage.staff, revision_id=own.id)
    db.run(proposals.accept_proposal, stage.staff, proposal_id=proposal.id)
    assert [b.number for b in stage.publish().document.iter_blocks("en") if b.style == "1."] == [1, 2, 3, 4]
    assert sources(stage)["en"].index("fishing boats") < sources(stage)["en"].index("3. Wait.")
