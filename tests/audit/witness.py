"""A fake witness on the loopback interface that follows C2SP tlog-witness and tlog-cosignature."""

import time
from base64 import b64decode, b64encode
from hashlib import sha256

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.asymmetric.mldsa import MLDSA44PrivateKey

from portal.audit import merkle
from portal.audit.signed_note import NoteError, Verifier, verify_checkpoint
from tests.support.loopback import MockServer


class FakeWitness(MockServer):
    """A witness server, used as a context manager.

    ``clock_offset`` is its clock offset in seconds. ``instead`` overrides the status and body of every response.
    """

    def __init__(self, log_vkey, name="witness.example/w1", kind=4):
        self.log_verifier, self.name, self.kind = Verifier.parse(log_vkey), name, kind
        self.key = (Ed25519PrivateKey if kind == 4 else MLDSA44PrivateKey).generate()
        public = bytes([kind]) + self.key.public_key().public_bytes_raw()
        self.key_id = sha256(f"{name}\n".encode() + public).digest()[:4]
        self.vkey = f"{name}+{self.key_id.hex()}+{b64encode(public).decode()}"
        self.size, self.root, self.clock_offset, self.instead = 0, b"", 0, None

    def __enter__(self):
        self.url = super().__enter__().url.removesuffix("/")
        return self

    def _post(self, request, submission):
        assert request.path == "/add-checkpoint"
        status, body = self.instead or self.add(submission.decode())
        request.send_response(status)
        request.end_headers()
        request.wfile.write(body.encode())

    def add(self, submission):
        """Handle an add-checkpoint request, and return the response's status and body."""
        header, note = submission.split("\n\n", 1)
        old, *lines = header.split("\n")
        try:
            checkpoint = verify_checkpoint(note, self.log_verifier)
        except NoteError:
            return 403, ""
        if old != f"old {self.size}":
            return 409, f"{self.size}\n"
        proof = [b64decode(line) for line in lines]
        if (self.size or proof) and not merkle.verify_consistency(
            self.size, checkpoint.size, self.root, checkpoint.root, proof
        ):
            return 422, ""
        self.size, self.root = checkpoint.size, checkpoint.root
        return 200, f"— unknown.example {b64encode(bytes(76)).decode()}\n{self.line(checkpoint)}"

    def line(self, checkpoint):
        """Return the cosignature line for *checkpoint*."""
        now = int(time.time() + self.clock_offset)
        message = f"cosignature/v1\ntime {now}\n{checkpoint.text()}".encode()
        if self.kind == 6:
            message = b"subtree/v1\n\0%c%b%b%c%b%b%b" % (
                len(self.name),
                self.name.encode(),
                now.to_bytes(8),
                len(checkpoint.origin),
                checkpoint.origin.encode(),
                checkpoint.size.to_bytes(16),
                checkpoint.root,
            )
        return f"— {self.name} {b64encode(self.key_id + now.to_bytes(8) + self.key.sign(message)).decode()}\n"
