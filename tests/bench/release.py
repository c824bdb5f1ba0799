"""Unpack the previous release, so that a benchmark can run it beside the checkout.

Python names change between releases, so each side runs its own copy of a benchmark's script.
"""

import os
import subprocess
import sys
from pathlib import Path

from portal.config.settings import ROOT

RELEASE = "2.0"
_COMMIT = "0e5ccd6e2"
RELEASE_LAYOUT = 15
MISSING = f"release {RELEASE} ({_COMMIT}) is not in this clone"
MAX_RATIO = 1.1
"""The most that the checkout may cost, as a multiple of what the release costs, unless a row has a goal."""


def unpack_release(folder: Path) -> Path | None:
    """Return the release's sources, compiled, in a new subfolder. Return None if the clone lacks it."""
    archive = subprocess.run(["git", "archive", _COMMIT], cwd=ROOT, capture_output=True, check=False)
    if archive.returncode:
        return None
    source = folder / _COMMIT
    source.mkdir()
    subprocess.run(["tar", "-x"], cwd=source, input=archive.stdout, check=True)
    compile_catalogues = "-m babel.messages.frontend -q compile -d portal/translations"
    subprocess.run([sys.executable, *compile_catalogues.split()], cwd=source, check=True)
    compile_sources(source)
    return source


def run_python(source: Path, *arguments: object, **settings: str | Path) -> str:
    """Run Python on the code in *source* with these environment variables, and return its output."""
    # Without -P, the modules beside a script could shadow others.
    command = [sys.executable, "-P", *map(str, arguments)]
    environment = os.environ | settings | {"PYTHONPATH": source}
    return subprocess.check_output(command, cwd=source, env=environment, text=True)


def compile_sources(source: Path) -> None:
    """Write the bytecode of a checkout, so that no measured run pays for it."""
    subprocess.run([sys.executable, "-m", "compileall", "-q", "portal", "migrations"], cwd=source, check=True)
