"""Pages on which a draft is discussed."""

from dataclasses import replace
from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.document import edits
from portal.document.edits import ChangeKind, TextChange
from portal.drafting import working_copy
from portal.drafting.corrections import publish_editorial_revision
from portal.drafting.discussion import comments, decisions, policy, proposal_queries
from portal.drafting.visibility import SharingMode
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from portal.signoffs.corrections.edits import discard_edit
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.drafting.discussion import (
    edit_working_copy,
    get_latest_revision,
    get_passage,
    get_signatory,
    get_working_text,
    list_proposals,
    post_comment,
    propose,
    rewording,
)
from tests.support.scenario import build_scenario, start_of_minute


@pytest.fixture
def earlier_scenario(app):
    return build_scenario(3, at=start_of_minute() - timedelta(minutes=5))


def passage_url(scenario, place=None):
    section_id, block_id = place or get_passage(scenario)[0]
    return f"/revisions/{get_latest_revision(scenario).id}/passages/{section_id}/{block_id}"


def comments_url(scenario):
    return f"/drafts/{scenario.letter_id}/comments"


def test_comment_can_be_posted_answered_resolved_and_withdrawn(app, earlier_scenario):
    member_client, staff, passage_path = (
        client_of(app, get_signatory(earlier_scenario)),
        client_of(app, earlier_scenario.staff),
        passage_url(earlier_scenario),
    )
    assert (
        f'href="{passage_path}"'
        in member_client.get(f"/revisions/{get_latest_revision(earlier_scenario).id}").text
    )
    assert submit(member_client, f"{passage_path}/comments", on=passage_path, text="  ").status_code == 422
    assert (
        submit(member_client, f"{passage_path}/comments", on=passage_path, text="Which date?").headers[
            "Location"
        ]
        == passage_path
    )
    (thread,) = db.read(
        comments.list_threads, earlier_scenario.staff, revision_id=get_latest_revision(earlier_scenario).id
    )
    assert (
        "Which date?"
        in staff.get(f"{comments_url(earlier_scenario)}?state=open&section={thread.location[0]}").text
    )
    assert "Which date?" not in staff.get(f"{comments_url(earlier_scenario)}?state=counsel").text
    assert "The draft has 1 open comment or proposal." in staff.get("/").text
    reply_url = f"/comments/{thread.id}/answer"
    response = submit(
        staff,
        reply_url,
        on=passage_path,
        text="The release.",
        audience="participants",
        back=comments_url(earlier_scenario),
    )
    assert response.headers["Location"] == comments_url(earlier_scenario)
    assert "The release." in member_client.get(passage_path).text
    assert "open comment" not in staff.get("/").text
    submit(staff, f"/comments/{thread.id}/resolve", on=passage_path, back=passage_path)
    assert "open comment" not in staff.get("/").text
    submit(member_client, f"/comments/{thread.id}/reopen", on=passage_path, back="//elsewhere.example/")
    submit(member_client, f"/comments/{thread.id}/withdraw", on=passage_path, back=passage_path)
    assert "Withdrawn by the author" in member_client.get(passage_path).text


def test_staff_can_accept_adapt_and_decline_member_proposals(app, earlier_scenario):
    member_client, staff, passage_path = (
        client_of(app, get_signatory(earlier_scenario)),
        client_of(app, earlier_scenario.staff),
        passage_url(earlier_scenario),
    )
    _place, wording = get_passage(earlier_scenario)
    assert wording in member_client.get(passage_path).text  # The form is prefilled with the passage.
    proposal_url = f"{passage_path}/proposals/en"
    assert (
        "is the same as the current wording"
        in submit(member_client, proposal_url, on=passage_path, **{"en-text": wording}).text
    )
    submit(
        member_client, proposal_url, on=passage_path, **{"en-text": "Shorter.", "en-reason": "It is long."}
    )
    submit(member_client, proposal_url, on=passage_path, **{"en-text": "One more.", "en-kind": "insert"})
    submit(member_client, proposal_url, on=passage_path, **{"en-text": wording, "en-kind": "remove"})
    first, second, third = list_proposals(earlier_scenario)
    assert (first.after, second.after, third.after) == ("Shorter.", "One more.", "")
    response = staff.get(f"/proposals/{second.id}/adapt?back=javascript:alert(1)")
    assert 'href="javascript' not in response.text
    fields = {"instead_of": wording, "text": "Another."}
    assert submit(staff, f"/proposals/{second.id}/adapt", **fields).status_code == 303
    assert (
        submit(staff, f"/proposals/{first.id}/accept", on=passage_path, back=passage_path).status_code == 303
    )
    submit(
        staff, f"/proposals/{third.id}/decline", on=passage_path, reason="It is needed.", back=passage_path
    )
    texts = [item.text for section in get_working_text(earlier_scenario).sections for item in section.blocks]
    assert {"Shorter.", "Another."} < set(texts)
    assert "It is needed." in member_client.get(passage_path).text


