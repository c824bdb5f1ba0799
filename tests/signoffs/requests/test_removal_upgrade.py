"""The upgrade ends the requests of users who were removed in an earlier version."""

import runpy
from dataclasses import replace

import pytest
import sqlalchemy as sa
from alembic.migration import MigrationContext
from alembic.operations import Operations

from portal import db
from portal.config.settings import ROOT
from portal.identity.models import Person
from portal.members.invitations.answers import accept_invitation
from portal.members.member_merge import merge_entry
from portal.members.models import Invitation, Seat
from portal.notifications.models import Message
from portal.signoffs.requests import dispatch
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.models import IS_CURRENT, SignatureRequest
from tests.support.actors import anonymous_actor, proven_invitee
from tests.support.factories import PASSWORD
from tests.support.letters.issued import SILENT, issue_letter
from tests.support.rows import execute
from tests.support.scenario_snapshots import run_or_restore
from tests.support.signoffs.requests import open_vote, send_request

pytestmark = pytest.mark.variation


def upgrade():
    def run(session, _actor):
        with Operations.context(MigrationContext.configure(session.connection())):
            runpy.run_path(str(ROOT / "migrations/versions/0085_removed_signers.py"))["upgrade"]()

    db.run(run, anonymous_actor())


def select(column, *conditions):
    return db.fetch(lambda session: set(session.scalars(sa.select(column).where(*conditions))))


def update_user(vote, member, email, **values):
    person_id = vote.signatories[vote.member_ids[member]].person_id
    execute(sa.update(Person).where(Person.id == person_id).values(email=email, email_key=email, **values))
    return person_id


def remove(person_id, **later):
    """End the user's seats and leave the requests, as version 0.3 did."""
    ended_at = anonymous_actor(**later).at
    execute(
        sa.update(Seat).where(Seat.person_id == person_id, Seat.ended_at.is_(None)).values(ended_at=ended_at)
    )


@pytest.mark.both_databases
def test_upgrade_ends_links_and_emails_of_signers_removed_since_they_were_asked(app, vote):
    addresses = removed, asked_later, active = [f"user{number}@company.example" for number in range(3)]
    tokens = [send_request(vote, email, member) for member, email in enumerate(addresses)]
    send_request(vote, "works@company.example", use_case=requests.request_works)
    remove(update_user(vote, 0, removed))
    remove(update_user(vote, 1, asked_later), days=-1)
    update_user(vote, 2, active)
    upgrade()
    assert select(SignatureRequest.email, IS_CURRENT) == {asked_later, active}
    queued = select(Message.recipient, Message.state == "queued", Message.template == "signoffs/request")
    assert queued == {asked_later, active}
    assert app.test_client().get(f"/sign/{tokens[0]}").status_code == 404


def test_upgrade_follows_a_merge_and_a_changed_address(vote):
    send_request(vote)
    person_id = update_user(vote, 0, "moved@company.example", name="KANA  Mori")
    staff = replace(vote.staff, at=anonymous_actor().at)
    db.run(merge_entry, staff, twin_id=vote.member_ids[0], kept_id=vote.member_ids[1])
    upgrade()
    assert select(SignatureRequest.email, IS_CURRENT)
    remove(person_id)
    upgrade()
    assert not select(SignatureRequest.email, IS_CURRENT)


def test_upgrade_revokes_a_removed_signers_later_invitation_in_the_case(draft):
    vote = open_vote(draft, "strict")
    token = send_request(vote)
    remove(db.run(accept_invitation, proven_invitee(token), token=token, password=PASSWORD).person_id)
    send_request(vote)
    upgrade()
    assert select(Invitation.state) == {"accepted", "revoked"}


@pytest.mark.integration
def test_successor_still_takes_over_a_removed_signers_letters(app, make_scenario):
    issued = run_or_restore(issue_letter, app, make_scenario(now=True))
    vote, successor = issued.scenario, "successor@company.example"
    issued.send_supplement()
    send_request(vote, successor, 2)
    on_original = SignatureRequest.letter_id == issued.issue.letter_id
    is_own = on_original & (SignatureRequest.member_id == vote.member_ids[2])
    first_id = min(select(SignatureRequest.id, is_own))
    execute(sa.delete(SignatureRequest).where(is_own, SignatureRequest.id != first_id))
    execute(sa.update(SignatureRequest).where(is_own).values(revoked_at=None))
    remove(update_user(vote, 2, SILENT))
    upgrade()
    db.run(dispatch.hand_over_replaced, vote.staff)
    assert select(SignatureRequest.email, is_own, IS_CURRENT) == {successor}
