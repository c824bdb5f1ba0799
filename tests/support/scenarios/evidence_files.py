"""A campaign with a file store, to which evidence is added."""

from datetime import timedelta
from pathlib import Path

import pytest

from portal import db
from portal.evidence import service as evidence
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from tests.support.works.sample_lists import AT


@pytest.fixture
def files(tmp_path: Path) -> FileStore:
    return FileStore(FolderBackend(tmp_path / "files"))


def add(scenario, files, actor=None, **changes):
    """Add an exhibit with default values and *changes*, as staff unless *actor* is given."""
    values = {
        "title": {"en": "A clip", "ja": "動画"},
        "captured_at": AT - timedelta(days=1),
        "data": b"video",
        "file_name": "clip.mp4",
        **changes,
    }
    return db.run(
        evidence.add_exhibit, actor or scenario.staff, campaign_id=scenario.campaign_id, files=files, **values
    )
