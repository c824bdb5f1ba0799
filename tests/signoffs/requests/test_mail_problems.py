"""What signers and staff are told when email is paused or partly returned."""

from datetime import UTC, datetime

import pytest
import sqlalchemy as sa

from portal import db
from portal.notifications.failures.resend import FailedEmail
from portal.notifications.models import Message
from portal.signoffs.forms.links import LinkForm
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.failed_emails import reissue_request_email
from portal.web.form_recovery import capture_form
from tests.support.client import submit
from tests.support.queued_mail import list_message_rows
from tests.support.scenarios.link_signer import get_signer_actor
from tests.support.sessions import client_for, client_with
from tests.support.signoffs.requests import EMAIL, manage, send_request, sign, start_code_session

DELAYED = "Email is delayed at the moment."


def update_messages(**values):
    with db.get_database().write.begin() as connection:
        connection.execute(sa.update(Message).values(**values))


@pytest.fixture
def post(app):
    client = app.test_client()
    with client.session_transaction() as cookie:
        cookie["language"] = "en"

    def post(path, **fields):
        response = submit(client, path, on="/sign-in", **fields)
        return (client.get(response.location) if response.location else response).text

    return post


def test_code_pages_report_a_pause_for_every_address(vote, post):
    token = send_request(vote)
    assert DELAYED not in post("/sign-in/code", email="other@company.example")
    update_messages(paused_since=datetime.now(UTC))
    for page in (
        post("/sign-in/code", email=EMAIL),
        post("/sign-in/code", email="unknown@company.example"),
        post(f"/sign/{token}/code", do="resend", task="works"),
        post(f"/sign/{token}/resume", do="resend"),
    ):
        assert DELAYED in page
        assert "is waiting to be sent" in page
        assert "have sent" not in page


@pytest.mark.variation
def test_step_up_reports_a_pause(app, vote):
    token = send_request(vote)
    sign(vote, get_signer_actor(app, vote, token))
    client = client_with(app, start_code_session(token, minutes=-16))
    update_messages(paused_since=datetime.now(UTC))
    assert (
        DELAYED
        in submit(client, f"/rounds/{vote.round.id}/withdraw", key="another-form-key", shown="undoes").text
    )


@pytest.mark.variation
def test_status_names_the_mailbox_that_returned_a_request(app, vote):
    send_request(vote)
    update_messages(state="sent", secret=None, last_error="kim@company.example (550)")
    page = client_for(app, vote.staff.person_id).get(f"/rounds/{vote.round.id}", follow_redirects=True).text
    assert f"Sent to {EMAIL}, but returned" in page
    assert page.count("kim@company.example (550)") == len(vote.member_ids)


@pytest.mark.parametrize("change", [None, "reminded", "replaced", "answered"])
def test_failed_request_is_sent_again_only_if_it_is_the_latest_and_awaits_an_answer(vote, change):
    def list_requests():
        return list_message_rows(Message.recipient == EMAIL, Message.template == "signoffs/request")

    send_request(vote)
    (row,) = list_requests()
    update_messages(state="failed", secret=None)
    if change == "reminded":
        manage(vote, requests.remind_request)
    elif change == "replaced":
        send_request(vote, "successor@company.example")
    elif change == "answered":
        vote.sign(0)
    before = len(list_requests())
    is_resent = db.run(reissue_request_email, vote.staff, FailedEmail(row.key, row.template, row.context))
    assert (is_resent, len(list_requests()) - before) == ((False, 0) if change else (True, 1))


def test_recovered_input_omits_hidden_codes(app):
    with app.test_request_context(method="POST", data={"task": "sign", "earlier": "unseen", "title": "CEO"}):
        LinkForm()
        assert [value for _label, value in capture_form().filled_fields] == ["CEO"]
