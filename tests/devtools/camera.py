"""Take the screenshots in docs/pictures: choose where to crop each one, and reduce its palette."""

import io
import sys
from collections.abc import Callable
from itertools import pairwise
from typing import Any

from PIL import Image

from portal.core.i18n.messages import msg
from tests.journeys.people import Person
from tests.support.servers import ROOT

FOLDER = ROOT / "docs" / "pictures"
LANGUAGES = ("en", "ja")
SCHEMES = ("light", "dark")
WIDTHS = {"desk": (1280, 900), "phone": (390, 844)}
MAX_HEIGHTS = {"desk": 1500, "phone": 1900}  # Maximum height of a screenshot, in pixels.
COLOURS = 128  # Enough for backgrounds, text and anti-aliasing.
EDGES = 12  # Maximum colour changes in a pixel row that crosses only panel borders.
GAP = 12  # Number of such rows that separate two elements.
ONLY: list[str] = []
"""Names of the screenshots to take, without language, screen or scheme. Empty means all."""

LOCALIZED_FORMS_FLAG = "--enable-blink-features=LangAttributeAwareFormControlUI"
"""Makes Chromium format date fields in the page's language. It treats "en" as US English."""
DAYS_BEFORE_MONTHS = """() => document.querySelectorAll(
    "[lang=en] input[type=date], [lang=en] input[type=datetime-local]").forEach((field) => {
  const {type, value} = field;
  Object.assign(field, {lang: "en-GB", type: "text"});
  Object.assign(field, {type, value});
})"""

FIND_CROP_LINE = """([top, bottom]) => {
  const sheets = ".panel, .scroll, .facts, .figures, .note, .nest, fieldset, details";
  const things = "h1, h2, h3, h4, h5, legend, p, li, dt, dd, tr, svg, img, label, input, select, textarea, button, .btn, summary";
  const leads = "h1, h2, h3, h4, h5, legend, label, dt, thead tr";
  const box = (one, place, ends = true) =>
    ({one, ends, from: place.top + scrollY, to: place.bottom + scrollY, area: place.width * place.height});
  const beside = [...document.querySelectorAll("main .sides")].filter(({children: [one, other]}) =>
    other && one.getBoundingClientRect().top === other.getBoundingClientRect().top);
  const boxes = (which) => [...document.querySelectorAll(`main :is(${which})`)].flatMap((one) => {
    if (!one.checkVisibility()) return [];  // what lies in closed details has a place all the same
    if (!beside.some((sides) => sides.contains(one))) return [box(one, one.getBoundingClientRect())];
    const words = document.createRange();
    words.selectNodeContents(one);
    return [...words.getClientRects()].map((line, number, all) => box(one, line, number === all.length - 1));
  }).filter((one) => one.area > 40 && one.to > top);
  const small = boxes(things), large = boxes(sheets), all = [...large, ...small];
  const cuts = (some, line) => some.some((one) => one.from < line - 1 && one.to > line + 1);
  const before = (line) => small.filter((one) => one.to <= line + 1).sort((a, b) => b.to - a.to)[0].one;
  const after = (line) => all.filter((one) => one.from >= line - 1).sort((a, b) => a.from - b.from)[0];
  const lines = [...new Set(all.filter((one) => one.ends).map((one) => one.to))]
    .filter((line) => line <= bottom && !cuts(small, line))
    .filter((line) => !before(line).matches(leads) && !/[:：]$/.test(before(line).textContent.trim()))
    .sort((a, b) => b - a);
  const from = (part) => (line) => line > top + (bottom - top) * part;
  const whole = lines.filter((line) => !cuts(large, line));
  const end = whole.filter(from(0.75)).find((line) =>
    after(line)?.one.matches(`:is(${sheets}, h1, h2, h3, h4, h5):not(.paper *)`))
    ?? whole.find(from(0.6)) ?? lines.find(from(0.7));
  return end === undefined ? null : end + Math.min(16, Math.max(0, (after(end)?.from ?? end) - end) / 2);
}"""
"""Script that returns the y coordinate, above *bottom*, at which to crop a screenshot.

It prefers the start of a new panel or heading, then a gap outside any panel, then a gap inside one. It never
crops directly after a heading or label. Text in side-by-side columns may be cut within a paragraph, but not
within a line. It returns null if the lower part has no suitable position.
"""


# --- Single screenshots ---


def is_selected(name: str) -> bool:
    """Return True if this screenshot was selected."""
    return not ONLY or name.split(".", maxsplit=1)[0] in ONLY


