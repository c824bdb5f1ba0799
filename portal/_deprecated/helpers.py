"""Helpers whose last caller in the portal is gone."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from portal.letters.record.redaction import list_member_names
from portal.lib.pdf.text.font_fallback import FontFamily, total_width
from portal.signoffs.disclosure.matcher import Matcher
from portal.web.components.tables import TableQuery


def needs_contacts(wanted: TableQuery) -> bool:
    """Return True if `select_board_page` needs every member's last contact for this query."""
    return wanted.sort in {"answer", "last"} or wanted.get_filter("vote") in {"lost", "locked"}


def find_hidden_names(
    value: Any, shown: Sequence[Mapping[str, Any]], hidden: Sequence[Mapping[str, Any]]
) -> tuple[str, ...]:
    """Return the distinct names of hidden members that occur in the strings of *value*."""
    matcher = Matcher(
        (name for member in hidden for name in list_member_names(member)),
        visible_names=(name for member in shown for name in list_member_names(member)),
    )
    return tuple(dict.fromkeys(mention.term for mention in matcher.find(value) if mention.is_certain))


def get_text_width(family: FontFamily, text: str, size: float) -> float:
    """Return the width of *text* in points."""
    return total_width(family.runs(text)) * size / 1000
