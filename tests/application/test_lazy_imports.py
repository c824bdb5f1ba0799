"""`portal.wsgi` defers Rensho's imports, which most tests load at once. Both must give the same application."""

import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from urllib.request import ProxyHandler, build_opener

import pytest

from portal.config.settings import ROOT
from tests.support.cli import build_environment
from tests.support.servers import running_portal
from tests.support.tiers import PATIENCE

pytestmark = pytest.mark.integration


def describe_application(mode, data):
    command = [sys.executable, "-m", "tests.application.registrations", mode]
    output = subprocess.check_output(command, cwd=ROOT, env=build_environment(RENSHO_DATA=str(data)))
    return json.loads(output.splitlines()[-1])


def test_deferred_imports_all_resolve_and_register_what_eager_ones_do(tmp_path):
    lazy, eager = (describe_application(mode, tmp_path) for mode in ("lazy", "eager"))
    assert lazy.pop("modules") < 0.7 * eager.pop("modules")
    assert lazy == eager


def test_concurrent_first_requests_succeed(tmp_path):
    paths = ("/sign-in", "/verify", "/help", "/api/v1/openapi.json", "/readyz", "/")
    with running_portal(tmp_path / "data", workers=1) as portal, ThreadPoolExecutor(len(paths)) as pool:

        def load(path):
            with build_opener(ProxyHandler({})).open(portal.url + path, timeout=PATIENCE) as response:
                return response.status

        assert set(pool.map(load, paths)) == {200}
    assert "Traceback" not in (tmp_path / "data.log").read_text()
