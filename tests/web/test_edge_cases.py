"""Unusual requests: foreign host names, NUL, huge numbers, out-of-range dates and conflicts."""

import io
import re
import threading
from datetime import UTC, datetime, timedelta, timezone

import pytest
from sqlalchemy.dialects import postgresql, sqlite
from werkzeug.datastructures import MultiDict

from portal import db
from portal.core.errors import DatabaseBusyError
from portal.correspondence.forms import ConfirmDeliveryForm, DispatchForm, FailDeliveryForm, ResponseForm
from portal.evidence.views.exhibits import ExhibitForm
from portal.letters.verification import service as verification
from portal.letters.views import letters as letter_views
from portal.signoffs.forms.opening import RoundTermsForm
from portal.web.parameters import get_int_parameter
from tests.support import html_checks
from tests.support.app import client_of, client_with_new_seat, create_test_app
from tests.support.client import read_token, submit
from tests.support.databases import stamp_revision
from tests.support.scenario import STRICT
from tests.support.sessions import ensure_authenticator, restore_step_up
from tests.support.tiers import PATIENCE
from tests.support.works.sample_lists import make_works_scenario

HUGE = str(10**30)


def test_busy_database_returns_503_page_with_retry_after(app, monkeypatch):
    def busy(*_args, **_kw):
        raise DatabaseBusyError

    read = db.read
    monkeypatch.setattr(db, "read", busy)
    response = app.test_client().get("/sign-in")
    assert (response.status_code, response.headers["Retry-After"]) == (503, "10")
    assert "The portal is busy. Nothing was changed." in response.text
    monkeypatch.setattr(db, "read", read)
    monkeypatch.setattr("portal.identity.views.login.render_template", busy)
    response = app.test_client().get("/sign-in")
    assert (response.status_code, response.headers["Retry-After"]) == (503, "10")
    html_checks.page(response.text)
    assert "The portal is busy. Nothing was changed." in response.text


# --- Host names -----------------------------------------------------------------------------------


@pytest.mark.integration
@pytest.mark.parametrize(
    ("host", "status"),
    [
        ("localhost", 200),
        ("LOCALHOST:8000", 200),
        ("127.0.0.1:8000", 200),
        ("[::1]:8000", 200),
        ("[::1]", 200),
        ("evil.example", 400),
        ("localhost.evil.example", 400),
        ("127.0.0.1.evil.example:8000", 400),
        ("evil.example@localhost", 400),
        ("[::1", 400),
        ("", 400),
    ],
)
def test_local_portal_accepts_only_loopback_host_headers(app, host, status):
    response = app.test_client().get("/inbox?moved=1", headers={"Host": host})
    assert response.status_code == status
    html_checks.page(response.text)
    assert ("available only at http://localhost:8000" in response.text) == (status == 400)


@pytest.mark.variation
def test_public_portal_accepts_only_its_host_except_for_health_check(database, tmp_path):
    stamp_revision(database)
    client = create_test_app(tmp_path, base_url="https://portal.alliance.example").test_client()
    assert client.get("/sign-in", headers={"Host": "portal.alliance.example"}).status_code == 200
    assert client.get("/sign-in", headers={"Host": "localhost"}).status_code == 302
    assert (
        client.get("/healthz", headers={"Host": "10.0.0.7"}).status_code == 200
    )  # the platform's health check


# --- NUL and numbers ------------------------------------------------------------------------------


@pytest.mark.parametrize("path", ["/verify/a%00b", "/verify?reference=%00", "/verify?%00=1", "/%00"])
def test_nul_in_url_is_rejected(app, path):
    response = app.test_client().get(path)
    assert response.status_code == 400
    html_checks.page(response.text)


@pytest.mark.variation
@pytest.mark.asvs("2.2.1")
def test_nul_in_form_is_rejected(app):
    client = app.test_client()
    for fields in ({"email": "a\x00@b.example"}, {"a\x00": "b"}):
        assert client.post("/sign-in", data=fields).status_code == 400
        text = client.post("/sign-in", data=fields).text
        assert "This form has expired" not in text
        assert "\x00" not in text


