"""Submit and withdraw sign-offs.

A sign-off takes a shared lock on the round and an exclusive one on its roll entry, so that members can sign
concurrently. Closing, withdrawing, correcting and issuing lock the round exclusively.

A withdrawal first closes an expired round as of its deadline, so that a late worker cannot let it change the
result. A repeated form that differs is rejected, so that nobody gets a receipt for an unintended answer.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.errors import Conflict, FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission, Role
from portal.signoffs import emails, tally
from portal.signoffs.answers import merged_entries, preparation
from portal.signoffs.answers.answer import Answer, SignerEntry, SubmittedAnswer
from portal.signoffs.answers.entry import (
    add_english_title,
    add_latin_name,
    confirm_entry,
    may_print_signer,
    parse_job_title,
    parse_printed_person,
    parse_signer_name,
)
from portal.signoffs.answers.preparation import PreparedAnswerView
from portal.signoffs.answers.recording import NewSignoff, find_receipt_by_key, record_signoff
from portal.signoffs.consents import fit_consents, parse_consents
from portal.signoffs.dto import ReceiptView, RoundView, SignoffView
from portal.signoffs.models import (
    APPROVALS,
    SUPPORTER_DECISIONS,
    SUPPORTER_KIND,
    Decision,
    RollEntry,
    Round,
    RoundState,
)
from portal.signoffs.preconditions import (
    WITHDRAWAL_CHANGED_MESSAGE,
    SubmissionRef,
    fit_corrections,
    get_current_submission,
    get_withdrawal_effect,
    lock_roll_entry,
    parse_decision,
    require_current,
    require_open,
    validate_answer_content,
    validate_reason,
)
from portal.signoffs.receipts import document as receipt_document
from portal.signoffs.receipts.document import DisplayedDigests
from portal.signoffs.receipts.schema import AuthorityEvidence, Printed
from portal.signoffs.requests.grants import lock_granted_request
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.rounds.closing import close_if_past_deadline
from portal.signoffs.rounds.frame import restrict_to_supporter
from portal.signoffs.rounds.queries import build_round_view
from portal.signoffs.rounds.returning import return_if_quorum_lost
from portal.signoffs.seat_check import require_live_seat


@dataclass(frozen=True, kw_only=True)
class LockedEntry:
    """What an answer depends on, read after its locks. It is valid only in that transaction."""

    row: Round
    line: RollEntry
    view: RoundView
    request: SignatureRequest | None
    """The actor's validated request, unless they have a seat."""
    submission: SubmissionRef
    prepared: PreparedAnswerView | None


def lock_entry(session: Session, actor: Actor, round_id: str) -> LockedEntry:
    """Lock the round, the member's roll entry and any request, for an answer. Package-internal.

    Raises the errors of `lock_roll_entry` and `lock_granted_request`.
    """
    # Take a shared lock: members can sign concurrently, while a tally waits for all of them.
    row = db.lock_row_shared(session, Round, round_id)
    line = lock_roll_entry(session, actor, row)
    view = build_round_view(session, row)
    return LockedEntry(
        row=row,
        line=line,
        view=view,
        request=lock_granted_request(session, actor, Permission.signoff_place, view) if actor.grant else None,
        submission=get_current_submission(session, view.campaign_id, line.member_id),
        prepared=preparation.get_latest_prepared_answer(session, round_id, line.member_id),
    )


def submit_signoff(
    session: Session, actor: Actor, submitted: SubmittedAnswer, locked: LockedEntry | None = None
) -> ReceiptView:
    """Record the member's sign-off, superseding any earlier one, and return the receipt.

    Raises `NotFound` if the member is not on the roll, `StaleDataError` if the displayed content has changed
    or the key was used for a different answer, `Conflict` if the round no longer accepts answers, and
    `ValidationError` if the answer is incomplete. Pass the entry if this transaction has already *locked* it.
    """
    answer, signer = submitted.answer, submitted.signer
    binding = receipt_document.build_signoff_binding(submitted.round_id, submitted.displayed_digests)
    require_permission(actor, Permission.signoff_place, member_id=actor.member_id, binding=binding)
    locked = locked or lock_entry(session, actor, submitted.round_id)
    row, line, decision = locked.row, locked.line, parse_decision(answer.decision)
    fitted = fit_consents(answer.consents, row.frame["addressee"])
    naming = fitted.get("naming") if decision in APPROVALS else None
    other = parse_printed_person(row.frame, line.member_id, naming, answer.printed_person)
    if receipt := find_receipt_by_key(session, line, submitted.key):
        answer = replace(answer, consents=fit_corrections(session, row.revision_id, fitted))
        _require_same_answer(receipt.signoff, answer, None if answer.printed_person is None else other)
        return receipt
    name = actor.person_name
    if actor.grant and (signer.name.strip() or (actor.grant.needs_name and decision in APPROVALS)):
        name = parse_signer_name(signer.name)
    if actor.grant and actor.grant.needs_name:
        actor = replace(actor, person_name=name)
    new = _validate_answer(session, actor, locked, submitted)
    new = _add_signer_entry(session, actor, new, replace(signer, name=name), naming, other)
    new = replace(
        new, company_name=submitted.company_name, passages=submitted.passages if new.consents else ()
    )
    new = replace(new, requested_name="" if name == actor.person_name else actor.person_name)
    return record_signoff(session, replace(actor, person_name=name), new)


