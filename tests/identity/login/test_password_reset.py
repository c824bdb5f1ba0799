"""Setting a forgotten password by mail: what works, and the attacks that do not."""

import logging
import re
import threading
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import Actor, Factor, FactorKind, system_actor
from portal.core.errors import Conflict, NotFound
from portal.core.permissions import Role
from portal.identity import service as identity
from portal.identity.login import password_reset
from portal.identity.models import Challenge, Person
from portal.jobs.models import Job
from portal.members import service as members
from portal.notifications.models import Message
from tests.conftest import make_act
from tests.identity.accounts import (
    NEW_PASSWORD,
    PASSWORD,
    Browser,
    drain_worker,
    list_identity_mails,
    make_account,
    make_system_actor,
    request_reset_link,
    run_reset_jobs,
    small_app,
    update_row,
)
from tests.identity.pages import PageValidator

EMAIL = "aya@mizuki.example"
hostile = pytest.mark.hostile("reset")


@pytest.fixture
def who(database):
    return make_account()


@pytest.fixture
def app(who, tmp_path):
    return small_app(tmp_path)


@pytest.fixture
def browser(app):
    return Browser(app)


def count(model) -> int:
    return db.read(lambda s, _a: s.scalar(sa.select(sa.func.count()).select_from(model)), make_system_actor())


def signs_in(app, password, email=EMAIL) -> bool:
    one = Browser(app)
    answer = one.client.post(
        "/sign-in", data={"csrf_token": one.token("/sign-in"), "email": email, "password": password}
    )
    return answer.status_code in {200, 303}  # 200: the second factor is asked next


def token_of(link: str) -> str:
    return link.removeprefix("/reset/")


# --- what works -----------------------------------------------------------------------------------


@pytest.mark.asvs("6.4.1", "6.4.3")
def test_a_forgotten_password_is_set_anew(app, browser):
    assert 'href="/reset"' in browser.get("/sign-in")
    browser.get("/reset")
    assert browser.post("/reset", email=" AYA@mizuki.example") == "/reset/sent"
    browser.get("/reset/sent")
    run_reset_jobs()
    (mail,) = list_identity_mails()
    assert (mail.to, mail.template) == (EMAIL, "reset")
    assert f"http://localhost:8000{mail.link}" in mail.text
    assert EMAIL in browser.get(mail.link)
    assert browser.post(mail.link, new=NEW_PASSWORD) == "/sign-in"
    assert not signs_in(app, PASSWORD)
    assert signs_in(app, NEW_PASSWORD)
    assert [one.template for one in list_identity_mails()] == ["reset", "password_changed"]
    assert "using an emailed link" in list_identity_mails()[-1].text


def test_it_comes_with_the_worker_and_the_secret_is_wiped(app, browser):
    browser.post("/reset", email=EMAIL)
    drain_worker(app)
    state = db.read(
        lambda s, _a: s.execute(sa.select(Message.state, Message.secret)).all(), make_system_actor()
    )
    assert [(one.state.value, one.secret) for one in state] == [("sent", None)]


def test_a_mail_in_japanese(app, browser, who):
    update_row(Person, who.id, language="ja")
    browser.post("/reset", email=EMAIL)
    run_reset_jobs()
    (mail,) = list_identity_mails()
    assert mail.subject == "パスワードの再設定"
    assert "水城 彩 様" in mail.text


@pytest.mark.asvs("7.4.3")
def test_all_sessions_end_and_nobody_is_signed_in(app, browser, who):
    """An attacker who is in, with the old password or a copied cookie, is out."""
    inside = Browser(app)
    inside.sign_in(EMAIL, PASSWORD)
    browser.post(request_reset_link(browser), new=NEW_PASSWORD)
    assert "/sign-in" in inside.where("/account")
    assert "/sign-in" in browser.where("/account")


def test_who_is_told(app, browser, who):
    browser.post(request_reset_link(browser), new=NEW_PASSWORD)
    kinds = [one.kind.value for one in db.read(identity.account_events, make_act(person_id=who.id))]
    assert kinds == ["password_reset", "reset_asked"]


