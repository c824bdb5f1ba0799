"""Sessions: what invalidates a copied cookie, cookie attributes, token rotation, expiry and administration."""

import threading
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import step_up_binding, system_actor
from portal.core.errors import NotFound, StepUpRequiredError
from portal.core.permissions import Permission, Role
from portal.identity.challenges import issue_challenge
from portal.identity.models import AccountEvent, Challenge, SignInSession, StepUp
from portal.identity.people import activity
from portal.identity.sessions import list_sessions, open_session, revoke_session, rotate_session
from portal.members.accounts import (
    disable_person,
    enable_person,
    reset_person_factors,
    revoke_person_sessions,
)
from portal.members.seats.service import end_seat, grant_roles, list_active_seats, list_seats
from portal.privacy import purge
from tests.identity.accounts import (
    NEW_PASSWORD,
    make_staff_account,
    make_stepped_up_actor,
    request_reset_link,
)
from tests.support import html_checks
from tests.support.actors import make_actor, system_now
from tests.support.app import create_test_app
from tests.support.db_snapshots import fill_or_restore
from tests.support.factories import PASSWORD, make_account
from tests.support.rows import update_row
from tests.support.scenario import start_of_minute
from tests.support.sessions import AccountBrowser, next_code, restore_step_up

EMAIL = "aya@alliance.example"


class Scenario:
    """A portal with a signed-in user, whose cookie gets copied, and a second administrator."""

    def __init__(self, tmp_path):
        self.app = create_test_app(tmp_path)
        restore_step_up(self.app)
        self.browser = AccountBrowser(self.app)
        admin, user, cookie = fill_or_restore(("sessions", start_of_minute()), self._create_users)
        self.admin, self.admin_seat = admin
        self.user, self.seat = user
        self.browser.client.set_cookie("rensho", cookie)

    def _create_users(self):
        """Return both accounts, and the session cookie of the second."""
        admin = make_staff_account("boss@alliance.example", Role.administrator, Role.case_manager)
        user = make_staff_account(EMAIL, Role.administrator, Role.case_manager, Role.counsel)
        self.browser.sign_in(EMAIL, PASSWORD)
        return admin, user, self.browser.client.get_cookie("rensho").value

    @property
    def actor(self):
        return make_stepped_up_actor(self.admin, Role.administrator, Role.case_manager)

    def copy(self) -> AccountBrowser:
        """Return another browser with a working copy of the session cookie."""
        other = AccountBrowser(self.app)
        other.client.set_cookie("rensho", self.browser.client.get_cookie("rensho").value)
        assert EMAIL in other.get("/account")
        other.client.set_cookie("rensho", self.browser.client.get_cookie("rensho").value)
        return other

    def run_as_admin(self, use_case, **values):
        db.run(use_case, self.actor, **values)

    def session_id(self) -> str:
        rows = db.read(list_sessions, make_actor(person_id=self.user.id))
        return rows[0].id


@pytest.fixture
def account(database, tmp_path):
    return Scenario(tmp_path)


def _update_session(scenario, **values):
    update_row(SignInSession, scenario.session_id(), **values)


def _sign_in_again(scenario):
    """The sign-in page redirects a signed-in user, but it still processes a submitted form."""
    token = scenario.browser.token("/account")
    fields = {"csrf_token": token, "email": EMAIL, "password": PASSWORD}
    page = scenario.browser.client.post("/sign-in", data=fields).text
    scenario.browser.second_step(page, code=next_code(EMAIL))


def _step_up(scenario):
    scenario.browser.post("/account/email", email="aya.new@alliance.example", password=PASSWORD)


def _change_password_elsewhere(scenario):
    other = AccountBrowser(scenario.app)
    other.sign_in(EMAIL, PASSWORD)
    other.post("/account/password", page="/account", old=PASSWORD, new=NEW_PASSWORD)


def _revoke_elsewhere(scenario, path):
    other = AccountBrowser(scenario.app)
    other.sign_in(EMAIL, PASSWORD)
    other.post(path, page="/account", password=PASSWORD)


