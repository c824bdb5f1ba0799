"""Each file of a response or delivery is shared by its own choice."""

import io
from base64 import b64encode
from datetime import UTC, datetime, timedelta

import pytest
from reportlab.pdfgen.canvas import Canvas

from portal import db
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.correspondence import entries, file_sharing, service
from portal.correspondence.dto import Attachment, ManualDelivery
from portal.correspondence.models import DeliveryChannel
from portal.correspondence.text_review import list_texts_to_check
from tests.api.scenario import create_api_client
from tests.support.app import client_of
from tests.support.correspondence.rows import AT as SCENARIO_AT
from tests.support.correspondence.rows import share_file
from tests.support.scenario import AT
from tests.support.signing import click

SLIP, PROOF = (Attachment(f"{name}.pdf", digest_bytes(name.encode())) for name in ("slip", "proof"))
SECRET = b"We know that Company 1, Inc. signed."


class Replies:
    """Records responses on the page, and downloads their files as a member."""

    def __init__(self, app, issued):
        self.issued = issued
        self.staff, self.member = client_of(app, issued.scenario.staff), client_of(app, issued.member(0))
        self.case = f"/campaigns/{issued.scenario.campaign_id}/correspondence"

    def record(self, data=None, *, name="reply.txt", query="", **fields):
        page = self.staff.get(f"/issues/{self.issued.letter.id}/responses/new{query}")
        fields |= {f"demand_{one.number}": "refused" for one in self.issued.run(service.list_issue_demands)}
        fields |= {"file": (io.BytesIO(data), name)} if data else {}
        at = f"{AT + timedelta(days=1):%Y-%m-%dT%H:%M}"
        return click(
            self.staff, page, "Record response", received_at=at, from_text="X", summary="No.", **fields
        )

    def list_ids(self):
        return [
            one.id for one in self.issued.run(service.get_issue_correspondence, today=AT.date()).responses
        ]

    def download(self):
        answers = (self.member.get(f"/responses/{key}/file") for key in self.list_ids())
        return [answer.data if answer.status_code == 200 else None for answer in answers]


@pytest.fixture
def replies(app_and_letter):
    return Replies(*app_and_letter)


def test_sharing_one_file_changes_no_other(replies):
    replies.record(b"earlier")
    replies.record(b"chosen", is_file_shared="y")
    replies.record(b"later")
    assert replies.download() == [None, b"chosen", None]
    assert "Stop sharing" not in replies.member.get(replies.case).text
    click(replies.staff, replies.staff.get(replies.case), "Stop sharing")
    assert replies.download() == [None, None, None]


def test_edited_response_keeps_the_choice_only_for_the_same_file(replies):
    replies.record(b"first", is_file_shared="y")
    replies.record(query=f"?replaces={replies.list_ids()[0]}")
    assert replies.download() == [b"first"]
    replies.record(b"second", query=f"?replaces={replies.list_ids()[0]}")
    assert replies.download() == [None]


@pytest.mark.variation
def test_edited_response_names_the_file_that_it_keeps(replies):
    replies.record(b"first")
    page = replies.staff.get(
        f"/issues/{replies.issued.letter.id}/responses/new?replaces={replies.list_ids()[0]}"
    )
    assert page.text.count("Share this file with members") == 1
    assert "” with members</label>" in page.text


def test_file_with_a_withheld_name_is_shared_only_if_staff_keep_it(replies):
    question = replies.record(SECRET, is_file_shared="y")
    assert "that Company 1, Inc. has withheld" in question.text
    assert replies.download() == []
    replies.record(SECRET)
    question = click(replies.staff, replies.staff.get(replies.case), "Share this file with members")
    assert replies.download() == [None]
    click(replies.staff, question, "Keep and continue")
    assert replies.download() == [SECRET]


@pytest.mark.variation
def test_question_about_a_file_leads_back_to_the_filled_form(replies):
    form = click(replies.staff, replies.record(SECRET, is_file_shared="y"), "Change the files")
    assert replies.download() == []
    assert "cannot be named to other companies" in form.text
    click(replies.staff, form, "Record response", is_file_shared="")
    assert replies.download() == [None]
    assert replies.staff.get(f"/responses/{replies.list_ids()[0]}/file").data == SECRET


