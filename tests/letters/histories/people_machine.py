"""A state machine in which companies' people change while their letters are sent, signed and issued.

Every operation must be accepted. The companies share a few addresses, so that people come back and act for
several. The worker may lag behind by any number of steps.
"""

from __future__ import annotations

import sys
from dataclasses import replace
from datetime import timedelta
from itertools import permutations
from random import Random
from unittest.mock import patch

import sqlalchemy as sa
from hypothesis import assume
from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from portal import db
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.dashboard import member_merge
from portal.dashboard.people import changes
from portal.dashboard.people.listing import list_people
from portal.drafting.imports.reader import import_text
from portal.jobs.models import Job
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.members import service as members
from portal.members.invitations.contacts import invite_contacts
from portal.members.people import service as people
from portal.members.people.access import ACCESS_ENDED_JOB
from portal.members.people.colleagues import CompanyPerson
from portal.members.registry import importer
from portal.sending import service as sending
from portal.sending.signers import Signer
from portal.signoffs import service as signoffs
from portal.signoffs.receipts.document import DisplayedDigests
from portal.signoffs.requests import endings
from portal.signoffs.requests import service as requests
from tests.letters.histories.machine import RULE
from tests.letters.histories.people_base import CheckedPeople
from tests.letters.histories.people_model import SIGNER, Place
from tests.support.scenarios.office import LETTER

ADDRESSES = [f"{name}@group.example" for name in ("ana", "ben", "cho", "dev", "eva", "fay")]
MAX_CASES = 3
CONSENTS = {"text": True, "mandate": True, "naming": "public", "listing": "public", "corrections": True}


def to_person(address: str) -> CompanyPerson:
    return CompanyPerson(address, f"{address.partition('@')[0].title()} Mori")


STEPS = []


def step(action):
    """Declare one of the things that can happen in a history."""
    STEPS.append(action)
    return action


