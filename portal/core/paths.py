"""Locate the application's own files, in a checkout or in an installed package.

A checkout keeps ``templates/``, ``static/`` and ``migrations/`` beside ``portal/``. The wheel has them inside
the package (see ``deploy/build_hook.py``).
"""

import shlex
import shutil
import sys
from pathlib import Path
from typing import Final

from platformdirs import user_data_path

PACKAGE_DIR: Final = Path(__file__).resolve().parent.parent
IS_CHECKOUT: Final = not (PACKAGE_DIR / "migrations").is_dir()

_RESOURCES_DIR: Final = PACKAGE_DIR.parent if IS_CHECKOUT else PACKAGE_DIR
TEMPLATES_DIR: Final = _RESOURCES_DIR / "templates"
STATIC_DIR: Final = _RESOURCES_DIR / "static"
MIGRATIONS_DIR: Final = _RESOURCES_DIR / "migrations"


def get_default_data_dir() -> Path:
    """Return ``var/`` in a checkout, otherwise the platform's user data folder."""
    return PACKAGE_DIR.parent / "var" if IS_CHECKOUT else user_data_path("rensho", appauthor=False)


def format_command(arguments: str) -> str:
    """Return the shell command for ``rensho ARGUMENTS``. Installing only the requirements adds no script."""
    return ("rensho " if shutil.which("rensho") else f"{shlex.quote(sys.executable)} -m portal ") + arguments
