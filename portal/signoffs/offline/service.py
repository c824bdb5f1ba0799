"""Record, confirm and reject answers that members give outside the portal.

An offline answer does not count until a second staff user has reviewed its evidence. It is bound to the text,
frame, consent wording and works submission at the time of entry, and cannot be confirmed if any has changed.

It never replaces an answer that the member's signatory gave in the portal, because an authenticated answer
outweighs a second-hand one. The signatory can replace or withdraw an offline answer like any other.
At Standard assurance, a signature that a correction cancelled can be replaced.

The exception is the withdrawal of an approval, which only takes the company's name off the letter. It applies
to any approval, is bound to that approval instead of the text, and is possible until the letter is numbered.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime, timedelta
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.assurance import Assurance
from portal.core.errors import Conflict, FieldError, Forbidden, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.members.authority_rules import is_same_person_name
from portal.members.seats.authority import EvidenceStore, EvidenceUpload
from portal.members.seats.service import list_active_seats
from portal.signoffs import tally
from portal.signoffs.answers import preparation
from portal.signoffs.answers.answer import Answer
from portal.signoffs.answers.company_names import digest_name
from portal.signoffs.answers.entry import parse_printed_person
from portal.signoffs.answers.recording import (
    NewSignoff,
    build_receipt_view,
    find_receipt_by_key,
    record_signoff,
)
from portal.signoffs.consents import parse_stored_consents
from portal.signoffs.dto import ReceiptView, RoundView
from portal.signoffs.models import APPROVALS, SUPPORTER_KIND, Decision, RollEntry, Round, Signoff
from portal.signoffs.offline import emails, late_timing, withdrawals
from portal.signoffs.offline.entry import OfflineEntry
from portal.signoffs.offline.models import OfflineAnswer, OfflineAnswerOutcome
from portal.signoffs.offline.queries import (
    OfflineAnswerView,
    can_replace,
    load_offline_answers,
    to_offline_view,
)
from portal.signoffs.offline.validation import (
    OfflineAnswerSource,
    apply_consent_defaults,
    build_evidence_filename,
    detect_evidence_type,
    validate_answer_source,
    validate_evidence_files,
)
from portal.signoffs.preconditions import (
    MAX_REASON,
    SubmissionRef,
    get_current_submission,
    parse_decision,
    require_current,
    require_open,
    validate_answer_content,
)
from portal.signoffs.receipts.document import DisplayedDigests, format_evidence_time
from portal.signoffs.receipts.schema import Provenance
from portal.signoffs.rounds.closing import close_if_past_deadline
from portal.signoffs.rounds.frame import get_assurance
from portal.signoffs.rounds.queries import build_round_view, get_roll_line
from portal.signoffs.rounds.returning import return_if_quorum_lost
from portal.signoffs.rounds.signed_names import get_current_line
from portal.signoffs.seat_check import is_same_person, needs_second_person, require_live_seat
from portal.signoffs.signed_works.list_summary import find_signable_list
from portal.works.submissions.summary import has_changed_since

OFFLINE_LOG_KIND: Final = "signoffs:act:recorded"
"""Kind of the audit log entry that is written, in addition to the usual one, for an offline sign-off."""
ANSWERED_DIRECTLY_MESSAGE: Final = msg(
    "The company’s signer has answered in the portal. Staff cannot replace that answer."
)


# --- Recording ---


def record_offline_answer(
    session: Session, actor: Actor, entry: OfflineEntry, *, files: EvidenceStore
) -> OfflineAnswerView:
    """Record an offline answer and ask other staff to confirm it.

    Raises `NotFound` if the member is not on the roll, `StaleDataError` if the displayed content has changed,
    `Conflict` if the member has answered directly or another offline answer is pending, and `ValidationError`
    if the decision, source or evidence is incomplete.

    An approval that covers a works list needs a listing, unless the company asked not to be named: its works
    are then withheld. Without a list, an omitted listing is no choice at Standard, and "withheld" at Strict.
    """
    require_permission(actor, Permission.answer_record)
    member_id, source, uploads, decision = entry.member_id, entry.source, entry.uploads, entry.answer.decision
    row = db.lock_row(session, Round, entry.round_id)
    _require_on_roll(session, row.id, member_id, decision)
    if existing := session.scalar(sa.select(OfflineAnswer).filter_by(round_id=row.id, key=entry.key)):
        return to_offline_view(session, existing)
    _require_independent(session, actor, member_id, source.name)
    if decision == Decision.withdraw:
        close_if_past_deadline(session, actor, row)
        view, reason = build_round_view(session, row), entry.answer.reason
        content, displayed_digests = withdrawals.validate_withdrawal(
            session, actor, view=view, member_id=member_id, source=source, uploads=uploads, reason=reason
        )
    else:
        assert entry.displayed_digests is not None
        view, displayed_digests = build_round_view(session, row), entry.displayed_digests
        _require_recordable(session, actor, view, member_id, source, displayed_digests, decision=decision)
        omits_list = _omits_list(session, view, member_id, source.at, with_list=entry.with_list)
        with _report_with_source_errors(session, actor, view, source, uploads):
            content = _build_content(session, view, member_id, entry.answer, omits_list=omits_list)
        late_timing.require_covers_corrections(
            session, view, member_id, content["consents"], at=source.at, now=actor.at
        )
    stored = [_store_evidence_file(upload, files) for upload in uploads]
    answer = OfflineAnswer(
        member_id=member_id, key=entry.key, content=content, shown=displayed_digests.as_json(), files=stored
    )
    return _submit_for_confirmation(session, actor, view, answer, source)


def _build_content(
    session: Session, view: RoundView, member_id: str, stated: Answer, *, omits_list: bool
) -> dict[str, Any]:
    """Validate and serialize an answer. One that covers a works list always has a listing choice."""
    decision = parse_decision(stated.decision)
    is_strict = get_assurance(view.frame) is Assurance.strict
    covered = None if omits_list and not is_strict else find_signable_list(session, view, member_id)
    has_works = bool(covered and covered.count)
    has_listing = bool(stated.consents.get("listing")) or (
        has_works and stated.consents.get("naming") == "unnamed"
    )
    consents, reservation = validate_answer_content(
        session,
        view,
        decision,
        apply_consent_defaults(stated.consents),
        stated.reason,
        stated.reservation,
        member_id=member_id,
        with_listing=is_strict or has_listing,
    )
    if consents and has_works and not has_listing:
        raise ValidationError([FieldError("listing", msg("Select what the company agreed to."))])
    naming = consents.naming if consents else None
    printed = parse_printed_person(view.frame, member_id, naming, stated.printed_person)
    line = get_current_line(session, view.id, get_roll_line(session, view.id, member_id))
    return {
        **preparation.serialize_answer(decision, consents, stated.reason, reservation),
        **({"printed": printed} if printed else {}),
        "company_name": digest_name(view, line),
        **({"omits_list": True} if consents and omits_list else {}),
    }


def _omits_list(
    session: Session, view: RoundView, member_id: str, answered_at: datetime, *, with_list: bool
) -> bool:
    """Return True if the list changed after the minute of the answer, and did not come with it."""
    latest = find_signable_list(session, view, member_id)
    if latest is None or with_list or (latest.by_staff and not latest.count):
        return False
    return has_changed_since(
        session, latest, answered_at.replace(second=0, microsecond=0) + timedelta(minutes=1)
    )


def _require_on_roll(session: Session, round_id: str, member_id: str, decision: str) -> None:
    line = session.get(RollEntry, (round_id, member_id))
    if line is None or (line.kind == SUPPORTER_KIND and decision != Decision.withdraw):
        raise NotFound(msg("This company was not asked to sign this letter."))


def _submit_for_confirmation(
    session: Session, actor: Actor, view: RoundView, answer: OfflineAnswer, source: OfflineAnswerSource
) -> OfflineAnswerView:
    """Store and log the answer, and email the staff who can confirm it."""
    answer.id, answer.round_id, answer.heard = new_id(), view.id, _serialize_source(source)
    answer.person_id, answer.person_name, answer.at = actor.person_id or "", actor.person_name, actor.at
    session.add(answer)
    session.flush()
    log.append(session, actor, "signoffs:answer:heard", answer.id, {"round": view.id})
    emails.request_offline_confirmation(session, actor, round_=view, heard_id=answer.id)
    return to_offline_view(session, answer)


def _require_recordable(
    session: Session,
    actor: Actor,
    view: RoundView,
    member_id: str,
    source: OfflineAnswerSource,
    displayed_digests: DisplayedDigests,
    *,
    decision: str,
) -> None:
    require_open(view, actor)
    require_current(view, get_current_submission(session, view.campaign_id, member_id), displayed_digests)
    _require_nothing_newer(session, view, member_id, source.at, decision)
    if any(answer.state == "waiting" for answer in load_offline_answers(session, view.id, member_id)):
        raise Conflict(
            msg(
                "This company already has a pending answer. That answer must be confirmed or sent back first."
            )
        )


@contextmanager
def _report_with_source_errors(
    session: Session,
    actor: Actor,
    view: RoundView,
    source: OfflineAnswerSource,
    uploads: Sequence[EvidenceUpload],
) -> Iterator[None]:
    """Raise a single `ValidationError` with the block's problems and those of the source and evidence."""
    sent_at = late_timing.get_first_sending(session, view)
    problems = [
        *validate_answer_source(source, opened_at=sent_at, now=actor.at, is_late=late_timing.is_late(view)),
        *validate_evidence_files([(upload.name, upload.data) for upload in uploads]),
    ]
    try:
        yield
    except ValidationError as error:
        raise ValidationError([*error.problems, *problems]) from error
    if problems:
        raise ValidationError(problems)


