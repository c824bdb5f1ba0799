"""Invitations are single-use, expire and can be resent, and their links resist misuse."""

import threading
from datetime import timedelta

import pytest
from sqlalchemy import select

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, PortalError, ValidationError
from portal.core.permissions import Role
from portal.identity.login.service import sign_in
from portal.identity.sessions import load_session
from portal.members.invitations.answers import accept_invitation, decline_invitation
from portal.members.invitations.service import (
    create_first_administrator,
    list_invitations,
    resend_invitation,
    revoke_invitation,
)
from portal.members.models import INVITATION_MOVES, Invitation, InvitationState
from portal.members.seats.service import load_seat
from portal.notifications.models import Message
from tests.support.actors import make_actor, make_anonymous_actor
from tests.support.factories import AT, PASSWORD, give_seat, make_member, make_person
from tests.support.members.invitations import (
    MEMBER_ROLES,
    STAFF_ROLES,
    accept,
    invite,
    read_invitation,
    read_invitation_tokens,
    staff,
)


@pytest.mark.variation
@pytest.mark.both_databases
def test_accepting_invitation_creates_seat_and_session(mizuki, inbox):
    invitation = invite(mizuki, staff(), title={"ja": "法務部長", "en": ""})
    (token,) = read_invitation_tokens(inbox)
    assert len(token) >= 43  # 256 bits
    assert read_invitation(token) == invitation
    accepted = accept(token)
    seat = db.read(lambda s, a: load_seat(s, accepted.seat_id), make_anonymous_actor(AT))
    assert (seat.roles, seat.title, seat.authority, seat.member_id) == (
        set(MEMBER_ROLES),
        {"ja": "法務部長"},
        "General Counsel",
        mizuki.id,
    )
    view = db.read(lambda s, a: load_session(s, accepted.entered.token, AT), make_anonymous_actor(AT))
    assert (view.person_name, view.seat_id, view.email) == ("水城 彩", seat.id, "aya@mizuki.example")
    assert read_invitation(token).state == "accepted"


@pytest.mark.variation
def test_invitation_token_is_not_stored_in_plain_text(mizuki, inbox):
    invite(mizuki)
    rows = db.read(
        lambda s, a: [*s.scalars(select(Invitation)), *s.scalars(select(Message))], make_anonymous_actor(AT)
    )
    (token,) = read_invitation_tokens(inbox)
    for row in [*rows, *db.read(lambda s, a: s.scalars(select(Message)).all(), make_anonymous_actor(AT))]:
        assert token not in str(vars(row))
        assert token.encode() not in (getattr(row, "secret", None) or b"")


@pytest.mark.variation
def test_reading_invitation_does_not_change_it(mizuki, inbox):
    invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    before = read_invitation(token)
    for _ in range(3):
        assert read_invitation(token) == before


@pytest.mark.variation
def test_invitation_cannot_be_accepted_twice(mizuki, inbox):
    invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    accept(token)
    with pytest.raises(Conflict, match="already been accepted"):
        accept(token)


@pytest.mark.both_databases
def test_only_one_concurrent_acceptance_of_invitation_succeeds(mizuki, inbox):
    invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    barrier = threading.Barrier(4)
    outcomes = []

    def click():
        barrier.wait()
        try:
            outcomes.append(accept(token).seat_id)
        except PortalError as error:
            outcomes.append(error)

    threads = [threading.Thread(target=click) for _ in range(4)]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert len([outcome for outcome in outcomes if isinstance(outcome, str)]) == 1
    assert all(isinstance(outcome, str | Conflict) for outcome in outcomes)


@pytest.mark.both_databases
def test_invitation_expires_after_fourteen_days(mizuki, inbox):
    invitation = invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    assert not invitation.expired(AT + timedelta(days=13, hours=23))
    assert invitation.expired(AT + timedelta(days=14))
    with pytest.raises(Conflict, match="expired"):
        accept(token, AT + timedelta(days=14))
    with pytest.raises(Conflict, match="expired"):
        db.run(decline_invitation, make_anonymous_actor(AT + timedelta(days=15)), token=token, reason="")


