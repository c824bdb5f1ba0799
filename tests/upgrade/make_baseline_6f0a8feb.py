"""Write the baseline of release 0.7, which must be on ``PYTHONPATH``. See README.md for how to run it."""

from datetime import timedelta

import make_baseline_89b999c1 as previous
from client import LINK_PATTERN
from link_scenario import SIGNERS, draw_image
from make_baseline_eaa2cad4 import TEXT

from portal import db
from portal.drafting import service as drafting
from portal.drafting.follow_ups import create_follow_up_letter
from portal.letters.supplements import start_supplement
from portal.members.people.colleagues import CompanyPerson
from portal.members.people.signers import appoint_signer
from portal.signoffs import service as signoffs
from portal.signoffs.rounds.reopening import reopen_round


class Scenario(previous.Scenario):
    """Use the steps of 0.6's scenario to store what 0.7 added."""

    def appoint_president(self) -> None:
        """Appoint the person who took over one letter. A hand-over alone does not."""
        person = CompanyPerson(SIGNERS["president"].email, SIGNERS["president"].name)
        member_id = self.manifest["companies"]["handed_over"]
        db.run(appoint_signer, self.act_as_staff(), member_id, person, dismiss=False)

    def approve(self, letter_id: str, signers: list[str]) -> signoffs.RoundView:
        """Send a letter, collect the signature of the first of the *signers*, and close signing."""
        round_ = self.send(letter_id, signers, pause_at_deadline=True)
        self.answer(signers[0], naming="public")
        db.run(signoffs.close_round, self.act_as_staff(), round_id=round_.id)
        return round_

    def reopen_signing(self) -> None:
        """Reopen an approved letter, whose only signatory then withholds its name."""
        round_ = self.approve(self.create_letter(TEXT.format(subject="Lock fees")).id, ["fen", "dune"])
        staff = self.act_as_staff()
        db.run(reopen_round, staff, round_id=round_.id, deadline=staff.at + timedelta(days=3))
        signer = self.sign_in_by_link("fen", "view")
        signer.open(f"/rounds/{round_.id}/naming").submit(naming="unnamed")
        link = self.read_email("dune", LINK_PATTERN)
        self.manifest["reopened"] = {"campaign": round_.campaign_id, "round": round_.id, "unused_link": link}

    def follow_private_exhibit(self) -> None:
        """Approve a supplement and a follow-up that 0.7 cannot issue, because of a recipient-only exhibit."""
        letter = self.create_letter(TEXT.format(subject="Pilot fees"))
        self.add_exhibit(letter, "Private capture", "capture.png", draw_image("navy"), addressee_only=True)
        first = self.approve(letter.id, ["fen", "dune"])
        issue = self.seal(first)
        supplement_id = db.run(start_supplement, self.act_as_staff(), issue_id=issue.id)
        supplement = self.approve(supplement_id, ["dune", "brume"])
        text = db.fetch(drafting.load_revision, first.revision_id).document
        draft = db.run(create_follow_up_letter, self.act_as_staff(), letter_id=letter.id, text=text)
        follow_up = self.approve(draft.id, ["fen", "dune"])
        self.manifest["private_exhibit"] = {
            "campaign": letter.campaign_id,
            "supplement": supplement.id,
            "follow_up": follow_up.id,
        }

    def fill(self) -> None:
        self.issue_and_deliver()
        self.record_chronology()
        self.run_worker()
        self.reopen_signing()
        self.follow_private_exhibit()
        self.manifest["open_round"] = self.start_round("Use of our members' recordings")
        self.add_companies()
        self.change_signers()
        self.appoint_president()
        self.save_draft()
        self.void_signature()
        self.record_signers()


if __name__ == "__main__":
    Scenario.main()
