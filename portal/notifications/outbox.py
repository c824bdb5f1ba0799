"""The outbox: messages are written with the change they tell of, and sent after it is committed.

So nothing is sent that was not committed, and nothing committed is forgotten.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session, aliased

from portal import db
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.core.state_machine import transition
from portal.jobs.queue import Backlog
from portal.notifications import mailer
from portal.notifications.models import MESSAGE_MOVES, Message, MessageState

PAGE = 100
"""Messages on one page of the staff's list."""
ADDRESS_CHANGED: Final = "identity/email_changed"
"""The last message to an address that a person gives up; its context has their ``person_id``."""

PERSONAL: Final = frozenset({"invitation", "invitation_reminder", "identity/reset", "identity/email_confirm"})
"""Templates with a link that lets somebody in. It is wiped once sent: these are made anew, not repeated."""


def add(
    session: Session,
    act: Actor,
    *,
    key: str,
    to: str,
    language: str,
    template: str,
    context: Mapping[str, Any],
    secret: Mapping[str, str] | None = None,
) -> str:
    """Queue one message; its id. A *key* that is there already is not queued again.

    *template* names ``templates/mail/<template>.txt``; *context* (JSON) and *secret* are given to it.
    *secret* (links that let somebody in) is stored encrypted and wiped once sent. Of two transactions
    that queue the same key at once, the later one waits for the earlier one.
    """
    if secret and template not in PERSONAL:
        raise ValueError(f"{template} is given a secret and is not among PERSONAL")
    message_id = new_id()
    is_new = db.insert_new(
        session,
        Message,
        "key",
        id=message_id,
        key=key,
        recipient=to,
        language=language,
        template=template,
        context=dict(context),
        secret=mailer.current().encrypt(secret) if secret else None,
        state=MessageState.queued,
        created_at=act.at,
        next_at=act.at,
        attempts=0,
        request_id=act.request_id,
    )
    return message_id if is_new else session.scalars(sa.select(Message.id).where(Message.key == key)).one()


def withdraw(session: Session, _act: Actor, *, key: str) -> bool:
    """Do not send a message whose link is worth nothing any more; False if it is out already.

    The worker may be handing it over at this very moment; then it goes out and its link leads nowhere.
    """
    query = sa.select(Message).where(Message.key == key).with_for_update()
    message = session.scalars(query.execution_options(populate_existing=True)).first()
    if message is None or message.state is not MessageState.queued:
        return False
    message.state = transition(MESSAGE_MOVES, message.state, MessageState.failed, msg("The message"))
    message.secret, message.last_error = None, "withdrawn before it was sent"
    session.flush()
    return True


_LOST: Final = (MessageState.bounced, MessageState.failed)


def repeat(session: Session, act: Actor, *, message_id: str) -> str:
    """Send once more what bounced or was given up, as a message of its own; that one's id.

    What became of the first stays on record, and a late report about it is not taken for one about this.
    Pressed twice it goes out once. Raises `Conflict` for one that arrived as far as is known, that had a
    personal link, or whose address the person has given up.
    """
    require_permission(act, Permission.messages_repeat)
    row = db.lock(session, Message, message_id)
    if row.state not in _LOST:
        raise Conflict(msg("This message is out, and nobody has said that it did not arrive."))
    if row.template in PERSONAL:
        raise Conflict(
            msg("This message had a personal link, which is spent. Send a new one from where it came from.")
        )
    moved = sa.select(Message.id).where(
        Message.template == ADDRESS_CHANGED, Message.recipient == row.recipient, Message.id > row.id
    )
    if session.scalar(moved.limit(1)) is not None:
        raise Conflict(msg("The person has another address by now. Nothing is sent to the old one."))
    return add(
        session,
        act,
        key=_again(row),
        to=row.recipient,
        language=row.language,
        template=row.template,
        context=row.context,
    )


def _again(row: Message) -> str:
    """The key of the message that repeats this one; like it, it ends with the seat that it is for."""
    return f"again:{row.id}:{row.key[-32:]}"


def _out(before: datetime) -> tuple[sa.ColumnElement[bool], ...]:
    return Message.state != MessageState.queued, Message.created_at < before


def has_past(session: Session, *, before: datetime) -> bool:
    """Whether there is a message of *before* that is out, or was given up; a campaign may still need it."""
    return session.scalar(sa.select(Message.id).where(*_out(before)).limit(1)) is not None


def forget(session: Session, *, before: datetime) -> int:
    """Delete such messages; how many. Those of a campaign stay together until its last one is of *before*.

    So the proof that a company was told of a vote lasts as long as anybody is written to about the dispute.
    That an address was given up is told as long as anything that went there before.
    """
    campaign = db.json_field(Message.context, "campaign_id")
    going_on = sa.select(campaign).where(Message.created_at >= before, campaign.is_not(None))
    older = aliased(Message)
    sent_before = sa.exists().where(older.recipient == Message.recipient, older.id < Message.id)
    count = 0
    for past in (
        (Message.template != ADDRESS_CHANGED, sa.or_(campaign.is_(None), campaign.not_in(going_on))),
        (Message.template == ADDRESS_CHANGED, ~sent_before),
    ):
        gone = sa.delete(Message).where(*_out(before), *past).returning(Message.id)
        count += len(session.scalars(gone, execution_options={"synchronize_session": False}).all())
    return count


def _to(addresses: Iterable[str]) -> sa.ColumnElement[bool]:
    return sa.func.lower(Message.recipient).in_([one.lower() for one in addresses])


def count_to(session: Session, addresses: Iterable[str]) -> int:
    """How many messages to these addresses are kept. For other rooms, which have checked that the act may."""
    return session.scalar(sa.select(sa.func.count()).select_from(Message).where(_to(addresses))) or 0


