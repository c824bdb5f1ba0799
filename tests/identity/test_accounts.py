"""Another address, mail about one's account, and that nobody learns whether an address has one."""

import re
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import NotFound, RateLimitExceeded, StepUpRequiredError
from portal.core.permissions import Role
from portal.identity import accounts
from portal.identity import service as identity
from portal.identity.login import password_reset
from portal.identity.models import Challenge, Person
from portal.members import service as members
from tests.conftest import make_act
from tests.identity.accounts import (
    NEW_PASSWORD,
    PASSWORD,
    Browser,
    list_identity_mails,
    make_account,
    make_stepped_up_actor,
    make_system_actor,
    request_reset_link,
    run_reset_jobs,
    small_app,
)
from tests.members.conftest import make_member
from tests.support.sessions import restore_step_up

EMAIL = "aya@mizuki.example"
OTHER = "aya@yamazaki.example"


@pytest.fixture
def who(database):
    """Somebody of a member: what needs a proof needs a seat too."""
    one, member = make_account(), make_member()
    db.run(members.add_seat, make_system_actor(), person_id=one.id, member_id=member.id, roles=[Role.viewer])
    return one


@pytest.fixture
def app(who, tmp_path):
    made = small_app(tmp_path)
    restore_step_up(made)
    return made


@pytest.fixture
def browser(app):
    one = Browser(app)
    one.sign_in(EMAIL, PASSWORD)
    return one


def asked(browser, email=OTHER) -> str:
    """Ask for another address; the path in the mail to it."""
    browser.post("/account/email", email=email, password=PASSWORD)
    return next((mail.link for mail in reversed(list_identity_mails()) if mail.to == email), "")


# --- another address ------------------------------------------------------------------------------


@pytest.mark.asvs("7.5.1")
def test_an_address_is_changed_by_a_link_to_it_and_the_old_one_is_told(app, browser):
    elsewhere = Browser(app)
    elsewhere.sign_in(EMAIL, PASSWORD)
    browser.get("/account/email")
    browser.post("/account/email", 422, email=OTHER)  # without a proof
    assert list_identity_mails() == []
    link = asked(browser)
    assert {(mail.to, mail.template) for mail in list_identity_mails()} == {
        (OTHER, "email_confirm"),
        (EMAIL, "email_asked"),
    }
    assert OTHER in browser.get(link)
    elsewhere.get("/account")
    assert browser.post(link) == "/account"
    assert OTHER in browser.get("/account")
    assert (list_identity_mails()[-1].to, list_identity_mails()[-1].template) == (EMAIL, "email_changed")
    assert "/sign-in" in elsewhere.where("/account")
    Browser(app).post("/sign-in", 422, email=EMAIL, password=PASSWORD)
    Browser(app).sign_in(OTHER, PASSWORD)
    found = db.read(lambda s, _a: identity.find_person(s, OTHER), make_system_actor())
    assert found.email == OTHER


@pytest.mark.hostile("reset")
def test_the_link_works_once_and_only_the_newest(app, browser):
    older = asked(browser)
    newer = asked(browser)
    browser.get(older, 404)
    browser.post(newer)
    browser.get(newer, 404)


@pytest.mark.hostile("reset")
def test_the_link_is_for_who_asked_and_signed_in(app, browser):
    link = asked(browser)
    assert "/sign-in" in Browser(app).where(link)
    make_account("eve@yamazaki.example", "Eve")
    eve = Browser(app)
    eve.sign_in("eve@yamazaki.example", PASSWORD)
    eve.get(link, 404)
    assert eve.client.post(link, data={"csrf_token": eve.token("/account")}).status_code == 404
    assert db.read(lambda s, _a: identity.find_person(s, EMAIL), make_system_actor()) is not None


@pytest.mark.hostile("reset")
@pytest.mark.parametrize("method", ["get", "head"])
def test_a_scanner_changes_no_address(browser, method):
    link = asked(browser)
    getattr(browser.client, method)(link)
    browser.post(link)


@pytest.mark.hostile("reset")
def test_the_link_expires(browser, who):
    token = asked(browser).rpartition("/")[2]
    begun = db.read(
        lambda s, _a: s.scalar(sa.select(Challenge.created_at).where(Challenge.kind == "email")),
        make_system_actor(),
    )
    for late, fine in ((timedelta(minutes=59), True), (accounts.EMAIL_LINK_LIFETIME, False)):
        act = make_act(person_id=who.id, at=begun + late)
        if fine:
            assert db.read(identity.read_pending_email, act, token=token) == OTHER
        else:
            with pytest.raises(NotFound):
                db.read(identity.read_pending_email, act, token=token)


