"""The role that a request grants at Standard assurance, and the evidence of its authority.

A requested signer gets no seat. The role comes from the request and is checked on every use, so it ends with
the request and never exceeds its scope.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, RequestGrant, get_code_request_id, is_mailbox_session
from portal.core.assurance import Assurance
from portal.core.errors import FieldError, Forbidden, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import POLICY, Permission, Role
from portal.document.document import check_text
from portal.identity.people.email_addresses import address_key
from portal.identity.sessions import SessionView
from portal.identity.sso.providers import may_act_for
from portal.members.invitations.joining import join_by_code
from portal.members.member_merge import get_company_id, list_company_ids
from portal.signoffs import tally
from portal.signoffs.dto import RoundView
from portal.signoffs.receipts.document import format_evidence_time
from portal.signoffs.receipts.schema import DeclaredAuthority
from portal.signoffs.requests import case, links
from portal.signoffs.requests.models import SignatureRequest, is_for_letter, is_only_for_works
from portal.signoffs.requests.signer_fields import JOB_TITLE
from portal.signoffs.requests.stage import Stage
from portal.signoffs.rounds.deferral import get_deferrals

MAX_TITLE = JOB_TITLE.max_length
"""Maximum length of a job title, in characters."""
_MAX_NAME: Final = 200


@dataclass(frozen=True, kw_only=True)
class GrantedRole:
    """The member and role that a session may use through a request.

    ``name`` is the person who was asked, or else the address. A code proves only access to the mailbox,
    which may be shared.
    """

    grant: RequestGrant
    member_id: str
    member_names: Mapping[str, str]
    role: Role
    title: str
    name: str = ""


def find_granted_role(
    session: Session, actor: Actor, *, request_id: str, user: SessionView, letter_id: str | None = None
) -> GrantedRole | None:
    """Return the role that the request grants to this session, or None if it grants nothing.

    The role is for the case's letter *letter_id*, or else for the one that the request's links lead to.
    """
    row = links.find_current_row(session, request_id)
    if row is None or row.email_key != address_key(user.email):
        return None
    uses_link = not is_mailbox_session(user.factors)
    if not (links.is_valid(session, actor, row) if uses_link else links.is_current(session, row)):
        return None
    stage = case.choose_stage(session, actor.at, row, letter_id)
    if stage.assurance is Assurance.strict or not _is_strong_enough(session, row, user, stage):
        return None
    has_left = links.has_left(session, row.member_id)
    if has_left and stage.round is None:
        return None
    grant = RequestGrant(
        request_id=row.id,
        round_id=stage.round_id,
        campaign_id=stage.campaign_id,
        letter_id=stage.letter_id,
        for_works=is_only_for_works(row),
        for_supporter=stage.for_supporter,
        bypassed_letter_id=case.find_bypassed_letter_id(session, actor.at, row, stage) if uses_link else None,
        is_copy=row.is_copy,
        denied=frozenset({Permission.answer_prepare} if row.for_works else ()),
        has_left=has_left,
        needs_name=not row.name,
    )
    asked = case.get_letter_request(session, row, stage.letter_id)
    title = asked.title if asked.declared_at else ""
    member_id = get_company_id(session, row.member_id)
    name = (row.name or row.email[:_MAX_NAME]) if get_code_request_id(user.factors) else user.person_name
    return GrantedRole(
        grant=grant,
        member_id=member_id,
        member_names=links.get_stage_names(session, stage, member_id),
        role=_get_role(row),
        title=title,
        name=name,
    )


def has_unissued_signature(session: Session, campaign_id: str, member_id: str) -> bool:
    """Return True if the company's latest answer to any unissued letter of the case is an approval.

    That includes a signature that waits for the next supplement. The caller checks access.
    """
    member_ids = list_company_ids(session, member_id)
    return any(
        stage.round.frozen_at is None or (key, None) in get_deferrals(session, stage.round.id).items()
        for stage in case.get_case_stages(session, campaign_id, member_id).values()
        if stage.round and stage.round.leads_to_letter
        for key, answer in tally.get_latest_answers_for(session, stage.round.id, member_ids).items()
        if answer.approves
    )


def _is_strong_enough(session: Session, row: SignatureRequest, user: SessionView, stage: Stage) -> bool:
    if get_code_request_id(user.factors) is not None:
        return not links.list_needing_sign_in(session, [row], stage)
    if links.needs_second_factor(session, stage) and not user.is_strong:
        return False
    return may_act_for(session, session_id=user.id, member_id=get_company_id(session, row.member_id))


def _get_role(row: SignatureRequest) -> Role:
    return Role.contributor if row.for_works else Role.signatory


def lock_granted_request(
    session: Session, actor: Actor, permission: Permission, view: RoundView | None = None
) -> SignatureRequest:
    """Lock the actor's request for the letter, to serialize with a revocation. Raises `Forbidden`.

    Pass the *view* of the actor's round if that is locked: no link expires while it accepts answers.
    """
    assert actor.grant is not None
    row = linked = db.first_or_none(_lock_request(session, actor.grant.request_id, actor.grant.letter_id))
    if row is None or linked is None:  # The link was sent for another letter of the case.
        linked = session.get_one(SignatureRequest, actor.grant.request_id)
        row = case.get_letter_request(session, linked, actor.grant.letter_id)
        session.refresh(row, with_for_update=True)
    is_open = view is not None and view.accepts_answers(actor.at)
    is_valid = links.is_current(session, linked) if is_open else links.is_valid(session, actor, linked)
    if not is_valid or _get_role(row) not in POLICY[permission].roles:
        raise Forbidden(msg("You are no longer this company’s designated signer."))
    return row


@db.prepared_objects
def _lock_request(request_id: str, letter_id: str) -> sa.Select[SignatureRequest]:
    query = sa.select(SignatureRequest).where(SignatureRequest.id == request_id, is_for_letter(letter_id))
    return query.with_for_update().execution_options(populate_existing=True)


def declare_authority(
    session: Session,
    actor: Actor,
    *,
    round_id: str,
    title: str,
    required: bool = True,
    locked: SignatureRequest | None = None,
) -> None:
    """Record that the signer states this job title and confirms their authority to sign.

    Does nothing for an actor with a seat, whose authority is recorded there. Unless the title is *required*,
    an empty one declares nothing. Raises `ValidationError`. For *locked*, see `require_declared_authority`.
    """
    if actor.grant is None:
        return
    if actor.grant.round_id != round_id:
        raise NotFound
    row = locked or lock_granted_request(session, actor, Permission.signoff_place)
    if not title.strip() and not required:
        return
    row.title, row.declared_at = _parse_title(title), actor.at
    session.flush()
    if get_code_request_id(actor.factors) is None:  # An account needs no code.
        join_by_code(session, actor, row.email)
    log.append(session, actor, "signoffs:authority:declared", row.id, {})


def is_outdated_suggestion(session: Session, actor: Actor, title: str) -> bool:
    """Return True if *title* is the one that the actor's link prefills, and it has since been corrected."""
    row = session.get(SignatureRequest, actor.grant.request_id) if actor.grant and title else None
    return row is not None and title == row.suggested_title and title != row.title


