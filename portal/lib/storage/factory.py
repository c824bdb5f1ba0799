"""The portal's files, where the settings have them."""

from __future__ import annotations

from pathlib import Path
from urllib.parse import urlsplit

from portal.config import Settings
from portal.core.extras import S3
from portal.lib.storage.backend import Folder
from portal.lib.storage.store import FileStore


def open_files(settings: Settings, folder: Path) -> FileStore:
    """The files of *folder*; with a bucket in the settings, those that are there under the folder's name."""
    if not settings.files_at:
        return FileStore(Folder(folder))
    S3.require_installed()
    from portal.lib.storage.s3 import open_bucket

    parts = urlsplit(settings.files_at)
    bucket = open_bucket(
        f"{parts.scheme}://{parts.netloc}",
        parts.path.strip("/"),
        region=settings.files_region,
        key=settings.files_key,
        secret=settings.files_secret,
    )
    return FileStore(bucket.below(folder.name))