def _serialize_source(source: OfflineAnswerSource) -> dict[str, str]:
    return {
        "name": source.name.strip(),
        "office": source.office.strip(),
        "channel": str(source.channel),
        "at": format_evidence_time(source.at),
    }


def _store_evidence_file(upload: EvidenceUpload, files: EvidenceStore) -> dict[str, Any]:
    """Store an evidence file and return its metadata. The bytes are stored before any row refers to them."""
    media_type = detect_evidence_type(upload.data)
    assert media_type is not None  # Checked by validate_evidence_files.
    return {
        "name": build_evidence_filename(upload.name, media_type),
        "media_type": media_type,
        "size": len(upload.data),
        "sha256": files.put(upload.data),
    }


def _require_independent(session: Session, actor: Actor, member_id: str, answered_by: str) -> None:
    """Raise `Forbidden` if the actor has a seat at the member or is the person who gave the answer."""
    if any(seat.person_id == actor.person_id for seat in list_active_seats(session, member_id)):
        raise Forbidden(
            msg("You cannot record this company’s answer because you are one of its users. Ask a colleague.")
        )
    if is_same_person_name(actor.person_name, answered_by):
        raise Forbidden(msg("You cannot record your own answer. Ask a colleague."))


def _require_nothing_newer(
    session: Session, view: RoundView, member_id: str, answered_at: datetime, decision: str
) -> None:
    """Raise `Conflict` if the member has answered directly or has since answered or objected.

    An approval of an issued letter is compared with the whole case, because it can predate its round.
    """
    history = tally.list_signoff_history(session, view.id, member_id)
    if history and not can_replace(session, view, history[-1]):
        raise Conflict(ANSWERED_DIRECTLY_MESSAGE)
    answers = late_timing.list_own_answers(session, view.id, member_id)
    if answers and answered_at < answers[-1].answered_at:
        raise Conflict(withdrawals.NEWER_ANSWER_MESSAGE)
    late_timing.require_no_objection(session, [view.id], member_id, answered_at)
    if decision in APPROVALS and late_timing.is_late(view):
        late_timing.require_latest_in_case(session, view.campaign_id, member_id, answered_at)


