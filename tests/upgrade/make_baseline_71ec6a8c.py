"""Write the baseline of release 0.8, which must be on ``PYTHONPATH``. See README.md for how to run it."""

from datetime import UTC, datetime

import make_baseline_6f0a8feb as previous
import pyotp
from client import LINK_PATTERN
from link_scenario import SIGNERS
from make_baseline_31af2408 import INVITATION_PATTERN, list_signoff_ids
from make_baseline_eaa2cad4 import TEXT
from recording import PASSWORD

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity import service as identity
from portal.members import service as members
from portal.sending import service as sending

RECIPIENT_LINES = [["River Board", "2 Weir Road"], ["Port Office", "9 Old Quay"]]
ADDRESSEE = {
    "names": {"en": "Harbour Commission"},
    "address": {"en": ["7 Lock Street"]},
    "recipients": [", ".join(lines) for lines in RECIPIENT_LINES],
    "recipient_lines": RECIPIENT_LINES,
}
SIGNERS["officer"] = sending.Signer("Fictional Creators Association", "Pia Wren", "pia@association.example")


class Scenario(previous.Scenario):
    """Use the steps of 0.7's scenario to store what 0.8 added."""

    addressee = ADDRESSEE

    def start_addressed_round(self) -> None:
        """Leave a round open with one signature, one recorded approval and two companies yet to answer."""
        letter = self.create_letter(TEXT.format(subject="Towage fees"))
        round_ = self.send(letter.id, ["fen", "brume", "dune", "gale"], pause_at_deadline=True)
        self.answer("fen", naming="public")
        before = list_signoff_ids()
        page = self.open_as_staff(f"/rounds/{round_.id}/heard/{self.find_member('brume').id}")
        page.submit(office="Director", naming="public", pasted="We agree to sign.", confirm="1")
        (self.manifest["signoffs"]["recorded"],) = list_signoff_ids() - before
        self.manifest["addressed_round"] = {
            "campaign": letter.campaign_id,
            "letter": letter.id,
            "round": round_.id,
            "addressee": ADDRESSEE,
            "unused_link": self.read_email("dune", LINK_PATTERN),
        }

    def replace_account(self) -> None:
        """Replace a signer on a new letter and remove their account, which stays for the addressed round."""
        member_id, secret = self.find_member("gale").id, pyotp.random_base32()
        user = {"name": SIGNERS["gale"].name, "email": SIGNERS["gale"].email}
        system = system_actor(datetime.now(UTC))
        person = db.run(identity.create_person, system, **user, language="en", password=PASSWORD)
        db.run(identity.store_totp_secret, system, person_id=person.id, secret=secret)
        seat = db.run(
            members.add_seat,
            self.act_as_staff(),
            person_id=person.id,
            member_id=member_id,
            roles=[Role.signatory],
            authority="Director",
        )
        round_ = self.send(self.create_letter(TEXT.format(subject="Dredging fees")).id, ["gale"])
        page = self.open_as_staff(f"/rounds/{round_.id}/signers/{member_id}")
        page.submit(name="Quin Sorrel", email="quin@gale.example", cases=[], remove_seats=seat.id)
        self.run_worker()
        (seat,) = db.read(members.list_seats, self.act_as_staff(), member_id=member_id)
        assert seat.awaits_removal
        self.manifest["people"]["replaced"] = user | {"totp": secret}
        self.manifest["replaced_account"] = {"member": member_id, "lost_round": round_.id}

    def invite_officer(self) -> None:
        db.run(
            members.invite_person,
            self.act_as_staff(),
            email=SIGNERS["officer"].email,
            name=SIGNERS["officer"].name,
            roles=[Role.officer],
            member_id=None,
            title={"en": "President"},
        )
        self.manifest["officer_invitation"] = self.read_email("officer", INVITATION_PATTERN)

    def fill(self) -> None:
        self.issue_and_deliver()
        self.record_chronology()
        self.run_worker()
        self.manifest["open_round"] = self.start_round("Use of our members' recordings")
        self.invite_officer()
        self.start_addressed_round()
        self.replace_account()


if __name__ == "__main__":
    Scenario.main()
