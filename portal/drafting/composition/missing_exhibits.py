"""Find exhibits that a letter's brief describes but that have not been added to the campaign."""

from __future__ import annotations

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.drafting import service
from portal.drafting.composition.brief import brief_from_json
from portal.evidence import service as evidence


def list_missing_exhibits(
    session: Session, act: Actor, campaign_id: str
) -> tuple[evidence.ExpectedExhibit, ...]:
    """Return the missing exhibits of the newest letter that is not abandoned, matched by exhibit number.

    Letters that were not made from the template describe no exhibits, and are skipped.
    """
    all_letters = service.list_letters(session, act, campaign_id=campaign_id)
    letters = [letter for letter in all_letters if letter.abandoned_at is None and letter.from_template]
    if not letters:
        return ()
    added = evidence.load_exhibits(session, campaign_id, include_removed=True)
    existing = {exhibit.number for exhibit in added}
    return tuple(
        evidence.ExpectedExhibit(
            number=exhibit.number,
            title=exhibit.title,
            captured_at=exhibit.captured_at,
            note=exhibit.note or {},
            url=exhibit.url,
            prompt=exhibit.prompt,
            product=exhibit.version,
            sha256=exhibit.sha256,
            work=exhibit.work,
        )
        for exhibit in brief_from_json(letters[0].brief).exhibits
        if exhibit.number not in existing
    )
