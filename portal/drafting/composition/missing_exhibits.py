"""Which exhibits a letter's brief describes that nobody has entered yet."""

from __future__ import annotations

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.drafting import service
from portal.drafting.composition.brief import from_json
from portal.evidence import service as evidence


def described(session: Session, act: Actor, campaign_id: str) -> tuple[evidence.Described, ...]:
    """Those of the campaign's newest letter, by number; the letter names them by it."""
    every = service.letters_of(session, act, campaign_id=campaign_id)
    letters = [one for one in every if one.abandoned_at is None]
    if not letters:
        return ()
    there = {one.number for one in evidence.exhibits(session, campaign_id)}
    newest = max(letters, key=lambda one: one.number)
    return tuple(
        evidence.Described(
            number=one.number,
            title=one.title,
            captured_at=one.captured_at,
            note=one.note or {},
            url=one.url,
            prompt=one.prompt,
            product=one.version,
            sha256=one.sha256,
        )
        for one in from_json(newest.brief).exhibits
        if one.number not in there
    )
