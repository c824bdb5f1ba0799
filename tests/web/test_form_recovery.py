"""Forms submitted after a seat change or session expiry never act for the wrong member or lose input."""

import io
import re
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import time_machine
from sqlalchemy import update

from portal import db
from portal.config.settings import ROOT
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity.models import SignInSession
from portal.identity.people.service import create_person
from portal.members.seats import service as seats_service
from portal.members.seats.service import end_seat, list_person_seats, seat_for_session
from portal.web.form_recovery import SavedForm, capture_form
from tests.support import html_checks
from tests.support.client import Page, get_token
from tests.support.factories import PASSWORD, create_association, make_member
from tests.support.sessions import AccountBrowser, next_code

EMAIL = "aya@mizuki.example"
HIDDEN = re.compile(r'name="acting_seat" value="([^"]+)"')


def run_as_system(use_case, **values):
    return db.run(use_case, system_actor(datetime.now(UTC)), **values)


def add_seat(person, member, *roles):
    return run_as_system(
        seats_service.add_seat, person_id=person.id, member_id=member and member.id, roles=roles
    )


@pytest.fixture
def association_app(app):
    create_association()
    return app


@pytest.fixture
def person(association_app):
    return run_as_system(create_person, email=EMAIL, name="水城 彩", language="en", password=PASSWORD)


@pytest.fixture
def browser(association_app, person):
    return AccountBrowser(association_app)


def fields_of(text, action):
    """Return the hidden fields of the form with this action."""
    form, *_ = Page(text).html.xpath("//form[@method='post'][@action=$action]", action=action)
    return {field.name: field.value for field in form.xpath(".//input[@type='hidden']")}


def open_form_then_switch_seat(browser, person):
    """Open the invitation form for company A, then switch to company B as if in another tab."""
    a, b = make_member("a", "A Inc.", "", ""), make_member("b", "B Inc.", "", "")
    seats = [add_seat(person, member, Role.manager) for member in (a, b)]
    browser.sign_in(EMAIL, PASSWORD)
    browser.post("/seats", seat=seats[0].id)
    text = browser.get("/search")
    assert "A Inc." in text
    url = f"/members/{a.id}/invite"
    fields = fields_of(browser.get(url), url)
    assert fields["acting_seat"] == seats[0].id
    browser.post("/seats", seat=seats[1].id)
    return url, fields, seats


@pytest.mark.variation
def test_form_opened_for_other_seat_is_rejected_and_keeps_input(browser, person):
    url, fields, _seats = open_form_then_switch_seat(browser, person)
    response = browser.client.post(url, data={**fields, "email": "new-address@a.example"})
    assert response.status_code == 409
    html_checks.page(response.text)
    assert "You opened this page while acting for A Inc., but you are now acting for B Inc." in response.text
    assert "new-address@a.example" in response.text  # The input is preserved.
    assert "/seats" in response.text


@pytest.mark.variation
def test_seat_switch_and_sign_out_work_from_stale_tab(browser, person):
    _url, fields, seats = open_form_then_switch_seat(browser, person)
    assert browser.client.post("/seats", data={**fields, "seat": seats[0].id}).status_code == 303
    assert browser.client.post("/sign-out", data=fields).status_code == 303


def test_seat_conflict_page_does_not_reveal_other_users_company(browser, person):
    url, fields, _seats = open_form_then_switch_seat(browser, person)
    other = run_as_system(create_person, email="x@c.example", name="X", language="en", password=PASSWORD)
    other_seat = add_seat(other, make_member("c", "C Inc.", "", ""), Role.manager)
    for seat_id in (other_seat.id, "0" * 32, ""):
        response = browser.client.post(url, data={**fields, "acting_seat": seat_id})
        assert response.status_code == 409
        assert "C Inc." not in response.text


@pytest.mark.variation
def test_session_with_ended_seat_does_not_switch_to_another(database):
    member, other = make_member("a", "A Inc.", "", ""), make_member("b", "B Inc.", "", "")
    person = run_as_system(create_person, email=EMAIL, name="A", language="en", password=PASSWORD)
    first, second = add_seat(person, member, Role.viewer), add_seat(person, other, Role.viewer)
    run_as_system(end_seat, seat_id=first.id)
    actor = system_actor(datetime.now(UTC))
    assert db.read(lambda s, _a: seat_for_session(s, person.id, first.id), actor) == (None, 1)
    assert db.read(lambda s, _a: seat_for_session(s, person.id, None), actor) == (second, 1)


