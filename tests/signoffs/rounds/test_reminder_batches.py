"""Many signers are reminded together, in one transaction, and each by their own rules."""

from datetime import timedelta

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.identity.people.service import create_person
from portal.sending.signers import Signer
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds import reminders
from portal.signoffs.rounds.extension import extend_round
from tests.bench.query_counter import count_queries
from tests.support.queued_mail import list_mail
from tests.support.sending.sign_on import send_to_mixed_signers
from tests.support.signoffs.requests import dismiss_requests

TABLES = ("reminder", "signature_link", "invitation", "message", "log_entry")


def remind(office, view):
    return reminders.send_manual_reminders(office.staff, round_id=view.id, message="By Friday.")


def count_rows(office):
    return {table: office.column(f"SELECT count(*) FROM {table}")[0] for table in TABLES}


@pytest.mark.both_databases
def test_each_signer_in_a_batch_is_reminded_by_their_own_rules(office_on_each_database):
    office = office_on_each_database
    view = send_to_mixed_signers(office)
    result = remind(office, view)
    sent = [(to, context) for to, context in list_mail("signoffs/request") if context["reminder"]]
    emails = {to.removeprefix("pat@").removesuffix(".example"): context for to, context in sent}
    by_code = {"plain", "account", "copied", "locked", "lostkey", "unlinked", "ssooff", "elsewhere"}
    signing_in = {"app", "passkey", "linked", "sso"}
    assert set(emails) == {*by_code, *signing_in, "supporter", "jane@acme", "yamada@aozora"}
    assert {name for name in emails if emails[name]["needs_sign_in"]} == signing_in
    assert {name for name in emails if emails[name]["message"] != "By Friday."} == {"supporter"}
    assert "pat@sso.example" in office.column("SELECT email FROM invitation")
    logged = office.column("SELECT subject FROM log_entry WHERE kind = 'signoffs:request:reminded'")
    assert len(set(logged)) == len(logged) == len(sent) == result.sent == len(emails)
    assert remind(office, view).sent == 0


@pytest.mark.variation
@pytest.mark.both_databases
def test_failure_midway_leaves_no_reminder_email_or_log_entry(office_on_each_database, monkeypatch):
    office = office_on_each_database
    view = send_to_mixed_signers(office)
    before, remind_requests = count_rows(office), requests.remind_requests

    def fail_for_supporters(session, actor, **arguments):
        if "message" not in arguments:
            raise RuntimeError("Interrupted after the members' emails")
        return remind_requests(session, actor, **arguments)

    with monkeypatch.context() as patch:
        patch.setattr(requests, "remind_requests", fail_for_supporters)
        with pytest.raises(RuntimeError, match="Interrupted"):
            remind(office, view)
    assert count_rows(office) == before
    remind(office, view)
    assert all(count > before[table] for table, count in count_rows(office).items())


def test_batch_is_rejected_if_one_company_has_no_request(office):
    view = office.send()
    member_ids = office.column("SELECT member_id FROM roll_entry")
    db.run(dismiss_requests, office.staff, round_id=view.id, member_id=member_ids[1])
    with pytest.raises(Conflict, match="No signature request"):
        db.run(requests.remind_requests, office.staff, round_id=view.id, member_ids=member_ids)


@pytest.mark.variation
def test_reminding_more_signers_takes_no_more_statements(office):
    emails = [f"pat@studio{n}.example" for n in range(24)]
    for email in emails[::2]:
        db.run(create_person, office.staff, email=email, name="Pat Lee", language="en")
    view = office.send([Signer(f"Studio {n}", "Pat Lee", email) for n, email in enumerate(emails)])
    member_ids = office.column("SELECT member_id FROM roll_entry")

    def count(ids):
        with count_queries() as queries:
            result = reminders.send_manual_reminders(office.staff, round_id=view.id, member_ids=ids)
        assert result.sent == len(ids)
        return queries.statements

    few, many = count(member_ids[:4]), count(member_ids[4:])
    assert many <= few + 2  # The log's tree and the earlier reminders may each need one.


def test_one_call_reminds_everyone_and_a_new_deadline_queues_its_notices_together(office):
    view = office.send([Signer(f"Studio {n}", "Pat Lee", f"pat@studio{n}.example") for n in range(201)])
    assert db.run(reminders.send_manual_reminder_batch, office.staff, round_id=view.id).sent == 201
    change = {
        "deadline": view.deadline + timedelta(days=1),
        "reason": "Holidays.",
        "expected_deadline": view.deadline,
    }
    with count_queries() as queries:
        db.run(extend_round, office.staff, round_id=view.id, **change)
    assert len(list_mail("signoffs/extended")) == 201
    assert queries.statements < 100
