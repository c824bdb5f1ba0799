"""A title that its owner withheld stays out of the case's later letters, even if the owner does not sign."""

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.letters import supplements
from portal.letters.preflight.service import check_draft, check_round
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.voiding.service import void_approval
from tests.support.app import client_of
from tests.support.disclosure import HIDDEN, Campaign

pytestmark = pytest.mark.variation

PUBLIC, WITHHELD = "Harbour Lights", "Starfall Odyssey"


@pytest.fixture
def case(app):
    case = Campaign(app)
    case.list_works(0, PUBLIC)
    case.list_works(1, WITHHELD)
    case.vote()
    case.letter = case.issue()
    return case


def draft_follow_up(case, title=None):
    case.draft_follow_up(f"We could not confirm that you removed “{title}”." if title else "Please reply.")


def issue_with(case, *members):
    case.open("1")
    for member in members:
        case.scenario.sign(member)
    return case.issue()


def list_messages(check, case, **scope):
    findings = db.read(check, case.staff, **scope, installation=case.installation)
    return " ".join(finding.message.render("en") for finding in findings)


@pytest.mark.integration
@pytest.mark.parametrize("title", [PUBLIC, WITHHELD])
def test_review_warns_only_of_a_title_that_is_not_public(case, title):
    draft_follow_up(case, title)
    messages = list_messages(check_draft, case, letter_id=case.scenario.letter_id)
    assert (f"Not public in this campaign: “{title}”" in messages) == (title == WITHHELD)


@pytest.mark.integration
def test_review_warns_of_every_name_and_title_that_is_not_public(case):
    case.draft_follow_up(f"Company 1, Inc. made “{WITHHELD}”.")
    messages = list_messages(check_draft, case, letter_id=case.scenario.letter_id)
    assert f"Not public in this campaign: “Company 1, Inc.”, “{WITHHELD}”." in messages


def test_withheld_title_blocks_the_issue_if_its_owner_does_not_answer(case):
    draft_follow_up(case, WITHHELD)
    with pytest.raises(Conflict, match=f"“{WITHHELD}” cannot be listed"):
        issue_with(case, 0)


@pytest.mark.integration
def test_title_that_its_owner_makes_public_stays_usable(case):
    for members in ((1,), (2,)):
        draft_follow_up(case, WITHHELD)
        assert issue_with(case, *members).state == "sealed"


@pytest.mark.integration
def test_public_title_blocks_the_issue_once_its_owner_has_removed_its_name(case):
    draft_follow_up(case, PUBLIC)
    assert issue_with(case, 2).state == "sealed"
    owner = case.scenario.signatories[case.scenario.member_ids[0]]
    db.run(supplements.withdraw_name, owner, issue_id=case.letter.id)
    draft_follow_up(case)
    with pytest.raises(Conflict, match=f"“{PUBLIC}” cannot be listed"):
        issue_with(case, 2)


@pytest.mark.integration
def test_late_signer_that_withholds_a_title_in_the_text_is_voided_so_that_others_can_be_added(app):
    case = Campaign(app)
    scenario = case.scenario
    case.list_works(1, WITHHELD)
    case.add_sentence(f"One example is “{WITHHELD}”.")
    case.add_exhibit(f"A scene from “{WITHHELD}”")
    case.open("1")
    scenario.sign(0)
    scenario.letter_id = db.run(supplements.start_supplement, case.staff, issue_id=case.issue().id)
    case.open("1")
    assert "This text will stay" in case.read_as(1)
    hidden = scenario.sign(1, consents=HIDDEN)
    scenario.sign(2)
    assert f"“{WITHHELD}” cannot be listed" in list_messages(check_round, case, round_id=scenario.round.id)
    assert client_of(app, case.staff).get(f"/drafts/{scenario.letter_id}/edit").status_code == 409
    db.run(
        void_approval, case.staff, round_id=scenario.round.id, signoff_id=hidden.signoff.id, reason="Asked"
    )
    assert case.issue().state == "sealed"


def test_about_signing_shows_a_listed_name_only_to_a_named_signatory(case):
    pages = [case.read_as(member) for member in range(3)]
    assert ["Position in signatory list" in page for page in pages] == [True, False, False]
    assert ["Your company’s name in the letter" in page for page in pages] == [True, True, False]
    assert "Counted but not named" in pages[1].partition("About signing")[2]


@pytest.mark.integration
@pytest.mark.usefixtures("layout_9")
def test_officer_is_told_of_an_exhibit_that_loses_the_work_of_a_company_that_did_not_sign(case):
    case.add_exhibit(f"A scene from “{WITHHELD}”")
    draft_follow_up(case)
    case.open("1")
    case.scenario.sign(0)
    db.run(close_round, case.staff, round_id=case.scenario.round.id)
    messages = list_messages(check_round, case, round_id=case.scenario.round.id)
    assert messages.count("Exhibit 5 may refer to Company 1, Inc. or its work, so both editions") == 1
