"""A company that declined learns nothing later that is not public, even if it has users."""

from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.core.errors import NotFound
from portal.correspondence import service
from portal.drafting import service as drafting
from portal.drafting.follow_ups import create_follow_up_letter
from portal.drafting.search import list_letter_titles
from portal.evidence import service as evidence
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.register import readers
from portal.sending.review import build_review
from portal.sending.strict_circulation import circulate_to_accounts
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.rounds.queries import get_roll
from tests.support.app import client_of
from tests.support.audit.readers import crawl
from tests.support.queued_mail import list_mail
from tests.support.scenario import AT

DECLINER, SILENT = 3, 4
SECRET = "The recipient rejected everything"


def decline(issued):
    """Have a company decline a supplement to the first letter."""
    issued.start_supplement()
    issued.scenario.open("1")
    issued.scenario.sign(DECLINER, "decline", reason="No.")


def draft_follow_up(issued):
    scenario = issued.scenario
    document = db.fetch(drafting.load_revision, issued.round.revision_id).document
    document = replace(document, subject=dict.fromkeys(document.subject, SECRET))
    letter = db.run(create_follow_up_letter, scenario.staff, letter_id=issued.letter.letter_id, text=document)
    scenario.letter_id = letter.id
    return scenario.publish(SECRET)


def add_exhibit(issued, hours, **details):
    scenario = issued.scenario
    return db.run(
        evidence.add_exhibit,
        scenario.at(scenario.staff, scenario.staff.at + timedelta(hours=hours)),
        campaign_id=scenario.campaign_id,
        title={"en": SECRET},
        captured_at=AT - timedelta(days=1),
        data=f"clip {hours}".encode(),
        file_name="clip.mp4",
        files=issued.installation.files,
        **details,
    )


def can_read(issued, member, revision):
    """Return whether the member can read the letter, after checking that every query agrees."""
    actor, case = issued.member(member), {"campaign_id": issued.scenario.campaign_id}
    results = {
        revision.letter_id in [letter.id for letter in db.read(drafting.list_letters, actor, **case)],
        revision.letter_id in [title.id for title in db.read(list_letter_titles, actor)],
    }
    for query, ids in (
        (drafting.get_letter, {"letter_id": revision.letter_id}),
        (drafting.get_revision, {"revision_id": revision.id}),
    ):
        try:
            results.add(bool(db.read(query, actor, **ids)))
        except NotFound:
            results.add(False)
    (result,) = results
    return result


def is_on_roll(issued, member):
    roll = db.fetch(get_roll, issued.scenario.round.id)
    return issued.scenario.member_ids[member] in [line.member_id for line in roll]


@pytest.mark.both_databases
def test_follow_up_is_neither_shown_nor_sent_to_a_company_that_declined(issued):
    scenario = issued.scenario
    decline(issued)
    revision = draft_follow_up(issued)
    assert (can_read(issued, DECLINER, revision), can_read(issued, SILENT, revision)) == (False, True)
    assert can_read(issued, DECLINER, db.fetch(drafting.load_revision, issued.round.revision_id))
    told = [
        context["member"]["en"] for _, context in list_mail("drafting/published") if SECRET in str(context)
    ]
    assert sorted(told) == [f"Company {number}, Inc." for number in (0, 1, 2, 4, 5)]

    review = db.read(build_review, scenario.staff, letter_id=revision.letter_id, signers=[])
    assert len(review.roll) == 5
    assert scenario.member_ids[DECLINER] not in {line.member_id for line in review.roll}
    scenario.open("1")
    assert (is_on_roll(issued, DECLINER), is_on_roll(issued, SILENT)) == (False, True)


def test_circulating_at_strict_does_not_email_a_follow_up_that_the_company_cannot_read(issued):
    scenario = issued.scenario
    decline(issued)
    letter_id = draft_follow_up(issued).letter_id
    review = db.read(build_review, scenario.staff, letter_id=letter_id, signers=[])
    asked = [scenario.member_ids[DECLINER], scenario.member_ids[SILENT]]
    db.run(circulate_to_accounts, scenario.staff, review, asked, note="", message="Please comment.")
    told = [context["member"]["en"] for _, context in list_mail("drafting/published") if context["message"]]
    assert told == [f"Company {SILENT}, Inc."]


@pytest.mark.variation
def test_staff_can_ask_a_company_that_declined_to_sign_the_follow_up(issued):
    scenario = issued.scenario
    decline(issued)
    revision = draft_follow_up(issued)
    scenario.open("1", also=[scenario.member_ids[DECLINER]])
    assert is_on_roll(issued, DECLINER)
    assert can_read(issued, DECLINER, revision)


