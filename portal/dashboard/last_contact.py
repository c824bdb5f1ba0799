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
from portal.dashboard.progress import BoardRow, CampaignBoard, MemberProgress
from portal.members import service as members
from portal.notifications import outbox
from portal.notifications.views import KIND_LABELS
from portal.signoffs import service as signoffs

PROGRESS_LABELS: Final[Mapping[MemberProgress, tuple[LazyMessage, str]]] = {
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
UNDELIVERED_STATES: Final = frozenset({"bounced", "failed"})
"""The states of an email that was not delivered."""


@dataclass(frozen=True)
class LastContact:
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


def get_last_contacts(
    session: Session, act: Actor, board: CampaignBoard, lines: Sequence[BoardRow] | None = None
) -> Mapping[str, LastContact]:
    """Return the last contact by member id, for *lines* or the whole board, in a fixed number of queries."""
    require_permission(act, Permission.board_read)
    lines = board.lines if lines is None else lines
    sent = outbox.get_latest_campaign_messages(session, board.campaign.id, since=board.campaign.created_at)
    seats = members.get_active_seats_by_member(session, [line.member_id for line in lines])
    reminded = signoffs.get_reminder_history(session, board.round.id) if board.round else {}
    return {
        line.member_id: _build_contact(
            line,
            {seat.email: sent[seat.id] for seat in seats.get(line.member_id, ()) if seat.id in sent},
            reminded.get(line.member_id, ()),
        )
        for line in lines
    }


def _build_contact(
    line: BoardRow, mails: Mapping[str, outbox.LatestMessage], reminders: tuple[signoffs.ReminderView, ...]
) -> LastContact:
    lost = tuple(sorted(email for email, mail in mails.items() if mail.state in UNDELIVERED_STATES))
    newest = max(mails.values(), key=lambda mail: mail.at, default=None)
    # A receipt is sent at the same time as the action; the action is more informative.
    if newest is not None and (line.last is None or newest.at > line.last):
        label = KIND_LABELS.get(newest.template, msg("Message"))
        return LastContact(newest.at, label, newest.template, lost, reminders)
    return LastContact(line.last, PROGRESS_LABELS[line.did][0], line.did.value, lost, reminders)