def _parse_title(text: str) -> str:
    title = " ".join(text.split())
    if error := (check_text(title, MAX_TITLE) if title else msg("Enter your job title.")):
        raise ValidationError([FieldError("title", error)])
    return title


def declare_for_action(
    session: Session, actor: Actor, permission: Permission, title: str
) -> DeclaredAuthority:
    """Return the evidence of authority declared for one action. It does not count as authority to sign."""
    request = require_declared_authority(session, actor, permission)["signature_request"]
    return {
        "basis": _parse_title(title),
        "signature_request": {**request, "declared_at": format_evidence_time(actor.at)},
    }


def require_declared_authority(
    session: Session,
    actor: Actor,
    permission: Permission,
    *,
    binding: bool = True,
    locked: SignatureRequest | None = None,
) -> DeclaredAuthority:
    """Recheck the actor's request and return the evidence of who sent it and what the signer declared.

    A *binding* answer needs a declaration made since the request was last sent. *locked* is the result of
    `lock_granted_request`, if this transaction has already called it for the same permission.
    """
    row = locked or lock_granted_request(session, actor, permission)
    is_declared = row.declared_at is not None and row.declared_at >= row.sent_at
    if permission is Permission.signoff_place and binding and not is_declared:
        raise ValidationError([FieldError("title", msg("Enter your job title."))])
    return {
        "basis": row.title if row.declared_at else "",
        "signature_request": {
            "id": row.id,
            "channel": "email",
            "sent_to": row.email,
            "sent_by": links.get_sender_name(session, row),
            "sent_by_staff": row.sent_by_staff,
            "sent_at": format_evidence_time(row.sent_at),
            "declared_at": format_evidence_time(row.declared_at) if row.declared_at else None,
        },
    }
