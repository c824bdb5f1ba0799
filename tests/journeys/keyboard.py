"""Drive pages with the keyboard only: Tab, Shift+Tab, arrows, Space, Enter, Escape and typing.

At every tab stop it checks that the focus is visible, follows the page order and is not trapped.
"""

import re
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from playwright.sync_api import ElementHandle, Page
from playwright.sync_api import TimeoutError as PlaywrightTimeoutError

from tests.browser import pages

TIMEOUT = 15.0
MIN_CONTRAST = 3.0
_FOCUS = """(wanted) => {
  const one = document.activeElement;
  if (!one || one === document.body) { window.renshoLast = null; return null; }
  const stops = [...document.querySelectorAll("a[href], button, input, select, textarea, summary, [tabindex]")]
    .filter((stop) => stop.tabIndex >= 0 && !stop.disabled && stop.checkVisibility());
  const last = window.renshoLast;
  window.renshoLast = one;
  const within = one === last && /^(date|time|month|week)/.test(one.type || "");
  const style = getComputedStyle(one);
  const box = one.getBoundingClientRect();
  const rgba = (text) => (text.match(/[\\d.]+/g) || []).map(Number);
  const light = ([r, g, b]) => {
    const [x, y, z] = [r, g, b].map((v) => ((v /= 255) <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4));
    return 0.2126 * x + 0.7152 * y + 0.0722 * z;
  };
  const contrast = (a, b) => { const [x, y] = [light(a), light(b)].sort(); return (y + 0.05) / (x + 0.05); };
  const behind = () => {
    for (let up = one.parentElement; up; up = up.parentElement) {
      const colour = rgba(getComputedStyle(up).backgroundColor);
      if (colour.length === 3 || colour[3] > 0.5) return colour;
    }
    return [255, 255, 255];
  };
  const rings = [];
  if (style.outlineStyle !== "none" && parseFloat(style.outlineWidth) >= 1) rings.push(style.outlineColor);
  if (style.boxShadow !== "none") rings.push(...style.boxShadow.match(/rgba?\\([^)]*\\)/g));
  const ratio = Math.max(0, ...rings.map(rgba).filter((c) => c.length === 3 || c[3] > 0.5).map((c) => contrast(c, behind())));
  const [x, y] = [box.left + Math.min(box.width, innerWidth) / 2, box.top + Math.min(box.height, 40) / 2];
  const top = document.elementFromPoint(x, y);
  const order = last && last.isConnected ? last.compareDocumentPosition(one) : 0;
  return {
    // A field for a date has several stops of its own, which the browser marks itself.
    name: window.rensho.name(one), at: one === wanted, same: one === last && !within, within, ratio, rings: rings.length,
    radio: one.type === "radio" ? one.name : "", backwards: Boolean(order & 2), first: !last,
    ends: last && (last === stops.at(-1) ? one === stops[0] : last === stops[0] && one === stops.at(-1)),
    seen: box.bottom > 0 && box.top < innerHeight && box.right > 0 && box.left < innerWidth && box.width > 0,
    covered: Boolean(top) && !one.contains(top) && !top.contains(one) && ![...(one.labels || [])].some((l) => l.contains(top)) ? window.rensho.name(top) : "",
  };
}"""


