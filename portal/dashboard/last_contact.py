"""The time and type of the last contact between the association and each member in a campaign."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.dashboard.progress import Board, MemberLine, MemberProgress
from portal.members import service as members
from portal.notifications import outbox
from portal.notifications.views import KIND_WORDS
from portal.signoffs import service as signoffs

PROGRESS_WORDS: Final[Mapping[MemberProgress, tuple[LazyMessage, str]]] = {
    MemberProgress.invited: (msg("asked"), "plain"),
    MemberProgress.declined_part: (msg("does not take part"), "plain"),
    MemberProgress.left: (msg("has left"), "plain"),
    MemberProgress.joined: (msg("takes part"), "wait"),
    MemberProgress.works: (msg("works given"), "info"),
    MemberProgress.read: (msg("has read"), "info"),
    MemberProgress.approved: (msg("approves"), "good"),
    MemberProgress.waiting: (msg("approves, not counted yet"), "wait"),
    MemberProgress.reserved: (msg("approves with a reservation"), "wait"),
    MemberProgress.abstained: (msg("abstains"), "plain"),
    MemberProgress.declined: (msg("declines"), "bad"),
}
LOST: Final = frozenset({"bounced", "failed"})
"""The states of an email that was not delivered."""


@dataclass(frozen=True)
class Contact:
    """The latest email to a member's users, or the member's latest action. ``at`` is None if neither exists.

    ``lost`` lists the email addresses whose latest message was not delivered. ``reminders`` are those sent
    for the current vote.
    """

    at: datetime | None
    what: LazyMessage
    code: str
    """The machine-readable type: the email's template, or the member's progress state."""
    lost: tuple[str, ...] = ()
    reminders: tuple[signoffs.ReminderView, ...] = ()


def contacts(
    session: Session, act: Actor, board: Board, lines: Sequence[MemberLine] | None = None
) -> Mapping[str, Contact]:
    """Return the last contact by member id, for *lines* or the whole board, in a fixed number of queries."""
    require_permission(act, Permission.board_read)
    lines = board.lines if lines is None else lines
    sent = outbox.latest_of_campaign(session, board.campaign.id, since=board.campaign.created_at)
    seats = members.live_seats_of(session, [line.member_id for line in lines])
    reminded = signoffs.reminders(session, board.round.id) if board.round else {}
    return {
        line.member_id: _contact(
            line,
            {seat.email: sent[seat.id] for seat in seats.get(line.member_id, ()) if seat.id in sent},
            reminded.get(line.member_id, ()),
        )
        for line in lines
    }


def _contact(
    line: MemberLine, mails: Mapping[str, outbox.Latest], reminders: tuple[signoffs.ReminderView, ...]
) -> Contact:
    lost = tuple(sorted(email for email, mail in mails.items() if mail.state in LOST))
    newest = max(mails.values(), key=lambda mail: mail.at, default=None)
    # A receipt is sent at the same time as the action; the action is more informative.
    if newest is not None and (line.last is None or newest.at > line.last):
        label = KIND_WORDS.get(newest.template, msg("Message"))
        return Contact(newest.at, label, newest.template, lost, reminders)
    return Contact(line.last, PROGRESS_WORDS[line.did][0], line.did.value, lost, reminders)
