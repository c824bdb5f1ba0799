"""The histories of people at Strict assurance, where every signer needs an account.

The worker runs after each step. There are no merges, after which signing authority must be verified again,
and no hand-overs or requests for a works list, which Strict does not offer.
"""

from dataclasses import replace
from datetime import timedelta
from functools import partial

from portal import db
from portal.core.errors import Forbidden
from portal.core.permissions import Role
from portal.members.people.replacement import AccountChoice
from portal.members.seats.service import end_seat, list_active_seats
from portal.people import changes
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.requests import service as requests
from tests.letters.histories.accounts_model import AccountsModel
from tests.letters.histories.people_machine import STEPS, PeopleMachine, make_approval
from tests.letters.histories.people_model import Place
from tests.letters.histories.people_signers import to_person
from tests.support.actors import make_actor
from tests.support.factories import configure
from tests.support.members.invitations import accept_as_invitee
from tests.support.scenarios.replacement import run_replacement_jobs

_OMITTED = {"merge", "hand_over", "ask_for_works"}
_REPEATED = (PeopleMachine.choose_signer, PeopleMachine.change_signer, PeopleMachine.start_case)


class AccountsMachine(PeopleMachine):
    """People accept their invitations at random moments, and try to sign every open letter."""

    steps = (*(one for one in STEPS if one.__name__ not in _OMITTED), *_REPEATED)

    def __init__(self) -> None:
        super().__init__()
        configure(assurance="strict")
        self.model = AccountsModel(self.ids)
        self.users: dict[tuple[str, str], str] = {}
        """The person id of everyone who ever had an account, by company and address."""
        self.invitees: dict[str, str] = {}
        """The address of each contact's invitation, by token."""
        self.last_replacement_id = ""

    def list_seats(self, name: str):
        return db.fetch(list_active_seats, self.ids[name])

    # --- Operations ---

    def require(self, use_case, actor, **kw):
        """Tick or untick Remove account wherever a page has it."""
        if "passing" in kw or use_case is requests.request_signature:
            removes = self.model.removes_account = self.toss()
            seat_ids = [seat.id for seat in self.list_seats(self.names[kw["member_id"]])]
            choice = AccountChoice("", removed_ids=seat_ids if removes else ())
            if "passing" in kw:
                kw["passing"] = replace(kw["passing"], removes_account=removes, account_choice=choice)
            else:
                kw["account_choice"] = choice
        return super().require(use_case, actor, **kw)

    def change_on_page(self, use_case, name: str, address: str, *args, **kw) -> None:
        super().change_on_page(use_case, name, address, *args, **kw)
        company = self.model.companies[name]
        if address == company.signer:
            if use_case is changes.correct_person:  # They may have signed only by having an account.
                company.appoint(address)
            self.model.retire(name, address)
        if self.model.removes_account:
            company.remove_account(address)

    def join(self, name: str, address: str, token: str) -> None:
        print(address, "joins", name)
        self.users[name, address] = accept_as_invitee(token, address, self.now).person_id
        self.model.join(name, address, by_letter=token not in self.invitees)
        self.counts["accounts"] += 1

    def enrol(self, place: Place) -> None:
        if place.address not in self.model.companies[place.company].accounts:
            self.join(place.company, place.address, self.list_held("link", place)[-1].token)

    def submit(self, name: str, case: int, address: str, person_id: str):
        """Sign with the role that the user had when their session began."""
        user = {"person_id": person_id, "person_name": to_person(address).name}
        actor = make_actor(Role.signatory, member_id=self.ids[name], at=self.now, **user)
        return db.run(submit_signoff, actor, submitted=make_approval(self.rounds[case]))

    def approve(self, place: Place) -> None:
        self.enrol(place)
        self.submit(place.company, place.case, place.address, self.users[place.company, place.address])
        self.signed.add((place.company, place.case))

    def run_worker(self) -> None:
        self.check()

    def change_accounts(self) -> None:
        """Remove the viewers, who could not be asked to sign, and let some invitees join."""
        for name, company in self.model.companies.items():
            for seat in self.list_seats(name):
                if Role.viewer in seat.roles:
                    self.require(end_seat, self.staff, seat_id=seat.id)
                    company.remove_account(seat.email)
                    company.colleagues.discard(seat.email)
            for token in company.invitations:
                if self.toss() and self.can_accept(token, company.contact):
                    self.join(name, company.contact, token)
        for place in self.list_active_signers():
            if self.random.random() < 0.3:
                self.enrol(place)

    # --- Checks ---

    def keep_invitation(self, address: str, token: str) -> None:
        super().keep_invitation(address, token)
        self.invitees[token] = address

    def keep_download(self, address: str, context) -> None:
        """Downloads need an account."""

    def check_downloads(self, case: int) -> None:
        """Downloads need an account."""

    def can_accept(self, token: str, address: str) -> bool:
        return self.is_accepted(partial(accept_as_invitee, token, address, self.now))

    def can_sign(self, name: str, case: int, address: str, person_id: str) -> bool:
        try:
            with self.trial():
                return bool(self.submit(name, case, address, person_id))
        except Forbidden:
            return False

    def check_accounts(self) -> None:
        for name, company in self.model.companies.items():
            roles = {seat.email: " ".join(seat.roles) for seat in self.list_seats(name)}
            assert roles == company.accounts, f"{name} has {roles}, not {company.accounts}"
        for case in self.list_open_cases():
            for (name, address), person_id in self.users.items():
                if name in self.rolls[case]:
                    signs = self.can_sign(name, case, address, person_id)
                    assert signs == self.model.can_sign(name, case, address), (name, case, address, signs)
                    kind = "replaced holder" if address in self.model.companies[name].leaving else "account"
                    self.counts[f"checked {kind}, {'signs' if signs else 'refused'}"] += 1

    def check_invitations(self) -> None:
        """Every open letter's signer can join and sign. No invitation that should have ended works."""
        for place in self.list_active_signers():
            if place.address not in self.model.companies[place.company].accounts:
                with self.trial():
                    user = accept_as_invitee(self.list_held("link", place)[-1].token, place.address, self.now)
                    self.submit(place.company, place.case, place.address, user.person_id)
                self.counts["checked invitation, current"] += 1
        ended = {
            one.token: one.place.address for one in self.credentials if one.place not in self.model.places
        }
        for name, token in self.invitations:
            if token not in self.model.companies[name].invitations:
                ended[token] = self.invitees[token]
        for token, address in ended.items():
            assert not self.can_accept(token, address), f"{address} can still join"
            self.counts["checked invitation, ended"] += 1

    def check(self) -> None:
        self.counts["steps"] += 1
        self.checks += 1
        # Without a step-up, the worker cannot invite anyone, so it passes on only closed letters.
        self.model.vacant = [place for place in self.model.vacant if not self.is_open(place.case)]
        self.settle_endings()
        self.last_replacement_id = run_replacement_jobs(self.now, self.last_replacement_id)
        self.model.settle(self.issued)
        self.read_mail()
        self.check_accounts()
        self.change_accounts()
        if self.checks % self.check_interval == 0:
            self.check_invitations()
            self.check_credentials(self.credentials)
            self.check_signers()
        self.now += timedelta(seconds=1)