# --- Confirmation ---


def confirm_offline_answer(
    session: Session, actor: Actor, *, heard_id: str, expected_digest: str
) -> ReceiptView:
    """Confirm an offline answer, create its sign-off and notify the member.

    *expected_digest* is the `OfflineAnswerView.digest` that was displayed. Repeating the call returns the
    same receipt.

    Raises `Forbidden` for the user who entered it, including another seat or account with the same name;
    `StaleDataError` if the text, frame, consent wording or works submission has changed since entry; and
    `Conflict` if the round has ended, the answer was rejected or the member has since answered directly.
    """
    require_permission(actor, Permission.answer_confirm, binding=step_up_binding(heard_id, expected_digest))
    return _confirm(session, actor, heard_id, expected_digest)


def record_confirmed_answer(
    session: Session, actor: Actor, entry: OfflineEntry, *, files: EvidenceStore, form_round_id: str = ""
) -> ReceiptView:
    """Record and confirm an answer in one step. See `record_offline_answer`.

    The step-up is bound to *form_round_id* if given: a late answer's form is on the issued letter's round.
    Raises `Forbidden` if a colleague must confirm it.
    """
    binding = step_up_binding(form_round_id or entry.round_id, entry.member_id)
    require_permission(actor, Permission.answer_confirm, binding=binding)
    view = record_offline_answer(session, actor, entry, files=files)
    frame = session.get_one(Round, entry.round_id).frame
    if needs_second_person(session, actor, frame, Permission.answer_confirm):
        raise Forbidden(msg("You cannot confirm an answer that you recorded. Ask a colleague."))
    return _confirm(session, actor, view.id, view.digest)


