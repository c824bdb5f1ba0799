"""The privacy pages, as seen by an anonymous user, a member and an administrator."""

import json
import os
from pathlib import Path

import pytest

from portal import db
from portal.core.errors import NotFound
from portal.core.permissions import Role
from portal.identity.people.email_addresses import ERASED_DOMAIN
from portal.members.accounts import enable_person
from portal.members.registry.service import find_association
from portal.members.seats.service import end_seat, list_person_seats
from portal.privacy.erasure import erase_account, preview_erasure
from portal.privacy.retention import CONFIGURABLE_RULES
from tests.api.scenario import create_user
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.rows import insert
from tests.support.scenario import build_scenario


def save_page(name, response):
    """Save the page for visual inspection if RENSHO_LOOK names a folder."""
    if folder := os.environ.get("RENSHO_LOOK"):
        (Path(folder) / f"{name}.html").write_text(response.text, "utf-8")


def test_retention_export_and_erasure_pages_work_for_permitted_roles(app, caplog):
    scenario = build_scenario(2)
    administrator = client_of(app, scenario.staff)
    person = scenario.signatories[scenario.member_ids[0]]
    signer, anonymous = client_of(app, person), app.test_client()

    # The same access rules as in tests/application/access.
    erase_path, periods, own_data = (
        f"/people/{person.person_id}/erase",
        "/association/periods",
        "/account/data",
    )
    clients = {"anonymous": anonymous, "member": signer, "administrator": administrator}
    statuses = {
        name: [
            client.get(path).status_code
            for path in ("/privacy", own_data, own_data + ".json", periods, erase_path)
        ]
        for name, client in clients.items()
    }
    assert statuses == {
        "anonymous": [200, 303, 303, 303, 303],
        "member": [200, 200, 200, 403, 404],
        "administrator": [200, 200, 200, 200, 200],
    }

    save_page("periods", administrator.get(periods))
    days = {rule.setting: rule.choice[0] for rule in CONFIGURABLE_RULES if rule.setting != "kept_mails"}
    days["kept_account_events"] = 45
    assert submit(administrator, periods, kept_mails="3", **days).status_code == 422
    digest = db.read(find_association, scenario.staff).digest
    response = submit(administrator, periods, kept_mails="400", **days, shown=digest)
    assert response.status_code == 303
    assert "400 days" in anonymous.get("/privacy").text
    assert "account activity for the last 45 days" in signer.get("/account/events").text
    save_page("privacy", administrator.get("/privacy"))

    save_page("own", signer.get(own_data))
    assert json.loads(signer.get(own_data + ".json").text)["account"]["id"] == person.person_id
    assert submit(signer, own_data + "/erasure", on=own_data).status_code == 303

    save_page("refused", administrator.get(erase_path))
    assert "Remove this user from all organisations" in administrator.get(erase_path).text
    for seat in db.read(lambda session, _actor: list_person_seats(session, person.person_id), scenario.staff):
        db.run(end_seat, scenario.staff, seat_id=seat.id)
    page = administrator.get(erase_path)
    save_page("erase", page)
    digest = page.text.split('name="shown"')[1].split('value="')[1].split('"')[0]
    assert submit(administrator, erase_path, shown="sha256:" + "0" * 64).status_code == 422
    assert "erased" not in caplog.text
    assert submit(administrator, erase_path, shown=digest).status_code == 303
    assert f"erased person {person.person_id}" in caplog.text  # to repeat the erasure after a restore
    assert administrator.get(erase_path).status_code == 404
    assert signer.get(own_data).status_code == 303  # signed out
    assert administrator.get(f"/people/{person.person_id}").status_code == 200


def test_pages_offer_no_action_that_cannot_apply_to_a_staff_user(app):
    scenario = build_scenario(1)
    administrator, manager = client_of(app, scenario.staff), client_of(app, create_user(Role.case_manager))
    (seat,) = db.fetch(list_person_seats, create_user(Role.auditor).person_id)
    with db.transaction() as session:
        insert(session, "invitation", state="accepted", email=seat.email, email_key=seat.email, roles=[])
    seat_path, account_path = f"/seats/{seat.id}", f"/people/{seat.person_id}"

    def list_actions(client, path):
        page = client.get(path)
        assert page.status_code == 200
        labels = ('value="save"', "Hand over", "Remove user", "Enable account", "Erase account")
        return [label for label in labels if label in page.text]

    assert list_actions(administrator, seat_path) == ['value="save"', "Hand over", "Remove user"]
    assert list_actions(manager, seat_path) == []

    db.run(end_seat, scenario.staff, seat_id=seat.id)
    shown = db.read(preview_erasure, scenario.staff, person_id=seat.person_id).digest
    db.run(erase_account, scenario.staff, person_id=seat.person_id, expected_digest=shown)
    assert list_actions(administrator, seat_path) == list_actions(administrator, account_path) == []
    assert ERASED_DOMAIN not in administrator.get("/association").text
    with pytest.raises(NotFound):
        db.run(enable_person, scenario.staff, person_id=seat.person_id)