def test_the_mail_goes_to_the_address_the_account_has_now(app, browser, who):
    update_row(Person, who.id, email="new@mizuki.example", email_key="new@mizuki.example")
    browser.post("/reset", email=EMAIL)
    browser.post("/reset", email="NEW@mizuki.example")
    run_reset_jobs()
    assert [mail.to for mail in list_identity_mails()] == ["new@mizuki.example"]


def test_whoever_has_no_password_is_told_so_and_gets_no_link(app, browser):
    """A company that lets its people in by its own provider does not find a second way in."""
    make_account("oidc@mizuki.example", password=None)
    browser.post("/reset", email="oidc@mizuki.example")
    run_reset_jobs()
    (mail,) = list_identity_mails()
    assert (mail.template, mail.link) == ("no_password", "")
    assert count(Challenge) == 2  # that it was asked, and that a mail went out


# --- what does not --------------------------------------------------------------------------------


@hostile
@pytest.mark.asvs("6.5.1")
def test_a_link_works_once(app, browser):
    link = request_reset_link(browser)
    browser.post(link, new=NEW_PASSWORD)
    browser.get(link, 404)
    assert (
        browser.client.post(
            link, data={"csrf_token": browser.token("/reset"), "new": PASSWORD + "!"}
        ).status_code
        == 404
    )
    assert signs_in(app, NEW_PASSWORD)


@hostile
def test_two_browsers_at_once_one_of_them(app, browser, monkeypatch):
    """Both have read that the link is good before one of them uses it."""
    token = token_of(request_reset_link(browser))
    barrier, told = threading.Barrier(4), []

    def work(number):
        barrier.wait()
        try:
            password_reset.reset_password(
                make_act(person_id=None), token=token, new=f"{number} crows above the harbour"
            )
            told.append(number)
        except (NotFound, Conflict):
            pass

    together = threading.Barrier(4)
    right = password_reset.passwords.hash_password
    monkeypatch.setattr(
        password_reset.passwords, "hash_password", lambda text: (together.wait(30), right(text))[1]
    )
    threads = [threading.Thread(target=work, args=(number,)) for number in range(4)]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert len(told) == 1
    assert signs_in(app, f"{told[0]} crows above the harbour")


@hostile
@pytest.mark.asvs("6.4.1")
def test_a_link_expires_after_thirty_minutes(who, app, browser):
    token = token_of(request_reset_link(browser))
    begun = db.read(
        lambda s, _a: s.scalar(sa.select(Challenge.created_at).where(Challenge.kind == "reset")),
        make_system_actor(),
    )
    end = begun + timedelta(minutes=30)
    assert db.read(identity.read_reset_link, system_actor(end - timedelta(seconds=1)), token=token)
    for late in (end, end + timedelta(seconds=1)):
        with pytest.raises(NotFound):
            db.read(identity.read_reset_link, system_actor(late), token=token)
        with pytest.raises(NotFound):
            identity.reset_password(make_act(at=late), token=token, new=NEW_PASSWORD)


@hostile
def test_only_the_newest_link_works(app, browser):
    older = request_reset_link(browser)
    newer = request_reset_link(browser)
    assert older != newer
    browser.get(older, 404)
    browser.post(newer, new=NEW_PASSWORD)


@hostile
def test_a_changed_password_makes_the_link_worthless(app, browser):
    link = request_reset_link(browser)
    inside = Browser(app)
    inside.sign_in(EMAIL, PASSWORD)
    inside.post("/account/password", page="/account", old=PASSWORD, new=NEW_PASSWORD)
    browser.get(link, 404)


@hostile
def test_ones_own_link_sets_only_ones_own_password(app, browser, who):
    """Signed in as somebody else, or with somebody else's address in the form, it is still the link's."""
    make_account("ken@yamazaki.example", "Ken")
    inside = Browser(app)
    inside.sign_in("ken@yamazaki.example", PASSWORD)
    link = request_reset_link(Browser(app), "ken@yamazaki.example")
    aya = Browser(app)
    aya.sign_in(EMAIL, PASSWORD)
    aya.post(link, new=NEW_PASSWORD, email=EMAIL, person_id=who.id)
    assert signs_in(app, PASSWORD)
    assert signs_in(app, NEW_PASSWORD, "ken@yamazaki.example")
    aya.get("/account")


