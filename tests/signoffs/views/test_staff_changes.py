"""What the pages say when the association's details or officers change."""

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.members.accounts import disable_person
from portal.members.registry.service import get_association, set_association
from portal.members.seats.service import list_person_seats, make_seat
from tests.support.scenario import BOTH_LEVELS
from tests.support.scenarios.voting_site import open_vote

pytestmark = pytest.mark.variation


def change_details(site, **changes):
    old = db.fetch(get_association)
    details = {"names": old.names, "code": old.code, "address": old.address, "contact": old.contact}
    db.run(set_association, site.scenario.staff, **details | changes, settings=old.settings)


def test_officer_sees_the_earlier_details_and_sending_again_uses_the_new_ones(site):
    scenario, officer = site.scenario, site.scenario.officers[0]
    status = f"/rounds/{open_vote(site)}"
    change_details(site, contact="second@fca.example")
    site.post(scenario.staff, f"{status}/cancel", page=status, reason="New address.")
    site.get(scenario.staff, f"/drafts/{scenario.letter_id}/review")
    status = f"/rounds/{open_vote(site)}"
    scenario.carry()
    change_details(site, address={**scenario.round.frame["association"]["address"], "fr": []})
    assert "keeps the earlier ones" not in site.get(officer, status)
    change_details(site, contact="third@fca.example", address={"en": ["2 New Street"]})
    note = site.get(officer, status).partition("keeps the earlier ones")[2].partition("To use the new")[0]
    assert "second@fca.example" in note
    assert "1 Example Street" in note
    assert "Fictional Content" not in note
    site.post(officer, f"{status}/refuse", page=status, **{"refuse-reason": "New address."})
    site.get(scenario.staff, f"/drafts/{scenario.letter_id}/review")
    open_vote(site)
    assert scenario.round.frame["association"]["contact"] == "third@fca.example"


def test_disabled_officers_are_marked_and_status_leads_to_appointing_another(site):
    staff, status = site.scenario.staff, f"/rounds/{open_vote(site)}"
    site.scenario.carry()
    for officer in site.scenario.officers:
        assert "/settings/officer" not in site.get(staff, status)
        db.run(disable_person, system_actor(staff.at), person_id=officer.person_id)
    assert "/settings/officer" in site.get(staff, status)
    assert site.get(staff, "/association").count("Disabled") == 2


def test_pages_that_remove_a_user_mention_the_reply_to_address(site):
    staff = site.scenario.staff
    (seat,) = db.fetch(list_person_seats, site.scenario.officers[0].person_id)
    assert "reply-to address" not in site.get(staff, f"/seats/{seat.id}")
    change_details(site, contact=seat.email)
    for path in (f"/seats/{seat.id}", f"/seats/{seat.id}/hand-over", f"/people/{seat.person_id}"):
        assert "reply-to address" in site.get(staff, path)


@BOTH_LEVELS
def test_unverified_officer_is_led_to_appointment_only_at_standard(site, assurance):
    staff = site.scenario.staff
    seat = db.run(
        make_seat,
        system_actor(staff.at),
        person_id=staff.person_id,
        member_id=None,
        roles=[Role.officer],
        title={},
        authority="",
        verified=False,
        verified_by=None,
    )
    assert ("Choose who countersigns" in site.get(staff, f"/seats/{seat.id}")) == (assurance == "standard")
