"""Who controls staff seats, and how signing authority depends on a stated basis and the verified name."""

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Forbidden, ValidationError
from portal.core.permissions import Role
from portal.identity.people.service import edit_account
from portal.members.invitations.answers import accept_invitation
from portal.members.invitations.service import invite_person, resend_invitation, revoke_invitation
from portal.members.seats import service as seats_service
from portal.members.seats.authority import list_pending_claims
from portal.members.seats.service import end_seat, grant_roles, list_active_seats, seat_for_session
from tests.support.actors import make_actor
from tests.support.factories import (
    AT,
    PASSWORD,
    create_association,
    give_seat,
    make_member,
    make_person,
)
from tests.support.members.authority import make_verified_claim
from tests.support.members.invitations import read_invitation_tokens
from tests.support.worker import run_jobs


def load_seat(seat_id):
    return db.read(lambda s, _a: seats_service.load_seat(s, seat_id), system_actor(AT))


def rename(person, name):
    actor = make_actor(person_id=person.id, at=AT)
    return db.run(edit_account, actor, name=name, language="ja")


def actor_for(person, *roles):
    return make_actor(*roles, person_id=person.id, at=AT)


# --- staff seats ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "role",
    [
        Role.officer,
        pytest.param(Role.auditor, marks=pytest.mark.variation),
        pytest.param(Role.administrator, marks=pytest.mark.variation),
    ],
)
def test_case_manager_cannot_manage_staff_seats(database, role):
    give_seat(make_person("first@alliance.example"), None, Role.administrator)
    seat = give_seat(make_person(), None, role)
    actor = actor_for(make_person("c@alliance.example"), Role.case_manager)
    for use_case, values in (
        (end_seat, {}),
        (grant_roles, {"roles": [role]}),
        (grant_roles, {"roles": [role], "title": {"en": "President"}}),
    ):
        with pytest.raises(Forbidden):
            db.run(use_case, actor, seat_id=seat.id, **values)
    administrator = actor_for(make_person("a@alliance.example"), Role.administrator)
    db.run(end_seat, administrator, seat_id=seat.id)
    assert load_seat(seat.id).ended_at == AT


def test_case_manager_cannot_resend_or_revoke_staff_invitations(database, inbox):
    create_association()
    invitation = db.run(
        invite_person,
        system_actor(AT),
        email="o@alliance.example",
        name="",
        roles=[Role.officer],
        member_id=None,
    )
    actor = actor_for(make_person("c@alliance.example"), Role.case_manager)
    for use_case in (resend_invitation, revoke_invitation):
        with pytest.raises(Forbidden):
            db.run(use_case, actor, invitation_id=invitation.id)
    administrator = actor_for(make_person("a@alliance.example"), Role.administrator)
    assert db.run(resend_invitation, administrator, invitation_id=invitation.id).sendings == 2
    db.run(revoke_invitation, administrator, invitation_id=invitation.id)


# --- basis of authority ---------------------------------------------------------------------------


def test_signatory_seat_requires_basis_of_authority(database):
    member, person = make_member(), make_person()
    for authority in ("", "  "):
        with pytest.raises(ValidationError):
            give_seat(person, member, Role.signatory, authority=authority)


# --- the name that was verified -------------------------------------------------------------------


def test_renamed_signatory_loses_role_until_verified_again(database, inbox):
    member, person = make_member(), make_person()
    seat = give_seat(person, member, Role.signatory, Role.viewer, authority="Director")
    assert seat.roles == {Role.signatory, Role.viewer}
    rename(person, "水城　彩")  # A different kind of space is not a name change.
    assert not load_seat(seat.id).unverified
    rename(person, "Somebody Else")
    renamed = load_seat(seat.id)
    assert renamed.unverified
    assert renamed.roles == {Role.viewer}
    session_seat, _ = db.read(lambda s, _a: seat_for_session(s, person.id, seat.id), system_actor(AT))
    assert session_seat.roles == {Role.viewer}
    assert db.read(lambda s, _a: list_active_seats(s, member.id, Role.signatory), system_actor(AT)) == ()
    manager = make_actor(Role.manager, member_id=member.id, person_id=make_person("b@x.example").id, at=AT)
    staff = actor_for(make_person("s@alliance.example", "局"), Role.case_manager)
    verified = make_verified_claim(seat, manager, staff).seat
    assert (verified.roles, verified.verified_name) == ({Role.signatory, Role.viewer}, "Somebody Else")
    rename(person, "Samuel Reed")
    run_jobs(AT)
    (claim,) = db.read(list_pending_claims, staff)
    assert (claim.basis, len(claim.evidence)) == (verified.standing.basis, 1)


def test_renamed_officer_loses_role_until_name_is_restored(database):
    person = make_person(name="空木 誠")
    seat = give_seat(person, None, Role.officer, Role.auditor)
    rename(person, "Somebody Else")
    assert load_seat(seat.id).roles == {Role.auditor}
    rename(person, "空木 誠")
    assert load_seat(seat.id).roles == {Role.officer, Role.auditor}


def test_signatory_accepting_under_different_name_is_unverified(database, inbox):
    """Staff verified the name in the invitation, not the name that the invitee enters."""
    create_association()
    member = make_member()
    staff = actor_for(make_person("s@alliance.example"), Role.case_manager)
    seats = {}
    for address, invited_name, typed_name in (
        ("a@x.example", "水城 彩", "水城彩"),
        ("b@x.example", "水城 彩", "Impostor"),
        ("c@x.example", "", "水城 彩"),
    ):
        db.run(
            invite_person,
            staff,
            email=address,
            name=invited_name,
            roles=[Role.signatory],
            member_id=member.id,
            authority="Director",
        )
        anonymous = make_actor(at=AT, person_id="")
        from dataclasses import replace

        accepted = db.run(
            accept_invitation,
            replace(anonymous, person_id=None),
            token=read_invitation_tokens(inbox)[-1],
            name=typed_name,
            password=PASSWORD,
        )
        seats[address] = load_seat(accepted.seat_id)
    assert [seat.unverified for seat in seats.values()] == [False, True, False]
