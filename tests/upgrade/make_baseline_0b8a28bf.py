"""Write the baseline of release 0.3, which must be on ``PYTHONPATH``. See README.md for how to run it."""

import argparse
import io
import tempfile
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pyotp
import sqlalchemy as sa
import time_machine
from client import CODE_PATTERN, LINK_PATTERN, ApiClient, Browser, find_in_outbox
from flask import Flask
from PIL import Image
from recording import download_files, run_command, save_baseline, sign_in_as_staff

from portal import db
from portal.api.auth import tokens
from portal.api.rest.scopes import Scope
from portal.app import create_app
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.config import from_environment
from portal.core.actor import Actor, Factor, FactorKind, StepUpProof, system_actor
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting.images import prepare_image, store_images
from portal.drafting.imports.reader import import_text
from portal.evidence import service as evidence
from portal.identity import service as identity
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.issuance import service as issuance
from portal.members import service as members
from portal.rehearsal import scenario as steps
from portal.sending import service as sending
from portal.sending.sign_on import review
from portal.signoffs import service as signoffs
from portal.signoffs.models import Signoff
from portal.signoffs.receipts.pdf import render_receipt_pdf
from portal.signoffs.sign_on import links
from portal.signoffs.sign_on.models import SignOnRequest

PASSWORD = "paper kites above the old canal"
STAFF = {"name": "雲野 葵", "email": "staff@association.example"}
STAFF_ROLES = [Role.case_manager, Role.counsel, Role.administrator, Role.auditor, Role.officer]
SIGNERS = {
    "aoba": sending.Signer("Aoba Animation Inc.", "Kaede Yoshida", "kaede@aoba.example"),
    "brume": sending.Signer("Éditions Brume SAS", "Hélène Aubépine", "helene@brume.example"),
    "chidori": sending.Signer("Chidori Puppets K.K.", "Minato Chidori", "minato@chidori.example"),
    "dune": sending.Signer("Dune Radio Ltd", "Ivo Marsh", "ivo@dune.example"),
    "elm": sending.Signer("Elm Readers Trust", "Nora Quill", "nora@elm.example"),
    "fen": sending.Signer("Fen Libraries Network", "Tom Sedge", "tom@fen.example"),
}
WORKS = "title,author,kind,year\n青葉の灯台,青葉 楓,book,2019\nSalt Meadow Almanac,Ann Reedling,book,2021\n"
PUBLISHED_LIST = b"Title,Author\nSalt Meadow Almanac,Ann Reedling\nWinter Locks,Bo Lindwall\n"
RICH_TEXT = """# Use of our members' works

Dear Commissioner,

## Facts

The Members **object** to *this* use (無断利用).^[See Exhibit 1.] See [our notice](https://association.example/n).

1. Stop the use.
2. Publish a report.

![A chart]({image})

Yours sincerely,"""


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
        staff = self.act_as_staff()
        return db.run(
            sending.send_for_signature,
            staff,
            letter_id=letter_id,
            signers=[SIGNERS[key] for key in signers],
            rule={"kind": "count", "at_least": 1},
            deadline=staff.at + timedelta(days=8),
            **options,
        )

    def answer(self, signer: str, **fields: str) -> str:
        """Answer through the signer's latest link, confirm with a code and return the sign-off's ID."""
        browser = Browser(self.app).open_page(self.read_email(signer, LINK_PATTERN))
        browser.submit_form(**{"decision": "approve", "title": "Director"} | fields)
        browser.submit_form(email_code=self.read_email(signer, CODE_PATTERN))
        if not browser.response.request.path.startswith("/signoffs/"):  # The works list is shown first.
            browser.press_button("Confirm and sign")
        return browser.response.request.path.split("/")[2]

    def check_works(self, letter: drafting.LetterView) -> None:
        """Circulate the draft, collect a works list by link and check it against a published list."""
        db.run(sending.save_signers, self.act_as_staff(), letter_id=letter.id, signers=[SIGNERS["aoba"]])
        staff = sign_in_as_staff(self.app, self.manifest)
        staff.open_page(f"/drafts/{letter.id}/review").submit_form(circulate="1")
        signer = Browser(self.app).open_page(self.read_email("aoba", LINK_PATTERN))
        signer.submit_form(task="works").submit_form(email_code=self.read_email("aoba", CODE_PATTERN))
        signer.submit_form(file=(io.BytesIO(WORKS.encode()), "works.csv")).press_button("Submit this list")
        staff.open_page(f"/campaigns/{letter.campaign_id}/works/published-list").submit_form(
            file=(io.BytesIO(PUBLISHED_LIST), "shelf.csv"),
            name="Open Shelf",
            source="shelf.example",
            published_on="2025-03-04",
        )
        self.worker.drain(self.act_as_staff().at)

    def ask_to_sign(self, key: str, **fields: str) -> str:
        """Confirm a request through the sign-on link and return its ID."""
        signer = SIGNERS[key]
        visitor = Browser(self.app).open_page(self.manifest["sign_on_link"])
        visitor.submit_form(
            organisation=signer.company,
            location="Wales",
            name=signer.name,
            title="Chair",
            email=signer.email,
            logo=(io.BytesIO(draw_image("green" if key == "elm" else "maroon")), "logo.png"),
            **fields,
        )
        visitor.submit_form(email_code=self.read_email(key, CODE_PATTERN))
        query = sa.select(SignOnRequest.id).where(SignOnRequest.email == signer.email)
        return db.fetch(lambda session: session.scalars(query).one())

    def add_supporter(self, letter_id: str, **fields: str) -> str:
        """Open the sign-on link, accept a request and return the sign-off's ID."""
        link = db.run(
            links.open_link, self.act_as_staff(), letter_id=letter_id, eligibility="Open to readers."
        )
        self.manifest["sign_on_link"] = link.path
        request_id = self.ask_to_sign("elm", **fields)
        db.run(review.accept_requests, self.act_as_staff(), letter_id=letter_id, request_ids=[request_id])
        return db.fetch(lambda session: session.scalar(sa.select(Signoff.id).order_by(Signoff.at.desc())))

    def seal(self, vote: signoffs.RoundView) -> letters.IssueView:
        digests = {"revision_digest": vote.revision_digest, "frame_digest": vote.frame_digest}
        issue = db.run(
            issuance.countersign_and_issue,
            self.act_as_staff(),
            round_id=vote.id,
            house=self.installation,
            **digests,
        )
        self.worker.drain(self.act_as_staff().at)
        return issue

    def issue_letter(self) -> None:
        """Publish a letter with an image, an exhibit, a cited list and a supporter."""
        files = self.installation.files
        image, png = prepare_image(draw_image("orange"))
        db.run(store_images, self.act_as_staff(), images=[png], files=files)
        letter = self.create_letter(
            RICH_TEXT.format(image=f"image:{image.file.removeprefix('sha256:')}:{image.drawn}:240x120")
        )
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
        self.check_works(letter)
        options = LetterOptions(signatories=SignatoryStyle.logos, cites_list=True)
        vote = self.send(letter.id, ["aoba", "brume"], letter_options=options)
        self.manifest["signoffs"] = {
            "supporter": self.add_supporter(letter.id),
            "abstain": self.answer("brume", decision="abstain"),
            "approve": self.answer("aoba", naming="public"),
        }
        db.run(signoffs.close_round, self.act_as_staff(), round_id=vote.id)
        issue = self.seal(vote)
        db.run(letters.publish_issue, self.act_as_staff(), issue_id=issue.id, confirmed=True)
        self.manifest |= {
            "campaign": letter.campaign_id,
            "letter": letter.id,
            "issue": issue.id,
            "reference": issue.reference,
        }

    def ask_late_signer(self, signer: str) -> signoffs.RoundView:
        round_id = db.run(
            supplements.get_or_open_round, self.act_as_staff(), letter_id=self.manifest["letter"]
        )
        vote = db.read(signoffs.get_round, self.act_as_staff(), round_id=round_id)
        return self.send(vote.letter_id, [signer])

    def add_supplements(self) -> None:
        """Seal one supplement, and leave another open with an unused link and a pending sign-on request."""
        vote = self.ask_late_signer("chidori")
        link = self.read_email("chidori", LINK_PATTERN)
        self.answer("chidori", naming="public")
        self.manifest["sealed_supplement"] = {"issue": self.seal(vote).id, "link": link}
        self.manifest["open_supplement"] = {
            "round": self.ask_late_signer("dune").id,
            "unused_link": self.read_email("dune", LINK_PATTERN),
            "request": self.ask_to_sign("fen"),
        }

    def deliver(self) -> None:
        email = {"to": ["clerk@harbour.example"], "subject": "Our letter", "note": "The letter is attached."}
        ApiClient(self.app, self.manifest["token"]).send_request(
            "POST", f"/issues/{self.manifest['issue']}/send", json=email
        )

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
    scenario.add_supplements()
    scenario.create_token()
    scenario.deliver()
    scenario.worker.drain(scenario.act_as_staff().at)
    scenario.write_receipts(snapshot / "receipts")
    manifest = scenario.manifest
    extra = {f"/issues/{manifest['sealed_supplement']['issue']}/public/letter.pdf": "supplement.pdf"}
    download_files(app, manifest, snapshot / "downloads", extra)
    # This release wrongly reports the cited list as a missing file.
    save_baseline(app, manifest, snapshot, target, db.get_database().dispose, backup_status=1)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("target", type=Path, help="folder to create, such as baselines/<release>")
    start = datetime.now(UTC) - timedelta(hours=6)  # Each step of the scenario takes a simulated minute.
    with tempfile.TemporaryDirectory() as scratch_folder, time_machine.travel(start) as traveller:
        write_baseline(parser.parse_args().target.resolve(), Path(scratch_folder), traveller)
