"""Submit the Signers and Review pages as a browser would."""

import pytest

from tests.support.client import Page, read_form, require_status
from tests.support.scenarios.office import LINES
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