@hostile
@pytest.mark.parametrize(
    "altered",
    ["", "x", "{t}x", "x{t}", "{T}", "{t}%20", "%20{t}", "{t}/", "{t}%00", "../reset/{t}", "{t}?", "%2e%2e", "{t}" * 40, "a" * 20_000, "%EF%BB%BF{t}", "{h}"],
)  # fmt: skip
def test_an_altered_token_is_none(app, browser, altered):
    token = token_of(request_reset_link(browser))
    stored = db.read(
        lambda s, _a: s.scalar(sa.select(Challenge.token_hash).where(Challenge.kind == "reset")),
        make_system_actor(),
    )
    path = "/reset/" + altered.replace("{t}", token).replace("{T}", token.swapcase()).replace("{h}", stored)
    if altered == "{t}?":
        assert EMAIL in browser.get(path)  # that is the link itself
        return
    answer = browser.client.get(path)
    assert answer.status_code in {400, 404, 308, 414}, answer.status_code
    assert EMAIL not in answer.text


@hostile
@pytest.mark.parametrize("method", ["get", "head", "options"])
def test_a_mail_scanner_uses_nothing_up(app, browser, method):
    link = request_reset_link(browser)
    before = db.read(lambda s, _a: s.execute(sa.select(Challenge.__table__)).all(), make_system_actor())
    for _ in range(5):
        assert getattr(browser.client, method)(link, headers={"Purpose": "prefetch"}).status_code == 200
    assert (
        db.read(lambda s, _a: s.execute(sa.select(Challenge.__table__)).all(), make_system_actor()) == before
    )
    browser.post(link, new=NEW_PASSWORD)


@hostile
@pytest.mark.parametrize(
    "headers",
    [{"Host": "evil.example"}, {"X-Forwarded-Host": "evil.example"}, {"Forwarded": "host=evil.example"},
     {"X-Original-Host": "evil.example"}, {"X-Host": "evil.example"}, {"Referer": "https://evil.example/"}, {"Origin": "https://evil.example"}],
)  # fmt: skip
def test_a_foreign_name_does_not_get_into_the_mail(app, browser, headers):
    token = browser.token("/reset")
    answer = browser.client.post("/reset", data={"csrf_token": token, "email": EMAIL}, headers=headers)
    run_reset_jobs()
    assert "evil.example" not in answer.headers.get("Location", "")
    assert [mail for mail in list_identity_mails() if "evil" in mail.text] == []
    if "Host" in headers:
        assert (answer.status_code, list_identity_mails()) == (400, [])
    else:
        assert "http://localhost:8000/reset/" in list_identity_mails()[-1].text


@hostile
def test_a_disabled_account_gets_nothing(app, browser, who):
    link = request_reset_link(browser)
    db.run(identity.disable_account, make_system_actor(), person_id=who.id)
    browser.get(link, 404)
    assert browser.post("/reset", email=EMAIL) == "/reset/sent"
    run_reset_jobs()
    assert len(list_identity_mails("reset")) == 1  # the one from before
    db.run(identity.enable_account, make_system_actor(), person_id=who.id)
    browser.get(link, 404)  # nor does it come back to life
    assert not signs_in(app, NEW_PASSWORD)


@hostile
def test_disabled_between_reading_and_setting(app, browser, who, monkeypatch):
    token = token_of(request_reset_link(browser))
    right = password_reset.passwords.hash_password

    def meanwhile(text):
        update_row(Person, who.id, disabled_at=datetime.now(UTC))
        return right(text)

    monkeypatch.setattr(password_reset.passwords, "hash_password", meanwhile)
    with pytest.raises(NotFound):
        password_reset.reset_password(make_act(), token=token, new=NEW_PASSWORD)
    update_row(Person, who.id, disabled_at=None)
    monkeypatch.undo()
    assert signs_in(app, PASSWORD)