def test_handwritten_form_templates_include_seat_field():
    """`Form` and `ui.action` add the field automatically; other forms must include it."""
    missing = [
        path.relative_to(ROOT).as_posix()
        for path in Path(ROOT / "templates").rglob("*.html")
        if re.search(r'\{\{ csrf_token\(\) \}\}">(?!\s*\{\{ seat_field\(\) \}\})', path.read_text())
    ]
    # The base template's forms (sign out, language) need no seat, and a resent form has its original one.
    assert sorted(missing) == [
        "templates/base.html",
        "templates/identity/send_again.html",
        "templates/keep_or_edit.html",
    ]


# --- Expired sessions -----------------------------------------------------------------------------


def expire_sessions():
    past = datetime.now(UTC) - timedelta(minutes=31)
    run_as_system(lambda s, a: s.execute(update(SignInSession).values(last_seen_at=past)))


def post_after_session_expiry(browser, person):
    add_seat(person, None, Role.case_manager, Role.administrator)
    add_seat(person, make_member("a", "A Inc.", "", ""), Role.viewer)
    browser.sign_in(EMAIL, PASSWORD)
    staff_seat = next(
        s
        for s in db.read(lambda s, _a: list_person_seats(s, person.id), system_actor(datetime.now(UTC)))
        if not s.member_id
    )
    browser.post("/seats", seat=staff_seat.id)
    fields = fields_of(browser.get("/members/new"), "/members/new")
    expire_sessions()
    typed = {
        "kind": "company",
        "name_en": "Kumo <Toys> Inc.",
        "name_ja": "くも玩具株式会社",
        "name_kana": "クモガング",
        "category": "toys",
        "country": "JP",
        "weight": "1",
    }
    response = browser.client.post(
        "/members/new", data={**fields, **typed, "password": "my own secret phrase"}
    )
    assert response.status_code == 401
    html_checks.page(response.text)
    assert "Kumo &lt;Toys&gt; Inc." in response.text
    assert "my own secret phrase" not in response.text
    return response.text


def test_form_posted_after_session_expiry_can_be_resent_after_sign_in(browser, person):
    text = post_after_session_expiry(browser, person)
    fields = fields_of(text, "/sign-in")
    wrong = browser.client.post("/sign-in", data={**fields, "email": EMAIL, "password": "wrong"})
    assert wrong.status_code == 422
    fields = fields_of(wrong.text, "/sign-in")
    response = browser.client.post("/sign-in", data={**fields, "email": EMAIL, "password": PASSWORD})
    assert response.status_code == 200
    fields = fields_of(response.text, "/sign-in/second")
    response = browser.client.post("/sign-in/second", data={**fields, "code": next_code(EMAIL)})
    assert response.status_code == 200
    html_checks.page(response.text)
    assert re.search(r"<p>\s*Acting for ", response.text)
    resent_fields = fields_of(response.text, "/members/new")
    assert "my own secret phrase" not in response.text
    created = browser.client.post("/members/new", data=resent_fields)
    assert created.status_code == 303, created.text
    assert "くも玩具株式会社" in browser.get(created.headers["Location"])


@pytest.mark.variation
@pytest.mark.parametrize(
    ("path", "name", "is_kept"),
    [
        ("/campaigns/c/works/rows/new", "code", True),
        ("/campaigns/c/works/rows/1", "code", True),
        ("/campaigns/c/works/mend/1", "code", True),
        ("/association/edit", "code", True),
        ("/campaigns/c/works/rows/new", "password", False),
        ("/api/tokens", "code", False),
        ("/sign-in/second", "recovery", False),
    ],
)
def test_code_fields_are_preserved_unless_they_are_credentials(association_app, path, name, is_kept):
    with association_app.test_request_context(path, method="POST", data={name: "123456"}):
        assert capture_form().fields == (((name, "123456"),) if is_kept else ())


@pytest.mark.variation
def test_forged_saved_form_is_ignored_after_sign_in(browser, person):
    text = post_after_session_expiry(browser, person)
    fields = {**fields_of(text, "/sign-in"), "kept": "eyJ4IjoxfQ.aaaa.bbbb", "next": ""}
    response = browser.client.post("/sign-in", data={**fields, "email": EMAIL, "password": PASSWORD})
    fields = {**fields_of(response.text, "/sign-in/second"), "kept": "eyJ4IjoxfQ.aaaa.bbbb"}
    response = browser.client.post("/sign-in/second", data={**fields, "code": next_code(EMAIL)})
    assert (response.status_code, response.headers["Location"]) == (303, "/")


