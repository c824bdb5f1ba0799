"""A hand-over names the person who handed over, and not the account of their address."""

from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.sending.signers import Signer
from portal.signoffs.models import Signoff
from portal.signoffs.receipts.labels import describe_receipt_authority
from portal.signoffs.requests import service as requests
from tests.support.queued_mail import read_mail
from tests.support.sending.link_visitor import LinkVisitor

MAILBOX, PRESIDENT = "info@advisers.example", "hana@acme.example"


def hand_over(app):
    signer = LinkVisitor(app, MAILBOX).press("Ask someone else to sign").enter_code()
    signer.press("Send request", name="Hana Ueda", email=PRESIDENT)


def test_hand_over_from_an_unnamed_mailbox_names_its_address(app, letter):
    letter.send([Signer("Acme, Inc.", "", MAILBOX)])
    hand_over(app)
    assert f"Requested by: {MAILBOX}" in read_mail(PRESIDENT)[-1]
    president = LinkVisitor(app, PRESIDENT)
    assert f"Requested by {MAILBOX}" in president.sign().text
    document = db.fetch(lambda session: session.scalar(sa.select(Signoff.act)))
    lines = describe_receipt_authority(document, "en")  # The certificate prints these too.
    assert any(str(label) == "Requested by" and value.startswith(MAILBOX) for label, value in lines)


@pytest.mark.variation
def test_hand_over_from_a_shared_address_names_that_companys_signer(app, letter):
    view = letter.send([Signer("Acme, Inc.", "Taro Noda", MAILBOX), Signer("Delta Ltd", "Rin Oda", MAILBOX)])
    delta, acme = (
        {"round_id": view.id, "member_id": letter.members[key]} for key in ("Delta Ltd", "Acme, Inc.")
    )
    db.run(requests.resend_request, letter.staff, **delta)
    LinkVisitor(app, MAILBOX).start_session()  # The account takes Rin Oda's name.
    db.run(requests.remind_request, replace(letter.staff, at=letter.staff.at + timedelta(days=2)), **acme)
    hand_over(app)
    assert any("Requested by: Taro Noda" in email for email in read_mail(PRESIDENT))
