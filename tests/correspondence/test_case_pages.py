"""The pages and drafts that follow issue agree with the state of the case."""

from datetime import date, timedelta

import pytest

from portal import db
from portal.correspondence import service
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import ManualDelivery
from portal.correspondence.escalation import documents
from portal.correspondence.escalation import service as escalation
from portal.correspondence.inquiries import raise_inquiry
from portal.correspondence.models import DeliveryChannel
from portal.letters import service as letters
from portal.letters import supplements
from portal.members.models import Association
from tests.support.app import client_of
from tests.support.correspondence.rows import record_shared_response
from tests.support.disclosure import Campaign
from tests.support.scenario import AT

pytestmark = pytest.mark.integration


def read_draft(issued, purpose):
    draft = issued.run(escalation.build_escalation_draft, purpose=purpose, today=AT.date())
    return documents.render_document_text(draft, "en")


def test_drafts_name_a_company_that_signed_only_the_follow_up(issued):
    issued.run(letters.publish_issue)
    first = issued.letter
    letter = issued.run(escalation.start_follow_up_letter, deadline=date(2027, 9, 1), today=AT.date())
    issued.scenario.letter_id = letter.id
    issued.scenario.publish()
    issued.letter = issued.issue_with(0, 1, 2, 3)
    issued.run(supplements.withdraw_name, issued.member(0), issue_id=first.id)
    for purpose in ("regulator", "statement"):
        text = read_draft(issued, purpose)
        assert [n for n in range(6) if f"Company {n}" in text] == [2, 3]


def test_register_notice_is_dated_in_the_time_zone_of_the_letter(issued):
    def set_zone(session, _actor):
        association = session.query(Association).one()
        association.settings = {**association.settings, "timezone": "America/Chicago"}

    db.run(set_zone, issued.scenario.staff)
    issued.run(letters.publish_issue)
    issued.run(supplements.withdraw_name, issued.scenario.at(issued.member(0), AT + timedelta(hours=13)))
    assert any("dated 22 Nov 2026 (JST)" in str(message) for message in issued.get_addenda().list_messages())
    assert "Register entry" not in read_draft(issued, "regulator")
    (entry,) = issued.get_addenda().as_json()["entries"]
    assert entry["at"].startswith("2026-11-21")


def test_staff_are_warned_before_forwarding_what_is_withheld(app_and_letter):
    app, issued = app_and_letter
    issued.issue_supplement(4)
    staff = client_of(app, issued.scenario.staff)
    warnings = ("keep its name confidential", "has not agreed to be named", "which is not public")
    for number, text, expected in (
        (0, "Why?", []),
        (1, "Why?", [warnings[0]]),
        (4, "Why?", [warnings[1]]),
        (0, "And Company 4?", [warnings[2]]),
    ):
        inquiry = db.run(
            raise_inquiry, issued.member(number), campaign_id=issued.scenario.campaign_id, text=text
        )
        page = staff.get(f"/inquiries/{inquiry.id}").text
        assert [warning for warning in warnings if warning in page] == expected
    assert warnings[2] not in client_of(app, issued.member(0)).get(f"/inquiries/{inquiry.id}").text


def test_unavailable_draft_returns_to_next_steps(app_and_letter):
    app, issued = app_and_letter
    staff = client_of(app, issued.scenario.staff)
    for query in ("", "?as=docx"):
        response = staff.get(f"/issues/{issued.letter.id}/prepared/terms{query}")
        assert response.location == f"/campaigns/{issued.scenario.campaign_id}/next"


def test_next_steps_says_that_the_letter_has_not_been_sent(app_and_letter):
    app, issued = app_and_letter
    staff, path = client_of(app, issued.scenario.staff), f"/campaigns/{issued.scenario.campaign_id}/next"
    page = staff.get(path).text
    assert ("No delivery of" in page, "still has time" in page) == (True, False)
    sent = ManualDelivery(channel=DeliveryChannel.registered_post, to_text="1 Example Street", at=AT)
    issued.run(service.record_delivery, sent=sent)
    assert "No delivery of" not in staff.get(path).text


def record_response(issued, summary, assessment):
    assessed = {demand.number: assessment for demand in issued.run(service.list_issue_demands)}
    issued.run(record_shared_response, received_at=AT, from_text="Legal", summary=summary, assessed=assessed)


def test_member_reads_the_latest_response_before_the_deliveries(app_and_letter):
    app, issued = app_and_letter
    sent = ManualDelivery(channel=DeliveryChannel.post, to_text="1 Example Street", at=AT)
    issued.run(service.record_delivery, sent=sent)
    record_response(issued, "We will look into it.", Assessment.unanswered)
    record_response(issued, "We will not stop.", Assessment.refused)
    path = f"/campaigns/{issued.scenario.campaign_id}/correspondence"
    page = client_of(app, issued.member(0)).get(path).text
    assert page.index("We will not stop.") < page.index("Deliveries of") < page.index("We will look into it.")


def test_rejected_demand_is_a_task_until_staff_follow_it_up(app_and_letter):
    app, issued = app_and_letter
    staff = client_of(app, issued.scenario.staff)
    record_response(issued, "We will not stop.", Assessment.refused)
    page = staff.get("/").text
    assert "A demand has been rejected." in page
    assert "No pending tasks" not in page
    issued.run(escalation.start_follow_up_letter, deadline=date(2027, 9, 1), today=AT.date())
    assert "A demand has been rejected." not in staff.get("/").text


def test_hints_about_withheld_names_are_shown_only_once_there_is_one(app):
    case = Campaign(app)
    case.open("1")
    case.scenario.sign(0)
    issue, client = case.issue(), client_of(app, case.staff)

    def list_hints():
        return [
            "still shows any name that was removed"
            in client.get(f"/campaigns/{issue.campaign_id}/next").text,
            "Unsealed copy of the letter" in client.get(f"/issues/{issue.id}/send").text,
        ]

    assert list_hints() == [False, False]
    db.run(
        supplements.withdraw_name, case.scenario.signatories[case.scenario.member_ids[0]], issue_id=issue.id
    )
    assert list_hints() == [True, True]
