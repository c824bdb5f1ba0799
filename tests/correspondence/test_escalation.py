"""The stage ladder, which step suggests itself, and what is prepared for each."""

import io
import zipfile
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from hashlib import sha256

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.core.errors import Conflict, Forbidden, StaleDataError, StepUpRequiredError, ValidationError
from portal.core.permissions import Role
from portal.correspondence import service
from portal.correspondence.demand_status import Assessment, Demand, DemandStatus
from portal.correspondence.escalation import case_file, documents, mandates
from portal.correspondence.escalation import service as escalation
from portal.correspondence.escalation.suggestions import suggest_escalation_steps
from tests.application.small_app import client_of, submit
from tests.correspondence.test_publication import unpacked
from tests.signoffs.stage import AT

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
def test_what_suggests_itself(stage, answers, steps):
    demands = [
        DemandStatus(
            Demand(1, {}, None),
            Assessment(one.replace("overdue", "unanswered")),
            None,
            None,
            one == "overdue",
        )
        for one in answers.split()
    ]
    assert sorted(suggest_escalation_steps(stage, demands)) == steps.split()


def answered(issued, **more):
    """The first demand is met, the others are refused."""
    demands = issued.does(service.list_issue_demands)
    assessed = {one.number: Assessment.refused for one in demands} | {1: Assessment.met}
    issued.does(
        service.record_response, received_at=AT, from_text="Legal", summary="No.", assessed=assessed, **more
    )
    return demands


def test_the_follow_up_asks_again_what_is_not_met_and_can_go_out_as_prepared(served):
    _app, issued = served
    demands, due = answered(issued), TODAY + timedelta(days=60)
    with pytest.raises(ValidationError):
        issued.does(escalation.start_follow_up_letter, deadline=TODAY, today=TODAY)
    issued.stage.letter_id = issued.does(escalation.start_follow_up_letter, deadline=due, today=TODAY).id
    first, *_, last = issued.stage.publish().document.iter_blocks("en")
    assert (first.kind, last.kind) == ("salutation", "closing")
    again = issued.does(service.list_issue_demands, issue_id=issued.voted(0, 3).id)
    assert [(one.text, one.deadline) for one in again] == [(one.text, due) for one in demands[1:]]


def test_the_ladder_says_what_moved_it_and_drafts_say_what_came(served):
    app, issued = served
    answered(issued)
    staff, campaign = client_of(app, issued.stage.staff), f"/campaigns/{issued.stage.campaign_id}"
    refused = submit(staff, f"{campaign}/stage", on=f"{campaign}/stages", stage="moon", reason="Silence.")
    assert (refused.status_code, "Silence." in refused.text) == (422, True)
    submit(staff, f"{campaign}/stage", on=f"{campaign}/stages", stage="letter", reason="Silence.")
    assert "Silence." in staff.get(f"{campaign}/stages").text
    assert staff.get(f"{campaign}/next").text.count("A demand has been rejected.") == 2
    for purpose in ("regulator", "statement"):
        address = f"/issues/{issued.letter.id}/prepared/{purpose}"
        word = zipfile.ZipFile(io.BytesIO(staff.get(f"{address}?as=docx").data)).read("word/document.xml")
        for text in (staff.get(address).text, word.decode()):
            assert "Demand 2 has been rejected." in text
            assert "要望事項1は履行されました。" in text
            assert [n for n in range(6) if f"Company {n}" in text] == [0, 2]


def test_the_term_sheet_opens_for_just_those_whom_counsel_cleared(issued):
    staff, here = issued.stage.staff, {"campaign_id": issued.stage.campaign_id}

    def parties():
        text = documents.render_document_text(
            issued.does(escalation.build_escalation_draft, purpose="terms", today=TODAY), "en"
        )
        return [n for n in range(6) if f"Company {n}" in text]

    def closed(why):
        with pytest.raises(Conflict, match=why):
            parties()

    def decides(act=staff, circle=None, *, cleared=True):
        circle = circle or db.read(mandates.get_negotiation_clearance, staff, **here).circle
        db.run(
            mandates.record_negotiation_opinion,
            act,
            **here,
            circle=circle,
            cleared=cleared,
            reason="Their share.",
        )
        return circle

    closed("No member has granted")
    with pytest.raises(StepUpRequiredError):
        db.run(mandates.set_mandate, replace(issued.member(0), proof=None), **here, given=True)
    db.run(mandates.set_mandate, issued.member(0), **here, given=True)
    with pytest.raises(Forbidden):
        decides(replace(staff, roles=staff.roles - {Role.counsel}))
    decides(cleared=False)
    closed("Counsel")
    earlier = decides()
    assert parties() == [0]
    db.run(mandates.set_mandate, issued.member(4), **here, given=True)
    closed("Counsel")
    with pytest.raises(StaleDataError):
        decides(circle=earlier)
    decides()
    assert parties() == [0, 4]
    db.run(mandates.set_mandate, issued.member(0), **here, given=False)
    db.run(campaigns.end_participation, issued.member(4), **here, member_id=issued.stage.member_ids[4])
    closed("No member has granted")


def test_the_file_for_litigation_has_letters_responses_and_their_digests(served):
    app, issued = served
    files, staff = issued.house.files, issued.stage.staff
    for exhibit in "1234":
        files.put(exhibit.encode())
    answered(issued, file=service.Attachment("../../answer.pdf", files.put(b"their answer")))
    worker = app.extensions["rensho-worker"]()
    worker.drain(datetime.now(UTC))
    errand_id = db.run(
        case_file.enqueue_case_file,
        issued.stage.at(staff, datetime.now(UTC)),
        campaign_id=issued.stage.campaign_id,
    )
    worker.drain(datetime.now(UTC))
    address = app.url_map.bind("localhost").build("errands.file", {"errand_id": errand_id})
    held = unpacked(client_of(app, staff).get(address))
    sums = dict(reversed(line.split("  ")) for line in held.pop("SHA256SUMS").decode().splitlines())
    assert sums == {path: sha256(data).hexdigest() for path, data in held.items()}
    assert f"{issued.letter.reference}/addressee/letter.addressee.pdf" in held
    (path,) = (path for path, data in held.items() if data == b"their answer")
    assert ".." not in path
    assert path in held["chronology.ja.txt"].decode()
