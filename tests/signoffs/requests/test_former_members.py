"""A company that has left: what ends, what its signer can still do, and undoing it."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from portal import db
from portal.api.auth import tokens
from portal.api.v1 import members as api
from portal.campaigns.participation import invite_members
from portal.core.errors import Conflict, Forbidden, NotFound
from portal.core.permissions import Permission, Role
from portal.drafting import service as drafting
from portal.drafting.follow_ups import create_follow_up_letter
from portal.identity.sessions import load_session
from portal.members.company_emails import CompanyEmail, email_company
from portal.members.registry.membership import is_former_member, list_former_ids, set_has_left
from portal.members.registry.supporters import create_supporters
from portal.members.seats.service import add_seat, get_active_seats_by_member, load_seat
from portal.people import member_merge
from portal.sending import drafts
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.grants import find_granted_role
from portal.signoffs.requests.links import open_link
from portal.signoffs.requests.recipients import list_round_recipients
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.rounds.reminders import send_link, send_manual_reminders
from portal.signoffs.signed_works.entries import list_entries
from tests.support.queued_mail import read_mail
from tests.support.scenarios.corrections import confirm, propose_recipient
from tests.support.scenarios.link_signer import actor_at
from tests.support.scenarios.office import ACME, JANE, OMAR, YAMADA, circulate, revise
from tests.support.sending.link_holders import add_colleague, get_token, is_live
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.staff_pages import Status
from tests.support.sessions import client_for
from tests.support.signoffs.requests import create_account, start_code_session


def leave(office, *, has_left=True, name=ACME):
    return db.run(set_has_left, office.staff, member_ids=[office.members[name]], has_left=has_left)


def test_staff_end_and_restore_a_membership(app, office):
    office.send()
    status, member_id = Status(app, office), office.members[ACME]
    status.path, status_path = f"/members/{member_id}", status.path
    (link,) = status.open().html.xpath("//a[normalize-space()='Mark as having left']/@href")
    status.path = "/members/leave"
    status.submit(*status.open(link.removeprefix(status.path)).html.xpath("//main//form"))
    (restore,) = status.html.xpath("//tr[contains(., 'Acme')]//form")
    assert ACME not in status.client.get("/members").text
    status.path = status_path
    assert "Has left" in status.open().rows[ACME].text_content()
    assert ACME in status.submit(restore).text
    assert "Has left" not in status.open().text
    kinds = office.column("SELECT kind FROM log_entry ORDER BY position")
    assert kinds[-2:] == ["members:member:left", "members:member:restored"]


def test_only_staff_who_edit_members_change_a_membership_and_never_a_supporters(office):
    with pytest.raises(Forbidden):
        leave(replace(office, staff=replace(office.staff, roles=frozenset({Role.officer}))))
    supporter_ids = db.run(create_supporters, office.staff, [({"en": "Tide"}, None)])
    with pytest.raises(NotFound):
        db.run(set_has_left, office.staff, member_ids=supporter_ids, has_left=False)
    assert [leave(office), leave(office)] == [1, 0]


def test_merged_record_follows_its_company_and_cannot_be_restored(office):
    ids = {"twin_id": office.members[ACME], "kept_id": office.members["Delta Ltd"]}
    shown = db.read(member_merge.preview_member_merge, office.staff, **ids).digest
    db.run(member_merge.merge_members, office.staff, expected_digest=shown, **ids)
    with pytest.raises(Conflict):
        leave(office, has_left=False)
    assert not db.fetch(list_former_ids)
    assert not db.fetch(is_former_member, ids["twin_id"])
    leave(office, name="Delta Ltd")
    assert db.fetch(list_former_ids) == set(ids.values())
    assert db.fetch(is_former_member, ids["twin_id"])


def test_signer_can_only_withdraw(app, letter):
    view = letter.send()
    jane = LinkVisitor(app).press("Approve and sign", title="Counsel", naming="public")
    jane.enter_code("Confirm and sign")
    leave(letter)
    assert "Approve and sign" not in LinkVisitor(app).text + jane.open(jane.link).text
    actor = actor_at(app, start_code_session(get_token(JANE)), f"/rounds/{view.id}/sign")
    assert {one.name for one in Permission if actor.may(one) and not one.endswith(":read")} == {
        "amendment_object",
        "signoff_withdraw",
        "name_withdraw",
    }
    assert jane.client.get(f"/revisions/{view.revision_id}").status_code == 303  # To the sign-in page.
    assert jane.follow("Receipt").status == 200
    assert "Answer withdrawn" in jane.open(jane.link).follow("Withdraw answer").press("Withdraw").text
    assert len(db.fetch(get_roll, view.id)) == 2


def test_signer_can_object_to_a_correction(app, letter):
    scenario = SimpleNamespace(round=letter.send(), staff=letter.staff, letter_id=letter.letter.id)
    jane = LinkVisitor(app).press("Approve and sign", title="Counsel", naming="public", corrections="y")
    jane.enter_code("Confirm and sign")
    leave(letter)
    confirm(scenario, propose_recipient(scenario, address={"en": ["131 Queen Street"]}), letter.staff)
    assert "answer again" not in jane.open(jane.link).follow("Object to correction").text
    assert "Objection recorded" in jane.press("Submit objection").text
    assert "answer again" not in jane.text


def test_form_that_was_open_before_leaving_records_nothing(app, letter):
    letter.send()
    by_link, signed_in = LinkVisitor(app), LinkVisitor(app).start_session()
    leave(letter)
    for visitor in (by_link, signed_in):
        assert visitor.press("Approve and sign", title="Counsel", naming="public").status >= 400
    assert not letter.column("SELECT id FROM signoff")


def test_colleague_loses_access_and_emails_until_membership_is_restored(app, letter):
    add_colleague(letter)
    view, member_id = letter.send(copy_colleagues=True), letter.members[ACME]
    LinkVisitor(app).sign()
    leave(letter)
    assert not is_live(get_token(OMAR))
    recipients = db.fetch(list_round_recipients, view.id, [member_id], with_copies=True)
    assert [person.email for person in recipients[member_id]] == [JANE]
    leave(letter, has_left=False)
    assert is_live(get_token(OMAR))
    leave(letter)
    db.run(requests.resend_request, letter.staff, round_id=view.id, member_id=member_id)
    assert len(read_mail(OMAR)) == 0


def test_draft_is_closed_to_the_signer(letter):
    circulate(letter)
    leave(letter)
    assert not is_live(get_token(JANE))


def test_no_reminder_invitation_or_revised_letter_follows(app, office):
    view = office.send()
    leave(office)
    assert send_manual_reminders(office.staff, round_id=view.id).sent == 1
    assert len(read_mail(JANE)) == 1
    signers = db.read(drafts.list_signers, office.staff, letter_id=office.letter.id)
    assert [signer.email for signer in signers] == [YAMADA]
    second = revise(office, lines=signers)
    assert office.members[ACME] not in {line.member_id for line in db.fetch(get_roll, second.id)}
    assert "cut the fees" not in LinkVisitor(app).text
    leave(office, name="Delta Ltd")
    with pytest.raises(Conflict):
        db.run(
            invite_members,
            office.staff,
            campaign_id=view.campaign_id,
            member_ids=[office.members["Delta Ltd"]],
        )


@pytest.mark.parametrize(("role", "status"), [(Role.signatory, 200), (Role.manager, 404)])
def test_account_keeps_only_the_signers_pages(app, office, role, status):
    view, person, member_id = office.send(), create_account(OMAR), office.members[ACME]
    seat = db.run(
        add_seat,
        replace(office.staff, roles=frozenset({Role.system})),
        person_id=person.id,
        member_id=member_id,
        roles=[role],
        title={},
        authority="Director" * (role is Role.signatory),
    )
    client, draft = client_for(app, person.id, seat.id), f"/campaigns/{view.campaign_id}"
    assert client.get(draft).status_code == 200
    user = replace(office.staff, person_id=person.id, member_id=member_id, roles=seat.roles)
    feed = db.run(tokens.create_calendar_token, user)
    leave(office)
    with pytest.raises(tokens.InvalidTokenError):
        db.read(tokens.resolve_caller, user, secret=feed.secret, kind=tokens.TokenKind.calendar)
    email = CompanyEmail("notice", db.fetch(load_seat, seat.id), {})
    db.run(email_company, office.staff, "campaigns/invited", [email])
    assert not office.column("SELECT id FROM message WHERE key = 'notice'")
    assert client.get(draft).status_code == 404
    page = client.get(f"/rounds/{view.id}/sign")
    assert page.status_code == status
    assert "Approve and sign" not in page.text
    assert "Your company has left the association" in client.get("/").text
    assert not db.fetch(get_active_seats_by_member, [member_id])
    leave(office, has_left=False)
    assert client.get(draft).status_code == 200


def test_api_ends_and_restores_a_membership(office):
    def put(**fields):
        body = api.MemberChange(**fields)
        arguments = {"member_id": office.members[ACME], "body": body, "if_match": Mock()}
        return db.run(api.edit_member, office.staff, **arguments).left_at is not None

    assert [put(has_left=True), put(), put(has_left=False)] == [True, True, False]


@pytest.mark.variation
@pytest.mark.parametrize("has_signed", [True, False])
def test_former_member_is_emailed_and_offered_a_link_only_if_it_has_answered(app, letter, has_signed):
    view = letter.send()
    if has_signed:
        LinkVisitor(app).sign()
    leave(letter)
    member_id = letter.members[ACME]
    assert bool(db.fetch(list_round_recipients, view.id, [member_id])) == has_signed
    row = Status(app, letter).open().rows[ACME].text_content()
    assert ("Send link" in row, "Remind" in row) == (has_signed, False)
    if has_signed:
        assert [entry.has_left for entry in db.fetch(list_entries, view, letter.staff.at)] == [True]
        assert db.run(send_link, letter.staff, letter_id=view.letter_id, member_id=member_id).email == JANE


def test_link_to_an_earlier_letter_does_not_open_a_follow_up_draft(letter):
    first = letter.send(rule="1")
    token = get_token(JANE)
    user = db.fetch(load_session, start_code_session(token).token, letter.staff.at, touch=False)
    text = db.fetch(drafting.load_revision, first.revision_id).document
    letter.letter = db.run(create_follow_up_letter, letter.staff, letter_id=first.letter_id, text=text)
    circulate(letter)
    link = db.read(open_link, letter.staff, token=token, letter_id=letter.letter.id)
    assert link.round is None
    leave(letter)
    assert db.read(open_link, letter.staff, token=token).round.id == first.id
    with pytest.raises(NotFound):
        db.read(open_link, letter.staff, token=token, letter_id=link.letter_id)
    assert not db.read(
        find_granted_role, letter.staff, request_id=link.id, user=user, letter_id=link.letter_id
    )
