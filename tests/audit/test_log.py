"""The log on a real database: no gaps, atomic with the change, and never signed for two histories."""

import base64
import json
import pkgutil
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from hashlib import sha256

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit import integrity, log, merkle
from portal.audit.keys import load_or_make_signer
from portal.audit.log import sign_checkpoint
from portal.audit.signed_note import NoteError, TlogProof, verify_checkpoint
from portal.core.actor import system_actor
from portal.core.errors import Forbidden
from portal.core.permissions import Role
from tests.audit.tables import TABLES
from tests.support.actors import make_actor
from tests.support.log import ACTOR, AT, add, check, forge, proof

pytestmark = pytest.mark.both_databases

AUDITOR = make_actor(Role.auditor, at=AT)


def all_entries(limit=500):
    return db.read(log.list_log_entries, AUDITOR, limit=limit)[::-1]


def test_log_entry_stores_its_fields_and_hashes_the_person_id(database):
    actor = make_actor(Role.signatory, at=AT, member_id="m")
    db.run(lambda s, a: log.append(s, a, "letters:letter:issued", "abc", {"x": "髙橋", "n": 1}), actor)
    (entry,) = all_entries()
    assert (entry.position, entry.kind, entry.subject, entry.at) == (0, "letters:letter:issued", "abc", AT)
    assert json.loads(entry.data) == {
        "v": 1,
        "kind": "letters:letter:issued",
        "at": "2026-11-21T03:04:05.678901Z",
        "subject": "abc",
        "person": entry.content["person"],
        "payload": {"x": "髙橋", "n": 1},
    }
    assert db.read(lambda s, _a: log.find_opening(s, entry.kind, "abc"), ACTOR) is None
    assert actor.person_id not in entry.data.decode()
    with database.readers() as session:
        salt, person = session.execute(sa.text("SELECT salt, person FROM log_entry")).one()
    assert entry.content["person"] == "sha256:" + sha256(bytes(salt) + person.encode()).hexdigest()
    assert entry.leaf == merkle.leaf_hash(entry.data)


def test_system_log_entries_have_no_person(database):
    db.run(add, ACTOR)
    assert all_entries()[0].content["person"] is None


@pytest.mark.asvs("2.3.3")
def test_rolled_back_transaction_leaves_no_entries_or_position_gaps(database, log_key):
    def append_and_fail(session, actor):
        add(session, actor, count=3)
        session.flush()
        raise ZeroDivisionError

    for count in (1, 2, 5, 1):
        db.run(add, ACTOR, count=count)
        with pytest.raises(ZeroDivisionError):
            db.run(append_and_fail, ACTOR)
    assert [e.position for e in all_entries()] == list(range(9))
    assert check(log_key).is_intact


@pytest.mark.variation
def test_concurrent_appends_are_each_stored_once_without_gaps(database, log_key):
    barrier = threading.Barrier(8)

    def work(thread):
        barrier.wait()
        for n in range(5):
            db.run(add, ACTOR, count=2, subject=f"t{thread}-{n}-")

    threads = [threading.Thread(target=work, args=(n,)) for n in range(8)]
    [t.start() for t in threads]
    [t.join() for t in threads]
    entries = all_entries()
    assert [e.position for e in entries] == list(range(80))
    assert len({e.subject for e in entries}) == 80
    assert check(log_key) == integrity.LogCheck(80, 0, ())


def test_entries_of_one_transaction_keep_their_append_order(database):
    db.run(add, ACTOR, count=40)
    assert [e.subject for e in all_entries()] == [f"s{n}" for n in range(40)]


def test_log_payload_is_copied_at_append_time(database):
    def use_case(session, actor):
        payload = {"n": 1}
        log.append(session, actor, "a:b:c", "x", payload)
        payload["n"] = 2

    db.run(use_case, ACTOR)
    assert all_entries()[0].content["payload"] == {"n": 1}


@pytest.mark.parametrize(
    ("kind", "subject", "payload"),
    [
        ("letters", "s", {}),
        ("a:b", "s", {}),
        ("A:b:c", "s", {}),
        ("a:b:c", "", {}),
        ("a:b:c", "s" * 65, {}),
        ("a:b:c", "s", {"x": "あ" * 22_000}),
    ],
)
def test_entry_with_invalid_kind_subject_or_size_is_rejected(database, kind, subject, payload):
    with pytest.raises(ValueError, match=r"is not of the form|at most"):
        db.run(lambda s, a: log.append(s, a, kind, subject, payload), ACTOR)
    assert all_entries() == ()


def test_log_entry_is_limited_to_65535_bytes(database):
    overhead = 0

    def use_case(session, actor, length):
        log.append(session, actor, "letters:letter:issued", "s", {"x": "a" * length})

    db.run(use_case, ACTOR, length=1)
    overhead = len(all_entries()[0].data) - 1
    db.run(use_case, ACTOR, length=65_535 - overhead)
    assert len(all_entries()[1].data) == 65_535
    with pytest.raises(ValueError, match="65536 bytes"):
        db.run(use_case, ACTOR, length=65_536 - overhead)


