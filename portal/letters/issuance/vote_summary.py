"""Summarize a round for the full record: quorum conditions, answers, works and timeline.

The certificate is rendered from this summary. No projection includes it, because answer times and the
counts of small categories are confidential to the association.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.choices import narrow_consents
from portal.campaigns.participation import list_participants
from portal.core.actor import Actor
from portal.core.i18n.messages import SOURCE_LANGUAGE, match_language, msg
from portal.core.letter.vote_summary import (
    AmendmentSummary,
    AnswerSummary,
    ApprovalCount,
    CategoryCount,
    ConditionSummary,
    DroppedMember,
    Extension,
    Territories,
    VoteSummary,
    WorkCount,
)
from portal.drafting.service import load_letter
from portal.identity.people.service import get_people
from portal.letters import timeline
from portal.letters.record.schema import ScheduledWork
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.signoffs.answers.company_names import list_confirmations
from portal.signoffs.corrections.amendment_rules import AmendmentView
from portal.signoffs.dto import IssuanceSnapshot, RollLine, SignoffView
from portal.signoffs.quorum.evaluation import ConditionResult
from portal.signoffs.quorum.rules import NO_MINIMUM
from portal.signoffs.receipts import labels
from portal.signoffs.rounds.deferral import get_deferrals
from portal.signoffs.rounds.earlier_signers import list_dropped_companies
from portal.signoffs.rounds.extension import get_deadline_extensions
from portal.signoffs.rounds.frame import get_assurance, has_schedule
from portal.signoffs.sign_on.supporters import Supporter
from portal.signoffs.voiding.service import list_voided_approvals
from portal.works.stats import submission_works_stats


def build_vote_summary(
    session: Session,
    actor: Actor,
    frozen: IssuanceSnapshot,
    listed: Iterable[ScheduledWork],
    languages: Sequence[str],
    supporters: Iterable[Supporter] = (),
) -> VoteSummary:
    """Build the record's ``counted`` section.

    *listed* holds the schedule's works. *supporters* appear only in ``answers``.
    """
    round_ = signoffs.get_round_unchecked(session, frozen.round_id)
    conditions = () if frozen.rule["condition"] == NO_MINIMUM else frozen.verdict.conditions
    answers = tally.current_signoffs(session, frozen.round_id, actor.at)
    wordings = tuple(dict.fromkeys(match_language(code) or SOURCE_LANGUAGE for code in languages))
    confirmations = list_confirmations(session, round_)
    return {
        "opened_at": _format_utc(round_.opened_at),
        "deadline": _format_utc(round_.deadline),
        "needed": next(
            (condition.need for condition in conditions if condition.kind in {"count", "share"}), None
        ),
        "conditions": summarize_conditions(conditions, languages),
        "categories": summarize_categories(frozen.roll, answers),
        "approvals": summarize_approvals(tally.get_approval_timeline(session, frozen.round_id, actor.at)),
        "works": summarize_works(listed),
        "amendments": summarize_amendments(round_.amendments),
        "answers": {
            signoff.member_id: _summarize_in_languages(
                signoff, wordings, confirmations.get(signoff.member_id, ())
            )
            for signoff in (
                *answers.values(),
                *frozen.signoffs,
                *(supporter.signoff for supporter in supporters),
            )
        }
        | (_summarize_deferred(session, round_.id, wordings) if round_.collects_late_signatures else {}),
        "territories": _summarize_territories(session, frozen) if has_schedule(frozen.frame) else None,
        **_summarize_history(session, actor, frozen, languages),
        **_summarize_procedure(session, frozen),
        **_summarize_dropped(session, frozen, wordings),
        **_summarize_extensions(session, frozen.round_id),
        **_summarize_voided(session, frozen.round_id, wordings),
    }


def _summarize_deferred(
    session: Session, round_id: str, languages: Sequence[str]
) -> dict[str, AnswerSummary]:
    """Return the deferred signatures as answers, so that the certificate does not call them missing."""
    evidence = [
        [msg("Answer").render(language), msg("Left for the next supplement").render(language)]
        for language in languages
    ]
    answers = tally.get_latest_answers_for(session, round_id, get_deferrals(session, round_id))
    return {key: {"digest": signoff.digest, "evidence": evidence} for key, signoff in answers.items()}


def _summarize_dropped(session: Session, frozen: IssuanceSnapshot, languages: Sequence[str]) -> VoteSummary:
    """Return the companies ``dropped`` since an earlier round, if any: ``names`` and last ``answer``."""
    dropped: list[DroppedMember] = [
        {"names": dict(company.names), "answer": company.answer.render_by_language(languages)}
        for company in list_dropped_companies(session, frozen.letter_id, frozen.roll)
    ]
    return {"dropped": dropped} if dropped else {}


def _summarize_extensions(session: Session, round_id: str) -> VoteSummary:
    """Return the deadline's ``extensions``, if any: from ``earlier`` to ``later``, made ``at``."""
    extensions: list[Extension] = [
        {"earlier": _format_utc(item.earlier), "later": _format_utc(item.later), "at": _format_utc(item.at)}
        for item in get_deadline_extensions(session, [round_id]).get(round_id, ())
    ]
    return {"extensions": extensions} if extensions else {}


