"""The pages about people's data, as a stranger, a member and an administrator meet them."""

import json
import os
from pathlib import Path

from portal import db
from portal.members import service as members
from tests.application.small_app import client_of, submit
from tests.signoffs.stage import build_scenario


def keep(name, answer):
    """For eyes: with RENSHO_LOOK=folder the page is kept there."""
    if folder := os.environ.get("RENSHO_LOOK"):
        (Path(folder) / f"{name}.html").write_text(answer.text, "utf-8")


def test_what_is_kept_is_asked_for_taken_along_and_erased(app, caplog):
    stage = build_scenario(2)
    administrator = client_of(app, stage.staff)
    person = stage.signatories[stage.member_ids[0]]
    member, stranger = client_of(app, person), app.test_client()

    # who may see what: as tests/application/access has it
    erasing, periods, own = f"/people/{person.person_id}/erase", "/association/periods", "/account/data"
    asked = {"stranger": stranger, "member": member, "administrator": administrator}
    answers = {
        name: [
            client.get(address).status_code for address in ("/privacy", own, own + ".json", periods, erasing)
        ]
        for name, client in asked.items()
    }
    assert answers == {
        "stranger": [200, 303, 303, 303, 303],
        "member": [200, 200, 200, 403, 404],
        "administrator": [200, 200, 200, 200, 200],
    }

    keep("periods", administrator.get(periods))
    days = {"kept_sessions": "2", "kept_account_events": "45", "kept_files": "3", "kept_invitations": "90"}
    assert submit(administrator, periods, kept_mails="3", **days).status_code == 422
    shown = db.read(members.find_association, stage.staff).digest
    changed = submit(administrator, periods, kept_mails="400", **days, shown=shown)
    assert changed.status_code == 303
    assert "400 days" in stranger.get("/privacy").text
    assert "account activity for the last 45 days" in member.get("/account/events").text
    keep("privacy", administrator.get("/privacy"))

    keep("own", member.get(own))
    assert json.loads(member.get(own + ".json").text)["account"]["id"] == person.person_id
    assert submit(member, own + "/erasure", on=own).status_code == 303

    keep("refused", administrator.get(erasing))
    assert "Remove this user from all organisations" in administrator.get(erasing).text
    for seat in db.read(
        lambda session, _act: members.list_person_seats(session, person.person_id), stage.staff
    ):
        db.run(members.end_seat, stage.staff, seat_id=seat.id)
    page = administrator.get(erasing)
    keep("erase", page)
    shown = page.text.split('name="shown"')[1].split('value="')[1].split('"')[0]
    assert submit(administrator, erasing, shown="sha256:" + "0" * 64).status_code == 422
    assert "erased" not in caplog.text
    assert submit(administrator, erasing, shown=shown).status_code == 303
    assert f"erased person {person.person_id}" in caplog.text  # for after a restore, which forgets it
    assert administrator.get(erasing).status_code == 404
    assert member.get(own).status_code == 303  # signed out
    assert administrator.get(f"/people/{person.person_id}").status_code == 200
