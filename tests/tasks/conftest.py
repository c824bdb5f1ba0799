"""Fixtures for background task tests: people with email addresses, a worker and a file store."""

from pathlib import Path

import pytest

from portal.config.settings import Settings
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from portal.notifications import delivery, mailer
from tests.tasks.scenario import TaskScenario, make_task_scenario


@pytest.fixture
def task_scenario(database, tmp_path: Path) -> TaskScenario:
    settings = Settings(data_dir=tmp_path, database_url="sqlite://", secret_key="s" * 40)
    mailer.configure_mailer(delivery.create_mailer(settings))
    return make_task_scenario(FileStore(FolderBackend(tmp_path / "passing")))
