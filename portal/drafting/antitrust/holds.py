"""The competition-law gate: words that competitors must not share wait here until counsel has seen them."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg, msg_plural
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.drafting.antitrust.screening import Concern, Finding, from_json, touched
from portal.drafting.models import WordingDecision, WordingHold
from portal.drafting.text.document import Document

LETTER: Final = "letter"
"""The kind of thing that a letter's own text is."""
MAX_REASON: Final = 2_000
"""Characters of counsel's reason."""


@dataclass(frozen=True)
class HoldView:
    """Words that wait for counsel, or were decided on; times in UTC, ``decision`` None while they wait."""

    id: str
    kind: str
    thing_id: str
    campaign_id: str
    text: str
    language: str
    findings: tuple[Finding, ...]
    asked_at: datetime
    asked_by_name: str
    decision: WordingDecision | None
    decided_at: datetime | None
    decided_by_name: str | None
    reason: str | None

    @property
    def is_clear(self) -> bool:
        return self.decision is WordingDecision.cleared

    @property
    def concerns(self) -> tuple[Concern, ...]:
        """Everything the words could mean, each once."""
        return tuple(dict.fromkeys(one for finding in self.findings for one in finding.concerns))

    @property
    def pieces(self) -> Iterator[tuple[str, bool]]:
        """The text in pieces, each with whether it is among the words found."""
        end = 0
        for finding in self.findings:
            yield self.text[end : finding.start], False
            yield self.text[finding.start : finding.end], True
            end = finding.end
        yield self.text[end:], False


def hold(
    session: Session, act: Actor, *, kind: str, thing_id: str, campaign_id: str, text: str, language: str
) -> HoldView | None:
    """Have counsel look at *text* where it could touch competition law; None where it is clear.

    Part of the use case that stores the text, which has checked who may. The same text of the same thing is
    asked once: cleared, it stays clear; refused, it stays refused.
    """
    findings = touched(text, language)
    if not findings:
        return None
    row = _row(session, kind, thing_id, text)
    if row is None:
        row = WordingHold(
            id=new_id(),
            kind=kind,
            thing_id=thing_id,
            campaign_id=campaign_id,
            digest=_digest(text),
            text=text,
            language=language,
            findings=[one.as_json() for one in findings],
            asked_at=act.at,
            asked_by=act.person_id,
            asked_by_name=act.person_name,
        )
        session.add(row)
        session.flush()
        log.append(session, act, "drafting:wording:held", row.id, {"kind": kind, "thing": thing_id})
    view = _view(row)
    return None if view.is_clear else view


def is_clear(session: Session, kind: str, thing_id: str, text: str) -> bool:
    """Whether *text* may be shown and used: nothing is found in it, or counsel cleared it for this thing."""
    if not touched(text, ""):
        return True
    row = _row(session, kind, thing_id, text)
    return row is not None and row.decision is WordingDecision.cleared


def decisions(session: Session, kind: str, thing_id: str) -> dict[str, HoldView]:
    """What became of the texts of one thing that counsel was asked about, by text."""
    rows = session.scalars(
        sa.select(WordingHold).where(WordingHold.kind == kind, WordingHold.thing_id == thing_id)
    )
    return {row.text: _view(row) for row in rows}


def texts_of(document: Document) -> Iterator[tuple[str, str]]:
    """Every text of a letter that is looked at, its language before it."""
    for language in document.languages:
        yield language, document.subject[language]
        for section in document.sections[language]:
            yield language, section.heading
            yield from ((language, block.text) for block in section.blocks)


def require_clear(session: Session, letter_id: str, document: Document) -> None:
    """Members, who are competitors, read what is published: raises `Conflict` while words are not clear."""
    found = [text for language, text in texts_of(document) if touched(text, language)]
    if not found:
        return
    decided = decisions(session, LETTER, letter_id)
    stopped = [text for text in found if text not in decided or not decided[text].is_clear]
    if stopped:
        raise Conflict(
            msg_plural(
                "%(n)s passage could touch competition law. Counsel clears it before members read it.",
                "%(n)s passages could touch competition law. Counsel clears them before members read them.",
                len(stopped),
            )
        )


def holds(session: Session, act: Actor, *, campaign_id: str) -> tuple[HoldView, ...]:
    """All words of a campaign that wait or were decided on: first what waits, the oldest first."""
    require_permission(act, Permission.comment_moderate)
    rows = session.scalars(
        sa.select(WordingHold)
        .where(WordingHold.campaign_id == campaign_id)
        .order_by(WordingHold.asked_at, WordingHold.id)
    )
    return tuple(sorted((_view(row) for row in rows), key=lambda one: one.decision is not None))


def waiting(session: Session, act: Actor, *, campaign_id: str) -> tuple[HoldView, ...]:
    """The words of a campaign that wait for counsel, the oldest first."""
    return tuple(one for one in holds(session, act, campaign_id=campaign_id) if one.decision is None)


@db.cached_query
def count_waiting(session: Session, campaign_id: str) -> int:
    """How many texts of a campaign wait for counsel (no access check)."""
    waiting_ = sa.and_(WordingHold.campaign_id == campaign_id, WordingHold.decision.is_(None))
    return session.scalar(sa.select(sa.func.count()).select_from(WordingHold).where(waiting_)) or 0


def get(session: Session, act: Actor, *, hold_id: str) -> HoldView:
    """One text that waits or was decided on. Raises `NotFound`."""
    require_permission(act, Permission.comment_moderate)
    row = session.get(WordingHold, hold_id)
    if row is None:
        raise NotFound
    return _view(row)


def decide(session: Session, act: Actor, *, hold_id: str, clear: bool, reason: str) -> HoldView:
    """Counsel clears or refuses the words, with a reason; a later decision replaces an earlier one.

    Raises `NotFound`, and `ValidationError` without a reason.
    """
    require_permission(act, Permission.wording_clear)
    row = db.lock(session, WordingHold, hold_id)
    reason = reason.strip()
    if not reason or len(reason) > MAX_REASON:
        raise ValidationError(
            [FieldError("reason", msg("Give a reason, in at most %(most)s characters.", most=MAX_REASON))]
        )
    row.decision = WordingDecision.cleared if clear else WordingDecision.refused
    row.decided_at, row.decided_by, row.decided_by_name = act.at, act.person_id, act.person_name
    row.reason = reason
    payload = {"kind": row.kind, "thing": row.thing_id, "text": row.digest}
    log.append(session, act, f"drafting:wording:{row.decision.value}", row.id, payload)
    return _view(row)


# --- inside ---------------------------------------------------------------------------------------


def _digest(text: str) -> str:
    return digest_bytes(text.encode("utf-8"))


def _row(session: Session, kind: str, thing_id: str, text: str) -> WordingHold | None:
    return session.scalar(
        sa.select(WordingHold).where(
            WordingHold.kind == kind, WordingHold.thing_id == thing_id, WordingHold.digest == _digest(text)
        )
    )


def _view(row: WordingHold) -> HoldView:
    return HoldView(
        id=row.id,
        kind=row.kind,
        thing_id=row.thing_id,
        campaign_id=row.campaign_id,
        text=row.text,
        language=row.language,
        findings=tuple(from_json(one) for one in row.findings),
        asked_at=row.asked_at,
        asked_by_name=row.asked_by_name,
        decision=row.decision,
        decided_at=row.decided_at,
        decided_by_name=row.decided_by_name,
        reason=row.reason,
    )
