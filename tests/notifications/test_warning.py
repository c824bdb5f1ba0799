"""The warning that staff see when email is not being delivered."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Forbidden
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from portal.notifications import delivery, views
from portal.notifications.failures import warning
from portal.notifications.models import Message
from portal.web.hooks import EXTENSION_KEY
from tests.support.actors import make_actor
from tests.support.notifications.queue import Backend, fail, use_backend
from tests.support.rows import execute

pytestmark = pytest.mark.variation


def read_staff_pages(site):
    staff, scenario = site.client(site.scenario.staff), site.scenario
    paths = (
        "/",
        f"/campaigns/{scenario.campaign_id}/status",
        "/messages",
    )
    return [staff.get(path, follow_redirects=True).text for path in paths]


@pytest.mark.integration
def test_paused_queue_warning_and_retry_are_shown_only_to_staff(site, vote, monkeypatch):
    assert not any("Retry now" in page or "could not be sent" in page for page in read_staff_pages(site))
    use_backend(Backend(OSError("the relay is <down>")))
    delivery.deliver_due(datetime.now(UTC))
    for page in read_staff_pages(site):
        assert "Email sending has been paused since" in page
        assert "emails are waiting" in page
        assert "the relay is &lt;down&gt;</code>" in page
        assert "Retry now" in page
        assert "Check email settings" in page
    with site.client(vote.signatories[vote.member_ids[0]]) as client:
        page = client.get(f"/rounds/{vote.round.id}", follow_redirects=True)
        assert (page.status_code, views.get_mail_warning()) == (200, None)
        assert "paused" not in page.text
        settings = replace(views.current_settings(), mail="smtp://127.0.0.1:25")
        monkeypatch.setattr(views, "current_settings", lambda: settings)
        assert "stay queued" in views.describe_sending(msg("Letter sent for signature.")).render("en")

    later = datetime.now(UTC) + timedelta(minutes=10)
    execute(sa.update(Message).where(Message.paused_since.is_not(None)).values(next_at=later))
    assert delivery.deliver_due(datetime.now(UTC)) == 0
    with pytest.raises(Forbidden):
        db.run(warning.retry_queue, make_actor(Role.auditor))
    site.app.config["WTF_CSRF_ENABLED"] = False
    assert site.client(vote.staff).post("/messages/retry").status_code == 303
    assert delivery.deliver_due(datetime.now(UTC)) > 0
    assert not any("paused" in page for page in read_staff_pages(site))


def test_failed_email_warning_shows_resend_button_only_to_permitted_staff(site, vote):
    fail("signoffs/opened")
    for page in read_staff_pages(site):
        assert "3 emails could not be sent." in page
        assert "Resend all failed" in page
    page = site.client(vote.officers[0]).get("/").text
    assert "could not be sent" not in page
    assert "Resend all failed" not in page
    assert "Check email settings" not in page


def test_staff_see_that_there_is_no_mail_server(site, vote, monkeypatch):
    monkeypatch.setattr(views, "lacks_mail_server", lambda: True)
    assert all("will be sent once a server is set up" in page for page in read_staff_pages(site))


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, True),
        ({"base_url": "http://localhost:8000"}, False),
        ({"mail": "smtp://127.0.0.1:25"}, False),
        ({"rehearsal": True}, False),
    ],
)
def test_only_an_installation_in_real_use_needs_a_mail_server(app, monkeypatch, changes, expected):
    settings = replace(app.extensions["rensho-settings"], **{"base_url": "https://portal.example", **changes})
    monkeypatch.setitem(app.extensions, "rensho-settings", settings)
    with app.app_context():
        assert views.lacks_mail_server() is expected
        hooks = replace(app.extensions[EXTENSION_KEY], has_stored_mail_server=lambda: True)
        monkeypatch.setitem(app.extensions, EXTENSION_KEY, hooks)
        assert not views.lacks_mail_server()