def test_file_name_is_searched_only_when_the_file_is_shared(replies):
    issued, staff = replies.issued, replies.issued.scenario.staff
    replies.record(b"harmless", name="Company 1, Inc. reply.txt")
    slip, proof = (Attachment(f"Company 1, Inc. {file.name}", file.digest) for file in (SLIP, PROOF))
    sent = ManualDelivery(channel=DeliveryChannel.post, to_text="Head office", at=staff.at, slip=slip)
    key = issued.run(service.record_delivery, sent=sent).id
    db.run(service.confirm_delivery, staff, delivery_id=key, at=staff.at, proof=proof)
    assert db.read(list_texts_to_check, staff, campaign_id=issued.scenario.campaign_id) == []
    page = replies.member.get(replies.case).text
    assert [text in page for text in ("No.", "Head office", "Company 1")] == [True, True, False]
    for entry_id, file in (
        (key, slip),
        (key, proof),
        (*replies.list_ids(), Attachment("", digest_bytes(b"harmless"))),
    ):
        with pytest.raises(ValidationError):
            share_file(staff, entry_id, file)


def test_shared_file_gets_no_second_name(correspondence_rows):
    sent = ManualDelivery(channel=DeliveryChannel.post, to_text="X", at=SCENARIO_AT, slip=SLIP)
    key = db.run(
        service.record_delivery, correspondence_rows.staff, issue_id=correspondence_rows.issue_id, sent=sent
    ).id
    share_file(correspondence_rows.staff, key, SLIP)
    renamed = Attachment("Never searched.pdf", SLIP.digest)
    db.run(
        service.confirm_delivery, correspondence_rows.staff, delivery_id=key, at=SCENARIO_AT, proof=renamed
    )
    assert db.read(service.get_delivery, correspondence_rows.one, delivery_id=key).proof == SLIP


def test_program_shares_each_file_by_its_own_choice(app_and_letter, replies):
    app, issued = app_and_letter
    api = create_api_client(app)

    def record(data, **fields):
        demands = issued.run(service.list_issue_demands)
        body = {
            "received_at": datetime.now(UTC).isoformat(),
            "from_text": "X",
            "summary": "No.",
            "assessed": [{"demand": demand.number, "assessment": "refused"} for demand in demands],
            "file": {"name": "reply.txt", "content": b64encode(data).decode()},
        }
        return api.post(f"/api/v1/issues/{issued.letter.id}/responses", json=body | fields)

    def share(reply, is_shared):
        return api.post(f"/api/v1/responses/{reply['id']}/sharing", json={"is_file_shared": is_shared})

    assert record(SECRET, is_file_shared=True).status_code == 422
    chosen, secret = record(b"chosen", is_file_shared=True).json, record(SECRET).json
    assert (chosen["is_file_shared"], secret["is_file_shared"]) == (True, False)
    assert share(secret, True).status_code == 422
    assert replies.download() == [b"chosen", None]
    assert share(chosen, False).json["is_file_shared"] is False
    assert replies.download() == [None, None]


@pytest.mark.integration
def test_upload_survives_the_question(replies):
    click(replies.staff, replies.record(SECRET, is_file_shared="y"), "Keep and continue")
    assert replies.download() == [SECRET]


def test_text_is_extracted_from_a_pdf_but_not_from_an_unreadable_file():
    canvas = Canvas(pdf := io.BytesIO())
    canvas.drawString(72, 720, SECRET.decode())
    canvas.save()
    assert SECRET.decode() in file_sharing.extract_text(pdf.getvalue())
    assert [file_sharing.extract_text(data) for data in (b"%PDF-1.7 broken", b"\xff\xd8\xff")] == ["", ""]


def test_proof_of_arrival_is_not_shared_with_the_proof_of_dispatch(correspondence_rows):
    sent = ManualDelivery(channel=DeliveryChannel.post, to_text="X", at=SCENARIO_AT, slip=SLIP)
    key = db.run(
        service.record_delivery, correspondence_rows.staff, issue_id=correspondence_rows.issue_id, sent=sent
    ).id
    with pytest.raises(Forbidden):
        share_file(correspondence_rows.one, key, SLIP)
    with pytest.raises(NotFound):
        share_file(correspondence_rows.staff, key, PROOF)
    share_file(correspondence_rows.staff, key, SLIP)
    db.run(service.confirm_delivery, correspondence_rows.staff, delivery_id=key, at=SCENARIO_AT, proof=PROOF)
    view = db.read(service.get_delivery, correspondence_rows.one, delivery_id=key)
    assert (view.slip, view.proof) == (SLIP, None)
    db.run(
        entries.void_entry,
        correspondence_rows.staff,
        campaign_id=correspondence_rows.campaign_id,
        entry_id=key,
        reason="Wrong.",
    )
    with pytest.raises(Conflict):
        share_file(correspondence_rows.staff, key, PROOF)
