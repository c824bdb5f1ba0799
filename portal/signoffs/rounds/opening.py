"""Open a voting round. See `portal.signoffs.rounds.preview` for the preview shown beforehand."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import Conflict, FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.signoffs import consents, emails, tally
from portal.signoffs.dto import RoundView
from portal.signoffs.models import RollEntry, Round, RoundState, Visibility
from portal.signoffs.rounds import frame, readiness
from portal.signoffs.rounds.preview import OpeningDigests, RoundTerms, compute_opening_digests
from portal.signoffs.rounds.roll import (
    Rule,
    build_roll,
    collect_readiness_facts,
    digest_roll,
    parse_rule_for_roll,
    serialize_roll_line,
)

MAX_OFFICERS: Final = 20
MAX_REASON: Final = 2_000
"""Maximum length of a reason, in characters."""

STALE_PREVIEW_MESSAGES: Final[Mapping[str, LazyMessage]] = {
    "revision": msg(
        "A newer revision was published after you opened this page. Read again what is put to the vote."
    ),
    "roll": msg(
        "Who votes, or what is known of a member, changed after you opened this page. Read the roll again."
    ),
    "rule": msg("The rule is not the one that this page showed. Read it again before you open the vote."),
    "frame": msg(
        "The addressee, the exhibits or something else printed around the text changed after you opened this "
        "page. Read it again."
    ),
    "consents": msg("The words of the consents changed after you opened this page. Read it again."),
    "terms": msg(
        "The deadline, the officers or what members see of each other are not as this page showed them. Read "
        "them again before you open the vote."
    ),
}
"""Error message for each field of `OpeningDigests` that has changed since the preview."""


def open_round(
    session: Session,
    act: Actor,
    *,
    letter_id: str,
    rule: Rule,
    deadline: datetime,
    visibility: Visibility = Visibility.nothing,
    officers_needed: int = 1,
    seen: OpeningDigests | None = None,
    seal: readiness.SealFacts | None = None,
) -> RoundView:
    """Open a round on the letter's latest revision for the members that have joined the campaign.

    The roll, rule, revision, frame, works submissions and consent wording are frozen with their digests.

    *rule* is anything that `parse_rule` accepts, with members named by id. *deadline* must be timezone-aware.
    *seen* holds the digests from the preview, if there was one. *seal* describes the sealing key, if the
    caller knows it.

    Raises `ValidationError` for an invalid rule, `Conflict` if a readiness check blocks the round, and
    `StaleDataError` if anything in *seen* has changed.
    """
    require_permission(act, Permission.round_open)
    # Lock the campaign so that its participants, addressee and exhibits cannot change before they are frozen.
    campaigns.lock_campaign(session, drafting.load_letter(session, letter_id).campaign_id)
    letter = drafting.lock_letter(session, letter_id)
    lines = build_roll(session, letter)
    bound = parse_rule_for_roll(rule, lines)
    if not 1 <= officers_needed <= MAX_OFFICERS:
        raise ValidationError(
            [FieldError("officers_needed", msg("At least one officer countersigns, 20 at most."))]
        )
    deadline = deadline.astimezone(UTC)
    letter_frame = frame.build_frame(session, act, letter, lines)
    if seen is not None:
        terms = RoundTerms(deadline, visibility, officers_needed)
        _require_preview_current(seen, compute_opening_digests(letter, lines, bound, letter_frame, terms))
    facts = collect_readiness_facts(
        session, act, letter, lines, bound, deadline, officers_needed=officers_needed, seal=seal
    )
    items = readiness.check_round_readiness(facts)
    if not readiness.allows_opening(items) or letter.latest is None:
        raise Conflict(next(item.told for item in items if item.standing is readiness.Severity.stop))
    texts = consents.get_consent_texts(with_listing=frame.has_schedule(letter_frame))
    number = session.scalar(sa.select(sa.func.max(Round.number)).where(Round.letter_id == letter_id)) or 0
    row = Round(
        id=new_id(),
        letter_id=letter_id,
        number=number + 1,
        revision_id=letter.latest.id,
        revision_digest=letter.latest.digest,
        rule=bound,
        rule_digest=digest_of(bound),
        consent_texts=texts,
        consent_digest=consents.digest_consent_texts(texts),
        roll_digest=digest_roll(lines),
        frame=letter_frame,
        frame_digest=frame.digest_frame(letter_frame),
        visibility=visibility,
        officers_needed=officers_needed,
        deadline=deadline,
        state=RoundState.open,
        opened_at=act.at,
        opened_by=act.person_id,
    )
    session.add(row)
    session.flush()
    db.bulk_insert(
        session, RollEntry.__table__, [{"round_id": row.id, **serialize_roll_line(line)} for line in lines]
    )
    view = tally.build_round_view(session, row)
    log.append(session, act, "signoffs:round:opened", row.id, _build_log_payload(view, len(lines)))
    emails.notify_members(
        session, act, template="signoffs/opened", round_=view, member_ids=[line.member_id for line in lines]
    )
    return view


def _require_preview_current(seen: OpeningDigests, now: OpeningDigests) -> None:
    """Raise `StaleDataError` if anything has changed since the preview (invariant 2, applied to staff)."""
    for name, digest in vars(now).items():
        if getattr(seen, name) != digest:
            raise StaleDataError(STALE_PREVIEW_MESSAGES[name])


def _build_log_payload(view: RoundView, roll: int) -> dict[str, Any]:
    return {
        "letter": view.letter_id,
        "revision": view.revision_digest,
        "rule": view.rule_digest,
        "roll": view.roll_digest,
        "members": roll,
        "consents": view.consent_digest,
        "frame": view.frame_digest,
    }
