"""What browsers report that a page's security policy kept from happening (CSP 3 §5, Reporting API).

Anybody can send such a report, and a true one quotes from somebody's screen: the page's address with what was
filled in, a piece of a script, the browser. So nothing is passed on as it came: a page becomes its route,
another site its name, a rule one that we know. Pure, but for the memory of what was told already.
"""

from __future__ import annotations

import json
import re
import threading
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Final
from urllib.parse import SplitResult, urlsplit

MOST_BYTES: Final = 16 * 1024
"""Of one request."""
_MOST_REPORTS: Final = 20
"""In one request; browsers send a few at once."""
_DIRECTIVE: Final = re.compile(
    r"(default|script|style|img|font|connect|media|object|frame|child|worker|manifest)-src(-elem|-attr)?"
    r"|form-action|base-uri|frame-ancestors"
)
_WORDS: Final = frozenset({"inline", "eval", "wasm-eval", "data", "blob", "self"})
"""What browsers say where there is no address."""
_HOST: Final = re.compile(r"[a-z0-9.-]{1,80}")
_SCRIPT: Final = re.compile(r"/static/[\w./-]{1,80}", re.ASCII)


@dataclass(frozen=True)
class Violation:
    """One report.

    ``directive`` is the rule that was broken, or ``other``; ``kept_out`` what was not let in: one of the
    browser's words, the name of a site, ``extension`` (a program of the browser's own) or ``other``;
    ``page`` a route; ``script`` the file of ours that asked for it, below ``/static/``, or None.
    """

    directive: str
    kept_out: str
    page: str
    script: str | None


def read(data: bytes, host: str, route: Callable[[str], str]) -> Iterator[Violation]:
    """The reports in a request's body, in either of the two forms that browsers send; none in anything else.

    *host* is our own name with its port, *route* gives the route of a path of ours. Raises nothing.
    """
    try:
        found = json.loads(data)
    except (ValueError, RecursionError):
        return
    for body in _bodies(found):
        directive = _text(body, "effectiveDirective", "effective-directive", "violated-directive").split(" ")[
            0
        ]
        page, script = (
            _address(body, "documentURL", "document-uri"),
            _address(body, "sourceFile", "source-file"),
        )
        yield Violation(
            directive if _DIRECTIVE.fullmatch(directive) else "other",
            "extension" if _is_extension(script) else _kept_out(body),
            route(page.path) if page.netloc == host else "none",
            script.path if script.netloc == host and _SCRIPT.fullmatch(script.path) else None,
        )


def _bodies(found: Any) -> Iterator[Mapping[str, Any]]:
    if isinstance(found, dict):  # application/csp-report: CSP 2, which Firefox and Safari send
        found = [{"type": "csp-violation", "body": found.get("csp-report")}]
    for one in found[:_MOST_REPORTS] if isinstance(found, list) else ():
        if isinstance(one, dict) and one.get("type") == "csp-violation" and isinstance(one.get("body"), dict):
            yield one["body"]


def _text(body: Mapping[str, Any], *names: str) -> str:
    return next((str(body[name]) for name in names if body.get(name)), "")


def _address(body: Mapping[str, Any], *names: str) -> SplitResult:
    try:
        return urlsplit(_text(body, *names))
    except ValueError:  # brackets that hold no IPv6 address
        return urlsplit("")


def _is_extension(address: SplitResult) -> bool:
    return address.scheme.endswith("-extension")


def _kept_out(body: Mapping[str, Any]) -> str:
    address = _address(body, "blockedURL", "blocked-uri")
    word = address.scheme or address.path
    if word in _WORDS:
        return word
    if _is_extension(address):
        return "extension"
    try:
        host = address.hostname or ""
    except ValueError:
        host = ""
    return host if _HOST.fullmatch(host) else "other"


class Told:
    """Which violations were written down lately: each once an hour, and so many different ones at most."""

    MOST: Final = 50
    AGAIN: Final = timedelta(hours=1)

    def __init__(self) -> None:
        self._since: datetime | None = None
        self._told: set[Violation] = set()
        self._lock = threading.Lock()

    def is_new(self, violation: Violation, at: datetime) -> bool:
        """Whether to write *violation* down at *at*; from then on it has been."""
        with self._lock:
            if self._since is None or at - self._since >= self.AGAIN:
                self._since, self._told = at, set()
            if violation in self._told or len(self._told) >= self.MOST:
                return False
            self._told.add(violation)
            return True
