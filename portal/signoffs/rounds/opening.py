"""Open a voting round and add members to its roll."""

from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from itertools import chain
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns.annex_changes import clear_annex_changes
from portal.campaigns.participation import invite_members, list_participants
from portal.campaigns.recipient_changes import mark_drafted_for
from portal.core.actor import Actor, require_permission
from portal.core.assurance import Assurance
from portal.core.digest import digest_of
from portal.core.errors import Conflict, FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.ids import new_id
from portal.core.letter.frame import Frame
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.drafting.readiness.checks import allows_opening
from portal.drafting.readiness.context import CheckResult, Severity
from portal.drafting.readiness.signatory_checks import TYPED_SIGNATORIES
from portal.evidence.printing import hide_printed_forms
from portal.members.company_emails import CompanyEmail, email_company
from portal.members.registry.service import load_member, load_members
from portal.members.seats.authority import request_name_verification
from portal.members.seats.service import get_active_seats_by_member, list_active_seats
from portal.signoffs import consents, emails
from portal.signoffs.dto import RollLine, RoundView
from portal.signoffs.models import (
    IS_MEMBER,
    Decision,
    RollEntry,
    Round,
    RoundState,
    Signoff,
    Visibility,
    is_deferred,
    is_supporter_id,
)
from portal.signoffs.quorum.rules import LocalizedName, require_members
from portal.signoffs.requests import dispatch
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.recipients import RequestedSigner
from portal.signoffs.requests.stage import build_supporter_stage
from portal.signoffs.rounds import frame, preflight, readiness
from portal.signoffs.rounds.dropping import drop_unticked, readmit
from portal.signoffs.rounds.earlier_supporters import ask_ticked_supporters, list_ticked_supporters
from portal.signoffs.rounds.queries import build_round_view, get_roll, get_round_row, list_letter_rounds
from portal.signoffs.rounds.roll import (
    Rule,
    build_roll,
    build_roll_lines,
    collect_readiness_facts,
    digest_roll,
    parse_rule_for_roll,
    serialize_roll_line,
)
from portal.signoffs.rounds.signed_names import get_signed_roll
from portal.signoffs.rounds.terms import RoundTerms
from portal.signoffs.sign_on.lifecycle import lapse_requests

MAX_OFFICERS: Final = 20
_DECISION_DAYS: Final = 14


def open_round(
    session: Session,
    actor: Actor,
    *,
    letter_id: str,
    rule: Rule,
    deadline: datetime,
    visibility: Visibility = Visibility.nothing,
    officers_needed: int = 1,
    seal: readiness.SealFacts | None = None,
    also: Collection[str] = (),
    notify: bool = True,
    accept_typed_signatories: bool = True,
    only: Collection[str] | None = None,
    pause_at_deadline: bool = False,
) -> RoundView:
    """Open a round on the letter's latest revision for the members that have joined the campaign.

    The roll, rule, revision, frame, works submissions and consent wording are frozen with their digests.
    The frozen rule also requires the approval of each joint issuer in the frame. The supporters of earlier
    rounds are asked to sign again, as are those that staff ticked. Companies that they unticked are dropped.

    *rule* is anything that `parse_rule` accepts, with members named by id. *deadline* must be timezone-aware.
    *seal* describes the sealing key, if the caller knows it. *also* widens the roll (see
    `build_roll`). Without *notify*, the caller emails the members. Without *accept_typed_signatories*,
    signatories typed into the text block the round. A caller that accepts them must show the warning, or have
    had it confirmed.
    *only*, if given, holds the ids of the whole roll, which may be empty if there is no minimum.
    With *pause_at_deadline*, a round without a quorum waits 14 days for staff to extend or end it, instead of
    lapsing. This does not apply to a supplement.

    Raises `ValidationError` for an invalid rule, and `Conflict` if a readiness check or the preflight blocks
    the round.
    """
    require_permission(actor, Permission.round_open)
    letter = _lock_letter_and_campaign(session, letter_id)
    lines = (
        build_roll(session, letter, also=also)
        if only is None
        else build_roll_lines(session, letter.campaign_id, sorted(only))
    )
    parsed_rule = parse_rule_for_roll(rule, lines)
    _validate_officer_count(officers_needed)
    terms = RoundTerms(deadline.astimezone(UTC), visibility, officers_needed)
    letter_frame = frame.build_frame(session, actor, letter, lines)
    checks = _run_checks(session, actor, letter, lines, parsed_rule, letter_frame, terms=terms, seal=seal)
    _require_ready(checks, accept_typed_signatories=accept_typed_signatories)
    drop_unticked(session, actor, letter, [line.member_id for line in lines])
    row = _insert_round(
        session, actor, letter, lines=lines, rule=parsed_rule, letter_frame=letter_frame, terms=terms
    )
    if not letter.supplements:
        clear_annex_changes(session, letter.campaign_id)
        mark_drafted_for(session, letter.campaign_id, None)
    if pause_at_deadline and not letter.supplements:
        row.decision_days = _DECISION_DAYS
    return _record_opening(session, actor, row, [line.member_id for line in lines], notify=notify)


