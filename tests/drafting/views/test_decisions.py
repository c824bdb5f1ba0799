"""Deciding on a proposal never loses another change."""

import re

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from portal import db
from portal.document.edits import make_rewording
from portal.drafting.discussion import decisions, proposals
from portal.drafting.discussion.proposal_queries import list_proposals
from portal.drafting.visibility import Audience
from tests.support.client import Page
from tests.support.drafting.word_editor import WordSimulator
from tests.support.scenario import build_scenario
from tests.support.scenarios.shared_draft import SharedDraft

SENTENCE = "We ask you to stop. You are using the works of our members. You lack their consent."
TOPICS = ("films and their scripts", "games with original music")
SLOTS = ("first", "second", "third")


@pytest.fixture
def draft(app):
    return SharedDraft(app, build_scenario(3)).start(SENTENCE, "Please reply in writing.")


def test_accept_with_changes_keeps_changes_accepted_before_and_while_it_is_open(draft):
    first, second, third = map(draft.propose, ({"ask": "urge"}, {"using": "copying"}, {"consent": "leave"}))
    assert draft.decide(f"{first}/accept").location == f"{draft.path}/comments#item-1"
    page = draft.staff.get(f"{second}/adapt")
    assert draft.decide(f"{third}/accept").location == f"{draft.path}/comments#item-2"
    stale = draft.submit(page, "Accept wording", old=" our", new=" all")
    assert stale.status_code == 409
    draft.submit(stale, "Accept wording")
    assert (
        "We urge you to stop. You are copying the works of all members. You lack their leave." in draft.text
    )


def test_second_edit_to_a_sentence_shows_both_and_prefills_the_first(draft):
    first, second = draft.propose({"ask": "urge"}), draft.propose({"stop": "pay"}, company=1)
    draft.decide(f"{first}/accept")
    question = draft.decide(f"{second}/accept")
    assert re.findall("<ins>(.*?)</ins>", question.text) == ["pay", "urge"]
    assert Page(question).read_button("Accept wording").values["text"].strip() == SENTENCE.replace(
        "ask", "urge"
    )


@pytest.mark.variation
def test_second_insertion_at_one_place_shows_both_and_asks(draft):
    first, second = (
        draft.propose({SENTENCE: text}, company=n, kind="insert")
        for n, text in enumerate(["Pay us.", "Call us."])
    )
    early = draft.staff.get(f"{second}/adapt")
    draft.decide(f"{first}/accept")
    assert draft.submit(early, "Accept wording").status_code == 409
    question = draft.decide(f"{second}/accept")
    assert "Pay us." in question.text
    assert "Call us." not in draft.text
    assert "Keep both" not in question.text
    draft.submit(question, "Accept wording")
    assert re.findall(r"\w+ us\.", draft.text) == ["Pay us.", "Call us."]
    listed = db.read(list_proposals, draft.scenario.staff, revision_id=draft.revision.id)
    assert [proposal.state for proposal in listed] == ["accepted", "accepted"]


def test_own_words_entered_beside_another_change_are_accepted_as_proposed(draft):
    late = draft.propose({"ask": "urge"})
    draft.decide(draft.propose({"We ask": "Members ask"}, company=1) + "/accept")
    question = draft.decide(f"{late}/accept")
    url, fields = Page(question).read_button("Accept wording")
    unedited = draft.staff.post(url, data=fields)
    assert unedited.status_code == 422
    assert "with the proposal applied" not in unedited.text
    draft.staff.post(url, data=fields | {"text": fields["text"].replace("ask", "urge")})
    listed = db.read(list_proposals, draft.scenario.staff, revision_id=draft.revision.id)
    assert [proposal.state for proposal in listed] == ["accepted", "accepted"]


def test_rejecting_on_accept_with_changes_sends_the_typed_message(draft):
    page = draft.staff.get(draft.propose({"ask": "urge"}) + "/adapt")
    assert page.text.count('name="reason"') == 1
    url, fields = Page(page).read_button("Reject proposal")
    draft.staff.post(url, data=fields | {"reason": "Too strong."})
    assert [(one.state, one.answer) for one in draft.list_proposals()] == [("declined", "Too strong.")]


def test_word_file_from_an_earlier_revision_is_marked_for_member_and_staff(draft):
    word = WordSimulator(draft.companies[0].get(f"/revisions/{draft.revision.id}.docx").data)
    word.replace("in writing", "by email")
    draft.decide(draft.propose({"ask": "urge"}) + "/accept")
    assert "Written on revision" not in draft.staff.get(f"{draft.path}/comments").text
    draft.publish()
    assert "A newer revision is available." in draft.preview_word_file(word.save()).text
    draft.propose_word_file(word.save())
    page = draft.staff.get(f"{draft.path}/comments").text
    assert page.count("Written on revision 1. The latest is revision 2.") == 2


def test_deleting_an_edited_paragraph_shows_the_edit_and_asks(draft):
    removal = draft.propose({}, kind="remove")
    draft.decide(draft.propose({"ask": "urge"}) + "/accept")
    question = draft.decide(f"{removal}/accept")
    assert "<ins>urge</ins>" in question.text
    assert "We urge" in draft.text
    draft.submit(question, "Delete the paragraph and its changes")
    assert "We urge" not in draft.text


def test_rewritten_paragraph_is_shown_instead_of_being_called_deleted(draft):
    late = draft.propose({"ask": "urge"})
    draft.decide(draft.propose({SENTENCE: "Copying must end."}) + "/accept")
    assert (
        Page(draft.decide(f"{late}/accept")).read_button("Accept wording").values["text"].strip()
        == "Copying must end."
    )


