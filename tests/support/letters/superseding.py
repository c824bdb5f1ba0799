"""An issued letter that a later one can supersede."""

from datetime import timedelta

from portal import db
from portal.letters import service
from portal.letters.issuance import service as issuance
from tests.support.scenario import AT


def issued(scenario, installation, days):
    """Approve and issue the scenario's letter *days* after `AT`, and return the issue."""
    scenario.open()
    scenario.carry()
    scenario.countersign()
    actor = scenario.at(scenario.staff, AT + timedelta(days=days))
    issue = db.run(
        issuance.reserve_issue,
        actor,
        letter_id=scenario.letter_id,
        installation=installation,
        accept_empty_annex=True,
    )
    issuance.seal_issue(actor, issue_id=issue.id, installation=installation)
    return db.read(service.get_issue, actor, issue.id)