@pytest.mark.variation
def test_accepting_outdated_proposal_shows_both_texts(app, earlier_scenario):
    staff, (place, text) = client_of(app, earlier_scenario.staff), get_passage(earlier_scenario)
    (proposal,) = propose(
        earlier_scenario, TextChange(ChangeKind.reword, place, start=0, end=len(text), text="Ours.")
    )
    edit_working_copy(
        earlier_scenario,
        TextChange(ChangeKind.reword, place, start=0, end=len(text), text=text.replace("the", "some", 1)),
    )
    response = submit(staff, f"/proposals/{proposal.id}/accept", on=passage_url(earlier_scenario))
    assert response.status_code == 409
    assert "<ins>Ours</ins>" in response.text
    assert text.replace("the", "some", 1) in response.text


@pytest.mark.integration
def test_moderated_contributions_are_shared_only_after_staff_approval(app, earlier_scenario):
    staff, member_client = (
        client_of(app, earlier_scenario.staff),
        client_of(app, get_signatory(earlier_scenario)),
    )
    rules_url, passage_path = (
        f"/campaigns/{earlier_scenario.campaign_id}/discussion",
        passage_url(earlier_scenario),
    )
    assert "All members taking part" not in member_client.get(passage_path).text
    assert submit(staff, rules_url, shared="never").status_code == 422
    submit(staff, rules_url, shared="moderated", named="y")
    saved_rules = db.read(
        policy.get_discussion_rules, earlier_scenario.staff, campaign_id=earlier_scenario.campaign_id
    )
    assert (saved_rules.shared, saved_rules.named) == (SharingMode.moderated, True)
    submit(
        member_client,
        f"{passage_path}/comments",
        on=passage_path,
        text="For you all.",
        audience="participants",
    )
    submit(
        member_client,
        f"{passage_path}/proposals/en",
        on=passage_path,
        **{"en-text": "Everybodyswording.", "en-audience": "participants"},
    )
    (thread,), (proposal,) = (
        db.read(read, earlier_scenario.staff, revision_id=get_latest_revision(earlier_scenario).id)
        for read in (comments.list_threads, proposal_queries.list_proposals)
    )
    other_client = client_of(app, get_signatory(earlier_scenario, 1))
    assert "For you all." not in other_client.get(passage_path).text
    for url in (f"/comments/{thread.id}/moderate", f"/proposals/{proposal.id}/moderate"):
        submit(staff, url, on=passage_path, back=passage_path, let="yes")
    html = other_client.get(passage_path).text
    assert "For you all." in html
    assert "Everybodyswording" in html
    assert "Company 0" in html
    assert get_signatory(earlier_scenario).person_name not in html
    submit(
        staff,
        f"/comments/{thread.id}/moderate",
        on=passage_path,
        back=passage_path,
        reason="It is about us only.",
    )
    assert "For you all." not in other_client.get(passage_path).text
    assert "It is about us only." in member_client.get(passage_path).text
    submit(member_client, f"/proposals/{proposal.id}/withdraw", on=passage_path, back=passage_path)


@pytest.mark.variation
@pytest.mark.parametrize("language", ["en", "ja"])
@pytest.mark.parametrize("outcome", ["accepted", "adapted", "declined", "kept", "answered"])
def test_discussion_email_has_subject_link_and_reason(app, outcome, language):
    template = f"drafting/{outcome if outcome in {'kept', 'answered'} else 'decided'}"
    values = {
        "member": {"en": "Kaze Works Inc.", "ja": "風工房株式会社"},
        "reader": "Kaze Taro",
        "subject": {"en": "Fable Video 2", "ja": "「Fable Video 2」の件"},
        "path": "/revisions/1/passages/facts/p1",
        "outcome": outcome,
        "reason": "It is long.",
    }
    subject, text = render_email(template, language, values, mailer.get_mailer())
    assert "Fable Video 2" in subject
    assert "/revisions/1/passages/facts/p1\n" in text
    assert ("It is long." in text) == (outcome != "answered")
    assert "\n\n\n" not in text


