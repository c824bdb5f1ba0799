"""Stand in for the network: serve a mock from a thread on the loopback interface, or answer name lookups."""

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import BaseServer
from typing import Self

import pytest

from portal.lib import http_client


class QuietHandler(BaseHTTPRequestHandler):
    """A request handler that keeps its access log out of the test's output."""

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def serving[Server: BaseServer](server: Server) -> Iterator[Server]:
    """Run *server* in a thread, and close it after the block."""
    threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
    try:
        yield server
    finally:
        server.shutdown()
        server.server_close()


class MockServer:
    """A context manager that serves at ``url``. A subclass answers in ``_get`` or ``_post``."""

    def __enter__(self) -> Self:
        mock = self

        class Handler(QuietHandler):
            def do_GET(self):
                mock._get(self)

            def do_POST(self):
                mock._post(self, self.rfile.read(int(self.headers["Content-Length"])))

        self._running = serving(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        self.server = self._running.__enter__()
        self.url = f"http://127.0.0.1:{self.server.server_port}/"
        return self

    def __exit__(self, *details: object) -> None:
        self._running.__exit__(*details)


def fake_dns(monkeypatch: pytest.MonkeyPatch, *addresses: str) -> list[tuple[str, int]]:
    """Resolve every name to *addresses* and refuse all connections. Return the list of attempts."""
    attempts: list[tuple[str, int]] = []

    def lookup(host, port, **_):
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (address, port)) for address in addresses]

    def connect(address, timeout):
        attempts.append(address)
        raise ConnectionRefusedError("tests reach no network")

    monkeypatch.setattr(http_client.socket, "getaddrinfo", lookup)
    monkeypatch.setattr(http_client.socket, "create_connection", connect)
    return attempts
