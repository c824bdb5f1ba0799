"""API operations that follow an issued letter: deliveries, responses, demands and members' inquiries."""

from datetime import date, datetime
from typing import Annotated, Any
from zoneinfo import ZoneInfo

from pydantic import Field
from sqlalchemy.orm import Session

from portal import db
from portal.api.rest.operations import MAX_UPLOAD_REQUEST_BYTES, OperationGroup
from portal.api.rest.schemas import (
    ACCEPT_WHOLE_FLOAT,
    Id,
    Instant,
    LongText,
    Page,
    Paging,
    RequestModel,
    ResponseModel,
    ShortText,
    Texts,
    Upload,
)
from portal.api.rest.scopes import Scope
from portal.core.actor import Actor, require_permission
from portal.core.errors import FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import dto, file_sharing, letter_email, response_sharing
from portal.correspondence import service as correspondence
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import CorrespondenceView
from portal.correspondence.models import DeliveryChannel, DeliveryState, InquiryState
from portal.letters.installation import Installation
from portal.letters.record.schema import EditionKind
from portal.members.setup.settings import get_time_zone

api = OperationGroup("deliveries", msg("Deliveries"))
READ, WRITE, SEND = Scope.deliveries_read, Scope.deliveries_write, Scope.deliveries_send
_Addresses = list[Annotated[str, Field(max_length=320, examples=["legal@recipient.example"])]]
_IsShared = Annotated[bool | None, Field(description="Let members read it, and email the signatories.")]
_SHARES_FILE = "Let members download the file. True implies `is_shared`."


class Preparing(RequestModel):
    """How a letter will be sent. `to_text` is the address on the envelope; `note` is for staff only."""

    channel: DeliveryChannel
    to_text: LongText
    tracking: ShortText | None = None
    note: LongText | None = None


class OutgoingLetter(RequestModel):
    """The emails that take a letter to its recipient. Omitted fields are as Send to recipient proposes them.

    Cc gets a separate email with the public edition. No address may be in both `to` and `cc`.
    """

    to: Annotated[
        _Addresses | None,
        Field(
            max_length=letter_email.MAX_ADDRESSES,
            description="Default: the addresses that failed, or else those of the first delivery of a "
            "letter with exactly this printed address, or else the stored one if it was entered for that.",
        ),
    ] = None
    cc: Annotated[
        _Addresses | None,
        Field(
            max_length=letter_email.MAX_ADDRESSES,
            description="Default: if `to` is omitted, the copies that failed.",
        ),
    ] = None
    subject: Annotated[
        str | None, Field(description="For both emails. Default: the letter's subject and reference.")
    ] = None
    note: Annotated[str | None, Field(description="Plain text. Default: the portal's cover note.")] = None
    copy_note: Annotated[str | None, Field(description="The note for Cc, which never gets `note`.")] = None
    edition: Annotated[
        EditionKind | None,
        Field(
            description="The edition for To. Default: the one that the default addresses last got, or else "
            "`addressee`. Once anything has been sent, it is required before anything recipient-only goes to "
            "an address whose last email held nothing recipient-only."
        ),
    ] = None
    accept_withheld: Annotated[
        bool,
        Field(
            description="Send the sealed public edition even if it shows a name or exhibit that was withheld "
            "after sealing. Cc gets the current copy instead, unless the letter is a finished PDF."
        ),
    ] = False
    exhibits: Annotated[
        list[Annotated[int, Field(ge=1, le=100_000), ACCEPT_WHOLE_FLOAT]] | None,
        Field(
            description="The numbers of the exhibits to attach. Default: every enclosure. Each "
            "email gets those of its edition, and only To gets one that the letter does not print. "
            "A file that goes with the public edition is searched for withheld names and titles."
        ),
    ] = None
    again: Annotated[
        bool,
        Field(
            description="Send a further email, also to addresses that have the letter. By default, it asks "
            "for a reply, unless there is one, and attaches the enclosures that have not been emailed."
        ),
    ] = False


