"""The invitation that a letter's link carries is answered only with proof of its address."""

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.core.permissions import Role
from portal.identity.login.emailed_codes import MAX_WRONG_CODES
from portal.members.invitations.answers import accept_invitation, decline_invitation
from portal.members.invitations.referrals import redirect_invitation
from portal.members.invitations.service import resend_invitation
from portal.signoffs.requests.service import renew_link
from portal.signoffs.rounds.reminders import send_link
from tests.support.actors import anonymous_actor
from tests.support.factories import PASSWORD, configure
from tests.support.queued_mail import find_last, read_mail
from tests.support.scenarios.office import JANE, YAMADA
from tests.support.signoffs.requests import create_account


@pytest.fixture
def jane(acme):
    configure(assurance="strict")
    acme.send()
    jane = acme.browse_as()
    return jane.open(jane.link).follow("Set up your account")


def accept(person, path):
    return person.force(path, answer="accept", name="Pat", password=PASSWORD)


def test_link_alone_neither_accepts_declines_nor_refers(acme, jane):
    for use_case, values in (
        (accept_invitation, {"password": PASSWORD}),
        (decline_invitation, {"reason": ""}),
        (redirect_invitation, {"name": "Pat", "email": "pat@advisers.example"}),
    ):
        for actor in (anonymous_actor(), acme.staff):
            with pytest.raises(Conflict, match="Confirm your email address"):
                db.run(use_case, actor, token=jane.link.removeprefix("/sign/"), **values)


def test_code_and_proof_hold_for_one_browser_and_one_invitation(acme, jane):
    adviser = acme.browse_as().open(jane.url).press("Email me a code")
    jane.press("Email me a code")
    assert "incorrect or has expired" in adviser.enter_code().text
    assert jane.enter_code().has_field("password")
    assert accept(adviser, jane.url).status == 422
    assert accept(jane, acme.browse_as(YAMADA).link.replace("/sign/", "/invitation/")).status == 422
    assert acme.count("invitation WHERE state = 'accepted'") == 0


def test_code_and_proof_expire(acme, jane):
    jane.press("Email me a code")
    acme.wait(minutes=11)
    assert "incorrect or has expired" in jane.enter_code().text
    jane.press("Send a new code").enter_code()
    acme.wait(minutes=31)
    assert "Confirm your email address" in jane.choose_password().text
    assert jane.prove_address().choose_password().has_field("naming")


@pytest.mark.variation
def test_page_can_be_closed_while_the_code_is_awaited(jane):
    jane.press("Email me a code").open(jane.link).follow("Set up your account").enter_code()
    assert "You have declined" in jane.press("Decline invitation").text


def test_code_does_not_open_an_existing_account(jane):
    create_account(JANE, "Jane Smith")
    assert not jane.prove_address().has_field("password")
    assert "You already have an account" in accept(jane, jane.url).text
    jane.follow("Sign in").enter_password().press("Accept invitation")
    assert jane.pass_second_step().has_field("naming")


def test_wrong_codes_lock_the_invitation_until_staff_send_a_new_link(acme, jane):
    jane.press("Email me a code")
    for _ in range(MAX_WRONG_CODES):
        acme.wait(minutes=16)
        jane.press("Continue", email_code="wrong")
    db.run(renew_link, anonymous_actor(), token=jane.link.removeprefix("/sign/"))
    assert "Too many incorrect codes" in jane.press("Send a new code").text
    db.run(send_link, acme.staff, letter_id=acme.round.letter_id, member_id=acme.id)
    assert jane.open(jane.link).follow("Set up your account").prove_address().has_field("password")


@pytest.mark.variation
def test_codes_and_guesses_are_rate_limited(acme, jane):
    acme.clock.move_to(acme.staff.at, tick=False)
    before = len(read_mail(JANE))
    for _ in range(4):
        jane.force(jane.url, answer="send_code")
    assert len(read_mail(JANE)) == before + 3
    for _ in range(5):
        jane.press("Continue", email_code="wrong")
    assert "Too many attempts" in jane.enter_code().text


@pytest.mark.variation
def test_invitation_that_is_sent_by_itself_needs_no_code(acme, jane):
    (invitation_id,) = acme.office.column(f"SELECT id FROM invitation WHERE email = '{JANE}'")
    db.run(resend_invitation, acme.staff, invitation_id=invitation_id)
    assert accept(jane, jane.url).status == 422
    jane.open(find_last(JANE, r"/invitation/[\w-]+")).choose_password()
    acme.invite("kai@acme.example", Role.viewer).choose_password()
    assert acme.count("invitation WHERE state = 'accepted'") == 2


def test_earlier_link_still_needs_and_takes_the_code(acme, jane):
    first = jane.link
    db.run(renew_link, anonymous_actor(), token=first.removeprefix("/sign/"))
    assert accept(jane.open(first).follow("Set up your account"), jane.url).status == 422
    assert jane.prove_address().choose_password().has_field("naming")
