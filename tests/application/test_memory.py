"""A web process loads large packages on first use."""

import subprocess
import sys

import pytest

from portal.config.settings import ROOT
from portal.identity.people import passwords

LOADED_ON_FIRST_USE = {
    "aiohttp",
    "alembic",
    "email_validator",
    "icalendar",
    "joserfc",
    "pyhanko",
    "sudachipy",
    "zxcvbn",
}


@pytest.mark.integration
def test_importing_the_application_does_not_load_large_packages():
    command = [sys.executable, "-c", "import sys, portal.app; print(*sys.modules)"]
    loaded = subprocess.check_output(command, cwd=ROOT, text=True).split()
    assert not LOADED_ON_FIRST_USE.intersection(loaded)


def test_loading_password_blocklist_leaves_zxcvbn_unloaded(monkeypatch):
    for name in [name for name in sys.modules if name.startswith("zxcvbn")]:  # Repairing PDF text loads it.
        monkeypatch.delitem(sys.modules, name)
    passwords.load_breached_passwords.cache_clear()
    assert "password" in passwords.load_breached_passwords()
    assert not [name for name in sys.modules if name.startswith("zxcvbn")]
