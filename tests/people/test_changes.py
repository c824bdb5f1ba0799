"""Staff manage a company's people on its page."""

from dataclasses import replace
from types import SimpleNamespace

import lxml.html
import pytest

from portal import db
from portal.api.v1 import members as api
from portal.core.errors import Forbidden, ValidationError
from portal.core.permissions import Role
from portal.identity.people.service import choose_language
from portal.members import member_merge
from portal.members.invitations.contacts import invite_contacts
from portal.members.invitations.service import list_invitations
from portal.members.models import Member, Seat
from portal.members.people import service as people
from portal.members.people.colleagues import MAX_COLLEAGUES, CompanyPerson, list_colleagues
from portal.members.registry.importer import plan_import
from portal.members.registry.service import create_member, edit_member, get_member
from portal.members.registry.validation import MemberRow
from portal.people.listing import list_people
from portal.privacy.erasure import preview_erasure
from portal.signoffs.requests import service as requests
from portal.signoffs.voiding.service import review_approvals
from tests.support.people import KANA, RIN, change, edit, entries, make_kana_contact, post_form
from tests.support.rows import update
from tests.support.sessions import client_for, client_with
from tests.support.signoffs.requests import EMAIL, latest_token, send_request, start_code_session
from tests.support.worker import run_jobs


def colleagues(scenario):
    return db.fetch(list_colleagues).get(scenario.member_ids[0], [])


def can_open(app, scenario, session):
    return client_with(app, session).get(f"/rounds/{scenario.round.id}/sign").status_code == 200


@pytest.fixture
def kana(vote):
    """The session of the first company's contact, who was asked to sign."""
    make_kana_contact(vote)
    return start_code_session(send_request(vote))


@pytest.mark.variation
def test_corrected_address_takes_the_letter_and_the_old_one_loses_it(app, vote, kana):
    assert can_open(app, vote, kana)
    assert "no longer work" in edit(app, vote, "correct", EMAIL, email="kana@company.example").text
    assert not can_open(app, vote, kana)
    assert can_open(app, vote, start_code_session(latest_token()))
    assert EMAIL not in entries(vote)
    assert entries(vote)["kana@company.example"].person.title == "Counsel"


@pytest.mark.variation
def test_successor_does_not_inherit_the_job_title(app, vote, kana):
    edit(app, vote, "correct", EMAIL, email=RIN.email, name=RIN.name)
    entry = entries(vote)[RIN.email]
    assert (entry.person.title, entry.cases[0].person.title) == ("", "")


@pytest.mark.variation
def test_joined_contact_is_invited_at_a_corrected_address(app, vote):
    make_kana_contact(vote)
    update(Member, Member.id == vote.member_ids[0], joined_at=vote.staff.at)
    edit(app, vote, "correct", EMAIL, email="kana@company.example")
    assert "kana@company.example" in [one.email for one in change(vote, list_invitations)]


def test_corrected_name_reaches_the_letter_and_ends_nothing(app, vote, kana):
    edit(app, vote, "correct", EMAIL, name="Kana Morii")
    assert can_open(app, vote, kana)
    assert entries(vote)[EMAIL].cases[0].person.name == "Kana Morii"


@pytest.mark.variation
def test_removing_a_signer_needs_a_choice(app, vote, kana):
    assert edit(app, vote, "remove", EMAIL).status_code == 422
    edit(app, vote, "remove", EMAIL, successor="nobody")
    assert not can_open(app, vote, kana)
    assert change(vote, get_member).contact_email == ""
    assert all(entry.seat and not entry.cases for entry in entries(vote).values())


@pytest.mark.variation
def test_removed_signers_successor_gets_the_place_and_the_letter(app, vote, kana):
    change(vote, people.add_colleague, person=RIN)
    edit(app, vote, "remove", EMAIL, successor=entries(vote)[RIN.email].id)
    entry = entries(vote)[RIN.email]
    assert (entry.is_signer, entry.is_colleague, entry.cases[0].signs) == (True, False, True)


