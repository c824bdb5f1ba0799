"""Write the baseline of release 1.0, which must be on ``PYTHONPATH``. See README.md for how to run it."""

import make_baseline_b9495e4d as previous
from base_scenario import draw_pdf
from client import LINK_PATTERN
from link_scenario import SIGNERS
from make_baseline_eaa2cad4 import TEXT

from portal import db
from portal.drafting import service as drafting
from portal.evidence import service as evidence
from portal.sending import service as sending

EXHIBIT_TITLE = "Table of fees"


class Scenario(previous.Scenario):
    """Use the steps of 0.10's scenario to store what 1.0 added."""

    def create_letter(self, text: str) -> drafting.LetterView:
        """Create a letter whose exhibit is a PDF from staff, without a capture time."""
        letter = super().create_letter(text)
        self.add_exhibit(letter, EXHIBIT_TITLE, "fees.pdf", draw_pdf(EXHIBIT_TITLE), captured_at=None)
        return letter

    def deliver(self) -> None:
        """Email the issued letter with its exhibit's file."""
        page = self.open_as_staff(f"/issues/{self.manifest['issue']}/send")
        page.submit(to="clerk@harbour.example", note="The letter is attached.", exhibits="1")
        self.run_worker()
        (exhibit,) = db.fetch(evidence.load_exhibits, self.manifest["campaign"])
        self.manifest["exhibit"] = {"id": exhibit.id, "title": EXHIBIT_TITLE, "sha256": exhibit.sha256}

    def start_signed_round(self) -> None:
        """Leave a round open with one signature and an unused link."""
        letter = self.create_letter(TEXT.format(subject="Pilotage fees"))
        round_ = self.send(letter.id, ["fen", "dune"], pause_at_deadline=True)
        self.answer("fen", naming="public")
        self.manifest["signed_round"] = {
            "campaign": letter.campaign_id,
            "round": round_.id,
            "unused_link": self.read_email("dune", LINK_PATTERN),
        }

    def circulate_draft(self) -> None:
        """Leave a draft out for comments."""
        subject = "Lighthouse dues"
        letter = self.create_letter(TEXT.format(subject=subject))
        db.run(sending.save_signers, self.act_as_staff(), letter_id=letter.id, signers=[SIGNERS["brume"]])
        self.open_as_staff(f"/drafts/{letter.id}/review").submit(circulate="1")
        self.manifest["circulated_draft"] = {
            "campaign": letter.campaign_id,
            "letter": letter.id,
            "subject": subject,
            "link": self.read_email("brume", LINK_PATTERN),
        }

    def fill(self) -> None:
        self.issue_letter()
        self.create_token()
        self.deliver()
        self.start_signed_round()
        self.circulate_draft()


if __name__ == "__main__":
    Scenario.main()