def forget_to(session: Session, addresses: Iterable[str]) -> None:
    """Delete all messages to these addresses, sent or not. For other rooms, as `count_to`."""
    session.execute(sa.delete(Message).where(_to(addresses)))


def given_up(session: Session, person_id: str) -> frozenset[str]:
    """Addresses that were told that this person has another one now (`ADDRESS_CHANGED`). For other rooms."""
    named = db.json_field(Message.context, "person_id").in_([person_id, f'"{person_id}"'])
    told = sa.select(Message.recipient).where(Message.template == ADDRESS_CHANGED, named)
    return frozenset(session.scalars(told))


@dataclass(frozen=True)
class MessageView:
    """A message as staff may see it: never its text, which may hold a link that lets somebody in."""

    id: str
    to: str
    language: str
    template: str
    state: str
    created_at: datetime
    sent_at: datetime | None
    attempts: int
    last_error: str | None
    repeatable: bool
    """Whether `repeat` sends it again."""


ORDERS: Final[Mapping[str, Any]] = {
    "to": sa.func.lower(Message.recipient),
    "message": Message.template,
    "queued": Message.id,
    "state": Message.state,
    "sent": Message.sent_at,
    "attempts": Message.attempts,
}
"""What messages can be sorted by."""


def messages(
    session: Session,
    act: Actor,
    *,
    state: str | None = None,
    template: str = "",
    text: str = "",
    sort: str = "queued",
    descending: bool = True,
    page: int = 1,
) -> tuple[tuple[MessageView, ...], int]:
    """A page of messages (from 1), and how many there are; *text* is a part of the recipient's address.

    *sort* is a key of `ORDERS`; messages alike are newest first.
    """
    require_permission(act, Permission.messages_read)
    where: list[Any] = [Message.state == MessageState(state)] if state in set(MessageState) else []
    if template:
        where.append(Message.template == template)
    if text:
        where.append(Message.recipient.icontains(text, autoescape=True))
    count = session.scalar(sa.select(sa.func.count()).select_from(Message).where(*where)) or 0
    order = ORDERS[sort]
    rows = session.scalars(
        sa.select(Message)
        .where(*where)
        .order_by(sa.nulls_last(order.desc() if descending else order.asc()), Message.id.desc())
        .limit(PAGE)
        .offset((max(page, 1) - 1) * PAGE)
    )
    return _views(session, rows.all()), count


def messages_after(session: Session, act: Actor, *, after: str, limit: int) -> tuple[MessageView, ...]:
    """At most *limit* messages whose ids follow *after*, the oldest first."""
    require_permission(act, Permission.messages_read)
    query = sa.select(Message).where(Message.id > after).order_by(Message.id).limit(limit)
    return _views(session, session.scalars(query).all())


def _views(session: Session, found: Sequence[Message]) -> tuple[MessageView, ...]:
    lost = [_again(row) for row in found if row.state in _LOST]
    repeated = set(session.scalars(sa.select(Message.key).where(Message.key.in_(lost)))) if lost else set()
    return tuple(
        MessageView(
            row.id,
            row.recipient,
            row.language,
            row.template,
            row.state.value,
            row.created_at,
            row.sent_at,
            row.attempts,
            row.last_error,
            row.state in _LOST and row.template not in PERSONAL and _again(row) not in repeated,
        )
        for row in found
    )


def backlog(session: Session, act: Actor) -> Backlog:
    """How the outbox stands at the time of *act*; a message waits from its beginning, however often tried."""
    queued, failed = (Message.state == state for state in (MessageState.queued, MessageState.failed))
    query = sa.select(sa.func.count(), sa.func.min(Message.created_at)).where(queued)
    waiting, first = session.execute(query).one()
    given_up = session.scalar(sa.select(sa.func.count()).where(failed)) or 0
    return Backlog(waiting, max(act.at - first, timedelta(0)) if first else timedelta(0), given_up)


@dataclass(frozen=True)
class Outcome:
    """What became of a message, and why it did not arrive if it did not."""

    state: str
    error: str | None


def outcomes(session: Session, *, keys: Iterable[str]) -> Mapping[str, Outcome]:
    """What became of the messages with these keys (a room's own); unknown ones are left out."""
    wanted = list(keys)
    found: dict[str, Outcome] = {}
    for start in range(0, len(wanted), 500):  # as `portal.members.registry.service.members`
        query = sa.select(Message.key, Message.state, Message.last_error)
        for key, state, error in session.execute(query.where(Message.key.in_(wanted[start : start + 500]))):
            found[key] = Outcome(state.value, error)
    return found


@dataclass(frozen=True)
class Latest:
    """The newest message of a campaign to one seat: which, since when, and what became of it."""

    template: str
    at: datetime
    state: str


@db.cached_query
def latest_of_campaign(session: Session, campaign_id: str, *, since: datetime) -> Mapping[str, Latest]:
    """The newest message to each seat, by its id, of those that tell of the campaign.

    Rooms end a message's key with the seat that it is for, and name the campaign in its context. *since* is
    when the campaign began. One statement, however many members there are.
    """
    seat = sa.func.substr(Message.key, sa.func.length(Message.key) - 31)
    named = db.json_field(Message.context, "campaign_id")
    newest = (
        sa.select(sa.func.max(Message.id).label("id"))
        .where(Message.created_at >= since, named.in_([campaign_id, f'"{campaign_id}"']))
        .group_by(seat)
        .subquery()
    )
    rows = session.execute(
        sa.select(seat, Message.template, Message.created_at, Message.state).join(
            newest, newest.c.id == Message.id
        )
    )
    return {key: Latest(template, at, state.value) for key, template, at, state in rows}
