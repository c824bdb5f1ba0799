"""API operations on campaigns, their participants and their exhibits."""

from datetime import datetime
from typing import Annotated, Any, cast

from pydantic import Field
from sqlalchemy.orm import Session

from portal.api.rest.operations import MAX_UPLOAD_REQUEST_BYTES, OperationGroup
from portal.api.rest.schemas import (
    Download,
    Id,
    IfMatch,
    Instant,
    LocalizedAddress,
    LocalizedAddressBlock,
    LocalizedLongText,
    LocalizedShortText,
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
from portal.api.rest.updates import IGNORED, UpdateModel
from portal.campaigns import participation
from portal.campaigns import service as campaigns
from portal.campaigns.address_blocks import normalize_blocks
from portal.campaigns.models import Stage
from portal.campaigns.participation import invite_members
from portal.campaigns.recipients import list_address_lines, normalize_addressee
from portal.core.actor import Actor, require_permission
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.letter.address_blocks import get_block, is_same_address
from portal.core.letter.addressee import Addressee as AddresseeJson
from portal.core.permissions import Permission
from portal.drafting.address_fields import derive_addressee
from portal.evidence import service as evidence
from portal.evidence.enclosures import EnclosedPdf, PdfVersion, prepare_enclosure
from portal.letters.installation import Installation
from portal.members.names import OrderRule
from portal.members.registry.service import find_association, load_members, member_names

api = OperationGroup("campaigns", msg("Campaigns"))
READ, WRITE = Scope.campaigns_read, Scope.campaigns_write
_BLOCKS = Field(
    description="The `lines` and `cc` that a language prints instead of the other fields. "
    "An empty line separates recipients."
)
SameRecipient = Annotated[
    bool | None,
    Field(
        description="Whether a changed address is that of the same recipient. Required once the campaign has "
        "sent a letter for signature, or has several. A letter to someone else needs a new campaign."
    ),
]


class AddresseeEntry(RequestModel):
    """The addressee of a campaign's letters. Texts are keyed by language."""

    names: LocalizedShortText
    office: LocalizedShortText = Field(default_factory=dict)
    person: LocalizedShortText = Field(default_factory=dict)
    address: LocalizedAddress = Field(default_factory=dict)
    email: Annotated[str, Field(max_length=320)] | None = None
    recipients: Annotated[list[ShortText], Field(description="Additional recipients.")] = Field(
        default_factory=list
    )
    cc: Annotated[list[ShortText], Field(description="Copy recipients.")] = Field(default_factory=list)
    blocks: Annotated[LocalizedAddressBlock, _BLOCKS] = Field(default_factory=dict)
    statement: Annotated[
        bool, Field(description="True for a statement, which has no recipient. `names` must then be `{}`.")
    ] = False

    def values(self) -> AddresseeJson:
        """Return the addressee for the campaign service. An empty office, person or email is None."""
        if self.statement and self.names:
            raise ValidationError([FieldError("addressee", msg("A statement cannot have a recipient."))])
        values = self.model_dump(mode="json", exclude={"statement", *({"cc"} - self.model_fields_set)})
        # Unless a statement was requested, a missing name is passed as a blank one, which is rejected.
        names = values["names"] or ({} if self.statement else {"en": ""})
        details = {key: values[key] or None for key in ("office", "person", "email")}
        return cast("AddresseeJson", values | {"names": names} | details)


class CampaignEntry(RequestModel):
    """A campaign's details. Texts are keyed by language."""

    title: LocalizedShortText
    summary: LocalizedLongText = Field(default_factory=dict)
    addressee: AddresseeEntry
    order_rule: Annotated[
        OrderRule | None, Field(description="A new campaign defaults to the association's setting.")
    ] = None
    collects_works: Annotated[bool, Field(description="Whether members submit works lists.")] = True

    def values(self, default_order: str) -> dict[str, Any]:
        """Return the arguments for the campaign service."""
        values = {name: getattr(self, name) for name in CampaignEntry.model_fields}
        return values | {
            "addressee": self.addressee.values(),
            "order_rule": str(self.order_rule or default_order),
        }


class _AddresseeChange(AddresseeEntry, UpdateModel):
    """Changes to the addressee. Another name needs any stored `office`, `person`, `address` and `email`."""

    names: LocalizedShortText = Field(default_factory=dict)


class CampaignChange(CampaignEntry, UpdateModel):
    """Changes to a campaign. An omitted field or language keeps its value, and an empty one is cleared."""

    title: LocalizedShortText = Field(default_factory=dict)
    addressee: _AddresseeChange = Field(default_factory=_AddresseeChange)
    is_same_recipient: SameRecipient = None
    id: Annotated[str | None, IGNORED] = None
    stage: Annotated[str | None, IGNORED] = None
    created_at: Annotated[str | None, IGNORED] = None


class AddressBlock(ResponseModel):
    """The recipients and copies of one language, as their author wrote them."""

    lines: list[str]
    cc: list[str]


class Addressee(ResponseModel):
    """The addressee of a campaign's letters."""

    names: Texts
    office: Texts
    person: Texts
    address: dict[str, list[str]]
    email: str | None
    recipients: list[str] = Field(default_factory=list)
    cc: list[str] = Field(default_factory=list)
    blocks: Annotated[dict[str, AddressBlock], _BLOCKS] = Field(default_factory=dict)
    statement: Annotated[
        bool, Field(description="True for a statement, which has no recipient and only a public edition.")
    ] = False


class Campaign(ResponseModel):
    """A campaign: one topic, with its addressee, participating members, exhibits and letters."""

    id: str
    title: Texts
    stage: Stage
    summary: Texts
    addressee: Addressee
    order_rule: str
    collects_works: bool = True
    created_at: datetime


class StageMove(RequestModel):
    """A campaign's new stage and the reason for the change."""

    stage: Stage
    reason: Annotated[str, Field(max_length=2_000)] = ""


class Asking(RequestModel):
    """The members to invite."""

    member_ids: Annotated[list[Id], Field(max_length=5_000)]


class Asked(ResponseModel):
    """The number of newly invited members."""

    asked: int


class Participant(ResponseModel):
    """A member that was invited to take part."""

    campaign_id: str
    member_id: str
    names: Texts
    state: Annotated[str, Field(description="One of: invited, joined, declined, left.")]
    invited_at: datetime
    answered_at: datetime | None
    reason: str | None


AddresseeOnly = Annotated[
    bool, Field(description="Whether the public edition shows only the exhibit's number.")
]


class ExhibitEntry(RequestModel):
    """A new exhibit and its file. Texts are keyed by language."""

    title: LocalizedShortText
    captured_at: Annotated[
        Instant | None,
        Field(
            description="A PDF without this or `url` is an enclosure: it is cleaned and sent with the letter."
        ),
    ] = None
    file: Upload
    pdf_version: Annotated[
        PdfVersion | None,
        Field(
            description="Encloses this version of a PDF. Required if cleaning would change a page, remove a "
            "digital signature or fail, or if a page has covered text or none."
        ),
    ] = None
    note: LocalizedLongText = Field(default_factory=dict)
    url: LongText | None = None
    prompt: Annotated[str, Field(max_length=10_000)] | None = None
    product: ShortText | None = None
    work: Annotated[ShortText | None, Field(description="The title of the work concerned.")] = None
    pictured: Annotated[
        bool, Field(description="Whether to print the file in the letter, if it is an image.")
    ] = True
    addressee_only: AddresseeOnly = False


class ExhibitChange(UpdateModel):
    """Changes to an exhibit. An omitted field or language keeps its value, and an empty one is cleared."""

    title: LocalizedShortText | None = None
    note: LocalizedLongText | None = None
    url: Annotated[str, Field(max_length=2_000)] | None = None
    prompt: Annotated[str, Field(max_length=10_000)] | None = None
    product: ShortText | None = None
    work: ShortText | None = None
    addressee_only: AddresseeOnly | None = None


class Exhibit(ResponseModel):
    """Evidence for a letter, such as a captured output of a product. `size` is in bytes."""

    id: str
    campaign_id: str
    number: int
    title: Texts
    note: Texts
    url: str | None
    prompt: str | None
    product: str | None
    work: str | None = None
    captured_at: datetime
    has_capture_time: Annotated[
        bool, Field(description="If false, nobody stated a time, and `captured_at` is when it was added.")
    ] = True
    file_name: str
    size: int
    sha256: str
    addressee_only: bool = False
    is_enclosure: Annotated[
        bool, Field(description="If true, the file is sent with the letter by default.")
    ] = False
    removed_at: Annotated[datetime | None, Field(description="Set only in the portal's export.")] = None


def _serialize_campaign(view: campaigns.CampaignView) -> Campaign:
    texts = {key: view.addressee.get(key) or {} for key in ("names", "office", "person", "address", "blocks")}
    lists = {key: view.addressee.get(key) or [] for key in ("recipients", "cc")}
    details = {"email": view.addressee.get("email"), "statement": view.is_statement}
    return Campaign.of(view, addressee=texts | lists | details)


@api.route("GET /campaigns", READ, msg("List campaigns"))
def list_campaigns(session: Session, actor: Actor, paging: Paging) -> Page[Campaign]:
    """List the campaigns, oldest first."""
    return paging.page(map(_serialize_campaign, campaigns.list_campaigns(session, actor)))


@api.route("POST /campaigns", WRITE, msg("Create a campaign"), creates="/campaigns/{id}")
def create_campaign(session: Session, actor: Actor, body: CampaignEntry) -> Campaign:
    """Create a campaign at its first stage, `outreach`. Members are not notified yet."""
    association = find_association(session, actor)
    values = body.values(association.order_rule if association else OrderRule.gojuon)
    return _serialize_campaign(campaigns.create_campaign(session, actor, **values))


@api.route("GET /campaigns/{campaign_id}", READ, msg("Get a campaign"))
def get_campaign(session: Session, actor: Actor, campaign_id: Id) -> Campaign:
    """Return a campaign with its addressee and stage."""
    return _serialize_campaign(campaigns.get_campaign(session, actor, campaign_id))


@api.route("PUT /campaigns/{campaign_id}", WRITE, msg("Update a campaign"))
def edit_campaign(
    session: Session, actor: Actor, campaign_id: Id, body: CampaignChange, if_match: IfMatch
) -> Campaign:
    """Change the campaign's details. An open vote keeps the addressee that it was opened with."""
    campaigns.lock_campaign(session, campaign_id)
    current = get_campaign(session, actor, campaign_id)
    if_match.require(current)
    entry = body.fill_from(current.model_dump())
    before, after = {*current.addressee.names.values()}, {*entry.addressee.names.values()}
    is_translated = after and (before <= after or after <= before)  # At most a language was added or removed.
    if before and not is_translated:
        fields = ("office", "person", "address", "email", *(() if after else ("recipients",)))
        body.addressee.require_given(fields, current.addressee.model_dump(), "addressee.")
    values = entry.values(current.order_rule)
    stored = campaigns.load_campaign(session, campaign_id).addressee
    _check_blocks_follow(values["addressee"], stored)
    values["addressee"] = _derive_fields(values["addressee"], stored, body.addressee)
    return _serialize_campaign(
        campaigns.update_campaign(
            session, actor, campaign_id=campaign_id, is_same_recipient=body.is_same_recipient, **values
        )
    )


def _check_blocks_follow(entered: AddresseeJson, stored: AddresseeJson) -> None:
    """Raise `ValidationError` if a changed field would replace a block that the call does not clear."""
    blocks, old = normalize_blocks(entered["blocks"]), stored.get("blocks", {})
    composed = normalize_addressee({**entered, "blocks": old}, stored).get("blocks", {})
    if outdated := [code for code in blocks if composed.get(code) != old.get(code)]:
        message = msg(
            "The letter prints this block instead of the changed fields. Edit the block, or clear it."
        )
        raise ValidationError([FieldError(f"addressee.blocks.{code}", message) for code in outdated])


def _derive_fields(entered: AddresseeJson, stored: AddresseeJson, change: _AddresseeChange) -> AddresseeJson:
    """Return the addressee with the fields of its blocks, if only a block has changed.

    A changed address must be given in every language. Raises `ValidationError`.
    """
    blocks = normalize_blocks(entered["blocks"])
    old, new = (
        (list_address_lines({**each, "blocks": {}}), each.get("cc", [])) for each in (stored, entered)
    )
    if old != new or all(block == stored.get("blocks", {}).get(code) for code, block in blocks.items()):
        return entered
    printed = {code: get_block({**entered, "blocks": blocks}, code) for code in (*blocks, *entered["names"])}
    derived = derive_addressee(printed, stored)
    if not is_same_address(derived, stored):
        change.require_given(("blocks",), stored, "addressee.")
        derived = derive_addressee({code: printed[code] for code in blocks}, stored)
    return {**derived, "blocks": blocks, "email": entered["email"]}


@api.route("POST /campaigns/{campaign_id}/stage", WRITE, msg("Change a campaign’s stage"))
def move_stage(session: Session, actor: Actor, campaign_id: Id, body: StageMove) -> Campaign:
    """Change the campaign's stage. Returns 409 if the transition is not allowed."""
    return _serialize_campaign(
        campaigns.move_stage(session, actor, campaign_id=campaign_id, **body.model_dump())
    )


@api.route("GET /campaigns/{campaign_id}/participants", READ, msg("List invited members"))
def list_participants(session: Session, actor: Actor, campaign_id: Id, paging: Paging) -> Page[Participant]:
    """List the invited members and their answers."""
    require_permission(actor, Permission.board_read)
    participants = participation.list_participants(
        session, campaigns.get_campaign(session, actor, campaign_id).id
    )
    names = member_names(session, [participant.member_id for participant in participants])
    items = (
        Participant.of(
            participant,
            campaign_id=campaign_id,
            names=names[participant.member_id],
            reason=participant.reason if actor.may_read_private(participant.member_id) else None,
        )
        for participant in participants
    )
    return paging.page(items, lambda participant: participant.member_id)


@api.route("POST /campaigns/{campaign_id}/participants", WRITE, msg("Invite members to take part"))
def ask_members(session: Session, actor: Actor, campaign_id: Id, body: Asking) -> Asked:
    """Invite members and email their users. Members that were already invited are skipped."""
    if set(body.member_ids) - load_members(session, body.member_ids).keys():
        raise ValidationError([FieldError("member_ids", msg("Member not found."))])
    return Asked(asked=invite_members(session, actor, campaign_id=campaign_id, member_ids=body.member_ids))


@api.route("GET /campaigns/{campaign_id}/exhibits", READ, msg("List exhibits"))
def list_exhibits(
    session: Session, actor: Actor, campaign_id: Id, paging: Paging, *, is_export: bool = False
) -> Page[Exhibit]:
    """List the exhibits in the order in which they were added."""
    views = evidence.list_exhibits(session, actor, campaign_id=campaign_id, include_removed=is_export)
    return paging.page(map(Exhibit.of, views))


def _prepare_upload(actor: Actor, body: ExhibitEntry) -> EnclosedPdf | None:
    require_permission(actor, Permission.exhibit_add)
    return prepare_enclosure(
        body.file.read(),
        body.file.safe_name,
        captured_at=body.captured_at,
        url=body.url,
        version=body.pdf_version,
    )


@api.route(
    "POST /campaigns/{campaign_id}/exhibits",
    WRITE,
    msg("Add exhibit"),
    creates="/exhibits/{id}",
    most_bytes=MAX_UPLOAD_REQUEST_BYTES,
    prepare=_prepare_upload,
)
def add_exhibit(
    session: Session,
    actor: Actor,
    campaign_id: Id,
    body: ExhibitEntry,
    installation: Installation,
    prepared: EnclosedPdf | None,
) -> Exhibit:
    """Add an exhibit. It gets the next number. Its file and capture time cannot be changed later."""
    values = body.model_dump(exclude={"file", "pdf_version"})
    values |= {"data": body.file.read(), "file_name": body.file.safe_name, "enclosure": prepared}
    return Exhibit.of(
        evidence.add_exhibit(session, actor, campaign_id=campaign_id, files=installation.files, **values)
    )


@api.route("GET /exhibits/{exhibit_id}", READ, msg("Get an exhibit"))
def get_exhibit(session: Session, actor: Actor, exhibit_id: Id) -> Exhibit:
    """Return an exhibit's details, without its file."""
    return Exhibit.of(evidence.get_exhibit(session, actor, exhibit_id=exhibit_id))


@api.route("PATCH /exhibits/{exhibit_id}", WRITE, msg("Update an exhibit"))
def edit_exhibit(
    session: Session, actor: Actor, exhibit_id: Id, body: ExhibitChange, if_match: IfMatch
) -> Exhibit:
    """Change an exhibit's description or audience. Existing votes keep the earlier version."""
    campaigns.lock_campaign(session, get_exhibit(session, actor, exhibit_id).campaign_id)
    session.expire_all()
    current = get_exhibit(session, actor, exhibit_id)
    if_match.require(current)
    values = body.fill_from(current.model_dump()).model_dump()
    return Exhibit.of(evidence.edit_exhibit(session, actor, exhibit_id=exhibit_id, **values))


@api.route("DELETE /exhibits/{exhibit_id}", WRITE, msg("Remove an exhibit"))
def remove_exhibit(session: Session, actor: Actor, exhibit_id: Id) -> None:
    """Remove an exhibit. Its number is not reused. It remains in existing votes and issued letters."""
    evidence.remove_exhibit(session, actor, exhibit_id=exhibit_id)


@api.route("GET /exhibits/{exhibit_id}/file", READ, msg("Download an exhibit file"))
def download_exhibit(session: Session, actor: Actor, exhibit_id: Id) -> Download:
    """Download the exhibit's file exactly as it was uploaded."""
    view = evidence.get_exhibit(session, actor, exhibit_id=exhibit_id)
    return Download(view.file_name, view.sha256)
