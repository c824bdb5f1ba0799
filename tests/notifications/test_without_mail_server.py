"""An installation in real use holds its emails until a server is entered, and Review warns of delays."""

from datetime import timedelta

import pytest

from portal import db
from portal.notifications import mailer, outbox
from portal.notifications.delivery import deliver_due
from portal.sending.review import check_review
from portal.signoffs.rounds.terms import RoundTerms
from tests.support.notifications.queue import deliver_all, enter_server
from tests.support.servers import free_port

BASE_URL = "https://letters.ha.example"
pytestmark = pytest.mark.app(base_url=BASE_URL, private_servers=True)


@pytest.mark.both_databases
def test_every_signer_gets_one_request_after_a_server_is_entered(app, office, relay):
    office.send()
    assert deliver_due(office.staff.at) == 0
    assert set(office.column("SELECT state FROM message")) == {"queued"}
    assert not app.extensions["rensho-settings"].outbox_dir.exists()

    later = office.staff.at + timedelta(days=6)
    enter_server(app, free_port())  # Entering a wrong port first loses no email.
    deliver_all(later)
    enter_server(app, relay.port)
    deliver_all(later + timedelta(minutes=1))
    assert sorted(relay.recipients) == ["jane@acme.example", "yamada@aozora.example"]
    assert set(office.column("SELECT state FROM message")) == {"sent"}


def test_expired_requests_invitations_and_codes_are_not_sent(app, office, relay):
    office.send()
    expiry = {"expires_at": (office.staff.at + timedelta(days=1)).isoformat()}
    for template in ("invitation", "signoffs/code"):
        fields = {"key": template, "to": "kim@acme.example", "language": "en", "template": template}
        db.run(outbox.enqueue_message, office.staff, **fields, context=expiry)
    enter_server(app, relay.port)
    deliver_all(office.staff.at + timedelta(days=8))
    assert relay.recipients == []
    assert office.column("SELECT last_error FROM message") == [outbox.EXPIRED] * 4


@pytest.mark.variation
def test_review_warns_when_requests_would_wait(app, office):
    def get_warnings():
        terms = RoundTerms(office.staff.at + timedelta(days=7))
        arguments = {"review": office.review(), "rule": "1", "terms": terms, "mail": mailer.refresh_mailer()}
        return str([str(check) for check in db.read(check_review, office.staff, **arguments)])

    assert "stay queued" in get_warnings()
    enter_server(app, 25, RENSHO_MAIL_DAILY_LIMIT="1")
    assert "daily limit" in get_warnings()
    enter_server(app, 25, RENSHO_MAIL_DAILY_LIMIT="2")
    assert "email server" not in get_warnings()
