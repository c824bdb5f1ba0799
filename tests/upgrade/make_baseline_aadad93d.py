"""Write the baseline of release 1.0, which must be on ``PYTHONPATH``. See README.md for how to run it."""

import argparse
import io
import tempfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

import make_baseline_b9495e4d as previous
import time_machine
from client import LINK_PATTERN
from make_baseline_0b8a28bf import SIGNERS
from make_baseline_eaa2cad4 import TEXT
from recording import download_files, run_command, save_baseline
from reportlab.pdfgen.canvas import Canvas

from portal import db
from portal.app import create_app
from portal.config import from_environment
from portal.drafting import service as drafting
from portal.evidence import service as evidence
from portal.sending import service as sending

EXHIBIT_TITLE = "Table of fees"


def draw_pdf(text: str) -> bytes:
    """Return a PDF with one line of text."""
    file = io.BytesIO()
    canvas = Canvas(file)
    canvas.drawString(72, 720, text)
    canvas.save()
    return file.getvalue()


class Scenario(previous.Scenario):
    """Use the steps of 0.10's scenario to store what 1.0 added."""

    def create_letter(self, text: str) -> drafting.LetterView:
        """Create a letter whose exhibit is a PDF from staff, without a capture time."""
        letter = super().create_letter(text)
        db.run(
            evidence.add_exhibit,
            self.act_as_staff(),
            campaign_id=letter.campaign_id,
            title={"en": EXHIBIT_TITLE},
            captured_at=None,
            data=draw_pdf(EXHIBIT_TITLE),
            file_name="fees.pdf",
            files=self.installation.files,
        )
        return letter

    def deliver(self) -> None:
        """Email the issued letter with its exhibit's file."""
        page = self.open_as_staff(f"/issues/{self.manifest['issue']}/send")
        page.submit_form(to="clerk@harbour.example", note="The letter is attached.", exhibits="1")
        self.worker.drain(self.act_as_staff().at)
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
        self.open_as_staff(f"/drafts/{letter.id}/review").submit_form(circulate="1")
        self.manifest["circulated_draft"] = {
            "campaign": letter.campaign_id,
            "letter": letter.id,
            "subject": subject,
            "link": self.read_email("brume", LINK_PATTERN),
        }


def write_baseline(target: Path, scratch: Path, clock: time_machine.Traveller) -> None:
    snapshot = scratch / "snapshot"
    app = create_app(from_environment({"RENSHO_DATA": str(snapshot / "data")}))
    run_command(app, "init")
    scenario = Scenario(app, clock, snapshot / "data" / "outbox")
    scenario.issue_letter()
    scenario.create_token()
    scenario.deliver()
    scenario.start_signed_round()
    scenario.circulate_draft()
    scenario.write_receipts(snapshot / "receipts")
    download_files(app, scenario.manifest, snapshot / "downloads", {})
    save_baseline(app, scenario.manifest, snapshot, target, db.get_database().dispose)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("target", type=Path, help="folder to create, such as baselines/<release>")
    start = datetime.now(UTC) - timedelta(hours=6)  # Each step of the scenario takes a simulated minute.
    with tempfile.TemporaryDirectory() as scratch_folder, time_machine.travel(start) as traveller:
        write_baseline(parser.parse_args().target.resolve(), Path(scratch_folder), traveller)
