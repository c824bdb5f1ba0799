"""Run npm's certified oidc-provider on loopback."""

import shutil
import subprocess
from contextlib import contextmanager

import pytest

from portal.config.settings import ROOT
from tests.support.programs import NPM

CLIENT, SECRET = "portal", "a secret of the portal, at least 32 bytes long"
_FOLDER = ROOT / "tests" / "identity" / "sso"


@contextmanager
def run_certified_provider(port, redirect_uri):
    if shutil.which("node") is None or not (_FOLDER / "node_modules" / "oidc-provider").is_dir():
        pytest.skip(NPM.missing)
    command = ["node", _FOLDER / "provider.mjs", str(port), CLIENT, SECRET, redirect_uri]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
        try:
            assert process.stdout.readline() == b"up\n"
            yield
        finally:
            process.terminate()


def sign_in_at_provider(person, login):
    """Enter the name and password on the provider's pages, and give consent."""
    with person.page.expect_navigation():
        person.page.fill("input[name=login]", login)
        person.page.fill("input[name=password]", "x")
        person.page.click("button[type=submit]")
    person.page.click("button[type=submit]")
