"""Without the Unix modules, the command gives advice instead of a traceback."""

import subprocess
import sys

import pytest

from portal.config.settings import ROOT
from tests.support.cli import build_environment


@pytest.mark.integration
def test_start_without_fcntl_recommends_wsl(tmp_path):
    code = "import runpy, sys; sys.modules['fcntl'] = None; runpy.run_path('wsgi.py', run_name='__main__')"
    env = build_environment(RENSHO_DATA=str(tmp_path))
    command = [sys.executable, "-c", code]
    result = subprocess.run(
        command, cwd=ROOT, env=env, capture_output=True, text=True, check=False, timeout=60
    )
    assert (result.returncode, "WSL" in result.stderr, "Traceback" in result.stderr) == (1, True, False)