class PeopleMachine(CheckedPeople):
    """Three companies, six addresses and up to three cases."""

    @initialize(seed=st.integers(0, 2**32))
    def start(self, seed: int) -> None:
        """Give each company a contact and a colleague, invite the contacts and send a letter."""
        assume(seed)  # Skip the simplest example, with which every run would start.
        self.counts["histories"] += 1
        print("A new history")
        self.random, self.last_job_id, self.operations = Random(seed), "", 0
        self.plan = self.random.sample(STEPS * 2, 2 * len(STEPS))
        self.rolls: list[list[str]] = []
        self.signed: set[tuple[str, int]] = set()
        self.issued: set[int] = set()
        for name in self.ids:
            self.edit_contact(name, self.pick(ADDRESSES))
            self.add_colleague(name)
        self.require(invite_contacts, self.staff)
        self.read_mail()
        self.send_letter()
        self.check()

    @rule()
    def take_step(self) -> None:
        """Follow the plan, because Hypothesis would leave most kinds of step out of a history."""
        before = self.operations
        self.plan.pop()(self)
        if self.operations > before:
            self.check()
        if self.model.queue and self.toss():
            self.run_worker()

    def teardown(self) -> None:
        try:
            if not isinstance(sys.exception(), Exception) and hasattr(self, "random"):
                self.run_worker()
                self.counts["histories with a letter"] += bool(self.rounds)
        finally:
            super().teardown()

    def pick(self, choices):
        return self.random.choice(sorted(choices))

    def toss(self) -> bool:
        return self.random.random() < 0.5

    def pick_other(self, taken) -> str:
        return self.pick(
            set(ADDRESSES) - set(taken) or {f"{len(self.credentials)}x{len(taken)}@group.example"}
        )

    def require(self, use_case, actor, **kw):
        """Also print the operation, so that a failure shows its history."""
        readable = {key: value for key, value in kw.items() if key not in {"shown", "imported", "house"}}
        print(use_case.__name__, *(f"{key}={self.names.get(str(v), v)}" for key, v in readable.items()))
        self.operations += 1
        return super().require(use_case, actor, **kw)

    def run_worker(self) -> None:
        query = sa.select(Job).where(Job.kind == ACCESS_ENDED_JOB, Job.id > self.last_job_id).order_by(Job.id)
        for job in db.fetch(lambda session: session.scalars(query).all()):
            db.run(endings.settle_queued_ending, system_actor(self.now), job.payload)
            self.last_job_id = job.id
        print("the worker runs")
        self.model.run_worker()
        self.check()

    # --- People ---

    def add_colleague(self, name: str) -> None:
        company = self.model.companies[name]
        person = to_person(self.pick_other(company.listed))
        self.require(people.add_colleague, self.staff, member_id=self.ids[name], person=person)
        company.colleagues.add(person.email)

    def edit_contact(self, name: str, address: str) -> None:
        member = db.fetch(members.load_member, self.ids[name])
        row = members.MemberRow.from_view(member)
        row = replace(row, contact_email=address, contact_name=address and to_person(address).name)
        print("new contact:", address)
        self.require(members.edit_member, self.staff, member_id=member.id, row=row, shown=member.digest)
        self.model.set_contact(name, address)

    def change_on_page(self, use_case, name: str, address: str, passes: bool, **kw) -> None:
        """Correct or remove a person on the company's page, which does not wait for the worker."""
        entries = db.read(list_people, self.staff, member_id=self.ids[name])
        assert sorted(entry.person.email for entry in entries) == self.model.list_people(name)
        (entry,) = (entry for entry in entries if entry.person.email == address)
        passing = changes.Passing([view.campaign_id for view in self.rounds if passes], about="")
        print("on the page:", address, "passing the letters on" if passes else "")
        self.require(use_case, self.staff, member_id=self.ids[name], entry_id=entry.id, passing=passing, **kw)

    @step
    def add_person(self) -> None:
        self.add_colleague(self.pick(self.model.companies))

    @step
    def choose_signer(self) -> None:
        name, address = self.pick(self.model.companies), self.pick(ADDRESSES)
        self.require(people.choose_signer, self.staff, member_id=self.ids[name], person=to_person(address))
        self.model.choose_signer(name, address)

    @step
    def correct_person(self) -> None:
        name = self.pick(self.model.companies)
        if known := self.model.list_people(name):
            old, passes = self.pick(known), self.toss()
            new = self.pick_other({old, *self.model.companies[name].listed})
            self.change_on_page(changes.correct_person, name, old, passes, person=to_person(new))
            self.model.correct(name, old, new)
            self.model.pass_on(name, old, new if passes else "")

    @step
    def remove_person(self) -> None:
        name = self.pick(self.model.companies)
        if known := self.model.list_people(name):
            address, on_page = self.pick(known), self.toss()
            if on_page:
                self.change_on_page(changes.remove_person, name, address, passes=False)
            else:
                self.require(people.remove_person, self.staff, member_id=self.ids[name], email=address)
            self.model.remove(name, address)
            if on_page:
                self.model.pass_on(name, address, "")

    @step
    def replace_people(self) -> None:
        """Set a company's colleagues and its contact, who may be blank, as the API does."""
        name, contact = self.pick(self.model.companies), self.pick([*ADDRESSES, ""])
        company, wanted = self.model.companies[name], set(self.random.sample(ADDRESSES, 2))
        listed = {"people": [to_person(address) for address in sorted(wanted)], "contact_email": contact}
        self.require(people.replace_colleagues, self.staff, member_id=self.ids[name], **listed)
        for address in sorted(company.colleagues - wanted - {contact}):
            self.model.remove(name, address)
        company.colleagues = wanted - {contact}
        self.edit_contact(name, contact)

    @step
    def import_contacts(self) -> None:
        contacts = {name: self.pick(ADDRESSES) for name in self.model.companies if self.toss()}
        lines = [f'"{name}",{to_person(address).name},{address}' for name, address in contacts.items()]
        if lines:
            data = "\n".join(["name_en,contact_name,contact_email", *lines])
            plan = db.read(importer.plan_import, self.staff, data=data)
            self.require(importer.import_members, self.staff, data=data, shown=plan.digest)
            for name, address in contacts.items():
                self.model.set_contact(name, address)

    @step
    def merge(self) -> None:
        """Merge two entries, after issuing the letters that would prevent it.

        They share no case, because the model gives a company only one signer in each.
        """
        pairs = permutations(self.model.companies, 2)
        pairs = [pair for pair in pairs if not any(set(pair) == set(roll) for roll in self.rolls)]
        if self.model.merged or not pairs:
            return
        twin, kept = self.pick(pairs)
        if all(self.issue(case) for case, roll in enumerate(self.rolls) if twin in roll):
            ids = {"twin_id": self.ids[twin], "kept_id": self.ids[kept]}
            preview = db.read(member_merge.preview_member_merge, self.staff, **ids)
            self.require(member_merge.merge_members, self.staff, shown=preview.digest, **ids)
            self.model.merge(twin, kept)

    # --- Letters ---

    def send_letter(self) -> None:
        """Start a case with two companies. Each is asked through its contact, or someone for this letter."""
        chosen = {
            name: (self.random.random() < 0.8 and self.model.companies[name].contact) or self.pick(ADDRESSES)
            for name in self.random.sample(sorted(self.model.companies), 2)
        }
        imported, copies = import_text(LETTER, markdown=True), self.random.random() < 0.8
        addressee = {"names": {"en": "Ministry"}}
        letter = self.require(sending.create_letter, self.staff, addressee=addressee, imported=imported)
        view = self.require(
            sending.send_for_signature,
            self.staff,
            letter_id=letter.id,
            signers=[Signer(name, to_person(to).name, to, self.ids[name]) for name, to in chosen.items()],
            rule=RULE,
            deadline=self.now + timedelta(days=7),
            copy_colleagues=copies,
        )
        for name, address in chosen.items():
            self.model.send(name, len(self.rounds), address, copies)
        self.rounds.append(view)
        self.rolls.append(list(chosen))

    def pick_entry(self) -> tuple[str, int, dict[str, str]]:
        """Return a company, one of its cases, and the arguments that name both."""
        case = self.random.randrange(len(self.rounds))
        entry = self.pick(self.rolls[case])
        name = self.model.get_survivor(entry)
        member_id = self.ids[entry]
        return name, case, {"round_id": self.rounds[case].id, "member_id": member_id}

    def list_active_signers(self, **wanted) -> list[Place]:
        return [place for place in self.model.find(role=SIGNER, **wanted) if self.is_open(place.case)]

    def get_actor(self, place: Place):
        (actor,) = self.find_actors(self.list_held("session", place)[-1].token)
        return actor

    def approve(self, place: Place) -> None:
        actor, view = self.get_actor(place), self.rounds[place.case]
        shown = DisplayedDigests(view.revision_digest, None, view.consent_digest, view.frame_digest)
        self.require(requests.declare_authority, actor, round_id=view.id, title="Director")
        answer = {"decision": "approve", "consents": CONSENTS, "shown": shown, "key": new_id()}
        self.require(signoffs.submit_signoff, actor, round_id=view.id, **answer)
        self.signed.add((place.company, place.case))

    def issue(self, case: int) -> bool:
        """Have the case's letter signed and issued. Return False if nobody has signed it or can."""
        if case in self.issued:
            return True
        for place in self.list_active_signers(case=case):
            if (place.company, case) not in self.signed:
                self.approve(place)
        if not any(signed == case for _, signed in self.signed):
            return False
        view, house = self.rounds[case], self.installation
        if self.is_open(case):
            self.require(signoffs.close_round, self.staff, round_id=view.id)
        digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
        self.require(signoffs.countersign_letter, self.staff, round_id=view.id, **digests)
        self.require(issuance.reserve_issue, self.staff, letter_id=view.letter_id, house=house)
        with patch.object(issuance, "seal_pdf", lambda pdf, *_, **__: pdf):
            issue_id = db.fetch(letters.find_letter_issue, view.letter_id).id
            issuance.seal_issue(self.staff, issue_id=issue_id, house=house)
        self.issued.add(case)
        self.read_mail()
        for place in self.model.find(case=case):
            assert bool(self.list_held("download", place)) == ((place.company, case) in self.signed), place
        return True

    @step
    def start_case(self) -> None:
        if len(self.rounds) < MAX_CASES:
            self.send_letter()

    @step
    def sign(self) -> None:
        if places := [
            one for one in self.list_active_signers() if (one.company, one.case) not in self.signed
        ]:
            self.approve(self.random.choice(places))

    @step
    def issue_letter(self) -> None:
        self.issue(self.random.randrange(len(self.rounds)))

    @step
    def hand_over(self) -> None:
        if not (places := self.list_active_signers()):
            return
        place, stays = self.random.choice(places), self.toss()
        person = to_person(self.pick_other([place.address]))
        target = {"round_id": self.rounds[place.case].id, "member_id": self.ids[place.company]}
        successor = {"name": person.name, "email": person.email, "keep_copied": stays}
        self.require(requests.request_signature, self.get_actor(place), **target, **successor)
        after = self.model.hand_over(place, person.email, stays)
        for link in self.list_held("link", place):
            link.place = after

    @step
    def change_signer(self) -> None:
        (name, case, target), keep = self.pick_entry(), self.toss()
        signers = self.model.find(company=name, case=case, role=SIGNER)
        person = to_person(self.pick_other([place.address for place in signers]))
        successor = {"name": person.name, "email": person.email, "keep_copied": keep}
        self.require(requests.request_signature, self.staff, **target, **successor)
        self.model.change_signer(name, case, person.email, keep)

    @step
    def replace_links(self) -> None:
        name, case, target = self.pick_entry()
        if self.model.find(company=name, case=case, role=SIGNER):
            self.require(requests.resend_request, self.staff, **target)
            self.model.replace_links(name, case)
