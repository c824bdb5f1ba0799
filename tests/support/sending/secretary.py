"""A staff user who starts a letter."""

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.drafting import service as drafting
from portal.drafting import working_copy
from tests.support.client import Page, read_form, require_status

NEW = "/letters/new"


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
