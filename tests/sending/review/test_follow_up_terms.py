"""A follow-up's Review starts from the terms of the letter before it."""

import lxml.html
import pytest

from portal.sending.forms import CUSTOM_THRESHOLD
from tests.support.app import client_of
from tests.support.disclosure import Campaign


@pytest.mark.integration
def test_follow_up_keeps_the_quorum_rule(app):
    case = Campaign(app)
    case.open("1")
    case.scenario.sign(0)
    case.issue()
    case.draft_follow_up("We await your reply.")
    path = app.url_map.bind("").build("sending.review", {"letter_id": case.scenario.letter_id})
    page = lxml.html.fromstring(client_of(app, case.staff).get(path).text)
    (form,) = page.xpath("//form[.//*[@name='threshold']]")
    assert form.fields["threshold"] == CUSTOM_THRESHOLD