class ManualDelivery(Preparing):
    """A delivery that staff made themselves. `at` defaults to now; `slip` is the proof of dispatch."""

    at: Instant | None = None
    slip: Upload | None = None


class Dispatching(RequestModel):
    """The time of dispatch and its evidence: a tracking number, a posting slip or both."""

    at: Instant
    slip: Upload | None = None
    tracking: ShortText | None = None


class Confirming(RequestModel):
    """The time of arrival and its evidence."""

    at: Instant
    proof: Upload | None = None


class Failing(RequestModel):
    """The time at which the delivery was known to have failed, and the reason."""

    at: Instant
    note: LongText


class Assessing(RequestModel):
    """An assessment of how a response answers the demand with this number."""

    demand: Annotated[int, Field(ge=1, le=1_000), ACCEPT_WHOLE_FLOAT]
    assessment: Assessment


class Receiving(RequestModel):
    """A response, with an assessment for any of the demands. Only staff see it unless it is shared."""

    received_at: Instant
    from_text: LongText
    summary: Annotated[str, Field(min_length=1, max_length=8_000)]
    assessed: list[Assessing] = Field(default_factory=list)
    file: Upload | None = None
    is_shared: _IsShared = None
    is_file_shared: Annotated[bool, Field(description=_SHARES_FILE)] = False


class FileSharing(RequestModel):
    """Whether members may read a response, and download its file. An omitted field keeps its value."""

    is_shared: _IsShared = None
    is_file_shared: Annotated[bool | None, Field(description=_SHARES_FILE)] = None


class Attachment(ResponseModel):
    """A file stored as evidence."""

    name: str
    digest: str


class Delivery(ResponseModel):
    """One dispatch of a letter by one channel.

    For an email that the portal sent, `to_text` is one address, `tracking` is the Message-ID, and `note` is
    the reason for a failure or delay. If such an email is `prepared`, it may or may not have been sent.
    """

    id: str
    issue_id: str
    channel: DeliveryChannel
    state: DeliveryState
    to_text: str
    tracking: str | None
    note: str | None
    slip: Attachment | None
    proof: Attachment | None
    prepared_at: datetime
    dispatched_at: datetime | None
    confirmed_at: datetime | None
    failed_at: datetime | None
    is_copy: Annotated[bool, Field(description="True for a Cc address.")] = False
    is_public_edition: Annotated[
        bool, Field(description="True if the portal emailed that edition, or `unsealed_copy`.")
    ] = False
    unsealed_copy: Annotated[
        Attachment | None, Field(description="The current copy, if the email had it and no sealed file.")
    ] = None
    is_further: Annotated[bool, Field(description="True for a further email about a sent letter.")] = False
    subject: str | None = None
    cover_note: str | None = None
    void_reason: Annotated[str | None, Field(description="Set if staff voided it. Lists then omit it.")] = (
        None
    )


class SentEmail(ResponseModel):
    """The deliveries created for an email, one for each address."""

    deliveries: list[Delivery]


class LetterResponse(ResponseModel):
    """A response from the addressee. `assessed` is keyed by demand number."""

    id: str
    issue_id: str
    received_at: datetime
    from_text: str
    summary: str
    file: Attachment | None
    assessed: dict[int, Assessment]
    is_shared: Annotated[bool, Field(description="False if only staff can see it.")] = False
    is_file_shared: Annotated[bool, Field(description="True if members may download the file.")] = False
    void_reason: Annotated[str | None, Field(description="Set if staff voided it. Lists then omit it.")] = (
        None
    )


class Demand(ResponseModel):
    """A demand in a letter, and its status after the responses to every letter that makes it."""

    issue_id: str
    number: int
    text: Texts
    deadline: date | None
    assessment: Assessment
    answered_at: datetime | None
    overdue: bool
    current_deadline: Annotated[date | None, Field(description="As extended by any follow-up.")] = None
    key: Annotated[str, Field(description="The same in every letter that makes this demand.")] = ""


