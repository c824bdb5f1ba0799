"""Witnesses cosign the checkpoint of the day; nothing is kept of an answer that does not hold."""

from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.audit import attestation, log, merkle
from portal.audit.signed_note import NoteError, Signer, TlogProof, Verifier
from portal.audit.witness import Cosigner
from portal.core.actor import system_actor
from portal.core.errors import NotFound
from tests.audit.test_views import write
from tests.audit.witness import FakeWitness

MORNING = datetime(2026, 12, 1, 3, tzinfo=UTC)
ACT = system_actor(MORNING)


@pytest.fixture
def key(tmp_path):
    return log.load_or_make_signer(tmp_path / "log.seed", "portal.example/log")


def grow(key, count):
    db.run(write, ACT, count=count)
    db.run(log.sign_checkpoint, ACT, key=key)


def attest(*witnesses, hours=0, wrong_by=0):
    """By name what went wrong, for those that were asked so many hours after the first morning."""
    at = MORNING + timedelta(hours=hours)
    for one in witnesses:
        one.ahead = (at - datetime.now(UTC)).total_seconds() + wrong_by
    return dict(
        attestation.request_attestations(
            system_actor(at), [attestation.create_witness(one.vkey, one.url) for one in witnesses]
        )
    )


def seen():
    return {one.name: one.size for one in db.read(attestation.list_latest_attestations, ACT)}


@pytest.mark.parametrize("kind", [4, 6], ids=["Ed25519", "ML-DSA-44"])
def test_a_witness_cosigns_once_a_day_while_the_log_grows(database, key, kind):
    with FakeWitness(key.vkey, "w", kind) as witness:
        assert attest(witness) == {}, "there is no checkpoint"
        grow(key, 5)
        assert attest(witness) == {"w": None}
        grow(key, 8)
        assert (attest(witness, hours=5), seen()) == ({}, {"w": 5})
        assert (attest(witness, hours=24), seen()) == ({"w": None}, {"w": 13})
        assert attest(witness, hours=48) == {}, "nothing is new"
    for position, size in ((4, 5), (5, 13)):
        files = db.read(attestation.build_attestation_files, ACT, position=position)
        proof = TlogProof.parse(files[f"{size}/entry-{position}.tlog-proof"].decode())
        point = proof.verify(merkle.leaf_hash(proof.extra), Verifier.parse(key.vkey))
        assert Cosigner.parse(witness.vkey).cosignature(point.text(), proof.checkpoint.split("\n\n")[1])
        assert "unknown.example" not in proof.checkpoint
    with pytest.raises(NotFound):
        db.read(attestation.build_attestation_files, ACT, position=13)


def test_who_failed_holds_up_nobody_and_signs_the_same_checkpoint_later(database, key):
    with FakeWitness(key.vkey, "away") as away, FakeWitness(key.vkey, "there") as there:
        grow(key, 5)
        away.instead = 503, ""
        attest(away, there)
        assert seen() == {"there": 5}
        grow(key, 2)
        away.instead = None
        assert (attest(away, there, hours=1), seen()) == ({"away": None}, {"away": 5, "there": 5})


def test_an_answer_that_was_lost_is_asked_for_again(database, key):
    with FakeWitness(key.vkey, "w") as witness:
        grow(key, 5)
        witness.size, witness.root = 5, db.read(lambda session, _: log.get_root_hash(session), ACT)
        assert attest(witness) == {"w": None}


@pytest.mark.parametrize(
    ("trouble", "said"),
    [
        ({"size": 9}, "has seen 9 entries"),
        ({"size": 3, "root": bytes(32)}, "inconsistent with the witness’s record"),
        (
            {"knows": Signer("portal.example/log", bytes(32)).verifier},
            "does not recognise the log verification key",
        ),
        ({"key_id": bytes(4)}, "not signed with a known key"),
        ({"instead": (200, "<html>\n")}, "malformed"),
        ({"instead": (200, "x" * 200_000)}, "too large"),
        ({"instead": (409, "9" * 5_000)}, "inconsistent with the witness’s record"),
        ({"url": "http://127.0.0.1:1"}, "No valid response"),
    ],
)
def test_trouble_is_said_and_nothing_kept(database, key, trouble, said):
    with FakeWitness(key.vkey, "w") as witness:
        grow(key, 5)
        vars(witness).update(trouble)
        assert said in str(attest(witness)["w"])
    assert seen() == {}


@pytest.mark.parametrize("kind", [4, 6])
def test_a_wrong_time_and_a_forged_signature_are_not_kept(database, key, kind):
    with FakeWitness(key.vkey, "w", kind) as witness:
        grow(key, 5)
        for seconds in (-7_200, 1 << 62):
            assert "clock" in str(attest(witness, wrong_by=seconds)["w"])
        witness.key = FakeWitness(key.vkey, "w", kind).key
        assert "signature from w is invalid" in str(attest(witness)["w"])
    assert seen() == {}


def test_what_is_no_witnesss_key_is_refused(key):
    good = FakeWitness(key.vkey).vkey
    for vkey in ("", "w", key.vkey, good[:-4], "other" + good):
        with pytest.raises(NoteError, match="not a cosignature key"):
            Cosigner.parse(vkey)
