"""Write the baseline of release 0.4, which must be on ``PYTHONPATH``. See README.md for how to run it."""

import argparse
import io
import tempfile
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import make_baseline_0b8a28bf as previous
import time_machine
from client import CODE_PATTERN, LINK_PATTERN, Browser
from make_baseline_0b8a28bf import SIGNERS, draw_image
from recording import download_files, run_command, save_baseline

from portal import db
from portal.app import create_app
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.config import from_environment
from portal.core.permissions import Role
from portal.correspondence import entries
from portal.correspondence import service as correspondence
from portal.drafting import service as drafting
from portal.drafting import tracked_requests
from portal.drafting.imports.reader import import_text
from portal.letters import service as letters
from portal.letters.press_text import PressText, save_press_text
from portal.members import service as members
from portal.sending import service as sending
from portal.signoffs import service as signoffs

TEXT = """# {subject}

Dear Commissioner,

We ask you to:

1. Stop the use.
2. Publish a report.

Yours sincerely,"""
TEXTS = {
    "shared": "A report will follow in spring.",
    "hidden": "We will talk only to Chidori Puppets K.K.",
    "voided": "This concerns another case.",
    "note": "The clerk telephoned.",
    "press": "Creators write to the Commission",
    "prompt": "An almanac of salt meadows",
}


class Scenario(previous.Scenario):
    """Use the steps of 0.3's scenario to store what 0.4 added."""

    def find_member(self, signer: str) -> members.MemberView:
        companies = db.read(members.list_members, self.act_as_staff())
        return next(member for member in companies if SIGNERS[signer].company in member.names.values())

    def start_round(self, subject: str) -> dict[str, Any]:
        """Send a letter that needs two signatures, and collect one from a company that withholds its name."""
        staff = self.act_as_staff()
        letter = db.run(
            sending.create_letter,
            staff,
            addressee={"names": {"en": "Harbour Commission"}},
            imported=import_text(TEXT.format(subject=subject), markdown=True),
        )
        round_ = db.run(
            sending.send_for_signature,
            staff,
            letter_id=letter.id,
            signers=[SIGNERS["chidori"], replace(SIGNERS["dune"], title="Head of Rights")],
            rule="unanimity",
            deadline=staff.at + timedelta(days=2),
            pause_at_deadline=True,
        )
        self.answer("chidori", naming="unnamed")
        link = self.read_email("dune", LINK_PATTERN)
        return {"campaign": letter.campaign_id, "round": round_.id, "unused_link": link}

    def issue_letter(self) -> None:
        """Publish a letter with tracked requests, a cited list, a supporter and an unnamed signer."""
        letter = self.create_letter(TEXT.format(subject="Use of our members' works"))
        self.check_works(letter)
        self.offer_evidence()
        options = LetterOptions(signatories=SignatoryStyle.logos, cites_list=True)
        round_ = self.send(letter.id, ["aoba", "brume", "chidori"], letter_options=options)
        self.manifest["signoffs"] = {
            "supporter": self.add_supporter(letter.id, naming="public"),
            "abstain": self.answer("brume", decision="abstain"),
            "unnamed": self.answer("chidori", naming="unnamed"),
            "approve": self.answer("aoba", naming="public"),
        }
        self.track_requests(round_)
        db.run(signoffs.close_round, self.act_as_staff(), round_id=round_.id)
        issue = self.seal(round_)
        press = PressText({"en": f"{TEXTS['press']}\nThey ask for a report."})
        db.run(save_press_text, self.act_as_staff(), issue_id=issue.id, press=press)
        db.run(letters.publish_issue, self.act_as_staff(), issue_id=issue.id, confirmed=True)
        self.manifest |= {
            "campaign": letter.campaign_id,
            "letter": letter.id,
            "issue": issue.id,
            "reference": issue.reference,
            "link": self.read_email("aoba", LINK_PATTERN),
            "texts": TEXTS,
        }

    def sign_in_by_link(self, signer: str, task: str) -> Browser:
        browser = Browser(self.app).open_page(self.read_email(signer, LINK_PATTERN)).submit_form(task=task)
        return browser.submit_form(email_code=self.read_email(signer, CODE_PATTERN))

    def offer_evidence(self) -> None:
        self.sign_in_by_link("aoba", "evidence").submit_form(
            file=(io.BytesIO(draw_image("teal")), "almanac.png"),
            work="Salt Meadow Almanac",
            prompt=TEXTS["prompt"],
            captured_at=f"{datetime.now(UTC) - timedelta(days=1):%Y-%m-%dT%H:%M}",
        )

    def track_requests(self, round_: signoffs.RoundView) -> None:
        staff, letter_id = self.act_as_staff(), round_.letter_id
        document, today = db.fetch(drafting.load_revision, round_.revision_id).document, staff.at.date()
        requests = [
            replace(request, is_tracked=True, deadline=str(today + timedelta(days=30)))
            for request in db.fetch(tracked_requests.list_requests, letter_id, document, today)
        ]
        db.run(tracked_requests.save_requests, staff, letter_id=letter_id, requests=requests)

    def record_response(self, summary: str) -> str:
        staff = self.act_as_staff()
        return db.run(
            correspondence.record_response,
            staff,
            issue_id=self.manifest["issue"],
            received_at=staff.at,
            from_text="Harbour Commission",
            summary=summary,
            assessed={1: correspondence.Assessment.refused, 2: correspondence.Assessment.partly},
        ).id

    def record_chronology(self) -> None:
        """Record a note, a mandate and three responses, of which other members can read only one."""
        staff, campaign_id = self.act_as_staff(), self.manifest["campaign"]
        db.run(entries.add_note, staff, campaign_id=campaign_id, at=staff.at, text=TEXTS["note"])
        ids = {key: self.record_response(TEXTS[key]) for key in ("voided", "shared", "hidden")}
        db.run(
            entries.void_entry,
            self.act_as_staff(),
            campaign_id=campaign_id,
            entry_id=ids["voided"],
            reason="Wrong case.",
        )
        signer = self.sign_in_by_link("aoba", "view").open_page(f"/campaigns/{campaign_id}/correspondence")
        assert [key for key in ids if TEXTS[key] in signer.text] == ["shared"]
        signer.open_page(f"/campaigns/{campaign_id}/mandate").submit_form(title="Director")

    def rename_member(self) -> None:
        member = self.find_member("brume")
        row = members.MemberRow(
            names={"en": "Brume Livres SAS"},
            reading="",
            category=member.category,
            country="FR",
            slug=member.slug,
            contact_email=SIGNERS["brume"].email,
        )
        db.run(
            members.edit_member,
            self.act_as_staff(),
            member_id=member.id,
            row=row,
            shown=member.digest,
            require_reading=False,
        )

    def invite_user(self) -> None:
        """Leave an invitation to an account role pending."""
        db.run(
            members.invite_person,
            self.act_as_staff(),
            email=SIGNERS["fen"].email,
            name=SIGNERS["fen"].name,
            roles=[Role.contributor],
            member_id=self.find_member("brume").id,
        )
        self.manifest["invitation"] = self.read_email("fen", r"/invitation/[\w-]+")


