"""After a letter is out: deliveries, responses, how its demands stand, members' inquiries."""

from datetime import date, datetime
from typing import Annotated
from zoneinfo import ZoneInfo

from pydantic import Field
from sqlalchemy.orm import Session

from portal.api.rest.operations import WITH_FILE, Group
from portal.api.rest.schemas import (
    WHOLE,
    Id,
    Instant,
    Line,
    Page,
    Paging,
    Prose,
    RequestModel,
    ResponseModel,
    Texts,
    Upload,
)
from portal.api.rest.scopes import Scope
from portal.core.actor import Actor, require_permission
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import service as correspondence
from portal.letters.installation import Installation

api = Group("deliveries", msg("Correspondence"))
READ, WRITE = Scope.deliveries_read, Scope.deliveries_write


class Preparing(RequestModel):
    """How a letter is to go out; `to_text` as it stands on the envelope, `note` for staff only."""

    channel: correspondence.Channel
    to_text: Prose
    tracking: Line | None = None
    note: Prose | None = None


class Dispatching(RequestModel):
    """When it left, and what shows that: the carrier's number, a slip, or both."""

    at: Instant
    slip: Upload | None = None
    tracking: Line | None = None


class Confirming(RequestModel):
    """When it arrived, and what shows that."""

    at: Instant
    proof: Upload | None = None


class Failing(RequestModel):
    """When it was known not to have arrived, and why."""

    at: Instant
    note: Prose


class Assessing(RequestModel):
    """How a response answers the demand of this number."""

    demand: Annotated[int, Field(ge=1, le=1_000), WHOLE]
    assessment: correspondence.Assessment


class Receiving(RequestModel):
    """A response, with one assessment for each demand of the letter."""

    received_at: Instant
    from_text: Prose
    summary: Annotated[str, Field(min_length=1, max_length=8_000)]
    assessed: list[Assessing]
    file: Upload | None = None


class Attachment(ResponseModel):
    """A file that is kept as evidence."""

    name: str
    digest: str


class Delivery(ResponseModel):
    """One dispatch of a letter by one channel."""

    id: str
    issue_id: str
    channel: correspondence.Channel
    state: correspondence.DeliveryState
    to_text: str
    tracking: str | None
    note: str | None
    slip: Attachment | None
    proof: Attachment | None
    prepared_at: datetime
    dispatched_at: datetime | None
    confirmed_at: datetime | None
    failed_at: datetime | None


class LetterResponse(ResponseModel):
    """What the addressee answered; `assessed` by the number of the demand."""

    id: str
    issue_id: str
    received_at: datetime
    from_text: str
    summary: str
    file: Attachment | None
    assessed: dict[int, correspondence.Assessment]


class Demand(ResponseModel):
    """A demand of a letter, and how it stands."""

    issue_id: str
    number: int
    text: Texts
    deadline: date | None
    assessment: correspondence.Assessment
    answered_at: datetime | None
    overdue: bool


class Inquiry(ResponseModel):
    """A member's own claim about an output."""

    id: str
    campaign_id: str
    member_id: str
    state: correspondence.InquiryState
    text: str
    url: str | None
    answer: str | None
    raised_at: datetime
    forwarded_at: datetime | None
    answered_at: datetime | None


def _whole(
    session: Session, act: Actor, campaign_id: str, house: Installation
) -> correspondence.CorrespondenceView:
    today = act.at.astimezone(ZoneInfo(house.settings.timezone)).date()
    return correspondence.correspondence(session, act, campaign_id=campaign_id, today=today)


def _kept(upload: Upload | None, house: Installation) -> correspondence.Attachment | None:
    return correspondence.Attachment(upload.safe_name, house.files.put(upload.read())) if upload else None


@api.at("GET /campaigns/{campaign_id}/deliveries", READ, msg("List the deliveries"))
def list_deliveries(
    session: Session, act: Actor, campaign_id: Id, paging: Paging, house: Installation
) -> Page[Delivery]:
    """Of all the campaign's letters, the oldest first."""
    issues = _whole(session, act, campaign_id, house).issues
    return paging.page(Delivery.of(one) for issue in issues for one in issue.deliveries)


@api.at("POST /issues/{issue_id}/deliveries", WRITE, msg("Prepare a delivery"), creates="/deliveries/{id}")
def prepare_delivery(session: Session, act: Actor, issue_id: Id, body: Preparing) -> Delivery:
    """The portal sends nothing: it keeps the record. 409 before the letter is sealed."""
    return Delivery.of(correspondence.prepare_delivery(session, act, issue_id=issue_id, **body.model_dump()))


