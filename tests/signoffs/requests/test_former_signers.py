"""A signer who was replaced or removed cannot go on acting through an account or a link."""

from dataclasses import replace

import pytest

from portal import db
from portal.campaigns.participation import answer_invitation
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound
from portal.correspondence.escalation.mandates import set_mandate
from portal.drafting.service import load_revision
from portal.identity.models import Person
from portal.letters.supplements import withdraw_name
from portal.members.invitations import signers
from portal.members.invitations.answers import accept_invitation
from portal.members.invitations.handover import hand_over
from portal.members.people.service import remove_person
from portal.members.people.signers import get_company_signers, is_company_signer
from portal.members.seats.authority import withdraw_authority
from portal.members.seats.service import end_seat, list_active_seats
from portal.signoffs.answers.reservations import lift_reservation
from portal.signoffs.corrections.objections import object_to_amendments
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.endings import settle_ending
from portal.signoffs.requests.recipients import list_round_recipients
from tests.support.actors import proven_invitee
from tests.support.factories import PASSWORD, configure, make_account
from tests.support.letters.issued import issue_open_vote
from tests.support.people import RIN
from tests.support.queued_mail import read_secret
from tests.support.rows import update
from tests.support.scenario import create_test_campaign
from tests.support.scenarios.link_signer import get_signer_actor
from tests.support.sessions import client_for
from tests.support.signoffs.requests import (
    EMAIL,
    latest_token,
    manage,
    open_vote,
    send_request,
    start_code_session,
)


def appoint(vote, name="Nao Oda", email="successor@company.example", actor=None):
    target = {"round_id": vote.round.id, "member_id": vote.member_ids[0]}
    db.run(requests.request_signature, actor or vote.staff, **target, name=name, email=email)


def find_seat(vote, person_id):
    seats = db.fetch(list_active_seats, vote.member_ids[0])
    return next((seat for seat in seats if seat.person_id == person_id), None)


def change_address(session, _actor, person_id, address):
    person = session.get_one(Person, person_id)
    person.email = person.email_key = address


def remove(vote, seat):
    db.run(end_seat, vote.staff, seat_id=seat.id)


def remove_after_address_change(vote, seat):
    db.run(change_address, vote.staff, seat.person_id, "moved@company.example")
    remove(vote, seat)


def hand_to_successor(vote, seat):
    db.run(hand_over, vote.staff, seat_id=seat.id, email="successor@company.example", name="Nao Oda")
    token = read_secret("invitation")["path"].rpartition("/")[2]
    return db.run(accept_invitation, proven_invitee(token), token=token, password=PASSWORD).person_id


def enrol(vote):
    token = send_request(vote)
    return db.run(accept_invitation, proven_invitee(token), token=token, password=PASSWORD).person_id


@pytest.mark.parametrize("assurance", ["standard", "strict"])
def test_replaced_account_holder_cannot_act_until_appointed_again(draft, assurance):
    vote = open_vote(draft, assurance)
    former = vote.at(vote.signatories[vote.member_ids[0]], vote.staff.at)
    seat = find_seat(vote, former.person_id)
    appoint(vote, seat.person_name, seat.email)
    manage(vote, requests.resend_request)
    section, *_ = db.fetch(load_revision, vote.round.revision_id).document.get_section_titles("en")
    receipt = vote.sign(
        0, "approve_with_reservation", reservation={"section_id": section, "text": "Too soon."}
    )
    reservation = receipt.signoff.reservation
    appoint(vote)
    for action in (
        lambda: vote.sign(0, "decline", reason="No."),
        lambda: vote.withdraw(0),
        lambda: db.run(
            lift_reservation, former, reservation_id=reservation.id, expected_digest=reservation.digest
        ),
        lambda: db.run(
            object_to_amendments, former, round_id=vote.round.id, expected_digest=vote.round.revision_digest
        ),
        lambda: appoint(vote, seat.person_name, seat.email, former),
    ):
        with pytest.raises(Forbidden, match="no longer your company’s signer"):
            action()
    appoint(vote, seat.person_name, seat.email)
    vote.withdraw(0)


@pytest.mark.parametrize(
    "address", [EMAIL, pytest.param("moved@company.example", marks=pytest.mark.variation)]
)
def test_user_invited_only_to_sign_is_removed_when_replaced(draft, address):
    vote = open_vote(draft, "strict")
    person_id = enrol(vote)
    db.run(change_address, vote.staff, person_id, address)
    manage(vote, requests.resend_request)
    assert find_seat(vote, person_id)
    appoint(vote)
    assert find_seat(vote, person_id) is None
    assert db.fetch(signers.list_removed_users, {vote.member_ids[0]: address}) == [address]


@pytest.mark.variation
def test_request_to_user_with_revoked_authority_names_the_cause(draft):
    vote = open_vote(draft, "strict")
    seat = find_seat(vote, enrol(vote))
    db.run(withdraw_authority, vote.staff, claim_id=seat.standing.id, reason="Changed jobs.")
    with pytest.raises(Conflict, match="no valid signing authority"):
        send_request(vote)


