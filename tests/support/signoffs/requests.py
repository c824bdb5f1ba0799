"""Helpers for sending requests and using their links and codes."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.digest import hash_token
from portal.identity.people.service import create_person
from portal.members.models import Association
from portal.notifications import mailer
from portal.notifications.models import Message
from portal.signoffs.requests import codes
from portal.signoffs.requests import service as requests
from tests.support.app import submit
from tests.support.arguments import make_submitted
from tests.support.scenario import CONSENTS
from tests.support.sessions import restore_step_up

EMAIL = "counsel@company.example"
PASSWORD = "kite harbour violin 57 maple"


def anonymous_actor(**later):
    """Return an anonymous actor, now or that much later."""
    return replace(system_actor(datetime.now(UTC) + timedelta(**later)), roles=frozenset())


def proven_invitee(token, **later):
    """Return an anonymous actor who has entered the code for the invitation that *token* opens."""
    return replace(anonymous_actor(**later), proven_invitation=hash_token(token))


def prove_address(client, path):
    """Request and enter the code on the page of an invitation."""
    submit(client, path, answer="send_code")
    submit(client, path, answer="code", email_code=read_secret("signoffs/code")["code"])


def configure(**settings):
    """Update the association's settings."""

    def store(session, _actor):
        row = session.get_one(Association, 1)
        row.settings = {**row.settings, **settings}

    db.run(store, anonymous_actor())


def open_vote(scenario, assurance="standard"):
    """Open a round in which the test sends the requests itself."""
    configure(assurance=assurance)
    scenario.staff = scenario.at(scenario.staff, datetime.now(UTC))
    scenario.open(deadline=datetime.now(UTC) + timedelta(days=3), requests=False)
    return scenario


def read_secret(template):
    """Return the secret of the newest queued email of this kind."""
    query = sa.select(Message.secret).where(Message.template == template).order_by(Message.id.desc())
    return mailer.get_mailer().decrypt(
        db.read(lambda session, _actor: session.scalar(query), anonymous_actor())
    )


def latest_token():
    return read_secret("signoffs/request")["path"].removeprefix("/sign/")


def send_request(scenario, email=EMAIL, member=0, *, actor=None, use_case=requests.request_signature):
    """Send a request and return its token."""
    target = {"round_id": scenario.round.id, "member_id": scenario.member_ids[member]}
    db.run(use_case, actor or scenario.staff, **target, name="Kana Mori", email=email)
    return latest_token()


def manage(scenario, use_case):
    """Run *use_case* as staff on the first member's signature request."""
    return db.run(use_case, scenario.staff, round_id=scenario.round.id, member_id=scenario.member_ids[0])


def get_code(token, **later):
    """Request an emailed code for the link, and return it."""
    db.run(codes.send_code, anonymous_actor(**later), token=token)
    return read_secret("signoffs/code")["code"]


def start_code_session(token, **later):
    """Open a code session."""
    return codes.open_code_session(anonymous_actor(**later), token=token, code=get_code(token, **later))


def client_with(app, session_grant):
    """Return a test client that is signed in to this session."""
    client = app.test_client()
    with client.session_transaction() as cookie:
        cookie["_user_id"] = session_grant.token
    return client


def create_account(email=EMAIL, name="Kana Mori"):
    return db.run(
        create_person,
        anonymous_actor(),
        email=email,
        name=name,
        language="en",
        password=PASSWORD,
    )


def answer(scenario, member=0, round_id=None, **changes):
    """Return an approval for `submit_signoff`."""
    values = {
        "round_id": round_id or scenario.round.id,
        "decision": "approve",
        "displayed_digests": scenario.shown(scenario.member_ids[member]),
        "key": "a-form-key",
        "consents": CONSENTS,
    }
    return make_submitted(**values | changes)


_STARTED = datetime.now(UTC)


@pytest.fixture
def draft(app, make_scenario):
    restore_step_up(app)
    return make_scenario(at=_STARTED)


@pytest.fixture
def vote(draft):
    return open_vote(draft)
