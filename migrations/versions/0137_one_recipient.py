"""Give each case one set of recipients, and group the letters of a case that already has several.

Release 3.0 decided on every read whether two letters were to one organization. Its rule runs here once.
"""

from collections import defaultdict
from typing import Any

import sqlalchemy as sa
from alembic import op

from portal.db import Json
lazy from portal.core.i18n.salutations import strip_honorific
lazy from portal.lib.company_names import strip_legal_form
lazy from portal.lib.name_changes import NameChange, compare_spellings

revision = "0137"
down_revision = "0136"

_CAMPAIGN = sa.table(
    "campaign", sa.column("id"), sa.column("addressee", Json), sa.column("former_recipients", Json)
)
_LETTER = sa.table("letter", sa.column("id"), sa.column("campaign_id"))
_ROUND = sa.table(
    "round", sa.column("frame", Json), *map(sa.column, ("id", "letter_id", "state", "opened_at"))
)
_AMENDMENT = sa.table("amendment", *map(sa.column, ("round_id", "correction_id", "number")))
_CORRECTION = sa.table("correction", sa.column("id"), sa.column("addressee", Json))


def upgrade() -> None:
    comment = "for each earlier recipient of the case, the addressees that its letters print"
    op.add_column("campaign", sa.Column("former_recipients", Json, nullable=True, comment=comment))
    comment = "the addressee for which the draft was written, until it is next sent"
    op.add_column("campaign", sa.Column("drafted_for", Json, nullable=True, comment=comment))
    comment = "whether the email address was entered for another printed address"
    op.add_column("campaign", _build_flag("is_email_outdated", comment))
    comment = "whether the campaign was started with Write to someone else"
    op.add_column("campaign_source", _build_flag("is_linked", comment))
    connection = op.get_bind()
    printed = _map_printed_addressees(connection)
    for campaign_id, current in connection.execute(sa.select(_CAMPAIGN.c.id, _CAMPAIGN.c.addressee)).all():
        if groups := _group_others(printed[campaign_id], current):
            update = _CAMPAIGN.update().where(_CAMPAIGN.c.id == campaign_id)
            connection.execute(update.values(former_recipients=groups))
    # Older code would guess the recipients again, and fill in an outdated email address.
    _require_revision(revision)


def downgrade() -> None:
    op.drop_column("campaign_source", "is_linked")
    for name in ("is_email_outdated", "drafted_for", "former_recipients"):
        op.drop_column("campaign", name)
    _require_revision(down_revision)


def _build_flag(name: str, comment: str) -> sa.Column[bool]:
    return sa.Column(name, sa.Boolean, nullable=False, server_default=sa.false(), comment=comment)


def _map_printed_addressees(connection: sa.Connection) -> dict[str, list[Any]]:
    """Return, by campaign, the corrected addressee of each round that is open, approved or issued."""
    corrections = sa.select(_AMENDMENT.c.round_id, _CORRECTION.c.addressee).where(
        _CORRECTION.c.id == _AMENDMENT.c.correction_id
    )
    rows = connection.execute(corrections.order_by(_AMENDMENT.c.number))
    corrected = {round_id: addressee for round_id, addressee in rows if addressee}
    rounds = sa.select(_ROUND.c.id, _LETTER.c.campaign_id, _ROUND.c.frame).where(
        _ROUND.c.letter_id == _LETTER.c.id, _ROUND.c.state.in_(("open", "carried"))
    )
    printed = defaultdict(list)
    for round_id, campaign_id, frame in connection.execute(rounds.order_by(_ROUND.c.opened_at)):
        printed[campaign_id].append(corrected.get(round_id, frame["addressee"]))
    return printed


def _group_others(printed: list[Any], current: Any) -> list[list[Any]]:
    groups: list[list[Any]] = []
    for addressee in printed:
        if _is_same_recipient(addressee, current):
            continue
        group = next((group for group in groups if _is_same_recipient(addressee, group[0])), None)
        if group is None:
            groups.append([addressee])
        elif addressee not in group:
            group.append(addressee)
    return groups


def _is_same_recipient(one: Any, other: Any) -> bool:
    """Return whether two addressees have the same names, allowing for a respelling or a translation."""
    first, second = _list_names(one), _list_names(other)
    return bool(first) == bool(second) and any(
        all(any(_is_respelled(name, each) for each in others) for name in names)
        for names, others in ((first, second), (second, first))
    )


def _is_respelled(old: str, new: str) -> bool:
    pairs = ((old, new), (strip_legal_form(old) or old, strip_legal_form(new) or new))
    return any(compare_spellings(*pair) is not NameChange.other for pair in pairs)


def _list_names(addressee: Any) -> list[str]:
    """Return the main recipient's names. If a block does not print its name, its own lines count instead."""
    names = {code: name for code, name in addressee["names"].items() if name}
    for code, block in addressee.get("blocks", {}).items():
        lines = block["lines"][: [*block["lines"], ""].index("")]
        text = "".join("".join(lines).split())
        if lines and code in names and "".join(strip_honorific(names[code]).split()) not in text:
            names[code] = " ".join(lines)
    return list(names.values())


def _require_revision(minimum: str) -> None:
    op.execute("DROP VIEW schema_compatibility")
    op.execute(f"CREATE VIEW schema_compatibility AS SELECT '{minimum}' AS min_revision")
