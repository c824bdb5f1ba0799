"""What a round counted, for the full record: conditions, answers, works, and the way there.

The certificate draws its pictures from it. No projection has it: when somebody answered, and how a
category of two members stands, is nobody's business outside the association.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.i18n.messages import msg
from portal.letters import timeline
from portal.letters.record.schema import ScheduledWork
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.signoffs.amendment_rules import AmendmentView
from portal.signoffs.dto import Frozen, RollLine, SignoffView
from portal.signoffs.quorum.evaluation import Condition
from portal.signoffs.receipts import labels
from portal.works.stats import of_submissions


def counted(
    session: Session, act: Actor, frozen: Frozen, listed: Iterable[ScheduledWork], languages: Sequence[str]
) -> dict[str, Any]:
    """The record's ``counted``; its parts are described at the functions that make them.

    ``opened_at`` and ``deadline`` in RFC 3339, UTC; ``needed`` is the plain count that the rule asks for,
    or null.
    """
    round_ = signoffs.round_by_id(session, frozen.round_id)
    conditions = frozen.verdict.conditions
    stand = tally.current_signoffs(session, frozen.round_id, act.at)
    return {
        "opened_at": _instant(round_.opened_at),
        "deadline": _instant(round_.deadline),
        "needed": next((one.need for one in conditions if one.kind in {"count", "share"}), None),
        "conditions": conditions_of(conditions, languages),
        "categories": categories_of(frozen.roll, stand),
        "approvals": approvals_of(tally.course(session, frozen.round_id, act.at)),
        "works": works_of(listed),
        "amendments": amendments_of(round_.amendments),
        "answers": {member: answer_of(one, languages[0]) for member, one in stand.items()},
        "territories": _territories(session, frozen),
        **_course(session, act, frozen.campaign_id, languages),
    }


def answer_of(one: SignoffView, language: str) -> dict[str, Any]:
    """A standing answer: its ``digest``, and its ``evidence`` as its receipt says it, in pairs of words."""
    receipt = {"act": one.act}
    lines = [*labels.placed(receipt, language), *labels.verified(receipt, language)]
    if one.reservation is not None:
        lifted = one.reservation.lifted_at is not None
        lines.append((msg("Reservation, lifted") if lifted else msg("Reservation"), one.reservation.text))
    if one.act["reason"]:
        lines.append((msg("Reason"), one.act["reason"]))
    return {"digest": one.digest, "evidence": [[name.render(language), value] for name, value in lines]}


def _territories(session: Session, frozen: Frozen) -> dict[str, Any]:
    """Of the signatories, by ISO 3166-1 code: ``works`` claimed there, ``members`` based there."""
    found = of_submissions(session, [one.submission_id for one in frozen.signoffs if one.submission_id])
    signed = {one.member_id for one in frozen.signoffs}
    based = Counter(line.country for line in frozen.roll if line.country and line.member_id in signed)
    return {"works": dict(found.territories), "worldwide": found.worldwide, "members": dict(based)}


def _course(session: Session, act: Actor, campaign_id: str, languages: Sequence[str]) -> dict[str, Any]:
    """The campaign's ``stages`` (``at`` null: not reached) and ``timeline``, with ``words`` by language."""
    campaign = campaigns.get(session, act, campaign_id)
    reached = {stage: _instant(at) for stage, at in timeline.reached(session, act, campaign).items()}
    rounds = signoffs.rounds_of_campaign(session, act, campaign_id=campaign_id)
    happened = timeline.happenings(
        session, act, campaign, campaigns.participants(session, campaign_id), rounds
    )
    return {
        "stages": [
            {"words": words.in_each(languages), "at": reached.get(stage), "here": stage == campaign.stage}
            for stage, words in campaigns.STAGE_WORDS.items()
        ],
        "timeline": [{"words": one.what.in_each(languages), "at": _instant(one.at)} for one in happened],
    }


def conditions_of(
    conditions: Iterable[Condition], languages: Sequence[str], depth: int = 0
) -> list[dict[str, Any]]:
    """Each condition with ``have``, ``need``, ``met``, its sentence; its parts follow, one ``depth`` more."""
    found = []
    for one in conditions:
        sentence = one.sentence.in_each(languages)
        found.append(
            {"sentence": sentence, "have": one.have, "need": one.need, "met": one.met, "depth": depth}
        )
        found += conditions_of(one.parts, languages, depth + 1)
    return found


def categories_of(roll: Iterable[RollLine], stand: Mapping[str, SignoffView]) -> list[dict[str, Any]]:
    """The roll by category: how many ``approved``, answered otherwise, did not answer; largest first."""
    counts: dict[str, Counter[str]] = {}
    for line in roll:
        one = stand.get(line.member_id)
        part = "unanswered" if one is None else "approved" if one.approves else "other"
        counts.setdefault(line.category, Counter())[part] += 1
    rows = [
        {"category": category, **{part: found[part] for part in ("approved", "other", "unanswered")}}
        for category, found in counts.items()
    ]
    return sorted(rows, key=lambda row: (-counts[str(row["category"])].total(), str(row["category"])))


def approvals_of(course: Iterable[tuple[datetime, int]]) -> list[dict[str, Any]]:
    """How many approvals stood from when on, in order of time."""
    return [{"at": _instant(at), "standing": standing} for at, standing in course]


def works_of(listed: Iterable[ScheduledWork]) -> list[dict[str, Any]]:
    """The schedule's works by ``kind`` and ``year`` (null: not known)."""
    found = Counter((work.kind, work.year) for work in listed)
    order = sorted(found, key=lambda key: (key[0], key[1] is None, key[1] or 0))
    return [{"kind": kind, "year": year, "works": found[kind, year]} for kind, year in order]


def amendments_of(made: Iterable[AmendmentView]) -> list[dict[str, Any]]:
    """The corrections of the text while it was voted on, oldest first.

    An approval given before one names the digest ``before`` it: this says why it counts for the letter.
    """
    return [
        {
            "before": one.before_digest,
            "after": one.digest,
            "reason": one.reason,
            "at": _instant(one.at),
            "object_until": _instant(one.object_until),
        }
        for one in made
    ]


def _instant(at: datetime) -> str:
    return at.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
