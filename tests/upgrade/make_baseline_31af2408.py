"""Write the baseline of release 0.5, which must be on ``PYTHONPATH``. See README.md for how to run it."""

from typing import Any

import make_baseline_eaa2cad4 as previous
import sqlalchemy as sa
from client import LINK_PATTERN, Browser
from link_scenario import SIGNERS
from make_baseline_eaa2cad4 import TEXTS

from portal import db
from portal.correspondence import entries
from portal.drafting import service as drafting
from portal.drafting.imports.reader import import_file
from portal.members import service as members
from portal.members.invitations.contacts import invite_contacts
from portal.sending import service as sending
from portal.signoffs import service as signoffs
from portal.signoffs.models import Signoff
from tests.support.pdf_files import make_pdf

CONTACTS = {
    "gale": sending.Signer("Gale Pictures Ltd", "Una Gale", "una@gale.example"),
    "heath": sending.Signer("Heath Music Ltd", "Rowan Heath", "rowan@heath.example"),
}
PROPOSED_NAME = "Gale Motion Pictures Ltd"
INVITATION_PATTERN = r"/invitation/[\w-]+"
SIGNERS.update(CONTACTS)


def list_signoff_ids() -> set[str]:
    return db.fetch(lambda session: set(session.scalars(sa.select(Signoff.id))))


class Scenario(previous.Scenario):
    """Use the steps of 0.4's scenario to store what 0.5 added."""

    def answer(self, signer: str, **fields: str) -> str:
        """Answer through the signer's latest link, confirm with a code and return the sign-off's ID."""
        before = list_signoff_ids()
        browser = self.submit_answer(signer, **fields)
        if list_signoff_ids() == before:  # The works list is shown first.
            browser.submit(decision="approve")
        added = list_signoff_ids() - before
        assert len(added) == 1, browser.text
        return added.pop()

    def record_chronology(self) -> None:
        """Record a note and a response that other members can read."""
        staff, campaign_id = self.act_as_staff(), self.manifest["campaign"]
        db.run(entries.add_note, staff, campaign_id=campaign_id, at=staff.at, text=TEXTS["note"])
        self.record_response(TEXTS["shared"])

    def send_finished_pdf(self, subject: str) -> tuple[signoffs.RoundView, dict[str, Any]]:
        """Send a finished PDF to two companies, and collect the signature of one."""
        pdf = make_pdf(f"Re: {subject}\n\nDear Commissioner,\n\nPlease keep the fees as they are.")
        letter = db.run(
            sending.create_letter,
            self.act_as_staff(),
            addressee={"names": {"en": "Harbour Commission"}},
            imported=import_file(pdf, "letter.pdf"),
            files=self.installation.files,
        )
        round_ = self.send(letter.id, ["fen", "dune"])
        self.answer("fen", naming="public")
        approved = db.fetch(drafting.load_revision, round_.revision_id).document.pdf
        return round_, {"campaign": letter.campaign_id, "round": round_.id, "file": approved.file}

    def add_finished_pdfs(self) -> None:
        """Seal one finished PDF, and leave another open with an unused link."""
        round_, facts = self.send_finished_pdf("Harbour fees")
        db.run(signoffs.close_round, self.act_as_staff(), round_id=round_.id)
        self.manifest["sealed_pdf"] = facts | {"issue": self.seal(round_).id}
        _, facts = self.send_finished_pdf("Canal fees")
        self.manifest["open_pdf"] = facts | {"unused_link": self.read_email("dune", LINK_PATTERN)}

    def add_member(self, contact: sending.Signer, **fields: str) -> str:
        row = members.MemberRow(
            names={"en": contact.company},
            country="GB",
            contact_email=contact.email,
            contact_name=contact.name,
            contact_language="en",
            **fields,
        )
        return db.run(members.create_member, self.act_as_staff(), row=row, require_reading=False).id

    def add_contacts(self) -> None:
        """Invite two contacts. One joins and proposes another name for the company."""
        ids = [self.add_member(contact, contact_title="Director") for contact in CONTACTS.values()]
        db.run(invite_contacts, self.act_as_staff(), member_ids=ids)
        page = Browser(self.app, "en").open(self.read_email("gale", INVITATION_PATTERN))
        page.submit(name_en=PROPOSED_NAME, answer="accept")
        self.manifest["contacts"] = {
            "proposed_name": PROPOSED_NAME,
            "invitation": self.read_email("heath", INVITATION_PATTERN),
        }

    def fill(self) -> None:
        self.issue_and_deliver()
        self.record_chronology()
        self.add_finished_pdfs()
        self.manifest["open_round"] = self.start_round("Use of our members' recordings")
        self.add_contacts()
        self.rename_member()
        self.extra_downloads = {
            f"/issues/{self.manifest['sealed_pdf']['issue']}/public/letter.pdf": "finished.pdf"
        }


if __name__ == "__main__":
    Scenario.main()
