"""A later letter supersedes an earlier one, and verification points to the successor."""

import pytest

from portal import db
from portal.audit import log
from portal.core.errors import Conflict
from portal.drafting import service as drafting
from portal.drafting.composition.brief import brief_from_toml
from portal.letters import service
from portal.letters.verification import service as verification
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.installations import open_test_installation
from tests.support.issuing import issued
from tests.support.scenario import EXAMPLE


def two_letters(scenario, installation):
    first = issued(scenario, installation, 1)
    brief = brief_from_toml(EXAMPLE.encode())
    scenario.letter_id = db.run(
        drafting.create_letter, scenario.staff, campaign_id=scenario.campaign_id, brief=brief
    ).id
    scenario.publish()
    return first, issued(scenario, installation, 2)


def test_verdict_and_log_of_a_superseded_letter_name_its_successor(database, make_scenario, tmp_path):
    scenario, installation = make_scenario(), open_test_installation(tmp_path / "installation")
    first, second = two_letters(scenario, installation)
    for old, new in ((second, first.reference), (first, first.reference), (first, "FCA-2026-0099")):
        with pytest.raises(Conflict, match="must be a later letter"):
            db.run(service.withdraw_issue, scenario.staff, issue_id=old.id, reason="Wider.", successor=new)
    db.run(
        service.withdraw_issue, scenario.staff, issue_id=first.id, reason="Wider.", successor=second.reference
    )
    report = verification.check_upload(
        installation.files.get(first.editions[0].file_digest), installation=installation
    )
    result = report.as_json("en")
    assert (result["genuine"], result["finding"], result["superseded_by"]) == (
        False,
        "superseded",
        second.reference,
    )
    assert second.reference in "".join(report.lines("ja"))
    (entry,) = db.read(log.list_log_entries, scenario.staff, kind="letters:letter:superseded")
    assert second.reference.encode() in entry.data


@pytest.mark.integration
def test_staff_can_select_a_successor_when_withdrawing_a_letter(app, make_scenario):
    scenario = make_scenario()
    first, second = two_letters(scenario, app.extensions["rensho-installation"])
    staff, page = client_of(app, scenario.staff), f"/issues/{first.id}"
    assert f'<option value="{second.reference}">' in staff.get(page).text
    assert 'name="successor"' not in staff.get(f"/issues/{second.id}").text
    assert (
        submit(staff, f"{page}/withdraw", on=page, reason="Wider.", successor=second.reference).status_code
        == 303
    )
    assert f'href="/verify/{second.reference}"' in app.test_client().get(f"/verify/{first.reference}").text
