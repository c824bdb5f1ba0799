"""An open round in which staff record and confirm offline answers."""

from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.members.seats.authority import EvidenceUpload
from portal.signoffs.offline import service as offline
from portal.signoffs.offline.validation import Channel, OfflineAnswerSource
from portal.signoffs.tally import current_signoffs
from tests.support import factories
from tests.support.arguments import make_offline_entry
from tests.support.installations import MemoryFileStore
from tests.support.members.authority import PDF
from tests.support.scenario import AT, SignoffScenario

LATER = AT + timedelta(hours=2)


@pytest.fixture
def voting(scenario):
    scenario.open()
    scenario.files = MemoryFileStore()
    scenario.second = add_user("Second")
    return scenario


def add_user(name, member_id=None, roles=(Role.case_manager,), person_id=None):
    """Add a user who joined at `AT` and acts at `LATER`."""
    user = factories.add_user(*roles, name=name, member_id=member_id, person_id=person_id, at=AT)
    return SignoffScenario.at(user, LATER)


def record_answer(scenario, member=0, decision="approve", *, actor=None, **more):
    member_id = scenario.member_ids[member]
    values = {
        "source": OfflineAnswerSource(
            "Hanako Yamada", "Head of Legal", Channel.telephone, AT + timedelta(hours=1)
        ),
        "displayed_digests": scenario.shown(member_id),
        "uploads": [EvidenceUpload("note.pdf", PDF)],
        "key": new_id(),
        "consents": {"text": True, "mandate": True, "listing": "withheld"},
        **more,
    }
    actor = actor or replace(scenario.staff, at=LATER, person_name="First")
    return db.run(
        offline.record_offline_answer,
        actor,
        entry=make_offline_entry(
            round_id=scenario.round.id, member_id=member_id, decision=decision, **values
        ),
        files=scenario.files,
    )


def confirm(scenario, entry, actor=None):
    return db.run(
        offline.confirm_offline_answer,
        actor or scenario.second,
        heard_id=entry.id,
        expected_digest=entry.digest,
    )


def get_current_signoffs(scenario):
    return db.fetch(current_signoffs, scenario.round.id, LATER)
