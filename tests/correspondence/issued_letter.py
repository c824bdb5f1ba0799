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
    """A sign-off test stage and the letter issued from it."""

    stage: SignoffScenario
    house: Installation

    def __post_init__(self) -> None:
        self.letter = self.voted(0, 1, 2)
        self.round = self.stage.round

    def carried(self, *who: int) -> None:
        stage = self.stage
        stage.open("1")
        for member in who:
            stage.sign(member, consents={**CONSENTS, "naming": NAMING[member], "listing": "withheld"})
        stage.round = db.run(signoffs.close_round, stage.staff, round_id=stage.round.id)
        stage.countersign()

    def voted(self, *who: int) -> letters.IssueView:
        """Have these members approve the stage's current letter, then seal it."""
        self.carried(*who)
        staff = self.stage.staff
        reserved = db.run(issuance.reserve_issue, staff, letter_id=self.stage.letter_id, house=self.house)
        issuance.seal_issue(staff, issue_id=reserved.id, house=self.house)
        return db.read(letters.get_issue, staff, reserved.id)

    def does(self, use_case, act: Actor | None = None, **what):
        """Run a service function on the letter, as staff unless *act* is given."""
        return db.run(use_case, act or self.stage.staff, **{"issue_id": self.letter.id, **what})

    def begins(self) -> str:
        self.stage.letter_id = self.does(supplements.start_supplement)
        return self.stage.letter_id

    def joined_by(self, *who: int) -> letters.IssueView:
        self.begins()
        return self.voted(*who)

    def member(self, number: int) -> Actor:
        return self.stage.signatories[self.stage.member_ids[number]]

    def told(self, edition: str = "public"):
        return self.does(letters.get_addenda, name=edition)
