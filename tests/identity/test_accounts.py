"""Email address changes, account notifications, and protection against account enumeration."""

import re
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import NotFound, RateLimitExceeded, StepUpRequiredError
from portal.core.permissions import Role
from portal.identity import accounts
from portal.identity.login import password_reset
from portal.identity.models import Challenge, Person
from portal.identity.people.activity import account_events
from portal.identity.people.service import find_person
from portal.members.invitations.answers import read_invitation
from portal.members.invitations.service import create_first_administrator, invite_person, list_invitations
from portal.members.seats.service import add_seat, end_seat, grant_roles
from tests.identity.accounts import (
    NEW_PASSWORD,
    list_identity_mails,
    make_stepped_up_actor,
    request_reset_link,
    run_reset_jobs,
)
from tests.support.actors import make_actor, system_now
from tests.support.app import create_test_app
from tests.support.factories import PASSWORD, make_account, make_member
from tests.support.sessions import AccountBrowser

pytestmark = pytest.mark.app(step_up=True)

EMAIL = "aya@mizuki.example"
OTHER = "aya@yamazaki.example"


@pytest.fixture
def user(database):
    """A user with a seat at a member, because actions that need a step-up also need a seat."""
    account, member = make_account(), make_member()
    db.run(add_seat, system_now(), person_id=account.id, member_id=member.id, roles=[Role.viewer])
    return account


@pytest.fixture
def browser(user, app):
    signed_in = AccountBrowser(app)
    signed_in.sign_in(EMAIL, PASSWORD)
    return signed_in


def request_email_change(browser, email=OTHER) -> str:
    """Request an email address change and return the path in the email to the new address."""
    browser.post("/account/email", email=email, password=PASSWORD)
    return next((mail.link for mail in reversed(list_identity_mails()) if mail.to == email), "")


# --- email address change -------------------------------------------------------------------------


@pytest.mark.variation
@pytest.mark.asvs("7.5.1")
def test_email_change_is_confirmed_by_link_and_notifies_old_address(app, browser):
    other_browser = AccountBrowser(app)
    other_browser.sign_in(EMAIL, PASSWORD)
    browser.get("/account/email")
    browser.post("/account/email", 422, email=OTHER)  # without step-up authentication
    assert list_identity_mails() == []
    link = request_email_change(browser)
    assert {(mail.to, mail.template) for mail in list_identity_mails()} == {
        (OTHER, "email_confirm"),
        (EMAIL, "email_asked"),
    }
    assert OTHER in browser.get(link)
    other_browser.get("/account")
    assert browser.post(link) == "/account"
    assert OTHER in browser.get("/account")
    assert (list_identity_mails()[-1].to, list_identity_mails()[-1].template) == (EMAIL, "email_changed")
    assert "/sign-in" in other_browser.where("/account")
    AccountBrowser(app).post("/sign-in", 422, email=EMAIL, password=PASSWORD)
    AccountBrowser(app).sign_in(OTHER, PASSWORD)
    person = db.read(lambda s, _a: find_person(s, OTHER), system_now())
    assert person.email == OTHER


@pytest.mark.hostile("reset")
def test_only_newest_email_change_link_works_and_only_once(app, browser):
    older = request_email_change(browser)
    newer = request_email_change(browser)
    browser.get(older, 404)
    browser.post(newer)
    browser.get(newer, 404)


@pytest.mark.hostile("reset")
def test_email_change_link_works_only_for_signed_in_requester(app, browser):
    link = request_email_change(browser)
    assert "/sign-in" in AccountBrowser(app).where(link)
    make_account("eve@yamazaki.example", "Eve")
    eve = AccountBrowser(app)
    eve.sign_in("eve@yamazaki.example", PASSWORD)
    eve.get(link, 404)
    assert eve.client.post(link, data={"csrf_token": eve.token("/account")}).status_code == 404
    assert db.read(lambda s, _a: find_person(s, EMAIL), system_now()) is not None


@pytest.mark.variation
@pytest.mark.hostile("reset")
@pytest.mark.parametrize("method", ["get", "head"])
def test_mail_scanner_request_does_not_consume_email_change_link(browser, method):
    link = request_email_change(browser)
    getattr(browser.client, method)(link)
    browser.post(link)


@pytest.mark.hostile("reset")
def test_email_change_link_expires(browser, user):
    token = request_email_change(browser).rpartition("/")[2]
    created_at = db.read(
        lambda s, _a: s.scalar(sa.select(Challenge.created_at).where(Challenge.kind == "email")),
        system_now(),
    )
    for age, is_valid in ((timedelta(minutes=59), True), (accounts.EMAIL_LINK_LIFETIME, False)):
        actor = make_actor(person_id=user.id, at=created_at + age)
        if is_valid:
            assert db.read(accounts.read_pending_email, actor, token=token) == OTHER
        else:
            with pytest.raises(NotFound):
                db.read(accounts.read_pending_email, actor, token=token)


