"""Campaign stages, suggested escalation steps, and the documents prepared for each step."""

import io
import re
import zipfile
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from hashlib import sha256

import pytest

from portal import db
from portal.campaigns.participation import end_participation
from portal.core.errors import Conflict, Forbidden, StaleDataError, StepUpRequiredError, ValidationError
from portal.core.permissions import Role
from portal.correspondence import service
from portal.correspondence.demand_status import Assessment, Demand, DemandStatus
from portal.correspondence.dto import Attachment
from portal.correspondence.escalation import case_file, documents, mandates
from portal.correspondence.escalation import service as escalation
from portal.correspondence.escalation.suggestions import suggest_escalation_steps
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.correspondence.rows import record_shared_response, unpacked
from tests.support.scenario import AT

TODAY = AT.date()


@pytest.mark.parametrize(
    ("stage", "answers", "steps"),
    [
        ("letter", "unanswered met", ""),
        ("letter", "partly met", "follow-up"),
        ("letter", "overdue", "follow-up regulator statement"),
        ("letter", "refused met", "regulator statement"),
        ("letter", "met met", "terms"),
        ("regulator", "refused", "litigation regulator statement"),
        ("litigation", "partly", "litigation"),
        ("settlement", "refused", "terms"),
    ],
)
def test_suggested_escalation_steps_follow_stage_and_demand_status(stage, answers, steps):
    demands = [
        DemandStatus(
            demand=Demand(1, {}, None),
            assessment=Assessment(item.replace("overdue", "unanswered")),
            answered_at=None,
            days_left=None,
            overdue=item == "overdue",
        )
        for item in answers.split()
    ]
    assert sorted(suggest_escalation_steps(stage, demands)) == steps.split()


def record_response(issued, **more):
    """Record a response that meets the first demand and rejects the others."""
    demands = issued.run(service.list_issue_demands)
    assessed = {item.number: Assessment.refused for item in demands} | {1: Assessment.met}
    issued.run(
        record_shared_response, received_at=AT, from_text="Legal", summary="No.", assessed=assessed, **more
    )
    return demands


@pytest.mark.integration
def test_follow_up_letter_repeats_unmet_demands_and_can_be_issued_unedited(app_and_letter):
    _app, issued = app_and_letter
    demands, due = record_response(issued), TODAY + timedelta(days=60)
    with pytest.raises(ValidationError):
        issued.run(escalation.start_follow_up_letter, deadline=TODAY, today=TODAY)
    issued.scenario.letter_id = issued.run(escalation.start_follow_up_letter, deadline=due, today=TODAY).id
    first, *_, last = issued.scenario.publish().document.iter_blocks("en")
    assert (first.kind, last.kind) == ("salutation", "closing")
    repeated = issued.run(service.list_issue_demands, issue_id=issued.issue_with(0, 3).id)
    assert [(item.text, item.deadline) for item in repeated] == [(item.text, due) for item in demands[1:]]


@pytest.mark.integration
def test_stage_page_shows_the_reason_and_drafts_report_the_responses(app_and_letter):
    app, issued = app_and_letter
    record_response(issued)
    staff, campaign = client_of(app, issued.scenario.staff), f"/campaigns/{issued.scenario.campaign_id}"
    rejected = submit(staff, f"{campaign}/stage", on=f"{campaign}/stages", stage="moon", reason="Silence.")
    assert (rejected.status_code, "Silence." in rejected.text) == (422, True)
    submit(staff, f"{campaign}/stage", on=f"{campaign}/stages", stage="letter", reason="Silence.")
    assert "Silence." in staff.get(f"{campaign}/stages").text
    assert staff.get(f"{campaign}/next").text.count("A demand has been rejected.") == 2
    for purpose in ("regulator", "statement"):
        url = f"/issues/{issued.letter.id}/prepared/{purpose}"
        docx_xml = zipfile.ZipFile(io.BytesIO(staff.get(f"{url}?as=docx").data)).read("word/document.xml")
        for text in (staff.get(url).text, docx_xml.decode()):
            assert "21 November 2026 rejected this demand." in text
            assert "この要望に応じるものでした。" in text
            assert [n for n in range(6) if f"Company {n}" in text] == [0, 2]


def test_term_sheet_needs_counsel_clearance_of_the_current_mandates(issued):
    staff, scope = issued.scenario.staff, {"campaign_id": issued.scenario.campaign_id}

    def list_parties():
        text = documents.render_document_text(
            issued.run(escalation.build_escalation_draft, purpose="terms", today=TODAY), "en"
        )
        return [n for n in range(6) if f"Company {n}" in text]

    def assert_unavailable(message):
        with pytest.raises(Conflict, match=message):
            list_parties()

    def record_opinion(actor=staff, circle=None, *, cleared=True):
        circle = circle or db.read(mandates.get_negotiation_clearance, staff, **scope).circle
        db.run(
            mandates.record_negotiation_opinion,
            actor,
            **scope,
            circle=circle,
            cleared=cleared,
            reason="Their share.",
        )
        return circle

    assert_unavailable("No member has granted")
    with pytest.raises(Conflict, match="No member has granted"):
        record_opinion()
    with pytest.raises(StepUpRequiredError):
        db.run(mandates.set_mandate, replace(issued.member(0), proof=None), **scope, given=True)
    db.run(mandates.set_mandate, issued.member(0), **scope, given=True)
    with pytest.raises(Forbidden):
        record_opinion(replace(staff, roles=staff.roles - {Role.counsel}))
    record_opinion(cleared=False)
    assert_unavailable("Counsel")
    stale_circle = record_opinion()
    assert list_parties() == [0]
    db.run(mandates.set_mandate, issued.member(4), **scope, given=True)
    assert_unavailable("Counsel")
    with pytest.raises(StaleDataError):
        record_opinion(circle=stale_circle)
    record_opinion()
    assert list_parties() == [0, 4]
    db.run(mandates.set_mandate, issued.member(0), **scope, given=False)
    db.run(end_participation, issued.member(4), **scope, member_id=issued.scenario.member_ids[4])
    assert_unavailable("No member has granted")


@pytest.mark.integration
def test_case_file_contains_letters_responses_and_their_digests(app_and_letter):
    app, issued = app_and_letter
    files, staff = issued.installation.files, issued.scenario.staff
    for exhibit in "1234":
        files.put(exhibit.encode())
    record_response(issued, file=Attachment("../../answer.pdf", files.put(b"their answer")))
    worker = app.extensions["rensho-worker"]()
    worker.drain(datetime.now(UTC))
    task_id = db.run(
        case_file.enqueue_case_file,
        issued.scenario.at(staff, datetime.now(UTC)),
        campaign_id=issued.scenario.campaign_id,
    )
    worker.drain(datetime.now(UTC))
    url = app.url_map.bind("localhost").build("tasks.file", {"errand_id": task_id})
    contents = unpacked(client_of(app, staff).get(url))
    sums = dict(reversed(line.split("  ")) for line in contents.pop("SHA256SUMS").decode().splitlines())
    assert sums == {path: sha256(data).hexdigest() for path, data in contents.items()}
    assert f"{issued.letter.reference}/addressee/letter.addressee.pdf" in contents
    (path,) = (path for path, data in contents.items() if data == b"their answer")
    assert re.fullmatch(rf"correspondence/[\d-]+Response-to-{issued.letter.reference}-received\.pdf", path)
    assert path in contents["chronology.ja.txt"].decode()
