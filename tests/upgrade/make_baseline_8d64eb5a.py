"""Write the baseline of release 0.2, which must be on ``PYTHONPATH``. See README.md for how to run it."""

import argparse
import io
import tempfile
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pyotp
import time_machine
from client import CODE_PATTERN, LINK_PATTERN, Browser, FormParser, find_in_outbox
from flask import Flask
from PIL import Image
from recording import download_files, run_command, save_baseline

from portal import db
from portal.api.auth import tokens
from portal.api.rest.scopes import Scope
from portal.app import create_app
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.config import from_environment
from portal.core.actor import Actor, Factor, FactorKind, StepUpProof, system_actor
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting.imports.reader import import_text
from portal.evidence import service as evidence
from portal.identity import service as identity
from portal.letters import service as letters
from portal.members import service as members
from portal.members.registry import logos
from portal.ops.settings import changes, seals
from portal.rehearsal import scenario as steps
from portal.sending import service as sending
from portal.signoffs import service as signoffs
from portal.signoffs import signatures
from portal.signoffs.receipts.pdf import render_receipt_pdf
from tests.ops.settings import fakes  # That release's module.

PASSWORD = "paper kites above the old canal"
STAFF = {"name": "雲野 葵", "email": "staff@association.example"}
STAFF_ROLES = [Role.case_manager, Role.counsel, Role.administrator, Role.auditor, Role.officer]
SIGNERS = {
    "aoba": sending.Signer("Aoba Animation Inc.", "Kaede Yoshida", "kaede@aoba.example"),
    "brume": sending.Signer("Éditions Brume SAS", "Hélène Aubépine", "helene@brume.example"),
    "chidori": sending.Signer("Chidori Puppets K.K.", "Minato Chidori", "minato@chidori.example"),
    "dune": sending.Signer("Dune Radio Ltd", "Ivo Marsh", "ivo@dune.example"),
    "elm": sending.Signer("Elm Street Comics LLC", "Nora Quill", "nora@elm.example"),
}
RICH_TEXT = """# Use of our members' works

Dear Commissioner,

## Facts

The Members **object** to *this* use (無断利用).^[See Exhibit 1.] See [our notice](https://association.example/n).

1. Stop the use.
2. Publish a report.

- Films
- Books

| Year | Works |
|---|---|
| 2025 | 12 |

Yours sincerely,"""
DRAFT_SUBJECT = "Archive opening hours"
REVISED_TEXT = "Please lower the fees."


def draw_image(color: str) -> bytes:
    """Return a small PNG with a colored bar on white."""
    image, file = Image.new("RGB", (240, 120), "white"), io.BytesIO()
    image.paste(color, (20, 30, 220, 90))
    image.save(file, "PNG")
    return file.getvalue()


