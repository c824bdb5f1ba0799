"""Download links for signers who have no account and so cannot open the issued letter's page.

A link serves the file that is attached to its email, or would be if it were small enough. The token is
created when the email is sent and is not stored. It is valid as long as the reader's personal link is.
"""

from collections.abc import Mapping
from typing import Any

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.letters.current_copy import CurrentCopy, find_copy_for
from portal.letters.file_names import build_file_name
from portal.letters.installation import Installation
from portal.letters.models import Edition, Issue
from portal.letters.register.readers import is_withheld_from
from portal.letters.service import list_addressee_edition_readers
from portal.notifications.mailer import PermanentMailError
from portal.notifications.outbox import WITHDRAWN
from portal.signoffs import tally
from portal.signoffs.requests import links, tokens


def build_download_context(installation: Installation, values: Mapping[str, Any]) -> dict[str, str]:
    """Return the ``download_path`` for an email about an issued letter, if it goes to a requested signer.

    Raise `PermanentMailError` if the company has lost access by withdrawing since the email was queued.
    """
    if values.get("signatory_id") and db.fetch(_has_lost_access, values["issue_id"], values["signatory_id"]):
        raise PermanentMailError(WITHDRAWN)
    if not values.get("signature_request_id"):
        return {}
    token = tokens.create_download_token(
        installation.settings.secrets, values["issue_id"], values["signature_request_id"]
    )
    return {"download_path": f"/download/{token}"}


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
    edition = "addressee" if member_id in list_addressee_edition_readers(session, issue_id) else "public"
    row = session.get_one(Edition, (issue_id, edition))
    return build_file_name(row.projection, language=actor.language), row.file_digest
