"""The first letter's shortcuts: no parts page without a question, the address, and all members as signers."""

import re

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.drafting.imports.letterhead import Letterhead, guess_postal_address
from portal.identity.people.service import create_person
from portal.members.registry.service import create_member, get_association
from portal.members.registry.validation import MemberRow
from portal.members.seats.service import add_seat
from portal.rehearsal.scenario import actor_for_seat
from tests.support.drafting.letters import WITH_ONE_DOUBT
from tests.support.scenarios.office import LINES
from tests.support.sending.staff_pages import LetterAuthor, enter_signers

TEXT = "Harbour Association\n12 Water Street\n\n4 May 2026\n\nRe: Fees\n\nDear Minister,\n\nPlease wait."
COMPLETE = "4 May 2026\n\nCanal Authority\n7 Lock Street\n\nRe: Fees\n\nDear Sir,\n\nPlease wait.\n\nYours faithfully,\n\nTom Weir\nChair\n\ncc: Waterways Board"


@pytest.fixture
def user(office_site):
    return LetterAuthor(office_site).start(text=TEXT, addressee="Ministry")


@pytest.mark.parametrize(
    ("text", "lines"),
    [
        ("The Guild\n1 Quay Road\nLeeds\nJo Ash, President\nTel: 555 0100", ["1 Quay Road", "Leeds"]),
        ("Guild, 1 Quay Road, Leeds | (902) 555-0100 | Email: jo@guild.example", ["1 Quay Road, Leeds"]),
        ("〒100-0001 東京都千代田区1-2-3 電話：03-0000-0000", ["〒100-0001 東京都千代田区1-2-3"]),
        ("Guild · www.guild.example · Printing together", []),
        ("Registered charity 1234567 | www.guild.example", []),
        ("25 Years Of Service | Charity 12345 | jo@guild.example", []),
        ("法人番号 1234567 | www.guild.example", []),
        (
            "Small ports\nDock House\n4 Dock Road\nLeith EH6 7AA\nOur Voice",
            ["Dock House", "4 Dock Road", "Leith EH6 7AA"],
        ),
        ("Registered office: 4 Dock Road, Leith EH6 7AA, VAT 123456", ["4 Dock Road, Leith EH6 7AA"]),
        (
            "Tel 555 0100 | 12 Pier Plaza, Suite 4 | Salem, MA 01970 | 2",
            ["12 Pier Plaza, Suite 4", "Salem, MA 01970"],
        ),
        ("Small ports – Kaistraße 4, 20457 Hamburg\nSeit 1921", ["Kaistraße 4, 20457 Hamburg"]),
        ("1 Quay Road\nThe voice of small ports", ["1 Quay Road"]),
        (
            "港の未来へ\n〒100-0001\n東京都港区1-2-3 港ビル5階\n港をつなぐ\n1",
            ["〒100-0001", "東京都港区1-2-3 港ビル5階"],
        ),
    ],
)
def test_guessed_address_has_no_other_details(text, lines):
    assert guess_postal_address([text], Letterhead(["Guild"])) == lines


@pytest.mark.variation
@pytest.mark.parametrize(("typed", "saved"), [("14 Water Street", {"en": ["14 Water Street"]}), ("", {})])
def test_address_is_saved_as_corrected_and_then_not_offered(user, typed, saved):
    assert user.fields["own_address"].strip() == "12 Water Street"
    assert "no more than 30 lines" in user.submit(422, own_address="x\n" * 31).page
    assert user.submit(own_address=typed).response.location.endswith("/signers")
    assert db.fetch(get_association).address == saved
    assert ("own_address" in user.start(text=TEXT).fields) == (not saved)


def test_letter_without_a_question_skips_the_parts_page_and_review_shows_the_guesses(office_site):
    user = LetterAuthor(office_site).start(303, text=COMPLETE)
    page = user.client.get(enter_signers(user.client, user.response.location.split("/")[2], lines=LINES)).text
    assert re.findall(r'<s dir="auto">(.*)</s>', page) == ["4 May 2026", "Tom Weir", "Chair"]
    assert "7 Lock Street" in page
    assert "Waterways Board" in page
    assert "Some content was changed or removed" not in page


@pytest.mark.parametrize(
    "fields",
    [
        {"text": WITH_ONE_DOUBT},
        {"text": TEXT, "addressee": "Ministry"},
        {"text": COMPLETE, "addressee": "Ministry"},
        {"text": COMPLETE, "cc": "Treasury"},
        {"text": COMPLETE, "check_parts": "y"},
    ],
    ids=["doubt", "own address", "other recipient", "other copies", "requested"],
)
def test_parts_page_is_shown_for_a_question(office_site, fields):
    assert "Change the parts" in LetterAuthor(office_site).start(**{"check_parts": "", **fields}).page


def test_block_relabelled_as_letterhead_is_not_offered(user):
    user.start(text="4 May 2026\n\nCanal Authority\n7 Lock Street\n\nRe: Fees\n\nDear Sir,\n\nPlease wait.")
    user.submit(200, part_2="letterhead", part_3="letterhead", update="1")
    assert "own_address" not in user.fields
    assert not db.fetch(get_association).address


def test_address_needs_permission_to_edit_the_association(office_site, office):
    system = system_actor(office.staff.at)
    person = db.run(create_person, system, email="jo@ha.example", name="Jo Ash", language="en")
    seat = db.run(add_seat, system, person_id=person.id, member_id=None, roles=[Role.case_manager])
    office.staff = actor_for_seat(seat, system.at)
    user = LetterAuthor(office_site).start(text=TEXT, addressee="Ministry")
    assert "own_address" not in user.fields
    user.submit(own_address="14 Water Street")
    assert not db.fetch(get_association).address


@pytest.mark.variation
def test_all_members_stops_at_signers_only_for_a_problem(user, office):
    assert "all_members" not in user.submit(422, all_members="1", own_address="x\n" * 31).fields
    assert user.submit(all_members="1", own_address="").response.location.endswith("/review")
    db.run(create_member, office.staff, row=MemberRow({"en": "Quiet Ltd"}))
    user.start(text=TEXT, addressee="Treasury").submit(all_members="1")
    page = user.client.get(user.response.location).text
    assert "no email address: Quiet Ltd" in page
    assert 'name="email-0"' in page


def test_signers_are_offered_in_the_readers_order(user, office):
    for name, reading in (("Zinnia Ltd", "アイ"), ("Aster Ltd", "ワカ")):
        db.run(create_member, office.staff, row=MemberRow({"en": name}, reading=reading))
    assert "Choose signers" in user.page
    page = user.client.get(user.submit(own_address="").response.location).text
    assert page.index("Aster Ltd") < page.index("Zinnia Ltd")


@pytest.mark.variation
def test_signer_count_mentions_new_companies_only_if_there_are_any(user):
    path = user.submit(own_address="").response.location
    user.start(200, path, **{"select-all": "1"})
    assert re.search(r"\d+ signers\.", user.page)
    assert "added to the member list." not in user.page
    user.submit(200, lines="Quiet Ltd, Jo Ash, jo@quiet.example", **{"update-table": "1"})
    assert "1 new company will be added to the member list." in user.page