class Scenario:
    """Fill an installation at Standard assurance, in which no signer has an account."""

    def __init__(self, app: Flask, clock: time_machine.Traveller, outbox: Path) -> None:
        self.app, self.clock, self.outbox = app, clock, outbox
        self.installation = app.extensions["rensho-house"]
        self.worker = app.extensions["rensho-worker"]()
        self.manifest: dict[str, Any] = {
            "password": PASSWORD,
            "signers": {
                key: {"company": s.company, "name": s.name, "email": s.email} for key, s in SIGNERS.items()
            },
        }
        self.seat = self.create_staff()

    def create_staff(self) -> members.SeatView:
        system, secret = system_actor(datetime.now(UTC)), pyotp.random_base32()
        db.run(
            members.set_association,
            system,
            names={"en": "Fictional Creators Association", "ja": "架空創作者協会"},
            code="FCA",
            address={"en": ["1 Canal Street"]},
            contact="office@association.example",
            language="en",
            settings={"assurance": "standard"},
        )
        person = db.run(identity.create_person, system, **STAFF, language="en", password=PASSWORD)
        db.run(identity.store_totp_secret, system, person_id=person.id, secret=secret)
        self.manifest["people"] = {"staff": STAFF | {"totp": secret}}
        return db.run(
            members.add_seat,
            system,
            person_id=person.id,
            member_id=None,
            roles=STAFF_ROLES,
            title={"en": "Chair"},
        )

    def act_as_staff(self) -> Actor:
        """Advance the clock and return the staff user, who has used every kind of authentication factor."""
        self.clock.shift(timedelta(minutes=1))
        now = datetime.now(UTC)
        used = tuple(Factor(kind, now) for kind in FactorKind)
        actor = steps.actor_for_seat(self.seat, now)
        return replace(actor, factors=used[:3], proof=StepUpProof(None, "", now, used[3:]))

    def read_email(self, signer: str, pattern: str) -> str:
        self.worker.drain(self.act_as_staff().at)
        return find_in_outbox(self.outbox, SIGNERS[signer].email, pattern)

    def create_letter(self, text: str) -> drafting.LetterView:
        return db.run(
            sending.create_letter,
            self.act_as_staff(),
            addressee={"names": {"en": "Harbour Commission"}},
            imported=import_text(text, markdown=True),
            collects_works=True,
        )

    def send(self, letter_id: str, signers: list[str], **options: Any) -> signoffs.RoundView:
        """Open a vote that needs two approvals."""
        staff = self.act_as_staff()
        return db.run(
            sending.send_for_signature,
            staff,
            letter_id=letter_id,
            signers=[SIGNERS[key] for key in signers],
            rule={"kind": "count", "at_least": 2},
            deadline=staff.at + timedelta(days=8),
            **options,
        )

    def answer(self, signer: str, **fields: str) -> str:
        """Answer through the signer's latest link, confirm with a code and return the sign-off's ID."""
        browser = Browser(self.app).open_page(self.read_email(signer, LINK_PATTERN))
        browser.submit_form(**{"decision": "approve", "title": "Director"} | fields)
        browser.submit_form(email_code=self.read_email(signer, CODE_PATTERN))
        return browser.response.request.path.split("/")[2]

    def approve_with_works(self, signer: str, round_id: str) -> str:
        """Open a code session, submit a works list, approve and return the sign-off's ID."""
        browser = Browser(self.app).open_page(self.read_email(signer, LINK_PATTERN))
        browser.submit_form(task="works").submit_form(email_code=self.read_email(signer, CODE_PATTERN))
        table = "title,kind,year\n青葉の灯台,film,2019\nPaper Moon,film,2021\n".encode()
        browser.submit_form(file=(io.BytesIO(table), "works.csv"))
        (form,) = [
            form for form in FormParser(browser.response.text).forms if form["action"].endswith("/confirm")
        ]
        # The "Submit this list" button overrides the form's action.
        browser.open_page(f"/rounds/{round_id}/works/confirm", method="POST", data=form["defaults"])
        browser.submit_form(decision="approve", title="Director", naming="public")
        return browser.response.request.path.split("/")[2]

    def get_member_id(self, signer: str) -> str:
        registry = db.read(members.list_members, self.act_as_staff())
        return next(member.id for member in registry if SIGNERS[signer].company in member.names.values())

    def issue_letter(self) -> None:
        """Issue a letter with rich text, a logo, a signature image, an exhibit, works and an unnamed signer."""
        files, letter = self.installation.files, self.create_letter(RICH_TEXT)
        signature = signatures.prepare_signature_image(draw_image("navy"))
        db.run(signatures.set_signature_image, self.act_as_staff(), image=signature, files=files)
        db.run(
            evidence.add_exhibit,
            self.act_as_staff(),
            campaign_id=letter.campaign_id,
            title={"en": "Generated lighthouse"},
            captured_at=datetime.now(UTC) - timedelta(days=1),
            data=draw_image("teal"),
            file_name="lighthouse.png",
            files=files,
            still=draw_image("teal"),
        )
        options = LetterOptions(
            numbered=True, signatories=SignatoryStyle.logos, contact={"name": "Aoi Kumono"}
        )
        vote = self.send(letter.id, ["aoba", "brume", "chidori", "dune"], letter_options=options)
        logo, member_id = logos.prepare_logo(draw_image("green")), self.get_member_id("aoba")
        db.run(logos.set_member_logo, self.act_as_staff(), member_id=member_id, png=logo, files=files)
        self.manifest["signoffs"] = {
            "abstain": self.answer("dune", decision="abstain"),
            "approve": self.approve_with_works("aoba", vote.id),
            "unnamed": self.answer("brume", naming="unnamed"),
        }
        link = self.read_email("aoba", LINK_PATTERN)
        db.run(signoffs.close_round, self.act_as_staff(), round_id=vote.id)
        digests = {"revision_digest": vote.revision_digest, "frame_digest": vote.frame_digest}
        db.run(signoffs.countersign_letter, self.act_as_staff(), round_id=vote.id, **digests)
        issue = steps.issue_letter(self.act_as_staff(), letter.id, self.installation, self.worker)
        db.run(letters.publish_issue, self.act_as_staff(), issue_id=issue.id, confirmed=True)
        self.manifest |= {
            "issue": issue.id,
            "reference": issue.reference,
            "issued_link": link,
            "logo_member": member_id,
        }

    def upload_seal(self) -> None:
        """Replace the self-made seal with one that is stored encrypted in the settings."""
        staff, settings = self.act_as_staff(), self.installation.settings
        self.manifest["first_seal"] = self.installation.current().sealer.fingerprint
        seal = seals.check_upload(fakes.make_certificate_file(), fakes.PASSPHRASE, settings, staff.at)
        db.run(changes.save_seal, staff, settings=settings, seal=seal)

    def leave_vote_open(self) -> None:
        """Leave a vote with one approval and one unused link."""
        letter = self.create_letter("# Ferry timetable\n\nDear Commissioner,\n\nPlease keep the night ferry.")
        vote = self.send(letter.id, ["aoba", "brume"])
        self.answer("aoba", naming="public")
        self.manifest["open_vote"] = {
            "campaign": vote.campaign_id,
            "round": vote.id,
            "unused_link": self.read_email("brume", LINK_PATTERN),
        }

    def send_twice(self) -> None:
        """Revise a letter during its vote, which leaves each signer with one request per round."""
        letter = self.create_letter("# Harbour fees\n\nDear Commissioner,\n\nPlease keep the fees.")
        self.send(letter.id, ["chidori", "dune"])
        first_link = self.read_email("chidori", LINK_PATTERN)
        copy = db.read(drafting.get_working_copy, self.act_as_staff(), letter_id=letter.id)["en"]
        db.run(
            drafting.save_texts,
            self.act_as_staff(),
            letter_id=letter.id,
            texts={"en": copy.text.replace("Please keep the fees.", REVISED_TEXT)},
            versions={"en": copy.version},
        )
        vote = self.send(letter.id, ["chidori", "dune"], note="We now ask for lower fees.")
        self.manifest["revised_vote"] = {
            "round": vote.id,
            "member": self.get_member_id("chidori"),
            "text": REVISED_TEXT,
            "links": [first_link, self.read_email("chidori", LINK_PATTERN)],
        }

    def leave_draft(self) -> None:
        """Leave an unsent letter whose saved signers are a member and a new company."""
        letter = self.create_letter(f"# {DRAFT_SUBJECT}\n\nDear Commissioner,\n\nPlease open on Sundays.")
        signers = ["dune", "elm"]
        db.run(
            sending.save_signers,
            self.act_as_staff(),
            letter_id=letter.id,
            signers=[SIGNERS[key] for key in signers],
        )
        self.manifest["draft"] = {
            "campaign": letter.campaign_id,
            "letter": letter.id,
            "subject": DRAFT_SUBJECT,
            "signers": signers,
        }

    def create_token(self) -> None:
        options = {"name": "Upgrade test", "valid_for": timedelta(days=30), "scopes": list(Scope)}
        self.manifest["token"] = db.run(tokens.create_token, self.act_as_staff(), **options).secret

    def write_receipts(self, folder: Path) -> None:
        folder.mkdir()
        for kind, signoff_id in self.manifest["signoffs"].items():
            proof = db.read(
                signoffs.get_proof_document,
                self.act_as_staff(),
                signoff_id=signoff_id,
                vkey=self.installation.log_key.vkey,
            )
            for language in ("en", "ja"):
                (folder / f"{kind}.{language}.pdf").write_bytes(render_receipt_pdf(proof, language))


