"""Send a letter for signature, and run the jobs that follow its progress."""

from datetime import timedelta

from portal import db
from portal.core.actor import system_actor
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds import progress
from portal.signoffs.rounds.closing import close_due_rounds
from tests.support.scenario import AT

MAJORITY_OF_ANSWERS = {"kind": "share", "more_than": "1/2", "of": "answered", "by": "members"}
OUTSIDER = "counsel@company-2.example"


def send_for_signature(scenario, rule="2/3"):
    """Open a round at Standard assurance, and ask a person without an account to sign for member 2."""
    scenario.open(rule, deadline=scenario.staff.at + timedelta(days=14), requests=False)
    db.run(
        requests.request_signature,
        scenario.staff,
        round_id=scenario.round.id,
        member_id=scenario.member_ids[2],
        name="Outside Counsel",
        email=OUTSIDER,
    )


def run_worker(scenario):
    actor = system_actor(AT)
    progress.report_milestones(actor)
    close_due_rounds(actor)
    return scenario.now().state
