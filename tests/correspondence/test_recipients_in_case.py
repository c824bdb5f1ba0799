"""A case to which release 3.0 gave several recipients keeps each one's replies and demands apart."""

import re
from contextlib import suppress
from datetime import date
from functools import partial

import pytest

from portal import db
from portal.core.errors import Conflict, NotFound
from portal.correspondence import chronology, service
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import ManualDelivery
from portal.correspondence.email_draft import build_draft
from portal.correspondence.escalation import documents
from portal.correspondence.escalation import service as escalation
from portal.correspondence.letter_email import LetterEmail, send_letter
from portal.correspondence.models import DeliveryChannel
from tests.support.app import client_of
from tests.support.campaigns import move_to_recipient
from tests.support.correspondence.rows import record_shared_response
from tests.support.scenario import AT

MINISTRY = "Ministry of Economy, Trade and Industry"


@pytest.mark.integration
def test_follow_up_and_drafts_ignore_a_related_letter_to_another_organization(app_and_letter):
    app, issued = app_and_letter
    first = issued.letter.editions[0].projection["addressee"]
    issued.start_related_letter(MINISTRY)
    related = issued.issue_with(0, 2)
    assert related.editions[0].projection["addressee"]["names"] == {"en": MINISTRY}

    for purpose in ("statement", "regulator"):
        draft = issued.run(escalation.build_escalation_draft, purpose=purpose, today=AT.date())
        text = documents.render_document_text(draft, "en")
        assert issued.letter.reference in text
        assert related.reference not in text

    staff, path = client_of(app, issued.scenario.staff), f"/campaigns/{issued.scenario.campaign_id}/next"
    page = staff.get(path).text
    assert f"/issues/{issued.letter.id}/follow-up" not in page
    assert f"/issues/{related.id}/" not in page
    assert f'{path}?letter={related.id}">Next steps for the letter to {MINISTRY}' in page
    page = staff.get(f"{path}?letter={related.id}").text
    assert f"<dd>{MINISTRY}</dd>" in page
    assert f"/issues/{related.id}/follow-up" in page
    assert "Repeats the outstanding demands" not in page
    case = f"/campaigns/{issued.scenario.campaign_id}"
    assert f"/letters/new?source={issued.scenario.campaign_id}" in page
    assert f"<dd>{MINISTRY}</dd>" in staff.get(f"/issues/{related.id}/responses/new").text
    page = staff.get(f"{case}/correspondence").text
    assert f"<h2>{related.reference} · To: {MINISTRY}</h2>" in page
    assert f"<p>{issued.letter.reference} · To: {first['names']['en']}</p>" in page

    with pytest.raises(Conflict):
        issued.run(escalation.start_follow_up_letter, deadline=date(2027, 9, 1), today=AT.date())


def record_reply(issued, issue):
    demands = issued.run(service.list_issue_demands, issue_id=issue.id)
    assessed = {demand.number: Assessment.refused for demand in demands}
    reply = {"received_at": AT, "from_text": "Counsel", "summary": "No.", "assessed": assessed}
    return issued.run(record_shared_response, issue_id=issue.id, **reply)


def list_read_replies(issued, member, replies):
    """Return the replies that a member can open, which must be those in its correspondence."""
    actor, opened = issued.member(member), []
    for reply in replies:
        with suppress(NotFound):
            opened.append(db.read(service.get_response, actor, response_id=reply.id).id)
    view = db.read(service.get_correspondence, actor, campaign_id=issued.scenario.campaign_id)
    assert [reply.id for letter in view.issues for reply in letter.responses] == opened
    assert {status.last_mention.issue.id for status in view.demands} <= {one.issue.id for one in view.issues}
    return [reply for reply in replies if reply.id in opened]


