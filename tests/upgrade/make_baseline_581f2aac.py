"""Write the baseline of release 0.9, which must be on ``PYTHONPATH``. See README.md for how to run it."""

from datetime import timedelta

import lxml.html
import make_baseline_71ec6a8c as previous
from client import LINK_PATTERN
from make_baseline_eaa2cad4 import TEXT
from recording import PASSWORD

CORRECTED_NAME = "Harbor Commission"


class Scenario(previous.Scenario):
    """Use the steps of 0.8's scenario to store what 0.9 added."""

    def start_corrected_round(self) -> None:
        """Leave a round open with an earlier deadline, and a recipient corrected after two signatures."""
        letter = self.create_letter(TEXT.format(subject="Mooring fees"))
        round_ = self.send(letter.id, ["fen", "brume", "dune"], pause_at_deadline=True)
        self.answer("fen", naming="public")
        self.answer("brume", naming="addressee")
        link = self.read_email("dune", LINK_PATTERN)
        page = self.open_as_staff(f"/drafts/{letter.id}/edit")
        page.press("Save and continue", addressee_en=CORRECTED_NAME, **{"continue": "yes"})
        accepted = lxml.html.fromstring(page.response.text).xpath("//*[@name='accepted']/@value")
        page.press("Apply correction", hours="2", accepted=accepted, password=PASSWORD)
        deadline = round_.deadline - timedelta(days=2)
        page.open(f"/rounds/{round_.id}/deadline")
        page.submit(deadline=f"{deadline:%FT%R}", reason="The hearing has moved.")
        self.read_email("dune", "The hearing has moved")
        self.manifest["corrected_round"] = {
            "campaign": letter.campaign_id,
            "round": round_.id,
            "recipient": CORRECTED_NAME,
            "unused_link": link,
        }

    def fill(self) -> None:
        self.issue_and_deliver()
        self.record_chronology()
        self.run_worker()
        self.manifest["open_round"] = self.start_round("Use of our members' recordings")
        self.start_corrected_round()


if __name__ == "__main__":
    Scenario.main()
