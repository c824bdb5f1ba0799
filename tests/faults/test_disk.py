"""Writing to the disk fails: refusals are clear, reading goes on, nothing acknowledged is lost.

With RENSHO_SOAK=yes it goes on until 10,000 acts have met a write or fsync that failed.
"""

import time
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit import integrity
from portal.core.actor import system_actor
from portal.letters import service as letters
from tests.faults import disks
from tests.faults.disks import (
    BROKEN,
    FULL,
    SYNC_CALLS,
    WRITE_CALLS,
    Browser,
    ExhibitUploaders,
    FaultyInstallation,
)
from tests.ops.backup.conftest import issue
from tests.signoffs.conftest import stage_of
from tests.support.tiers import SOAK

__all__ = ["stage_of"]
WANTED = 10_000 if SOAK else 50
pytestmark = [pytest.mark.soak, pytest.mark.slow, pytest.mark.timeout(3600)]


def prepare(place, stage_of):
    """A letter that is out, and somebody who goes on collecting exhibits."""
    now = datetime.now(UTC)
    stage = stage_of(3, officers=1, at=now)
    stage.open("2/3", deadline=now + timedelta(days=14))
    issue(stage, place.app.extensions["rensho-house"])
    place.campaign_id, place.person_id = stage.campaign_id, stage.staff.person_id


def staff(place: FaultyInstallation) -> Browser:
    """Somebody of the association, who was last seen some minutes ago: that this is noted must not matter."""
    browser = Browser.of(place, place.person_id, disks.seat_of(place.person_id))
    before = datetime.now(UTC) - timedelta(minutes=5)
    with place.database.write.begin() as connection:
        connection.execute(sa.update(db.Base.metadata.tables["session"]).values(last_seen_at=before))
    return browser


def letter(place: FaultyInstallation) -> bytes:
    """The letter as it was sent."""
    files = place.app.extensions["rensho-house"].files
    digests = db.read(
        lambda session, _act: letters.list_registered_digests(session), system_actor(datetime.now(UTC))
    )
    return next(data for data in map(files.get, digests) if data.startswith(b"%PDF"))


def can_read(place: FaultyInstallation, browser: Browser, pdf: bytes) -> None:
    """Pages and verification answer as ever."""
    for path in ("/", f"/campaigns/{place.campaign_id}", "/verify", "/healthz"):
        assert browser.ask(path).status == 200, path
    checked = Browser(place.url).fill("/verify", {"file": ("letter.pdf", pdf)})
    assert checked.status == 200
    assert "This file is genuine" in checked.text


def is_whole(place: FaultyInstallation, work: ExhibitUploaders) -> None:
    """What was acknowledged is there once, what was refused is not, and the log is sound."""
    there = place.titles()
    assert [title for title in work.kept if there[title] != 1] == []
    assert [title for title in work.not_kept if title in there] == []
    key = place.app.extensions["rensho-log-key"]
    act = system_actor(datetime.now(UTC))
    assert db.read(lambda session, _act: integrity.verify_log(session, key), act).is_sound
    with place.database.read.connect() as connection:
        assert connection.scalar(sa.text("PRAGMA integrity_check")) == "ok"


def test_writes_that_fail(tmp_path, stage_of):
    """All of them, for want of space; then some, while three people work."""
    with disks.installed(tmp_path / "portal") as place:
        prepare(place, stage_of)
        pdf = letter(place)
        with disks.served(place):
            people = [staff(place) for _ in range(3)]
            work = ExhibitUploaders(people, place.campaign_id)
            assert work.add(people[0]), work.unclear
            place.fail((*WRITE_CALLS, *SYNC_CALLS), 1, FULL)
            assert not work.add(people[0])
            can_read(place, people[1], pdf)
            place.mend((*WRITE_CALLS, *SYNC_CALLS))
            assert work.add(people[0]), "it does not recover"
            place.fail((*WRITE_CALLS, *SYNC_CALLS), 0.1, BROKEN)
            with work:
                while work.refused.total() < WANTED:
                    time.sleep(0.1)
            place.mend((*WRITE_CALLS, *SYNC_CALLS))
            assert work.add(people[0]), "it does not recover"
            can_read(place, people[1], pdf)
        is_whole(place, work)
        print(f"{work.refused.total()} acts refused, {len(work.kept)} kept, 0 lost: {dict(work.refused)}")
        assert work.unclear == []
