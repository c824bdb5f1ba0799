"""A copied cookie is worth nothing after what ends or renews a session; and what else holds of sessions."""

import threading
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import step_up_binding, system_actor
from portal.core.errors import NotFound, StepUpRequiredError
from portal.core.permissions import Permission, Role
from portal.identity import service as identity
from portal.identity.models import AccountEvent, SignInSession, StepUp
from portal.members import service as members
from portal.privacy import purge
from tests.conftest import make_act
from tests.identity.accounts import (
    NEW_PASSWORD,
    PASSWORD,
    Browser,
    make_account,
    make_staff_account,
    make_stepped_up_actor,
    make_system_actor,
    request_reset_link,
    small_app,
    update_row,
)
from tests.identity.pages import PageValidator
from tests.support.sessions import next_code, restore_step_up

EMAIL = "aya@alliance.example"


class House:
    """The portal with one administrator besides the person whose cookie is copied."""

    def __init__(self, tmp_path):
        self.boss, self.boss_seat = make_staff_account(
            "boss@alliance.example", Role.administrator, Role.case_manager
        )
        self.who, self.seat = make_staff_account(EMAIL, Role.administrator, Role.case_manager, Role.counsel)
        self.app = small_app(tmp_path)
        restore_step_up(self.app)
        self.browser = Browser(self.app)
        self.browser.sign_in(EMAIL, PASSWORD)

    @property
    def act(self):
        return make_stepped_up_actor(self.boss, Role.administrator, Role.case_manager)

    def copy(self) -> Browser:
        """Another browser with a copy of the cookie, which works."""
        other = Browser(self.app)
        other.client.set_cookie("rensho", self.browser.client.get_cookie("rensho").value)
        assert "Account" in other.get("/account") or "account" in other.get("/account")
        other.client.set_cookie("rensho", self.browser.client.get_cookie("rensho").value)
        return other

    def ends(self, use_case, **values):
        db.run(use_case, self.act, **values)

    def session_id(self) -> str:
        rows = db.read(identity.list_sessions, make_act(person_id=self.who.id))
        return rows[0].id


@pytest.fixture
def house(database, tmp_path):
    return House(tmp_path)


def _past(house, **values):
    update_row(SignInSession, house.session_id(), **values)


def _signs_in_again(house):
    """The page of signing in leads on who is signed in; what is sent to it is taken all the same."""
    token = house.browser.token("/account")
    fields = {"csrf_token": token, "email": EMAIL, "password": PASSWORD}
    page = house.browser.client.post("/sign-in", data=fields).text
    house.browser.second_step(page, code=next_code(EMAIL))


def _steps_up(house):
    house.browser.post("/account/email", email="aya.new@alliance.example", password=PASSWORD)


def _changes_the_password_elsewhere(house):
    other = Browser(house.app)
    other.sign_in(EMAIL, PASSWORD)
    other.post("/account/password", page="/account", old=PASSWORD, new=NEW_PASSWORD)


def _ends_it_elsewhere(house, path):
    other = Browser(house.app)
    other.sign_in(EMAIL, PASSWORD)
    other.post(path, page="/account", password=PASSWORD)


def _resets(house):
    link = request_reset_link(Browser(house.app), EMAIL)
    Browser(house.app).post(link, new=NEW_PASSWORD)


EVENTS = {
    "signing out": lambda h: h.browser.post("/sign-out", page="/account"),
    "signing in again in the same browser": _signs_in_again,
    "a step-up": _steps_up,
    "choosing a seat": lambda h: h.browser.post("/seats", seat=h.seat.id, next="/account"),
    "a change of the password, here": lambda h: h.browser.post("/account/password", page="/account", old=PASSWORD, new=NEW_PASSWORD),
    "a change of the password, elsewhere": _changes_the_password_elsewhere,
    "a reset of the password": _resets,
    "ending it, here": lambda h: h.browser.post(f"/account/sessions/{h.session_id()}/end", page="/account"),
    "ending it, elsewhere": lambda h: _ends_it_elsewhere(h, f"/account/sessions/{h.session_id()}/end"),
    "ending all others, elsewhere": lambda h: _ends_it_elsewhere(h, "/account/sessions/end"),
    "an administrator who ends them": lambda h: h.ends(members.revoke_person_sessions, person_id=h.who.id),
    "the command line that ends them": lambda h: db.run(members.revoke_person_sessions, make_system_actor(), person_id=h.who.id),
    "the account's being disabled": lambda h: h.ends(members.disable_person, person_id=h.who.id),
    "a role less": lambda h: h.ends(members.grant_roles, seat_id=h.seat.id, roles=[Role.counsel]),
    "a role more": lambda h: h.ends(members.grant_roles, seat_id=h.seat.id, roles=[Role.administrator, Role.case_manager, Role.counsel, Role.auditor]),
    "the end of the seat": lambda h: h.ends(members.end_seat, seat_id=h.seat.id),
    "half an hour without use": lambda h: _past(h, last_seen_at=datetime.now(UTC) - timedelta(minutes=31)),
    "twelve hours": lambda h: _past(h, created_at=datetime.now(UTC) - timedelta(hours=12, seconds=1)),
}  # fmt: skip


