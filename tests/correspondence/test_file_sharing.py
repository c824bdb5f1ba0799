"""Each file of a response or delivery is shared by its own choice."""

import io
from base64 import b64encode
from datetime import UTC, datetime, timedelta

import pytest
from reportlab.pdfgen.canvas import Canvas

from portal import db
from portal.campaigns.secrets import MEMBERS, PUBLIC, RECIPIENT, Reader
from portal.campaigns.sharing import UNREAD, SharedFile, require_shareable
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

    def record(self, data=None, *, name="reply.txt", query="", **choices):
        """Record a response, and share it with the *choices*."""
        page = self.staff.get(f"/issues/{self.issued.letter.id}/responses/new{query}")
        fields = {"file": (io.BytesIO(data), name)} if data else {}
        at = f"{AT + timedelta(days=1):%Y-%m-%dT%H:%M}"
        click(self.staff, page, "Record response", received_at=at, from_text="X", summary="No.", **fields)
        page = self.staff.get(f"/responses/{self.list_ids()[-1]}/share")
        return click(self.staff, page, "Share with signatories", **choices)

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
    click(replies.staff, replies.staff.get(replies.case), "Stop sharing this file")
    assert replies.download() == [None, None, None]


def test_edited_response_keeps_its_file_but_not_the_choice(replies):
    replies.record(b"first", is_file_shared="y")
    replies.record(query=f"?replaces={replies.list_ids()[0]}")
    assert replies.download() == [None]
    click(replies.staff, replies.staff.get(replies.case), "Share this file with members")
    assert replies.download() == [b"first"]


@pytest.mark.parametrize(
    ("data", "name", "warning"),
    [
        (SECRET, "reply.txt", "that Company 1, Inc. has withheld"),
        (b"PK\x03\x04\xff", "reply.docx", "“reply.docx” cannot be searched"),
    ],
    ids=["withheld name", "unsearchable"],
)
def test_doubtful_file_is_shared_only_if_staff_keep_it(replies, data, name, warning):
    question = replies.record(data, name=name, is_file_shared="y")
    assert warning in question.text
    assert "No." not in replies.member.get(replies.case).text
    assert replies.download() == [None]
    click(replies.staff, question, "Keep and continue")
    assert replies.download() == [data]


@pytest.mark.variation
def test_question_about_a_file_leads_back_to_the_form(replies):
    form = click(replies.staff, replies.record(SECRET, is_file_shared="y"), "Change the files")
    assert "cannot be named to other companies" in form.text
    click(replies.staff, form, "Share with signatories", is_file_shared="")
    assert "No." in replies.member.get(replies.case).text
    assert replies.download() == [None]


@pytest.mark.parametrize("text", [None, " ", f"Page one.\n{UNREAD}"])
def test_unsearchable_file_is_questioned_only_for_a_reader_from_whom_the_case_has_a_secret(issued, text):
    scenario = issued.scenario

    def share(reader):
        files = [SharedFile("file", "scan.pdf", text)]
        db.run(require_shareable, scenario.staff, scenario.campaign_id, reader, {}, files)

    for reader in (MEMBERS, PUBLIC, Reader.member(scenario.member_ids[0])):
        with pytest.raises(ValidationError, check=lambda error: error.problems[0].where == "file"):
            share(reader)
    for reader in (RECIPIENT, Reader.member(scenario.member_ids[1])):
        share(reader)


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
    assert (chosen["is_shared"], secret["is_shared"]) == (True, False)
    assert record(b"\xff", is_file_shared=True).status_code == 422
    assert record(b"chosen", is_file_shared=True, is_shared=False).status_code == 422
    assert record(b"", summary=SECRET.decode(), file=None, is_shared=True).status_code == 422
    assert share(chosen, True).json["is_file_shared"] is True
    for reply, is_shared in ((chosen, False), (chosen, True), (secret, True)):
        answer = api.post(f"/api/v1/responses/{reply['id']}/sharing", json={"is_shared": is_shared}).json
        assert (answer["is_shared"], answer["is_file_shared"]) == (is_shared, False)


def is_searchable(name, data):
    return SharedFile("", name, file_sharing.extract_text(name, data)).is_searchable


def test_pdf_is_searchable_only_if_every_page_has_text():
    def draw(*pages):
        canvas = Canvas(pdf := io.BytesIO())
        for text in pages:
            canvas.drawString(72, 720, text)
            canvas.showPage()
        canvas.save()
        return pdf.getvalue()

    assert is_searchable("reply.pdf", draw("Words."))
    text = file_sharing.extract_text("reply.pdf", draw(SECRET.decode(), ""))
    assert text.splitlines() == [SECRET.decode(), UNREAD]
    assert not is_searchable("reply.pdf", b"%PDF-1.7 broken")


@pytest.mark.parametrize(
    ("name", "data"),
    [
        ("reply.eml", b"Subject: =?utf-8?B?QmlyY2g=?="),
        ("reply.html", b"&#66;irch"),
        ("reply.txt", b"Content-Transfer-Encoding: base64\n\nQmlyY2g="),
        *(("reply.txt", "白樺".encode(encoding)) for encoding in ("shift_jis", "iso2022_jp")),
        ("reply.txt", "Birch".encode("utf-16-le")),
    ],
)
def test_encoded_text_is_not_searchable(name, data):
    assert not is_searchable(name, data)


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