def _confirm(session: Session, actor: Actor, heard_id: str, expected_digest: str) -> ReceiptView:
    row, _answer, view = _lock_offline_answer(session, heard_id, expected_digest)
    if view.state == "returned":
        raise Conflict(msg("This answer was sent back. Record it again."))
    if view.signoff_id is not None:
        return build_receipt_view(session, session.get_one(Signoff, view.signoff_id))
    _require_second_person(session, actor, row, view)
    require_live_seat(session, actor, Permission.answer_confirm)
    if view.is_withdrawal:
        close_if_past_deadline(session, actor, row)
    round_ = build_round_view(session, row)
    submission = _require_confirmable(session, actor, round_, view)
    receipt = _create_signoff(session, actor, round_, view, submission)
    _insert_outcome(session, actor, view, signoff_id=receipt.signoff.id)
    payload = {"round": row.id, "act": receipt.signoff.digest}
    log.append(session, actor, OFFLINE_LOG_KIND, receipt.signoff.id, payload)
    if view.is_withdrawal:
        withdrawals.notify_recorded(
            session, actor, round_=round_, source=view.source, signoff=receipt.signoff
        )
        return_if_quorum_lost(session, actor, row)
    else:
        emails.notify_offline_answer_recorded(
            session, actor, round_=round_, source=view.source, signoff=receipt.signoff
        )
    return receipt


def _require_confirmable(
    session: Session, actor: Actor, round_: RoundView, view: OfflineAnswerView
) -> SubmissionRef:
    """Raise an error unless the answer still applies. Return the works submission that it covers."""
    if view.is_withdrawal:
        approval = withdrawals.get_withdrawable_approval(session, round_, view.member_id)
        if approval.id != view.content["withdraws"]:
            raise Conflict(withdrawals.NEWER_ANSWER_MESSAGE)
        return SubmissionRef.from_signoff(approval)
    require_open(round_, actor)
    submission = get_current_submission(session, round_.campaign_id, view.member_id)
    require_current(round_, submission, DisplayedDigests(**session.get_one(OfflineAnswer, view.id).shown))
    answered_at = datetime.fromisoformat(view.source["at"])
    _require_nothing_newer(session, round_, view.member_id, answered_at, view.content["decision"])
    late_timing.require_covers_corrections(
        session, round_, view.member_id, view.content["consents"], at=answered_at, now=actor.at
    )
    return SubmissionRef() if view.content.get("omits_list") else submission


