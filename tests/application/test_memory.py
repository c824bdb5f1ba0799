"""A web process loads large packages on first use, and releases what a rare request needed."""

import subprocess
import sys

import flask_babel
import pytest

from portal.config import ROOT
from portal.core.i18n import messages
from portal.identity.people import passwords
from portal.lib.pdf.text import font_files
from portal.lib.pdf.text.font_files import FontFace, release_large_fonts

LOADED_ON_FIRST_USE = {"aiohttp", "alembic", "icalendar", "joserfc", "pyhanko", "sudachipy", "zxcvbn"}


def make_large_face() -> tuple[FontFace, list[str]]:
    """Return a Japanese face, and a list that grows whenever its file is read again."""
    data, reads = font_files._read_font_file("NotoSansJP-Regular"), []
    return FontFace("large", data, reload=lambda: reads.append("read") or data), reads


@pytest.mark.integration
def test_importing_the_application_does_not_load_large_packages():
    command = [sys.executable, "-c", "import sys, portal.app; print(*sys.modules)"]
    loaded = subprocess.check_output(command, cwd=ROOT, text=True).split()
    assert not LOADED_ON_FIRST_USE.intersection(loaded)


def test_flask_babel_shares_the_portals_loaded_catalogue(app):
    with app.test_request_context(headers={"Accept-Language": "ja"}):
        translated = flask_babel.gettext("Campaigns")
    assert translated != "Campaigns"
    assert translated is messages.load_catalogue("ja").gettext("Campaigns")


def test_loading_password_blocklist_leaves_zxcvbn_unloaded():
    assert "password" in passwords.load_breached_passwords()
    assert not [name for name in sys.modules if name.startswith("zxcvbn")]


def test_released_large_font_is_reloaded_once_and_shapes_identically():
    face, reads = make_large_face()
    glyphs = face.shape("連署")
    assert face.shape("連署") == glyphs
    release_large_fonts()
    assert face.get_plain_glyph("連") == glyphs[0]
    assert not reads
    assert face.shape("連署") == face.shape("連署") == glyphs
    assert len(reads) == 1


def test_a_request_releases_large_fonts(app):
    face, reads = make_large_face()
    app.test_client().get("/healthz")
    face.shape("連")
    assert len(reads) == 1
