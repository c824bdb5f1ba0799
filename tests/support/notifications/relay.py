"""SMTP servers on loopback: a `Relay` whose every reply can be scripted, and aiosmtpd's conforming one."""

import asyncio
import socketserver
import ssl
import threading
import time
from base64 import b64decode
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from aiosmtpd.controller import Controller
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from tests.support.servers import free_port

HANG_UP = "hang up"


def write_certificate(path, host="localhost"):
    """Write a self-signed certificate for *host*, and its key, to *path*."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    name = x509.Name.from_rfc4514_string(f"CN={host}")
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, now - timedelta(1), now + timedelta(1))
    builder = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName(host)]), critical=False)
    pem = serialization.Encoding.PEM
    private = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    path.write_bytes(builder.sign(key, hashes.SHA256()).public_bytes(pem) + private)
    return path


class Relay(socketserver.ThreadingTCPServer):
    """Accepts everything, unless ``replies`` has an entry for the command line or its verb ("." ends DATA).

    ``delays`` maps "greeting" or "." to a function that is called before that reply.
    With a *folder*, it also saves each message there as an ``.eml`` file.
    """

    daemon_threads = allow_reuse_address = True

    def __init__(self, port=0, folder=None):
        super().__init__(("127.0.0.1", port), _Session)
        self.port, self.folder = self.server_address[1], folder
        self.url = f"smtp://localhost:{self.port}"
        self.replies, self.commands, self.messages, self.credentials = {}, [], [], []
        self.delays = {}
        self.connections, self.tls, self.session_limit = 0, None, None
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def offer_tls(self, certificate):
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(certificate)

    def stop(self):
        self.shutdown()
        self.server_close()

    @property
    def recipients(self):
        return [recipient for recipient, _content in self.messages]


class _Session(socketserver.BaseRequestHandler):
    def handle(self):
        self.server.connections += 1
        self.reader, self.accepted, self.recipient = self.request.makefile("rb"), 0, None
        with suppress(OSError):
            self.wait("greeting")
            self.reply("220 ready")
            while (line := self.reader.readline()) and self.answer(line.decode().strip()):
                pass
        self.reader.close()
        self.request.close()

    def wait(self, step):
        if delay := self.server.delays.get(step):
            delay()

    def reply(self, text):
        if text != HANG_UP:
            self.request.sendall(f"{text}\r\n".encode())
        return text != HANG_UP

    def answer(self, line):
        relay, (verb, _, argument) = self.server, line.partition(" ")
        verb = verb.upper()
        if verb in {"MAIL", "RCPT"}:  # FROM: and TO: are case-insensitive (RFC 5321 §2.4).
            keyword, _, path = argument.partition(":")
            argument = f"{keyword.upper()}:{path}"
        relay.commands.append(f"{verb} {argument}")
        if verb == "AUTH":
            relay.credentials.append(b64decode(argument.split()[1]).decode())
        if verb == "MAIL" and relay.session_limit and self.accepted == relay.session_limit[0]:
            return self.reply(relay.session_limit[1])
        if scripted := relay.replies.get(f"{verb} {argument}") or relay.replies.get(verb):
            return self.reply(scripted)
        if verb == "STARTTLS":
            self.reply("220 ready")
            self.reader.close()
            self.request = relay.tls.wrap_socket(self.request, server_side=True)
            self.reader = self.request.makefile("rb")
            return True
        if verb == "RCPT":
            self.recipient = argument.removeprefix("TO:<").removesuffix(">")
        if verb == "DATA":
            return self.receive()
        hello = "250-relay\r\n" + ("250-STARTTLS\r\n" if relay.tls else "") + "250 AUTH PLAIN XOAUTH2"
        return self.reply({"EHLO": hello, "AUTH": "235 welcome", "QUIT": "221 bye"}.get(verb, "250 ok"))

    def receive(self):
        self.reply("354 continue")
        lines = []
        while (line := self.reader.readline()) not in {b".\r\n", b""}:
            lines.append(line.removeprefix(b"."))
        if "." not in self.server.replies:
            self.server.messages.append((self.recipient, b"".join(lines)))
            self.accepted += 1
            if self.server.folder:
                partial = self.server.folder / f"{time.time_ns()}.part"
                partial.write_bytes(b"".join(lines))
                partial.rename(partial.with_suffix(".eml"))
        self.wait(".")
        return self.reply(self.server.replies.get(".", "250 accepted"))


@pytest.fixture
def relay():
    server = Relay()
    yield server
    server.stop()


@dataclass
class MailServer:
    """A handler for aiosmtpd. With a *folder*, it also saves each message there as an ``.eml`` file.

    ``refuse`` and ``farewell`` are its replies to RCPT and QUIT, and ``pause`` delays its reply to DATA.
    """

    port: int
    envelopes: list = field(default_factory=list)
    folder: Path | None = None
    refuse: str = ""
    farewell: str = "221 Bye"
    pause: float = 0

    @property
    def url(self) -> str:
        return f"smtp://127.0.0.1:{self.port}"

    async def handle_RCPT(self, _server, _session, envelope, address, _options) -> str:
        if not self.refuse:
            envelope.rcpt_tos.append(address)
        return self.refuse or "250 OK"

    async def handle_DATA(self, _server, _session, envelope) -> str:
        self.envelopes.append(envelope)
        if self.folder:
            partial = self.folder / f"{len(self.envelopes):04}"
            partial.write_bytes(envelope.content)
            partial.rename(partial.with_suffix(".eml"))
        await asyncio.sleep(self.pause)
        return "250 OK"

    async def handle_QUIT(self, _server, _session, _envelope) -> str:
        return self.farewell


@contextmanager
def running_mail_server() -> Iterator[MailServer]:
    server = MailServer(free_port())
    controller = Controller(server, hostname="127.0.0.1", port=server.port, server_hostname="localhost")
    controller.start()
    try:
        yield server
    finally:
        controller.stop()


@pytest.fixture
def smtp() -> Iterator[MailServer]:
    with running_mail_server() as server:
        yield server
