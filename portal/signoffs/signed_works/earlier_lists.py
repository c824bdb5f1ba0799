"""Reuse a company's works list from an earlier case, and let staff provide a list for a company."""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.participation import get_participant
from portal.core.actor import Actor, require_permission
from portal.core.assurance import Assurance
from portal.core.digest import digest_of
from portal.core.errors import Conflict, StaleDataError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.members.member_merge import list_company_ids
from portal.members.seats.service import list_person_seats
from portal.signoffs.answers.participation import join_letter
from portal.signoffs.requests.case import get_case_stages
from portal.signoffs.requests.former_signers import get_case_roles
from portal.signoffs.requests.models import IS_CURRENT, SignatureRequest, is_for_case
from portal.signoffs.signed_works.listing_limits import find_reuse_limit
from portal.works.dto import SubmissionView
from portal.works.fields.work import WorkListing, WorkRow
from portal.works.formats.doubts import Doubts
from portal.works.lists.saved_answers import accept_answers
from portal.works.lists.service import get_works_list
from portal.works.submissions import reuse
from portal.works.submissions.service import submit_list

_MAX_SHORT_LIST = 30
_CHANGED_MESSAGE = msg("The earlier list has changed or is no longer available.")


@dataclass(frozen=True)
class EarlierList:
    """A list that can be reused.

    ``limit`` comes from `find_reuse_limit`. Unless it ``was_chosen``, the signer's choice decides, as for a
    first list. ``replaces`` means that the company already has a list of its own in the new case.
    ``short_list`` has the works by key, if they are few enough to be chosen one by one.
    """

    submission: SubmissionView
    limit: WorkListing
    replaces: bool
    was_chosen: bool
    short_list: Mapping[str, WorkRow] = field(default_factory=dict, compare=False)

    @property
    def is_suggested(self) -> bool:
        """Whether the list may be preselected: it is shown whole, and was signed for without a limit."""
        return bool(self.short_list) and self.was_chosen and self.limit is WorkListing.public

    @property
    def is_public(self) -> bool:
        """Whether the list `is_suggested` and restricts no work, so that a hand-over passes it by default."""
        return self.is_suggested and not any(work.consent for work in self.short_list.values())

    def load_works(self, session: Session) -> list[WorkRow]:
        """Return the works. ``limit`` applies to those without a consent."""
        return reuse.load_reusable_works(session, self.submission, self.limit)

    def count_works(self, session: Session) -> Counter[WorkListing]:
        """Count the works by the listing that a copy of the list would give them."""
        return Counter(work.consent or self.limit for work in self.load_works(session))


def find_earlier_list(
    session: Session, actor: Actor, *, campaign_id: str, member_id: str
) -> EarlierList | None:
    """Return the company's last list from another case, or None if there is none that the actor may read."""
    require_permission(actor, Permission.works_read, member_id=member_id)
    last = reuse.find_last_list(session, campaign_id, list_company_ids(session, member_id))
    if last is None or not _may_read(session, actor, last):
        return None
    limit = find_reuse_limit(session, member_id, last.campaign_id)
    replaces = reuse.has_own_list(session, campaign_id, member_id)
    listing = limit or WorkListing.public
    rows = reuse.load_reusable_works(session, last, listing) if last.count <= _MAX_SHORT_LIST else []
    short_list = {f"reuse_{number}_{digest_of(row.title)[-12:]}": row for number, row in enumerate(rows)}
    return EarlierList(last, listing, replaces, was_chosen=limit is not None, short_list=short_list)


