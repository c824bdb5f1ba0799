"""Staff change the recipients' short names in the editor, and every page and email uses them."""

import pytest

from portal import db
from portal.campaigns.service import load_campaign
from portal.correspondence import text_review
from portal.letters.service import publish_issue
from tests.support.app import client_of
from tests.support.client import Browser
from tests.support.disclosure import Campaign
from tests.support.queued_mail import list_mail

NIMBUS, VEGA = "Legal Department\nNimbus AI, Inc.", "Vega Robotics Ltd\n8 Foundry Lane"


class Editor:
    def __init__(self, app, scenario):
        self.scenario, self.browser = scenario, Browser(client_of(app, scenario.staff), "en")
        self.browser.allows_errors = True

    def open(self):
        return self.browser.open(f"/drafts/{self.scenario.letter_id}/edit")

    def save(self, **fields):
        return self.open().submit(**fields)

    @property
    def names(self):
        return self.open().page.find_form("short_en").values["short_en"].splitlines()


@pytest.fixture
def editor(app, scenario):
    editor = Editor(app, scenario)
    editor.save(block_en=f"{NIMBUS}\n\n{VEGA}", block_ja="")
    return editor


@pytest.mark.variation
def test_name_stays_with_its_block(editor):
    assert editor.names == ["Nimbus AI, Inc.", "Vega Robotics Ltd"]
    editor.save(short_en="Nimbus\nVega")
    editor.save(block_en=f"{VEGA}\n\n{NIMBUS}")
    assert editor.names == ["Vega", "Nimbus"]
    editor.save(block_en="Port Board\n\nRiver Board", short_en="Vega\nRivers")
    assert editor.names == ["Port Board", "Rivers"]
    assert "one line for each recipient" in editor.save(short_en="Boards").text
    editor.save(short_en="")
    assert editor.names == ["Port Board", "River Board"]


@pytest.mark.variation
def test_name_changed_during_signing_keeps_the_signatures_and_is_used_everywhere(app, scenario, editor):
    scenario.open("1")
    scenario.sign(0)
    before = db.fetch(load_campaign, scenario.campaign_id).addressee
    assert editor.save(short_en="Nimbus\nVega").status == 200
    assert db.fetch(load_campaign, scenario.campaign_id).addressee == before
    member = Browser(client_of(app, scenario.signatories[scenario.member_ids[1]]), "en")
    for path in ("/", f"/rounds/{scenario.round.id}/sign", f"/revisions/{scenario.round.revision_id}"):
        assert "Nimbus and Vega" in member.open(path).text, path

    scenario.close()
    issue = scenario.issue(app.extensions["rensho-installation"])
    db.run(publish_issue, scenario.staff, issue_id=issue.id, confirmed=True)
    for path in ("/", f"/issues/{issue.id}/responses/new", f"/issues/{issue.id}/publication"):
        assert "Nimbus and Vega" in editor.browser.open(path).text, path
    for path in ("/letters", f"/letters/{issue.reference}"):
        assert "To: Nimbus and Vega" in Browser(app, "en").open(path).text, path
    for template in ("letters/issued", "letters/published"):
        assert {mail.context["addressees"][0]["en"] for mail in list_mail(template)} == {"Nimbus and Vega"}


def test_name_with_a_secret_is_not_saved_without_asking(app):
    case = Campaign(app)
    case.list_works(1, "Midnight Bloom")
    case.vote()
    editor = Editor(app, case.scenario)
    before = editor.names
    page = editor.save(short_en="Copier of “Midnight Bloom”")
    assert (page.status, "Keep" in page.text, editor.names) == (422, True, before)


@pytest.mark.variation
def test_name_that_becomes_a_secret_is_listed_and_can_be_removed(app):
    case = Campaign(app)
    editor, scope = Editor(app, case.scenario), {"campaign_id": case.scenario.campaign_id}
    before = editor.names
    editor.save(short_en="Copier of “Midnight Bloom”")
    case.list_works(1, "Midnight Bloom")
    case.vote()
    (item,) = db.read(text_review.list_texts_to_check, case.staff, **scope)
    assert not item.is_hidden
    db.run(text_review.set_text_shared, case.staff, digest=item.text.digest, is_shared=False, **scope)
    assert editor.names == before
