"""A TLS proxy on loopback that simulates the failures of an external service."""

import socket
import ssl
from contextlib import suppress
from pathlib import Path
from threading import Event, Thread
from typing import Final, Self

from tests.support.notifications.relay import write_certificate

FAILURES: Final = ("refusing", "silent", "slow", "garbage", "wrong certificate")
"""Failure modes: connection refused, no handshake, no response, garbage, and a wrong certificate."""


class FaultProxy:
    """A proxy at ``localhost:port`` that forwards to *upstream_port*, unless a failure is set.

    A silent or slow proxy never responds, so only the client's own timeout ends the request.
    """

    def __init__(self, upstream_port: int, folder: Path) -> None:
        self.upstream_port, self.failure = upstream_port, ""
        self.trusted = write_certificate(folder / "localhost.pem")
        wrong = write_certificate(folder / "elsewhere.pem", "elsewhere.example")
        self._contexts = {}
        for failure, path in ("", self.trusted), (FAILURES[-1], wrong):
            self._contexts[failure] = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self._contexts[failure].load_cert_chain(path)
        self._stop = Event()
        self._clients: list[socket.socket] = []
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port: int = self._listener.getsockname()[1]

    def __enter__(self) -> Self:
        Thread(target=self._receive, args=(self._listener,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._close_sockets()

    def set_failure(self, failure: str = "") -> None:
        """Switch to one of `FAILURES`, or back to normal operation by default."""
        self._close_sockets()
        self.failure = failure
        if failure != "refusing":
            self._listener = socket.create_server(("127.0.0.1", self.port))
            Thread(target=self._receive, args=(self._listener,), daemon=True).start()

    def _close_sockets(self) -> None:
        with suppress(OSError):
            # Otherwise the thread blocked in accept() keeps it open.
            self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        while self._clients:  # Existing connections would be unaffected otherwise.
            with suppress(OSError):
                self._clients[-1].shutdown(socket.SHUT_RDWR)
            self._clients.pop().close()

    def _receive(self, listener: socket.socket) -> None:
        while True:
            try:
                client, _address = listener.accept()
            except OSError:
                return
            self._clients.append(client.dup())
            Thread(target=self._serve, args=(client, self.failure), daemon=True).start()

    def _serve(self, client: socket.socket, failure: str) -> None:
        with suppress(OSError), client:
            if failure == "silent":
                self._stop.wait()
                return
            context = self._contexts.get(failure, self._contexts[""])
            with context.wrap_socket(client, server_side=True) as connection:
                if failure == "slow":
                    self._stop.wait()
                elif failure == "garbage":
                    connection.sendall(b"\x00\xff\r\n<>%s\r\n\r\n" * 20)
                    connection.settimeout(1)
                    while connection.recv(4096):
                        pass
                else:
                    self._relay(connection)

    def _relay(self, connection: ssl.SSLSocket) -> None:
        """Relay data in both directions."""
        with socket.create_connection(("127.0.0.1", self.upstream_port)) as upstream:
            reverse_thread = Thread(target=_copy, args=(upstream, connection), daemon=True)
            reverse_thread.start()
            _copy(connection, upstream)
            reverse_thread.join(5)


def _copy(source: socket.socket, target: socket.socket) -> None:
    with suppress(OSError):
        while data := source.recv(65_536):
            target.sendall(data)
    with suppress(OSError):
        target.shutdown(socket.SHUT_WR)