@pytest.mark.variation
@pytest.mark.hostile("reset")
def test_email_change_does_not_reveal_that_address_has_account(app, browser):
    """The page is identical. Only the owner of the mailbox is notified."""
    make_account("ken@yamazaki.example", "Ken")
    pages = []
    for email in ("ken@yamazaki.example", "bob@yamazaki.example"):
        assert browser.post("/account/email", email=email, password=PASSWORD) == "/account"
        page = browser.get("/account").partition("<table")[0]
        pages.append(re.sub(r'(name="(?:csrf_token|form_id)"[^>]*value=")[^"]+|<time.*?</time>', r"\1", page))
    assert pages[0] == pages[1]
    assert [
        (mail.to, mail.template, bool(mail.link)) for mail in list_identity_mails() if mail.to != EMAIL
    ] == [
        ("ken@yamazaki.example", "email_taken", False),
        ("bob@yamazaki.example", "email_confirm", True),
    ]


@pytest.mark.hostile("reset")
def test_email_change_is_rejected_if_address_was_taken_meanwhile(app, browser):
    link = request_email_change(browser)
    make_account(OTHER, "Somebody")
    assert "Another account" in browser.post(link, 422)
    assert db.read(lambda s, _a: find_person(s, EMAIL), system_now()) is not None


@pytest.mark.variation
@pytest.mark.hostile("reset")
def test_email_change_invalidates_reset_link_sent_to_old_address(app, browser):
    old = request_reset_link(AccountBrowser(app), EMAIL)
    browser.post(request_email_change(browser))
    AccountBrowser(app).get(old, 404)
    AccountBrowser(app).post("/reset", email=EMAIL)
    run_reset_jobs()
    assert len(list_identity_mails("reset")) == 1


@pytest.mark.integration
@pytest.mark.parametrize(
    "bad", ["no address", EMAIL, "AYA@mizuki.example", "a@b.example\r\nBcc: eve@evil.example"]
)
def test_change_to_invalid_or_current_email_address_sends_no_email(browser, bad):
    browser.client.post(
        "/account/email",
        data={"csrf_token": browser.token("/account/email"), "email": bad, "password": PASSWORD},
    )
    assert list_identity_mails() == []


def test_email_change_is_rate_limited_and_requires_step_up(user):
    for number in range(5):
        db.run(
            accounts.request_email_change,
            make_stepped_up_actor(user, Role.viewer),
            email=f"a{number}@yamazaki.example",
        )
    with pytest.raises(RateLimitExceeded):
        db.run(
            accounts.request_email_change,
            make_stepped_up_actor(user, Role.viewer),
            email="b@yamazaki.example",
        )
    with pytest.raises(StepUpRequiredError):
        db.run(
            accounts.request_email_change, make_actor(Role.viewer, person_id=user.id, proof=None), email=OTHER
        )


# --- account notifications ---------------------------------------------------------------------


@pytest.mark.variation
def test_sign_in_from_new_ip_or_browser_sends_notification(app, user):
    def sign_in_from(address, agent):
        browser = AccountBrowser(app)
        browser.client.environ_base.update(REMOTE_ADDR=address, HTTP_USER_AGENT=agent)
        browser.sign_in(EMAIL, PASSWORD)
        return [mail.text for mail in list_identity_mails("signed_in")]

    firefox = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"
    newer = firefox.replace("140.0", "141.0")
    iphone = "Mozilla/5.0 (iPhone; CPU iPhone OS 19_0 like Mac OS X) AppleWebKit/605.1.15 Version/19.0 Mobile/15E148 Safari/604.1"
    assert sign_in_from("192.0.2.7", firefox) == []  # the first sign-in
    assert sign_in_from("192.0.2.7", newer) == []  # the same browser, a version later
    assert len(sign_in_from("203.0.113.9", firefox)) == 1
    assert len(sign_in_from("203.0.113.9", firefox)) == 1
    texts = sign_in_from("192.0.2.7", iphone)
    assert len(texts) == 2
    assert "Safari, iPhone" in texts[1]
    assert "203.0.113.9" in texts[0]


@pytest.mark.variation
def test_password_change_sends_notification(browser):
    browser.post("/account/password", page="/account", old=PASSWORD, new=NEW_PASSWORD)
    (mail,) = list_identity_mails("password_changed")
    assert mail.to == EMAIL
    assert "using an emailed link" not in mail.text


