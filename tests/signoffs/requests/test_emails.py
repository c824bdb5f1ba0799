"""Emails about a round reach a requested signer who has no account."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from portal.notifications.models import Message
from tests.support.actors import anonymous_actor
from tests.support.signoffs.requests import EMAIL, open_vote, send_request

pytestmark = pytest.mark.variation


def render_for_signer(template):
    query = sa.select(Message.context).where(Message.template == template, Message.recipient == EMAIL)
    contexts = db.read(lambda session, _actor: session.scalars(query).all(), anonymous_actor())
    return [render_email(template, "en", context, mailer.get_mailer())[1] for context in contexts]


def test_receipt_email_without_link_refers_signer_to_request_email(scenario):
    open_vote(scenario)
    send_request(scenario)
    scenario.carry(0, 1, 2)
    (receipt,) = render_for_signer("signoffs/receipt")
    assert "use the personal link" in receipt
    assert "/signoffs/" not in receipt


def test_unenrolled_signer_gets_the_receipt_email_at_strict(scenario):
    open_vote(scenario, "strict")
    send_request(scenario)
    scenario.sign(0)
    assert len(render_for_signer("signoffs/receipt")) == 1
