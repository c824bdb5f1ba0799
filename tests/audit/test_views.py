"""The public log endpoints: checkpoint, proofs, entries and tiles (C2SP tlog-tiles)."""

from hashlib import sha256
from pathlib import Path

import pytest
from flask import Flask
from flask.testing import FlaskClient
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.audit import keys, log, merkle, views
from portal.audit.keys import load_or_make_signer
from portal.audit.signed_note import Checkpoint, TlogProof, verify_checkpoint
from portal.core.actor import system_actor
from portal.core.errors import NotFound
from portal.web import responses
from tests.support.actors import make_actor
from tests.support.log import add

ENTRIES = 600


def node(left: bytes, right: bytes) -> bytes:
    return sha256(b"\x01" + left + right).digest()


def tree(hashes: list[bytes]) -> bytes:
    """Compute the root naively, following RFC 6962 section 2.1."""
    if len(hashes) == 1:
        return hashes[0]
    half = 1
    while half * 2 < len(hashes):
        half *= 2
    return node(tree(hashes[:half]), tree(hashes[half:]))


@pytest.fixture
def key(tmp_path: Path) -> keys.LogKey:
    return load_or_make_signer(tmp_path / "log.seed", "portal.example/log")


@pytest.fixture
def client(database: db.Database, key: keys.LogKey) -> FlaskClient:
    actor = make_actor()
    db.run(add, actor, count=ENTRIES)
    db.run(log.sign_checkpoint, system_actor(actor.at), key=key)
    db.run(add, actor, count=3)  # not signed yet
    app = Flask("portal")
    app.testing = True
    app.config["SESSION_COOKIE_SECURE"] = False
    app.extensions["rensho-log-key"] = key
    app.register_blueprint(views.bp)
    app.register_error_handler(NotFound, lambda error: (str(error), error.status))
    app.after_request(responses._add_default_headers)
    return app.test_client()


@pytest.mark.variation
def test_checkpoint_and_key_are_served_and_the_checkpoint_is_not_cached(
    client: FlaskClient, key: keys.LogKey
) -> None:
    response = client.get("/log/checkpoint")
    assert response.headers["Content-Type"] == "text/plain; charset=utf-8"
    assert response.headers["Cache-Control"] == "no-store"
    assert verify_checkpoint(response.text, key.verifier).size == ENTRIES
    assert client.get("/log/vkey").text.strip() == key.vkey


@pytest.mark.variation
@pytest.mark.parametrize("position", [0, 1, 255, 256, 511, 512, ENTRIES - 1])
def test_proof_leads_from_the_entry_to_the_checkpoint(
    client: FlaskClient, key: keys.LogKey, position: int
) -> None:
    proof = TlogProof.parse(client.get(f"/log/proof/{position}").text)
    data = client.get(f"/log/entry/{position}").data
    assert proof.index == position
    assert proof.extra == data
    checkpoint: Checkpoint = proof.verify(merkle.leaf_hash(data), key.verifier)
    assert checkpoint.size == ENTRIES


@pytest.mark.variation
@pytest.mark.parametrize("position", [ENTRIES, ENTRIES + 2, ENTRIES + 3, 1 << 63, 1 << 80])
def test_proof_beyond_the_checkpoint_returns_404(client: FlaskClient, position: int) -> None:
    assert client.get(f"/log/proof/{position}").status_code == 404


def test_entry_beyond_the_log_returns_404(client: FlaskClient) -> None:
    assert client.get(f"/log/entry/{ENTRIES + 2}").status_code == 200
    assert client.get(f"/log/entry/{ENTRIES + 3}").status_code == 404
    assert client.get(f"/log/entry/{1 << 70}").status_code == 404


def hashes(data: bytes) -> list[bytes]:
    """Split a tile into its 32-byte hashes."""
    assert len(data) % 32 == 0
    return [data[start : start + 32] for start in range(0, len(data), 32)]


@pytest.mark.variation
def test_tiles_rebuild_the_root(client: FlaskClient, key: keys.LogKey) -> None:
    """A client can compute the signed root from the tiles alone."""
    first, second = (client.get(f"/log/tile/0/{name}") for name in ("000", "001"))
    assert first.headers["Content-Type"] == "application/octet-stream"
    assert "immutable" in first.headers["Cache-Control"]
    third = client.get("/log/tile/0/002.p/88")
    tile_0, tile_1, tile_2 = hashes(first.data), hashes(second.data), hashes(third.data)
    assert (len(tile_0), len(tile_1), len(tile_2)) == (256, 256, 88)
    level_1 = hashes(client.get("/log/tile/1/000.p/2").data)
    assert level_1 == [tree(tile_0), tree(tile_1)]
    root = node(node(level_1[0], level_1[1]), tree(tile_2))
    assert root == verify_checkpoint(client.get("/log/checkpoint").text, key.verifier).root


def test_entry_bundles_hash_to_the_leaf_tiles(client: FlaskClient) -> None:
    for name, width in (("000", 256), ("002.p/88", 88)):
        data = client.get(f"/log/tile/entries/{name}").data
        entries = []
        while data:
            length = int.from_bytes(data[:2], "big")
            entries.append(data[2 : 2 + length])
            data = data[2 + length :]
        assert len(entries) == width
        assert [sha256(b"\x00" + entry).digest() for entry in entries] == hashes(
            client.get(f"/log/tile/0/{name}").data
        )


@pytest.mark.variation
@pytest.mark.parametrize(
    "path",
    [
        "0/002", "0/002.p/89", "0/002.p/0", "0/002.p/088", "0/000.p/256", "0/003", "0/x000/001", "0/0", "0/0000",
        "0/x001", "0/000/", "1/000", "1/000.p/3", "2/000.p/1", "63/000.p/1", "64/000.p/1", "00/000", "-1/000",
        "entries/002", "entries/002.p/89", "entries/x", "0/" + "x999/" * 8 + "999", "0/٠٠٠",
    ],
)  # fmt: skip
def test_invalid_tile_path_returns_404(client: FlaskClient, path: str) -> None:
    assert client.get(f"/log/tile/{path}").status_code == 404


@given(st.integers(0, 10**9), st.integers(1, 256))
def test_tile_path_parses_to_its_offset_and_width(number: int, width: int) -> None:
    digits = str(number).zfill(-(-len(str(number)) // 3) * 3)
    groups = [digits[start : start + 3] for start in range(0, len(digits), 3)]
    path = "/".join([*(f"x{group}" for group in groups[:-1]), groups[-1]])
    assert views.parse_tile(path if width == 256 else f"{path}.p/{width}") == (number * 256, width)


def test_tile_path_example_from_the_specification_is_parsed() -> None:
    assert views.parse_tile("x001/x234/067") == (1_234_067 * 256, 256)
