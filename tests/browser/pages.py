"""What is looked at on a page that is open in a real Chromium: accessibility, room for text, steadiness."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any

from playwright.sync_api import Page

MEASURES = Path(__file__).with_name("measures.js")
RULES = ("wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice")
COLOUR_RULES = ("color-contrast", "link-in-text-block")
LEAST_SHIFT = 0.0005
"""Less is a few pixels of one line, as when a busy machine paints the foot of a page before it has all of it."""
NARROW, ZOOMED, DESK = 320, 640, 1280
"""Widths in CSS pixels: a small phone (and a desk at 400 %), a desk at 200 %, a desk."""


@dataclass(frozen=True, order=True)
class Violation:
    """One rule that one element of a page breaks; *where* says page, language and colours."""

    rule: str
    selector: str
    where: str
    why: str = ""


@lru_cache(maxsize=1)
def _measures() -> str:
    return f"() => {{ if (!window.rensho) window.rensho = {MEASURES.read_text()} }}"


def measure(page: Page, name: str) -> Any:
    """The result of one of measures.js on the page that is open."""
    page.evaluate(_measures())
    return page.evaluate(f"() => window.rensho.{name}()")


# --- accessibility --------------------------------------------------------------------------------

_RUN = """([only, thinned]) => axe.run(thinned ? {exclude: window.rensho.repeats()} : document, {runOnly: only, resultTypes: ["violations"], elementRef: false})
.then((found) => found.violations.flatMap((one) => one.nodes.map((node) =>
  [one.id, node.target.flat().join(" "), (node.any[0] || node.all[0] || node.none[0] || {message: one.help}).message])))"""


def axe(
    page: Page,
    source: str,
    where: str,
    rules: tuple[str, ...] = (),
    *,
    thinned: bool = False,
) -> list[Violation]:
    """What axe-core (its *source*) finds on the page as it is; of *rules* only, else of all of `RULES`.

    *thinned*: of rows and the like that are made alike, the first two only.
    """
    page.evaluate(_measures())
    if not page.evaluate("() => Boolean(window.axe)"):
        page.evaluate(source)
    only = {"type": "rule", "values": list(rules)} if rules else {"type": "tag", "values": list(RULES)}
    return [
        Violation(rule, selector, where, " ".join(why.split()))
        for rule, selector, why in page.evaluate(_RUN, [only, thinned])
    ]


def unfold(page: Page) -> None:
    """Open whatever can be unfolded, so that it is looked at too."""
    page.evaluate("() => { for (const one of document.querySelectorAll('details')) one.open = true; }")


_MENUS = """() => { for (const one of document.querySelectorAll('details[open]'))
  if ([...one.children].some((part) => ["absolute", "fixed"].includes(getComputedStyle(part).position))) one.open = false; }"""


def fold_menus(page: Page) -> None:
    """Close what lies over the page while it is open, as menus do."""
    page.evaluate(_MENUS)


def grouped(violations: list[Violation]) -> str:
    """Violations as a list by rule and element, with the pages on which each stands."""
    groups: dict[tuple[str, str], list[Violation]] = {}
    for one in sorted(violations):
        groups.setdefault((one.rule, one.selector), []).append(one)
    return "\n".join(_lines(groups))


def _lines(groups: dict[tuple[str, str], list[Violation]]) -> Iterator[str]:
    last = ""
    for (rule, selector), ones in groups.items():
        if rule != last:
            yield f"\n{rule} ({sum(len(more) for (other, _), more in groups.items() if other == rule)} times)"
            last = rule
        places = sorted({one.where for one in ones})
        yield f"  {selector}\n      {ones[0].why}"
        yield f"      on {len(places)}: " + ", ".join(places[:4]) + (" …" if len(places) > 4 else "")


# --- room for text --------------------------------------------------------------------------------


SIZES = {"320 px": (NARROW, "100%"), "200 % zoom": (ZOOMED, "100%"), "text at 200 %": (DESK, "200%")}
"""The width of the window, and the size of text."""
_CRAMPED = """(size) => {
  const style = document.documentElement.style;
  style.fontSize = size;
  const found = [window.rensho.sideways(), window.rensho.clipped(), window.rensho.overlaps()];
  style.removeProperty("font-size");
  return found;
}"""


def cramped(page: Page, where: str, sizes: Iterable[str] = SIZES) -> list[Violation]:
    """What does not fit at these of `SIZES`; leaves the window at desk size."""
    found: list[Violation] = []
    fold_menus(page)
    page.evaluate(_measures())
    for label in sizes:
        width, text = SIZES[label]
        page.set_viewport_size({"width": width, "height": 900})
        at, (over, clipped, overlaps) = f"{where} at {label}", page.evaluate(_CRAMPED, text)
        if over is not None:
            found.append(Violation("scrolls sideways", over.split(": ", 1)[1], at, over.split(": ")[0]))
        found += [Violation("text is cut off", one, at) for one in clipped]
        found += [Violation("texts overlap", one, at) for one in overlaps]
    if page.viewport_size != (desk := {"width": DESK, "height": 900}):
        page.set_viewport_size(desk)
    return found


# --- the keyboard ---------------------------------------------------------------------------------

_CONTROLS = """() => {
  const left = window.renshoLeft = new Set([...document.querySelectorAll("main :is(button, input, select, textarea, summary)")]
    .filter((one) => !one.disabled && one.checkVisibility({visibilityProperty: true}) && !one.closest("[aria-hidden]")));
  addEventListener("focusin", ({target}) => { for (const one of left)  // arrows lead along a group of choices
    if (one === target || (one.type === "radio" && one.name === target.name)) left.delete(one); });
  document.querySelector("main").focus();
  return document.querySelectorAll("main :is(a, button, input, select, textarea, summary, [tabindex])").length;
}"""
_LEFT = "() => [...window.renshoLeft].filter((one) => one.checkVisibility()).map(window.rensho.name)"
_STOPS = 8
"""Of one control at most: a field for day and time has several."""


def out_of_reach(page: Page, where: str) -> list[Violation]:
    """The controls of the page's forms that pressing Tab does not lead to, at 320 px."""
    page.set_viewport_size({"width": NARROW, "height": 900})
    page.evaluate(_measures())
    for _ in range(page.evaluate(_CONTROLS)):
        if not page.evaluate(_LEFT):
            break
        for _ in range(_STOPS):
            page.keyboard.press("Tab")
    found = [Violation("out of the keyboard's reach", one, where) for one in page.evaluate(_LEFT)]
    page.set_viewport_size({"width": DESK, "height": 900})
    return found


# --- steadiness -----------------------------------------------------------------------------------


def shifts(page: Page, where: str) -> list[Violation]:
    """Every layout shift since the page was opened that Lighthouse would not report as 0.000."""
    return [
        Violation("layout shift", ", ".join(sorted(set(one["what"]))) or "?", where, f"{one['value']:.4f}")
        for one in measure(page, "shifts")
        if one["value"] >= LEAST_SHIFT
    ]