@dataclass
class KeyboardUser:
    """A keyboard-only user of *page*. Anything that cannot be done by keyboard fails the test."""

    page: Page
    home: str
    translate: Callable[[str], str] = str

    # --- Moving the focus ---

    def goes_to(self, wanted: ElementHandle, what: str) -> None:
        """Tab to *wanted*, forwards or backwards depending on its position in the page."""
        self.page.evaluate(pages._measures())
        direction = self.page.evaluate(
            "(wanted) => { const one = document.activeElement; window.renshoLast = one === document.body ? null : one;"
            " return one === wanted ? 'there' : one !== document.body && (one.compareDocumentPosition(wanted) & 2) ? 'back' : 'on' }",
            wanted,
        )
        if direction == "there":
            return
        key = "Shift+Tab" if direction == "back" else "Tab"
        radio_group = wanted.evaluate("(one) => one.type === 'radio' ? one.name : ''")
        wraps = 0
        while wraps < 2:
            self.page.keyboard.press(key)
            stop = self.check_focus(wanted, backwards=direction == "back")
            if stop is None or stop["ends"]:
                wraps += 1  # End of the page: wrap around.
            if stop is None:
                continue
            if stop["at"]:
                return
            if radio_group and stop["radio"] == radio_group:
                self._select_radio_with_arrows(wanted)
                return
        raise AssertionError(f"{what} cannot be reached with Tab on {self.page.url}")

    def _select_radio_with_arrows(self, target: ElementHandle) -> None:
        for _ in range(20):
            self.page.keyboard.press("ArrowDown")
            if self.page.evaluate("(wanted) => document.activeElement === wanted", target):
                return
        raise AssertionError(f"the arrow keys do not reach the radio button on {self.page.url}")

    def check_focus(
        self, wanted: ElementHandle | None = None, *, backwards: bool = False
    ) -> dict[str, Any] | None:
        """Assert that the focus is visible and in page order. Return its details, or None at the end."""
        stop: dict[str, Any] | None = self.page.evaluate(_FOCUS, wanted)
        if stop is None:
            return None
        location = f"{stop['name']} on {self.page.url}"
        assert not stop["same"] or stop["ends"], f"the focus is caught at {location}"
        assert stop["first"] or stop["ends"] or stop["backwards"] == backwards, (
            f"the focus jumps against the page's order to {location}"
        )
        assert stop["seen"], f"the focus is out of sight at {location}"
        assert not stop["covered"], f"{stop['covered']} covers the focus at {location}"
        if stop["within"]:
            return stop
        assert stop["rings"], f"nothing shows that the focus is at {location}"
        assert stop["ratio"] >= MIN_CONTRAST, (
            f"the focus stands out by {stop['ratio']:.2f} only at {location}"
        )
        return stop

    # --- Actions ---

    def opens(self, address: str) -> None:
        self.page.goto(address if "://" in address else self.home + address)

    def presses(self, label: str, *, stays: bool = False) -> None:
        """Tab to the button or link with this label and press Enter, opening any enclosing menu first.

        Set *stays* if the response updates the current page instead of navigating.
        """
        until = time.monotonic() + TIMEOUT
        while time.monotonic() < until:
            control = self._find_control(label)
            if control is not None:
                self._expand_details(control)
                self.goes_to(control, f"“{self.translate(label)}”")
                if stays:
                    with self.page.expect_response("**"):
                        self.page.keyboard.press("Enter")
                    self.page.wait_for_timeout(300)  # Wait for the content to be inserted and focused.
                    return
                with self.page.expect_navigation():
                    self.page.keyboard.press("Enter")
                return
            time.sleep(0.05)
        raise AssertionError(f"there is no “{self.translate(label)}” on {self.page.url}:\n{self.reads()}")

    def _find_control(self, label: str) -> ElementHandle | None:
        for region in ("main", "body"):
            # With include_hidden, a name also contains the hidden parts of a label, so try both ways.
            for role, hidden in (("button", True), ("button", False), ("link", True)):
                candidates = self.page.locator(region).get_by_role(
                    role, name=self.translate(label), exact=True, include_hidden=hidden
                )
                for candidate in candidates.all():
                    if candidate.evaluate(
                        "(one) => one.closest('details') !== null || one.checkVisibility()"
                    ):
                        return candidate.element_handle()
        return None

    def _expand_details(self, target: ElementHandle) -> None:
        """Open each ``details`` element that contains *target*, using the keyboard."""
        summaries = target.evaluate_handle(
            "(one) => { const found = []; for (let up = one.closest('details'); up; up = up.parentElement.closest('details'))"
            " if (!up.open && !up.querySelector('summary').contains(one)) found.unshift(up.querySelector('summary')); return found }"
        )
        for summary in summaries.get_properties().values():
            element = summary.as_element()
            assert element is not None
            self.goes_to(element, "the summary element")
            self.page.keyboard.press("Enter")
            assert element.evaluate("(one) => one.parentElement.open"), (
                f"Enter does not expand the details on {self.page.url}"
            )

    def types(self, label: str, text: str) -> None:
        self.goes_to(self._field(label), f"“{self.translate(label)}”")
        self.page.keyboard.press("Control+A")
        self.page.keyboard.insert_text(text)

    def ticks(self, label: str, *, begins: bool = False) -> None:
        """Check a checkbox or radio button."""
        field = self._field(label, is_prefix=begins)
        self.goes_to(field, f"“{self.translate(label)}”")
        if not field.is_checked():
            self.page.keyboard.press("Space")
        assert field.is_checked(), f"Space does not tick “{label}” on {self.page.url}"

    def uploads_file(self, label: str, file: Path) -> None:
        self.goes_to(self._field(label), f"“{self.translate(label)}”")
        for is_last_try in (
            False,
            False,
            True,
        ):  # The first file chooser may open before Playwright listens for it.
            try:
                with self.page.expect_file_chooser(timeout=4_000) as event:
                    self.page.keyboard.press("Space")
            except PlaywrightTimeoutError:
                if is_last_try:
                    raise
            else:
                event.value.set_files(file)
                return

    def downloads(self, label: str, file: Path) -> Path:
        """Follow a download link and save the result as *file*."""
        link = self._find_control(label)
        assert link is not None, f"there is no “{self.translate(label)}” on {self.page.url}:\n{self.reads()}"
        self._expand_details(link)
        self.goes_to(link, f"“{self.translate(label)}”")
        with self.page.expect_download() as event:
            self.page.keyboard.press("Enter")
        event.value.save_as(file)
        return file

    def _field(self, label: str, *, is_prefix: bool = False) -> ElementHandle:
        text = self.translate(label)
        name = re.compile(f"^{re.escape(text)}") if is_prefix else text
        element = self.page.locator("main").get_by_label(name, exact=not is_prefix).first.element_handle()
        assert element is not None
        self._expand_details(element)
        return element

    # --- Reading ---

    def reads(self) -> str:
        return self.page.locator("main").inner_text()

    def sees(self, *words: str) -> None:
        text = self.reads()
        for expected in words:
            assert self.translate(expected) in text, (
                f"“{self.translate(expected)}” is not on {self.page.url}:\n{text}"
            )

    def assert_error_summary_is_first(self) -> None:
        """Assert that a rejected form's error summary has the focus or precedes all other tab stops."""
        problem = self.page.evaluate(
            "() => { const alert = document.querySelector('main [role=alert]'); if (!alert) return 'there is none';"
            " if (alert.contains(document.activeElement)) return '';"
            " const first = [...document.querySelectorAll('main a[href], main button, main input:not([type=hidden]), main select, main textarea, main summary, main [tabindex]')]"
            " .find((one) => one.checkVisibility() && one.tabIndex >= 0 && !one.closest('nav'));"
            " return !first || alert.contains(first) || (alert.compareDocumentPosition(first) & 4) ? '' : first.outerHTML.slice(0, 200) }"
        )
        assert problem == "", f"the error summary does not come first on {self.page.url}: {problem}"

    def assert_skip_link_works(self) -> None:
        """Assert that the first tab stop is a working skip link."""
        self.page.evaluate(pages._measures())
        self.page.evaluate("() => { window.renshoLast = null }")
        self.page.keyboard.press("Tab")
        stop = self.check_focus()
        assert stop is not None
        assert "skip" in stop["name"], f"the first stop is {stop['name']}"
        self.page.keyboard.press("Enter")
        self.page.keyboard.press("Tab")
        assert self.page.evaluate("() => document.querySelector('main').contains(document.activeElement)")