class Inquiry(ResponseModel):
    """A member's complaint about a product's output, which staff forward and track until it is answered."""

    id: str
    campaign_id: str
    member_id: str
    state: InquiryState
    text: str
    url: str | None
    answer: str | None
    raised_at: datetime
    forwarded_at: datetime | None
    answered_at: datetime | None


def _load_correspondence(
    session: Session, actor: Actor, campaign_id: str, installation: Installation
) -> CorrespondenceView:
    today = _get_today(session, actor, installation)
    return correspondence.get_correspondence(session, actor, campaign_id=campaign_id, today=today)


def _get_today(session: Session, actor: Actor, installation: Installation) -> date:
    return actor.at.astimezone(ZoneInfo(get_time_zone(session, installation.settings))).date()


def _store_attachment(upload: Upload | None, installation: Installation) -> dto.Attachment | None:
    return dto.Attachment(upload.safe_name, installation.files.put(upload.read())) if upload else None


@api.route("GET /campaigns/{campaign_id}/deliveries", READ, msg("List deliveries"))
def list_deliveries(
    session: Session, actor: Actor, campaign_id: Id, paging: Paging, installation: Installation
) -> Page[Delivery]:
    """List the deliveries of all of the campaign's letters, oldest first."""
    issues = _load_correspondence(session, actor, campaign_id, installation).issues
    return paging.page(Delivery.of(delivery) for issue in issues for delivery in issue.deliveries)


@api.route("GET /issues/{issue_id}/deliveries", READ, msg("List a letter’s deliveries"))
def list_letter_deliveries(
    session: Session, actor: Actor, issue_id: Id, paging: Paging, installation: Installation
) -> Page[Delivery]:
    """List the deliveries of one issued letter, oldest first."""
    today = _get_today(session, actor, installation)
    letter = correspondence.get_issue_correspondence(session, actor, issue_id=issue_id, today=today)
    return paging.page(map(Delivery.of, letter.deliveries))


@api.route("POST /issues/{issue_id}/send", SEND, msg("Send to recipient"))
def send_to_recipient(
    session: Session, actor: Actor, issue_id: Id, body: OutgoingLetter, installation: Installation
) -> SentEmail:
    """Email the letter and its supplements.

    Each address gets a `queued` delivery. It becomes `dispatched` when the mail server accepts the email,
    `failed` if the email is refused or bounces, or `test_inbox` on a local installation with no mail server.
    Returns 409 if the letter is not in force, is too large for email, or has already been emailed to one of
    the addresses and `again` is false.
    """
    email = letter_email.LetterEmail(**body.model_dump(exclude={"again"}))
    sent = letter_email.send_letter(
        session, actor, issue_id=issue_id, email=email, installation=installation, again=body.again
    )
    return SentEmail(deliveries=[*map(Delivery.of, sent)])


@api.route(
    "POST /issues/{issue_id}/sent",
    SEND,
    msg("Record a letter sent another way"),
    creates="/deliveries/{id}",
    most_bytes=MAX_UPLOAD_REQUEST_BYTES,
)
def record_delivery(
    session: Session, actor: Actor, issue_id: Id, body: ManualDelivery, installation: Installation
) -> Delivery:
    """Record in one step that the letter was sent outside the portal. Returns 409 until it is sealed."""
    require_permission(actor, Permission.delivery_record)  # Check before storing the file.
    values: dict[str, Any] = body.model_dump() | {
        "at": body.at or actor.at,
        "slip": _store_attachment(body.slip, installation),
    }
    sent = dto.ManualDelivery(**values)
    return Delivery.of(correspondence.record_delivery(session, actor, issue_id=issue_id, sent=sent))


