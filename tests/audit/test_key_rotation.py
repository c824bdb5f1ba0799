"""The log's key is changed while it is in use: whoever checks with the old one or the new one goes on."""

import pytest

from portal import db
from portal.audit import keys, log, merkle
from portal.audit.keys import PREVIOUS_SEED_FILE, load_or_make_signer, rotate_log_key
from portal.audit.signed_note import NoteError, TlogProof, verify_checkpoint
from tests.audit.test_log import ACT, add, check, proof, sign

ORIGIN = "log.association.example"


@pytest.fixture
def path(tmp_path):
    return tmp_path / "keys" / "log.seed"


def changed(path):
    return rotate_log_key(path, ORIGIN)


def test_both_sign_until_the_old_one_is_taken_away(database, path):
    old = load_or_make_signer(path, ORIGIN)
    db.run(lambda s, a: add(s, a, count=3), ACT)
    db.run(sign, ACT, key=old)
    early = proof("letters:letter:issued", "s1")
    new = changed(path)
    assert new.vkey != old.vkey
    assert (new.first, new.verifiers) == (old.verifier, (new.verifier, old.verifier))

    db.run(lambda s, a: add(s, a, count=1, start=3), ACT)
    both = db.run(sign, ACT, key=new).text
    assert verify_checkpoint(both, old.verifier) == verify_checkpoint(both, new.verifier)
    assert verify_checkpoint(both, new.verifier).size == 4
    late = proof("letters:letter:issued", "s1")
    leaf = merkle.leaf_hash(late.extra)
    assert late.verify(leaf, old.verifier) == late.verify(leaf, new.verifier)
    # A process that has not been started anew signs on, with the old key alone, and neither minds.
    db.run(lambda s, a: add(s, a, count=1, start=4), ACT)
    assert verify_checkpoint(db.run(sign, ACT, key=old).text, old.verifier).size == 5
    db.run(lambda s, a: add(s, a, count=1, start=5), ACT)
    db.run(sign, ACT, key=new)

    path.with_name(PREVIOUS_SEED_FILE).unlink()
    alone = load_or_make_signer(path, ORIGIN)
    db.run(lambda s, a: add(s, a, count=1, start=6), ACT)
    text = db.run(sign, ACT, key=alone).text
    with pytest.raises(NoteError):
        verify_checkpoint(text, old.verifier)
    assert check(alone).is_sound, [str(one) for one in check(alone).problems]
    served = db.read(
        lambda s, _a: log.find_inclusion_proof(s, "letters:letter:issued", "s1", vkey=old.vkey), ACT
    )
    assert served.verify(leaf, old.verifier).size == 6  # the last that both signed
    assert TlogProof.parse(early.text()).verify(leaf, old.verifier).size == 3  # what somebody has kept


def test_a_key_that_never_signed_this_log_is_not_taken(database, path):
    """The guard: without its line in the list of earlier keys, the old checkpoint is a stranger's."""
    db.run(add, ACT)
    db.run(sign, ACT, key=load_or_make_signer(path, ORIGIN))
    new = changed(path)
    path.with_name(keys.EARLIER_KEYS_FILE).write_text("")
    path.with_name(PREVIOUS_SEED_FILE).unlink()
    stranger = load_or_make_signer(path, ORIGIN)
    assert stranger.verifier == new.verifier
    with pytest.raises(log.LogInconsistentError):
        db.read(lambda s, _a: log.require_consistent(s, stranger), ACT)
    assert not check(stranger).is_sound


def test_no_more_than_two_sign(path):
    first = load_or_make_signer(path, ORIGIN)
    second = changed(path)
    with pytest.raises(NoteError, match=r"log\.seed\.before"):
        changed(path)
    path.with_name(PREVIOUS_SEED_FILE).unlink()
    third = changed(path)
    assert third.verifiers == (third.verifier, first.verifier, second.verifier)


def test_a_change_that_is_cut_off_is_begun_again(path, monkeypatch):
    old, write = load_or_make_signer(path, ORIGIN), keys.write_file_atomically

    def cut_off(at, data, mode, *, replace):
        if at == path:
            raise KeyboardInterrupt
        write(at, data, mode, replace=replace)

    monkeypatch.setattr(keys, "write_file_atomically", cut_off)
    with pytest.raises(KeyboardInterrupt):
        changed(path)
    monkeypatch.undo()
    still = load_or_make_signer(path, ORIGIN)
    assert (still.verifiers, still.beside) == ((old.verifier,), None)
    assert changed(path).verifiers[1:] == (old.verifier,)
