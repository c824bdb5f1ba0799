"""Accept an invitation as its invitee, whether it came by itself or with a letter's link."""

from dataclasses import replace

from portal import db
from portal.members.invitations.answers import accept_invitation
from portal.members.invitations.dto import find_account
from tests.support.signoffs.requests import PASSWORD, proven_invitee


def accept_as_invitee(token, email, at):
    """Use the account of *email* if there is one, and otherwise create it."""
    account = db.fetch(find_account, email)
    actor = replace(proven_invitee(token), at=at, person_id=account and account.id)
    return db.run(accept_invitation, actor, token=token, password=PASSWORD)
