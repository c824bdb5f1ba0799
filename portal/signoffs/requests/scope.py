"""The URLs at which a request's role applies. Everything that is not listed here is denied."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import RequestGrant
from portal.core.assurance import Assurance
from portal.db import Base
from portal.members import service as members
from portal.signoffs.models import Round
from portal.signoffs.requests import links
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.rounds.frame import get_assurance, get_campaign_assurance

LINK_ENDPOINT_PREFIX: Final = "signoffs.link"
"""The endpoints under ``/sign/<token>``."""

_ENDPOINTS: Final[Mapping[str, str]] = {
    "signoffs": (
        "show sign withdraw lift object_to receipt receipt_json receipt_proof receipt_paper proof_json "
        "upload_works confirm_works request_works delegate comment"
    ),
    "works": (
        "show template files export own_work submitted_work own_changes upload paste preview read_again "
        "remarks confirm submit new_row edit_row delete_row undo to_mend mend take_out readings show_doubles "
        "decide_double look_for_doubles staff submission_files export_submission submitted_changes claims "
        "claim mark answer_claim"
    ),
    "drafting": (
        "letters letter revision read changes changes_paper word_file discussion passage comment propose "
        "answer resolve reopen withdraw_comment withdraw_proposal word take_word"
    ),
    "members": "logo logo_image",
    "evidence": "index file",
    "letters": "show download signer_preview",
    "campaigns": "show",
    "desk": "campaign letter",
    "errands": "show file seen stop",
    "shell": "switch",
    "identity": "sign_out",
}
ALLOWED_ENDPOINTS: Final = frozenset(
    f"{blueprint}.{name}" for blueprint, names in _ENDPOINTS.items() for name in names.split()
)

_PARENTS: Final[Mapping[str, tuple[str, str]]] = {
    "letter_id": ("letter", "campaign_id"),
    "exhibit_id": ("exhibit", "campaign_id"),
    "issue_id": ("letter_issue", "campaign_id"),
    "revision_id": ("revision", "letter_id"),
    "since": ("revision", "letter_id"),
    "round_id": ("round", "letter_id"),
    "comment_id": ("letter_comment", "letter_id"),
    "proposal_id": ("letter_proposal", "letter_id"),
    "signoff_id": ("signoff", "round_id"),
    "reservation_id": ("reservation", "signoff_id"),
    "heard_id": ("heard_answer", "round_id"),
}
"""For each URL argument, its table and the column that leads towards the campaign."""

_CHECKED_BY_THE_VIEW: Final = frozenset({"section_id", "block_id", "member_id", "submission_id", "errand_id"})
"""Ids that are looked up within the URL's revision or campaign, or within the actor's own data."""


def _find_owner(session: Session, wanted: str, name: str, value: str) -> str | None:
    """Follow the URL argument *name* up to the id called *wanted*. Return None if it does not lead there."""
    if name == wanted:
        return value
    if name not in _PARENTS:
        return None
    table_name, parent = _PARENTS[name]
    table = Base.metadata.tables[table_name]
    parent_id = session.scalar(sa.select(table.c[parent]).where(table.c.id == value))
    return None if parent_id is None else _find_owner(session, wanted, parent, parent_id)


def is_in_scope(session: Session, grant: RequestGrant, endpoint: str, arguments: Mapping[str, Any]) -> bool:
    """Return True if the endpoint is allowed and every id in the URL belongs to the request's campaign."""
    if endpoint.startswith(LINK_ENDPOINT_PREFIX):
        return links.find_request_id(session, arguments.get("token", "")) == grant.request_id
    return endpoint in ALLOWED_ENDPOINTS and all(
        _find_owner(session, "campaign_id", name, value) == grant.campaign_id
        for name, value in arguments.items()
        if (name in _PARENTS or name.endswith("_id")) and name not in _CHECKED_BY_THE_VIEW
    )


def get_url_assurance(session: Session, arguments: Mapping[str, Any]) -> Assurance:
    """Return the assurance level of the URL's round, else of its campaign, else of the association."""
    round_id = _find_in_url(session, "round_id", arguments)
    if request_id := "token" in arguments and links.find_request_id(session, arguments["token"]):
        round_id = session.get_one(SignatureRequest, request_id).round_id
    if row := round_id and db.get_row(session, Round, round_id):
        return get_assurance(row.frame)
    association = members.find_association(session, None)
    if association is None or association.assurance is Assurance.strict:
        return Assurance.strict
    campaign_id = _find_in_url(session, "campaign_id", arguments)
    return get_campaign_assurance(session, campaign_id) if campaign_id else Assurance.standard


def _find_in_url(session: Session, wanted: str, arguments: Mapping[str, Any]) -> str | None:
    owners = (_find_owner(session, wanted, name, value) for name, value in arguments.items())
    return next(filter(None, owners), None)