@pytest.mark.asvs("7.2.1", "7.2.4", "7.3.1", "7.3.2", "7.4.1", "7.4.2", "7.4.3", "7.4.5")
@pytest.mark.hostile("session")
@pytest.mark.parametrize("event", EVENTS)
def test_a_copied_cookie_fails_after(house, event):
    copied = house.copy()
    EVENTS[event](house)
    assert "/sign-in" in copied.where("/account"), event
    assert "/sign-in" in copied.where("/seats"), event
    answer = copied.client.post(
        "/account/password", data={"csrf_token": "x", "old": PASSWORD, "new": NEW_PASSWORD}
    )
    assert answer.status_code in {400, 401, 409}
    assert "/sign-in" in copied.where("/account"), event  # nor does it come back to life


@pytest.mark.parametrize(
    "event",
    [
        "a step-up",
        "choosing a seat",
        "a change of the password, here",
        "signing in again in the same browser",
    ],
)
def test_the_browser_that_did_it_goes_on(house, event):
    EVENTS[event](house)
    house.browser.get("/account")
    house.browser.get("/")


@pytest.mark.parametrize("roles_stay", [True, False])
def test_a_title_that_is_changed_signs_nobody_out(house, roles_stay):
    roles = [Role.administrator, Role.case_manager, Role.counsel] if roles_stay else [Role.counsel]
    house.ends(members.grant_roles, seat_id=house.seat.id, roles=roles, title={"en": "Head of Legal"})
    assert (house.browser.client.get("/account").status_code == 200) is roles_stay


def test_a_chosen_seat_ends_with_its_roles_and_the_other_seats_sessions_stay(house):
    house.browser.post("/seats", seat=house.seat.id, next="/account")
    house.ends(members.grant_roles, seat_id=house.seat.id, roles=[Role.counsel])
    assert "/sign-in" in house.browser.where("/account")


# --- the cookie -----------------------------------------------------------------------------------


@pytest.mark.asvs("3.3.1", "3.3.2", "3.3.3", "3.3.4", "7.2.2", "7.2.3")
def test_over_https_the_cookie_has_the_host_prefix(database, tmp_path):
    make_account()
    app = small_app(tmp_path, base_url="https://portal.alliance.example")
    browser = Browser(app)
    browser.client.environ_base["wsgi.url_scheme"] = "https"
    browser.client.environ_base["HTTP_HOST"] = "portal.alliance.example"
    referer = {"Referer": "https://portal.alliance.example/sign-in"}
    page = browser.client.get("/sign-in", base_url="https://portal.alliance.example").text
    token = page.split('name="csrf_token"')[1].split('value="')[1].split('"')[0]
    answer = browser.client.post(
        "/sign-in", base_url="https://portal.alliance.example", headers=referer,
        data={"csrf_token": token, "email": "aya@mizuki.example", "password": PASSWORD},
    )  # fmt: skip
    assert answer.status_code == 303, answer.text
    given = answer.headers.getlist("Set-Cookie")
    assert len(given) == 1
    name, _, rest = given[0].partition("=")
    parts = {part.strip() for part in rest.split(";")[1:]}
    assert name == "__Host-rensho"
    assert parts == {"Secure", "HttpOnly", "Path=/", "SameSite=Lax"}


