"""The file with which ``rensho up`` marks that it is running on SQLite.

A copy of the disk that was taken meanwhile has the mark too, which shows how old the copy is. The file is
outside the keys folder, so it is in no backup.

The time is written to ``RENSHO_DATA/running`` every minute, until the portal stops cleanly.
"""

from contextlib import suppress
from datetime import datetime
from pathlib import Path

from portal.config.settings import Settings
from portal.core.files import write_file_atomically


def _get_path(settings: Settings) -> Path:
    return settings.data_dir / "running"


def read_mark(settings: Settings) -> datetime | None:
    """Return the time of the last mark, or None if the portal has stopped cleanly."""
    try:
        return datetime.fromisoformat(_get_path(settings).read_text(encoding="ascii"))
    except FileNotFoundError:
        return None


def write_mark(settings: Settings, at: datetime) -> None:
    """Mark the portal as running. A full disk must not stop it, and an old mark only prompts a question."""
    with suppress(OSError):
        write_file_atomically(_get_path(settings), at.isoformat().encode(), 0o644, replace=True)


def remove_mark(settings: Settings) -> None:
    """Record that the data is known to be current."""
    _get_path(settings).unlink(missing_ok=True)
