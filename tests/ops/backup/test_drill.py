"""The restore drill: a backup of 10,000 sign-offs under load, put back into an empty installation on the other database."""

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
from portal.letters import service as letters
from portal.letters.installation import open_installation
from portal.letters.verification.service import check_file
from portal.ops.backup import create, dump, restore
from tests.ops.backup.conftest import issue, stamp

pytestmark = pytest.mark.postgres

SIGNOFFS = 10_000
PASSPHRASE = "three words and some more"


class Load:
    """Two who add exhibits, file and all, as fast as they can; ``done`` is what was acknowledged."""

    def __init__(self, stage, house) -> None:
        self.done: list[tuple[str, str]] = []
        self._stage, self._house, self._stop = stage, house, threading.Event()
        self._threads = [threading.Thread(target=self._add, args=(n,)) for n in range(2)]

    def _add(self, who: int) -> None:
        number = 0
        while not self._stop.is_set():
            number += 1
            found = db.run(
                evidence.add_exhibit, self._stage.staff, campaign_id=self._stage.campaign_id, title={"en": f"{who}-{number}"},
                captured_at=self._stage.staff.at, data=f"{who} {number}".encode(), file_name="a.txt",
                files=self._house.files,
            )  # fmt: skip
            self.done.append((found.id, found.sha256))
            self._stop.wait(0.05)

    def __enter__(self) -> Self:
        for thread in self._threads:
            thread.start()
        while len(self.done) < 4:
            time.sleep(0.01)
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()


def copy_signoffs(stage, count: int) -> None:
    """*count* copies of a sign-off, each with an entry of its own in the log."""
    table = db.Base.metadata.tables["signoff"]

    def copy(session, act, numbers: range) -> None:
        row = dict(session.execute(sa.select(table).limit(1)).mappings().one())
        copies = [
            row | {"id": new_id(), "key": new_id(), "digest": digest_bytes(b"%d" % n), "sequence": 1_000 + n}
            for n in numbers
        ]
        db.bulk_insert(session, table, copies)
        for one in copies:
            log.append(session, act, "signoffs:signoff:placed", one["id"], {"digest": one["digest"]})

    for begin in range(0, count, 500):
        db.run(copy, stage.staff, range(begin, min(begin + 500, count)))


@pytest.mark.undisturbed
def test_a_backup_under_load_is_put_back_whole_on_the_other_database(
    database, stage_of, house, empty, tmp_path
):
    now = datetime.now(UTC)  # when the seal's certificate is valid
    stage = stage_of(3, officers=1, at=now)
    stage.open("2/3", deadline=now + timedelta(days=14))
    issue(stage, house)
    copy_signoffs(stage, SIGNOFFS)
    stamp(database)
    path, begun = tmp_path / "a.backup", time.monotonic()
    with Load(stage, house) as load:
        acknowledged = list(load.done)  # the mark
        act = system_actor(datetime.now(UTC))
        done = create.create_backup(path, act, house=house, passphrase=PASSPHRASE)
    assert done.missing == ()
    assert done.entries >= SIGNOFFS + len(acknowledged)
    signed = verify_checkpoint(house.log_key.memory.read_text(), house.log_key.verifier)

    there = empty("postgres" if database.is_sqlite else "sqlite")
    restored = restore.restore_backup(path, act, house=there, passphrase=PASSPHRASE)
    print(f"{done.rows} rows, {done.files} files: {time.monotonic() - begun:.1f} s")
    assert time.monotonic() - begun < 60
    assert (restored.entries, restored.letters, restored.missing) == (done.entries, 1, ())
    secret = (there.settings.keys_dir / "secret").read_text()
    there = open_installation(replace(there.settings, secret_key=secret))

    assert there.log_key.vkey == house.log_key.vkey
    now = system_actor(datetime.now(UTC))
    assert db.read(lambda session, _act: integrity.verify_log(session, there.log_key), now).is_sound
    size, root = db.read(
        lambda session, _act: (log.get_log_size(session), log._compute_root(session, signed.size)), now
    )
    assert (signed.size, signed.root) == (done.entries, root)
    assert (
        db.read(lambda session, _act: session.scalar(sa.text("SELECT count(*) FROM signoff")), now)
        == SIGNOFFS + 3
    )
    found = db.read(evidence.list_exhibits, stage.staff, campaign_id=stage.campaign_id)
    assert dict(acknowledged).items() <= {one.id: one.sha256 for one in found}.items()
    assert all(there.files.sound(digest) for _, digest in acknowledged)
    for digest in db.read(lambda session, _act: letters.list_registered_digests(session), now):
        data = there.files.get(digest)
        if data.startswith(b"%PDF"):
            letter = tmp_path / new_id()
            letter.write_bytes(data)
            assert check_file(letter, house=there).genuine
    db.run(lambda session, act: log.append(session, act, "a:thing:done", "x", {}), now)  # life goes on
    assert db.run(log.sign_checkpoint, now, key=there.log_key).size == size + 1
    assert "letter_issue" in dump.list_nonempty_tables(db.get_database())
