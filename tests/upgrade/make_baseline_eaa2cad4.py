"""Write the baseline of release 0.4, which must be on ``PYTHONPATH``. See README.md for how to run it."""

import io
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import make_baseline_0b8a28bf as previous
from client import LINK_PATTERN
from link_scenario import SIGNERS, draw_image

from portal import db
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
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

    def issue_and_deliver(self) -> None:
        self.issue_letter()
        self.create_token()
        self.deliver()
        self.run_worker()

    def offer_evidence(self) -> None:
        self.sign_in_by_link("aoba", "evidence").submit(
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
        signer = self.sign_in_by_link("aoba", "view").open(f"/campaigns/{campaign_id}/correspondence")
        assert [key for key in ids if TEXTS[key] in signer.text] == ["shared"]
        signer.open(f"/campaigns/{campaign_id}/mandate").submit(title="Director")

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

    def fill(self) -> None:
        self.manifest["paused_round"] = self.start_round("Use of our members' photographs")
        self.clock.shift(timedelta(days=3))
        self.issue_and_deliver()
        self.record_chronology()
        self.manifest["open_round"] = self.start_round("Use of our members' recordings")
        self.invite_user()
        self.rename_member()


if __name__ == "__main__":
    Scenario.main(duration=timedelta(days=3, hours=6))  # The scenario waits for a deadline to pass.
