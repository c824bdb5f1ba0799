"""Members' mandates to negotiate a licence, and counsel's competition-law clearance.

The mandate in a sign-off excludes negotiation, so a separate one is needed. Whether competitors that
negotiate jointly form a cartel depends on who they are, so counsel's opinion applies only to the exact set of
members (the *circle*) that it was given for.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns.participation import list_participants
from portal.campaigns.works_setting import require_collects_works
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.digest import digest_of, hash_token
from portal.core.errors import Conflict, StaleDataError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.correspondence import emails, validators
from portal.correspondence.models import NegotiationMandate, NegotiationOpinion
from portal.correspondence.signatories import list_signatory_members
from portal.correspondence.visibility import may_pursue_case, require_participant
from portal.drafting.recipient_names import name_recipients
from portal.identity.people.service import get_people
from portal.letters.service import list_campaign_issues
from portal.members.member_merge import list_company_ids, map_merged_ids
from portal.members.registry.service import roll_members
from portal.signoffs.receipts.document import build_actor_evidence, format_evidence_time
from portal.signoffs.requests.former_signers import require_not_replaced
from portal.signoffs.requests.grants import declare_for_action
from portal.signoffs.seat_check import require_live_seat

MANDATE_WORDING: Final = msg(
    "We authorise the association to negotiate, in our name, the framework of a licence with the "
    "recipient in this campaign. The association may not agree prices, conclude a contract or settle on "
    "our behalf. We remain free to negotiate independently and may revoke this mandate at any time."
)
DECLARATION: Final = msg("By continuing, you confirm that you have authority to do this for your company.")
_REQUESTED: Final = "correspondence:mandate:requested"
_NO_MANDATE: Final = msg(
    "No member has granted a mandate to negotiate. Signers can grant one on the “Correspondence” page."
)


@dataclass(frozen=True)
class NegotiationClearance:
    """The members that gave the mandate (names by language), their digest, and counsel's opinion.

    ``cleared`` is None until counsel has given an opinion on this set of members. ``outside_counsel`` is who
    gave it according to staff, or empty if counsel recorded it personally.
    """

    names: tuple[Mapping[str, str], ...]
    circle: str
    cleared: bool | None = None
    reason: str = ""
    outside_counsel: str = ""

    @property
    def unavailable_reason(self) -> LazyMessage | None:
        """The reason why the term sheet is unavailable, or None if it is available."""
        if not self.names:
            return _NO_MANDATE
        if not self.cleared:
            return msg("Counsel has not approved joint negotiation by these members.")
        return None


def get_mandate_time(session: Session, actor: Actor, *, campaign_id: str) -> datetime | None:
    """Return when (UTC) the actor's member gave its current mandate, or None if it has none.

    Raise `NotFound` unless the member takes part in the campaign.
    """
    require_permission(actor, Permission.correspondence_read)
    require_participant(session, actor, campaign_id)
    return _get_active_mandates(session, campaign_id).get(actor.member_id or "")


def list_counterparties(session: Session, campaign_id: str) -> list[dict[str, str]]:
    """Return the names of all whom a term sheet can address: a mandate covers the case. No access check."""
    issues = list_campaign_issues(session, campaign_id)
    names = [one.recipient_names for one in issues if one.is_in_force]
    case = campaigns.load_campaign(session, campaign_id)
    names = names or [name_recipients(case.addressee, case.short_names)]
    return [name for number, name in enumerate(names) if name and name not in names[:number]]


def set_mandate(
    session: Session,
    actor: Actor,
    *,
    campaign_id: str,
    given: bool,
    title: str = "",
    expected_digest: str | None = None,
) -> None:
    """Give the mandate of the actor's member, or revoke it if *given* is False. This is idempotent.

    A signer with a personal link declares a job *title*. Raise `StaleDataError` if the wording that was
    *expected_digest* is not the one that would be recorded.
    """
    require_permission(actor, Permission.mandate_give, binding=step_up_binding(campaign_id, str(given)))
    campaigns.lock_campaign(session, campaign_id)
    if given:  # The mandate is for negotiating a licence of the listed works.
        require_collects_works(session, campaign_id)
    if (get_mandate_time(session, actor, campaign_id=campaign_id) is not None) == given:
        return
    if given and not may_pursue_case(session, actor, campaign_id):
        raise Conflict(msg("Your company is no longer a signatory."))
    if expected_digest and expected_digest != MANDATE_WORDING.render(actor.language):
        raise StaleDataError(msg("The wording or its language has changed. Read it again."))
    row = NegotiationMandate(
        campaign_id=campaign_id,
        number=_get_next_number(session, NegotiationMandate, campaign_id),
        member_id=actor.member_id,
        given=given,
        words=MANDATE_WORDING.render(actor.language),
        at=actor.at,
        placed_by=actor.person_id,
        evidence=_build_evidence(session, actor, campaign_id, title),
    )
    session.add(row)
    kind = "correspondence:mandate:given" if given else "correspondence:mandate:revoked"
    payload = {"member": actor.member_id, "words": digest_of(row.words), "evidence": digest_of(row.evidence)}
    log.append(session, actor, kind, campaign_id, payload)
    emails.notify_mandate_changed(
        session, actor, campaign_id=campaign_id, member_id=row.member_id, number=row.number, given=given
    )


def _build_evidence(session: Session, actor: Actor, campaign_id: str, title: str) -> Mapping[str, Any]:
    if actor.grant is None:
        require_not_replaced(session, actor, campaign_id)
        return build_actor_evidence(actor, require_live_seat(session, actor, Permission.mandate_give))
    authority = declare_for_action(session, actor, Permission.mandate_give, title)
    return {**build_actor_evidence(actor, authority), "declaration": DECLARATION.render(actor.language)}


def list_mandate_records(session: Session, actor: Actor, *, campaign_id: str) -> list[dict[str, Any]]:
    """Return every grant and revocation as JSON, oldest first. Those from before 0.4 have no evidence."""
    require_permission(actor, Permission.record_read)
    rows = _list_rows(session, campaign_id)
    companies = roll_members(session, [row.member_id for row in rows])
    return [
        {
            "number": row.number,
            "member_id": row.member_id,
            "names": dict(company.names),
            "given": row.given,
            "words": row.words,
            "at": format_evidence_time(row.at),
            "evidence": row.evidence,
        }
        for row, company in zip(rows, companies, strict=True)
    ]


def list_opinion_records(session: Session, actor: Actor, *, campaign_id: str) -> list[dict[str, Any]]:
    """Return counsel's opinions as JSON, oldest first, including those that no longer apply."""
    circle = get_negotiation_clearance(session, actor, campaign_id=campaign_id).circle
    rows = session.scalars(
        sa.select(NegotiationOpinion)
        .where(NegotiationOpinion.campaign_id == campaign_id)
        .order_by(NegotiationOpinion.number)
    ).all()
    people = get_people(session, [row.decided_by for row in rows if row.decided_by])
    return [
        {
            "number": row.number,
            "cleared": row.cleared,
            "reason": row.reason,
            "outside_counsel": row.outside_counsel,
            "recorded_by": people[row.decided_by].name if row.decided_by else None,
            "at": format_evidence_time(row.at),
            "is_current": row is rows[-1] and row.circle == circle,
        }
        for row in rows
    ]


