"""A receiver of Rensho's webhooks, to begin with. It needs: pip install standardwebhooks.

    WEBHOOK_SECRET=whsec_… python webhook_receiver.py

It listens on 127.0.0.1:8080; put it behind a server that speaks HTTPS.
"""

import os
import sqlite3
from collections.abc import Callable
from contextlib import closing
from http.server import BaseHTTPRequestHandler, HTTPServer

from standardwebhooks import Webhook, WebhookVerificationError

MOST_BYTES = 10_000


def receiver(secret: str, memory: str, handle: Callable[[dict], object], port: int = 8080) -> HTTPServer:
    """Return a server that passes each genuine event to *handle* once; *memory* stores the seen IDs."""

    class Handler(BaseHTTPRequestHandler):
        timeout = 10

        def do_POST(self) -> None:
            self.send_response(self.take())
            self.end_headers()

        def take(self) -> int:
            try:
                body = self.rfile.read(max(0, min(int(self.headers.get("content-length", 0)), MOST_BYTES)))
                # Refuses what was altered, and what was signed more than five minutes ago.
                event = Webhook(secret).verify(body, dict(self.headers))
            except WebhookVerificationError, ValueError:
                return 401
            # Within those minutes only the id tells a replay. If *handle* fails, the id is not kept.
            with closing(sqlite3.connect(memory)) as seen, seen:
                seen.execute("CREATE TABLE IF NOT EXISTS seen (id TEXT PRIMARY KEY)")
                if not seen.execute(
                    "INSERT OR IGNORE INTO seen VALUES (?)", [self.headers["webhook-id"]]
                ).rowcount:
                    return 208  # a success, or a sender that missed our first answer would go on trying
                handle(event)
            return 204

    return HTTPServer(("127.0.0.1", port), Handler)


if __name__ == "__main__":
    receiver(os.environ["WEBHOOK_SECRET"], "seen.db", print).serve_forever()
