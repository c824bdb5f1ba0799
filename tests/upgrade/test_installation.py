"""A data folder or backup written by an earlier release works with the current code."""

import io
import json
import re
import sqlite3
import zipfile
from contextlib import closing
from email import message_from_bytes

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.ids import new_id
from tests.support.client import CODE_PATTERN, LINK_PATTERN, ApiClient, Browser, find_in_outbox
from tests.support.crawl import crawl
from tests.support.sessions import client_for
from tests.upgrade.documents import assert_registered
from tests.upgrade.steps import run_command, sign_in

APPEND_ONLY = {"/log/entries": "position", "/messages": "id"}
"""Lists that signing in or a migration may add to, with the field that identifies an item."""
COMPUTED_FIELDS = {"quorum": {"missing"}}
"""Fields that hold the application's current wording, by the last segment of the path."""
UNRELATED_PAGES = ("/help", "/privacy", "/sign-in", "/verify", "/inbox", "/api", "/clauses", "/account")
"""Pages that show none of a release's stored JSON."""
REPEATED_PAGES = ("/members?", "/messages?", "/settings/email?")
"""Variants that show nothing stored besides what the page without a query shows."""
MEMBER_SEAT = sa.text(
    "SELECT id, person_id FROM seat WHERE member_id IS NOT NULL AND ended_at IS NULL ORDER BY id"
)

only_release_0_1 = pytest.mark.parametrize("baseline", ["cbf6230"], indirect=True)