def _reset_password(scenario):
    link = request_reset_link(AccountBrowser(scenario.app), EMAIL)
    AccountBrowser(scenario.app).post(link, new=NEW_PASSWORD)


EVENTS = {
    "signing out": lambda h: h.browser.post("/sign-out", page="/account"),
    "signing in again in the same browser": _sign_in_again,
    "a step-up": _step_up,
    "choosing a seat": lambda h: h.browser.post("/seats", seat=h.seat.id, next="/account"),
    "a change of the password, here": lambda h: h.browser.post(
        "/account/password", page="/account", old=PASSWORD, new=NEW_PASSWORD
    ),
    "a change of the password, elsewhere": _change_password_elsewhere,
    "a reset of the password": _reset_password,
    "ending it, here": lambda h: h.browser.post(f"/account/sessions/{h.session_id()}/end", page="/account"),
    "ending it, elsewhere": lambda h: _revoke_elsewhere(h, f"/account/sessions/{h.session_id()}/end"),
    "ending all others, elsewhere": lambda h: _revoke_elsewhere(h, "/account/sessions/end"),
    "revocation by an administrator": lambda h: h.run_as_admin(revoke_person_sessions, person_id=h.user.id),
    "revocation from the command line": lambda h: db.run(
        revoke_person_sessions, system_now(), person_id=h.user.id
    ),
    "disabling the account": lambda h: h.run_as_admin(disable_person, person_id=h.user.id),
    "removing a role": lambda h: h.run_as_admin(grant_roles, seat_id=h.seat.id, roles=[Role.counsel]),
    "adding a role": lambda h: h.run_as_admin(
        grant_roles,
        seat_id=h.seat.id,
        roles=[Role.administrator, Role.case_manager, Role.counsel, Role.auditor],
    ),
    "the end of the seat": lambda h: h.run_as_admin(end_seat, seat_id=h.seat.id),
    "half an hour without use": lambda h: _update_session(
        h, last_seen_at=datetime.now(UTC) - timedelta(minutes=31)
    ),
    "twelve hours": lambda h: _update_session(
        h, created_at=datetime.now(UTC) - timedelta(hours=12, seconds=1)
    ),
}


@pytest.mark.integration
@pytest.mark.asvs("7.2.1", "7.2.4", "7.3.1", "7.3.2", "7.4.1", "7.4.2", "7.4.3", "7.4.5")
@pytest.mark.hostile("session")
@pytest.mark.parametrize("event", EVENTS)
def test_copied_cookie_is_invalid_after_session_ends_or_rotates(account, event):
    copied = account.copy()
    EVENTS[event](account)
    assert "/sign-in" in copied.where("/account"), event
    assert "/sign-in" in copied.where("/seats"), event
    response = copied.client.post(
        "/account/password", data={"csrf_token": "x", "old": PASSWORD, "new": NEW_PASSWORD}
    )
    assert response.status_code in {400, 401, 409}
    assert "/sign-in" in copied.where("/account"), event  # The cookie stays invalid.


@pytest.mark.integration
@pytest.mark.parametrize(
    "event",
    [
        "a step-up",
        "choosing a seat",
        "a change of the password, here",
        "signing in again in the same browser",
    ],
)
def test_browser_that_rotated_session_token_stays_signed_in(account, event):
    EVENTS[event](account)
    account.browser.get("/account")
    account.browser.get("/")


@pytest.mark.variation
@pytest.mark.parametrize("roles_stay", [True, False])
def test_editing_seat_ends_session_only_if_roles_change(account, roles_stay):
    roles = [Role.administrator, Role.case_manager, Role.counsel] if roles_stay else [Role.counsel]
    account.run_as_admin(grant_roles, seat_id=account.seat.id, roles=roles, title={"en": "Head of Legal"})
    assert (account.browser.client.get("/account").status_code == 200) is roles_stay


def test_changing_roles_ends_session_that_chose_the_seat(account):
    account.browser.post("/seats", seat=account.seat.id, next="/account")
    account.run_as_admin(grant_roles, seat_id=account.seat.id, roles=[Role.counsel])
    assert "/sign-in" in account.browser.where("/account")