@pytest.mark.both_databases
def test_resending_invitation_replaces_link_and_extends_expiry(mizuki, inbox):
    invitation = invite(mizuki)
    (first,) = read_invitation_tokens(inbox)
    later = AT + timedelta(days=20)
    resent = db.run(resend_invitation, make_actor(*STAFF_ROLES, at=later), invitation_id=invitation.id)
    assert (resent.sendings, resent.expires_at) == (2, later + timedelta(days=14))
    (second,) = set(read_invitation_tokens(inbox)) - {first}
    with pytest.raises(NotFound):
        read_invitation(first)
    with pytest.raises(NotFound):
        accept(first, later)
    accept(second, later)
    with pytest.raises(Conflict):
        db.run(resend_invitation, make_actor(*STAFF_ROLES, at=later), invitation_id=invitation.id)


def test_queued_email_with_replaced_or_revoked_link_is_not_sent(mizuki, inbox):
    first_invitation, second_invitation = invite(mizuki), invite(mizuki, email="b@mizuki.example")
    db.run(resend_invitation, make_actor(*STAFF_ROLES, at=AT), invitation_id=first_invitation.id)
    db.run(revoke_invitation, make_actor(Role.case_manager, at=AT), invitation_id=second_invitation.id)
    secrets = db.read(
        lambda s, a: [row.secret for row in s.scalars(select(Message).order_by(Message.id))],
        make_anonymous_actor(AT),
    )
    assert [secret is None for secret in secrets] == [True, True, False]
    (token,) = read_invitation_tokens(inbox)
    accept(token)


def test_revoked_or_declined_invitation_cannot_be_accepted(mizuki, inbox):
    first_invitation, second_invitation = invite(mizuki), invite(mizuki, email="b@mizuki.example")
    first, second = read_invitation_tokens(inbox)
    db.run(revoke_invitation, make_actor(Role.case_manager, at=AT), invitation_id=first_invitation.id)
    db.run(decline_invitation, make_anonymous_actor(AT), token=second, reason="Ask 山田 instead")
    for token in (first, second):
        with pytest.raises(Conflict, match="revoked"):
            accept(token)
    assert read_invitation(second).reason == "Ask 山田 instead"
    with pytest.raises(Conflict):
        db.run(
            revoke_invitation,
            make_actor(Role.case_manager, at=AT),
            invitation_id=second_invitation.id,
        )


@pytest.mark.variation
@pytest.mark.parametrize("token", ["", "x", "a" * 43, "%00", "' OR 1=1 --", "🦊"])
def test_unknown_invitation_token_raises_not_found(mizuki, inbox, token):
    invite(mizuki)
    for use_token in (read_invitation, accept):
        with pytest.raises(NotFound):
            use_token(token)


@pytest.mark.variation
@pytest.mark.parametrize(
    ("values", "field"),
    [
        ({"password": "short"}, "password"),
        ({"password": None}, "password"),
        ({"name": " "}, "name"),
        ({"password": "aya@mizuki.example"}, "password"),
    ],
)
def test_invalid_password_or_name_leaves_invitation_pending(mizuki, inbox, values, field):
    invite(mizuki, name="")
    (token,) = read_invitation_tokens(inbox)
    with pytest.raises(ValidationError) as caught:
        accept(token, **values)
    assert field in [problem.where for problem in caught.value.problems]
    assert read_invitation(token).state == "pending"
    accept(token)


def test_invitation_for_existing_account_requires_owner_to_sign_in(mizuki, inbox):
    owner = make_person(password="seven crows above the harbour")
    invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    with pytest.raises(Conflict, match="Sign in"):
        accept(token)
    other = make_person("ken@x.example")
    with pytest.raises(Conflict, match="for a different account"):
        db.run(accept_invitation, make_actor(person_id=other.id, at=AT), token=token)
    accepted = db.run(accept_invitation, make_actor(person_id=owner.id, at=AT), token=token)
    assert (accepted.person_id, accepted.entered) == (owner.id, None)
    assert sign_in(make_anonymous_actor(AT), email=owner.email, password="seven crows above the harbour")


def test_signed_in_user_cannot_create_account_from_anothers_invitation(mizuki, inbox):
    other = make_person("ken@x.example")
    invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    with pytest.raises(Conflict, match="for a different account"):
        db.run(
            accept_invitation,
            make_actor(person_id=other.id, at=AT),
            token=token,
            name="x",
            password=PASSWORD,
        )


def test_signatory_invited_by_manager_is_unverified(mizuki, inbox):
    manager = make_person("boss@mizuki.example")
    give_seat(manager, mizuki, Role.manager)
    invite(mizuki, make_actor(Role.manager, member_id=mizuki.id, person_id=manager.id, at=AT))
    accepted = accept(read_invitation_tokens(inbox)[0])
    seat = db.read(lambda s, a: load_seat(s, accepted.seat_id), make_anonymous_actor(AT))
    assert seat.unverified
    assert Role.signatory not in seat.roles