def assert_unchanged(old, new, location, ignored=frozenset()):
    """Compare two JSON values; objects may gain fields."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key in old.keys() - ignored:
            assert key in new, f"{location}.{key} is missing"
            assert_unchanged(old[key], new[key], f"{location}.{key}", ignored)
    elif isinstance(old, list) and isinstance(new, list):
        assert len(new) == len(old), location
        for index, pair in enumerate(zip(old, new, strict=True)):
            assert_unchanged(*pair, f"{location}[{index}]", ignored)
    else:
        assert new == old, location


def assert_data_intact(app, baseline):
    """Check the doctor's findings, sign-in, API responses and downloads against the baseline.

    Return staff's browser.
    """
    findings = run_command(app, "doctor")
    assert "ok " in findings
    assert "BAD" not in findings
    staff = sign_in(app, baseline, "staff")
    api = ApiClient(app, baseline.manifest["token"])
    for path, old in json.loads((baseline.snapshot / "api.json").read_bytes()).items():
        new = api.read_resource(path)
        if key := APPEND_ONLY.get(path):
            known_ids = {item[key] for item in old}
            new = [item for item in new if item[key] in known_ids]
        ignored = COMPUTED_FIELDS.get(path.rpartition("/")[2], frozenset())
        if (corrected := baseline.manifest.get("corrected_round")) and corrected["round"] in path:
            ignored |= {"state"}  # Its recipient-only signature has lapsed: see test_corrected_round.py.
        assert_unchanged(old, new, path, ignored)
    for url, name in baseline.manifest["downloads"].items():
        download = staff.download(url)
        if name != "certificate.pdf":  # It is not frozen: see test_documents.py.
            assert download == (baseline.snapshot / "downloads" / name).read_bytes(), url
    return staff


def assert_pages_open(client, starts, *skipped):
    """Crawl one page of each kind. A key that an older record lacks fails as an undefined value."""
    skipped += UNRELATED_PAGES + REPEATED_PAGES
    answers = crawl(client, starts, alike_pages=1, skipped_prefixes=skipped).answers
    assert not [url for url, response in answers.items() if response.status_code >= 500]
    assert answers[starts[0]].status_code != 404


def restore_backup(app, baseline):
    output = run_command(
        app,
        "restore",
        baseline.folder / "backup.rensho",
        "--no-recover",
        "--keys",
        baseline.folder / "passphrase.txt",
    )
    assert "missing or damaged" not in output


def test_data_folder_of_an_earlier_release_reads_the_same_after_upgrade(upgraded_app, baseline):
    assert_data_intact(upgraded_app, baseline)


def test_earlier_release_refuses_the_upgraded_database(upgraded_app, baseline, monkeypatch):
    """If this fails, replace the `schema_compatibility` view in the first migration since that release."""
    with closing(sqlite3.connect(f"file:{baseline.snapshot}/data/rensho.db?immutable=1", uri=True)) as old:
        (released,) = old.execute("SELECT version_num FROM alembic_version").fetchone()
    database = db.get_database()
    assert db.check_schema_compatibility(database) is None
    monkeypatch.setattr("portal.db.migrations._get_head_revision", lambda: released)
    was_migrated = db.get_schema_revision(database) != released
    assert (db.check_schema_compatibility(database) is not None) == was_migrated


@only_release_0_1
def test_oauth_client_calendar_and_member_account_work_after_upgrade(upgraded_app, baseline):
    manifest, client = baseline.manifest, upgraded_app.test_client()
    grant = client.post("/api/oauth/token", data={"grant_type": "client_credentials", **manifest["oauth"]})
    assert ApiClient(upgraded_app, grant.get_json()["access_token"]).read_resource("/members")
    assert "BEGIN:VEVENT" in client.get(manifest["calendar"]).text

    browser = sign_in(upgraded_app, baseline, "chidori")
    receipt = browser.download(f"/signoffs/{manifest['signoffs']['recorded']}/receipt.json")
    assert receipt == (baseline.snapshot / "downloads" / "receipt.recorded.json").read_bytes()
    works = browser.open(f"/campaigns/{manifest['open_vote']['campaign']}/works")
    assert manifest["unsubmitted_title"] in works.text


def test_letter_of_an_earlier_release_verifies_online(upgraded_app, baseline):
    api, reference = ApiClient(upgraded_app, baseline.manifest["token"]), baseline.manifest["reference"]
    for edition in ("public", "addressee"):
        pdf = (baseline.snapshot / "downloads" / f"letter.{edition}.pdf").read_bytes()
        assert_registered(api, pdf, reference)
        page = Browser(upgraded_app, "en").open("/verify").submit(file=(io.BytesIO(pdf), "letter.pdf"))
        assert reference in page.text
        assert "is genuine" in page.text


@pytest.mark.integration
@only_release_0_1
def test_pending_work_and_open_vote_are_completed_after_upgrade(upgraded_app, baseline, tmp_path):
    app, manifest = upgraded_app, baseline.manifest
    vote, password = manifest["open_vote"], manifest["password"]
    round_path, api = f"/rounds/{vote['round']}", ApiClient(app, manifest["token"])

    signer = sign_in(app, baseline, "brume", with_recovery_code=True)
    consents = {"text": "y", "mandate": "y", "naming": "public", "listing": "public", "corrections": "y"}
    signer.open(f"{round_path}/sign").submit(decision="approve", password=password, **consents)
    assert api.send_request("POST", f"{round_path}/close").get_json()["state"] == "carried"
    sign_in(app, baseline, "officer").open(f"{round_path}/countersign").submit(password=password)
    run_command(app, "worker", "--once")

    (issue,) = api.read_resource(f"/campaigns/{vote['campaign']}/issues")
    assert issue["state"] == "sealed"
    assert issue["reference"] != manifest["reference"]
    assert_registered(
        api, api.send_request("GET", f"/issues/{issue['id']}/editions/public").data, issue["reference"]
    )

    mails = [message_from_bytes(path.read_bytes()) for path in (tmp_path / "data" / "outbox").glob("*.eml")]
    assert manifest["pending_recipient"] in [mail["To"] for mail in mails]
    staff = sign_in(app, baseline, "staff")
    with zipfile.ZipFile(io.BytesIO(staff.download(f"/work/{manifest['pending_task']}/file"))) as bundle:
        assert "association/certificate.pdf" in bundle.namelist()


@pytest.mark.integration
def test_backup_of_an_earlier_release_restores_into_sqlite_and_its_pages_open(open_app, baseline, tmp_path):
    restore_backup(open_app(), baseline)
    app = open_app()  # Restart, to load the restored keys.
    staff = assert_data_intact(app, baseline)

    assert_pages_open(staff.client, ["/"])
    if seat := db.fetch(lambda session: session.execute(MEMBER_SEAT).first()):
        assert_pages_open(client_for(app, seat.person_id, seat.id), ["/"])
    if links := re.findall(LINK_PATTERN, json.dumps(baseline.manifest)):
        signer = Browser(app, "en").open(links[0]).submit(task="view")
        app.extensions["rensho-worker"]().drain()
        signer.submit(email_code=find_in_outbox(tmp_path / "data" / "outbox", "", CODE_PATTERN))
        assert_pages_open(signer.client, [signer.response.request.full_path])
        # Staff ended some of the links. All of them lead to the same public letters.
        others = [link for link in links[1:] if app.test_client().get(link).status_code != 404]
        for index, link in enumerate(others):
            assert_pages_open(app.test_client(), [link], *(["/letters/"] if index else []))
    assert seat or links


@pytest.mark.postgres
def test_backup_of_an_earlier_release_restores_into_postgresql(
    postgres_admin, postgres_cluster, open_app, baseline, monkeypatch
):
    # The doctor compares clocks, and the server's is not set back to the baseline's date.
    monkeypatch.setattr("portal.db.get_server_time", lambda _session: None)
    name = f"upgrade_{new_id()}"
    postgres_admin.exec_driver_sql(f"CREATE DATABASE {name}")
    restore_backup(open_app(DATABASE_URL=postgres_cluster % name), baseline)
    assert_data_intact(open_app(DATABASE_URL=postgres_cluster % name), baseline)
