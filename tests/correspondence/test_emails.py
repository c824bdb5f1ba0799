"""Who is emailed about a dispute, and how often. Companies 0 to 2 signed, and 1 is not named publicly."""

from dataclasses import replace
from datetime import UTC, datetime, time, timedelta
from zoneinfo import ZoneInfo

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.models import Stage
from portal.correspondence import jobs, service
from portal.correspondence.demand_status import Assessment
from portal.correspondence.entries import void_entry
from portal.correspondence.escalation import mandates
from portal.correspondence.inquiries import answer_inquiry, raise_inquiry
from portal.correspondence.models import MemberAccess
from portal.correspondence.response_sharing import share_response, unshare_response
from portal.correspondence.visibility import set_member_access
from portal.drafting.follow_ups import create_follow_up_letter
from portal.drafting.service import load_revision
from portal.jobs.registry import JobRegistry, Lane
from portal.letters import service as letters
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from portal.notifications.models import Message
from tests.support.correspondence.rows import record_shared_response
from tests.support.installations import open_test_installation
from tests.support.letters.issued import IssuedLetterFixture
from tests.support.scenario import AT
from tests.support.signoffs.requests import EMAIL, send_request

MINISTRY = "Ministry of Culture"
SIGNATORIES = [f"Company {number}, Inc." for number in range(3)]


def take_emails(issued, name, at=AT):
    """Run the jobs, and return the address, company and text of these emails, which the outbox then forgets."""
    registry = JobRegistry()
    jobs.register_jobs(registry)
    jobs.register_overdue_job(registry, issued.installation.settings)
    registry.create_worker(Lane.slow).drain(at)
    template, mail = f"correspondence/{name}", mailer.get_mailer()
    delete = (
        sa.delete(Message)
        .where(Message.template == template)
        .returning(Message.recipient, Message.context, Message.secret)
    )
    emails = []
    for to, context, secret in db.run(
        lambda session, _actor: session.execute(delete).all(), issued.scenario.staff
    ):
        values = context | (mail.decrypt(secret) if secret else {})
        emails.append(
            (to, context["member"].get("en"), "\n".join(render_email(template, "en", values, mail)))
        )
    return emails


def list_notified(issued):
    return sorted(company for _to, company, _text in take_emails(issued, "response"))


def run_in_case(issued, use_case, actor=None, **arguments):
    return db.run(
        use_case, actor or issued.scenario.staff, campaign_id=issued.scenario.campaign_id, **arguments
    )


def record_reply(issued, summary="Confidential words."):
    assessed = {demand.number: Assessment.refused for demand in issued.run(service.list_issue_demands)}
    return issued.run(
        record_shared_response, received_at=AT, from_text="Counsel", summary=summary, assessed=assessed
    )


def get_overdue_time(issued):
    deadline = min(filter(None, (demand.deadline for demand in issued.run(service.list_issue_demands))))
    zone = ZoneInfo(issued.installation.settings.timezone)
    return datetime.combine(deadline + timedelta(days=1), time(), zone).astimezone(UTC)


@pytest.mark.variation
def test_reply_is_announced_once_to_every_signatory_and_only_while_it_is_shared(issued):
    reply = {"response_id": record_reply(issued).id}
    assert list_notified(issued) == SIGNATORIES
    for use_case in (unshare_response, share_response):
        db.run(use_case, issued.scenario.staff, **reply)
    db.run(unshare_response, issued.scenario.staff, response_id=record_reply(issued).id)
    run_in_case(issued, void_entry, entry_id=record_reply(issued).id, reason="A mistake.")
    assert list_notified(issued) == []


@pytest.mark.variation
def test_emails_name_the_letter_and_recipient_that_they_concern(issued):
    first = issued.letter.editions[0].projection
    second = issued.issue_to(MINISTRY, 0, 3)
    for issue, subject, recipient, companies in (
        (issued.letter, first["subject"]["en"], first["addressee"]["names"]["en"], SIGNATORIES),
        (second, "Fees", MINISTRY, ["Company 0, Inc.", "Company 3, Inc."]),
    ):
        issued.letter = issue
        record_reply(issued)
        emails = take_emails(issued, "response")
        assert sorted(company for _to, company, _text in emails) == companies
        for _to, _company, text in emails:
            assert f"Response received: {subject}" in text
            assert f"its letter to {recipient}" in text
    run_in_case(issued, mandates.request_mandates)
    emails = take_emails(issued, "mandate_request")
    assert [company for _to, company, text in emails if MINISTRY in text] == ["Company 3, Inc."]


