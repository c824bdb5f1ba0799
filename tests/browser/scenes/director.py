"""Helpers for scenes: open a user's browser, act on a page, and check the resulting page."""

from collections.abc import Callable
from pathlib import Path

from playwright.sync_api import Browser, Page

from portal.core.actor import Actor
from portal.core.permissions import Role
from tests.application import demo_after_issue
from tests.browser.site import Site
from tests.browser.walk import CheckedStructures, Walker, WalkResult, open_walker


class Director:
    """A scene runner for one portal, with browsers set to *language*."""

    def __init__(self, browser: Browser, site: Site, language: str, seen: WalkResult) -> None:
        self.browser, self.site, self.language, self.seen = browser, site, language, seen
        self.submitted_structures: CheckedStructures = {}

    def run_as(self, who: str, scene: Callable[[Walker], None]) -> None:
        """Run *scene* in a browser signed in as *who*."""
        visitor = self.site.visitors[who]
        with open_walker(self.browser, self.site, self.seen, visitor, self.language) as browser_walker:
            scene(browser_walker)

    def ids(self, table: str, where: str = "1=1") -> list[str]:
        return self.site.query(f"SELECT id FROM {table} WHERE {where} ORDER BY id")

    def actor_of(self, who: str) -> Actor:
        """Return an actor with a step-up proof for this visitor, who must be a member's signatory."""
        person_id = self.site.visitors[who].person_id
        return next(actor for actor in demo_after_issue._signatories() if actor.person_id == person_id)

    def member_of(self, who: str) -> str:
        """Return the ID of this visitor's member."""
        return self.actor_of(who).member_id or ""


def check_navigation(
    walker: Walker, action: Callable[[], object], name: str, *, status: int | None = None
) -> None:
    """Call *action*, wait for the resulting page to load, and check it."""
    walker.listener.start(walker.where(name), name)
    with walker.page.expect_navigation(wait_until="load") as navigation:
        action()
    response = navigation.value
    if response is not None:
        walker.seen.statuses.add(response.status)
        assert status in {None, response.status}, f"{walker.where(name)}: {response.status}, not {status}"
    walker.check_page(name)


_SEND = """([number, empty]) => {
  const form = [...document.querySelectorAll("main form")][number];
  form.noValidate = true;
  if (empty) for (const one of form.elements) {
    if (["hidden", "submit", "button"].includes(one.type) || one.localName === "fieldset") continue;
    if (one.type === "checkbox" || one.type === "radio") one.checked = false;
    else if (one.localName !== "select") one.value = "";
  }
  form.requestSubmit();
}"""


FORMS_WITH_REQUIRED_FIELDS = """() => [...document.querySelectorAll("main form")].map((form) =>
  form.method === "post" && [...form.elements].some((one) => one.required && !["hidden", "select-one"].includes(one.type))
    ? form.action : "")"""


def send(page: Page, number: int = 0, *, empty: bool = False) -> Callable[[], None]:
    """Return a function that submits the form at index *number*, with cleared fields if *empty*."""
    return lambda: page.evaluate(_SEND, [number, empty])


def file_submitter(page: Page, name: str, data: bytes | Path) -> Callable[[], None]:
    """Return a function that chooses a file and submits its form. Pass a path for large *data*."""
    file = data if isinstance(data, Path) else {"name": name, "mimeType": "text/plain", "buffer": data}

    def submit_file() -> None:
        page.set_input_files("main input[type=file]", file)
        number = page.evaluate(
            "() => [...document.querySelectorAll('main form')].findIndex((form) => form.querySelector('input[type=file]'))"
        )
        send(page, number)()

    return submit_file


def set_hidden_field(page: Page, name: str, value: str) -> None:
    """Set a hidden field in every form, to simulate a stale page."""
    page.evaluate(
        "([name, value]) => { for (const one of document.querySelectorAll(`[name=${name}]`)) one.value = value }",
        [name, value],
    )


def staff(role: Role) -> Actor:
    """Return an actor for the demo's first staff user with *role*."""
    return demo_after_issue._staff(role)
