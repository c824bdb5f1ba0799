"""Write the baseline of release 2.0, which must be on ``PYTHONPATH``. See README.md for how to run it.

Release 2.0 dropped the Python names that the earlier generators import, so this one extends none of them.
"""

import argparse
import io
import socket
import tempfile
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pyotp
import sqlalchemy as sa
import time_machine
from aiosmtpd.controller import Controller
from client import CODE_PATTERN, LINK_PATTERN, ApiClient, Browser, find_in_outbox
from flask import Flask
from recording import download_files, run_command, save_baseline, sign_in_as_staff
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
from portal.letters.service import publish_issue
from portal.members.registry.service import set_association
from portal.members.seats.service import add_seat
from portal.rehearsal.scenario import actor_for_seat
from portal.signoffs.models import Signoff
from portal.signoffs.receipts.pdf import render_receipt_pdf
from portal.signoffs.service import get_proof_document

PASSWORD = "paper kites above the old canal"
STAFF = {"name": "雲野 葵", "email": "staff@association.example"}
STAFF_ROLES = [Role.case_manager, Role.counsel, Role.administrator, Role.auditor, Role.officer]
SIGNERS = {
    "aoba": {"company": "Aoba Animation Inc.", "name": "Kaede Yoshida", "email": "kaede@aoba.example"},
    "brume": {"company": "Éditions Brume SAS", "name": "Hélène Aubépine", "email": "helene@brume.example"},
    "chidori": {
        "company": "Chidori Puppets K.K.",
        "name": "Minato Chidori",
        "email": "minato@chidori.example",
    },
    "dune": {"company": "Dune Radio Ltd", "name": "Ivo Marsh", "email": "ivo@dune.example"},
    "fen": {"company": "Fen Libraries Network", "name": "Tom Sedge", "email": "tom@fen.example"},
}
ENGLISH = "Re: {subject}\n\nDear Commissioner,\n\nWe ask you to obtain permission first.\n\nYours sincerely,"
JAPANESE = "作品の利用に関する要望書\n\n拝啓\n\n作品を利用する前に、許諾を得るよう要望します。\n\n敬具"
EMAIL = {"to": "clerk@harbour.example", "note": "The letter is attached."}
COPY = {"cc": "desk@gazette.example", "copy_note": "A copy of our letter is attached."}
FURTHER_NOTE = "Please reply."


def draw_pdf(text: str) -> io.BytesIO:
    """Return a PDF with one line of text."""
    file = io.BytesIO()
    canvas = Canvas(file)
    canvas.drawString(72, 720, text)
    canvas.save()
    return io.BytesIO(file.getvalue())