# --- the cookie -----------------------------------------------------------------------------------


@pytest.mark.variation
@pytest.mark.asvs("3.3.1", "3.3.2", "3.3.3", "3.3.4", "7.2.2", "7.2.3")
def test_https_session_cookie_has_host_prefix_and_secure_attributes(database, tmp_path):
    make_account()
    app = create_test_app(tmp_path, base_url="https://portal.alliance.example")
    browser = AccountBrowser(app)
    browser.client.environ_base["wsgi.url_scheme"] = "https"
    browser.client.environ_base["HTTP_HOST"] = "portal.alliance.example"
    referer = {"Referer": "https://portal.alliance.example/sign-in"}
    page = browser.client.get("/sign-in", base_url="https://portal.alliance.example").text
    token = page.split('name="csrf_token"')[1].split('value="')[1].split('"')[0]
    response = browser.client.post(
        "/sign-in",
        base_url="https://portal.alliance.example",
        headers=referer,
        data={"csrf_token": token, "email": "aya@mizuki.example", "password": PASSWORD},
    )
    assert response.status_code == 303, response.text
    cookies = response.headers.getlist("Set-Cookie")
    assert len(cookies) == 1
    name, _, rest = cookies[0].partition("=")
    parts = {part.strip() for part in rest.split(";")[1:]}
    assert name == "__Host-rensho"
    assert parts == {"Secure", "HttpOnly", "Path=/", "SameSite=Lax"}


@pytest.mark.variation
@pytest.mark.hostile("session")
def test_local_and_https_session_cookie_names_are_not_interchangeable(database, tmp_path):
    """Another site on the same host, or one without HTTPS, could set the unprefixed cookie."""
    user = make_account()
    app = create_test_app(tmp_path, base_url="https://portal.alliance.example")
    client, https = app.test_client(), {"base_url": "https://portal.alliance.example"}
    with client.session_transaction(**https) as cookie:
        actor = make_actor()
        cookie["_user_id"] = db.run(open_session, actor, person_id=user.id, factors=()).token
    value = client.get_cookie("__Host-rensho", domain="portal.alliance.example").value
    assert client.get("/account", **https).status_code == 200
    other_client = app.test_client()
    other_client.set_cookie("rensho", value, domain="portal.alliance.example", secure=True)
    assert other_client.get("/account", **https).status_code == 303
    local_client = create_test_app(tmp_path / "laptop").test_client()
    local_client.set_cookie("__Host-rensho", value)
    assert local_client.get("/account").status_code == 303


@pytest.mark.variation
def test_local_development_session_cookie_has_no_host_prefix(account):
    browser = AccountBrowser(account.app)
    browser.sign_in(EMAIL, PASSWORD)
    assert browser.client.get_cookie("rensho") is not None
    assert browser.client.get_cookie("__Host-rensho") is None
    assert browser.client.get_cookie("rensho").http_only


@pytest.mark.variation
@pytest.mark.asvs("7.2.3")
def test_session_tokens_are_unique_long_and_not_stored_in_plain_text(account):
    tokens = {
        db.run(open_session, make_actor(), person_id=account.user.id, factors=()).token for _ in range(50)
    }
    assert len(tokens) == 50
    assert min(map(len, tokens)) >= 43  # 256 bits
    stored = db.read(lambda s, _a: repr(s.execute(sa.select(SignInSession.__table__)).all()), system_now())
    assert not [token for token in tokens if token in stored]


# --- two requests at once -------------------------------------------------------------------------


def get_session_cookie(response) -> str | None:
    return next(
        (header for header in response.headers.getlist("Set-Cookie") if header.startswith("rensho=")), None
    )


def test_request_with_just_rotated_token_does_not_overwrite_cookie(account):
    """The response arrives after the rotation and would otherwise restore the old token."""
    in_flight = account.copy()
    with in_flight.client.session_transaction() as cookie:
        cookie["_flashes"] = [("done", "a message to be shown")]  # Showing it modifies the cookie.
    _step_up(account)
    response = in_flight.client.get("/account")
    assert (response.status_code, get_session_cookie(response)) == (303, None)
    sign_in = in_flight.client.get("/sign-in")  # The redirect target, still with the old cookie.
    assert get_session_cookie(sign_in) is None
    html_checks.page(sign_in.text)
    account.browser.get("/account")
    assert account.browser.where("/sign-in?next=/account") == "/account"


