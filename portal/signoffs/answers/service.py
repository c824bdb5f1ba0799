"""Submit and withdraw sign-offs."""

from __future__ import annotations

import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.campaigns.sharing import enqueue_mention_report
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.digest import digest_of
from portal.core.errors import Conflict, FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission, Role
from portal.drafting import read_confirmations
from portal.signoffs import emails, tally
from portal.signoffs.answers import company_names, merged_entries, preparation
from portal.signoffs.answers.entry import (
    add_english_title,
    add_latin_name,
    confirm_entry,
    may_print_signer,
    parse_job_title,
    parse_printed_person,
    parse_signer_name,
)
from portal.signoffs.answers.narrowing import narrow_signoff_rows
from portal.signoffs.consents import Consents, fit_consents, parse_consents
from portal.signoffs.dto import ReceiptView, RollLine, RoundView, SignoffView
from portal.signoffs.models import (
    APPROVALS,
    SUPPORTER_DECISIONS,
    SUPPORTER_KIND,
    Decision,
    Reservation,
    ReservationState,
    RollEntry,
    Round,
    RoundState,
    Signoff,
)
from portal.signoffs.preconditions import (
    WITHDRAWAL_CHANGED_MESSAGE,
    SubmissionRef,
    fit_corrections,
    get_current_digests,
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
from portal.signoffs.receipts.labels import format_printed_person
from portal.signoffs.rounds.closing import close_if_past_deadline
from portal.signoffs.rounds.deferral import require_not_carried
from portal.signoffs.rounds.frame import redact_frame, restrict_to_supporter
from portal.signoffs.rounds.queries import (
    build_round_view,
    get_revision_by_digest,
    get_round_row,
    to_roll_line,
)
from portal.signoffs.rounds.returning import return_if_quorum_lost
from portal.signoffs.seat_check import require_live_seat


@dataclass(frozen=True, kw_only=True)
class NewSignoff:
    """A validated answer or withdrawal that is ready to be stored. Package-internal.

    ``authority`` comes from `require_live_seat`. ``evidence`` holds any of the optional arguments of
    `build_signoff_document`: ``prepared``, ``recorded``, ``after_number``, ``printed`` and ``voided``.
    For ``is_confirmed``, see `store_signoffs`. ``company_name`` is as in `submit_signoff`.
    """

    round: RoundView
    line: RollEntry | RollLine
    decision: Decision
    key: str
    submission: SubmissionRef
    consents: Consents | None = None
    reason: str = ""
    reservation: Mapping[str, str] | None = None
    authority: Mapping[str, Any] | None = None
    evidence: Mapping[str, Any] = field(default_factory=dict)
    is_confirmed: bool = False
    company_name: str | None = ""
    job_title: str = ""
    passages: Sequence[str] = ()


@dataclass(frozen=True)
class _Answer:
    """An answer as it was submitted, before validation. See `submit_signoff`."""

    decision: Decision
    consents: Mapping[str, Any] | None
    reason: str
    reservation: Mapping[str, str] | None


@dataclass(frozen=True)
class _SignerEntry:
    """How the signer asked to appear in the letter. ``other_person`` comes from `parse_printed_person`."""

    digest: str
    job_title: str
    latin_name: str | None
    english_title: str
    other_person: Mapping[str, Any]


def submit_signoff(
    session: Session,
    act: Actor,
    *,
    round_id: str,
    decision: Decision | str,
    shown: DisplayedDigests,
    key: str,
    consents: Mapping[str, Any] | None = None,
    reason: str = "",
    reservation: Mapping[str, str] | None = None,
    entry: str = "",
    latin_name: str | None = None,
    english_title: str = "",
    printed_person: Mapping[str, str] | None = None,
    company_name: str | None = None,
    job_title: str = "",
    passages: Sequence[str] = (),
    signer_name: str = "",
) -> ReceiptView:
    """Record the member's sign-off, superseding any earlier one, and return the receipt.

    *shown* holds the digests of the revision, frame, works submission and consent wording that were
    displayed. *key* is an idempotency key: resubmitting the same form returns the same receipt. *consents*
    applies to approvals, *reservation* (``section_id``, ``text``) to an approval with a reservation, and
    *reason* to a decline. *entry* is the digest of the displayed `PrintedEntry`; without it, the letter
    prints no signer or logo for the member, unless that is a joint issuer. *latin_name* is the signer's name
    in Latin script; None keeps the one that the signer gave before. *printed_person* is printed instead of
    the signer: see `parse_printed_person`. *company_name* is the displayed `digest_name`; None means the
    current name, and "" leaves a corrected name to be confirmed separately. *job_title* is recorded with an
    approval; without it, the letter prints the account's. *passages* are the digests of the passages that
    the signer was told will stay in the letter. *signer_name* applies only if the request named nobody, and
    an approval then requires it.

    Raises `NotFound` if the member is not on the roll, `StaleDataError` if the displayed content has changed
    or *key* was used for a different answer, `Conflict` if the round no longer accepts answers, and
    `ValidationError` if the answer is incomplete.
    """
    binding = receipt_document.build_signoff_binding(round_id, shown)
    require_permission(act, Permission.signoff_place, member_id=act.member_id, about=binding)
    # Take a shared lock: members can sign concurrently, while a tally waits for all of them.
    row = db.lock_row_shared(session, Round, round_id)
    line = lock_roll_entry(session, act, row)
    decision = parse_decision(decision)
    answer = _Answer(decision, consents, reason, reservation)
    fitted = fit_consents(consents or {}, row.frame["addressee"])
    naming = fitted.get("naming") if decision in APPROVALS else None
    other = parse_printed_person(row.frame, line.member_id, naming, printed_person)
    if receipt := find_receipt_by_key(session, line, key):
        answer = replace(answer, consents=fit_corrections(session, row.revision_id, fitted))
        _require_same_answer(receipt.signoff, answer, None if printed_person is None else other)
        return receipt
    if act.grant and act.grant.needs_name and (decision in APPROVALS or signer_name.strip()):
        act = replace(act, person_name=parse_signer_name(signer_name))
    new = _validate_answer(session, act, row, line, answer, shown=shown, key=key)
    signer = _SignerEntry(entry, job_title, latin_name, english_title, other)
    new = _add_signer_entry(session, act, new, signer, naming)
    new = replace(new, company_name=company_name, passages=passages if new.consents else ())
    return record_signoff(session, act, new)


def _validate_answer(
    session: Session,
    act: Actor,
    row: Round,
    line: RollEntry,
    answer: _Answer,
    *,
    shown: DisplayedDigests,
    key: str,
) -> NewSignoff:
    """Check the signer's authority, the round, the content and the two-person rule, in that order."""
    decision, reason = answer.decision, answer.reason
    authority = require_live_seat(
        session, act, Permission.signoff_place, binding=decision in APPROVALS, frame=row.frame
    )
    view = build_round_view(session, row)
    view = restrict_to_supporter(view) if line.kind == SUPPORTER_KIND else view
    submission = _require_answerable(session, act, view, line, decision, shown)
    parsed_consents, objection = validate_answer_content(
        session, view, decision, answer.consents, reason, answer.reservation, member_id=line.member_id
    )
    content = preparation.serialize_answer(decision, parsed_consents, reason, objection)
    prepared = preparation.check_two_person_rule(
        session, act, round_id=row.id, member_id=line.member_id, shown=shown, says=content
    )
    return NewSignoff(
        round=view,
        line=line,
        decision=decision,
        key=key,
        submission=submission,
        consents=parsed_consents,
        reason=reason if decision is Decision.decline else "",  # It may be left over from another choice.
        reservation=objection,
        authority=authority,
        evidence={"prepared": prepared},
        is_confirmed=True,
    )


def _add_signer_entry(
    session: Session, act: Actor, new: NewSignoff, signer: _SignerEntry, naming: str | None
) -> NewSignoff:
    """Return *new* with the validated job title and the entry that the letter will print."""
    view, member_id = new.round, new.line.member_id
    is_printed = may_print_signer(view.frame, member_id, naming) and not signer.other_person
    title = parse_job_title(signer.job_title, is_printed=is_printed) if new.consents else ""
    printed = confirm_entry(session, act, view.frame, signer.digest, new.consents, new.authority, title=title)
    printed = add_latin_name(session, view, member_id, printed, signer.latin_name)
    printed = add_english_title(session, view, member_id, printed, signer.english_title)
    evidence = {**new.evidence, "printed": {**(printed or {}), **signer.other_person} or None}
    return replace(new, job_title=title, evidence=evidence)


def _require_answerable(
    session: Session,
    act: Actor,
    view: RoundView,
    line: RollEntry,
    decision: Decision,
    shown: DisplayedDigests,
) -> SubmissionRef:
    """Raise an error unless the round takes this decision about *shown*. Return the list that it covers."""
    require_open(view, act)
    if line.kind == SUPPORTER_KIND and decision not in SUPPORTER_DECISIONS:
        raise ValidationError([FieldError("decision", msg("A supporter can only sign or decline."))])
    submission = SubmissionRef()
    if decision in APPROVALS or shown.submission:  # Other answers do not cover the list, so need not show it.
        submission = get_current_submission(session, view.campaign_id, line.member_id)
    require_current(view, submission, shown)
    return submission


def _require_same_answer(recorded: SignoffView, answer: _Answer, printed: Mapping[str, Any] | None) -> None:
    """Raise `StaleDataError` if a resubmitted form differs from the answer it already recorded."""
    objection = None
    if answer.decision is Decision.approve_with_reservation:
        objection = {name: " ".join(text.split()) for name, text in (answer.reservation or {}).items()}
    parsed_consents = (
        parse_consents(answer.consents or {}, with_listing=recorded.consents.listing is not None)
        if recorded.consents is not None and recorded.decision is answer.decision
        else None
    )
    resubmitted = preparation.serialize_answer(answer.decision, parsed_consents, answer.reason, objection)
    original = preparation.serialize_answer(
        recorded.decision, recorded.consents, recorded.act["reason"], recorded.act["reservation"]
    )
    person = receipt_document.get_printed_person(recorded.act if printed is None else {"printed": printed})
    if resubmitted != original or person != receipt_document.get_printed_person(recorded.act):
        raise StaleDataError(
            msg(
                "This form has already been submitted with a different answer. To change your company’s "
                "answer, reload the page and answer again."
            )
        )


def withdraw_signoff(
    session: Session,
    act: Actor,
    *,
    round_id: str,
    key: str,
    reason: str = "",
    shown: str | None = None,
    selected: Sequence[str] | None = None,
) -> ReceiptView:
    """Withdraw the member's current answer and return the receipt.

    If a carried letter loses its quorum as a result, it returns to drafting and its countersignatures are
    void. A letter that already has a reference number does not change: the register records the withdrawal
    and staff are asked to issue a supplement. The answers of entries that were merged into the member are
    withdrawn too, each with its own receipt; the first is returned. If several of them signed, *selected*
    limits the withdrawal to those member IDs, and an empty or invalid selection raises `ValidationError`.

    *shown* is the `WithdrawalEffect` that the page described, or None if there was no page. Raises
    `StaleDataError` if the effect has changed since, and `Conflict` if there is nothing to withdraw. An
    abstention or a decline is final once the round is carried: withdrawing it would change the count.
    """
    binding = step_up_binding(round_id) if shown is None else step_up_binding(round_id, shown)
    require_permission(act, Permission.signoff_withdraw, member_id=act.member_id, about=binding)
    row = db.lock_row(session, Round, round_id)
    lines = merged_entries.lock_own_entries(session, act, row)
    existing = next(filter(None, (find_receipt_by_key(session, line, key) for line in lines)), None)
    if existing is not None:
        return existing
    authority = require_live_seat(session, act, Permission.signoff_withdraw)
    validate_reason(reason, required=False)
    close_if_past_deadline(session, act, row)
    view = build_round_view(session, row)
    if view.state not in {RoundState.open, RoundState.carried}:
        raise Conflict(
            msg("Signing ended without the letter being approved, so there is nothing to withdraw.")
        )
    latest = tally.get_latest_answers_for(session, round_id, [line.member_id for line in lines])
    answered = [(line, latest[line.member_id]) for line in lines if line.member_id in latest]
    if not answered:
        raise Conflict(msg("Your company has no answer to withdraw."))
    if shown is not None and shown != get_withdrawal_effect(view, act.at):
        raise StaleDataError(WITHDRAWAL_CHANGED_MESSAGE)
    choices = merged_entries.list_signature_choices(session, act, round_id=round_id)
    if choices and selected is not None:
        if not selected or not set(selected).issubset(choices):
            raise ValidationError([FieldError("", msg("Select the signatures to withdraw."))])
        answered = [(line, answer) for line, answer in answered if line.member_id in selected]
    if row.frozen_at is not None:
        answered = _select_signed(session, act, row, answered)
    elif view.state is RoundState.carried and view.leads_to_letter:
        answered = _select_approvals(answered)
    receipt, *_ = [
        _insert_withdrawal(session, act, view, line, current, key=key, reason=reason, authority=authority)
        for line, current in answered
    ]
    if row.frozen_at is None:
        return_if_quorum_lost(session, act, row)
    return receipt


def _select_approvals(answered: list[tuple[RollEntry, SignoffView]]) -> list[tuple[RollEntry, SignoffView]]:
    """Return the approvals among the answers. Raises `Conflict` if there is none."""
    approvals = [(line, current) for line, current in answered if current.approves]
    if not approvals:
        raise Conflict(msg("Signing has closed. Only signatures can be withdrawn now."))
    return approvals


def _insert_withdrawal(
    session: Session,
    act: Actor,
    view: RoundView,
    line: RollEntry,
    current: SignoffView,
    *,
    key: str,
    reason: str,
    authority: Mapping[str, Any] | None,
) -> ReceiptView:
    """Withdraw one entry's *current* answer, and notify staff during signing or after numbering."""
    is_numbered = view.frozen_at is not None
    withdrawal = NewSignoff(
        round=view,
        line=line,
        decision=Decision.withdraw,
        key=key,
        submission=SubmissionRef.from_signoff(current),
        reason=reason,
        authority=authority,
        evidence={"after_number": is_numbered},
    )
    receipt = record_signoff(session, act, withdrawal)
    if is_numbered or (view.state is RoundState.open and current.approves):
        emails.notify_staff(
            session,
            act,
            template="signoffs/withdrawn" if is_numbered else "signoffs/withdrawn_early",
            round_=view,
            roles=(Role.case_manager,),
            about=receipt.signoff.id,
            context={"who": dict(line.names), "reason": reason.strip()},
        )
    return receipt


def _select_signed(
    session: Session, act: Actor, row: Round, answered: list[tuple[RollEntry, SignoffView]]
) -> list[tuple[RollEntry, SignoffView]]:
    """Return the answers that still support the numbered letter. Raise `Conflict` if none does."""
    withdrawn_ids = {withdrawal.member_id for withdrawal in tally.list_late_withdrawals(session, row.id)}
    signed = [
        (line, answer)
        for line, answer in answered
        if line.member_id not in withdrawn_ids
        and tally.filter_approvals(
            row.rule, tally.get_member_signoff(session, row.id, line.member_id, act.at)
        )
    ]
    if signed:
        return signed
    if any(line.member_id in withdrawn_ids for line, _ in answered):
        raise Conflict(msg("Your company has already withdrawn from this letter."))
    raise Conflict(msg("Your company has no signature to withdraw from this letter."))


# --- Helpers ---


def find_receipt_by_key(session: Session, line: RollEntry, key: str) -> ReceiptView | None:
    """Return the receipt already recorded under this idempotency key, if any. Package-internal."""
    if not 8 <= len(key) <= 64:
        raise ValidationError([FieldError("key", msg("Reload the page and submit the form again."))])
    row = db.first_or_none(_query_by_key(session, line.round_id, line.member_id, key))
    return None if row is None else build_receipt_view(session, row)


def is_answer_recorded(session: Session, round_id: str, member_id: str, key: str) -> bool:
    """Return whether the member has an answer under this idempotency key. The caller checks access."""
    return bool(_query_by_key(session, round_id, member_id, key))


@db.prepared_query
def _query_by_key(round_id: str, member_id: str, key: str) -> sa.Select[Signoff]:
    """Select by key with an ordered range: with "=", PostgreSQL may use the wrong index on a new table."""
    query = sa.select(Signoff).where(Signoff.round_id == round_id, Signoff.member_id == member_id)
    return query.where(Signoff.key.between(key, key)).order_by(Signoff.key).limit(1)


@db.prepared_query
def _query_last_sequence(round_id: str, member_id: str) -> sa.Executable:
    query = sa.select(Signoff.sequence).where(Signoff.round_id == round_id, Signoff.member_id == member_id)
    return query.order_by(Signoff.sequence.desc()).limit(1)


def record_signoff(session: Session, act: Actor, new: NewSignoff) -> ReceiptView:
    """Insert the member's next sign-off, log it and email the receipt. Package-internal.

    Answering implies taking part in the campaign. If staff record or void an answer, the caller notifies the
    member instead.
    """
    member_id = new.line.member_id
    require_not_carried(session, new.round, member_id)
    if new.line.kind == SUPPORTER_KIND:
        new = replace(new, round=restrict_to_supporter(new.round))
    elif (
        new.decision is not Decision.withdraw or not act.is_staff
    ):  # Also possible after the member has left.
        campaigns.ensure_joined(session, act, new.round.campaign_id, member_id)
    signed, current = company_names.load_names(session, new.round.id, to_roll_line(new.line))
    new = replace(new, line=current if _accepts_name(new, current) else signed)
    last = db.first_or_none(_query_last_sequence(session, new.round.id, member_id))
    read_at = read_confirmations.get_read_time(session, act, revision_id=new.round.revision_id)
    columns = build_signoff_row(act, new, sequence=last.sequence + 1 if last else 1, read_at=read_at)
    (stored,) = store_signoffs(session, act, [columns], is_confirmed=new.is_confirmed)
    row = Signoff(**stored)
    if new.line != signed:
        company_names.store_signed_name(session, act, row.round_id, current, {"signoff": row.digest})
    elif signed != current:
        company_names.request_name_confirmation(session, act, round_id=row.round_id, member_id=member_id)
    if new.reservation is not None:
        _create_reservation(session, act, new.round, row, new.reservation)
    email_context = {
        "decision": new.decision.value,
        "digest": row.digest,
        "signoff_id": row.id,
        "person": act.person_name,
        "at": receipt_document.format_evidence_time(act.at),
        "authority": row.act["evidence"]["authority"],
        "naming": (row.consents or {}).get("naming"),
        "printed": format_printed_person(row.act),
    }
    emails.queue_receipt_emails(session, act, round_=new.round, signoff_id=row.id, context=email_context)
    return build_receipt_view(session, row, new.round)


def _accepts_name(new: NewSignoff, current: RollLine) -> bool:
    """Return True if the answer is given under the *current* name.

    Raises `StaleDataError` if its form showed another. An offline answer then keeps the signed name.
    """
    is_current = new.company_name in (None, company_names.digest_name(new.round, current))
    if new.company_name and not is_current and "recorded" not in new.evidence:
        raise StaleDataError(company_names.NAME_CHANGED_MESSAGE)
    return is_current


def build_signoff_row(
    act: Actor, new: NewSignoff, *, sequence: int, read_at: datetime | None = None
) -> dict[str, Any]:
    """Return the columns of a `Signoff`, with its evidence document. Package-internal."""
    signoff_id, view, line, submission = new_id(), new.round, new.line, new.submission
    consents = None if new.consents is None else new.consents.as_json()
    document = receipt_document.build_signoff_document(
        act,
        signoff_id=signoff_id,
        salt=secrets.token_hex(16),
        round_={
            "id": view.id,
            "number": view.number,
            "letter": view.letter_id,
            "subject": dict(view.subject),
            "revision": view.revision_number,
            "rule": view.rule_digest,
            "roll": view.roll_digest,
        },
        member={"id": line.member_id, "names": dict(line.names)},
        sequence=sequence,
        decision=new.decision.value,
        reason=new.reason.strip(),
        consents=consents,
        reservation=new.reservation,
        shown=get_current_digests(view, submission.digest),
        submission=submission.as_json(),
        read_at=read_at,
        authority=new.authority,
        **new.evidence,
    )
    if act.member_id not in (None, line.member_id):
        document["merged_into"] = act.member_id  # The member whose authority the evidence records.
    if line.kind == SUPPORTER_KIND:
        document["supporter"] = True
    if new.passages:
        document["passages"] = list(new.passages)
    if new.job_title:
        document["job_title"] = new.job_title
    return {
        "id": signoff_id,
        "round_id": view.id,
        "member_id": line.member_id,
        "sequence": sequence,
        "key": new.key,
        "decision": new.decision,
        "consents": consents,
        "submission_id": submission.id,
        "submission_digest": submission.digest,
        "works": submission.works,
        "logo": document.get("printed", {}).get("logo"),
        "act": document,
        "digest": digest_of(document),
        "person_id": act.person_id,
        "at": act.at,
    }


def store_signoffs(
    session: Session, act: Actor, rows: Sequence[Mapping[str, Any]], *, is_confirmed: bool = False
) -> Sequence[Mapping[str, Any]]:
    """Insert and log results of `build_signoff_row`, and return them as stored. Package-internal.

    *is_confirmed* means that the company stated these consents explicitly, through its signer or an offline
    answer. Any other row passes through `narrow_signoff_rows`, and does not accept a corrected name.
    """
    rows = rows if is_confirmed else narrow_signoff_rows(session, rows)
    db.bulk_insert(session, Signoff.__table__, rows)
    for row in rows:
        # Omit the member and decision. The public sees only a commitment, but staff can read the payload.
        payload = {"round": row["round_id"], "act": row["digest"]}
        log.append(session, act, receipt_document.SIGNOFF_LOG_KIND, row["id"], payload)
        if (row["consents"] or {}).get("naming", "public") != "public":
            view = build_round_view(session, get_round_row(session, row["round_id"]))
            enqueue_mention_report(session, act, view.campaign_id, row["member_id"])
        if not is_confirmed and row["consents"] and not row["act"].get("supporter"):
            company_names.request_name_confirmation(
                session, act, round_id=row["round_id"], member_id=row["member_id"]
            )
    return rows


def _create_reservation(
    session: Session, act: Actor, view: RoundView, row: Signoff, objection: Mapping[str, str]
) -> None:
    """Store the reservation attached to an approval and notify the case managers."""
    session.add(
        Reservation(
            id=new_id(),
            signoff_id=row.id,
            section_id=objection["section_id"],
            text=objection["text"],
            state=ReservationState.open,
        )
    )
    session.flush()
    emails.notify_staff(
        session, act, template="signoffs/reserved", round_=view, roles=(Role.case_manager,), about=row.id
    )


def build_receipt_view(session: Session, row: Signoff, view: RoundView | None = None) -> ReceiptView:
    """Return a sign-off's receipt. Pass the round's *view* if already loaded. Package-internal."""
    view = view or build_round_view(session, get_round_row(session, row.round_id))
    view = restrict_to_supporter(view) if row.act.get("supporter") else view
    round_info = row.act["round"]
    if "subject" not in round_info:  # Early sign-offs stored only the letter's id.
        revision = get_revision_by_digest(session, view.letter_id, row.act["shown"]["revision"])
        round_info = {"subject": revision.subject, "revision": revision.number}
    signoff_document = row.act

    def document() -> dict[str, Any]:
        return receipt_document.build_receipt_document(
            signoff_document,
            subject=round_info["subject"],
            revision_number=round_info["revision"],
            consent_texts=view.consent_texts,
            frame=redact_frame(view.frame),
        )

    return ReceiptView(tally.to_signoff_views(session, [row])[0], document)
