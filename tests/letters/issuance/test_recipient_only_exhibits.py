"""A recipient-only exhibit never stops a later letter, even if it is hidden from members."""

from dataclasses import replace
from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.core.errors import Conflict
from portal.correspondence import text_review
from portal.evidence import service as evidence
from portal.letters.preflight.service import check_draft
from portal.signoffs.disclosure.promises import EXHIBITS_NOTICE
from tests.support.disclosure import HIDDEN, Campaign
from tests.support.scenario import CONSENTS
from tests.support.sessions import client_for

WORK = "Starfall Odyssey"
FOR_RECIPIENT = {**CONSENTS, "naming": "addressee", "listing": "addressee"}


def draft_follow_up(app, consents, *, by_program=False, **details):
    """Issue a letter, then add a recipient-only exhibit about the second company's work."""
    case = Campaign(app)
    case.staff = replace(case.staff, is_interactive=not by_program)
    case.list_works(1, WORK)
    case.add_exhibit("Private capture", addressee_only=True)
    collect_signatures(case, consents)
    case.issue()
    case.add_exhibit("Later capture", addressee_only=True, **(details or {"work": WORK}))
    case.draft_follow_up("Please reply.")
    return case


def collect_signatures(case, consents):
    case.open("1")
    case.scenario.sign(0)
    case.scenario.sign(1, consents=consents, passages=[EXHIBITS_NOTICE])


def read_review(case):
    findings = db.read(
        check_draft, case.staff, letter_id=case.scenario.letter_id, installation=case.installation
    )
    return " ".join(finding.message.render("en") for finding in findings)


def share_texts(case, at):
    scope = {"campaign_id": case.scenario.campaign_id}
    for item in db.read(text_review.list_texts_to_check, case.staff, **scope):
        staff = replace(case.staff, at=at, kept_passages=frozenset(one.digest for one in item.problems))
        db.run(text_review.set_text_shared, staff, **scope, digest=item.text.digest, is_shared=True)


def test_follow_up_shows_a_hidden_exhibit_only_to_the_recipient(app):
    case = draft_follow_up(app, FOR_RECIPIENT, prompt=f"Draw  “{WORK}”\n\nat night")
    assert WORK not in read_review(case)
    collect_signatures(case, FOR_RECIPIENT)
    assert WORK not in case.read_as(0)
    printed = {one.edition: WORK in str(one.projection["exhibits"]) for one in case.issue().editions}
    assert printed == {"addressee": True, "public": False}
    shared = db.read(evidence.list_exhibits, case.manager(0), campaign_id=case.scenario.campaign_id)
    assert shared[-1].title["en"] == "Private capture"


@pytest.mark.variation
def test_review_and_officer_see_a_secret_until_its_owner_signs_with_the_exhibit_in_view(app):
    case = draft_follow_up(app, HIDDEN)
    assert f"withheld from them: “{WORK}”" in read_review(case)
    collect_signatures(case, HIDDEN)
    (question,) = case.list_questions()
    assert WORK in question.message.render("en")
    later = case.staff.at + timedelta(minutes=1)
    share_texts(case, later)
    case.staff = case.scenario.at(case.staff, later)
    assert case.list_questions() == [question]
    case.scenario.sign(1, at=later, consents=HIDDEN, passages=[EXHIBITS_NOTICE])
    assert case.list_questions() == []


@pytest.mark.variation
def test_owner_who_alone_sees_the_exhibit_counts_as_told(app):
    case = draft_follow_up(app, HIDDEN, by_program=True)
    collect_signatures(case, HIDDEN)
    assert ["Later capture" in case.read_as(member) for member in (0, 1)] == [False, True]
    assert case.list_questions() == []


@pytest.mark.variation
def test_text_that_was_sent_hidden_can_be_shared_for_a_public_exhibit(app):
    case = draft_follow_up(app, FOR_RECIPIENT)
    collect_signatures(case, FOR_RECIPIENT)
    case.issue()
    case.add_exhibit("Poster", work=WORK)
    case.draft_follow_up("Please reply now.")
    with pytest.raises(Conflict, match="Exhibit 7 is hidden"):
        case.open("1")
    share_texts(case, case.staff.at)
    case.open("1")
    assert "Poster" in case.read_as(0)


def test_countersigning_page_lists_exhibits_and_marks_those_for_the_recipient(app):
    case = Campaign(app)
    case.add_exhibit("Open capture")
    case.add_exhibit("Private capture", addressee_only=True)
    case.open("1")
    status = f"/rounds/{case.scenario.carry(0).id}"
    page = lxml.html.fromstring(client_for(app, case.scenario.officers[0].person_id).get(status).text)
    *_, public, private = (item.text_content() for item in page.get_element_by_id("letter-exhibits"))
    assert ["Open capture" in public, "Recipient only" in public] == [True, False]
    assert ["Private capture" in private, "Recipient only" in private] == [True, True]
