"""What a company sees of a letter when it is not being asked to sign: for comments, or for its works list."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.drafting import service as drafting
from portal.drafting.discussion import comments
from portal.drafting.text.alignment import PassageLocation
from portal.drafting.visibility import Audience
from portal.members import service as members
from portal.signoffs import emails
from portal.signoffs.answers import participation
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.service import LinkView, SignatureRequestView
from portal.signoffs.requests.stage import Stage, get_stage
from portal.works import service as works


@dataclass(frozen=True)
class DraftPage:
    """The letter and the request. ``has_joined`` and ``submission`` need a code, and are empty without."""

    stage: Stage
    revision: drafting.RevisionView
    request: LinkView | SignatureRequestView
    sender: Mapping[str, str]
    recipients: list[dict[str, str] | str]
    is_numbered: bool
    is_open: bool
    has_joined: bool = False
    submission: works.SubmissionView | None = None


def get_link_page(session: Session, act: Actor, *, link: LinkView) -> DraftPage:
    """Return the page for a link without a code, which is the same whatever the company has done."""
    return _build_page(session, act, get_stage(session, link.letter_id, link.member_id), link)


def get_own_page(session: Session, act: Actor, *, letter_id: str) -> DraftPage:
    """Return the page for an actor whose role comes from a request for this letter."""
    assert act.grant is not None
    stage, member_id = participation.get_own_stage(session, act, letter_id=letter_id), act.member_id or ""
    asked = requests.list_letter_requests(session, act, letter_id=letter_id, for_works=act.grant.for_works)
    submission = works.get_latest_submission(session, stage.campaign_id, member_id)
    return replace(
        _build_page(session, act, stage, asked[member_id]),
        has_joined=campaigns.has_joined(session, stage.campaign_id, member_id),
        submission=submission if submission and submission.state != "returned" else None,
    )


def _build_page(
    session: Session, act: Actor, stage: Stage, request: LinkView | SignatureRequestView
) -> DraftPage:
    campaign = campaigns.load_campaign(session, stage.campaign_id)
    return DraftPage(
        stage=stage,
        revision=drafting.load_revision(session, stage.revision_id),
        request=request,
        sender=members.get_association(session).names,
        recipients=emails.list_recipients(
            stage.round.frame["addressee"] if stage.round else campaign.addressee
        ),
        is_numbered=campaign.letter_options.numbered,
        is_open=stage.is_open(act.at),
    )


def comment_on_letter(
    session: Session, act: Actor, *, revision_id: str, language: str, place: PassageLocation, text: str
) -> comments.CommentView:
    """Join the campaign if necessary, and add a comment that only staff and the member can see."""
    participation.join_letter(session, act, letter_id=drafting.load_revision(session, revision_id).letter_id)
    return comments.add_comment(
        session,
        act,
        revision_id=revision_id,
        language=language,
        place=place,
        quote="",
        text=text,
        audience=Audience.staff,
    )
