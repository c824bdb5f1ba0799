"""What is said to a witness of the log, and what its answer must be. Pure.

A witness remembers the last checkpoint that it saw, and signs another only with a proof that the log has
merely grown. So the association cannot show two people two different logs under that signature.

Specifications: https://c2sp.org/tlog-witness, https://c2sp.org/tlog-cosignature.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA44PublicKey

from portal.audit.signed_note import (
    Checkpoint,
    NoteError,
    from_base64,
    is_key_name,
    key_id,
    split_note,
    to_base64,
)
from portal.core.i18n.messages import msg

ED25519: Final = b"\x04"
ML_DSA_44: Final = b"\x06"
_KEY_BYTES: Final = {ED25519: 32, ML_DSA_44: 1312}


def submission(old: int, proof: Sequence[bytes], note: str) -> bytes:
    """The body of ``add-checkpoint``: a signed checkpoint, and the *proof* that it continues size *old*."""
    return "\n".join([f"old {old}", *map(to_base64, proof), "", note]).encode()


@dataclass(frozen=True)
class Cosigner:
    """The key of a witness: its name, its signature type (one byte) and its public bytes."""

    name: str
    kind: bytes
    public_key: bytes

    @classmethod
    def parse(cls, vkey: str) -> Cosigner:
        """From ``name+hex(key id)+base64(type || key)``. Raises `NoteError`."""
        name, identifier, encoded, *_ = *vkey.split("+", 2), "", ""
        material = from_base64(encoded) or b""
        kind, key = material[:1], material[1:]
        whole = is_key_name(name) and len(key) == _KEY_BYTES.get(kind)
        if not whole or identifier != key_id(name, key, kind).hex():
            raise NoteError(
                msg(
                    "The key of the witness %(name)s is not one for cosignatures. Copy it again as the "
                    "witness publishes it, in the form name+key id+key.",
                    name=name,
                )
            )
        return cls(name, kind, key)

    def cosignature(self, text: str, answer: str) -> tuple[str, int]:
        """The key's line among those of *answer*, and its time in seconds since 1970.

        *text* is the checkpoint without signatures. Lines of other keys are passed over. Raises `NoteError`
        where this key's is missing or wrong.
        """
        own = key_id(self.name, self.public_key, self.kind)
        for name, identifier, signed in split_note(f"{text}\n{answer}")[1]:
            if (name, identifier) == (self.name, own):
                seconds = int.from_bytes(signed[:8], "big")
                try:
                    self._verify(text, seconds, signed[8:])
                except (InvalidSignature, ValueError) as error:
                    raise NoteError(msg("The signature of %(name)s is wrong.", name=name)) from error
                return f"— {name} {to_base64(own + signed)}\n", seconds
        raise NoteError(msg("The note is not signed by a key that is known here."))

    def _verify(self, text: str, seconds: int, signature: bytes) -> None:
        if self.kind == ED25519:
            message = f"cosignature/v1\ntime {seconds}\n{text}".encode()
            Ed25519PublicKey.from_public_bytes(self.public_key).verify(signature, message)
            return
        point = Checkpoint.parse(text)
        who = _counted(self.name) + struct.pack(">Q", seconds)
        what = _counted(point.origin) + struct.pack(">QQ", 0, point.size) + point.root
        MLDSA44PublicKey.from_public_bytes(self.public_key).verify(signature, b"subtree/v1\n\0" + who + what)


def _counted(text: str) -> bytes:
    data = text.encode()
    return bytes([len(data)]) + data
