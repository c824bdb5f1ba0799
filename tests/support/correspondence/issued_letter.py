"""A real sealed letter signed by three of six members: two named publicly, one only to the addressee."""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import date

import pytest

from portal import db
from portal.core.actor import Actor
from portal.correspondence.escalation.service import start_follow_up_letter
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.dto import IssueView
from portal.letters.installation import Installation
from tests.support.scenario import CONSENTS, SignoffScenario
from tests.support.scenario_snapshots import run_or_restore

NAMING = ("public", "addressee", "public", "public", "unnamed", "public")


@dataclass
class IssuedLetterFixture:
    """A sign-off scenario and the letter issued from it."""

    scenario: SignoffScenario
    installation: Installation
    supporters: tuple[str, ...] = ()
    """The outside organisations that sign the next letter or supplement."""

    def __post_init__(self) -> None:
        self.letter = self.issue_with(0, 1, 2)
        self.round = self.scenario.round

    def _carry(self, *members: int) -> None:
        scenario = self.scenario
        scenario.open("1")
        for member in members:
            scenario.sign(member, consents={**CONSENTS, "naming": NAMING[member], "listing": "withheld"})
        if self.supporters:
            scenario.support(*self.supporters)
        scenario.close()

    def pass_vote(self, *members: int) -> None:
        self._carry(*members)
        self.scenario.countersign()

    def issue_with(self, *members: int) -> IssueView:
        """Have these members approve the scenario's current letter, then seal it."""
        self._carry(*members)
        return self.scenario.issue(self.installation)

    def run(self, use_case, actor: Actor | None = None, **arguments):
        """Run a service function on the letter, as staff unless *actor* is given."""
        return db.run(use_case, actor or self.scenario.staff, **{"issue_id": self.letter.id, **arguments})

    def start_supplement(self) -> str:
        self.scenario.letter_id = self.run(supplements.start_supplement)
        return self.scenario.letter_id

    def issue_supplement(self, *members: int) -> IssueView:
        self.start_supplement()
        return self.issue_with(*members)

    def issue_follow_up(self, deadline: date = date(2027, 9, 1), *, edit=lambda: None) -> IssueView:
        today = self.scenario.staff.at.date()
        self.scenario.letter_id = self.run(start_follow_up_letter, deadline=deadline, today=today).id
        edit()
        self.scenario.publish()
        return self.issue_with(0, 2)

    def member(self, number: int) -> Actor:
        """Return the signer of the member at index *number*."""
        return self.scenario.signatories[self.scenario.member_ids[number]]

    def get_addenda(self, edition: str = "public"):
        return self.run(letters.get_addenda, name=edition)


def issue_or_restore(
    make_scenario: Callable[..., SignoffScenario], installation: Installation, members: int = 6
) -> IssuedLetterFixture:
    """Issue the letter of a new scenario, or copy the result of an earlier call with the same keys."""
    return run_or_restore(IssuedLetterFixture, make_scenario(members, officers=1), installation)


@pytest.fixture
def app_and_letter(app, make_scenario):
    """Return the application and a sealed letter, on each supported database."""
    return app, issue_or_restore(make_scenario, app.extensions["rensho-installation"])
