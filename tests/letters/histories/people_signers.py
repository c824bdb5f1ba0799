"""Compare everything that names a company's signer with the model."""

import csv
import io
import re
from contextlib import nullcontext
from datetime import timedelta
from unittest.mock import patch

import lxml.html
import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.api.v1 import members as members_api
from portal.members.people.colleagues import CompanyPerson
from portal.notifications.models import Message
from portal.people.listing import list_people
from portal.sending import service as sending
from portal.sending.drafts import list_signers, suggest_signers
from portal.sending.signers import Signer
from tests.letters.histories.machine import RULE
from tests.letters.histories.people_base import CheckedPeople
from tests.letters.histories.people_model import SIGNER
from tests.support.app import client_of
from tests.support.arguments import sending_arguments

_ADDRESS = re.compile(r"\w+@group\.example")


def to_person(address: str) -> CompanyPerson:
    return CompanyPerson(address, address and f"{address.partition('@')[0].title()} Mori")


def _identify(name: str | None, address: str | None) -> str:
    """Return the address, after checking that it is shown with its owner's name."""
    assert (name or "") == to_person(address or "").name, f"{address!r} is named {name!r}"
    return address or ""


class CheckedSigners(CheckedPeople):
    """Each ``read_`` method returns the signers' addresses by company. A blank one means no signer."""

    app: Flask

    def __init__(self) -> None:
        super().__init__()
        self.client = client_of(self.app, self.world.staff)

    def list_rows(self, letter_id: str) -> dict[str, Signer]:
        """Return the rows of a letter's Signers page, except those of merged entries."""
        rows = db.read(list_signers, self.staff, letter_id=letter_id)
        named = {self.names[row.member_id]: row for row in rows}
        return {name: row for name, row in named.items() if name in self.model.companies}

    def list_suggestions(self) -> dict[str, Signer]:
        return {self.names[row.member_id]: row for row in db.read(suggest_signers, self.staff)}

    def get_terms(self) -> dict:
        """Return the arguments with which the Review page sends a letter."""
        return {"rule": RULE, "deadline": self.now + timedelta(days=7), "appoint": ()}

    def fetch_page(self, path: str) -> str:
        with patch.object(db, "shared_read_transaction", nullcontext):  # The history has one connection.
            return self.client.get(path).data.decode("utf-8-sig")

    def read_people(self) -> dict[str, str]:
        signers = {}
        for name in self.model.companies:
            entries = db.read(list_people, self.staff, member_id=self.ids[name])
            assert sorted(entry.person.email for entry in entries) == self.model.list_people(name), name
            copied = {entry.person.email for entry in entries if entry.is_colleague}
            assert copied == self.model.companies[name].colleagues, f"the colleagues of {name}"
            (signer,) = [entry.person for entry in entries if entry.is_signer] or [to_person("")]
            signers[name] = _identify(signer.name, signer.email)
        return signers

    def read_members_page(self) -> dict[str, str]:
        page = lxml.html.fromstring(self.fetch_page("/members"))
        (column,) = (
            n for n, cell in enumerate(page.xpath("//thead/tr/*")) if "Signer" in cell.text_content()
        )
        return {
            self.names[row.find(".//input").get("value")]: "".join(
                _ADDRESS.findall(" ".join(row[column].itertext()))
            )
            for row in page.xpath("//tbody/tr")
        }

    def read_suggestions(self) -> dict[str, str]:
        return {name: _identify(row.name, row.email) for name, row in self.list_suggestions().items()}

    def read_export(self) -> dict[str, str]:
        rows = csv.DictReader(io.StringIO(self.fetch_page("/members.csv")))
        return {row["name_en"]: _identify(row.get("signer_name"), row.get("signer_email")) for row in rows}

    def read_api(self) -> dict[str, str]:
        items = db.read(members_api.list_members, self.staff, members_api.Paging()).items
        for item in items:
            assert item.contact_email == self.model.companies[self.names[item.id]].contact
        return {self.names[item.id]: _identify(item.signer_name, item.signer_email) for item in items}

    def read_next_emails(self) -> dict[str, str]:
        """Send the draft on which all members were listed when the history began, and undo that."""
        letter_id, signers = self.world.letter.id, dict.fromkeys(self.model.companies, "")
        if not (rows := [row for row in self.list_rows(letter_id).values() if row.email]):
            return signers
        with self.trial():
            last_id = db.fetch(lambda session: session.scalar(sa.select(sa.func.max(Message.id))))
            db.run(
                sending.send_for_signature,
                self.staff,
                letter_id=letter_id,
                signers=rows,
                **sending_arguments(**self.get_terms()),
            )
            query = sa.select(Message).where(Message.id > last_id, Message.template == "signoffs/request")
            for message in db.fetch(lambda session: session.scalars(query).all()):
                signers[message.context["member"]["en"]] += message.recipient
        return signers

    def check_drafts(self) -> None:
        for letter_id, draft in self.model.drafts.items():
            shown = {name: _identify(row.name, row.email) for name, row in self.list_rows(letter_id).items()}
            expected = self.model.resolve(draft)
            assert shown == expected, f"{draft} lists {shown}, not {expected}"
            self.counts["checked draft"] += 1
        for case, view in enumerate(self.rounds):
            if view.letter_id not in self.model.drafts and self.is_open(case):
                shown = {name: row.email for name, row in self.list_rows(view.letter_id).items()}
                assert shown == {one.company: one.address for one in self.model.find(case=case, role=SIGNER)}

    def check_signers(self) -> None:
        expected = {name: company.signer for name, company in self.model.companies.items()}
        for read in (
            self.read_people,
            self.read_members_page,
            self.read_suggestions,
            self.read_export,
            self.read_api,
            self.read_next_emails,
        ):
            shown = read()
            assert shown == expected, f"{read.__name__} gives {shown}, not {expected}"
        self.check_drafts()

    def check(self) -> None:
        super().check()
        self.check_signers()
