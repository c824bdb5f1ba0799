"""A signer without an account, who opens a personal link or signs in with an emailed code."""

import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from flask_login import login_user

from portal import db
from portal.identity.models import SignInSession
from portal.notifications import mailer
from portal.notifications.models import Message
from portal.signoffs import service as signoffs
from portal.signoffs.models import Visibility
from portal.signoffs.requests import mailbox
from portal.web.context import current_actor
from portal.wiring.current_user import load_user
from portal.works.submissions.latest import get_latest_submission
from tests.support.actors import anonymous_actor
from tests.support.client import hidden_fields, read_defaults, require_status
from tests.support.queued_mail import list_message_rows
from tests.support.rows import update
from tests.support.signoffs.requests import EMAIL, request_signature, set_invited, start_code_session
from tests.support.stubs import replace_function


def read_secrets(template, email=EMAIL):
    rows = list_message_rows(Message.template == template, Message.recipient == email)
    return [mailer.get_mailer().decrypt(row.secret) for row in rows if row.secret]


class Signer:
    """A browser that has only the emailed link."""

    def __init__(self, site, email=EMAIL):
        self.email, self.client = email, site.app.test_client()
        self.path = re.search(r"/sign/[\w-]+", str(read_secrets("signoffs/request", email)[-1]))[0]

    def start(self, status=200, **answer):
        """Press "Approve and sign" and return the next page."""
        letter = self.client.get(f"{self.path}?edit=1")  # Not the code page of an earlier attempt.
        fields = read_defaults(letter.text) | {"title": "General Counsel", "task": ""}
        return require_status(
            self.client.post(self.path, data={"naming": "public"} | fields | answer), status
        ).text

    def confirm(self, page, code=None, **more):
        """Enter the latest code, or *code*, and follow redirects."""
        code = code or read_secrets("signoffs/code", self.email)[-1]["code"]
        data = hidden_fields(page) | {"email_code": code} | more
        return self.client.post(f"{self.path}/code", data=data, follow_redirects=True)

    def send(self, page, path, **fields):
        data = {"naming": "public"} | read_defaults(page.text) | fields
        return self.client.post(path, data=data, follow_redirects=True)


def request_signer(site, round_id):
    request_signature(site, round_id, 0, language="en", message="Thank you for your help.")
    return Signer(site)


@pytest.fixture
def round_id(site, monkeypatch):
    """Open a vote at Standard assurance in which the first member is only invited and has no works."""
    replace_function(monkeypatch, get_latest_submission, get_latest_submission)  # Undo the scenario's stub.
    deadline = site.scenario.staff.at + timedelta(days=20)
    vote_id = site.scenario.open(deadline=deadline, visibility=Visibility.names, requests=False).id
    set_invited(site)
    return vote_id


def get_answer(site, round_id, n=0):
    return db.read(signoffs.get_member_round, site.member(n), round_id=round_id).current_signoff


def actor_at(app, session_grant, path):
    """Return the session's actor at *path*, without a step-up proof."""
    with app.test_request_context(path):
        if user := load_user(session_grant.token):
            login_user(user)
        return current_actor()


def get_signer_actor(app, vote, token):
    actor = actor_at(app, start_code_session(token), f"/rounds/{vote.round.id}/sign")
    return vote.at(actor, actor.at)


def start_session(page, **address):
    return page.press("View your company’s answer").enter_code("Continue", **address)


def expire_sessions():
    update(SignInSession, last_seen_at=datetime.now(UTC) - timedelta(hours=1))


def visitor(network=0, **later):
    return replace(anonymous_actor(**later), address=f"192.0.2.{network}")


def ask(email=EMAIL, actor=None, browser_token=""):
    """Request a code, and return the arguments of `sign_in`. The code is None if none was ever emailed."""
    browser_token = db.run(mailbox.send_code, actor or visitor(), email=email, browser_token=browser_token)
    sent = read_secrets("signoffs/code", email.lower())
    return {"email": email, "browser_token": browser_token, "code": sent[-1]["code"] if sent else None}


def sign_in(email=EMAIL, **later):
    return mailbox.sign_in(visitor(**later), **ask(email, visitor(**later)))
