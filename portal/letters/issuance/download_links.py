"""Download links for signers who have no account and so cannot open the issued letter's page.

A link serves the file that is attached to its email, or would be if it were small enough. The token is
created when the email is sent and is not stored. It is valid as long as the reader's personal link is.
"""

from collections.abc import Mapping
from dataclasses import asdict
from datetime import UTC, datetime
from typing import Any

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, system_actor
from portal.core.errors import NotFound
from portal.letters.current_copy import CurrentCopy, find_copy_for, render_copy
from portal.letters.file_names import build_file_name
from portal.letters.installation import Installation
from portal.letters.models import Edition, Issue
from portal.letters.register.readers import get_original, is_replaced_by_copy, is_withheld_from
from portal.letters.service import list_addressee_edition_readers
from portal.members.member_merge import list_company_ids
from portal.notifications.mailer import PermanentMailError
from portal.notifications.outbox import ATTACHMENTS_KEY, WITHDRAWN, MailAttachment
from portal.signoffs import tally
from portal.signoffs.requests import links, tokens


def build_download_context(installation: Installation, values: Mapping[str, Any]) -> dict[str, Any]:
    """Return what an email about an issued letter gets when it is sent.

    That is a requested signer's ``download_path``, and a late signer's attachments if they have changed.
    Raise `PermanentMailError` if the company has lost access by withdrawing since the email was queued.
    """
    member_id = values.get("signatory_id")
    if member_id and db.fetch(_has_lost_access, values["issue_id"], member_id):
        raise PermanentMailError(WITHDRAWN)
    context: dict[str, Any] = {}
    if member_id and values.get("joined_late") and db.fetch(_needs_copy, values["issue_id"], member_id):
        supplement = values[ATTACHMENTS_KEY][-1]
        context[ATTACHMENTS_KEY] = [*_attach_copy(installation, values), supplement]
    if values.get("signature_request_id"):
        token = tokens.create_download_token(
            installation.settings.secrets, values["issue_id"], values["signature_request_id"]
        )
        context["download_path"] = f"/download/{token}"
    return context


def _needs_copy(session: Session, supplement_id: str, member_id: str) -> bool:
    original = get_original(session, session.get_one(Issue, supplement_id))
    return is_replaced_by_copy(session, original.id, list_company_ids(session, member_id))


def _attach_copy(installation: Installation, values: Mapping[str, Any]) -> list[dict[str, str]]:
    """Return a late signer's current copy as an attachment, or nothing if the letter has been withdrawn."""
    member_ids = db.fetch(list_company_ids, values["signatory_id"])
    actor = system_actor(datetime.now(UTC))
    copy = db.read(find_copy_for, actor, issue_id=values["issue_id"], member_ids=member_ids)
    if copy is None:
        return []
    data, name = render_copy(copy, installation.files.get, values.get("file_language", ""))
    return [asdict(MailAttachment(name, "application/pdf", installation.files.put(data)))]


def _has_lost_access(session: Session, issue_id: str, member_id: str) -> bool:
    # Check for a withdrawal first, so that the large record is not loaded for every email.
    withdrawals = tally.list_late_withdrawals(session, session.get_one(Issue, issue_id).round_id)
    has_withdrawn = any(signoff.member_id == member_id for signoff in withdrawals)
    return has_withdrawn and is_withheld_from(session, issue_id, [member_id])


def _resolve_token(session: Session, actor: Actor, token: str, installation: Installation) -> tuple[str, str]:
    issue_id, request_id = tokens.read_download_token(installation.settings.secrets, token)
    request = links.get_request(session, actor, links.follow_links(session, request_id), lock=False)
    issue = session.get(Issue, issue_id)  # A token outlives a letter that was lost in a recovery.
    if issue is None or is_withheld_from(session, issue_id, [request.member_id]):
        raise NotFound
    return issue_id, request.member_id


def resolve_copy(
    session: Session, actor: Actor, *, token: str, installation: Installation
) -> CurrentCopy | None:
    """Return any current copy for the holder of *token*. Raise `NotFound` if the token is not valid."""
    issue_id, member_id = _resolve_token(session, actor, token, installation)
    return find_copy_for(session, actor, issue_id=issue_id, member_ids=[member_id])


def resolve_download(
    session: Session, actor: Actor, *, token: str, installation: Installation
) -> tuple[str, str]:
    """Return the file name and digest of the PDF for *token*. Raise `NotFound` if it is not valid."""
    issue_id, member_id = _resolve_token(session, actor, token, installation)
    if is_replaced_by_copy(session, issue_id, [member_id]):
        raise NotFound
    edition = "addressee" if member_id in list_addressee_edition_readers(session, issue_id) else "public"
    row = session.get_one(Edition, (issue_id, edition))
    return build_file_name(row.projection, language=actor.language), row.file_digest