@pytest.mark.parametrize("is_signer", [False, pytest.param(True, marks=pytest.mark.variation)])
def test_colleagues_successor_becomes_a_colleague_unless_they_are_the_signer(app, vote, kana, is_signer):
    change(vote, people.add_colleague, person=RIN)
    edit(app, vote, "signer", RIN.email, keep_copied="y")
    page = open_page(app, vote, "remove").text_content()
    assert "copied on future letters as a colleague" in page
    assert "has no signer unless it is passed on" not in page

    successor = RIN if is_signer else CompanyPerson("yui@company.example", "Yui Abe")
    edit(app, vote, "remove", EMAIL, name=successor.name, email=successor.email)

    assert colleagues(vote) == ([] if is_signer else [successor])
    assert [held.is_copy for held in entries(vote)[successor.email].cases] == [not is_signer]


@pytest.mark.variation
def test_person_who_only_holds_a_request_can_be_removed(app, vote):
    session = start_code_session(send_request(vote, use_case=requests.request_works))
    page = edit(app, vote, "remove", EMAIL, successor="nobody").text
    assert "People whose links no longer work" in page
    assert EMAIL not in entries(vote)
    assert not can_open(app, vote, session)


def test_chosen_signer_takes_open_letters_and_the_former_one_is_copied(app, vote, kana):
    change(vote, people.add_colleague, person=RIN)
    edit(app, vote, "signer", RIN.email, title="President", keep_copied="y")
    new, former = entries(vote)[RIN.email], entries(vote)[EMAIL]
    assert (new.is_signer, new.cases[0].signs, new.cases[0].person.title) == (True, True, "President")
    assert (former.is_colleague, former.cases[0].is_copy) == (True, True)
    assert "1 colleague copied" in client_for(app, vote.staff.person_id).get("/members").text


@pytest.mark.variation
def test_signature_of_a_removed_address_is_offered_for_voiding(app, vote, kana):
    path = f"/rounds/{vote.round.id}/sign"
    post_form(client_with(app, kana), path, "title", title="Counsel", naming="public", decision="approve")
    page = edit(app, vote, "correct", EMAIL, email="kana@company.example").text
    (warning,) = db.read(review_approvals, vote.staff, view=vote.round).signer_changes
    assert f"/approvals/{warning.approval.id}/void" in page


@pytest.mark.variation
def test_editing_the_member_keeps_its_contact(app, vote, kana):
    client, path = client_for(app, vote.staff.person_id), f"/members/{vote.member_ids[0]}/edit"
    assert "Member updated." in post_form(client, path, "slug", category="games").text
    assert entries(vote)[EMAIL].person == KANA
    assert can_open(app, vote, kana)


def test_change_email_address_leads_to_the_person_and_invites_again(app, vote):
    make_kana_contact(vote)
    (invitation,) = db.run(invite_contacts, vote.staff, member_ids=[vote.member_ids[0]])
    client = client_for(app, vote.staff.person_id)
    post_form(client, f"/invitations/{invitation.id}/address", "title", email=RIN.email)
    pending = [one.email for one in change(vote, list_invitations) if one.state == "pending"]
    assert pending == [RIN.email]


def test_colleagues_are_validated_limited_and_changed_only_by_staff(draft):
    make_kana_contact(draft)
    for bad in (CompanyPerson(""), CompanyPerson("no"), replace(RIN, name="a\u202eb"), KANA):
        with pytest.raises(ValidationError):
            change(draft, people.add_colleague, person=bad)
    for number in range(MAX_COLLEAGUES):
        change(draft, people.add_colleague, person=CompanyPerson(f"p{number}@company.example"))
    with pytest.raises(ValidationError):
        change(draft, people.add_colleague, person=RIN)
    with pytest.raises(ValidationError):
        change(draft, people.choose_signer, person=RIN, keep_copied=True)
    with pytest.raises(Forbidden):
        db.run(people.remove_person, replace(draft.staff, roles=frozenset()), member_id="0", email=EMAIL)


