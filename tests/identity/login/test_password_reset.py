"""Password reset by email: the normal flow, and the attacks that it must resist."""

import logging
import re
import threading
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import Factor, FactorKind, system_actor
from portal.core.errors import Conflict, NotFound
from portal.core.permissions import Role
from portal.identity.accounts import disable_account, enable_account
from portal.identity.login import password_reset
from portal.identity.models import Challenge, Person
from portal.identity.people.activity import account_events
from portal.identity.sessions import load_session, open_session
from portal.jobs.models import Job
from portal.members.invitations.service import create_first_administrator
from portal.members.seats.service import add_seat
from portal.notifications.models import Message
from tests.identity.accounts import NEW_PASSWORD, list_identity_mails, request_reset_link, run_reset_jobs
from tests.support import html_checks
from tests.support.actors import make_actor, system_now
from tests.support.app import create_test_app
from tests.support.client import read_token
from tests.support.factories import PASSWORD, make_account
from tests.support.rows import update_row
from tests.support.sessions import AccountBrowser, ensure_authenticator
from tests.support.worker import run_worker

EMAIL = "aya@mizuki.example"
hostile = pytest.mark.hostile("reset")


@pytest.fixture
def user(database):
    return make_account()


@pytest.fixture
def browser(app, user):
    return AccountBrowser(app)


def count_rows(model) -> int:
    return db.read(lambda s, _a: s.scalar(sa.select(sa.func.count()).select_from(model)), system_now())


def can_sign_in(app, password, email=EMAIL) -> bool:
    browser = AccountBrowser(app)
    response = browser.client.post(
        "/sign-in", data={"csrf_token": browser.token("/sign-in"), "email": email, "password": password}
    )
    return response.status_code in {200, 303}  # 200: the second-factor prompt follows


def token_of(link: str) -> str:
    return link.removeprefix("/reset/")


# --- normal flow -----------------------------------------------------------------------------------


@pytest.mark.variation
@pytest.mark.asvs("6.4.1", "6.4.3")
def test_emailed_reset_link_sets_new_password(app, browser):
    assert 'href="/reset"' in browser.get("/sign-in")
    browser.get("/reset")
    assert browser.post("/reset", email=" AYA@mizuki.example") == "/reset/sent"
    browser.get("/reset/sent")
    run_reset_jobs()
    (mail,) = list_identity_mails()
    assert (mail.to, mail.template) == (EMAIL, "reset")
    assert f"http://localhost:8000{mail.link}" in mail.text
    page = browser.get(mail.link)
    assert EMAIL in page
    assert "API tokens" in page
    assert browser.post(mail.link, new=NEW_PASSWORD) == "/sign-in?method=password"
    assert not can_sign_in(app, PASSWORD)
    assert can_sign_in(app, NEW_PASSWORD)
    assert [email.template for email in list_identity_mails()] == ["reset", "password_changed"]
    assert "using an emailed link" in list_identity_mails()[-1].text
    assert "API tokens" in list_identity_mails()[-1].text


@pytest.mark.variation
def test_worker_sends_reset_email_and_wipes_stored_link(app, browser):
    browser.post("/reset", email=EMAIL)
    run_worker(app)
    rows = db.read(lambda s, _a: s.execute(sa.select(Message.state, Message.secret)).all(), system_now())
    assert [(row.state.value, row.secret) for row in rows] == [("sent", None)]


@pytest.mark.variation
def test_reset_email_is_in_japanese_for_japanese_user(app, browser, user):
    update_row(Person, user.id, language="ja")
    browser.post("/reset", email=EMAIL)
    run_reset_jobs()
    (mail,) = list_identity_mails()
    assert mail.subject == "パスワードの再設定"
    assert "水城 彩 様" in mail.text


@pytest.mark.asvs("7.4.3")
def test_password_reset_ends_all_sessions_and_does_not_sign_in(app, browser, user):
    """This signs out an attacker who has the old password or a copied cookie."""
    signed_in = AccountBrowser(app)
    signed_in.sign_in(EMAIL, PASSWORD)
    browser.post(request_reset_link(browser), new=NEW_PASSWORD)
    assert "/sign-in" in signed_in.where("/account")
    assert "/sign-in" in browser.where("/account")


@pytest.mark.variation
def test_reset_request_and_completion_are_recorded_as_account_events(app, browser, user):
    browser.post(request_reset_link(browser), new=NEW_PASSWORD)
    kinds = [event.kind.value for event in db.read(account_events, make_actor(person_id=user.id))]
    assert kinds == ["password_reset", "reset_asked"]


