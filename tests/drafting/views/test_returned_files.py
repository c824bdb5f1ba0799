"""A Word file that staff upload in the editor is merged, and no accepted proposal is discarded silently."""

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.drafting.imports.reader import import_file
from tests.support.drafting.letters import export_to_word
from tests.support.drafting.word_editor import WordSimulator
from tests.support.scenario import build_scenario
from tests.support.scenarios.shared_draft import SharedDraft

FEES, ARCHIVES = "We ask you to defer the fees until June.", "They would close 12 archives."


@pytest.fixture
def draft(app):
    return SharedDraft(app, build_scenario(2)).start(FEES, ARCHIVES)


def accept_december(draft):
    assert draft.decide(draft.propose({"June": "December"}) + "/accept").status_code == 303


def edit(draft, old, new):
    page = draft.staff.get(f"{draft.path}/edit")
    assert draft.submit(page, "Save", "text_en", old, new).status_code == 303


def list_states(draft):
    return [proposal.state for proposal in draft.list_proposals()]


def download_revision(draft):
    return WordSimulator(draft.staff.get(f"/revisions/{draft.revision.id}.docx").data)


@pytest.mark.parametrize("source", ["editor", pytest.param("revision", marks=pytest.mark.variation)])
def test_returned_file_keeps_changes_made_since_it_was_downloaded(draft, source):
    edit(draft, "archives.", "archives. Reply soon.")
    word = draft.download() if source == "editor" else download_revision(draft)
    edit(draft, "soon", "today")
    accept_december(draft)
    word.replace("12", "14")
    assert draft.submit(draft.upload(word.save()), "Save").status_code == 303
    assert "until December.\n\nThey would close 14 archives. Reply today." in draft.text
    assert list_states(draft) == ["accepted"]


@pytest.mark.variation
def test_returned_file_that_changes_an_accepted_sentence_is_a_conflict(draft):
    word = draft.download()
    accept_december(draft)
    word.replace("June", "July")
    page = draft.upload(word.save())
    assert (page.status_code, "conflicting edits" in page.text) == (409, True)
    assert "July" not in draft.text


@pytest.mark.parametrize("month", ["June", pytest.param("June 1", marks=pytest.mark.variation)])
def test_unknown_file_undoes_an_accepted_proposal_only_after_a_question(draft, month):
    accept_december(draft)
    text = f"{FEES}\n\n{ARCHIVES}".replace("June", month)
    question = draft.submit(draft.upload(text.encode(), name="letter.txt"), "Save")
    assert question.status_code == 409
    assert "until December." in question.text
    assert "December" in draft.text
    assert draft.submit(question, "Discard these changes and save").status_code == 303
    assert "December" not in draft.text
    assert list_states(draft) == ["open"]


@pytest.mark.variation
def test_unknown_file_with_the_accepted_wording_is_saved_without_a_question(draft):
    accept_december(draft)
    page = draft.upload(FEES.replace("June", "December 1").encode(), name="letter.txt")
    assert draft.submit(page, "Save").status_code == 303
    assert list_states(draft) == ["accepted"]


@pytest.mark.variation
def test_autosaved_reversal_reopens_the_proposal_on_publishing(draft):
    accept_december(draft)
    draft.staff.environ_base["HTTP_HX_REQUEST"] = "true"
    draft.submit(draft.staff.get(f"{draft.path}/edit"), "Save", "text_en", "December.", "June. Act now.")
    assert list_states(draft) == ["accepted"], "the user may still be typing"
    draft.publish()
    assert list_states(draft) == ["open"]


@pytest.mark.variation
def test_restored_paragraph_reopens_its_deletion(draft):
    draft.decide(draft.propose({}, paragraph=1, kind="remove") + "/accept")
    edit(draft, "June.", f"June.\n\n{ARCHIVES}")
    assert list_states(draft) == ["open"]


@pytest.mark.variation
def test_proposal_that_reached_a_revision_stays_accepted(draft):
    accept_december(draft)
    draft.publish()
    edit(draft, "December", "June")
    assert list_states(draft) == ["accepted"]


@pytest.mark.variation
def test_changes_in_another_letters_file_are_not_selected(draft):
    other = download_revision(draft).save()
    draft.start(FEES, "They would close 30 libraries.")
    assert "another letter or draft" in draft.preview_word_file(other).text
    draft.propose_word_file(other)
    assert list_states(draft) == []


