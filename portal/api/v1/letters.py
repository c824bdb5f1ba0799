"""API operations on drafts, their revisions and the register of issued letters."""

from base64 import b64encode
from datetime import date, datetime
from typing import Annotated, Any, Literal

from pydantic import Field
from sqlalchemy.orm import Session

from portal.api.rest.operations import MAX_UPLOAD_REQUEST_BYTES, OperationGroup
from portal.api.rest.schemas import (
    ACCEPT_WHOLE_FLOAT,
    Download,
    Id,
    IfMatch,
    Instant,
    LongText,
    Page,
    Paging,
    RequestModel,
    ResponseModel,
    Texts,
    Upload,
)
from portal.api.rest.scopes import Scope
from portal.api.v1.campaigns import SameRecipient
from portal.api.v1.letter_imports import (
    Assignment,
    LetterSource,
    Notice,
    import_letter,
    serialize_assignments,
    serialize_import_notices,
    serialize_notices,
    serialize_pdf_notices,
    take_written_address,
)
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.address_boxes import drop_recipient_notice
from portal.drafting.composition import brief as briefs
from portal.drafting.composition import library
from portal.drafting.composition.clauses import describe_review
from portal.drafting.discussion import comments, proposal_queries
from portal.drafting.imports import reader
from portal.drafting.imports.service import (
    create_imported_letter,
    replace_letter,
)
from portal.letters import service as letters
from portal.letters.installation import Installation
from portal.letters.publishing import PublishChoice, publish_letter
from portal.lib.pdf.uploads.service import CleanedPdf, clean_pdf

api = OperationGroup("letters", msg("Letters"))
READ, WRITE = Scope.letters_read, Scope.letters_write


class Replacement(LetterSource):
    """The new letter, as exactly one of `markdown` and `file`, and the working copy versions to replace."""

    versions: dict[str, Annotated[int, ACCEPT_WHOLE_FLOAT]]
    is_same_recipient: SameRecipient = None


class PdfUpload(RequestModel):
    """A finished PDF."""

    file: Upload


class Briefing(LetterSource):
    """The letter to start from. Give exactly one of `markdown`, `file` and `brief`."""

    brief: Annotated[
        str | None,
        Field(
            description="Answers from which to compose the letter, as TOML in the format of "
            "`rensho rehearse --brief`."
        ),
    ] = None
    is_same_recipient: SameRecipient = None


class Draft(ResponseModel):
    """A letter being drafted. Its `id` is the `letter_id` of its revisions, rounds and issue."""

    id: str
    campaign_id: str
    number: int
    title: Texts
    languages: list[str]
    prevails: str
    created_at: datetime
    abandoned_at: datetime | None


class NewDraft(Draft):
    """A new draft, with notices of what the import omitted or changed, and the role of each text block."""

    notices: list[Notice]
    assignments: list[Assignment] = Field(default_factory=list)


class PdfPreview(ResponseModel):
    """A cleaned PDF. `changed_pages` look different from the upload, and count from 1."""

    content: Annotated[str, Field(description="The cleaned file in base64.")]
    changed_pages: list[int]
    texts: Annotated[
        list[list[str]],
        Field(description="Each page's paragraphs, including words that are covered or cropped."),
    ]
    notices: list[Notice]


class WorkingCopy(ResponseModel):
    """The editor's current text, visible to staff only. `versions` counts the saves in each language."""

    texts: Texts
    versions: dict[str, int]


class Rewording(RequestModel):
    """The new text. Omitted languages are left unchanged."""

    texts: Texts


class Publishing(RequestModel):
    """The working copy versions to publish as a revision, and a note that tells members what changed."""

    versions: dict[str, Annotated[int, ACCEPT_WHOLE_FLOAT]]
    note: LongText


class Revision(ResponseModel):
    """A numbered, immutable version of a letter's text."""

    id: str
    letter_id: str
    number: int
    kind: Annotated[
        str,
        Field(description="One of: material (changes the meaning), editorial (only spelling or formatting)."),
    ]
    subject: Texts
    note: str
    digest: str
    published_at: datetime


class RevisionText(Revision):
    """A revision with its text."""

    document: Annotated[
        dict[str, Any],
        Field(
            description="The structured text. The revision's `digest` is the SHA-256 of this object as "
            "canonical JSON (RFC 8785). `sections` lists each language's "
            "sections, and a section has `blocks`. A block's `kind` is legend, reference, salutation, "
            "paragraph, demand, item, quote, cell, image, closing or enclosure. An image's `text` is its "
            "description, and its `image` has `file` (the file's digest), `drawn` (the digest of the "
            "image as printed), and a `width` and `height` in pixels. "
            "The first enclosure or section with `appendix`, and everything after it, follows the signature. "
            "A finished PDF has `pdf`, with `file` (its digest), `size` and `pages`, and one section of "
            "extracted text for each page."
        ),
    ]