@pytest.mark.variation
def test_reset_email_goes_only_to_current_email_address(app, browser, user):
    update_row(Person, user.id, email="new@mizuki.example", email_key="new@mizuki.example")
    browser.post("/reset", email=EMAIL)
    browser.post("/reset", email="NEW@mizuki.example")
    run_reset_jobs()
    assert [mail.to for mail in list_identity_mails()] == ["new@mizuki.example"]


@pytest.mark.variation
def test_user_without_password_gets_notice_instead_of_reset_link(app, browser):
    """A reset must not give the users of a company's single sign-on a second way to sign in."""
    make_account("oidc@mizuki.example", password=None)
    browser.post("/reset", email="oidc@mizuki.example")
    run_reset_jobs()
    (mail,) = list_identity_mails()
    assert (mail.template, mail.link) == ("no_password", "")
    assert count_rows(Challenge) == 2  # One for the request and one for the email.


# --- attacks --------------------------------------------------------------------------------------


@hostile
@pytest.mark.asvs("6.5.1")
def test_reset_link_works_only_once(app, browser):
    link = request_reset_link(browser)
    browser.post(link, new=NEW_PASSWORD)
    browser.get(link, 404)
    assert (
        browser.client.post(
            link, data={"csrf_token": browser.token("/reset"), "new": PASSWORD + "!"}
        ).status_code
        == 404
    )
    assert can_sign_in(app, NEW_PASSWORD)


@pytest.mark.both_databases
@hostile
def test_only_one_concurrent_use_of_reset_link_succeeds(app, browser, monkeypatch):
    """Every thread validates the link before any of them uses it."""
    token = token_of(request_reset_link(browser))
    barrier, succeeded = threading.Barrier(4), []

    def work(number):
        barrier.wait()
        try:
            password_reset.reset_password(
                make_actor(person_id=None), token=token, new=f"{number} crows above the harbour"
            )
            succeeded.append(number)
        except NotFound, Conflict:
            pass

    hash_barrier = threading.Barrier(4)
    hash_password = password_reset.passwords.hash_password
    monkeypatch.setattr(
        password_reset.passwords,
        "hash_password",
        lambda text: (hash_barrier.wait(30), hash_password(text))[1],
    )
    threads = [threading.Thread(target=work, args=(number,)) for number in range(4)]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert len(succeeded) == 1
    assert can_sign_in(app, f"{succeeded[0]} crows above the harbour")


@hostile
@pytest.mark.asvs("6.4.1")
def test_reset_link_expires_after_thirty_minutes(user, app, browser):
    token = token_of(request_reset_link(browser))
    created_at = db.read(
        lambda s, _a: s.scalar(sa.select(Challenge.created_at).where(Challenge.kind == "reset")),
        system_now(),
    )
    end = created_at + timedelta(minutes=30)
    assert db.read(password_reset.read_reset_link, system_actor(end - timedelta(seconds=1)), token=token)
    for late in (end, end + timedelta(seconds=1)):
        with pytest.raises(NotFound):
            db.read(password_reset.read_reset_link, system_actor(late), token=token)
        with pytest.raises(NotFound):
            password_reset.reset_password(make_actor(at=late), token=token, new=NEW_PASSWORD)


@hostile
def test_only_newest_reset_link_works(app, browser):
    older = request_reset_link(browser)
    newer = request_reset_link(browser)
    assert older != newer
    browser.get(older, 404)
    browser.post(newer, new=NEW_PASSWORD)


@hostile
def test_password_change_invalidates_reset_link(app, browser):
    link = request_reset_link(browser)
    signed_in = AccountBrowser(app)
    signed_in.sign_in(EMAIL, PASSWORD)
    signed_in.post("/account/password", page="/account", old=PASSWORD, new=NEW_PASSWORD)
    browser.get(link, 404)


@pytest.mark.variation
@hostile
def test_reset_link_changes_only_its_owners_password(app, browser, user):
    """Neither the signed-in user nor an email address in the form selects the account."""
    make_account("ken@yamazaki.example", "Ken")
    signed_in = AccountBrowser(app)
    signed_in.sign_in("ken@yamazaki.example", PASSWORD)
    link = request_reset_link(AccountBrowser(app), "ken@yamazaki.example")
    aya = AccountBrowser(app)
    aya.sign_in(EMAIL, PASSWORD)
    aya.post(link, new=NEW_PASSWORD, email=EMAIL, person_id=user.id)
    assert can_sign_in(app, PASSWORD)
    assert can_sign_in(app, NEW_PASSWORD, "ken@yamazaki.example")
    aya.get("/account")


