"""Write the baseline of release 0.1, which must be on ``PYTHONPATH``. See README.md for how to run it."""

import gettext
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from unittest import mock

import pyotp
import time_machine
from flask import Flask
from recording import PASSWORD, Recorder

from portal import db
from portal.api import tokens
from portal.api.scopes import Scope
from portal.app import create_app
from portal.campaigns import service as campaigns
from portal.config import from_environment
from portal.drafting import brief as briefs
from portal.drafting import service as drafting
from portal.drafting import shipped
from portal.identity import codes, factors
from portal.identity import service as identity
from portal.kernel.act import Act, Factor, FactorKind, Proof, Role, new_id, system_act
from portal.letters import bundling
from portal.letters import service as letters
from portal.members import service as members
from portal.rehearsal import inputs, play
from portal.signoffs import preparing, quorum, recording
from portal.signoffs import service as signoffs
from portal.signoffs.heard import Heard
from portal.signoffs.receipt_paper import receipt_pdf
from portal.works import service as works

PENDING_RECIPIENT = "newcomer@aoba.example"
UNSUBMITTED_TITLE = "Unsubmitted Lighthouse"
MEMBER_ROLES = [Role.signatory, Role.manager, Role.contributor]
MEMBERS = {
    "aoba": ({"en": "Aoba Animation Inc.", "ja": "青葉アニメーション株式会社"}, "アオバ", "アニメ", "JP"),
    "brume": ({"en": "Éditions Brume SAS", "ja": "ブリュム出版"}, "ブリュム", "publishing", "FR"),
    "chidori": ({"en": "Chidori Puppets K.K.", "ja": "千鳥人形劇株式会社"}, "チドリ", "puppetry", "JP"),
}
PEOPLE = {
    "staff": ("雲野 葵", "association", [Role.case_manager, Role.counsel, Role.administrator, Role.auditor]),
    "clerk": ("Nora Quill", "association", [Role.case_manager, Role.counsel]),
    "officer": ("星川 律", "association", [Role.officer]),
    "aoba": ("𠮷田 楓", "aoba", MEMBER_ROLES),
    "preparer": ("Ivo Marsh", "aoba", MEMBER_ROLES),
    "brume": ("Hélène Aubépine", "brume", MEMBER_ROLES),
    "chidori": ("千鳥 湊", "chidori", MEMBER_ROLES),
}
PUBLIC = {"text": True, "mandate": True, "naming": "public", "listing": "public", "corrections": True}
PRIVATE = PUBLIC | {"naming": "addressee", "listing": "addressee", "corrections": False}
ANONYMOUS = PUBLIC | {"naming": "unnamed", "listing": "withheld"}
SHORT_TEXT = {
    "en": "The Members *object* to this use.^[See Exhibit 1.]",
    "ja": "会員はこの利用に*異議*を述べます。^[証拠1を参照。]",
}


class OperatorCatalogue(gettext.NullTranslations):
    """Stand in for a catalogue that an operator added; ``test_documents.py`` uses the same prefix."""

    def gettext(self, message: str) -> str:
        return f"de·{message}"


