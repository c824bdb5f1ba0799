"""What staff and a company see when the company has signed only an earlier revision."""

import lxml.html
import pytest

from portal import db
from portal.signoffs import service as signoffs
from portal.signoffs.rounds.earlier_signers import list_earlier_signers
from tests.sending import link_visitor
from tests.sending.link_visitor import Visitor, revise
from tests.signoffs.requests.helpers import anonymous_actor
from tests.support.scenarios.office import LINES
from tests.support.scenarios.voting_site import Site

letter = link_visitor.letter  # the fixture
pytestmark = pytest.mark.integration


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
    db.run(signoffs.close_round, letter.staff, round_id=view.id)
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
