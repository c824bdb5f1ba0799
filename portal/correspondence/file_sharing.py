"""Share the file of a response or delivery with members. Each file is staff-only until it is chosen."""

import re
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns import sharing
from portal.campaigns.secrets import MEMBERS
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence.dto import Attachment
from portal.correspondence.models import Delivery, Response, SharedEntryFile
from portal.letters.register.queries import get_issue_row
from portal.lib.pdf.uploads.service import UnusablePdfError, clean_pdf

_PLAIN_TEXT_EXTENSIONS: Final = (".txt", ".md", ".csv")
_ENCODED_TEXT: Final = re.compile(r"[\x00\x1b]|^Content-Transfer-Encoding:", re.IGNORECASE | re.MULTILINE)
"""What shows that valid UTF-8 is really UTF-16, ISO-2022-JP or an email's source."""


def extract_text(name: str, data: bytes) -> str:
    """Return a file's text, with `sharing.UNREAD` for what cannot be read. Call it outside a transaction.

    Only a PDF with text on every page and a plain UTF-8 file are read in full. Markup can encode a name.
    """
    try:
        if b"%PDF-" in data[:1024]:
            return "\n".join("\n".join(page).strip() or sharing.UNREAD for page in clean_pdf(data).texts)
        text = data.decode()
    except UnusablePdfError, UnicodeDecodeError:
        return sharing.UNREAD
    is_plain = name.lower().endswith(_PLAIN_TEXT_EXTENSIONS) and not _ENCODED_TEXT.search(text)
    return text if is_plain else f"{text}\n{sharing.UNREAD}"


def get_file(session: Session, actor: Actor, *, entry_id: str, digest: str) -> Attachment:
    """Return a file of a response or delivery, for staff who may share it. May raise `NotFound`."""
    require_permission(actor, Permission.campaign_edit)
    if name := _get_entry(session, entry_id).file_names.get(digest):
        return Attachment(name, digest)
    raise NotFound


def set_file_shared(
    session: Session, actor: Actor, *, entry_id: str, digest: str, is_shared: bool, text: str
) -> None:
    """Let the members who can read an entry download one of its files, or stop them.

    *text* is the result of `extract_text`, if the file *is_shared*. It and the file's name must pass
    `sharing.require_shareable`. Raise `Conflict` if the entry is void, or is a response that is not shared.
    """
    file = get_file(session, actor, entry_id=entry_id, digest=digest)
    entry = _get_entry(session, entry_id)
    campaign_id = get_issue_row(session, entry.issue_id).campaign_id
    campaigns.lock_campaign(session, campaign_id)
    if entry.void_reason:
        raise Conflict(msg("This entry has been voided."))
    if is_shared and isinstance(entry, Response) and not entry.is_shared_with_members:
        raise Conflict(msg("Share the response before its file."))
    if is_shared:
        files = [sharing.SharedFile("is_file_shared", file.name, text)]
        sharing.require_shareable(session, actor, campaign_id, MEMBERS, {}, files)
        session.merge(SharedEntryFile(entry_id=entry_id, digest=digest))
    else:
        session.execute(sa.delete(SharedEntryFile).filter_by(entry_id=entry_id, digest=digest))
    kind = "correspondence:file:shared" if is_shared else "correspondence:file:unshared"
    log.append(session, actor, kind, entry_id, {"campaign": campaign_id, "file": digest})
    session.flush()
    session.expire(entry)  # It caches which of its files are shared.


def _get_entry(session: Session, entry_id: str) -> Response | Delivery:
    if entry := session.get(Response, entry_id) or session.get(Delivery, entry_id):
        return entry
    raise NotFound
