"""The limits on a code from the sign-in page, and the cases that its session reaches."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.actor import Factor, FactorKind, system_actor
from portal.core.errors import Forbidden, RateLimitExceeded, ValidationError
from portal.core.permissions import Permission, Role
from portal.identity.sessions import load_session, open_session
from portal.members.invitations.service import invite_person
from portal.members.models import Invitation, InvitationState, Member
from portal.members.people.appointments import clear_appointee
from portal.signoffs.requests import grants, links, mailbox
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.models import SignatureRequest
from tests.support.factories import add_user, configure
from tests.support.rows import insert, insert_row, update
from tests.support.scenarios.link_signer import ask, read_secrets, sign_in, visitor
from tests.support.sessions import ensure_authenticator
from tests.support.signoffs.requests import (
    EMAIL,
    create_account,
    dismiss_requests,
    manage,
    open_vote,
    send_request,
    start_code_session,
)


def list_companies(grant):
    return [role.member_id for role in db.read(mailbox.list_roles, visitor(), token=grant.token)]


def test_code_has_ten_digits_and_works_for_ten_minutes_for_its_browser_and_address(vote):
    send_request(vote)
    send_request(vote, "other@company.example", member=1)
    own, other = ask(EMAIL.upper()), ask()
    assert len(own["code"]) == 10
    for actor, change in (
        (visitor(), {"browser_token": other["browser_token"]}),
        (visitor(), {"email": "other@company.example"}),
        (visitor(minutes=10), {}),
    ):
        with pytest.raises(ValidationError):
            mailbox.sign_in(actor, **own | change)
    assert list_companies(mailbox.sign_in(visitor(), **own)) == [vote.member_ids[0]]
    assert mailbox.sign_in(visitor(minutes=9), **own)  # A repeat, which extends nothing.
    for actor, change in ((visitor(), {"browser_token": other["browser_token"]}), (visitor(minutes=10), {})):
        with pytest.raises(ValidationError):
            mailbox.sign_in(actor, **own | change)


@pytest.mark.both_databases
def test_browser_has_three_live_codes_and_using_one_ends_all(vote):
    send_request(vote)
    elsewhere = ask(actor=visitor(9))
    sent = [ask(actor=visitor(number), browser_token="browser") for number in range(4)]
    with pytest.raises(ValidationError):
        mailbox.sign_in(visitor(), **sent[0])
    assert mailbox.sign_in(visitor(), **sent[1])
    for code in sent[2:]:
        with pytest.raises(ValidationError):
            mailbox.sign_in(visitor(), **code)
    assert mailbox.sign_in(visitor(), **elsewhere)


def test_twenty_wrong_guesses_lock_the_address_for_a_day_but_not_its_link(vote):
    token = send_request(vote)
    for number in range(20):
        if number % 10 == 9:
            sign_in()  # Neither a new code nor a correct one resets the count.
        email = EMAIL.upper() if number % 2 else EMAIL
        with pytest.raises(ValidationError):  # Concurrent requests are counted out of order.
            mailbox.sign_in(visitor(number + 1, seconds=-number), email=email, browser_token="", code="0")
    with pytest.raises(RateLimitExceeded):
        sign_in(hours=23)
    assert start_code_session(token)
    assert sign_in(hours=25)


@pytest.mark.parametrize(
    ("email", "sent"), [(EMAIL, 10), pytest.param("unknown@company.example", 0, marks=pytest.mark.variation)]
)
def test_any_address_allows_ten_unused_codes_a_day(vote, email, sent):
    token = send_request(vote)
    for number in range(10):
        ask(email, visitor(number))
    with pytest.raises(RateLimitExceeded):
        ask(email, visitor(99, hours=23))
    assert len(read_secrets("signoffs/code", email)) == sent
    assert start_code_session(token)


def guess(email, actor):
    with pytest.raises(ValidationError):
        mailbox.sign_in(actor, email=email, browser_token="", code="0")


@pytest.mark.variation
@pytest.mark.parametrize(
    ("attempt", "email", "allowed"),
    [(ask, EMAIL, 3), (guess, EMAIL, 5), (ask, "{}@company.example", 50), (guess, "{}@company.example", 50)],
)
def test_one_network_is_slowed_down_without_blocking_another(vote, attempt, email, allowed):
    actor = visitor()
    for number in range(allowed):
        attempt(email.format(number), actor)
    with pytest.raises(RateLimitExceeded):
        attempt(email.format(allowed), actor)
    attempt(email.format(allowed), replace(actor, address="203.0.113.9"))


@pytest.mark.parametrize(
    "reason",
    [
        "second factor",
        pytest.param("everyone", marks=pytest.mark.variation),
        pytest.param("provider", marks=pytest.mark.variation),
    ],
)
def test_code_does_not_bypass_stronger_sign_in(vote, reason):
    person, member_id = create_account(), vote.member_ids[0]
    send_request(vote)
    update(Member, Member.id == member_id, contact_email=EMAIL)
    grant, unused = sign_in(), ask()
    if reason == "second factor":
        ensure_authenticator(person.id)
    elif reason == "everyone":
        configure(second_factor_for_all=True)
    else:
        provider = {"member_id": member_id, "domains": ["company.example"]}
        db.run(lambda session, _actor: insert(session, "oidc_provider", **provider), vote.staff)
    assert ask()["code"] == unused["code"]
    with pytest.raises(Forbidden):
        mailbox.sign_in(visitor(), **unused)
    assert list_companies(grant) == []


def test_contact_signs_in_but_reaches_no_strict_case(draft):
    send_request(open_vote(draft, "strict"))
    update(Member, contact_email=EMAIL)
    assert ask()["code"] is None
    configure(assurance="standard")
    assert list_companies(sign_in()) == []


def test_no_code_for_revoked_signer_or_former_members_contact(vote):
    send_request(vote)
    manage(vote, dismiss_requests)
    update(Member, Member.id == vote.member_ids[1], contact_email=EMAIL, left_at=visitor().at)
    assert ask()["code"] is None


def test_colleague_who_provides_works_gets_no_code(vote):
    send_request(vote)
    db.run(lambda session, _: clear_appointee(session, vote.member_ids[0], EMAIL), vote.staff)
    update(SignatureRequest, for_works=True)
    assert ask()["code"] is None


def test_lookalike_domain_reaches_only_its_own_case(vote):
    send_request(vote, "legal@strasse.example")
    send_request(vote, "legal@straße.example", member=1)
    assert list_companies(sign_in("legal@strasse.example")) == [vote.member_ids[0]]
    assert ask("legal@straße.example")["code"] is None


@pytest.mark.parametrize("replaced", ["signer", "links"])
def test_replacement_ends_access_to_that_company_only(vote, replaced):
    send_request(vote)
    send_request(vote, member=1)
    grant = sign_in()
    vote.staff = vote.at(vote.staff, visitor().at)
    if replaced == "signer":
        send_request(vote, "successor@company.example")
    else:
        manage(vote, requests.resend_request)
    assert list_companies(grant) == [vote.member_ids[1]]
    assert (vote.member_ids[0] in list_companies(sign_in())) is (replaced == "links")


def test_session_acts_after_link_has_expired(vote):
    token, later = send_request(vote), visitor(days=40)
    grant = sign_in(days=40)
    (role,) = db.read(mailbox.list_roles, later, token=grant.token)
    factors = db.fetch(load_session, grant.token, later.at).factors
    actor = mailbox.act_as(replace(later, factors=factors), role)
    assert db.run(
        grants.require_declared_authority, actor, permission=Permission.signoff_place, binding=False
    )
    assert db.read(links.find_unexpired_request_id, actor, token) is None


def test_password_session_needs_the_link_for_a_company_without_its_seat(vote):
    send_request(vote)
    factors = [Factor(FactorKind.password, visitor().at)]
    grant = db.run(open_session, visitor(), person_id=create_account().id, factors=factors)
    assert list_companies(grant) == []


@pytest.mark.parametrize("lacks", ["", "second factor", "invitation", "proof of the address"])
def test_invited_user_with_a_second_factor_reaches_requests_for_other_companies(vote, lacks):
    send_request(vote)
    person = create_account()
    add_user(Role.contributor, member_id=vote.member_ids[1], person_id=person.id)
    if lacks != "invitation":
        values = {
            "email": EMAIL,
            "name": "Kana",
            "roles": [Role.contributor],
            "member_id": vote.member_ids[2],
        }
        invitation = db.run(invite_person, system_actor(visitor().at), **values)
        update(Invitation, state=InvitationState.accepted, answered_at=visitor().at)
    if lacks == "proof of the address":  # Before 0.8, a forwarded letter's link could accept it.
        insert_row("invitation_link", token_hash="0" * 64, invitation_id=invitation.id)
    kinds = [FactorKind.password] if lacks == "second factor" else [FactorKind.password, FactorKind.totp]
    factors = [Factor(kind, visitor().at) for kind in kinds]
    grant = db.run(open_session, visitor(), person_id=person.id, factors=factors)
    assert list_companies(grant) == ([] if lacks else [vote.member_ids[0]])
