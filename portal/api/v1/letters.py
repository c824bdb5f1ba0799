"""Letters while they are written, their revisions, and the register of those that are issued."""

from datetime import date, datetime
from typing import Annotated, Any, Literal

from pydantic import Field
from sqlalchemy.orm import Session

from portal.api.rest.operations import Group
from portal.api.rest.schemas import (
    WHOLE,
    Download,
    Id,
    IfMatch,
    Page,
    Paging,
    Prose,
    RequestModel,
    ResponseModel,
    Texts,
)
from portal.api.rest.scopes import Scope
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.drafting.composition import brief as briefs
from portal.drafting.composition import library
from portal.drafting.discussion import comments, proposal_queries
from portal.letters import service as letters

api = Group("letters", msg("Letters"))
READ, WRITE = Scope.letters_read, Scope.letters_write


class Briefing(RequestModel):
    """The facts that a letter is composed from."""

    brief: Annotated[str, Field(description="TOML, as `rensho rehearse --brief` takes it.")]


class Draft(ResponseModel):
    """A letter as it is written; its `id` is the `letter_id` of revisions, rounds and the issue."""

    id: str
    campaign_id: str
    number: int
    title: Texts
    languages: list[str]
    prevails: str
    created_at: datetime
    abandoned_at: datetime | None


class WorkingCopy(ResponseModel):
    """The text that only staff see, as it stands in the editor, and how often each language was saved."""

    texts: Texts
    versions: dict[str, int]


class Rewording(RequestModel):
    """The text anew; a language that is left out stays."""

    texts: Texts


class Publishing(RequestModel):
    """Which working copy becomes a revision, and what members are told has changed."""

    versions: dict[str, Annotated[int, WHOLE]]
    note: Prose


class Revision(ResponseModel):
    """A numbered text that never changes."""

    id: str
    letter_id: str
    number: int
    kind: Annotated[str, Field(description="material or editorial.")]
    subject: Texts
    note: str
    digest: str
    published_at: datetime


class RevisionText(Revision):
    """A revision with its text."""

    document: Annotated[dict[str, Any], Field(description="`digest` is the SHA-256 of this (RFC 8785).")]


class Comment(ResponseModel):
    """What somebody said of a passage; `answers` is the comment that began the thread."""

    id: str
    revision_id: str
    answers: str | None
    member_id: str | None
    heading: str
    quote: str
    text: str
    audience: str
    written_at: datetime
    withdrawn_at: datetime | None
    is_resolved: bool


class Proposal(ResponseModel):
    """A change that somebody proposed: `passage` would become `after`, or move `behind` another."""

    id: str
    revision_id: str
    member_id: str | None
    language: str
    kind: str
    heading: str
    passage: str
    after: str
    behind: str
    reason: str
    audience: str
    state: str
    answer: str
    written_at: datetime
    decided_at: datetime | None


class Clause(ResponseModel):
    """A passage of the library; `waiting` are newer words that counsel has not released."""

    id: str
    purpose: str
    jurisdiction: str
    text: Texts
    waiting: Texts
    citation: str
    source: str
    contested_by: str
    verified_on: date | None
    released_on: date | None
    valid_from: date | None
    valid_until: date | None


class Edition(ResponseModel):
    """A registered PDF; `size` in bytes."""

    edition: str
    file_digest: str
    size: int


class Issue(ResponseModel):
    """A letter that has its number."""

    id: str
    reference: str
    state: Annotated[str, Field(description="reserved, sealed, published, superseded or withdrawn.")]
    campaign_id: str
    letter_id: str
    round_id: str
    reserved_at: datetime
    sealed_at: datetime | None
    published_at: datetime | None
    end_reason: str | None
    successor: str | None
    editions: list[Edition]


def _copy(found: dict[str, drafting.WorkingCopyText]) -> WorkingCopy:
    return WorkingCopy(
        texts={language: one.text for language, one in found.items()},
        versions={language: one.version for language, one in found.items()},
    )


def _revision(view: drafting.RevisionView) -> RevisionText:
    return RevisionText.of(view, document=view.document.as_json())


@api.at("GET /campaigns/{campaign_id}/drafts", READ, msg("List the drafts"))
def list_drafts(session: Session, act: Actor, campaign_id: Id, paging: Paging) -> Page[Draft]:
    """Also those that were issued or given up."""
    return paging.page(map(Draft.of, drafting.letters_of(session, act, campaign_id=campaign_id)))


@api.at(
    "POST /campaigns/{campaign_id}/drafts", WRITE, msg("Compose a draft from a brief"), creates="/drafts/{id}"
)
def create_draft(session: Session, act: Actor, campaign_id: Id, body: Briefing) -> Draft:
    """Members see nothing of it before its first revision."""
    brief = briefs.read_toml(body.brief.encode(), "brief")
    return Draft.of(drafting.create_letter(session, act, campaign_id=campaign_id, brief=brief))


@api.at("GET /drafts/{letter_id}", READ, msg("Read a draft"))
def get_draft(session: Session, act: Actor, letter_id: Id) -> Draft:
    """Without its text."""
    return Draft.of(drafting.letter(session, act, letter_id=letter_id))