@pytest.mark.hostile("session")
def test_the_name_of_the_laptops_cookie_lets_nobody_into_a_public_portal(database, tmp_path):
    """A neighbouring site of the same machine, or one without HTTPS, could set that name."""
    who = make_account()
    app = small_app(tmp_path, base_url="https://portal.alliance.example")
    inside, there = app.test_client(), {"base_url": "https://portal.alliance.example"}
    with inside.session_transaction(**there) as cookie:
        act = make_act()
        cookie["_user_id"] = db.run(identity.open_session, act, person_id=who.id, factors=()).token
    value = inside.get_cookie("__Host-rensho", domain="portal.alliance.example").value
    assert inside.get("/account", **there).status_code == 200
    outside = app.test_client()
    outside.set_cookie("rensho", value, domain="portal.alliance.example", secure=True)
    assert outside.get("/account", **there).status_code == 303
    laptop = small_app(tmp_path / "laptop").test_client()
    laptop.set_cookie("__Host-rensho", value)
    assert laptop.get("/account").status_code == 303


def test_on_a_laptop_it_has_another_name(house):
    assert house.browser.client.get_cookie("rensho") is not None
    assert house.browser.client.get_cookie("__Host-rensho") is None
    assert house.browser.client.get_cookie("rensho").http_only


@pytest.mark.asvs("7.2.3")
def test_tokens_are_random_and_only_their_hash_is_kept(house):
    tokens = {
        db.run(identity.open_session, make_act(), person_id=house.who.id, factors=()).token for _ in range(50)
    }
    assert len(tokens) == 50
    assert min(map(len, tokens)) >= 43  # 256 bits
    stored = db.read(
        lambda s, _a: repr(s.execute(sa.select(SignInSession.__table__)).all()), make_system_actor()
    )
    assert not [token for token in tokens if token in stored]


# --- two requests at once -------------------------------------------------------------------------


def cookie_of(answer) -> str | None:
    return next((one for one in answer.headers.getlist("Set-Cookie") if one.startswith("rensho=")), None)


def test_a_page_under_way_while_the_token_changes_signs_nobody_out(house):
    """Its answer comes later, and would put the old token back into the cookie."""
    under_way = house.copy()
    with under_way.client.session_transaction() as cookie:
        cookie["_flashes"] = [("done", "a message to be shown")]  # shown, and taken out of the cookie
    _steps_up(house)
    answer = under_way.client.get("/account")
    assert (answer.status_code, cookie_of(answer)) == (303, None)
    sign_in = under_way.client.get("/sign-in")  # where it leads, still with the old cookie
    assert cookie_of(sign_in) is None
    PageValidator(sign_in.text)
    house.browser.get("/account")
    assert house.browser.where("/sign-in?next=/account") == "/account"


def test_a_page_that_began_before_the_token_changed_does_not_put_it_back(house, monkeypatch):
    """The token was good when the page began; another tab changes it before the page is sent."""
    slow = house.copy()
    with slow.client.session_transaction() as cookie:
        cookie["_flashes"] = [("done", "a message to be shown")]
    right = identity.account_events

    def meanwhile(session, act):
        tab = threading.Thread(target=_steps_up, args=(house,))  # a request inside a request is none
        tab.start()
        tab.join(60)
        return right(session, act)

    monkeypatch.setattr("portal.identity.views.security.identity.account_events", meanwhile)
    answer = slow.client.get("/account/events")
    assert (answer.status_code, cookie_of(answer)) == (200, None)
    house.browser.get("/account")


def test_a_part_that_fetches_itself_stays_as_it_is(house):
    board = house.copy()
    _steps_up(house)
    assert board.client.get("/account", headers={"HX-Request": "true"}).status_code == 204


def test_a_form_sent_at_that_moment_is_to_be_sent_again(house):
    other = house.copy()
    token = other.token("/account")
    _steps_up(house)
    answer = other.client.post("/account", data={"csrf_token": token, "name": "X", "language": "en"})
    assert answer.status_code == 409
    assert "Another request from this browser was in progress" in answer.text
    assert db.read(identity.list_sessions, make_act(person_id=house.who.id))[0].person_name != "X"


def test_the_old_token_is_dead_for_good_after_a_minute(house):
    copied = house.copy()
    _steps_up(house)
    update_row(SignInSession, house.session_id(), renewed_at=datetime.now(UTC) - timedelta(seconds=61))
    assert copied.client.get("/account", headers={"HX-Request": "true"}).status_code == 303