def test_replaced_list_ends_only_those_left_out(app, vote, kana):
    change(vote, people.replace_colleagues, people=[KANA], contact_email=RIN.email)
    change(vote, people.choose_signer, person=RIN, keep_copied=True)
    assert can_open(app, vote, kana)
    change(vote, people.replace_colleagues, people=[], contact_email=RIN.email)
    assert not can_open(app, vote, kana)


def test_merge_moves_colleagues_but_not_a_removed_address(draft):
    make_kana_contact(draft)
    change(draft, people.remove_person, email=EMAIL)
    make_kana_contact(draft, 1)
    change(draft, people.add_colleague, 1, person=RIN)
    ids = {"kept_id": draft.member_ids[0], "twin_id": draft.member_ids[1]}
    plan = db.fetch(lambda session: member_merge.plan_registry_merge(session, **ids))
    assert f"Copied colleague: {RIN.email}" in [message.render("en") for message in plan.moves]
    db.run(member_merge.merge_entry, draft.staff, **ids)
    assert colleagues(draft) == [RIN]
    assert EMAIL not in entries(draft)


@pytest.mark.variation
@pytest.mark.parametrize("contacts", [0, 1])
def test_importing_the_export_changes_nothing(app, draft, contacts):
    for member in range(contacts):
        make_kana_contact(draft, member)
    for member in range(3):
        change(draft, people.add_colleague, member, person=replace(RIN, title="Director", language="ja"))
    data = client_for(app, draft.staff.person_id).get("/members.csv").data
    assert RIN.email.encode() in data
    plan = db.read(plan_import, draft.staff, data=data)
    assert not plan.problems
    assert [line.changes for line in plan.lines if line.outcome != "same"] == []


@pytest.mark.variation
def test_colleague_with_only_an_address_can_be_erased(draft):
    change(draft, people.add_colleague, person=CompanyPerson(RIN.email))
    administrator = replace(draft.staff, roles=frozenset({Role.administrator}))
    listed = db.read(list_people, administrator, member_id=draft.member_ids[0])
    erasure_id = next(entry.erasure_id for entry in listed if entry.is_colleague)
    preview = db.read(preview_erasure, administrator, person_id=erasure_id)
    assert preview.person.email == RIN.email
    assert "Contact details in the member list" in [message.render("en") for message in preview.goes]


def test_api_changes_colleagues_only_when_they_are_listed(draft):
    def put(**fields):
        body = api.MemberChange(**fields)
        member = change(
            draft, api.edit_member, body=body, if_match=SimpleNamespace(require=lambda _old: None)
        )
        return [colleague.email for colleague in member.colleagues]

    assert put(colleagues=[{"email": RIN.email}]) == put() == [RIN.email]
    assert put(colleagues=[]) == []


@pytest.mark.variation
def test_status_shows_a_company_left_without_a_signer(app, vote, kana):
    update(Seat, Seat.member_id == vote.member_ids[0], ended_at=vote.staff.at)
    client, path = client_for(app, vote.staff.person_id), f"/rounds/{vote.round.id}"
    assert "No signer" not in client.get(path).text
    change(vote, people.remove_person, email=EMAIL)
    assert "No signer" in client.get(path).text


def test_removal_links_to_the_other_companies_of_the_address(app, vote):
    for member in 0, 1:
        make_kana_contact(vote, member)
    page = edit(app, vote, "remove", EMAIL, successor="nobody").text
    assert f"{EMAIL} is also listed for {change(vote, get_member, 1).names['en']}" in page
    (link,) = lxml.html.fromstring(page).xpath("//*[@role='status']//a/@href")
    post_form(client_for(app, vote.staff.person_id), link, "email", successor="nobody")
    assert EMAIL not in entries(vote, 1)