@api.at("GET /drafts/{letter_id}/text", READ, msg("Read the working copy"))
def get_text(session: Session, act: Actor, letter_id: Id) -> WorkingCopy:
    """For seats that may edit it."""
    return _copy(drafting.working_copy(session, act, letter_id=letter_id))


@api.at("PUT /drafts/{letter_id}/text", WRITE, msg("Change the working copy"))
def edit_text(session: Session, act: Actor, letter_id: Id, body: Rewording, if_match: IfMatch) -> WorkingCopy:
    """It is checked when it is published."""
    drafting.hold(session, letter_id)
    present = get_text(session, act, letter_id)
    if_match.require(present)
    if body.texts.keys() - present.texts.keys():
        raise ValidationError([FieldError("texts", msg("The letter is not written in this language."))])
    return _copy(
        drafting.save_texts(session, act, letter_id=letter_id, texts=body.texts, versions=present.versions)
    )


@api.at("GET /drafts/{letter_id}/revisions", READ, msg("List the revisions"))
def list_revisions(session: Session, act: Actor, letter_id: Id, paging: Paging) -> Page[Revision]:
    """The oldest first."""
    return paging.page(map(Revision.of, drafting.letter(session, act, letter_id=letter_id).revisions))


@api.at("POST /drafts/{letter_id}/revisions", WRITE, msg("Publish a revision"), creates="/revisions/{id}")
def publish_revision(session: Session, act: Actor, letter_id: Id, body: Publishing) -> RevisionText:
    """A material one: it ends a vote that is open. 409 where `versions` are not those of the working copy."""
    return _revision(
        drafting.publish(session, act, letter_id=letter_id, versions=body.versions, note=body.note)
    )


@api.at("GET /revisions/{revision_id}", READ, msg("Read a revision"))
def get_revision(session: Session, act: Actor, revision_id: Id) -> RevisionText:
    """In all its languages."""
    return _revision(drafting.revision(session, act, revision_id=revision_id))


@api.at("GET /drafts/{letter_id}/comments", READ, msg("List the comments"))
def list_comments(session: Session, act: Actor, letter_id: Id, paging: Paging) -> Page[Comment]:
    """On all its revisions, as far as the seat may read them."""
    latest = drafting.letter(session, act, letter_id=letter_id).latest
    threads = comments.threads(session, act, revision_id=latest.id) if latest else ()
    return paging.page(
        Comment.of(thread, **vars(one), member_id=one.author.member_id)
        for thread in threads
        for one in thread.comments
    )


@api.at("GET /drafts/{letter_id}/proposals", READ, msg("List the proposals"))
def list_proposals(session: Session, act: Actor, letter_id: Id, paging: Paging) -> Page[Proposal]:
    """For all its revisions, as far as the seat may read them."""
    latest = drafting.letter(session, act, letter_id=letter_id).latest
    found = proposal_queries.proposals(session, act, revision_id=latest.id) if latest else ()
    return paging.page(
        Proposal.of(one, member_id=one.author.member_id, kind=one.change.kind) for one in found
    )


@api.at("GET /clauses", READ, msg("List the clauses"))
def list_clauses(session: Session, act: Actor, paging: Paging) -> Page[Clause]:
    """Those that ship with the portal and the association's own, in a fixed order that means nothing."""
    found = (
        Clause.of(one.clause, waiting=one.waiting.text if one.waiting else {})
        for one in library.entries(session, act)
    )
    return paging.page(found, lambda one: digest_of(one.id)[-32:])  # not every id is fit for a cursor


@api.at("GET /campaigns/{campaign_id}/issues", READ, msg("List the issued letters"))
def list_issues(session: Session, act: Actor, campaign_id: Id, paging: Paging) -> Page[Issue]:
    """Published or not."""
    require_permission(act, Permission.record_read)
    found = letters.issues_of_campaign(session, campaigns.get(session, act, campaign_id).id)
    return paging.page(map(Issue.of, found))


@api.at("GET /issues/{issue_id}", READ, msg("Read an issued letter"))
def get_issue(session: Session, act: Actor, issue_id: Id) -> Issue:
    """It has editions once it is sealed."""
    return Issue.of(letters.issue(session, act, issue_id))


@api.at("GET /issues/{issue_id}/editions/{edition}", READ, msg("Download a sealed PDF"))
def download_edition(
    session: Session, act: Actor, issue_id: Id, edition: Literal["addressee", "public"]
) -> Download:
    """The registered original."""
    view, projection = letters.edition(session, act, issue_id=issue_id, name=edition)
    return Download(f"{projection['reference']}.{edition}.pdf", view.file_digest)


@api.at("POST /issues/{issue_id}/publish", WRITE, msg("Publish an issued letter"))
def publish_issue(session: Session, act: Actor, issue_id: Id) -> Issue:
    """Its public edition is then there for anybody, and for good. 409 under an embargo."""
    return Issue.of(letters.publish(session, act, issue_id=issue_id))
