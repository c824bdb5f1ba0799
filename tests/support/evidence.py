"""Add exhibits to a campaign, or describe them in a brief."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from portal import db
from portal.drafting import service as drafting
from portal.drafting.composition.brief import brief_from_toml
from portal.drafting.wizard import examples
from portal.evidence import service as evidence
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from tests.support.factories import AT, create_association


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


def compose(scenario, change=lambda brief: brief):
    """Create a letter from the example brief, which describes four exhibits."""
    create_association()
    text = examples.load_example_brief("brief.toml", datetime.now(UTC).date())
    brief = change(brief_from_toml(text.encode()))
    return db.run(drafting.create_letter, scenario.staff, campaign_id=scenario.campaign_id, brief=brief)