class Scenario(Recorder):
    """Fill an installation with one sealed letter, one open vote and some pending work."""

    def __init__(self, scratch: Path, clock: time_machine.Traveller) -> None:
        super().__init__(scratch, clock)
        self.now = datetime.now(UTC)
        self.seats: dict[str, members.SeatView] = {}
        self.member_ids: dict[str, str] = {}

    def create_app(self, environment: dict[str, str]) -> Flask:
        return create_app(from_environment(environment))

    def close_database(self) -> None:
        db.current().dispose()

    def act_as(self, person: str) -> Act:
        """Advance the clock and return an actor who has used every kind of authentication factor."""
        self.clock.shift(timedelta(minutes=1))
        self.now = datetime.now(UTC)
        used = tuple(Factor(kind, self.now) for kind in FactorKind)
        actor = play.acting(self.seats[person], self.now)
        return replace(actor, factors=used[:3], proof=Proof(None, "", self.now, used[3:]))

    def create_people(self) -> None:
        system = system_act(self.now)
        play.set_up_association(system, self.installation, inputs.example_association()["association"])
        for slug, (names, reading, category, country) in MEMBERS.items():
            row = members.MemberRow(
                names=names, reading=reading, category=category, country=country, kind="company", slug=slug
            )
            self.member_ids[slug] = db.run(members.create_member, system, row=row).id
        for key, (name, employer, roles) in PEOPLE.items():
            email, secret = f"{key}@{employer}.example", pyotp.random_base32()
            person = db.run(
                identity.create_person, system, email=email, name=name, language="en", password=PASSWORD
            )
            db.run(identity.keep_app, system, person_id=person.id, secret=secret)
            recovery = codes.new_recovery_codes()
            db.run(factors.keep_recovery_codes, system, person_id=person.id, recovery=recovery)
            self.seats[key] = db.run(
                members.add_seat,
                system if employer == "association" else self.act_as("staff"),
                person_id=person.id,
                member_id=self.member_ids.get(employer),
                roles=roles,
                title={"en": "Director", "ja": "理事"},
                authority="Director",
            )
            self.manifest["people"][key] = {
                "name": name,
                "email": email,
                "totp": secret,
                "recovery": recovery[0],
            }

    def open_vote(self, submitters: list[str]) -> signoffs.RoundView:
        """Start a campaign and open a vote that needs two approvals."""
        source = shipped.example("brief.toml", self.now.date()).replace(
            "categories = false", "categories = true"
        )
        brief = briefs.read_toml(source.encode(), "brief.toml")
        campaign = play.set_up_campaign(self.act_as("staff"), brief, self.member_ids.values(), "category")
        play.add_exhibits(
            self.act_as("staff"), self.installation, campaign.id, brief, inputs.example_stills()[:1]
        )
        for slug, member_id in self.member_ids.items():
            db.run(
                campaigns.answer, self.act_as(slug), campaign_id=campaign.id, member_id=member_id, join=True
            )
            if slug in submitters:
                table = f"作品名,英題,種別,発表年,地域\n{MEMBERS[slug][1]}の灯台,Lighthouse of {slug},film,2019,日本 フランス\n"
                play.give_works(self.act_as(slug), campaign.id, table.encode(), "works.csv")
        letter = db.run(drafting.create_letter, self.act_as("staff"), campaign_id=campaign.id, brief=brief)
        copy = db.read(drafting.working_copy, self.act_as("staff"), letter_id=letter.id)
        copy = db.run(
            drafting.save_texts,
            self.act_as("staff"),
            letter_id=letter.id,
            texts={language: shorten_text(text.text, language) for language, text in copy.items()},
            versions={language: text.version for language, text in copy.items()},
        )
        versions = {language: text.version for language, text in copy.items()}
        db.run(drafting.publish, self.act_as("staff"), letter_id=letter.id, versions=versions, note="First.")
        return db.run(
            signoffs.open_round,
            self.act_as("staff"),
            letter_id=letter.id,
            rule=quorum.parse_rule({"kind": "count", "at_least": 2}),
            deadline=self.now + timedelta(days=8),
        )

    def get_shown_digests(self, person: str, round_id: str) -> signoffs.Shown:
        actor = self.act_as(person)
        return play.shown(db.read(signoffs.ballot, actor, round_id=round_id), actor)

    def place_answers(self, vote: signoffs.RoundView) -> None:
        """Place one answer of each kind, so that the receipts use all of their wording."""
        shown = self.get_shown_digests("aoba", vote.id)
        db.run(drafting.confirm_read, self.act_as("aoba"), revision_id=vote.revision_id)

        def sign(decision: str, **details: Any) -> signoffs.ReceiptView:
            actor = self.act_as("aoba")
            return db.run(
                signoffs.sign,
                actor,
                round_id=vote.id,
                decision=decision,
                shown=shown,
                key=new_id(),
                **details,
            )

        reservation = {"section_id": "facts", "text": "Softer, 「穏やかに」 please 😀."}
        placed = {
            "abstain": sign("abstain"),
            "decline": sign("decline", reason="他の手続を優先するため。"),
            "reservation": sign("approve_with_reservation", consents=PRIVATE, reservation=reservation),
            "withdraw": db.run(signoffs.withdraw, self.act_as("aoba"), round_id=vote.id, key=new_id()),
        }
        db.run(
            preparing.prepare,
            self.act_as("preparer"),
            round_id=vote.id,
            decision="approve",
            shown=shown,
            consents=PUBLIC,
        )
        placed["approve"] = sign("approve", consents=PUBLIC)
        play.approve(self.act_as("brume"), vote.id, naming="addressee", listing="addressee")
        entry = db.run(
            recording.enter,
            self.act_as("clerk"),
            round_id=vote.id,
            member_id=self.member_ids["chidori"],
            heard=Heard("千鳥 湊", "President", "telephone", vote.opened_at + timedelta(minutes=1)),
            decision="approve",
            shown=self.get_shown_digests("chidori", vote.id),
            uploads=[members.Upload("call.txt", b"Approved by telephone.")],
            files=self.installation.files,
            key=new_id(),
            consents=ANONYMOUS,
        )
        placed["recorded"] = db.run(
            recording.confirm, self.act_as("staff"), heard_id=entry.id, shown=entry.digest
        )
        self.manifest["signoffs"] = {kind: receipt.signoff.id for kind, receipt in placed.items()}

    def issue_letter(self) -> None:
        vote = self.open_vote(["aoba", "brume"])
        self.place_answers(vote)
        db.run(signoffs.close_round, self.act_as("staff"), round_id=vote.id)
        digests = {"revision_digest": vote.revision_digest, "frame_digest": vote.frame_digest}
        db.run(signoffs.countersign, self.act_as("officer"), round_id=vote.id, **digests)
        issue = play.issue(self.act_as("staff"), vote.letter_id, self.installation, self.worker)
        db.run(letters.publish, self.act_as("staff"), issue_id=issue.id)
        self.manifest |= {"issue": issue.id, "reference": issue.reference}

    def leave_vote_open(self) -> None:
        """Leave a vote one approval short, and one member with works that it has not submitted."""
        vote = self.open_vote(["aoba", "brume"])
        play.approve(self.act_as("aoba"), vote.id)
        table = f"title,kind\n{UNSUBMITTED_TITLE},film\n".encode()
        owner = {"campaign_id": vote.campaign_id, "member_id": self.member_ids["chidori"]}
        upload = db.run(
            works.keep_upload,
            self.act_as("chidori"),
            file_name="works.csv",
            data=table,
            result=works.read(table),
            **owner,
        )
        db.run(works.confirm_upload, self.act_as("chidori"), shown=upload.id, **owner)
        self.manifest["open_vote"] = {
            "campaign": vote.campaign_id,
            "letter": vote.letter_id,
            "round": vote.id,
        }

    def create_credentials(self) -> None:
        options = {"name": "Upgrade test", "valid_for": timedelta(days=30), "scopes": list(Scope)}
        oauth = db.run(tokens.create, self.act_as("staff"), client=True, **options)
        self.manifest |= {
            "token": db.run(tokens.create, self.act_as("staff"), **options).secret,
            "oauth": {"client_id": oauth.id, "client_secret": oauth.secret},
            "calendar": f"/calendar/{db.run(tokens.subscribe, self.act_as('staff')).secret}.ics",
        }

    def enqueue_work(self) -> None:
        """Leave one background task and one email pending."""
        self.manifest["pending_task"] = db.run(
            bundling.ask, self.act_as("staff"), issue_id=self.manifest["issue"]
        )
        db.run(
            members.invite,
            self.act_as("staff"),
            email=PENDING_RECIPIENT,
            name="",
            roles=[Role.viewer],
            member_id=self.member_ids["aoba"],
        )

    def write_receipts(self, folder: Path) -> None:
        folder.mkdir()
        for kind, signoff_id in self.manifest["signoffs"].items():
            proof = db.read(
                signoffs.proof_document,
                self.act_as("staff"),
                signoff_id=signoff_id,
                vkey=self.installation.log_key.vkey,
            )
            for language in ("en", "ja"):
                (folder / f"{kind}.{language}.pdf").write_bytes(receipt_pdf(proof, language))
        with mock.patch("portal.kernel.sentence.catalogue", return_value=OperatorCatalogue()):
            (folder / "third-language.pdf").write_bytes(receipt_pdf(proof, "de"))

    def fill(self) -> None:
        self.create_people()
        self.issue_letter()
        self.leave_vote_open()
        self.create_credentials()
        self.worker.drain(self.now)
        self.enqueue_work()
        self.manifest |= {
            "pending_recipient": PENDING_RECIPIENT,
            "unsubmitted_title": UNSUBMITTED_TITLE,
        }


def shorten_text(text: str, language: str) -> str:
    """Cut a working copy down to its headings, three demands and one short paragraph per section."""
    blocks = []
    for block in text.split("\n\n"):
        if block.startswith("## "):
            blocks += [block, SHORT_TEXT[language]]
        elif block.startswith(("# ", "1. ", "2. ", "3. ")):
            blocks.append(block)
    return "\n\n".join(blocks)


if __name__ == "__main__":
    Scenario.main()