@pytest.mark.both_databases
def test_request_started_before_token_rotation_does_not_restore_old_cookie(account, monkeypatch):
    """The token is valid when the request starts. Another tab rotates it before the response is sent."""
    slow_tab = account.copy()
    with slow_tab.client.session_transaction() as cookie:
        cookie["_flashes"] = [("done", "a message to be shown")]
    account_events = activity.account_events

    def rotate_then_read(session, actor):
        tab = threading.Thread(target=_step_up, args=(account,))  # Requests cannot be nested in one thread.
        tab.start()
        tab.join(60)
        return account_events(session, actor)

    monkeypatch.setattr(activity, "account_events", rotate_then_read)
    response = slow_tab.client.get("/account/events")
    assert (response.status_code, get_session_cookie(response)) == (200, None)
    account.browser.get("/account")


@pytest.mark.variation
def test_htmx_request_with_just_rotated_token_gets_204(account):
    stale_tab = account.copy()
    _step_up(account)
    assert stale_tab.client.get("/account", headers={"HX-Request": "true"}).status_code == 204


@pytest.mark.variation
def test_form_with_just_rotated_token_gets_409_and_is_not_applied(account):
    other = account.copy()
    token = other.token("/account")
    _step_up(account)
    response = other.client.post("/account", data={"csrf_token": token, "name": "X", "language": "en"})
    assert response.status_code == 409
    assert "Another request from this browser was in progress" in response.text
    assert db.read(list_sessions, make_actor(person_id=account.user.id))[0].person_name != "X"


def test_grace_period_for_rotated_token_ends_after_one_minute(account):
    copied = account.copy()
    _step_up(account)
    update_row(SignInSession, account.session_id(), renewed_at=datetime.now(UTC) - timedelta(seconds=61))
    assert copied.client.get("/account", headers={"HX-Request": "true"}).status_code == 303


@pytest.mark.both_databases
def test_only_one_concurrent_session_rotation_succeeds(database):
    user = make_account()
    grant = db.run(open_session, make_actor(), person_id=user.id, factors=())
    barrier, tokens = threading.Barrier(4), []

    def work():
        barrier.wait()
        try:
            tokens.append(db.run(rotate_session, make_actor(), token=grant.token).token)
        except NotFound:
            tokens.append(None)

    threads = [threading.Thread(target=work) for _ in range(4)]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert len(tokens) == 4
    assert len([token for token in tokens if token]) == 1


# --- idling, listing, revoking, purging ------------------------------------------------------------


@pytest.mark.variation
@pytest.mark.asvs("7.3.1")
def test_polling_request_does_not_reset_idle_timer(account):
    last_seen = datetime.now(UTC) - timedelta(minutes=20)
    _update_session(account, last_seen_at=last_seen)
    account.browser.client.get("/account", headers={"Rensho-Look": "live"})
    assert db.read(list_sessions, make_actor(person_id=account.user.id))[0].last_seen_at == last_seen
    account.browser.client.get("/account")
    assert db.read(list_sessions, make_actor(person_id=account.user.id))[0].last_seen_at > last_seen


@pytest.mark.asvs("7.5.2")
def test_revoking_another_session_requires_step_up(account):
    other = AccountBrowser(account.app)
    other.sign_in(EMAIL, PASSWORD)
    first, second = db.read(list_sessions, make_actor(person_id=account.user.id))
    assert other.client.get("/account").status_code == 200
    for path in (f"/account/sessions/{second.id}/end", "/account/sessions/end"):
        response = other.client.post(path, data={"csrf_token": other.token("/account")})
        assert response.status_code == 401
    assert len(db.read(list_sessions, make_actor(person_id=account.user.id))) == 2
    with pytest.raises(StepUpRequiredError):
        db.run(
            revoke_session,
            make_actor(Role.counsel, person_id=account.user.id, proof=None),
            session_id=second.id,
        )
    other.post("/account/sessions/end", 422, page="/account", password="wrong")
    other.post("/account/sessions/end", page="/account", password=PASSWORD)
    assert [session.id for session in db.read(list_sessions, make_actor(person_id=account.user.id))] == [
        first.id
    ]


