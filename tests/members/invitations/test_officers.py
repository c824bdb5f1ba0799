"""A staff user becomes an officer by the same invitation as a newcomer."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.errors import Conflict, Forbidden, ValidationError
from portal.core.permissions import Role
from portal.members.invitations.answers import accept_invitation
from portal.members.seats.service import end_seat, grant_roles, list_active_seats, load_seat
from tests.support.actors import make_actor
from tests.support.factories import AT, PASSWORD, create_association, give_seat, make_person
from tests.support.members.invitations import hand_over, invite, read_invitation_tokens, staff
from tests.support.sessions import client_for


def set_assurance(level):
    create_association(choices={"assurance": level})


@pytest.fixture
def seat(database, inbox):
    set_assurance("standard")
    return give_seat(make_person("ken@alliance.example", "Ken Mori", PASSWORD), None, Role.case_manager)


def invite_as_officer(seat, actor=None, name="Ken Mori"):
    return invite(None, actor or staff(), email=seat.email, roles=[Role.officer], name=name, authority="")


def accept(seat, inbox):
    (token,) = read_invitation_tokens(inbox)
    db.run(accept_invitation, make_actor(person_id=seat.person_id, at=AT), token=token)


def test_staff_user_becomes_an_officer_by_accepting_an_invitation(seat, inbox):
    invite_as_officer(seat)
    assert db.fetch(load_seat, seat.id).roles == {Role.case_manager}
    accept(seat, inbox)
    assert db.fetch(load_seat, seat.id).roles == {Role.case_manager, Role.officer}
    with pytest.raises(Conflict, match="already has access"):
        invite_as_officer(seat)


def test_administrator_cannot_invite_themselves_to_be_an_officer(seat):
    with pytest.raises(Forbidden, match="yourself"):
        invite_as_officer(seat, make_actor(Role.administrator, person_id=seat.person_id, at=AT))


def test_strict_assurance_still_requires_verification(seat):
    set_assurance("strict")
    with pytest.raises(Conflict, match="request verification"):
        invite_as_officer(seat)


def test_invitation_in_another_name_is_rejected(seat):
    with pytest.raises(ValidationError) as caught:
        invite_as_officer(seat, name="K. Mori")
    assert [problem.where for problem in caught.value.problems] == ["name"]


@pytest.mark.both_databases
def test_removed_user_cannot_return_by_an_open_invitation(seat, inbox):
    invite_as_officer(seat)
    read_invitation_tokens(inbox)
    db.run(end_seat, staff(), seat_id=seat.id)
    with pytest.raises(Conflict, match="revoked"):
        accept(seat, inbox)


@pytest.mark.parametrize("is_staff_user", [False, True])
def test_officers_successor_can_countersign(seat, inbox, is_staff_user):
    chair = give_seat(make_person("chair@alliance.example", "Ann Reed"), None, Role.officer)
    read_invitation_tokens(inbox)
    hand_over(staff(), chair, seat.email if is_staff_user else "next@alliance.example", "Ken Mori")
    (token,) = read_invitation_tokens(inbox)
    actor = replace(make_actor(at=AT), person_id=seat.person_id if is_staff_user else None)
    accepted = db.run(accept_invitation, actor, token=token, password=PASSWORD)
    assert [one.id for one in db.fetch(list_active_seats, None, Role.officer)] == [accepted.seat_id]


@pytest.mark.variation
def test_officers_successor_is_printed_in_their_place(seat, inbox):
    chair = give_seat(make_person("chair@alliance.example", "Ann Reed"), None, Role.officer)
    db.run(
        grant_roles, staff(), seat_id=chair.id, roles=chair.granted, title={"en": "Chair"}, print_position=1
    )
    db.run(grant_roles, staff(), seat_id=seat.id, roles=seat.granted, title={"en": "Clerk", "ja": "書記"})
    read_invitation_tokens(inbox)
    hand_over(staff(), chair, seat.email, "Ken Mori")
    accept(seat, inbox)
    (successor,) = db.fetch(list_active_seats, None, Role.officer)
    assert (successor.title, successor.print_position) == ({"en": "Chair"}, 1)


def test_verification_is_offered_only_if_a_third_person_can_give_it(app):
    set_assurance("standard")
    admin = give_seat(make_person("admin@alliance.example", "Ada Lin"), None, Role.administrator)
    holder = give_seat(make_person("ken@alliance.example", "Ken Mori"), None, Role.case_manager)
    client, path = client_for(app, admin.person_id), f"/seats/{holder.id}"
    page = client.get(path).text
    assert f"{path}/authority" not in page
    assert "確認できる事務局担当者がほかにいません" in page
    give_seat(make_person("bo@alliance.example", "Bo Lund"), None, Role.case_manager)
    assert f"{path}/authority" in client.get(path).text
