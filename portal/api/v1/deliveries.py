"""After a letter is out: deliveries, responses, how its demands stand, members' inquiries."""

from datetime import date, datetime
from typing import Annotated
from zoneinfo import ZoneInfo

from pydantic import Field
from sqlalchemy.orm import Session

from portal.api.rest.operations import WITH_FILE, Group
from portal.api.rest.schemas import WHOLE, Given, Id, Instant, Line, Page, Paging, Prose, Shown, Texts, Upload
from portal.api.rest.scopes import Scope
from portal.core.actor import Act, require
from portal.core.errors import Invalid, Problem
from portal.core.i18n.messages import say
from portal.core.permissions import Permission
from portal.correspondence import service as correspondence
from portal.letters.installation import House

api = Group("deliveries", say("Correspondence"))
READ, WRITE = Scope.deliveries_read, Scope.deliveries_write


class Preparing(Given):
    """How a letter is to go out; `to_text` as it stands on the envelope, `note` for staff only."""

    channel: correspondence.Channel
    to_text: Prose
    tracking: Line | None = None
    note: Prose | None = None


class Dispatching(Given):
    """When it left, and what shows that: the carrier's number, a slip, or both."""

    at: Instant
    slip: Upload | None = None
    tracking: Line | None = None


class Confirming(Given):
    """When it arrived, and what shows that."""

    at: Instant
    proof: Upload | None = None


class Failing(Given):
    """When it was known not to have arrived, and why."""

    at: Instant
    note: Prose


class Assessing(Given):
    """How a response answers the demand of this number."""

    demand: Annotated[int, Field(ge=1, le=1_000), WHOLE]
    assessment: correspondence.Assessment


class Receiving(Given):
    """A response, with one assessment for each demand of the letter."""

    received_at: Instant
    from_text: Prose
    summary: Annotated[str, Field(min_length=1, max_length=8_000)]
    assessed: list[Assessing]
    file: Upload | None = None


class Attachment(Shown):
    """A file that is kept as evidence."""

    name: str
    digest: str


class Delivery(Shown):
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


class LetterResponse(Shown):
    """What the addressee answered; `assessed` by the number of the demand."""

    id: str
    issue_id: str
    received_at: datetime
    from_text: str
    summary: str
    file: Attachment | None
    assessed: dict[int, correspondence.Assessment]


class Demand(Shown):
    """A demand of a letter, and how it stands."""

    issue_id: str
    number: int
    text: Texts
    deadline: date | None
    assessment: correspondence.Assessment
    answered_at: datetime | None
    overdue: bool


class Inquiry(Shown):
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


def _whole(session: Session, act: Act, campaign_id: str, house: House) -> correspondence.CorrespondenceView:
    today = act.at.astimezone(ZoneInfo(house.settings.timezone)).date()
    return correspondence.correspondence(session, act, campaign_id=campaign_id, today=today)


def _kept(upload: Upload | None, house: House) -> correspondence.Attachment | None:
    return correspondence.Attachment(upload.safe_name, house.files.put(upload.read())) if upload else None


@api.at("GET /campaigns/{campaign_id}/deliveries", READ, say("List the deliveries"))
def list_deliveries(
    session: Session, act: Act, campaign_id: Id, paging: Paging, house: House
) -> Page[Delivery]:
    """Of all the campaign's letters, the oldest first."""
    issues = _whole(session, act, campaign_id, house).issues
    return paging.page(Delivery.of(one) for issue in issues for one in issue.deliveries)


@api.at("POST /issues/{issue_id}/deliveries", WRITE, say("Prepare a delivery"), creates="/deliveries/{id}")
def prepare_delivery(session: Session, act: Act, issue_id: Id, body: Preparing) -> Delivery:
    """The portal sends nothing: it keeps the record. 409 before the letter is sealed."""
    return Delivery.of(correspondence.prepare_delivery(session, act, issue_id=issue_id, **body.model_dump()))


@api.at("GET /deliveries/{delivery_id}", READ, say("Read a delivery"))
def get_delivery(session: Session, act: Act, delivery_id: Id) -> Delivery:
    """With the digest of its proof."""
    return Delivery.of(correspondence.delivery(session, act, delivery_id=delivery_id))


