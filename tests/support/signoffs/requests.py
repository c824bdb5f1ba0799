"""Helpers for sending requests and using their links and codes."""

from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.models import Participation
from portal.core.actor import Actor
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.requests import codes, dispatch
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.grants import declare_authority
from portal.signoffs.service import get_round_unchecked
from tests.support.actors import anonymous_actor
from tests.support.arguments import make_submitted
from tests.support.client import submit
from tests.support.factories import configure, make_account
from tests.support.queued_mail import read_secret
from tests.support.rows import update
from tests.support.scenario import CONSENTS
from tests.support.sessions import restore_step_up

EMAIL = "counsel@company.example"


def prove_address(client, path):
    """Request and enter the code on the page of an invitation."""
    submit(client, path, answer="send_code")
    submit(client, path, answer="code", email_code=read_secret("signoffs/code")["code"])


def open_vote(scenario, assurance="standard"):
    """Open a round in which the test sends the requests itself."""
    configure(assurance=assurance)
    scenario.staff = scenario.at(scenario.staff, datetime.now(UTC))
    scenario.open(deadline=datetime.now(UTC) + timedelta(days=3), requests=False)
    return scenario


def latest_token():
    return read_secret("signoffs/request")["path"].removeprefix("/sign/")


def send_request(
    scenario, email=EMAIL, member=0, *, name="Kana Mori", actor=None, use_case=requests.request_signature
):
    """Send a request and return its token."""
    target = {"round_id": scenario.round.id, "member_id": scenario.member_ids[member]}
    db.run(use_case, actor or scenario.staff, **target, name=name, email=email)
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


def create_account(email=EMAIL, name="Kana Mori"):
    return make_account(email, name)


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


def sign(vote, actor, **changes):
    db.run(declare_authority, actor, round_id=vote.round.id, title="General Counsel")
    return db.run(submit_signoff, actor, submitted=answer(vote, **changes))


def request_signature(site, round_id, member, email=EMAIL, **details):
    target = {"round_id": round_id, "member_id": site.scenario.member_ids[member]}
    return db.run(
        requests.request_signature, site.scenario.staff, **target, name="Aoki Ren", email=email, **details
    )


def set_invited(site):
    update(Participation, Participation.member_id == site.scenario.member_ids[0], state="invited")


def dismiss_requests(session: Session, actor: Actor, *, round_id: str, member_id: str) -> None:
    """Call `dispatch.dismiss` for each of the member's requests in the round's case."""
    campaign_id = get_round_unchecked(session, round_id).campaign_id
    for row in dispatch.lock_case(session, actor, campaign_id, [member_id])[member_id]:
        dispatch.dismiss(session, actor, row)
