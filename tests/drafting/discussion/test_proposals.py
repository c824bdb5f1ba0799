"""Wording proposals: accepting, adapting and declining them without overwriting other edits."""

import threading

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.document import edits, plain_text
from portal.document.diff import diff_text, rebuild_new_text, rebuild_old_text
from portal.document.edits import ChangeKind, TextChange
from portal.drafting import service
from portal.drafting.discussion import decisions, proposal_queries, proposals
from portal.drafting.discussion.proposal_rebase import PassageChanged
from portal.drafting.models import ProposalState
from portal.drafting.visibility import Audience, SharingMode
from tests.support.drafting.discussion import (
    edit_working_copy,
    get_latest_revision,
    get_passage,
    get_signatory,
    get_working_text,
    list_proposals,
    propose,
    rewording,
    set_sharing,
)
from tests.support.stubs import replace_function

pytestmark = pytest.mark.scenario(count=2, stub_lists=False)


def list_emailed_outcomes(scenario):
    """Return the outcome in each queued decision email."""
    with db.transaction() as session:
        rows = session.execute(sa.text("SELECT context FROM message WHERE template = 'drafting/decided'"))
        return [db.Json().process_result_value(text, None)["outcome"] for (text,) in rows]


@pytest.mark.variation
def test_accepted_proposal_is_applied_to_working_copy(scenario):
    place, text = get_passage(scenario)
    (proposal,) = propose(scenario, rewording(scenario))
    assert (rebuild_old_text(proposal.pieces), rebuild_new_text(proposal.pieces)) == (
        text,
        "We ask for an answer.",
    )
    assert (proposal.location, proposal.passage, proposal.state) == (place, text, ProposalState.open)
    db.run(decisions.accept_proposal, scenario.staff, proposal_id=proposal.id)
    assert edits.get_passage_source(get_working_text(scenario), place) == "We ask for an answer."
    (proposal,) = list_proposals(scenario, get_signatory(scenario))
    assert (proposal.state, proposal.taken) == (ProposalState.accepted, "")
    assert list_proposals(scenario)[0].taken == "We ask for an answer."
    assert list_emailed_outcomes(scenario) == ["accepted"]
    with pytest.raises(Conflict):
        db.run(decisions.decline_proposal, scenario.staff, proposal_id=proposal.id, reason="No.")


@pytest.mark.variation
def test_proposal_is_applied_after_its_passage_has_shifted(scenario):
    place, text = get_passage(scenario)
    (proposal,) = propose(
        scenario, TextChange(ChangeKind.reword, place, start=len(text), end=len(text), text=" Thank you.")
    )
    edit_working_copy(scenario, TextChange(ChangeKind.insert, (place[0], ""), text="A new first paragraph."))
    db.run(decisions.accept_proposal, scenario.staff, proposal_id=proposal.id)
    texts = [passage.text for section in get_working_text(scenario).sections for passage in section.blocks]
    assert text + " Thank you." in texts
    assert "A new first paragraph." in texts


def test_proposal_does_not_overwrite_passage_edited_meanwhile(scenario):
    place, text = get_passage(scenario)
    (proposal,) = propose(
        scenario, TextChange(ChangeKind.reword, place, start=0, end=len(text), text="Ours.")
    )
    edit_working_copy(
        scenario,
        TextChange(ChangeKind.reword, place, start=0, end=len(text), text=text.replace(" ", " so ", 1)),
    )
    with pytest.raises(PassageChanged) as caught:
        db.run(decisions.accept_proposal, scenario.staff, proposal_id=proposal.id)
    error = caught.value
    assert (error.then, error.now, error.proposed) == (text, text.replace(" ", " so ", 1), "Ours.")
    with pytest.raises(PassageChanged):
        db.run(
            decisions.adapt_proposal, scenario.staff, proposal_id=proposal.id, text="Mine.", instead_of=text
        )
    assert list_proposals(scenario)[0].state is ProposalState.open
    db.run(
        decisions.adapt_proposal,
        scenario.staff,
        proposal_id=proposal.id,
        text="Mine.",
        instead_of=error.now,
        reason="Short.",
    )
    assert edits.get_passage_source(get_working_text(scenario), place) == "Mine."
    assert list_proposals(scenario, get_signatory(scenario))[0].answer == "Short."
    assert list_emailed_outcomes(scenario) == ["adapted"]


