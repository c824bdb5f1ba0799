"""A member that withdraws after the letter has its number: the register says so, the letter stays as it is."""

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


def numbered(stage, house):
    """Its letter has its number; the members agreed to be named as `NAMING` says, and the last one declined."""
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


def departures(stage, issue):
    act = replace(stage.staff, at=LATER)
    return db.read(withdrawals.list_withdrawal_details, act, issue_id=issue.id)


def test_the_letter_is_the_same_with_and_without_withdrawals(stage, house):
    issue = numbered(stage, house)
    record = db.read(service.get_full_record, stage.staff, issue.id)
    receipt = stage.withdraw(0, key="the-same-form", at=LATER)
    assert stage.withdraw(0, key="the-same-form", at=LATER) == receipt
    assert verify_receipt(receipt.document)
    assert receipt.document["act"]["after_number"] is True
    # Issuing may be asked for again, and the vote stays as it was counted.
    again = db.run(
        issuance.reserve_issue, stage.at(stage.staff, LATER), letter_id=stage.letter_id, house=house
    )
    assert (again.id, again.reference) == (issue.id, issue.reference)
    assert db.read(service.get_full_record, stage.staff, issue.id) == record
    assert db.read(lambda s, _a: signoffs.get_tally(s, stage.round.id, LATER), stage.staff).approved == 4
    issuance.seal_issue(stage.staff, issue_id=issue.id, house=house)
    assert db.read(service.get_issue, stage.staff, issue.id).state == "sealed"


def test_each_edition_says_what_it_may(stage, house):
    issue = numbered(stage, house)
    issuance.seal_issue(stage.staff, issue_id=issue.id, house=house)
    sealed = db.read(service.get_issue, stage.staff, issue.id).editions
    files = {one.edition: house.files.get(one.file_digest) for one in sealed}
    for member in range(3):
        stage.withdraw(member, at=LATER)
    for one in sealed:
        entry = db.read(lambda s, _a, of=one: service.find_by_digest(s, of.file_digest), stage.staff)
        assert entry.withdrawn.total == 3
        assert len(entry.withdrawn.named) == {"public": 1, "addressee": 2}[one.edition]
        assert house.files.get(one.file_digest) == files[one.edition]
        assert digest_bytes(files[one.edition]) == one.file_digest
    # A reference alone tells nothing of it before the letter is published.
    by_reference = lambda s, _a: service.find_by_reference(s, issue.reference)  # noqa: E731
    assert db.read(by_reference, stage.staff).withdrawn.total == 0
    db.run(service.publish_issue, stage.staff, issue_id=issue.id)
    assert db.read(by_reference, stage.staff).withdrawn.total == 3


def test_staff_is_told_and_sees_whether_the_quorum_holds(stage, house):
    issue = numbered(stage, house)
    assert departures(stage, issue) == ((), True)
    stage.withdraw(1, at=LATER)
    (one,), holds = departures(stage, issue)
    assert (one.at, holds) == (LATER, True)
    stage.withdraw(0, at=LATER)
    assert not departures(stage, issue)[1]
    with db.get_database().readers() as session:
        told = session.execute(sa.text("SELECT context FROM message WHERE template = 'signoffs/withdrawn'"))
        assert len(told.all()) == 2
    with pytest.raises(Forbidden):
        db.read(
            withdrawals.list_withdrawal_details, stage.signatories[stage.member_ids[0]], issue_id=issue.id
        )


def test_who_is_not_behind_the_letter_has_nothing_to_withdraw(stage, house):
    numbered(stage, house)
    with pytest.raises(Conflict, match="no approval to withdraw"):
        stage.withdraw(4, at=LATER)
    stage.withdraw(0, at=LATER)
    with pytest.raises(Conflict, match="already"):
        stage.withdraw(0, at=LATER)


def test_pages_and_programs_say_it(tmp_path, database, stage_of):
    """Who agreed to be named in public is named to everybody; of the others only how many they are."""
    with small_app(tmp_path, database) as app:
        house, stage = app.extensions["rensho-house"], stage_of(5, officers=1)
        issue = numbered(stage, house)
        issuance.seal_issue(stage.staff, issue_id=issue.id, house=house)
        db.run(service.publish_issue, stage.staff, issue_id=issue.id)
        stage.withdraw(0, at=LATER)
        stage.withdraw(1, at=LATER)
        record = db.read(service.get_full_record, stage.staff, issue.id)
        named = {one["member"]: one["names"]["en"] for one in record["signatories"]["named"]}
        shown, hidden = (named[one] for one in stage.member_ids[:2])
        stranger, reference = app.test_client(), issue.reference
        for address in (f"/letters/{reference}", f"/verify/{reference}", f"/api/v1/letters/{reference}"):
            page = stranger.get(address).text
            assert shown in page, address
            assert hidden not in page, address
        assert "2 members have withdrawn" in stranger.get(f"/letters/{reference}").text
        told = json.loads(stranger.get(f"/api/v1/letters/{reference}").text)["withdrawn_since"]
        assert (told["total"], len(told["named"])) == (2, 1)
        public = next(
            one
            for one in db.read(service.get_issue, stage.staff, issue.id).editions
            if one.edition == "public"
        )
        checked = verification.check_upload(house.files.get(public.file_digest), house=house)
        assert checked.genuine
        assert "2 members have withdrawn" in "\n".join(checked.lines("en"))
        assert checked.as_json("en")["withdrawn_since"]["total"] == 2
        desk = client_of(app, stage.staff)
        assert f"2 members have withdrawn their approval of {reference}" in desk.get("/").text
        staff = desk.get(f"/issues/{issue.id}").text
        assert shown in staff
        assert hidden in staff
        assert "Create supplement" in staff