@hostile
@pytest.mark.asvs("6.2.4")
@pytest.mark.parametrize(
    "weak", ["", "short", "passwordpassword1", "aaaaaaaaaaaaaaaaaaaa", EMAIL, PASSWORD, "x" * 2_000]
)
def test_a_weak_or_the_same_password_is_refused_and_the_link_stays_good(app, browser, weak):
    link = request_reset_link(browser)
    assert 'role="alert"' in browser.post(link, 422, page=link, new=weak)
    browser.post(link, new=NEW_PASSWORD)
    assert signs_in(app, NEW_PASSWORD)


@hostile
@pytest.mark.parametrize("page", ["ask", "set"])
def test_nothing_without_the_forms_token(app, browser, page):
    link = request_reset_link(browser)
    path, fields = ("/reset", {"email": EMAIL}) if page == "ask" else (link, {"new": NEW_PASSWORD})
    jobs = count(Job)
    assert browser.client.post(path, data=fields).status_code == 400
    assert browser.client.post(path, data={**fields, "csrf_token": "x"}).status_code == 400
    assert count(Job) == jobs
    assert signs_in(app, PASSWORD)


@hostile
@pytest.mark.parametrize("target", ["https://evil.example", "//evil.example", "/\\evil.example"])
def test_it_leads_nowhere_else(app, browser, target):
    browser.post(f"/reset?next={target}", page="/reset", email=EMAIL, next=target)
    run_reset_jobs()
    link = list_identity_mails()[-1].link
    page = browser.get(f"{link}?next={target}")
    assert not re.findall(r'(?:href|src|action)="[^"]*evil', page)
    assert browser.post(f"{link}?next={target}", page=link, new=NEW_PASSWORD, next=target) == "/sign-in"


def the_same(text: str) -> str:
    """A page without what is random in each."""
    return re.sub(r'(name="csrf_token"[^>]*value=")[^"]+|[0-9a-f]{32}', r"\1", text)


@hostile
@pytest.mark.asvs("6.3.8")
def test_the_answer_is_the_same_to_the_byte_whatever_the_address(app, who):
    change_to = {"off@mizuki.example": {"disabled_at": datetime.now(UTC)}}
    for email in ("off@mizuki.example", "oidc@mizuki.example"):
        one = make_account(email, password=None if email.startswith("oidc") else PASSWORD)
        if email in change_to:
            update_row(Person, one.id, **change_to[email])
    answers = set()
    for email in (EMAIL, "bob@mizuki.example", "off@mizuki.example", "oidc@mizuki.example"):
        one = Browser(app)
        answer = one.client.post("/reset", data={"csrf_token": one.token("/reset"), "email": email})
        told = one.client.get("/reset/sent")
        headers = {k: v for k, v in answer.headers if k not in {"X-Request-Id", "Set-Cookie"}}
        answers.add(
            (answer.status_code, the_same(answer.text), str(headers), the_same(told.text), len(told.data))
        )
    assert len(answers) == 1


@hostile
def test_the_request_writes_the_same_whatever_the_address(app, browser):
    """What takes no time cannot tell: that there is an account is found out by the worker, later."""
    seen = []
    for email in (EMAIL, "bob@mizuki.example"):
        statements: list[str] = []
        listener = lambda _c, _cur, statement, *_a: statements.append(statement)  # noqa: E731, B023
        engine = db.get_database().write
        sa.event.listen(engine, "before_cursor_execute", listener)
        identity.request_password_reset(make_act(person_id=None, address=f"192.0.2.{len(seen)}"), email=email)
        sa.event.remove(engine, "before_cursor_execute", listener)
        seen.append(statements)
    assert seen[0] == seen[1]
    assert len(seen[0]) > 3
    assert not [one for one in seen[0] if "person " in one.partition("FROM")[2]]


@hostile
def test_nobody_floods_a_mailbox(app, browser):
    """From ever new corners of the network, and without being told where it stops."""
    for number in range(20):
        one = Browser(app)
        one.client.environ_base["REMOTE_ADDR"] = f"203.0.113.{number}"
        assert one.post("/reset", email=EMAIL) == "/reset/sent"
    run_reset_jobs()
    assert len(list_identity_mails("reset")) == password_reset.MAX_RESET_EMAILS
    later = datetime.now(UTC) + timedelta(minutes=61)
    identity.request_password_reset(make_act(person_id=None, at=later), email=EMAIL)
    run_reset_jobs(later)
    assert len(list_identity_mails("reset")) == password_reset.MAX_RESET_EMAILS + 1