@pytest.mark.variation
def test_unauthenticated_post_from_api_client_gets_problem_json(association_app):
    client = association_app.test_client()
    token = get_token(client, "/sign-in")
    response = client.post(
        "/members/new", data={"csrf_token": token}, headers={"Accept": "application/problem+json"}
    )
    assert (response.status_code, response.mimetype) == (401, "application/problem+json")


@pytest.mark.variation
def test_expired_csrf_token_page_shows_submitted_input(browser, person):
    add_seat(person, None, Role.case_manager)
    browser.sign_in(EMAIL, PASSWORD)
    data = {"csrf_token": "old", "name_en": "Kumo Toys", "kind": "company", "active": "y"}
    response = browser.client.post("/members/new", data=data)
    assert response.status_code == 400
    panel = response.text.partition("Your input")[2].partition("</section>")[0]
    assert re.findall(r"<dt>(.*?)</dt>\s*<dd>(.*?)</dd>", panel) == [("You typed", "Kumo Toys")]


@pytest.mark.parametrize(
    ("path", "headers", "status"),
    [
        ("/members/new", {}, 413),
        ("/members/new", {"Origin": "https://other.example"}, 413),
        ("/members/new", {"Host": "other.example"}, 400),
        ("/unknown", {"Origin": "http://localhost"}, 413),
    ],
)
def test_anonymous_form_is_limited_and_not_shown_again(association_app, path, headers, status):
    client = association_app.test_client()
    for count in (1, 30_000):
        response = client.post(path, data={"name_en": "Kumo Toys " * count}, headers=headers)
        assert "Kumo Toys" not in response.text
    assert response.status_code == status


def test_large_public_form_from_elsewhere_is_not_shown_again(association_app):
    response = association_app.test_client().post("/sign-in", data={"email": "Kumo Toys " * 30_000})
    assert (response.status_code, "Kumo Toys" in response.text) == (400, False)


@pytest.mark.parametrize("has_file", [False, True])
@pytest.mark.parametrize("has_cookie", [False, True])
def test_long_form_survives_the_end_of_its_session(association_app, browser, person, has_cookie, has_file):
    browser.sign_in(EMAIL, PASSWORD)
    data = {"csrf_token": browser.token("/account"), "name_en": "Kumo Toys " * 30_000}
    if has_file:
        data["file"] = (io.BytesIO(bytes(9 << 20)), "letter.pdf")
    with time_machine.travel(datetime.now(UTC) + timedelta(days=20)):
        if has_cookie:
            response = browser.client.post("/members/new", data=data)
        else:
            response = association_app.test_client().post(
                "/members/new", data=data, headers={"Origin": "http://localhost"}
            )
    response.request.input_stream.close()  # The test client spools a large body to a file.
    assert response.text.count("Kumo Toys") == 30_000
    assert ("Select them again" in response.text) == has_file


# --- Language of error pages ---------------------------------------------------------------------


@pytest.mark.variation
def test_language_switch_on_error_page_returns_to_safe_local_url(browser, person):
    add_seat(person, None, Role.case_manager)
    browser.sign_in(EMAIL, PASSWORD)
    token = browser.token("/account")

    def get_next_url(response):
        return fields_of(response.text, "/language")["next"]

    not_found = browser.client.post("/account/sessions/0/end", data={"csrf_token": token})
    assert (not_found.status_code, get_next_url(not_found)) == (404, "/")
    local = {"Referer": "http://localhost/account?x=1"}
    not_found = browser.client.post("/account/sessions/0/end", data={"csrf_token": token}, headers=local)
    assert get_next_url(not_found) == "/account?x=1"
    foreign = {"Referer": "http://evil.example/account"}
    not_found = browser.client.post("/account/sessions/0/end", data={"csrf_token": token}, headers=foreign)
    assert get_next_url(not_found) == "/"
    assert get_next_url(browser.client.get("/account/password")) == "/"  # 405
    assert get_next_url(browser.client.get("/nothing?y=2")) == "/nothing?y=2"


def test_digests_of_a_countersignature_are_not_listed_as_typed(association_app):
    fields = (("entries", f"sha256:{'a' * 64} sha256:{'b' * 64}"), ("name", "Aya"))
    with association_app.test_request_context():
        assert SavedForm("/", fields, has_files=False).filled_fields == (("", "Aya"),)
