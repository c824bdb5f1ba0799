"""What a browser calls itself, in words that its owner recognises. Pure.

User agents are made up by whoever sends them: they are shown to the account's owner, and decide nothing
but whether a sign-in is told as one from a new browser.
"""

from __future__ import annotations

import re
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg

_BROWSERS: Final = (
    ("Edg/", "Edge"),
    ("EdgA/", "Edge"),
    ("EdgiOS/", "Edge"),
    ("OPR/", "Opera"),
    ("Vivaldi/", "Vivaldi"),
    ("SamsungBrowser/", "Samsung Internet"),
    ("Firefox/", "Firefox"),
    ("FxiOS/", "Firefox"),
    ("CriOS/", "Chrome"),
    ("HeadlessChrome/", "Chrome"),
    ("Chromium/", "Chromium"),
    ("Chrome/", "Chrome"),
    ("Safari/", "Safari"),
)
"""How user agents show what they are; the first that is found counts, because most also name others."""
_SYSTEMS: Final = (
    ("iPhone", "iPhone"),
    ("iPad", "iPad"),
    ("Android", "Android"),
    ("Windows", "Windows"),
    ("CrOS", "ChromeOS"),
    ("Mac OS X", "Mac"),
    ("Macintosh", "Mac"),
    ("Linux", "Linux"),
)


def _found(names: tuple[tuple[str, str], ...], text: str) -> str:
    return next((name for sign, name in names if sign in text), "")


def device(user_agent: str | None) -> LazyMessage:
    """Browser and system, as far as they can be told, for people: "Firefox, Windows"."""
    text = user_agent or ""
    browser, system = _found(_BROWSERS, text), _found(_SYSTEMS, text)
    if browser and system:
        return msg("%(browser)s, %(system)s", browser=browser, system=system)
    if browser or system:
        return msg("%(device)s", device=browser or system)
    return msg("a program or a browser that does not say its name")


def device_key(user_agent: str | None) -> str:
    """What makes two browsers the same for "not seen before": name and system, not the version."""
    text = user_agent or ""
    known = f"{_found(_BROWSERS, text)}/{_found(_SYSTEMS, text)}"
    return known if known != "/" else re.sub(r"[\d.]+", "", text)[:100]