@hostile
def test_asking_often_is_slowed_down_and_says_for_how_long(app, browser):
    for _ in range(3):
        browser.post("/reset", email=EMAIL)
    answer = browser.client.post("/reset", data={"csrf_token": browser.token("/reset"), "email": EMAIL})
    assert answer.status_code == 429
    assert 1 <= int(answer.headers["Retry-After"]) <= 2
    assert re.search(r"Try again in [12] seconds?\.", answer.text)
    PageValidator(answer.text)


@hostile
def test_the_owner_asks_at_once_whoever_floods(app, browser):
    attacker = Browser(app)
    attacker.client.environ_base["REMOTE_ADDR"] = "203.0.113.9"
    token = attacker.token("/reset")
    for _ in range(50):
        attacker.client.post("/reset", data={"csrf_token": token, "email": EMAIL})
    assert browser.post("/reset", email=EMAIL) == "/reset/sent"


@hostile
@pytest.mark.parametrize(
    "email",
    ["aya@mizuki.example\r\nBcc: eve@evil.example", "aya@mizuki.example, eve@evil.example", "aya@mizuki.example%0d%0aBcc:eve@evil.example",
     "<aya@mizuki.example> eve@evil.example", "aya@mizuki.example;eve@evil.example", "“aya”@mizuki.example eve@evil.example"],
)  # fmt: skip
def test_nothing_is_smuggled_in_with_the_address(app, browser, email):
    browser.client.post("/reset", data={"csrf_token": browser.token("/reset"), "email": email})
    run_reset_jobs()
    assert {mail.to for mail in list_identity_mails()} <= {EMAIL}
    assert "evil" not in "".join(mail.to + mail.subject + mail.text for mail in list_identity_mails())


@hostile
@pytest.mark.parametrize(
    "lookalike",
    ["аya@mizuki.example", "aya@mízuki.example", "aya@mizuki.example.evil.example", "aya+x@mizuki.example"],
)
def test_a_lookalike_address_is_another(app, browser, lookalike):
    browser.client.post("/reset", data={"csrf_token": browser.token("/reset"), "email": lookalike})
    run_reset_jobs()
    assert list_identity_mails() == []


@hostile
def test_compatible_letters_reach_the_accounts_own_address_only(app, browser):
    """The address typed folds to that of the account; the mail goes to the one that was confirmed."""
    browser.client.post(
        "/reset", data={"csrf_token": browser.token("/reset"), "email": "AYA@ｍizuki.example"}
    )
    run_reset_jobs()
    assert {mail.to for mail in list_identity_mails()} <= {EMAIL}


@hostile
@pytest.mark.asvs("6.4.3")
def test_second_factors_stay_and_are_asked_for(app, browser, who):
    """The reset changes the password and nothing else, and its factors are in no session."""
    before = db.read(
        lambda s, _a: {
            t.name: s.execute(sa.select(t)).all()
            for t in Person.metadata.sorted_tables
            if t.name in {"passkey", "totp", "recovery_code"}
        },
        make_system_actor(),
    )
    inside = db.run(
        identity.open_session,
        make_act(),
        person_id=who.id,
        factors=[Factor(FactorKind.totp, datetime.now(UTC))],
    )
    browser.post(request_reset_link(browser), new=NEW_PASSWORD)
    after = db.read(
        lambda s, _a: {
            t.name: s.execute(sa.select(t)).all() for t in Person.metadata.sorted_tables if t.name in before
        },
        make_system_actor(),
    )
    assert before == after
    assert (
        db.read(lambda s, _a: identity.load_session(s, inside.token, datetime.now(UTC)), make_system_actor())
        is None
    )
    assert "/sign-in" in browser.where("/account")


