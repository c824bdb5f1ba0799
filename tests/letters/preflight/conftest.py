"""A portal with a letter that is ready for its vote."""

from datetime import timedelta

import pytest

from portal import db
from portal.letters.preflight import service as preflight
from tests.support.scenarios.voting_site import Site


class Portal(Site):
    @property
    def installation(self):
        return self.app.extensions["rensho-installation"]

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
        return self.scenario.reserve(self.installation, actor, **options)

    def issue(self):
        self.carry()
        return self.scenario.issue(self.installation)

    def list_pages_before_the_vote(self):
        paths = (f"/drafts/{self.scenario.letter_id}/{page}" for page in ("readiness", "review"))
        return [self.get(self.scenario.staff, path) for path in paths]


@pytest.fixture
def portal(app, sqlite_database, make_scenario):
    return Portal(app, make_scenario(3, now=True))