@pytest.mark.parametrize("path", ["/log?before=" + HUGE, "/log?before=-1", "/log?before=x", "/log?before=0"])
@pytest.mark.asvs("1.4.2")
def test_log_page_tolerates_any_before_parameter(app, path):
    assert app.test_client().get(path).status_code == 200


def test_huge_or_invalid_page_and_row_numbers_cause_no_server_error(app):
    scenario = make_works_scenario()
    staff, client = client_with_new_seat(app, scenario.staff), client_with_new_seat(app, scenario.one)
    works_url = f"/campaigns/{scenario.campaign_id}/works"
    for number in (HUGE, str(2**63), "-1", "²", "99999999"):
        assert staff.get(f"/messages?page={number}").status_code == 200
        assert client.get(f"{works_url}?page={number}").status_code == 200
    for number in (HUGE, str(2**63), str(2**63 - 1)):
        assert client.get(f"{works_url}/rows/{number}").status_code == 404


@pytest.mark.parametrize(
    ("text", "number"),
    [("7", 7), ("100", 100), ("101", 1), ("0", 1), ("-7", 1), ("٣", 1), ("1e2", 1), ("", 1), (HUGE, 1)],
)
def test_invalid_integer_parameter_falls_back_to_default(app, text, number):
    with app.test_request_context("/", query_string={"page": text}):
        assert get_int_parameter("page", 1, most=100) == number


# --- dates ----------------------------------------------------------------------------------------


@pytest.mark.integration
@pytest.mark.parametrize(
    "form", [ExhibitForm, RoundTermsForm, DispatchForm, ConfirmDeliveryForm, FailDeliveryForm, ResponseForm]
)
@pytest.mark.parametrize(
    ("value", "accepted"),
    [
        ("0001-01-01T00:00", False),
        ("0202-11-21T10:00", False),
        ("1989-12-31T23:59", False),
        ("1990-01-01T00:00", True),
        ("2026-11-21T10:00", True),
        ("2100-12-31T23:59", True),
        ("2101-01-01T00:00", False),
        ("9999-12-31T23:59", False),
    ],
)
@pytest.mark.asvs("2.2.1", "2.2.2")
def test_date_fields_accept_only_years_1990_to_2100(app, form, value, accepted):
    with app.test_request_context("/", method="POST"):
        name = next(n for n in ("captured_at", "deadline", "at", "received_at") if hasattr(form, n))
        bound_form = form(MultiDict({name: value}), meta={"csrf": False})
        bound_form.validate()
        assert (bound_form[name].errors == []) == accepted, bound_form[name].errors
        if not accepted:
            assert bound_form[name].errors == ["Enter a date between 1990 and 2100."]


@pytest.mark.parametrize("dialect", [sqlite.dialect(), postgresql.dialect()])
def test_instant_column_rejects_out_of_range_years_and_round_trips(dialect):
    column_type = db.Instant()
    for year in (1, 202, 1899, 2201, 9999):
        for zone in (UTC, timezone(timedelta(hours=9)), timezone(timedelta(hours=-9))):
            with pytest.raises(ValueError, match=str(year)):
                column_type.process_bind_param(datetime(year, 1, 1, tzinfo=zone), dialect)
    at = datetime(1900, 1, 2, 3, 4, 5, 6, tzinfo=UTC)
    stored = column_type.process_bind_param(at, dialect)
    assert stored in {at, "1900-01-02T03:04:05.000006Z"}
    assert column_type.process_result_value(stored, dialect) == at
    whole_seconds = column_type.process_bind_param(at.replace(microsecond=0), dialect)
    assert whole_seconds in {at.replace(microsecond=0), "1900-01-02T03:04:05.000000Z"}


# --- Input is preserved after an error -----------------------------------------------------------


def version_of(text: str) -> str:
    return re.search(r'name="version"[^>]*value="(\d+)"', text).group(1)


def test_work_form_keeps_input_after_version_conflict(app):
    scenario = make_works_scenario()
    client, new_row_url = (
        client_with_new_seat(app, scenario.one),
        f"/campaigns/{scenario.campaign_id}/works/rows/new",
    )
    fields = {"kind": "tv", "published": "2021", "consent": ""}
    stale = version_of(client.get(new_row_url).text)
    assert submit(client, new_row_url, title="潮騒ロケット", version=stale, **fields).status_code == 303
    response = submit(client, new_row_url, title="霧の灯台守", version=stale, **fields)
    assert response.status_code == 409
    assert "霧の灯台守" in response.text
    assert "The list has changed since you opened it" in response.text
    current = version_of(response.text)
    assert current != stale
    assert submit(client, new_row_url, title="霧の灯台守", version=current, **fields).status_code == 303