@api.at(
    "POST /deliveries/{delivery_id}/dispatch",
    WRITE,
    say("Record that a delivery has left"),
    most_bytes=WITH_FILE,
)
def dispatch_delivery(
    session: Session, act: Act, delivery_id: Id, body: Dispatching, house: House
) -> Delivery:
    """409 unless it is prepared."""
    require(act, Permission.delivery_record)  # before a file is stored
    said = body.model_dump() | {"slip": _kept(body.slip, house)}
    return Delivery.of(correspondence.dispatch_delivery(session, act, delivery_id=delivery_id, **said))


@api.at(
    "POST /deliveries/{delivery_id}/confirm",
    WRITE,
    say("Record that a delivery has arrived"),
    most_bytes=WITH_FILE,
)
def confirm_delivery(session: Session, act: Act, delivery_id: Id, body: Confirming, house: House) -> Delivery:
    """409 unless it is dispatched."""
    require(act, Permission.delivery_record)  # before a file is stored
    proof = _kept(body.proof, house)
    return Delivery.of(
        correspondence.confirm_delivery(session, act, delivery_id=delivery_id, at=body.at, proof=proof)
    )


@api.at("POST /deliveries/{delivery_id}/fail", WRITE, say("Record that a delivery has failed"))
def fail_delivery(session: Session, act: Act, delivery_id: Id, body: Failing) -> Delivery:
    """Another attempt is a delivery of its own."""
    return Delivery.of(
        correspondence.fail_delivery(session, act, delivery_id=delivery_id, **body.model_dump())
    )


@api.at("GET /campaigns/{campaign_id}/responses", READ, say("List the responses"))
def list_responses(
    session: Session, act: Act, campaign_id: Id, paging: Paging, house: House
) -> Page[LetterResponse]:
    """To all the campaign's letters, in the order in which they were recorded."""
    issues = _whole(session, act, campaign_id, house).issues
    return paging.page(LetterResponse.of(one) for issue in issues for one in issue.responses)


@api.at(
    "POST /issues/{issue_id}/responses",
    WRITE,
    say("Record a response"),
    creates="/responses/{id}",
    most_bytes=WITH_FILE,
)
def record_response(
    session: Session, act: Act, issue_id: Id, body: Receiving, house: House
) -> LetterResponse:
    """It is never changed; of each demand the latest response that answers it counts."""
    require(act, Permission.response_record)  # before a file is stored
    assessed = {one.demand: one.assessment for one in body.assessed}
    if len(assessed) < len(body.assessed):
        raise Invalid([Problem("assessed", say("Assess each demand once."))])
    said = body.model_dump() | {"assessed": assessed, "file": _kept(body.file, house)}
    return LetterResponse.of(correspondence.record_response(session, act, issue_id=issue_id, **said))


@api.at("GET /responses/{response_id}", READ, say("Read a response"))
def get_response(session: Session, act: Act, response_id: Id) -> LetterResponse:
    """With the digest of its file."""
    return LetterResponse.of(correspondence.response(session, act, response_id=response_id))


@api.at("GET /campaigns/{campaign_id}/demands", READ, say("List how the demands stand"))
def list_demands(session: Session, act: Act, campaign_id: Id, paging: Paging, house: House) -> Page[Demand]:
    """Deadlines are days where the association is."""
    issues = _whole(session, act, campaign_id, house).issues
    found = (
        Demand.of(one, issue_id=each.issue.id, **vars(one.demand)) for each in issues for one in each.demands
    )
    return paging.page(found, lambda one: f"{one.issue_id}-{one.number:04}")


@api.at("GET /campaigns/{campaign_id}/inquiries", READ, say("List the members’ inquiries"))
def list_inquiries(
    session: Session, act: Act, campaign_id: Id, paging: Paging, house: House
) -> Page[Inquiry]:
    """The oldest first."""
    return paging.page(map(Inquiry.of, _whole(session, act, campaign_id, house).inquiries))