def test_renewed_at_once_only_one_goes_on(database):
    who = make_account()
    entered = db.run(identity.open_session, make_act(), person_id=who.id, factors=())
    barrier, tokens = threading.Barrier(4), []

    def work():
        barrier.wait()
        try:
            tokens.append(db.run(identity.rotate_session, make_act(), token=entered.token).token)
        except NotFound:
            tokens.append(None)

    threads = [threading.Thread(target=work) for _ in range(4)]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert len(tokens) == 4
    assert len([token for token in tokens if token]) == 1


# --- idle, listing, ending, forgetting ------------------------------------------------------------


@pytest.mark.asvs("7.3.1")
def test_a_board_left_open_is_no_sign_of_a_person(house):
    half = datetime.now(UTC) - timedelta(minutes=20)
    _past(house, last_seen_at=half)
    house.browser.client.get("/account", headers={"Rensho-Look": "live"})
    assert db.read(identity.list_sessions, make_act(person_id=house.who.id))[0].last_seen_at == half
    house.browser.client.get("/account")
    assert db.read(identity.list_sessions, make_act(person_id=house.who.id))[0].last_seen_at > half


@pytest.mark.asvs("7.5.2")
def test_ending_another_browser_takes_a_proof(house):
    other = Browser(house.app)
    other.sign_in(EMAIL, PASSWORD)
    first, second = db.read(identity.list_sessions, make_act(person_id=house.who.id))
    assert "This page could not" not in other.get("/account")
    for path in (f"/account/sessions/{second.id}/end", "/account/sessions/end"):
        answer = other.client.post(path, data={"csrf_token": other.token("/account")})
        assert answer.status_code == 401
    assert len(db.read(identity.list_sessions, make_act(person_id=house.who.id))) == 2
    with pytest.raises(StepUpRequiredError):
        db.run(
            identity.revoke_session,
            make_act(Role.counsel, person_id=house.who.id, proof=None),
            session_id=second.id,
        )
    other.post("/account/sessions/end", 422, page="/account", password="wrong")
    other.post("/account/sessions/end", page="/account", password=PASSWORD)
    assert [one.id for one in db.read(identity.list_sessions, make_act(person_id=house.who.id))] == [first.id]


def test_the_list_says_which_browser_from_where_and_how(house):
    chrome = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36 Edg/140.0"
    other = Browser(house.app)
    other.client.environ_base["HTTP_USER_AGENT"] = chrome
    other.sign_in(EMAIL, PASSWORD)
    page = other.get("/account")
    assert "Edge, Windows" in page
    assert "127.0.0.1" in page
    assert "Password" in page


def test_ended_sessions_are_forgotten_after_a_month(house):
    _steps_up(house)
    _past(house, revoked_at=datetime.now(UTC))

    def count(model):
        return db.read(
            lambda s, _a: s.scalar(sa.select(sa.func.count()).select_from(model)), make_system_actor()
        )

    assert (count(SignInSession), count(StepUp)) == (1, 1)
    db.run(
        purge.purge_expired_data, system_actor(datetime.now(UTC) + timedelta(days=30) - timedelta(minutes=1))
    )
    assert count(SignInSession) == 1
    later = system_actor(datetime.now(UTC) + timedelta(days=30) + timedelta(minutes=1))
    assert db.read(purge.has_expired_data, later)
    db.run(purge.purge_expired_data, later)
    assert (count(SignInSession), count(StepUp)) == (0, 0)


def test_a_live_session_is_not_swept(house):
    db.run(purge.purge_expired_data, system_actor(datetime.now(UTC) + timedelta(days=29)))
    house.browser.get("/account")


# --- administrators -------------------------------------------------------------------------------


def test_the_page_of_an_account(house):
    boss = Browser(house.app)
    boss.sign_in("boss@alliance.example", PASSWORD)
    path = f"/people/{house.who.id}"
    assert path in boss.get(f"/seats/{house.seat.id}")
    boss.get(path)
    boss.post(path, 422, do="disable")  # without a proof
    boss.post(path, do="sign_out", password=PASSWORD)
    assert "/sign-in" in house.browser.where("/account")
    house.browser.sign_in(EMAIL, PASSWORD)
    boss.post(path, do="disable", password=PASSWORD)
    assert "/sign-in" in house.browser.where("/account")
    house.browser.post("/sign-in", 422, email=EMAIL, password=PASSWORD)
    assert "Disabled" in boss.get(path)
    boss.post(path, do="enable", password=PASSWORD)
    house.browser.sign_in(EMAIL, PASSWORD)
    house.browser.get("/account")
    assert boss.client.get("/people/" + "0" * 32).status_code == 404