def take_screenshot(person: Person, name: str, *, at: str = "html", height: int | None = None) -> None:
    """Capture the open page from the selector *at* downwards, to its end or at most *height* pixels."""
    if not is_selected(name):
        return
    page = person.page
    page.evaluate(DAYS_BEFORE_MONTHS)
    sideways = page.evaluate(
        "() => document.documentElement.scrollWidth - document.documentElement.clientWidth"
    )
    if sideways > 0:
        sys.stdout.write(f"{name}: the page is {sideways} px wider than the window\n")
    top = max(page.locator(at).first.evaluate("(one) => one.getBoundingClientRect().top + scrollY") - 16, 0)
    # A partial screenshot ends with the main content, without the footer.
    end = "html" if at == "html" else "main"
    long = page.locator(end).evaluate("(one) => one.getBoundingClientRect().bottom + scrollY")
    long += 0 if at == "html" else 16
    bottom, has_clean_end = long, True
    if height and top + height < long:
        ending = page.evaluate(FIND_CROP_LINE, [top, top + height])
        bottom, has_clean_end = ending or top + height, ending is not None
    clip = {"x": 0, "y": top, "width": page.viewport_size["width"], "height": round(bottom - top)}
    save_screenshot(name, page.screenshot(full_page=True, clip=clip), whole=has_clean_end)


def save_screenshot(name: str, data: bytes, colours: int = COLOURS, *, whole: bool = True) -> None:
    """Save an image as a small PNG. Unless it is *whole*, crop it at the last gap between elements."""
    with Image.open(io.BytesIO(data)) as image:
        small = reduce_palette(image, colours)
    if not whole:
        small = small.crop((0, 0, small.width, last_gap(small)))
    small.save(FOLDER / f"{name}.png", optimize=True)


def reduce_palette(image: Image.Image, number: int) -> Image.Image:
    """Reduce an image to a palette of *number* of its own colours, without blending any.

    Colours are chosen greedily by the total error they remove, so a small amber mark comes before the many
    greys of anti-aliased text.
    """
    plain = image.convert("RGBA")
    count, colours = zip(*plain.getcolors(plain.width * plain.height), strict=True)
    error, place = [float("inf")] * len(colours), [0] * len(colours)
    palette: list[tuple[int, ...]] = []
    while len(palette) < number and any(error):
        worst = max(range(len(colours)), key=lambda index: error[index] * count[index])
        red, green, blue, _ = colours[worst]
        for index, (r, g, b, _) in enumerate(colours):
            far = (r - red) ** 2 + (g - green) ** 2 + (b - blue) ** 2
            if far < error[index]:
                error[index], place[index] = far, len(palette)
        palette.append((red, green, blue))
    of = {
        int.from_bytes(colour, sys.byteorder): place[index]
        for index, colour in enumerate(map(bytes, colours))
    }
    pixels = memoryview(plain.tobytes()).cast("I")
    small = Image.frombytes("P", plain.size, bytes(map(of.__getitem__, pixels)))
    small.putpalette([part for colour in palette for part in colour])
    return small


def last_gap(image: Image.Image) -> int:
    """Return a row in the bottom quarter of a palette image where it can be cropped without cutting text."""
    data, width, quiet = image.tobytes(), image.width, 0
    for line in range(image.height - 1, image.height * 3 // 4, -1):
        row = data[line * width : (line + 1) * width]
        edges = sum(pixel != other for pixel, other in pairwise(row))
        quiet = quiet + 1 if edges <= EDGES else 0
        if quiet == GAP:
            return line + GAP // 2
    return image.height


# --- Variants of a page ---


def capture_all_variants(person: Person, name: str, reach: Callable[[Person], None], **longest: int) -> None:
    """Capture a page in both languages, at both widths, light and dark. *reach* navigates to it.

    *longest* overrides the maximum height in pixels for a screen.
    """
    if not is_selected(name):
        return
    for code in LANGUAGES:
        switch_language(person, code)
        reach(person)
        for screen, (width, height) in WIDTHS.items():
            person.page.set_viewport_size({"width": width, "height": height})
            for scheme in SCHEMES:
                person.page.emulate_media(color_scheme=scheme, reduced_motion="reduce")
                take_screenshot(
                    person,
                    f"{name}.{code}.{screen}.{scheme}",
                    height=longest.get(screen, MAX_HEIGHTS[screen]),
                )
        person.page.emulate_media(color_scheme="light", reduced_motion="reduce")
        width, height = WIDTHS["desk"]
        person.page.set_viewport_size({"width": width, "height": height})
    switch_language(person, "en")


def capture_both_languages(
    person: Person, name: str, reach: Callable[[Person], None] | None = None, **what: Any
) -> None:
    """Capture the open page, or the one *reach* navigates to, as NAME.png and NAME.ja.png.

    *what* is passed on to `take_screenshot`.
    """
    address = person.page.url
    if not is_selected(name):
        return
    for code in ("ja", "en"):
        switch_language(person, code)
        (reach or (lambda user: user.opens(address)))(person)
        take_screenshot(person, f"{name}.ja" if code == "ja" else name, **what)


def switch_language(person: Person, code: str) -> None:
    """Switch this user's interface language."""
    if person.page.url == "about:blank":
        person.opens("/")
    if person.page.locator("html").get_attribute("lang") != code:
        person.page.goto(person.home + "/verify")
        with person.page.expect_navigation():
            person.page.locator(f'button[name="language"][value="{code}"]').click()
    person.said = str if code == "en" else lambda english: msg(english).render(code)