@pytest.mark.integration
@pytest.mark.parametrize("languages", [("en",), ("en", "ja")])
def test_accepted_proposal_mentions_other_languages_only_if_there_are_any(app, earlier_scenario, languages):
    place, text = get_passage(earlier_scenario)
    (proposal,) = propose(earlier_scenario, edits.make_rewording(place, text, "We ask for an answer."))
    copy = db.read(
        working_copy.get_working_copy, earlier_scenario.staff, letter_id=earlier_scenario.letter_id
    )
    kwargs = {"sources": {code: code for code in languages}, "versions": {c: copy[c].version for c in copy}}
    db.run(
        working_copy.set_languages,
        earlier_scenario.staff,
        letter_id=earlier_scenario.letter_id,
        prevails="en",
        **kwargs,
    )
    staff = client_of(app, earlier_scenario.staff)
    submit(
        staff,
        f"/proposals/{proposal.id}/accept",
        on=passage_url(earlier_scenario),
        back=passage_url(earlier_scenario),
    )
    page = staff.get(passage_url(earlier_scenario)).text
    assert "Draft updated." in page
    assert ("the same change is needed in Japanese" in page) == (len(languages) > 1)
    assert (
        "the same change"
        not in client_of(app, get_signatory(earlier_scenario)).get(passage_url(earlier_scenario)).text
    )


def test_reminder_keeps_the_accepted_proposal_in_place_until_it_is_translated(app, earlier_scenario):
    (first,) = propose(earlier_scenario, rewording(earlier_scenario))
    propose(earlier_scenario, rewording(earlier_scenario, "We await an answer."))
    db.run(decisions.accept_proposal, earlier_scenario.staff, proposal_id=first.id)
    staff = client_of(app, earlier_scenario.staff)
    page = lxml.html.fromstring(staff.get(comments_url(earlier_scenario)).text)
    (link,) = page.xpath("//*[@id='item-1']//a[.='Edit the Japanese text']/@href")
    assert f'id="{link.partition("#")[2]}"' in staff.get(link).text
    edit_working_copy(earlier_scenario, rewording(earlier_scenario, "ご回答を求めます。", "ja"), "ja")
    assert "Edit the Japanese text" not in staff.get(comments_url(earlier_scenario)).text


@pytest.mark.parametrize("kind", ["reword", "move", "reword before a correction"])
def test_discarding_changes_reopens_the_accepted_proposal(earlier_scenario, kind):
    staff, letter, change = earlier_scenario.staff, earlier_scenario.letter_id, rewording(earlier_scenario)
    document = db.read(working_copy.parse_working_copy, staff, letter_id=letter)
    if kind == "move":
        last = document.sections["en"][-1]
        change = TextChange(ChangeKind.move, change.location, behind=(last.id, last.blocks[-1].id))
    (proposal,) = propose(earlier_scenario, change)
    db.run(decisions.accept_proposal, staff, proposal_id=proposal.id)
    if "correction" in kind:
        corrected = replace(document, subject={**document.subject, "en": "A corrected subject"})
        later = replace(staff, at=staff.at + timedelta(minutes=1))
        db.run(publish_editorial_revision, later, letter_id=letter, document=corrected, note="A typo.")
    shown = db.read(working_copy.parse_working_copy, staff, letter_id=letter).digest
    db.run(discard_edit, staff, letter_id=letter, expected_digest=shown)
    assert [one.state for one in list_proposals(earlier_scenario)] == ["open"]


@pytest.mark.variation
def test_paragraph_is_titled_by_its_opening_words(app, earlier_scenario):
    post_comment(earlier_scenario, get_signatory(earlier_scenario))
    staff, opening = client_of(app, earlier_scenario.staff), get_passage(earlier_scenario)[1][:20]
    page = lxml.html.fromstring(staff.get(passage_url(earlier_scenario)).text)
    assert opening in page.findtext(".//h1")
    page = lxml.html.fromstring(staff.get(comments_url(earlier_scenario)).text)
    assert opening in page.findtext(f".//a[@href='{passage_url(earlier_scenario)}']")


def test_proposals_in_both_languages_are_submitted_together(app, earlier_scenario):
    path, texts = passage_url(earlier_scenario), {"en-text": "Shorter.", "ja-text": "短くします。"}
    submit(client_of(app, get_signatory(earlier_scenario)), f"{path}/proposals/ja", on=path, **texts)
    assert {proposal.after for proposal in list_proposals(earlier_scenario)} == set(texts.values())


def test_only_revision_is_headed_letter(app, earlier_scenario):
    page = client_of(app, earlier_scenario.staff).get(
        f"/revisions/{get_latest_revision(earlier_scenario).id}"
    )
    assert lxml.html.fromstring(page.text).findtext(".//h1") == "Letter"
