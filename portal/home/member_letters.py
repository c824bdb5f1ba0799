"""The rows of Your letters: what awaits a member company, and the letters that it can download."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.participation import get_participant
from portal.core.actor import Actor
from portal.core.assurance import Assurance
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.correspondence.escalation.mandates import list_awaited_members, list_requesting_cases
from portal.drafting import service as drafting
from portal.letters.register.queries import load_issues_together
from portal.letters.signer_summary import (
    SignerSummary,
    find_letter_withdrawal,
    find_readable_edition,
    find_signer_summary,
)
from portal.members.registry.service import load_member
from portal.members.seats.service import list_person_seats
from portal.signoffs import service as signoffs
from portal.signoffs.answers.company_names import find_name_to_confirm
from portal.signoffs.answers.participation import list_own_stages
from portal.signoffs.answers.signer_names import find_own_correction
from portal.signoffs.dto import RoundView
from portal.signoffs.requests.case import load_cases_together
from portal.signoffs.requests.former_signers import get_case_roles
from portal.signoffs.requests.stage import Stage, find_circulation
from portal.works.claims.derivation import may_have_claims
from portal.works.claims.service import count_open_claims
from portal.works.submissions.latest import get_latest_submission


@dataclass(frozen=True)
class _Link:
    endpoint: str
    arguments: Mapping[str, str]


@dataclass(frozen=True)
class _Task:
    label: LazyMessage
    link: _Link
    deadline: datetime | None = None


@dataclass(frozen=True, kw_only=True)
class _Row:
    """A letter as one company sees it. ``issued`` is set if the company can download it."""

    subject: Mapping[str, str]
    company: Mapping[str, str]
    started_at: datetime
    page: _Link
    recipient: Mapping[str, str] | None = None
    status: LazyMessage | None = None
    task: _Task | None = None
    issued: SignerSummary | None = None
    download: _Link | None = None


def list_member_letters(session: Session, actor: Actor, signers: Iterable[Actor]) -> list[_Row]:
    """Return the letters of the actor's seat and of the *signers* that it can act as, newest first.

    Where both reach a company's letter, the seat is used if it can sign. Every lookup for a row is
    batched by `db.load_together`, so a new one should be a `db.batched_query`.
    """
    by_request = [(signer, signer.grant.campaign_id) for signer in signers if signer.grant]
    own_cases = {view.id: view for view in campaigns.list_campaigns(session, actor)} if actor.roles else {}
    by_seat = list_seat_cases(session, actor, own_cases)
    cases = by_seat + by_request if actor.may(Permission.signoff_place) else by_request + by_seat
    campaign_ids = sorted({campaign_id for _reader, campaign_id in cases})
    load_cases_together(session, own_cases)
    load_issues_together(session, campaign_ids)
    asked_for_mandate = {
        member_id: list_requesting_cases(session, campaign_ids, member_id)
        for member_id in {reader.member_id or "" for reader, _campaign_id in cases}
    }
    rows: dict[tuple[str | None, str], _Row] = {}
    for reader, campaign_id in cases:
        stages = list_own_stages(session, reader, campaign_id)
        asked_again = _list_supplemented(session, reader, stages)
        for stage in stages:
            if (key := (reader.member_id, stage.letter_id)) not in rows and stage.round_id not in asked_again:
                asks_mandate = stage is stages[0] and campaign_id in asked_for_mandate[reader.member_id or ""]
                rows[key] = _build_row(session, reader, stage, asks_mandate=asks_mandate)
        if not stages and reader.grant is None and not reader.has_left:
            rows[reader.member_id, campaign_id] = _build_case_row(session, reader, own_cases[campaign_id])
    return sorted(rows.values(), key=lambda row: row.started_at, reverse=True)


def _list_supplemented(session: Session, actor: Actor, stages: Iterable[Stage]) -> set[str]:
    """Return the rounds of the letters that the company missed, and can now sign through a supplement."""
    asked = (one for one in stages if one.round and "supplements" in one.round.frame)
    parents = (
        drafting.load_letter(session, one.letter_id).supplements for one in asked if one.is_open(actor.at)
    )
    return {parent.round_id for parent in parents if parent and actor.member_id not in parent.signed}


def list_seat_cases(session: Session, actor: Actor, campaign_ids: Iterable[str]) -> list[tuple[Actor, str]]:
    """Pair each case that the actor's seat can open with the actor as it is in that case."""
    seats = list_person_seats(session, actor.person_id or "") if actor.roles else ()
    seat = next((seat for seat in seats if seat.member_id == actor.member_id), None)
    return [
        (replace(actor, roles=roles), campaign_id)
        for campaign_id in campaign_ids
        if (roles := get_case_roles(session, seat, campaign_id) if seat else actor.roles)
    ]


def find_current_stage(session: Session, actor: Actor, campaign_id: str) -> Stage | None:
    """Return the company's letter that is open for signature, else its newest, if it has one.

    Raises `NotFound` if the company was not invited.
    """
    campaigns.get_campaign(session, actor, campaign_id)
    stages = list_own_stages(session, actor, campaign_id)
    return max(stages, key=lambda stage: bool(stage.round and stage.is_open(actor.at)), default=None)


def _build_case_row(session: Session, actor: Actor, campaign: campaigns.CampaignView) -> _Row:
    """Return the row for a case in which the company has not been shown a letter."""
    campaign_id = campaign.id
    state = get_participant(session, campaign_id, actor.member_id or "").state
    page, task = _build_link(actor, "campaigns.show", campaign_id=campaign_id), None
    if state in {"invited", "joined"} and campaign.collects_works:
        task = _find_works_task(session, actor, campaign_id, needs_list=True)
    return _Row(
        subject=campaign.title,
        company=_get_company(session, actor),
        started_at=campaign.created_at,
        page=page,
        task=task,
    )


