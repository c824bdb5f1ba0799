"""A withdrawal after the letter is numbered appears in the register and leaves the letter unchanged."""

import json
from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, Forbidden
from portal.letters import service
from portal.letters.issuance import service as issuance
from portal.letters.register import withdrawals
from portal.letters.verification import service as verification
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.tally import get_tally
from tests.support.app import client_of
from tests.support.scenario import AT, CONSENTS

pytestmark = pytest.mark.scenario(count=5, officers=1)

LATER = AT + timedelta(days=3)
NAMING = ("public", "addressee", "unnamed", "public")


def reserve_letter(scenario, installation):
    """Reserve a letter that members approved with the consents in `NAMING`, and that the last one declined."""
    scenario.open("1/2")
    for member, naming in enumerate(NAMING):
        scenario.sign(member, consents={**CONSENTS, "naming": naming, "listing": "withheld"})
    scenario.sign(4, "decline", reason="No.")
    scenario.round = db.run(close_round, scenario.staff, round_id=scenario.round.id)
    scenario.countersign()
    return scenario.reserve(installation)


def list_withdrawals(scenario, issue):
    actor = replace(scenario.staff, at=LATER)
    return db.read(withdrawals.list_withdrawal_details, actor, issue_id=issue.id)


@pytest.mark.integration
def test_withdrawal_after_numbering_leaves_the_record_and_tally_unchanged(scenario, installation):
    issue = reserve_letter(scenario, installation)
    record = db.read(service.get_full_record, scenario.staff, issue.id)
    receipt = scenario.withdraw(0, key="the-same-form", at=LATER)
    assert scenario.withdraw(0, key="the-same-form", at=LATER) == receipt
    assert verify_receipt(receipt.document)
    assert receipt.document["act"]["after_number"] is True
    # Issuing can be repeated, and the tally does not change.
    again = scenario.reserve(installation, scenario.at(scenario.staff, LATER))
    assert (again.id, again.reference) == (issue.id, issue.reference)
    assert db.read(service.get_full_record, scenario.staff, issue.id) == record
    assert db.read(lambda s, _a: get_tally(s, scenario.round.id, LATER), scenario.staff).approved == 4
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    assert db.read(service.get_issue, scenario.staff, issue.id).state == "sealed"


@pytest.mark.integration
def test_register_names_withdrawn_members_according_to_the_edition(scenario, installation):
    issue = reserve_letter(scenario, installation)
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    editions = db.read(service.get_issue, scenario.staff, issue.id).editions
    files = {item.edition: installation.files.get(item.file_digest) for item in editions}
    for member in range(3):
        scenario.withdraw(member, at=LATER)
    for item in editions:
        entry = db.read(lambda s, _a, of=item: service.find_by_digest(s, of.file_digest), scenario.staff)
        assert entry.withdrawn.total == 3
        assert len(entry.withdrawn.named) == {"public": 1, "addressee": 2}[item.edition]
        assert installation.files.get(item.file_digest) == files[item.edition]
        assert digest_bytes(files[item.edition]) == item.file_digest
    # A lookup by reference reveals no withdrawals until the letter is published.
    by_reference = lambda s, _a: service.find_by_reference(s, issue.reference)  # noqa: E731
    assert db.read(by_reference, scenario.staff).withdrawn.total == 0
    db.run(service.publish_issue, scenario.staff, issue_id=issue.id)
    assert db.read(by_reference, scenario.staff).withdrawn.total == 3


def test_staff_are_notified_of_withdrawals_and_see_whether_the_quorum_holds(scenario, installation):
    issue = reserve_letter(scenario, installation)
    assert list_withdrawals(scenario, issue) == ((), True)
    scenario.withdraw(1, at=LATER)
    (item,), has_quorum = list_withdrawals(scenario, issue)
    assert (item.at, has_quorum) == (LATER, True)
    scenario.withdraw(0, at=LATER)
    assert not list_withdrawals(scenario, issue)[1]
    with db.get_database().readers() as session:
        result = session.execute(sa.text("SELECT context FROM message WHERE template = 'signoffs/withdrawn'"))
        assert len(result.all()) == 2
    with pytest.raises(Forbidden):
        db.read(
            withdrawals.list_withdrawal_details,
            scenario.signatories[scenario.member_ids[0]],
            issue_id=issue.id,
        )


def test_member_without_a_current_approval_cannot_withdraw(scenario, installation):
    reserve_letter(scenario, installation)
    with pytest.raises(Conflict, match="no signature to withdraw"):
        scenario.withdraw(4, at=LATER)
    scenario.withdraw(0, at=LATER)
    with pytest.raises(Conflict, match="already"):
        scenario.withdraw(0, at=LATER)


@pytest.mark.integration
def test_pages_and_api_count_withdrawals_and_publicly_name_only_consenting_members(app, make_scenario):
    installation, scenario = app.extensions["rensho-installation"], make_scenario(5, officers=1)
    issue = reserve_letter(scenario, installation)
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    db.run(service.publish_issue, scenario.staff, issue_id=issue.id)
    scenario.withdraw(0, at=LATER)
    scenario.withdraw(1, at=LATER)
    record = db.read(service.get_full_record, scenario.staff, issue.id)
    names = {item["member"]: item["names"]["en"] for item in record["signatories"]["named"]}
    public_name, hidden_name = (names[item] for item in scenario.member_ids[:2])
    anonymous, reference = app.test_client(), issue.reference
    for path in (f"/letters/{reference}", f"/verify/{reference}", f"/api/v1/letters/{reference}"):
        page = anonymous.get(path).text
        assert public_name in page, path
        assert hidden_name not in page, path
    assert "2 members have withdrawn" in anonymous.get(f"/letters/{reference}").text
    result = json.loads(anonymous.get(f"/api/v1/letters/{reference}").text)["withdrawn_since"]
    assert (result["total"], len(result["named"])) == (2, 1)
    public = next(
        item
        for item in db.read(service.get_issue, scenario.staff, issue.id).editions
        if item.edition == "public"
    )
    report = verification.check_upload(installation.files.get(public.file_digest), installation=installation)
    assert report.genuine
    assert "2 members have withdrawn" in "\n".join(report.lines("en"))
    assert report.as_json("en")["withdrawn_since"]["total"] == 2
    staff_client = client_of(app, scenario.staff)
    assert f"2 signatories have withdrawn their signatures from {reference}" in staff_client.get("/").text
    staff_page = staff_client.get(f"/issues/{issue.id}").text
    assert public_name in staff_page
    assert hidden_name in staff_page
    assert "Create supplement" in staff_page