@pytest.mark.integration
@hostile
@pytest.mark.parametrize(
    "altered",
    ["", "x", "{t}x", "x{t}", "{T}", "{t}%20", "%20{t}", "{t}/", "{t}%00", "../reset/{t}", "{t}?", "%2e%2e", "{t}" * 40, "a" * 20_000, "%EF%BB%BF{t}", "{h}"],
)  # fmt: skip
def test_altered_reset_token_is_rejected(app, browser, altered):
    token = token_of(request_reset_link(browser))
    stored = db.read(
        lambda s, _a: s.scalar(sa.select(Challenge.token_hash).where(Challenge.kind == "reset")),
        system_now(),
    )
    path = "/reset/" + altered.replace("{t}", token).replace("{T}", token.swapcase()).replace("{h}", stored)
    if altered == "{t}?":
        assert EMAIL in browser.get(path)  # An empty query leaves the link valid.
        return
    response = browser.client.get(path)
    assert response.status_code in {400, 404, 308, 414}, response.status_code
    assert EMAIL not in response.text


@pytest.mark.variation
@hostile
@pytest.mark.parametrize("method", ["get", "head", "options"])
def test_mail_scanner_request_does_not_consume_reset_link(app, browser, method):
    link = request_reset_link(browser)
    before = db.read(lambda s, _a: s.execute(sa.select(Challenge.__table__)).all(), system_now())
    for _ in range(5):
        assert getattr(browser.client, method)(link, headers={"Purpose": "prefetch"}).status_code == 200
    assert db.read(lambda s, _a: s.execute(sa.select(Challenge.__table__)).all(), system_now()) == before
    browser.post(link, new=NEW_PASSWORD)


@pytest.mark.integration
@hostile
@pytest.mark.parametrize(
    "headers",
    [
        {"Host": "evil.example"},
        {"X-Forwarded-Host": "evil.example"},
        {"Forwarded": "host=evil.example"},
        {"X-Original-Host": "evil.example"},
        {"X-Host": "evil.example"},
        {"Referer": "https://evil.example/"},
        {"Origin": "https://evil.example"},
    ],
)
def test_forged_host_headers_do_not_affect_reset_email(app, browser, headers):
    token = browser.token("/reset")
    response = browser.client.post("/reset", data={"csrf_token": token, "email": EMAIL}, headers=headers)
    run_reset_jobs()
    assert "evil.example" not in response.headers.get("Location", "")
    assert [mail for mail in list_identity_mails() if "evil" in mail.text] == []
    if "Host" in headers:
        assert (response.status_code, list_identity_mails()) == (400, [])
    else:
        assert "http://localhost:8000/reset/" in list_identity_mails()[-1].text


@hostile
def test_disabling_account_voids_reset_link_and_blocks_new_ones(app, browser, user):
    link = request_reset_link(browser)
    db.run(disable_account, system_now(), person_id=user.id)
    browser.get(link, 404)
    assert browser.post("/reset", email=EMAIL) == "/reset/sent"
    run_reset_jobs()
    assert len(list_identity_mails("reset")) == 1  # Sent before the account was disabled.
    db.run(enable_account, system_now(), person_id=user.id)
    browser.get(link, 404)  # Re-enabling the account does not restore the link.
    assert not can_sign_in(app, NEW_PASSWORD)


@pytest.mark.variation
@hostile
def test_reset_fails_if_account_is_disabled_during_request(app, browser, user, monkeypatch):
    token = token_of(request_reset_link(browser))
    hash_password = password_reset.passwords.hash_password

    def disable_then_hash(text):
        update_row(Person, user.id, disabled_at=datetime.now(UTC))
        return hash_password(text)

    monkeypatch.setattr(password_reset.passwords, "hash_password", disable_then_hash)
    with pytest.raises(NotFound):
        password_reset.reset_password(make_actor(), token=token, new=NEW_PASSWORD)
    update_row(Person, user.id, disabled_at=None)
    monkeypatch.undo()
    assert can_sign_in(app, PASSWORD)


