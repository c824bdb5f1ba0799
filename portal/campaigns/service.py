"""Create, edit and query campaigns, and advance their stage. Re-exports `participation`."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns.annex_changes import record_annex_change
from portal.campaigns.letter_options import LetterOptions, load_letter_options, parse_letter_options
from portal.campaigns.models import STAGE_TRANSITIONS, Campaign, Participation, Stage, StageMove
from portal.campaigns.recipient_changes import record_address_change
from portal.campaigns.recipients import (
    is_name_missing,
    list_addressee_errors,
    list_recipient_errors,
    normalize_addressee,
)
from portal.campaigns.secrets import MEMBERS
from portal.campaigns.sharing import require_shareable
from portal.campaigns.signing_rounds import has_live_round
from portal.campaigns.works_setting import check_setting_can_change
from portal.core import normalization
from portal.core.actor import Actor, require_permission, system_actor
from portal.core.assurance import Assurance
from portal.core.digest import digest_of
from portal.core.errors import FieldError, NotFound, ValidationError
from portal.core.i18n.messages import LANGUAGES, LazyMessage, msg
from portal.core.ids import new_id
from portal.core.letter.address_blocks import is_same_address, list_all_further_recipients
from portal.core.letter.addressee import Addressee, ShortNames
from portal.core.letter.annexes import AnnexKind, AnnexLetters, assign_annex_letters
from portal.core.letter.statements import is_statement
from portal.core.permissions import Permission
from portal.core.state_machine import transition
from portal.members.names import OrderRule
from portal.members.registry.service import get_association

Text = Mapping[str, str]

_ORDER_RULE_ERROR: Final = FieldError("order_rule", msg("Select the order in which signatories are listed."))

STAGE_LABELS: dict[Stage, LazyMessage] = {
    Stage.outreach: msg("Private outreach"),
    Stage.letter: msg("Joint letter"),
    Stage.regulator: msg("Regulator"),
    Stage.litigation: msg("Litigation"),
    Stage.settlement: msg("Licensing or settlement"),
}


@dataclass(frozen=True, kw_only=True)
class CampaignView:
    """A campaign, with texts keyed by language.

    ``addressee`` has the same fields as in a letter's record, plus ``language`` and ``email``. It has
    ``recipients`` and ``cc`` (lists of lines) only if there are any.
    """

    id: str
    title: Text
    addressee: Addressee
    summary: Text
    stage: Stage
    order_rule: str
    created_at: datetime
    collects_works: bool = True
    strict: bool = False
    letter_options: LetterOptions = field(default_factory=LetterOptions)
    issuers: tuple[str, ...] = ()
    """The companies marked as joint issuers: member ids, or the keys of signers that are not members yet."""
    exhibits_first: bool = False
    """True for a case that had an exhibit before the works became Annex A (`portal.core.letter.annexes`)."""
    annex_changes: tuple[AnnexKind, ...] = ()
    """See `portal.campaigns.annex_changes`."""
    former_recipients: Sequence[Sequence[Addressee]] = ()
    """For each earlier recipient, the addressees that its letters print. Most cases have none."""
    drafted_for: Addressee | None = None
    """The address for which the draft was written, if that has changed since a letter was last sent."""
    is_email_outdated: bool = False
    short_names: ShortNames = field(default_factory=dict)

    def get_recipient_group(self, printed: Addressee) -> int:
        """Return the number, from 1, of the former recipient of a *printed* address, or 0 for the case's."""
        groups = enumerate(self.former_recipients, 1)
        return next((n for n, group in groups if any(is_same_address(printed, one) for one in group)), 0)

    def get_stored_email(self, printed: Addressee) -> str | None:
        """Return the stored email address, if it was entered for the recipient of a *printed* address."""
        is_theirs = not (self.is_email_outdated or self.get_recipient_group(printed))
        return self.addressee.get("email") if is_theirs else None

    def assign_annexes(self, has_exhibits: bool, toggled: Sequence[AnnexKind] = ()) -> AnnexLetters:
        """Return the lettering of the case's next letter, or as it was before the *toggled* changes."""
        attached: dict[AnnexKind, bool] = {
            "exhibits": has_exhibits,
            "schedule": self.collects_works,
            "published_list": self.letter_options.cites_list,
        }
        for kind in toggled:
            attached[kind] = not attached[kind]
        return assign_annex_letters(
            attached["exhibits"],
            attached["schedule"],
            attached["schedule"] and attached["published_list"],
            exhibits_first=self.exhibits_first,
        )

    @property
    def is_statement(self) -> bool:
        """Whether the campaign's letters have no recipient."""
        return is_statement(self.addressee)


