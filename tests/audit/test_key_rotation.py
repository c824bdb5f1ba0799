"""Rotating the log key in service: verification works with both the old and the new key."""

import pytest

from portal import db
from portal.audit import keys, log, merkle
from portal.audit.keys import PREVIOUS_SEED_FILE, load_or_make_signer, rotate_log_key
from portal.audit.log import sign_checkpoint
from portal.audit.signed_note import NoteError, TlogProof, verify_checkpoint
from tests.support.log import ACTOR, add, check, proof

pytestmark = pytest.mark.both_databases

ORIGIN = "log.association.example"


@pytest.fixture
def path(tmp_path):
    return tmp_path / "keys" / "log.seed"


def rotate(path):
    return rotate_log_key(path, ORIGIN)


def test_old_and_new_log_keys_both_sign_until_the_old_key_is_removed(database, path):
    old = load_or_make_signer(path, ORIGIN)
    db.run(lambda s, a: add(s, a, count=3), ACTOR)
    db.run(sign_checkpoint, ACTOR, key=old)
    early_proof = proof("letters:letter:issued", "s1")
    new = rotate(path)
    assert new.vkey != old.vkey
    assert (new.original_verifier, new.verifiers) == (old.verifier, (new.verifier, old.verifier))

    db.run(lambda s, a: add(s, a, count=1, start=3), ACTOR)
    dual_signed = db.run(sign_checkpoint, ACTOR, key=new).text
    assert verify_checkpoint(dual_signed, old.verifier) == verify_checkpoint(dual_signed, new.verifier)
    assert verify_checkpoint(dual_signed, new.verifier).size == 4
    late_proof = proof("letters:letter:issued", "s1")
    leaf = merkle.leaf_hash(late_proof.extra)
    assert late_proof.verify(leaf, old.verifier) == late_proof.verify(leaf, new.verifier)
    # A process that has not been restarted keeps signing with only the old key. Neither process fails.
    db.run(lambda s, a: add(s, a, count=1, start=4), ACTOR)
    assert verify_checkpoint(db.run(sign_checkpoint, ACTOR, key=old).text, old.verifier).size == 5
    db.run(lambda s, a: add(s, a, count=1, start=5), ACTOR)
    db.run(sign_checkpoint, ACTOR, key=new)

    path.with_name(PREVIOUS_SEED_FILE).unlink()
    new_only = load_or_make_signer(path, ORIGIN)
    db.run(lambda s, a: add(s, a, count=1, start=6), ACTOR)
    text = db.run(sign_checkpoint, ACTOR, key=new_only).text
    with pytest.raises(NoteError):
        verify_checkpoint(text, old.verifier)
    assert check(new_only).is_intact, [str(problem) for problem in check(new_only).problems]
    served_proof = db.read(
        lambda s, _a: log.find_inclusion_proof(s, "letters:letter:issued", "s1", vkey=old.vkey), ACTOR
    )
    assert served_proof.verify(leaf, old.verifier).size == 6  # the last one both keys signed
    assert TlogProof.parse(early_proof.text()).verify(leaf, old.verifier).size == 3  # a proof saved earlier


def test_checkpoint_of_an_unlisted_earlier_key_is_rejected(database, path):
    """Without its line in the list of earlier keys, the old key's checkpoint is untrusted."""
    db.run(add, ACTOR)
    db.run(sign_checkpoint, ACTOR, key=load_or_make_signer(path, ORIGIN))
    new = rotate(path)
    path.with_name(keys.EARLIER_KEYS_FILE).write_text("")
    path.with_name(PREVIOUS_SEED_FILE).unlink()
    unlisted = load_or_make_signer(path, ORIGIN)
    assert unlisted.verifier == new.verifier
    with pytest.raises(log.LogInconsistentError):
        db.read(lambda s, _a: log.require_consistent(s, unlisted), ACTOR)
    assert not check(unlisted).is_intact


def test_log_key_cannot_be_rotated_again_until_the_previous_key_is_removed(path):
    first = load_or_make_signer(path, ORIGIN)
    second = rotate(path)
    with pytest.raises(NoteError, match=r"log\.seed\.before"):
        rotate(path)
    path.with_name(PREVIOUS_SEED_FILE).unlink()
    third = rotate(path)
    assert third.verifiers == (third.verifier, first.verifier, second.verifier)


def test_interrupted_log_key_rotation_keeps_the_old_key_and_can_be_retried(path, monkeypatch):
    old, write = load_or_make_signer(path, ORIGIN), keys.write_file_atomically

    def interrupted_write(target, data, mode, *, replace):
        if target == path:
            raise KeyboardInterrupt
        write(target, data, mode, replace=replace)

    monkeypatch.setattr(keys, "write_file_atomically", interrupted_write)
    with pytest.raises(KeyboardInterrupt):
        rotate(path)
    monkeypatch.undo()
    reloaded = load_or_make_signer(path, ORIGIN)
    assert (reloaded.verifiers, reloaded.beside) == ((old.verifier,), None)
    assert rotate(path).verifiers[1:] == (old.verifier,)
