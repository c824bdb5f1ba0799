"""The steps that a generator takes in any release."""

import io
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pyotp
import time_machine
from client import CODE_PATTERN, LINK_PATTERN, Browser, find_in_outbox
from flask import Flask
from recording import PASSWORD, Recorder
from reportlab.pdfgen.canvas import Canvas

from portal import db
from portal.api.auth.tokens import create_token
from portal.api.rest.scopes import Scope
from portal.app import create_app
from portal.config.environment import from_environment
from portal.core.actor import Actor, Factor, FactorKind, StepUpProof, system_actor
from portal.core.permissions import Role
from portal.identity.mfa.service import store_totp_secret
from portal.identity.people.service import create_person
from portal.members.registry.service import set_association
from portal.members.seats.service import add_seat
from portal.rehearsal.scenario import actor_for_seat
from portal.signoffs.receipts.pdf import render_receipt_pdf
from portal.signoffs.service import get_proof_document

STAFF = {"name": "雲野 葵", "email": "staff@association.example"}
STAFF_ROLES = [Role.case_manager, Role.counsel, Role.administrator, Role.auditor, Role.officer]


def draw_pdf(text: str) -> bytes:
    """Return a PDF with one line of text."""
    file = io.BytesIO()
    canvas = Canvas(file)
    canvas.drawString(72, 720, text)
    canvas.save()
    return file.getvalue()


class BaseScenario(Recorder):
    """An installation at Standard assurance with one staff user. Subclasses list the manifest's signers."""

    def __init__(self, scratch: Path, clock: time_machine.Traveller, **environment: str) -> None:
        super().__init__(scratch, clock, **environment)
        self.create_staff()

    def create_app(self, environment: dict[str, str]) -> Flask:
        return create_app(from_environment(environment))

    def close_database(self) -> None:
        db.get_database().dispose()

    def create_staff(self) -> None:
        system, secret = system_actor(datetime.now(UTC)), pyotp.random_base32()
        db.run(
            set_association,
            system,
            names={"en": "Fictional Creators Association", "ja": "架空創作者協会"},
            code="FCA",
            address={"en": ["1 Canal Street"]},
            contact="office@association.example",
            language="en",
            settings={"assurance": "standard"},
        )
        person = db.run(create_person, system, **STAFF, language="en", password=PASSWORD)
        db.run(store_totp_secret, system, person_id=person.id, secret=secret)
        self.manifest["people"]["staff"] = STAFF | {"totp": secret}
        self.seat = db.run(
            add_seat, system, person_id=person.id, member_id=None, roles=STAFF_ROLES, title={"en": "Chair"}
        )

    def act_as_staff(self) -> Actor:
        """Advance the clock and return the staff user, who has used every kind of authentication factor."""
        self.clock.shift(timedelta(minutes=1))
        now = datetime.now(UTC)
        used = tuple(Factor(kind, now) for kind in FactorKind)
        actor = actor_for_seat(self.seat, now)
        return replace(actor, factors=used[:3], proof=StepUpProof(None, "", now, used[3:]))

    def run_worker(self) -> None:
        self.worker.drain(self.act_as_staff().at)

    def read_email(self, signer: str, pattern: str) -> str:
        self.run_worker()
        return find_in_outbox(self.outbox, self.manifest["signers"][signer]["email"], pattern)

    def submit_answer(self, signer: str, **fields: str) -> Browser:
        """Answer through the signer's latest link, and confirm with a code."""
        browser = Browser(self.app, "en").open(self.read_email(signer, LINK_PATTERN))
        browser.submit(**{"decision": "approve", "title": "Director"} | fields)
        return browser.submit(email_code=self.read_email(signer, CODE_PATTERN))

    def create_token(self) -> None:
        options = {"name": "Upgrade test", "valid_for": timedelta(days=30), "scopes": list(Scope)}
        self.manifest["token"] = db.run(create_token, self.act_as_staff(), **options).secret

    def write_receipts(self, folder: Path) -> None:
        folder.mkdir()
        vkey = self.installation.log_key.vkey
        for kind, signoff_id in self.manifest["signoffs"].items():
            proof = db.read(get_proof_document, self.act_as_staff(), signoff_id=signoff_id, vkey=vkey)
            for language in ("en", "ja"):
                (folder / f"{kind}.{language}.pdf").write_bytes(render_receipt_pdf(proof, language))