@pytest.mark.integration
def test_issued_follow_up_and_its_supplement_stay_hidden_from_a_company_that_declined(issued):
    scenario = issued.scenario
    decline(issued)
    draft_follow_up(issued)
    follow_up = issued.issue_with(0)
    scenario.letter_id = issued.run(supplements.start_supplement, issue_id=follow_up.id)
    revision = db.fetch(drafting.load_latest_revision, scenario.letter_id)
    assert (can_read(issued, DECLINER, revision), can_read(issued, SILENT, revision)) == (False, True)
    view = db.read(service.get_correspondence, issued.member(DECLINER), campaign_id=scenario.campaign_id)
    assert [entry.issue.id for entry in view.issues] == [issued.letter.id]


@pytest.mark.variation
def test_company_that_declined_an_unissued_letter_is_asked_about_the_next(database, make_scenario):
    scenario = make_scenario(6, officers=1)
    document = db.fetch(drafting.load_revision, scenario.open().revision_id).document
    scenario.sign(DECLINER, "decline", reason="No.")
    scenario.letter_id = db.run(
        create_follow_up_letter, scenario.staff, letter_id=scenario.letter_id, text=document
    ).id
    scenario.publish()
    assert len(db.fetch(get_roll, scenario.open().id)) == 6


@pytest.mark.variation
def test_later_exhibit_is_hidden_from_a_company_that_declined_until_it_is_asked_again(issued):
    scenario = issued.scenario

    def find_last_id(member):
        return db.read(evidence.list_exhibits, issued.member(member), campaign_id=scenario.campaign_id)[-1].id

    earlier = add_exhibit(issued, hours=-1)
    decline(issued)
    later = add_exhibit(issued, hours=1)
    assert (find_last_id(DECLINER), find_last_id(SILENT)) == (earlier.id, later.id)
    with pytest.raises(NotFound):
        db.read(evidence.get_exhibit, issued.member(DECLINER), exhibit_id=later.id)
    draft_follow_up(issued)
    scenario.staff = scenario.at(scenario.staff, scenario.staff.at + timedelta(hours=2))
    scenario.open("1", also=[scenario.member_ids[DECLINER]])
    assert find_last_id(DECLINER) == later.id


def can_see(issued, member, exhibit):
    exhibits = db.read(evidence.list_exhibits, issued.member(member), campaign_id=issued.scenario.campaign_id)
    return exhibit.id in [entry.id for entry in exhibits]


def test_exhibit_that_is_edited_later_is_hidden_from_a_company_that_declined(issued):
    scenario, exhibit = issued.scenario, add_exhibit(issued, hours=-1)
    decline(issued)
    editor = scenario.at(scenario.staff, scenario.staff.at + timedelta(hours=1))
    db.run(evidence.edit_exhibit, editor, exhibit_id=exhibit.id, title=exhibit.title, note={"en": SECRET})
    assert (can_see(issued, DECLINER, exhibit), can_see(issued, SILENT, exhibit)) == (False, True)


def test_company_that_declined_loses_recipient_only_exhibits_when_signing_ends(issued):
    scenario = issued.scenario
    public, confidential = add_exhibit(issued, hours=-2), add_exhibit(issued, hours=-1, addressee_only=True)
    decline(issued)
    assert can_see(issued, DECLINER, confidential)
    scenario.sign(SILENT)
    db.run(close_round, scenario.staff, round_id=scenario.round.id)
    assert (can_see(issued, DECLINER, public), can_see(issued, DECLINER, confidential)) == (True, False)


def test_recipient_only_exhibit_is_for_signatories_and_those_being_asked(issued):
    scenario, exhibit = issued.scenario, add_exhibit(issued, hours=0, addressee_only=True)
    scenario.withdraw(1, at=scenario.staff.at + timedelta(minutes=1))
    assert [can_see(issued, member, exhibit) for member in (0, 1, SILENT)] == [True, False, False]
    draft_follow_up(issued)
    scenario.open("1")
    assert can_see(issued, SILENT, exhibit)


def test_company_that_declined_gets_a_delivered_letter_only_once_it_is_published(issued, monkeypatch):
    monkeypatch.setattr(readers, "is_delivered", lambda _session, _issue_id: True)
    decline(issued)

    def can_download(member):
        return issued.run(letters.may_read_edition, issued.member(member), name="public")

    assert (can_download(DECLINER), can_download(SILENT)) == (False, True)
    issued.run(letters.publish_issue, confirmed=True)
    assert can_download(DECLINER)


@pytest.mark.integration
def test_no_page_shows_the_follow_up_to_a_company_that_declined(app_and_letter):
    app, issued = app_and_letter
    decline(issued)
    add_exhibit(issued, hours=1)
    revision = draft_follow_up(issued)
    issued.scenario.open("1")
    starts = ["/", "/search?q=recipient", f"/drafts/{revision.letter_id}", f"/revisions/{revision.id}"]

    def find_pages(member):
        pages = crawl(client_of(app, issued.member(member)), starts, full=False)
        return [url for url, response in pages if SECRET.encode() in response.data]

    assert find_pages(DECLINER) == []
    assert find_pages(SILENT)
