"""What a member can see and do before it answers: comment, take part, and submit its works list."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import participation
from portal.campaigns import service as campaigns
from portal.campaigns.participation import ensure_joined
from portal.campaigns.works_setting import NO_WORKS_MESSAGE
from portal.core.actor import Actor, require_permission, system_actor
from portal.core.assurance import Assurance
from portal.core.errors import Conflict, NotFound
from portal.core.permissions import Permission, Role
from portal.document.alignment import PassageLocation
from portal.drafting import service as drafting
from portal.drafting.discussion import comments
from portal.drafting.sent_drafts import map_last_drafts
from portal.drafting.visibility import Audience
from portal.evidence.service import load_letter_exhibits
from portal.identity.login.emailed_codes import CODE_LIFETIME
from portal.members.registry.service import get_association
from portal.signoffs import tally
from portal.signoffs.answers.exhibits import ListedExhibit, as_link_reader, list_letter_exhibits
from portal.signoffs.answers.history import find_last_approved_revision
from portal.signoffs.answers.unseen_changes import (
    UnseenChanges,
    get_changes_since_last_round,
    get_unseen_changes,
)
from portal.signoffs.dto import RoundView
from portal.signoffs.models import RollEntry, Round, RoundState
from portal.signoffs.preconditions import lock_roll_entry, require_open
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.case import get_case_stages
from portal.signoffs.requests.dto import LinkView, SignatureRequestView
from portal.signoffs.requests.stage import Stage, build_round_stage, get_stage
from portal.signoffs.rounds.frame import build_frame
from portal.signoffs.rounds.queries import build_round_view, get_round_row
from portal.signoffs.signed_works import confirmation
from portal.signoffs.signed_works.listing_limits import find_reuse_limit
from portal.works import tasks as works_tasks
from portal.works.dto import ListView, SubmissionView
from portal.works.fields.work import WorkListing
from portal.works.lists.service import get_works_list, reopen_list
from portal.works.lists.uploads import confirm_upload
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.service import submit_list


@dataclass(frozen=True)
class AdoptedUpload:
    """The result of `adopt_upload`: a background task to wait for, or whether the list was submitted."""

    campaign_id: str
    task_id: str | None = None
    submitted: bool = False
    digest: str = ""


def get_own_stage(
    session: Session, actor: Actor, *, round_id: str | None = None, letter_id: str | None = None
) -> Stage:
    """Return the acting member's current stage of a letter, named by its id or by any of its rounds.

    Raises `NotFound` if the member has no part in the letter, or acts under a request for another one.
    """
    require_permission(actor, Permission.round_read)
    letter_id = letter_id or get_round_row(session, round_id or "").letter_id
    if actor.member_id is None or (actor.grant is not None and actor.grant.letter_id not in {letter_id, ""}):
        raise NotFound
    if round_id is not None and db.get_row(session, RollEntry, round_id, actor.member_id) is None:
        raise NotFound
    stages = get_case_stages(session, actor.grant.campaign_id, actor.member_id) if actor.grant else {}
    stage = stages.get(letter_id) or get_stage(session, letter_id, actor.member_id)
    if not _may_open(session, actor, stage):
        raise NotFound
    return stage


def list_own_stages(session: Session, actor: Actor, campaign_id: str) -> list[Stage]:
    """Return the stages of the case's letters that the acting member can open, newest first."""
    member_id = actor.member_id or ""
    stages = dict(get_case_stages(session, campaign_id, member_id))
    if actor.grant is None:
        for letter_id in set(drafting.list_active_letter_ids(session, campaign_id)) - set(stages):
            letter = drafting.load_letter(session, letter_id)
            if letter.latest and not letter.supplements:
                stages[letter_id] = get_stage(session, letter_id, member_id)
    return [
        stage
        for _, stage in sorted(stages.items(), reverse=True)
        if (stage.round or stage.takes_comments)
        and (actor.grant is None or stage.assurance is Assurance.standard)
        and _may_open(session, actor, stage)
    ]


def _may_open(session: Session, actor: Actor, stage: Stage) -> bool:
    """Return True if the actor may see its company's stage.

    A place on the roll or a personal link is enough. An invitation opens a draft that is out for comments.
    """
    if stage.round or actor.grant or actor.has_left:
        return bool(stage.round) or not actor.has_left
    letter = drafting.load_letter(session, stage.letter_id)
    if actor.member_id in letter.dropped:
        return actor.member_id in map_last_drafts(session, letter.id)
    is_circulating = stage.takes_comments and not letter.supplements
    return drafting.may_read_letter(session, actor, letter, or_invited=is_circulating)


