"""Accepting the changes of a returned Word file neither doubles text nor undoes other changes."""

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.document.plain_text import remove_ids
from portal.drafting.discussion import decisions, proposals
from portal.drafting.discussion.proposal_queries import list_proposals
from portal.drafting.docx import importer, package, reader
from portal.drafting.models import Proposal, ProposalState
from portal.drafting.visibility import Audience
from tests.support.drafting.letters import export_to_word
from tests.support.drafting.word_editor import WordSimulator
from tests.support.scenario import build_scenario
from tests.support.scenarios.shared_draft import SharedDraft

COPIED = "You have copied the recordings of our members without a licence."
SIMILAR = "Your service produces music that closely resembles those recordings."
HARM = "Our members have suffered serious harm."
REPLY = "Please reply within 21 days, and address your reply to the Secretary General."
RIGHTS = "All rights are reserved."
FIRST = f"{COPIED} {SIMILAR} {HARM}"


@pytest.fixture
def draft(app):
    return SharedDraft(app, build_scenario(2)).start(FIRST, REPLY, RIGHTS)


def open_in_word(draft):
    return WordSimulator(export_to_word(draft.revision.document))


def upload(draft, word, name="letter.docx"):
    """Propose the changes in *word* as the second company, and return the ids of the new proposals."""
    revision, author = draft.revision, list(draft.scenario.signatories.values())[1]
    changes = reader.read_docx_edits(package.open_docx(word.save()), revision.document, 1).changes
    arguments = {"changes": changes, "comments": (), "audience": Audience.staff, "file_name": name}
    db.run(importer.import_word_edits, author, revision_id=revision.id, **arguments)
    return [proposal.id for proposal in list_open(draft) if proposal.source == name]


def list_open(draft):
    listed = db.read(list_proposals, draft.scenario.staff, revision_id=draft.revision.id)
    return [proposal for proposal in listed if proposal.is_open]


def accept(draft, proposal_id):
    db.run(decisions.accept_proposal, draft.scenario.staff, proposal_id=proposal_id)


def accept_all(draft, ids):
    return db.run(decisions.accept_file_proposals, draft.scenario.staff, proposal_id=ids[0])


def list_paragraphs(draft):
    return remove_ids(draft.text).strip().split("\n\n")[1:]


def split_off_end(word):
    word.enter(HARM, FIRST.index(HARM))
    return [f"{COPIED} {SIMILAR}", HARM, REPLY, RIGHTS]


def split_off_start(word):
    word.enter(HARM, FIRST.index(SIMILAR))
    return [COPIED, f"{SIMILAR} {HARM}", REPLY, RIGHTS]


def split_twice(word):
    split_off_end(word)
    word.enter(COPIED, FIRST.index(SIMILAR))
    return [COPIED, SIMILAR, HARM, REPLY, RIGHTS]


def split_within_sentence(word):
    word.enter(HARM, FIRST.index("that closely"))
    word.enter(HARM, len("that closely resembles "))
    return [
        f"{COPIED} Your service produces music",
        "that closely resembles",
        f"those recordings. {HARM}",
        REPLY,
        RIGHTS,
    ]


def join(word):
    word.type(HARM, len(FIRST), " ")
    word.join(HARM)
    return [f"{FIRST} {REPLY}", RIGHTS]


def shift_break(word):
    join(word)
    split_off_end(word)


def split_and_reword(word):
    split_off_end(word)
    word.replace("suffered", "endured")


@pytest.mark.parametrize(
    ("edit", "paragraph", "old", "new"),
    [
        (split_off_end, 0, "serious", "serious and continuing"),
        (join, 1, "21", "14"),
        pytest.param(split_off_start, 0, "have copied", "appear to have copied", marks=pytest.mark.variation),
        pytest.param(split_twice, 0, "serious", "grave", marks=pytest.mark.variation),
        pytest.param(split_within_sentence, 0, "serious", "grave", marks=pytest.mark.variation),
    ],
)
def test_split_or_join_keeps_an_accepted_change(draft, edit, paragraph, old, new):
    draft.decide(draft.propose({old: new}, paragraph=paragraph) + "/accept")
    word = open_in_word(draft)
    expected = edit(word)
    assert accept_all(draft, upload(draft, word)) == 0
    assert list_paragraphs(draft) == [text.replace(old, new) for text in expected]


@pytest.mark.variation
@pytest.mark.parametrize("edit", [split_off_end, join])
@pytest.mark.parametrize("half", [0, 1])
def test_accepting_one_half_accepts_the_other_and_nothing_else(draft, edit, half):
    word = open_in_word(draft)
    expected = edit(word)
    word.replace("reserved", "retained")
    accept(draft, upload(draft, word)[half])
    assert list_paragraphs(draft) == expected
    assert [proposal.after for proposal in list_open(draft)] == ["All rights are retained."]


