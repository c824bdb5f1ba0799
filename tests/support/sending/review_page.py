"""Reach and submit the Review page."""

import pytest

from tests.support.client import Page, require_status
from tests.support.scenarios.office import LINES
from tests.support.scenarios.signers_page import enter_signers
from tests.support.scenarios.voting_site import Site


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
