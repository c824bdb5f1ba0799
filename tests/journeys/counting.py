"""A browser user who counts pages, form submissions and credential prompts, and who reads real mail."""

import re
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from email.message import EmailMessage
from pathlib import Path

from playwright.sync_api import Error as PlaywrightError
from playwright.sync_api import Locator, Page, expect

from portal.core.i18n.messages import msg
from tests.browser import pages
from tests.journeys.people import find_closed_menus
from tests.support.audit.contents import read_emails

MAIL_TIMEOUT = 30.0
MAX_TAB_STOPS = 150


@dataclass
class Counts:
    pages: int = 0
    submissions: int = 0
    prompts: int = 0

    def is_within(self, goal: Counts) -> bool:
        return all(getattr(self, name) <= limit for name, limit in vars(goal).items())

    def __str__(self) -> str:
        return f"{self.pages} / {self.submissions} / {self.prompts}"


@dataclass
class CountingUser:
    """With ``keyboard``, every control is reached with Tab. With ``axe``, every page is checked."""

    page: Page
    email: str
    language: str = "en"
    keyboard: bool = False
    axe: bool = False
    counts: Counts = field(default_factory=Counts)
    problems: list[str] = field(default_factory=list)
    secret: str = ""
    """The key of the user's authenticator app."""

    def __post_init__(self) -> None:
        self.page.on("response", self._count_response)
        self.page.on("pageerror", lambda error: self.problems.append(str(error)))

    def _count_response(self, response) -> None:
        if not response.request.is_navigation_request():
            return
        self.counts.submissions += response.request.method == "POST"
        is_redirect = 300 <= response.status < 400
        self.counts.pages += not is_redirect and "text/html" in response.headers.get("content-type", "")
        if response.status >= 400:
            self.problems.append(f"{response.status} {response.url}")

    def take_counts(self) -> Counts:
        counts, self.counts = self.counts, Counts()
        return counts

    def translate(self, label: str) -> str:
        return msg(label).render(self.language)

    def open(self, url: str) -> None:
        self.page.goto(url)
        self._check_page()

    def _check_page(self) -> None:
        if self.axe:
            self.page.wait_for_load_state()
            self.problems += map(str, pages.axe(self.page, self.page.url))

    def find_control(self, label: str) -> Locator:
        main, name = self.page.locator("main"), self.translate(label)
        for menu in find_closed_menus(self.page, name):
            self.activate(menu)
        return (
            main.get_by_role("button", name=name, exact=True)
            .or_(main.get_by_role("link", name=name, exact=True))
            .first
        )

    def find_field(self, label: str) -> Locator:
        return self.page.get_by_label(self.translate(label), exact=True).first

    def _reach(self, target: Locator) -> None:
        expect(target).to_be_visible()
        for _ in range(MAX_TAB_STOPS):
            if target.evaluate("(element) => element === document.activeElement"):
                return
            self.page.keyboard.press("Tab")
        raise AssertionError(f"{target} cannot be reached with Tab")

    def _use(self, target: Locator, by_mouse: Callable[[], None], by_keyboard: Callable[[], None]) -> None:
        """Act on *target* once it is visible. A failure reports the text of the page."""
        try:
            if self.keyboard:
                self._reach(target)
                by_keyboard()
            else:
                by_mouse()
        except (AssertionError, PlaywrightError) as error:
            error.add_note(self.page.locator("main").inner_text())
            raise

    def activate(self, target: Locator) -> None:
        self._use(target, target.click, lambda: self.page.keyboard.press("Enter"))

    def press(self, label: str) -> None:
        """Press a button or follow a link, and wait for the next page."""
        with self.page.expect_navigation():
            self.activate(self.find_control(label))
        self._check_page()

    def fill(self, label: str, text: str) -> None:
        target = self.find_field(label)
        self._use(target, lambda: target.fill(text), lambda: self.page.keyboard.insert_text(text))

    def tick(self, label: str) -> None:
        target = self.find_field(label).filter(visible=True)  # check() accepts a hidden box that is ticked.
        self._use(target, target.check, lambda: self.page.keyboard.press("Space"))

    def enter_credential(self, label: str, secret: str) -> None:
        self.counts.prompts += 1
        self.fill(label, secret)

    def download(self, label: str, file: Path) -> Path:
        with self.page.expect_download() as download:
            self.activate(self.find_control(label))
        download.value.save_as(file)
        return file

    def see(self, text: str) -> None:
        expect(self.page.locator("main")).to_contain_text(self.translate(text))


@dataclass
class Mailboxes:
    """The mail that a portal without a mail server writes to its outbox folder."""

    folder: Path
    _read: set[Path] = field(default_factory=set)

    def take(self, address: str, pattern: str, *, subject: str = "") -> tuple[str, EmailMessage]:
        """Wait for an unread mail to *address* whose text matches *pattern*. Return the match and the mail.

        Mail whose subject does not contain *subject* is left unread.
        """
        until = time.monotonic() + MAIL_TIMEOUT
        while time.monotonic() < until:
            for mail in read_emails(self.folder):
                is_unread = address in mail.to and mail.path not in self._read
                if (
                    is_unread
                    and subject in mail.message["Subject"]
                    and (match := re.search(pattern, mail.body))
                ):
                    self._read.add(mail.path)
                    return match[0].strip(), mail.message
            time.sleep(0.05)
        raise AssertionError(f"no mail to {address} matches {pattern}")