@pytest.mark.parametrize("edit", [split_and_reword, pytest.param(shift_break, marks=pytest.mark.variation)])
def test_neither_half_applies_if_they_conflict_with_an_accepted_change(draft, edit):
    draft.decide(draft.propose({"serious": "grave"}) + "/accept")
    before, word, staff = draft.text, open_in_word(draft), draft.scenario.staff
    edit(word)
    ids = upload(draft, word)
    assert accept_all(draft, ids) == len(ids) == 2
    for proposal_id in ids:
        with pytest.raises(Conflict, match="splitting or joining"):
            db.run(decisions.accept_proposal, staff, proposal_id=proposal_id, instead_of=FIRST)
        url = f"/proposals/{proposal_id}"
        page = draft.staff.get(f"{url}/adapt", follow_redirects=True)
        assert "cannot be applied together" in page.text
        assert f"{url}/decline" in page.text
    response = draft.submit(page, "Accept proposal")
    assert "cannot be applied together" in draft.staff.get(response.location).text
    assert draft.text == before


@pytest.mark.parametrize(
    ("edit", "half"),
    [
        (split_off_end, 0),
        *(
            pytest.param(*case, marks=pytest.mark.variation)
            for case in ((split_off_end, 1), (split_off_start, 0), (join, 0), (join, 1))
        ),
    ],
)
def test_rejecting_one_half_rejects_the_other_and_nothing_else(draft, edit, half):
    word = open_in_word(draft)
    edit(word)
    word.replace("reserved", "retained")
    ids = upload(draft, word)
    assert draft.staff.get(f"{draft.path}/comments").text.count("rejected together") == len(ids) - 1
    draft.decide(f"/proposals/{ids[half]}/decline", reason="No.")
    assert [proposal.after for proposal in list_open(draft)] == ["All rights are retained."]


LAW, CONSENT = (
    "著作権法第30条の4はこの利用に適用されません。",
    "会員各社は貴社にいかなる許諾も与えていません。",
)
REWORDED = {
    COPIED: (
        "copied the recordings of our members without",
        "reproduced these works in bulk and with not even",
    ),
    HARM: ("members have suffered serious harm", "industry lost a fifth of its income"),
    REPLY: ("reply within 21 days", "answer us before the month is out"),
    RIGHTS: ("rights are reserved", "remedies remain open to us"),
}


def join_last(word):
    word.type(REPLY, len(REPLY), " ")
    word.join(REPLY)


def split_off_clause(word):
    word.enter(REPLY, REPLY.index("and address"))


@pytest.mark.parametrize(
    ("edit", "sentences", "author"),
    [
        (split_off_start, [COPIED], "Aoi Minato"),
        *(
            pytest.param(*case, marks=pytest.mark.variation)
            for case in (
                (split_off_end, [HARM], "Aoi Minato"),
                (split_off_end, [HARM], "Ren Aoki"),
                (split_off_end, [HARM], None),
                (split_twice, [COPIED, HARM], "Aoi Minato"),
                (join_last, [RIGHTS], "Aoi Minato"),
                (join_last, [RIGHTS], "Ren Aoki"),
                (split_off_clause, [REPLY], "Aoi Minato"),
                (shift_break, [HARM], "Aoi Minato"),
            )
        ),
    ],
)
def test_reworded_split_or_join_is_one_decision(draft, edit, sentences, author):
    word = open_in_word(draft)
    edit(word)
    for sentence in sentences:
        word.replace(*REWORDED[sentence], author)
    ids = upload(draft, word)
    assert draft.staff.get(f"{draft.path}/comments").text.count("rejected together") == len(ids) > 1
    accept(draft, ids[0])
    assert list_paragraphs(draft) == [text.strip() for text in word.texts()[-len(list_paragraphs(draft)) :]]
    assert not list_open(draft)


@pytest.mark.variation
@pytest.mark.parametrize("half", [0, 1])
def test_rejecting_half_of_a_reworded_japanese_split_rejects_the_other(draft, half):
    word = open_in_word(draft.start(LAW + CONSENT, FIRST, REPLY))
    word.enter(LAW, len(LAW))
    word.replace("この利用に", "本件の学習行為には")
    draft.decide(f"/proposals/{upload(draft, word)[half]}/decline", reason="No.")
    assert not list_open(draft)


@pytest.mark.variation
@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("harm.", "losses."),
        (" harm", ""),
        ("Please reply", "Reply"),
        ("Please ", ""),
        (f"{SIMILAR} ", ""),
        (f"{COPIED} ", ""),
        (". Our members", ", and our members"),
        (HARM, f"{HARM} It continues to this day."),
    ],
)
def test_unrelated_change_beside_a_new_paragraph_is_a_separate_decision(draft, old, new):
    word = open_in_word(draft)
    word.add(HARM, "We may publish this letter.")
    word.replace(old, new)
    draft.decide(f"/proposals/{upload(draft, word)[0]}/decline", reason="No.")
    assert len(list_open(draft)) == 1


