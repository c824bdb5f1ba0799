"""Granting a seat requires a step-up proof that is bound to the user, the member and the roles."""

import itertools
import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import StepUpProof, step_up_binding, step_up_binding_with_input, system_actor
from portal.core.errors import StepUpRequiredError
from portal.core.permissions import STEP_UP_MAX_AGE, Permission, Role
from portal.identity.mfa.service import add_passkey, create_registration_options
from portal.members.invitations import handover
from portal.members.invitations.referrals import (
    get_referral_binding_parts,
    invite_referred_colleague,
    redirect_invitation,
)
from portal.members.invitations.reminders import (
    ADDRESS_CORRECTION_BINDING,
    correct_invitation_email,
    set_reminders,
)
from portal.members.invitations.service import (
    get_invitation_binding,
    invite_person,
    resend_invitation,
    revoke_invitation,
)
from portal.members.models import Invitation, Seat
from portal.members.seats.service import end_seat, grant_roles
from tests.identity.mfa.authenticator import SoftwareAuthenticator
from tests.support.actors import make_actor, make_anonymous_actor
from tests.support.factories import AT, PASSWORD, give_seat, make_member, make_person
from tests.support.members.invitations import MEMBER_ROLES, invite, read_invitation_tokens
from tests.support.sessions import (
    AccountBrowser,
    client_for,
    ensure_authenticator,
    next_code,
    restore_step_up,
    start_test_session,
)

STEP_UP_FIELD = 'class="field proof"'
SEND, SEATS = Permission.invitation_send, Permission.seat_manage
AYA, NEXT = "aya@mizuki.example", "next@mizuki.example"
_NUMBERS = itertools.count()


def manager_of(member, proof: StepUpProof | None = None):
    """Return an actor for a new manager of *member*, with only this step-up proof."""
    person = make_person(f"boss{next(_NUMBERS)}@mizuki.example", "束 長")
    give_seat(person, member, Role.manager)
    return replace(make_actor(Role.manager, person_id=person.id, member_id=member.id, at=AT), proof=proof)


def proof(about: str, permission: Permission = SEND, at=AT) -> StepUpProof:
    return StepUpProof(permission, about, at)


def with_proof(actor, step_up: StepUpProof):
    return replace(actor, proof=step_up)


def snapshot() -> list:
    """Return all invitation and seat rows."""
    with db.get_database().readers() as session:
        return [
            tuple(row)
            for table in (Invitation.__table__, Seat.__table__)
            for row in session.execute(sa.select(table).order_by(table.c.id))
        ]


def assert_step_up_required(use_case, actor, *proofs: StepUpProof | None, **arguments) -> None:
    """Assert that none of *proofs* authorizes the grant and that nothing changes."""
    before = snapshot()
    for candidate in proofs:
        with pytest.raises(StepUpRequiredError):
            db.run(use_case, replace(actor, proof=candidate), **arguments)
    assert snapshot() == before


EXPIRED_AT = AT - STEP_UP_MAX_AGE - timedelta(seconds=1)


@pytest.mark.asvs("7.5.3", "8.2.1")
def test_inviting_requires_step_up_bound_to_address_member_and_roles(mizuki):
    actor = manager_of(mizuki)
    roles = [Role.viewer, Role.signatory]
    binding = get_invitation_binding(mizuki.id, AYA, roles)
    arguments = {"email": AYA, "name": "Aya", "roles": roles, "member_id": mizuki.id, "authority": "Director"}
    assert_step_up_required(
        invite_person,
        actor,
        None,
        proof(binding, at=EXPIRED_AT),
        proof(binding, SEATS),
        proof(""),
        proof(get_invitation_binding(mizuki.id, NEXT, roles)),
        proof(get_invitation_binding(None, AYA, roles)),
        proof(get_invitation_binding(mizuki.id, AYA, [Role.viewer])),
        proof(get_invitation_binding(mizuki.id, AYA, MEMBER_ROLES)),
        **arguments,
    )
    invitation = db.run(invite_person, with_proof(actor, proof(binding)), **arguments)
    assert (invitation.email, invitation.roles) == (AYA, frozenset(roles))


def test_invitation_binding_ignores_address_case_and_role_order(mizuki):
    candidate_binding = get_invitation_binding(mizuki.id, " Aya@Mizuki.example", [Role.viewer, Role.manager])
    assert candidate_binding == get_invitation_binding(mizuki.id, AYA, [Role.manager, Role.viewer])
    assert candidate_binding != get_invitation_binding(mizuki.id, AYA, [Role.manager])
    assert step_up_binding_with_input("x", ["a", "b"]) != step_up_binding_with_input("x", ["a"], ["b"])


