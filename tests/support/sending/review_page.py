"""Reach and submit the Review page."""

import re
from urllib.parse import urljoin

import lxml.html
import pytest

from tests.support.scenarios.office import LINES
from tests.support.scenarios.signers_page import enter_signers
from tests.support.scenarios.voting_site import Site
from tests.support.signing import read_submission
from tests.support.signoffs.review_form import read_review_form


@pytest.fixture
def office_site(app, office):
    return Site(app, office)


def press(site, page, status, **fields):
    """Submit the Review page's form, and return the redirect location or the response text."""
    path = re.search(r'action="(/drafts/\w+/review)"', page)[1]
    response = site.client(site.scenario.staff).post(path, data={**read_review_form(page), **fields})
    assert response.status_code == status, response.text[:6000]
    return response.location or response.text


def click(client, response, label, **fields):
    """Press a button as a browser would, and return the final response."""
    button, *_ = lxml.html.fromstring(response.text).xpath("//main//button[contains(., $label)]", label=label)
    action, values = read_submission(button)
    return client.post(urljoin(response.request.path, action), data=values | fields, follow_redirects=True)


def open_review(site):
    staff = site.scenario.staff
    return site.get(staff, enter_signers(site.client(staff), site.scenario.letter.id, lines=LINES))
