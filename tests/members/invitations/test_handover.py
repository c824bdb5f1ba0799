"""Handing a seat over to a colleague: the old seat ends, and a signer's authority is not transferred."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.core.permissions import Role
from portal.identity.sessions import load_session
from portal.members.invitations.answers import accept_invitation
from portal.members.invitations.handover import get_pending_successor
from portal.members.invitations.service import list_invitations
from portal.members.seats.safeguards import is_last_manager
from portal.members.seats.service import end_seat, grant_roles, list_active_seats, load_seat
from tests.support.actors import make_actor
from tests.support.factories import (
    AT,
    PASSWORD,
    create_association,
    give_seat,
    make_member,
    make_person,
)
from tests.support.members.authority import World, actor_for, make_verified_claim
from tests.support.members.invitations import hand_over, newest_token
from tests.support.sessions import start_test_session


@pytest.fixture
def world(database, inbox):
    create_association()
    return World()


def accept(name="次 の人"):
    anonymous = replace(make_actor(at=AT), person_id=None)
    accepted = db.run(accept_invitation, anonymous, token=newest_token(), name=name, password=PASSWORD)
    return db.read(lambda s, _a: load_seat(s, accepted.seat_id), system_actor(AT))


@pytest.mark.variation
def test_accepted_handover_transfers_roles_and_ends_old_seat(world):
    db.run(
        grant_roles,
        world.manager,
        seat_id=world.seat.id,
        roles=[Role.viewer, Role.contributor],
        title={"ja": "課長"},
    )
    grant = start_test_session(world.clerk.id, world.seat.id, at=AT)
    invitation = hand_over(world.manager, world.seat)
    assert invitation.roles == {Role.viewer, Role.contributor}
    assert db.read(get_pending_successor, world.manager, seat_id=world.seat.id) == "next@mizuki.example"
    assert world.load_seat().ended_at is None  # Nothing changes until acceptance.
    with pytest.raises(Conflict):
        hand_over(world.manager, world.seat, "third@mizuki.example")
    new_seat = accept()
    assert (new_seat.roles, new_seat.title, new_seat.member_id) == (
        {Role.viewer, Role.contributor},
        {"ja": "課長"},
        world.member.id,
    )
    assert world.load_seat().ended_at == AT
    assert db.read(lambda s, _a: load_session(s, grant.token, AT), system_actor(AT)) is None


@pytest.mark.parametrize("actor_name", ["manager", pytest.param("staff", marks=pytest.mark.variation)])
def test_handover_does_not_transfer_signing_authority(world, actor_name):
    """This also applies to staff, whose invitations normally verify a signatory."""
    make_verified_claim(world.seat, world.manager, world.staff)
    hand_over(getattr(world, actor_name), world.seat)
    new_seat = accept()
    assert (new_seat.granted, new_seat.roles) == ({Role.viewer, Role.signatory}, {Role.viewer})
    assert (new_seat.standing, new_seat.claim_id) == (None, None)
    assert Role.signatory in make_verified_claim(new_seat, world.manager, world.staff).seat.roles


@pytest.mark.variation
def test_last_manager_can_hand_over_own_seat(world):
    hand_over(world.manager, world.boss_seat)
    assert accept().roles == {Role.manager}
    assert world.load_seat(world.boss_seat).ended_at == AT


def test_last_manager_cannot_leave_but_staff_can_end_the_seat(world):
    for use_case, values in (
        (end_seat, {}),
        (grant_roles, {"roles": [Role.viewer]}),
    ):
        with pytest.raises((Conflict, Forbidden)):
            db.run(use_case, world.manager, seat_id=world.boss_seat.id, **values)
    assert db.read(lambda s, _a: is_last_manager(s, world.boss_seat.id), world.manager)
    assert not db.read(lambda s, _a: is_last_manager(s, world.seat.id), world.manager)
    second = make_person("m2@mizuki.example", "M")
    give_seat(second, world.member, Role.manager)
    assert not db.read(lambda s, _a: is_last_manager(s, world.boss_seat.id), world.manager)
    db.run(end_seat, world.manager, seat_id=world.boss_seat.id)
    # Staff can remove the last manager.
    staff = world.staff
    remaining = db.read(lambda s, _a: list_active_seats(s, world.member.id, Role.manager), staff)
    db.run(end_seat, staff, seat_id=remaining[0].id)


@pytest.mark.variation
def test_managers_removing_each_other_concurrently_leaves_one(world):
    from tests.support.races import run_concurrently

    second = make_person("m2@mizuki.example", "M")
    seat = give_seat(second, world.member, Role.manager)
    other_manager = actor_for(second, Role.manager, member=world.member)
    results = run_concurrently(
        lambda: db.run(end_seat, world.manager, seat_id=seat.id) or "ended",
        lambda: db.run(end_seat, other_manager, seat_id=world.boss_seat.id) or "ended",
    )
    assert results.count("ended") == 1
    assert len(db.read(lambda s, _a: list_active_seats(s, world.member.id, Role.manager), world.staff)) == 1


def test_handover_rejects_invalid_address_wrong_actor_and_ended_seat(world):
    with pytest.raises(ValidationError):
        hand_over(world.manager, world.seat, "CLERK@mizuki.example")
    with pytest.raises(ValidationError):
        hand_over(world.manager, world.seat, "no address")
    other = make_member("b", "B Inc.", "", "")
    other_seat = give_seat(make_person("x@b.example", "X"), other, Role.viewer)
    with pytest.raises(NotFound):
        hand_over(world.manager, other_seat)
    with pytest.raises(Forbidden):
        hand_over(actor_for(world.clerk, Role.signatory, member=world.member), world.seat)
    db.run(end_seat, world.manager, seat_id=world.seat.id)
    with pytest.raises(Conflict):
        hand_over(world.manager, world.seat)
    assert db.read(list_invitations, world.manager, member_id=world.member.id) == ()