@pytest.mark.integration
def test_strict_link_to_issued_letter_offers_sign_in(app, make_scenario):
    issued = issue_open_vote(app, open_vote(make_scenario(now=True), "strict"))
    page = issued.open_link(issued.token)
    assert "Email me a code" not in page
    assert f"/invitation/{issued.token}" in page


def test_replaced_account_holder_cannot_act_after_issue(app, make_scenario):
    vote = open_vote(make_scenario(now=True), "strict")
    issue = issue_open_vote(app, vote).issue
    former = vote.at(vote.signatories[vote.member_ids[0]], vote.staff.at)
    seat = find_seat(vote, former.person_id)
    appoint(vote, seat.person_name, seat.email)
    appoint(vote)
    with pytest.raises(Forbidden, match="no longer your company’s signer"):
        db.run(withdraw_name, former, issue_id=issue.id)
    with pytest.raises(Forbidden, match="no longer your company’s signer"):
        db.run(set_mandate, former, campaign_id=vote.round.campaign_id, given=True)


@pytest.mark.both_databases
@pytest.mark.parametrize("depart", [remove, remove_after_address_change, hand_to_successor])
def test_removed_user_loses_links_and_emails(app, draft, depart):
    vote = open_vote(draft, "strict")
    seat = find_seat(vote, enrol(vote))
    path = f"/sign/{latest_token()}/preview.pdf"
    send_request(vote, member=1)
    depart(vote, seat)
    recipients = db.fetch(list_round_recipients, vote.round.id, [seat.member_id])[seat.member_id]
    assert EMAIL not in {recipient.email for recipient in recipients}
    assert app.test_client().get(path).mimetype != "application/pdf"
    signers = db.fetch(get_company_signers, None)
    assert [key for key, signer in signers.items() if signer.email == EMAIL] == [vote.member_ids[1]]
    status = client_for(app, vote.staff.person_id).get(f"/rounds/{vote.round.id}")
    assert f"/signers/{seat.member_id}" in status.text


@pytest.mark.parametrize("is_signer", [True, False])
def test_removal_at_standard_assurance_ends_only_the_users_own_request(app, draft, is_signer):
    vote = open_vote(draft)
    seat = find_seat(vote, vote.signatories[vote.member_ids[0]].person_id)
    email = seat.email if is_signer else EMAIL
    send_request(vote, email)
    remove(vote, seat)
    assert db.fetch(is_company_signer, seat.member_id, email) != is_signer


@pytest.mark.variation
def test_successor_without_authority_is_told_what_to_do(app, draft):
    vote = open_vote(draft, "strict")
    page = client_for(app, hand_to_successor(vote, find_seat(vote, enrol(vote)))).get("/")
    assert page.status_code == 200
    assert "verify your signing authority" in page.text


def test_replaced_user_stays_until_replaced_in_every_case(draft):
    vote = open_vote(draft, "strict")
    person_id = enrol(vote)
    campaign_id, letter_id = db.run(create_test_campaign, vote.staff, member_ids=vote.member_ids)
    join = {"campaign_id": campaign_id, "member_id": vote.member_ids[0], "join": True}
    db.run(answer_invitation, system_actor(vote.staff.at), **join)
    other = replace(vote, campaign_id=campaign_id, letter_id=letter_id)
    other.publish("First version.")
    send_request(open_vote(other, "strict"))
    appoint(vote)
    assert find_seat(vote, person_id)
    appoint(other)
    assert find_seat(vote, person_id) is None


@pytest.mark.parametrize("removed", ["account", "address"])
def test_request_for_works_ends_when_the_signer_is_removed(app, vote, removed):
    seat = find_seat(vote, vote.signatories[vote.member_ids[0]].person_id)
    signer = get_signer_actor(app, vote, send_request(vote, seat.email))
    token = send_request(vote, "works@company.example", actor=signer, use_case=requests.request_works)
    start_code_session(token)
    if removed == "account":
        remove(vote, seat)
    else:
        db.run(remove_person, vote.staff, member_id=seat.member_id, email=seat.email)
        db.run(settle_ending, vote.staff, member_id=seat.member_id, email_key=seat.email.lower())
    with pytest.raises(NotFound):
        start_code_session(token)


@pytest.mark.parametrize("obstacle", [None, "strict", "two people", "disabled"])
def test_open_letter_does_not_pass_to_a_successor_who_needs_a_step_up_or_is_disabled(draft, obstacle):
    vote = open_vote(draft, "strict" if obstacle == "strict" else "standard")
    member_id = vote.member_ids[0]
    send_request(vote)
    db.run(remove_person, vote.staff, member_id=member_id, email=EMAIL)
    configure(two_people=obstacle == "two people")
    if obstacle == "disabled":
        make_account(RIN.email, RIN.name)
        update(Person, Person.email == RIN.email, disabled_at=vote.staff.at)
    db.run(settle_ending, vote.staff, member_id=member_id, email_key=EMAIL, successor=RIN)
    holders = db.fetch(requests.get_case_signers, vote.campaign_id)
    assert [holder.email for holder in holders.values()] == ([] if obstacle else [RIN.email])