def test_manager_cannot_invite_own_email_address(mizuki, inbox):
    manager = make_person("boss@mizuki.example")
    actor = make_actor(Role.manager, member_id=mizuki.id, person_id=manager.id, at=AT)
    with pytest.raises(Forbidden):
        invite(mizuki, actor, email="BOSS@mizuki.example")


def test_invitation_permissions_are_limited_by_role_and_member(mizuki, inbox):
    other = make_member("b", "B", "", "")
    manager = make_actor(Role.manager, member_id=mizuki.id, at=AT)
    with pytest.raises(NotFound):
        invite(other, manager)
    with pytest.raises(NotFound):
        invite(None, manager, roles=[Role.officer])
    with pytest.raises(Forbidden):
        invite(mizuki, make_actor(Role.signatory, member_id=mizuki.id, at=AT))
    with pytest.raises(Forbidden):
        invite(None, make_actor(Role.case_manager, at=AT), roles=[Role.administrator])
    with pytest.raises(Conflict):
        invite(mizuki, roles=[Role.administrator])
    invitation = invite(other)
    for use_case in (resend_invitation, revoke_invitation):
        with pytest.raises(NotFound):
            db.run(use_case, manager, invitation_id=invitation.id)
    with pytest.raises(NotFound):
        db.read(list_invitations, manager, member_id=other.id)


@pytest.mark.parametrize(
    ("values", "field"),
    [
        ({"email": "nobody"}, "email"),
        ({"authority": " "}, "authority"),
        ({"name": "x" * 201}, "name"),
        ({"authority": "x" * 501}, "authority"),
    ],
)
def test_invalid_invitation_is_rejected_with_field_error(mizuki, inbox, values, field):
    with pytest.raises(ValidationError) as caught:
        invite(mizuki, **values)
    assert [problem.where for problem in caught.value.problems] == [field]


@pytest.mark.both_databases
def test_already_invited_or_seated_address_cannot_be_invited_again(mizuki, inbox):
    invitation = invite(mizuki)
    with pytest.raises(Conflict, match="has already been invited"):
        invite(mizuki, email="AYA@mizuki.example")
    invite(make_member("b", "B", "", ""))  # Another member can invite the same address.
    db.run(revoke_invitation, make_actor(Role.case_manager, at=AT), invitation_id=invitation.id)
    invite(mizuki)
    accept(read_invitation_tokens(inbox)[-1])
    with pytest.raises(Conflict, match="already has access"):
        invite(mizuki)


@pytest.mark.variation
@pytest.mark.both_databases
def test_invitation_list_shows_email_delivery_state(mizuki, inbox):
    invite(mizuki)
    actor = make_actor(Role.case_manager, at=AT)
    assert db.read(list_invitations, actor, member_id=mizuki.id)[0].message_state == "queued"
    read_invitation_tokens(inbox)
    assert db.read(list_invitations, actor, member_id=mizuki.id)[0].message_state == "sent"


@pytest.mark.both_databases
def test_only_newest_command_line_invitation_creates_first_administrator(database, inbox):
    replaced_token = db.run(
        create_first_administrator,
        system_actor(AT),
        email="sakura@alliance.example",
        name="雲野 さくら",
    )
    token = db.run(
        create_first_administrator,
        system_actor(AT),
        email="sakura@alliance.example",
        name="雲野 さくら",
    )
    with pytest.raises(Conflict):
        accept(replaced_token)
    accepted = accept(token, name="雲野 さくら")
    seat = db.read(lambda s, a: load_seat(s, accepted.seat_id), make_anonymous_actor(AT))
    assert (seat.member_id, seat.roles) == (None, {Role.administrator, Role.case_manager})
    with pytest.raises(Conflict):
        db.run(create_first_administrator, system_actor(AT), email="b@alliance.example", name="B")
    with pytest.raises(NotFound):
        db.run(
            create_first_administrator,
            make_actor(Role.administrator, at=AT),
            email="b@alliance.example",
            name="B",
        )


def test_invitation_transitions_cover_all_states_and_start_only_from_pending():
    assert set(INVITATION_MOVES) == set(InvitationState)
    assert all(
        not INVITATION_MOVES[state] for state in InvitationState if state is not InvitationState.pending
    )