@dataclass(frozen=True)
class StageHistoryEntry:
    """A stage, with when (UTC) and why the campaign reached it. ``at`` is None if it has not."""

    stage: Stage
    at: datetime | None = None
    reason: str = ""


# --- Campaigns ---


def create_campaign(
    session: Session,
    actor: Actor,
    *,
    title: Text,
    addressee: Addressee,
    summary: Text,
    order_rule: str = "gojuon",
    collects_works: bool = True,
    strict: bool = False,
    letter_options: LetterOptions | None = None,
) -> CampaignView:
    """Create a campaign in the outreach stage. Raises `ValidationError`.

    An *addressee* whose ``names`` is ``{}`` makes it a statement; a blank name is an error. *strict*
    requires strict assurance, whatever the association's setting.
    """
    require_permission(actor, Permission.campaign_create)
    addressee = normalize_addressee(addressee)
    _validate_campaign(title, addressee, order_rule)
    row = Campaign(
        id=new_id(),
        title=dict(title),
        addressee=addressee.copy(),
        summary=dict(summary),
        stage=Stage.outreach,
        order_rule=order_rule,
        search_key=_build_search_key(title, addressee),
        created_at=actor.at,
        created_by=actor.person_id,
        collects_works=collects_works,
        strict=strict,
        letter_options=_to_stored_options(letter_options or LetterOptions()),
    )
    session.add(row)
    session.flush()
    log.append(session, actor, "campaigns:campaign:created", row.id, {"content": _digest_content(row)})
    return _to_campaign_view(row)


def update_campaign(
    session: Session,
    actor: Actor,
    *,
    campaign_id: str,
    title: Text,
    addressee: Addressee,
    summary: Text,
    order_rule: str,
    collects_works: bool | None = None,
    strict: bool | None = None,
    letter_options: LetterOptions | None = None,
    is_same_recipient: bool | None = None,
) -> CampaignView:
    """Update a campaign. Raises `ValidationError` or `NotFound`.

    *collects_works*, *strict*, *letter_options* and the addressee's ``recipients``, ``cc`` and ``blocks``
    keep their values if omitted, except that a changed field replaces its part of a block.
    A letter cannot become a statement, or the reverse, while signatures depend on it.
    A changed address may need *is_same_recipient* (`record_address_change`).
    """
    require_permission(actor, Permission.campaign_edit)
    row = db.lock_row(session, Campaign, campaign_id)
    addressee = normalize_addressee(addressee, row.addressee)
    _validate_campaign(title, addressee, order_rule)
    if is_statement(addressee) != is_statement(row.addressee) and has_live_round(session, campaign_id):
        message = msg(
            "You cannot switch between a letter and a statement while it is out for signature or after it "
            "has been approved. Cancel signing or start a new letter."
        )
        raise ValidationError([FieldError("statement", message)])
    record_address_change(session, row, addressee, is_same_recipient=is_same_recipient)
    if collects_works is not None and collects_works != row.collects_works:
        check_setting_can_change(session, campaign_id)
        row.collects_works = collects_works
        record_annex_change(session, row.id, "schedule")
    if letter_options is not None:
        _store_options(session, row, _to_stored_options(letter_options, _get_issuers(row)))
    row.strict = row.strict if strict is None else strict
    changes = {
        f"{name}_{language}": text
        for name, new, old in (("title", title, row.title), ("summary", summary, row.summary))
        for language, text in sorted(new.items() - old.items())
    }
    require_shareable(session, actor, campaign_id, MEMBERS, changes)
    row.title, row.addressee, row.summary = dict(title), addressee.copy(), dict(summary)
    row.order_rule, row.search_key = order_rule, _build_search_key(title, addressee)
    log.append(session, actor, "campaigns:campaign:edited", row.id, {"content": _digest_content(row)})
    return _to_campaign_view(row)


def build_title(subject: Text) -> dict[str, str]:
    """Return a letter's subject as a campaign's title, which exists only in the portal's languages."""
    texts = {code: text if len(text) <= 200 else f"{text[:199]}…" for code, text in subject.items() if text}
    supported = {code: text for code, text in texts.items() if code in LANGUAGES}
    return supported if supported or not texts else {"en": next(iter(texts.values()))}


def follow_subject(session: Session, actor: Actor, campaign_id: str, *, old: Text, new: Text) -> None:
    """Retitle a campaign whose title is still its letter's *old* subject. The caller checks access."""
    row = db.lock_row(session, Campaign, campaign_id)
    if set(filter(None, row.title.values())) == set(build_title(old).values()):
        row.title = build_title(new)
        row.search_key = _build_search_key(row.title, row.addressee)
        log.append(session, actor, "campaigns:campaign:edited", row.id, {"content": _digest_content(row)})


