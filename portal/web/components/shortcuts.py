"""Keys that do something, as data: the page's script reads them from the list that people read.

A key alone does something only while nothing is being typed, and all of them can be turned off
(WCAG 2.2, 2.1.4).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from flask import url_for

from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.web.context import current_actor


@dataclass(frozen=True)
class Shortcut:
    """Keys pressed one after the other, what they do in words, and where they lead or what they press.

    ``endpoint`` leads there; ``target`` is the CSS selector of what gets the focus, or is pressed where it
    is a link. ``permission``: who has it.
    """

    keys: tuple[str, ...]
    words: LazyMessage
    endpoint: str = ""
    target: str = ""
    permission: Permission | None = None

    @property
    def address(self) -> str:
        """Where it leads; empty where it stays on the page."""
        return url_for(self.endpoint) if self.endpoint else ""


_MAIN_BUTTON: Final = "main .btn:not(.btn-secondary, .btn-danger)"

SHORTCUTS: Final[Sequence[Shortcut]] = (
    Shortcut(("?",), msg("Show this list"), target="#keys"),
    Shortcut(("/",), msg("Search"), target="#find", permission=Permission.search_use),
    Shortcut(
        ("m",), msg("Go to the main button of the page"), target="main .btn:not(.btn-secondary, .btn-danger)"
    ),
    Shortcut(("j",), msg("Next line of the table"), target="row+"),
    Shortcut(("k",), msg("Line before in the table"), target="row-"),
    Shortcut(("n",), msg("Next page of the table"), target="a[rel=next]"),
    Shortcut(("p",), msg("Page before of the table"), target="a[rel=prev]"),
    Shortcut(("g", "h"), msg("Home"), endpoint="desk.home"),
    Shortcut(("g", "c"), msg("Campaigns"), endpoint="campaigns.index", permission=Permission.campaign_read),
    Shortcut(("g", "m"), msg("Members"), endpoint="members.index", permission=Permission.member_read),
    Shortcut(
        ("g", "i"), msg("Messages"), endpoint="notifications.index", permission=Permission.messages_read
    ),
    Shortcut(("g", "v"), msg("Check a letter"), endpoint="letters.verify"),
    Shortcut(("g", "a"), msg("Your account"), endpoint="identity.account"),
)


def shortcuts() -> list[Shortcut]:
    """Those that the acting person has."""
    act = current_actor()
    return [one for one in SHORTCUTS if one.permission is None or act.may(one.permission)]
