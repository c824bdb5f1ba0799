"""A letter for four companies, whose Signers and Review pages staff use as a browser would."""

import lxml.html

from portal import db
from portal.signoffs.rounds.queries import get_roll, list_letter_rounds
from tests.support.client import Page, read_form, require_status
from tests.support.scenarios.office import ACME, LINES, circulate
from tests.support.sessions import client_for

FOUR = f"{LINES}\nDelta GmbH, Dora Delta, dora@delta.example\nElm Books, Eli Elm, eli@elm.example"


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