def _lock_letter_and_campaign(session: Session, letter_id: str) -> drafting.LetterView:
    """Keep the text, participants, addressee and exhibits from changing before they are frozen."""
    campaigns.lock_campaign(session, drafting.load_letter(session, letter_id).campaign_id)
    return drafting.lock_letter(session, letter_id)


def _run_checks(
    session: Session,
    actor: Actor,
    letter: drafting.LetterView,
    lines: tuple[RollLine, ...],
    rule: dict[str, Any],
    letter_frame: Frame,
    *,
    terms: RoundTerms,
    seal: readiness.SealFacts | None,
) -> Sequence[CheckResult]:
    """Run the readiness checks and, unless one of them blocks the round, the preflight."""
    facts = collect_readiness_facts(
        session, actor, letter, lines, rule, terms.deadline, officers_needed=terms.officers_needed, seal=seal
    )
    checks = readiness.check_round_readiness(facts)
    if allows_opening(checks):
        checks += preflight.check_latest_revision(session, actor, letter, lines, rule, letter_frame)
    return checks


def _validate_officer_count(count: int) -> None:
    if not 1 <= count <= MAX_OFFICERS:
        raise ValidationError(
            [FieldError("officers_needed", msg("The number of countersignatures must be between 1 and 20."))]
        )


def _record_opening(
    session: Session, actor: Actor, row: Round, member_ids: Sequence[str], *, notify: bool
) -> RoundView:
    """Log the new round, lapse outdated sign-on requests, and ask earlier supporters to sign again."""
    view = build_round_view(session, row)
    log.append(session, actor, "signoffs:round:opened", view.id, _build_log_payload(view, len(member_ids)))
    lapse_requests(session, actor, view)
    _carry_over_supporters(session, actor, view)
    ask_ticked_supporters(session, actor, view)
    if frame.get_assurance(view.frame) is Assurance.strict:
        _report_renamed_signers(session, actor, member_ids)
    if notify:
        emails.notify_members(session, actor, template="signoffs/opened", round_=view, member_ids=member_ids)
    return view


def _report_renamed_signers(session: Session, actor: Actor, member_ids: Sequence[str]) -> None:
    """Ask staff to verify the signers and officers who changed their names while that needed no check."""
    by_member = get_active_seats_by_member(session, member_ids)
    for seat in chain(list_active_seats(session, None), *by_member.values()):
        if seat.renamed:
            request_name_verification(session, actor, seat_id=seat.id)


def _insert_round(
    session: Session,
    actor: Actor,
    letter: drafting.LetterView,
    *,
    lines: tuple[RollLine, ...],
    rule: dict[str, Any],
    letter_frame: Frame,
    terms: RoundTerms,
) -> Round:
    """Store the letter's next round and its roll, with the digest of everything that it freezes."""
    assert letter.latest is not None
    texts = frame.build_consent_texts(letter_frame)
    rule = require_members(rule, frame.list_issuer_ids(letter_frame))
    number = session.scalar(sa.select(sa.func.max(Round.number)).where(Round.letter_id == letter.id)) or 0
    row = Round(
        id=new_id(),
        letter_id=letter.id,
        number=number + 1,
        revision_id=letter.latest.id,
        revision_digest=letter.latest.digest,
        rule=rule,
        rule_digest=digest_of(rule),
        consent_texts=texts,
        consent_digest=consents.digest_consent_texts(texts),
        roll_digest=digest_roll(lines),
        frame=letter_frame,
        frame_digest=frame.digest_frame(letter_frame),
        visibility=terms.visibility,
        officers_needed=terms.officers_needed,
        deadline=terms.deadline,
        state=RoundState.open,
        opened_at=actor.at,
        opened_by=actor.person_id,
    )
    session.add(row)
    session.flush()
    db.bulk_insert(
        session, RollEntry.__table__, [{"round_id": row.id, **serialize_roll_line(line)} for line in lines]
    )
    hide_printed_forms(session, letter.campaign_id, letter_frame)
    return row


