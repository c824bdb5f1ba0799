"""What happens to invitations and requests that reached nobody."""

from dataclasses import replace
from datetime import timedelta
from unittest import mock

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.permissions import Role
from portal.members.invitations.reminders import correct_invitation_email
from portal.members.invitations.service import invite_person, revoke_invitation
from portal.notifications import mailer
from portal.notifications.delivery import deliver_due
from portal.notifications.failures.resend import ResendPolicy, reissue_test_inbox
from portal.notifications.failures.warning import get_mail_warning
from portal.notifications.models import Message
from portal.signoffs.requests import service as requests
from portal.wiring.mail import is_email_relevant, reissue_email
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.servers import free_port

pytestmark = pytest.mark.variation

QUEUED = "SELECT recipient FROM message WHERE state = 'queued' ORDER BY recipient"


def invite(office, email):
    values = {"email": email, "name": "Kim Ito", "roles": [Role.auditor], "member_id": None}
    return db.run(invite_person, office.staff, **values)


@pytest.mark.integration
def test_saving_a_server_sends_open_invitations_and_requests_once(app, office):
    office.send()
    invitation, revoked = invite(office, "kim@ha.example"), invite(office, "lee@ha.example")
    client = client_of(app, office.staff)
    submit(client, f"/invitations/{invitation.id}/resend", on="/settings/email")
    deliver_due(office.staff.at + timedelta(minutes=5))
    db.run(revoke_invitation, office.staff, invitation_id=revoked.id)
    html = client.get(f"/invitations/{invitation.id}").text
    assert "only to the test inbox. New invitation" in html
    assert "In test inbox" in html
    before = len(office.column("SELECT id FROM message"))
    server = {"host": "127.0.0.1", "port": free_port(), "sender": "letters@ha.example"}
    for _ in range(2):
        assert submit(client, "/settings/email", **server).status_code == 303
    assert office.column(QUEUED) == ["jane@acme.example", "kim@ha.example", "yamada@aozora.example"]
    assert len(office.column("SELECT id FROM message")) == before + 3
    submit(client, f"/invitations/{invitation.id}/resend", on="/settings/email")
    assert "queued until the email server accepts them" in client.get(f"/invitations/{invitation.id}").text


@pytest.mark.parametrize(("is_rehearsal", "days", "count"), [(False, 0, 3), (False, 15, 0), (True, 0, 0)])
def test_expired_and_rehearsed_emails_stay_in_the_test_inbox(office, is_rehearsal, days, count):
    mailer.configure_mailer(replace(mailer.get_mailer(), is_rehearsal=is_rehearsal))
    office.send()
    invite(office, "kim@ha.example")
    deliver_due(office.staff.at)
    later = replace(office.staff, at=office.staff.at + timedelta(days=days))
    db.run(reissue_test_inbox, later, policy=ResendPolicy(is_email_relevant, reissue_email))
    assert len(office.column(QUEUED)) == count


def test_correcting_an_address_clears_only_its_failure_from_the_warning(office):
    round_, invitation, staff = office.send(), invite(office, "kin@ha.example"), office.staff
    db.run(
        lambda session, _actor: session.execute(sa.update(Message).values(state="failed", secret=None)), staff
    )
    before = db.read(get_mail_warning, staff).failed
    db.run(correct_invitation_email, staff, invitation_id=invitation.id, email="kim@ha.example")
    target = {"round_id": round_.id, "member_id": office.members["Acme, Inc."]}
    db.run(requests.request_signature, staff, **target, name="Jane Smith", email="js@acme.example")
    assert db.read(get_mail_warning, staff).failed == before - 2 > 0


def test_emails_queued_by_an_earlier_version_stay_in_the_test_inbox(office):
    def remove_markers(session, _actor):
        for row in session.scalars(sa.select(Message)):
            row.context = {key: value for key, value in row.context.items() if not key.startswith("_")}

    office.send()
    deliver_due(office.staff.at)
    db.run(remove_markers, office.staff)
    db.run(reissue_test_inbox, office.staff, policy=ResendPolicy(is_email_relevant, reissue_email))
    assert office.column(QUEUED) == []


def test_server_saved_during_a_batch_gets_the_remaining_emails(office):
    def apply_settings(configured):
        is_saved = office.column("SELECT id FROM message WHERE state = 'sent'")
        return replace(configured, backend=server) if is_saved else configured

    server = mock.Mock()
    office.send()
    mailer.configure_mailer(replace(mailer.get_mailer(), apply_stored_settings=apply_settings))
    assert deliver_due(office.staff.at) - 1 == server.send.call_count > 0
    assert len(office.column("SELECT id FROM message WHERE accepted_as IS NULL")) == 1