def join_letter(session: Session, actor: Actor, *, letter_id: str) -> Stage:
    """Make the acting member a participant at a letter's current stage. Raises `Conflict` if that is over."""
    stage = get_own_stage(session, actor, letter_id=letter_id)
    if stage.round is not None:
        return build_round_stage(take_part(session, actor, round_id=stage.round.id))
    if not stage.takes_comments:
        raise Conflict(stage.closed_message)
    ensure_joined(session, actor, stage.campaign_id, actor.member_id or "")
    return stage


def take_part(session: Session, actor: Actor, *, round_id: str) -> RoundView:
    """Make the acting member a participant in the campaign of an open round, and return the round.

    Raises `NotFound` unless a member on the roll acts, and `Conflict` if the round accepts no answers.
    """
    require_permission(actor, Permission.round_read)
    row = db.lock_row_shared(session, Round, round_id)
    line = lock_roll_entry(
        session, actor, row, to_prepare=bool(actor.roles & {Role.contributor, Role.manager})
    )
    view = build_round_view(session, row)
    require_open(view, actor)
    if actor.is_supporter or actor.has_left:
        raise NotFound
    ensure_joined(session, actor, view.campaign_id, line.member_id)
    return view


def reopen_own_list(
    session: Session, actor: Actor, *, letter_id: str, stays_submitted: bool = False
) -> Stage:
    """Make the member's list editable. A signature keeps covering the submission that was signed.

    Raises `Conflict` if the letter's current stage is over or has no schedule of works.
    """
    stage = join_letter(session, actor, letter_id=letter_id)
    if not stage.collects_works:
        raise Conflict(NO_WORKS_MESSAGE)
    reopen_list(
        session,
        actor,
        campaign_id=stage.campaign_id,
        member_id=actor.member_id or "",
        stays_submitted=stays_submitted,
    )
    return stage


def adopt_upload(
    session: Session, actor: Actor, *, letter_id: str, upload_id: str, add: bool = False
) -> AdoptedUpload:
    """Replace the member's works list with the previewed upload *upload_id*, or *add* to it, and submit it.

    A background task does this for a long list. One with invalid rows stays a draft. Raises `Conflict` if
    the letter's current stage is over or has no schedule of works.
    """
    require_permission(actor, Permission.works_submit, member_id=actor.member_id)
    stage = reopen_own_list(session, actor, letter_id=letter_id)
    campaign_id, member_id = stage.campaign_id, actor.member_id or ""
    previous = get_works_list(session, actor, campaign_id=campaign_id, member_id=member_id)
    consent = get_default_listing(session, previous)
    task_id = works_tasks.enqueue_confirm_upload(
        session,
        actor,
        campaign_id=campaign_id,
        member_id=member_id,
        upload_id=upload_id,
        add=add,
        consent=consent,
    )
    if task_id is None:
        confirm_upload(
            session, actor, campaign_id=campaign_id, member_id=member_id, upload_id=upload_id, add=add
        )
    has_errors = (previous.upload and previous.upload.left_out) or (add and previous.to_mend)
    if has_errors and stage.round is not None:
        _notify_if_signed(session, actor, stage.round, member_id, upload_id)
    if has_errors or task_id is not None:
        return AdoptedUpload(campaign_id, task_id)
    submission = submit_list(session, actor, campaign_id=campaign_id, member_id=member_id, consent=consent)
    confirmation.report_unsigned_list(session, actor, campaign_id=campaign_id, member_id=member_id)
    return AdoptedUpload(campaign_id, submitted=True, digest=submission.digest)


def get_default_listing(session: Session, saved: ListView) -> WorkListing:
    """Return the listing with which to submit a list when the member is not asked for one.

    A first list has no limit of its own, so that the signer's listing choice decides. A draft that was
    copied from an earlier case has that case's limit.
    """
    is_limited = saved.submission or (
        saved.version
        and find_reuse_limit(session, saved.member_id, saved.campaign_id) not in {None, WorkListing.public}
    )
    return saved.consent if is_limited else WorkListing.public


def _notify_if_signed(
    session: Session, actor: Actor, view: RoundView, member_id: str, upload_id: str
) -> None:
    """Email the member's signatories that their approval does not cover the new list."""
    answer = tally.get_member_signoff(session, view.id, member_id, actor.at).get(member_id)
    if answer is not None and answer.approves:
        confirmation.notify_list_changed(session, actor, view, member_id, event_key=upload_id)


