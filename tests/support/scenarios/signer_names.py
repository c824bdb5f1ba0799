"""A letter that prints its signers, sent to Acme's contact, Jane Smith."""

import json
from datetime import UTC, datetime

from portal import db
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.letters.preflight.service import check_round
from portal.members.registry.service import load_member
from tests.support.client import Page, require_status
from tests.support.issuing import preview_record
from tests.support.scenarios.office import ACME, JANE, LINES, set_contact
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sessions import client_for
from tests.support.worker import run_jobs

ANSWER = {"title": "Counsel", "naming": "public"}


class SignerNames:
    lines = LINES

    def __init__(self, app, office):
        self.app, self.office, self.member_id = app, office, office.members[ACME]
        set_contact(office, JANE)
        self.round = office.send(letter_options=LetterOptions(signatories=SignatoryStyle.signers))
        self.name_path = f"/rounds/{self.round.id}/name"

    def get_member(self):
        return db.fetch(load_member, self.member_id)

    def run_jobs(self):
        run_jobs(datetime.now(UTC))

    def sign(self, **fields):
        return LinkVisitor(self.app).sign(**ANSWER, **fields)

    def submit(self, path, field, **changes):
        """As staff, submit the page's form that has *field*, then run the jobs that follow."""
        client = client_for(self.app, self.office.staff.person_id)
        require_status(Page(client.get(path)).find_form(field).send(client, **changes), 303)
        self.run_jobs()

    def correct(self, name):
        page = client_for(self.app, self.office.staff.person_id).get(f"/members/{self.member_id}")
        (path,) = Page(page).find_links("/people/correct")
        self.submit(path, "email", name=name)

    def list_receipts(self):
        return [*map(json.loads, self.office.column("SELECT act FROM signoff ORDER BY id"))]

    def list_warnings(self):
        """Return what the officer is told about names that await confirmation."""
        installation = self.app.extensions["rensho-installation"]
        findings = db.read(check_round, self.office.staff, round_id=self.round.id, installation=installation)
        return [finding.message.render("en") for finding in findings if finding.code == "renamed"]

    def preview(self):
        """Return the signer whom the letter would print for Acme, and the certificate's rows by label."""
        installation = self.app.extensions["rensho-installation"]
        record, _works = preview_record(self.office.staff, self.round.id, installation)
        (entry,) = record["signatories"]["named"]
        return entry["signer"]["name"], dict(record["counted"]["answers"][self.member_id]["evidence"])
