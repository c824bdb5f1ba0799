"""What anybody may ask: the published letters, and whether a file is a letter."""

from datetime import datetime
from typing import Annotated, Any

from pydantic import Field
from sqlalchemy.orm import Session

from portal.api.rest.operations import Group
from portal.api.rest.schemas import Page, Paging, RequestModel, ResponseModel, Texts
from portal.core.actor import Actor
from portal.core.i18n.messages import msg
from portal.letters import service as letters
from portal.letters.verification import service as verification

api = Group("public", msg("Published letters"))


class PublishedLetter(ResponseModel):
    """A published letter; `members` is how many stand behind it, named or not."""

    reference: str
    date: str
    subject: Texts
    addressee: Texts
    association: Texts
    members: int
    state: str


class Withdrawal(ResponseModel):
    """A member that the edition names, and when it withdrew."""

    names: Texts
    at: datetime


class Withdrawn(ResponseModel):
    """How many members have withdrawn since the letter has its number, and those that may be named."""

    total: int
    named: list[Withdrawal]


class Supplement(ResponseModel):
    """A letter by which so many `members` joined; null while that is not told."""

    reference: str
    stands: bool
    members: int | None


class RegisterEntry(ResponseModel):
    """A correction, withdrawal or unnaming, of so many `members`."""

    number: int
    kind: str
    at: datetime
    text: Texts
    members: int


class Sequel(ResponseModel):
    """What came after the letter was sealed."""

    members_now: int
    supplement_to: str | None
    supplements: list[Supplement]
    entries: list[RegisterEntry]


class PublicFile(ResponseModel):
    """A registered PDF."""

    sha256: str
    bytes: int


class PublishedRecord(ResponseModel):
    """A published letter: how it stands, and the record (`rensho/letter/1`) of its public edition."""

    reference: str
    state: str
    sealed_at: datetime | None
    published_at: datetime | None
    reason: str | None
    successor: str | None
    editions: dict[str, PublicFile]
    withdrawn_since: Withdrawn
    since: Sequel
    signatories: Annotated[list[Texts], Field(description="Those that are named and stand behind it now.")]
    record: Annotated[dict[str, Any] | None, Field(description="Null once a name in it was taken off.")]


class FileDigest(RequestModel):
    """The SHA-256 of a file."""

    sha256: Annotated[str, Field(pattern="^(sha256:)?[0-9a-fA-F]{64}$")]


class Registration(ResponseModel):
    """What the register says of a file; the rest is null unless it is `registered`."""

    sha256: str
    registered: bool
    reference: str | None = None
    edition: str | None = None
    state: str | None = None
    reason: str | None = None
    successor: str | None = None
    withdrawn_since: Withdrawn | None = None
    since: Sequel | None = None


@api.at("GET /letters", None, msg("List the published letters"))
def list_letters(session: Session, _act: Actor, paging: Paging) -> Page[PublishedLetter]:
    """By reference; also those that were withdrawn since."""
    found = (
        PublishedLetter.of(
            one, addressee=one.addressee_names, association=one.association_names, members=one.total
        )
        for one in letters.public_letters(session)
    )
    return paging.page(found, lambda one: one.reference)


@api.at("GET /letters/{reference}", None, msg("Read a published letter"))
def get_letter(
    session: Session, _act: Actor, reference: Annotated[str, Field(pattern="^[A-Z0-9-]{1,40}$")]
) -> PublishedRecord:
    """Nothing but what its public edition shows."""
    page = letters.public_letter(session, reference)
    public = page.edition
    return PublishedRecord.of(
        page.issue,
        reason=page.issue.end_reason,
        editions={"public": PublicFile(sha256=public.file_digest, bytes=public.size)},
        withdrawn_since=page.withdrawn.as_json(),
        since=page.sequel.as_json(),
        signatories=page.sequel.backers,
        record=None if any(one.unnamed_at for one in page.sequel.names) else page.projection,
    )


@api.at(
    "POST /verify",
    None,
    msg("Ask whether a file is a letter"),
    asks=True,
    most_bytes=10_000,
    counted=verification.count_check,
)
def verify(session: Session, _act: Actor, body: FileDigest) -> Registration:
    """Whether it is a registered original, and whether its letter still stands. Send no file."""
    digest = "sha256:" + body.sha256.removeprefix("sha256:").lower()
    entry = letters.register_lookup(session, digest)
    if entry is None:
        return Registration(sha256=digest, registered=False)
    return Registration.of(
        entry,
        sha256=digest,
        registered=True,
        reason=entry.end_reason,
        withdrawn_since=entry.withdrawn.as_json(),
        since=entry.sequel.as_json(),
    )