@pytest.mark.parametrize("table", ["log_entry", "log_node", "log_checkpoint"])
@pytest.mark.parametrize("verb", ["DELETE FROM {}", "UPDATE {} SET {}={}"])
@pytest.mark.asvs("16.4.2")
def test_log_tables_reject_update_and_delete(database, log_key, table, verb):
    db.run(add, ACTOR)
    db.run(sign_checkpoint, ACTOR, key=log_key)
    column = {"log_entry": "subject", "log_node": "hash", "log_checkpoint": "text"}[table]
    with pytest.raises(sa.exc.DBAPIError, match="append-only"), database.write.begin() as connection:
        connection.exec_driver_sql(verb.format(table, column, column))


def test_inclusion_proofs_verify_and_exist_only_up_to_the_checkpoint(database, log_key):
    for n in range(7):
        db.run(add, ACTOR, count=n, start=n * 10)
    checkpoint = db.run(sign_checkpoint, ACTOR, key=log_key)
    db.run(add, ACTOR, count=4, start=100)  # after the checkpoint
    for entry in all_entries():
        inclusion = proof(entry.kind, entry.subject)
        if entry.position >= checkpoint.size:
            assert inclusion is None
            continue
        parsed = TlogProof.parse(inclusion.text())
        assert parsed.extra == entry.data
        assert parsed.verify(merkle.leaf_hash(parsed.extra), log_key.verifier).size == checkpoint.size
    assert proof("no:such:thing", "s0") is None


def test_inclusion_proof_is_for_the_latest_matching_entry(database, log_key):
    for n in range(3):
        db.run(lambda s, a, n=n: log.append(s, a, "letters:letter:issued", "same", {"n": n}), ACTOR)
    db.run(sign_checkpoint, ACTOR, key=log_key)
    assert json.loads(proof("letters:letter:issued", "same").extra)["payload"] == {"n": 2}


@pytest.mark.variation
def test_signing_an_unchanged_log_returns_the_same_checkpoint(database, log_key):
    db.run(add, ACTOR, count=3)
    first = db.run(sign_checkpoint, ACTOR, key=log_key)
    assert db.run(sign_checkpoint, system_actor(AT + timedelta(days=1)), key=log_key) == first
    assert log_key.memory.read_text() == first.text
    db.run(add, ACTOR)
    second = db.run(sign_checkpoint, ACTOR, key=log_key)
    assert second.size == 4
    assert db.read(lambda s, _a: log.get_latest_checkpoint(s), ACTOR) == second
    assert check(log_key).is_intact


def test_an_empty_log_can_be_signed_and_grows_from_there(database, log_key):
    assert db.run(sign_checkpoint, ACTOR, key=log_key).size == 0
    db.run(add, ACTOR, count=3)
    assert db.run(sign_checkpoint, ACTOR, key=log_key).size == 3
    assert check(log_key) == integrity.LogCheck(3, 2, ())


def test_checkpoint_excludes_entries_of_its_own_transaction(database, log_key):
    def append_and_sign(session, actor):
        add(session, actor)
        return log.sign_checkpoint(session, actor, log_key)

    assert db.run(append_and_sign, ACTOR).size == 0
    assert db.run(sign_checkpoint, ACTOR, key=log_key).size == 1


def test_checkpoint_signed_after_a_crash_equals_the_one_saved_before(database, log_key):
    db.run(add, ACTOR, count=3)

    def crash(session, actor):
        log.sign_checkpoint(session, actor, log_key)
        raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        db.run(crash, ACTOR)
    saved_text = log_key.memory.read_text()
    assert db.run(sign_checkpoint, ACTOR, key=log_key).text == saved_text


def run_startup_check(key):
    db.read(lambda session, _actor: log.require_consistent(session, key), ACTOR)


def test_database_behind_or_forked_from_the_signed_checkpoint_is_rejected(database, log_key, tmp_path):
    db.run(add, ACTOR, count=5)
    db.run(sign_checkpoint, ACTOR, key=log_key)
    run_startup_check(log_key)
    old_copy = db.Database(f"sqlite:///{tmp_path / 'old.db'}")  # an old copy: no entries yet
    with old_copy.write.begin() as connection:
        db.Base.metadata.create_all(connection, tables=TABLES)
    db.set_database(old_copy)
    with pytest.raises(log.LogInconsistentError, match="has 0 entries, but a signed checkpoint covers 5"):
        run_startup_check(log_key)
    db.run(add, ACTOR, count=5, start=50)  # same size, different history
    with pytest.raises(log.LogInconsistentError, match="does not match the signed checkpoint"):
        run_startup_check(log_key)
    db.run(add, ACTOR, count=3)
    with pytest.raises(log.LogInconsistentError, match="does not match the signed checkpoint"):
        db.run(sign_checkpoint, ACTOR, key=log_key)
    assert db.read(lambda s, _a: log.get_latest_checkpoint(s), ACTOR) is None
    assert verify_checkpoint(log_key.memory.read_text(), log_key.verifier).size == 5
    assert any("does not match the signed checkpoint" in str(p) for p in check(log_key).problems)
    old_copy.dispose()


