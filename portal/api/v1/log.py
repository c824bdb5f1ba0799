"""What has happened: the entries of the log and the portal's mail for staff, the checkpoint for anybody."""

from datetime import datetime
from typing import Annotated, Any

from pydantic import Field
from sqlalchemy.orm import Session

from portal.api.rest.operations import Group
from portal.api.rest.schemas import Counting, Page, Paging, ResponseModel
from portal.api.rest.scopes import Scope
from portal.audit import log
from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.core.i18n.messages import msg
from portal.letters.installation import Installation
from portal.notifications import outbox

api = Group("log", msg("Log"))


class LogEntry(ResponseModel):
    """Something that was done: `kind` is room:thing:verb, `subject` the id of the thing."""

    position: int
    at: datetime
    kind: str
    subject: str
    content: dict[str, Any]
    leaf: Annotated[str, Field(description="Its hash in the tree (RFC 6962), hexadecimal.")]


class Message(ResponseModel):
    """A mail of the portal, without its text."""

    id: str
    to: str
    template: str
    state: Annotated[str, Field(description="queued, sent, bounced or failed.")]
    created_at: datetime
    sent_at: datetime | None
    last_error: str | None


class Checkpoint(ResponseModel):
    """A signed note (C2SP tlog-checkpoint) over `size` entries, and the key to check it with."""

    origin: str
    vkey: str
    size: int
    at: datetime
    checkpoint: str


@api.at("GET /log/entries", Scope.log_read, msg("List the entries of the log"))
def list_log(session: Session, act: Actor, paging: Counting) -> Page[LogEntry]:
    """The oldest first, without gaps. To follow the log, give the last position seen as `cursor`."""
    size = log.size(session)
    end = min(size, paging.first + paging.limit)
    found = reversed(log.entries(session, act, before=end, limit=end - paging.first))
    items = [LogEntry.of(one, leaf=one.leaf.hex()) for one in found if one.position >= paging.first]
    return Page[LogEntry](items=items, next_cursor=str(end - 1) if end < size else None)


@api.at("GET /log/checkpoint", None, msg("Read the latest checkpoint"))
def get_checkpoint(session: Session, _act: Actor, house: Installation) -> Checkpoint:
    """404 before the first is signed."""
    signed = log.latest_checkpoint(session)
    if signed is None:
        raise NotFound(msg("No checkpoint has been signed yet."))
    return Checkpoint.of(signed, origin=house.log_key.origin, vkey=house.log_key.vkey, checkpoint=signed.text)


@api.at("GET /messages", Scope.log_read, msg("List the portal’s mail"))
def list_messages(session: Session, act: Actor, paging: Paging) -> Page[Message]:
    """The oldest first."""
    found = outbox.messages_after(session, act, after=paging.cursor, limit=paging.limit + 1)
    return paging.cut([Message.of(one) for one in found], lambda one: one.id)