def _validate_answer(
    session: Session, actor: Actor, locked: LockedEntry, submitted: SubmittedAnswer
) -> NewSignoff:
    """Check the signer's authority, the round, the content and the two-person rule, in that order."""
    answer, displayed_digests = submitted.answer, submitted.displayed_digests
    line, decision, reason = locked.line, parse_decision(answer.decision), answer.reason
    authority = require_live_seat(
        session,
        actor,
        Permission.signoff_place,
        binding=decision in APPROVALS,
        frame=locked.row.frame,
        request=locked.request,
    )
    view = restrict_to_supporter(locked.view) if line.kind == SUPPORTER_KIND else locked.view
    submission = _require_answerable(actor, view, locked, decision, displayed_digests)
    parsed_consents, objection = validate_answer_content(
        session, view, decision, answer.consents, reason, answer.reservation, member_id=line.member_id
    )
    content = preparation.serialize_answer(decision, parsed_consents, reason, objection)
    prepared = preparation.check_two_person_rule(
        session, actor, locked.prepared, displayed_digests=displayed_digests, says=content
    )
    return NewSignoff(
        round=view,
        line=line,
        decision=decision,
        key=submitted.key,
        submission=submission,
        consents=parsed_consents,
        reason=reason if decision is Decision.decline else "",  # It may be left over from another choice.
        reservation=objection,
        authority=authority,
        evidence={"prepared": prepared},
        is_confirmed=True,
    )


def _add_signer_entry(
    session: Session,
    actor: Actor,
    new: NewSignoff,
    signer: SignerEntry,
    naming: str | None,
    other_person: Printed,
) -> NewSignoff:
    """Return *new* with the validated job title and the entry that the letter will print.

    *other_person* comes from `parse_printed_person`.
    """
    view, member_id = new.round, new.line.member_id
    is_printed = may_print_signer(view.frame, member_id, naming) and not other_person
    title = parse_job_title(signer.job_title, is_printed=is_printed) if new.consents else ""
    printed = confirm_entry(
        session, actor, view.frame, signer.digest, new.consents, new.authority, title=title, name=signer.name
    )
    printed = add_latin_name(session, view, member_id, printed, signer.latin_name)
    printed = add_english_title(session, view, member_id, printed, signer.english_title)
    printed = {**printed, **other_person} if printed else other_person or None
    return replace(new, job_title=title, evidence={**new.evidence, "printed": printed})


def _require_answerable(
    actor: Actor,
    view: RoundView,
    locked: LockedEntry,
    decision: Decision,
    displayed_digests: DisplayedDigests,
) -> SubmissionRef:
    """Raise an error unless the round takes this decision on what was displayed. Return the list covered."""
    require_open(view, actor)
    if locked.line.kind == SUPPORTER_KIND and decision not in SUPPORTER_DECISIONS:
        raise ValidationError([FieldError("decision", msg("A supporter can only sign or decline."))])
    # Other answers do not cover the list, so need not show it.
    submission = (
        locked.submission if decision in APPROVALS or displayed_digests.submission else SubmissionRef()
    )
    # An emptied list has nothing to show.
    require_current(
        view,
        submission if submission.works or displayed_digests.submission else SubmissionRef(),
        displayed_digests,
    )
    return submission


def _require_same_answer(recorded: SignoffView, answer: Answer, printed: Printed | None) -> None:
    """Raise `StaleDataError` if a resubmitted form differs from the answer it already recorded."""
    decision, objection = parse_decision(answer.decision), None
    if decision is Decision.approve_with_reservation:
        objection = {name: " ".join(text.split()) for name, text in (answer.reservation or {}).items()}
    parsed_consents = (
        parse_consents(answer.consents, with_listing=recorded.consents.listing is not None)
        if recorded.consents is not None and recorded.decision is decision
        else None
    )
    resubmitted = preparation.serialize_answer(decision, parsed_consents, answer.reason, objection)
    original = preparation.serialize_answer(
        recorded.decision, recorded.consents, recorded.act["reason"], recorded.act["reservation"]
    )
    person = receipt_document.get_printed_person(recorded.act.get("printed"))
    is_other_person = printed is not None and receipt_document.get_printed_person(printed) != person
    if resubmitted != original or is_other_person:
        raise StaleDataError(
            msg(
                "This form has already been submitted with a different answer. To change your company’s "
                "answer, reload the page and answer again."
            )
        )


