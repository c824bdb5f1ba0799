"""Check a letter's log proof without Rensho. It needs: pip install cryptography.

    python3 check_proof.py letter.public.pdf letter.public.tlog-proof log.vkey

Get log.vkey directly from the association. Only success prints YES and exits with 0.
"""

import base64
import hashlib
import json
import sys
from pathlib import Path

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey


def require(condition: bool, problem: str) -> None:
    """Exit unless *condition* holds. Unlike ``assert``, this also works with ``python -O``."""
    if not condition:
        sys.exit(f"NO: {problem}.")


def sha256(data: bytes) -> bytes:
    return hashlib.sha256(data).digest()


def decode(text: str) -> bytes:
    return base64.b64decode(text, validate=True)


def verify_checkpoint(checkpoint: str, vkey: str) -> tuple[str, int, bytes]:
    """Return the log's origin, size and root hash, if the log's key signed them."""
    name, key_id, encoded_key = vkey.strip().split("+", 2)
    key = decode(encoded_key)
    require(key[0] == 1 and sha256(f"{name}\n".encode() + key)[:4].hex() == key_id, "the key is invalid")
    text, signatures = checkpoint.rsplit("\n\n", 1)
    origin, size, root = text.split("\n")[:3]
    require(origin == name, "the proof is from another log")
    # While the log's key is being rotated, two keys sign under the same name.
    found = [decode(line.split(" ")[2]) for line in signatures.splitlines() if line.startswith(f"— {name} ")]
    found = [signature[4:] for signature in found if signature[:4].hex() == key_id]
    require(len(found) == 1, "this key did not sign the checkpoint")
    try:
        Ed25519PublicKey.from_public_bytes(key[1:]).verify(found[0], f"{text}\n".encode())
    except InvalidSignature:
        sys.exit("NO: the checkpoint's signature is invalid.")
    return origin, int(size), decode(root)


def compute_root(entry: bytes, index: int, size: int, siblings: list[bytes]) -> bytes:
    """Hash from the entry to the root (RFC 9162, section 2.1.3.2)."""
    node, last = sha256(b"\0" + entry), size - 1
    require(0 <= index <= last, "the entry is outside the log")
    for sibling in siblings:
        require(last > 0 and len(sibling) == 32, "the proof's path is invalid")
        if index & 1 or index == last:
            node = sha256(b"\1" + sibling + node)
            while not index & 1 and index:
                index, last = index >> 1, last >> 1
        else:
            node = sha256(b"\1" + node + sibling)
        index, last = index >> 1, last >> 1
    require(last == 0, "the proof's path is too short")
    return node


def check_letter(pdf: bytes, proof: str, vkey: str) -> str:
    """Describe the entry that records *pdf*, or exit if the proof does not show that the log has one."""
    # The proof: header, entry, index, sibling hashes, a blank line and the checkpoint.
    head, checkpoint = proof.split("\n\n", 1)
    header, extra, position, *siblings = head.split("\n")
    require(
        header == "c2sp.org/tlog-proof@v1" and extra[:6] == "extra " and position[:6] == "index ",
        "this is not a log proof",
    )
    entry, index = decode(extra[6:]), int(position[6:])
    origin, size, root = verify_checkpoint(checkpoint, vkey)
    path = [decode(line) for line in siblings]
    require(compute_root(entry, index, size, path) == root, "the entry is not in the log")

    event = json.loads(entry)
    require(
        event.get("kind") in {"letters:letter:issued", "letters:letter:archived"},
        "the log's entry is not about a letter",
    )
    payload = event["payload"]
    editions = {item["file"]: edition for edition, item in payload["editions"].items()}
    digest = "sha256:" + sha256(pdf).hex()
    require(digest in editions, "the log's entry is about another file than this")
    note = ", a rehearsal and no letter" if payload["rehearsal"] else ""
    letter = f"{payload['reference']}, {editions[digest]} edition{note}"
    return f"entry {index} of {origin} is about this file: {letter}"


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    pdf_data, proof_data, vkey_data = (Path(name).read_bytes() for name in sys.argv[1:])
    print(f"YES: {check_letter(pdf_data, proof_data.decode(), vkey_data.decode())}.")
