"""Witnesses cosign the day's checkpoint, and invalid responses are not stored."""

from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.audit import attestation, log, merkle
from portal.audit.keys import load_or_make_signer
from portal.audit.signed_note import NoteError, Signer, TlogProof, Verifier
from portal.audit.witness import Cosigner
from portal.core.actor import system_actor
from portal.core.errors import NotFound
from tests.audit.witness import FakeWitness
from tests.support.log import add

MORNING = datetime(2026, 12, 1, 3, tzinfo=UTC)
ACTOR = system_actor(MORNING)


@pytest.fixture
def key(tmp_path):
    return load_or_make_signer(tmp_path / "log.seed", "portal.example/log")


def grow(key, count):
    """Append *count* entries and sign a checkpoint."""
    db.run(add, ACTOR, count=count)
    db.run(log.sign_checkpoint, ACTOR, key=key)


def attest(*witnesses, hours=0, clock_skew=0):
    """Request attestations *hours* after MORNING. Return the error, or None, of each witness contacted."""
    at = MORNING + timedelta(hours=hours)
    for witness in witnesses:
        witness.clock_offset = (at - datetime.now(UTC)).total_seconds() + clock_skew
    return dict(
        attestation.request_attestations(
            system_actor(at), [attestation.create_witness(witness.vkey, witness.url) for witness in witnesses]
        )
    )


def attested_sizes():
    return {witness.name: witness.size for witness in db.read(attestation.list_latest_attestations, ACTOR)}


@pytest.mark.parametrize("kind", [4, 6], ids=["Ed25519", "ML-DSA-44"])
def test_witness_cosigns_once_a_day_while_the_log_grows(database, key, kind):
    with FakeWitness(key.vkey, "w", kind) as witness:
        assert attest(witness) == {}, "there is no checkpoint"
        grow(key, 5)
        assert attest(witness) == {"w": None}
        grow(key, 8)
        assert (attest(witness, hours=5), attested_sizes()) == ({}, {"w": 5})
        assert (attest(witness, hours=24), attested_sizes()) == ({"w": None}, {"w": 13})
        assert attest(witness, hours=48) == {}, "nothing is new"
    for position, size in ((4, 5), (5, 13)):
        files = db.read(attestation.build_attestation_files, ACTOR, position=position)
        proof = TlogProof.parse(files[f"{size}/entry-{position}.tlog-proof"].decode())
        checkpoint = proof.verify(merkle.leaf_hash(proof.extra), Verifier.parse(key.vkey))
        assert Cosigner.parse(witness.vkey).cosignature(checkpoint.text(), proof.checkpoint.split("\n\n")[1])
        assert "unknown.example" not in proof.checkpoint
    with pytest.raises(NotFound):
        db.read(attestation.build_attestation_files, ACTOR, position=13)


def test_failed_witness_blocks_no_other_and_later_cosigns_the_same_checkpoint(database, key):
    with FakeWitness(key.vkey, "away") as down, FakeWitness(key.vkey, "there") as up:
        grow(key, 5)
        down.instead = 503, ""
        attest(down, up)
        assert attested_sizes() == {"there": 5}
        grow(key, 2)
        down.instead = None
        assert (attest(down, up, hours=1), attested_sizes()) == ({"away": None}, {"away": 5, "there": 5})


def test_lost_cosignature_is_requested_again(database, key):
    with FakeWitness(key.vkey, "w") as witness:
        grow(key, 5)
        witness.size, witness.root = 5, db.read(lambda session, _: log.get_root_hash(session), ACTOR)
        assert attest(witness) == {"w": None}


@pytest.mark.parametrize(
    ("fault", "message"),
    [
        ({"size": 9}, "has seen 9 entries"),
        ({"size": 3, "root": bytes(32)}, "inconsistent with the witness’s record"),
        (
            {"log_verifier": Signer("portal.example/log", bytes(32)).verifier},
            "does not recognise the log verification key",
        ),
        ({"key_id": bytes(4)}, "not signed with a known key"),
        ({"instead": (200, "<html>\n")}, "malformed"),
        ({"instead": (200, "x" * 200_000)}, "too large"),
        ({"instead": (409, "9" * 5_000)}, "inconsistent with the witness’s record"),
        ({"url": "http://127.0.0.1:1"}, "No valid response"),
    ],
)
def test_witness_error_is_reported_and_no_attestation_is_stored(database, key, fault, message):
    with FakeWitness(key.vkey, "w") as witness:
        grow(key, 5)
        vars(witness).update(fault)
        assert message in str(attest(witness)["w"])
    assert attested_sizes() == {}


@pytest.mark.parametrize("kind", [4, 6])
def test_cosignature_with_wrong_time_or_forged_signature_is_not_stored(database, key, kind):
    with FakeWitness(key.vkey, "w", kind) as witness:
        grow(key, 5)
        for seconds in (-7_200, 1 << 62):
            assert "clock" in str(attest(witness, clock_skew=seconds)["w"])
        witness.key = FakeWitness(key.vkey, "w", kind).key
        assert "signature from w is invalid" in str(attest(witness)["w"])
    assert attested_sizes() == {}


def test_invalid_witness_key_is_rejected(key):
    valid_key = FakeWitness(key.vkey).vkey
    for vkey in ("", "w", key.vkey, valid_key[:-4], "other" + valid_key):
        with pytest.raises(NoteError, match="not a cosignature key"):
            Cosigner.parse(vkey)
