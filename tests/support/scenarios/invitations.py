"""Invite the users of a member, and accept the invitations."""

import itertools

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.members.invitations import answers
from portal.members.invitations.answers import accept_invitation
from portal.members.invitations.service import invite_person
from portal.members.registry.service import set_association
from tests.support.actors import make_actor
from tests.support.members.factories import ASSOCIATION, AT, PASSWORD, make_member, make_person

_NUMBERS = itertools.count()
STAFF_ROLES = (Role.case_manager, Role.administrator)
MEMBER_ROLES = [Role.viewer, Role.contributor, Role.signatory, Role.manager]


@pytest.fixture
def mizuki(database, inbox):
    """Set up the association and return its member Mizuki Music Publishing."""
    db.run(set_association, system_actor(AT), **ASSOCIATION)
    return make_member()


def staff():
    return make_actor(
        *STAFF_ROLES, person_id=make_person(f"staff{next(_NUMBERS)}@alliance.example").id, at=AT
    )


def invite(member, actor=None, email="aya@mizuki.example", roles=MEMBER_ROLES, **more):
    values = {"name": "水城 彩", "authority": "General Counsel", "language": "ja", **more}
    return db.run(
        invite_person,
        actor or system_actor(AT),
        email=email,
        roles=roles,
        member_id=member and member.id,
        **values,
    )


def anonymous(at=AT):
    from dataclasses import replace

    return replace(make_actor(at=at), person_id=None)


def accept(token, at=AT, **more):
    return db.run(
        accept_invitation,
        anonymous(at),
        token=token,
        **{"name": "水城 彩", "password": PASSWORD, **more},
    )


def read_invitation(token):
    return db.read(answers.read_invitation, anonymous(), token=token)