def _summarize_voided(session: Session, round_id: str, languages: Sequence[str]) -> VoteSummary:
    """Return the ``voided`` approvals, if any: each like an answer, with the member's ``names``."""
    voided: list[AnswerSummary] = []
    for entry in list_voided_approvals(session, round_id):
        summary = _summarize_in_languages(entry.approval, languages)
        for language in languages:
            rows = labels.describe_voiding(entry.voiding.act, language)
            summary["evidence"] += [[name.render(language), value] for name, value in rows]
        voided.append({**summary, "names": dict(entry.approval.act["member"]["names"])})
    return {"voided": voided} if voided else {}


def _summarize_procedure(session: Session, frozen: IssuanceSnapshot) -> VoteSummary:
    """Return the ``assurance`` level, the ``sender`` and the members ``added`` after the round opened.

    ``sender`` has a ``name`` and whether that person ``countersigned``. It is null if the system opened the
    round.
    """
    person = get_people(session, [frozen.opened_by])[frozen.opened_by] if frozen.opened_by else None
    officers = {signature.person_id for signature in frozen.countersignatures}
    return {
        "assurance": get_assurance(frozen.frame).value,
        "sender": None if person is None else {"name": person.name, "countersigned": person.id in officers},
        "added": [
            {"names": dict(line.names), "at": _format_utc(line.added_at)}
            for line in frozen.roll
            if line.added_at is not None
        ],
    }


def _summarize_in_languages(
    signoff: SignoffView, languages: Sequence[str], name_confirmations: Sequence[Mapping[str, Any]] = ()
) -> AnswerSummary:
    """Return `summarize_answer` with the evidence, and that of corrected names, in each language in turn."""
    evidence = []
    for language in languages:
        evidence += summarize_answer(signoff, language)["evidence"]
        for confirmation in name_confirmations:
            rows = labels.describe_name_confirmation(confirmation, language)
            evidence += [[name.render(language), value] for name, value in rows]
    return {"digest": signoff.digest, "evidence": evidence}


def summarize_answer(one: SignoffView, language: str) -> AnswerSummary:
    """Return a current answer's ``digest``, and its ``evidence`` as the receipt's (label, value) pairs."""
    lines = [
        *labels.describe_receipt_answer(one.act, language),
        *labels.describe_receipt_authority(one.act, language),
    ]
    if one.reservation is not None:
        is_lifted = one.reservation.lifted_at is not None
        lines.append((msg("Reservation (lifted)") if is_lifted else msg("Reservation"), one.reservation.text))
    signed = one.act.get("consents") or {}
    if one.consents and narrow_consents(signed, one.consents.as_json()) != signed:
        note = msg("A more private choice, made after signing, applies instead of the one on the receipt.")
        lines.append((msg("Later choice"), note.render(language)))
    if one.act["reason"]:
        lines.append((msg("Reason"), one.act["reason"]))
    return {"digest": one.digest, "evidence": [[name.render(language), value] for name, value in lines]}


def _summarize_territories(session: Session, frozen: IssuanceSnapshot) -> Territories:
    """Count signatories' ``works`` claimed in, and ``members`` based in, each ISO 3166-1 territory."""
    stats = submission_works_stats(
        session, [signoff.submission_id for signoff in frozen.signoffs if signoff.submission_id]
    )
    signatory_ids = {signoff.member_id for signoff in frozen.signoffs}
    members_by_country = Counter(
        line.country for line in frozen.roll if line.country and line.member_id in signatory_ids
    )
    return {
        "works": dict(stats.territories),
        "worldwide": stats.worldwide + stats.silent,  # A blank territory claims the whole world.
        "members": dict(members_by_country),
        "basis": "submitted_rows",  # Absent from older records.
    }