def test_session_list_shows_browser_ip_address_and_factors(account):
    edge = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36 Edg/140.0"
    other = AccountBrowser(account.app)
    other.client.environ_base["HTTP_USER_AGENT"] = edge
    other.sign_in(EMAIL, PASSWORD)
    page = other.get("/account")
    assert "Edge, Windows" in page
    assert "127.0.0.1" in page
    assert "Password" in page


@pytest.mark.variation
def test_revoked_sessions_are_purged_after_thirty_days(account):
    _step_up(account)
    _update_session(account, revoked_at=datetime.now(UTC))

    def count(model):
        return db.read(lambda s, _a: s.scalar(sa.select(sa.func.count()).select_from(model)), system_now())

    assert (count(SignInSession), count(StepUp)) == (1, 1)
    db.run(
        purge.purge_expired_data, system_actor(datetime.now(UTC) + timedelta(days=30) - timedelta(minutes=1))
    )
    assert count(SignInSession) == 1
    later = system_actor(datetime.now(UTC) + timedelta(days=30) + timedelta(minutes=1))
    assert db.read(purge.has_expired_data, later)
    db.run(purge.purge_expired_data, later)
    assert (count(SignInSession), count(StepUp)) == (0, 0)


def test_challenge_is_purged_a_day_after_it_expires(database):
    db.run(issue_challenge, system_now(), kind="reset", valid_for=timedelta(hours=1))
    for hours, is_due in ((24, False), (26, True)):
        later = system_actor(system_now().at + timedelta(hours=hours))
        assert db.read(purge.has_expired_data, later) == is_due
        db.run(purge.purge_expired_data, later)
        assert db.fetch(lambda session: session.scalar(sa.select(Challenge.id)) is None) == is_due


@pytest.mark.variation
def test_active_session_is_not_purged(account):
    db.run(purge.purge_expired_data, system_actor(datetime.now(UTC) + timedelta(days=29)))
    account.browser.get("/account")


# --- administrators -------------------------------------------------------------------------------


def test_administrator_signs_out_disables_and_enables_account(account):
    admin = AccountBrowser(account.app)
    admin.sign_in("boss@alliance.example", PASSWORD)
    path = f"/people/{account.user.id}"
    assert path in admin.get(f"/seats/{account.seat.id}")
    admin.get(path)
    admin.post(path, 422, do="disable")  # without step-up authentication
    admin.post(path, do="sign_out", password=PASSWORD)
    assert "/sign-in" in account.browser.where("/account")
    account.browser.sign_in(EMAIL, PASSWORD)
    admin.post(path, do="disable", password=PASSWORD)
    assert "/sign-in" in account.browser.where("/account")
    account.browser.post("/sign-in", 422, email=EMAIL, password=PASSWORD)
    assert "Disabled" in admin.get(path)
    admin.post(path, do="enable", password=PASSWORD)
    account.browser.sign_in(EMAIL, PASSWORD)
    account.browser.get("/account")
    assert admin.client.get("/people/" + "0" * 32).status_code == 404


@pytest.mark.variation
@pytest.mark.hostile("session")
def test_user_page_offers_factor_reset_only_if_the_user_has_a_second_factor(account):
    admin = AccountBrowser(account.app)
    admin.sign_in("boss@alliance.example", PASSWORD)
    path = f"/people/{account.user.id}"
    assert "Reset two-step verification" in admin.get(path)
    account.run_as_admin(reset_person_factors, person_id=account.user.id)
    assert "Reset two-step verification" not in admin.get(path)