@pytest.mark.hostile("reset")
def test_nobody_learns_that_another_address_has_an_account(app, browser):
    """The page is the same; the mailbox is told, which is its owner's."""
    make_account("ken@yamazaki.example", "Ken")
    told = []
    for email in ("ken@yamazaki.example", "bob@yamazaki.example"):
        assert browser.post("/account/email", email=email, password=PASSWORD) == "/account"
        page = browser.get("/account").partition("<table")[0]
        told.append(re.sub(r'(name="(?:csrf_token|form_id)"[^>]*value=")[^"]+|<time.*?</time>', r"\1", page))
    assert told[0] == told[1]
    assert [(mail.to, mail.template, bool(mail.link)) for mail in list_identity_mails() if mail.to != EMAIL] == [
        ("ken@yamazaki.example", "email_taken", False), ("bob@yamazaki.example", "email_confirm", True),
    ]  # fmt: skip


@pytest.mark.hostile("reset")
def test_an_address_taken_meanwhile_is_refused(app, browser):
    link = asked(browser)
    make_account(OTHER, "Somebody")
    assert "Another account" in browser.post(link, 422)
    assert db.read(lambda s, _a: identity.find_person(s, EMAIL), make_system_actor()) is not None


@pytest.mark.hostile("reset")
def test_a_reset_link_to_the_old_address_is_worth_nothing_after_the_change(app, browser):
    old = request_reset_link(Browser(app), EMAIL)
    browser.post(asked(browser))
    Browser(app).get(old, 404)
    Browser(app).post("/reset", email=EMAIL)
    run_reset_jobs()
    assert len(list_identity_mails("reset")) == 1


@pytest.mark.parametrize(
    "bad", ["no address", EMAIL, "AYA@mizuki.example", "a@b.example\r\nBcc: eve@evil.example"]
)
def test_bad_addresses_are_refused_and_nothing_is_mailed(browser, bad):
    browser.client.post(
        "/account/email",
        data={"csrf_token": browser.token("/account/email"), "email": bad, "password": PASSWORD},
    )
    assert not [
        mail for mail in list_identity_mails() if mail.to not in {EMAIL, "a@b.exampleBcc: eve@evil.example"}
    ]
    assert [mail for mail in list_identity_mails() if "evil" in mail.to] == []


def test_many_addresses_are_too_many(who):
    for number in range(5):
        db.run(
            identity.request_email_change,
            make_stepped_up_actor(who, Role.viewer),
            email=f"a{number}@yamazaki.example",
        )
    with pytest.raises(RateLimitExceeded):
        db.run(
            identity.request_email_change, make_stepped_up_actor(who, Role.viewer), email="b@yamazaki.example"
        )
    with pytest.raises(StepUpRequiredError):
        db.run(
            identity.request_email_change, make_act(Role.viewer, person_id=who.id, proof=None), email=OTHER
        )


# --- mail about one's account ---------------------------------------------------------------------


def test_a_sign_in_from_a_new_place_is_told(app, who):
    def signs_in(address, agent):
        one = Browser(app)
        one.client.environ_base.update(REMOTE_ADDR=address, HTTP_USER_AGENT=agent)
        one.sign_in(EMAIL, PASSWORD)
        return [mail.text for mail in list_identity_mails("signed_in")]

    firefox = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"
    newer = firefox.replace("140.0", "141.0")
    iphone = "Mozilla/5.0 (iPhone; CPU iPhone OS 19_0 like Mac OS X) AppleWebKit/605.1.15 Version/19.0 Mobile/15E148 Safari/604.1"
    assert signs_in("192.0.2.7", firefox) == []  # the very first
    assert signs_in("192.0.2.7", newer) == []  # the same browser, a version later
    assert len(signs_in("203.0.113.9", firefox)) == 1
    assert len(signs_in("203.0.113.9", firefox)) == 1
    texts = signs_in("192.0.2.7", iphone)
    assert len(texts) == 2
    assert "Safari, iPhone" in texts[1]
    assert "203.0.113.9" in texts[0]


def test_a_changed_password_is_told(browser):
    browser.post("/account/password", page="/account", old=PASSWORD, new=NEW_PASSWORD)
    (mail,) = list_identity_mails("password_changed")
    assert mail.to == EMAIL
    assert "using an emailed link" not in mail.text


