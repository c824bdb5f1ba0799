"""Write the baseline of release 3.0, which must be on ``PYTHONPATH``. See README.md for how to run it."""

import io
import socket
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import sqlalchemy as sa
import time_machine
from aiosmtpd.controller import Controller
from base_scenario import BaseScenario, draw_pdf
from client import CODE_PATTERN, LINK_PATTERN, ApiClient, Browser
from recording import PASSWORD, sign_in_as_staff
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.drafting.tracked_requests import list_requests, save_requests
from portal.drafting.working_copy import parse_working_copy
from portal.letters.service import publish_issue
from portal.signoffs.models import Signoff
from portal.works.claims.service import settle_claims
from portal.works.submissions.review import save_work_remark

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
NIMBUS = "Legal Department\nNimbus AI, Inc.\n500 Cloud Street\nSan Francisco, CA 94105"
MINISTRY = "Ministry of Culture\n2 Palace Road\nLondon SW1A 2BQ"
HARBOUR = "Harbour Commission\n3 Quay Street\nBristol BS1 4DB"
VEGA = "Vega Robotics Ltd\n8 Foundry Lane\nLeeds LS1 4AP"
ENGLISH = """{address}

Re: {subject}

Dear Sir or Madam,

We ask you to:

1. Obtain permission first.

2. Publish a list of your sources.

Yours faithfully,"""
JAPANESE = (
    "ニンバスAI株式会社\n法務部 御中\n\n作品の利用に関する要望書\n\n拝啓\n\n次のとおり要望します。\n\n"
    "1. 事前に許諾を得ること。\n\n2. 出典の一覧を公表すること。\n\n敬具"
)


