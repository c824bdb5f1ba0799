"""Record which texts release 0.4 hid on reading, so that they stay hidden until staff share them.

A migration cannot run the search. It hides all texts of each case with a sealed letter until this has run.
"""

from __future__ import annotations

from collections.abc import Collection

from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import sharing
from portal.campaigns.service import lock_campaign
from portal.correspondence.case_texts import CaseText, list_case_texts
from portal.letters.register import public_text
from portal.letters.register.case_names import has_removed_name
from portal.letters.register.queries import get_issue_row


def record_hidden_texts() -> None:
    """Finish the upgrade of each case that still needs it. Safe to repeat, and to run on several nodes."""
    for campaign_id in db.fetch(sharing.list_unchecked_cases):
        hidden = db.fetch(_find_hidden_texts, campaign_id)
        with db.transaction() as session:
            lock_campaign(session, campaign_id)
            if campaign_id in sharing.list_unchecked_cases(session):
                sharing.unhide(session, campaign_id, sharing.EVERY_TEXT)
                for key, owner_ids in hidden:
                    sharing.hide(session, campaign_id, key, owner_ids)


def _find_hidden_texts(session: Session, campaign_id: str) -> list[tuple[str, Collection[str]]]:
    """Return the key of each hidden text, with the companies that it mentions."""
    hidden: list[tuple[str, Collection[str]]] = []
    for text in list_case_texts(session, campaign_id):
        owner_ids = (
            set() if text.is_public else public_text.list_mentioned_ids(session, campaign_id, text.content)
        )
        if owner_ids - {text.reader_id} or _was_unpublished(session, campaign_id, text):
            hidden.append((text.key, owner_ids))
    return hidden


def _was_unpublished(session: Session, campaign_id: str, text: CaseText) -> bool:
    if text.press_issue_id:
        return bool(
            public_text.check_public_text(session, get_issue_row(session, text.press_issue_id), text.content)
        )
    return text.is_public and has_removed_name(session, campaign_id, text.content)
