"""A person leaves: the seat ends, what was signed stays, a colleague goes on; authority is nobody's to hand on."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.core.permissions import Role
from portal.identity import service as identity
from portal.members import service as members
from tests.conftest import make_act
from tests.members.conftest import (
    ASSOCIATION,
    AT,
    PASSWORD,
    give_seat,
    make_member,
    make_person,
    make_verified_claim,
)
from tests.members.seats.test_authority_claims import World, _newest_token, act_of
from tests.support.sessions import start_test_session


@pytest.fixture
def world(database, inbox):
    db.run(members.set_association, system_actor(AT), **ASSOCIATION)
    return World()


def hand_over(act, seat, email="next@mizuki.example", name="次 の人"):
    return db.run(members.hand_over, act, seat_id=seat.id, email=email, name=name)


def accept(name="次 の人"):
    stranger = replace(make_act(at=AT), person_id=None)
    accepted = db.run(
        members.accept_invitation, stranger, token=_newest_token(), name=name, password=PASSWORD
    )
    return db.read(lambda s, _a: members.load_seat(s, accepted.seat_id), system_actor(AT))


def test_the_colleague_goes_on_and_the_seat_ends(world):
    db.run(
        members.grant_roles,
        world.manager,
        seat_id=world.seat.id,
        roles=[Role.viewer, Role.contributor],
        title={"ja": "課長"},
    )
    entered = start_test_session(world.clerk.id, world.seat.id, at=AT)
    sent = hand_over(world.manager, world.seat)
    assert sent.roles == {Role.viewer, Role.contributor}
    assert (
        db.read(members.get_pending_successor, world.manager, seat_id=world.seat.id) == "next@mizuki.example"
    )
    assert world.now().ended_at is None  # until it is accepted nothing changes
    with pytest.raises(Conflict):
        hand_over(world.manager, world.seat, "third@mizuki.example")
    new = accept()
    assert (new.roles, new.title, new.member_id) == (
        {Role.viewer, Role.contributor},
        {"ja": "課長"},
        world.member.id,
    )
    assert world.now().ended_at == AT
    assert db.read(lambda s, _a: identity.load_session(s, entered.token, AT), system_actor(AT)) is None


@pytest.mark.parametrize("who", ["manager", "staff"])
def test_authority_is_not_handed_over(world, who):
    """Not even by staff, whose invitation vouches for a signatory otherwise."""
    make_verified_claim(world.seat, world.manager, world.staff)
    hand_over(getattr(world, who), world.seat)
    new = accept()
    assert (new.granted, new.roles) == ({Role.viewer, Role.signatory}, {Role.viewer})
    assert (new.standing, new.claim_id) == (None, None)
    assert Role.signatory in make_verified_claim(new, world.manager, world.staff).seat.roles


def test_the_last_manager_hands_over_his_own_seat(world):
    hand_over(world.manager, world.boss_seat)
    assert accept().roles == {Role.manager}
    assert world.now(world.boss_seat).ended_at == AT


def test_the_last_manager_does_not_just_leave(world):
    for use_case, values in (
        (members.end_seat, {}),
        (members.grant_roles, {"roles": [Role.viewer]}),
    ):
        with pytest.raises((Conflict, Forbidden)):
            db.run(use_case, world.manager, seat_id=world.boss_seat.id, **values)
    assert db.read(lambda s, _a: members.is_last_manager(s, world.boss_seat.id), world.manager)
    assert not db.read(lambda s, _a: members.is_last_manager(s, world.seat.id), world.manager)
    second = make_person("m2@mizuki.example", "M")
    give_seat(second, world.member, Role.manager)
    assert not db.read(lambda s, _a: members.is_last_manager(s, world.boss_seat.id), world.manager)
    db.run(members.end_seat, world.manager, seat_id=world.boss_seat.id)
    # the association may, knowing it
    staff = world.staff
    left = db.read(lambda s, _a: members.list_active_seats(s, world.member.id, Role.manager), staff)
    db.run(members.end_seat, staff, seat_id=left[0].id)


def test_two_managers_who_end_each_other_leave_one(world):
    from tests.signoffs.test_races import at_once

    second = make_person("m2@mizuki.example", "M")
    seat = give_seat(second, world.member, Role.manager)
    other = act_of(second, Role.manager, member=world.member)
    results = at_once(
        lambda: db.run(members.end_seat, world.manager, seat_id=seat.id) or "ended",
        lambda: db.run(members.end_seat, other, seat_id=world.boss_seat.id) or "ended",
    )
    assert results.count("ended") == 1
    assert (
        len(db.read(lambda s, _a: members.list_active_seats(s, world.member.id, Role.manager), world.staff))
        == 1
    )


def test_what_is_refused(world):
    with pytest.raises(ValidationError):
        hand_over(world.manager, world.seat, "CLERK@mizuki.example")
    with pytest.raises(ValidationError):
        hand_over(world.manager, world.seat, "no address")
    other = make_member("b", "B Inc.", "", "")
    theirs = give_seat(make_person("x@b.example", "X"), other, Role.viewer)
    with pytest.raises(NotFound):
        hand_over(world.manager, theirs)
    with pytest.raises(Forbidden):
        hand_over(act_of(world.clerk, Role.signatory, member=world.member), world.seat)
    db.run(members.end_seat, world.manager, seat_id=world.seat.id)
    with pytest.raises(Conflict):
        hand_over(world.manager, world.seat)
    assert db.read(members.list_invitations, world.manager, member_id=world.member.id) == ()
