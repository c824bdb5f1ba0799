"""Run ``rensho`` with the caches of a test run: ``python -m tests.support.fast_server FOLDER up``."""

import os
import shutil
import signal
import sys
from multiprocessing.process import BaseProcess
from pathlib import Path
from unittest.mock import patch

from argon2 import PasswordHasher
from jinja2 import FileSystemBytecodeCache

CHEAP_HASHER = PasswordHasher(time_cost=1, memory_cost=8, parallelism=1)
MIGRATED_DATABASE = "migrated.db"


def _kill_web(web: BaseProcess) -> None:
    """Skip the graceful shutdown, which waits five seconds for a browser's idle connections."""
    os.killpg(web.pid, signal.SIGKILL)
    web.join()


def _run(run_folder: Path, arguments: list[str]) -> None:
    template, data = run_folder / MIGRATED_DATABASE, Path(os.environ["RENSHO_DATA"])
    if template.exists() and not data.exists():
        data.mkdir(mode=0o700)
        shutil.copyfile(template, data / "rensho.db")

    from portal.wsgi import app  # noqa: I001 - first, because it imports without garbage collection
    from portal.__main__ import main

    app.jinja_env.bytecode_cache = FileSystemBytecodeCache(str(run_folder))
    with (
        patch("portal.identity.people.passwords._hasher", CHEAP_HASHER),
        patch("portal.cli.server._stop_web", _kill_web),
    ):
        main(arguments)


if __name__ == "__main__":
    _run(Path(sys.argv[1]), sys.argv[2:])
