"""Open what a page links to."""

import re
from collections.abc import Iterator

from tests.walk.actors import Tab
from tests.walk.browser import OfferBrowser, Page
from tests.walk.case.visits import Case, Stage

_GENERAL_PAGES = ("/help", "/settings", "/account", "/inbox", "/log", "/clauses", "/api", "/static")
_VARIABLE_PARTS = re.compile(r"(?<!/issues/)[0-9a-f]{32}|=[^&]*")


def open_links(case: Case, tab: Tab) -> None:
    case.faults += _check_links(str(tab.person), tab.browser, tab.page)


def open_status_links(case: Case) -> Stage:
    open_links(case, (yield from case.open(case.secretary, case.status)))


def open_public_links(case: Case) -> None:
    browser = OfferBrowser(case.installation.app, case.options.language)
    page = browser.follow(case.public_page)
    if page.status != 200:
        case.faults.append(f"The public page answers {page}")
    case.faults += _check_links("the public", browser, page)


def _check_links(reader: str, browser: OfferBrowser, page: Page) -> Iterator[str]:
    """Follow one link of each kind, and those to every issued document."""
    links = {_VARIABLE_PARTS.sub("", offer.url): offer for offer in page.offers if offer.form is None}
    for link in links.values():
        if not link.path.startswith(_GENERAL_PAGES) and (result := browser.follow(link)).status >= 400:
            yield f"Broken link: {reader} {link} from “{page.heading}” to {link.path} → {result}"
