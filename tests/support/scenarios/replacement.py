"""A company whose signer, Kana, is replaced by Rin, and each page that can do so."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import lxml.html
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.jobs.models import Job
from portal.members.invitations.contacts import invite_contacts
from portal.members.people import service as people
from portal.members.people.colleagues import CompanyPerson, get_person_entry_id
from portal.members.people.replacement import SIGNER_REPLACED_JOB
from portal.members.seats.service import grant_roles, list_person_seats
from portal.sending.drafts import save_signers
from portal.sending.signers import Signer
from portal.signoffs import jobs
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.receipts.document import DisplayedDigests
from tests.support.actors import make_actor
from tests.support.arguments import make_submitted
from tests.support.client import read_form
from tests.support.factories import configure
from tests.support.members.invitations import accept_as_invitee
from tests.support.queued_mail import read_secret
from tests.support.scenario import CONSENTS
from tests.support.scenarios.office import ACME, restore_office
from tests.support.sessions import (
    client_with,
    ensure_authenticator,
    next_code,
    restore_step_up,
    start_test_session,
)

KANA = CompanyPerson("legal@acme.example", "Kana Mori")
RIN = CompanyPerson("rin@acme.example", "Rin Oda")


def run_replacement_jobs(at, after=""):
    """Run the jobs whose ids follow *after*, then the periodic one, and return the last id."""
    query = sa.select(Job).where(Job.kind == SIGNER_REPLACED_JOB, Job.id > after).order_by(Job.id)
    for job in db.fetch(lambda session: session.scalars(query).all()):
        jobs._handle_signer_replaced(system_actor(at), job.payload)
        after = job.id
    jobs._hand_over_requests(system_actor(at))
    return after


class Replacement:
    """Each ``open_`` method leads to a form in which Rin has been entered as the signer of future letters."""

    def __init__(self, app):
        self.office = restore_office()
        self.staff, self.member_id = self.office.staff, self.office.members[ACME]
        configure(assurance="strict")
        db.run(people.correct_person, self.staff, member_id=self.member_id, email=KANA.email, person=KANA)
        db.run(invite_contacts, self.staff, member_ids=[self.member_id])
        self.invitation = read_secret("invitation")["path"].rpartition("/")[2]
        ensure_authenticator(self.staff.person_id)
        restore_step_up(app)
        # A more recent sign-in would count as a step-up.
        session = start_test_session(self.staff.person_id, at=datetime.now(UTC) - timedelta(minutes=16))
        self.client = client_with(app, session)

    def join(self, *other_roles, token=None):
        self.user = accept_as_invitee(token or self.invitation, KANA.email, datetime.now(UTC))
        roles = [Role.signatory, *other_roles]
        db.run(grant_roles, self.staff, seat_id=self.user.seat_id, roles=roles)

    def get_roles(self):
        """Return Kana's roles, or None if the account was removed."""
        seats = db.fetch(list_person_seats, self.user.person_id)
        return seats[0].granted if seats else None

    def send(self, person=KANA, company=ACME):
        signer = Signer(company, person.name, person.email, member_id=self.office.members[company])
        return replace(self.office).start_letter().send([signer], appoint=())

    def sign(self, view):
        identity = {"member_id": self.member_id, "person_id": self.user.person_id, "person_name": KANA.name}
        kana = make_actor(Role.signatory, at=datetime.now(UTC) + timedelta(seconds=1), **identity)
        shown = DisplayedDigests(view.revision_digest, None, view.consent_digest, view.frame_digest)
        answer = {"decision": "approve", "consents": CONSENTS, "displayed_digests": shown, "key": new_id()}
        return db.run(submit_signoff, kana, submitted=make_submitted(round_id=view.id, **answer))

    def fill(self, response, field="email", **entries):
        self.page, self.entries = response, entries
        self.form = next(one for one in lxml.html.fromstring(response.text).forms if field in one.inputs)

    def post(self, **entries):
        data = read_form(self.form) | self.entries | entries
        return self.client.post(self.form.action or self.page.request.path, data=data)

    def submit(self, **entries):
        assert "code" in self.form.inputs or "remove_seats" not in self.form.inputs
        response = self.post(code=next_code("sam@ha.example"), **entries)
        assert response.status_code == 303, response.text
        if "table" in self.form.inputs:  # Only the import leaves anything to the worker.
            run_replacement_jobs(datetime.now(UTC))

    def _open(self, path, field="email", **entries):
        self.fill(self.client.get(path), field, name=RIN.name, email=RIN.email, **entries)

    def _open_person(self, page, **entries):
        entry_id = get_person_entry_id(self.member_id, KANA.email)
        self._open(f"/members/{self.member_id}/people/{page}?person={entry_id}", **entries)

    def open_change_signer(self):
        self._open(f"/rounds/{self.send().id}/signers/{self.member_id}", checked=RIN.email)

    def open_make_signer(self):
        self._open(f"/members/{self.member_id}/people/signer")

    def open_correct(self):
        self._open_person("correct")

    def open_remove(self):
        self._open_person("remove", successor="typed")

    def open_add_company(self):
        view = self.send(CompanyPerson("recht@delta.example", "Uta Roth"), "Delta GmbH")
        self._open(f"/rounds/{view.id}", "future_letters", company=ACME, future_letters="y")
        self.fill(self.post())

    def open_review(self):
        letter_id, signer = self.office.letter.id, Signer(ACME, RIN.name, RIN.email, member_id=self.member_id)
        db.run(save_signers, self.staff, letter_id=letter_id, signers=[signer])
        self.fill(self.client.get(f"/drafts/{letter_id}/review"), "seen", appoint=self.member_id, send="1")

    def open_import(self):
        self.fill(self.client.get("/members/import"), "lines")
        self.fill(self.post(lines=f"Company\tContact\tEmail\n{ACME}\t{RIN.name}\t{RIN.email}"), "table")
        self.form.fields["change-people"] = "yes"

    def open_import_keeping_access(self):
        self.open_import()
        self.form.action = "/members/import"
        self.fill(self.post(**{"person-2-1": "copied"}), "table")