def open_page(app, scenario, page):
    path = f"/members/{scenario.member_ids[0]}/people/{page}?person={entries(scenario)[EMAIL].id}"
    return lxml.html.fromstring(client_for(app, scenario.staff.person_id).get(path).text)


@pytest.mark.variation
def test_people_pages_belong_to_the_members_tab(app, draft):
    make_kana_contact(draft)
    for page in "new", "correct", "remove", "signer":
        assert open_page(app, draft, page).xpath("//nav//a[@aria-current]/@href") == ["/members"], page


@pytest.mark.variation
def test_removal_offers_no_successor_in_japanese(app, vote, kana):
    db.run(choose_language, vote.staff, language="ja")
    assert "後任なし" in open_page(app, vote, "remove").text_content()


@pytest.mark.variation
def test_blanked_contact_whose_address_was_corrected_signs_when_entered_again(draft):
    def set_contact(person):
        member = change(draft, get_member)
        row = people.with_contact(MemberRow.from_view(member), person)
        change(draft, edit_member, row=row, expected_digest=member.digest)

    set_contact(KANA)
    set_contact(CompanyPerson(""))
    change(draft, people.add_colleague, person=KANA)
    change(draft, people.correct_person, email=EMAIL, person=RIN)
    set_contact(KANA)
    assert entries(draft)[EMAIL].is_signer


@pytest.mark.variation
@pytest.mark.parametrize(
    ("address", "typed", "expected"),
    [
        ("", {}, CompanyPerson(RIN.email, KANA.name, KANA.title, "ja")),
        ("", {"name": RIN.name, "title": "", "language": ""}, RIN),
        (EMAIL, {}, CompanyPerson(RIN.email)),
    ],
    ids=["suggested", "overwritten", "contact with an address"],
)
def test_add_signer_suggests_only_a_contact_without_an_address(app, draft, address, typed, expected):
    contact = replace(KANA, email=address, language="ja")
    row = people.with_contact(MemberRow(names={"en": "Otter Films Ltd"}), contact)
    member_id = db.run(create_member, draft.staff, row=row).id
    client = client_for(app, draft.staff.person_id)

    post_form(client, f"/members/{member_id}/people/signer", "email", email=RIN.email, **typed)

    listed = db.read(list_people, draft.staff, member_id=member_id)
    assert [entry.person for entry in listed if entry.is_signer] == [expected]


@pytest.mark.parametrize("is_contact", [pytest.param(True, marks=pytest.mark.variation), False])
def test_new_signer_at_the_same_mailbox_gets_a_new_request(app, vote, is_contact):
    if is_contact:
        make_kana_contact(vote)
    else:
        change(vote, people.choose_signer, person=KANA, keep_copied=False)
    old_token = send_request(vote)
    path = f"/members/{vote.member_ids[0]}/people/signer"
    post_form(client_for(app, vote.staff.person_id), path, "email", name=RIN.name, email=EMAIL)
    run_jobs(vote.staff.at)
    (held,) = entries(vote)[EMAIL].cases
    assert (held.person.name, held.signs, entries(vote)[EMAIL].is_signer) == (RIN.name, True, True)
    assert app.test_client().get(f"/sign/{old_token}").status_code == 404
    assert app.test_client().get(f"/sign/{latest_token()}").status_code == 200


@pytest.mark.variation
@pytest.mark.parametrize(("name", "is_replaced"), [(RIN.name, True), ("", True), ("kana  MORI", False)])
def test_another_contact_name_ends_the_mailboxs_requests(app, vote, kana, name, is_replaced):
    member = change(vote, get_member)
    row = replace(MemberRow.from_view(member), contact_name=name)
    change(vote, edit_member, row=row, expected_digest=member.digest)
    assert can_open(app, vote, kana) != is_replaced
    assert entries(vote)[EMAIL].is_signer