@pytest.mark.integration
@hostile
@pytest.mark.asvs("6.2.4")
@pytest.mark.parametrize(
    "weak", ["", "short", "passwordpassword1", "aaaaaaaaaaaaaaaaaaaa", EMAIL, PASSWORD, "x" * 2_000]
)
def test_weak_or_unchanged_password_is_rejected_and_reset_link_stays_valid(app, browser, weak):
    link = request_reset_link(browser)
    assert 'role="alert"' in browser.post(link, 422, page=link, new=weak)
    browser.post(link, new=NEW_PASSWORD)
    assert can_sign_in(app, NEW_PASSWORD)


@pytest.mark.variation
@hostile
@pytest.mark.parametrize("page", ["ask", "set"])
def test_reset_forms_require_csrf_token(app, browser, page):
    link = request_reset_link(browser)
    path, fields = ("/reset", {"email": EMAIL}) if page == "ask" else (link, {"new": NEW_PASSWORD})
    jobs = count_rows(Job)
    assert browser.client.post(path, data=fields).status_code == 400
    assert browser.client.post(path, data={**fields, "csrf_token": "x"}).status_code == 400
    assert count_rows(Job) == jobs
    assert can_sign_in(app, PASSWORD)


@pytest.mark.variation
@hostile
@pytest.mark.parametrize("target", ["https://evil.example", "//evil.example", "/\\evil.example"])
def test_reset_pages_ignore_external_redirect_target(app, browser, target):
    browser.post(f"/reset?next={target}", page="/reset", email=EMAIL, next=target)
    run_reset_jobs()
    link = list_identity_mails()[-1].link
    page = browser.get(f"{link}?next={target}")
    assert not re.findall(r'(?:href|src|action)="[^"]*evil', page)
    location = browser.post(f"{link}?next={target}", page=link, new=NEW_PASSWORD, next=target)
    assert location == "/sign-in?method=password"


def strip_random_values(text: str) -> str:
    """Remove the CSRF token and random IDs from a page."""
    return re.sub(r'(name="csrf_token"[^>]*value=")[^"]+|[0-9a-f]{32}', r"\1", text)


@pytest.mark.variation
@hostile
@pytest.mark.asvs("6.3.8")
def test_reset_response_is_identical_for_known_and_unknown_accounts(app, user):
    changes = {"off@mizuki.example": {"disabled_at": datetime.now(UTC)}}
    for email in ("off@mizuki.example", "oidc@mizuki.example"):
        account = make_account(email, password=None if email.startswith("oidc") else PASSWORD)
        if email in changes:
            update_row(Person, account.id, **changes[email])
    responses = set()
    for email in (EMAIL, "bob@mizuki.example", "off@mizuki.example", "oidc@mizuki.example"):
        visitor = AccountBrowser(app)
        response = visitor.client.post("/reset", data={"csrf_token": visitor.token("/reset"), "email": email})
        confirmation = visitor.client.get("/reset/sent")
        headers = {k: v for k, v in response.headers if k not in {"X-Request-Id", "Set-Cookie"}}
        responses.add(
            (
                response.status_code,
                strip_random_values(response.text),
                str(headers),
                strip_random_values(confirmation.text),
                len(confirmation.data),
            )
        )
    assert len(responses) == 1


@pytest.mark.variation
@hostile
def test_reset_request_runs_same_sql_for_known_and_unknown_accounts(app, browser):
    """The worker looks up the account later, so the response time reveals nothing."""
    runs = []
    for email in (EMAIL, "bob@mizuki.example"):
        statements: list[str] = []
        listener = lambda _c, _cur, statement, *_a: statements.append(statement)  # noqa: E731, B023
        engine = db.get_database().write
        sa.event.listen(engine, "before_cursor_execute", listener)
        password_reset.request_password_reset(
            make_actor(person_id=None, address=f"192.0.2.{len(runs)}"), email=email
        )
        sa.event.remove(engine, "before_cursor_execute", listener)
        runs.append(statements)
    assert runs[0] == runs[1]
    assert len(runs[0]) > 3
    assert not [sql for sql in runs[0] if "person " in sql.partition("FROM")[2]]