def set_letter_options(
    session: Session,
    actor: Actor,
    *,
    campaign_id: str,
    options: LetterOptions,
    order_rule: str | None = None,
    issuers: Iterable[str] | None = None,
) -> CampaignView:
    """Set how the campaign's letters are presented. Rounds that have opened keep their options.

    The *order_rule* ``category`` groups the signatories; None keeps the current rule, as it does for
    *issuers* (see `CampaignView`). Raises `ValidationError` or `NotFound`.
    """
    require_permission(actor, Permission.campaign_edit)
    row = db.lock_row(session, Campaign, campaign_id)
    stored = _to_stored_options(options, _get_issuers(row) if issuers is None else issuers)
    order_rule = order_rule or row.order_rule
    if order_rule not in set(OrderRule):
        raise ValidationError([_ORDER_RULE_ERROR])
    if (stored, order_rule) != (row.letter_options or {}, row.order_rule):
        _store_options(session, row, stored)
        row.order_rule = order_rule
        log.append(session, actor, "campaigns:campaign:edited", row.id, {"content": _digest_content(row)})
    return _to_campaign_view(row)


def move_stage(
    session: Session, actor: Actor, *, campaign_id: str, stage: Stage, reason: str = ""
) -> CampaignView:
    """Move the campaign to *stage* and record the *reason*.

    Raises `Conflict` if the transition is not allowed. The move to the letter stage may be repeated, because
    issuing a letter also makes it.
    """
    require_permission(actor, Permission.stage_move)
    row = db.lock_row(session, Campaign, campaign_id)
    previous = row.stage
    if (previous, stage) != (Stage.letter, Stage.letter):
        row.stage = transition(STAGE_TRANSITIONS, previous, stage, msg("The campaign"))
    if session.get(StageMove, (row.id, stage, actor.at)) is None:
        session.add(
            StageMove(
                campaign_id=row.id, stage=stage, reason=reason.strip(), at=actor.at, moved_by=actor.person_id
            )
        )
    log.append(
        session, actor, "campaigns:stage:moved", row.id, {"from": previous.value, "to": row.stage.value}
    )
    return _to_campaign_view(row)


def record_letter_issued(session: Session, actor: Actor, *, campaign_id: str, reference: str) -> None:
    """Move a campaign that is still in outreach to the letter stage. The caller checks access."""
    if db.lock_row(session, Campaign, campaign_id).stage is Stage.outreach:
        system = system_actor(actor.at, actor.language)
        move_stage(session, system, campaign_id=campaign_id, stage=Stage.letter, reason=reference)
        session.flush()


def list_stage_moves(session: Session, campaign_id: str) -> list[tuple[Stage, datetime, str]]:
    """Return each move's stage, time and reason, oldest first. The caller checks access."""
    moves = session.scalars(sa.select(StageMove).filter_by(campaign_id=campaign_id).order_by(StageMove.at))
    return [(move.stage, move.at, move.reason) for move in moves]


def list_stage_history(session: Session, actor: Actor, *, campaign_id: str) -> tuple[StageHistoryEntry, ...]:
    """Return all stages in order, with when and why the campaign last reached each. Staff only."""
    require_permission(actor, Permission.board_read)
    campaign = get_campaign(session, actor, campaign_id)
    reached = {
        stage: StageHistoryEntry(stage, at, reason)
        for stage, at, reason in list_stage_moves(session, campaign_id)
    }
    reached[Stage.outreach] = StageHistoryEntry(Stage.outreach, campaign.created_at)
    return tuple(reached.get(stage, StageHistoryEntry(stage)) for stage in Stage)


# --- Queries ---


def get_campaign(session: Session, actor: Actor, campaign_id: str) -> CampaignView:
    """Return a campaign. Raises `NotFound` unless the actor is staff or an invited member."""
    require_permission(actor, Permission.campaign_read)
    row = db.get_row(session, Campaign, campaign_id)
    if row is None or (actor.grant is not None and actor.grant.campaign_id != campaign_id):
        raise NotFound
    if not actor.is_staff and (
        actor.member_id is None or db.get_row(session, Participation, campaign_id, actor.member_id) is None
    ):
        raise NotFound
    return _to_campaign_view(row)


