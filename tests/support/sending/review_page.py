"""Submit the Signers and Review pages as a browser would."""

import lxml.html
import pytest

from portal import db
from portal.signoffs.rounds.queries import get_roll, list_letter_rounds
from tests.support.client import Page, read_form, require_status
from tests.support.scenarios.office import ACME, LINES, circulate
from tests.support.scenarios.voting_site import Site
from tests.support.sessions import client_for

FOUR = f"{LINES}\nDelta GmbH, Dora Delta, dora@delta.example\nElm Books, Eli Elm, eli@elm.example"


@pytest.fixture
def office_site(app, office):
    return Site(app, office)


def press(site, page, status, **fields):
    """Submit the Review page's form, and return the redirect location or the response text."""
    form = Page(page).find_form(action=r"^/drafts/\w+/review$")
    response = require_status(form.send(site.client(site.scenario.staff), **fields), status)
    return response.location or response.text


def open_review(site):
    staff = site.scenario.staff
    return site.get(staff, enter_signers(site.client(staff), site.scenario.letter.id, lines=LINES))


def submit_signers(client, page, status=None, **fields):
    """Submit the HTML *page* with *fields* changed, and return the response."""
    form = Page(page).html.get_element_by_id("import")
    response = client.post(form.action, data=read_form(form) | fields)
    return require_status(response, status) if status else response


def enter_signers(client, letter_id, **fields):
    """Replace a letter's signers, confirm the table if it is shown, and return the path of Review."""
    response = submit_signers(client, client.get(f"/drafts/{letter_id}/signers").text, rows="", **fields)
    if response.status_code != 303:
        response = submit_signers(client, response.text, 303)
    return response.location


def reopen_review(site):
    site.scenario.edit("keep", "never raise")
    return site.get(site.scenario.staff, f"/drafts/{site.scenario.letter.id}/review")


def read_review_form(page):
    """Return the values that the page's form would submit, as a list for each name."""
    values = Page(page).find_form(action="^/drafts/").values
    return {name: value if isinstance(value, list) else [value] for name, value in values.items()}


class Unticking:
    """The `Office`, and its staff user's client."""

    def __init__(self, app, office):
        self.app, self.office = app, office
        self.staff, self.letter_id = office.staff, office.letter.id
        self.client = client_for(app, self.staff.person_id)
        self.acme = office.members[ACME]

    def circulate(self):
        circulate(self.office, FOUR, message="", deadline=None)

    def open_signers(self):
        """Return the form of Signers, and its companies' tick boxes by label."""
        page = lxml.html.fromstring(self.client.get(f"/drafts/{self.letter_id}/signers").text)
        labels = page.xpath("//ul[@class='signer-list']/li/div[1]/label")
        return page.get_element_by_id("import"), {label.text: label.for_element for label in labels}

    def save_signers(self, ticks):
        """Set the boxes in *ticks*, continue, and return the text of Review."""
        form, boxes = self.open_signers()
        for name, is_ticked in ticks.items():
            boxes[name].checked = is_ticked
        response = require_status(self.client.post(form.action, data=read_form(form)), 303)
        return self.client.get(response.location, follow_redirects=True).text

    def send(self, review, button="send"):
        form = Page(review).find_form(action="/review$")
        require_status(form.send(self.client, note="Reworded.", **{button: "1"}), 303)

    @property
    def round(self):
        return db.fetch(list_letter_rounds, self.letter_id)[0]

    @property
    def roll(self):
        return {line.member_id for line in db.fetch(get_roll, self.round.id)}

    def list_emails(self, address="jane@acme.example"):
        return self.office.column(f"SELECT template FROM message WHERE recipient = '{address}' ORDER BY id")