def list_awaited_members(
    session: Session, campaign_id: str, among: Collection[str | None] | None = None
) -> dict[str, bool]:
    """Map each signatory that has never given a mandate to whether it was asked. The caller checks access."""
    answered = _get_latest_rows(session, campaign_id)
    return {
        member_id: _was_asked(session, campaign_id, member_id)
        for member_id in list_signatory_members(session, campaign_id, among)
        if member_id not in answered
    }


def request_mandates(session: Session, actor: Actor, *, campaign_id: str) -> int:
    """Email the signatory members that have neither been asked nor given a mandate. Return their number."""
    require_permission(actor, Permission.campaign_edit)
    campaigns.lock_campaign(session, campaign_id)
    require_collects_works(session, campaign_id)
    if campaigns.load_campaign(session, campaign_id).is_statement:
        raise Conflict(msg("This is a statement. It has no recipient."))
    ids = [member_id for member_id, asked in list_awaited_members(session, campaign_id).items() if not asked]
    for member_id in ids:
        payload = {"campaign": campaign_id, "member": member_id}
        log.append(session, actor, _REQUESTED, hash_token(campaign_id + member_id), payload)
    emails.notify_mandate_requested(session, actor, campaign_id, ids)
    return len(ids)


def list_requesting_cases(session: Session, campaign_ids: Collection[str], member_id: str) -> set[str]:
    """Return those of the cases in which the company was ever asked for a mandate. No access check."""
    record_ids = list_company_ids(session, member_id)
    db.load_together(session, (hash_token(case + record) for case in campaign_ids for record in record_ids))
    return {campaign_id for campaign_id in campaign_ids if _was_asked(session, campaign_id, member_id)}