@api.at("GET /deliveries/{delivery_id}", READ, msg("Read a delivery"))
def get_delivery(session: Session, act: Actor, delivery_id: Id) -> Delivery:
    """With the digest of its proof."""
    return Delivery.of(correspondence.delivery(session, act, delivery_id=delivery_id))


@api.at(
    "POST /deliveries/{delivery_id}/dispatch",
    WRITE,
    msg("Record that a delivery has left"),
    most_bytes=WITH_FILE,
)
def dispatch_delivery(
    session: Session, act: Actor, delivery_id: Id, body: Dispatching, house: Installation
) -> Delivery:
    """409 unless it is prepared."""
    require_permission(act, Permission.delivery_record)  # before a file is stored
    said = body.model_dump() | {"slip": _kept(body.slip, house)}
    return Delivery.of(correspondence.dispatch_delivery(session, act, delivery_id=delivery_id, **said))


@api.at(
    "POST /deliveries/{delivery_id}/confirm",
    WRITE,
    msg("Record that a delivery has arrived"),
    most_bytes=WITH_FILE,
)
def confirm_delivery(
    session: Session, act: Actor, delivery_id: Id, body: Confirming, house: Installation
) -> Delivery:
    """409 unless it is dispatched."""
    require_permission(act, Permission.delivery_record)  # before a file is stored
    proof = _kept(body.proof, house)
    return Delivery.of(
        correspondence.confirm_delivery(session, act, delivery_id=delivery_id, at=body.at, proof=proof)
    )


@api.at("POST /deliveries/{delivery_id}/fail", WRITE, msg("Record that a delivery has failed"))
def fail_delivery(session: Session, act: Actor, delivery_id: Id, body: Failing) -> Delivery:
    """Another attempt is a delivery of its own."""
    return Delivery.of(
        correspondence.fail_delivery(session, act, delivery_id=delivery_id, **body.model_dump())
    )


@api.at("GET /campaigns/{campaign_id}/responses", READ, msg("List the responses"))
def list_responses(
    session: Session, act: Actor, campaign_id: Id, paging: Paging, house: Installation
) -> Page[LetterResponse]:
    """To all the campaign's letters, in the order in which they were recorded."""
    issues = _whole(session, act, campaign_id, house).issues
    return paging.page(LetterResponse.of(one) for issue in issues for one in issue.responses)


@api.at(
    "POST /issues/{issue_id}/responses",
    WRITE,
    msg("Record a response"),
    creates="/responses/{id}",
    most_bytes=WITH_FILE,
)
def record_response(
    session: Session, act: Actor, issue_id: Id, body: Receiving, house: Installation
) -> LetterResponse:
    """It is never changed; of each demand the latest response that answers it counts."""
    require_permission(act, Permission.response_record)  # before a file is stored
    assessed = {one.demand: one.assessment for one in body.assessed}
    if len(assessed) < len(body.assessed):
        raise ValidationError([FieldError("assessed", msg("Assess each demand once."))])
    said = body.model_dump() | {"assessed": assessed, "file": _kept(body.file, house)}
    return LetterResponse.of(correspondence.record_response(session, act, issue_id=issue_id, **said))


@api.at("GET /responses/{response_id}", READ, msg("Read a response"))
def get_response(session: Session, act: Actor, response_id: Id) -> LetterResponse:
    """With the digest of its file."""
    return LetterResponse.of(correspondence.response(session, act, response_id=response_id))


@api.at("GET /campaigns/{campaign_id}/demands", READ, msg("List how the demands stand"))
def list_demands(
    session: Session, act: Actor, campaign_id: Id, paging: Paging, house: Installation
) -> Page[Demand]:
    """Deadlines are days where the association is."""
    issues = _whole(session, act, campaign_id, house).issues
    found = (
        Demand.of(one, issue_id=each.issue.id, **vars(one.demand)) for each in issues for one in each.demands
    )
    return paging.page(found, lambda one: f"{one.issue_id}-{one.number:04}")


@api.at("GET /campaigns/{campaign_id}/inquiries", READ, msg("List the members’ inquiries"))
def list_inquiries(
    session: Session, act: Actor, campaign_id: Id, paging: Paging, house: Installation
) -> Page[Inquiry]:
    """The oldest first."""
    return paging.page(map(Inquiry.of, _whole(session, act, campaign_id, house).inquiries))
