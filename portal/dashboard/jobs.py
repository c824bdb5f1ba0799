"""The user task that exports a campaign's tables."""

from __future__ import annotations

from portal.dashboard import exports
from portal.lib.storage.store import FileStore
from portal.tasks.runner import Work


def get_task_handlers(temp_files: FileStore) -> dict[str, Work]:
    return {exports.TABLES: exports.tabler(temp_files)}
