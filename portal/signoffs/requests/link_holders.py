"""Find the people who act in a campaign through a personal link, for the emails of lower layers."""

from __future__ import annotations

from collections.abc import Collection
from functools import partial

from sqlalchemy.orm import Session

from portal.campaigns.member_emails import LinkHolder
from portal.core.assurance import Assurance
from portal.drafting import service as drafting
from portal.members.invitations.signers import is_current_member
from portal.signoffs.emails import build_link_secret
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.recipients import list_letter_copies, list_letter_signers
from portal.signoffs.requests.stage import get_stage


def find_link_holders(session: Session, campaign_id: str, member_ids: Collection[str]) -> list[LinkHolder]:
    """Implement `portal.campaigns.member_emails.list_link_holders`. At Strict, only seats may act."""
    letter_ids = drafting.list_active_letter_ids(session, campaign_id)
    return [
        LinkHolder(
            **vars(person),
            member_id=member_id,
            letter_id=letter_id,
            for_works=for_works,
            build_secret=partial(build_link_secret, recipient=person),
            comments_due=session.get_one(SignatureRequest, person.id).comments_due,
        )
        for letter_id in letter_ids
        for for_works, people in (
            (False, list_letter_signers(session, letter_id, member_ids).items()),
            (True, list_letter_copies(session, letter_id, member_ids)),
            (True, list_letter_signers(session, letter_id, member_ids, for_works=True).items()),
        )
        for member_id, person in people
        if is_current_member(session, member_id)
        and get_stage(session, letter_id, member_id).assurance is Assurance.standard
    ]