def reject_offline_answer(
    session: Session, actor: Actor, *, heard_id: str, expected_digest: str, reason: str
) -> OfflineAnswerView:
    """Reject a pending offline answer, with a reason. The user who entered it may also do this."""
    require_permission(actor, Permission.answer_record)
    row, answer, view = _lock_offline_answer(session, heard_id, expected_digest)
    if view.state != "waiting":
        raise Conflict(msg("This answer has already been processed."))
    if not reason.strip():
        raise ValidationError([FieldError("reason", msg("Enter a brief reason."))])
    if len(reason.strip()) > MAX_REASON:
        raise ValidationError(
            [FieldError("reason", msg("Enter no more than %(n)s characters.", n=MAX_REASON))]
        )
    _insert_outcome(session, actor, view, reason=reason.strip())
    log.append(session, actor, "signoffs:answer:returned", heard_id, {"round": view.round_id})
    rejected = to_offline_view(session, answer)
    round_ = build_round_view(session, row)
    emails.notify_offline_answer_rejected(
        session, actor, round_=round_, heard_id=heard_id, to=view.person_id, reason=rejected.reason
    )
    return rejected


def _lock_offline_answer(
    session: Session, heard_id: str, expected_digest: str
) -> tuple[Round, OfflineAnswer, OfflineAnswerView]:
    """Lock the answer's round and load the answer. Raises `Conflict` unless it has *expected_digest*."""
    answer = session.get(OfflineAnswer, heard_id)
    if answer is None:
        raise NotFound
    row = db.lock_row(session, Round, answer.round_id)
    view = to_offline_view(session, answer)
    if expected_digest != view.digest:
        raise Conflict(msg("This answer has changed. Reload the page."))
    return row, answer, view


def _require_second_person(session: Session, actor: Actor, row: Round, view: OfflineAnswerView) -> None:
    """Enforce the two-person rule, treating accounts with the same name as one person."""
    if is_same_person(actor, view.person_id, view.person_name) and needs_second_person(
        session, actor, row.frame, Permission.answer_confirm
    ):
        raise Forbidden(msg("You cannot confirm an answer that you recorded. Ask a colleague."))
    _require_independent(session, actor, view.member_id, view.source["name"])


def _create_signoff(
    session: Session, actor: Actor, round_: RoundView, view: OfflineAnswerView, submission: SubmissionRef
) -> ReceiptView:
    line = session.get_one(RollEntry, (round_.id, view.member_id))
    signoff = NewSignoff(
        round=round_,
        line=line,
        decision=Decision(view.content["decision"]),
        key=f"heard-{view.id}",
        submission=submission,
        consents=parse_stored_consents(view.content["consents"]),
        reason=view.content["reason"],
        reservation=view.content["reservation"],
        evidence={"recorded": _build_provenance(actor, view), "printed": view.content.get("printed")},
        company_name=view.content.get("company_name", ""),
        is_confirmed=True,  # Only stated consents are entered, on a page that shows the earlier ones.
    )
    return find_receipt_by_key(session, line, signoff.key) or record_signoff(session, actor, signoff)


def _build_provenance(actor: Actor, view: OfflineAnswerView) -> Provenance:
    """Return the provenance for the sign-off's evidence: who gave, entered and confirmed the answer."""
    return {
        "id": view.id,
        "channel": view.source["channel"],
        "said_by": {"name": view.source["name"], "office": view.source["office"]},
        "said_at": view.source["at"],
        "entered": {
            "person": {"id": view.person_id, "name": view.person_name},
            "at": format_evidence_time(view.at),
        },
        "confirmed": {
            "person": {"id": actor.person_id, "name": actor.person_name},
            "at": format_evidence_time(actor.at),
        },
        "files": [file["sha256"] for file in view.files],
    }


def _insert_outcome(
    session: Session,
    actor: Actor,
    view: OfflineAnswerView,
    *,
    signoff_id: str | None = None,
    reason: str = "",
) -> None:
    session.add(
        OfflineAnswerOutcome(
            heard_id=view.id,
            signoff_id=signoff_id,
            reason=reason,
            person_id=actor.person_id,
            person_name=actor.person_name,
            at=actor.at,
        )
    )
    session.flush()