@pytest.mark.hostile("session")
def test_only_administrators_deal_with_accounts_and_not_with_their_own(house):
    from portal.core.errors import Forbidden

    for role in set(Role) - {Role.administrator, Role.system}:
        act = make_act(role, person_id=house.boss.id, member_id=None)
        for deed in (members.revoke_person_sessions, members.disable_person, members.enable_person):
            with pytest.raises(Forbidden):
                db.run(deed, act, person_id=house.who.id)
    with pytest.raises(Forbidden):
        db.run(members.disable_person, house.act, person_id=house.boss.id)


def test_the_last_administrator_is_not_disabled(house):
    from portal.core.errors import Conflict

    db.run(members.disable_person, house.act, person_id=house.who.id)
    with pytest.raises(Conflict):
        db.run(members.disable_person, make_system_actor(), person_id=house.boss.id)
    with pytest.raises(Conflict):  # an administrator who is disabled does not count
        db.run(members.end_seat, make_system_actor(), seat_id=house.boss_seat.id)


def test_two_administrators_who_disable_each_other_at_once(house):
    from portal.core.errors import Conflict

    barrier, told = threading.Barrier(2), []

    def work(who, target):
        act = make_stepped_up_actor(who, Role.administrator)
        barrier.wait()
        try:
            db.run(members.disable_person, act, person_id=target.id)
            told.append("done")
        except Conflict:
            told.append("refused")

    pairs = [(house.boss, house.who), (house.who, house.boss)]
    threads = [threading.Thread(target=work, args=pair) for pair in pairs]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert sorted(told) == ["done", "refused"]


def test_seats_of_a_disabled_person_rest(house):
    assert len(db.read(lambda s, _a: members.list_active_seats(s, None), make_system_actor())) == 2
    db.run(members.disable_person, house.act, person_id=house.who.id)
    assert [
        one.person_id
        for one in db.read(lambda s, _a: members.list_active_seats(s, None), make_system_actor())
    ] == [house.boss.id]
    assert len(db.read(members.list_seats, make_system_actor(), member_id=None)) == 2


@pytest.mark.hostile("session")
def test_a_proof_for_one_account_is_none_for_another(house):
    from portal.core.actor import StepUpProof

    act = make_act(Role.administrator, person_id=house.boss.id)
    other = StepUpProof(Permission.person_manage, step_up_binding(house.boss.id), act.at)
    with pytest.raises(StepUpRequiredError):
        db.run(
            members.disable_person,
            make_act(Role.administrator, person_id=house.boss.id, proof=other),
            person_id=house.who.id,
        )


# --- what happened --------------------------------------------------------------------------------


def kinds(browser_or_person) -> list[str]:
    return [
        one.kind.value for one in db.read(identity.account_events, make_act(person_id=browser_or_person.id))
    ]


def test_the_owner_reads_what_happened(house):
    stranger = Browser(house.app)
    stranger.post("/sign-in", 422, email=EMAIL.upper(), password="wrong")
    house.ends(members.grant_roles, seat_id=house.seat.id, roles=[Role.counsel])
    house.browser.sign_in(EMAIL, PASSWORD)
    assert kinds(house.who)[:3] == ["signed_in", "seat_changed", "failed"]
    page = house.browser.get("/account/events")
    assert "Failed sign-in" in page
    assert "Another authorised user" in page


def test_nobody_reads_what_happened_to_another(house):
    assert kinds(house.boss) == ["seat_given"]


def test_events_are_forgotten_and_those_of_no_account_sooner(house):
    stranger = Browser(house.app)
    for email in (EMAIL, "nobody@alliance.example"):
        stranger.post("/sign-in", 422, email=email, password="wrong")

    def count():
        where = AccountEvent.kind == "failed"
        return db.read(lambda s, _a: s.scalar(sa.select(sa.func.count()).where(where)), make_system_actor())

    assert count() == 2
    db.run(purge.purge_expired_data, system_actor(datetime.now(UTC) + timedelta(days=2)))
    assert count() == 1
    db.run(purge.purge_expired_data, system_actor(datetime.now(UTC) + timedelta(days=91)))
    assert kinds(house.who) == []
