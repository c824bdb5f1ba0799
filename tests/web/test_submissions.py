"""A form that is submitted twice takes effect once."""

import csv
import io
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from threading import Barrier

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.config.settings import ROOT
from portal.core.errors import DatabaseBusyError
from portal.web.access import PUBLIC, get_endpoint_access
from portal.web.submissions import guard, service
from portal.web.submissions.models import FormSubmission
from tests.support.app import client_with_new_seat
from tests.support.factories import create_association
from tests.support.tiers import PATIENCE

pytestmark = pytest.mark.both_databases


NEW = "/letters/new"
CAMPAIGN = {"start": "template", "addressee": "Other Labs"}
WITHOUT_REDIRECT = {
    "api.tokens": "calls set_result_page",
    "api.webhook": "calls set_result_page",
    "api.webhooks": "calls set_result_page",
    "api.calendar": "replaces the seat's only feed",
    "correspondence.email_signatories": "preview; sending redirects",
    "drafting.paste": "converts text",
    "drafting.upload_image": "stores a file under its digest",
    "tasks.seen": "sets a flag",
    "evidence.notice": "download",
    "members.import": "preview; the import itself redirects",
    "members.invite_contacts": "preview at Strict; inviting redirects",
    "signoffs.provide_works": "preview; adding the list redirects",
    "signoffs.what_if": "stores nothing",
    "works.own_changes": "download",
    "works.submitted_changes": "download",
}
"""The guarded forms that succeed without a redirect, and why a repetition creates nothing."""


@pytest.fixture
def client(app, works_scenario):
    create_association()
    return client_with_new_seat(app, works_scenario.staff)


def open_form(client, path=NEW, **fields):
    hidden = re.findall(r'name="(csrf_token|acting_seat|form_id)"[^>]*value="([^"]+)"', client.get(path).text)
    return {**dict(hidden), **fields}


def count(scenario, table):
    return db.read(lambda s, _a: s.scalar(sa.text(f"SELECT count(*) FROM {table}")), scenario.staff)


@pytest.mark.variation
def test_repeated_form_creates_nothing_and_leads_to_the_same_page(client, works_scenario):
    form, before = open_form(client, **CAMPAIGN), count(works_scenario, "campaign")
    first, second = client.post(NEW, data=form), client.post(NEW, data=form)
    assert count(works_scenario, "campaign") == before + 1
    assert (second.status_code, second.location) == (303, first.location)
    assert "already been submitted" in client.get(second.location, follow_redirects=True).text


def test_concurrent_submissions_of_one_form_create_one_campaign(client, works_scenario, monkeypatch):
    form, before = open_form(client, **CAMPAIGN), count(works_scenario, "campaign")
    barrier, guard_use_cases = Barrier(2, timeout=PATIENCE), db.guard_use_cases
    # Both requests get past the early check, so only the transaction can tell them apart.
    monkeypatch.setattr(db, "guard_use_cases", lambda claim: (barrier.wait(), guard_use_cases(claim))[1])
    monkeypatch.setattr(guard, "_WAIT_SECONDS", PATIENCE)
    with ThreadPoolExecutor(2) as pool:
        first, second = pool.map(lambda _: client.post(NEW, data=form), range(2))
    assert count(works_scenario, "campaign") == before + 1
    assert (first.status_code, first.location) == (303, second.location)


@pytest.mark.variation
def test_changed_input_or_new_or_missing_form_id_is_not_a_duplicate(client, works_scenario):
    form, before = open_form(client, **CAMPAIGN), count(works_scenario, "campaign")
    without_id = {name: value for name, value in form.items() if name != "form_id"}
    for data in (form, {**form, "addressee": "Third"}, open_form(client, **CAMPAIGN), without_id, without_id):
        client.post(NEW, data=data)
    assert count(works_scenario, "campaign") == before + 5


@pytest.mark.variation
def test_repeated_upload_is_detected_by_file_content(client, works_scenario):
    path = f"/campaigns/{works_scenario.campaign_id}/exhibits/new"
    form = open_form(client, path, title_en="A clip", captured_at="2020-01-01T09:00")
    for content in (b"one", b"two", b"two"):
        assert client.post(path, data={**form, "file": (io.BytesIO(content), "a.mp4")}).status_code == 303
    assert (count(works_scenario, "exhibit"), count(works_scenario, "form_submission")) == (2, 2)


def test_form_can_be_resubmitted_after_use_case_fails(client, works_scenario, monkeypatch):
    def fail(*_args, **_kwargs):
        raise DatabaseBusyError

    form, before = open_form(client, **CAMPAIGN), count(works_scenario, "campaign")
    with monkeypatch.context() as patch:
        patch.setattr(campaigns, "create_campaign", fail)
        assert client.post(NEW, data=form).status_code == 503
    client.post(NEW, data=form)
    assert count(works_scenario, "campaign") == before + 1


def test_form_without_a_result_page_can_be_repeated(client):
    form = open_form(client, "/calendar")
    assert [client.post("/calendar", data=form).status_code for _ in range(2)] == [200, 200]


def test_repeated_api_token_form_creates_one_token(client, works_scenario):
    form = open_form(client, "/api/tokens", name="Robot", days="30", scopes="letters:read")
    assert client.post("/api/tokens", data=form).status_code == 200
    assert client.post("/api/tokens", data=form).location == "/api/tokens"
    assert count(works_scenario, "api_token") == 1


def test_repetition_creates_nothing_if_the_result_page_was_not_stored(client, works_scenario, monkeypatch):
    def fail(*_args):
        raise DatabaseBusyError

    monkeypatch.setattr(service.Submission, "finish", fail)
    monkeypatch.setattr(guard, "_WAIT_SECONDS", 0)
    form, before = open_form(client, **CAMPAIGN), count(works_scenario, "campaign")
    assert [client.post(NEW, data=form).status_code for _ in range(2)] == [303, 409]
    assert count(works_scenario, "campaign") == before + 1


@pytest.mark.variation
def test_expired_submissions_are_deleted(client, works_scenario):
    client.post(NEW, data=open_form(client, **CAMPAIGN))
    rows_per_form = count(works_scenario, "form_submission")
    expire = sa.update(FormSubmission).values(at=datetime.now(UTC) - service.RETENTION)
    db.run(lambda s, _a: s.execute(expire), works_scenario.staff)
    client.post(NEW, data=open_form(client, **CAMPAIGN))
    assert count(works_scenario, "form_submission") == rows_per_form > 0


def test_every_creating_form_has_duplicate_submission_guard(app):
    """The guard needs a form ID (see `test_handwritten_form_templates_include_seat_field`) and a result page."""
    with (ROOT / "tests/application/access/matrix.csv").open() as file:
        posts = [row for row in csv.reader(file) if row[1] == "POST" and not row[0].startswith("v1.")]
    with app.app_context():
        guarded = [row for row in posts if guard.is_guarded(row[0])]
        signed_in = {row[0] for row in posts if get_endpoint_access(row[0]) != PUBLIC}
    assert {row[0] for row in guarded if any(cell[0] == "2" for cell in row[4:])} == WITHOUT_REDIRECT.keys()
    exempt = {name for name in signed_in - {row[0] for row in guarded} if not name.startswith("identity.")}
    assert exempt == {"members.seats", "privacy.ask_erasure", "signoffs.sign"}