@pytest.mark.variation
@hostile
def test_reset_emails_per_account_are_limited_per_hour(app, browser):
    """The limit applies across subnets, and the response does not reveal that it was reached."""
    for number in range(20):
        visitor = AccountBrowser(app)
        visitor.client.environ_base["REMOTE_ADDR"] = f"203.0.113.{number}"
        assert visitor.post("/reset", email=EMAIL) == "/reset/sent"
    run_reset_jobs()
    assert len(list_identity_mails("reset")) == password_reset.MAX_RESET_EMAILS
    later = datetime.now(UTC) + timedelta(minutes=61)
    password_reset.request_password_reset(make_actor(person_id=None, at=later), email=EMAIL)
    run_reset_jobs(later)
    assert len(list_identity_mails("reset")) == password_reset.MAX_RESET_EMAILS + 1


@pytest.mark.variation
@hostile
def test_repeated_reset_requests_get_429_with_retry_delay(app, browser):
    for _ in range(3):
        browser.post("/reset", email=EMAIL)
    response = browser.client.post("/reset", data={"csrf_token": browser.token("/reset"), "email": EMAIL})
    assert response.status_code == 429
    assert 1 <= int(response.headers["Retry-After"]) <= 2
    assert re.search(r"Try again in [12] seconds?\.", response.text)
    html_checks.page(response.text)


@pytest.mark.variation
@hostile
def test_reset_flood_from_another_ip_does_not_block_account_owner(app, browser):
    attacker = AccountBrowser(app)
    attacker.client.environ_base["REMOTE_ADDR"] = "203.0.113.9"
    token = attacker.token("/reset")
    for _ in range(50):
        attacker.client.post("/reset", data={"csrf_token": token, "email": EMAIL})
    assert browser.post("/reset", email=EMAIL) == "/reset/sent"


@pytest.mark.variation
@hostile
@pytest.mark.parametrize(
    "email",
    [
        "aya@mizuki.example\r\nBcc: eve@evil.example",
        "aya@mizuki.example, eve@evil.example",
        "aya@mizuki.example%0d%0aBcc:eve@evil.example",
        "<aya@mizuki.example> eve@evil.example",
        "aya@mizuki.example;eve@evil.example",
        "“aya”@mizuki.example eve@evil.example",
    ],
)
def test_reset_email_field_cannot_inject_recipients_or_headers(app, browser, email):
    browser.client.post("/reset", data={"csrf_token": browser.token("/reset"), "email": email})
    run_reset_jobs()
    assert {mail.to for mail in list_identity_mails()} <= {EMAIL}
    assert "evil" not in "".join(mail.to + mail.subject + mail.text for mail in list_identity_mails())


@pytest.mark.variation
@hostile
@pytest.mark.parametrize(
    "lookalike",
    ["аya@mizuki.example", "aya@mízuki.example", "aya@mizuki.example.evil.example", "aya+x@mizuki.example"],
)
def test_lookalike_email_address_gets_no_reset_email(app, browser, lookalike):
    browser.client.post("/reset", data={"csrf_token": browser.token("/reset"), "email": lookalike})
    run_reset_jobs()
    assert list_identity_mails() == []


@pytest.mark.variation
@hostile
def test_reset_for_full_width_address_is_sent_only_to_stored_address(app, browser):
    """The typed address normalizes to the account's, and the email goes to the confirmed one."""
    browser.client.post(
        "/reset", data={"csrf_token": browser.token("/reset"), "email": "AYA@ｍizuki.example"}
    )
    run_reset_jobs()
    assert {mail.to for mail in list_identity_mails()} == {EMAIL}


@pytest.mark.variation
@hostile
@pytest.mark.asvs("6.4.3")
def test_password_reset_keeps_second_factors_and_ends_verified_session(app, browser, user):
    ensure_authenticator(user.id)
    before = db.read(
        lambda s, _a: {
            t.name: s.execute(sa.select(t)).all()
            for t in Person.metadata.sorted_tables
            if t.name in {"passkey", "totp", "recovery_code"}
        },
        system_now(),
    )
    grant = db.run(
        open_session,
        make_actor(),
        person_id=user.id,
        factors=[Factor(FactorKind.totp, datetime.now(UTC))],
    )
    browser.post(request_reset_link(browser), new=NEW_PASSWORD)
    after = db.read(
        lambda s, _a: {
            t.name: s.execute(sa.select(t)).all() for t in Person.metadata.sorted_tables if t.name in before
        },
        system_now(),
    )
    assert before["totp"]
    assert before == after
    assert db.read(lambda s, _a: load_session(s, grant.token, datetime.now(UTC)), system_now()) is None
    assert "/sign-in" in browser.where("/account")


