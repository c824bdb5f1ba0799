"""The steps that the generators of 0.2 to 1.0 share. Import only names that each of those releases has."""

import io
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import time_machine
from base_scenario import BaseScenario
from client import CODE_PATTERN, LINK_PATTERN, Browser
from PIL import Image

from portal import db
from portal.drafting import service as drafting
from portal.drafting.imports.reader import import_text
from portal.evidence import service as evidence
from portal.members import service as members
from portal.sending import service as sending
from portal.signoffs import service as signoffs

SIGNERS = {
    "aoba": sending.Signer("Aoba Animation Inc.", "Kaede Yoshida", "kaede@aoba.example"),
    "brume": sending.Signer("Éditions Brume SAS", "Hélène Aubépine", "helene@brume.example"),
    "chidori": sending.Signer("Chidori Puppets K.K.", "Minato Chidori", "minato@chidori.example"),
    "dune": sending.Signer("Dune Radio Ltd", "Ivo Marsh", "ivo@dune.example"),
}
"""Each generator adds its own."""


def draw_image(color: str) -> bytes:
    """Return a small PNG with a colored bar on white."""
    image, file = Image.new("RGB", (240, 120), "white"), io.BytesIO()
    image.paste(color, (20, 30, 220, 90))
    image.save(file, "PNG")
    return file.getvalue()


class LinkScenario(BaseScenario):
    """An installation whose signers answer by link."""

    addressee: dict[str, Any] = {"names": {"en": "Harbour Commission"}}
    approvals_needed = 1

    def __init__(self, scratch: Path, clock: time_machine.Traveller) -> None:
        super().__init__(scratch, clock)
        self.manifest["signers"] = {
            key: {"company": s.company, "name": s.name, "email": s.email} for key, s in SIGNERS.items()
        }

    def create_letter(self, text: str) -> drafting.LetterView:
        return db.run(
            sending.create_letter,
            self.act_as_staff(),
            addressee=self.addressee,
            imported=import_text(text, markdown=True),
            collects_works=True,
        )

    def send(self, letter_id: str, signers: list[str], **options: Any) -> signoffs.RoundView:
        staff = self.act_as_staff()
        return db.run(
            sending.send_for_signature,
            staff,
            letter_id=letter_id,
            signers=[SIGNERS[key] for key in signers],
            rule={"kind": "count", "at_least": self.approvals_needed},
            deadline=staff.at + timedelta(days=8),
            **options,
        )

    def answer(self, signer: str, **fields: str) -> str:
        """Answer through the signer's latest link, confirm with a code and return the sign-off's ID."""
        browser = self.submit_answer(signer, **fields)
        if not browser.response.request.path.startswith("/signoffs/"):  # The works list is shown first.
            browser.press("Confirm and sign")
        return browser.response.request.path.split("/")[2]

    def find_member(self, signer: str) -> members.MemberView:
        companies = db.read(members.list_members, self.act_as_staff())
        return next(member for member in companies if SIGNERS[signer].company in member.names.values())

    def sign_in_by_link(self, signer: str, task: str) -> Browser:
        browser = Browser(self.app, "en").open(self.read_email(signer, LINK_PATTERN)).submit(task=task)
        return browser.submit(email_code=self.read_email(signer, CODE_PATTERN))

    def add_exhibit(
        self, letter: drafting.LetterView, title: str, file_name: str, data: bytes, **options: Any
    ) -> None:
        """Add an exhibit that was captured yesterday, unless *options* say otherwise."""
        db.run(
            evidence.add_exhibit,
            self.act_as_staff(),
            campaign_id=letter.campaign_id,
            title={"en": title},
            data=data,
            file_name=file_name,
            files=self.installation.files,
            **{"captured_at": datetime.now(UTC) - timedelta(days=1)} | options,
        )
