"""A signer whose company uses single sign-on always has a way to sign."""

from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.core.errors import Conflict, Forbidden, StepUpRequiredError
from portal.core.permissions import Role
from portal.identity.people.service import find_person
from portal.identity.sso import presets
from portal.identity.sso.providers import enable_provider
from portal.members.accounts import send_password_link
from portal.members.seats.service import end_seat, list_active_seats
from portal.signoffs.requests.service import request_signature
from tests.support.factories import PASSWORD, configure
from tests.support.queued_mail import find_last
from tests.support.scenarios.office import JANE
from tests.support.scenarios.ways_in import COMPANY_ACCEPT, COMPANY_SIGN_IN, RECORDED
from tests.support.signoffs.requests import create_account

KAI = "kai@acme.example"


def open_invitation(acme, max_age=timedelta(hours=12), **claims):
    acme.add_provider(max_age)
    acme.send()
    jane = acme.browse_as(**claims)
    return jane.open(jane.link).follow("Set up your account")


def join(acme, **options):
    return open_invitation(acme, **options).follow(COMPANY_ACCEPT).pass_second_step()


def test_code_does_not_give_a_password_where_a_provider_covers_the_address(acme):
    jane = open_invitation(acme).prove_address()
    assert not jane.has_field("password")
    jane.force(jane.url, answer="accept", name="Jane Smith", password=PASSWORD)
    assert "Accept this invitation with your company account" in jane.text
    assert db.fetch(find_person, JANE) is None


@pytest.mark.parametrize("verified", [None, pytest.param(False, marks=pytest.mark.variation)])
def test_code_proves_an_unverified_address_once(acme, verified):
    jane = join(acme, email_verified=verified)
    assert acme.count("oidc_identity") == 0
    assert jane.prove_address().follow(COMPANY_ACCEPT).has_field("naming")
    later = acme.browse_as(email_verified=verified).open(jane.link).follow(COMPANY_SIGN_IN)
    assert RECORDED in later.approve().text


@pytest.mark.parametrize("reason", ["email-other", "known-address"])
def test_code_links_neither_another_address_nor_an_existing_account(acme, reason):
    email = KAI if reason == "email-other" else JANE
    jane = open_invitation(acme, email=email, email_verified=False).prove_address()
    create_account(JANE)
    assert reason in jane.follow(COMPANY_ACCEPT).text
    assert acme.count("oidc_identity") == 0


def test_signer_confirms_at_the_provider_after_15_minutes_and_keeps_the_answer(acme):
    jane = join(acme)
    acme.wait(minutes=16)
    assert "sign in again with your company account" in jane.open(jane.link).text
    jane.approve(works_titles="\r\n".join(f"雲の駅 第{n}巻" for n in range(200))).follow(COMPANY_SIGN_IN)
    assert "prompt=login" in jane.authorization_url
    assert (acme.count("signoff"), acme.count("works_row")) == (0, 0)
    assert RECORDED in jane.press("Send what I entered").text
    assert acme.count("works_row") == 200


@pytest.mark.variation
@pytest.mark.parametrize("can_prompt", [True, False])
def test_provider_without_authentication_times_starts_a_new_session(acme, monkeypatch, can_prompt):
    monkeypatch.setattr(presets, "supports_reauthentication", lambda _issuer: can_prompt)
    jane = join(acme, max_age=None, auth_time=None)
    acme.wait(minutes=16)
    assert RECORDED in jane.approve().follow(COMPANY_SIGN_IN).press("Send what I entered").text
    assert ("prompt=login" in jane.authorization_url) == can_prompt


@pytest.mark.variation
@pytest.mark.parametrize(("minutes", "status"), [(16, 403), (60, 200)])
def test_stored_answer_is_not_offered_to_another_user(acme, minutes, status):
    jane = join(acme, max_age=None)
    kai = acme.invite(KAI, Role.viewer).follow(COMPANY_ACCEPT)
    acme.wait(minutes=minutes)
    jane.approve().claims = kai.claims
    assert jane.follow(COMPANY_SIGN_IN).status == status
    assert "Send what I entered" not in jane.text


def test_provider_alone_does_not_confirm_a_signature_at_strict(acme):
    configure(assurance="strict")
    jane = join(acme).press("Approve and sign")
    assert (jane.status, acme.count("signoff")) == (422, 0)


@pytest.mark.parametrize("has_joined", [True, pytest.param(False, marks=pytest.mark.variation)])
def test_link_takes_a_code_while_the_provider_is_disabled(acme, has_joined):
    jane = join(acme) if has_joined else open_invitation(acme)
    acme.disable_provider()
    assert RECORDED in jane.open(jane.link).sign().text


@pytest.mark.variation
def test_enabling_the_provider_again_ends_a_code_session(acme):
    jane = join(acme)
    acme.disable_provider()
    jane.open(jane.link).start_session()
    db.run(enable_provider, acme.staff, provider_id=acme.provider_id)
    assert not jane.open(jane.link).has_field("naming")


@pytest.mark.parametrize("level", ["standard", pytest.param("strict", marks=pytest.mark.variation)])
def test_user_with_a_second_factor_gets_a_password_from_an_administrator(acme, level):
    configure(assurance=level)
    jane = join(acme)
    if level == "standard":
        jane.open("/account/second-factor").pass_second_step()
    acme.disable_provider()
    assert "Ask the association to send you a link" in jane.open(jane.link).text

    staff = acme.browse_as_staff().open(f"/people/{db.fetch(find_person, JANE).id}")
    staff.press("Send password link", code=acme.get_staff_code())
    acme.wait(days=2)
    jane.open(find_last(JANE, r"/reset/[\w-]+")).press("Set password", new=PASSWORD)
    jane.open(jane.link).follow("Sign in to continue").press("Sign in", email=JANE, password=PASSWORD)
    assert not jane.has_field("naming")
    assert RECORDED in jane.pass_second_step().approve().text


def test_password_link_needs_an_administrator_and_an_account_without_a_password(office):
    person_id = create_account(JANE).id
    for actor, error in (
        (replace(office.staff, roles=frozenset({Role.case_manager})), Forbidden),
        (replace(office.staff, proof=None), StepUpRequiredError),
        (office.staff, Conflict),
    ):
        with pytest.raises(error):
            db.run(send_password_link, actor, person_id=person_id)


@pytest.mark.variation
@pytest.mark.parametrize("level", ["standard", "strict"])
def test_removed_user_who_is_asked_again_returns_through_the_provider(acme, level):
    configure(assurance=level)
    join(acme)
    (seat,) = db.fetch(list_active_seats, acme.id)
    db.run(end_seat, acme.staff, seat_id=seat.id)
    target = {"round_id": acme.round.id, "member_id": acme.id}
    db.run(request_signature, acme.staff, name="Jane Smith", email=JANE, **target)
    jane = acme.browse_as()
    jane.open(jane.link).follow("Continue").follow(COMPANY_ACCEPT).pass_second_step()
    assert RECORDED in jane.approve().text


@pytest.mark.variation
def test_signer_and_staff_are_told_that_a_sister_company_needs_a_password(acme):
    join(acme)
    acme.send_next_letter(f"Delta GmbH, Jane Smith, {JANE}")
    jane = acme.browse_as()
    assert "Ask the association to send you a link" in jane.open(jane.link).text
    assert "send them a password link" in acme.browse_as_staff().open(f"/rounds/{acme.round.id}").text