@pytest.mark.variation
def test_withdrawing_one_half_withdraws_the_other(draft):
    word = open_in_word(draft)
    split_off_end(word)
    author = list(draft.scenario.signatories.values())[1]
    db.run(proposals.withdraw_proposal, author, proposal_id=upload(draft, word)[0])
    assert not list_open(draft)


@pytest.mark.parametrize(
    ("edit", "half", "old", "new"),
    [
        (split_off_end, 1, "serious", "grave"),
        pytest.param(split_off_end, 0, "copied", "taken", marks=pytest.mark.variation),
        pytest.param(split_off_end, 0, "", "", marks=pytest.mark.variation),
        pytest.param(join, 0, "copied", "taken", marks=pytest.mark.variation),
    ],
)
def test_accepting_one_half_with_changes_accepts_the_other(draft, edit, half, old, new):
    word = open_in_word(draft)
    expected = edit(word)
    page = draft.staff.get(f"/proposals/{upload(draft, word)[half]}/adapt")
    assert "accepted or rejected together" in page.text
    assert draft.submit(page, "Accept wording", "text", old, new).status_code == 303
    assert list_paragraphs(draft) == [text.replace(old, new) for text in expected]
    assert not list_open(draft)


@pytest.mark.variation
@pytest.mark.parametrize("half", [0, 1])
def test_half_whose_other_half_an_earlier_release_rejected_can_only_be_rejected(draft, half):
    before, word = draft.text, open_in_word(draft)
    split_off_end(word)
    ids = upload(draft, word)
    with db.transaction() as session:
        row = session.get_one(Proposal, ids.pop(half))
        row.state, row.decided_at = ProposalState.declined, row.written_at
    with pytest.raises(Conflict, match="splitting or joining"):
        accept(draft, ids[0])
    assert accept_all(draft, ids) == 1
    draft.decide(f"/proposals/{ids[0]}/decline", reason="No.")
    assert (draft.text, list_open(draft)) == (before, [])


@pytest.mark.variation
def test_word_deleted_in_one_paragraph_and_added_to_another_is_two_decisions(draft):
    word = open_in_word(draft)
    word.replace("serious", "grave")
    word.replace("All", "serious")
    accept(draft, upload(draft, word)[0])
    assert len(list_open(draft)) == 1


@pytest.mark.variation
def test_join_stays_whole_if_another_file_had_the_same_half(draft):
    first, second = open_in_word(draft), open_in_word(draft)
    join(first)
    first.replace("21", "14")
    join(second)
    accept_all(draft, upload(draft, first))
    assert accept_all(draft, upload(draft, second, "other.docx")) in {0, 2}
    assert draft.text.count("Please reply") == 1


def add_paragraph(word):
    word.add(REPLY, "We may publish this letter.")


@pytest.mark.parametrize(
    "edit",
    [
        add_paragraph,
        *(
            pytest.param(edit, marks=pytest.mark.variation)
            for edit in (
                split_off_end,
                join,
                lambda word: word.remove(REPLY),
                lambda word: word.move(REPLY, RIGHTS),
                lambda word: word.replace("copied", "reproduced"),
            )
        ),
    ],
)
def test_file_uploaded_again_applies_only_its_new_change(draft, edit):
    word = open_in_word(draft)
    edit(word)
    accept_all(draft, upload(draft, word))
    expected = [text.replace("a licence", "any licence") for text in list_paragraphs(draft)]
    word.replace("a licence", "any licence")
    assert accept_all(draft, upload(draft, word, "again.docx")) == 0
    assert list_paragraphs(draft) == expected


@pytest.mark.variation
def test_file_uploaded_again_keeps_the_order_of_its_new_paragraphs(draft):
    word = open_in_word(draft)
    add_paragraph(word)
    accept_all(draft, upload(draft, word))
    word.add("We may publish", "Call us.")
    word.add(REPLY, "Pay us.")
    assert accept_all(draft, upload(draft, word, "again.docx")) == 0
    assert list_paragraphs(draft)[2:] == ["Pay us.", "We may publish this letter.", "Call us.", RIGHTS]


@pytest.mark.variation
def test_repeated_change_is_applied_again_if_staff_undid_it(draft):
    word = open_in_word(draft)
    word.replace("serious", "grave")
    accept_all(draft, upload(draft, word))
    draft.submit(draft.staff.get(f"{draft.path}/edit"), "Save", "text_en", "grave", "serious")
    accept_all(draft, upload(draft, word, "again.docx"))
    assert "grave" in draft.text
