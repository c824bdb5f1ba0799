"""Restore drill: back up 10,000 sign-offs under load, and restore them into the other kind of database."""

import threading
import time
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Self

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit import integrity, log
from portal.audit.signed_note import verify_checkpoint
from portal.core.actor import system_actor
from portal.core.digest import digest_bytes
from portal.core.ids import new_id
from portal.evidence import service as evidence
from portal.letters.installation import open_installation
from portal.letters.verification.service import check_file
from portal.ops.backup import create, dump, restore
from tests.support.databases import stamp_revision
from tests.support.issuing import carry_and_issue, list_edition_digests
from tests.support.tiers import sample_size

pytestmark = pytest.mark.postgres

SIGNOFFS = sample_size(10_000)
PASSPHRASE = "three words and some more"


class WriteLoad:
    """Two threads that keep adding exhibits with files. ``committed`` lists the acknowledged ones."""

    def __init__(self, scenario, installation) -> None:
        self.committed: list[tuple[str, str]] = []
        self._stage, self._installation, self._stop = scenario, installation, threading.Event()
        self._threads = [threading.Thread(target=self._add, args=(n,)) for n in range(2)]

    def _add(self, writer: int) -> None:
        number = 0
        while not self._stop.is_set():
            number += 1
            exhibit = db.run(
                evidence.add_exhibit,
                self._stage.staff,
                campaign_id=self._stage.campaign_id,
                title={"en": f"{writer}-{number}"},
                captured_at=self._stage.staff.at,
                data=f"{writer} {number}".encode(),
                file_name="a.txt",
                files=self._installation.files,
            )
            self.committed.append((exhibit.id, exhibit.sha256))
            self._stop.wait(0.05)

    def __enter__(self) -> Self:
        for thread in self._threads:
            thread.start()
        while len(self.committed) < 4:
            time.sleep(0.01)
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()


def copy_signoffs(scenario, count: int) -> None:
    """Insert *count* copies of a sign-off, each with its own log entry."""
    table = db.Base.metadata.tables["signoff"]

    def copy(session, actor, numbers: range) -> None:
        row = dict(session.execute(sa.select(table).limit(1)).mappings().one())
        copies = [
            row | {"id": new_id(), "key": new_id(), "digest": digest_bytes(b"%d" % n), "sequence": 1_000 + n}
            for n in numbers
        ]
        db.bulk_insert(session, table, copies)
        for signoff in copies:
            log.append(
                session, actor, "signoffs:signoff:placed", signoff["id"], {"digest": signoff["digest"]}
            )

    for start in range(0, count, 500):
        db.run(copy, scenario.staff, range(start, min(start + 500, count)))


@pytest.mark.undisturbed
def test_backup_taken_under_load_restores_completely_into_the_other_database(
    database, make_scenario, installation, create_empty_installation, tmp_path
):
    now = datetime.now(UTC)  # The seal's certificate is valid from now.
    scenario = make_scenario(3, officers=1, at=now)
    scenario.open("2/3", deadline=now + timedelta(days=14))
    carry_and_issue(scenario, installation)
    copy_signoffs(scenario, SIGNOFFS)
    stamp_revision(database)
    path, started = tmp_path / "a.backup", time.monotonic()
    with WriteLoad(scenario, installation) as load:
        acknowledged = list(load.committed)  # These must be in the backup.
        actor = system_actor(datetime.now(UTC))
        summary = create.create_backup(path, actor, installation=installation, passphrase=PASSPHRASE)
    assert summary.missing == ()
    assert summary.entries >= SIGNOFFS + len(acknowledged)
    checkpoint = verify_checkpoint(installation.log_key.memory.read_text(), installation.log_key.verifier)

    target = create_empty_installation("postgres" if database.is_sqlite else "sqlite")
    restored = restore.restore_backup(path, actor, installation=target, passphrase=PASSPHRASE)
    print(f"{summary.rows} rows, {summary.files} files: {time.monotonic() - started:.1f} s")
    assert (restored.entries, restored.letters, restored.missing) == (summary.entries, 1, ())
    secret = (target.settings.keys_dir / "secret").read_text()
    target = open_installation(replace(target.settings, secret_key=secret))

    assert target.log_key.vkey == installation.log_key.vkey
    now = system_actor(datetime.now(UTC))
    assert db.read(lambda session, _actor: integrity.verify_log(session, target.log_key), now).is_intact
    size, root = db.read(
        lambda session, _actor: (log.get_log_size(session), log._compute_root(session, checkpoint.size)), now
    )
    assert (checkpoint.size, checkpoint.root) == (summary.entries, root)
    assert (
        db.read(lambda session, _actor: session.scalar(sa.text("SELECT count(*) FROM signoff")), now)
        == SIGNOFFS + 3
    )
    exhibits = db.read(evidence.list_exhibits, scenario.staff, campaign_id=scenario.campaign_id)
    assert dict(acknowledged).items() <= {exhibit.id: exhibit.sha256 for exhibit in exhibits}.items()
    assert all(target.files.is_intact(digest) for _, digest in acknowledged)
    for digest in list_edition_digests():
        data = target.files.get(digest)
        if data.startswith(b"%PDF"):
            letter = tmp_path / new_id()
            letter.write_bytes(data)
            assert check_file(letter, installation=target).genuine
    db.run(
        lambda session, actor: log.append(session, actor, "a:thing:done", "x", {}), now
    )  # The log accepts new entries.
    assert db.run(log.sign_checkpoint, now, key=target.log_key).size == size + 1
    assert "letter_issue" in dump.list_nonempty_tables(db.get_database())
