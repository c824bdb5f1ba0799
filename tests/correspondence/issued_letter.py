"""A real sealed letter signed by three of six members: two named publicly, one only to the addressee."""

from dataclasses import dataclass

from portal import db
from portal.core.actor import Actor
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.installation import Installation
from portal.letters.issuance import service as issuance
from portal.signoffs import service as signoffs
from tests.signoffs.stage import CONSENTS, SignoffScenario

NAMING = ("public", "addressee", "public", "public", "unnamed", "public")


@dataclass
class IssuedLetterFixture:
    """A sign-off scenario and the letter issued from it."""

    stage: SignoffScenario
    house: Installation

    def __post_init__(self) -> None:
        self.letter = self.issue_with(0, 1, 2)
        self.round = self.stage.round

    def pass_vote(self, *members: int) -> None:
        stage = self.stage
        stage.open("1")
        for member in members:
            stage.sign(member, consents={**CONSENTS, "naming": NAMING[member], "listing": "withheld"})
        stage.round = db.run(signoffs.close_round, stage.staff, round_id=stage.round.id)
        stage.countersign()

    def issue_with(self, *members: int) -> letters.IssueView:
        """Have these members approve the scenario's current letter, then seal it."""
        self.pass_vote(*members)
        staff = self.stage.staff
        reserved = db.run(issuance.reserve_issue, staff, letter_id=self.stage.letter_id, house=self.house)
        issuance.seal_issue(staff, issue_id=reserved.id, house=self.house)
        return db.read(letters.get_issue, staff, reserved.id)

    def run(self, use_case, act: Actor | None = None, **arguments):
        """Run a service function on the letter, as staff unless *act* is given."""
        return db.run(use_case, act or self.stage.staff, **{"issue_id": self.letter.id, **arguments})

    def start_supplement(self) -> str:
        self.stage.letter_id = self.run(supplements.start_supplement)
        return self.stage.letter_id

    def issue_supplement(self, *members: int) -> letters.IssueView:
        self.start_supplement()
        return self.issue_with(*members)

    def member(self, number: int) -> Actor:
        return self.stage.signatories[self.stage.member_ids[number]]

    def get_addenda(self, edition: str = "public"):
        return self.run(letters.get_addenda, name=edition)
