"""Use the pages on which staff start, send and follow a letter: New letter, Signers, Review and Status."""

import lxml.html
import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.signoffs.rounds.queries import get_roll, list_letter_rounds
from tests.support.client import Page, read_form, require_status
from tests.support.scenarios.office import ACME, LINES, circulate
from tests.support.scenarios.voting_site import Site
from tests.support.sessions import client_for
from tests.support.table_imports import read_csv

NEW = "/letters/new"
FOUR = f"{LINES}\nDelta GmbH, Dora Delta, dora@delta.example\nElm Books, Eli Elm, eli@elm.example"


class LetterAuthor:
    """Submits the main form of the current page, as a browser without JavaScript would."""

    def __init__(self, site):  # the fixture's value
        self.client, self.staff = site.client(site.scenario.staff), site.scenario.staff

    def start(self, status=200, path=NEW, **fields):
        """Submit the first page. To get the parts page (200), ask for it unless ``check_parts`` is given."""
        self.path, self.page = path, self.client.get(path, buffered=True).text
        if (status, path) == (200, NEW):
            fields.setdefault("check_parts", "y")
        return self.submit(status, **fields)

    @property
    def fields(self):
        return read_form(Page(self.page).html.xpath("//main//form[@method='post']")[0])

    def submit(self, status=303, **fields):
        response = self.client.post(self.path, data=self.fields | fields, buffered=True)
        self.response, self.page = require_status(response, status), response.text
        return self

    def read_letter(self):
        """Return the addressee and source of the letter that was just created."""
        letter = db.read(drafting.get_letter, self.staff, letter_id=self.response.location.split("/")[2])
        copy = db.read(working_copy.get_working_copy, self.staff, letter_id=letter.id)
        return db.read(campaigns.get_campaign, self.staff, letter.campaign_id).addressee, copy["en"].text


@pytest.fixture
def author(office_site):
    return LetterAuthor(office_site)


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


class Status:
    """A staff user's view of the table."""

    def __init__(self, app, office):
        self.client, self.path = (
            client_for(app, office.staff.person_id),
            f"/campaigns/{office.letter.campaign_id}/status",
        )
        self.open()

    def _show(self, response):
        assert response.status_code == 200
        self.url, self.html = response.request.full_path, lxml.html.fromstring(response.text)
        self.text = " ".join(self.html.text_content().split())
        rows = self.html.xpath("//table[contains(@class, 'records')]/tbody/tr[th]")
        self.rows = {row.xpath("string(th//span)"): row for row in rows}
        return self

    def open(self, query=""):
        self.path = self.client.get(self.path, follow_redirects=True).request.path
        return self._show(self.client.get(self.path + query))

    def cell(self, company, label):
        return " ".join(self.rows[company].xpath("string(td[@data-label=$label])", label=label).split())

    def actions(self, company):
        """Return the text of the company's Actions disclosure."""
        return " ".join(self.rows[company].xpath("string(td/details)").split())

    def submit(self, form):
        return self._show(self.client.post(form.action, data=read_form(form), follow_redirects=True))

    def press(self, company):
        """Press the button in the row of *company*, which sends it a new link."""
        (button,) = self.rows[company].xpath(".//button")
        (form,) = button.xpath("ancestor::form")
        form.action = button.get("formaction")
        return self.submit(form)

    def export(self):
        data = self.client.get(self.html.xpath("//a[contains(@href, 'board.csv')]/@href")[0]).data
        return read_csv(data)