def test_only_administrators_manage_accounts_and_cannot_disable_their_own(account):
    from portal.core.errors import Forbidden

    for role in set(Role) - {Role.administrator, Role.system}:
        actor = make_actor(role, person_id=account.admin.id, member_id=None)
        for use_case in (revoke_person_sessions, disable_person, enable_person):
            with pytest.raises(Forbidden):
                db.run(use_case, actor, person_id=account.user.id)
    with pytest.raises(Forbidden):
        db.run(disable_person, account.actor, person_id=account.admin.id)


def test_last_enabled_administrator_cannot_be_disabled_or_removed(account):
    from portal.core.errors import Conflict

    db.run(disable_person, account.actor, person_id=account.user.id)
    with pytest.raises(Conflict):
        db.run(disable_person, system_now(), person_id=account.admin.id)
    with pytest.raises(Conflict):  # an administrator who is disabled does not count
        db.run(end_seat, system_now(), seat_id=account.admin_seat.id)


@pytest.mark.both_databases
def test_administrators_disabling_each_other_concurrently_leaves_one(account):
    from portal.core.errors import Conflict

    barrier, outcomes = threading.Barrier(2), []

    def work(user, target):
        actor = make_stepped_up_actor(user, Role.administrator)
        barrier.wait()
        try:
            db.run(disable_person, actor, person_id=target.id)
            outcomes.append("done")
        except Conflict:
            outcomes.append("refused")

    pairs = [(account.admin, account.user), (account.user, account.admin)]
    threads = [threading.Thread(target=work, args=pair) for pair in pairs]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert sorted(outcomes) == ["done", "refused"]


@pytest.mark.variation
def test_seats_of_disabled_user_are_listed_but_inactive(account):
    assert len(db.read(lambda s, _a: list_active_seats(s, None), system_now())) == 2
    db.run(disable_person, account.actor, person_id=account.user.id)
    assert [seat.person_id for seat in db.read(lambda s, _a: list_active_seats(s, None), system_now())] == [
        account.admin.id
    ]
    assert len(db.read(list_seats, system_now(), member_id=None)) == 2


@pytest.mark.hostile("session")
def test_disabling_account_requires_step_up_for_that_account(account):
    from portal.core.actor import StepUpProof

    actor = make_actor(Role.administrator, person_id=account.admin.id)
    wrong_proof = StepUpProof(Permission.person_manage, step_up_binding(account.admin.id), actor.at)
    with pytest.raises(StepUpRequiredError):
        db.run(
            disable_person,
            make_actor(Role.administrator, person_id=account.admin.id, proof=wrong_proof),
            person_id=account.user.id,
        )


# --- account events ------------------------------------------------------------------------------


def list_event_kinds(person) -> list[str]:
    return [event.kind.value for event in db.read(activity.account_events, make_actor(person_id=person.id))]


@pytest.mark.variation
def test_user_sees_own_account_events(account):
    anonymous = AccountBrowser(account.app)
    anonymous.post("/sign-in", 422, email=EMAIL.upper(), password="wrong")
    account.run_as_admin(grant_roles, seat_id=account.seat.id, roles=[Role.counsel])
    account.browser.sign_in(EMAIL, PASSWORD)
    assert list_event_kinds(account.user)[:3] == ["signed_in", "seat_changed", "failed"]
    page = account.browser.get("/account/events")
    assert "Failed sign-in" in page
    assert "Another authorised user" in page


@pytest.mark.variation
def test_account_events_exclude_other_users_events(account):
    assert list_event_kinds(account.admin) == ["seat_given"]


def test_account_events_are_purged_and_those_of_unknown_accounts_sooner(account):
    anonymous = AccountBrowser(account.app)
    for email in (EMAIL, "nobody@alliance.example"):
        anonymous.post("/sign-in", 422, email=email, password="wrong")

    def count():
        where = AccountEvent.kind == "failed"
        return db.read(lambda s, _a: s.scalar(sa.select(sa.func.count()).where(where)), system_now())

    assert count() == 2
    db.run(purge.purge_expired_data, system_actor(datetime.now(UTC) + timedelta(days=2)))
    assert count() == 1
    db.run(purge.purge_expired_data, system_actor(datetime.now(UTC) + timedelta(days=91)))
    assert list_event_kinds(account.user) == []
