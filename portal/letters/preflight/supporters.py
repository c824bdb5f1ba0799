"""Find an organisation that would be printed twice: as a member and as a supporter."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from portal.core.i18n.messages import msg
from portal.letters.preflight.findings import Finding
from portal.letters.record.supporters import list_supporters
from portal.lib.company_names import get_base_key


def check_supporters(full: Mapping[str, Any]) -> Iterator[Finding]:
    """Warn of each supporter that is named like a member that signed. Staff may have added it later."""
    members = {
        get_base_key(name) for entry in full["signatories"]["named"] for name in entry["names"].values()
    }
    for supporter in list_supporters(full):
        for name in {name for name in supporter["names"].values() if get_base_key(name) in members}:
            message = msg(
                "The supporter %(name)s has the same name as a member that signed. If they are one "
                "organisation, void the supporter’s signature.",
                name=name,
            )
            yield Finding("supporters", message)
