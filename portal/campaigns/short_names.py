"""Store the short names that staff choose for a case's recipients (`portal.drafting.recipient_names`)."""

from collections.abc import Mapping
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns.models import Campaign
from portal.campaigns.recipients import list_entry_errors
from portal.campaigns.secrets import PUBLIC_PAGES
from portal.campaigns.sharing import require_shareable
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.errors import ValidationError
from portal.core.letter.addressee import ShortNames
from portal.core.permissions import Permission


def load_short_names(session: Session, campaign_id: str) -> ShortNames:
    """Return the names that staff chose. The caller checks access."""
    row = db.get_row(session, Campaign, campaign_id)
    return (row and row.short_names) or {}


def select_short_names(campaign_id: sa.SQLColumnExpression[str]) -> sa.ScalarSelect[Any]:
    """Select the names as a column of another query, which has a *campaign_id*. It is null without any."""
    return (
        sa.select(Campaign.short_names)
        .where(Campaign.id == campaign_id)
        .correlate_except(Campaign)
        .scalar_subquery()
    )


def map_short_names(session: Session) -> dict[str, ShortNames]:
    """Return the names that staff chose, by campaign ID, for a list. The caller checks access."""
    rows = session.execute(
        sa.select(Campaign.id, Campaign.short_names).where(Campaign.short_names.is_not(None))
    )
    return {campaign_id: names for campaign_id, names in rows if names}


def save_short_names(
    session: Session, actor: Actor, *, campaign_id: str, language: str, names: Mapping[str, str]
) -> None:
    """Store *names*, keyed as in `ShortNames`. An empty one restores the suggestion.

    Members and the public read them, so they are searched for secrets. Raises `ValidationError`.
    """
    require_permission(actor, Permission.campaign_edit)
    row, field = db.lock_row(session, Campaign, campaign_id), f"short_{language}"
    if problems := list_entry_errors(field, list(names.values())):
        raise ValidationError(problems)
    require_shareable(session, actor, campaign_id, PUBLIC_PAGES, {field: list(names.values())})
    stored = row.short_names or {}
    merged = {**stored.get(language, {}), **names}
    row.short_names = {**stored, language: {key: name for key, name in merged.items() if name}}
    log.append(session, actor, "campaigns:campaign:edited", row.id, {"content": digest_of(row.short_names)})


def remove_short_name(session: Session, campaign_id: str, name: str) -> None:
    """Restore the suggestion for any recipient that has this *name*. The caller checks access."""
    row = db.lock_row(session, Campaign, campaign_id)
    row.short_names = {
        language: {key: text for key, text in names.items() if text != name}
        for language, names in (row.short_names or {}).items()
    }
