"""Write the baseline of release 0.10, which must be on ``PYTHONPATH``. See README.md for how to run it."""

import io
from datetime import UTC, datetime, timedelta
from typing import Any

import make_baseline_581f2aac as previous
from client import LINK_PATTERN
from link_scenario import SIGNERS, draw_image
from make_baseline_eaa2cad4 import TEXT

from portal import db
from portal.drafting import service as drafting
from portal.evidence import offers
from portal.evidence import service as evidence
from portal.letters import service as letters
from portal.sending import service as sending
from portal.signoffs import service as signoffs
from portal.signoffs.schedule.removal import WorksRemoval, remove_works
from portal.works import service as works

KEPT_TITLE, REMOVED_TITLE = "Tide Tables", "The Ferry Bell"


class Scenario(previous.Scenario):
    """Use the steps of 0.9's scenario to store what 0.10 added."""

    def collect_works(self, subject: str, signer: str, titles: list[str]) -> drafting.LetterView:
        """Create and circulate a letter, and collect one company's works list by link."""
        letter = self.create_letter(TEXT.format(subject=subject))
        db.run(sending.save_signers, self.act_as_staff(), letter_id=letter.id, signers=[SIGNERS[signer]])
        self.open_as_staff(f"/drafts/{letter.id}/review").submit(circulate="1")
        rows = "title,author,kind,year\n" + "".join(f"{title},Una Weir,book,2020\n" for title in titles)
        page = self.sign_in_by_link(signer, "works")
        page.submit(file=(io.BytesIO(rows.encode()), "works.csv")).press("Submit this list")
        return letter

    def start_shortened_round(self) -> None:
        """Leave a round open after staff took one of two works off a signed list."""
        letter = self.collect_works("Ferry fees", "fen", [KEPT_TITLE, REMOVED_TITLE])
        round_ = self.send(letter.id, ["fen", "dune"], pause_at_deadline=True)
        self.manifest["signoffs"]["shortened"] = self.answer("fen", naming="public")
        member_id = self.find_member("fen").id
        signed = db.fetch(works.get_latest_submission, letter.campaign_id, member_id)
        removal = WorksRemoval(letter.campaign_id, member_id, signed.id, [2])
        db.run(remove_works, self.act_as_staff(), removal=removal)
        self.manifest["shortened_round"] = {
            "campaign": letter.campaign_id,
            "round": round_.id,
            "kept": KEPT_TITLE,
            "removed": REMOVED_TITLE,
            "unused_link": self.read_email("dune", LINK_PATTERN),
        }

    def send_with_exhibits(self, subject: str, work: str) -> dict[str, Any]:
        """Send a letter with a member's evidence and a recipient-only exhibit. The member signs unnamed."""
        letter, files = self.collect_works(subject, "chidori", [work]), self.installation.files
        captured_at = datetime.now(UTC) - timedelta(days=1)
        self.sign_in_by_link("chidori", "evidence").submit(
            file=(io.BytesIO(draw_image("purple")), "puppet.png"),
            work=work,
            prompt="A puppet on a quay",
            captured_at=f"{captured_at:%Y-%m-%dT%H:%M}",
        )
        (offer,) = db.read(offers.list_offers, self.act_as_staff(), campaign_id=letter.campaign_id)
        title = {"en": "Generated puppet"}
        db.run(offers.accept_offer, self.act_as_staff(), offer_id=offer.id, files=files, title=title)
        self.add_exhibit(letter, "Private capture", "capture.png", draw_image("navy"), addressee_only=True)
        round_ = self.send(letter.id, ["chidori", "dune"], pause_at_deadline=True)
        exhibits = [
            {"id": view.id, "number": view.number, "title": view.title["en"], "sha256": view.sha256}
            for view in db.fetch(evidence.load_exhibits, letter.campaign_id)
        ]
        return {
            "campaign": letter.campaign_id,
            "letter": letter.id,
            "round": round_.id,
            "work": work,
            "exhibits": dict(zip(("withheld", "recipient_only"), exhibits, strict=True)),
            "signoffs": {"chidori": self.answer("chidori", naming="unnamed")},
        }

    def add_exhibit_letters(self) -> None:
        """Publish one letter with exhibits that it withholds, and leave another open with an unused link."""
        sealed = self.send_with_exhibits("Quay fees", "Paper Heron")
        sealed["signoffs"]["dune"] = self.answer("dune", naming="public")
        issue = self.seal(db.read(signoffs.get_round, self.act_as_staff(), round_id=sealed["round"]))
        db.run(letters.publish_issue, self.act_as_staff(), issue_id=issue.id, confirmed=True)
        self.manifest["sealed_exhibits"] = sealed | {"issue": issue.id, "reference": issue.reference}
        unsealed = self.send_with_exhibits("Slipway fees", "Straw Otter")
        self.manifest["open_exhibits"] = unsealed | {"unused_link": self.read_email("dune", LINK_PATTERN)}

    def fill(self) -> None:
        self.issue_and_deliver()
        self.start_shortened_round()
        self.add_exhibit_letters()
        issue_id = self.manifest["sealed_exhibits"]["issue"]
        self.extra_downloads = {
            f"/issues/{issue_id}/{edition}/record.json": f"exhibits.{edition}.json"
            for edition in ("public", "addressee")
        }


if __name__ == "__main__":
    Scenario.main()
