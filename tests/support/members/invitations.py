"""Invite the users of a member, and accept the invitations."""

import re
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.members.invitations import answers, handover
from portal.members.invitations.answers import accept_invitation
from portal.members.invitations.dto import find_account
from portal.members.invitations.service import invite_person
from portal.notifications import mailer
from portal.notifications.delivery import deliver_due
from portal.notifications.inbox import read_inbox_message
from tests.support.actors import make_anonymous_actor, proven_invitee
from tests.support.factories import AT, PASSWORD, add_user, create_association, make_member

STAFF_ROLES = (Role.case_manager, Role.administrator)
MEMBER_ROLES = [Role.viewer, Role.contributor, Role.signatory, Role.manager]


@pytest.fixture
def mizuki(database, inbox):
    """Set up the association and return its member Mizuki Music Publishing."""
    create_association()
    return make_member()


def staff():
    return add_user(*STAFF_ROLES, at=AT)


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


def accept(token, at=AT, **more):
    details = {"name": "水城 彩", "password": PASSWORD, **more}
    return db.run(accept_invitation, make_anonymous_actor(at), token=token, **details)


def read_invitation(token):
    return db.read(answers.read_invitation, make_anonymous_actor(AT), token=token)


def read_invitation_tokens(folder: Path) -> list[str]:
    """Deliver queued mail and return the tokens of all invitations sent so far, oldest first."""
    deliver_due(datetime(2030, 1, 1, tzinfo=UTC))
    texts = (read_inbox_message(path).text for path in sorted(folder.glob("*.eml")))
    return [token for text in texts for token in re.findall(r"/invitation/([\w-]+)", text)]


def newest_token():
    return read_invitation_tokens(mailer.get_mailer().backend.folder)[-1]


def accept_as_invitee(token, email, at):
    """Use the account of *email* if there is one, and otherwise create it."""
    account = db.fetch(find_account, email)
    actor = replace(proven_invitee(token), at=at, person_id=account and account.id)
    return db.run(accept_invitation, actor, token=token, password=PASSWORD)


def hand_over(actor, seat, email="next@mizuki.example", name="次 の人"):
    return db.run(handover.hand_over, actor, seat_id=seat.id, email=email, name=name)