@hostile
def test_tokens_of_other_kinds_are_none(app, browser, who):
    invited = db.run(
        members.create_first_administrator, make_system_actor(), email="boss@alliance.example", name="Boss"
    )
    browser.get(f"/reset/{invited}", 404)
    link = request_reset_link(browser)
    browser.get(f"/invitation/{token_of(link)}", 404)
    asked = db.read(lambda s, _a: s.scalar(sa.select(Job.payload)), make_system_actor())["asked"]
    browser.get(f"/reset/{asked}", 404)
    inside = Browser(app)
    inside.sign_in(EMAIL, PASSWORD)
    inside.get(f"/account/email/{token_of(link)}", 404)
    with inside.client.session_transaction() as cookie:
        session_token = cookie["_user_id"]
    browser.get(f"/reset/{session_token}", 404)
    browser.client.set_cookie("rensho", token_of(link))
    assert "/sign-in" in browser.where("/account")


@hostile
def test_the_token_is_kept_as_a_hash_and_goes_into_no_log(app, browser, caplog):
    caplog.set_level(logging.DEBUG)
    link = request_reset_link(browser)
    browser.get(link)
    browser.post(link, new=NEW_PASSWORD)
    token = token_of(link)
    with db.get_database().read.connect() as connection:
        for table in Person.metadata.sorted_tables:
            assert token not in repr(connection.execute(sa.select(table)).all()), table.name
    ours = [one for one in caplog.records if not one.name.startswith(("sqlalchemy", "werkzeug"))]
    assert token not in "".join(one.getMessage() for one in ours)


@hostile
def test_the_token_is_in_no_referrer(app, browser):
    """Nor does the page load anything from elsewhere, or lead there."""
    link = request_reset_link(browser)
    answer = browser.client.get(link)
    assert answer.headers["Referrer-Policy"] == "strict-origin"
    assert answer.headers["Cache-Control"] == "no-store"
    assert not re.findall(r'(?:href|src|action)="(?!/|#)[^"]+"', answer.text)
    # Only the form that chooses the language comes back to this page, and says so itself.
    assert answer.text.count(token_of(link)) == answer.text.count(f'name="next" value="{link}"')


def test_over_https_the_form_is_taken_with_the_origin_alone(who, tmp_path):
    app = small_app(tmp_path, base_url="https://portal.alliance.example")
    there = {"base_url": "https://portal.alliance.example"}
    client = app.test_client()
    identity.request_password_reset(make_act(person_id=None), email=EMAIL)
    run_reset_jobs()
    link = list_identity_mails()[-1].link
    token = re.search(r'name="csrf_token"[^>]*value="([^"]+)"', client.get(link, **there).text).group(1)
    answer = client.post(
        link,
        data={"csrf_token": token, "new": NEW_PASSWORD},
        headers={"Referer": "https://portal.alliance.example/"},
        **there,
    )
    assert answer.status_code == 303, answer.text


@hostile
def test_trying_many_tokens_is_slowed_down(app, browser):
    statuses = [browser.client.get(f"/reset/{number}").status_code for number in range(40)]
    assert statuses[:30] == [404] * 30
    assert 429 in statuses[30:]
    other = Browser(app)
    other.client.environ_base["REMOTE_ADDR"] = "203.0.113.9"
    other.get(request_reset_link(other))


@hostile
def test_a_member_of_the_staff_does_not_see_the_link(app, browser, who):
    """Not in the list of messages, not by any page of the account."""
    boss = make_account("boss@alliance.example", "Boss")
    db.run(
        members.add_seat,
        make_system_actor(),
        person_id=boss.id,
        member_id=None,
        roles=[Role.administrator, Role.case_manager],
    )
    token = token_of(request_reset_link(browser))
    inside = Browser(app)
    inside.sign_in("boss@alliance.example", PASSWORD)
    for path in ("/messages", f"/people/{who.id}", "/log", "/account", "/account/events"):
        assert token not in inside.get(path)


def test_an_act_of_the_worker_is_written_down_as_whose_it_was(app, browser, who):
    one = Browser(app)
    one.client.environ_base["REMOTE_ADDR"] = "203.0.113.77"
    request_reset_link(one)
    (event,) = db.read(identity.account_events, make_act(person_id=who.id))
    assert (event.address, event.by_other) == ("203.0.113.77", False)
    assert "203.0.113.77" in list_identity_mails()[-1].text
    assert isinstance(make_system_actor(), Actor)
