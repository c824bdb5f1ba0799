"""Who signs a company's next letter after a merge, a removal or a replacement."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import NotFound, StepUpRequiredError
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.members.dto import SeatView
from portal.members.member_merge import merge_entry
from portal.members.people import replacement
from portal.members.people import service as people
from portal.members.people.colleagues import CompanyPerson, list_colleagues
from portal.members.people.signers import appoint_signer, find_company_signer
from portal.members.registry.service import create_member
from portal.members.registry.validation import MemberRow
from portal.members.seats.service import add_seat, end_seat, list_active_seats
from portal.signoffs.requests.former_signers import settle_replaced
from tests.support.actors import make_actor

CONTACT = CompanyPerson("legal@echo.example")
KANA = CompanyPerson("kana@echo.example", "Kana Mori")
RIN = CompanyPerson("rin@echo.example", "Rin Oda")


class _Company:
    """A new member, on which staff act."""

    def __init__(self, office, name: str, contact_email: str = CONTACT.email) -> None:
        self.staff = office.staff
        row = MemberRow({"en": name}, contact_email=contact_email)
        self.id = db.run(create_member, self.staff, row=row).id

    def run(self, use_case, **arguments):
        return db.run(use_case, self.staff, member_id=self.id, **arguments)

    def appoint(self, person: CompanyPerson, *, dismiss: bool = False) -> None:
        self.run(appoint_signer, person=person, dismiss=dismiss)

    def absorb(self, duplicate: _Company) -> None:
        db.run(merge_entry, self.staff, twin_id=duplicate.id, kept_id=self.id)

    def add_user(self, person: CompanyPerson) -> SeatView:
        system = system_actor(self.staff.at)
        user = db.run(create_person, system, email=person.email, name=person.name, language="en")
        seat = {"person_id": user.id, "member_id": self.id, "roles": [Role.signatory]}
        return db.run(add_seat, system, **seat, authority="Director")

    def find_signer(self) -> str | None:
        signer = db.fetch(find_company_signer, self.id)
        return signer.email if signer else None


@pytest.fixture
def company(office):
    return _Company(office, "Echo")


@pytest.fixture
def duplicate(office):
    """Return an entry that has the same contact as `company`, and has appointed Rin."""
    entry = _Company(office, "Echo Holdings")
    entry.appoint(RIN)
    return entry


def test_merge_moves_the_only_appointee(company, duplicate):
    company.absorb(duplicate)
    assert company.find_signer() == RIN.email


def test_merge_keeps_the_survivors_appointee(company, duplicate):
    company.appoint(KANA)
    company.absorb(duplicate)
    assert company.find_signer() == KANA.email


def test_merge_keeps_the_survivors_different_contact_as_signer(office, duplicate):
    company = _Company(office, "Echo", KANA.email)
    company.absorb(duplicate)
    assert company.find_signer() == KANA.email


def test_merge_does_not_reappoint_the_survivors_former_signer(company, duplicate):
    company.appoint(RIN)
    company.appoint(CONTACT, dismiss=True)
    company.absorb(duplicate)
    assert company.find_signer() == CONTACT.email


def test_contact_replaced_at_the_duplicate_stays_replaced(office, company):
    duplicate = _Company(office, "Echo Holdings")
    duplicate.appoint(RIN, dismiss=True)
    duplicate.run(people.remove_person, email=RIN.email)
    company.absorb(duplicate)
    assert company.find_signer() is None


def test_merge_leaves_out_the_account_and_copies_of_a_removed_address(company, duplicate):
    company.run(people.remove_person, email=KANA.email)
    duplicate.run(people.add_colleague, person=KANA)
    duplicate.add_user(KANA)
    company.absorb(duplicate)
    assert not db.fetch(list_active_seats, company.id)
    assert not db.fetch(list_colleagues).get(company.id)


def test_removing_a_user_ends_only_their_own_appointment(company):
    signer, other = company.add_user(KANA), company.add_user(RIN)
    company.appoint(KANA)
    db.run(end_seat, company.staff, seat_id=other.id)
    assert company.find_signer() == KANA.email
    db.run(end_seat, company.staff, seat_id=signer.id)
    assert company.find_signer() == CONTACT.email


def test_replaced_contact_signs_again_only_if_chosen(company):
    company.appoint(KANA, dismiss=True)
    company.run(people.remove_person, email=KANA.email)
    assert company.find_signer() is None
    company.appoint(CONTACT)
    assert company.find_signer() == CONTACT.email


def test_correcting_a_replaced_contacts_address_does_not_make_them_the_signer(company):
    company.appoint(KANA, dismiss=True)
    company.run(people.correct_person, email=CONTACT.email, person=CompanyPerson("law@echo.example"))
    company.run(people.remove_person, email=KANA.email)
    assert company.find_signer() is None


def test_correcting_someone_who_is_not_the_signer_appoints_nobody(company):
    company.run(people.add_colleague, person=KANA)
    company.run(people.correct_person, email=KANA.email, person=RIN)
    assert company.find_signer() == CONTACT.email


@pytest.mark.parametrize("is_chosen_again", [False, True])
def test_replaced_signers_account_ends_unless_they_are_chosen_again(company, is_chosen_again):
    seat = company.add_user(KANA)
    company.appoint(KANA)
    company.appoint(RIN, dismiss=True)
    choice = replacement.AccountChoice("", offered_ids=[seat.id], removed_ids=[seat.id])
    company.run(replacement.retire_signer, former=KANA, choice=choice)
    if is_chosen_again:
        company.appoint(KANA)
    company.run(settle_replaced)
    assert bool(db.fetch(list_active_seats, company.id)) == is_chosen_again


def test_retiring_a_signers_account_needs_step_up_and_a_role_at_that_company(company, duplicate):
    seat = company.add_user(KANA)
    company.appoint(RIN)
    choice = replacement.AccountChoice("", offered_ids=[seat.id], removed_ids=[seat.id])
    outsider = make_actor(Role.manager, member_id=duplicate.id, at=company.staff.at)
    for actor, error in ((replace(company.staff, proof=None), StepUpRequiredError), (outsider, NotFound)):
        with pytest.raises(error):
            db.run(replacement.retire_signer, actor, company.id, KANA, choice)
