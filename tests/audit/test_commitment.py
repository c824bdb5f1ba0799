"""Non-public log entries are stored as commitments that only their own opening can verify."""

import json
from datetime import UTC, datetime
from hashlib import sha256

import pytest
import sqlalchemy as sa
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.audit import commitment, integrity, log, merkle
from portal.audit.keys import load_or_make_signer
from portal.audit.public_log import get_public_entry, list_public_entries
from portal.core.actor import system_actor
from portal.core.errors import Forbidden
from portal.core.permissions import Role
from tests.support.actors import make_actor
from tests.support.log import forge

AT = datetime(2026, 11, 21, 3, 4, 5, 678901, UTC)
KIND = "members:invitation:declined"
ACTOR = make_actor(Role.manager, member_id="member-of-whom", at=AT)


def write(session, actor, *, kind=KIND, subject="subject-1", payload=None):
    log.append(session, actor, kind, subject, payload or {"works": 41, "title": "霧の灯台"})


def get_only_entry():
    (entry,) = db.read(log.list_log_entries, make_actor(Role.auditor))
    return entry


def find_opening(kind=KIND, subject="subject-1"):
    return db.read(lambda s, _a: log.find_opening(s, kind, subject), ACTOR)


def list_problems(key=None):
    return [str(item) for item in db.read(lambda s, _a: integrity.verify_log(s, key), ACTOR).problems]


def test_private_entry_holds_only_a_commitment_that_its_opening_verifies(database):
    db.run(write, ACTOR)
    entry = get_only_entry()
    assert not entry.is_public
    assert entry.content == {
        "kind": KIND,
        "subject": "subject-1",
        "person": entry.content["person"],
        "payload": {"works": 41, "title": "霧の灯台"},
    }
    leaf_data = json.loads(entry.data)
    assert set(leaf_data) == {"v", "at", "content"}
    assert (leaf_data["v"], leaf_data["at"]) == (1, "2026-11-21T03:04:05.678901Z")
    opening = find_opening()
    assert opening["content"] == entry.content
    salt = bytes.fromhex(opening["salt"])
    assert len(salt) == 16
    canonical = json.dumps(entry.content, ensure_ascii=False, separators=(",", ":"), sort_keys=True)
    assert leaf_data["content"] == "sha256:" + sha256(salt + canonical.encode()).hexdigest()
    assert entry.content["person"] == "sha256:" + sha256(salt + ACTOR.person_id.encode()).hexdigest()
    assert commitment.verify_opening(entry.data, opening)


def test_identical_entries_have_different_commitments(database):
    for _ in range(2):
        db.run(write, ACTOR)
    first, second = (
        json.loads(item.data)["content"] for item in db.read(log.list_log_entries, make_actor(Role.auditor))
    )
    assert first != second


def test_commitments_have_the_same_length_for_any_content(database):
    db.run(write, ACTOR)
    db.run(write, ACTOR, subject="x", payload={"long": "a" * 9_000})
    assert len({len(item.data) for item in db.read(log.list_log_entries, make_actor(Role.auditor))}) == 1


def test_only_issued_letter_and_log_maintenance_entries_are_public():
    letters = {
        f"letters:letter:{verb}" for verb in ("issued", "archived", "published", "withdrawn", "superseded")
    }
    assert letters | {"audit:key:changed", "audit:log:recovered"} == commitment.PUBLIC_KINDS


@pytest.mark.parametrize("kind", sorted(commitment.PUBLIC_KINDS))
def test_public_entry_is_readable_and_has_no_opening(database, kind):
    db.run(write, ACTOR, kind=kind)
    entry = get_only_entry()
    assert entry.is_public
    leaf_data = json.loads(entry.data)
    assert (leaf_data["kind"], leaf_data["subject"], leaf_data["payload"]["works"]) == (kind, "subject-1", 41)
    assert find_opening(kind) is None
    (public_entry,) = db.read(list_public_entries, ACTOR)
    assert (public_entry.kind, public_entry.subject) == (kind, "subject-1")


def test_public_view_of_private_entry_has_only_position_time_and_hash(database):
    db.run(write, ACTOR)
    (public_entry,) = db.read(list_public_entries, ACTOR)
    assert (public_entry.position, public_entry.kind, public_entry.subject, public_entry.at) == (
        0,
        None,
        None,
        AT,
    )
    assert public_entry.leaf == merkle.leaf_hash(public_entry.data)
    assert db.read(get_public_entry, ACTOR, position=0) == public_entry
    assert db.read(get_public_entry, ACTOR, position=1) is None
    assert "subject-1" not in repr(public_entry)


