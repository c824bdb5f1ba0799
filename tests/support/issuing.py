"""Issue a letter without a browser."""

from datetime import timedelta

import sqlalchemy as sa

from portal import app, db
from portal.core.actor import Actor
from portal.evidence import service as evidence
from portal.letters import service as letters
from portal.letters.installation import Installation
from portal.letters.issuance import service as issuance
from portal.letters.issuance.snapshot import build_reviewed_record
from portal.letters.models import Edition
from portal.rehearsal.scenario import SEALING_DELAY, seal_letter
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.dto import RoundView
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.rounds.freezing import preview_issuance
from tests.support.arguments import countersigning_arguments
from tests.support.scenario import AT


def issue_letter(staff, letter_id, installation, worker):
    """Number and seal the letter, then run the worker to sign a checkpoint and send the emails."""
    view = seal_letter(staff, letter_id, installation)
    worker.drain(staff.at + SEALING_DELAY)
    return db.read(letters.get_issue, staff, view.id)


def sign_and_issue(scenario, installation, actor=None):
    return db.run(
        issuance.countersign_and_issue,
        actor or scenario.officers[0],
        round_id=scenario.round.id,
        revision_digest=scenario.round.revision_digest,
        frame_digest=scenario.round.frame_digest,
        installation=installation,
        **countersigning_arguments(accept_empty_annex=True),
    )


def issued(scenario, installation, days):
    """Approve and issue the scenario's letter *days* after `AT`, and return the issue."""
    scenario.open()
    scenario.carry()
    return scenario.issue(installation, scenario.at(scenario.staff, AT + timedelta(days=days)))


def list_edition_digests() -> list[str]:
    """Return the digest of every edition's sealed PDF."""
    return db.fetch(lambda session: list(session.scalars(sa.select(Edition.file_digest))))


def carry_and_issue(scenario, installation: Installation) -> None:
    """Approve, countersign, issue and seal the letter of the scenario's open round."""
    for exhibit in db.read(evidence.list_exhibits, scenario.staff, campaign_id=scenario.campaign_id):
        installation.files.put(str(exhibit.number).encode())  # The scenario stores only the digest.
    scenario.carry(answers_checked=True)  # After a recovery, staff must confirm this.
    scenario.countersign()
    scenario.reserve(installation, accept_restored=True)
    worker = app.make_worker(installation)
    worker._schedule = ()
    while worker.run_once(scenario.staff.at):
        pass


def preview_record(staff, round_id, installation):
    """Return the full record and the listed works that issuing the round would produce now."""

    def build(session, actor):
        frozen = preview_issuance(session, actor, round_id=round_id)
        return build_reviewed_record(session, actor, frozen, installation)[:2]

    return db.read(build, staff)


def close_and_countersign(round_: RoundView, staff: Actor, officer: Actor) -> None:
    db.run(close_round, staff, round_id=round_.id)
    countersign_round(round_, officer)


def countersign_round(round_: RoundView, officer: Actor) -> None:
    digests = {"revision_digest": round_.revision_digest, "frame_digest": round_.frame_digest}
    db.run(countersign_letter, officer, round_id=round_.id, **digests)