def _summarize_history(
    session: Session, actor: Actor, frozen: IssuanceSnapshot, languages: Sequence[str]
) -> VoteSummary:
    """Return the campaign's ``stages`` and the letter's ``timeline``, with labels by language in ``words``.

    ``at`` is null for a stage that has not been reached.
    """
    campaign = campaigns.get_campaign(session, actor, frozen.campaign_id)
    stage_starts = {
        stage: _format_utc(at)
        for stage, at in timeline.get_stage_start_times(session, actor, campaign).items()
    }
    rounds = signoffs.list_campaign_rounds(session, actor, campaign_id=campaign.id)
    asked, letter = list_participants(session, campaign.id), load_letter(session, frozen.letter_id)
    events = timeline.list_campaign_events(session, actor, campaign, asked, rounds, only=letter)
    return {
        "stages": [
            {
                "words": stage_label.render_by_language(languages),
                "at": stage_starts.get(stage),
                "here": stage == campaign.stage,
            }
            for stage, stage_label in campaigns.STAGE_LABELS.items()
        ],
        "timeline": [
            {"words": event.what.render_by_language(languages), "at": _format_utc(event.at)}
            for event in events
        ],
    }


def summarize_conditions(
    conditions: Iterable[ConditionResult], languages: Sequence[str], depth: int = 0
) -> list[ConditionSummary]:
    """Flatten the quorum conditions. Each is followed by its subconditions, with ``depth`` one greater."""
    rows: list[ConditionSummary] = []
    for condition in conditions:
        sentence = condition.message.render_by_language(languages)
        rows.append(
            {
                "sentence": sentence,
                "have": condition.have,
                "need": condition.need,
                "met": condition.met,
                "depth": depth,
            }
        )
        rows += summarize_conditions(condition.parts, languages, depth + 1)
    return rows


def summarize_categories(roll: Iterable[RollLine], stand: Mapping[str, SignoffView]) -> list[CategoryCount]:
    """Count the ``approved``, ``other`` and ``unanswered`` members by category, largest category first.

    *stand* holds the current sign-offs by member ID.
    """
    counts: dict[str, Counter[str]] = {}
    for line in roll:
        signoff = stand.get(line.member_id)
        outcome = "unanswered" if signoff is None else "approved" if signoff.approves else "other"
        counts.setdefault(line.category, Counter())[outcome] += 1
    rows: list[CategoryCount] = [
        {
            "category": category,
            "approved": counter["approved"],
            "other": counter["other"],
            "unanswered": counter["unanswered"],
        }
        for category, counter in counts.items()
    ]
    return sorted(rows, key=lambda row: (-counts[row["category"]].total(), row["category"]))


def summarize_approvals(course: Iterable[tuple[datetime, int]]) -> list[ApprovalCount]:
    """Serialize *course*: the time of each change and the number of approvals after it, oldest first."""
    return [{"at": _format_utc(at), "standing": approvals} for at, approvals in course]


def summarize_works(listed: Iterable[ScheduledWork]) -> list[WorkCount]:
    """Count the schedule's works by ``kind`` and ``year`` (null if unknown)."""
    counts = Counter((work.kind, work.year) for work in listed)
    order = sorted(counts, key=lambda key: (key[0], key[1] is None, key[1] or 0))
    return [{"kind": kind, "year": year, "works": counts[kind, year]} for kind, year in order]


def summarize_amendments(made: Iterable[AmendmentView]) -> list[AmendmentSummary]:
    """Return the corrections made to the text during the vote, oldest first.

    An earlier approval refers to a correction's ``before`` digest, so this list shows why it still counts.
    """
    return [_summarize_amendment(amendment) for amendment in made]


def _summarize_amendment(amendment: AmendmentView) -> AmendmentSummary:
    summary: AmendmentSummary = {
        "before": amendment.before_digest,
        "after": amendment.digest,
        "reason": amendment.reason,
        "at": _format_utc(amendment.at),
        "object_until": _format_utc(amendment.object_until),
    }
    if change := amendment.recipient:
        summary["recipient"] = list(change.quote())
        summary["frames"] = [change.frames_before[0], change.frames_after[0]]
    return summary


def _format_utc(at: datetime) -> str:
    return at.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