def track_requests(session: Session, actor: Actor, letter_id: str) -> None:
    """Track the numbered requests as demands, as Review does by default."""
    document = parse_working_copy(session, actor, letter_id=letter_id)
    requests = list_requests(session, letter_id, document, actor.at.date())
    save_requests(session, actor, letter_id=letter_id, requests=requests)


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

    def upload_letter(self, subject: str, address: str, case: str = "", **fields: Any) -> dict[str, Any]:
        """Start a letter, in a new case unless one is given, and return its IDs."""
        path = f"/campaigns/{case}/letters/new" if case else "/letters/new"
        text = ENGLISH.format(subject=subject, address=address)
        page = self.open_as_staff(path)
        page.submit(start="upload", file=(io.BytesIO(text.encode()), "letter-en.txt"), **fields)
        if page.path == path:  # The letter's parts are shown first.
            page.press("Choose signers" if "Choose signers" in page.text else "Continue")
        letter = self.api.read_resource(f"/drafts/{page.path.split('/')[2]}")
        return {"campaign": letter["campaign_id"], "letter": letter["id"], "address": address.split("\n")}

    def send(self, letter: dict[str, Any], *signers: str) -> dict[str, Any]:
        """Send a letter for signature with its requests tracked, and add its round to the IDs."""
        db.run(track_requests, self.act_as_staff(), letter["letter"])
        body = {
            "letter_id": letter["letter"],
            "signers": [SIGNERS[key] for key in signers],
            "rule": "no minimum",
            "deadline": (datetime.now(UTC) + timedelta(days=8)).isoformat(),
        }
        return letter | {"round": self.api.send_request("POST", "/letters/send", json=body).get_json()["id"]}

    def answer(self, signer: str, **fields: str) -> str:
        """Answer through the signer's latest link, confirm with a code and return the sign-off's ID."""
        browser = self.submit_answer(signer, **fields)
        if not browser.path.startswith("/signoffs/"):  # The works list is shown first.
            browser.submit(decision="approve")
        assert browser.path.startswith("/signoffs/"), browser.text
        return db.fetch(lambda session: session.scalar(sa.select(Signoff.id).order_by(Signoff.at.desc())))

    def issue(self, letter: dict[str, Any], to: str) -> dict[str, Any]:
        """Countersign a letter that everyone has answered, email it, and add its issue to the IDs."""
        page = self.open_as_staff(f"/rounds/{letter['round']}")
        page.press("Countersign and issue", password=PASSWORD, accept_empty_annex="y")
        self.run_worker()
        issues = self.api.read_resource(f"/campaigns/{letter['campaign']}/issues")
        (issue,) = (one for one in issues if one["round_id"] == letter["round"])
        self.open_as_staff(f"/issues/{issue['id']}/send").submit(to=to, note="The letter is attached.")
        self.run_worker()
        deliveries = self.api.read_resource(f"/campaigns/{letter['campaign']}/deliveries")
        assert {one["state"] for one in deliveries if one["issue_id"] == issue["id"]} == {"dispatched"}
        return letter | {"issue": issue["id"], "reference": issue["reference"], "to": to}

    def issue_with_one_signature(self, letter: dict[str, Any], to: str, signer: str) -> dict[str, Any]:
        letter = self.send(letter, signer)
        self.answer(signer, naming="public")
        return self.issue(letter, to)

    def record_reply(
        self, letter: dict[str, Any], summary: str, outcomes: tuple[str, str], *, is_file_shared: bool
    ) -> dict[str, Any]:
        """Record a reply with a file, which holds its summary."""
        self.open_as_staff(f"/issues/{letter['issue']}/responses/new").submit(
            received_at=f"{datetime.now(UTC):%Y-%m-%dT%H:%M}",
            from_text=letter["address"][0],
            summary=summary,
            file=(io.BytesIO(draw_pdf(summary)), "reply.pdf"),
            is_file_shared="y" if is_file_shared else None,
            demand_1=outcomes[0],
            demand_2=outcomes[1],
        )
        replies = self.api.read_resource(f"/campaigns/{letter['campaign']}/responses")
        reply_id = next(one["id"] for one in replies if one["summary"] == summary)
        return {"id": reply_id, "summary": summary, "outcomes": outcomes}

    def add_case_with_three_recipients(self) -> None:
        """Write to a company and a ministry, record their replies, and leave a third letter open."""
        translation = (io.BytesIO(JAPANESE.encode()), "letter-ja.txt")
        first = self.upload_letter(
            "Use of our members' works", NIMBUS, translation_file=translation, collects_works="y"
        )
        first = self.send(first, "aoba", "brume", "chidori")
        self.manifest["signoffs"] = {
            "abstain": self.answer("brume", decision="abstain"),
            "addressee": self.answer("chidori", naming="addressee"),
            "approve": self.answer("aoba", naming="public", works_titles="青葉の灯台\nSalt Meadow Almanac"),
        }
        links = {key: self.read_email(key, LINK_PATTERN) for key in ("aoba", "chidori")}
        first = self.issue(first, "legal@nimbus.example")
        self.manifest |= {key: first[key] for key in ("campaign", "letter", "round", "issue", "reference")}
        db.run(publish_issue, self.act_as_staff(), issue_id=first["issue"], confirmed=True)
        naming = f"We will talk only to {SIGNERS['chidori']['company']}"
        replies = {
            "shared_file": self.record_reply(
                first, "We have received your letter.", ("unanswered", "refused"), is_file_shared=True
            ),
            "unshared_file": self.record_reply(
                first, "We offer a settlement.", ("partly", "refused"), is_file_shared=False
            ),
            "hidden": self.record_reply(first, naming, ("partly", "partly"), is_file_shared=False),
        }
        second = self.upload_letter("Complaint about Nimbus", MINISTRY, first["campaign"])
        second = self.issue_with_one_signature(second, "desk@ministry.example", "aoba")
        replies["ministry"] = self.record_reply(
            second, "An inquiry will open in spring.", ("met", "unanswered"), is_file_shared=True
        )
        third = self.send(self.upload_letter("Resale of our works", VEGA, first["campaign"]), "aoba", "dune")
        self.answer("aoba", naming="public")
        third["unused_link"] = self.read_email("dune", LINK_PATTERN)
        self.manifest["cases"]["several_recipients"] = {
            "company": first,
            "ministry": second,
            "open": third,
            "replies": replies,
            "links": links,
        }

    def add_case_with_a_related_draft(self) -> None:
        """Draft a letter to a second recipient, and take it through Word."""
        first = self.upload_letter("Ferry fees", HARBOUR)
        first = self.issue_with_one_signature(first, "clerk@harbour.example", "fen")
        draft = self.upload_letter("Complaint about ferry fees", MINISTRY, first["campaign"])
        path = f"/drafts/{draft['letter']}/edit"
        editor = self.open_as_staff(path)
        word_file = editor.page.find_form(action="as=docx").send(editor.client).data
        editor.open(path).press("Upload file", file=(io.BytesIO(word_file), "letter.docx"))
        editor.submit(text_en=editor.page.find_form("text_en").values["text_en"])
        self.manifest["cases"]["related_draft"] = {"issued": first, "draft": draft}

    def add_case_with_a_respelled_follow_up(self) -> None:
        """Store the recipient's email address, and correct its name in a follow-up."""
        email, misspelled = "legal@vega.example", VEGA.replace("Robotics", "Robotcs")
        first = self.upload_letter("Training robots on our works", misspelled)
        case = f"/campaigns/{first['campaign']}"
        headers = self.api.headers | {"If-Match": self.api.send_request("GET", case).headers["ETag"]}
        self.api.client.put(f"/api/v1{case}", headers=headers, json={"addressee": {"email": email}})
        first = self.issue_with_one_signature(first, email, "fen")
        page = self.open_as_staff(f"/issues/{first['issue']}/follow-up")
        page.submit(deadline=f"{datetime.now(UTC) + timedelta(days=30):%Y-%m-%d}")
        follow_up = {"campaign": first["campaign"], "letter": page.path.split("/")[2]}
        page.submit(block_en=VEGA)
        follow_up = self.issue_with_one_signature(follow_up | {"address": VEGA.split("\n")}, email, "fen")
        assert self.api.read_resource(case)["addressee"]["email"] == email
        self.manifest["cases"]["respelled"] = {"first": first, "follow_up": follow_up, "email": email}

    def add_joint_letter(self) -> None:
        letter = self.upload_letter("Your joint data set", f"{NIMBUS}\n\n{VEGA}")
        to = "legal@nimbus.example, legal@vega.example"
        self.manifest["cases"]["joint"] = self.issue_with_one_signature(letter, to, "dune")

    def start_round_with_works(self) -> None:
        """Leave a round open with a ruling on a shared work, a remark, and an upload in its preview."""
        letter = self.upload_letter("Pilotage broadcasts", HARBOUR, collects_works="y")
        letter = self.send(letter, "fen", "dune", "brume")
        self.answer("fen", naming="public", works_titles="Salt Meadow Almanac\nTide Tables")
        self.answer("dune", naming="public", works_titles="Salt Meadow Almanac")
        case, ruling, remark = letter["campaign"], "Both hold a share.", "Which edition is this?"
        assert db.run(settle_claims, self.act_as_staff(), campaign_id=case, reason=ruling) == 1
        submission = self.api.read_resource(f"/campaigns/{case}/submissions")[0]
        work = {"member_id": submission["member_id"], "submission_id": submission["id"], "number": 1}
        db.run(save_work_remark, self.act_as_staff(), campaign_id=case, text=remark, **work)

        link = self.read_email("brume", LINK_PATTERN)
        member = Browser(self.app, "en").open(link).submit(task="works")
        member.submit(email_code=self.read_email("brume", CODE_PATTERN))
        table = b"Title,Year\nQuiet Pier,2019\nNight Ferry (confidential),2020\n"
        member.open(f"/campaigns/{case}/works").submit(file=(io.BytesIO(table), "works.csv"))
        (question,) = member.html.xpath("//*[@type='radio'][@value='withhold']/@name")
        member.press("Continue", **{question: "withhold"})
        upload = {"link": link, "listed": "Quiet Pier", "withheld": "Night Ferry"}
        self.manifest["cases"]["works"] = letter | {"ruling": ruling, "remark": remark, "upload": upload}

    def add_reviewed_clause(self) -> None:
        clause = {"id": "own-talks", "text_en": "We are ready to meet.", "text_ja": "協議の用意があります。"}
        page = self.open_as_staff("/clauses/new").submit(**clause, purpose="talks", note="Our own wording.")
        page.press(page.html.xpath("//button[@value='release']")[0], reason="Read by counsel.")
        self.manifest["clause"] = clause

    def fill(self) -> None:
        self.mail_server.start()
        self.add_case_with_three_recipients()
        self.add_case_with_a_related_draft()
        self.add_case_with_a_respelled_follow_up()
        self.add_joint_letter()
        self.start_round_with_works()
        self.add_reviewed_clause()
        self.run_worker()
        self.mail_server.stop()


if __name__ == "__main__":
    Scenario.main()
