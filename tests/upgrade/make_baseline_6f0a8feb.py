"""Write the baseline of release 0.7, which must be on ``PYTHONPATH``. See README.md for how to run it."""

import argparse
import tempfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

import make_baseline_89b999c1 as previous
import time_machine
from client import LINK_PATTERN
from make_baseline_0b8a28bf import SIGNERS, draw_image
from make_baseline_eaa2cad4 import TEXT
from recording import download_files, run_command, save_baseline

from portal import db
from portal.app import create_app
from portal.config import from_environment
from portal.drafting import service as drafting
from portal.drafting.follow_ups import create_follow_up_letter
from portal.evidence import service as evidence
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
        signer.open_page(f"/rounds/{round_.id}/naming").submit_form(naming="unnamed")
        link = self.read_email("dune", LINK_PATTERN)
        self.manifest["reopened"] = {"campaign": round_.campaign_id, "round": round_.id, "unused_link": link}

    def follow_private_exhibit(self) -> None:
        """Approve a supplement and a follow-up that 0.7 cannot issue, because of a recipient-only exhibit."""
        letter = self.create_letter(TEXT.format(subject="Pilot fees"))
        db.run(
            evidence.add_exhibit,
            self.act_as_staff(),
            campaign_id=letter.campaign_id,
            title={"en": "Private capture"},
            captured_at=datetime.now(UTC) - timedelta(days=1),
            data=draw_image("navy"),
            file_name="capture.png",
            files=self.installation.files,
            addressee_only=True,
        )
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


def write_baseline(target: Path, scratch: Path, clock: time_machine.Traveller) -> None:
    snapshot = scratch / "snapshot"
    app = create_app(from_environment({"RENSHO_DATA": str(snapshot / "data")}))
    run_command(app, "init")
    scenario = Scenario(app, clock, snapshot / "data" / "outbox")
    scenario.issue_letter()
    scenario.create_token()
    scenario.deliver()
    scenario.worker.drain(scenario.act_as_staff().at)
    scenario.record_chronology()
    scenario.worker.drain(scenario.act_as_staff().at)
    scenario.reopen_signing()
    scenario.follow_private_exhibit()
    scenario.manifest["open_round"] = scenario.start_round("Use of our members' recordings")
    scenario.add_companies()
    scenario.change_signers()
    scenario.appoint_president()
    scenario.save_draft()
    scenario.void_signature()
    scenario.record_signers()
    scenario.write_receipts(snapshot / "receipts")
    download_files(app, scenario.manifest, snapshot / "downloads", {})
    save_baseline(app, scenario.manifest, snapshot, target, db.get_database().dispose)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("target", type=Path, help="folder to create, such as baselines/<release>")
    start = datetime.now(UTC) - timedelta(hours=6)  # Each step of the scenario takes a simulated minute.
    with tempfile.TemporaryDirectory() as scratch_folder, time_machine.travel(start) as traveller:
        write_baseline(parser.parse_args().target.resolve(), Path(scratch_folder), traveller)
