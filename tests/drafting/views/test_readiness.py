"""The pages of the readiness check, and of the words that wait for counsel."""

import pytest
from flask import Flask

from portal import db
from portal.core.errors import Conflict
from portal.drafting import service as drafting
from portal.drafting.antitrust import holds
from tests.application.html_checks import ValidatingClient, page, text_of
from tests.application.small_app import client_of
from tests.drafting.views.test_editor import fields
from tests.signoffs.stage import SignoffScenario, build_scenario


@pytest.fixture
def stage(app: Flask) -> SignoffScenario:
    return build_scenario(1)


def change(stage: SignoffScenario, old: str, new: str) -> None:
    copy = db.read(drafting.get_working_copy, stage.staff, letter_id=stage.letter_id)
    assert old in copy["en"].text
    versions = {code: one.version for code, one in copy.items()}
    texts = {"en": copy["en"].text.replace(old, new)}
    db.run(drafting.save_texts, stage.staff, letter_id=stage.letter_id, texts=texts, versions=versions)


def ask_counsel(client: ValidatingClient, stage: SignoffScenario) -> str:
    address = f"/drafts/{stage.letter_id}/readiness"
    form = fields(client.get(address).text)
    return client.post(f"{address}/counsel", data=form, follow_redirects=True).text


def decide(client: ValidatingClient, hold_id: str, **what: str) -> int:
    """What the page answers to counsel's decision."""
    address = f"/wording/{hold_id}"
    return client.post(address, data={**fields(client.get(address).text), **what}).status_code


def test_the_draft_is_looked_at_and_each_place_is_linked(app: Flask, stage: SignoffScenario) -> None:
    staff = client_of(app, stage.staff)
    address = f"/drafts/{stage.letter_id}/readiness"
    assert "No errors found in the draft." in staff.get(address).text
    change(stage, "2 October 2026", "3 October 2026")
    html = staff.get(address).text
    assert ">Errors<" not in html
    assert "The text in the other language has no equivalent of “3 October 2026”." in text_of(page(html))
    assert f'href="/drafts/{stage.letter_id}/edit#text_en"' in html
    change(stage, "Fable", "Fa\u200bble")
    assert "cannot be published yet" in staff.get(address).text


def test_words_go_to_counsel_before_members_read_them(app: Flask, stage: SignoffScenario) -> None:
    change(stage, "The Members do not oppose", "None of the Members will license. The Members do not oppose")
    staff = client_of(app, stage.staff)
    assert "Consider checking with counsel" in staff.get(f"/drafts/{stage.letter_id}/publish").text
    html = ask_counsel(staff, stage)
    with pytest.raises(Conflict, match="for competition law concerns before members can see it"):
        stage.publish()
    assert "1 item is awaiting review by counsel." in html
    assert "Counsel must review it" in html
    assert "Request legal review" not in html, "it has been asked"
    (hold,) = db.read(holds.list_pending_holds, stage.staff, campaign_id=stage.campaign_id)
    listed = staff.get(f"/campaigns/{stage.campaign_id}/wording").text
    assert "<mark>None of the Members will license</mark>" in listed
    assert "item is awaiting review by counsel" in staff.get("/").text
    assert decide(staff, hold.id, clear="1", reason="") == 422
    assert decide(staff, hold.id, refuse="1", reason="A joint refusal.") == 303
    assert "A joint refusal." in staff.get(f"/drafts/{stage.letter_id}/readiness").text
    assert decide(staff, hold.id, clear="1", reason="Quoted from the press.") == 303
    assert stage.publish().number == 2


def test_only_counsel_decides(app: Flask, stage: SignoffScenario) -> None:
    change(stage, "The Members do not oppose", "None of the Members will license. The Members do not oppose")
    ask_counsel(client_of(app, stage.staff), stage)
    (hold,) = db.read(holds.list_pending_holds, stage.staff, campaign_id=stage.campaign_id)
    officer = client_of(app, stage.officers[0])
    assert officer.get(f"/wording/{hold.id}").status_code == 403
    member = client_of(app, stage.signatories[stage.member_ids[0]])
    assert member.get(f"/campaigns/{stage.campaign_id}/wording").status_code in {403, 404}