class Mailbox:
    """Save what a local mail server receives, so that deliveries are dispatched and not test emails."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        folder.mkdir()

    async def handle_DATA(self, _server: Any, _session: Any, envelope: Any) -> str:
        (self.folder / f"{len(list(self.folder.iterdir())):04}.eml").write_bytes(envelope.content)
        return "250 OK"


class Scenario:
    """Fill an installation at Standard assurance, through its pages and API wherever that is possible."""

    def __init__(self, app: Flask, clock: time_machine.Traveller, outbox: Path) -> None:
        self.app, self.clock, self.outbox = app, clock, outbox
        self.worker = app.extensions["rensho-worker"]()
        self.manifest: dict[str, Any] = {"password": PASSWORD, "signers": SIGNERS, "cases": {}}
        self.create_staff()
        options = {"name": "Upgrade test", "valid_for": timedelta(days=30), "scopes": list(Scope)}
        self.manifest["token"] = db.run(create_token, self.act_as_staff(), **options).secret
        self.api = ApiClient(app, self.manifest["token"])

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
        self.manifest["people"] = {"staff": STAFF | {"totp": secret}}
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

    def open_as_staff(self, path: str) -> Browser:
        self.run_worker()
        return sign_in_as_staff(self.app, self.manifest).open_page(path)

    def read_email(self, signer: str, pattern: str) -> str:
        self.run_worker()
        return find_in_outbox(self.outbox, SIGNERS[signer]["email"], pattern)

    def send_letter(self, subject: str, signers: list[str], **fields: str) -> dict[str, str]:
        """Send a letter in English and Japanese for signature, and return its IDs."""
        page = self.open_as_staff("/letters/new").submit_form(
            start="upload",
            addressee="Harbour Commission",
            file=(io.BytesIO(ENGLISH.format(subject=subject).encode()), "letter-en.txt"),
            translation_file=(io.BytesIO(JAPANESE.encode()), "letter-ja.txt"),
            **fields,
        )
        if page.response.request.path == "/letters/new":  # The letter's parts are shown first.
            page.press_button("Choose signers" if "Choose signers" in page.text else "Continue")
        letter = self.api.read_resource(f"/drafts/{page.response.request.path.split('/')[2]}")
        body = {
            "letter_id": letter["id"],
            "signers": [SIGNERS[key] for key in signers],
            "rule": "no minimum",
            "deadline": (datetime.now(UTC) + timedelta(days=8)).isoformat(),
        }
        round_ = self.api.send_request("POST", "/letters/send", json=body).get_json()
        return {"campaign": letter["campaign_id"], "letter": letter["id"], "round": round_["id"]}

    def answer(self, signer: str, **fields: str) -> str:
        """Answer through the signer's latest link, confirm with a code and return the sign-off's ID."""
        browser = Browser(self.app).open_page(self.read_email(signer, LINK_PATTERN))
        browser.submit_form(**{"decision": "approve", "title": "Director"} | fields)
        browser.submit_form(email_code=self.read_email(signer, CODE_PATTERN))
        if not browser.response.request.path.startswith("/signoffs/"):  # The works list is shown first.
            browser.submit_form(decision="approve")
        assert browser.response.request.path.startswith("/signoffs/"), browser.text
        return db.fetch(lambda session: session.scalar(sa.select(Signoff.id).order_by(Signoff.at.desc())))

    def issue(self, letter: dict[str, str]) -> dict[str, str]:
        """Countersign a letter that everyone has answered, and add its issue to the IDs."""
        page = self.open_as_staff(f"/rounds/{letter['round']}")
        page.press_button("Countersign and issue", password=PASSWORD)
        self.run_worker()
        (issue,) = self.api.read_resource(f"/campaigns/{letter['campaign']}/issues")
        return letter | {"issue": issue["id"], "reference": issue["reference"]}

    def deliver(self, issue_id: str, query: str = "", **fields: str) -> None:
        self.open_as_staff(f"/issues/{issue_id}/send{query}").submit_form(**EMAIL | fields)
        self.run_worker()

    def record_reply(self, case: dict[str, str], summary: str, **fields: str) -> dict[str, str]:
        """Record a reply with a file, which holds its summary."""
        self.open_as_staff(f"/issues/{case['issue']}/responses/new").submit_form(
            received_at=f"{datetime.now(UTC):%Y-%m-%dT%H:%M}",
            from_text="Harbour Commission",
            summary=summary,
            file=(draw_pdf(summary), "reply.pdf"),
            **fields,
        )
        replies = self.api.read_resource(f"/campaigns/{case['campaign']}/responses")
        return {"id": next(one["id"] for one in replies if one["summary"] == summary), "summary": summary}

    def record_replies(self, case: dict[str, str], access: str) -> None:
        """Record two replies in a case whose members have this level of access, and a signatory's link."""
        replies = [
            self.record_reply(case, "We have received your letter."),
            self.record_reply(case, "A report will follow in spring.", sight=access),
        ]
        link = self.read_email("aoba", LINK_PATTERN)
        self.manifest["cases"][access] = case | {"replies": replies, "link": link}

    def add_main_case(self) -> None:
        """Publish a letter with works and an unnamed signer, email it with a Cc, write again and share replies."""
        letter = self.send_letter(
            "Use of our members' works", ["aoba", "brume", "chidori"], collects_works="y"
        )
        self.manifest["signoffs"] = {
            "abstain": self.answer("brume", decision="abstain"),
            "unnamed": self.answer("chidori", naming="unnamed"),
            "approve": self.answer("aoba", naming="public", works_titles="青葉の灯台\nSalt Meadow Almanac"),
        }
        case = self.issue(letter)
        self.manifest |= case | {"emails": EMAIL | COPY | {"further_note": FURTHER_NOTE}}
        db.run(publish_issue, self.act_as_staff(), issue_id=case["issue"], confirmed=True)
        self.deliver(case["issue"], **COPY)
        self.deliver(case["issue"], "?again=1", note=FURTHER_NOTE, cc="")
        self.record_replies(case, "files")
        hidden = self.record_reply(case, f"We will talk only to {SIGNERS['chidori']['company']}")
        self.manifest["cases"]["files"]["hidden_reply"] = hidden

    def add_case(self, subject: str, access: str) -> None:
        letter = self.send_letter(subject, ["aoba"])
        self.answer("aoba", naming="public")
        case = self.issue(letter)
        self.deliver(case["issue"])
        self.record_replies(case, access)

    def start_open_round(self) -> None:
        """Leave a round open with one signature and an unused link."""
        letter = self.send_letter("Pilotage fees", ["fen", "dune"])
        self.answer("fen", naming="public")
        self.manifest["open_round"] = letter | {"unused_link": self.read_email("dune", LINK_PATTERN)}

    def write_receipts(self, folder: Path) -> None:
        folder.mkdir()
        vkey = self.app.extensions["rensho-house"].log_key.vkey
        for kind, signoff_id in self.manifest["signoffs"].items():
            proof = db.read(get_proof_document, self.act_as_staff(), signoff_id=signoff_id, vkey=vkey)
            for language in ("en", "ja"):
                (folder / f"{kind}.{language}.pdf").write_bytes(render_receipt_pdf(proof, language))


def write_baseline(target: Path, scratch: Path, clock: time_machine.Traveller) -> None:
    snapshot = scratch / "snapshot"
    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]
    server = Controller(Mailbox(scratch / "mail"), hostname="127.0.0.1", port=port)
    server.start()
    mail = {"RENSHO_MAIL": f"smtp://127.0.0.1:{port}", "RENSHO_MAIL_FROM": "portal@association.example"}
    app = create_app(from_environment({"RENSHO_DATA": str(snapshot / "data"), **mail}))
    run_command(app, "init")
    scenario = Scenario(app, clock, scratch / "mail")
    scenario.add_main_case()
    scenario.add_case("Ferry fees", "summaries")
    scenario.add_case("Lighthouse dues", "standing")
    scenario.start_open_round()
    scenario.write_receipts(snapshot / "receipts")
    download_files(app, scenario.manifest, snapshot / "downloads", {})
    save_baseline(app, scenario.manifest, snapshot, target, db.get_database().dispose)
    server.stop()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("target", type=Path, help="folder to create, such as baselines/<release>")
    start = datetime.now(UTC) - timedelta(hours=6)  # Each step of the scenario takes a simulated minute.
    with tempfile.TemporaryDirectory() as scratch_folder, time_machine.travel(start) as traveller:
        write_baseline(parser.parse_args().target.resolve(), Path(scratch_folder), traveller)
