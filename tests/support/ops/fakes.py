"""A loopback mail server and a certificate file, as an administrator would have them."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path

from aiosmtpd.controller import Controller
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import pkcs12

from portal.letters.seal.signer import _build_certificate, _build_subject
from tests.support.servers import free_port

PASSPHRASE = "passphrase-of-the-file"


@dataclass
class MailServer:
    port: int
    envelopes: list = field(default_factory=list)
    folder: Path | None = None

    async def handle_DATA(self, _server, _session, envelope) -> str:
        self.envelopes.append(envelope)
        if self.folder:
            partial = self.folder / f"{len(self.envelopes):04}"
            partial.write_bytes(envelope.content)
            partial.rename(partial.with_suffix(".eml"))
        return "250 OK"


@contextmanager
def running_mail_server() -> Iterator[MailServer]:
    server = MailServer(free_port())
    controller = Controller(server, hostname="127.0.0.1", port=server.port, server_hostname="localhost")
    controller.start()
    try:
        yield server
    finally:
        controller.stop()


def make_certificate_file(name: str = "Alliance Seal", *, days_left: int = 3_000) -> bytes:
    """Return a PKCS#12 file with a seal certificate from "Example Root CA"."""
    start = datetime.now(UTC) - timedelta(days=3_650 - days_left)
    root_key, key = ec.generate_private_key(ec.SECP256R1()), ec.generate_private_key(ec.SECP256R1())
    issuer = _build_subject("Example", "Example Root CA")
    root = _build_certificate(issuer, root_key.public_key(), issuer, root_key, start, is_ca=True)
    seal = _build_certificate(
        _build_subject("Alliance", name), key.public_key(), issuer, root_key, start, is_ca=False
    )
    encryption = serialization.BestAvailableEncryption(PASSPHRASE.encode())
    return pkcs12.serialize_key_and_certificates(b"seal", key, seal, [root], encryption)
