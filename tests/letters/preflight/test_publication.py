"""A letter is published only in the way that its text promises, unless staff confirm otherwise."""

from datetime import timedelta

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.drafting import service as drafting
from portal.drafting.composition.library import load_current_clauses
from portal.drafting.models import Letter
from portal.letters import embargo
from portal.letters import service as letters
from portal.letters.preflight.publication import find_publication_choice
from tests.support.disclosure import mention
from tests.support.rows import update_row


def choose(portal, choice):
    """Set the questionnaire's answer, and put its sentence in place of the one about publishing names."""
    scenario = portal.scenario
    brief = db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id).brief
    update_row(Letter, scenario.letter_id, brief={**brief, "publication": choice})
    texts = {
        clause.id: clause.text
        for clause in db.read(lambda session, _actor: load_current_clauses(session), scenario.staff)
    }
    old, new = texts["any-publication-names"], texts["any-publication-letter"]
    scenario.publish(
        change=lambda code, text: text.replace(old[code], new[code] if choice == "letter" else "Thank you.")
    )


def test_a_letter_published_without_names_names_nobody_in_public(portal):
    choose(portal, "letter")
    staff, issue = portal.scenario.staff, portal.issue()
    named = {edition.edition: edition.projection["signatories"]["named"] for edition in issue.editions}
    assert named["public"] == []
    assert [entry["agreed"] for entry in named["addressee"]] == ["public", "public"]
    assert "No signatories will be named." in portal.get(staff, f"/rounds/{issue.round_id}")
    db.run(letters.publish_issue, staff, issue_id=issue.id)
    for path in (f"/letters/{issue.reference}", f"/verify/{issue.reference}"):
        assert "Company 0" not in portal.app.test_client().get(path).text


@pytest.mark.variation
def test_promise_in_the_wording_of_an_earlier_release_overrides_the_questionnaire(portal):
    text = "We intend to publish this letter without naming the Members."
    sections = {"en": [{"blocks": [{"text": text}]}]}
    choice = db.read(
        lambda session, _actor: find_publication_choice(session, portal.scenario.letter_id, sections),
        portal.scenario.staff,
    )
    assert choice == "letter"


@pytest.mark.integration
def test_a_letter_published_without_names_is_sent_with_a_note_if_it_mentions_a_member(portal):
    choose(portal, "letter")
    mention(portal, "Company 0, Inc.")
    page = portal.get(portal.scenario.staff, f"/drafts/{portal.scenario.letter_id}/review")
    assert "You chose to publish this letter without member names." in page
    portal.open()


def test_publishing_a_letter_not_drafted_for_publication_needs_confirmation(portal):
    choose(portal, "nothing")
    staff, issue = portal.scenario.staff, portal.issue()
    page, until = f"/issues/{issue.id}", staff.at + timedelta(days=1)
    assert 'name="confirm"' in portal.get(staff, f"/rounds/{issue.round_id}")
    with pytest.raises(Conflict, match="not drafted for publication"):
        db.run(embargo.set_embargo, staff, issue_id=issue.id, until=until)
    db.run(embargo.set_embargo, staff, issue_id=issue.id, until=until, confirmed=True)
    db.run(embargo.cancel_embargo, staff, issue_id=issue.id)
    portal.post(staff, f"{page}/publish", 409, page=page)
    portal.post(staff, f"{page}/publish", page=page, confirm="1")
    assert db.read(letters.get_issue, staff, issue.id).published_at


def test_publishing_names_against_the_letters_own_text_needs_confirmation(portal, monkeypatch):
    choose(portal, "letter")
    monkeypatch.setattr("portal.letters.preflight.publication.apply_publication_choice", lambda full, _: full)
    staff, issue = portal.scenario.staff, portal.issue()
    with pytest.raises(Conflict, match="its public edition includes them"):
        db.run(letters.publish_issue, staff, issue_id=issue.id)
    until = staff.at + timedelta(days=1)
    db.run(embargo.set_embargo, staff, issue_id=issue.id, until=until, confirmed=True)
    embargo.run_publish_job(portal.scenario.at(staff, until), {"issue_id": issue.id})
    assert db.read(letters.get_issue, staff, issue.id).published_at