def test_correcting_invitation_requires_step_up_bound_to_new_address(mizuki):
    actor = manager_of(mizuki)
    invitation = invite(mizuki, roles=[Role.viewer])
    arguments = {"invitation_id": invitation.id, "email": NEXT}
    base_binding = step_up_binding(ADDRESS_CORRECTION_BINDING, invitation.id)
    binding = step_up_binding_with_input(base_binding, [NEXT])
    assert_step_up_required(
        correct_invitation_email,
        actor,
        None,
        proof(binding, at=EXPIRED_AT),
        proof(step_up_binding_with_input(base_binding, [AYA])),
        proof(get_invitation_binding(mizuki.id, NEXT, [Role.viewer])),
        **arguments,
    )
    assert db.run(correct_invitation_email, with_proof(actor, proof(binding)), **arguments).email == NEXT


@pytest.mark.variation
def test_inviting_referred_colleague_requires_step_up_bound_to_colleague(mizuki, inbox):
    actor = manager_of(mizuki)
    invitation = invite(mizuki, roles=[Role.viewer])
    (token,) = read_invitation_tokens(inbox)
    db.run(redirect_invitation, make_anonymous_actor(AT), token=token, name="Next", email=NEXT)
    arguments = {"invitation_id": invitation.id}
    binding = step_up_binding(*get_referral_binding_parts(invitation.id, NEXT))
    wrong = step_up_binding(*get_referral_binding_parts(invitation.id, AYA))
    assert_step_up_required(
        invite_referred_colleague, actor, None, proof(binding, at=EXPIRED_AT), proof(wrong), **arguments
    )
    assert db.run(invite_referred_colleague, with_proof(actor, proof(binding)), **arguments).email == NEXT


def test_handover_role_change_and_ending_seat_each_need_own_step_up(mizuki):
    actor = manager_of(mizuki)
    seat = give_seat(make_person(AYA), mizuki, Role.viewer)
    hand_over = step_up_binding_with_input(step_up_binding("hand over", seat.id), [NEXT])
    roles = step_up_binding_with_input(step_up_binding("roles", seat.id), ["contributor"])
    end = step_up_binding("end", seat.id)
    cases = {
        handover.hand_over: (hand_over, {"email": NEXT, "name": "Next"}),
        grant_roles: (roles, {"roles": [Role.contributor]}),
        end_seat: (end, {}),
    }
    for use_case, (binding, arguments) in cases.items():
        wrong = [
            proof(candidate_binding, SEATS)
            for candidate_binding, _ in cases.values()
            if candidate_binding != binding
        ]
        wrong += [
            proof(step_up_binding(seat.id), SEATS),
            proof(binding, SEATS, EXPIRED_AT),
            proof(binding, SEND),
        ]
        assert_step_up_required(use_case, actor, None, *wrong, seat_id=seat.id, **arguments)
        db.run(use_case, with_proof(actor, proof(binding, SEATS)), seat_id=seat.id, **arguments)


@pytest.mark.variation
def test_granting_more_roles_than_step_up_covers_is_rejected(mizuki):
    actor = manager_of(mizuki)
    seat = give_seat(make_person(AYA), mizuki, Role.viewer)
    viewer_proof = proof(step_up_binding_with_input(step_up_binding("roles", seat.id), ["viewer"]), SEATS)
    assert_step_up_required(
        grant_roles, actor, viewer_proof, seat_id=seat.id, roles=[Role.viewer, Role.manager]
    )


def test_resending_revoking_and_setting_reminders_need_no_step_up(mizuki):
    actor = manager_of(mizuki)
    invitation = invite(mizuki, roles=[Role.viewer])
    db.run(resend_invitation, actor, invitation_id=invitation.id)
    db.run(set_reminders, actor, invitation_id=invitation.id, remind=False)
    db.run(revoke_invitation, actor, invitation_id=invitation.id)
    assert [(row.state.value, row.sendings) for row in _invitations()] == [("revoked", 2)]


# --- on the pages ---------------------------------------------------------------------------------


@pytest.fixture
def manager(registry_app):
    """A browser signed in as a Mizuki manager who has an authenticator app, with step-up enforced."""
    restore_step_up(registry_app)
    member = make_member()
    person = make_person("boss@mizuki.example", "束 長", PASSWORD)
    seat = give_seat(person, member, Role.manager)
    ensure_authenticator(person.id)
    browser = AccountBrowser(registry_app)
    browser.client = client_for(registry_app, person.id, seat.id)
    browser.path, browser.member, browser.person = f"/members/{member.id}/invite", member, person
    return browser


