"""Write a file so that it is never seen incomplete, even after a crash."""

import os
from pathlib import Path

from portal.core.ids import new_id


def write_file_atomically(path: Path, data: bytes, mode: int, *, replace: bool) -> None:
    """Write a file atomically and durably. Without *replace*, the first writer wins."""
    temp_path = path.with_name(f".{path.name}.{new_id()}")
    handle = os.open(temp_path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(data)
            file.flush()
            os.fsync(file.fileno())
        if replace:
            temp_path.replace(path)
        else:
            try:
                os.link(temp_path, path)
            except FileExistsError:
                return
        sync_folder(path.parent)
    finally:
        temp_path.unlink(missing_ok=True)


def sync_folder(folder: Path) -> None:
    """Flush a folder's entries to disk, so that a new or renamed file survives a power failure."""
    handle = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)
