"""The readiness page and the pages for counsel's review of flagged text."""

import pytest
from flask import Flask

from portal import db
from portal.core.errors import Conflict
from portal.drafting import working_copy
from portal.drafting.antitrust import holds
from tests.support.app import client_of
from tests.support.html_checks import ValidatingClient, page, text_of
from tests.support.scenario import SignoffScenario
from tests.support.scenarios.shared_draft import get_form_fields

pytestmark = [pytest.mark.variation, pytest.mark.scenario(count=1, stub_lists=False)]


def replace_in_draft(scenario: SignoffScenario, old: str, new: str) -> None:
    copy = db.read(working_copy.get_working_copy, scenario.staff, letter_id=scenario.letter_id)
    assert old in copy["en"].text
    versions = {code: draft.version for code, draft in copy.items()}
    texts = {"en": copy["en"].text.replace(old, new)}
    db.run(
        working_copy.save_texts, scenario.staff, letter_id=scenario.letter_id, texts=texts, versions=versions
    )


def ask_counsel(client: ValidatingClient, scenario: SignoffScenario) -> str:
    url = f"/drafts/{scenario.letter_id}/readiness"
    form = get_form_fields(client.get(url).text)
    return client.post(f"{url}/counsel", data=form, follow_redirects=True).text


def decide(client: ValidatingClient, hold_id: str, **form: str) -> int:
    """Submit counsel's decision and return the status code."""
    url = f"/wording/{hold_id}"
    return client.post(url, data={**get_form_fields(client.get(url).text), **form}).status_code


def test_readiness_page_lists_problems_with_links_to_editor(app: Flask, scenario: SignoffScenario) -> None:
    staff = client_of(app, scenario.staff)
    url = f"/drafts/{scenario.letter_id}/readiness"
    assert "No errors found in the draft." in staff.get(url).text
    replace_in_draft(scenario, "2 October 2026", "3 October 2026")
    html = staff.get(url).text
    assert ">Errors<" not in html
    assert "The text in the other language has no equivalent of “3 October 2026”." in text_of(page(html))
    assert f'href="/drafts/{scenario.letter_id}/edit#text_en"' in html
    replace_in_draft(scenario, "Fable", "Fa\u200bble")
    assert "cannot be published yet" in staff.get(url).text


@pytest.mark.integration
def test_text_sent_to_counsel_blocks_publishing_until_cleared(app: Flask, scenario: SignoffScenario) -> None:
    replace_in_draft(
        scenario, "The Members do not oppose", "None of the Members will license. The Members do not oppose"
    )
    staff = client_of(app, scenario.staff)
    review = staff.get(f"/drafts/{scenario.letter_id}/review").text
    assert "“None of the Members will license” could be read as a collective refusal" in review
    url = f"/drafts/{scenario.letter_id}/readiness"
    assert f'href="{url}#counsel"' in review
    checks = staff.get(url).text
    assert 'id="counsel"' in checks
    assert f'action="{url}/counsel"' in checks
    assert "#counsel" not in checks
    html = ask_counsel(staff, scenario)
    with pytest.raises(Conflict, match="for competition law concerns before members can see it"):
        scenario.publish()
    assert "1 item is awaiting competition law review." in html
    assert "It is awaiting review" in html
    assert "Request legal review" not in html, "review was already requested"
    (hold,) = db.read(holds.list_holds, scenario.staff, campaign_id=scenario.campaign_id)
    holds_html = staff.get(f"/campaigns/{scenario.campaign_id}/wording").text
    assert "<mark>None of the Members will license</mark>" in holds_html
    assert "item is awaiting competition law review" in staff.get("/").text
    assert decide(staff, hold.id, clear="1", reason="") == 422
    assert decide(staff, hold.id, refuse="1", reason="A joint refusal.") == 303
    assert "A joint refusal." in staff.get(f"/drafts/{scenario.letter_id}/readiness").text
    assert decide(staff, hold.id, clear="1", reason="Quoted from the press.") == 303
    assert scenario.publish().number == 2


def test_officer_and_member_cannot_open_counsel_review_pages(app: Flask, scenario: SignoffScenario) -> None:
    replace_in_draft(
        scenario, "The Members do not oppose", "None of the Members will license. The Members do not oppose"
    )
    ask_counsel(client_of(app, scenario.staff), scenario)
    (hold,) = db.read(holds.list_holds, scenario.staff, campaign_id=scenario.campaign_id)
    officer = client_of(app, scenario.officers[0])
    assert officer.get(f"/wording/{hold.id}").status_code == 403
    member_client = client_of(app, scenario.signatories[scenario.member_ids[0]])
    assert member_client.get(f"/campaigns/{scenario.campaign_id}/wording").status_code in {403, 404}