def _build_row(session: Session, actor: Actor, stage: Stage, *, asks_mandate: bool) -> _Row:
    page, company = (
        _build_link(actor, "signoffs.letter", letter_id=stage.letter_id),
        _get_company(session, actor),
    )
    if (view := stage.round) is None:
        created_at = drafting.load_letter(session, stage.letter_id).created_at
        circulation = find_circulation(session, stage.letter_id, since=created_at)
        task = _Task(msg("Read draft"), page, circulation.due if circulation else None)
        return _Row(
            subject=stage.subject,
            company=company,
            started_at=created_at,
            page=page,
            status=msg("Out for comments"),
            task=task,
        )
    if actor.grant:
        actor = replace(actor, grant=replace(actor.grant, round_id=view.id, letter_id=view.letter_id))
    recipient = view.recipient_names
    row = _Row(
        subject=stage.subject, company=company, started_at=view.opened_at, page=page, recipient=recipient
    )
    if view.frozen_at and find_letter_withdrawal(session, view.letter_id, with_reason=False):
        return replace(row, status=msg("The letter has been withdrawn"))
    if view.frozen_at and (issued := find_signer_summary(session, actor, round_=view, for_member=False)):
        issued = replace(issued, edition=find_readable_edition(session, actor, issued.issue_id))
        mandate = _find_mandate_task(session, actor, stage.campaign_id) if asks_mandate else None
        return _describe_issued(actor, replace(row, task=mandate), view, issued)
    member_round = signoffs.get_member_round_summary(session, actor, view)
    status = _describe_member_round(member_round, actor.at)
    if actor.grant and not actor.may(Permission.signoff_place) and status is None:
        return replace(row, status=msg("Waiting for your company’s signer."))
    return replace(row, status=status, task=_find_signing_task(session, actor, stage, member_round))


def _describe_issued(actor: Actor, row: _Row, view: RoundView, issued: SignerSummary) -> _Row:
    if issued.edition is None:
        return replace(row, status=msg("Issued without your company’s signature."))
    if original := view.frame.get("supplements"):
        row = replace(row, status=msg("Supplement to %(reference)s", reference=original["reference"]))
    kind = "text.pdf" if original else "letter.pdf"
    # The public edition is safe to pass on. The letter's page offers the other one, with its warning.
    link = _build_link(actor, "letters.download", issue_id=issued.issue_id, edition="public", kind=kind)
    return replace(row, issued=issued, download=link)


def _describe_member_round(member_round: signoffs.MemberRound, at: datetime) -> LazyMessage | None:
    view = member_round.round
    if view.was_returned:
        return msg("The letter is being revised. We will contact you when it is ready to sign.")
    if member_round.has_unsigned_list:
        return msg("Your works list has changed since your company signed. Review the list and sign again.")
    if member_round.current_signoff and member_round.answered and view.leads_to_letter:
        if member_round.current_signoff.approves:
            return msg("Signed. We will email you when the letter is issued.")
        return msg("Your company has answered.")
    if view.is_paused:
        return msg("The deadline has passed. Answers will be accepted again if it is extended.")
    return None if view.accepts_answers(at) else msg("Signing has closed.")


def _find_signing_task(
    session: Session, actor: Actor, stage: Stage, member_round: signoffs.MemberRound
) -> _Task | None:
    view, may_sign = member_round.round, actor.may(Permission.signoff_place)
    if actor.has_left:
        return None
    if stage.is_open(actor.at) and (member_round.has_unsigned_list or not member_round.answered):
        label = msg("Review and sign") if may_sign else msg("View letter")
        return _Task(label, _build_link(actor, "signoffs.sign", round_id=view.id), view.deadline)
    if may_sign and (
        find_name_to_confirm(session, view, member_round.line.member_id)
        or find_own_correction(session, actor, view, member_round.line.member_id)
    ):
        return _Task(msg("Confirm name"), _build_link(actor, "signoffs.confirm_name", round_id=view.id))
    if (
        stage.is_open(actor.at)
        and stage.collects_works
        and member_round.current_signoff
        and member_round.current_signoff.approves
    ):
        return _find_works_task(session, actor, stage.campaign_id, needs_list=False)
    return None


def _find_works_task(session: Session, actor: Actor, campaign_id: str, *, needs_list: bool) -> _Task | None:
    member_id = actor.member_id or ""
    submission = get_latest_submission(session, campaign_id, member_id)
    if submission.state == "returned" if submission else needs_list:
        return _Task(msg("Open works list"), _build_link(actor, "works.show", campaign_id=campaign_id))
    if (
        submission
        and may_have_claims(session, campaign_id, member_id)
        and count_open_claims(session, campaign_id, member_id)
    ):
        return _Task(
            msg("View ownership claims"), _build_link(actor, "works.claims", campaign_id=campaign_id)
        )
    return None


def _find_mandate_task(session: Session, actor: Actor, campaign_id: str) -> _Task | None:
    can_give = actor.may(Permission.signoff_place) and (
        actor.grant is None or campaigns.get_campaign_assurance(session, campaign_id) is Assurance.standard
    )
    if can_give and any(list_awaited_members(session, campaign_id, [actor.member_id]).values()):
        link = _build_link(actor, "correspondence.mandate", campaign_id=campaign_id)
        return _Task(msg("Mandate to negotiate"), link)
    return None


def _get_company(session: Session, actor: Actor) -> Mapping[str, str]:
    return load_member(session, actor.member_id or "").names


def _build_link(actor: Actor, endpoint: str, **arguments: str) -> _Link:
    """Return a link that also selects the actor's request, since one person may sign for two companies."""
    return _Link(endpoint, {**arguments, "signer": actor.grant.request_id} if actor.grant else arguments)
