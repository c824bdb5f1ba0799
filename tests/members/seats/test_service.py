"""Seats: who acts for which member, that users cannot grant themselves roles, and what ends with a seat."""

from dataclasses import replace
from datetime import timedelta

import pytest
from sqlalchemy import insert
from sqlalchemy.exc import IntegrityError

from portal import db
from portal.core.actor import StepUpProof, system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, StepUpRequiredError
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.identity.login.service import sign_in
from portal.identity.sessions import load_session
from portal.members.models import Seat
from portal.members.seats.authority import list_pending_claims
from portal.members.seats.service import (
    add_seat,
    choose_seat,
    end_seat,
    get_seat,
    grant_roles,
    list_active_seats,
    list_person_seats,
    list_seats,
    seat_for_session,
)
from tests.support.actors import make_actor
from tests.support.factories import AT, PASSWORD, give_seat, make_member, make_person
from tests.support.members.authority import submit_claim, verify_claim


def manager_of(member, person=None):
    return make_actor(Role.manager, member_id=member.id, person_id=person and person.id, at=AT)


@pytest.mark.variation
def test_seat_is_selected_automatically_only_if_user_has_exactly_one(database):
    first_member, second_member, person = make_member(), make_member("b", "B", "", ""), make_person()
    assert db.read(lambda s, a: seat_for_session(s, person.id, None), system_actor(AT)) == (None, 0)
    first = give_seat(person, first_member, Role.viewer)
    assert db.read(lambda s, a: seat_for_session(s, person.id, None), system_actor(AT)) == (first, 1)
    second = give_seat(person, second_member, Role.signatory, authority="Director")
    assert db.read(lambda s, a: seat_for_session(s, person.id, None), system_actor(AT)) == (None, 2)
    chosen, count = db.read(lambda s, a: seat_for_session(s, person.id, second.id), system_actor(AT))
    assert (chosen.member_names, chosen.roles, count) == (second_member.names, {Role.signatory}, 2)


def test_session_can_choose_only_its_own_users_seat(database):
    member, person, other = make_member(), make_person(password=PASSWORD), make_person("ken@x.example")
    own_seat, other_seat = give_seat(person, member, Role.viewer), give_seat(other, member, Role.viewer)
    grant = sign_in(make_actor(at=AT), email=person.email, password=PASSWORD)
    actor = make_actor(person_id=person.id, at=AT)
    new_grant = db.run(choose_seat, actor, session_id=grant.session_id, seat_id=own_seat.id)
    assert db.read(lambda s, a: load_session(s, grant.token, AT), actor) is None
    with pytest.raises(NotFound):
        db.run(choose_seat, actor, session_id=grant.session_id, seat_id=other_seat.id)
    with pytest.raises(NotFound):  # Another user's session.
        db.run(
            choose_seat,
            make_actor(person_id=other.id, at=AT),
            session_id=grant.session_id,
            seat_id=other_seat.id,
        )
    view = db.read(lambda s, a: load_session(s, new_grant.token, AT), actor)
    assert view.seat_id == own_seat.id


@pytest.mark.variation
@pytest.mark.both_databases
def test_managers_claim_takes_effect_only_after_staff_verification(database, inbox):
    member, boss, clerk = make_member(), make_person(name="社長 一郎"), make_person("clerk@mizuki.example")
    give_seat(boss, member, Role.manager)
    seat = give_seat(clerk, member, Role.viewer)
    actor = manager_of(member, boss)
    claim = submit_claim(actor, seat, words="Director since 2024")
    assert claim.seat.unverified
    assert claim.seat.roles == {Role.viewer}
    with pytest.raises(Forbidden):
        verify_claim(actor, claim)
    staff = make_actor(Role.case_manager, person_id=make_person("s@alliance.example", "局").id, at=AT)
    assert verify_claim(staff, claim).seat.roles == {Role.viewer, Role.signatory}
    # A new basis needs a new claim. The verified authority stays in effect until that claim is verified.
    reworded = submit_claim(actor, seat, words="Emperor")
    assert reworded.seat.roles == {Role.viewer, Role.signatory}
    assert reworded.seat.authority == "Director since 2024"
    assert verify_claim(staff, reworded).seat.authority == "Emperor"


def test_user_cannot_grant_own_role(database):
    member, boss = make_member(), make_person()
    seat = give_seat(boss, member, Role.manager)
    actor = manager_of(member, boss)
    with pytest.raises(Forbidden):
        db.run(grant_roles, actor, seat_id=seat.id, roles=[Role.manager, Role.signatory])
    with pytest.raises(Forbidden):
        db.run(add_seat, actor, person_id=boss.id, member_id=member.id, roles=[Role.signatory])
    staff = make_person("s@alliance.example")
    staff_actor = make_actor(Role.case_manager, Role.administrator, person_id=staff.id, at=AT)
    with pytest.raises(Forbidden):
        db.run(add_seat, staff_actor, person_id=staff.id, member_id=member.id, roles=[Role.signatory])
    # Setting your own roles is allowed if none is added.
    assert db.run(grant_roles, actor, seat_id=seat.id, roles=[Role.manager]).roles == {Role.manager}


def test_staff_user_added_as_signatory_cannot_verify_own_claim(database):
    member, person = make_member(), make_person()
    give_seat(person, None, Role.case_manager)
    manager = manager_of(member, make_person("boss@mizuki.example"))
    seat = db.run(
        add_seat,
        manager,
        person_id=person.id,
        member_id=member.id,
        roles=[Role.signatory],
        authority="Director",
    )
    assert seat.unverified
    actor = make_actor(Role.case_manager, person_id=person.id, at=AT)
    (claim,) = db.read(list_pending_claims, actor)
    with pytest.raises(Forbidden):
        verify_claim(actor, claim)


