"""Write the baseline of release 2.0, which must be on ``PYTHONPATH``. See README.md for how to run it.

Release 2.0 dropped the Python names that the earlier generators import, so this one extends only their base.
"""

import io
import socket
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import sqlalchemy as sa
import time_machine
from aiosmtpd.controller import Controller
from base_scenario import BaseScenario, draw_pdf
from client import LINK_PATTERN, ApiClient, Browser
from recording import PASSWORD, sign_in_as_staff

from portal import db
from portal.letters.service import publish_issue
from portal.signoffs.models import Signoff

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


class Mailbox:
    """Save what a local mail server receives, so that deliveries are dispatched and not test emails."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        folder.mkdir()

    async def handle_DATA(self, _server: Any, _session: Any, envelope: Any) -> str:
        (self.folder / f"{len(list(self.folder.iterdir())):04}.eml").write_bytes(envelope.content)
        return "250 OK"


class Scenario(BaseScenario):
    """Fill an installation at Standard assurance, through its pages and API wherever that is possible."""

    def __init__(self, scratch: Path, clock: time_machine.Traveller) -> None:
        with socket.create_server(("127.0.0.1", 0)) as unused:
            port = unused.getsockname()[1]
        self.mail_server = Controller(Mailbox(scratch / "mail"), hostname="127.0.0.1", port=port)
        mail = {"RENSHO_MAIL": f"smtp://127.0.0.1:{port}", "RENSHO_MAIL_FROM": "portal@association.example"}
        super().__init__(scratch, clock, **mail)
        self.outbox = scratch / "mail"
        self.manifest |= {"signers": SIGNERS, "cases": {}}
        self.create_token()
        self.api = ApiClient(self.app, self.manifest["token"])

    def open_as_staff(self, path: str) -> Browser:
        self.run_worker()
        return sign_in_as_staff(self.app, self.manifest).open(path)

    def send_letter(self, subject: str, signers: list[str], **fields: str) -> dict[str, str]:
        """Send a letter in English and Japanese for signature, and return its IDs."""
        page = self.open_as_staff("/letters/new").submit(
            start="upload",
            addressee="Harbour Commission",
            file=(io.BytesIO(ENGLISH.format(subject=subject).encode()), "letter-en.txt"),
            translation_file=(io.BytesIO(JAPANESE.encode()), "letter-ja.txt"),
            **fields,
        )
        if page.response.request.path == "/letters/new":  # The letter's parts are shown first.
            page.press("Choose signers" if "Choose signers" in page.text else "Continue")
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
        browser = self.submit_answer(signer, **fields)
        if not browser.response.request.path.startswith("/signoffs/"):  # The works list is shown first.
            browser.submit(decision="approve")
        assert browser.response.request.path.startswith("/signoffs/"), browser.text
        return db.fetch(lambda session: session.scalar(sa.select(Signoff.id).order_by(Signoff.at.desc())))

    def issue(self, letter: dict[str, str]) -> dict[str, str]:
        """Countersign a letter that everyone has answered, and add its issue to the IDs."""
        page = self.open_as_staff(f"/rounds/{letter['round']}")
        page.press("Countersign and issue", password=PASSWORD)
        self.run_worker()
        (issue,) = self.api.read_resource(f"/campaigns/{letter['campaign']}/issues")
        return letter | {"issue": issue["id"], "reference": issue["reference"]}

    def deliver(self, issue_id: str, query: str = "", **fields: str) -> None:
        self.open_as_staff(f"/issues/{issue_id}/send{query}").submit(**EMAIL | fields)
        self.run_worker()

    def record_reply(self, case: dict[str, str], summary: str, **fields: str) -> dict[str, str]:
        """Record a reply with a file, which holds its summary."""
        self.open_as_staff(f"/issues/{case['issue']}/responses/new").submit(
            received_at=f"{datetime.now(UTC):%Y-%m-%dT%H:%M}",
            from_text="Harbour Commission",
            summary=summary,
            file=(io.BytesIO(draw_pdf(summary)), "reply.pdf"),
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

    def fill(self) -> None:
        self.mail_server.start()
        self.add_main_case()
        self.add_case("Ferry fees", "summaries")
        self.add_case("Lighthouse dues", "standing")
        self.start_open_round()
        self.mail_server.stop()


if __name__ == "__main__":
    Scenario.main()
