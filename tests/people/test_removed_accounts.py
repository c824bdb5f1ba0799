"""Staff choose whether a removed person's seat ends, and the successor can enrol or is told whom to ask."""

from dataclasses import replace

import lxml.html
import pytest

from portal import db
from portal.core.actor import StepUpProof, system_actor
from portal.core.errors import Conflict, StepUpRequiredError
from portal.core.permissions import Permission, Role
from portal.identity.people.service import get_people
from portal.members import member_merge
from portal.members.invitations.answers import accept_invitation
from portal.members.people import access
from portal.members.people import service as people
from portal.members.registry.service import get_member
from portal.members.seats.service import add_seat, list_person_seats
from portal.signoffs.requests.service import resend_request
from portal.signoffs.rounds import reminders
from portal.signoffs.voiding.service import review_approvals
from tests.support.actors import proven_invitee
from tests.support.client import read_form
from tests.support.factories import PASSWORD
from tests.support.people import RIN, change, edit, entries, make_kana_contact, post_form
from tests.support.queued_mail import list_mail, read_mail
from tests.support.sending.link_holders import settle_endings
from tests.support.sessions import client_for, ensure_authenticator, next_code
from tests.support.signoffs.requests import (
    EMAIL,
    create_account,
    latest_token,
    manage,
    open_vote,
    send_request,
)

both_levels = pytest.mark.parametrize("level", ["standard", "strict"])


def give_seat(scenario, person, member=0, role=Role.signatory):
    seat = {"person_id": person.id, "member_id": scenario.member_ids[member], "roles": [role]}
    db.run(add_seat, system_actor(scenario.staff.at), **seat, authority="Director")


def list_companies(person):
    return [seat.member_id for seat in db.fetch(list_person_seats, person.id)]


def get_staff_email(scenario):
    return db.fetch(get_people, [scenario.staff.person_id])[scenario.staff.person_id].email


def get_staff_code(scenario):
    ensure_authenticator(scenario.staff.person_id)
    return next_code(get_staff_email(scenario))


@pytest.fixture
def level():
    return "strict"


@pytest.fixture
def kana(draft, level):
    """The account of the first company's contact, who was asked to sign."""
    person = create_account()
    give_seat(draft, person)
    make_kana_contact(draft)
    send_request(open_vote(draft, level))
    return person


def preview_successor(client, scenario, email=RIN.email):
    company = change(scenario, get_member).names["en"]
    sheet = f"Company\tContact\tEmail\n{company}\t{RIN.name}\t{email}"
    page = post_form(client, "/members/import", "lines", lines=sheet)
    form = lxml.html.fromstring(page.text).get_element_by_id("import")
    for answer in form.xpath(".//input[@type='radio'][@value='yes']"):
        answer.checked = True
    return form


def import_successor(app, scenario, email=RIN.email, code=None, remove_account=True):
    client = client_for(app, scenario.staff.person_id)
    form = preview_successor(client, scenario, email)
    answers = {"person-2-1": "remove", "code": get_staff_code(scenario) if code is None else code}
    answers |= {"offers_accounts": "1", "remove_account": ["1"] if remove_account else []}
    return client.post(form.action, data=read_form(form) | answers)


def replace_signer(app, scenario, page, *, remove_account=True):
    if page == "import":
        import_successor(app, scenario, remove_account=remove_account)
    else:
        fields = {
            "successor": "typed",
            "name": RIN.name,
            "email": RIN.email,
            "code": get_staff_code(scenario),
        }
        edit(app, scenario, page, EMAIL, **fields, **({} if remove_account else {"remove_account": []}))
    settle_endings(scenario)


@both_levels
@pytest.mark.parametrize("page", ["remove", "correct", "import"])
def test_replaced_signer_loses_only_that_seat_and_the_letter_passes_on(app, draft, kana, page):
    give_seat(draft, kana, member=1)
    replace_signer(app, draft, page)
    assert list_companies(kana) == [draft.member_ids[1]]
    assert entries(draft)[RIN.email].cases[0].signs
    assert sorted(mail.recipient for mail in list_mail("signoffs/request")) == [EMAIL, RIN.email]


def test_import_passes_a_letter_to_another_person_at_the_same_mailbox(app, draft):
    make_kana_contact(draft)
    old_token = send_request(open_vote(draft, "standard"))
    client = client_for(app, draft.staff.person_id)
    form = preview_successor(client, draft, EMAIL)
    client.post(form.action, data=read_form(form))
    settle_endings(draft)
    (held,) = entries(draft)[EMAIL].cases
    assert (held.person.name, held.signs, entries(draft)[EMAIL].is_signer) == (RIN.name, True, True)
    assert [mail.recipient for mail in list_mail("signoffs/request")] == [EMAIL, EMAIL]
    assert app.test_client().get(f"/sign/{old_token}").status_code == 404


@pytest.mark.variation
def test_no_seat_ends_without_a_step_up_for_that_action(app, draft, kana):
    ensure_authenticator(draft.staff.person_id)
    for response in (
        edit(app, draft, "remove", EMAIL, successor="nobody"),
        import_successor(app, draft, code=""),
        import_successor(app, draft, code="wrong"),
    ):
        assert response.status_code == 422
        assert 'class="field proof"' in response.text
    staff = replace(draft.staff, proof=StepUpProof(Permission.invitation_send, "other", draft.staff.at))
    with pytest.raises(StepUpRequiredError):
        db.run(people.remove_person, staff, member_id=draft.member_ids[0], email=EMAIL, binding="removal")
    with pytest.raises(StepUpRequiredError):
        db.run(access.remove_account, staff, draft.member_ids[0], EMAIL, binding="removal")
    assert entries(draft)[EMAIL].is_contact
    change(draft, people.remove_person, email=EMAIL)  # As a program does.
    assert list_companies(kana) == [draft.member_ids[0]]


