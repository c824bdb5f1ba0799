"""A response is staff-only until it is shared."""

from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, NotFound
from portal.correspondence import service
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import Attachment, ManualDelivery
from portal.correspondence.entries import void_entry
from portal.correspondence.escalation import service as escalation
from portal.correspondence.escalation.documents import render_document_text
from portal.correspondence.models import DeliveryChannel
from portal.correspondence.response_sharing import share_response
from tests.support.app import client_of
from tests.support.campaigns import change_recipient
from tests.support.correspondence.rows import AT as ROWS_AT
from tests.support.correspondence.rows import record_shared_response, share_file
from tests.support.scenario import AT
from tests.support.signing import click

OFFER = {"from_text": "Their counsel", "summary": "A settlement offer."}
LATE = AT.date() + timedelta(days=400)


def test_members_learn_of_a_response_only_from_share_with_signatories(app_and_letter):
    app, issued = app_and_letter
    staff, member = client_of(app, issued.scenario.staff), client_of(app, issued.member(0))
    case = f"/campaigns/{issued.scenario.campaign_id}/correspondence"

    def read_case():
        return lxml.html.fromstring(member.get(case).text).find(".//main").text_content()

    before = read_case()
    assert "Not answered" not in before
    form = staff.get(f"/issues/{issued.letter.id}/responses/new")
    at = f"{AT + timedelta(days=1):%Y-%m-%dT%H:%M}"
    page = click(staff, form, "Record response", received_at=at, demand_1="partly", **OFFER)
    assert read_case() == before

    (link,) = lxml.html.fromstring(page.text).xpath("//a[.='Share with signatories']/@href")
    for path in (case.replace("correspondence", "next"), f"/issues/{issued.letter.id}/follow-up"):
        assert link in staff.get(path).text
    preview = staff.get(link)
    (form,) = lxml.html.fromstring(preview.text).xpath("//main//form")
    assert [f"Company {n}, Inc." in form.text_content() for n in range(4)] == [True, True, True, False]
    page = click(staff, preview, "Share with signatories")
    for text in (*OFFER.values(), "Demand 1: Partly met"):
        assert text in preview.text
        assert text in read_case()
    click(staff, page, "Stop sharing this response")
    assert read_case() == before


def test_only_staff_see_an_unshared_outcome_or_that_a_demand_is_overdue(correspondence_rows):
    rows, file = correspondence_rows, Attachment("offer.txt", digest_bytes(b"offer"))
    reply = {"issue_id": rows.issue_id, "received_at": ROWS_AT, "assessed": {2: Assessment.met}, **OFFER}
    key = db.run(service.record_response, rows.staff, file=file, **reply).id

    def list_statuses(actor):
        today = ROWS_AT.date() + timedelta(days=60)
        view = db.read(service.get_correspondence, actor, campaign_id=rows.campaign_id, today=today)
        return [(status.overdue, status.assessment) for status in view.demands]

    assert list_statuses(rows.staff) == [(True, "unanswered"), (False, "met")]
    assert list_statuses(rows.one) == [(False, "unanswered"), (False, "unanswered")]
    with pytest.raises(NotFound):
        db.read(service.get_response, rows.one, response_id=key)
    with pytest.raises(Conflict):
        share_file(rows.staff, key, file)
    db.run(share_response, rows.staff, response_id=key)
    assert list_statuses(rows.one) == [(False, "unanswered"), (False, "met")]
    db.run(void_entry, rows.staff, campaign_id=rows.campaign_id, entry_id=key, reason="Wrong case.")
    with pytest.raises(Conflict):
        db.run(share_response, rows.staff, response_id=key)


def draft(issued, purpose):
    document = issued.run(escalation.build_escalation_draft, purpose=purpose, today=LATE)
    return render_document_text(document, "en")


def test_drafts_say_nothing_about_answers_while_a_response_is_unshared(issued):
    sent = ManualDelivery(channel=DeliveryChannel.post, to_text="Head office", at=AT)
    issued.run(service.record_delivery, sent=sent)
    unanswered = {demand.number: Assessment.unanswered for demand in issued.run(service.list_issue_demands)}
    issued.run(record_shared_response, received_at=AT, assessed=unanswered | {1: Assessment.met}, **OFFER)
    claims = ("response received on", "Response to", "no answer", "unanswered", "outcomes")
    assert all(claim in draft(issued, "regulator") for claim in claims)

    issued.run(service.record_response, received_at=AT, assessed=unanswered | {2: Assessment.met}, **OFFER)
    for purpose in ("regulator", "statement"):
        text = draft(issued, purpose)
        assert [claim for claim in claims if claim in text] == []
        assert "Demand 2 of" in text
    letter = issued.run(escalation.start_follow_up_letter, today=LATE, deadline=LATE + timedelta(days=30))
    issued.scenario.letter_id = letter.id
    text = render_document_text(issued.scenario.publish().document, "en")
    assert [claim for claim in ("your response", "you have met", "still awaiting") if claim in text] == []
    assert ["Request 1 of" in text, "Request 2 of" in text] == [False, True]


def test_draft_does_not_call_a_demand_unanswered_if_staff_gave_it_no_outcome(issued):
    issued.run(record_shared_response, received_at=AT, assessed={}, **OFFER)
    text = draft(issued, "regulator")
    assert "Response to" in text
    assert "no answer" not in text


@pytest.mark.variation
def test_staff_can_keep_a_passage_and_then_an_unsearchable_file(app_and_letter):
    app, issued = app_and_letter
    staff = client_of(app, issued.scenario.staff)
    file = Attachment("reply.docx", issued.installation.files.put(b"\xff"))
    reply = {"from_text": "Counsel", "summary": "About Company 1, Inc.", "assessed": {}, "file": file}
    key = issued.run(service.record_response, received_at=AT, **reply).id
    question = click(staff, staff.get(f"/responses/{key}/share"), "Keep and share", is_file_shared="y")
    # A browser sends the earlier answer's hidden field as well as the button, which has the same name.
    kept = lxml.html.fromstring(question.text).xpath("//input[@name='keep_passages']/@value")
    kept += lxml.html.fromstring(question.text).xpath("//button[.='Keep and continue']/@value")
    click(staff, question, "Keep and continue", keep_passages=kept)
    assert db.read(service.get_response, issued.member(0), response_id=key).file == file


def test_drafts_do_not_take_one_recipients_answer_for_that_of_all(issued):
    change_recipient(issued.scenario.staff, issued.scenario.campaign_id, recipients=["Vega Labs Ltd"])
    issued.letter = issued.issue_follow_up()
    met = {demand.number: Assessment.met for demand in issued.run(service.list_issue_demands)}
    issued.run(record_shared_response, received_at=AT, assessed=met, **OFFER)
    assert "response received on" not in draft(issued, "regulator")
    letter = issued.run(escalation.start_follow_up_letter, today=LATE, deadline=LATE + timedelta(days=30))
    issued.scenario.letter_id = letter.id
    assert len(list(issued.scenario.publish().document.demands("en"))) == len(met)
