"""Staff and signers are told what a corrected recipient does to anything recipient-only."""

from portal import db
from tests.support.campaigns import change_recipient
from tests.support.scenarios.corrections import HOUR, correct_address
from tests.support.sending.sign_on import Desk


def test_waiting_recipient_only_request_is_named_and_lapses(office_site):
    office = office_site.scenario
    change_recipient(office.staff, office.letter.campaign_id, address={"en": ["1 Quay Street"]})
    desk = Desk(office)
    [quiet], [loud] = desk.ask("Quiet Poets", naming="addressee"), desk.ask("Loud Poets")
    change_recipient(office.staff, office.letter.campaign_id, address={"en": ["2 Quay Street"]})
    page = office_site.get(office.staff, f"/drafts/{office.letter.id}/edited?as=correction")
    assert "Quiet Poets" in page
    assert "Loud Poets" not in page
    db.run(correct_address, office.staff, colleague=office.staff, round_id=desk.round.id, window=HOUR)
    assert desk.list_templates(f"pat@{quiet}") == ["signoffs/sign_on_lapsed"]
    desk.accept([loud])
    assert office.column("SELECT state FROM sign_on_request ORDER BY organisation") == ["accepted", "lapsed"]