class Comment(ResponseModel):
    """A comment on a passage. `answers` is the id of the comment that started the thread."""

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
    """A proposed change: replace `passage` with `after`, or move it after the passage `behind`."""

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
    """A clause in the library. `waiting` is newer wording that counsel has not yet reviewed."""

    id: str
    purpose: str
    jurisdiction: str
    text: Texts
    waiting: Texts
    citation: str
    source: str
    contested_by: str
    review: Annotated[
        str, Field(description="Who drafted, checked and reviewed the wording, in English.")
    ] = ""
    model_drafted: bool = False
    verified_on: Annotated[
        date | None, Field(description="When an AI model checked the citation. This is not a legal review.")
    ]
    released_on: Annotated[
        date | None, Field(description="When the association's counsel marked this wording as reviewed.")
    ]
    valid_from: date | None
    valid_until: date | None


class Edition(ResponseModel):
    """The sealed PDF of one edition. `size` is in bytes."""

    edition: str
    file_digest: str
    size: int


class Issue(ResponseModel):
    """A letter that has been assigned its reference number."""

    id: str
    reference: str
    state: Annotated[
        str, Field(description="One of: reserved, sealed, published, superseded, withdrawn, void.")
    ]
    campaign_id: str
    letter_id: str
    round_id: str
    reserved_at: datetime
    sealed_at: datetime | None
    published_at: datetime | None
    end_reason: str | None
    successor: str | None
    editions: list[Edition]


def _clean_upload(actor: Actor, body: PdfUpload) -> CleanedPdf:
    require_permission(actor, Permission.text_edit)
    return clean_pdf(body.file.read())


def _serialize_working_copy(copies: dict[str, working_copy.WorkingCopyText]) -> WorkingCopy:
    return WorkingCopy(
        texts={language: copy.text for language, copy in copies.items()},
        versions={language: copy.version for language, copy in copies.items()},
    )


def _serialize_revision(view: drafting.RevisionView) -> RevisionText:
    return RevisionText.of(view, document=view.document.as_json())


@api.route("GET /campaigns/{campaign_id}/drafts", READ, msg("List drafts"))
def list_drafts(session: Session, actor: Actor, campaign_id: Id, paging: Paging) -> Page[Draft]:
    """List the drafts, including issued and abandoned ones."""
    return paging.page(map(Draft.of, drafting.list_letters(session, actor, campaign_id=campaign_id)))


@api.route(
    "POST /campaigns/{campaign_id}/drafts",
    WRITE,
    msg("Create a draft"),
    creates="/drafts/{id}",
    most_bytes=MAX_UPLOAD_REQUEST_BYTES,
    prepare=import_letter,
)
def create_draft(
    session: Session,
    actor: Actor,
    campaign_id: Id,
    body: Briefing,
    installation: Installation | None = None,
    prepared: reader.ImportedLetter | None = None,
) -> NewDraft:
    """Import or compose a draft. Members cannot see it until its first revision is published."""
    require_permission(actor, Permission.letter_create)
    if [body.markdown, body.file, body.brief].count(None) != 2:
        raise ValidationError(
            [FieldError("markdown", msg("Specify exactly one of “markdown”, “file” or “brief”."))]
        )
    imported = prepared or import_letter(actor, body)
    if imported is None:
        brief = briefs.brief_from_toml((body.brief or "").encode(), "brief")
        letter = drafting.create_letter(session, actor, campaign_id=campaign_id, brief=brief)
    else:
        letter = create_imported_letter(
            session,
            actor,
            campaign_id=campaign_id,
            imported=drop_recipient_notice(imported),
            files=installation.files if installation else None,
        )
        take_written_address(session, actor, letter, imported, is_same_recipient=body.is_same_recipient)
    return NewDraft.of(
        letter,
        notices=serialize_import_notices(letter, imported, actor.language),
        assignments=serialize_assignments(imported),
    )


@api.route("GET /drafts/{letter_id}", READ, msg("Get a draft"))
def get_draft(session: Session, actor: Actor, letter_id: Id) -> Draft:
    """Return a draft's details, without its text."""
    return Draft.of(drafting.get_letter(session, actor, letter_id=letter_id))


