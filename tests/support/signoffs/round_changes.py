"""Extend an open round, or revise its letter."""

from dataclasses import replace
from datetime import timedelta

from portal import db
from portal.signoffs.rounds import extension
from tests.support.scenario import AT, DEADLINE, DUE
from tests.support.scenario import LATER as DUE_LATER

LATER = DEADLINE + timedelta(days=7)


def extend(scenario, deadline=LATER, *, at=AT, reason="Two boards meet next week.", shown=None, **options):
    actor = replace(scenario.staff, at=at)
    return db.run(
        extension.extend_round,
        actor,
        round_id=scenario.round.id,
        deadline=deadline,
        reason=reason,
        expected_deadline=shown or scenario.now().deadline,
        **options,
    )


def publish_new_revision(scenario):
    """Publish a new revision, which supersedes the open vote."""
    scenario.publish(change=lambda _code, text: text.replace(DUE, DUE_LATER))
