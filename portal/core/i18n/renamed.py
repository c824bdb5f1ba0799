"""Find the current wording of messages that a released version stored in the database.

Background tasks and import errors store message ids, which are English text. ``translations/renamed.json``
maps each such id that has since been reworded to its current id, or to its singular and plural. The current
message must not need a parameter that the stored one lacks.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from functools import lru_cache

from portal.core.paths import PACKAGE_DIR


@lru_cache(maxsize=1)
def load_renamed_messages() -> Mapping[str, list[str]]:
    """Return the current forms of each reworded message, by its released id."""
    renamed: dict[str, list[str]] = json.loads((PACKAGE_DIR / "translations" / "renamed.json").read_bytes())
    return renamed


def get_current_forms(msgid: str, plural: str | None) -> tuple[str, str | None]:
    """Return the current id and plural of a stored message."""
    forms = load_renamed_messages().get(msgid)
    if forms is None:
        return msgid, plural
    return forms[0], forms[1] if len(forms) > 1 else None
