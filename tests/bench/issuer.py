"""A temporary installation that takes one uploaded file after another through to a sealed letter."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import timedelta
from pathlib import Path

from flask import Flask

from portal import db
from portal.campaigns.participation import answer_invitation, invite_members
from portal.core.actor import Actor
from portal.core.assurance import Assurance
from portal.drafting.imports.reader import ImportedLetter
from portal.drafting.service import LetterView
from portal.letters.dto import IssueView
from portal.letters.installation import Installation
from portal.rehearsal import scenario
from portal.sending.drafts import create_letter
from portal.signoffs.dto import RoundView
from portal.signoffs.rounds import opening
from tests.faults.coalition import Coalition, acting, build_coalition, open_new_portal
from tests.support.issuing import close_and_countersign


@dataclass(frozen=True)
class Issuer:
    """An association whose members all sign, and are named publicly."""

    app: Flask
    installation: Installation
    coalition: Coalition

    @property
    def staff(self) -> Actor:
        return acting(self.coalition.staff)

    def create_letter(self, imported: ImportedLetter, recipient: str = "") -> LetterView:
        """Accept any changed pages. Without a *recipient*, this is a statement, which has one edition."""
        return db.run(
            create_letter,
            self.staff,
            addressee={"names": {"en": recipient} if recipient else {}},
            imported=replace(imported, confirm_changes=True),
            files=self.installation.files,
        )

    def open_round(self, letter: LetterView) -> RoundView:
        staff, campaign_id = self.staff, letter.campaign_id
        for signer in map(acting, self.coalition.signatories):
            db.run(invite_members, staff, campaign_id=campaign_id, member_ids=[signer.member_id])
            db.run(answer_invitation, signer, campaign_id=campaign_id, member_id=signer.member_id, join=True)
        scenario.publish_working_copy(staff, letter.id, "Final.")
        deadline = staff.at + timedelta(days=7)
        return db.run(opening.open_round, self.staff, letter_id=letter.id, rule="2/3", deadline=deadline)

    def approve(self, letter: LetterView) -> None:
        """Collect the signatures and the countersignature."""
        round_ = self.open_round(letter)
        for signer in self.coalition.signatories:
            scenario.approve_round(acting(signer), round_.id)
        close_and_countersign(round_, self.staff, acting(self.coalition.officer))

    def issue(self, letter: LetterView) -> IssueView:
        return scenario.seal_letter(self.staff, letter.id, self.installation)


@contextmanager
def open_issuer(folder: Path) -> Iterator[Issuer]:
    """Create an installation with three members in *folder*."""
    with open_new_portal(folder) as app:
        yield Issuer(
            app,
            app.extensions["rensho-installation"],
            build_coalition(app, companies=3, assurance=Assurance.standard),
        )