def test_signatory_role_added_to_staff_created_viewer_is_unverified(database):
    """Creating a viewer's seat does not mean that staff verified signing authority."""
    member, person = make_member(), make_person()
    give_seat(person, member, Role.viewer)
    manager = manager_of(member, make_person("boss@mizuki.example"))
    seat = db.run(
        add_seat,
        manager,
        person_id=person.id,
        member_id=member.id,
        roles=[Role.signatory],
        authority="x",
    )
    assert seat.roles == {Role.viewer}
    assert seat.granted == {Role.viewer, Role.signatory}


def test_member_and_staff_roles_are_rejected_on_wrong_kind_of_seat(database):
    member, person = make_member(), make_person()
    with pytest.raises(Conflict):
        give_seat(person, member, Role.officer)
    with pytest.raises(Conflict):
        give_seat(person, None, Role.signatory)
    with pytest.raises(Conflict):
        give_seat(person, member)
    with pytest.raises(Forbidden):
        db.run(
            add_seat,
            make_actor(Role.case_manager, at=AT),
            person_id=person.id,
            member_id=None,
            roles=[Role.officer],
        )


def test_another_members_seats_raise_not_found(database):
    member, other, person = make_member(), make_member("b", "B", "", ""), make_person()
    seat = give_seat(person, other, Role.viewer)
    actor = manager_of(member)
    for use_case, values in (
        (end_seat, {"seat_id": seat.id}),
        (grant_roles, {"seat_id": seat.id, "roles": [Role.viewer]}),
        (get_seat, {"seat_id": seat.id}),
        (list_seats, {"member_id": other.id}),
        (list_seats, {"member_id": None}),
        (end_seat, {"seat_id": new_id()}),
    ):
        with pytest.raises(NotFound):
            db.run(use_case, actor, **values)


def test_ending_seat_requires_manager_role_and_fresh_step_up(database):
    member, person = make_member(), make_person()
    seat = give_seat(person, member, Role.viewer)
    stale = replace(manager_of(member), proof=StepUpProof(None, "", AT - timedelta(minutes=6)))
    with pytest.raises(StepUpRequiredError):
        db.run(end_seat, stale, seat_id=seat.id)
    with pytest.raises(Forbidden):
        db.run(end_seat, make_actor(Role.signatory, member_id=member.id, at=AT), seat_id=seat.id)


@pytest.mark.both_databases
def test_ending_seat_ends_its_sessions(database):
    member, person = make_member(), make_person(password=PASSWORD)
    seat = give_seat(person, member, Role.viewer)
    grant = sign_in(make_actor(at=AT), email=person.email, password=PASSWORD)
    grant = db.run(
        choose_seat,
        make_actor(person_id=person.id, at=AT),
        session_id=grant.session_id,
        seat_id=seat.id,
    )
    assert db.read(lambda s, a: load_session(s, grant.token, AT), system_actor(AT)) is not None
    db.run(end_seat, manager_of(member), seat_id=seat.id)
    assert db.read(lambda s, a: load_session(s, grant.token, AT), system_actor(AT)) is None
    assert db.read(lambda s, a: list_person_seats(s, person.id), system_actor(AT)) == ()
    with pytest.raises(Conflict):
        db.run(end_seat, manager_of(member), seat_id=seat.id)
    assert give_seat(person, member, Role.viewer).id != seat.id  # The user can get a new seat.


@pytest.mark.both_databases
def test_last_administrator_cannot_be_removed_or_demoted(database):
    person, second = make_person(), make_person("b@x.example")
    seat = give_seat(person, None, Role.administrator)
    actor = make_actor(Role.administrator, person_id=second.id, at=AT)
    with pytest.raises(Conflict):
        db.run(end_seat, actor, seat_id=seat.id)
    with pytest.raises(Conflict):
        db.run(grant_roles, actor, seat_id=seat.id, roles=[Role.officer])
    give_seat(second, None, Role.administrator)
    db.run(end_seat, actor, seat_id=seat.id)


@pytest.mark.parametrize("with_member", [True, False])
@pytest.mark.both_databases
def test_database_allows_one_active_seat_per_person_and_member(database, with_member):
    member, person = make_member(), make_person()
    give_seat(person, member if with_member else None, Role.viewer if with_member else Role.officer)

    def insert_duplicate(session, actor):
        session.execute(
            insert(Seat).values(
                id=new_id(),
                person_id=person.id,
                member_id=member.id if with_member else None,
                roles=[],
                title={},
                created_at=actor.at,
            )
        )

    with pytest.raises(IntegrityError, match=r"(?i)unique constraint"), db.transaction() as session:
        insert_duplicate(session, system_actor(AT))


@pytest.mark.variation
@pytest.mark.both_databases
def test_active_seats_are_filtered_by_role(database):
    member = make_member()
    give_seat(make_person(), member, Role.signatory, authority="Director", title={"ja": "法務部長"})
    give_seat(make_person("v@x.example"), member, Role.viewer)
    seats = db.read(
        lambda s, a: list_active_seats(s, member.id, Role.signatory, Role.manager), system_actor(AT)
    )
    assert [(seat.email, seat.language, seat.title) for seat in seats] == [
        ("aya@mizuki.example", "ja", {"ja": "法務部長"})
    ]
    assert len(db.read(lambda s, a: list_active_seats(s, member.id), system_actor(AT))) == 2