def find_open_round_id(session: Session, actor: Actor, *, campaign_id: str) -> str | None:
    """Return the id of the campaign's newest round that the acting member can still answer, if any."""
    for row in _open_rounds_query(session, actor.member_id) if actor.member_id else ():
        view = build_round_view(session, row)
        if view.campaign_id == campaign_id and view.accepts_answers(actor.at):
            return row.id
    return None


@db.prepared_query
def _open_rounds_query(member_id: str) -> sa.Select[Round]:
    return (
        sa.select(Round)
        .join(RollEntry, RollEntry.round_id == Round.id)
        .where(RollEntry.member_id == member_id, Round.state == RoundState.open)
        .order_by(Round.id.desc())
    )


@dataclass(frozen=True, kw_only=True)
class DraftPage:
    """The letter and any request. ``has_joined`` and ``submission`` are empty for a link without a code."""

    stage: Stage
    revision: drafting.RevisionView
    request: LinkView | SignatureRequestView | None
    sender: Mapping[str, str]
    recipients: dict[str, str]
    is_numbered: bool
    is_open: bool
    has_joined: bool = False
    submission: SubmissionView | None = None
    has_related: bool = False
    is_dropped: bool = False
    since: UnseenChanges | None = None
    exhibits: Sequence[ListedExhibit] = ()


def get_link_page(session: Session, actor: Actor, *, link: LinkView) -> DraftPage:
    """Return the page for a link without a code, which is the same whatever the company has done."""
    stage = get_stage(session, link.letter_id, link.member_id)
    since = get_changes_since_last_round(session, stage, link.member_id)
    return replace(_build_draft_page(session, as_link_reader(actor), stage, link), since=since)


def get_own_page(session: Session, actor: Actor, *, letter_id: str) -> DraftPage:
    """Return the page for a user who has entered a code or signed in."""
    stage, member_id = get_own_stage(session, actor, letter_id=letter_id), actor.member_id or ""
    submission = get_latest_submission(session, stage.campaign_id, member_id)
    request = (
        requests.get_granted_request(session, actor)
        if actor.grant
        else requests.find_signer(session, stage, member_id)
    )
    is_dropped = member_id in drafting.load_letter(session, letter_id).dropped
    return replace(
        _build_draft_page(session, actor, stage, request),
        since=get_unseen_changes(
            session, actor, stage, member_id, find_last_approved_revision(session, letter_id, member_id)
        ),
        has_joined=participation.has_joined(session, stage.campaign_id, member_id) and not is_dropped,
        is_dropped=is_dropped,
        submission=submission if submission and submission.state != "returned" else None,
    )


def _build_draft_page(
    session: Session, actor: Actor, stage: Stage, request: LinkView | SignatureRequestView | None
) -> DraftPage:
    campaign = campaigns.load_campaign(session, stage.campaign_id)
    return DraftPage(
        stage=stage,
        revision=drafting.load_revision(session, stage.revision_id),
        request=request,
        sender=get_association(session).names,
        recipients=stage.name_recipients(session),
        is_numbered=campaign.letter_options.numbered,
        is_open=stage.is_open(actor.at),
        exhibits=_list_stage_exhibits(session, actor, stage),
        has_related=request is not None
        and len(get_case_stages(session, stage.campaign_id, request.member_id)) > 1,
    )


def _list_stage_exhibits(session: Session, actor: Actor, stage: Stage) -> list[ListedExhibit]:
    """Return the exhibits of a round or, for a draft, those that a round would freeze now."""
    if stage.round:
        return list_letter_exhibits(session, actor, stage.campaign_id, stage.round.frame)
    if not (stage.takes_comments and load_letter_exhibits(session, stage.campaign_id)):
        return []
    frame = build_frame(session, system_actor(actor.at), drafting.load_letter(session, stage.letter_id), ())
    return list_letter_exhibits(session, actor, stage.campaign_id, frame)


def comment_on_letter(
    session: Session, actor: Actor, *, revision_id: str, language: str, location: PassageLocation, text: str
) -> None:
    """Join the campaign if necessary, and add a comment that only staff and the member can see.

    A comment that is sent again with its emailed code is added once.
    """
    join_letter(session, actor, letter_id=drafting.load_revision(session, revision_id).letter_id)
    since = actor.at - CODE_LIFETIME
    if comments.is_repeated_comment(
        session, actor, revision_id=revision_id, location=location, text=text, since=since
    ):
        return
    comments.add_comment(
        session,
        actor,
        revision_id=revision_id,
        language=language,
        location=location,
        quote="",
        text=text,
        audience=Audience.staff,
    )