@api.route("POST /issues/{issue_id}/deliveries", WRITE, msg("Prepare delivery"), creates="/deliveries/{id}")
def prepare_delivery(session: Session, actor: Actor, issue_id: Id, body: Preparing) -> Delivery:
    """Record a planned delivery, without sending anything. Returns 409 until the letter is sealed."""
    return Delivery.of(
        correspondence.prepare_delivery(session, actor, issue_id=issue_id, **body.model_dump())
    )


@api.route("GET /deliveries/{delivery_id}", READ, msg("Get a delivery"))
def get_delivery(session: Session, actor: Actor, delivery_id: Id) -> Delivery:
    """Return a delivery, including the digest of its proof."""
    return Delivery.of(correspondence.get_delivery(session, actor, delivery_id=delivery_id))


@api.route(
    "POST /deliveries/{delivery_id}/dispatch",
    WRITE,
    msg("Mark a delivery as sent"),
    most_bytes=MAX_UPLOAD_REQUEST_BYTES,
)
def dispatch_delivery(
    session: Session, actor: Actor, delivery_id: Id, body: Dispatching, installation: Installation
) -> Delivery:
    """Mark a delivery as dispatched. Returns 409 unless its state is prepared."""
    require_permission(actor, Permission.delivery_record)  # Check before storing the file.
    values: dict[str, Any] = body.model_dump() | {"slip": _store_attachment(body.slip, installation)}
    return Delivery.of(correspondence.dispatch_delivery(session, actor, delivery_id=delivery_id, **values))


@api.route(
    "POST /deliveries/{delivery_id}/confirm",
    WRITE,
    msg("Mark a delivery as received"),
    most_bytes=MAX_UPLOAD_REQUEST_BYTES,
)
def confirm_delivery(
    session: Session, actor: Actor, delivery_id: Id, body: Confirming, installation: Installation
) -> Delivery:
    """Mark a delivery as confirmed. Returns 409 unless its state is dispatched."""
    require_permission(actor, Permission.delivery_record)  # Check before storing the file.
    proof = _store_attachment(body.proof, installation)
    return Delivery.of(
        correspondence.confirm_delivery(session, actor, delivery_id=delivery_id, at=body.at, proof=proof)
    )


@api.route("POST /deliveries/{delivery_id}/fail", WRITE, msg("Mark a delivery as failed"))
def fail_delivery(session: Session, actor: Actor, delivery_id: Id, body: Failing) -> Delivery:
    """Mark a delivery as failed. To try again, prepare a new delivery."""
    return Delivery.of(
        correspondence.fail_delivery(session, actor, delivery_id=delivery_id, **body.model_dump())
    )


@api.route("GET /campaigns/{campaign_id}/responses", READ, msg("List responses"))
def list_responses(
    session: Session, actor: Actor, campaign_id: Id, paging: Paging, installation: Installation
) -> Page[LetterResponse]:
    """List the responses to all of the campaign's letters, in the order in which they were recorded."""
    issues = _load_correspondence(session, actor, campaign_id, installation).issues
    return paging.page(LetterResponse.of(response) for issue in issues for response in issue.responses)


def _read_upload(actor: Actor, body: Receiving) -> str | None:
    require_permission(actor, Permission.response_record)
    if body.file and body.is_file_shared:
        return file_sharing.extract_text(body.file.safe_name, body.file.read())
    return None


def _asks_to_share(body: Receiving | FileSharing) -> bool:
    if body.is_file_shared and body.is_shared is False:
        raise ValidationError([FieldError("is_shared", msg("Share the response before its file."))])
    return bool(body.is_shared or body.is_file_shared)