@api.route("GET /drafts/{letter_id}/text", READ, msg("Get the working copy"))
def get_text(session: Session, actor: Actor, letter_id: Id) -> WorkingCopy:
    """Return the working copy. Requires a seat that may edit it."""
    return _serialize_working_copy(working_copy.get_working_copy(session, actor, letter_id=letter_id))


@api.route("PUT /drafts/{letter_id}/text", WRITE, msg("Update the working copy"))
def edit_text(
    session: Session, actor: Actor, letter_id: Id, body: Rewording, if_match: IfMatch
) -> WorkingCopy:
    """Save the working copy. The text is validated when it is published."""
    drafting.lock_letter_campaign(session, letter_id)
    drafting.lock_letter(session, letter_id)
    current = get_text(session, actor, letter_id)
    if_match.require(current)
    if body.texts.keys() - current.texts.keys():
        raise ValidationError([FieldError("texts", msg("The letter is not available in this language."))])
    return _serialize_working_copy(
        working_copy.save_texts(
            session, actor, letter_id=letter_id, texts=body.texts, versions=current.versions
        )
    )


@api.route(
    "POST /drafts/{letter_id}/replace",
    WRITE,
    msg("Replace the working copy"),
    most_bytes=MAX_UPLOAD_REQUEST_BYTES,
    prepare=import_letter,
)
def replace_draft(
    session: Session,
    actor: Actor,
    letter_id: Id,
    body: Replacement,
    installation: Installation,
    prepared: reader.ImportedLetter | None,
) -> NewDraft:
    """Replace the working copy and its translations. A letter without a subject keeps the draft's.

    Returns 409 if `versions` does not match the working copy.
    """
    if prepared is None:
        raise ValidationError([FieldError("file", msg("Specify exactly one of “markdown” or “file”."))])
    replace_letter(
        session,
        actor,
        letter_id=letter_id,
        imported=drop_recipient_notice(prepared),
        files=installation.files,
        versions=body.versions,
    )
    letter = drafting.get_letter(session, actor, letter_id=letter_id)
    take_written_address(session, actor, letter, prepared, is_same_recipient=body.is_same_recipient)
    return NewDraft.of(
        letter,
        notices=serialize_notices(letter, actor.language)
        + serialize_pdf_notices(prepared.pdf, actor.language),
        assignments=serialize_assignments(prepared),
    )


@api.route(
    "POST /letters/preview-pdf",
    WRITE,
    msg("Preview a cleaned PDF"),
    asks=True,
    most_bytes=MAX_UPLOAD_REQUEST_BYTES,
    prepare=_clean_upload,
)
def preview_pdf(
    _session: Session,
    actor: Actor,
    body: PdfUpload,  # noqa: ARG001 - declares the request's schema
    prepared: CleanedPdf,
) -> PdfPreview:
    """Return a PDF as signers would get it, to compare with the upload. Nothing is stored."""
    return PdfPreview.of(
        prepared,
        content=b64encode(prepared.data).decode(),
        notices=serialize_pdf_notices(prepared, actor.language),
    )


@api.route("GET /drafts/{letter_id}/pdf", READ, msg("Download the working copy’s PDF"))
def download_draft_pdf(session: Session, actor: Actor, letter_id: Id) -> Download:
    """Download the cleaned file. Requires a seat that may edit it. Returns 404 for a typed letter."""
    require_permission(actor, Permission.text_edit)
    if (file := drafting.get_letter(session, actor, letter_id=letter_id).pdf_file) is None:
        raise NotFound
    return Download("draft.pdf", file)


@api.route("GET /drafts/{letter_id}/revisions", READ, msg("List revisions"))
def list_revisions(session: Session, actor: Actor, letter_id: Id, paging: Paging) -> Page[Revision]:
    """List the revisions, oldest first."""
    return paging.page(map(Revision.of, drafting.get_letter(session, actor, letter_id=letter_id).revisions))


@api.route("POST /drafts/{letter_id}/revisions", WRITE, msg("Publish revision"), creates="/revisions/{id}")
def publish_revision(session: Session, actor: Actor, letter_id: Id, body: Publishing) -> RevisionText:
    """Publish the working copy as a new revision. This counts as a material change and ends any open vote.

    Returns 409 if `versions` does not match the working copy.
    """
    return _serialize_revision(
        working_copy.publish_revision(
            session, actor, letter_id=letter_id, versions=body.versions, note=body.note
        )
    )


@api.route("GET /revisions/{revision_id}", READ, msg("Get a revision"))
def get_revision(session: Session, actor: Actor, revision_id: Id) -> RevisionText:
    """Return a revision in all of its languages."""
    return _serialize_revision(drafting.get_revision(session, actor, revision_id=revision_id))