def write_baseline(target: Path, scratch: Path, clock: time_machine.Traveller) -> None:
    snapshot = scratch / "snapshot"
    app = create_app(from_environment({"RENSHO_DATA": str(snapshot / "data")}))
    run_command(app, "init")
    scenario = Scenario(app, clock, snapshot / "data" / "outbox")
    scenario.issue_letter()
    scenario.upload_seal()
    scenario.leave_vote_open()
    scenario.send_twice()
    scenario.leave_draft()
    scenario.create_token()
    scenario.worker.drain(scenario.act_as_staff().at)
    scenario.write_receipts(snapshot / "receipts")
    manifest = scenario.manifest
    extra = {
        "/verify/seal.pem": "uploaded-seal.pem",
        f"/verify/seal.pem?fingerprint={manifest['first_seal']}": "seal.pem",
        "/account/signature.png": "signature.png",
        f"/members/{manifest['logo_member']}/logo.png": "logo.png",
    }
    download_files(app, manifest, snapshot / "downloads", extra)
    save_baseline(app, manifest, snapshot, target, db.get_database().dispose)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("target", type=Path, help="folder to create, such as baselines/<release>")
    start = datetime.now(UTC) - timedelta(hours=6)  # Each step of the scenario takes a simulated minute.
    with tempfile.TemporaryDirectory() as scratch_folder, time_machine.travel(start) as traveller:
        write_baseline(parser.parse_args().target.resolve(), Path(scratch_folder), traveller)
