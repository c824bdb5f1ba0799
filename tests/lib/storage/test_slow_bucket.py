"""A transfer that is making progress outlasts the timeout for a silent bucket."""

import threading
import time
from datetime import timedelta
from http.server import ThreadingHTTPServer

import pytest

from portal.lib.storage import s3
from portal.lib.storage.backend import StorageUnavailableError
from tests.support.loopback import QuietHandler, serving
from tests.support.tiers import PATIENCE

pytestmark = pytest.mark.integration

PIECE, PIECES, PAUSE = b"x" * 40_000, 30, 0.1
TIMEOUT = timedelta(seconds=PIECES * PAUSE / 2)


class Handler(QuietHandler):
    def reply(self, status, size=0):
        self.send_response(status)
        self.send_header("Content-Length", str(size))
        self.send_header("ETag", '"1"')
        self.send_header("Last-Modified", "Fri, 01 Jan 2027 00:00:00 GMT")
        self.end_headers()

    def stalls_at(self, step):
        if self.server.silent_at == step:
            self.server.finished.wait(PATIENCE)
            self.server.gave_up = not self.server.finished.is_set()
        return self.server.silent_at == step

    def do_HEAD(self):
        if not self.stalls_at("request"):
            self.reply(404)

    def do_GET(self):
        if self.stalls_at("request"):
            return
        self.reply(200, len(PIECE) * PIECES)
        for _ in range(PIECES):
            self.wfile.write(PIECE)
            if self.stalls_at("body"):
                return
            time.sleep(PAUSE)

    def do_PUT(self):
        for _ in range(PIECES):
            self.server.stored += self.rfile.read(len(PIECE))
            time.sleep(PAUSE)
        self.reply(200)


@pytest.fixture
def server():
    with serving(ThreadingHTTPServer(("127.0.0.1", 0), Handler)) as server:
        server.stored, server.silent_at, server.gave_up, server.finished = b"", None, False, threading.Event()
        yield server
        server.finished.set()


@pytest.fixture
def bucket(server, monkeypatch):
    monkeypatch.setattr(s3, "REQUEST_TIMEOUT", TIMEOUT)
    monkeypatch.setattr(s3, "RETRIES", 0)
    url = f"http://127.0.0.1:{server.server_port}"
    return s3.open_bucket(url, "files", region="us-east-1", key="key", secret="secret")


def test_slow_download_finishes(bucket):
    assert bucket.read("exhibit") == PIECE * PIECES


def test_slow_upload_finishes(bucket, server):
    bucket.below("files").write("exhibit", PIECE * PIECES)
    assert server.stored == PIECE * PIECES


@pytest.mark.parametrize(("action", "step"), [("read", "request"), ("read", "body"), ("write", "request")])
def test_silent_bucket_fails_while_its_connection_is_open(bucket, server, action, step):
    server.silent_at = step
    with pytest.raises(StorageUnavailableError):
        bucket.read("exhibit") if action == "read" else bucket.write("exhibit", PIECE * PIECES)
    assert not server.gave_up


def test_missing_bucket_is_not_reported_as_a_missing_file(bucket, monkeypatch):
    def reply_with_error(handler):
        body = f"<?xml version='1.0'?>\n<Error><Code>{handler.path.rpartition('/')[2]}</Code></Error>"
        handler.reply(404, len(body))
        handler.wfile.write(body.encode())

    monkeypatch.setattr(Handler, "do_GET", reply_with_error)
    assert bucket.read("NoSuchKey") is None
    with pytest.raises(StorageUnavailableError):
        bucket.read("NoSuchBucket")
