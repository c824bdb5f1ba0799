"""The pages of a case stay true while it has a follow-up or a supplement in progress."""

from datetime import date

import pytest
from lxml import html

from portal import db
from portal.core.errors import Conflict
from portal.correspondence import service
from portal.correspondence.dto import ManualDelivery
from portal.correspondence.escalation.service import start_follow_up_letter
from portal.correspondence.models import DeliveryChannel
from portal.drafting.imports.service import REMOVED_LINES_MESSAGE
from portal.drafting.working_copy import get_working_copy, save_texts
from portal.letters.service import publish_issue
from portal.signoffs.rounds.closing import abandon_letter
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.scenario import AT

pytestmark = pytest.mark.integration


def start_follow_up(issued):
    return issued.run(start_follow_up_letter, deadline=date(2027, 9, 1), today=AT.date())


def read_page(app, issued, name):
    client = client_of(app, issued.scenario.staff)
    return client.get(f"/campaigns/{issued.scenario.campaign_id}/{name}", follow_redirects=True).text


def test_draft_status_links_to_the_issued_letter(app_and_letter):
    app, issued = app_and_letter
    link = f'<a href="/rounds/{issued.round.id}">{issued.letter.reference}</a>'
    assert link not in read_page(app, issued, "status")
    start_follow_up(issued)
    assert link in read_page(app, issued, "status")


@pytest.mark.variation
def test_related_letters_have_reference_numbers(app_and_letter):
    app, issued = app_and_letter
    supplement = issued.issue_supplement(3)
    start_follow_up(issued)
    page = read_page(app, issued, "letters")
    assert f">{supplement.reference}</a>" in page
    assert f"Supplement to {issued.letter.reference}" in page


@pytest.mark.variation
def test_letters_leads_with_the_officers_countersignature(app_and_letter):
    app, issued = app_and_letter
    scenario = issued.scenario
    issued.start_supplement()
    scenario.open("1")
    scenario.carry(3)
    start_follow_up(issued)
    page = client_of(app, scenario.officers[0]).get("/").text
    assert page.index("awaiting an officer") < page.index("has not been sent to members")


def test_second_follow_up_leads_to_the_first_until_that_is_discarded(app_and_letter):
    app, issued = app_and_letter
    staff, path = client_of(app, issued.scenario.staff), f"/issues/{issued.letter.id}/follow-up"
    draft = start_follow_up(issued)
    with pytest.raises(Conflict, match="already in progress"):
        start_follow_up(issued)
    assert staff.get(path).location == f"/campaigns/{draft.campaign_id}/status"
    db.run(abandon_letter, issued.scenario.staff, letter_id=draft.id)
    assert staff.get(path).status_code == 200


@pytest.mark.variation
def test_unsent_supplement_leaves_record_response_at_the_top(app_and_letter):
    app, issued = app_and_letter
    assert "No response recorded yet" not in read_page(app, issued, "correspondence")
    sent = ManualDelivery(channel=DeliveryChannel.post, to_text="1 Example Street", at=AT)
    issued.run(service.record_delivery, sent=sent)
    issued.issue_supplement(3)
    page = read_page(app, issued, "correspondence")
    assert page.index("Ready to send") < page.index("No response recorded yet")


def test_own_reference_is_alone_in_the_public_head_and_only_cited_in_a_follow_up(app_and_letter):
    app, issued = app_and_letter
    scenario, staff = issued.scenario, client_of(app, issued.scenario.staff)

    def add_reference():
        copy = db.read(get_working_copy, scenario.staff, letter_id=scenario.letter_id)["en"]
        text = copy.text.replace("\n\n", "\n\nOur ref: HG 26-014 {.reference}\n\n", 1)
        values = {"texts": {"en": text}, "versions": {"en": copy.version}}
        db.run(save_texts, scenario.staff, letter_id=scenario.letter_id, **values)

    second = issued.issue_follow_up(edit=add_reference)
    for letter in (issued.letter, second):
        issued.run(publish_issue, issue_id=letter.id, confirmed=True)
        page = html.fromstring(staff.get(f"/letters/{letter.reference}?in=en").text)
        head = page.xpath("string(//article[@class='paper']/p[1])")
        assert (letter.reference in head) is (letter is not second)
    assert "Our ref: HG 26-014" in page.text_content()
    editor = staff.get(submit(staff, f"/issues/{second.id}/follow-up", deadline="2099-09-01").location).text
    assert REMOVED_LINES_MESSAGE.render("en") in editor
    assert "Our ref: HG 26-014" not in editor
    assert f"HG 26-014 ({second.reference})" in editor
