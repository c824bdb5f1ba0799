"""A state machine in which companies' people change while their letters are drafted, sent and issued.

Every operation must be accepted. The companies share a few addresses, so that people come back and act for
several. The worker may lag behind by any number of steps.
"""

import sys
from dataclasses import replace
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
from portal.drafting.imports.reader import import_text
from portal.drafting.service import load_letter
from portal.jobs.models import Job
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.members.invitations.contacts import invite_contacts
from portal.members.people import service as people
from portal.members.people.access import ACCESS_ENDED_JOB
from portal.members.people.colleagues import CompanyPerson
from portal.members.registry import importer
from portal.members.registry.service import edit_member, load_member
from portal.members.registry.validation import MemberRow
from portal.people import changes, member_merge
from portal.people.listing import list_people
from portal.sending import service as sending
from portal.sending.copies import copy_with_settings
from portal.sending.drafts import create_letter, save_signers
from portal.sending.signers import Signer
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.dto import RoundView
from portal.signoffs.receipts.document import DisplayedDigests
from portal.signoffs.requests import endings
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.grants import declare_authority
from portal.signoffs.rounds.closing import close_round
from tests.letters.histories.people_model import SIGNER, Draft, Place
from tests.letters.histories.people_signers import CheckedSigners, to_person
from tests.support.arguments import make_submitted, sending_arguments
from tests.support.scenario import CONSENTS
from tests.support.scenarios.office import LETTER
from tests.support.table_imports import import_members

ADDRESSES = [f"{name}@group.example" for name in ("ana", "ben", "cho", "dev", "eva", "fay")]
MAX_CASES = 3
ISSUING_STEPS = {"issue_letter", "merge"}
UNPRINTED = {
    "displayed_digests",
    "expected_digest",
    "imported",
    "installation",
    "plan",
    "row",
    "signers",
    "deadline",
    "addressee",
    "submitted",
}
NEW_CASE = {"addressee": {"names": {"en": "Ministry"}}, "collects_works": True}


def build_sheet(contacts: dict[str, CompanyPerson]) -> str:
    lines = [f'"{name}",{person.name},{person.email}' for name, person in contacts.items()]
    return "\n".join(["name_en,contact_name,contact_email", *lines])


def make_approval(view: RoundView):
    shown = DisplayedDigests(view.revision_digest, None, view.consent_digest, view.frame_digest)
    answer = {"decision": "approve", "consents": CONSENTS, "displayed_digests": shown, "key": new_id()}
    return make_submitted(round_id=view.id, **answer)


STEPS = []


def step(action):
    """Declare one of the things that can happen in a history."""
    STEPS.append(action)
    return action


