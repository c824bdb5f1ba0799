"""Checks on a page that is open in Chromium: accessibility, text overflow and layout shifts."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any

from playwright.sync_api import Page

from tests.support.programs import npm_packages

MEASURES = Path(__file__).with_name("measures.js")
RULES = ("wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice")
COLOUR_RULES = ("color-contrast", "link-in-text-block")
MIN_LAYOUT_SHIFT = 0.0005
"""Smaller shifts are noise: a few pixels, as when a busy machine paints a partly loaded footer."""
NARROW, ZOOMED, DESKTOP = 320, 640, 1280
"""Widths in CSS pixels: a small phone (or a desktop at 400 % zoom), a desktop at 200 %, a desktop."""


@dataclass(frozen=True, order=True)
class Violation:
    """A rule that an element violates. *where* gives the page, language and colour scheme."""

    rule: str
    selector: str
    where: str
    why: str = ""


@lru_cache(maxsize=1)
def _measures() -> str:
    return f"() => {{ if (!window.rensho) window.rensho = {MEASURES.read_text()} }}"


def measure(page: Page, name: str) -> Any:
    """Run a function of measures.js on the open page and return its result."""
    page.evaluate(_measures())
    return page.evaluate(f"() => window.rensho.{name}()")


# --- Accessibility ---

_RUN = """([only, sampled]) => axe.run(sampled ? {exclude: window.rensho.repeats()} : document, {runOnly: only, resultTypes: ["violations"], elementRef: false})
.then((found) => found.violations.flatMap((one) => one.nodes.map((node) =>
  [one.id, node.target.flat().join(" "), (node.any[0] || node.all[0] || node.none[0] || {message: one.help}).message])))"""


_LOAD_AXE = "() => Boolean(window.axe ?? (window.loadAxe?.(), window.axe))"


def axe(page: Page, where: str, rules: tuple[str, ...] = (), *, sampled: bool = False) -> list[Violation]:
    """Run axe-core on the page, with *rules* or by default all of `RULES`.

    If *sampled* is true, only the first two of a series of similar elements, such as rows, are checked.
    """
    if sampled:
        page.evaluate(_measures())
    if not page.evaluate(_LOAD_AXE):
        source = (npm_packages() / "axe-core" / "axe.min.js").read_text("utf-8")
        page.evaluate(source)
        # Chromium compiles an init script only once for all later pages of this tab.
        page.add_init_script(f"window.loadAxe = function () {{ {source}\n}}")
    run_only = {"type": "rule", "values": list(rules)} if rules else {"type": "tag", "values": list(RULES)}
    return [
        Violation(rule, selector, where, " ".join(reason.split()))
        for rule, selector, reason in page.evaluate(_RUN, [run_only, sampled])
    ]


def unfold(page: Page) -> None:
    """Open every ``details`` element, so that its content is checked too."""
    page.evaluate("() => { for (const one of document.querySelectorAll('details')) one.open = true; }")
    placeholder = page.locator("#round-details > p > a[href$='#more']")
    if placeholder.count():  # Status fetches the details when their panel opens.
        placeholder.wait_for(state="detached")
        unfold(page)


_MENUS = """() => { for (const one of document.querySelectorAll('details[open]'))
  if ([...one.children].some((part) => ["absolute", "fixed"].includes(getComputedStyle(part).position))) one.open = false; }"""


def fold_menus(page: Page) -> None:
    """Close menus and other open elements that overlay the page."""
    page.evaluate(_MENUS)


_IS_VISIBLE = "(selector) => document.querySelector(selector).checkVisibility()"


def recheck_covered_targets(page: Page, where: str, violations: list[Violation]) -> list[Violation]:
    """Return *violations* of an unfolded page, with the targets outside its menus measured again.

    An open menu covers part of the page, and axe reports what is left of a button beneath it as too small.
    """
    targets = [violation for violation in violations if violation.rule == "target-size"]
    if not targets:
        return violations
    fold_menus(page)
    in_menus = [target for target in targets if not page.evaluate(_IS_VISIBLE, target.selector)]
    on_page = axe(page, where, ("target-size",))
    unfold(page)
    return [violation for violation in violations if violation not in targets] + in_menus + on_page


def format_violations(violations: list[Violation]) -> str:
    """Format violations by rule and element, with the pages on which each occurs."""
    groups: dict[tuple[str, str], list[Violation]] = {}
    for violation in sorted(violations):
        groups.setdefault((violation.rule, violation.selector), []).append(violation)
    return "\n".join(_lines(groups))


def _lines(groups: dict[tuple[str, str], list[Violation]]) -> Iterator[str]:
    last_rule = ""
    for (rule, selector), group in groups.items():
        if rule != last_rule:
            yield f"\n{rule} ({sum(len(items) for (key, _), items in groups.items() if key == rule)} times)"
            last_rule = rule
        locations = sorted({violation.where for violation in group})
        yield f"  {selector}\n      {group[0].why}"
        yield f"      on {len(locations)}: " + ", ".join(locations[:4]) + (" …" if len(locations) > 4 else "")


# --- Text overflow ---


SIZES = {"320 px": (NARROW, "100%"), "200 % zoom": (ZOOMED, "100%"), "text at 200 %": (DESKTOP, "200%")}
"""Viewport width and font size, by label."""
_FIND_OVERFLOW = """(size) => {
  const style = document.documentElement.style;
  style.fontSize = size;
  // The editor's Save bar floats over whatever scrolls beneath it, so it is measured where it comes to rest.
  const bar = document.getElementById("editor-status")?.style;
  bar?.setProperty("position", "static");
  const found = [window.rensho.sideways(), window.rensho.clipped(), window.rensho.overlaps()];
  bar?.removeProperty("position");
  style.removeProperty("font-size");
  return found;
}"""


def check_overflow(page: Page, where: str, sizes: Iterable[str] = SIZES) -> list[Violation]:
    """Return overflow violations at the given `SIZES`. Leaves the viewport at desktop size."""
    violations: list[Violation] = []
    fold_menus(page)
    page.evaluate(_measures())
    for label in sizes:
        width, font = SIZES[label]
        page.set_viewport_size({"width": width, "height": 900})
        at, (over, clipped, overlaps) = f"{where} at {label}", page.evaluate(_FIND_OVERFLOW, font)
        if over is not None:
            violations.append(Violation("scrolls sideways", over.split(": ", 1)[1], at, over.split(": ")[0]))
        violations += [Violation("text is cut off", selector, at) for selector in clipped]
        violations += [Violation("texts overlap", selector, at) for selector in overlaps]
    if page.viewport_size != (desktop := {"width": DESKTOP, "height": 900}):
        page.set_viewport_size(desktop)
    return violations


# --- Keyboard access ---

_CONTROLS = """() => {
  const left = window.renshoLeft = new Set([...document.querySelectorAll("main :is(button, input, select, textarea, summary)")]
    .filter((one) => !one.disabled && one.checkVisibility({visibilityProperty: true}) && !one.closest("[aria-hidden]")));
  addEventListener("focusin", ({target}) => { for (const one of left)  // arrows lead along a group of choices
    if (one === target || (one.type === "radio" && one.name === target.name)) left.delete(one); });
  document.querySelector("main").focus();
  return document.querySelectorAll("main :is(a, button, input, select, textarea, summary, [tabindex])").length;
}"""
_UNREACHED = "() => [...window.renshoLeft].filter((one) => one.checkVisibility()).map(window.rensho.name)"
_TOOLBAR_TAB_STOPS = "main [role=toolbar] button[tabindex='0']:visible"
_COUNT_TOOLBAR_BUTTONS = """(stop) =>
  window.renshoLeft.has(stop) ? 0 : stop.closest("[role=toolbar]").querySelectorAll("button").length"""
_MAX_TAB_STOPS = 8
"""Maximum tab stops of one control. A date and time field has several."""


def check_keyboard_access(page: Page, where: str) -> list[Violation]:
    """Return a violation for each form control that Tab does not reach, at 320 px.

    A toolbar is one tab stop. If Tab reaches it, the arrow keys must reach its other buttons.
    """
    page.set_viewport_size({"width": NARROW, "height": 900})
    page.evaluate(_measures())
    for _ in range(page.evaluate(_CONTROLS)):
        if not page.evaluate(_UNREACHED):
            break
        for _ in range(_MAX_TAB_STOPS):
            page.keyboard.press("Tab")
    for stop in page.locator(_TOOLBAR_TAB_STOPS).element_handles():
        if count := stop.evaluate(_COUNT_TOOLBAR_BUTTONS):
            stop.focus()
            for _ in range(count):
                page.keyboard.press("ArrowRight")
    violations = [
        Violation("out of the keyboard's reach", selector, where) for selector in page.evaluate(_UNREACHED)
    ]
    page.set_viewport_size({"width": DESKTOP, "height": 900})
    return violations


# --- Layout shifts ---


def check_layout_shifts(page: Page, where: str) -> list[Violation]:
    """Return the layout shifts since page load that Lighthouse would not round to 0.000."""
    return [
        Violation(
            "layout shift", ", ".join(sorted(set(shift["what"]))) or "?", where, f"{shift['value']:.4f}"
        )
        for shift in measure(page, "shifts")
        if shift["value"] >= MIN_LAYOUT_SHIFT
    ]
