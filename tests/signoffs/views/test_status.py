"""The status page and the officer's single action."""

import re

import pytest

from tests.support.queued_mail import list_mail
from tests.support.signoffs.rounds import MAJORITY_OF_ANSWERS, OUTSIDER, send_for_signature


def test_staff_resend_request_and_change_signer_on_status_page(site):
    scenario, staff = site.scenario, site.scenario.staff
    send_for_signature(scenario, MAJORITY_OF_ANSWERS)
    scenario.sign(0)
    status = f"/rounds/{scenario.round.id}"
    signer_url = f"{status}/signers/{scenario.member_ids[2]}"
    page = site.get(staff, status)
    assert "Waiting for 2 companies" in page
    assert "Close signing now" not in page
    assert OUTSIDER in page
    assert "Add company" in page

    site.post(staff, f"/drafts/{scenario.letter_id}/signers/{scenario.member_ids[2]}/resend", page=status)
    site.post(staff, signer_url, 422, name="Someone", email="not an address")
    site.post(staff, signer_url, name="New Signer", email="new@company-2.example")
    page = site.get(staff, status)
    assert "new@company-2.example" in page
    assert OUTSIDER not in page
    assert len(list_mail("signoffs/request")) == 3
    site.get(staff, f"{status}/signers/{'0' * 32}", 404)
    site.get(site.member(2), signer_url, 403)


@pytest.mark.variation
def test_missing_quorum_conditions_are_translated_on_status_page(site):
    scenario = site.scenario
    send_for_signature(scenario, MAJORITY_OF_ANSWERS)
    site.post(scenario.staff, "/language", page="/account", language="ja")
    needed = re.search(r"不足分：(.*?)\s*</p>", site.get(scenario.staff, f"/rounds/{scenario.round.id}"))[1]
    assert needed.strip()
    assert not re.search("[a-z]", needed)


@pytest.mark.integration
def test_officer_countersigns_and_issues_from_status_page(site):
    scenario, staff = site.scenario, site.scenario.staff
    send_for_signature(scenario)
    for member in range(3):
        scenario.sign(member)
    status = f"/rounds/{scenario.round.id}"
    assert "Countersign and issue" not in site.get(staff, status)
    officer = scenario.officers[0]
    assert "Countersign and issue" in site.get(officer, status)
    issue_url = site.post(officer, f"{status}/issue", page=status, accept_empty_annex="1").location
    download = re.search(r'href="([^"]+)">Download letter', site.get(officer, issue_url))[1]
    assert site.client(officer).get(download).data.startswith(b"%PDF-")
    assert issue_url in site.get(staff, status)