def test_no_email_for_recording_a_reply_or_for_changing_what_members_see(issued):
    issued.run(service.record_response, received_at=AT, from_text="Counsel", summary="Offer.", assessed={})
    assert list_notified(issued) == []
    run_in_case(issued, set_member_access, member_access=MemberAccess.standing)
    record_reply(issued)
    assert list_notified(issued) == []
    run_in_case(issued, set_member_access, member_access=MemberAccess.summaries)
    assert list_notified(issued) == []


@pytest.mark.variation
def test_current_signer_gets_personal_links_and_staff_hear_of_inquiries_and_mandates(
    database, make_scenario, tmp_path
):
    scenario = make_scenario(6, officers=1)
    issued = IssuedLetterFixture(scenario, open_test_installation(tmp_path / "installation"))
    send_request(scenario, "former@company.example")
    send_request(scenario)
    record_reply(issued)
    inquiry = run_in_case(issued, raise_inquiry, issued.member(0), text="Confidential words.")
    db.run(answer_inquiry, scenario.staff, inquiry_id=inquiry.id, answer="Confidential words.")
    run_in_case(issued, mandates.request_mandates)
    case = f"/campaigns/{scenario.campaign_id}"
    pages = {
        "response": f"{case}/correspondence",
        "answered": f"/inquiries/{inquiry.id}",
        "mandate_request": f"{case}/mandate",
    }
    for name, path in pages.items():
        texts = {to: text for to, _company, text in take_emails(issued, name)}
        assert "former@company.example" not in texts
        assert "/sign/" in texts[EMAIL]
        assert f"?next={path}\n" in texts[EMAIL]
        assert "Confidential" not in texts[EMAIL]
    run_in_case(issued, mandates.request_mandates)
    assert take_emails(issued, "mandate_request") == []
    assert "An enquiry from Company 0" in take_emails(issued, "inquiry")[0][2]
    for given, verb in ((True, "granted"), (False, "revoked")):
        run_in_case(issued, mandates.set_mandate, issued.member(2), given=given)
        assert f"Company 2, Inc. has {verb}" in take_emails(issued, "mandate")[0][2]


@pytest.mark.integration
def test_overdue_demand_is_announced_after_local_midnight_and_not_again_for_a_follow_up(issued):
    at, scenario = get_overdue_time(issued), issued.scenario
    assert take_emails(issued, "overdue", at - timedelta(minutes=1)) == []
    ((_to, company, text),) = take_emails(issued, "overdue", at)
    assert company is None
    assert f"Demand 1 of {issued.letter.reference}" in text
    first = db.fetch(load_revision, issued.round.revision_id).document
    repeated = replace(first, subject=dict.fromkeys(first.subject, issued.letter.reference))
    scenario.letter_id = db.run(
        create_follow_up_letter, scenario.staff, letter_id=scenario.letter_id, text=repeated
    ).id
    scenario.publish()
    issued.issue_with(0)
    assert take_emails(issued, "overdue", at + timedelta(days=1)) == []


@pytest.mark.integration
def test_overdue_email_names_the_follow_up_that_set_the_deadline(issued):
    at = get_overdue_time(issued) + timedelta(days=30)
    second = issued.issue_follow_up(at.date() - timedelta(days=2))
    ((_to, _company, text),) = take_emails(issued, "overdue", at)
    assert f"Demand 1 of {second.reference}" in text
    assert issued.letter.reference not in text


@pytest.mark.variation
@pytest.mark.parametrize("reason", ["old", "answered", "withdrawn", "settled"])
def test_old_demand_or_closed_case_is_not_announced(issued, reason):
    at = get_overdue_time(issued) + timedelta(days=7 if reason == "old" else 0)
    if reason == "answered":
        record_reply(issued)
    elif reason == "withdrawn":
        issued.run(letters.withdraw_issue, reason="Sent in error.")
    elif reason == "settled":
        run_in_case(issued, campaigns.move_stage, stage=Stage.settlement, reason="Agreed.")
    assert take_emails(issued, "overdue", at) == []
