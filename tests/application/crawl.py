"""Reading the portal as a visitor does: every page that a link leads to, within reason."""

import re
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from urllib.parse import urldefrag, urljoin, urlsplit

from flask import Flask
from werkzeug.test import TestResponse

from tests.application.html_checks import Improper, ProofingClient, links, page
from tests.support.tiers import SOAK

_IDS = re.compile(r"[0-9a-f]{32}|[0-9]+|[A-Z]{2,6}-(?:R-)?[0-9]{4}-[0-9]{4}|(?<=/invitation/)[^/?]+")
MOST = 400
ALIKE = 4
"""Of pages whose addresses differ in ids only, so many are read."""


class Alike:
    """Tells which addresses are worth asking for: of those that differ in ids only, the first *most*.

    Of the orders and filters of a table, each is wanted once by itself, and of those that set the same things together
    one. Without that a board's columns times its filters fill any walk, and keep it from other pages.
    """

    def __init__(self, most: int = ALIKE) -> None:
        self.most = most
        self._seen: dict[tuple[str, ...], set[str]] = {}

    def takes(self, address: str) -> bool:
        """Whether to ask for *address* (a path, perhaps with a query), which from then on counts."""
        path, _, query = _IDS.sub("*", address).partition("?")
        names = sorted({part.partition("=")[0] for part in query.split("&") if part})
        kind = (path, query) if len(names) == 1 else (path, *names)
        seen = self._seen.setdefault(kind, set())
        if address in seen or len(seen) >= (1 if names else self.most):
            return False
        seen.add(address)
        return True


def parameterless(app: Flask) -> list[str]:
    """The addresses of all GET routes that need nothing filled in."""
    return sorted(
        rule.rule for rule in app.url_map.iter_rules() if "GET" in (rule.methods or ()) and not rule.arguments
    )


@dataclass
class Reading:
    """What somebody was answered, by address, and of the addresses that a page led to the first such page."""

    answers: dict[str, TestResponse] = field(default_factory=dict)
    led_to: dict[str, str] = field(default_factory=dict)
    changed: list[str] | None = None
    """The tables that were different afterwards, where somebody looked."""


def crawl(
    client: ProofingClient,
    starts: list[str],
    look: Callable[[str, TestResponse], object] | None = None,
    *,
    alike_pages: int = 2,
) -> Reading:
    """Read *starts* and what they link to; *look* is shown each answer at once, while its page is still parsed.

    Of pages that are `Alike` it reads so many, in the soak `ALIKE`. Raises `Improper` at the end, with all that is wrong with all pages read.
    """
    improper: list[str] = []
    reading, alike, waiting = (
        Reading(),
        Alike(ALIKE if SOAK else alike_pages),
        deque(starts),
    )
    while waiting and len(reading.answers) < MOST:
        address = waiting.popleft()
        if not alike.takes(address):
            continue
        try:
            response = client.get(address)
        except Improper as error:
            improper.append(str(error))
            continue
        reading.answers[address] = response
        if look is not None:
            look(address, response)
        leads: list[str] = []
        if response.mimetype == "text/html" and response.status_code == 200:
            leads = links(page(response.text, address))
        elif response.status_code in {302, 303}:
            leads = [response.headers["Location"]]
        for target in filter(None, (local(address, href) for href in leads)):
            reading.led_to.setdefault(target, address)
            waiting.append(target)
    if improper:
        raise Improper("\n".join(improper))
    return reading


def local(base: str, href: str) -> str:
    """*href* on the page at *base*, as a path of the portal; empty if it leads elsewhere."""
    parts = urlsplit(urljoin(f"http://localhost{base}", urldefrag(href).url))
    if parts.scheme != "http" or parts.netloc != "localhost":
        return ""
    return parts.path + (f"?{parts.query}" if parts.query else "")
