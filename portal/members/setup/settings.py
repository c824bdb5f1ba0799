"""The association's assurance level and time zone."""

from __future__ import annotations

from typing import Final

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.config import Settings
from portal.core.actor import Actor, require_permission, step_up_binding, step_up_binding_with_input
from portal.core.assurance import Assurance
from portal.core.permissions import Permission
from portal.members.dto import AssociationView
from portal.members.models import Association
from portal.members.registry.service import find_association, get_association

ASSURANCE_BINDING: Final = "assurance"
"""Step-up binding label for `change_assurance`. It is combined with the new level."""


def change_assurance(session: Session, act: Actor, *, level: Assurance) -> bool:
    """Set the assurance level of future votes and return whether it changed. Requires a step-up."""
    about = step_up_binding_with_input(step_up_binding(ASSURANCE_BINDING), [level.value])
    require_permission(act, Permission.association_govern, about=about)
    row = db.lock_row(session, Association, 1)
    before = get_association(session).assurance
    if before is level:
        return False
    row.settings = {**row.settings, "assurance": level.value}
    session.flush()
    log.append(
        session, act, "members:assurance:changed", "association", {"from": before.value, "to": level.value}
    )
    return True


def get_time_zone(session: Session, settings: Settings) -> str:
    """Return the IANA name of the association's time zone."""
    return resolve_time_zone(find_association(session, None), settings)


def resolve_time_zone(association: AssociationView | None, settings: Settings) -> str:
    """Return RENSHO_TIMEZONE if it is set, otherwise the association's choice, otherwise the default."""
    if settings.is_timezone_fixed or association is None:
        return settings.timezone
    return str(association.settings.get("timezone") or settings.timezone)