def _may_read(session: Session, actor: Actor, earlier: SubmissionView) -> bool:
    """Return True for staff, the company's own users, and the address that is still its signer in that case.

    A signer who was replaced or erased there does not count, nor does a colleague who only uploaded the list.
    A personal link never reaches into a case at Strict assurance.
    """
    if actor.grant is None:  # An account that awaits removal reads only the cases for which it remains.
        return actor.is_staff or all(
            get_case_roles(session, seat, earlier.campaign_id)
            for seat in list_person_seats(session, actor.person_id or "")
            if seat.member_id == actor.member_id and seat.awaits_removal
        )
    if (
        actor.is_supporter
        or campaigns.get_campaign_assurance(session, earlier.campaign_id) is Assurance.strict
    ):
        return False
    query = sa.select(SignatureRequest.id).where(
        is_for_case(earlier.campaign_id),
        SignatureRequest.member_id == earlier.member_id,
        SignatureRequest.email_key == session.get_one(SignatureRequest, actor.grant.request_id).email_key,
        ~SignatureRequest.for_works,
        IS_CURRENT,
    )
    return session.scalar(query.limit(1)) is not None


def _get_shown_list(
    session: Session, actor: Actor, campaign_id: str, member_id: str, submission_id: str
) -> EarlierList:
    earlier = find_earlier_list(session, actor, campaign_id=campaign_id, member_id=member_id)
    if earlier is None or earlier.submission.id != submission_id:
        raise StaleDataError(_CHANGED_MESSAGE)
    return earlier


def copy_earlier_list(
    session: Session,
    actor: Actor,
    *,
    letter_id: str,
    submission_id: str,
    submit: bool = True,
    replace: bool = False,
    without: Collection[str] = (),
) -> str | None:
    """Replace the acting member's list with an earlier submission. Return its digest if submitted.

    Raises `Conflict` if the letter's stage is over, or if the member has its own list and has not agreed to
    *replace* it. Raises `StaleDataError` unless that list is on offer.
    *without* has the keys, in `EarlierList.short_list`, of works to leave out.
    """
    require_permission(actor, Permission.works_submit, member_id=actor.member_id)
    campaign_id, member_id = (
        join_letter(session, actor, letter_id=letter_id).campaign_id,
        actor.member_id or "",
    )
    earlier = _get_shown_list(session, actor, campaign_id, member_id, submission_id)
    if earlier.replaces and not replace:
        raise Conflict(msg("Your company already has a list for this letter. It has not been replaced."))
    if any(key not in earlier.short_list for key in without):
        raise StaleDataError(_CHANGED_MESSAGE)
    kept = [row for key, row in earlier.short_list.items() if key not in without]
    rows = kept if earlier.short_list else earlier.load_works(session)
    reuse.fill_list(session, actor, campaign_id, member_id, rows, earlier.limit)
    if not submit:
        return None
    return submit_list(
        session, actor, campaign_id=campaign_id, member_id=member_id, consent=earlier.limit
    ).digest


def provide_list(
    session: Session,
    actor: Actor,
    *,
    campaign_id: str,
    member_id: str,
    rows: Iterable[WorkRow] = (),
    doubts: Doubts | None = None,
    earlier_id: str = "",
) -> SubmissionView:
    """Submit, as staff, *rows* or the earlier list *earlier_id*. Only a later signature puts it in a letter.

    Raises `Conflict` if the company has a list of its own, does not take part or can no longer sign, or
    if one of the *doubts* about the rows has no answer that staff can give.
    """
    require_permission(actor, Permission.works_accept)
    campaigns.lock_campaign(session, campaign_id)
    stages = get_case_stages(session, campaign_id, member_id).values()
    is_closed = bool(stages) and not any(stage.is_open(actor.at) for stage in stages)
    if get_participant(session, campaign_id, member_id).state in {"declined", "left"} or is_closed:
        raise Conflict(
            msg("A list cannot be added, because signing has closed or the company is not taking part.")
        )
    accept_answers(session, actor, member_id, doubts or Doubts(), by_staff=True)
    # A first list has no limit of its own, so that the signer's listing choice decides.
    current = get_works_list(session, actor, campaign_id=campaign_id, member_id=member_id)
    limit = current.consent if current.submission else WorkListing.public
    if earlier_id:
        earlier = _get_shown_list(session, actor, campaign_id, member_id, earlier_id)
        rows, limit = earlier.load_works(session), earlier.limit
    return reuse.submit_for_member(session, actor, campaign_id, member_id, rows, limit)