@api.route("GET /revisions/{revision_id}/pdf", READ, msg("Download a revision’s PDF"))
def download_revision_pdf(session: Session, actor: Actor, revision_id: Id) -> Download:
    """Download the cleaned file that signers approve. Returns 404 for a typed letter."""
    revision = drafting.get_revision(session, actor, revision_id=revision_id)
    if revision.document.pdf is None:
        raise NotFound
    return Download(f"revision-{revision.number}.pdf", revision.document.pdf.file)


@api.route("GET /drafts/{letter_id}/comments", READ, msg("List comments"))
def list_comments(session: Session, actor: Actor, letter_id: Id, paging: Paging) -> Page[Comment]:
    """List the comments that the token's user may read, across all revisions."""
    latest = drafting.get_letter(session, actor, letter_id=letter_id).latest
    threads = comments.list_threads(session, actor, revision_id=latest.id) if latest else ()
    return paging.page(
        Comment.of(thread, **vars(comment), member_id=comment.author.member_id)
        for thread in threads
        for comment in thread.comments
    )


@api.route("GET /drafts/{letter_id}/proposals", READ, msg("List proposals"))
def list_proposals(session: Session, actor: Actor, letter_id: Id, paging: Paging) -> Page[Proposal]:
    """List the proposals that the token's user may read, across all revisions."""
    latest = drafting.get_letter(session, actor, letter_id=letter_id).latest
    proposals = proposal_queries.list_proposals(session, actor, revision_id=latest.id) if latest else ()
    return paging.page(
        Proposal.of(proposal, member_id=proposal.author.member_id, kind=proposal.change.kind)
        for proposal in proposals
    )


@api.route("GET /clauses", READ, msg("List clauses"))
def list_clauses(session: Session, actor: Actor, paging: Paging) -> Page[Clause]:
    """List the built-in clauses and the association's own, in a stable but arbitrary order."""
    clauses = (
        Clause.of(
            entry.clause,
            waiting=entry.waiting.text if entry.waiting else {},
            review=describe_review(entry.clause).render("en"),
        )
        for entry in library.list_clause_entries(session, actor)
    )
    # Not every clause id is a valid cursor.
    return paging.page(clauses, lambda entry: digest_of(entry.id)[-32:])


@api.route("GET /campaigns/{campaign_id}/issues", READ, msg("List issued letters"))
def list_issues(
    session: Session, actor: Actor, campaign_id: Id, paging: Paging, *, is_export: bool = False
) -> Page[Issue]:
    """List the issued letters, published or not."""
    require_permission(actor, Permission.record_read)
    issues = letters.list_campaign_issues(
        session, campaigns.get_campaign(session, actor, campaign_id).id, with_void=is_export
    )
    return paging.page(map(Issue.of, issues))


@api.route("GET /issues/{issue_id}", READ, msg("Get an issued letter"))
def get_issue(session: Session, actor: Actor, issue_id: Id) -> Issue:
    """Return an issued letter. It has editions once it is sealed."""
    return Issue.of(letters.get_issue(session, actor, issue_id))


@api.route("GET /issues/{issue_id}/editions/{edition}", READ, msg("Download a sealed PDF"))
def download_edition(
    session: Session, actor: Actor, issue_id: Id, edition: Literal["addressee", "public"]
) -> Download:
    """Download the sealed PDF of the recipient (`addressee`) or `public` edition, exactly as issued."""
    view, projection = letters.get_edition(session, actor, issue_id=issue_id, name=edition)
    return Download(f"{projection['reference']}.{edition}.pdf", view.file_digest)


class PublicationTime(RequestModel):
    """When to publish a letter."""

    when: Annotated[
        Literal["now", "later"] | None,
        Field(description="Default: `now`. Required if the letter has an embargo legend or a future date."),
    ] = None
    until: Annotated[Instant | None, Field(description="For `later`: when the embargo ends.")] = None


_NO_CHOICE = PublicationTime()


@api.route("POST /issues/{issue_id}/publish", WRITE, msg("Publish an issued letter"))
def publish_issue(session: Session, actor: Actor, issue_id: Id, body: PublicationTime = _NO_CHOICE) -> Issue:
    """Publish the public edition permanently, now or later.

    Publishing now returns 409 while the letter is scheduled for later.
    """
    choice = PublishChoice(body.when, body.until)
    return Issue.of(publish_letter(session, actor, issue_id=issue_id, choice=choice))