def test_only_staff_can_get_an_opening_by_position(database):
    db.run(write, ACTOR)
    assert db.read(log.get_opening_at, make_actor(Role.auditor), position=0) == find_opening()
    assert db.read(log.get_opening_at, make_actor(Role.auditor), position=7) is None
    with pytest.raises(Forbidden):
        db.read(log.get_opening_at, ACTOR, position=0)


def test_committed_content_is_copied_at_append_time(database):
    def use_case(session, actor):
        payload = {"works": [1]}
        log.append(session, actor, KIND, "x", payload)
        payload["works"].append(2)

    db.run(use_case, ACTOR)
    assert get_only_entry().content["payload"] == {"works": [1]}
    assert list_problems() == []


@pytest.mark.variation
@given(
    st.dictionaries(st.text(), st.integers(-99, 99) | st.text() | st.none()),
    st.binary(min_size=16, max_size=16),
)
def test_opening_with_changed_content_salt_or_algorithm_is_rejected(payload, salt):
    content = {"kind": KIND, "subject": "s", "person": None, "payload": payload}
    entry = commitment.encode_entry(content, AT, salt)
    opening = {"salt": salt.hex(), "content": content}
    assert commitment.verify_opening(entry, opening)
    assert not commitment.verify_opening(entry, {**opening, "content": {**content, "subject": "t"}})
    assert not commitment.verify_opening(
        entry, {**opening, "salt": bytes(16 - 1).hex() + f"{salt[-1] ^ 1:02x}"}
    )
    assert not commitment.verify_opening(entry.replace(b"sha256:", b"sha512:"), opening)


@pytest.mark.parametrize(
    "opening", [{}, {"salt": "zz", "content": {}}, {"salt": "", "content": {}}, {"salt": None, "content": {}}]
)
def test_malformed_opening_is_rejected(opening):
    entry = commitment.encode_entry(
        {"kind": KIND, "subject": "s", "person": None, "payload": {}}, AT, bytes(16)
    )
    assert not commitment.verify_opening(entry, opening)
    for data in (b"", b"[]", b"1", b"{}", b"\xff"):
        assert not commitment.verify_opening(data, opening)


def test_opening_with_overlong_salt_is_rejected():
    """A salt of any length would allow bytes of the content to be passed off as salt."""
    content = {"kind": KIND}
    salt = bytes(16)
    entry = b'{"content":"' + commitment.compute_entry_commitment(salt + b"more", content).encode() + b'"}'
    assert not commitment.verify_opening(entry, {"salt": (salt + b"more").hex(), "content": content})


@pytest.mark.parametrize(
    ("statement", "problem"),
    [
        ("UPDATE log_entry SET salt = (SELECT salt FROM log_entry WHERE position = 0) WHERE position = 1", "does not match its stored content"),
        ("UPDATE log_entry SET content = (SELECT content FROM log_entry WHERE position = 0) WHERE position = 1", "does not match its stored content"),
        ("UPDATE log_entry SET content = NULL WHERE position = 1", "does not match its stored content"),
        ("UPDATE log_entry SET content = '[]' WHERE position = 1", "does not match its stored content"),
        ("UPDATE log_entry SET kind = 'members:member:added' WHERE position = 1", "Entry 1 does not match its database row"),
        ("UPDATE log_entry SET subject = 'other' WHERE position = 1", "Entry 1 does not match its database row"),
        ("UPDATE log_entry SET person = 'other' WHERE position = 1", "Entry 1 does not match its database row"),
        ("UPDATE log_entry SET person = NULL WHERE position = 1", "Entry 1 does not match its database row"),
        ("UPDATE log_entry SET salt = NULL, kind = 'members:member:added' WHERE position = 1", "Entry 1 does not match its database row"),
    ],
)  # fmt: skip
def test_integrity_check_detects_tampering_with_private_entries(database, statement, problem):
    for number in range(3):
        db.run(write, make_actor(Role.manager, at=AT), subject=f"s{number}")
    assert list_problems() == []
    forge(database, statement)
    problems = list_problems()
    assert any(problem in item for item in problems), problems


def test_erasing_a_salt_removes_the_opening_and_keeps_the_log_valid(database, tmp_path):
    key = load_or_make_signer(tmp_path / "log.key", "log.association.example")
    for number in range(3):
        db.run(write, ACTOR, subject=f"s{number}")
    db.run(log.sign_checkpoint, system_actor(AT), key=key)
    forge(database, "UPDATE log_entry SET salt = NULL, content = NULL, person = NULL WHERE position = 1")
    assert list_problems(key) == []
    assert find_opening(subject="s1") is None
    assert find_opening(subject="s2") is not None
    with database.readers() as session:
        proof = log.find_inclusion_proof(session, KIND, "s1")
        assert proof is not None
        proof.verify(merkle.leaf_hash(proof.extra), key.verifier)
        assert session.scalar(sa.text("SELECT count(*) FROM log_entry WHERE salt IS NULL")) == 1
