"""How the pictures in docs/pictures are taken: where each ends, and in which colours it is kept."""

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
LONGEST = {"desk": 1500, "phone": 1900}  # pixels of a page that are shown; what follows is more of the same
COLOURS = 128  # of a page: those of its surfaces and words, and the shades at the edges of letters
EDGES = 12  # changes of colour along a line of pixels that only goes through the frames of panels
GAP = 12  # such lines together that part two things on a page
ONLY: list[str] = []
"""The pictures that are taken, by their names without language, screen and scheme; all where none is named."""

FORMS_IN_THE_LANGUAGE_OF_THE_PAGE = "--enable-blink-features=LangAttributeAwareFormControlUI"
"""Has Chromium write the dates of a form as the page's language does; it knows "en" as that of the United States."""
DAYS_BEFORE_MONTHS = """() => document.querySelectorAll(
    "[lang=en] input[type=date], [lang=en] input[type=datetime-local]").forEach((field) => {
  const {type, value} = field;
  Object.assign(field, {lang: "en-GB", type: "text"});
  Object.assign(field, {type, value});
})"""

WHERE_IT_CAN_END = """([top, bottom]) => {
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
"""The line of the page, above *bottom*, at which a picture can end.

Best is where a new panel or heading follows, then between two things that are in no panel, then in a panel between two
of its things; never after what only leads to the next thing. Where two languages stand side by side one of them may
be in the middle of a paragraph, but not of a line. Null: there is no such place in the lower part.
"""


# --- one picture ----------------------------------------------------------------------------------


def is_asked_for(name: str) -> bool:
    """Whether this picture is to be taken."""
    return not ONLY or name.split(".", maxsplit=1)[0] in ONLY


def picture(person: Person, name: str, *, at: str = "html", height: int | None = None) -> None:
    """The page that is open: the whole of it, or at most *height* pixels, from the element *at* (a selector) on."""
    if not is_asked_for(name):
        return
    page = person.page
    page.evaluate(DAYS_BEFORE_MONTHS)
    sideways = page.evaluate(
        "() => document.documentElement.scrollWidth - document.documentElement.clientWidth"
    )
    if sideways > 0:
        sys.stdout.write(f"{name}: the page is {sideways} px wider than the window\n")
    top = max(page.locator(at).first.evaluate("(one) => one.getBoundingClientRect().top + scrollY") - 16, 0)
    # A picture that begins within the page ends with its content, not with what is at the foot of every page.
    end = "html" if at == "html" else "main"
    long = page.locator(end).evaluate("(one) => one.getBoundingClientRect().bottom + scrollY")
    long += 0 if at == "html" else 16
    bottom, found = long, True
    if height and top + height < long:
        ending = page.evaluate(WHERE_IT_CAN_END, [top, top + height])
        bottom, found = ending or top + height, ending is not None
    clip = {"x": 0, "y": top, "width": page.viewport_size["width"], "height": round(bottom - top)}
    keep(name, page.screenshot(full_page=True, clip=clip), whole=found)


def keep(name: str, data: bytes, colours: int = COLOURS, *, whole: bool = True) -> None:
    """Write a picture as a small PNG; one that is not *whole* ends at the last gap between two things on it."""
    with Image.open(io.BytesIO(data)) as image:
        small = in_few_colours(image, colours)
    if not whole:
        small = small.crop((0, 0, small.width, last_gap(small)))
    small.save(FOLDER / f"{name}.png", optimize=True)


def in_few_colours(image: Image.Image, number: int) -> Image.Image:
    """The picture with a palette of so many of its own colours, so that no tone is mixed with another.

    First comes the colour that covers most, then always the one that would be most wrong without a place of its own:
    a small mark in amber before the many shades of grey in letters.
    """
    plain = image.convert("RGBA")
    count, colours = zip(*plain.getcolors(plain.width * plain.height), strict=True)
    error, place = [float("inf")] * len(colours), [0] * len(colours)
    palette: list[tuple[int, ...]] = []
    while len(palette) < number and any(error):
        worst = max(range(len(colours)), key=lambda one: error[one] * count[one])
        red, green, blue, _ = colours[worst]
        for one, (r, g, b, _) in enumerate(colours):
            far = (r - red) ** 2 + (g - green) ** 2 + (b - blue) ** 2
            if far < error[one]:
                error[one], place[one] = far, len(palette)
        palette.append((red, green, blue))
    of = {int.from_bytes(colour, sys.byteorder): place[one] for one, colour in enumerate(map(bytes, colours))}
    pixels = memoryview(plain.tobytes()).cast("I")
    small = Image.frombytes("P", plain.size, bytes(map(of.__getitem__, pixels)))
    small.putpalette([part for colour in palette for part in colour])
    return small


def last_gap(image: Image.Image) -> int:
    """The line in the lowest quarter of a picture with a palette where it can end without cutting a word."""
    data, width, quiet = image.tobytes(), image.width, 0
    for line in range(image.height - 1, image.height * 3 // 4, -1):
        row = data[line * width : (line + 1) * width]
        edges = sum(one != other for one, other in pairwise(row))
        quiet = quiet + 1 if edges <= EDGES else 0
        if quiet == GAP:
            return line + GAP // 2
    return image.height


# --- one page in several ways ---------------------------------------------------------------------


def every_way(person: Person, name: str, reach: Callable[[Person], None], **longest: int) -> None:
    """One of the main pages in both languages, at both widths, light and dark; *reach* goes there.

    *longest* says for a screen how many pixels of the page are shown, where it is not as many as of others.
    """
    if not is_asked_for(name):
        return
    for code in LANGUAGES:
        speak(person, code)
        reach(person)
        for screen, (width, height) in WIDTHS.items():
            person.page.set_viewport_size({"width": width, "height": height})
            for scheme in SCHEMES:
                person.page.emulate_media(color_scheme=scheme, reduced_motion="reduce")
                picture(
                    person, f"{name}.{code}.{screen}.{scheme}", height=longest.get(screen, LONGEST[screen])
                )
        person.page.emulate_media(color_scheme="light", reduced_motion="reduce")
        width, height = WIDTHS["desk"]
        person.page.set_viewport_size({"width": width, "height": height})
    speak(person, "en")


def in_both_languages(
    person: Person, name: str, reach: Callable[[Person], None] | None = None, **what: Any
) -> None:
    """The page that is open, or to which *reach* goes, once in each language: NAME.png and NAME.ja.png.

    *what* of it: as for `picture`.
    """
    address = person.page.url
    if not is_asked_for(name):
        return
    for code in ("ja", "en"):
        speak(person, code)
        (reach or (lambda one: one.opens(address)))(person)
        picture(person, f"{name}.ja" if code == "ja" else name, **what)


def speak(person: Person, code: str) -> None:
    """Have the portal speak that language to this person from now on."""
    if person.page.url == "about:blank":
        person.opens("/")
    if person.page.locator("html").get_attribute("lang") != code:
        person.page.goto(person.home + "/verify")
        with person.page.expect_navigation():
            person.page.locator(f'button[name="language"][value="{code}"]').click()
    person.said = str if code == "en" else lambda english: msg(english).render(code)
