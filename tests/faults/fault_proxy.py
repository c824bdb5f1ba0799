"""A TLS proxy on loopback that simulates the failures of an external service."""

from __future__ import annotations

import socket
import ssl
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from threading import Event, Thread
from typing import Final, Self

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

SLOW: Final = 30.0
"""Seconds for which the proxy stays silent."""
TROUBLES: Final = ("refusing", "silent", "slow", "garbage", "another's certificate")
"""Failure modes: connection refused, no handshake, no response, garbage, and a wrong certificate."""


def certificate(folder: Path, name: str) -> Path:
    """Write a self-signed certificate for *name* and its key to one PEM file, and return its path."""
    key = ec.generate_private_key(ec.SECP256R1())
    now, subject = datetime.now(UTC), x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
    cert = (
        x509.CertificateBuilder(subject, subject, key.public_key(), x509.random_serial_number())
        .not_valid_before(now - timedelta(days=1))
        .not_valid_after(now + timedelta(days=1))
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(name)]), critical=False)
        .sign(key, hashes.SHA256())
    )
    path = folder / f"{name}.pem"
    path.write_bytes(
        cert.public_bytes(serialization.Encoding.PEM)
        + key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        )
    )
    return path


class FaultProxy:
    """A proxy at ``localhost:port`` that forwards to the port *behind*, unless `be` sets a failure.

    ``pause`` is the delay in seconds before the TLS handshake.
    """

    def __init__(self, behind: int, folder: Path) -> None:
        self.behind, self.trouble = behind, ""
        self.pause = 0.0
        self.trusted = certificate(folder, "localhost")
        self._contexts = {}
        for trouble, path in ("", self.trusted), (TROUBLES[-1], certificate(folder, "elsewhere.example")):
            self._contexts[trouble] = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self._contexts[trouble].load_cert_chain(path)
        self._over = Event()
        self._guests: list[socket.socket] = []
        self._door = socket.create_server(("127.0.0.1", 0))
        self.port: int = self._door.getsockname()[1]

    def __enter__(self) -> Self:
        Thread(target=self._receive, args=(self._door,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._over.set()
        self._shut()

    def be(self, trouble: str = "") -> None:
        """Switch to one of `TROUBLES`, or back to normal operation by default."""
        self._shut()
        self.trouble = trouble
        if trouble != "refusing":
            self._door = socket.create_server(("127.0.0.1", self.port))
            Thread(target=self._receive, args=(self._door,), daemon=True).start()

    def _shut(self) -> None:
        with suppress(OSError):
            self._door.shutdown(socket.SHUT_RDWR)  # Otherwise the thread blocked in accept() keeps it open.
        self._door.close()
        while self._guests:  # Existing connections would be unaffected otherwise.
            with suppress(OSError):
                self._guests[-1].shutdown(socket.SHUT_RDWR)
            self._guests.pop().close()

    def _receive(self, door: socket.socket) -> None:
        while True:
            try:
                guest, _address = door.accept()
            except OSError:
                return
            self._guests.append(guest.dup())
            Thread(target=self._serve, args=(guest, self.trouble), daemon=True).start()

    def _serve(self, guest: socket.socket, trouble: str) -> None:
        with suppress(OSError), guest:
            if trouble == "silent":
                self._over.wait(SLOW)
                return
            self._over.wait(self.pause)
            context = self._contexts.get(trouble, self._contexts[""])
            with context.wrap_socket(guest, server_side=True) as line:
                if trouble == "slow":
                    self._over.wait(SLOW)
                elif trouble == "garbage":
                    line.sendall(b"\x00\xff\r\n<>%s\r\n\r\n" * 20)
                    line.settimeout(1)
                    while line.recv(4096):
                        pass
                else:
                    self._pass_on(line)

    def _pass_on(self, line: ssl.SSLSocket) -> None:
        """Relay data in both directions."""
        with socket.create_connection(("127.0.0.1", self.behind)) as upstream:
            back = Thread(target=_copy, args=(upstream, line), daemon=True)
            back.start()
            _copy(line, upstream)
            back.join(5)


def _copy(source: socket.socket, target: socket.socket) -> None:
    with suppress(OSError):
        while data := source.recv(65_536):
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_WR)