def _require_ready(checks: Sequence[CheckResult], *, accept_typed_signatories: bool) -> None:
    """Raise `Conflict` for the first check that blocks the round."""
    if not allows_opening(checks):
        raise Conflict(next(check.located_message for check in checks if check.severity is Severity.stop))
    for check in checks:
        if check.code == TYPED_SIGNATORIES and not accept_typed_signatories:
            raise Conflict(
                msg(
                    "%(warning)s Remove these lines, or confirm that they should stay.",
                    warning=check.located_message,
                )
            )


def add_to_roll(
    session: Session, actor: Actor, *, round_id: str, member_id: str, notify: bool = True
) -> RollLine:
    """Add a member to an open round's roll, and invite it to the campaign if necessary.

    The member counts towards the quorum from now on. The round keeps the digest of its opening roll; later
    receipts carry that of the extended roll, and the log links the two.

    Raises `Conflict` if the round takes no more answers or the member cannot be added.
    """
    require_permission(actor, Permission.round_change)
    letter = drafting.load_letter(session, get_round_row(session, round_id).letter_id)
    campaigns.lock_campaign(session, letter.campaign_id)
    row = db.lock_row(session, Round, round_id)
    before = build_round_view(session, row)
    if before.is_paused:
        raise Conflict(msg("To add a company or edit the letter, extend the deadline first."))
    if not before.accepts_answers(actor.at):
        raise Conflict(msg("Signing has ended, so companies cannot be added."))
    if session.get(RollEntry, (round_id, member_id)) is not None:
        name = LocalizedName("—", names=load_member(session, member_id).names)
        raise Conflict(msg("%(company)s has already been asked to sign.", company=name))
    if obstacle := find_roll_obstacles(session, letter, [member_id]).get(member_id):
        raise Conflict(obstacle)
    invite_members(session, actor, campaign_id=letter.campaign_id, member_ids=[member_id], notify=False)
    readmit(session, letter, [member_id])
    line = replace(build_roll_lines(session, letter.campaign_id, [member_id])[0], added_at=actor.at)
    lines = (*get_roll(session, round_id), line)
    session.add(RollEntry(round_id=round_id, **serialize_roll_line(line)))
    row.extended_roll_digest = digest_roll(lines)
    session.flush()
    view = build_round_view(session, row)
    payload = {
        "member": member_id,
        "previous": before.roll_digest,
        "roll": view.roll_digest,
        "members": len(lines),
    }
    log.append(session, actor, "signoffs:roll:extended", round_id, payload)
    if notify:
        emails.notify_members(session, actor, template="signoffs/opened", round_=view, member_ids=[member_id])
    return line


def find_roll_obstacles(
    session: Session, letter: drafting.LetterView, member_ids: Collection[str]
) -> dict[str, LazyMessage]:
    """Return the reason, by member id, for each of these members that cannot be on the letter's roll."""
    participants = list_participants(session, letter.campaign_id)
    departed_ids = {participant.member_id for participant in participants if participant.state == "left"}
    signed_ids = set(letter.supplements.signed if letter.supplements else ())
    obstacles = {}
    for member in load_members(session, member_ids).values():
        name = LocalizedName("—", names=member.names)
        if member.left_at is not None:
            obstacles[member.id] = msg("%(company)s is no longer a member.", company=name)
        elif member.id in departed_ids:
            obstacles[member.id] = msg("%(company)s is no longer taking part in this letter.", company=name)
        elif member.id in signed_ids:
            obstacles[member.id] = msg("%(company)s has already signed this letter.", company=name)
    return obstacles