def _was_asked(session: Session, campaign_id: str, member_id: str) -> bool:
    return any(
        log.find_entry_position(session, _REQUESTED, hash_token(campaign_id + record_id)) is not None
        for record_id in list_company_ids(session, member_id)
    )


def list_mandating_members(session: Session, campaign_id: str) -> set[str]:
    """Return the IDs of the members with an unrevoked mandate, and of the records merged into them."""
    ids = set(_get_active_mandates(session, campaign_id))
    return ids | {old for old, current in map_merged_ids(session).items() if current in ids}


def get_negotiation_clearance(session: Session, actor: Actor, *, campaign_id: str) -> NegotiationClearance:
    """Return the clearance status, for staff. A mandate ends when its member leaves the campaign."""
    require_permission(actor, Permission.board_read)
    joined_ids = {
        participant.member_id
        for participant in list_participants(session, campaign_id)
        if participant.state == "joined"
    }
    ids = sorted(joined_ids & _get_active_mandates(session, campaign_id).keys())
    names, circle = tuple(member.names for member in roll_members(session, ids)), digest_of(ids)
    query = (
        sa.select(NegotiationOpinion)
        .where(NegotiationOpinion.campaign_id == campaign_id)
        .order_by(NegotiationOpinion.number.desc())
    )
    opinion = session.scalar(query.limit(1))
    if opinion is None or opinion.circle != circle:
        return NegotiationClearance(names, circle)
    return NegotiationClearance(names, circle, opinion.cleared, opinion.reason, opinion.outside_counsel or "")


def record_negotiation_opinion(
    session: Session,
    actor: Actor,
    *,
    campaign_id: str,
    circle: str,
    cleared: bool,
    reason: str,
    outside_counsel: str = "",
) -> None:
    """Record counsel's opinion on the set of members that was displayed, identified by *circle*.

    Raise `StaleDataError` if the set has changed, `Conflict` if it is empty, and `ValidationError` if there
    is no reason. Staff other than counsel must name the *outside_counsel* who gave it, and cannot replace
    an opinion that counsel recorded personally.
    """
    require_permission(
        actor, Permission.opinion_record if outside_counsel.strip() else Permission.wording_clear
    )
    campaigns.lock_campaign(session, campaign_id)
    clearance = get_negotiation_clearance(session, actor, campaign_id=campaign_id)
    if not clearance.names:
        raise Conflict(_NO_MANDATE)
    if clearance.circle != circle:
        raise StaleDataError(
            msg("A member has just granted or revoked a mandate. Review the list of members again.")
        )
    if clearance.reason and not clearance.outside_counsel and not actor.may(Permission.wording_clear):
        raise Conflict(msg("Counsel has already recorded an opinion. Only counsel can replace it."))
    row = NegotiationOpinion(
        campaign_id=campaign_id,
        number=_get_next_number(session, NegotiationOpinion, campaign_id),
        circle=circle,
        cleared=cleared,
        reason=validators.validate_required_text("reason", reason),
        at=actor.at,
        outside_counsel=validators.validate_optional_text("outside_counsel", outside_counsel, 200),
        decided_by=actor.person_id,
    )
    session.add(row)
    payload = {"circle": circle, "cleared": cleared, "outside_counsel": bool(row.outside_counsel)}
    log.append(session, actor, "correspondence:negotiation:decided", campaign_id, payload)


def _list_rows(session: Session, campaign_id: str) -> list[NegotiationMandate]:
    query = (
        sa.select(NegotiationMandate)
        .where(NegotiationMandate.campaign_id == campaign_id)
        .order_by(NegotiationMandate.number)
    )
    return list(session.scalars(query))


def _get_latest_rows(session: Session, campaign_id: str) -> dict[str, NegotiationMandate]:
    """Return each company's last grant or revocation, under whichever of its merged records."""
    merged = map_merged_ids(session)
    return {merged.get(row.member_id, row.member_id): row for row in _list_rows(session, campaign_id)}


def _get_active_mandates(session: Session, campaign_id: str) -> dict[str, datetime]:
    latest = _get_latest_rows(session, campaign_id)
    return {member_id: row.at for member_id, row in latest.items() if row.given}


def _get_next_number(
    session: Session, table: type[NegotiationMandate | NegotiationOpinion], campaign_id: str
) -> int:
    last = session.scalar(sa.select(sa.func.max(table.number)).where(table.campaign_id == campaign_id))
    return (last or 0) + 1
