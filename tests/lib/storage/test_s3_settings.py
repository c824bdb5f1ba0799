"""S3 credentials, addressing styles and services without bulk delete."""

from datetime import timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer

import obstore
import pytest

from portal.config.environment import from_environment
from portal.config.variables import InvalidSettingError
from portal.lib.storage import s3
from portal.lib.storage.factory import open_file_store
from tests.support.loopback import serving

KEYS = {"RENSHO_FILES_KEY": "id", "RENSHO_FILES_SECRET": "secret"}


@pytest.fixture
def open_store(tmp_path, monkeypatch):
    """Return a function that builds obstore's client from variables. It makes no request."""
    opened, open_bucket = [], s3.open_bucket

    def record(*args, **kwargs):
        opened.append(open_bucket(*args, **kwargs))
        return opened[-1]

    def build(**env):
        base = {"RENSHO_DATA": str(tmp_path), "RENSHO_FILES": "https://s3.example/bucket"}
        settings = from_environment(base | env)
        open_file_store(settings, settings.files_dir)
        return opened[-1].store

    monkeypatch.setattr("portal.lib.storage.factory.open_bucket", record)
    return build


def test_an_object_is_removed_with_a_plain_delete():
    paths = []

    class Handler(BaseHTTPRequestHandler):
        def do_DELETE(self):
            paths.append(self.path)
            self.send_response(204)
            self.end_headers()

    with serving(HTTPServer(("127.0.0.1", 0), Handler)) as server:
        url = f"http://127.0.0.1:{server.server_port}"
        s3.open_bucket(url, "bucket", region="r", key="id", secret="secret").remove("name")
    assert paths == ["/bucket/name"]


def test_requests_use_the_session_token_and_the_virtual_host(open_store):
    store = open_store(**KEYS, RENSHO_FILES_SESSION_TOKEN="token", RENSHO_FILES_VIRTUAL_HOSTED="yes")
    url = obstore.sign(store, "GET", "name", timedelta(minutes=1))
    assert url.startswith("https://bucket.s3.example/name?")
    assert "X-Amz-Security-Token=token" in url


def test_either_an_iam_role_or_a_key_is_required_but_not_both(open_store):
    assert "access_key_id" not in open_store(RENSHO_FILES_IAM_ROLE="yes").config
    with pytest.raises(InvalidSettingError, match="RENSHO_FILES_KEY"):
        open_store()
    with pytest.raises(InvalidSettingError, match="not both"):
        open_store(**KEYS, RENSHO_FILES_IAM_ROLE="yes")