@pytest.mark.parametrize("successor", ["changed since", "the importer", "a viewer"])
def test_worker_appoints_only_a_confirmed_successor_who_can_be_invited(app, draft, kana, successor):
    import_successor(app, draft, get_staff_email(draft) if successor == "the importer" else RIN.email)
    if successor == "changed since":
        change(draft, people.correct_person, email=RIN.email, person=replace(RIN, email="bo@company.example"))
    if successor == "a viewer":
        give_seat(draft, create_account(RIN.email), role=Role.viewer)
    settle_endings(draft)
    assert not any(entry.cases for entry in entries(draft).values())


def test_removed_accounts_signature_is_attributed_and_offered_for_voiding(app, draft, kana):
    path, staff = f"/rounds/{draft.round.id}", client_for(app, draft.staff.person_id)
    post_form(
        client_for(app, kana.id),
        f"{path}/sign",
        "naming",
        naming="public",
        decision="approve",
        password=PASSWORD,
    )
    assert "Answered by" not in staff.get(path).text
    import_successor(app, draft)
    settle_endings(draft)
    assert "Answered by: Kana Mori" in lxml.html.fromstring(staff.get(path).text).text_content()
    (warning,) = db.read(review_approvals, draft.staff, view=draft.round).signer_changes
    assert f"/approvals/{warning.approval.id}/void" in staff.get(f"/members/{draft.member_ids[0]}").text


@pytest.mark.variation
def test_import_at_strict_copies_nobody_and_proposes_to_remove_the_replaced_signer(app, draft, kana):
    form = preview_successor(client_for(app, draft.staff.person_id), draft)
    assert [option.text for option in form.inputs["person-2-0"]] == [
        "As answered above",
        "Signs",
        "Leave out",
    ]
    assert "Remove:" in form.text_content()
    assert "copied" not in form.text_content()


def test_merge_does_not_bring_back_the_account_of_a_removed_address(draft):
    person = create_account()
    give_seat(draft, person, member=1)
    change(draft, people.remove_person, email=EMAIL)
    db.run(member_merge.merge_entry, draft.staff, kept_id=draft.member_ids[0], twin_id=draft.member_ids[1])
    assert list_companies(person) == []


@pytest.mark.variation
@pytest.mark.parametrize("page", ["remove", "correct", "import"])
def test_seat_stays_if_staff_untick_the_box(app, draft, kana, page):
    replace_signer(app, draft, page, remove_account=False)
    assert list_companies(kana) == [draft.member_ids[0]]
    assert entries(draft)[RIN.email].cases[0].signs


@pytest.mark.variation
def test_box_is_shown_only_for_a_seat_and_ignored_for_the_same_address(app, draft, kana):
    change(draft, people.add_colleague, person=RIN)
    client, path = client_for(app, draft.staff.person_id), f"/members/{draft.member_ids[0]}/people/correct"
    assert "can still act" in client.get(path).text
    assert "remove_account" not in client.get(f"{path}?person={entries(draft)[RIN.email].id}").text
    assert (
        "Details saved" in edit(app, draft, "correct", EMAIL, title="Chair", code=get_staff_code(draft)).text
    )
    assert list_companies(kana) == [draft.member_ids[0]]


@pytest.mark.parametrize("level", ["standard"])
def test_import_shows_the_box_before_it_removes_someone_with_a_seat(app, draft, kana):
    client = client_for(app, draft.staff.person_id)
    form = preview_successor(client, draft)
    kept = client.post("/members/import", data=read_form(form) | {"person-2-1": "copied"})
    form = lxml.html.fromstring(kept.text).get_element_by_id("import")
    assert "remove_account" not in form.inputs
    answers = {"person-2-1": "remove", "code": get_staff_code(draft)}
    page = client.post(form.action, data=read_form(form) | answers)
    assert lxml.html.fromstring(page.text).get_element_by_id("remove-account").checked
    assert entries(draft)[EMAIL].is_contact


@pytest.fixture
def closed(draft, kana):
    """A Strict letter that no longer takes answers."""
    draft.carry()
    return draft


@pytest.mark.variation
@pytest.mark.parametrize("page", ["remove", "import"])
def test_confirmed_successor_can_enrol_when_no_letter_is_open(app, closed, page):
    replace_signer(app, closed, page)
    assert "Set up your account" in app.test_client().get(f"/sign/{latest_token()}").text
    db.run(accept_invitation, proven_invitee(latest_token()), token=latest_token(), password=PASSWORD)
    assert entries(closed)[RIN.email].seat.roles == {Role.signatory}


def test_unconfirmed_successor_is_told_to_ask_the_association(app, closed):
    change(closed, people.correct_person, email=EMAIL, person=RIN)
    settle_endings(closed)
    with pytest.raises(Conflict, match="needs an account first"):
        change(closed, reminders.send_link, letter_id=closed.letter_id)
    assert not read_mail(RIN.email)
    manage(closed, resend_request)  # This ends the old links, so it is never refused.
    client, path = app.test_client(), f"/sign/{latest_token()}"
    opened = client.get(path)
    csrf_token = lxml.html.fromstring(opened.text).xpath("string(//input[@name='csrf_token']/@value)")
    for page in (opened, client.post(f"{path}/renew", data={"csrf_token": csrf_token})):
        assert "ask the association" in page.text.lower()
        assert "Email me a new link" not in page.text
    (mail,) = read_mail(RIN.email)
    assert "ask the association for one" in mail
