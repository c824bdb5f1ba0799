"""A later letter supersedes an earlier one, and verification points to the successor."""

from datetime import timedelta

import pytest

from portal import db
from portal.audit import log
from portal.core.errors import Conflict
from portal.drafting import service as drafting
from portal.drafting.composition.brief import brief_from_toml
from portal.letters import service
from portal.letters.issuance import service as issuance
from portal.letters.verification import service as verification
from tests.application.small_app import client_of, small_app, submit
from tests.letters.world import open_test_installation
from tests.signoffs.stage import AT, EXAMPLE


def issued(stage, house, days):
    stage.open()
    stage.carry()
    stage.countersign()
    act = stage.at(stage.staff, AT + timedelta(days=days))
    issue = db.run(issuance.reserve_issue, act, letter_id=stage.letter_id, house=house)
    issuance.seal_issue(act, issue_id=issue.id, house=house)
    return db.read(service.get_issue, act, issue.id)


def two_letters(stage, house):
    first = issued(stage, house, 1)
    brief = brief_from_toml(EXAMPLE.encode())
    stage.letter_id = db.run(
        drafting.create_letter, stage.staff, campaign_id=stage.campaign_id, brief=brief
    ).id
    stage.publish()
    return first, issued(stage, house, 2)


def test_verdict_and_log_of_a_superseded_letter_name_its_successor(database, stage_of, tmp_path):
    stage, house = stage_of(), open_test_installation(tmp_path / "house")
    first, second = two_letters(stage, house)
    for old, new in ((second, first.reference), (first, first.reference), (first, "FCA-2026-0099")):
        with pytest.raises(Conflict, match="must be a later letter"):
            db.run(service.withdraw_issue, stage.staff, issue_id=old.id, reason="Wider.", successor=new)
    db.run(
        service.withdraw_issue, stage.staff, issue_id=first.id, reason="Wider.", successor=second.reference
    )
    checked = verification.check_upload(house.files.get(first.editions[0].file_digest), house=house)
    result = checked.as_json("en")
    assert (result["genuine"], result["finding"], result["superseded_by"]) == (
        False,
        "superseded",
        second.reference,
    )
    assert second.reference in "".join(checked.lines("ja"))
    (entry,) = db.read(log.list_log_entries, stage.staff, kind="letters:letter:superseded")
    assert second.reference.encode() in entry.data


@pytest.mark.integration
def test_staff_can_select_a_successor_when_withdrawing_a_letter(tmp_path, database, stage_of):
    with small_app(tmp_path, database) as app:
        stage = stage_of()
        first, second = two_letters(stage, app.extensions["rensho-house"])
        staff, page = client_of(app, stage.staff), f"/issues/{first.id}"
        assert f'<option value="{second.reference}">' in staff.get(page).text
        assert 'name="successor"' not in staff.get(f"/issues/{second.id}").text
        assert (
            submit(
                staff, f"{page}/withdraw", on=page, reason="Wider.", successor=second.reference
            ).status_code
            == 303
        )
        assert (
            f'href="/verify/{second.reference}"' in app.test_client().get(f"/verify/{first.reference}").text
        )