def withdraw_signoff(
    session: Session,
    actor: Actor,
    *,
    round_id: str,
    key: str,
    reason: str = "",
    expected_digest: str | None = None,
    selected: Sequence[str] | None = None,
) -> ReceiptView:
    """Withdraw the member's current answer and return the receipt.

    If a carried letter loses its quorum as a result, it returns to drafting and its countersignatures are
    void. A letter that already has a reference number does not change: the register records the withdrawal
    and staff are asked to issue a supplement. The answers of entries that were merged into the member are
    withdrawn too, each with its own receipt; the first is returned. If several of them signed, *selected*
    limits the withdrawal to those member IDs, and an empty or invalid selection raises `ValidationError`.

    *expected_digest* is the `WithdrawalEffect` that the page described, or None if there was no page. Raises
    `StaleDataError` if the effect has changed since, and `Conflict` if there is nothing to withdraw. An
    abstention or a decline is final once the round is carried: withdrawing it would change the count.
    """
    binding = (
        step_up_binding(round_id) if expected_digest is None else step_up_binding(round_id, expected_digest)
    )
    require_permission(actor, Permission.signoff_withdraw, member_id=actor.member_id, binding=binding)
    row = db.lock_row(session, Round, round_id)
    lines = merged_entries.lock_own_entries(session, actor, row)
    existing = next(filter(None, (find_receipt_by_key(session, line, key) for line in lines)), None)
    if existing is not None:
        return existing
    authority = require_live_seat(session, actor, Permission.signoff_withdraw)
    validate_reason(reason, required=False)
    close_if_past_deadline(session, actor, row)
    view = build_round_view(session, row)
    if view.state not in {RoundState.open, RoundState.carried}:
        raise Conflict(
            msg("Signing ended without the letter being approved, so there is nothing to withdraw.")
        )
    latest = tally.get_latest_answers_for(session, round_id, [line.member_id for line in lines])
    answered = [(line, latest[line.member_id]) for line in lines if line.member_id in latest]
    if not answered:
        raise Conflict(msg("Your company has no answer to withdraw."))
    if expected_digest is not None and expected_digest != get_withdrawal_effect(view, actor.at):
        raise StaleDataError(WITHDRAWAL_CHANGED_MESSAGE)
    choices = merged_entries.list_signature_choices(session, actor, round_id=round_id)
    if choices and selected is not None:
        if not selected or not set(selected).issubset(choices):
            raise ValidationError([FieldError("", msg("Select the signatures to withdraw."))])
        answered = [(line, answer) for line, answer in answered if line.member_id in selected]
    if row.frozen_at is not None:
        answered = _select_signed(session, actor, row, answered)
    elif view.state is RoundState.carried and view.leads_to_letter:
        answered = _select_approvals(answered)
    receipt, *_ = [
        _insert_withdrawal(session, actor, view, line, current, key=key, reason=reason, authority=authority)
        for line, current in answered
    ]
    if row.frozen_at is None:
        return_if_quorum_lost(session, actor, row)
    return receipt


def _select_approvals(answered: list[tuple[RollEntry, SignoffView]]) -> list[tuple[RollEntry, SignoffView]]:
    """Return the approvals among the answers. Raises `Conflict` if there is none."""
    approvals = [(line, current) for line, current in answered if current.approves]
    if not approvals:
        raise Conflict(msg("Signing has closed. Only signatures can be withdrawn now."))
    return approvals


def _insert_withdrawal(
    session: Session,
    actor: Actor,
    view: RoundView,
    line: RollEntry,
    current: SignoffView,
    *,
    key: str,
    reason: str,
    authority: AuthorityEvidence | None,
) -> ReceiptView:
    """Withdraw one entry's *current* answer, and notify staff if it was a signature."""
    is_numbered, requested_name = view.frozen_at is not None, ""
    is_own = current.act["evidence"]["person"]["id"] == actor.person_id
    if is_own and current.act.get("requested_name") == actor.person_name:
        requested_name, actor = actor.person_name, replace(actor, person_name=current.answered_by)
    withdrawal = NewSignoff(
        round=view,
        line=line,
        decision=Decision.withdraw,
        key=key,
        submission=SubmissionRef.from_signoff(current),
        reason=reason,
        authority=authority,
        evidence={"after_number": is_numbered},
        requested_name=requested_name,
    )
    receipt = record_signoff(session, actor, withdrawal)
    if is_numbered or current.approves:
        emails.notify_staff(
            session,
            actor,
            template="signoffs/withdrawn" if is_numbered else "signoffs/withdrawn_early",
            round_=view,
            roles=(Role.case_manager,),
            event_key=receipt.signoff.id,
            context={"who": dict(line.names), "reason": reason.strip(), "is_closed": view.state != "open"},
        )
    return receipt


def _select_signed(
    session: Session, actor: Actor, row: Round, answered: list[tuple[RollEntry, SignoffView]]
) -> list[tuple[RollEntry, SignoffView]]:
    """Return the answers that still support the numbered letter. Raise `Conflict` if none does."""
    withdrawn_ids = {withdrawal.member_id for withdrawal in tally.list_late_withdrawals(session, row.id)}
    signed = [
        (line, answer)
        for line, answer in answered
        if line.member_id not in withdrawn_ids
        and tally.filter_approvals(
            row.rule, tally.get_member_signoff(session, row.id, line.member_id, actor.at)
        )
    ]
    if signed:
        return signed
    if any(line.member_id in withdrawn_ids for line, _ in answered):
        raise Conflict(msg("Your company has already withdrawn from this letter."))
    raise Conflict(msg("Your company has no signature to withdraw from this letter."))
