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
from portal.signoffs import service as signoffs
from portal.signoffs.receipts.document import verify_receipt
from tests.application.small_app import client_of, small_app
from tests.letters.world import open_test_installation
from tests.signoffs.stage import AT, CONSENTS

LATER = AT + timedelta(days=3)
NAMING = ("public", "addressee", "unnamed", "public")


@pytest.fixture
def house(tmp_path):
    return open_test_installation(tmp_path / "house")


def reserve_letter(stage, house):
    """Reserve a letter that members approved with the consents in `NAMING`, and that the last one declined."""
    stage.open("1/2")
    for member, naming in enumerate(NAMING):
        stage.sign(member, consents={**CONSENTS, "naming": naming, "listing": "withheld"})
    stage.sign(4, "decline", reason="No.")
    stage.round = db.run(signoffs.close_round, stage.staff, round_id=stage.round.id)
    stage.countersign()
    return db.run(issuance.reserve_issue, stage.staff, letter_id=stage.letter_id, house=house)


@pytest.fixture
def stage(database, stage_of):
    return stage_of(5, officers=1)


def list_withdrawals(stage, issue):
    act = replace(stage.staff, at=LATER)
    return db.read(withdrawals.list_withdrawal_details, act, issue_id=issue.id)


@pytest.mark.integration
def test_withdrawal_after_numbering_leaves_the_record_and_tally_unchanged(stage, house):
    issue = reserve_letter(stage, house)
    record = db.read(service.get_full_record, stage.staff, issue.id)
    receipt = stage.withdraw(0, key="the-same-form", at=LATER)
    assert stage.withdraw(0, key="the-same-form", at=LATER) == receipt
    assert verify_receipt(receipt.document)
    assert receipt.document["act"]["after_number"] is True
    # Issuing can be repeated, and the tally does not change.
    again = db.run(
        issuance.reserve_issue, stage.at(stage.staff, LATER), letter_id=stage.letter_id, house=house
    )
    assert (again.id, again.reference) == (issue.id, issue.reference)
    assert db.read(service.get_full_record, stage.staff, issue.id) == record
    assert db.read(lambda s, _a: signoffs.get_tally(s, stage.round.id, LATER), stage.staff).approved == 4
    issuance.seal_issue(stage.staff, issue_id=issue.id, house=house)
    assert db.read(service.get_issue, stage.staff, issue.id).state == "sealed"


@pytest.mark.integration
def test_register_names_withdrawn_members_according_to_the_edition(stage, house):
    issue = reserve_letter(stage, house)
    issuance.seal_issue(stage.staff, issue_id=issue.id, house=house)
    sealed = db.read(service.get_issue, stage.staff, issue.id).editions
    files = {item.edition: house.files.get(item.file_digest) for item in sealed}
    for member in range(3):
        stage.withdraw(member, at=LATER)
    for item in sealed:
        entry = db.read(lambda s, _a, of=item: service.find_by_digest(s, of.file_digest), stage.staff)
        assert entry.withdrawn.total == 3
        assert len(entry.withdrawn.named) == {"public": 1, "addressee": 2}[item.edition]
        assert house.files.get(item.file_digest) == files[item.edition]
        assert digest_bytes(files[item.edition]) == item.file_digest
    # A lookup by reference reveals no withdrawals until the letter is published.
    by_reference = lambda s, _a: service.find_by_reference(s, issue.reference)  # noqa: E731
    assert db.read(by_reference, stage.staff).withdrawn.total == 0
    db.run(service.publish_issue, stage.staff, issue_id=issue.id)
    assert db.read(by_reference, stage.staff).withdrawn.total == 3


def test_staff_are_notified_of_withdrawals_and_see_whether_the_quorum_holds(stage, house):
    issue = reserve_letter(stage, house)
    assert list_withdrawals(stage, issue) == ((), True)
    stage.withdraw(1, at=LATER)
    (item,), has_quorum = list_withdrawals(stage, issue)
    assert (item.at, has_quorum) == (LATER, True)
    stage.withdraw(0, at=LATER)
    assert not list_withdrawals(stage, issue)[1]
    with db.get_database().readers() as session:
        result = session.execute(sa.text("SELECT context FROM message WHERE template = 'signoffs/withdrawn'"))
        assert len(result.all()) == 2
    with pytest.raises(Forbidden):
        db.read(
            withdrawals.list_withdrawal_details, stage.signatories[stage.member_ids[0]], issue_id=issue.id
        )


def test_member_without_a_current_approval_cannot_withdraw(stage, house):
    reserve_letter(stage, house)
    with pytest.raises(Conflict, match="no approval to withdraw"):
        stage.withdraw(4, at=LATER)
    stage.withdraw(0, at=LATER)
    with pytest.raises(Conflict, match="already"):
        stage.withdraw(0, at=LATER)


@pytest.mark.integration
def test_pages_and_api_count_withdrawals_and_publicly_name_only_consenting_members(
    tmp_path, database, stage_of
):
    with small_app(tmp_path, database) as app:
        house, stage = app.extensions["rensho-house"], stage_of(5, officers=1)
        issue = reserve_letter(stage, house)
        issuance.seal_issue(stage.staff, issue_id=issue.id, house=house)
        db.run(service.publish_issue, stage.staff, issue_id=issue.id)
        stage.withdraw(0, at=LATER)
        stage.withdraw(1, at=LATER)
        record = db.read(service.get_full_record, stage.staff, issue.id)
        named = {item["member"]: item["names"]["en"] for item in record["signatories"]["named"]}
        shown, hidden = (named[item] for item in stage.member_ids[:2])
        anonymous, reference = app.test_client(), issue.reference
        for path in (f"/letters/{reference}", f"/verify/{reference}", f"/api/v1/letters/{reference}"):
            page = anonymous.get(path).text
            assert shown in page, path
            assert hidden not in page, path
        assert "2 members have withdrawn" in anonymous.get(f"/letters/{reference}").text
        result = json.loads(anonymous.get(f"/api/v1/letters/{reference}").text)["withdrawn_since"]
        assert (result["total"], len(result["named"])) == (2, 1)
        public = next(
            item
            for item in db.read(service.get_issue, stage.staff, issue.id).editions
            if item.edition == "public"
        )
        checked = verification.check_upload(house.files.get(public.file_digest), house=house)
        assert checked.genuine
        assert "2 members have withdrawn" in "\n".join(checked.lines("en"))
        assert checked.as_json("en")["withdrawn_since"]["total"] == 2
        staff_client = client_of(app, stage.staff)
        assert f"2 members have withdrawn their approval of {reference}" in staff_client.get("/").text
        staff = staff_client.get(f"/issues/{issue.id}").text
        assert shown in staff
        assert hidden in staff
        assert "Create supplement" in staff
