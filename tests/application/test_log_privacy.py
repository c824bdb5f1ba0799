"""The public log reveals nothing about members' activity to anonymous users (invariant 6).

The tests fetch everything that the log serves publicly and search it for members, users, works and tallies,
and for digests that anyone could compute by guessing those values.
"""

import json
from collections.abc import Sequence
from datetime import UTC, datetime
from hashlib import sha256

import pytest
import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.audit import commitment, log
from portal.core.actor import system_actor
from portal.core.digest import canonical_json
from portal.signoffs.receipts.verification import verify_logged
from tests.application.demo_site import Installation, Persona, sign_in
from tests.support.app import create_test_app
from tests.support.databases import use_sqlite_copy
from tests.support.log import served
from tests.support.rows import insert

pytestmark = pytest.mark.integration

_CONFIDENTIAL_QUERIES = (
    "SELECT id FROM member",
    "SELECT id FROM person",
    "SELECT id FROM signoff",
    "SELECT id FROM works_submission",
    "SELECT id FROM round",
    "SELECT name FROM person",
    "SELECT email FROM person",
    "SELECT title FROM works_row",
    "SELECT title_en FROM works_row",
    "SELECT digest FROM signoff",
    "SELECT digest FROM works_submission",
)
_NAMES = "SELECT names FROM member"


def load_confidential_values(database: db.Database) -> set[str]:
    """Return the IDs, names and titles that must not appear in the public log."""
    values: set[str] = set()
    with database.read.connect() as connection:
        for query in _CONFIDENTIAL_QUERIES:
            values.update(connection.scalars(sa.text(query)))
        for names in connection.scalars(sa.text(_NAMES)):
            values.update(json.loads(names).values())
    # Very short values occur in any page by chance.
    return {value for value in values if value and len(value) > 3}


def guess_digests(words: set[str]) -> set[str]:
    """Return the digests that anyone could compute after guessing one of *words*."""
    return {
        sha256(data).hexdigest()
        for word in words
        for data in (word.encode(), canonical_json(word), canonical_json({"title": word}))
    }


def find_leaks(data: str, words: set[str]) -> set[str]:
    """Return the *words*, and the digests of them, that occur in *data*."""
    return {
        value for value in words | guess_digests(words) if value in data or json.dumps(value)[1:-1] in data
    }


@pytest.fixture
def checkpointed_app(demo_app: Flask) -> Flask:
    """Return the application with a current checkpoint, so that proofs and tiles are served too."""
    db.run(log.sign_checkpoint, system_actor(datetime.now(UTC)), key=demo_app.extensions["rensho-log-key"])
    return demo_app


def load_entry_contents(database: db.Database) -> Sequence[tuple[int, str]]:
    with database.read.connect() as connection:
        rows = connection.execute(
            sa.text("SELECT position, content FROM log_entry WHERE content IS NOT NULL ORDER BY position")
        )
        return [(position, content) for position, content in rows]


@pytest.mark.asvs("14.2.4", "16.2.5")
def test_public_log_reveals_no_member_user_or_work_data(checkpointed_app: Flask, demo: Installation) -> None:
    secrets = load_confidential_values(demo.database)
    assert len(secrets) > 50
    leaks = {
        url: find_leaks(data.decode("utf-8", "ignore"), secrets)
        for url, data in served(checkpointed_app, demo.database)
    }
    assert len(leaks) > 100
    assert {url: leaked for url, leaked in leaks.items() if leaked} == {}


def test_confidential_log_entries_are_served_as_equal_length_commitments(
    checkpointed_app: Flask, demo: Installation
) -> None:
    """Except for issued letters, an entry has only a time and a hash: no tally, count or kind."""
    lengths = set()
    for url, data in served(checkpointed_app, demo.database):
        if not url.startswith("/log/entry/"):
            continue
        entry = json.loads(data)
        if entry.get("kind") in commitment.PUBLIC_KINDS:
            continue
        assert set(entry) == {"v", "at", "content"}, url
        assert entry["content"].startswith("sha256:")
        lengths.add(len(data))
    assert len(lengths) == 1


def test_no_log_entry_contains_unsalted_digest_of_its_content(demo: Installation) -> None:
    """Someone who guesses an entry's entire content cannot confirm the guess."""
    with demo.database.read.connect() as connection:
        rows = connection.execute(
            sa.text("SELECT entry, content FROM log_entry WHERE content IS NOT NULL")
        ).all()
        assert rows
        for entry, content in rows:
            guess = canonical_json(json.loads(content))
            assert sha256(guess).hexdigest() not in bytes(entry).decode()


