"""A follow-up's Status shows the people who are asked, or will be."""

from datetime import timedelta

import pytest

from portal import db
from portal.correspondence.escalation.service import start_follow_up_letter
from portal.drafting import service as drafting
from portal.letters.issuance import service as issuance
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.rounds.closing import close_round
from tests.support.app import client_of
from tests.support.scenarios.office import JANE, YAMADA
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.staff_pages import FOUR

pytestmark = pytest.mark.integration


def follow_up(app, office, view):
    """Have Jane sign, issue the letter, and return the Status page of its follow-up."""
    staff, installation = office.staff, app.extensions["rensho-installation"]
    LinkVisitor(app).sign()
    db.run(close_round, staff, round_id=view.id)
    digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
    db.run(countersign_letter, staff, round_id=view.id, **digests)
    issue = db.run(
        issuance.reserve_issue,
        staff,
        letter_id=view.letter_id,
        installation=installation,
        accept_empty_annex=True,
    )
    issuance.seal_issue(staff, issue_id=issue.id, installation=installation)
    today = staff.at.date()
    db.run(start_follow_up_letter, staff, issue_id=issue.id, deadline=today + timedelta(days=30), today=today)
    return client_of(app, staff).get(f"/campaigns/{view.campaign_id}/status").text


def test_status_shows_signers_who_have_no_account(app, office):
    page = follow_up(app, office, office.send(rule="1"))
    assert (JANE in page, YAMADA in page, "No signer" in page) == (True, True, False)


@pytest.mark.variation
def test_status_omits_a_company_that_declined(app, office):
    view = office.send(f"ACME, Jane Smith, {JANE}\nBoyne, Orla Byrne, orla@boyne.example", rule="1")
    LinkVisitor(app, "orla@boyne.example").press("Decline").press("Send answer").enter_code(
        "Confirm and send"
    )
    page = follow_up(app, office, view)
    assert (JANE in page, "Boyne" in page, "No signer" in page) == (True, False, False)


@pytest.mark.variation
def test_status_lists_only_the_companies_that_the_follow_up_asks(app, office):
    view = office.send(FOUR, rule="1")
    LinkVisitor(app, "dora@delta.example").press("Decline").press("Send answer").enter_code(
        "Confirm and send"
    )
    follow_up(app, office, view)
    letter_id, _ = db.fetch(drafting.list_active_letter_ids, view.campaign_id)
    office.letter = db.fetch(drafting.load_letter, letter_id)
    second = office.send(f"ACME, Jane Smith, {JANE}\nBoyne, Orla Byrne, orla@boyne.example", rule="1")
    staff, names = client_of(app, office.staff), ("Acme", "Boyne", "Delta", "Elm")
    for round_id, expected in ((second.id, ["Acme", "Boyne"]), (view.id, ["Acme", "Delta", "Elm"])):
        page = staff.get(f"/rounds/{round_id}").text
        assert [name for name in names if name in page] == expected
        assert "Not asked yet" not in page