def load_campaign(session: Session, campaign_id: str) -> CampaignView:
    """Return a campaign that is known to exist. The caller must check access."""
    row = db.get_row(session, Campaign, campaign_id)
    if row is None:
        raise NotFound
    return _to_campaign_view(row)


def get_campaign_assurance(session: Session, campaign_id: str) -> Assurance:
    """Return the assurance level that a round opened now in this campaign would have."""
    if is_strict(session, campaign_id):
        return Assurance.strict
    return get_association(session).assurance


def is_strict(session: Session, campaign_id: str) -> bool:
    """Return True if the campaign requires strict assurance, whatever the association's setting."""
    row = db.get_row(session, Campaign, campaign_id)
    return row is not None and row.strict


def list_campaigns(session: Session, actor: Actor) -> tuple[CampaignView, ...]:
    """Return the campaigns visible to the actor, newest first."""
    require_permission(actor, Permission.campaign_read)
    rows: Sequence[Any] = session.execute(
        _select_visible(actor).with_only_columns(*Campaign.__table__.c)
    ).all()
    db.prime_rows(session, Campaign, rows)
    return tuple(_to_campaign_view(row) for row in rows)


def _select_visible(actor: Actor) -> sa.Select[Campaign]:
    query = sa.select(Campaign).order_by(Campaign.created_at.desc())
    if actor.is_staff:
        return query
    return query.join(
        Participation,
        sa.and_(Participation.campaign_id == Campaign.id, Participation.member_id == actor.member_id),
    )


def search_campaigns(
    session: Session, actor: Actor, *, terms: normalization.SearchTerms
) -> tuple[tuple[CampaignView, str], ...]:
    """Return the visible campaigns whose title or addressee contains *terms*, newest first.

    Each is paired with its search key. An empty query matches every campaign.
    """
    require_permission(actor, Permission.campaign_read)
    query = _select_visible(actor).where(db.search_condition(Campaign.search_key, terms))
    return tuple((_to_campaign_view(row), row.search_key) for row in session.scalars(query))


def lock_campaign(session: Session, campaign_id: str) -> None:
    """Lock the campaign until the transaction ends, to serialize numbering within it."""
    db.lock_row(session, Campaign, campaign_id)


# --- Helpers ---


def _validate_campaign(title: Text, addressee: Addressee, order_rule: str) -> None:
    problems = []
    if not any(text.strip() for text in title.values()):
        problems.append(FieldError("title_en", msg("Enter a title for the letter.")))
    if is_name_missing(addressee):
        problems.append(FieldError("addressee_en", msg("Enter the recipient’s name.")))
    problems += list_addressee_errors(addressee) + list_recipient_errors(addressee)
    if order_rule not in set(OrderRule):
        problems.append(_ORDER_RULE_ERROR)
    if problems:
        raise ValidationError(problems)


def _to_stored_options(options: LetterOptions, issuers: Iterable[str] = ()) -> dict[str, Any]:
    stored = parse_letter_options(options.as_json()).as_json()
    return {**stored, "issuers": keys} if (keys := sorted(issuers)) else stored


def _get_issuers(row: Campaign) -> tuple[str, ...]:
    return tuple((row.letter_options or {}).get("issuers", ()))


def _build_search_key(title: Text, addressee: Addressee) -> str:
    return normalization.build_search_text(
        [*title.values(), *addressee["names"].values(), *list_all_further_recipients(addressee)]
    )


def _digest_content(row: Campaign) -> str:
    content = {"title": row.title, "addressee": row.addressee, "order": row.order_rule}
    if row.letter_options:
        content["letter_options"] = row.letter_options
    if row.strict:
        content["strict"] = True
    return digest_of(content if row.collects_works else {**content, "collects_works": False})


def _store_options(session: Session, row: Campaign, stored: Mapping[str, Any]) -> None:
    if load_letter_options(stored).cites_list != load_letter_options(row.letter_options).cites_list:
        record_annex_change(session, row.id, "published_list")
    row.letter_options = stored


def _to_campaign_view(row: Campaign) -> CampaignView:
    return CampaignView(
        id=row.id,
        title=row.title,
        addressee=row.addressee,
        summary=row.summary,
        stage=row.stage,
        order_rule=row.order_rule,
        created_at=row.created_at,
        collects_works=row.collects_works,
        strict=row.strict,
        letter_options=load_letter_options(row.letter_options),
        issuers=_get_issuers(row),
        exhibits_first=row.exhibits_first,
        annex_changes=tuple(row.annex_changes or ()),
        former_recipients=row.former_recipients or (),
        drafted_for=row.drafted_for,
        short_names=row.short_names or {},
        is_email_outdated=row.is_email_outdated,
    )
