"""Without opening anything, a signer sees who gets a copy and what may be corrected."""

import lxml.html

from portal.signoffs import consents
from tests.signoffs.views.browsing import open_link
from tests.support.campaigns import change_recipient
from tests.support.scenarios import voting_site
from tests.support.scenarios.link_signer import request_signer
from tests.support.sending import sign_on

ADDRESS = "as may the recipient’s title and postal address"


def read_unfolded(html):
    return "".join(html.xpath("//main//text()[not(ancestor::details)]"))


def open_account_page(site, round_id):
    return lxml.html.fromstring(site.get(site.member(0), f"/rounds/{round_id}/sign"))


def test_copies_and_correctable_details_are_shown_by_link_and_with_an_account(site):
    scenario = site.scenario
    change_recipient(scenario.staff, scenario.campaign_id, cc=["The Daily Courier", "Pat <Innes>"])
    round_id = voting_site.open_vote(site, requests=False)
    request_signer(site, round_id)
    for html in (open_link(site).html, open_account_page(site, round_id)):
        text = read_unfolded(html)
        assert "The Daily Courier; Pat <Innes>" in text
        assert "those who get a copy will see" in text
        assert ADDRESS in text


def test_wording_without_the_recipient_mentions_only_typos(site, monkeypatch):
    current = consents.get_consent_texts
    monkeypatch.setattr(
        consents, "get_consent_texts", lambda **options: current(**options | {"with_recipient": False})
    )
    text = read_unfolded(open_account_page(site, voting_site.open_vote(site)))
    assert "You agree that typos may be corrected." in text
    assert ADDRESS not in text
    assert "Copies to" not in text


def test_sign_on_page_shows_copies_and_correctable_details(app, office):
    change_recipient(office.staff, office.letter.campaign_id, cc=["The Daily Courier"])
    visitor = sign_on.SignOnVisitor(app, sign_on.open_link(office))
    text = read_unfolded(lxml.html.fromstring(visitor.response.text))
    assert "The Daily Courier" in text
    assert ADDRESS in text