def test_company_reads_replies_only_from_recipients_to_which_it_signed(issued):
    first = record_reply(issued, issued.letter)
    issued.issue_supplement(3)
    issued.scenario.start_follow_up()
    issued.scenario.publish()
    issued.issue_with(0, 4)
    second = record_reply(issued, issued.issue_to(MINISTRY, 0, 5))
    expected = {0: [first, second], 1: [first], 3: [first], 4: [first], 5: [second]}
    assert {member: list_read_replies(issued, member, [first, second]) for member in expected} == expected


def test_company_asked_about_an_unissued_letter_to_another_recipient_reads_no_reply(issued):
    reply = record_reply(issued, issued.letter)
    issued.scenario.start_follow_up()
    move_to_recipient(issued.scenario.campaign_id, MINISTRY)
    assert [list_read_replies(issued, member, [reply]) for member in (0, 5)] == [[reply], []]


@pytest.mark.variation
def test_each_recipient_has_its_own_notice(app_and_letter, monkeypatch):
    app, issued = app_and_letter
    second = issued.issue_to(MINISTRY, 0)
    for issue in (issued.letter, second):
        sent = ManualDelivery(channel=DeliveryChannel.email, to_text="Legal", at=AT)
        issued.run(service.record_delivery, issue_id=issue.id, sent=sent)
    record_reply(issued, second)
    monkeypatch.setattr(
        chronology, "get_chronology", partial(chronology.get_chronology, today=date(2099, 1, 1))
    )
    case = f"/campaigns/{issued.scenario.campaign_id}"
    page = client_of(app, issued.scenario.staff).get(f"{case}/correspondence").text
    parts = [
        "A response is overdue",
        f"/issues/{issued.letter.id}/responses/new",
        f"{case}/next?letter={issued.letter.id}",
        "The recipient has responded",
        f"/issues/{second.id}/responses/new",
        f"{case}/next?letter={second.id}",
    ]
    assert re.findall("|".join(map(re.escape, parts)), page) == parts


@pytest.mark.variation
def test_members_pages_name_the_recipient_of_each_letter(app_and_letter):
    app, issued = app_and_letter
    first = f"To: {issued.letter.editions[0].projection['addressee']['names']['en']}"
    second = issued.issue_to(MINISTRY, 0)
    record_reply(issued, issued.letter)
    client = client_of(app, issued.member(0))
    page = client.get("/", follow_redirects=True).text
    assert first in page
    assert f"To: {MINISTRY}" in page
    page = client.get(f"/campaigns/{issued.scenario.campaign_id}/correspondence").text
    assert f" · {issued.letter.reference} · {first}</p>" in page
    assert f"<h2>{second.reference} · To: {MINISTRY}</h2>" in page
    assert f"{first} · " in client.get(f"/rounds/{second.round_id}/sign", follow_redirects=True).text


@pytest.mark.variation
def test_same_demand_of_another_recipient_is_answered_separately(issued):
    second = issued.issue_follow_up(edit=partial(move_to_recipient, issued.scenario.campaign_id, MINISTRY))
    record_reply(issued, second)
    statuses = issued.run(service.get_issue_correspondence, today=AT.date()).demands
    assert {status.assessment for status in statuses} == {Assessment.unanswered}


def test_mandate_page_names_every_recipient_to_which_a_term_sheet_can_go(app_and_letter):
    app, issued = app_and_letter
    first = issued.letter.editions[0].projection["addressee"]["names"]["en"]
    issued.issue_to(MINISTRY, 0)
    page = client_of(app, issued.member(2)).get(f"/campaigns/{issued.scenario.campaign_id}/mandate").text
    assert [page.count(f"<li>{name}</li>") for name in (first, MINISTRY)] == [1, 1]


def test_to_starts_empty_once_two_recipients_have_an_issued_letter(issued):
    installation = {"installation": issued.installation}
    issued.run(send_letter, email=LetterEmail(to=["legal@recipient.example"]), **installation)
    assert issued.run(build_draft, again=True, **installation).to == ["legal@recipient.example"]
    second = issued.issue_to(MINISTRY, 0)
    for issue in (issued.letter, second):
        assert issued.run(build_draft, issue_id=issue.id, again=True, **installation).to == []