def test_seats_that_others_give_change_and_end_are_told(who):
    member = make_member("b", "Kaze Ltd.", "", "")
    boss = make_account("boss@alliance.example", "Boss")
    act = make_stepped_up_actor(boss, Role.administrator, Role.case_manager)
    seat = db.run(members.add_seat, act, person_id=who.id, member_id=member.id, roles=[Role.viewer])
    db.run(members.grant_roles, act, seat_id=seat.id, roles=[Role.viewer], title={"en": "Clerk"})
    db.run(members.grant_roles, act, seat_id=seat.id, roles=[Role.contributor])
    db.run(members.end_seat, act, seat_id=seat.id)
    told = list_identity_mails("seat")
    assert [mail.subject for mail in told] == [
        "You have been added as a user",
        "Your roles have changed",
        "Your access has been removed",
    ]
    assert all("Kaze Ltd." in mail.text for mail in told)
    kinds = [one.kind.value for one in db.read(identity.account_events, make_act(person_id=who.id))]
    assert kinds[:3] == ["seat_ended", "seat_changed", "seat_given"]


@pytest.mark.parametrize("language", ["en", "ja"])
def test_every_mail_reads_well_in_both_languages(app, browser, who, language):
    db.run(lambda s, _a: s.execute(sa.update(Person).values(language=language)), make_system_actor())
    browser.post("/account/password", page="/account", old=PASSWORD, new=NEW_PASSWORD)
    make_account("ken@yamazaki.example", "Ken")
    for email in (OTHER, "ken@yamazaki.example"):
        browser.post("/account/email", email=email, password=NEW_PASSWORD)
    browser.post(_newest_link(browser))
    request_reset_link(Browser(app), OTHER)
    for mail in list_identity_mails():
        assert mail.subject
        assert "\n\n\n" not in mail.text, mail
        assert (language == "ja") == any(ord(char) > 0x3000 for char in mail.text.replace("水城 彩", "")), (
            mail
        )


def _newest_link(browser) -> str:
    browser.post("/account/email", email=OTHER, password=NEW_PASSWORD)
    return next(mail.link for mail in reversed(list_identity_mails()) if mail.link)


# --- nobody learns whether an address has an account ----------------------------------------------


@pytest.mark.hostile("invitation")
def test_a_manager_does_not_learn_whom_the_portal_knows(who, tmp_path):
    """Inviting an address that has an account at another company looks like inviting any other."""
    small_app(tmp_path)  # the mailer
    member = make_member("b", "Kaze Ltd.", "", "")
    boss = make_account("boss@kaze.example", "Boss")
    act = make_act(Role.manager, person_id=boss.id, member_id=member.id)
    seen = []
    for email in (EMAIL, "bob@mizuki.example"):
        sent = db.run(
            members.invite_person, act, email=email, name="X", roles=[Role.viewer], member_id=member.id
        )
        (listed,) = [
            one for one in db.read(members.list_invitations, act, member_id=member.id) if one.email == email
        ]
        for one in (sent, listed):
            seen.append({**one.__dict__, "id": "", "email": "", "sent_at": "", "expires_at": ""})
    assert seen[0] == seen[2]
    assert seen[1] == seen[3]
    assert not any(one["has_account"] for one in seen)


def test_the_holder_of_the_link_is_told_to_sign_in(who, tmp_path):
    app = small_app(tmp_path)
    token = db.run(members.create_first_administrator, make_system_actor(), email=EMAIL, name="Aya")
    assert db.read(members.read_invitation, make_system_actor(), token=token).has_account
    assert "Sign in to accept" in Browser(app).get(f"/invitation/{token}")


def test_links_of_a_disabled_person_are_worth_nothing(app, browser, who):
    link = asked(browser)
    db.run(identity.disable_account, make_system_actor(), person_id=who.id)
    db.run(identity.enable_account, make_system_actor(), person_id=who.id)
    again = Browser(app)
    again.sign_in(EMAIL, PASSWORD)
    again.get(link, 404)


def test_a_job_done_twice_mails_once(app, who):
    identity.request_password_reset(make_act(person_id=None), email=EMAIL)
    payload = db.read(
        lambda s, _a: s.execute(sa.text("SELECT payload FROM job WHERE kind = 'identity.reset'")).scalar(),
        make_system_actor(),
    )
    import json

    for _ in range(2):
        identity.send_reset_link(
            system_actor(datetime.now(UTC)), json.loads(payload) if isinstance(payload, str) else payload
        )
    assert len(list_identity_mails("reset")) == 1
    assert password_reset.MAX_RESET_EMAILS == 3
