"""What staff see of a letter's signers."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.assurance import Assurance
from portal.core.errors import NotFound
from portal.core.permissions import Permission
from portal.members import service as members
from portal.signoffs import tally
from portal.signoffs.models import RollEntry
from portal.signoffs.requests.accounts import has_two_person_rule
from portal.signoffs.requests.dto import SignatureRequestView
from portal.signoffs.requests.service import list_letter_requests
from portal.signoffs.requests.stage import Stage, get_stage


@dataclass(frozen=True)
class SignerView:
    """A company's signer. ``needs_step_up`` means that a new signer may have to be invited."""

    stage: Stage
    names: Mapping[str, str]
    request: SignatureRequestView | None
    needs_step_up: bool


def get_signer(
    session: Session, act: Actor, *, round_id: str | None, letter_id: str | None, member_id: str
) -> SignerView:
    """Return a member's signer for a letter, which is named by its id or by a round. Raises `NotFound`."""
    require_permission(act, Permission.round_remind)
    if round_id is not None and session.get(RollEntry, (round_id, member_id)) is None:
        raise NotFound
    stage = get_stage(session, letter_id or tally.get_round_row(session, round_id or "").letter_id, member_id)
    return SignerView(
        stage,
        members.load_member(session, member_id).names,
        list_letter_requests(session, act, letter_id=stage.letter_id).get(member_id),
        stage.assurance is Assurance.strict or has_two_person_rule(session),
    )


def list_commenters(
    session: Session, act: Actor, *, letter_id: str
) -> list[tuple[Mapping[str, str], SignatureRequestView]]:
    """Return the companies' names and requests, or nothing unless the letter is out for comments."""
    asked = list_letter_requests(session, act, letter_id=letter_id)
    if not asked or not get_stage(session, letter_id, next(iter(asked))).takes_comments:
        return []
    return [
        (member.names, asked[member.member_id]) for member in members.roll_members(session, sorted(asked))
    ]