@hostile
def test_reset_tokens_are_not_interchangeable_with_other_tokens(app, browser, user):
    invitation_token = db.run(
        create_first_administrator, system_now(), email="boss@alliance.example", name="Boss"
    )
    assert 'href="/reset"' in browser.get(f"/reset/{invitation_token}", 404)
    link = request_reset_link(browser)
    browser.get(f"/invitation/{token_of(link)}", 404)
    request_id = db.read(lambda s, _a: s.scalar(sa.select(Job.payload)), system_now())["asked"]
    browser.get(f"/reset/{request_id}", 404)
    signed_in = AccountBrowser(app)
    signed_in.sign_in(EMAIL, PASSWORD)
    signed_in.get(f"/account/email/{token_of(link)}", 404)
    with signed_in.client.session_transaction() as cookie:
        session_token = cookie["_user_id"]
    browser.get(f"/reset/{session_token}", 404)
    browser.client.set_cookie("rensho", token_of(link))
    assert "/sign-in" in browser.where("/account")


@pytest.mark.variation
@hostile
def test_reset_token_is_not_stored_or_logged_in_plain_text(app, browser, caplog):
    caplog.set_level(logging.DEBUG)
    link = request_reset_link(browser)
    browser.get(link)
    browser.post(link, new=NEW_PASSWORD)
    token = token_of(link)
    with db.get_database().read.connect() as connection:
        for table in Person.metadata.sorted_tables:
            assert token not in repr(connection.execute(sa.select(table)).all()), table.name
    portal_records = [
        record for record in caplog.records if not record.name.startswith(("sqlalchemy", "werkzeug"))
    ]
    assert token not in "".join(record.getMessage() for record in portal_records)


@pytest.mark.variation
@hostile
def test_reset_page_does_not_leak_token_through_referrer(app, browser):
    """The page also has no external resources or links."""
    link = request_reset_link(browser)
    response = browser.client.get(link)
    assert response.headers["Referrer-Policy"] == "strict-origin"
    assert response.headers["Cache-Control"] == "no-store"
    assert not re.findall(r'(?:href|src|action)="(?!/|#)[^"]+"', response.text)
    # The token appears only in the language form's "next" field.
    assert response.text.count(token_of(link)) == response.text.count(f'name="next" value="{link}"')


def test_reset_form_over_https_accepts_origin_only_referrer(user, tmp_path):
    app = create_test_app(tmp_path, base_url="https://portal.alliance.example")
    https = {"base_url": "https://portal.alliance.example"}
    client = app.test_client()
    password_reset.request_password_reset(make_actor(person_id=None), email=EMAIL)
    run_reset_jobs()
    link = list_identity_mails()[-1].link
    token = read_token(client.get(link, **https).text)
    response = client.post(
        link,
        data={"csrf_token": token, "new": NEW_PASSWORD},
        headers={"Referer": "https://portal.alliance.example/"},
        **https,
    )
    assert response.status_code == 303, response.text


@pytest.mark.variation
@hostile
def test_guessing_reset_tokens_is_rate_limited_per_ip(app, browser):
    statuses = [browser.client.get(f"/reset/{number}").status_code for number in range(40)]
    assert statuses[:30] == [404] * 30
    assert 429 in statuses[30:]
    other = AccountBrowser(app)
    other.client.environ_base["REMOTE_ADDR"] = "203.0.113.9"
    other.get(request_reset_link(other))


@pytest.mark.variation
@hostile
def test_staff_pages_do_not_show_reset_link(app, browser, user):
    admin = make_account("boss@alliance.example", "Boss")
    db.run(
        add_seat,
        system_now(),
        person_id=admin.id,
        member_id=None,
        roles=[Role.administrator, Role.case_manager],
    )
    token = token_of(request_reset_link(browser))
    signed_in = AccountBrowser(app)
    signed_in.sign_in("boss@alliance.example", PASSWORD)
    for path in ("/messages", f"/people/{user.id}", "/log", "/account", "/account/events"):
        assert token not in signed_in.get(path)


@pytest.mark.variation
def test_reset_job_records_requesters_ip_address(app, browser, user):
    visitor = AccountBrowser(app)
    visitor.client.environ_base["REMOTE_ADDR"] = "203.0.113.77"
    request_reset_link(visitor)
    (event,) = db.read(account_events, make_actor(person_id=user.id))
    assert (event.address, event.by_other) == ("203.0.113.77", False)
    assert "203.0.113.77" in list_identity_mails()[-1].text