def write_baseline(target: Path, scratch: Path, clock: time_machine.Traveller) -> None:
    snapshot = scratch / "snapshot"
    app = create_app(from_environment({"RENSHO_DATA": str(snapshot / "data")}))
    run_command(app, "init")
    scenario = Scenario(app, clock, snapshot / "data" / "outbox")
    scenario.manifest["paused_round"] = scenario.start_round("Use of our members' photographs")
    clock.shift(timedelta(days=3))
    scenario.issue_letter()
    scenario.create_token()
    scenario.deliver()
    scenario.worker.drain(scenario.act_as_staff().at)
    scenario.record_chronology()
    scenario.manifest["open_round"] = scenario.start_round("Use of our members' recordings")
    scenario.invite_user()
    scenario.rename_member()
    scenario.write_receipts(snapshot / "receipts")
    download_files(app, scenario.manifest, snapshot / "downloads", {})
    save_baseline(app, scenario.manifest, snapshot, target, db.get_database().dispose)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("target", type=Path, help="folder to create, such as baselines/<release>")
    start = datetime.now(UTC) - timedelta(days=3, hours=6)  # The scenario waits for a deadline to pass.
    with tempfile.TemporaryDirectory() as scratch_folder, time_machine.travel(start) as traveller:
        write_baseline(parser.parse_args().target.resolve(), Path(scratch_folder), traveller)
