"""Run a mock or an application on the loopback interface, in a thread of the test's process."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler
from socketserver import BaseServer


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
