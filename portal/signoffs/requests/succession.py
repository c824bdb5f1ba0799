"""Replace a company's signer in several cases at once."""

from __future__ import annotations

from collections.abc import Sequence

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns.service import lock_campaign
from portal.campaigns.sharing import drop_unshareable
from portal.core.actor import Actor
from portal.identity.people.email_addresses import address_key
from portal.members.member_merge import list_company_ids
from portal.members.people.replacement import AccountChoice
from portal.signoffs.requests import endings, overview, service
from portal.signoffs.requests.dto import SignatureRequestView
from portal.signoffs.requests.models import IS_CURRENT, SignatureRequest
from portal.signoffs.requests.stage import get_request_stage, is_left_behind


def find_other_cases(
    session: Session, act: Actor, *, signer: overview.SignerView
) -> dict[str, overview.SignerView]:
    """Return the company's other cases in which the same address is the signer, by campaign id."""
    if signer.request is None:
        return {}
    query = sa.select(SignatureRequest).where(
        SignatureRequest.member_id.in_(list_company_ids(session, signer.request.member_id)),
        SignatureRequest.email_key == address_key(signer.request.email),
        ~SignatureRequest.for_works,
        IS_CURRENT,
    )
    views = [
        overview.get_signer(session, act, round_id=None, letter_id=row.letter_id, member_id=row.member_id)
        for row in session.scalars(query.order_by(SignatureRequest.id)).all()
        if not is_left_behind(session, get_request_stage(session, row), row.member_id)
    ]
    return {
        view.stage.campaign_id: view for view in views if view.stage.campaign_id != signer.stage.campaign_id
    }


def replace_signers(
    session: Session,
    act: Actor,
    *,
    signers: Sequence[overview.SignerView],
    member_id: str,
    name: str,
    email: str,
    about: str,
    keep_copied: bool = False,
    future_letters: bool | None = None,
    account_choice: AccountChoice | None = None,
) -> SignatureRequestView:
    """Call `request_signature` in each case, keeping its language and message. Return the last request.

    If several cases invite the person to create an account, the last invitation replaces the others.
    """
    for campaign_id in sorted(signer.stage.campaign_id for signer in signers):
        lock_campaign(session, campaign_id)
    for signer in signers:
        old = signer.request
        request = service.request_signature(
            session,
            act,
            letter_id=signer.stage.letter_id,
            member_id=old.member_id if old else member_id,
            name=name,
            email=email,
            language=old.language if old else None,
            message=drop_unshareable(
                session, signer.stage.campaign_id, old.message if old else "", member_id
            ),
            about=about,
            keep_copied=keep_copied,
            future_letters=future_letters,
            account_choice=account_choice,
        )
    if account_choice:
        endings.settle_leavers(session, act, member_id)
    return request