def _build_log_payload(view: RoundView, roll_size: int) -> dict[str, Any]:
    return {
        "letter": view.letter_id,
        "revision": view.revision_digest,
        "rule": view.rule_digest,
        "roll": view.roll_digest,
        "members": roll_size,
        "consents": view.consent_digest,
        "frame": view.frame_digest,
    }


def _carry_over_supporters(session: Session, actor: Actor, view: RoundView) -> None:
    """Put the earlier rounds' supporters on a new round's roll, and email them. The caller checks access.

    Those that have withdrawn or declined, or whose signature was voided, are left out. The others keep their
    links, and the signing page offers their earlier choices. If the round takes none, they are told so.
    """
    if view.number == 1 or not (member_ids := _list_signed_supporters(session, view.letter_id)):
        return
    rows = dispatch.lock_current(session, view.letter_id, member_ids)
    if not frame.takes_supporters(view.frame):
        notify_dropped_supporters(session, actor, view, rows)
        return
    query = sa.select(RollEntry.__table__).join(Round).where(Round.letter_id == view.letter_id, ~IS_MEMBER)
    entries = {
        entry["member_id"]: entry for entry in session.execute(query.order_by(Round.number)).mappings()
    }
    spellings = {
        line.member_id: {"names": line.names, "language": line.language}
        for round_id in {entry["round_id"] for entry in entries.values()}
        for line in get_signed_roll(session, round_id, supporters=True)
        if entries[line.member_id]["round_id"] == round_id
    }
    lines = [{**entries[key], **spellings[key], "round_id": view.id} for key in member_ids]
    db.bulk_insert(session, RollEntry.__table__, lines)
    stage, by_purpose = build_supporter_stage(view), defaultdict(list)
    purposes = {
        round_id: dispatch.compare_stages(session, row, stage)
        for round_id, row in {row.round_id: row for row in rows}.items()
    }
    for row in rows:
        by_purpose[purposes[row.round_id]].append(row)
        row.round_id, row.sent_at, row.sent_by = view.id, actor.at, actor.person_id
    for purpose, requests in by_purpose.items():
        dispatch.email_requests(session, actor, requests, stage, purpose)
    log.append(session, actor, "signoffs:supporters:asked_again", view.id, {"supporters": len(rows)})


def notify_dropped_supporters(
    session: Session, actor: Actor, view: RoundView, rows: Sequence[SignatureRequest]
) -> None:
    """Tell the signers of *rows*, once, that their signatures do not carry into *view*. Package-internal."""
    template, context = (
        "signoffs/supporter_dropped",
        {"subject": dict(view.subject), "can_ask_again": frame.takes_supporters(view.frame)},
    )
    messages = (
        CompanyEmail(
            f"{template}:{view.id}:{row.id}", RequestedSigner.from_request(row, {}), context, secret={}
        )
        for row in rows
    )
    email_company(session, actor, template, messages)


def list_returning_supporters(session: Session, letter_id: str) -> list[RollLine]:
    """Return the supporters that a new round would ask again, if it takes any. The caller checks access."""
    member_ids = _list_signed_supporters(session, letter_id)
    lines = {
        line.member_id: line
        for view in reversed(list_letter_rounds(session, letter_id) if member_ids else ())
        for line in get_signed_roll(session, view.id, supporters=True)
    }
    ticked = list_ticked_supporters(session, drafting.load_letter(session, letter_id))
    return [*(lines[member_id] for member_id in member_ids), *(line for line, _ in ticked)]


def _list_signed_supporters(session: Session, letter_id: str) -> list[str]:
    """Return the ids of the supporters whose last answer to the letter, in any round, is a signature."""
    query = sa.select(Signoff.member_id, Signoff.decision).join(Round, Round.id == Signoff.round_id)
    query = query.where(
        Round.letter_id == letter_id, is_supporter_id(Signoff.member_id), ~is_deferred(Signoff)
    )
    decisions = dict(session.execute(query.order_by(Round.number, Signoff.sequence)).all())
    return [member_id for member_id, decision in decisions.items() if decision is Decision.approve]
