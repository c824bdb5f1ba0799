"""The inbox page, which exists only in local development."""

from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.notifications import outbox
from portal.notifications.delivery import deliver_due
from portal.notifications.views import linkify_text
from tests.support.app import create_test_app
from tests.support.sessions import AccountBrowser

NOW = datetime.now(UTC)


@pytest.fixture
def send(database):
    def send(app, **more):
        context = {
            "name": "水城 彩",
            "member_names": None,
            "association_names": {"en": "Fictional Content Alliance"},
            "contact": "",
            "invited_by": "",
            "expires_at": NOW.isoformat(),
        }
        db.run(
            lambda session, actor: outbox.enqueue_message(
                session,
                actor,
                key="k",
                to="aya@mizuki.example",
                language="en",
                template="invitation",
                context={**context, **more},
                secret={"path": "/invitation/abc"},
            ),
            system_actor(NOW),
        )
        deliver_due(NOW)

    return send


def test_inbox_page_shows_sanitized_sent_email(send, tmp_path):
    app = create_test_app(tmp_path)
    browser = AccountBrowser(app)
    browser.get("/inbox")
    send(app, name="<script>alert(1)</script>")
    listing = browser.get("/inbox")
    message_id = listing.split('href="/inbox/')[1].split('"')[0]
    text = browser.get(f"/inbox/{message_id}")
    assert 'href="http://localhost:8000/invitation/abc">View invitation</a>' in text
    assert "style=" not in text
    assert "<script>" not in text
    for invalid_id in ("0" * 32, "..", "%2e%2e%2frensho.db", "x" * 32):
        browser.get(f"/inbox/{invalid_id}", 404)


@pytest.mark.variation
@pytest.mark.parametrize(
    "changes",
    [
        {"mail": "smtp://127.0.0.1:25"},
        {"base_url": "https://portal.alliance.example"},
        {"trusted_proxies": 1},
    ],
)
@pytest.mark.asvs("13.4.5")
def test_inbox_page_is_absent_outside_local_development(database, tmp_path, changes):
    app = create_test_app(tmp_path, **changes)
    client, base_url = app.test_client(), app.extensions["rensho-settings"].base_url
    assert client.get("/sign-in", base_url=base_url).status_code == 200
    for path in ("/inbox", "/inbox/" + "0" * 32):
        assert client.get(path, base_url=base_url).status_code == 404


@pytest.mark.variation
@pytest.mark.parametrize(
    ("caller", "status"),
    [
        ("127.0.0.1", 200),
        ("127.9.9.9", 200),
        ("::1", 200),
        ("::ffff:127.0.0.1", 200),
        ("192.0.2.7", 404),
        ("2001:db8::7", 404),
        ("::ffff:192.0.2.7", 404),
        ("", 404),
        ("unix:", 404),
    ],
)
def test_inbox_page_is_served_only_to_loopback_clients(database, tmp_path, caller, status):
    client = create_test_app(tmp_path).test_client()
    assert client.get("/inbox", environ_base={"REMOTE_ADDR": caller}).status_code == status


@pytest.mark.parametrize(
    ("text", "html"),
    [
        ("see http://a.example/x.", '<a href="http://a.example/x">http://a.example/x</a>.'),
        ("（https://a.example/ｂ）。", "https://a.example/"),
        ("javascript:alert(1)", "javascript:alert(1)"),
        ('http://a.example/"onmouseover="x', '<a href="http://a.example/">'),
        ("a < b & c\nd", "a &lt; b &amp; c<br>\nd"),
    ],
)
@pytest.mark.asvs("1.2.1")
def test_linkify_escapes_html_and_links_only_http_urls(text, html):
    assert html in linkify_text(text)