@pytest.mark.variation
def test_declining_proposal_requires_reason_and_leaves_text_unchanged(scenario):
    (proposal,) = propose(scenario, rewording(scenario))
    before = get_working_text(scenario)
    with pytest.raises(ValidationError):
        db.run(decisions.decline_proposal, scenario.staff, proposal_id=proposal.id, reason=" ")
    db.run(
        decisions.decline_proposal, scenario.staff, proposal_id=proposal.id, reason="The law says otherwise."
    )
    assert get_working_text(scenario) == before
    (proposal,) = list_proposals(scenario, get_signatory(scenario))
    assert (proposal.state, proposal.answer) == (ProposalState.declined, "The law says otherwise.")
    assert list_emailed_outcomes(scenario) == ["declined"]


@pytest.mark.both_databases
def test_concurrent_accepts_apply_proposal_once(scenario):
    place, text = get_passage(scenario)
    (proposal,) = propose(scenario, TextChange(ChangeKind.reword, place, start=0, end=0, text="Please: "))
    outcomes, start = [], threading.Barrier(2)

    def accept():
        start.wait()
        try:
            db.run(decisions.accept_proposal, scenario.staff, proposal_id=proposal.id)
            outcomes.append("accepted")
        except Conflict:
            outcomes.append("refused")

    threads = [threading.Thread(target=accept) for _ in range(2)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert sorted(outcomes) == ["accepted", "refused"]
    assert edits.get_passage_source(get_working_text(scenario), place) == "Please: " + text


def test_proposals_from_one_file_can_be_accepted_individually(scenario):
    place, source = get_passage(scenario)
    other = get_passage(scenario, section=2)[0]
    changes = [
        TextChange(ChangeKind.reword, place, start=0, end=0, text="First. "),
        TextChange(ChangeKind.reword, place, start=len(source), end=len(source), text=" Last."),
        TextChange(ChangeKind.insert, place, text="A paragraph more."),
        TextChange(ChangeKind.move, other, behind=place),
    ]
    created = propose(scenario, *changes, source="markup.docx")
    assert [proposal.change for proposal in created] == changes
    published = db.read(
        service.get_revision, scenario.staff, revision_id=get_latest_revision(scenario).id
    ).document
    text = plain_text.ParsedText(published.subject["en"], published.sections["en"])
    for proposal in created[::-1]:
        db.run(decisions.accept_proposal, scenario.staff, proposal_id=proposal.id)
    expected = edits.apply_changes(text, changes)
    assert [[block.text for block in section.blocks] for section in get_working_text(scenario).sections] == [
        [block.text for block in section.blocks] for section in expected.sections
    ]


@pytest.mark.variation
@pytest.mark.parametrize("accept", [decisions.accept_proposal, decisions.accept_file_proposals])
def test_changes_from_one_file_to_one_sentence_do_not_conflict(scenario, accept):
    place, source = get_passage(scenario)
    changes = [TextChange(ChangeKind.reword, place, start=n, end=n, text="X") for n in (0, 2)]
    first, second = propose(scenario, *changes, source="markup.docx")
    db.run(decisions.accept_proposal, scenario.staff, proposal_id=first.id)
    db.run(accept, scenario.staff, proposal_id=second.id)
    assert edits.get_passage_source(get_working_text(scenario), place) == f"X{source[:2]}X{source[2:]}"


def test_proposals_follow_comment_visibility_rules(scenario):
    set_sharing(scenario, SharingMode.moderated)
    propose(scenario, rewording(scenario, "For you only."))
    (shared,) = propose(scenario, rewording(scenario, "For all."), audience=Audience.participants)
    assert [proposal.after for proposal in list_proposals(scenario, get_signatory(scenario))] == [
        "For you only.",
        "For all.",
    ]
    assert list_proposals(scenario, get_signatory(scenario, 1)) == ()
    db.run(proposals.moderate_proposal, scenario.staff, proposal_id=shared.id, let=True)
    db.run(decisions.decline_proposal, scenario.staff, proposal_id=shared.id, reason="As we said to you.")
    (proposal,) = list_proposals(scenario, get_signatory(scenario, 1))
    assert (proposal.after, proposal.answer, proposal.author.member) == ("For all.", "", None)


def test_counting_open_proposals_computes_no_diff(scenario, monkeypatch):
    (proposal,) = propose(scenario, rewording(scenario))
    replace_function(monkeypatch, diff_text, lambda *_texts: pytest.fail("the revision's page only counts"))
    assert (
        db.read(
            proposal_queries.count_open_by_passage,
            scenario.staff,
            revision_id=get_latest_revision(scenario).id,
        )[proposal.location]
        == 1
    )


def test_only_author_can_withdraw_proposal(scenario):
    set_sharing(scenario, SharingMode.at_once)
    (proposal,) = propose(scenario, rewording(scenario), audience=Audience.participants)
    with pytest.raises(NotFound):
        db.run(proposals.withdraw_proposal, get_signatory(scenario, 1), proposal_id=proposal.id)
    db.run(proposals.withdraw_proposal, get_signatory(scenario), proposal_id=proposal.id)
    with pytest.raises(Conflict):
        db.run(decisions.accept_proposal, scenario.staff, proposal_id=proposal.id)


def test_empty_or_invalid_proposal_is_rejected(scenario):
    place, text = get_passage(scenario)
    for change in (
        TextChange(ChangeKind.reword, place),
        TextChange(ChangeKind.reword, place, start=0, end=len(text), text=""),
        TextChange(ChangeKind.insert, place, text="x" * 5_001),
        TextChange(ChangeKind.insert, place, text="\u202eturned"),
        TextChange(ChangeKind.insert, place, text="A clip 𠀀"),
    ):
        with pytest.raises(ValidationError):
            propose(scenario, change)
    with pytest.raises(NotFound):
        propose(scenario, TextChange(ChangeKind.remove, ("facts", "p99")))
    with pytest.raises(Forbidden):
        db.run(decisions.accept_proposal, get_signatory(scenario), proposal_id="0" * 32)
    assert list_proposals(scenario) == ()


def test_held_proposal_can_be_declined_but_not_accepted(scenario):
    set_sharing(scenario, SharingMode.at_once)
    (proposal,) = propose(
        scenario, rewording(scenario, "None of us will license to them."), audience=Audience.participants
    )
    assert proposal.is_held
    assert list_proposals(scenario, get_signatory(scenario, 1)) == ()
    with pytest.raises(Conflict):
        db.run(decisions.accept_proposal, scenario.staff, proposal_id=proposal.id)
    db.run(
        decisions.decline_proposal,
        scenario.staff,
        proposal_id=proposal.id,
        reason="Nobody agrees on that here.",
    )


@pytest.mark.variation
def test_one_files_changes_are_accepted_together_except_conflicts(scenario):
    place, _passage = get_passage(scenario, "en")
    actor = get_signatory(scenario)
    added = TextChange(ChangeKind.insert, place, text="Please reply in writing.")
    first, _ = propose(scenario, rewording(scenario), added, actor=actor, source="a.docx")
    propose(
        scenario, rewording(scenario, "回答を求めます。", "ja"), actor=actor, language="ja", source="a.docx"
    )
    propose(scenario, added, actor=actor, source="b.docx")
    propose(scenario, added, actor=scenario.signatories[scenario.member_ids[1]], source="a.docx")
    edit_working_copy(scenario, rewording(scenario, "別の文です。", "ja"), "ja")
    with pytest.raises(Forbidden):
        db.run(decisions.accept_file_proposals, actor, proposal_id=first.id)
    assert db.run(decisions.accept_file_proposals, scenario.staff, proposal_id=first.id) == 1
    assert [item.is_open for item in list_proposals(scenario)] == [False, False, True, True, True]
    texts = [block.text for section in get_working_text(scenario).sections for block in section.blocks]
    assert texts[texts.index("We ask for an answer.") + 1] == added.text
    assert list_emailed_outcomes(scenario) == ["accepted"]


def test_accepting_a_file_skips_wording_held_for_counsel(scenario):
    change = rewording(scenario, "We should all agree on a minimum price and boycott them.")
    (held,) = propose(scenario, change, source="a.docx")
    assert held.is_held
    assert db.run(decisions.accept_file_proposals, scenario.staff, proposal_id=held.id) == 1
