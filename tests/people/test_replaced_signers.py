"""Replacing a company's signer, on any page, reaches their account and invitations."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.errors import Conflict, Forbidden
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.identity.models import Person
from portal.members.invitations.contacts import invite_contacts
from portal.members.people import service as people
from portal.members.people.signers import is_company_signer
from portal.signoffs.answers.participation import take_part
from portal.signoffs.requests.holders import list_held_cases
from portal.signoffs.rounds.closing import cancel_round, close_round
from portal.signoffs.signed_works.earlier_lists import _may_read
from tests.support.actors import make_actor
from tests.support.factories import configure
from tests.support.scenarios.replacement import KANA, RIN, Replacement, run_replacement_jobs
from tests.support.signoffs.requests import dismiss_requests, latest_token

PAGES = [
    "make_signer",
    "change_signer",
    "review",
    "add_company",
    "import_keeping_access",
    "import",
    "remove",
    "correct",
]
KEEP = {"remove_seats": [], "remove_account": []}
every_page = pytest.mark.parametrize(
    "page", [PAGES[0], *(pytest.param(page, marks=pytest.mark.variation) for page in PAGES[1:])]
)


@pytest.fixture
def acme(app):
    return Replacement(app)


def open_page(acme, page):
    getattr(acme, f"open_{page}")()


def revoke_request(acme, view):
    db.run(dismiss_requests, acme.staff, round_id=view.id, member_id=acme.member_id)
    run_replacement_jobs(datetime.now(UTC))


def move_account(session, _actor, person_id):
    person = session.get_one(Person, person_id)
    person.email = person.email_key = "moved@acme.example"


@every_page
@pytest.mark.parametrize("level", ["strict", pytest.param("standard", marks=pytest.mark.variation)])
def test_account_is_removed_by_default_after_a_step_up(acme, page, level):
    acme.join()
    configure(assurance=level)
    open_page(acme, page)
    assert acme.post().status_code >= 400
    assert db.fetch(is_company_signer, acme.member_id, KANA.email)
    acme.submit()
    assert acme.get_roles() is None


def end_letter(acme, view):
    db.run(cancel_round, acme.staff, round_id=view.id, reason="No longer needed.")


def list_holders(acme, view):
    held = db.fetch(list_held_cases, acme.member_id, datetime.now(UTC))
    return [one.person.email for one in held if one.signs and one.stage.campaign_id == view.campaign_id]


@pytest.mark.parametrize(
    "page",
    [pytest.param(page, marks=() if page == "review" else pytest.mark.variation) for page in PAGES[:5]],
)
def test_ended_letter_passes_to_the_successor_of_a_removed_account(acme, page):
    acme.join()
    end_letter(acme, view := acme.send())
    open_page(acme, page)
    acme.submit(cases=[])
    assert (acme.get_roles(), list_holders(acme, view)) == (None, [RIN.email])


@pytest.mark.both_databases
def test_account_that_awaits_removal_reads_no_other_list_and_ends_with_its_letter(acme):
    acme.join()
    held, other = acme.send(), acme.send(RIN)
    acme.open_make_signer()
    acme.submit(cases=[])
    kana = make_actor(Role.signatory, member_id=acme.member_id, person_id=acme.user.person_id)
    assert [db.read(_may_read, kana, view) for view in (held, other)] == [True, False]
    end_letter(acme, held)
    run_replacement_jobs(datetime.now(UTC), after=new_id())
    assert (acme.get_roles(), list_holders(acme, held)) == (None, [RIN.email])


@every_page
def test_kept_account_becomes_a_viewer(acme, page):
    acme.join()
    open_page(acme, page)
    assert "can still read the company’s" in acme.page.text
    acme.submit(**KEEP)
    assert acme.get_roles() == {Role.viewer}


@pytest.mark.variation
@pytest.mark.parametrize("page", [page for page in PAGES if page != "correct"])
def test_company_admin_loses_only_the_signer_role_by_default(acme, page):
    acme.join(Role.manager)
    open_page(acme, page)
    acme.submit()
    assert acme.get_roles() == {Role.manager}


@every_page
def test_invitation_ends_and_invite_all_does_not_renew_it(acme, page):
    open_page(acme, page)
    acme.submit()
    with pytest.raises(Conflict, match="revoked"):
        acme.join()
    assert KANA.email not in {one.email for one in db.run(invite_contacts, acme.staff)}


@pytest.mark.both_databases
@pytest.mark.parametrize("joins", ["before", "after"])
def test_holder_of_another_case_signs_only_there_until_that_request_ends(acme, joins):
    held, token = acme.send(), latest_token()
    if joins == "before":
        acme.join()
    acme.open_make_signer()
    acme.submit(cases=[])
    if joins == "after":
        acme.join(token=token)
    with pytest.raises(Forbidden, match="no longer your company’s signer"):
        acme.sign(acme.send(RIN))
    acme.sign(held)
    revoke_request(acme, held)
    assert acme.get_roles() is None


@pytest.mark.variation
def test_replaced_signer_who_is_asked_for_one_letter_signs_only_that(acme):
    acme.open_make_signer()
    acme.submit()
    held = acme.send()
    acme.join(token=latest_token())
    with pytest.raises(Forbidden):
        acme.sign(acme.send(RIN))
    acme.sign(held)


@pytest.mark.variation
def test_company_admin_who_holds_another_case_still_takes_part_in_new_letters(acme):
    acme.join(Role.manager)
    acme.send()
    acme.open_make_signer()
    acme.submit(cases=[])
    user = {"member_id": acme.member_id, "person_id": acme.user.person_id, "at": datetime.now(UTC)}
    db.run(take_part, make_actor(Role.signatory, Role.manager, **user), round_id=acme.send(RIN).id)


@pytest.mark.variation
def test_signer_who_is_chosen_again_keeps_the_account(acme):
    acme.join()
    held = acme.send()
    acme.open_make_signer()
    acme.submit(cases=[])
    db.run(people.choose_signer, acme.staff, member_id=acme.member_id, person=KANA, keep_copied=False)
    revoke_request(acme, held)
    assert acme.get_roles() == {Role.signatory}


@pytest.mark.variation
def test_make_signer_passes_on_closed_letters_so_that_the_account_can_end(acme):
    acme.join()
    view = acme.send()
    acme.sign(view)
    db.run(close_round, acme.staff, round_id=view.id)
    acme.open_make_signer()
    acme.submit()
    assert acme.get_roles() is None


@pytest.mark.variation
def test_account_that_was_invited_only_to_sign_can_be_kept(acme):
    acme.send()
    acme.join(token=latest_token())
    acme.open_change_signer()
    assert "invited only to sign" in acme.page.text
    acme.submit(**KEEP)
    assert acme.get_roles() == {Role.viewer}


@pytest.mark.variation
def test_account_that_was_created_after_the_form_opened_loses_the_role(acme):
    acme.open_change_signer()
    acme.join()
    acme.submit()
    assert acme.get_roles() == {Role.viewer}


@pytest.mark.variation
def test_account_with_a_changed_address_is_found(acme):
    acme.join()
    db.run(move_account, acme.staff, acme.user.person_id)
    acme.open_make_signer()
    acme.submit()
    assert acme.get_roles() is None


@pytest.mark.variation
def test_request_to_a_successor_of_the_same_name_does_not_keep_the_account(acme):
    acme.join()
    acme.send(replace(RIN, name=KANA.name))
    acme.open_make_signer()
    acme.submit(name=KANA.name)
    assert acme.get_roles() is None


@pytest.mark.variation
def test_import_names_the_open_letter_in_its_question(acme):
    view = acme.send()
    acme.open_import()
    assert f"Letter in progress: {view.subject['en']}" in acme.form.text_content()


@pytest.mark.variation
def test_import_shows_the_box_before_it_changes_an_account(acme):
    acme.join()
    acme.open_import()
    assert "Remove account" in acme.post(**{"person-2-1": "copied"}).text
    assert db.fetch(is_company_signer, acme.member_id, KANA.email)


@pytest.mark.variation
@pytest.mark.parametrize(
    ("page", "entries", "notice"),
    [
        ("change_signer", {"future_letters": []}, "can still sign the company’s other letters"),
        ("review", {"appoint": []}, "can still sign for the company"),
        ("correct", {"name": KANA.name, **KEEP}, "can still act for the company"),
    ],
    ids=["one letter", "one letter on Review", "correction"],
)
def test_other_changes_take_no_role(acme, page, entries, notice):
    acme.join()
    open_page(acme, page)
    assert notice in acme.page.text
    acme.submit(**entries)
    acme.sign(acme.send(RIN))
