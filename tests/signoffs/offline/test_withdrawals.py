"""Staff record that a company withdrew its approval outside the portal."""

import io
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.core.errors import Conflict, Forbidden, ValidationError
from portal.signoffs import tally
from portal.signoffs.offline import service as offline
from portal.signoffs.offline.validation import OfflineAnswerSource
from portal.signoffs.receipts.document import verify_receipt
from portal.web.jinja.filters import get_user_timezone
from tests.support.queued_mail import list_mail
from tests.support.scenarios.offline_answers import (
    LATER,
    add_user,
    confirm,
    get_current_signoffs,
    record_answer,
)

pytestmark = pytest.mark.both_databases


def record_withdrawal(scenario, member=0, **more):
    return record_answer(scenario, member, "withdraw", **more)


def test_offline_withdrawal_after_closing_blocks_issue_until_confirmed(voting):
    confirm(voting, record_answer(voting))
    voting.carry(1, 2)
    voting.countersign()
    entry = record_withdrawal(voting, reason="The board objects.")
    with pytest.raises(Conflict, match="send back the pending withdrawal"):
        voting.freeze()
    with pytest.raises(Conflict, match="already has a pending withdrawal"):
        record_withdrawal(voting)
    with pytest.raises(Forbidden, match="colleague"):
        confirm(voting, entry, voting.at(voting.staff, LATER))

    receipt = confirm(voting, entry)
    assert verify_receipt(receipt.document)
    assert receipt.signoff.recorded["entered"]["person"]["name"] == "First"
    assert confirm(voting, entry).signoff.id == receipt.signoff.id
    assert len(list_mail("signoffs/withdrawal_recorded")) == 1  # The signatory, but not the contact address.
    assert len(list_mail("signoffs/approval_removed")) == 2
    assert {signoff.member_id for signoff in voting.freeze().signoffs} == set(voting.member_ids[1:])
    with pytest.raises(Conflict, match="already has a reference number"):
        record_withdrawal(voting, 1)


@pytest.mark.variation
def test_offline_withdrawal_of_direct_approval_can_break_quorum(voting):
    voting.carry(0, 1)
    confirm(voting, record_withdrawal(voting))
    assert voting.now().countersigning.quorum_lost


def test_returned_offline_withdrawal_no_longer_blocks_issue(voting):
    voting.carry()
    voting.countersign()
    entry = record_withdrawal(voting)
    db.run(
        offline.reject_offline_answer,
        voting.second,
        heard_id=entry.id,
        expected_digest=entry.digest,
        reason="Wrong.",
    )
    assert len(voting.freeze().signoffs) == 3


def test_later_approval_overrides_offline_withdrawal(voting):
    voting.sign(0)
    entry = record_withdrawal(voting)
    voting.sign(0, at=LATER)
    with pytest.raises(Conflict, match="since"):
        confirm(voting, entry)
    with pytest.raises(Conflict, match="since"):
        record_withdrawal(voting)
    voting.carry(1, 2)
    voting.countersign()
    assert len(voting.freeze().signoffs) == 3


@pytest.mark.variation
def test_offline_withdrawal_dated_in_minute_of_approval_is_accepted(voting):
    voting.sign(0, at=LATER + timedelta(seconds=10))
    actor = replace(voting.staff, at=LATER + timedelta(seconds=50))
    source = OfflineAnswerSource("Hanako Yamada", "Director", "paper", LATER)
    assert record_withdrawal(voting, actor=actor, source=source).state == "waiting"


def test_offline_withdrawal_needs_approval_and_evidence(voting):
    voting.sign(1, "decline", reason="No.")
    for member in (0, 1):
        with pytest.raises(Conflict, match="no signature"):
            record_withdrawal(voting, member)
    voting.sign(0)
    with pytest.raises(ValidationError) as error:
        record_withdrawal(voting, uploads=[], reason="x" * 2001)
    assert {problem.where for problem in error.value.problems} == {"files", "reason"}


@pytest.mark.integration
def test_offline_withdrawal_is_recorded_and_confirmed_from_status_page(site):
    scenario, colleague = site.scenario, add_user("Second")
    scenario.open(deadline=scenario.staff.at + timedelta(days=14))
    scenario.carry()
    status_url = f"/rounds/{scenario.round.id}"
    path = f"{status_url}/heard/{scenario.member_ids[0]}/withdrawal"
    assert path in site.get(scenario.staff, status_url)
    assert "the quorum will no longer be met" not in site.get(scenario.staff, path)
    with site.app.test_request_context():
        now = datetime.now(UTC).astimezone(get_user_timezone())
    fields = {
        "name": "Hanako Yamada",
        "office": "Director",
        "channel": "telephone",
        "at": f"{now:%Y-%m-%dT%H:%M}",
    }
    site.post(scenario.staff, path, 422, **fields)
    entry_url = site.post(
        scenario.staff, path, **fields, files=(io.BytesIO(b"They withdraw."), "note.txt")
    ).location
    assert "cannot be issued until" in site.get(scenario.officers[0], status_url)
    assert path not in site.get(scenario.staff, status_url)
    assert "Awaiting confirmation" in site.get(scenario.staff, f"{status_url}/heard")
    assert site.post(colleague, f"{entry_url}/confirm", page=entry_url).location == status_url
    (signoff,) = db.fetch(tally.load_withdrawals, scenario.round.id)
    assert "Staff recorded this answer" in site.get(site.member(0), f"/signoffs/{signoff.id}")
    assert scenario.member_ids[0] not in get_current_signoffs(scenario)
    assert "no signature to withdraw" in site.get(scenario.staff, path)