@pytest.mark.variation
def test_user_is_notified_when_seat_is_added_changed_or_ended(user):
    member = make_member("b", "Kaze Ltd.", "", "")
    boss = make_account("boss@alliance.example", "Boss")
    actor = make_stepped_up_actor(boss, Role.administrator, Role.case_manager)
    seat = db.run(add_seat, actor, person_id=user.id, member_id=member.id, roles=[Role.viewer])
    db.run(grant_roles, actor, seat_id=seat.id, roles=[Role.viewer], title={"en": "Clerk"})
    db.run(grant_roles, actor, seat_id=seat.id, roles=[Role.contributor])
    db.run(end_seat, actor, seat_id=seat.id)
    mails = list_identity_mails("seat")
    assert [mail.subject for mail in mails] == [
        "You have been added as a user",
        "Your roles have changed",
        "Your access has been removed",
    ]
    assert all("Kaze Ltd." in mail.text for mail in mails)
    kinds = [event.kind.value for event in db.read(account_events, make_actor(person_id=user.id))]
    assert kinds[:3] == ["seat_ended", "seat_changed", "seat_given"]


@pytest.mark.integration
@pytest.mark.parametrize("language", ["en", "ja"])
def test_account_emails_render_in_recipients_language(app, browser, user, language):
    db.run(lambda s, _a: s.execute(sa.update(Person).values(language=language)), system_now())
    browser.post("/account/password", page="/account", old=PASSWORD, new=NEW_PASSWORD)
    make_account("ken@yamazaki.example", "Ken")
    for email in (OTHER, "ken@yamazaki.example"):
        browser.post("/account/email", email=email, password=NEW_PASSWORD)
    browser.post(_newest_link(browser))
    request_reset_link(AccountBrowser(app), OTHER)
    for mail in list_identity_mails():
        assert mail.subject
        assert "\n\n\n" not in mail.text, mail
        assert (language == "ja") == any(ord(char) > 0x3000 for char in mail.text.replace("水城 彩", "")), (
            mail
        )


def _newest_link(browser) -> str:
    browser.post("/account/email", email=OTHER, password=NEW_PASSWORD)
    return next(mail.link for mail in reversed(list_identity_mails()) if mail.link)


# --- account enumeration --------------------------------------------------------------------------


@pytest.mark.hostile("invitation")
def test_invitation_does_not_reveal_existing_account_to_manager(user, tmp_path):
    """Inviting an address that has an account at another company looks like inviting any other."""
    create_test_app(tmp_path)  # Configures the mailer.
    member = make_member("b", "Kaze Ltd.", "", "")
    boss = make_account("boss@kaze.example", "Boss")
    actor = make_actor(Role.manager, person_id=boss.id, member_id=member.id)
    views = []
    for email in (EMAIL, "bob@mizuki.example"):
        sent = db.run(invite_person, actor, email=email, name="X", roles=[Role.viewer], member_id=member.id)
        (listed,) = [
            invitation
            for invitation in db.read(list_invitations, actor, member_id=member.id)
            if invitation.email == email
        ]
        for invitation in (sent, listed):
            views.append({**invitation.__dict__, "id": "", "email": "", "sent_at": "", "expires_at": ""})
    assert views[0] == views[2]
    assert views[1] == views[3]
    assert not any(invitation["has_account"] for invitation in views)


@pytest.mark.variation
def test_invitation_page_asks_existing_user_to_sign_in(user, tmp_path):
    app = create_test_app(tmp_path)
    token = db.run(create_first_administrator, system_now(), email=EMAIL, name="Aya")
    assert db.read(read_invitation, system_now(), token=token).has_account
    assert "Sign in to accept" in AccountBrowser(app).get(f"/invitation/{token}")


@pytest.mark.variation
def test_disabling_account_invalidates_email_change_link(app, browser, user):
    link = request_email_change(browser)
    db.run(accounts.disable_account, system_now(), person_id=user.id)
    db.run(accounts.enable_account, system_now(), person_id=user.id)
    new_browser = AccountBrowser(app)
    new_browser.sign_in(EMAIL, PASSWORD)
    new_browser.get(link, 404)


@pytest.mark.variation
def test_repeated_reset_job_sends_one_email(app, user):
    password_reset.request_password_reset(make_actor(person_id=None), email=EMAIL)
    payload = db.read(
        lambda s, _a: s.execute(sa.text("SELECT payload FROM job WHERE kind = 'identity.reset'")).scalar(),
        system_now(),
    )
    import json

    for _ in range(2):
        password_reset.send_reset_link(
            system_actor(datetime.now(UTC)), json.loads(payload) if isinstance(payload, str) else payload
        )
    assert len(list_identity_mails("reset")) == 1
    assert password_reset.MAX_RESET_EMAILS == 3