@pytest.mark.variation
def test_file_that_is_uploaded_again_adds_only_its_new_comments(draft):
    word = download_revision(draft)
    word.remark("June", "Too late.")
    draft.propose_word_file(word.save())
    word.remark("archives", "Which ones?")
    assert "Comments added: 1." in draft.propose_word_file(word.save()).text
    assert "Comments added: 2." in draft.propose_word_file(word.save(), company=1).text


@pytest.mark.variation
def test_subject_style_survives_export_and_import(draft):
    imported = import_file(export_to_word(draft.revision.document), "letter.docx")
    assert imported.texts["en"].subject_style == "plain"


@pytest.mark.variation
def test_copy_that_is_edited_in_word_leaves_the_recipient_as_it_is(draft):
    view = db.fetch(campaigns.load_campaign, draft.scenario.campaign_id)
    values = {"title": view.title, "summary": view.summary, "order_rule": view.order_rule}
    addressee = {**view.addressee, "cc": ["Toll Board"]}
    db.run(
        campaigns.update_campaign, draft.scenario.staff, campaign_id=view.id, addressee=addressee, **values
    )
    word = draft.download()
    word.replace("Toll Board", "Port Board")
    assert draft.submit(draft.upload(word.save()), "Save").status_code == 303
    saved = db.fetch(campaigns.load_campaign, view.id).addressee
    assert (saved["names"], saved["cc"]) == (view.addressee["names"], ["Port Board"])
    assert "Board" not in draft.text


@pytest.mark.variation
def test_upload_that_was_not_saved_is_not_the_base_of_the_next(draft):
    word = draft.download()
    word.replace("12", "14")
    draft.upload(word.save())
    word.replace("June", "July")
    draft.submit(draft.upload(word.save()), "Save")
    assert "July.\n\nThey would close 14" in draft.text


@pytest.mark.parametrize(("answer", "is_kept"), [("Keep", True), ("Change", False)])
def test_upload_that_lacks_an_earlier_uploads_edit_asks_about_it(draft, answer, is_kept):
    word = draft.download()
    other = WordSimulator(word.save())
    word.add(word.find(ARCHIVES), "Reply soon.")
    draft.submit(draft.upload(word.save()), "Save")
    other.replace("June", "July")
    question = draft.upload(other.save())
    assert (question.status_code, "Reply soon." in question.text) == (409, True)
    draft.submit(draft.submit(question, f"{answer} the earlier edits"), "Save")
    assert ("Reply soon." in draft.text, "July" in draft.text) == (is_kept, True)


def test_upload_that_only_adds_to_an_earlier_upload_asks_nothing(draft):
    word = draft.download()
    word.add(word.find(ARCHIVES), "Reply soon.")
    draft.submit(draft.upload(word.save()), "Save")
    word.replace("June", "July")
    draft.submit(draft.upload(word.save()), "Save")
    assert (draft.text.count("Reply soon."), "July" in draft.text) == (1, True)


@pytest.mark.parametrize(
    ("button", "deleted", "months"),
    [("Keep both", "", ["July", "March"]), ("Save", FEES.replace("June", "July"), ["March"])],
)
def test_conflict_is_saved_only_once_it_is_decided(draft, button, deleted, months):
    stale = draft.staff.get(f"{draft.path}/edit")
    edit(draft, "June", "July")
    again = draft.submit(draft.submit(stale, "Save", "text_en", "June", "March"), "Save")
    assert (again.status_code, "March" in draft.text) == (409, False)
    assert draft.submit(again, button, "text_en", deleted).status_code == 303
    assert [month for month in ("July", "March") if month in draft.text] == months


def test_conflict_stays_open_if_one_version_is_only_reworded(draft):
    stale = draft.staff.get(f"{draft.path}/edit")
    edit(draft, "June", "July")
    conflict = draft.submit(stale, "Save", "text_en", "June", "March")
    again = draft.submit(conflict, "Save", "text_en", "March", "late March")
    assert (again.status_code, "March" in draft.text) == (409, False)
    assert draft.submit(again, "Save", "text_en", FEES.replace("June", "July")).status_code == 303
    assert ("late March" in draft.text, "July" in draft.text) == (True, False)
