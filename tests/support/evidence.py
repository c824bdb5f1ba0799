"""Add exhibits to a campaign, or describe them in a brief."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.drafting import service as drafting
from portal.drafting.composition.brief import brief_from_toml
from portal.drafting.wizard import examples
from portal.evidence import service as evidence
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from portal.members.registry.service import set_association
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


def compose(scenario, change=lambda brief: brief):
    """Create a letter from the example brief, which describes four exhibits."""

    def write(session, actor):
        names = {"en": "Fictional Content Alliance", "ja": "架空コンテンツ連合会"}
        set_association(
            session, system_actor(actor.at), names=names, code="FCA", address={}, contact="a@alliance.example"
        )
        brief = change(
            brief_from_toml(examples.load_example_brief("brief.toml", datetime.now(UTC).date()).encode())
        )
        return drafting.create_letter(session, actor, campaign_id=scenario.campaign_id, brief=brief)

    return db.run(write, scenario.staff)
