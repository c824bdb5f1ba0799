"""Page pictures are rendered in batches, cached within bounds, and never take a process's last thread."""

import threading
from unittest.mock import Mock

import pytest
from flask import Flask

from portal.core.errors import NotFound
from portal.web import page_pictures
from portal.web.security_log import log_rejected_request


@pytest.fixture(autouse=True)
def renderer(monkeypatch):
    """Replace the sandbox with one that sees five pages."""
    render = Mock(side_effect=lambda _data, numbers, **_options: [b"%d" % n for n in numbers if n <= 5])
    monkeypatch.setattr(page_pictures, "render_pages", render)
    monkeypatch.setattr(page_pictures, "_cache", {})
    return render


def fetch(page, digest="a", headers=None):
    with Flask(__name__).test_request_context(f"/?page={page}", headers=headers):
        return page_pictures.send_page_picture(digest, lambda: b"%PDF")


def test_neighbouring_pages_share_a_sandbox(renderer):
    assert [fetch(page).data for page in (2, 1, 4, 5)] == [b"2", b"1", b"4", b"5"]
    assert fetch(6).status_code == 204
    assert renderer.call_count == 2


@pytest.mark.parametrize("page", ["0", "-1", "x", "", "201"])
def test_invalid_page_number_is_not_found(page):
    with pytest.raises(NotFound):
        fetch(page)


def test_browser_revalidates_its_picture():
    response = fetch(1)
    headers = {"If-None-Match": response.headers["ETag"]}
    assert response.headers["Cache-Control"] == "private, no-cache"
    assert [fetch(1, digest, headers).status_code for digest in "ab"] == [304, 200]


@pytest.mark.parametrize("limit", ["_CACHE_BYTES", "_CACHE_SECONDS"])
def test_cache_drops_pictures_beyond_its_limits(monkeypatch, limit):
    monkeypatch.setattr(page_pictures, limit, 0)
    for digest in "abc":
        fetch(1, digest)
    assert len(page_pictures._cache) == 1


def test_busy_renderer_serves_only_cached_pictures(monkeypatch):
    fetch(1)
    monkeypatch.setattr(page_pictures, "_admission", threading.Semaphore(0))
    assert [fetch(1, digest).status_code for digest in "ab"] == [200, 429]


def test_busy_renderer_is_not_a_security_event(monkeypatch, caplog):
    monkeypatch.setattr(page_pictures, "_admission", threading.Semaphore(0))
    assert log_rejected_request(fetch(1)).status_code == 429
    assert caplog.records == []