@pytest.mark.parametrize(
    "interrupted_function",
    [
        "portal.audit.keys.LogKey.read_last_checkpoint",
        "portal.audit.log.get_latest_checkpoint",
        "portal.audit.integrity._count_problems",
    ],
)
def test_log_checks_pass_during_concurrent_appends_and_signing(
    database, log_key, monkeypatch, interrupted_function
):
    """Start-up, ``/readyz`` and ``portal doctor`` check the log while the portal is running."""
    original, checking_thread = pkgutil.resolve_name(interrupted_function), threading.current_thread()

    def append_and_sign():
        db.run(add, ACTOR)
        db.run(sign_checkpoint, ACTOR, key=log_key)

    def interleaved(*args):
        if threading.current_thread() is checking_thread:
            with ThreadPoolExecutor(1) as pool:
                pool.submit(append_and_sign).result()
        return original(*args)

    append_and_sign()
    monkeypatch.setattr(interrupted_function, interleaved)
    run_startup_check(log_key)
    assert check(log_key).problems == ()


def test_signing_the_log_with_an_unknown_key_is_rejected(database, log_key, tmp_path):
    db.run(add, ACTOR)
    db.run(sign_checkpoint, ACTOR, key=log_key)
    other = load_or_make_signer(tmp_path / "other" / "log.key", log_key.origin)
    with pytest.raises(log.LogInconsistentError, match="log are missing from"):
        db.run(sign_checkpoint, ACTOR, key=other)


@pytest.mark.parametrize(
    ("statement", "problem"),
    [
        ("UPDATE log_entry SET subject = 'other' WHERE position = 3", "Entry 3 does not match its database row"),
        ("UPDATE log_entry SET leaf = (SELECT leaf FROM log_entry WHERE position = 1) WHERE position = 3", "Entry 3 does not match its stored hash"),
        ("UPDATE log_entry SET entry = (SELECT entry FROM log_entry WHERE position = 1) WHERE position = 3", "root"),
        ("DELETE FROM log_entry WHERE position = 3", "Entry 3 is missing"),
        ("DELETE FROM log_entry WHERE position = 6", "The recorded log size is 7, but there are 6"),
        ("DELETE FROM log_node WHERE level = 1 AND place = 0", "node 0 at level 1"),
        ("UPDATE log_node SET hash = (SELECT hash FROM log_node WHERE level=0 AND place=0) WHERE level = 1 AND place = 1", "node 1 at level 1"),
        ("UPDATE log_head SET size = 6", "The recorded log size is 6"),
        ("INSERT INTO log_node (level, place, hash) SELECT 5, 5, hash FROM log_node WHERE level=0 AND place=0", "nodes"),
        ("UPDATE log_checkpoint SET text = replace(text, '7', '6')", "Checkpoint for log size 7"),
        ("UPDATE log_checkpoint SET size = 6", "specifies a different size"),
        ("UPDATE log_entry SET at = (SELECT at FROM log_entry WHERE position = 0) WHERE position = 3", "Entry 3 does not match its database row"),
    ],
)  # fmt: skip
def test_integrity_check_detects_tampering_with_log_tables(database, log_key, statement, problem):
    for n in range(7):
        db.run(add, make_actor(Role.counsel, at=AT + timedelta(seconds=n)), start=n)
    db.run(sign_checkpoint, ACTOR, key=log_key)
    assert check(log_key) == integrity.LogCheck(7, 1, ())
    forge(database, statement)
    problems = [str(p) for p in check(log_key).problems]
    assert any(problem in p for p in problems), problems


def test_log_entries_are_paginated_filtered_and_hidden_from_members(database):
    db.run(add, ACTOR, count=30)
    db.run(add, ACTOR, count=5, kind="a:b:c", subject="x")
    page = db.read(log.list_log_entries, AUDITOR, limit=20)
    assert [e.position for e in page] == list(range(34, 14, -1))
    assert [e.position for e in db.read(log.list_log_entries, AUDITOR, before=15, limit=20)] == list(
        range(14, -1, -1)
    )
    assert len(db.read(log.list_log_entries, AUDITOR, kind="a:b:c")) == 5
    assert db.read(log.get_log_entry, AUDITOR, position=7).subject == "s7"
    assert db.read(log.get_log_entry, AUDITOR, position=99) is None
    with pytest.raises(Forbidden):
        db.read(log.list_log_entries, make_actor(Role.signatory, member_id="m"))


def test_key_file_is_created_once_with_private_mode_and_validated_on_load(tmp_path):
    path = tmp_path / "keys" / "log.key"
    vkeys = []
    threads = [
        threading.Thread(target=lambda: vkeys.append(load_or_make_signer(path, "o.example").vkey))
        for _ in range(12)
    ]
    [t.start() for t in threads]
    [t.join() for t in threads]
    assert len(vkeys) == 12
    assert len(set(vkeys)) == 1
    assert path.stat().st_mode & 0o777 == 0o600
    assert [p.name for p in path.parent.iterdir()] == ["log.key"]
    assert base64.b64decode(vkeys[0].split("+", 2)[2])[0] == 1
    path.write_text("zz")
    with pytest.raises(NoteError, match="64 hexadecimal"):
        load_or_make_signer(path, "o.example")
