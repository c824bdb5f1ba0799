"""A portal with a letter that is ready for its vote."""

from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.letters.preflight import service as preflight
from tests.support.scenarios.voting_site import Site


class Portal(Site):
    @property
    def installation(self):
        return self.app.extensions["rensho-installation"]

    def update(self, model, row_id, **values):
        """Store values that the entry checks reject, as an earlier release could have."""
        statement = sa.update(model).where(model.id == row_id).values(**values)
        db.run(lambda session, _actor: session.execute(statement), self.scenario.staff)

    def open(self, rule="2/3"):
        return self.scenario.open(rule, deadline=self.scenario.staff.at + timedelta(days=7))

    def carry(self):
        """Open the vote and approve the letter with the signatures of members 0 and 1."""
        self.open()
        self.scenario.carry(0, 1)

    def check(self, actor=None):
        actor = actor or self.scenario.staff
        return db.read(
            preflight.check_round, actor, round_id=self.scenario.round.id, installation=self.installation
        )

    def reserve(self, actor=None, **options):
        actor = actor or self.scenario.staff
        return db.run(
            issuance.reserve_issue,
            actor,
            letter_id=self.scenario.letter_id,
            installation=self.installation,
            accept_empty_annex=True,
            **options,
        )

    def issue(self):
        self.carry()
        self.scenario.countersign()
        issue = self.reserve()
        issuance.seal_issue(self.scenario.staff, issue_id=issue.id, installation=self.installation)
        return db.read(letters.get_issue, self.scenario.staff, issue.id)

    def list_pages_before_the_vote(self):
        paths = (f"/drafts/{self.scenario.letter_id}/{page}" for page in ("readiness", "review"))
        return [self.get(self.scenario.staff, path) for path in paths]


@pytest.fixture
def portal(app, sqlite_database, make_scenario):
    return Portal(app, make_scenario(3, now=True))
