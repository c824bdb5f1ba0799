"""When disk writes fail, errors are clear, reads keep working and nothing acknowledged is lost.

With RENSHO_SOAK=yes the test runs until a failed write or fsync has rejected 10,000 actions.
"""

import time
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit import integrity
from portal.core.actor import system_actor
from tests.faults import disks
from tests.faults.clients import SocketClient
from tests.faults.disks import (
    EIO,
    ENOSPC,
    SYNC_CALLS,
    WRITE_CALLS,
    ExhibitUploaders,
    FaultyInstallation,
)
from tests.support.issuing import carry_and_issue, list_edition_digests
from tests.support.sessions import encode_cookie, start_test_session
from tests.support.tiers import SOAK

MIN_REJECTIONS = 10_000 if SOAK else 50
pytestmark = [pytest.mark.soak, pytest.mark.slow, pytest.mark.timeout(3600)]


def issue_letter(installation, make_scenario):
    """Issue a letter, and record the campaign and the staff user for uploading exhibits."""
    now = datetime.now(UTC)
    scenario = make_scenario(3, officers=1, at=now)
    scenario.open("2/3", deadline=now + timedelta(days=14))
    carry_and_issue(scenario, installation.app.extensions["rensho-installation"])
    installation.campaign_id, installation.person_id = scenario.campaign_id, scenario.staff.person_id


def open_staff_browser(installation: FaultyInstallation) -> SocketClient:
    """Return a staff browser that was last seen minutes ago. Failing to record its activity must not matter."""
    session = start_test_session(installation.person_id, disks.seat_of(installation.person_id))
    browser = installation.connect(encode_cookie(installation.app, session.token, language="en"))
    before = datetime.now(UTC) - timedelta(minutes=5)
    with installation.database.write.begin() as connection:
        connection.execute(sa.update(db.Base.metadata.tables["session"]).values(last_seen_at=before))
    return browser


def read_issued_pdf(installation: FaultyInstallation) -> bytes:
    files = installation.app.extensions["rensho-installation"].files
    digests = list_edition_digests()
    return next(data for data in map(files.get, digests) if data.startswith(b"%PDF"))


def assert_reads_work(installation: FaultyInstallation, browser: SocketClient, pdf: bytes) -> None:
    """Assert that pages and verification respond normally."""
    for path in ("/", f"/campaigns/{installation.campaign_id}/exhibits", "/verify", "/healthz"):
        assert browser.get(path).status == 200, path
    response = installation.connect().verify(pdf)
    assert response.status == 200
    assert "This file is genuine" in response.text


def assert_data_is_intact(installation: FaultyInstallation, uploads: ExhibitUploaders) -> None:
    """Assert that each acknowledged upload is stored once, no rejected one is, and the log is intact."""
    stored = installation.titles()
    assert [title for title in uploads.kept if stored[title] != 1] == []
    assert [title for title in uploads.not_kept if title in stored] == []
    key = installation.app.extensions["rensho-log-key"]
    actor = system_actor(datetime.now(UTC))
    assert db.read(lambda session, _actor: integrity.verify_log(session, key), actor).is_intact
    with installation.database.read.connect() as connection:
        assert connection.scalar(sa.text("PRAGMA integrity_check")) == "ok"


def test_failed_disk_writes_give_clear_errors_and_lose_no_acknowledged_data(tmp_path, make_scenario):
    """First every write fails for lack of space. Then some fail while three users upload exhibits."""
    with disks.installed(tmp_path / "portal") as installation:
        issue_letter(installation, make_scenario)
        pdf = read_issued_pdf(installation)
        with disks.served(installation):
            browsers = [open_staff_browser(installation) for _ in range(3)]
            uploads = ExhibitUploaders(browsers, installation.campaign_id)
            assert uploads.add(browsers[0]), uploads.unclear
            installation.fail((*WRITE_CALLS, *SYNC_CALLS), 1, ENOSPC)
            assert not uploads.add(browsers[0])
            assert_reads_work(installation, browsers[1], pdf)
            installation.stop_failing((*WRITE_CALLS, *SYNC_CALLS))
            assert uploads.add(browsers[0]), "the portal did not recover"
            installation.fail((*WRITE_CALLS, *SYNC_CALLS), 0.1, EIO)
            with uploads:
                while uploads.refused.total() < MIN_REJECTIONS:
                    time.sleep(0.1)
            installation.stop_failing((*WRITE_CALLS, *SYNC_CALLS))
            assert uploads.add(browsers[0]), "the portal did not recover"
            assert_reads_work(installation, browsers[1], pdf)
        assert_data_is_intact(installation, uploads)
        print(
            f"{uploads.refused.total()} actions rejected, {len(uploads.kept)} stored, 0 lost: {dict(uploads.refused)}"
        )
        assert uploads.unclear == []
