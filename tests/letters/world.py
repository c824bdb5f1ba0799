"""Test installations with their own directory. The keys are generated once per test run."""

import shutil
import tempfile
from functools import lru_cache
from pathlib import Path
from typing import Any

from portal.config.settings import Settings
from portal.letters.installation import Installation, open_installation

SECRET = "a secret of the tests, long enough to be one"


@lru_cache(maxsize=1)
def get_shared_keys() -> Path:
    """Return a directory with a log key and a seal, generated once per test run."""
    folder = Path(tempfile.mkdtemp(prefix="rensho-keys-"))
    open_installation(_build_settings(folder))
    return folder / "keys"


@lru_cache(maxsize=1)
def _get_app_keys() -> Path:
    folder = get_shared_keys().parent / "app"
    open_installation(Settings(data_dir=folder, database_url="sqlite://", secret_key="s" * 40))
    return folder / "keys"


def copy_app_keys(folder: Path) -> None:
    """Give the `tests.application.small_app` that will open in *folder* the same keys in every test."""
    shutil.copytree(_get_app_keys(), folder / "keys", dirs_exist_ok=True)


def _build_settings(folder: Path, **changes: Any) -> Settings:
    return Settings(
        data_dir=folder,
        database_url="sqlite://",
        secret_key=SECRET,
        base_url="https://portal.association.example",
        **changes,
    )


def open_test_installation(folder: Path, **changes: Any) -> Installation:
    """Open an installation with a copy of the shared keys and no files. *changes* override settings."""
    shutil.copytree(get_shared_keys(), folder / "keys")
    return open_installation(_build_settings(folder, **changes))
