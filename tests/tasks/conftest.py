"""Fixtures for background task tests: people with email addresses, a worker and a file store."""

from pathlib import Path

import pytest

from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from tests.tasks.scenario import TaskScenario, make_task_scenario


@pytest.fixture
def task_scenario(database, inbox, tmp_path: Path) -> TaskScenario:
    return make_task_scenario(FileStore(FolderBackend(tmp_path / "passing")))
