"""Write the baseline of release 0.6, which must be on ``PYTHONPATH``. See README.md for how to run it."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import lxml.html
import make_baseline_31af2408 as previous
from client import CODE_PATTERN, LINK_PATTERN, Browser
from link_scenario import SIGNERS
from make_baseline_eaa2cad4 import TEXT
from recording import sign_in_as_staff

from portal import db
from portal.dashboard.people.listing import list_people
from portal.members import service as members
from portal.members.people.colleagues import CompanyPerson, get_person_entry_id
from portal.members.people.service import add_colleague
from portal.sending import service as sending
from portal.sending.drafts import list_planned_signers
from portal.signoffs.requests.service import request_signature
from portal.signoffs.voiding.service import void_approval

CONTACTS = {
    "handed_over": sending.Signer("Iris Films Ltd", "Ada Iris", "ada@iris.example"),
    "new_contact": sending.Signer("Juniper Books Ltd", "Ben Juniper", "ben@juniper.example"),
    "voided": sending.Signer("Kestrel Games Ltd", "Cora Kestrel", "cora@kestrel.example"),
    "replaced": sending.Signer("Larch Records Ltd", "Dan Larch", "dan@larch.example"),
    "unchanged": sending.Signer("Moss Studios Ltd", "Eve Moss", "eve@moss.example"),
    "typed": sending.Signer("Nettle Press Ltd", "Finn Nettle", "finn@nettle.example"),
    "removed": sending.Signer("Osier Comics Ltd", "Gail Osier", "gail@osier.example"),
    "corrected": sending.Signer("Plover Audio Ltd", "Hugo Plover", "hugo@plover.example"),
}
"""The first contact of each company, by what later happens to its signer."""
SIGNERS.update(
    CONTACTS,
    president=sending.Signer("Iris Films Ltd", "Ines Vale", "ines@iris.example"),
    colleague=sending.Signer("Moss Studios Ltd", "Jon Reed", "jon@moss.example"),
    former_colleague=sending.Signer("Moss Studios Ltd", "Kit Rush", "kit@moss.example"),
    lawyer=sending.Signer("Nettle Press Ltd", "Lee Thorn", "lee@chambers.example"),
)


class Scenario(previous.Scenario):
    """Use the steps of 0.5's scenario to store what 0.6 added."""

    def open_as_staff(self, path: str) -> Browser:
        self.clock.shift(timedelta(minutes=1))  # An authenticator's code works only once.
        return sign_in_as_staff(self.app, self.manifest).open(path)

    def change_person(self, key: str, action: str, **fields: Any) -> None:
        """Correct or remove a person on their company's page."""
        member_id = self.find_member(key).id
        person_id = get_person_entry_id(member_id, SIGNERS[key].email)
        page = self.open_as_staff(f"/members/{member_id}/people/{action}?person={person_id}")
        page.press("Save" if action == "correct" else "Remove person", **fields)
        self.run_worker()

    def add_companies(self) -> None:
        for contact in CONTACTS.values():
            self.add_member(contact)
        for key in ("colleague", "former_colleague"):
            person = CompanyPerson(SIGNERS[key].email, SIGNERS[key].name)
            db.run(add_colleague, self.act_as_staff(), member_id=self.find_member(key).id, person=person)
        self.manifest["companies"] = {key: self.find_member(key).id for key in CONTACTS}

    def change_signers(self) -> None:
        """Send a letter with copies, and then change who holds it in each way."""
        letter, ids = self.create_letter(TEXT.format(subject="Mooring fees")), self.manifest["companies"]
        round_id = self.send(letter.id, list(CONTACTS), copy_colleagues=True).id
        links = {
            key: self.read_email(key, LINK_PATTERN) for key in (*CONTACTS, "colleague", "former_colleague")
        }
        signer = Browser(self.app, "en").open(links["handed_over"]).submit(task="delegate")
        signer.submit(email_code=self.read_email("handed_over", CODE_PATTERN))
        signer.submit(name=SIGNERS["president"].name, email=SIGNERS["president"].email)
        self.manifest["links"] = links | {"president": self.read_email("president", LINK_PATTERN)}
        self.manifest["copied_round"] = round_id
        db.run(
            request_signature,
            self.act_as_staff(),
            round_id=round_id,
            member_id=ids["replaced"],
            name="Mia Birch",
            email="mia@larch.example",
        )
        self.change_person("new_contact", "correct", name="Noel Ash", email="noel@juniper.example", cases=[])
        self.change_person("former_colleague", "remove")

    def save_draft(self) -> None:
        """List all members on a draft, type one other signer, and then remove and correct listed people."""
        letter = self.create_letter(TEXT.format(subject="Berth charges"))
        page = self.open_as_staff(f"/drafts/{letter.id}/signers")
        picked = lxml.html.fromstring(page.response.text).xpath("//input[@name='picked']/@value")
        typed_id, lawyer = self.manifest["companies"]["typed"], SIGNERS["lawyer"]
        page.submit(picked=picked, **{"continue": "1"})
        signers = [
            replace(row, name=lawyer.name, email=lawyer.email) if row.member_id == typed_id else row
            for row in db.fetch(list_planned_signers, letter.id)
        ]
        db.run(sending.save_signers, self.act_as_staff(), letter_id=letter.id, signers=signers)
        self.change_person(
            "removed", "remove", successor="typed", name="Opal Yew", email="opal@osier.example"
        )
        self.change_person("corrected", "correct", email="hugo.plover@plover.example")
        rows = db.fetch(list_planned_signers, letter.id)
        self.manifest["draft"] = {"letter": letter.id, "rows": {row.member_id: row.email for row in rows}}

    def void_signature(self) -> None:
        round_id = self.manifest["copied_round"]
        signoff_id = self.answer("voided", naming="public")
        db.run(
            void_approval,
            self.act_as_staff(),
            round_id=round_id,
            signoff_id=signoff_id,
            reason="No authority.",
        )
        self.run_worker()

    def record_signers(self) -> None:
        """Record whom each company's page shows as its signer."""
        staff = self.act_as_staff()
        self.manifest["company_signers"] = {
            member.id: {"name": entry.person.name, "email": entry.person.email}
            for member in db.read(members.list_members, staff)
            for entry in db.read(list_people, staff, member_id=member.id)
            if entry.is_signer
        }

    def fill(self) -> None:
        self.issue_and_deliver()
        self.record_chronology()
        self.run_worker()
        self.manifest["open_round"] = self.start_round("Use of our members' recordings")
        self.add_companies()
        self.change_signers()
        self.save_draft()
        self.void_signature()
        self.record_signers()


if __name__ == "__main__":
    Scenario.main()
