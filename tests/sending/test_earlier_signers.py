"""What staff and a company see when the company has signed only an earlier revision."""

from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.signoffs import service as signoffs
from portal.signoffs.rounds.earlier_signers import list_earlier_signers
from tests.sending import link_visitor
from tests.sending.link_visitor import Visitor, revise
from tests.signoffs.conftest import make_scenario  # noqa: F401 - a fixture
from tests.signoffs.requests.helpers import anonymous_actor
from tests.signoffs.scenario import CONSENTS
from tests.support.scenarios.corrections import amend
from tests.support.scenarios.office import LINES
from tests.support.scenarios.voting_site import Site, site  # noqa: F401 - a fixture

letter = link_visitor.letter  # the fixture
pytestmark = pytest.mark.integration


def read_answers(app, letter, view):
    page = lxml.html.fromstring(Site(app, letter).get(letter.staff, f"/rounds/{view.id}"))
    return [" ".join(cell.text_content().split()) for cell in page.xpath("//td[@data-label='Answer']")]


def test_status_reports_a_signature_from_before_the_same_text_was_resent(app, letter):
    view = letter.send()
    Visitor(app).sign()
    db.run(signoffs.cancel_round, letter.staff, round_id=view.id, reason="The deadline is wrong.")
    assert read_answers(app, letter, letter.send())[0] == "Signed before resending Yet to sign again"


def test_staff_and_the_receipt_report_a_signature_on_the_old_text(app, letter):
    lines = f"{LINES}\nDelta Ltd, Dan Roe, dan@delta.example"
    letter.send(lines=lines, rule="1")
    jane, dan = Visitor(app).sign(), Visitor(app, "dan@delta.example").sign()
    receipt = jane.path
    view = revise(letter, lines=lines, rule="1")
    assert "The letter has changed since" in jane.open(receipt).text
    dan.open(dan.link).press("Approve and sign", title="Counsel")
    assert db.read(list_earlier_signers, anonymous_actor(), view=view) == []

    def read_names():
        page = lxml.html.fromstring(Site(app, letter).get(letter.staff, f"/rounds/{view.id}"))
        return page.xpath(
            "//text()[contains(., 'only an earlier revision')]/following::text()[normalize-space()][1]"
        )

    assert read_names() == ["Acme, Inc."]
    assert read_answers(app, letter, view)[:2] == [
        "Signed the earlier text Yet to sign again",
        "Not answered",
    ]
    db.run(signoffs.close_round, letter.staff, round_id=view.id)
    assert read_answers(app, letter, view)[0] == "Signed the earlier text Did not sign again"
    assert read_names() == ["Acme, Inc."]
    assert "The letter has changed since" not in dan.open(dan.path).text


def test_listing_follows_the_last_choice_and_ends_with_signing(app, letter):
    letter.send()
    jane = Visitor(app).press("Upload your works list").enter_code().upload()
    jane.open(jane.link).press("Approve and sign", title="Counsel", naming="unnamed")
    view = revise(letter)
    assert "listed publicly: 0." in jane.open(jane.link).text
    db.run(signoffs.cancel_round, letter.staff, round_id=view.id, reason="Settled")
    assert "Your list has 2 works" in jane.open(jane.link).text
    assert "listed publicly:" not in jane.text


def test_correction_outdates_only_the_signature_that_did_not_allow_it(site):  # noqa: F811
    scenario, deadline = site.scenario, site.scenario.staff.at + timedelta(days=14)
    db.run(
        signoffs.cancel_round, scenario.staff, round_id=scenario.open(deadline=deadline).id, reason="Early."
    )
    scenario.open(deadline=deadline)
    scenario.sign(0)
    scenario.sign(1, consents={**CONSENTS, "corrections": False})
    amend(scenario)
    answers = read_answers(site.app, scenario, scenario.round)
    assert ["Signed the earlier text" in answer for answer in answers] == [True, False, False]
    (line,) = db.read(list_earlier_signers, scenario.staff, view=scenario.round)
    assert line.member_id == scenario.member_ids[1]


def test_status_reports_other_answers_from_an_earlier_round(site):  # noqa: F811
    scenario, deadline = site.scenario, site.scenario.staff.at + timedelta(days=14)
    first = scenario.open(rule="1", deadline=deadline)
    scenario.sign(0)
    scenario.withdraw(0)
    scenario.sign(1, signoffs.Decision.decline, reason="Too soon.")
    scenario.sign(2, signoffs.Decision.abstain)
    db.run(signoffs.cancel_round, scenario.staff, round_id=first.id, reason="Early.")
    answers = read_answers(site.app, scenario, scenario.open(deadline=deadline))
    assert answers == ["Withdrew earlier", "Declined earlier", "Abstained earlier"]