def read_words(text):
    """Return the changeable words of the generated letter, by slot. Each is its slot, "v" and a version."""
    words = re.findall(r"(([a-z]+\d)v\w+)", text)
    assert len(words) == len({slot for _, slot in words})
    return {slot: word for word, slot in words}


@pytest.mark.integration
@settings(max_examples=15, deadline=None, suppress_health_check=list(HealthCheck))
@given(
    steps=st.lists(
        st.tuples(
            st.sampled_from(["accept", "adapt", "edit", "reject"]),
            st.integers(0, 1),
            st.lists(st.sampled_from(SLOTS), min_size=1, max_size=2, unique=True),
            st.booleans(),
        ),
        min_size=4,
        max_size=7,
    )
)
def test_accepted_words_stay_until_a_later_action_changes_them(draft, steps):
    """Each step is an action, a paragraph, the words to change, and whether its page was opened early."""
    draft.start(
        *(
            " ".join(f"The {slot} concern is {slot}{n}v0 for {topic}." for slot in SLOTS)
            for n, topic in enumerate(TOPICS)
        )
    )
    expected, pending = read_words(draft.text), []
    for number, (action, paragraph, names, is_early) in enumerate(steps, 1):
        wanted = {f"{name}{paragraph}": f"{name}{paragraph}v{number}" for name in names}
        changes = {f"{slot}v0": word for slot, word in wanted.items()}
        url = draft.propose(changes, company=number % 3, paragraph=paragraph)
        path = f"{draft.path}/edit" if action == "edit" else f"{url}/adapt"
        pending.append((action, url, wanted, path, draft.staff.get(path) if is_early else None))
    for action, url, wanted, path, early_page in pending:
        fitting = {slot: word for slot, word in wanted.items() if expected[slot].endswith("v0")}
        page = early_page or draft.staff.get(path)
        if action == "reject":
            draft.decide(f"{url}/decline", reason="No, thank you.")
        elif action == "accept":
            expected |= wanted if draft.decide(f"{url}/accept").status_code == 303 else {}
        elif action == "edit":
            slot, word = next(iter(wanted.items()))
            shown = read_words(Page(page).read_button("Save").values["text_en"])[slot]
            expected |= (
                {slot: word} if draft.submit(page, "Save", "text_en", shown, word).status_code == 303 else {}
            )
        else:
            word = next(iter(wanted.values()))
            response = draft.submit(page, "Accept wording", old=f"is {word}", new=f"is now {word}")
            if response.status_code == 409:
                draft.submit(response, "Accept wording")
            expected |= {slot: word for slot, word in wanted.items() if word in draft.text} | fitting
        assert read_words(draft.text) == expected


LIST = ("We ask you to:", "- publish the data;\n- close the harbour.")


def test_item_under_a_changed_lead_in_shows_the_list_and_asks(app):
    draft = SharedDraft(app, build_scenario(2)).start(*LIST)
    lead_in = draft.propose({"you to": "you not to"})
    item = draft.propose({"publish": "not publish"}, company=1, paragraph=1)
    early = draft.staff.get(f"{item}/adapt")
    draft.decide(f"{lead_in}/accept")
    assert draft.submit(early, "Accept wording").status_code == 409
    question = draft.decide(f"{item}/accept")
    assert "the sentence that leads into it has changed" in question.text
    assert re.search(r"We ask you <ins>not ?</ins> ?to: ¶ publish the data;", question.text)
    assert Page(question).read_button("Accept wording").values["text"].strip() == "publish the data;"
    assert "not publish" not in draft.text
    draft.submit(question, "Accept wording", old="publish", new="hide")
    assert "hide the data" in draft.text


@pytest.mark.variation
@pytest.mark.parametrize(
    ("kind", "button"), [("insert", "Accept wording"), ("remove", "Delete the paragraph and its changes")]
)
def test_item_is_inserted_or_deleted_under_a_changed_lead_in_once_confirmed(app, kind, button):
    draft = SharedDraft(app, build_scenario(2)).start(*LIST)
    item = draft.propose({"publish the data;": "pay us;"}, company=1, paragraph=1, kind=kind)
    draft.decide(draft.propose({"you to": "you not to"}) + "/accept")
    before, question = draft.text, draft.decide(f"{item}/accept")
    assert (question.status_code, draft.text) == (409, before)
    draft.submit(question, button)
    assert ("pay us" in draft.text, "publish" in draft.text) == (kind == "insert",) * 2


@pytest.mark.variation
@pytest.mark.parametrize("has_rival", [False, True])
def test_one_files_changes_to_a_lead_in_and_its_list_belong_together(app, has_rival):
    draft = SharedDraft(app, build_scenario(2)).start(*LIST)
    (section,), staff = draft.revision.document.sections["en"], draft.scenario.staff
    changes = [
        make_rewording((section.id, block.id), block.text, text)
        for block, text in zip(section.blocks, ["We ask you not to:", "hide the data;"], strict=False)
    ]
    author = next(iter(draft.scenario.signatories.values()))
    arguments = {"revision_id": draft.revision.id, "language": "en", "reason": "", "audience": Audience.staff}
    created = db.run(proposals.create_proposals, author, changes=changes, **arguments)
    if has_rival:
        draft.decide(draft.propose({"close": "widen"}, company=1, paragraph=2) + "/accept")
        assert db.run(decisions.accept_file_proposals, staff, proposal_id=created[0].id) == 2
    else:
        for proposal in created:
            db.run(decisions.accept_proposal, staff, proposal_id=proposal.id)
    assert ("not to:" in draft.text, "hide" in draft.text) == (not has_rival,) * 2