FIELDS = {"name": "Aya", "roles": ["viewer"], "language": "en"}


def code() -> dict[str, str]:
    """Return the form field with the manager's next authenticator code."""
    return {"code": next_code("boss@mizuki.example")}


@pytest.mark.variation
def test_invitation_form_includes_step_up_and_retains_input(manager):
    assert STEP_UP_FIELD in manager.get(manager.path)
    text = manager.post(manager.path, 422, email=AYA, **FIELDS)
    assert f'value="{AYA}"' in text
    assert STEP_UP_FIELD in text
    assert manager.post(manager.path, email=AYA, **FIELDS, **code()) == f"/members/{manager.member.id}"


@pytest.mark.variation
def test_step_up_on_invitation_form_does_not_cover_another_address(manager):
    """The first attempt fails for another reason and leaves a valid proof for that invitee only."""
    # Sent now, so that it has not expired.
    invite(manager.member, system_actor(datetime.now(UTC)), email=AYA, roles=[Role.viewer])
    assert STEP_UP_FIELD not in manager.post(manager.path, 422, email=AYA, **FIELDS, **code())
    manager.post(manager.path, 422, email=NEXT, **FIELDS)
    assert [row.email for row in _invitations()] == [AYA]


def enrol_passkey(browser) -> SoftwareAuthenticator:
    """Register a passkey for the user who is signed in to *browser*."""
    device, grant = SoftwareAuthenticator(), start_test_session(browser.person.id)
    actor = make_actor(person_id=browser.person.id, at=datetime.now(UTC))
    actor = replace(
        actor, proof=StepUpProof(Permission.factor_change, step_up_binding(browser.person.id), actor.at)
    )
    options = db.run(create_registration_options, actor, session_id=grant.session_id)
    db.run(
        add_passkey,
        actor,
        token=grant.token,
        answer=device.create(options),
        name="Phone",
        recovery=(),
    )
    return device


def sign_form_fields(browser, device: SoftwareAuthenticator, **typed) -> str:
    """Return the passkey response that the page's script would obtain for these form fields."""
    page = browser.get(browser.path)
    attributes = re.search(r'data-for="([^"]+)"\s+data-about="([^"]+)"\s+data-typed="([^"]+)"', page)
    fields = {f"typed-{name}": typed[name] for name in attributes[3].split()}
    response = browser.client.post(
        "/passkeys/options",
        data={
            "csrf_token": browser.token(browser.path),
            "for": attributes[1],
            "about": attributes[2],
            "typed": attributes[3].split(),
            **fields,
        },
    )
    return device.sign(response.get_data(as_text=True))


def test_passkey_step_up_is_rejected_if_form_changes_after_signing(manager):
    """The script sends the bound fields when it requests the challenge, so later changes are not signed."""
    device = enrol_passkey(manager)
    for email, roles in ((NEXT, ["viewer"]), (AYA, ["viewer", "manager"])):
        assertion = sign_form_fields(manager, device, email=AYA, roles=["viewer"])
        manager.post(manager.path, 422, **{**FIELDS, "email": email, "roles": roles}, passkey=assertion)
    assert _invitations() == []
    assertion = sign_form_fields(manager, device, email=" AYA@mizuki.example ", roles=["viewer"])
    manager.post(manager.path, **FIELDS, email=AYA, passkey=assertion)
    assert [row.email for row in _invitations()] == [AYA]


def _invitations():
    with db.get_database().readers() as session:
        return list(session.scalars(sa.select(Invitation)))


@pytest.mark.variation
@pytest.mark.parametrize("path", ["address", "named"])
def test_address_correction_and_referral_pages_prompt_for_step_up(manager, path, tmp_path):
    invitation = invite(manager.member, email=AYA, roles=[Role.viewer])
    invitation_path = f"/invitations/{invitation.id}"
    arguments = {"email": NEXT} if path == "address" else {}
    if path == "named":
        token = read_invitation_tokens(tmp_path / "outbox")[-1]
        db.run(redirect_invitation, make_anonymous_actor(AT), token=token, name="Next", email=NEXT)
    page = invitation_path if path == "named" else f"{invitation_path}/{path}"
    assert STEP_UP_FIELD in manager.get(page)
    html = manager.post(f"{invitation_path}/{path}", 401 if path == "named" else 422, page=page, **arguments)
    assert STEP_UP_FIELD in html
    assert re.search(r"<details class=.ask ask-primary. open", html) or path == "address"
    manager.post(f"{invitation_path}/{path}", page=page, **arguments, **code())
    assert NEXT in [row.email for row in _invitations()]