@pytest.mark.variation
@STRICT
def test_withdrawal_form_keeps_reason_when_step_up_is_required(app_and_letter):
    app, issued = app_and_letter
    staff, issue_url = client_of(app, issued.scenario.staff), f"/issues/{issued.letter.id}"
    ensure_authenticator(issued.scenario.staff.person_id)
    restore_step_up(app)
    page = staff.get(issue_url).text
    token = read_token(page)
    form = {"csrf_token": token, "reason": "The second demand was met."}
    response = staff.post(f"{issue_url}/withdraw", data=form)
    assert response.status_code == 401
    for fragment in ("The second demand was met.", 'name="code"', '<details class="ask ask-danger" open'):
        assert fragment in response.text
    wrong = staff.post(f"{issue_url}/withdraw", data={**form, "code": "000 00"})
    assert wrong.status_code == 422
    assert "The second demand was met." in wrong.text
    empty = staff.post(f"{issue_url}/withdraw", data={**form, "reason": " "})
    assert empty.status_code == 422
    assert "Enter a reason for the withdrawal" in empty.text


# --- Public verification --------------------------------------------------------------------------


@pytest.mark.both_databases
def test_concurrent_verification_upload_gets_503(app, monkeypatch):
    started, finish, concurrency = threading.Semaphore(0), threading.Event(), []
    running = []

    def slow_check(_path, **_options):
        running.append(1)
        concurrency.append(len(running))
        started.release()
        finish.wait(PATIENCE)
        running.pop()
        raise RuntimeError("the checker fell over")  # The lock must still be released.

    monkeypatch.setattr(verification, "check_file", slow_check)
    monkeypatch.setattr(verification, "LOCK_TIMEOUT_SECONDS", 0.05)

    def first_upload():
        with pytest.raises(RuntimeError):
            verification.check_upload(b"one", installation=None)

    thread = threading.Thread(target=first_upload)
    thread.start()
    assert started.acquire(timeout=PATIENCE)
    client = app.test_client()
    token = read_token(client.get("/verify").text)
    response = client.post("/verify", data={"csrf_token": token, "file": (io.BytesIO(b"two"), "two.pdf")})
    assert response.status_code == 503
    assert "The verification service is busy. Try again in a minute." in response.text
    html_checks.page(response.text)
    finish.set()
    thread.join(PATIENCE)
    with pytest.raises(RuntimeError):
        verification.check_upload(b"three", installation=None)
    assert concurrency == [1, 1]


def test_public_forms_are_small_unless_they_carry_an_interrupted_form(app):
    client = app.test_client()
    token = read_token(client.get("/verify").text)
    assert client.post("/language", data={"csrf_token": token, "text": "あ" * 20_000}).status_code == 303
    large = {"csrf_token": token, "kept": "a" * 300_000}
    response = client.post("/reset", data=large)
    assert response.status_code == 413
    assert "too much text" in response.text
    for path in ("/sign-in", "/sign-in/second", "/sign-in/passkey", "/sign-in/code", "/sign/x/resume"):
        assert client.post(path, data=large).status_code != 413, path
    assert client.post("/sign-in", data={"email": "%" * 3_000_000}).status_code == 413


@pytest.mark.variation
def test_public_verification_upload_has_lower_size_limit(app, monkeypatch):
    monkeypatch.setattr(app.view_functions["letters.verify"], "most_bytes", 100_000)
    client = app.test_client()
    token = read_token(client.get("/verify").text)
    large = {"csrf_token": token, "file": (io.BytesIO(b"x" * 200_000), "a.pdf")}
    response = client.post("/verify", data=large)
    assert response.status_code == 413
    html_checks.page(response.text)
    assert letter_views.verify.most_bytes is not None
    assert app.config["MAX_CONTENT_LENGTH"] > verification.MAX_UPLOAD