class PeopleMachine(CheckedSigners):
    """Three companies, six addresses and up to three cases."""

    steps = STEPS

    @initialize(seed=st.integers(0, 2**32))
    def start(self, seed: int) -> None:
        """Give each company a contact and a colleague, invite the contacts, save a draft and send one."""
        assume(seed)  # Skip the simplest example, with which every run would start.
        self.counts["histories"] += 1
        print("A new history")
        self.random, self.last_job_id, self.operations = Random(seed), "", 0
        # The plan is followed from its end. Its first pass issues last, since many steps need an open letter.
        first_pass = sorted(
            self.random.sample(self.steps, len(self.steps)), key=lambda one: one.__name__ not in ISSUING_STEPS
        )
        self.plan = self.random.sample(self.steps, len(self.steps)) + first_pass
        self.rolls: list[list[str]] = []
        self.signed: set[tuple[str, int]] = set()
        self.issued: set[int] = set()
        for name in self.ids:
            self.edit_contact(name, self.pick(ADDRESSES))
            self.add_colleague(name)
        self.require(invite_contacts, self.staff)
        self.read_mail()
        self.save_rows(self.world.letter.id, self.list_suggestions())
        self.send_draft(self.create_draft())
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
                self.check_interval = 1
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
        readable = {key: value for key, value in kw.items() if key not in UNPRINTED}
        print(use_case.__name__, *(f"{key}={self.names.get(str(v), v)}" for key, v in readable.items()))
        self.operations += 1
        return super().require(use_case, actor, **kw)

    def run_worker(self) -> None:
        self.settle_endings()
        self.check()

    def settle_endings(self) -> None:
        query = sa.select(Job).where(Job.kind == ACCESS_ENDED_JOB, Job.id > self.last_job_id).order_by(Job.id)
        for job in db.fetch(lambda session: session.scalars(query).all()):
            db.run(endings.settle_queued_ending, system_actor(self.now), job.payload)
            self.last_job_id = job.id
        print("the worker runs")
        self.model.run_worker()

    # --- People ---

    def add_colleague(self, name: str) -> None:
        company = self.model.companies[name]
        person = to_person(self.pick_other({company.signer, *company.colleagues}))
        self.require(people.add_colleague, self.staff, member_id=self.ids[name], person=person)
        company.colleagues.add(person.email)

    def edit_contact(self, name: str, address: str) -> None:
        member = db.fetch(load_member, self.ids[name])
        row = MemberRow.from_view(member)
        row = replace(row, contact_email=address, contact_name=to_person(address).name)
        print("new contact:", address)
        self.require(edit_member, self.staff, member_id=member.id, row=row, expected_digest=member.digest)
        self.model.set_contact(name, address)

    def change_on_page(self, use_case, name: str, address: str, passes: bool, successor=None, **kw) -> None:
        """Correct or remove a person on the company's page, which does not wait for the worker."""
        entries = db.read(list_people, self.staff, member_id=self.ids[name])
        (entry,) = (entry for entry in entries if entry.person.email == address)
        passing = changes.Passing([view.campaign_id for view in self.rounds if passes], "", successor)
        print("on the page:", address, "passing the letters on" if passes else "")
        self.require(use_case, self.staff, member_id=self.ids[name], entry_id=entry.id, passing=passing, **kw)

    @step
    def add_person(self) -> None:
        self.add_colleague(self.pick(self.model.companies))

    @step
    def choose_signer(self) -> None:
        name, address = self.pick(self.model.companies), self.pick(ADDRESSES)
        choices = {
            "person": to_person(address),
            "keep_copied": self.toss(),
            "passing": changes.Passing([], binding=""),
        }
        self.require(changes.choose_signer, self.staff, member_id=self.ids[name], **choices)
        self.model.choose_signer(name, address, choices["keep_copied"])

    @step
    def correct_person(self) -> None:
        name = self.pick(self.model.companies)
        if known := self.model.list_people(name):
            old, passes = self.pick(known), self.toss()
            new = self.pick_other({old, self.model.get_signer(name), *self.model.companies[name].listed})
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
    def replace_leaver(self) -> None:
        """Remove a company's signer or a colleague, and name the person who takes over."""
        name = self.pick(self.model.companies)
        company, signer = self.model.companies[name], self.model.get_signer(name)
        if leaver := self.pick(sorted(company.colleagues)) if company.colleagues and self.toss() else signer:
            successor = self.pick_other([leaver])
            self.change_on_page(changes.remove_person, name, leaver, True, to_person(successor))
            self.model.remove(name, leaver)
            if leaver == signer:
                self.model.fill_vacancy(name, successor)
            elif successor != signer:
                company.colleagues.add(successor)
            self.model.pass_on(name, leaver, successor)

    @step
    def replace_people(self) -> None:
        """Set a company's colleagues and its contact, who may be blank, as the API does."""
        name, contact = self.pick(self.model.companies), self.pick([*ADDRESSES, ""])
        company, wanted = self.model.companies[name], set(self.random.sample(ADDRESSES, 2))
        listed = {"people": [to_person(address) for address in sorted(wanted)], "contact_email": contact}
        self.require(people.replace_colleagues, self.staff, member_id=self.ids[name], **listed)
        for address in sorted(company.colleagues - wanted - {contact}):
            self.model.remove(name, address)
        company.colleagues |= wanted - {contact}
        self.edit_contact(name, contact)

    def import_sheet(self, data: str) -> None:
        plan = db.read(importer.plan_import, self.staff, data=data)
        self.require(import_members, self.staff, data=data, shown=plan.digest)

    @step
    def import_contacts(self) -> None:
        if contacts := {
            name: to_person(self.pick(ADDRESSES)) for name in self.model.companies if self.toss()
        }:
            self.import_sheet(build_sheet(contacts))
            for name, person in contacts.items():
                self.model.set_contact(name, person.email)

    @step
    def repeat_import(self) -> None:
        """Import the export, or a sheet of the present contacts. Neither changes anything."""
        contacts = {name: to_person(company.contact) for name, company in self.model.companies.items()}
        self.import_sheet(self.fetch_page("/members.csv") if self.toss() else build_sheet(contacts))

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
            self.require(member_merge.merge_members, self.staff, expected_digest=preview.digest, **ids)
            self.model.merge(twin, kept)

    # --- Drafts ---

    def type_signer(self, name: str) -> Signer:
        person = to_person(self.pick(ADDRESSES))
        return Signer(name, person.name, person.email, member_id=self.ids[name])

    def fill_rows(self, shown: dict[str, Signer], names, *, retypes: float = 0) -> dict[str, Signer]:
        """Type a person into each row that has no signer, and into the share *retypes* of the others."""
        kept = {
            name: row for name, row in sorted(shown.items()) if row.email and self.random.random() >= retypes
        }
        return {name: kept.get(name) or self.type_signer(name) for name in names}

    def save_rows(self, letter_id: str, rows: dict[str, Signer], case: int | None = None) -> None:
        addresses = {name: row.email for name, row in rows.items()}
        print("listed:", addresses)
        self.require(save_signers, self.staff, letter_id=letter_id, signers=list(rows.values()))
        self.model.save_draft(letter_id, addresses, case)

    def send_rows(self, letter_id: str, names, case: int, copies: bool, **kw) -> RoundView:
        rows = self.fill_rows(self.list_rows(letter_id), names)
        print("sent to:", {name: row.email for name, row in rows.items()})
        kw |= {"signers": list(rows.values()), "copy_colleagues": copies, **self.get_terms()}
        view = self.require(
            sending.send_for_signature, self.staff, letter_id=letter_id, **sending_arguments(**kw)
        )
        self.model.drafts.pop(letter_id, None)
        for name, row in rows.items():
            self.model.send(name, case, row.email, copies)
        return view

    def send_draft(self, letter_id: str) -> None:
        names = list(self.model.resolve(self.model.drafts[letter_id]))
        self.rounds.append(self.send_rows(letter_id, names, len(self.rounds), self.random.random() < 0.8))
        self.rolls.append(names)

    def list_open_cases(self) -> list[int]:
        return [case for case in range(len(self.rounds)) if self.is_open(case)]

    @step
    def create_draft(self) -> str:
        """List two companies on a new letter, each with its signer or with someone for this letter."""
        imported = import_text(LETTER, markdown=True)
        letter = self.require(create_letter, self.staff, imported=imported, **NEW_CASE)
        names = self.random.sample(sorted(self.model.companies), 2)
        self.save_rows(letter.id, self.fill_rows(self.list_suggestions(), names, retypes=0.35))
        return letter.id

    @step
    def copy_letter(self) -> None:
        case = self.random.randrange(len(self.rounds))
        letter = self.require(
            copy_with_settings, self.staff, letter_id=self.rounds[case].letter_id, **NEW_CASE
        )
        self.model.drafts[letter.id] = Draft(dict.fromkeys(map(self.model.get_survivor, self.rolls[case])))

    @step
    def start_case(self) -> None:
        """Send a draft, however long ago it was saved. The first is kept for `read_next_emails`."""
        if len(self.rounds) < MAX_CASES:
            _first, *waiting = (key for key, draft in self.model.drafts.items() if draft.case is None)
            self.send_draft(self.random.choice(waiting) if waiting else self.create_draft())

    @step
    def prepare_revision(self) -> None:
        """Save the Signers page of a letter that is out, without sending it again."""
        if cases := self.list_open_cases():
            case = self.pick(cases)
            letter_id = self.rounds[case].letter_id
            rows = self.fill_rows(self.list_rows(letter_id), self.rolls[case], retypes=0.25)
            self.save_rows(letter_id, rows, case)

    @step
    def revise(self) -> None:
        if cases := self.list_open_cases():
            case = self.pick(cases)
            letter = db.fetch(load_letter, self.rounds[case].letter_id)
            replace(self.world, staff=self.staff, letter=letter).edit("fees as", "fees and other fees as")
            self.rounds[case] = self.send_rows(letter.id, self.rolls[case], case, True, note="More fees.")
            self.signed -= {(name, case) for name in self.rolls[case]}

    # --- Letters ---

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
        self.require(declare_authority, actor, round_id=view.id, title="Director")
        self.require(submit_signoff, actor, submitted=make_approval(view))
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
        view = self.rounds[case]
        if self.is_open(case):
            self.require(close_round, self.staff, round_id=view.id)
        digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
        self.require(countersign_letter, self.staff, round_id=view.id, **digests)
        self.reserve_issue(self.require, view.letter_id)
        with patch.object(issuance, "seal_pdf", lambda pdf, *_, **__: pdf):
            issue_id = db.fetch(letters.find_letter_issue, view.letter_id).id
            issuance.seal_issue(self.staff, issue_id=issue_id, installation=self.installation)
        self.issued.add(case)
        self.model.drafts.pop(view.letter_id, None)
        self.read_mail()
        self.check_downloads(case)
        return True

    def check_downloads(self, case: int) -> None:
        for place in self.model.find_readers(case=case):
            assert bool(self.list_held("download", place)) == ((place.company, case) in self.signed), place

    @step
    def sign(self) -> None:
        if places := [
            one for one in self.list_active_signers() if (one.company, one.case) not in self.signed
        ]:
            self.approve(self.random.choice(places))

    @step
    def issue_letter(self) -> None:
        self.issue(self.random.randrange(len(self.rounds)))

    def request_signature(self, actor, company: str, **kw) -> None:
        """Name a case's signer, with or without Future letters too."""
        future_letters = self.toss()
        self.require(requests.request_signature, actor, future_letters=future_letters, **kw)
        if future_letters and actor.is_staff:
            self.model.replace_signer(company, kw["email"])
        elif future_letters:
            self.model.companies[company].appoint(kw["email"])

    @step
    def ask_for_works(self) -> None:
        if places := self.list_active_signers():
            place = self.random.choice(places)
            person = to_person(self.pick_other([place.address]))
            target = {"round_id": self.rounds[place.case].id, "member_id": self.ids[place.company]}
            self.require(
                requests.request_works, self.get_actor(place), name=person.name, email=person.email, **target
            )
            self.model.ask_for_works(place.company, place.case, person.email)

    @step
    def hand_over(self) -> None:
        if not (places := self.list_active_signers()):
            return
        place, stays = self.random.choice(places), self.toss()
        person = to_person(self.pick_other([place.address]))
        target = {"round_id": self.rounds[place.case].id, "member_id": self.ids[place.company]}
        successor = {"name": person.name, "email": person.email, "keep_copied": stays}
        self.request_signature(self.get_actor(place), place.company, **target, **successor)
        self.model.hand_over(place, person.email, stays)

    @step
    def change_signer(self) -> None:
        (name, case, target), keep = self.pick_entry(), self.toss()
        signers = self.model.find(company=name, case=case, role=SIGNER)
        person = to_person(self.pick_other([place.address for place in signers]))
        successor = {"name": person.name, "email": person.email, "keep_copied": keep}
        self.request_signature(self.staff, name, **target, **successor)
        self.model.change_signer(name, case, person.email, keep)

    @step
    def replace_links(self) -> None:
        name, case, target = self.pick_entry()
        if self.model.find(company=name, case=case, role=SIGNER):
            self.require(requests.resend_request, self.staff, **target)
            self.model.replace_links(name, case)
