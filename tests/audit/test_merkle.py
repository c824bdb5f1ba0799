"""The tree against RFC 6962's recursive definition, and against 196 published vectors."""

import base64
import json
from hashlib import sha256

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.audit import merkle
from tools.datasets import TEST_DATA

# --- the definition of RFC 6962 §2.1, transcribed literally ---------------------------------------


def split(n):
    """Return the largest power of two that is less than *n*."""
    k = 1
    while k * 2 < n:
        k *= 2
    return k


def mth(entries):
    """Return the Merkle Tree Hash (MTH)."""
    if not entries:
        return sha256(b"").digest()
    if len(entries) == 1:
        return sha256(b"\x00" + entries[0]).digest()
    k = split(len(entries))
    return sha256(b"\x01" + mth(entries[:k]) + mth(entries[k:])).digest()


def path(m, entries):
    if len(entries) == 1:
        return []
    k = split(len(entries))
    if m < k:
        return [*path(m, entries[:k]), mth(entries[k:])]
    return [*path(m - k, entries[k:]), mth(entries[:k])]


def subproof(m, entries, whole):
    n = len(entries)
    if m == n:
        return [] if whole else [mth(entries)]
    k = split(n)
    if m <= k:
        return [*subproof(m, entries[:k], whole), mth(entries[k:])]
    return [*subproof(m - k, entries[k:], False), mth(entries[:k])]


class Store:
    """Store complete subtrees as the log's table does, and count reads."""

    def __init__(self, entries):
        self.nodes, self.reads = {}, 0
        for size, entry in enumerate(entries):
            edge = set(merkle.get_frontier(size))

            def read(level, index, edge=edge):
                assert (level, index) in edge
                return self.nodes[level, index]

            for level, index, value in merkle.append_leaf(size, merkle.leaf_hash(entry), read):
                assert (level, index) not in self.nodes
                self.nodes[level, index] = value

    def __call__(self, level, index):
        self.reads += 1
        return self.nodes[level, index]


entries_of = st.lists(st.binary(max_size=8), max_size=70)


@pytest.mark.variation
@given(entries_of)
def test_merkle_root_matches_rfc_6962(entries):
    store = Store(entries)
    for size in range(len(entries) + 1):
        assert merkle.compute_root(size, store) == mth(entries[:size])


@given(entries_of.filter(bool), st.data())
def test_inclusion_proof_matches_rfc_6962_and_fails_if_altered(entries, data):
    store, size = Store(entries), len(entries)
    index = data.draw(st.integers(0, size - 1))
    proof = merkle.prove_inclusion(index, size, store)
    assert proof == path(index, entries)
    leaf, root = merkle.leaf_hash(entries[index]), mth(entries)
    assert merkle.verify_inclusion(index, size, leaf, proof, root)
    for wrong in (
        (index, size, merkle.leaf_hash(entries[index] + b"!"), proof, root),
        (index, size, leaf, [*proof, root], root),
        (index, size, leaf, proof, sha256(root).digest()),
        (size, size, leaf, proof, root),
        (-1, size, leaf, proof, root),
    ):
        assert not merkle.verify_inclusion(*wrong)
    if proof:
        position = data.draw(st.integers(0, len(proof) - 1))
        assert not merkle.verify_inclusion(index, size, leaf, proof[:position] + proof[position + 1 :], root)
        bad = bytes([proof[position][0] ^ 1]) + proof[position][1:]
        assert not merkle.verify_inclusion(
            index, size, leaf, [*proof[:position], bad, *proof[position + 1 :]], root
        )


@given(entries_of.filter(bool), st.data())
def test_consistency_proof_matches_rfc_6962_and_fails_if_altered(entries, data):
    store, new = Store(entries), len(entries)
    old = data.draw(st.integers(1, new))
    proof = merkle.prove_consistency(old, new, store)
    assert proof == subproof(old, entries, True)
    roots = mth(entries[:old]), mth(entries)
    assert merkle.verify_consistency(old, new, *roots, proof)
    forked_root = mth([b"another history", *entries[1:old]])
    if forked_root != roots[0]:
        assert not merkle.verify_consistency(old, new, forked_root, roots[1], proof)
    assert not merkle.verify_consistency(old, new, roots[0], sha256(roots[1]).digest(), proof)
    assert not merkle.verify_consistency(old, new, *roots, [*proof, roots[0]])
    if old < new:
        assert not merkle.verify_consistency(new, old, *reversed(roots), proof)


@pytest.mark.parametrize(("old", "new"), [(0, 5), (6, 5), (-1, 5)])
def test_consistency_proof_for_invalid_sizes_is_rejected(old, new):
    with pytest.raises(ValueError, match="consistency"):
        merkle.prove_consistency(old, new, Store([b"x"] * 5))
    assert not merkle.verify_consistency(old, new, merkle.EMPTY_ROOT, merkle.EMPTY_ROOT, [])


@pytest.mark.parametrize(("index", "size"), [(5, 5), (-1, 5), (0, 0)])
def test_inclusion_proof_for_out_of_range_leaf_is_rejected(index, size):
    with pytest.raises(ValueError, match="leaf"):
        merkle.prove_inclusion(index, size, Store([b"x"] * 5))


@pytest.mark.parametrize("size", [1_000_000, 999_999, 1 << 20, (1 << 20) + 1])
def test_a_proof_in_a_million_entries_reads_few_hashes(size):
    for prove in (
        lambda r: merkle.prove_inclusion(size // 3, size, r),
        lambda r: merkle.prove_consistency(size // 3, size, r),
    ):
        reads = []

        def read(level, index, reads=reads):
            assert (index + 1) << level <= size  # complete subtrees only
            reads.append((level, index))
            return sha256(f"{level}/{index}".encode()).digest()

        prove(read)
        assert len(reads) <= 40
    assert len(merkle.get_frontier(size)) <= 20


def b64(text):
    return base64.b64decode(text or "")


def vectors(kind):
    folder = TEST_DATA / "merkle" / kind
    return sorted(folder.rglob("*.json"))


@pytest.mark.shared("merkle")
def test_all_196_published_merkle_vectors_are_present():
    assert len(vectors("inclusion")) + len(vectors("consistency")) == 196


@pytest.mark.shared("merkle")
@pytest.mark.parametrize("file", vectors("inclusion"), ids=lambda f: "-".join(f.parts[-2:]))
def test_inclusion_verification_matches_published_vector(file):
    vector = json.loads(file.read_text())
    is_valid = merkle.verify_inclusion(
        vector["leafIdx"],
        vector["treeSize"],
        b64(vector["leafHash"]),
        [b64(h) for h in vector["proof"] or ()],
        b64(vector["root"]),
    )
    assert is_valid is not vector["wantErr"], vector["desc"]


@pytest.mark.shared("merkle")
@pytest.mark.parametrize("file", vectors("consistency"), ids=lambda f: "-".join(f.parts[-2:]))
def test_consistency_verification_matches_published_vector(file):
    vector = json.loads(file.read_text())
    is_valid = merkle.verify_consistency(
        vector["size1"],
        vector["size2"],
        b64(vector["root1"]),
        b64(vector["root2"]),
        [b64(h) for h in vector["proof"] or ()],
    )
    assert is_valid is not vector["wantErr"], vector["desc"]
