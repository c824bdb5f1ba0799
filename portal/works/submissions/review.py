"""What staff say to a submission: accept it, remark on its works, return it. Use cases."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from sqlalchemy.orm import Session

from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, FieldError, NotFound, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import POLICY, Permission
from portal.core.state_machine import transition
from portal.members import service as members
from portal.notifications import outbox
from portal.works import remarks
from portal.works.dto import NumberedRow, SubmissionView
from portal.works.lists.service import find_list, latest_submission, locked_list, submission_view
from portal.works.models import LIST_MOVES, ListState, Submission, SubmittedWork, WorkRemark, WorksList
from portal.works.remarks import Remark
from portal.works.repository import row_of
from portal.works.submissions.service import readable

MAX_REMARK: Final = 1_000
"""Characters."""


def accept(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str
) -> SubmissionView:
    """Staff accept a submission; *submission_id* is the one on the screen."""
    require_permission(act, Permission.works_accept)
    row, submission = _under_review(session, campaign_id, member_id, submission_id)
    row.state = transition(LIST_MOVES, row.state, ListState.accepted, msg("The works list"))
    log.append(
        session, act, "works:list:accepted", submission_id, {"campaign": campaign_id, "member": member_id}
    )
    return submission_view(submission, row.state)


def accept_several(session: Session, act: Actor, *, campaign_id: str, submission_ids: Iterable[str]) -> int:
    """Staff accept all of these submissions, or none where one cannot be accepted any more; how many."""
    require_permission(act, Permission.works_accept)
    found = [session.get(Submission, one) for one in set(submission_ids)]
    chosen = [one for one in found if one is not None and one.campaign_id == campaign_id]
    if len(chosen) < len(found):
        raise NotFound
    # Locked in the same order by everybody, so that no two wait for each other.
    for one in sorted(chosen, key=lambda one: one.member_id):
        accept(session, act, campaign_id=campaign_id, member_id=one.member_id, submission_id=one.id)
    return len(chosen)


def remark(
    session: Session,
    act: Actor,
    *,
    campaign_id: str,
    member_id: str,
    submission_id: str,
    number: int,
    text: str,
) -> None:
    """Say *text* to one work of a submission; an empty one takes the remark away.

    It is staff's own until the submission is returned, and cannot be changed after.
    """
    require_permission(act, Permission.works_return)
    row, submission = _under_review(session, campaign_id, member_id, submission_id)
    if row.state is ListState.returned:
        raise Conflict(msg("The list is returned already; the member is mending it."))
    if not 1 <= number <= submission.count:
        raise NotFound
    text = text.strip()
    if len(text) > MAX_REMARK:
        raise ValidationError(
            [FieldError("text", msg("This is longer than %(most)s characters.", most=MAX_REMARK))]
        )
    old = session.get(WorkRemark, (submission_id, number))
    if old is not None:
        session.delete(old)
        session.flush()
    if text:
        here = {"submission_id": submission_id, "number": number}
        session.add(WorkRemark(**here, text=text, written_at=act.at, written_by=act.person_id))
    log.append(
        session,
        act,
        "works:remark:written",
        submission_id,
        {"campaign": campaign_id, "member": member_id, "row": number, "text": digest_bytes(text.encode())},
    )


def return_(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str, reason: str
) -> SubmissionView:
    """Staff return a submission, with a reason or with remarks at its works.

    The member can change the list again and gets a message.
    """
    require_permission(act, Permission.works_return)
    row, submission = _under_review(session, campaign_id, member_id, submission_id)
    row.state = transition(LIST_MOVES, row.state, ListState.returned, msg("The works list"))
    row.reason, row.changed_at = reason.strip(), act.at
    sent = remarks.send(session, act, row, submission)
    if not row.reason and not sent:
        raise ValidationError(
            [
                FieldError(
                    "reason",
                    msg("Say what has to be mended, here or at single works; the member will read it."),
                )
            ]
        )
    log.append(
        session,
        act,
        "works:list:returned",
        submission_id,
        {
            "campaign": campaign_id,
            "member": member_id,
            "reason": digest_bytes(row.reason.encode()),
            "remarks": sent,
        },
    )
    _tell(session, act, row, submission_id, sent)
    return submission_view(submission, row.state)


def _tell(session: Session, act: Actor, row: WorksList, submission_id: str, sent: int) -> None:
    """A message to everybody of the member who can mend the list."""
    for seat in members.live_seats(session, row.member_id):
        if not act_may_mend(seat.roles):
            continue
        outbox.add(
            session,
            act,
            key=f"works/returned:{submission_id}:{seat.id}",
            to=seat.email,
            language=seat.language,
            template="works/returned",
            context={
                "campaign_id": row.campaign_id,
                "reason": row.reason,
                "remarks": sent,
                "member": dict(seat.member_names or {}),
                "reader": seat.person_name,
            },
        )


def act_may_mend(roles: Iterable[Any]) -> bool:
    """Whether somebody with these roles can do something about a returned list."""
    return bool(POLICY[Permission.works_edit].roles & frozenset(roles))


def _under_review(
    session: Session, campaign_id: str, member_id: str, submission_id: str
) -> tuple[WorksList, Submission]:
    row = locked_list(session, campaign_id, member_id)
    submission = session.get(Submission, submission_id)
    if submission is None or (submission.campaign_id, submission.member_id) != (campaign_id, member_id):
        raise NotFound
    latest = latest_submission(session, campaign_id, member_id)
    if latest is None or latest.id != submission_id:
        raise StaleDataError(msg("The member has submitted another list meanwhile. Look at that one."))
    if row.state is ListState.draft:
        raise Conflict(msg("The member is changing this list; wait until it is submitted again."))
    return row, submission


# --- reading --------------------------------------------------------------------------------------


def submitted_work(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str, number: int
) -> NumberedRow:
    """One work of a submission, for its member and for staff; `NotFound` for everybody else."""
    readable(session, act, campaign_id=campaign_id, member_id=member_id, submission_id=submission_id)
    work = session.get(SubmittedWork, (submission_id, number))
    if work is None:
        raise NotFound
    return NumberedRow(number, row_of(work))


def remarks_at(
    session: Session, act: Actor, *, campaign_id: str, member_id: str, submission_id: str
) -> tuple[Mapping[int, Remark], Sequence[Remark]]:
    """The remarks at works of a submission, by number; and those of the one before, with how it answers them.

    What is not sent yet, only staff get.
    """
    submission = readable(
        session, act, campaign_id=campaign_id, member_id=member_id, submission_id=submission_id
    )
    return remarks.at_works(session, submission_id, unsent=act.is_staff), remarks.before(session, submission)


def own_remarks(session: Session, act: Actor, *, campaign_id: str, member_id: str) -> Sequence[Remark]:
    """What staff said to works of a returned list, until it is submitted again."""
    require_permission(act, Permission.works_read, member_id=member_id)
    campaigns.participation(session, campaign_id, member_id)
    row = find_list(session, campaign_id, member_id)
    open_ = row is not None and row.state in {ListState.draft, ListState.returned}
    return remarks.in_draft(session, row) if row is not None and open_ and not act.is_staff else ()