def test_leak_search_finds_member_data_in_confidential_log_content(demo: Installation) -> None:
    secrets = load_confidential_values(demo.database)
    entries = load_entry_contents(demo.database)
    # About half contain such data. The number of sign-in entries depends on which tests ran earlier.
    assert sum(bool(find_leaks(content, secrets)) for _, content in entries) > len(entries) / 3
    assert any("tally" in content or "works" in content for _, content in entries)


def test_leak_search_finds_member_name_only_when_log_entry_is_public(
    monkeypatch: pytest.MonkeyPatch, tmp_path, sqlite_template
) -> None:

    def use_case(session, actor):
        member = insert(session, "member", names={"en": "Takahashi Eizo Inc."})
        log.append(session, actor, "members:invitation:sent", member["id"], {"names": "Takahashi Eizo Inc."})

    for is_public in (False, True):
        if is_public:
            monkeypatch.setattr(commitment, "is_public_kind", lambda _kind: True)
        folder = tmp_path / str(is_public)
        folder.mkdir()
        with use_sqlite_copy(sqlite_template, folder):
            app = create_test_app(folder)
            actor = system_actor(datetime.now(UTC))
            db.run(use_case, actor)
            db.run(log.sign_checkpoint, actor, key=app.extensions["rensho-log-key"])
            secrets = load_confidential_values(db.get_database())
            leaks = {
                url
                for url, data in served(app, db.get_database())
                if find_leaks(data.decode("utf-8", "ignore"), secrets)
            }
        urls = {"/log?before=1", "/log/entry/0", "/log/proof/0 (extra)", "/log/tile/entries/000.p/1"}
        assert leaks == (urls if is_public else set())


# --- Staff access ---


def test_only_staff_can_read_content_of_confidential_log_entries(checkpointed_app: Flask, personas) -> None:
    staff = next(persona for name, persona in personas.items() if name.startswith("staff"))
    client = sign_in(checkpointed_app, staff)
    page = client.get("/log").text
    kinds = [line for line in page.split("<code>") if ":" in line.partition("</code>")[0]]
    assert len(kinds) >= 40
    with db.get_database().read.connect() as connection:
        position, kind, entry = connection.execute(
            sa.text("SELECT position, kind, entry FROM log_entry WHERE content IS NOT NULL LIMIT 1")
        ).one()
    response = client.get(f"/log/entry/{position}/opening.json")
    assert response.json["content"]["kind"] == kind
    assert commitment.verify_opening(bytes(entry), response.json)
    for name in ("anonymous", "member"):
        other = sign_in(checkpointed_app, personas[name])
        assert other.get(f"/log/entry/{position}/opening.json").status_code in {303, 403, 404}
        assert kind not in other.get("/log").text


# --- Members' proofs ---


def test_signoff_log_proof_verifies_offline_and_is_private_to_its_member(
    checkpointed_app: Flask, personas
) -> None:
    with db.get_database().read.connect() as connection:
        rows = connection.execute(
            sa.text(
                "SELECT signoff.id, signoff.digest, seat.id, seat.person_id, seat.member_id FROM signoff "
                "JOIN seat ON seat.member_id = signoff.member_id AND seat.ended_at IS NULL ORDER BY signoff.id"
            )
        ).all()
    (signoff_id, digest, seat_id, person_id, member_id), *_others = rows
    client = sign_in(checkpointed_app, Persona("voter", person_id, seat_id, member_id))
    url = f"/signoffs/{signoff_id}/proof.json"
    assert url in client.get(f"/signoffs/{signoff_id}").text
    response = client.get(url)
    assert response.headers["Cache-Control"] == "no-store"
    vkey = checkpointed_app.test_client().get("/log/vkey").text
    assert verify_logged(response.json, vkey)
    assert response.json["receipt"]["digest"] == digest
    assert not verify_logged({**response.json, "opening": {}}, vkey)
    outsider = next(row for row in rows if row.member_id != member_id)
    other = sign_in(checkpointed_app, Persona("other", outsider.person_id, outsider[2], outsider.member_id))
    assert other.get(url).status_code == 404
    assert checkpointed_app.test_client().get(url).status_code == 303