@api.route(
    "POST /issues/{issue_id}/responses",
    WRITE,
    msg("Record response"),
    creates="/responses/{id}",
    most_bytes=MAX_UPLOAD_REQUEST_BYTES,
    prepare=_read_upload,
)
def record_response(
    session: Session,
    actor: Actor,
    issue_id: Id,
    body: Receiving,
    installation: Installation,
    prepared: str | None,
) -> LetterResponse:
    """Record a response. Only its sharing can be changed later.

    For each demand, the latest response that answers it counts. If the response cannot be shared as
    requested, nothing is recorded: see `POST /responses/{response_id}/sharing`.
    """
    assessed = {item.demand: item.assessment for item in body.assessed}
    if len(assessed) < len(body.assessed):
        raise ValidationError([FieldError("assessed", msg("Specify only one outcome for each demand."))])
    values: dict[str, Any] = body.model_dump(exclude={"is_shared", "is_file_shared"}) | {
        "assessed": assessed,
        "file": _store_attachment(body.file, installation),
    }
    saved = correspondence.record_response(session, actor, issue_id=issue_id, **values)
    if _asks_to_share(body):
        response_sharing.share_response(session, actor, response_id=saved.id, file_text=prepared)
    return LetterResponse.of(correspondence.get_response(session, actor, response_id=saved.id))


def _read_stored_file(
    actor: Actor, body: FileSharing, response_id: Id, installation: Installation
) -> str | None:
    file = db.read(correspondence.get_response, actor, response_id=response_id).file
    if not body.is_file_shared:
        return None
    if file is None:
        raise NotFound
    return file_sharing.extract_text(file.name, installation.files.get(file.digest))


@api.route("POST /responses/{response_id}/sharing", WRITE, msg("Share a response"), prepare=_read_stored_file)
def share_response_file(
    session: Session, actor: Actor, response_id: Id, body: FileSharing, prepared: str | None
) -> LetterResponse:
    """Share a response or its file with members, or stop sharing it. Each signatory is emailed once.

    Returns 422 if what is shared has a withheld name or title, or if the case has one and the file cannot
    be searched. Only a PDF with text on every page and a UTF-8 `.txt`, `.md` or `.csv` file can be.
    Returns 404 for `is_file_shared: true` if the response has no file.
    """
    require_permission(actor, Permission.response_record)
    file = correspondence.get_response(session, actor, response_id=response_id).file
    if file and body.is_file_shared is False:
        file_sharing.set_file_shared(
            session, actor, entry_id=response_id, digest=file.digest, is_shared=False, text=""
        )
    if _asks_to_share(body):
        response_sharing.share_response(session, actor, response_id=response_id, file_text=prepared)
    elif body.is_shared is False:
        response_sharing.unshare_response(session, actor, response_id=response_id)
    return LetterResponse.of(correspondence.get_response(session, actor, response_id=response_id))


@api.route("GET /responses/{response_id}", READ, msg("Get a response"))
def get_response(session: Session, actor: Actor, response_id: Id) -> LetterResponse:
    """Return a response, including the digest of its file."""
    return LetterResponse.of(correspondence.get_response(session, actor, response_id=response_id))


@api.route("GET /campaigns/{campaign_id}/demands", READ, msg("List demands and their statuses"))
def list_demands(
    session: Session, actor: Actor, campaign_id: Id, paging: Paging, installation: Installation
) -> Page[Demand]:
    """List the demands and their status. Deadlines are dates in the association's time zone."""
    issues = _load_correspondence(session, actor, campaign_id, installation).issues
    demands = (
        Demand.of(demand, issue_id=letter.issue.id, key=demand.mentions[0].key, **vars(demand.demand))
        for letter in issues
        for demand in letter.demands
    )
    return paging.page(demands, lambda demand: f"{demand.issue_id}-{demand.number:04}")


@api.route("GET /campaigns/{campaign_id}/inquiries", READ, msg("List members’ enquiries"))
def list_inquiries(
    session: Session, actor: Actor, campaign_id: Id, paging: Paging, installation: Installation
) -> Page[Inquiry]:
    """List the members' enquiries, oldest first."""
    return paging.page(
        map(Inquiry.of, _load_correspondence(session, actor, campaign_id, installation).inquiries)
    )
