"""When the association and each member last had to do with each other in a campaign, and what that was."""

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
"""States of a message that did not arrive."""


@dataclass(frozen=True)
class Contact:
    """The latest mail to a member's people, or its latest act; ``at`` is None where there was neither.

    ``lost`` are addresses whose latest mail did not arrive; ``reminders`` are those of the present vote.
    """

    at: datetime | None
    what: LazyMessage
    code: str
    """What it was, for machines: a mail's template, else how far the member came."""
    lost: tuple[str, ...] = ()
    reminders: tuple[signoffs.ReminderView, ...] = ()


def contacts(
    session: Session, act: Actor, board: Board, lines: Sequence[MemberLine] | None = None
) -> Mapping[str, Contact]:
    """By member id, for *lines* or else everybody on the board; as many statements for many as for few."""
    require_permission(act, Permission.board_read)
    lines = board.lines if lines is None else lines
    sent = outbox.latest_of_campaign(session, board.campaign.id, since=board.campaign.created_at)
    seats = members.live_seats_of(session, [line.member_id for line in lines])
    reminded = signoffs.reminders(session, board.round.id) if board.round else {}
    return {
        line.member_id: _contact(
            line,
            {one.email: sent[one.id] for one in seats.get(line.member_id, ()) if one.id in sent},
            reminded.get(line.member_id, ()),
        )
        for line in lines
    }


def _contact(
    line: MemberLine, mails: Mapping[str, outbox.Latest], reminders: tuple[signoffs.ReminderView, ...]
) -> Contact:
    lost = tuple(sorted(email for email, one in mails.items() if one.state in LOST))
    newest = max(mails.values(), key=lambda one: one.at, default=None)
    # A receipt follows an act at the same time; what the member did says more.
    if newest is not None and (line.last is None or newest.at > line.last):
        what = KIND_WORDS.get(newest.template, msg("Message"))
        return Contact(newest.at, what, newest.template, lost, reminders)
    return Contact(line.last, PROGRESS_WORDS[line.did][0], line.did.value, lost, reminders)
